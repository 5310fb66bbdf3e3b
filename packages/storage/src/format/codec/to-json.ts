// Converts stored documents to JSON byte by byte, without building the values. Strings are UTF-8 in both formats.
import { assert, latin1Slice, viewOf, type ByteWriter } from '@themisdb/base';
import { decodeValueAt } from './decode.ts';
import { getU16, getU32 } from './integers.ts';
import { skipValue } from './skip.ts';
import { isHiddenName } from './encode.ts';

const [quote, comma, colon, backslash, underscore] = [0x22, 0x2c, 0x3a, 0x5c, 0x5f];
const systemNames = new Set(['_key', '_id', '_rev', '_urn']);
/** From this length on, a text is worth a view that reads four bytes at a time. */
const longTextBytes = 48;

// The position is module state, as in `decode.ts`.
let source: Uint8Array = new Uint8Array(0);
let at = 0;

/** The parts of an entity's derived attributes. None of them needs escaping. */
export interface DerivedParts {
  readonly collection: string;
  readonly rev: string;
  readonly urn: string;
}

/** Writes the encoded document at `start` as JSON, with `_key` first, followed by the derived attributes if given. */
export function writeDocumentJson(
  out: ByteWriter,
  bytes: Uint8Array,
  start: number,
  derived?: DerivedParts,
): void {
  source = bytes;
  at = start;
  const count = readCount();
  const first = at;
  for (let i = 1; systemName() !== '_key'; i++) {
    assert(i < count, 'a stored document has a _key');
    at = skipValue(source, skipValue(source, at));
  }
  out.text('{"_key":"');
  const keyName = at;
  const key = (at += '_key'.length + 1);
  writeText(out);
  if (derived !== undefined) {
    at = key;
    out.text('","_id":"');
    out.text(derived.collection);
    out.u8(0x2f);
    writeText(out);
    out.text('","_rev":"');
    out.text(derived.rev);
    out.text('","_urn":"');
    out.text(derived.urn);
  }
  out.u8(quote);
  at = first;
  for (let i = 0; i < count; i++) {
    if (at === keyName || systemName() !== undefined) at = skipValue(source, skipValue(source, at));
    else {
      out.u8(comma);
      writeAttribute(out);
    }
  }
  out.u8(0x7d);
}

/** Returns the name at the current position, if it belongs to a system attribute. */
function systemName(): string | undefined {
  const length = source[at]! - 0xa0;
  if (length > 4 || source[at + 1] !== underscore) return undefined;
  const name = latin1Slice(source, at + 1, at + 1 + length);
  return systemNames.has(name) ? name : undefined;
}

function writeAttribute(out: ByteWriter): void {
  writeString(out);
  out.u8(colon);
  writeValue(out);
}

function writeValue(out: ByteWriter): void {
  const type = source[at]!;
  if ((type >= 0xa0 && type < 0xc0) || (type >= 0xd9 && type <= 0xdb)) return writeString(out);
  if ((type >= 0x80 && type < 0xa0) || (type >= 0xdc && type <= 0xdf)) {
    const isMap = type < 0x90 || type >= 0xde;
    out.u8(isMap ? 0x7b : 0x5b);
    for (let i = 0, count = readCount(); i < count; i++) {
      if (isMap && isHiddenName(source, at)) {
        at = skipValue(source, skipValue(source, at));
        break;
      }
      if (i > 0) out.u8(comma);
      if (isMap) writeAttribute(out);
      else writeValue(out);
    }
    return out.u8(isMap ? 0x7d : 0x5d);
  }
  const { value, end } = decodeValueAt(source, at);
  at = end;
  if (typeof value === 'number' && value > 0 && tryWriteDecimal(out, value)) return;
  out.text(Object.is(value, -0) ? '-0.0' : String(value as number | bigint | boolean | null));
}

/** Writes a safe integer, or up to nine digits and six decimals. No other text of at most 15 digits gives the same double. */
function tryWriteDecimal(out: ByteWriter, positive: number): boolean {
  if (Number.isSafeInteger(positive)) {
    writeDigits(out, positive, 1);
    return true;
  }
  const whole = Math.floor(positive);
  const millionths = Math.round(positive * 1e6);
  if (whole >= 1e9 || millionths / 1e6 !== positive) return false;
  writeDigits(out, whole, 1);
  out.u8(0x2e);
  writeDigits(out, millionths - whole * 1e6, 6);
  while (out.bytes[out.length - 1] === 0x30) out.length--;
  return true;
}

/** Writes a non-negative integer with at least `countMin` digits. */
function writeDigits(out: ByteWriter, value: number, countMin: number): void {
  if (value >= 1e9) {
    const high = Math.floor(value / 1e9);
    writeDigits(out, high, 1);
    return writeDigits(out, value - high * 1e9, 9);
  }
  let count = 1;
  for (let power = 10; power <= value; power *= 10) count++;
  count = Math.max(count, countMin);
  out.reserve(count);
  const { bytes, length } = out;
  for (let i = count - 1, rest = value | 0; i >= 0; i--, rest = (rest / 10) | 0)
    bytes[length + i] = 0x30 + (rest % 10);
  out.length += count;
}

/** Reads the header of a string, an array or a map. */
function readCount(): number {
  const type = source[at++]!;
  if (type < 0xc0) return type & (type < 0xa0 ? 0x0f : 0x1f);
  if (type === 0xd9) return source[at++]!;
  const isShort = type === 0xda || type === 0xdc || type === 0xde;
  const count = isShort ? getU16(source, at) : getU32(source, at);
  at += isShort ? 2 : 4;
  return count;
}

function writeString(out: ByteWriter): void {
  if (tryWriteShortString(out)) return;
  out.u8(quote);
  writeText(out);
  out.u8(quote);
}

/** Writes a string of under 32 bytes, unless it needs an escape. */
function tryWriteShortString(out: ByteWriter): boolean {
  const from = source;
  const start = at;
  const length = from[start]! - 0xa0;
  if (length >= 32) return false;
  out.reserve(length + 2);
  const { bytes: to, length: first } = out;
  for (let i = 1; i <= length; i++) {
    const byte = from[start + i]!;
    if (byte < 0x20 || byte === quote || byte === backslash) return false;
    to[first + i] = byte;
  }
  to[first] = quote;
  to[first + length + 1] = quote;
  out.length = first + length + 2;
  at = start + length + 1;
  return true;
}

/** Writes a string without its quotes. */
function writeText(out: ByteWriter): void {
  const length = readCount();
  const from = source;
  const end = at + length;
  if (length >= longTextBytes) copyPlainWords(out, end);
  for (let i = at; i < end; i++) {
    out.reserve(end - i);
    const to = out.bytes;
    let written = out.length;
    for (
      let byte;
      i < end && (byte = from[i]!) >= 0x20 && byte !== quote && byte !== backslash;
      i++
    )
      to[written++] = byte;
    out.length = written;
    if (i < end) out.text(escapes[from[i]!]!);
  }
  at = end;
}

/** Copies four bytes at a time, until one may need an escape. */
function copyPlainWords(out: ByteWriter, end: number): void {
  out.reserve(end - at);
  const from = viewOf(source);
  const to = out.view;
  const shift = out.length - at;
  let i = at;
  for (; i + 4 <= end; i += 4) {
    const word = from.getInt32(i, true);
    // A byte borrows in one of these subtractions if it is a control character, a quote or a backslash.
    const borrows =
      (word - 0x2020_2020) |
      ((word ^ 0x2222_2222) - 0x0101_0101) |
      ((word ^ 0x5c5c_5c5c) - 0x0101_0101);
    if ((borrows & ~word & 0x8080_8080) !== 0) break;
    to.setInt32(i + shift, word, true);
  }
  out.length = i + shift;
  at = i;
}

const escapes = Array.from({ length: backslash + 1 }, (_, unit) =>
  JSON.stringify(String.fromCharCode(unit)).slice(1, -1),
);
