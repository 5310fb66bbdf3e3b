import { fromDouble, tryParseInteger, type Numeric } from '@themisdb/base';

/** An error from decoding a string or number token, with its offset in the query. */
export interface LiteralFault {
  readonly offset: number;
  readonly message: string;
  readonly outOfRange?: true;
}

export type Decoded<T> =
  | { readonly ok: true; readonly value: T; readonly warning?: string }
  | ({ readonly ok: false } & LiteralFault);

/** Decodes the text between the quotes at `start` and `end - 1`, including its escape sequences. */
export function decodeQuoted(text: string, start: number, end: number): Decoded<string> {
  const raw = text.slice(start + 1, end - 1);
  if (!raw.includes('\\')) return wellFormed(raw, start, start + 1);
  return decodeEscapes(text, start, end);
}

const escapes: Readonly<Record<string, string>> = {
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
};

/** As in ArangoDB, an unknown escape sequence denotes the escaped character itself. */
function decodeEscapes(text: string, start: number, end: number): Decoded<string> {
  let out = '';
  let at = start + 1;
  while (at < end - 1) {
    const backslash = text.indexOf('\\', at);
    const stop = backslash < 0 || backslash >= end - 1 ? end - 1 : backslash;
    out += text.slice(at, stop);
    at = stop;
    if (at === end - 1) break;
    const escaped = text[at + 1]!;
    if (escaped === 'u') {
      const hex = text.slice(at + 2, Math.min(at + 6, end - 1));
      if (!/^[0-9a-fA-F]{4}$/.test(hex)) {
        return { ok: false, offset: at, message: 'four hexadecimal digits must follow "\\u"' };
      }
      out += String.fromCharCode(Number.parseInt(hex, 16));
      at += 6;
    } else {
      out += Object.hasOwn(escapes, escaped) ? escapes[escaped]! : escaped;
      at += 2;
    }
  }
  return wellFormed(out, start, undefined);
}

const loneSurrogate = /[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/;

/** Rejects unpaired surrogates. `textOffset` is the offset of `value` in the query, if it contains no escapes. */
function wellFormed(value: string, start: number, textOffset: number | undefined): Decoded<string> {
  if (!loneSurrogate.test(value)) return { ok: true, value };
  const offset = textOffset === undefined ? start : textOffset + value.search(loneSurrogate);
  return { ok: false, offset, message: 'the string contains an unpaired surrogate' };
}

/**
 * Decodes a decimal, `0x` or `0b` number. As in ArangoDB, the latter two are limited to 32 bits, and a number too large
 * for a double is null. Integers are exact up to 64 bits. Larger ones become doubles, with a warning if digits are
 * lost. A number with a fraction or exponent is a double and is rounded silently.
 */
export function decodeNumber(text: string, start: number, end: number): Decoded<Numeric | null> {
  const raw = text.slice(start, end);
  const near = Number(raw);
  if (Number.isNaN(near)) {
    return { ok: false, offset: start, message: 'a binary number has digits 0 and 1 only' };
  }
  if (/^0[xb]/i.test(raw)) {
    if (near <= 0xffffffff) return { ok: true, value: near };
    const message = 'hexadecimal and binary numbers have at most 32 bits; write it in decimal';
    return { ok: false, offset: start, message, outOfRange: true };
  }
  if (near <= Number.MAX_SAFE_INTEGER) return { ok: true, value: near };
  if (near === Infinity) {
    const warning =
      'The number is larger than a 64-bit floating point number can be: it became null.';
    return { ok: true, value: null, warning };
  }
  const value = /[.eE]/.test(raw) ? fromDouble(near) : tryParseInteger(raw);
  if (value !== undefined) return { ok: true, value };
  const warning = `The integer ${raw.slice(0, 60)} is beyond 64 bits: it became ${near}. Write it as a string to keep all digits.`;
  return { ok: true, value: near, warning };
}
