// Sketches of one bit for each component, as in RaBitQ (Gao and Long, 2024). They choose the few vectors whose 8-bit
// codes a search has to read.
//
// Let x be a vector, c the centroid of its list, and r = x − c. Its sketch s has the signs of r, after a fixed rotation
// that spreads the length of r over all components. With the factor f = |r|² / s·r, and a query q that is rotated too,
//
//   x·q = c·q + r·c + r·(q − c) ≈ c·q + (r·c − f s·c) + f s·q.
//
// The term in parentheses is stored as the offset, so one set of tables for s·q serves all lists. The error of the
// estimate is about normal, with a standard deviation of 0.6 f |q − c|.
import { Prng } from '@themisdb/base';
import { rowsMax, sharedArena } from './arena.ts';
import type { Quantized } from './quantization.ts';
import { listLengthMax } from './vector-list.ts';

/** The kernel estimates this many vectors at once. A group has byte 0 of all signs, then byte 1, …, the offsets, and the factors. */
const groupRows = 16;
const errorPerDistance = 0.6;
/** The kernel computes in 32-bit floats. This makes up for their underflow. */
const underflow = 1e-30;

/** With fewer components, the estimates are too rough. */
export function hasSketches(rowBytes: number): boolean {
  return rowBytes >= 128;
}

/** The greatest number of sketches in a list. They fit into a block of the arena. */
export function sketchesMax(rowBytes: number): number {
  return Math.min(rowsMax, 4 * listLengthMax(rowBytes));
}

function signBytesOf(rowBytes: number): number {
  return (groupRows * rowBytes) / 8;
}

function groupBytesOf(rowBytes: number): number {
  return signBytesOf(rowBytes) + 2 * 4 * groupRows;
}

/** The sketches of a list in one buffer, which is also their format on disk. */
export class SketchList {
  readonly groups: Uint8Array;
  /** For each row, the place where the vector is at home, and has its code. */
  readonly homes: Int32Array;

  /** @param bytes Must begin at the start of its buffer. */
  constructor(bytes: Uint8Array, rowBytes: number) {
    const count = bytes.length / (groupBytesOf(rowBytes) + 4 * groupRows);
    this.groups = bytes.subarray(0, count * groupBytesOf(rowBytes));
    this.homes = new Int32Array(bytes.buffer, this.groups.length, count * groupRows);
  }

  get byteLength(): number {
    return this.groups.length + this.homes.byteLength + 300;
  }
}

/** Fills the bytes of a `SketchList`. */
export class SketchWriter {
  readonly bytes: Uint8Array;
  readonly #homes: Int32Array;
  readonly #floats: Float32Array;
  readonly #centre: Float64Array;
  readonly #isDistance: boolean;

  constructor(length: number, centroid: Quantized, isDistance: boolean) {
    const rowBytes = centroid.numbers.length;
    const count = Math.ceil(length / groupRows);
    this.bytes = new Uint8Array(count * (groupBytesOf(rowBytes) + 4 * groupRows));
    this.#homes = new SketchList(this.bytes, rowBytes).homes;
    this.#floats = new Float32Array(this.bytes.buffer);
    this.#centre = rotate(centroid, new Float64Array(rowBytes));
    this.#isDistance = isDistance;
  }

  get byteLength(): number {
    return this.bytes.length + this.#centre.byteLength;
  }

  /** @param vector The result of `rotate`. */
  set(row: number, vector: Float64Array, square: number, home: number): void {
    const { bytes } = this;
    const centre = this.#centre;
    const rowBytes = centre.length;
    const group = Math.floor(row / groupRows) * groupBytesOf(rowBytes);
    const lane = row % groupRows;
    let restByRest = 0;
    let restByCentre = 0;
    let signsByRest = 0;
    let signsByCentre = 0;
    for (let i = 0; i < rowBytes; i++) {
      const rest = vector[i]! - centre[i]!;
      const bit = Number(rest > 0);
      bytes[group + (i >> 3) * groupRows + lane]! |= bit << (i & 7);
      restByRest += rest * rest;
      restByCentre += rest * centre[i]!;
      signsByRest += Math.abs(rest);
      signsByCentre += (2 * bit - 1) * centre[i]!;
    }
    const factor = signsByRest === 0 ? 0 : restByRest / signsByRest;
    const offset = restByCentre - factor * signsByCentre;
    // The score of a distance is 2 x·q − |x|² − |q|².
    const at = (group + signBytesOf(rowBytes)) / 4 + lane;
    this.#floats[at] = this.#isDistance ? 2 * offset - square : offset;
    this.#floats[at + groupRows] = this.#isDistance ? 2 * factor : factor;
    this.#homes[row] = home;
  }
}

/** A query, prepared for comparison with sketches. */
export class SketchTarget {
  readonly #rowBytes: number;
  readonly #square: number;
  readonly #isDistance: boolean;
  /** The standard deviations that a bound lies above its estimate. */
  readonly #deviations: number;
  /** For every four components, and each of their 16 combinations of signs: their share of s·q, from 0 and in units. */
  readonly #tables: Int8Array;
  readonly #unit: number;
  /** The lowest possible s·q, for which all tables give 0. */
  readonly #lowest: number;

  constructor(target: Quantized, isDistance: boolean, recall: number) {
    const { length } = target.numbers;
    this.#rowBytes = length;
    this.#square = target.square;
    this.#isDistance = isDistance;
    // Only a small part of the misses that the recall allows is then due to the sketches.
    this.#deviations = Math.sqrt(-1.25 * Math.log(1 - recall));
    const query = rotate(target, new Float64Array(length));
    let total = 0;
    let widest = 0;
    for (let first = 0; first < length; first += 4) {
      const width = sizeOfFour(query, first);
      total += width;
      widest = Math.max(widest, width);
    }
    // The kernel adds two entries in 8 bits, and all in 16.
    const entryMax = Math.min(127, Math.floor(0xffff / (length / 4)));
    this.#unit = (2 * widest) / entryMax || 1;
    this.#lowest = -total;
    this.#tables = tablesOf(query, this.#unit);
  }

  /** Copies the tables into the kernel's scratch space, for `bounds`. Do not yield between the two. */
  load(): void {
    sharedArena().setTarget(this.#tables);
  }

  /**
   * Returns likely upper bounds of the scores that `VectorList.compare` would give. A bound is NaN if it has overflowed.
   * The result is the kernel's scratch space.
   *
   * @param product The inner product of the query and the centroid of the list.
   * @param square The squared norm of that centroid.
   */
  bounds({ groups }: SketchList, product: number, square: number): Float32Array {
    const squaredDistance = Math.max(0, this.#square - 2 * product + square);
    const roundingVariance = ((this.#rowBytes / 4) * this.#unit ** 2) / 12;
    const deviation = Math.sqrt(errorPerDistance ** 2 * squaredDistance + roundingVariance);
    const base = this.#isDistance ? 2 * product - this.#square : product;
    const shift = this.#lowest + this.#deviations * deviation;
    return sharedArena().estimate(groups, this.#rowBytes, base + underflow, this.#unit, shift);
  }
}

function sizeOfFour(query: Float64Array, first: number): number {
  let size = 0;
  for (let i = first; i < first + 4; i++) size += Math.abs(query[i]!);
  return size;
}

const shares = new Float64Array(16);

function tablesOf(query: Float64Array, unit: number): Int8Array {
  const tables = new Int8Array(4 * query.length);
  for (let first = 0; first < query.length; first += 4) {
    shares[0] = sizeOfFour(query, first);
    for (let i = first; i < first + 4; i++) shares[0] -= query[i]!;
    for (let i = 0, bit = 1; i < 4; i++, bit *= 2)
      for (let signs = 0; signs < bit; signs++)
        shares[bit + signs] = shares[signs]! + 2 * query[first + i]!;
    for (let signs = 0; signs < 16; signs++)
      tables[4 * first + signs] = shares[signs]! / unit + 0.5;
  }
  return tables;
}

/** The random signs of the rotation. They are part of the format. */
const flips = ((prng) => Int8Array.from({ length: 4093 }, () => (prng.chance(0.5) ? 1 : -1)))(
  new Prng(1),
);

/** Mixes the first components, and then the last ones. Each part is a power of two, and they overlap. */
export function rotate({ numbers, scale }: Quantized, out: Float64Array): Float64Array {
  const { length } = numbers;
  const size = 1 << (31 - Math.clz32(length));
  for (let i = 0; i < length; i++) out[i] = numbers[i]! * scale;
  mix(out, 0, size);
  if (size < length) mix(out, length - size, size);
  return out;
}

/** Flips random signs, and applies the Walsh-Hadamard transform. This preserves inner products. */
function mix(numbers: Float64Array, first: number, size: number): void {
  const end = first + size;
  const norm = 1 / Math.sqrt(size);
  for (let i = first; i < end; i++) numbers[i]! *= flips[(first + i) % flips.length]! * norm;
  for (let half = 1; half < size; half *= 2)
    for (let start = first; start < end; start += 2 * half)
      for (let i = start; i < start + half; i++) {
        const a = numbers[i]!;
        const b = numbers[i + half]!;
        numbers[i] = a + b;
        numbers[i + half] = a - b;
      }
}
