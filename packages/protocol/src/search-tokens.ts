import { utf8Encode, type Value } from '@themisdb/base';

/**
 * Search tokens let an index answer prefix and range queries on encrypted values.
 *
 * A value is first encoded as a string of symbols. Its token is the concatenation of one short MAC for
 * each prefix of that string. For "abc", the token is MAC("a") + MAC("ab") + MAC("abc"). Values that
 * share a prefix thus have tokens that share a prefix, and form one contiguous index range. The sort
 * order of the tokens reveals nothing about the order of the values.
 *
 * Symbol strings and MACs are truncated, so an index scan returns false positives. The query rechecks
 * its filter on each hit.
 */
export type Mac = (text: string) => string;

const prefixLengthMax = 12;
/**
 * The token that a prefix index stores for any value that is not a string. LIKE casts such values to
 * strings, so they might match any pattern, and every search must also scan this token.
 */
const noText = '!';

export function prefixToken(mac: Mac, value: Value): string {
  if (typeof value !== 'string') return noText;
  return chain(mac, Array.from(value.slice(0, 2 * prefixLengthMax)).slice(0, prefixLengthMax), 3);
}

/**
 * The token prefixes that cover all values matching a prefix or LIKE pattern. Undefined if any value may
 * match.
 */
export function prefixCover(mac: Mac, pattern: Value): readonly string[] | undefined {
  const literal = typeof pattern === 'string' ? /^[^%_\\]*/.exec(pattern)![0] : '';
  return literal === '' ? undefined : [prefixToken(mac, literal), noText];
}

export function rangeToken(mac: Mac, value: Value): string {
  return rangeChain(mac, digitsOf(value));
}

/**
 * Returns the token prefixes that an index scan must read to find all values from `lower` to `upper`.
 * The index ranges of these prefixes do not overlap.
 */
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

/**
 * Returns the smallest set of prefixes that covers the strings from `row + lower` to `row + upper`. An
 * empty `lower` or `upper` leaves that side unbounded.
 */
function between(row: string, lower: string, upper: string): string[] {
  if (row !== '' && /^0*$/.test(lower) && /^3*$/.test(upper)) return [row];
  const rest = (bound: string, digit: string): string => (bound[0] === digit ? bound.slice(1) : '');
  return ['0', '1', '2', '3']
    .filter((digit) => digit >= (lower[0] ?? '0') && digit <= (upper[0] ?? '3'))
    .flatMap((digit) => between(row + digit, rest(lower, digit), rest(upper, digit)));
}

/** These lengths distinguish numbers to about eleven decimal digits, and ISO 8601 dates to the day. */
const numberBytes = 6;
const textBytes = 10;

/**
 * Encodes a value as base-4 digits, of which the first gives its type. The encodings sort in AQL's
 * order, except that values that are close together may get the same encoding.
 */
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
