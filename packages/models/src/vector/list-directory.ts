import { ByteReader, ByteWriter } from '@themisdb/base';
import { rowsMax } from './arena.ts';
import { BestFirst } from './best-first.ts';
import type { Metric } from './metric.ts';
import type { Quantized } from './quantization.ts';
import { hasSketches } from './sketches.ts';
import { VectorList } from './vector-list.ts';

/** The blocks of a vector segment on disk. */
export const section = {
  /** Block 0 is the `ListDirectory`. Blocks 1 and 2 are `Assignment.homes` and `Assignment.guests`. */
  head: 0,
  /** The 8-bit codes of the vectors at home in each list, divided into pages. A page is a `VectorList`. */
  pages: 1,
  /** The `SketchList` of each list, if vectors of this size have any. */
  sketches: 2,
} as const;

/** A place is the number of a list, followed by this many bits for the row. The guests of a list are its last rows. */
export const rowBits: number = Math.log2(rowsMax);
export const noPlace = -1;
/** Recall is measured on this many nearest neighbours. */
export const measuredNearest = 10;
const scores = new Float64Array(rowsMax);
const pageBytes = 1024;

/** A search by sketches reads single rows of many lists, so its pages are small. Otherwise a list is one page. */
export function pageRowsOf(rowBytes: number): number {
  return hasSketches(rowBytes) ? Math.ceil(pageBytes / rowBytes) : rowsMax;
}

/** The part of a vector segment that a search needs in order to choose the lists to read. */
export class ListDirectory {
  readonly origin: readonly number[] | undefined;
  /** The centroid of each list. Its slot is the number of the list. */
  readonly centroids: readonly VectorList[];
  /** The number of vectors that are at home in each list. */
  readonly homes: readonly number[];
  /** The same with the guests. */
  readonly lengths: readonly number[];
  /** The number of vectors. */
  readonly count: number;
  /** The squared norm of each centroid. */
  readonly squares: Float64Array;
  /** The number of the first page of each list, and then the number of pages. */
  readonly #firstPages: Int32Array;
  readonly #pageRows: number;
  /** For each true neighbour of the sample queries, the number of rows that are read to find it. Ascending. */
  needed: readonly number[] = [];

  constructor(
    origin: readonly number[] | undefined,
    centroids: readonly VectorList[],
    { homes, lengths }: Pick<ListDirectory, 'homes' | 'lengths'>,
  ) {
    this.origin = origin;
    this.centroids = centroids;
    this.lengths = lengths;
    this.homes = homes;
    this.count = homes.reduce((sum, length) => sum + length, 0);
    this.squares = Float64Array.from(centroids.flatMap(({ squares }) => [...squares]));
    this.#pageRows = pageRowsOf(centroids[0]?.rowBytes ?? 0);
    this.#firstPages = new Int32Array(lengths.length + 1);
    for (const [list, length] of homes.entries())
      this.#firstPages[list + 1] = this.#firstPages[list]! + Math.ceil(length / this.#pageRows);
  }

  static decode(bytes: Uint8Array, rowBytes: number): ListDirectory {
    const from = new ByteReader(bytes);
    const numbers = (): number[] => Array.from({ length: from.varint() }, () => from.f64());
    const [origin, homes, lengths, needed] = [numbers(), numbers(), numbers(), numbers()];
    const centroids: VectorList[] = [];
    while (!from.isAtEnd) centroids.push(new VectorList(from.sized().slice(), rowBytes));
    const directory = new ListDirectory(origin.length > 0 ? origin : undefined, centroids, {
      homes,
      lengths,
    });
    directory.needed = needed;
    return directory;
  }

  encode(): Uint8Array {
    const out = new ByteWriter();
    for (const numbers of [this.origin ?? [], this.homes, this.lengths, this.needed]) {
      out.varint(numbers.length);
      for (const each of numbers) out.f64(each);
    }
    for (const { bytes } of this.centroids) out.sized(bytes);
    return out.subarray();
  }

  get pageCount(): number {
    return this.#firstPages.at(-1)!;
  }

  pageOf(place: number): number {
    return this.#firstPages[place >> rowBits]! + Math.floor((place % rowsMax) / this.#pageRows);
  }

  rowInPage(place: number): number {
    return (place % rowsMax) % this.#pageRows;
  }

  /** The greatest number of rows in a page of the list of a place. */
  pageRowsAt(place: number): number {
    return Math.min(this.#pageRows, this.homes[place >> rowBits]!);
  }

  /** Numbers the places at home with few gaps, unlike the places themselves. */
  codeNumberOf(place: number): number {
    return this.#firstPages[place >> rowBits]! * this.#pageRows + (place % rowsMax);
  }

  /** An upper bound of `codeNumberOf`. */
  get codeNumberEnd(): number {
    return this.pageCount * this.#pageRows;
  }

  centroidOf(list: number): Quantized {
    const { length } = this.centroids[0]!;
    return this.centroids[Math.floor(list / length)]!.at(list % length);
  }

  get byteLength(): number {
    const numbers = (this.origin?.length ?? 0) + 4 * this.lengths.length + this.needed.length;
    return this.centroids.reduce((sum, { byteLength }) => sum + byteLength, 8 * numbers);
  }

  /** Returns the inner product of a query with each centroid. */
  productsWith(target: Quantized): Float64Array {
    const products = new Float64Array(this.lengths.length);
    for (const list of this.centroids) {
      list.load();
      list.compare(target, false, scores);
      products.set(scores.subarray(0, list.length), list.slots[0]);
    }
    return products;
  }

  /** Returns the numbers of the lists, the most promising first. */
  listsNear(products: Float64Array, metric: Metric): BestFirst {
    const { squares } = this;
    // Each part but the last fills whole runs, so a position is the number of a list.
    const lists = new BestFirst(products.length);
    for (let first = 0; first < products.length; first += rowsMax) {
      const count = Math.min(rowsMax, products.length - first);
      for (let i = 0; i < count; i++)
        scores[i] = promiseOf(products[first + i]!, squares[first + i]!, metric);
      lists.add(scores, count);
    }
    return lists;
  }

  /**
   * Returns the number of rows to read for a recall. The sample queries are stored vectors, which are easier to
   * find than real queries, so they may miss only a fifth as many neighbours.
   */
  rowsFor(recall: number, wanted: number): number {
    const { needed } = this;
    const measured = needed[Math.floor((1 - (1 - recall) / 5) * needed.length)] ?? Infinity;
    return Math.max(measured * Math.sqrt(Math.max(1, wanted / measuredNearest)), 20 * wanted, 256);
  }
}

/** Scores a centroid like a vector, apart from terms that depend only on the query. */
function promiseOf(product: number, square: number, { name }: Metric): number {
  if (name === 'l2') return 2 * product - square;
  return name === 'cosine' && square > 0 ? product / Math.sqrt(square) : product;
}
