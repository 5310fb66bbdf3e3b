import { ByteWriter, compareValues, type Value } from '@themisdb/base';
import { type Columns, decodedBytes, Numbers, sequence, type Vector } from '@themisdb/columnar';
import { compareAt, RadixSort, TupleWriter } from '@themisdb/kv';
import { isText } from '../../expression/kernels/kernel.ts';
import { MergeSorter } from '../../runtime/merge-sort.ts';
import { valueBytes } from '../../runtime/value-bytes.ts';
import type { Run } from '../operator.ts';

export interface SortColumn {
  readonly register: number;
  readonly descending: boolean;
}

const keyBytesMax = 96;
/** Fewer rows are sorted by comparing their values. */
const normalizedRowsMin = 32;
const writer = new TupleWriter();

/**
 * The sort keys of a batch. They can be *normalized*: encoded like the keys of an index, so that bytes decide their
 * order. A normalized key is cut off if it is long or depends on a collation, and then the values break its ties.
 */
export class SortKeys {
  readonly batch: Columns;
  readonly #order: readonly SortColumn[];
  readonly #vectors: readonly Vector[];
  #bytes: Uint8Array | undefined;
  /** The start and the end of each key. */
  #offsets!: Uint32Array;
  #isCut = false;

  constructor(batch: Columns, order: readonly SortColumn[]) {
    this.batch = batch;
    this.#order = order;
    this.#vectors = order.map(({ register }) => batch.column(register));
  }

  /** Prepares for many comparisons with the keys of other batches. */
  async normalize(run: Run): Promise<this> {
    await this.#encode(this.#vectors, run);
    return this;
  }

  compare(row: number, other: SortKeys, otherRow: number): number {
    if (this.#bytes !== undefined && other.#bytes !== undefined) {
      const order = this.#compareBytes(row, other, otherRow);
      if (order !== 0 || !this.#isCut) return order;
    }
    for (let k = 0; k < this.#vectors.length; k++) {
      const order = compareValues(this.#vectors[k]!.at(row), other.#vectors[k]!.at(otherRow));
      if (order !== 0) return this.#order[k]!.descending ? -order : order;
    }
    return 0;
  }

  /** Returns the positions of the rows that precede the last row of another batch. */
  before(other: SortKeys): Int32Array {
    const vectors = this.#vectors;
    const bound = other.#vectors.map((vector) => vector.at(vector.length - 1));
    const doubles = vectors.map((vector, k) =>
      vector instanceof Numbers ? vector.numberOf(bound[k]!) : Number.NaN,
    );
    const found: number[] = [];
    for (let row = 0; row < this.batch.length; row++)
      for (let k = 0; k < vectors.length; k++) {
        const order = Number.isNaN(doubles[k])
          ? compareValues(vectors[k]!.at(row), bound[k]!)
          : (vectors[k] as Numbers).data[row]! - doubles[k]!;
        // The difference of two nulls is NaN.
        if (!(Math.abs(order) > 0)) continue;
        if (order > 0 === this.#order[k]!.descending) found.push(row);
        break;
      }
    return new Int32Array(found);
  }

  /** Returns the positions of the rows in sorted order. Equal rows keep theirs. */
  async sorted(run: Run): Promise<Int32Array> {
    const { length } = this.batch;
    if (length < normalizedRowsMin) return this.#sortByValues(sequence(length), run);
    // Within one vector, dates and decimals are ordered like their doubles.
    await this.#encode(
      this.#vectors.map((vector) =>
        vector instanceof Numbers ? new Numbers(vector.data) : vector,
      ),
      run,
    );
    const sort = new RadixSort(this.#bytes!, this.#offsets, length);
    for (const _ of sort.steps()) if (run.checkpoint()) await run.pause();
    const rows = new Int32Array(sort.order.buffer);
    for (let start = 0, end = 1; this.#isCut && start < length; start = end++) {
      while (end < length && this.#compareBytes(rows[start]!, this, rows[end]!) === 0) end++;
      if (end - start > 1) await this.#sortByValues(rows.subarray(start, end), run);
    }
    this.#bytes = undefined;
    return rows;
  }

  #compareBytes(row: number, other: SortKeys, otherRow: number): number {
    const a = this.#offsets;
    const b = other.#offsets;
    return compareAt(
      this.#bytes!,
      a[2 * row]!,
      a[2 * row + 1]!,
      other.#bytes!,
      b[2 * otherRow]!,
      b[2 * otherRow + 1]!,
    );
  }

  async #sortByValues(rows: Int32Array, run: Run): Promise<Int32Array> {
    const order = this.#order;
    const sorter = new MergeSorter<{ row: number; keys: Value[] }>((a, b) => {
      for (let k = 0; k < order.length; k++) {
        const sign = compareValues(a.keys[k]!, b.keys[k]!);
        if (sign !== 0) return order[k]!.descending ? -sign : sign;
      }
      return 0;
    });
    for (const row of rows) {
      const keys = this.#vectors.map((vector) => vector.at(row));
      const weight = Math.ceil(valueBytes(keys) / 128);
      sorter.add({ row, keys }, weight);
      if (run.pausable.work(20 * weight)) await run.pause();
    }
    (await run.finish(sorter.finish(run.pausable))).forEach(({ row }, i) => (rows[i] = row));
    return rows;
  }

  async #encode(vectors: readonly Vector[], run: Run): Promise<void> {
    const { length } = this.batch;
    const out = new ByteWriter(
      length *
        Math.min(
          keyBytesMax,
          Math.ceil(vectors.reduce((sum, vector) => sum + 1 + decodedBytes(vector), 0)),
        ),
    );
    const offsets = (this.#offsets = new Uint32Array(2 * length));
    for (let row = 0; row < length; row++) {
      if (!this.#write(vectors, row)) this.#isCut = true;
      out.reserve(writer.length);
      offsets[2 * row] = out.length;
      offsets[2 * row + 1] = out.length += writer.length;
      writer.moveTo(out.bytes, offsets[2 * row]!);
      if (run.pausable.work(4)) await run.pause();
    }
    this.#bytes = out.bytes;
  }

  /** Puts the key of a row into the writer, and returns whether it is complete. */
  #write(vectors: readonly Vector[], row: number): boolean {
    writer.truncate(0);
    for (let k = 0; k < vectors.length; k++) {
      const vector = vectors[k]!;
      const from = writer.length;
      const isComplete =
        isText(vector) && vector.bounds[2 * row]! >= 0
          ? writer.utf8(
              vector.data,
              vector.bounds[2 * row]!,
              Math.min(vector.bounds[2 * row + 1]!, vector.bounds[2 * row]! + keyBytesMax),
            ).length < keyBytesMax
          : writer.abbreviated(vector.at(row), keyBytesMax);
      if (this.#order[k]!.descending) writer.invert(from);
      if (isComplete) continue;
      writer.truncate(Math.min(writer.length, keyBytesMax));
      return false;
    }
    return true;
  }
}
