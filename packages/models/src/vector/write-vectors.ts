// Writes a vector segment as an inverted file (Jégou, Douze and Schmid, 2011): each vector is stored in the list of
// its nearest centroid, and a search reads only the lists near the query.
//
// The vectors need not fit in memory, because each step reads the sources again:
// 1. Draw a sample, and find the centroids by k-means.
// 2. Assign each vector to a list. Meanwhile, find the true neighbours of some sample queries.
// 3. Measure how many vectors a search has to read to find those neighbours.
// 4. Collect and write as many lists at a time as the memory allows, each with its sketches.
import { Prng } from '@themisdb/base';
import type { Reads, SegmentOutput } from '@themisdb/storage';
import { rowsMax } from './arena.ts';
import { kMeans, nearestCentroids } from './k-means.ts';
import {
  ListDirectory,
  measuredNearest,
  noPlace,
  pageRowsOf,
  rowBits,
  section,
} from './list-directory.ts';
import type { Metric } from './metric.ts';
import { quantize, rowBytesOf, type Quantized } from './quantization.ts';
import { ScoreHeap } from './score-heap.ts';
import { hasSketches, sketchesOf } from './sketches.ts';
import { listLengthMax, listsOf, VectorList, type VectorContents } from './vector-list.ts';

const sampledPerCentroid = 16;
const queriesMax = 200;
const bufferBytesMin = 2 ** 20;
const scores = new Float64Array(rowsMax);

export interface VectorInput extends VectorContents {
  readonly newSlots: Int32Array;
}

interface SampleQuery {
  readonly vector: Quantized;
  readonly slot: number;
  readonly nearest: ScoreHeap;
}

/** Writes one vector segment. The top of this file describes the steps. */
export class VectorWriter {
  readonly #inputs: readonly VectorInput[];
  readonly #out: SegmentOutput;
  readonly #metric: Metric;
  readonly #rowBytes: number;
  readonly #origin: readonly number[] | undefined;
  readonly #bufferRows: number;
  readonly #places: Int32Array;

  constructor(
    inputs: readonly VectorInput[],
    out: SegmentOutput,
    { dimension, metric }: { readonly dimension: number; readonly metric: Metric },
  ) {
    this.#inputs = inputs;
    this.#out = out;
    this.#metric = metric;
    this.#rowBytes = rowBytesOf(dimension);
    // The vectors of the largest source are not quantized again.
    this.#origin = inputs.toSorted((a, b) => b.count - a.count)[0]!.origin;
    this.#bufferRows = Math.max(out.memoryBytes, bufferBytesMin) / (this.#rowBytes + 32);
    this.#places = new Int32Array(out.count).fill(noPlace);
  }

  *write(): Reads<void> {
    const { centroids, queries } = yield* this.#train();
    const directory = yield* this.#assign(centroids, queries);
    yield* this.#measure(directory, queries);
    yield* this.#out.put(section.head, 0, directory.encode());
    yield* this.#out.put(section.head, 1, new Uint8Array(this.#places.buffer));
    const { lengths } = directory;
    for (let first = 0; first < lengths.length;) {
      const lists: VectorList[] = [];
      for (let rows = 0; rows < this.#bufferRows && first + lists.length < lengths.length;) {
        lists.push(VectorList.withLength(lengths[first + lists.length]!, this.#rowBytes));
        rows += lists.at(-1)!.length;
      }
      yield* this.#collect(first, lists);
      for (const list of lists) yield* this.#put(directory, first++, list);
    }
  }

  *#put(directory: ListDirectory, number: number, list: VectorList): Reads<void> {
    const pageRows = pageRowsOf(this.#rowBytes);
    for (let row = 0; row < list.length; row += pageRows) {
      const page = directory.pageOf((number << rowBits) | row);
      yield* this.#out.put(section.pages, page, list.slice(row, pageRows).bytes);
    }
    if (!hasSketches(this.#rowBytes)) return;
    const sketches = sketchesOf(list, directory.centroidOf(number), !this.#metric.isSimilarity);
    yield* this.#out.put(section.sketches, number, sketches);
    yield;
  }

  *#train(): Reads<{ readonly centroids: Quantized[]; readonly queries: SampleQuery[] }> {
    const stored = this.#inputs.reduce((sum, { count }) => sum + count, 0);
    const count = Math.ceil(2 * Math.sqrt(Math.min(stored, this.#out.count)));
    const size = queriesMax + Math.ceil(Math.min(count * sampledPerCentroid, this.#bufferRows / 2));
    // Reservoir sampling, in the variant that also shuffles.
    const random = new Prng(stored);
    const sample: Omit<SampleQuery, 'nearest'>[] = [];
    let seen = 0;
    yield* this.#eachList((list) => {
      list.slots.forEach((slot, row) => {
        const at = slot < 0 ? size : random.below(++seen);
        if (at >= size) return;
        if (sample.length < size) sample.push(sample[at]!);
        const { numbers, scale, square } = list.at(row);
        sample[at] = { vector: { numbers: numbers.slice(), scale, square }, slot };
      });
    });
    const queries = sample
      .slice(0, queriesMax)
      .map((each) => ({ ...each, nearest: new ScoreHeap() }));
    const training = sample.slice(sample.length > 2 * queriesMax ? queriesMax : 0);
    const vectors = training.map(({ vector }) => vector);
    const centroids = seen === 0 ? [] : yield* kMeans(vectors, Math.min(count, vectors.length));
    return { centroids, queries };
  }

  /** A list that is full is continued by another one with the same centroid. */
  *#assign(centroids: readonly Quantized[], queries: readonly SampleQuery[]): Reads<ListDirectory> {
    const packed = listsOf(centroids, this.#rowBytes);
    const lengthMax = listLengthMax(this.#rowBytes);
    const openLists = new Int32Array(centroids.length).fill(-1);
    const ofLists: Quantized[] = [];
    const lengths: number[] = [];
    const [places, isDistance] = [this.#places, !this.#metric.isSimilarity];
    yield* this.#eachList(function* (list) {
      const rows = [...list.slots.keys()].filter((row) => list.slots[row]! >= 0);
      const vectors = rows.map((row) => list.at(row));
      for (const [i, centroid] of (yield* nearestCentroids(packed, vectors)).entries()) {
        if ((lengths[openLists[centroid]!] ?? lengthMax) === lengthMax) {
          openLists[centroid] = lengths.push(0) - 1;
          ofLists.push(centroids[centroid]!);
        }
        const number = openLists[centroid]!;
        places[list.slots[rows[i]!]!] = (number << rowBits) | lengths[number]!++;
      }
      list.load();
      for (const query of queries) keepNearest(query, list, isDistance);
    });
    return new ListDirectory(this.#origin, listsOf(ofLists, this.#rowBytes), lengths);
  }

  *#measure(directory: ListDirectory, queries: readonly SampleQuery[]): Reads<void> {
    const needed: number[] = [];
    const readBy = new Float64Array(directory.lengths.length);
    for (const { vector, nearest } of queries) {
      const next = directory.listsNear(directory.productsWith(vector), this.#metric);
      for (let list = next(), read = 0; list !== undefined; list = next())
        readBy[list] = read += directory.lengths[list]!;
      while (nearest.size > 0) needed.push(readBy[this.#places[nearest.pop()]! >> rowBits]!);
      if (needed.length % 100 === 0) yield;
    }
    directory.needed = needed.sort((a, b) => a - b);
  }

  /** Fills the lists from number `first` on. */
  #collect(first: number, lists: readonly VectorList[]): Reads<void> {
    return this.#eachList((list) => {
      list.slots.forEach((slot, row) => {
        const place = slot < 0 ? noPlace : this.#places[slot]!;
        if (place !== noPlace)
          lists[(place >> rowBits) - first]?.set(
            place % rowsMax,
            list.at(row),
            slot,
            list.steps[row],
          );
      });
    });
  }

  /** Visits all vectors, relative to the new origin. Their slots are those of the new segment, or -1. */
  *#eachList(visit: (list: VectorList) => Reads<void> | void): Reads<void> {
    let rows = 0;
    for (const input of this.#inputs) {
      const shift = differenceOf(input.origin, this.#origin);
      const next = input.lists();
      for (let list = yield* next(); list !== undefined; list = yield* next()) {
        list.slots.set(list.slots.map((slot) => input.newSlots[slot]!));
        if (shift !== undefined) move(list, shift);
        yield* visit(list) ?? [];
        if ((rows += list.length) < listLengthMax(this.#rowBytes)) continue;
        rows = 0;
        yield;
      }
    }
  }
}

function keepNearest(
  { vector, slot, nearest }: SampleQuery,
  list: VectorList,
  isDistance: boolean,
): void {
  list.compare(vector, isDistance, scores);
  let least = nearest.size < measuredNearest ? -Infinity : nearest.lowest;
  for (let row = 0; row < list.length; row++) {
    if (scores[row]! <= least || list.slots[row]! < 0 || list.slots[row] === slot) continue;
    nearest.push(list.slots[row]!, scores[row]!);
    if (nearest.size > measuredNearest) nearest.pop();
    if (nearest.size === measuredNearest) least = nearest.lowest;
  }
}

/** Returns undefined if the origins are equal. */
function differenceOf(
  from: readonly number[] | undefined,
  to: readonly number[] | undefined,
): readonly number[] | undefined {
  const difference = from?.map((each, i) => each - (to?.[i] ?? 0));
  return difference?.some((each) => each !== 0) === true ? difference : undefined;
}

/** Adds a vector to all vectors of a list. The errors of the old and the new quantization add up. */
function move(list: VectorList, shift: readonly number[]): void {
  const moved = new Float64Array(shift.length);
  for (let row = 0; row < list.length; row++) {
    const { numbers, scale } = list.at(row);
    for (let i = 0; i < moved.length; i++) moved[i] = numbers[i]! * scale + shift[i]!;
    const vector = quantize(moved, undefined, false);
    list.set(row, vector, list.slots[row]!, Math.hypot(list.steps[row]!, vector.scale));
  }
}
