import { immediately, type Reads, type Steps } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type {
  IndexSearch,
  InMemoryIndex,
  SearchRequest,
  SlotHit,
  SlotSet,
  StoredRecord,
} from '@themisdb/storage';
import type { IndexInfo } from '@themisdb/catalog';
import { rowsMax } from './arena.ts';
import { CodeTable, type Code } from './code-table.ts';
import { Hnsw, type ScoredVector } from './hnsw.ts';
import { metricOf, type Metric } from './metric.ts';
import { rowBytesOf } from './quantization.ts';
import { Ranking } from './ranking.ts';
import { RecallTable } from './recall-table.ts';
import {
  listLengthMax,
  VectorList,
  type VectorContents,
  type VectorSource,
} from './vector-list.ts';
import { indexedVectorOf, vectorSearchOf, type VectorSearch } from './vector-search.ts';

/** The cost model for choosing between an HNSW search and a brute-force scan. */
export interface HnswCosts {
  /** Below this number of vectors, a brute-force scan is faster than HNSW. */
  readonly graphMin: number;
  /** The number of brute-force comparisons that cost as much as one unit of HNSW beam width. */
  readonly comparedPerWidth: number;
}

const measuredCosts: HnswCosts = { graphMin: 5_000, comparedPerWidth: 40 };
/** The number of HNSW inserts that take about 2 ms. */
const linksAtOnce = 8;
/** An HNSW search cannot yield, so it gives up after visiting this many vectors. */
const visitsMax = 30_000;
const visitsPerWidth = 32;
/** The number of vector components that can be compared in about 2 ms. */
const sliceNumbers = 8_000_000;
/** Testing and ranking a vector take as long as comparing this many components. */
const numbersPerVector = 1024;
/** Shared scratch space, which must be filled and read without yielding. */
const batch = new Int32Array(rowsMax);
const scores = new Float64Array(rowsMax);

/**
 * A vector segment in memory: quantized vectors and an HNSW graph over them. The graph is built
 * in the background, and vectors that are not in it yet are scanned by brute force. If a query needs
 * more results than the graph search finds, all remaining vectors are scanned too.
 */
export class MemoryVectors implements InMemoryIndex, VectorSource {
  /**
   * The number of vectors that may wait to be inserted into the HNSW graph. It is unlimited, because
   * searches can scan those vectors quickly enough, so writers never need to wait.
   */
  readonly waitingMax: number = Infinity;
  readonly #index: IndexInfo;
  readonly #costs: HnswCosts;
  readonly #metric: Metric;
  readonly #codes: CodeTable;
  readonly #graph: Hnsw;
  readonly #recalls: RecallTable;
  /**
   * For each stored vector, the slot (document number) of the document that it belongs to. Documents
   * without a vector do not appear.
   */
  #slots = new Int32Array(64);

  constructor(index: IndexInfo, costs: HnswCosts = measuredCosts) {
    this.#costs = costs;
    this.#index = index;
    this.#metric = metricOf(index);
    this.#codes = new CodeTable(Number(index.params['dimension']), this.#metric);
    this.#graph = new Hnsw(this.#codes);
    this.#recalls = new RecallTable(this.#codes, this.#graph, (code, count) =>
      this.#nearestTo(code, count),
    );
  }

  get bytes(): number {
    return this.#codes.bytes + this.#graph.bytes + this.#slots.byteLength;
  }

  get waiting(): number {
    return this.#codes.count < this.#costs.graphMin ? 0 : this.#codes.count - this.#graph.linked;
  }

  put(slot: number, record: StoredRecord): void {
    const vector = indexedVectorOf(record, this.#index);
    if (vector === undefined) return;
    const { count } = this.#codes;
    this.#codes.add(vector);
    if (this.#codes.isFull) return;
    if (count === this.#slots.length) this.#grow();
    this.#slots[count] = slot;
  }

  work(): boolean {
    for (let i = 0; i < linksAtOnce && this.waiting > 0; i++) this.#graph.link();
    return this.waiting > 0 || (this.#graph.linked > 0 && this.#recalls.work());
  }

  search(request: SearchRequest, visible: SlotSet): IndexSearch {
    const search = vectorSearchOf(this.#index, request);
    if (this.#codes.isFull) throw this.#overMemory();
    const hits = (): Iterable<readonly SlotHit[]> =>
      this.#hits(this.#codes.encode(search.target), search, visible);
    return { isApproximate: true, hits, score: search.score };
  }

  contents(): Reads<VectorContents> {
    if (this.#codes.isFull) throw this.#overMemory();
    const { count, origin } = this.#codes;
    const rowBytes = rowBytesOf(Number(this.#index.params['dimension']));
    const lists: VectorContents['lists'] = () => {
      let position = 0;
      return () => {
        const list = VectorList.withLength(
          Math.min(count - position, listLengthMax(rowBytes)),
          rowBytes,
        );
        for (let row = 0; row < list.length; row++, position++)
          list.set(row, this.#codes.at(position), this.#slots[position]!);
        return immediately(list.length > 0 ? list : undefined);
      };
    };
    return immediately({ count, origin, lists });
  }

  /**
   * Yields the graph's results, then those of wider searches if the reader continues, and finally all
   * remaining vectors.
   */
  *#hits(
    code: Code,
    { wanted, recall, firstHits: first }: VectorSearch,
    visible: SlotSet,
  ): Generator<readonly SlotHit[], void> {
    const isVisible = (position: number): boolean => visible.has(this.#slots[position]!);
    const toHits = (found: readonly ScoredVector[]): SlotHit[] =>
      found.map(({ position, score }, i) => ({
        slot: this.#slots[position]!,
        score,
        likely: i < wanted ? this.#codes.likelyScore(code, position, score) : undefined,
      }));
    const given = new Set<number>();
    const isWanted = (position: number): boolean =>
      isVisible(position) && (given.size === 0 || !given.has(position));
    const { few } = visible;
    const { linked } = this.#graph;
    const count = Math.min(few?.length ?? Infinity, linked);
    // Beyond this beam width, a brute-force scan is cheaper than a graph search. A selective filter
    // lowers the limit, because the graph search must also pass through the vectors that the filter
    // rejects.
    const widthMax = count ** 2 / linked / this.#costs.comparedPerWidth;
    let width = Math.max(first, recall === 1 ? Infinity : this.#recalls.widthFor(recall));
    for (; width < widthMax; width *= 4) {
      // Limit the number of nodes that the graph search may visit. If it needs far more than the
      // filter's selectivity predicts, the matching vectors are far from the query vector, where the
      // graph has poor recall.
      const visits =
        few === undefined ? count : Math.min(count / 2, (visitsPerWidth * width * linked) / count);
      const target = this.#codes.load(code);
      const found = this.#graph.search(target, width, isWanted, Math.min(visits, visitsMax));
      if (found.length === 0) break;
      const near = new Ranking();
      for (const { position, score } of found)
        near.add(position, this.#codes.upperBound(target, position, score));
      const unlinked = { from: this.#graph.linked, isWanted };
      for (const _ of this.#compareAll(code, near, unlinked)) yield [];
      // Return only as many results as the graph search found. The rest of the list consists of vectors
      // that may be farther away than some that the graph search did not reach.
      const [list = []] = near.lists(found.length);
      for (const { position } of list) given.add(position);
      yield toHits(list);
    }
    const others = new Ranking();
    const positions = few && this.#positionsOf(few);
    const areAllWanted = given.size === 0 && few !== undefined;
    for (const _ of this.#compareAll(
      code,
      others,
      areAllWanted ? { positions } : { positions, isWanted },
    ))
      yield [];
    for (const list of others.lists(first)) yield toHits(list);
  }

  /** Finds the nearest vectors by brute force, as the ground truth for `RecallTable`. */
  *#nearestTo(code: Code, count: number): Steps<ReadonlySet<number>> {
    const ranking = new Ranking();
    yield* this.#compareAll(code, ranking, { isRaw: true });
    const [best = []] = ranking.lists(count);
    return new Set(best.map((found) => found.position));
  }

  /**
   * Converts slots (document numbers) to the positions of their vectors in the table. Both lists are in
   * ascending order.
   */
  #positionsOf(slots: Int32Array): Int32Array {
    const last = slots.at(-1) ?? 0;
    if (last < this.#codes.count && this.#slots[last] === last) return slots;
    const positions = new Int32Array(slots.length);
    let count = 0;
    let from = 0;
    for (const slot of slots) {
      let to = this.#codes.count;
      while (from < to) {
        const middle = (from + to) >> 1;
        if (this.#slots[middle]! < slot) from = middle + 1;
        else to = middle;
      }
      if (from < this.#codes.count && this.#slots[from] === slot) positions[count++] = from;
    }
    return positions.subarray(0, count);
  }

  /** Scores vectors by brute force (all of them by default), yielding every 2 ms. */
  *#compareAll(
    code: Code,
    ranking: Ranking,
    which: {
      readonly positions?: Int32Array | undefined;
      readonly from?: number;
      readonly isWanted?: (position: number) => boolean;
      /** Ranks by the estimated scores, not by their upper bounds. */
      readonly isRaw?: boolean;
    },
  ): Steps<void> {
    const { positions, from = 0, isWanted, isRaw = false } = which;
    const end = positions?.length ?? this.#codes.count;
    const slice = Math.ceil(sliceNumbers / (code.numbers.length + numbersPerVector));
    let paused = from;
    for (let at = from; at < end;) {
      let count = 0;
      for (; at < end && count < rowsMax; at++) {
        const position = positions === undefined ? at : positions[at]!;
        if (isWanted?.(position) !== false) batch[count++] = position;
      }
      const target = this.#codes.load(code);
      this.#codes.compare(target, batch, count, scores);
      for (let i = 0; i < count; i++) {
        const position = batch[i]!;
        ranking.add(
          position,
          isRaw ? scores[i]! : this.#codes.upperBound(target, position, scores[i]!),
        );
      }
      if (at - paused < slice) continue;
      paused = at;
      yield;
    }
  }

  #overMemory(): Error {
    return themisError('INDEX_MEMORY_EXCEEDED', {
      message: `vector index "${this.#index.name}" has no memory for more than ${this.#codes.count} vectors; drop unused indexes, or search with {recall: 1}, which reads the records instead`,
      details: { index: this.#index.name },
    });
  }

  #grow(): void {
    const slots = new Int32Array(this.#slots.length * 2);
    slots.set(this.#slots);
    this.#slots = slots;
  }
}
