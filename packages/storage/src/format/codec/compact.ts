// The short forms of dates, timestamps, decimals and vectors in packed rows. They use type bytes that our msgpack does not,
// and decode to exactly the value that was given, so a column's type can change without a rewrite.
//
// | Type byte | Then | Value |
// |---|---|---|
// | 0xc4 | `year << 9 | month << 5 | day` in 3 bytes | `YYYY-MM-DD` |
// | 0xc5 | the same, then the microsecond of the day in 5 bytes | `YYYY-MM-DDThh:mm:ss.ffffffZ` |
// | 0xc6 | `negative << 7 | length << 4 | scale`, then an integer of that length | that integer / 10^scale |
// | 0xc7 | a count in 2 bytes, then that many 32-bit floats | an array of the floats, each with its shortest digits |
import {
  fromDouble,
  isoDate,
  isoTimestamp,
  shortestFloat4,
  type ByteWriter,
  type Value,
} from '@themisdb/base';

export const compactType = { date: 0xc4, timestamp: 0xc5, decimal: 0xc6, vector: 0xc7 } as const;

/** The number of decimal digits that a double always holds exactly. */
const digitsMax = 15;
const powers: readonly number[] = Array.from({ length: digitsMax + 1 }, (_, i) => Number(`1e${i}`));
const datePattern = /^\d{4}-(?:0\d|1[0-2])-(?:[0-2]\d|3[01])(?:T[0-2]\d:[0-5]\d:[0-5]\d\.\d{6}Z)?$/;

function writeInteger(out: ByteWriter, value: number, length: number): void {
  out.reserve(length);
  const { bytes } = out;
  const high = length > 4 ? value / 2 ** 32 : 0;
  for (let i = length - 1, to = out.length; i >= 0; i--)
    bytes[to++] = i < 4 ? value >>> (8 * i) : high >>> (8 * i - 32);
  out.length += length;
}

function readInteger(bytes: Uint8Array, at: number, length: number): number {
  let value = 0;
  for (let i = 0; i < length; i++) value = value * 256 + bytes[at + i]!;
  return value;
}

/** Writes a date, or a timestamp if `microsecond` of the day is given. */
export function writeDate(
  out: ByteWriter,
  year: number,
  month: number,
  day: number,
  microsecond?: number,
): void {
  out.reserve(4);
  const { bytes, length } = out;
  bytes[length] = microsecond === undefined ? compactType.date : compactType.timestamp;
  bytes[length + 1] = year >> 7;
  bytes[length + 2] = (year << 1) | (month >> 3);
  bytes[length + 3] = (month << 5) | day;
  out.length += 4;
  if (microsecond !== undefined) writeInteger(out, microsecond, 5);
}

/** Writes `units / 10^scale`. `units` has at most 15 digits. */
export function writeDecimal(out: ByteWriter, units: number, scale: number): void {
  const size = Math.abs(units);
  let length = 1;
  for (let limit = 256; size >= limit; limit *= 256) length++;
  out.u16((compactType.decimal << 8) | (units < 0 ? 0x80 : 0) | (length << 4) | scale);
  writeInteger(out, size, length);
}

function digitsAt(text: string, start: number, end: number): number {
  let value = 0;
  for (let i = start; i < end; i++) value = value * 10 + text.charCodeAt(i) - 0x30;
  return value;
}

/** Writes a text that has the stored form of a date or a timestamp. Returns false for any other. */
export function tryWriteDate(out: ByteWriter, text: string): boolean {
  if (!datePattern.test(text)) return false;
  const microsecond =
    text.length === 10
      ? undefined
      : ((digitsAt(text, 11, 13) * 60 + digitsAt(text, 14, 16)) * 60 + digitsAt(text, 17, 19)) *
          1e6 +
        digitsAt(text, 20, 26);
  writeDate(out, digitsAt(text, 0, 4), digitsAt(text, 5, 7), digitsAt(text, 8, 10), microsecond);
  return true;
}

/** Writes a fraction that is exact at `scale`. Returns false for any other number. */
export function tryWriteDecimal(out: ByteWriter, value: number, scale: number): boolean {
  if (scale > digitsMax || Number.isInteger(value)) return false;
  const units = Math.round(value * powers[scale]!);
  if (!(Math.abs(units) < powers[digitsMax]!) || units / powers[scale]! !== value) return false;
  writeDecimal(out, units, scale);
  return true;
}

/** Writes at most 65,535 numbers as 32-bit floats. */
export function writeVector(out: ByteWriter, items: readonly number[]): void {
  out.u8(compactType.vector);
  out.u16(items.length);
  out.reserve(4 * items.length);
  const { view, length: start } = out;
  for (let i = 0; i < items.length; i++) view.setFloat32(start + 4 * i, items[i]!);
  out.length += 4 * items.length;
}

/** Writes an array of 32-bit floats with their shortest digits. Returns false for any other. */
export function tryWriteVector(out: ByteWriter, items: readonly Value[]): boolean {
  if (items.length > 0xffff || !items.every(isShortestFloat4)) return false;
  writeVector(out, items);
  return true;
}

function isShortestFloat4(item: Value): item is number {
  return (
    typeof item === 'number' && Number.isFinite(item) && shortestFloat4(Math.fround(item)) === item
  );
}

/** Decodes a vector to the exact values of its floats. Finding their shortest digits takes many times as long. */
export function readReals(bytes: Uint8Array, at: number): number[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, bytes.length - at);
  const items = new Array<number>(view.getUint16(1));
  for (let i = 0; i < items.length; i++) items[i] = view.getFloat32(3 + 4 * i);
  return items;
}

/** See `Codec.tryReadReals`. */
export function tryReadReals(view: DataView, at: number, out: Float64Array): boolean {
  if (view.getUint8(at) !== compactType.vector || view.getUint16(at + 1) !== out.length)
    return false;
  for (let i = 0; i < out.length; i++) out[i] = view.getFloat32(at + 3 + 4 * i);
  return true;
}

function readVector(bytes: Uint8Array, at: number): Value[] {
  const items: Value[] = readReals(bytes, at);
  for (let i = 0; i < items.length; i++) items[i] = fromDouble(shortestFloat4(items[i] as number));
  return items;
}

/** Decodes the short form whose type byte is at `at`. */
export function readCompact(bytes: Uint8Array, at: number): Value {
  if (bytes[at] === compactType.vector) return readVector(bytes, at);
  const first = bytes[at + 1]!;
  if (bytes[at] === compactType.decimal) {
    const size = readInteger(bytes, at + 2, (first >> 4) & 7) / powers[first & 15]!;
    return first >= 0x80 ? -size : size;
  }
  const date = (first << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
  const year = date >> 9;
  const month = (date >> 5) & 15;
  const day = date & 31;
  return bytes[at] === compactType.timestamp
    ? isoTimestamp(year, month, day, readInteger(bytes, at + 4, 5))
    : isoDate(year, month, day);
}
