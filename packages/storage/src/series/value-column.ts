import { ShortBytes, type ByteReader, type ByteWriter } from '@themisdb/base';
import { integerMax, readIntegers, writeIntegers } from './integer-column.ts';

/**
 * A value column starts with `[form u8]`, which determines the encoding of the values:
 *
 * - 0 to 15: each value is multiplied by 10 to the power of the form, and stored as an integer (see
 *   `integer-column.ts`).
 * - 255: each value is a 64-bit float, of which only the bytes that differ from the previous value are
 *   stored. They are preceded by a control byte, whose high four bits count the equal trailing bytes and
 *   whose low four bits count the stored bytes. This is a bytewise variant of the compression in
 *   Facebook's Gorilla (VLDB 2015, section 4.1.2).
 *
 * Both forms are lossless, except for −0, which becomes 0.
 */
const floats = 255;
const decimalsMax = 15;
const powers: readonly number[] = Array.from({ length: decimalsMax + 1 }, (_, n) => 10 ** n);

export function writeValues(out: ByteWriter, values: Float64Array): void {
  const decimals = decimalsOf(values);
  if (decimals === undefined) {
    out.u8(floats);
    writeFloats(out, values);
    return;
  }
  out.u8(decimals);
  const integers = new Float64Array(values.length);
  const power = powers[decimals]!;
  for (let i = 0; i < values.length; i++) integers[i] = Math.round(values[i]! * power);
  writeIntegers(out, integers);
}

/** Returns the number of decimal places that represents all values exactly, or undefined if there is none. */
function decimalsOf(values: Float64Array): number | undefined {
  let decimals = 0;
  let most = 0;
  for (let i = 0; i < values.length; i++) {
    const value = values[i]!;
    while (Math.round(value * powers[decimals]!) / powers[decimals]! !== value) {
      decimals++;
      if (decimals > decimalsMax) return undefined;
    }
    const size = Math.abs(value);
    if (size > most) most = size;
    if (most * powers[decimals]! >= integerMax) return undefined;
  }
  return decimals;
}

export function readValues(reader: ByteReader, out: Float64Array): Float64Array {
  const form = reader.u8();
  if (form === floats) return readFloats(reader, out);
  if (form > decimalsMax) throw new ShortBytes();
  readIntegers(reader, out);
  const power = powers[form]!;
  if (form > 0) for (let i = 0; i < out.length; i++) out[i] = out[i]! / power;
  return out;
}

const cell = new Uint8Array(8);
const view = new DataView(cell.buffer);

function writeFloats(out: ByteWriter, values: Float64Array): void {
  const before = new Uint8Array(8);
  const changed = new Uint8Array(8);
  for (const value of values) {
    view.setFloat64(0, value);
    for (let i = 0; i < 8; i++) changed[i] = cell[i]! ^ before[i]!;
    before.set(cell);
    let start = 0;
    let end = 8;
    while (start < 8 && changed[start] === 0) start++;
    while (end > start && changed[end - 1] === 0) end--;
    out.u8(((8 - end) << 4) | (end - start));
    out.raw(changed.subarray(start, end));
  }
}

function readFloats(reader: ByteReader, out: Float64Array): Float64Array {
  view.setFloat64(0, 0);
  for (let i = 0; i < out.length; i++) {
    const control = reader.u8();
    const end = 8 - (control >> 4);
    const start = end - (control & 15);
    if (start < 0) throw new ShortBytes();
    for (let at = start; at < end; at++) cell[at]! ^= reader.u8();
    out[i] = view.getFloat64(0);
  }
  return out;
}
