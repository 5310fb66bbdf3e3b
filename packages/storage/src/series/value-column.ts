import { ShortBytes, type ByteReader, type ByteWriter } from '@themisdb/base';
import { integerMax, readIntegers, writeIntegers } from './integer-column.ts';

/**
 * Values of a series: `[form u8]`, then
 *
 * - 0 to 15: the values times 10 to the power of the form, which are integers (`integer-column.ts`);
 * - 255: 64-bit floats, each as the bytes in which it differs from the one before: a control byte with the
 *   number of equal bytes at the end (high half) and of bytes that follow (low half). It is the idea of
 *   Facebook's Gorilla (VLDB 2015, section 4.1.2), in bytes instead of bits.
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
