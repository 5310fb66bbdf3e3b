import type {
  IndexInfo,
  IndexSearch,
  Pause,
  Reads,
  SearchRequest,
  SegmentBlocks,
  SegmentIndex,
  SlotHit,
  SlotSet,
} from '@themisdb/storage';
import { rowsMax } from './arena.ts';
import { ListDirectory, noPlace, rowBits, section } from './list-directory.ts';
import { metricOf, type Metric } from './metric.ts';
import { likelyScore, quantize, rowBytesOf, ScoreBounds, type Quantized } from './quantization.ts';
import { Ranking } from './ranking.ts';
import { VectorList, type VectorContents, type VectorSource } from './vector-list.ts';
import { vectorSearchOf, type VectorSearch } from './vector-search.ts';

/** The lists that are read together have about this size, which is compared in less than 2 ms. */
const readBytes = 2 * 2 ** 20;
const scores = new Float64Array(rowsMax);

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
    const rowsOf = visible.few && (yield* this.#rowsByList(visible.few, lengths.length));
    const nextList = directory.listsNear(target, this.#metric);
    const ranking = new Ranking();
    let [budget, size] = [directory.vectorsFor(search.recall, search.wanted), search.firstHits];
    for (let compared = 0, list = nextList(); list !== undefined || ranking.left > 0;) {
      while (list !== undefined && compared < budget) {
        const numbers: number[] = [];
        for (
          let bytes = 0, ahead = compared;
          list !== undefined && ahead < budget && bytes < readBytes;
        ) {
          const rows = rowsOf?.(list).length ?? lengths[list]!;
          if (rows > 0) bytes += lengths[list]! * this.#rowBytes;
          if (rows > 0) numbers.push(list);
          ahead += rows;
          list = nextList();
        }
        const decode = (bytes: Uint8Array): VectorList => new VectorList(bytes, this.#rowBytes);
        for (const [i, each] of (yield* this.#blocks.cached(
          section.lists,
          numbers,
          decode,
        )).entries())
          compared += this.#rank(each, rowsOf?.(numbers[i]!), { target, visible, ranking });
        if (list !== undefined && compared < budget) yield;
      }
      yield ranking
        .take(size)
        .map(({ position, score, likely }) => ({ slot: position, score, likely }));
      [budget, size] = [4 * budget, 4 * size];
    }
  }

  /** Adds the visible vectors of a list to the ranking, or only those in `rows`, and returns their number. */
  #rank(
    list: VectorList,
    rows: Int32Array | undefined,
    { target, visible, ranking }: { target: Quantized; visible: SlotSet; ranking: Ranking },
  ): number {
    const { slots, steps, squares } = list;
    const isChecked = rows === undefined && !visible.isWhole;
    const before = ranking.left;
    list.load(rows);
    list.compare(target, !this.#metric.isSimilarity, scores, rows);
    for (let i = 0, count = rows?.length ?? list.length; i < count; i++) {
      const row = rows === undefined ? i : rows[i]!;
      if (isChecked && !visible.has(slots[row]!)) continue;
      const bound = this.#bounds.upper(target, steps[row]!, squares[row]!, scores[i]!);
      ranking.add(slots[row]!, bound, likelyScore(scores[i]!, bound));
    }
    return ranking.left - before;
  }

  /** Groups the rows of some slots by list, with a counting sort. */
  *#rowsByList(slots: Int32Array, lists: number): Reads<(list: number) => Int32Array> {
    const decode = ({ buffer }: Uint8Array): Int32Array => new Int32Array(buffer);
    const places = (yield* this.#blocks.cached(section.head, [1], decode))[0]!;
    const { starts, rows } = groupRows(slots, places, lists);
    return (list) => rows.subarray(starts[list], starts[list + 1]);
  }

  *#directory(): Reads<ListDirectory> {
    const decode = (bytes: Uint8Array): ListDirectory =>
      ListDirectory.decode(bytes, this.#rowBytes);
    return (yield* this.#blocks.cached(section.head, [0], decode))[0]!;
  }
}

function groupRows(
  slots: Int32Array,
  places: Int32Array,
  lists: number,
): { readonly starts: Int32Array; readonly rows: Int32Array } {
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
