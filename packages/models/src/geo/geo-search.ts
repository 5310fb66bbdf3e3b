import type { Meter, Pause, Reads } from '@themisdb/base';
import type { SlotHit, SlotSet } from '@themisdb/storage';
import { ScoreHeap } from '../vector/score-heap.ts';
import { capAt, countOf, fanOut, idAt, type Caps } from './cap-tree.ts';
import type { GeoQuery } from './geo-query.ts';

/** The locations of a segment, as a search reads them. See `cap-tree.ts`. */
export interface LocationTree {
  readonly topLevel: number;
  /** Returns the `fanOut` caps of a level that begin with the number `first`, or those that there are. */
  capsAt(level: number, first: number): Reads<Caps>;
  /** Locations that are not in the tree. */
  readonly loose?: Caps;
  /** Returns the slots that have no location. */
  unlocated(): Reads<Iterable<number>>;
}

/** The records of a batch are read together, and may have large shapes. */
const batchHitsMax = 256;
/** A node is named by its number times this, plus its level. */
const levelsMax = 8;
/** The name of a node whose children are the slots without a location. No real node has the level 0. */
const unlocatedNode = 0;

/**
 * Searches one segment, best first: it opens the node with the lowest rank, until a slot is lower than all nodes. Slots of
 * equal rank come in scan order.
 */
export class GeoSearch {
  readonly #query: GeoQuery;
  readonly #tree: LocationTree;
  readonly #visible: SlotSet;
  readonly #meter: Meter;
  readonly #nodes = new ScoreHeap();
  /** An item is twice its slot, plus one if it is settled. */
  readonly #slots: ScoreHeap;

  constructor(query: GeoQuery, tree: LocationTree, visible: SlotSet, meter: Meter) {
    this.#query = query;
    this.#tree = tree;
    this.#visible = visible;
    this.#meter = meter;
    this.#slots = new ScoreHeap((a, b) => visible.compare(a >> 1, b >> 1) < 0);
  }

  /** The first batch has `wanted` hits. The next ones start small, because often only a few more are needed. */
  *hits(wanted: number = batchHitsMax): Generator<readonly SlotHit[] | Pause, void> {
    const { topLevel, loose } = this.#tree;
    const { rankOfNull } = this.#query;
    if (rankOfNull !== undefined) this.#nodes.push(unlocatedNode, rankOfNull);
    if (loose !== undefined) yield* this.#add(loose, 0);
    yield* this.#add(yield* this.#tree.capsAt(topLevel, 0), topLevel);
    let hits: SlotHit[] = [];
    let size = Math.min(wanted, batchHitsMax);
    let nextSize = Math.ceil(size / 4);
    while (this.#nodes.size + this.#slots.size > 0) {
      const isNodeNext = this.#nodes.lowest <= this.#slots.lowest;
      if (isNodeNext && (this.#query.isOrdered || this.#slots.size === 0))
        yield* this.#open(this.#nodes.pop());
      else if (hits.push(this.#takeHit()) >= size) {
        yield hits;
        hits = [];
        size = nextSize;
        nextSize = Math.min(2 * size + 1, batchHitsMax);
      }
    }
    if (hits.length > 0) yield hits;
  }

  #takeHit(): SlotHit {
    const score = 0 - this.#slots.lowest;
    const item = this.#slots.pop();
    return { slot: item >> 1, score, isSettled: item % 2 === 1 };
  }

  *#open(node: number): Reads<void> {
    if (node === unlocatedNode) return yield* this.#addUnlocated();
    const below = (node % levelsMax) - 1;
    const first = Math.floor(node / levelsMax) * fanOut;
    yield* this.#add(yield* this.#tree.capsAt(below, first), below);
  }

  *#addUnlocated(): Reads<void> {
    for (const slot of yield* this.#tree.unlocated()) {
      if (this.#visible.has(slot)) this.#slots.push(2 * slot, this.#query.rankOfNull!);
      if (this.#meter.work(3)) yield;
    }
  }

  *#add(caps: Caps, level: number): Reads<void> {
    const query = this.#query;
    for (let n = 0; n < countOf(caps); n++) {
      const id = idAt(caps, n);
      if (level === 0 && !this.#visible.has(id)) continue;
      const cap = capAt(caps, n);
      let match = query.roughMatch(cap);
      if (match !== undefined && query.hasOutline)
        match = yield* query.closeMatch(cap, this.#meter);
      if (match === undefined) continue;
      if (level === 0) this.#slots.push(2 * id + Number(match.isSettled), match.rank);
      else this.#nodes.push(id * levelsMax + level, match.rank);
    }
    if (this.#meter.work(10 * countOf(caps))) yield;
  }
}
