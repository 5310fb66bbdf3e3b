/** A token of SQL. Comments and white space are not tokens. */
export interface SqlToken {
  readonly kind: 'string' | 'number' | 'parameter' | 'word' | 'quoted' | 'symbol';
  readonly text: string;
  /** In UTF-16 units. */
  readonly start: number;
}

/** Two strings with a line break between them are one, so the second has the escapes of the first. */
const continuation = String.raw`'[ \t\f\v]*(?:--[^\n\r]*)?[\n\r](?:[ \t\n\r\f\v]|--[^\n\r]*[\n\r])*'`;
const escapeString = String.raw`[eE]'(?:[^'\\]+|\\[^]|''|${continuation})*'?`;
const plainString = String.raw`(?:[bBxXnN]|[uU]&)?'(?:[^']+|''|${continuation})*'?`;

/** Each kind of token, with its possible first characters. The first pattern that matches wins. */
const patterns = [
  {
    kind: 'string',
    first: /['beunx]/i,
    pattern: new RegExp(`${escapeString}|${plainString}`, 'y'),
  },
  { kind: 'quoted', first: /["uU]/, pattern: /(?:[uU]&)?"(?:[^"]+|"")*"?/y },
  { kind: 'word', first: /[a-z_\x80]/i, pattern: /[A-Za-z_\x80-\uffff][\w$\x80-\uffff]*/y },
  {
    kind: 'number',
    first: /[\d.]/,
    pattern: /(?:\d\w*(?:\.(?!\.)\w*)?|\.\d\w*)(?:(?<=[eE])[+-]\d+)?/y,
  },
  { kind: 'parameter', first: /\$/, pattern: /\$\d+/y },
] as const;
/** The last entry stands for all characters beyond ASCII. */
const patternsByCode = Array.from({ length: 129 }, (_, code) =>
  patterns.filter(({ first }) => first.test(String.fromCharCode(code))),
);
const blank = /[ \t\n\r\f\v]+|--[^\n\r]*/y;
const dollarQuote = /\$(?:[A-Za-z_\x80-\uffff][\w\x80-\uffff]*)?\$/y;

/** The length of the match at a position, or 0. */
function lengthAt(pattern: RegExp, text: string, start: number): number {
  pattern.lastIndex = start;
  return pattern.test(text) ? pattern.lastIndex - start : 0;
}

/** Splits any text into tokens, without validating it. Each character of an operator is a token of its own. */
export function* sqlTokens(text: string): Generator<SqlToken, void> {
  for (
    let token = nextSqlToken(text, 0);
    token !== undefined;
    token = nextSqlToken(text, token.start + token.text.length)
  )
    yield token;
}

/** Returns the first token at or after a position, which must not lie within a token or a comment. */
export function nextSqlToken(text: string, position: number): SqlToken | undefined {
  for (let start = position; start < text.length;) {
    const skipped = blankLength(text, start);
    if (skipped === 0) return tokenAt(text, start);
    start += skipped;
  }
  return undefined;
}

function tokenAt(text: string, start: number): SqlToken {
  const quoteLength = text[start] === '$' ? lengthAt(dollarQuote, text, start) : 0;
  if (quoteLength > 0) {
    const quote = text.slice(start, start + quoteLength);
    const end = text.indexOf(quote, start + quote.length);
    return {
      kind: 'string',
      text: text.slice(start, end < 0 ? undefined : end + quote.length),
      start,
    };
  }
  for (const { kind, pattern } of patternsByCode[Math.min(text.charCodeAt(start), 128)]!) {
    const length = lengthAt(pattern, text, start);
    if (length > 0) return { kind, text: text.slice(start, start + length), start };
  }
  return { kind: 'symbol', text: text[start]!, start };
}

/** The length of the white space or the comment at a position. */
function blankLength(text: string, start: number): number {
  const first = text[start]!;
  if (first === ' ') return 1;
  if (first === '/') return text[start + 1] === '*' ? commentLength(text, start) : 0;
  return first < ' ' || first === '-' ? lengthAt(blank, text, start) : 0;
}

/** Block comments nest. */
function commentLength(text: string, start: number): number {
  const marks = /\/\*|\*\//g;
  marks.lastIndex = start;
  for (let depth = 0, mark = marks.exec(text); mark !== null; mark = marks.exec(text))
    if ((depth += mark[0] === '/*' ? 1 : -1) === 0) return marks.lastIndex - start;
  return text.length - start;
}

const normalizedLengthMax = 2000;

/** Replaces the literals of a statement by `?`, shortens lists of them, and removes comments. */
export function normalizeSql(text: string): string {
  let out = '';
  let end = 0;
  for (const token of sqlTokens(text)) {
    if (out.length > 10 * normalizedLengthMax) break;
    out +=
      (token.start > end && end > 0 ? ' ' : '') +
      (token.kind === 'string' || token.kind === 'number' ? '?' : token.text);
    end = token.start + token.text.length;
  }
  const short = out
    .replace(/\?(?:, ?\?)+/g, '?, …')
    .replace(/(\(\?(?:, …)?\))(?:, ?\1)+/g, '$1, …');
  return short.length > normalizedLengthMax ? `${short.slice(0, normalizedLengthMax)}…` : short;
}
