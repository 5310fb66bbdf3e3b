import { ByteWriter, thresholds } from '@themisdb/base';

/** Returns the array, or a longer copy, with room for `length` elements. */
export function grown<List extends Int32Array | Float64Array>(
  list: List,
  length: number,
  filler = 0,
): List {
  if (length <= list.length) return list;
  const copy = new (list.constructor as new (length: number) => List)(
    Math.max(length, 2 * list.length),
  );
  copy.set(list);
  if (!Object.is(filler, 0)) copy.fill(filler, list.length);
  return copy;
}

function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return Math.imul(product ^ (product >>> 15), 0x85ebca6b);
}

/** Open addressing with linear probing. A slot has a hash, and the id of its key plus one. */
class Slots {
  cells: Int32Array = new Int32Array(16);
  shift = 29;
  size = 0;

  /** Fills the empty slot at `at`, and returns the id. */
  add(at: number, hash: number, id: number = this.size): number {
    this.cells[at] = hash;
    this.cells[at + 1] = id + 1;
    this.size++;
    // A sparse table rejects most absent keys without a second look.
    if (this.size * (this.size < 16_384 ? 16 : 4) > this.cells.length) this.#grow();
    return id;
  }

  #grow(): void {
    const old = this.cells;
    const cells = (this.cells = new Int32Array(2 * old.length));
    const shift = --this.shift;
    for (let from = 0; from < old.length; from += 2) {
      if (old[from + 1] === 0) continue;
      let at = (old[from]! >>> shift) << 1;
      while (cells[at + 1] !== 0) at = (at + 2) & (cells.length - 1);
      cells[at] = old[from]!;
      cells[at + 1] = old[from + 1]!;
    }
  }
}

const noBits = new Int32Array();

const double = new Float64Array(1);
const halves = new Int32Array(double.buffer);

/** Continues a hash with a number. Only the high bits of a hash are well mixed. */
export function hashNumber(hash: number, value: number): number {
  if ((value | 0) === value) return mix(hash, value | 0);
  double[0] = value;
  return mix(mix(hash, halves[0]!), halves[1]!);
}

export function hashBytes(seed: number, view: DataView, start: number, end: number): number {
  let hash = mix(seed, end - start);
  // The processor computes the two halves at the same time.
  let other = ~seed;
  if (end - start < 8) {
    for (let i = start; i < end; i++) hash = mix(hash, view.getUint8(i));
    return hash;
  }
  for (let i = start; i < end; i += 8) {
    const at = Math.min(i, end - 8);
    hash = mix(hash, view.getInt32(at, true));
    other = mix(other, view.getInt32(at + 4, true));
  }
  return mix(mix(hash, 0), other);
}

/**
 * Integers from here to 2^63 are `bigint` in the engine, so these doubles are free to stand for other values. The code
 * with the number `n` is `firstCode + 4 * n`.
 */
export const firstCode: number = 2 ** 54;
const directMax = 4096;

/** Numbers the distinct tuples of doubles in the order of their arrival. A tuple with NaN is never found. */
export class NumberTable {
  /** The tuples, one after another. */
  keys: Float64Array = new Float64Array(8);
  size = 0;
  /** For single keys: the id plus one of each code at the odd positions, and of each small integer at the even ones. */
  #direct = noBits;
  readonly #slots = new Slots();
  readonly #seed: number;
  /** A Bloom filter of the first element of the tuples, with one bit for each, and the number of tuples in it. */
  #filter = { bits: noBits, size: -1 };

  /** @param seed A random integer, so that no input can be prepared to collide. */
  constructor(seed: number) {
    this.#seed = seed | 0;
  }

  /** Returns the id of each row. That of an unknown tuple is -1, unless it is added. */
  ids(columns: readonly Float64Array[], adds: boolean, out: Int32Array): Int32Array {
    const first = columns[0];
    if (adds || first === undefined || out.length < thresholds.filteredRowsMin) {
      if (columns.length === 1)
        for (let i = 0; i < out.length; i++) out[i] = this.#singleAt(first!, i, adds);
      else for (let i = 0; i < out.length; i++) out[i] = this.#idAt(columns, i, adds);
      return out;
    }
    return this.#filteredIds(columns, first, out);
  }

  #filteredIds(columns: readonly Float64Array[], first: Float64Array, out: Int32Array): Int32Array {
    if (this.#filter.size !== this.size) this.#buildFilter(columns.length);
    const { bits } = this.#filter;
    const mask = bits.length - 1;
    for (let i = 0; i < out.length; i++) {
      const bit = first[i]! | 0;
      out[i] =
        (bits[(bit >>> 5) & mask]! & (1 << bit)) === 0
          ? -1
          : columns.length === 1
            ? this.#singleAt(first, i, false)
            : this.#idAt(columns, i, false);
    }
    return out;
  }

  /** Small integers index the filter directly. */
  #buildFilter(width: number): void {
    const bits = new Int32Array(
      Math.min(2 ** 18, Math.max(256, 4 << (32 - Math.clz32(this.size)))),
    );
    for (let id = 0; id < this.size; id++) {
      const bit = this.keys[id * width]! | 0;
      bits[(bit >>> 5) & (bits.length - 1)]! |= 1 << bit;
    }
    this.#filter = { bits, size: this.size };
  }

  #singleAt(column: Float64Array, row: number, adds: boolean): number {
    const key = column[row]!;
    const isCode = key >= firstCode && key < firstCode + 2 ** 30;
    if (isCode || (key >= 0 && key < directMax && (key | 0) === key)) {
      const place = isCode ? ((key - firstCode) >> 1) + 1 : key << 1;
      const id = place < this.#direct.length ? this.#direct[place]! - 1 : -1;
      if (id >= 0 || !adds) return id;
      if (place >= this.#direct.length) this.#direct = grown(this.#direct, Math.max(16, place + 1));
      this.#direct[place] = this.size + 1;
    } else {
      const { cells, shift } = this.#slots;
      const hash = hashNumber(this.#seed, key);
      let at = (hash >>> shift) << 1;
      for (let id; (id = cells[at + 1]! - 1) >= 0; at = (at + 2) & (cells.length - 1))
        if (cells[at] === hash && this.keys[id] === key) return id;
      if (!adds) return -1;
      this.#slots.add(at, hash, this.size);
    }
    if (this.keys.length === this.size) this.keys = grown(this.keys, this.size + 1);
    this.keys[this.size] = key;
    return this.size++;
  }

  #idAt(columns: readonly Float64Array[], row: number, adds: boolean): number {
    const width = columns.length;
    const { cells, shift } = this.#slots;
    let hash = this.#seed;
    for (let k = 0; k < width; k++) hash = hashNumber(hash, columns[k]![row]!);
    let at = (hash >>> shift) << 1;
    for (let id; (id = cells[at + 1]! - 1) >= 0; at = (at + 2) & (cells.length - 1)) {
      if (cells[at] !== hash) continue;
      let equal = 0;
      while (equal < width && this.keys[id * width + equal] === columns[equal]![row]) equal++;
      if (equal === width) return id;
    }
    return adds ? this.#add(columns, row, this.#slots.add(at, hash)) : -1;
  }

  #add(columns: readonly Float64Array[], row: number, id: number): number {
    const width = columns.length;
    if (this.keys.length < (id + 1) * width) this.keys = grown(this.keys, (id + 1) * width);
    for (let k = 0; k < width; k++) this.keys[id * width + k] = columns[k]![row]!;
    return this.size++;
  }
}

/** Numbers distinct byte strings in the order of their arrival. */
export class BytesTable {
  readonly #slots = new Slots();
  readonly #keys = new ByteWriter(64);
  readonly #seed: number;
  #starts = new Int32Array(16);
  #source: Uint8Array | undefined;
  #view: DataView | undefined;

  constructor(seed: number) {
    this.#seed = seed | 0;
  }

  /** The memory, averaged over the steps in which the table grows. */
  get bytes(): number {
    return Math.ceil(1.5 * this.#keys.length) + 30 * this.#slots.size;
  }

  /** Returns -1 for an unknown string, unless it is added. */
  idOf(bytes: Uint8Array, start: number, end: number, adds: boolean): number {
    if (bytes !== this.#source)
      this.#view = new DataView((this.#source = bytes).buffer, bytes.byteOffset, bytes.length);
    const view = this.#view!;
    const hash = hashBytes(this.#seed, view, start, end);
    const { cells, shift } = this.#slots;
    let at = (hash >>> shift) << 1;
    for (; cells[at + 1] !== 0; at = (at + 2) & (cells.length - 1))
      if (cells[at] === hash && this.#equals(cells[at + 1]! - 1, view, start, end))
        return cells[at + 1]! - 1;
    if (!adds) return -1;
    const id = this.#slots.add(at, hash);
    this.#keys.copy(view, start, end);
    if (this.#starts.length < id + 2) this.#starts = grown(this.#starts, id + 2);
    this.#starts[id + 1] = this.#keys.length;
    return id;
  }

  #equals(id: number, view: DataView, start: number, end: number): boolean {
    const known = this.#keys.view;
    const offset = this.#starts[id]! - start;
    if (this.#starts[id + 1] !== end + offset) return false;
    let i = start;
    while (i + 4 <= end && view.getInt32(i, true) === known.getInt32(i + offset, true)) i += 4;
    while (i < end && view.getUint8(i) === known.getUint8(i + offset)) i++;
    return i === end;
  }
}
