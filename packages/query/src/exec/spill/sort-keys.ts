import { ByteWriter, compareValues, thresholds, type Value } from '@themisdb/base';
import {
  BytesTable,
  Coded,
  Columns,
  Constant,
  decodedBytes,
  Numbers,
  sequence,
  Values,
  type Encoded,
  type Vector,
} from '@themisdb/columnar';
import { compareAt, RadixSort, TupleWriter } from '@themisdb/kv';
import { isText, MergeSorter, valueBytes } from '@themisdb/expression';
import type { Execution } from '../operator.ts';

export interface SortColumn {
  readonly register: number;
  readonly descending: boolean;
}

interface Key {
  readonly vector: Vector;
  readonly descending: boolean;
}

/** A key, or 32 bits of keys that are normalized already. */
type KeyPart = Key | Uint32Array;

const keyBytesMax = 96;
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
  async encode(run: Execution): Promise<this> {
    if (!this.#vectors.every(isCheapToCompare)) await this.#encode(this.#keys(), run);
    return this;
  }

  compare(row: number, other: SortKeys, otherRow: number): number {
    if (this.#bytes !== undefined && other.#bytes !== undefined) {
      const order = this.#compareBytes(row, other, otherRow);
      if (order !== 0 || !this.#isCut) return order;
    }
    for (let k = 0; k < this.#vectors.length; k++) {
      const order = compareIn(this.#vectors[k]!, row, other.#vectors[k]!, otherRow);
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
  async sorted(run: Execution): Promise<Int32Array> {
    const { length } = this.batch;
    if (length < thresholds.normalizedRowsMin) return this.#sortByValues(sequence(length), run);
    await this.#encode(await shortened(this.#keys(), run), run);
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

  #keys(): Key[] {
    return this.#order.map(({ descending }, k) => ({ vector: this.#vectors[k]!, descending }));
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

  async #sortByValues(rows: Int32Array, run: Execution): Promise<Int32Array> {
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

  async #encode(keys: readonly KeyPart[], run: Execution): Promise<void> {
    const { length } = this.batch;
    const out = new ByteWriter(
      length *
        Math.min(
          keyBytesMax,
          Math.ceil(
            keys.reduce(
              (sum, key) => sum + (key instanceof Uint32Array ? 4 : 1 + decodedBytes(key.vector)),
              0,
            ),
          ),
        ),
    );
    const offsets = (this.#offsets = new Uint32Array(2 * length));
    for (let row = 0; row < length; row++) {
      if (!this.#write(keys, row)) this.#isCut = true;
      out.reserve(writer.length);
      offsets[2 * row] = out.length;
      offsets[2 * row + 1] = out.length += writer.length;
      writer.moveTo(out.bytes, offsets[2 * row]!);
      if (run.pausable.work(4)) await run.pause();
    }
    this.#bytes = out.bytes;
  }

  /** Puts the key of a row into the writer, and returns whether it is complete. */
  #write(keys: readonly KeyPart[], row: number): boolean {
    writer.truncate(0);
    for (let k = 0; k < keys.length; k++) {
      const key = keys[k]!;
      if (
        key instanceof Uint32Array ? writer.u32(key[row]!).length < keyBytesMax : writeKey(key, row)
      )
        continue;
      writer.truncate(Math.min(writer.length, keyBytesMax));
      return false;
    }
    return true;
  }
}

function writeKey({ vector, descending }: Key, row: number): boolean {
  const from = writer.length;
  const isComplete =
    isText(vector) && vector.bounds[2 * row]! >= 0
      ? writer.utf8(
          vector.data,
          vector.bounds[2 * row]!,
          Math.min(vector.bounds[2 * row + 1]!, vector.bounds[2 * row]! + keyBytesMax),
        ).length < keyBytesMax
      : writer.abbreviated(vector.at(row), keyBytesMax);
  if (descending) writer.invert(from);
  return isComplete;
}

function isCheapToCompare(vector: Vector): boolean {
  return (
    vector instanceof Numbers ||
    vector instanceof Coded ||
    vector instanceof Constant ||
    isText(vector)
  );
}

/** Compares two values without decoding them, where that is possible. */
export function compareIn(a: Vector, i: number, b: Vector, j: number): number {
  if (a instanceof Numbers && a.isLike(b)) {
    const other = (b as Numbers).data[j]!;
    return a.data[i] === other ? 0 : a.data[i]! < other ? -1 : 1;
  }
  if (isText(a) && isText(b) && a.bounds[2 * i]! >= 0 && b.bounds[2 * j]! >= 0)
    return compareAt(
      a.data,
      a.bounds[2 * i]!,
      a.bounds[2 * i + 1]!,
      b.data,
      b.bounds[2 * j]!,
      b.bounds[2 * j + 1]!,
    );
  const x = a.at(i);
  const y = b.at(j);
  return x === y ? 0 : compareValues(x, y);
}

/** Returns keys that give the rows of one batch the same order. Adjacent ones with few values become a single number. */
async function shortened(given: readonly Key[], run: Execution): Promise<KeyPart[]> {
  const keys: KeyPart[] = [];
  let open: Packed | undefined;
  const close = (): void => {
    if (open !== undefined) keys.push(...wordsOfPacked(open));
    open = undefined;
  };
  for (const [k, key] of given.entries()) {
    const { descending } = key;
    const vector =
      (k + 1 < given.length && isText(key.vector) && (await tryCoded(key.vector, run))) ||
      key.vector;
    if (vector instanceof Constant) continue;
    // Within one vector, dates and decimals are ordered like their doubles.
    const data =
      vector instanceof Numbers
        ? vector.data
        : vector instanceof Coded && 2 * vector.dictionary.length < vector.length
          ? await ranksOf(vector, run)
          : undefined;
    const range = data && tryIntegerRange(data);
    if (range === undefined) {
      close();
      keys.push(...(data ? wordsOfDoubles(data, descending) : [key]));
    } else if (range.count > 1) {
      if (open !== undefined && open.count * range.count > packedMax) close();
      open ??= { data: new Float64Array(vector.length), count: 1 };
      open.count *= range.count;
      appendDigits(open.data, data!, range, descending);
    }
    if (run.pausable.work(vector.length >> 2)) await run.pause();
  }
  close();
  return keys;
}

/** Gives texts a dictionary, if they are often repeated. */
async function tryCoded(texts: Encoded, run: Execution): Promise<Coded | undefined> {
  const { data, bounds, length } = texts;
  const table = new BytesTable(run.pausable.random() * 2 ** 32);
  const codes = new Uint16Array(length);
  const firsts: number[] = [];
  for (let i = 0; i < length; i++) {
    if (bounds[2 * i]! < 0) continue;
    if (bounds[2 * i + 1]! - bounds[2 * i]! > keyBytesMax) return undefined;
    codes[i] = 1 + table.idOf(data, bounds[2 * i]!, bounds[2 * i + 1]!, true);
    if (codes[i]! > firsts.length && firsts.push(i) > Math.min(0xfff0, length / 8))
      return undefined;
    if (run.pausable.work(2)) await run.pause();
  }
  return new Coded(codes, [null, ...firsts.map((i) => texts.at(i))]);
}

/** Integers from 0 up to `count`. */
interface Packed {
  readonly data: Float64Array;
  count: number;
}

function wordsOfPacked({ data, count }: Packed): Uint32Array[] {
  if (count <= 2 ** 32) return [new Uint32Array(data)];
  const unit = 2 ** (32 - Math.clz32(count / 2 ** 32));
  const high = new Uint32Array(data.length);
  for (let i = 0; i < data.length; i++) high[i] = data[i]! / unit;
  // Among rows with the same high word, the bits that both words have are equal.
  return [high, new Uint32Array(data)];
}

/** The bits of doubles are ordered if the sign is flipped, and for negative numbers all other bits too. */
function wordsOfDoubles(data: Float64Array, descending: boolean): Uint32Array[] {
  const halves = new Int32Array(data.buffer, data.byteOffset, 2 * data.length);
  const [high, low] = [new Uint32Array(data.length), new Uint32Array(data.length)];
  const flip = descending ? -1 : 0;
  for (let i = 0; i < data.length; i++) {
    const word = data[i] === 0 ? 0 : halves[2 * i + 1]!;
    high[i] = word ^ ((word >> 31) | (1 << 31)) ^ flip;
    low[i] = halves[2 * i]! ^ (word >> 31) ^ flip;
  }
  return [high, low];
}

const packedMax = 2 ** 52;

/** The integers from `low` on. Null counts as one less than the least number. */
interface IntegerRange {
  readonly low: number;
  readonly count: number;
}

function tryIntegerRange(data: Float64Array): IntegerRange | undefined {
  let [low, high, nulls] = [Infinity, -Infinity, 0];
  for (let i = 0; i < data.length; i++) {
    const value = data[i]!;
    if (value === -Infinity) nulls = 1;
    else if (Math.floor(value) !== value || Math.abs(value) >= packedMax / 2) return undefined;
    else if (value < low) low = value;
    if (value > high) high = value;
  }
  return { low: low - nulls, count: Math.max(0, high - low + 1) + nulls };
}

function appendDigits(
  packed: Float64Array,
  data: Float64Array,
  { low, count }: IntegerRange,
  descending: boolean,
): void {
  for (let i = 0; i < packed.length; i++) {
    const digit = Math.max(0, data[i]! - low);
    packed[i] = packed[i]! * count + (descending ? count - 1 - digit : digit);
  }
}

async function ranksOf({ codes, dictionary }: Coded, run: Execution): Promise<Float64Array> {
  const entries = Columns.ofVectors([new Values(dictionary)], dictionary.length);
  const order = await new SortKeys(entries, [{ register: 0, descending: false }]).sorted(run);
  const ranks = new Numbers(new Float64Array(order.length));
  for (let i = 1; i < order.length; i++) {
    const [before, entry] = [order[i - 1]!, order[i]!];
    ranks.data[entry] =
      ranks.data[before]! + Number(compareValues(dictionary[before]!, dictionary[entry]!) !== 0);
    if (run.pausable.work(valueBytes(dictionary[entry]!) >> 3)) await run.pause();
  }
  return ranks.gather(new Int32Array(codes)).data;
}
