import { assert, type ByteReader, type ByteWriter } from '@themisdb/base';
import { bitWidth, pack, packedBytes, unpack } from './bits.ts';

/** The number of integers that share one bit width, which amortizes the width byte. */
const groupSize = 32;

/**
 * The integers of a column must be within ±2^49, so that deltas of deltas are exact. A column starts with
 * `[order u8][first or minimum value, zigzag varint][common factor varint]`. A factor of 0 means that all
 * integers are equal, and nothing follows. Otherwise, groups of 32 integers follow, each encoded as
 * `[width u8][packed integers]`. The order determines what the groups contain:
 *
 * - order 0: the offsets from the minimum (noise around a level);
 * - order 1: deltas (slowly changing values);
 * - order 2: the first delta, then deltas of deltas (regular times, steady counters).
 *
 * The encoder chooses the order that needs the fewest bits, after dividing by the common factor.
 */
export const integerMax: number = 2 ** 49;

type Order = 0 | 1 | 2;

export function writeIntegers(out: ByteWriter, integers: Float64Array): void {
  const { length } = integers;
  assert(length > 0, 'a column has at least one integer');
  const first = integers[0]!;
  const unit = commonFactor(integers);
  if (unit === 0 || length === 1) {
    out.u8(1);
    out.varint(zigzag(first));
    out.varint(0);
    return;
  }
  const candidates = orders.map((order) => residuals(integers, unit, order));
  const best = candidates.reduce((a, b) => (b.bytes < a.bytes ? b : a));
  out.u8(best.order);
  out.varint(zigzag(best.base));
  out.varint(unit);
  if (best.order === 2) out.varint(zigzag((integers[1]! - first) / unit));
  writeGroups(out, best.rest);
}

const orders: readonly Order[] = [2, 1, 0];
/** One scratch buffer for each order of differences. */
const scratch = orders.map(() => new Float64Array(0));

interface Residuals {
  readonly order: Order;
  readonly base: number;
  /** The non-negative integers that are packed into groups. */
  readonly rest: Float64Array;
  readonly bytes: number;
}

function residuals(integers: Float64Array, unit: number, order: Order): Residuals {
  const { length } = integers;
  if (scratch[order]!.length < length) scratch[order] = new Float64Array(length);
  const rest = scratch[order]!.subarray(0, length - order);
  let base = integers[0]!;
  if (order === 0) {
    for (const each of integers) if (each < base) base = each;
    for (let i = 0; i < length; i++) rest[i] = (integers[i]! - base) / unit;
  } else if (order === 1) {
    for (let i = 1; i < length; i++) rest[i - 1] = zigzag((integers[i]! - integers[i - 1]!) / unit);
  } else {
    let last = (integers[1]! - base) / unit;
    for (let i = 2; i < length; i++) {
      const difference = (integers[i]! - integers[i - 1]!) / unit;
      rest[i - 2] = zigzag(difference - last);
      last = difference;
    }
  }
  return { order, base, rest, bytes: groupBytes(rest) };
}

/** Returns the greatest common divisor of the differences between the integers, or 0 if all are equal. */
function commonFactor(integers: Float64Array): number {
  let factor = 0;
  for (let i = 1; i < integers.length && factor !== 1; i++) {
    let other = Math.abs(integers[i]! - integers[i - 1]!);
    if (other === factor) continue;
    while (other !== 0) [factor, other] = [other, factor % other];
  }
  return factor;
}

function zigzag(value: number): number {
  // Avoids a branch, which would be mispredicted on noisy data.
  return 2 * Math.abs(value) - +(value < 0);
}

function unzigzag(value: number): number {
  // Uses 32-bit operations where possible, because `%` on doubles is slow.
  if (value <= 0x7fff_ffff) return (value >>> 1) ^ -(value & 1);
  return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
}

function widthOf(rest: Float64Array, from: number, to: number): number {
  let most = 0;
  for (let i = from; i < to; i++) if (rest[i]! > most) most = rest[i]!;
  return bitWidth(most);
}

function groupBytes(rest: Float64Array): number {
  let bytes = 0;
  for (let from = 0; from < rest.length; from += groupSize) {
    const to = Math.min(rest.length, from + groupSize);
    bytes += 1 + packedBytes(to - from, widthOf(rest, from, to));
  }
  return bytes;
}

function writeGroups(out: ByteWriter, rest: Float64Array): void {
  for (let from = 0; from < rest.length; from += groupSize) {
    const to = Math.min(rest.length, from + groupSize);
    const width = widthOf(rest, from, to);
    const bytes = packedBytes(to - from, width);
    out.u8(width);
    out.reserve(bytes);
    out.bytes.fill(0, out.length, out.length + bytes);
    pack(out.bytes, out.length, rest, from, to, width);
    out.length += bytes;
  }
}

/** Fills `out`. Throws `ShortBytes` when the bytes end too early. */
export function readIntegers(reader: ByteReader, out: Float64Array): Float64Array {
  const order = reader.u8() as Order;
  assert(order <= 2, 'a column has an order of 0, 1 or 2');
  const base = unzigzag(reader.varint());
  const unit = reader.varint();
  const count = out.length;
  if (unit === 0) return out.fill(base);
  if (order === 0) {
    readGroups(reader, out, 0);
    for (let i = 0; i < count; i++) out[i] = base + out[i]! * unit;
    return out;
  }
  let difference = order === 2 ? unzigzag(reader.varint()) : 0;
  readGroups(reader, out, order);
  out[0] = base;
  if (order === 1) {
    for (let i = 1; i < count; i++) out[i] = out[i - 1]! + unzigzag(out[i]!) * unit;
    return out;
  }
  out[1] = base + difference * unit;
  for (let i = 2; i < count; i++) {
    difference += unzigzag(out[i]!);
    out[i] = out[i - 1]! + difference * unit;
  }
  return out;
}

function readGroups(reader: ByteReader, out: Float64Array, start: number): void {
  for (let from = start; from < out.length; from += groupSize) {
    const to = Math.min(out.length, from + groupSize);
    const width = reader.u8();
    unpack(reader, out, from, to, width);
  }
}
