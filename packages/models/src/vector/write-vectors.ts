// Writes a vector segment as an inverted file (Jégou, Douze and Schmid, 2011): each vector is stored in the list of
// its nearest centroid, and a search reads only the lists near the query.
//
// The vectors need not fit in memory, because each step reads the sources again:
// 1. Draw a sample, and find the centroids by k-means.
// 2. Assign each vector to its lists (`assignment.ts`). Meanwhile, find the true neighbours of some sample queries.
// 3. Measure how many rows a search has to read to find those neighbours.
// 4. Collect and write as many lists at a time as the memory allows, each with its sketches.
import { Prng, type Reads } from '@themisdb/base';
import type { SegmentOutput } from '@themisdb/storage';
import { rowsMax } from './arena.ts';
import { Assignment } from './assignment.ts';
import { kMeans } from './k-means.ts';
import {
  type ListDirectory,
  measuredNearest,
  noPlace,
  pageRowsOf,
  rowBits,
  section,
} from './list-directory.ts';
import type { Metric } from './metric.ts';
import { quantize, rowBytesOf, type Quantized } from './quantization.ts';
import { ScoreHeap } from './score-heap.ts';
import { hasSketches, rotate, SketchWriter } from './sketches.ts';
import { listLengthMax, VectorList, type VectorContents } from './vector-list.ts';

const sampledPerCentroid = 16;
const queriesMax = 400;
const bufferBytesMin = 2 ** 20;
const allocatedPerStep = 2 ** 19;

export interface VectorInput extends VectorContents {
  readonly newSlots: Int32Array;
}

interface SampleQuery {
  readonly vector: Quantized;
  readonly slot: number;
  /** Usually includes the query itself. */
  readonly nearest: ScoreHeap;
}

/** A list in memory, until it is written. */
interface OpenList {
  readonly codes: VectorList;
  readonly sketches: SketchWriter | undefined;
}

/** Writes one vector segment. The top of this file describes the steps. */
export class VectorWriter {
  readonly #inputs: readonly VectorInput[];
  readonly #out: SegmentOutput;
  readonly #metric: Metric;
  readonly #rowBytes: number;
  readonly #origin: readonly number[] | undefined;
  readonly #bufferBytes: number;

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
    this.#bufferBytes = Math.max(out.memoryBytes, bufferBytesMin);
  }

  *write(): Reads<void> {
    const { centroids, queries } = yield* this.#train();
    const assignment = yield* this.#assign(centroids, queries);
    const directory = assignment.finish(this.#origin);
    yield* this.#measure(directory, assignment, queries);
    yield* this.#out.put(section.head, 0, directory.encode());
    yield* this.#out.put(section.head, 1, new Uint8Array(assignment.homes.buffer));
    if (hasSketches(this.#rowBytes))
      yield* this.#out.put(section.head, 2, new Uint8Array(assignment.guests.buffer));
    for (let first = 0; first < directory.lengths.length;) {
      const lists = yield* this.#open(directory, first);
      yield* this.#collect(assignment, first, lists);
      for (const list of lists) yield* this.#put(directory, first++, list);
    }
  }

  *#train(): Reads<{ readonly centroids: Quantized[]; readonly queries: SampleQuery[] }> {
    const stored = this.#inputs.reduce((sum, { count }) => sum + count, 0);
    const count = centroidsFor(Math.min(stored, this.#out.count));
    const sampledMax = this.#bufferBytes / (this.#rowBytes + 32) / 2;
    const size = queriesMax + Math.ceil(Math.min(count * sampledPerCentroid, sampledMax));
    // Reservoir sampling, in the variant that also shuffles.
    const random = new Prng(stored);
    const sample: Omit<SampleQuery, 'nearest'>[] = [];
    let seen = 0;
    yield* this.#eachList((list) => {
      list.slots.forEach((slot, row) => {
        const at = random.below(++seen);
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

  *#assign(centroids: readonly Quantized[], queries: readonly SampleQuery[]): Reads<Assignment> {
    const assignment = new Assignment(centroids, this.#rowBytes, this.#out.count);
    const isDistance = !this.#metric.isSimilarity;
    yield* this.#eachList((list) => {
      list.load();
      for (const { vector, nearest } of queries)
        list.keepNearest(vector, isDistance, nearest, measuredNearest + 1);
      return assignment.add(list);
    });
    return assignment;
  }

  *#measure(
    directory: ListDirectory,
    { homes, guests }: Assignment,
    queries: readonly SampleQuery[],
  ): Reads<void> {
    const needed: number[] = [];
    const readBy = new Float64Array(directory.lengths.length);
    const readFor = (place: number = noPlace): number =>
      place === noPlace ? Infinity : readBy[place >> rowBits]!;
    for (const { vector, slot, nearest } of queries) {
      const lists = directory.listsNear(directory.productsWith(vector), this.#metric);
      for (let list = lists.take(), read = 0; list !== undefined; list = lists.take())
        readBy[list] = read += directory.lengths[list]!;
      lists.close();
      while (nearest.size > 0) {
        const other = nearest.pop();
        if (other !== slot) needed.push(Math.min(readFor(homes[other]), readFor(guests[other])));
      }
      yield;
    }
    directory.needed = needed.sort((a, b) => a - b);
  }

  /** Allocates as many lists as the memory allows, from number `first` on. */
  *#open(directory: ListDirectory, first: number): Reads<OpenList[]> {
    const { homes, lengths } = directory;
    const isDistance = !this.#metric.isSimilarity;
    const lists: OpenList[] = [];
    let pausedAt = 0;
    for (let i = first, bytes = 0; i < lengths.length && bytes < this.#bufferBytes; i++) {
      const codes = VectorList.withLength(homes[i]!, this.#rowBytes);
      const sketches = hasSketches(this.#rowBytes)
        ? new SketchWriter(lengths[i]!, directory.centroidOf(i), isDistance)
        : undefined;
      bytes += codes.byteLength + (sketches?.byteLength ?? 0);
      lists.push({ codes, sketches });
      // Allocations make the garbage collector work, and many at once would stall the event loop.
      if (bytes < pausedAt + allocatedPerStep) continue;
      pausedAt = bytes;
      yield;
    }
    return lists;
  }

  /** Fills the lists from number `first` on. */
  #collect({ homes, guests }: Assignment, first: number, lists: readonly OpenList[]): Reads<void> {
    const listAt = (place: number): OpenList | undefined => lists[(place >> rowBits) - first];
    const rotated = new Float64Array(this.#rowBytes);
    return this.#eachList((list) => {
      list.slots.forEach((slot, row) => {
        const home = homes[slot]!;
        listAt(home)?.codes.copy(home % rowsMax, list, row);
        const sketched = [home, guests[slot] ?? noPlace].filter((place) => listAt(place)?.sketches);
        if (sketched.length > 0) rotate(list.at(row), rotated);
        for (const place of sketched)
          listAt(place)!.sketches!.set(place % rowsMax, rotated, list.squares[row]!, home);
      });
    });
  }

  *#put(directory: ListDirectory, number: number, { codes, sketches }: OpenList): Reads<void> {
    const pageRows = pageRowsOf(this.#rowBytes);
    for (let row = 0; row < codes.length; row += pageRows) {
      const page = directory.pageOf((number << rowBits) | row);
      yield* this.#out.put(section.pages, page, codes.slice(row, pageRows).bytes);
    }
    if (sketches !== undefined) yield* this.#out.put(section.sketches, number, sketches.bytes);
  }

  /**
   * Visits the vectors of the new segment, with their new slots and relative to the new origin. The list is overwritten
   * after each visit.
   */
  *#eachList(visit: (list: VectorList) => Reads<void> | void): Reads<void> {
    const batch = VectorList.withLength(listLengthMax(this.#rowBytes), this.#rowBytes);
    let filled = 0;
    let unpaused = 0;
    for (const input of this.#inputs) {
      const shift = differenceOf(input.origin, this.#origin);
      const next = input.lists();
      for (let list = yield* next(); list !== undefined; list = yield* next()) {
        if (shift !== undefined) move(list, shift);
        for (let row = 0; row < list.length; row++) {
          const slot = input.newSlots[list.slots[row]!]!;
          if (slot < 0) continue;
          batch.copy(filled, list, row);
          batch.slots[filled++] = slot;
          if (filled < batch.length) continue;
          yield* visit(batch) ?? [];
          filled = 0;
        }
        if ((unpaused += list.length) < batch.length) continue;
        unpaused = 0;
        yield;
      }
    }
    if (filled > 0) yield* visit(batch.slice(0, filled)) ?? [];
  }
}

/**
 * More lists fit the vectors better, so a search reads fewer rows, but it compares the query with every centroid. This
 * number balances the two on embeddings: about 700 for 30,000 vectors, and 7,500 for a million.
 */
function centroidsFor(vectors: number): number {
  return Math.ceil(0.75 * Math.cbrt(vectors) ** 2);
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
