import { tokenize } from './lexer.ts';
import { fixedText, isWord, K, T } from './token.ts';

/** The length at which a normalized statement is cut off. */
const lengthMax = 2000;
/** Only this much of a query is read, so that a long one costs no more than a fraction of a millisecond. */
const readMax = 16 * 1024;

const literals: ReadonlySet<number> = new Set([T.String, T.Number, T.Invalid, K.TRUE, K.FALSE]);
const tightAfter: ReadonlySet<number> = new Set([
  T.Dot,
  T.Range,
  T.Scope,
  T.ParenOpen,
  T.BracketOpen,
]);
const tightBefore: ReadonlySet<number> = new Set([
  T.Dot,
  T.Range,
  T.Scope,
  T.Comma,
  T.Colon,
  T.ParenClose,
  T.BracketClose,
]);
const callable: ReadonlySet<number> = new Set([
  T.Name,
  T.QuotedName,
  T.Param,
  T.ParenClose,
  T.BracketClose,
]);
/** A minus sign after one of these tokens is a subtraction. */
const operandEnds: ReadonlySet<number> = new Set([...callable, T.Number, T.String]);

/**
 * Returns the text that all queries of one shape have in common. Strings, numbers and booleans become `?`, a list of
 * them becomes `[?]`, comments are dropped, and spacing and the case of keywords are made uniform. A long result is cut
 * off, and ends with `…`.
 *
 * @example
 * normalizeStatement('for u in users filter u.id in [1, 2] return u'); // 'FOR u IN users FILTER u.id IN [?] RETURN u'
 */
export function normalizeStatement(text: string): string {
  const { kinds, starts, ends } = tokenize(text.slice(0, readMax), readMax + 1);
  const parts: string[] = [];
  let length = 0;
  let previous: number = T.Dot;
  for (let i = 0; i < kinds.length && kinds[i] !== T.End; i++) {
    const kind = kinds[i]!;
    const next = kinds[i + 1];
    if (kind === T.Minus && next === T.Number && !operandEnds.has(previous)) continue;
    const isName = kinds[i - 1] === T.Dot || (next === T.Colon && previous !== T.Question);
    const isKeyword = isWord(kind) && !isName;
    const isLiteral = literals.has(kind) && (isKeyword || !isWord(kind));
    if (isLiteral && parts.at(-1) === ',' && parts.at(-2) === '?' && parts.at(-3)?.endsWith('[')) {
      parts.pop();
      length--;
      previous = kind;
      continue;
    }
    const opens = kind === T.ParenOpen || kind === T.BracketOpen;
    const isTight =
      tightAfter.has(previous) || tightBefore.has(kind) || (opens && callable.has(previous));
    const word = isLiteral ? '?' : isKeyword ? fixedText(kind)! : text.slice(starts[i], ends[i]);
    const part = isTight ? word : ` ${word}`;
    length += part.length;
    if (length > lengthMax) return [...parts, ' …'].join('');
    parts.push(part);
    previous = kind;
  }
  // Joining copies the characters, so the result does not keep the query text in memory.
  return [...parts, text.length > readMax ? ' …' : ''].join('');
}
