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

const patterns = [
  ['string', new RegExp(`${escapeString}|${plainString}`)],
  ['quoted', /(?:[uU]&)?"(?:[^"]+|"")*"?/],
  ['word', /[A-Za-z_\x80-\uffff][\w$\x80-\uffff]*/],
  ['number', /(?:\d\w*(?:\.(?!\.)\w*)?|\.\d\w*)(?:(?<=[eE])[+-]\d+)?/],
  ['parameter', /\$\d+/],
  ['symbol', /[^]/],
] as const;
const anyToken = new RegExp(patterns.map(([, pattern]) => `(${pattern.source})`).join('|'), 'y');
const blank = /[ \t\n\r\f\v]+|--[^\n\r]*/y;
const dollarQuote = /\$(?:[A-Za-z_\x80-\uffff][\w\x80-\uffff]*)?\$/y;

function matchAt(pattern: RegExp, text: string, start: number): RegExpExecArray | null {
  pattern.lastIndex = start;
  return pattern.exec(text);
}

/** Splits any text into tokens, without validating it. Each character of an operator is a token of its own. */
export function* sqlTokens(text: string): Generator<SqlToken, void> {
  for (let start = 0; start < text.length;) {
    const skipped = text.startsWith('/*', start)
      ? commentLength(text, start)
      : matchAt(blank, text, start)?.[0].length;
    if (skipped !== undefined) {
      start += skipped;
      continue;
    }
    const token = tokenAt(text, start);
    yield token;
    start += token.text.length;
  }
}

function tokenAt(text: string, start: number): SqlToken {
  const quote = text[start] === '$' ? matchAt(dollarQuote, text, start)?.[0] : undefined;
  if (quote !== undefined) {
    const end = text.indexOf(quote, start + quote.length);
    return {
      kind: 'string',
      text: text.slice(start, end < 0 ? undefined : end + quote.length),
      start,
    };
  }
  const match = matchAt(anyToken, text, start)!;
  return { kind: patterns[match.indexOf(match[0], 1) - 1]![0], text: match[0], start };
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
