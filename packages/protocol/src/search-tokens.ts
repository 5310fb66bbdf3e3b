import { utf8Encode, type Value } from '@themisdb/base';

/**
 * Tokens for beginnings and ranges. A value is written as a row of symbols, and its token has one keyed piece for
 * each beginning of that row. Two tokens therefore begin alike as far as their rows do, and their order says nothing.
 * All values that begin with some symbols are one stretch of an index, and an entity needs only one entry.
 *
 * Rows and pieces are short, so an index finds more than was asked for. The query tries its filter on each of them.
 */
export type Mac = (text: string) => string;

const prefixLengthMax = 12;
/** The prefix token of all that is no text. LIKE makes texts of such values, so every search looks at them. */
const noText = '!';

export function prefixToken(mac: Mac, value: Value): string {
  if (typeof value !== 'string') return noText;
  return chain(mac, Array.from(value.slice(0, 2 * prefixLengthMax)).slice(0, prefixLengthMax), 3);
}

/** The beginnings of the tokens of all that fits a prefix or a LIKE pattern. Undefined if anything may fit. */
export function prefixCover(mac: Mac, pattern: Value): readonly string[] | undefined {
  const literal = typeof pattern === 'string' ? /^[^%_\\]*/.exec(pattern)![0] : '';
  return literal === '' ? undefined : [prefixToken(mac, literal), noText];
}

export function rangeToken(mac: Mac, value: Value): string {
  return rangeChain(mac, digitsOf(value));
}

/** The beginnings of the tokens of all values from `lower` to `upper`. None of them begins another. */
export function rangeCover(mac: Mac, lower: Value, upper: Value | undefined): readonly string[] {
  const known = new Map<string, string>();
  const once: Mac = (text) => known.get(text) ?? known.set(text, mac(text)).get(text)!;
  const rows = between('', digitsOf(lower), upper === undefined ? '' : digitsOf(upper));
  const out: string[] = [];
  for (const token of rows.map((row) => rangeChain(once, row)).sort()) {
    if (out.length === 0 || !token.startsWith(out.at(-1)!)) out.push(token);
  }
  return out;
}

/** The fewest rows below `row` that cover the rests `lower` to `upper`. An empty rest is no bound. */
function between(row: string, lower: string, upper: string): string[] {
  if (row !== '' && /^0*$/.test(lower) && /^3*$/.test(upper)) return [row];
  const rest = (bound: string, digit: string): string => (bound[0] === digit ? bound.slice(1) : '');
  return ['0', '1', '2', '3']
    .filter((digit) => digit >= (lower[0] ?? '0') && digit <= (upper[0] ?? '3'))
    .flatMap((digit) => between(row + digit, rest(lower, digit), rest(upper, digit)));
}

/** These tell numbers apart to about eleven decimal digits, and dates in ISO 8601 to the day. */
const numberBytes = 6;
const textBytes = 10;

/** Digits from 0 to 3 that never sort against the order of AQL. The first is the type. */
function digitsOf(value: Value): string {
  if (value === null || typeof value === 'boolean') return '0';
  if (typeof value === 'object') return '3';
  const bytes = new Uint8Array(textBytes);
  if (typeof value === 'string') {
    bytes.set(
      utf8Encode(
        Array.from(value.slice(0, 2 * textBytes))
          .slice(0, textBytes)
          .join(''),
      ).subarray(0, textBytes),
    );
    return `2${baseFour(bytes)}`;
  }
  new DataView(bytes.buffer).setFloat64(0, -Math.abs(Number(value)));
  const ordered = value < 0 ? bytes.map((byte) => ~byte) : bytes;
  return `1${baseFour(ordered.subarray(0, numberBytes))}`;
}

function baseFour(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(4).padStart(4, '0')).join('');
}

function rangeChain(mac: Mac, digits: string): string {
  return chain(mac, digits.split(''), 2);
}

function chain(mac: Mac, symbols: readonly string[], pieceLength: number): string {
  let beginning = '';
  return symbols.map((symbol) => mac((beginning += symbol)).slice(0, pieceLength)).join('');
}
