import { isThemisError, type Steps } from '@themisdb/base';
import type { Query } from './ast.ts';
import type { Cursor, Element } from './cursor.ts';
import { tokenizeIncrementally, type Tokens } from './lexer.ts';
import { expressionOrQuery, parseProperty } from './parse-brackets.ts';
import { cursorAt, limitsFor, parseWhole, type ParseOptions } from './parse.ts';
import { T } from './token.ts';

export interface IncrementalParseOptions extends ParseOptions {
  /** The number of tokens between two yields. Lists with at least this many tokens are parsed element by element. */
  readonly tokensTogether?: number;
}

/**
 * Like `parse`, but yields periodically so that a query of several megabytes does not block the event
 * loop. Such a query consists mostly of long lists. The list elements are therefore parsed first, one at
 * a time, and cached. A final pass then parses the whole query, using the cached elements.
 *
 * @returns The syntax tree, as the generator's return value.
 * @throws The errors of `parse`.
 */
export function* parseIncrementally(
  text: string,
  options: IncrementalParseOptions = {},
): Steps<Query> {
  const { tokensTogether = 2000, ...others } = options;
  const limits = limitsFor(text, others);
  const tokens = yield* tokenizeIncrementally(text, limits.tokensMax, tokensTogether);
  const cursor = cursorAt(tokens, limits);
  if (tokens.kinds.length > tokensTogether) {
    yield* parseLongLists(cursor, tokens, tokensTogether);
    cursor.seek(0);
  }
  return parseWhole(cursor);
}

interface OpenBracket {
  /** The index of the matching closing bracket. */
  readonly close: number;
  /** Parses one comma-separated element. `undefined` if the bracket does not open a list. */
  readonly parse: ((cursor: Cursor) => Element) | undefined;
  /** The index of the current element's first token. */
  elementStart: number;
}

function* parseLongLists(cursor: Cursor, { kinds }: Tokens, tokensTogether: number): Steps<void> {
  const closes = closingBrackets(kinds);
  const open: OpenBracket[] = [];
  let yieldedAt = 0;
  for (let i = 0; i < kinds.length; i++) {
    const list = open.at(-1);
    const close = closes[i]!;
    if (close > 0 && close - i < tokensTogether) i = close;
    else if (close > 0) open.push({ close, parse: elementsAt(kinds, i), elementStart: i + 1 });
    else if (list !== undefined && (i === list.close || kinds[i] === T.Comma)) {
      if (!parseElement(cursor, list, i)) return;
      list.elementStart = i + 1;
      if (i === list.close) open.pop();
    }
    if (i - yieldedAt < tokensTogether) continue;
    yieldedAt = i;
    yield;
  }
}

/**
 * Parses one list element, and returns false if it is invalid. The error is not reported here, because
 * the final pass over the query may find another error earlier in the text.
 */
function parseElement(cursor: Cursor, { parse, elementStart }: OpenBracket, end: number): boolean {
  if (parse === undefined || elementStart === end) return true;
  try {
    cursor.parseElement(elementStart, end, parse);
    return true;
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return false;
  }
}

/** How to parse the elements of the bracket at `index`, if it opens a list. */
function elementsAt(kinds: readonly number[], index: number): OpenBracket['parse'] {
  const before = kinds[index - 1];
  const followsName = before === T.Name || before === T.QuotedName;
  switch (kinds[index]) {
    case T.ParenOpen:
      return followsName ? expressionOrQuery : undefined;
    case T.BraceOpen:
      return parseProperty;
    default:
      // After a value, a bracket starts an index or an expansion.
      return followsName || before === T.BracketClose || before === T.ParenClose
        ? undefined
        : (cursor) => cursor.grammar.expression(cursor);
  }
}

/** Maps the index of each opening bracket to that of its closing bracket. Other entries are 0. */
function closingBrackets(kinds: readonly number[]): Uint32Array {
  const closes = new Uint32Array(kinds.length);
  const open: number[] = [];
  for (let i = 0; i < kinds.length; i++) {
    const kind = kinds[i];
    if (kind === T.ParenOpen || kind === T.BracketOpen || kind === T.BraceOpen) open.push(i);
    else if (kind === T.ParenClose || kind === T.BracketClose || kind === T.BraceClose) {
      const start = open.pop();
      if (start !== undefined) closes[start] = i;
    }
  }
  return closes;
}
