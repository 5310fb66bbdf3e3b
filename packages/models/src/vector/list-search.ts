// One search of a vector segment on disk. It narrows the vectors down in three stages:
//
// 1. The centroids choose the lists, until these have as many rows as the recall needs.
// 2. The sketches of those lists give each vector a rough bound. Short vectors, and the few that a filter keeps, skip this.
//    Only this stage sees the guests of a list; see `assignment.ts`.
// 3. The 8-bit codes of the best ones give a close bound, until no rough bound is above the hits that are wanted.
//
// Storage then scores the hits by their records.
import type { Pause, Reads } from '@themisdb/base';
import {
  spareHits,
  type Cached,
  type SegmentBlocks,
  type SlotHit,
  type SlotSet,
} from '@themisdb/storage';
import { rowsMax } from './arena.ts';
import type { BestFirst } from './best-first.ts';
import { Candidates } from './candidates.ts';
import { noPlace, rowBits, section, type ListDirectory } from './list-directory.ts';
import { metricOf, type Metric } from './metric.ts';
import { likelyScore, quantize, ScoreBounds, type Quantized } from './quantization.ts';
import { batchMax, Ranking, type RankedVector } from './ranking.ts';
import { hasSketches, SketchList, SketchTarget } from './sketches.ts';
import { codePageOf, listLengthMax, touch, VectorList, type CodePage } from './vector-list.ts';
import type { VectorSearch } from './vector-search.ts';

/** The blocks that are read together have about this size, which is compared in less than 2 ms. */
const readBytes = 2 * 2 ** 20;
/** Reading the code of a single row takes as long as reading about this many sketches. */
const sketchesPerCode = 24;
/** The least number of candidates whose codes are read together. */
const candidatesMin = 24;
/** Shared scratch space, which must be filled and read without yielding. */
const scores = new Float64Array(rowsMax);
let gathered: VectorList | undefined;
/** Receives the results of `touch`, so that the compiler does not remove the reads. */
const touched = new Int32Array(1);

type Hits = Generator<readonly SlotHit[] | Pause, void>;

/** Copies of all vectors that a filter keeps. */
interface KeptVectors extends Cached {
  readonly lists: readonly VectorList[];
}

/** The places in list n are those from `starts[n]` to `starts[n + 1]`. */
interface PlacesByList extends Cached {
  readonly starts: Int32Array;
  readonly places: Int32Array;
}

export class ListSearch {
  readonly #blocks: SegmentBlocks;
  readonly #directory: ListDirectory;
  readonly #search: VectorSearch;
  readonly #visible: SlotSet;
  readonly #metric: Metric;
  readonly #bounds: ScoreBounds;
  readonly #target: Quantized;
  readonly #rowBytes: number;
  /** The vectors whose codes have been read. */
  readonly #ranking = new Ranking();
  /** The vectors that a filter keeps. */
  #filtered: PlacesByList | undefined;
  #sketched: { readonly target: SketchTarget; readonly candidates: Candidates } | undefined;

  constructor(
    blocks: SegmentBlocks,
    directory: ListDirectory,
    search: VectorSearch,
    visible: SlotSet,
  ) {
    this.#blocks = blocks;
    this.#directory = directory;
    this.#search = search;
    this.#visible = visible;
    this.#metric = metricOf(search.index);
    this.#bounds = new ScoreBounds(search.target.length, this.#metric);
    this.#target = quantize(search.target, directory.origin, this.#metric.name === 'cosine');
    this.#rowBytes = this.#target.numbers.length;
  }

  /** See `IndexSearch.hits`. */
  *hits(scoreMin: number | undefined): Hits {
    const directory = this.#directory;
    const { recall, wanted } = this.#search;
    const { few, at } = this.#visible;
    const budget = directory.rowsFor(recall, wanted);
    if (few && at !== undefined && few.length < Math.min(budget, readBytes / this.#rowBytes)) {
      for (const list of yield* this.#keptBy(few, at)) this.#rank(list, list.length);
      return yield* this.#best(Infinity);
    }
    const share = few === undefined ? 1 : few.length / directory.count;
    if (hasSketches(this.#rowBytes) && share * sketchesPerCode > 1)
      this.#sketched = {
        target: new SketchTarget(this.#target, !this.#metric.isSimilarity, recall),
        // The last list exceeds the budget, and each list is padded.
        candidates: new Candidates(directory, 1.25 * Math.min(budget / share, 2 * directory.count)),
      };
    this.#filtered = few && (yield* this.#placesByList(few, at));
    const products = directory.productsWith(this.#target);
    const nearest = directory.listsNear(products, this.#metric);
    try {
      yield* this.#rounds(nearest, products, scoreMin);
    } finally {
      this.#sketched?.candidates.close();
      nearest.close();
    }
  }

  /**
   * Only the vectors that a filter keeps count, so it makes the search read further. If the reader continues, each later
   * round gives four times as many hits, and reads as far as a search that wants half of them.
   */
  *#rounds(nearest: BestFirst, products: Float64Array, scoreMin: number | undefined): Hits {
    const directory = this.#directory;
    const { recall, wanted, firstHits } = this.#search;
    let list = nearest.take();
    for (let read = 0, size = firstHits; list !== undefined; size *= 4) {
      const budget = directory.rowsFor(recall, size === firstHits ? wanted : size / 2);
      while (list !== undefined && read < budget) {
        const lists: number[] = [];
        for (
          let bytes = 0;
          list !== undefined && read < budget && bytes < readBytes;
          list = nearest.take()
        ) {
          const rows = this.#rowsKeptIn(list);
          if (rows > 0) lists.push(list);
          read += rows;
          bytes +=
            this.#rowBytes * (this.#sketched && rows > 0 ? directory.lengths[list]! / 8 : rows);
        }
        yield* this.#read(lists, products);
        if (list !== undefined && read < budget) yield;
      }
      if (this.#sketched && size === firstHits && scoreMin !== undefined)
        yield* this.#fewAbove(scoreMin);
      yield* this.#best(list === undefined ? Infinity : size);
    }
  }

  #rowsKeptIn(list: number): number {
    const starts = this.#filtered?.starts;
    return starts ? starts[list + 1]! - starts[list]! : this.#directory.lengths[list]!;
  }

  #placesKeptIn(list: number): Int32Array | undefined {
    const filtered = this.#filtered;
    return filtered?.places.subarray(filtered.starts[list], filtered.starts[list + 1]);
  }

  /** Makes the vectors of some lists candidates, or else ranks them at once. */
  *#read(lists: readonly number[], products: Float64Array): Reads<void> {
    if (this.#sketched !== undefined) {
      const { target, candidates } = this.#sketched;
      const { lengths, squares } = this.#directory;
      const decode = (bytes: Uint8Array): SketchList => new SketchList(bytes, this.#rowBytes);
      const sketches = yield* this.#blocks.cached(section.sketches, lists, decode);
      target.load();
      lists.forEach((list, i) => {
        const bounds = target.bounds(sketches[i]!, products[list]!, squares[list]!);
        candidates.add(sketches[i]!.homes, bounds, lengths[list]!, this.#placesKeptIn(list));
      });
    } else if (this.#filtered === undefined) {
      for (const page of yield* this.#lists(lists)) this.#rank(page, page.length);
    } else {
      const { starts, places } = this.#filtered;
      const kept: number[] = [];
      for (const list of lists)
        for (let at = starts[list]!; at < starts[list + 1]!; at++) kept.push(places[at]!);
      yield* this.#rankPlaces(kept);
    }
  }

  /** Yields the best `count` vectors that have been read. Deleted ones count too, so that many of them lead to another round. */
  *#best(count: number): Hits {
    let size = this.#sketched ? this.#search.wanted + spareHits : this.#search.firstHits;
    for (let given = 0; given < count; size = Math.ceil(given / 2)) {
      const ready = yield* this.#rankCandidates(Math.min(size, count - given));
      if (ready === 0) return;
      const best = this.#ranking.take(Math.min(ready, 2 * size, count - given));
      given += best.length;
      yield this.#visibleAmong(best);
    }
  }

  /** If only a few vectors can compete with those of other segments, yields them without reading the codes of the rest. */
  *#fewAbove(scoreMin: number): Hits {
    const wanted = this.#search.wanted + spareHits;
    yield* this.#rankCandidates(wanted, scoreMin);
    const count = this.#ranking.countFrom(scoreMin, 'score');
    if (count >= Math.min(wanted, batchMax)) return;
    yield [...this.#visibleAmong(this.#ranking.take(count)), { slot: -1, score: scoreMin }];
  }

  #visibleAmong(vectors: readonly RankedVector[]): SlotHit[] {
    const visible = this.#visible;
    return vectors
      .filter(({ position }) => visible.isWhole || visible.has(position))
      .map(({ position, score, likely }) => ({ slot: position, score, likely }));
  }

  /**
   * Ranks candidates until `wanted` ranked vectors are better than all others, or none is left above `scoreMin`. Returns
   * how many are.
   */
  *#rankCandidates(wanted: number, scoreMin: number = -Infinity): Reads<number> {
    const ranking = this.#ranking;
    const candidates = this.#sketched?.candidates;
    if (candidates === undefined) return Math.min(ranking.left, wanted);
    for (let unpaused = 0; ;) {
      const bound = candidates.best;
      const ready = ranking.countFrom(bound, 'likely');
      if (ready >= wanted || bound <= scoreMin) return ready;
      const count = Math.max(candidatesMin, wanted, ranking.left >> 2);
      const taken = Math.min(count, listLengthMax(this.#rowBytes));
      yield* this.#rankPlaces(candidates.take(taken, scoreMin));
      if ((unpaused += taken) < listLengthMax(this.#rowBytes)) continue;
      unpaused = 0;
      yield;
    }
  }

  /** Adds the first `count` vectors of a list to the ranking. */
  #rank(list: VectorList, count: number): void {
    const { slots, steps, squares } = list;
    const target = this.#target;
    list.load(count);
    list.compare(target, !this.#metric.isSimilarity, scores, count);
    for (let row = 0; row < count; row++) {
      const bound = this.#bounds.upper(target, steps[row]!, squares[row]!, scores[row]!);
      this.#ranking.add(slots[row]!, bound, likelyScore(scores[row]!, bound));
    }
  }

  /** Ranks single rows, which are gathered for the kernel. */
  *#rankPlaces(places: readonly number[]): Reads<void> {
    for (const some of this.#portionsOf(places)) {
      const pages = yield* this.#pagesOf(some);
      if (gathered?.rowBytes !== this.#rowBytes)
        gathered = VectorList.withLength(listLengthMax(this.#rowBytes), this.#rowBytes);
      this.#gather(some, pages, gathered);
      this.#rank(gathered, some.length);
    }
  }

  /** Divides places so that the kernel can compare each portion, and its pages can be read together. */
  #portionsOf(places: Iterable<number>): number[][] {
    const directory = this.#directory;
    const lengthMax = listLengthMax(this.#rowBytes);
    const portions: number[][] = [];
    let bytes = Infinity;
    let lastPage = -1;
    for (const place of places) {
      if (bytes >= readBytes || portions.at(-1)!.length === lengthMax) {
        portions.push([]);
        bytes = 0;
      }
      portions.at(-1)!.push(place);
      const page = directory.pageOf(place);
      if (page !== lastPage) bytes += directory.pageRowsAt(place) * this.#rowBytes;
      lastPage = page;
    }
    return portions;
  }

  #gather(places: readonly number[], pages: readonly CodePage[], into: VectorList): void {
    const rows = places.map((place) => this.#directory.rowInPage(place));
    for (let i = 0; i < rows.length; i++) touched[0]! ^= touch(pages[i]!, rows[i]!, this.#rowBytes);
    for (let i = 0; i < rows.length; i++) into.copy(i, pages[i]!, rows[i]!);
  }

  /** Gathers the vectors of a filter that is used repeatedly, and caches them under the filter's key `at`. */
  *#keptBy(slots: Int32Array, at: number): Reads<readonly VectorList[]> {
    const { cache } = this.#blocks;
    const key = `kept ${at}`;
    const known = cache.get(key) as KeptVectors | undefined;
    if (known !== undefined) return known.lists;
    const { places } = yield* this.#placesByList(slots, undefined);
    const lists: VectorList[] = [];
    for (const some of this.#portionsOf(places)) {
      const list = VectorList.withLength(some.length, this.#rowBytes);
      this.#gather(some, yield* this.#pagesOf(some), list);
      lists.push(list);
    }
    const kept: KeptVectors = {
      lists,
      byteLength: lists.reduce((sum, list) => sum + list.byteLength, 0),
    };
    cache.set(key, kept);
    return lists;
  }

  #pagesOf(places: readonly number[]): Reads<readonly CodePage[]> {
    const numbers = places.map((place) => this.#directory.pageOf(place));
    if (!hasSketches(this.#rowBytes)) return this.#lists(numbers);
    const decode = (block: Uint8Array): CodePage => codePageOf(block, this.#rowBytes);
    return this.#blocks.cached(section.pages, numbers, decode, 'low');
  }

  /** Without sketches, each list is one page. */
  #lists(numbers: readonly number[]): Reads<VectorList[]> {
    const decode = (block: Uint8Array): VectorList => new VectorList(block, this.#rowBytes);
    return this.#blocks.cached(section.pages, numbers, decode);
  }

  /** Includes the places of guests if the search reads sketches. Caches the result if the filter has a key `at`. */
  *#placesByList(slots: Int32Array, at: number | undefined): Reads<PlacesByList> {
    const { cache } = this.#blocks;
    const key = at === undefined ? undefined : `places ${at}`;
    const known = key === undefined ? undefined : (cache.get(key) as PlacesByList | undefined);
    if (known !== undefined) return known;
    const decode = ({ buffer }: Uint8Array): Int32Array => new Int32Array(buffer);
    const tables = yield* this.#blocks.cached(section.head, this.#sketched ? [1, 2] : [1], decode);
    const grouped = groupByList(slots, tables, this.#directory.lengths.length);
    if (key !== undefined) cache.set(key, grouped);
    return grouped;
  }
}

/** A counting sort. Each table has a place for each slot. */
function groupByList(
  slots: Int32Array,
  tables: readonly Int32Array[],
  lists: number,
): PlacesByList {
  const starts = new Int32Array(lists + 2);
  for (const bySlot of tables)
    for (let i = 0; i < slots.length; i++)
      if (bySlot[slots[i]!] !== noPlace) starts[(bySlot[slots[i]!]! >> rowBits) + 2]!++;
  for (let list = 2; list < starts.length; list++) starts[list]! += starts[list - 1]!;
  const places = new Int32Array(starts[lists + 1]!);
  for (const bySlot of tables)
    for (let i = 0; i < slots.length; i++) {
      const place = bySlot[slots[i]!]!;
      if (place !== noPlace) places[starts[(place >> rowBits) + 1]!++] = place;
    }
  return { starts, places, byteLength: starts.byteLength + places.byteLength };
}
