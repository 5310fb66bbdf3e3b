// Separates the literals of a statement from the rest of its text.

import { nextSqlToken, typeOfNumber, types, type SqlToken, type SqlType } from '@themisdb/sql';

export interface Literal {
  /** A keyword is NULL, TRUE or FALSE. */
  readonly kind: 'number' | 'string' | 'keyword';
  readonly text: string;
  /** In UTF-16 units. */
  readonly start: number;
}

export interface SplitText {
  /** The statement without its semicolon. */
  readonly text: string;
  /** The text before, between and after the literals. White space and comments are reduced to one space. */
  readonly pieces: readonly string[];
  readonly literals: readonly Literal[];
  readonly hasComments: boolean;
}

const keyword = /^(?:null|true|false)$/i;
const decimalNumber = /^(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i;
/** Other escapes and other kinds of quotes are left to the parser. */
const simpleString = /^(?:'(?:[^']|'')*'|[eE]'(?:[^'\\]|''|\\\\)*')$/;
/** The end of a text after which a minus is a sign, and not a subtraction or a part of another operator. */
const beforeSign = /(?:[(,[] ?|[=<>+*/%-] |[\w" ]=|\b(?:between|and|then|else) )-$/i;

/** A word that is neither a literal nor the prefix of a quote, such as `E` or `U&`. */
const plainWord = String.raw`(?!null|true|false)[a-z_]\w*(?![\w$'&\x80-\uffff])`;
/** Most of a statement consists of names and punctuation with single spaces, which can be copied in one step. */
const plainTokens = new RegExp(
  String.raw`(?: ?(?:${plainWord}|"[^"]*"|[(),=<>+*:]|\.(?!\d))){1,200}`,
  'iy',
);

/** Whether a query or a write begins with this word. */
export function isQueryWord(word: string): boolean {
  return /^(?:select|insert|update|delete|with)$/i.test(word);
}

/** Returns undefined unless the text is a single query or write without parameters. It need not be valid. */
export function splitLiterals(source: string): SplitText | undefined {
  if (source.includes('\0')) return undefined;
  const pieces: string[] = [];
  const literals: Literal[] = [];
  let piece = '';
  let end = 0;
  let semicolon: number | undefined;
  let hasComments = false;
  // The added semicolon is a token only if all quotes and comments are closed.
  const closed = `${source}\n;`;
  for (let token = nextSqlToken(closed, 0); token; token = nextSqlToken(closed, end)) {
    const { text, start } = token;
    if (end === 0 && !isQueryWord(text)) return undefined;
    hasComments ||= start - end > 1 && /[-/]/.test(source.slice(end, start));
    if (start > source.length) {
      pieces.push(piece);
      return { text: source.slice(0, semicolon), pieces, literals, hasComments };
    }
    if (semicolon !== undefined || token.kind === 'parameter') return undefined;
    if (text === ';') semicolon = start;
    else {
      if (start > end && end > 0) piece += ' ';
      const kind = kindOf(token);
      if (kind === undefined) piece += text;
      else {
        const isNegative =
          kind === 'number' && piece.endsWith('-') && beforeSign.test(piece.slice(-12));
        pieces.push(isNegative ? piece.slice(0, -1) : piece);
        literals.push(
          isNegative ? { kind, text: `-${text}`, start: start - 1 } : { kind, text, start },
        );
        piece = '';
      }
    }
    end = start + text.length;
    plainTokens.lastIndex = end;
    if (semicolon === undefined && plainTokens.test(closed)) {
      piece += closed.slice(end, plainTokens.lastIndex);
      end = plainTokens.lastIndex;
    }
  }
  return undefined;
}

function kindOf({ kind, text }: SqlToken): Literal['kind'] | undefined {
  if (kind === 'word') return keyword.test(text) ? 'keyword' : undefined;
  if (kind === 'number') return decimalNumber.test(text) ? kind : undefined;
  return kind === 'string' && simpleString.test(text) ? kind : undefined;
}

/** Returns undefined for a string and for NULL, whose types depend on their use. */
export function typeOfLiteral(literal: Literal): SqlType | undefined {
  const { kind, text } = literal;
  if (kind === 'number') return /^\d{1,9}$/.test(text) ? types.int4 : types[typeOfNumber(text)];
  return kind === 'string' || contentOf(literal) === null ? undefined : types.bool;
}

/** The text that the input function of the literal's type reads. */
export function contentOf({ kind, text }: Literal): string | null {
  if (kind === 'keyword') return /^n/i.test(text) ? null : text;
  if (kind === 'number') return text;
  return text.startsWith("'")
    ? text.slice(1, -1).replaceAll("''", "'")
    : text.slice(2, -1).replace(/''|\\\\/g, (pair) => pair[0]!);
}
