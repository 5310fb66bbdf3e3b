import { ByteReader, ByteWriter } from '@themisdb/base';
import { rowsMax } from './arena.ts';
import type { Metric } from './metric.ts';
import type { Quantized } from './quantization.ts';
import { ScoreHeap } from './score-heap.ts';
import { VectorList } from './vector-list.ts';

/** The blocks of a vector segment on disk. */
export const section = {
  /** Block 0 is the `ListDirectory`. Block 1 has the place of each slot's vector, or `noPlace`. */
  head: 0,
  /** One `VectorList` for each centroid. */
  lists: 1,
} as const;

/** A place is the number of a list, followed by this many bits for the row. */
export const rowBits: number = Math.log2(rowsMax);
export const noPlace = -1;
/** Recall is measured on this many nearest neighbours. */
export const measuredNearest = 10;
const scores = new Float64Array(rowsMax);

/** The part of a vector segment that a search needs in order to choose the lists to read. */
export class ListDirectory {
  readonly origin: readonly number[] | undefined;
  /** The centroid of each list. Its slot is the number of the list. */
  readonly centroids: readonly VectorList[];
  readonly lengths: readonly number[];
  /** For each true neighbour of the sample queries, the number of vectors that are read to find it. Ascending. */
  needed: readonly number[] = [];

  constructor(
    origin: readonly number[] | undefined,
    centroids: readonly VectorList[],
    lengths: readonly number[],
  ) {
    this.origin = origin;
    this.centroids = centroids;
    this.lengths = lengths;
  }

  static decode(bytes: Uint8Array, rowBytes: number): ListDirectory {
    const from = new ByteReader(bytes);
    const numbers = (): number[] => Array.from({ length: from.varint() }, () => from.f64());
    const [origin, lengths, needed] = [numbers(), numbers(), numbers()];
    const centroids: VectorList[] = [];
    while (!from.isAtEnd) centroids.push(new VectorList(from.sized().slice(), rowBytes));
    const directory = new ListDirectory(origin.length > 0 ? origin : undefined, centroids, lengths);
    directory.needed = needed;
    return directory;
  }

  encode(): Uint8Array {
    const out = new ByteWriter();
    for (const numbers of [this.origin ?? [], this.lengths, this.needed]) {
      out.varint(numbers.length);
      for (const each of numbers) out.f64(each);
    }
    for (const { bytes } of this.centroids) out.sized(bytes);
    return out.subarray();
  }

  get count(): number {
    return this.lengths.reduce((sum, length) => sum + length, 0);
  }

  get byteLength(): number {
    const numbers = (this.origin?.length ?? 0) + this.lengths.length + this.needed.length;
    return this.centroids.reduce((sum, { byteLength }) => sum + byteLength, 8 * numbers);
  }

  /** Returns a function that gives the numbers of the lists, the most promising first, and then undefined. */
  listsNear(target: Quantized, metric: Metric): () => number | undefined {
    const all = new Float64Array(this.lengths.length);
    for (const list of this.centroids) {
      list.load();
      // A centroid of unit vectors is shorter than they are, so cosine also ranks by distance.
      list.compare(target, metric.name !== 'innerProduct', scores);
      all.set(scores.subarray(0, list.length), list.slots[0]);
    }
    const heap = new ScoreHeap();
    for (let i = 0; i < all.length; i++) heap.push(i, -all[i]!);
    return () => (heap.size > 0 ? heap.pop() : undefined);
  }

  /**
   * Returns the number of vectors to read for a recall. The sample queries are stored vectors, which are easier to
   * find than real queries, so the share of missed neighbours is halved.
   */
  vectorsFor(recall: number, wanted: number): number {
    const { needed } = this;
    const measured = needed[Math.floor(((1 + recall) / 2) * needed.length)] ?? Infinity;
    return Math.max(measured * Math.sqrt(Math.max(1, wanted / measuredNearest)), 20 * wanted, 256);
  }
}
