import type {
  Cached,
  IndexSearch,
  Pause,
  Reads,
  SearchRequest,
  SegmentBlocks,
  SegmentIndex,
  SlotHit,
  SlotSet,
} from '@themisdb/storage';
import type { IndexInfo } from '@themisdb/catalog';
import { rowsMax } from './arena.ts';
import { ListDirectory, noPlace, rowBits, section } from './list-directory.ts';
import { metricOf, type Metric } from './metric.ts';
import { likelyScore, quantize, rowBytesOf, ScoreBounds, type Quantized } from './quantization.ts';
import { Ranking, type RankedVector } from './ranking.ts';
import {
  listLengthMax,
  VectorList,
  type VectorContents,
  type VectorSource,
} from './vector-list.ts';
import { vectorSearchOf, type VectorSearch } from './vector-search.ts';

/** The lists that are read together have about this size, which is compared in less than 2 ms. */
const readBytes = 2 * 2 ** 20;
/** Shared scratch space, which must be filled and read without yielding. */
const scores = new Float64Array(rowsMax);
let gathered: VectorList | undefined;
/** Receives the results of `VectorList.touch`, so that the compiler does not remove the reads. */
const touched = new Int32Array(1);

/** Copies of all vectors that a filter keeps. */
interface KeptVectors extends Cached {
  readonly lists: readonly VectorList[];
}

/** The rows of list n are those from `starts[n]` to `starts[n + 1]`. */
interface RowsByList {
  readonly starts: Int32Array;
  readonly rows: Int32Array;
}

/** A vector segment on disk: an inverted file, which `write-vectors.ts` describes. */
export class StoredVectors implements SegmentIndex, VectorSource {
  readonly #index: IndexInfo;
  readonly #blocks: SegmentBlocks;
  readonly #metric: Metric;
  readonly #rowBytes: number;
  readonly #bounds: ScoreBounds;

  constructor(index: IndexInfo, blocks: SegmentBlocks) {
    const dimension = Number(index.params['dimension']);
    this.#index = index;
    this.#blocks = blocks;
    this.#metric = metricOf(index);
    this.#rowBytes = rowBytesOf(dimension);
    this.#bounds = new ScoreBounds(dimension, this.#metric);
  }

  search(request: SearchRequest, visible: SlotSet): IndexSearch {
    const search = vectorSearchOf(this.#index, request);
    return { isApproximate: true, hits: () => this.#hits(search, visible), score: search.score };
  }

  *contents(): Reads<VectorContents> {
    const { count, origin, lengths } = yield* this.#directory();
    const [blocks, rowBytes] = [this.#blocks, this.#rowBytes];
    const lists: VectorContents['lists'] = () => {
      const next = blocks.sequence(section.lists);
      let left = lengths.length;
      return function* () {
        return left-- > 0 ? new VectorList(yield* next(), rowBytes) : undefined;
      };
    };
    return { count, origin, lists };
  }

  /**
   * Reads the nearest lists until they have given as many visible vectors as the recall needs, so a filter makes the
   * search read further. If the reader continues, each later round reads four times as many.
   */
  *#hits(search: VectorSearch, visible: SlotSet): Generator<readonly SlotHit[] | Pause, void> {
    if (visible.few?.length === 0) return;
    const directory = yield* this.#directory();
    const { lengths } = directory;
    const target = quantize(search.target, directory.origin, this.#metric.name === 'cosine');
    let [budget, size] = [directory.vectorsFor(search.recall, search.wanted), search.firstHits];
    const { few, at } = visible;
    // The last list that is read can exceed the budget.
    const ranking = new Ranking(Math.min(Math.ceil(budget) + rowsMax, few?.length ?? visible.end));
    const comparesAll = few !== undefined && few.length < budget;
    if (comparesAll && at !== undefined && few.length * this.#rowBytes <= readBytes) {
      for (const list of yield* this.#keptBy(few, at, lengths))
        this.#rank(list, list.length, target, ranking);
      for (const best of ranking.lists(size)) yield best.map(hitOf);
      return;
    }
    const filtered = few && (yield* this.#rowsByList(few, lengths.length));
    // If a filter keeps so few vectors that all are compared, the order of the lists does not matter.
    const nextList = comparesAll
      ? counter(lengths.length)
      : directory.listsNear(target, this.#metric);
    for (let compared = 0, list = nextList(); list !== undefined || ranking.left > 0;) {
      while (list !== undefined && compared < budget) {
        const numbers: number[] = [];
        let [bytes, ahead] = [0, compared];
        for (; list !== undefined && ahead < budget && bytes < readBytes; list = nextList()) {
          const rows = filtered
            ? filtered.starts[list + 1]! - filtered.starts[list]!
            : lengths[list]!;
          if (rows === 0) continue;
          numbers.push(list);
          bytes += lengths[list]! * this.#rowBytes;
          ahead += rows;
        }
        const lists = yield* this.#lists(numbers);
        const before = ranking.left;
        if (filtered === undefined)
          for (const each of lists) this.#rank(each, each.length, target, ranking, visible);
        else this.#rankRows(lists, numbers, filtered, target, ranking);
        compared += ranking.left - before;
        const isSparse = filtered !== undefined && ranking.left - before < rowsMax;
        if (list !== undefined && compared < budget && !isSparse) yield;
      }
      yield ranking.take(size).map(hitOf);
      [budget, size] = [4 * budget, 4 * size];
    }
  }

  /** Adds the first `count` vectors of a list to the ranking, unless they are missing from `visible`. */
  #rank(
    list: VectorList,
    count: number,
    target: Quantized,
    ranking: Ranking,
    visible?: SlotSet,
  ): void {
    const { slots, steps, squares } = list;
    const checked = visible?.isWhole === false ? visible : undefined;
    list.load(count);
    list.compare(target, !this.#metric.isSimilarity, scores, count);
    for (let row = 0; row < count; row++) {
      if (checked?.has(slots[row]!) === false) continue;
      const bound = this.#bounds.upper(target, steps[row]!, squares[row]!, scores[row]!);
      ranking.add(slots[row]!, bound, likelyScore(scores[row]!, bound));
    }
  }

  /** Ranks the rows that a filter keeps. A list may have only one, so they are gathered for the kernel. */
  #rankRows(
    lists: readonly VectorList[],
    numbers: readonly number[],
    { starts, rows }: RowsByList,
    target: Quantized,
    ranking: Ranking,
  ): void {
    if (gathered?.rowBytes !== this.#rowBytes)
      gathered = VectorList.withLength(listLengthMax(this.#rowBytes), this.#rowBytes);
    for (let i = 0; i < lists.length; i++)
      for (let at = starts[numbers[i]!]!; at < starts[numbers[i]! + 1]!; at++)
        touched[0]! ^= lists[i]!.touch(rows[at]!);
    let count = 0;
    for (const [i, list] of lists.entries())
      for (let at = starts[numbers[i]!]!; at < starts[numbers[i]! + 1]!; at++) {
        gathered.copy(count++, list, rows[at]!);
        if (count < gathered.length) continue;
        this.#rank(gathered, count, target, ranking);
        count = 0;
      }
    this.#rank(gathered, count, target, ranking);
  }

  /** Gathers the vectors of a filter that is used repeatedly, and caches them under the filter's key `at`. */
  *#keptBy(
    slots: Int32Array,
    at: number,
    lengths: readonly number[],
  ): Reads<readonly VectorList[]> {
    const [{ cache }, rowBytes, key] = [this.#blocks, this.#rowBytes, `kept ${at}`];
    const known = cache.get(key) as KeptVectors | undefined;
    if (known !== undefined) return known.lists;
    const { starts, rows } = yield* this.#rowsByList(slots, lengths.length);
    const [count, lengthMax] = [starts[lengths.length]!, listLengthMax(rowBytes)];
    const lists = Array.from({ length: Math.ceil(count / lengthMax) }, (_, n) =>
      VectorList.withLength(Math.min(lengthMax, count - n * lengthMax), rowBytes),
    );
    for (let next = 0; next < lengths.length;) {
      const numbers: number[] = [];
      for (let bytes = 0; next < lengths.length && bytes < readBytes; next++)
        if (starts[next]! < starts[next + 1]!) {
          numbers.push(next);
          bytes += lengths[next]! * rowBytes;
        }
      for (const [i, list] of (yield* this.#lists(numbers)).entries())
        for (let n = starts[numbers[i]!]!; n < starts[numbers[i]! + 1]!; n++)
          lists[Math.floor(n / lengthMax)]!.copy(n % lengthMax, list, rows[n]!);
    }
    const kept: KeptVectors = {
      lists,
      byteLength: lists.reduce((sum, list) => sum + list.byteLength, 0),
    };
    cache.set(key, kept);
    return lists;
  }

  #lists(numbers: readonly number[]): Reads<VectorList[]> {
    const decode = (block: Uint8Array): VectorList => new VectorList(block, this.#rowBytes);
    return this.#blocks.cached(section.lists, numbers, decode);
  }

  /** Groups the rows of some slots by list, with a counting sort. */
  *#rowsByList(slots: Int32Array, lists: number): Reads<RowsByList> {
    const decode = ({ buffer }: Uint8Array): Int32Array => new Int32Array(buffer);
    const places = (yield* this.#blocks.cached(section.head, [1], decode))[0]!;
    return groupRows(slots, places, lists);
  }

  *#directory(): Reads<ListDirectory> {
    const decode = (bytes: Uint8Array): ListDirectory =>
      ListDirectory.decode(bytes, this.#rowBytes);
    return (yield* this.#blocks.cached(section.head, [0], decode))[0]!;
  }
}

function hitOf({ position, score, likely }: RankedVector): SlotHit {
  return { slot: position, score, likely };
}

function counter(end: number): () => number | undefined {
  let next = 0;
  return () => (next < end ? next++ : undefined);
}

function groupRows(slots: Int32Array, places: Int32Array, lists: number): RowsByList {
  const starts = new Int32Array(lists + 2);
  for (let i = 0; i < slots.length; i++)
    if (places[slots[i]!] !== noPlace) starts[(places[slots[i]!]! >> rowBits) + 2]!++;
  for (let list = 2; list < starts.length; list++) starts[list]! += starts[list - 1]!;
  const rows = new Int32Array(slots.length);
  for (let i = 0; i < slots.length; i++) {
    const place = places[slots[i]!]!;
    if (place !== noPlace) rows[starts[(place >> rowBits) + 1]!++] = place % rowsMax;
  }
  return { starts, rows };
}
