import { isArray, isNumber, isObject, objectFrom } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type {
  IndexInfo,
  IndexSearch,
  ResidentIndex,
  SearchRequest,
  SlotHit,
  SlotSet,
  StoredRecord,
} from '@themisdb/storage';
import { rowsMax } from './arena.ts';
import { CodeTable, type Code } from './code-table.ts';
import { VectorGraph, type Found } from './graph.ts';
import { metricOf, type Metric } from './metric.ts';
import { Ranking } from './ranking.ts';
import { RecallTable } from './recall-table.ts';
import { searchOptionsOf } from './search-options.ts';
import { targetOf } from './vector-value.ts';

/** When a graph is worth it. */
export interface GraphCosts {
  /** Fewer vectors are compared one by one in less time than a graph takes. */
  readonly graphMin: number;
  /** In the time that each unit of width adds to a search of the graph, so many vectors are compared one by one. */
  readonly comparedPerWidth: number;
}

export const measuredCosts: GraphCosts = { graphMin: 5_000, comparedPerWidth: 40 };
/** Linked in about 2 ms. */
const linksAtOnce = 8;
/** A search of the graph cannot pause, so it gives up after so many vectors. */
const visitsMax = 30_000;
const visitsPerWidth = 32;
/** How many numbers are compared in about 2 ms. */
const sliceNumbers = 8_000_000;
/** How many hits come first where nobody says how many are wanted. */
const wantedDefault = 100;
/** Filled and read without a pause in between. */
const batch = new Int32Array(rowsMax);
const scores = new Float64Array(rowsMax);

/**
 * The vectors of an index in the memory of a replica: short codes of all, and a graph that leads to the near ones. What is not in
 * the graph yet is compared one by one, and so is everything when the reader wants more than the graph gave.
 */
export class MemoryVectors implements ResidentIndex {
  /** Comparing vectors one by one is fast enough: nobody has to wait for the graph. */
  readonly waitingMax: number = Infinity;
  readonly #index: IndexInfo;
  readonly #costs: GraphCosts;
  readonly #metric: Metric;
  readonly #codes: CodeTable;
  readonly #graph: VectorGraph;
  readonly #recalls: RecallTable;
  /** The slot of each vector; not every slot has one. */
  #slots = new Int32Array(64);

  constructor(index: IndexInfo, costs: GraphCosts = measuredCosts) {
    this.#costs = costs;
    this.#index = index;
    this.#metric = metricOf(index);
    this.#codes = new CodeTable(Number(index.params['dimension']), this.#metric);
    this.#graph = new VectorGraph(this.#codes);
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
    const vector = this.#vectorIn(record);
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

  search({ query, wanted = wantedDefault }: SearchRequest, visible: SlotSet): IndexSearch {
    const { vector, options } = isObject(query) ? query : objectFrom({ vector: query });
    const { recall } = searchOptionsOf(options ?? objectFrom({}));
    const target = targetOf(vector!, this.#index);
    if (this.#codes.isFull) throw this.#overMemory();
    const code = this.#codes.encode(target);
    const { measure, name } = this.#metric;
    return {
      error: this.#codes.errorOf(code),
      hits: () => this.#hits(code, { wanted, recall }, visible),
      score: (record) => {
        const stored = this.#vectorIn(record);
        if (stored === undefined) return undefined;
        const value = measure(stored, target);
        return name === 'l2' ? -(value ** 2) : value;
      },
    };
  }

  /** What `check` let pass is a vector, or null. Older records may hold anything until the build has refused them. */
  #vectorIn(record: StoredRecord): readonly number[] | undefined {
    const value = record.read(this.#index.paths[0]!);
    if (!isArray(value) || value.length !== this.#index.params['dimension']) return undefined;
    if (value.every((each) => typeof each === 'number')) return value;
    return value.every(isNumber) ? value.map(Number) : undefined;
  }

  /** First what the graph finds; for readers who want more, what wider searches find, and then all the others. */
  *#hits(
    code: Code,
    { wanted, recall }: { readonly wanted: number; readonly recall: number },
    visible: SlotSet,
  ): Generator<readonly SlotHit[], void> {
    const isVisible = (position: number): boolean => visible.has(this.#slots[position]!);
    const toHits = (found: readonly Found[]): SlotHit[] =>
      found.map(({ position, score }) => ({ slot: this.#slots[position]!, score }));
    // The last of the list waits until it is certain that nothing better follows: so it has a few more than wanted.
    const first = wanted + 10 + (wanted >> 1);
    const given = new Set<number>();
    const isWanted = (position: number): boolean =>
      isVisible(position) && (given.size === 0 || !given.has(position));
    const { few } = visible;
    const { linked } = this.#graph;
    const count = Math.min(few?.length ?? Infinity, linked);
    // Under a filter the graph is walked through all vectors, and only a share of them counts.
    const widthMax = count ** 2 / linked / this.#costs.comparedPerWidth;
    let width = Math.max(first, recall === 1 ? Infinity : this.#recalls.widthFor(recall));
    for (; width < widthMax; width *= 4) {
      // A walk that is much longer than the share suggests has left the region of the target, where it misses too much.
      const visits =
        few === undefined ? count : Math.min(count / 2, (visitsPerWidth * width * linked) / count);
      const found = this.#graph.search(
        this.#codes.load(code),
        width,
        isWanted,
        Math.min(visits, visitsMax),
      );
      if (found.length === 0) break;
      const near = new Ranking();
      for (const { position, score } of found) near.add(position, score);
      const unlinked = { from: this.#graph.linked, isWanted };
      for (const _ of this.#compareAll(code, near, unlinked)) yield [];
      // Beyond these, vectors of the graph that were not found may be nearer than those that wait to be linked.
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

  /** What `RecallTable` compares with. */
  *#nearestTo(code: Code, count: number): Generator<void, ReadonlySet<number>> {
    const ranking = new Ranking();
    yield* this.#compareAll(code, ranking, {});
    const [best = []] = ranking.lists(count);
    return new Set(best.map((found) => found.position));
  }

  /** Where the vectors of some slots stand; both rise. */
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

  /** Scores vectors one by one, all unless told otherwise, and pauses every 2 ms. */
  *#compareAll(
    code: Code,
    ranking: Ranking,
    which: {
      readonly positions?: Int32Array | undefined;
      readonly from?: number;
      readonly isWanted?: (position: number) => boolean;
    },
  ): Generator<void, void> {
    const { positions, from = 0, isWanted } = which;
    const end = positions?.length ?? this.#codes.count;
    const slice = Math.ceil(sliceNumbers / code.numbers.length);
    let paused = from;
    for (let at = from; at < end;) {
      let count = 0;
      for (; at < end && count < rowsMax; at++) {
        const position = positions === undefined ? at : positions[at]!;
        if (isWanted?.(position) !== false) batch[count++] = position;
      }
      this.#codes.compare(this.#codes.load(code), batch, count, scores);
      for (let i = 0; i < count; i++) ranking.add(batch[i]!, scores[i]!);
      if (at - paused < slice) continue;
      paused = at;
      yield;
    }
  }

  #overMemory(): Error {
    return themisError('INDEX_OVER_MEMORY', {
      message: `vector index "${this.#index.name}" has no memory for more than ${this.#codes.count} vectors; drop what is not needed, or search with {recall: 1}, which reads the records instead`,
      details: { index: this.#index.name },
    });
  }

  #grow(): void {
    const slots = new Int32Array(this.#slots.length * 2);
    slots.set(this.#slots);
    this.#slots = slots;
  }
}
