// HNSW: approximate nearest-neighbour search in a hierarchical navigable small world graph (Malkov and
// Yashunin, 2018).
//
// Each vector is a node in layers 0 to `level`, where `level` is drawn from an exponential
// distribution. The sparse upper layers provide long jumps, and layer 0 contains every node.
//
// Search: descend from the entry point through the upper layers with a narrow beam, then run a
// best-first search of width `ef` in layer 0. A filter excludes nodes from the result, but the search
// still passes through them.
//
// Insert:
// 1. Draw the node's level, and descend to that layer.
// 2. In each layer from there down, find `efConstruction` candidates and select diverse neighbours
// among them (algorithm 4 of the paper).
// 3. Link in both directions, pruning a neighbour list that is full.
//
// The graph lives only in memory, so it has no commit point and is rebuilt after a crash. An insert
// never yields, so no search sees half of one. Nodes are never deleted: the caller filters out those
// that its snapshot cannot see.
//
// Invariants:
// H1. The nodes are exactly the first `linked` vectors of the code table.
// H2. A node has at most `m0` neighbours in layer 0, and `m0 / 2` in each higher layer.
// H3. The entry point is a node of the top layer.

import { Prng } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { rowsMax } from './arena.ts';
import type { CodeTable, Target } from './code-table.ts';
import { ScoreHeap } from './score-heap.ts';

/** The maximum number of neighbours in layer 0 (M0 in the paper). Higher layers allow half as many. */
const m0 = 32;
/** A full neighbour list is pruned to this length, so that the next few links need no pruning. */
const prunedDegree = 24;
/** The number of candidate neighbours that an insert considers. */
const efConstruction = 100;
/** The beam width in the layers above the one being searched. */
const efDescent = 8;

export interface ScoredVector {
  readonly position: number;
  readonly score: number;
}

/** An HNSW graph over the quantized vectors of a `CodeTable`. */
export class Hnsw {
  /** The number of nodes in the graph (H1). */
  linked = 0;
  readonly #codes: CodeTable;
  readonly #random = new Prng(1);
  /** The layer 0 adjacency lists: for each node, a count followed by its neighbours. */
  #links = new Int32Array(64 * (m0 + 1));
  /** The adjacency lists of the upper layers, for the few nodes that have them. */
  readonly #upper = new Map<number, readonly Int32Array[]>();
  #entry = -1;
  #top = 0;
  #visited = new Uint8Array(64);
  #round = 0;
  readonly #candidates = new ScoreHeap();
  readonly #best = new ScoreHeap();
  readonly #batch = new Int32Array(rowsMax);
  readonly #scores = new Float64Array(rowsMax);

  constructor(codes: CodeTable) {
    this.#codes = codes;
  }

  get bytes(): number {
    return this.#links.byteLength + this.#visited.byteLength + this.#upper.size * 150;
  }

  /** Inserts the next vector of the table into the graph. */
  link(): void {
    assert(this.linked < this.#codes.count, 'H1: every vector is already linked');
    const position = this.linked;
    if (position === this.#visited.length) this.#grow();
    this.linked++;
    const level = Math.floor(-Math.log(1 - this.#random.float()) / Math.log(m0 / 2));
    if (level > 0) {
      const lists = Array.from({ length: level }, () => new Int32Array(m0 / 2 + 1));
      this.#upper.set(position, lists);
    }
    if (this.#entry < 0) {
      this.#entry = position;
      this.#top = level;
      return;
    }
    const target = this.#codes.targetAt(position);
    let from = this.#descend(target, level);
    for (let layer = Math.min(level, this.#top); layer >= 0; layer--) {
      const found = this.#searchLayer(target, from, { layer, width: efConstruction });
      const chosen = this.#selectNeighbours(found, layer === 0 ? m0 / 2 : m0 / 4);
      for (const each of chosen) {
        this.#append(position, each.position, layer);
        this.#append(each.position, position, layer);
      }
      from = found.slice(0, efDescent).map((each) => each.position);
    }
    if (level <= this.#top) return;
    this.#entry = position;
    this.#top = level;
  }

  /**
   * Returns the nearest nodes that pass the filter, best first.
   *
   * @param target The query vector, loaded with `CodeTable.load`.
   * @param width The beam width (ef). A wider beam gives higher recall.
   * @param visitsMax The search returns nothing if it would visit more nodes, as happens when the nodes
   * that pass the filter are far from the target.
   */
  search(
    target: Target,
    width: number,
    isWanted: (position: number) => boolean,
    visitsMax: number = Infinity,
  ): ScoredVector[] {
    if (this.#entry < 0) return [];
    const from = this.#descend(target, 0);
    return this.#searchLayer(target, from, { layer: 0, width, isWanted, visitsMax });
  }

  /**
   * Returns the entry points for layer `level`. There are several, because a single one may lie at the
   * edge of the wrong cluster.
   */
  #descend(target: Target, level: number): readonly number[] {
    assert(this.#top === (this.#upper.get(this.#entry)?.length ?? 0), 'H3: wrong entry point');
    let from: readonly number[] = [this.#entry];
    for (let layer = this.#top; layer > level; layer--)
      from = this.#searchLayer(target, from, { layer, width: efDescent }).map(
        ({ position }) => position,
      );
    return from;
  }

  #searchLayer(
    target: Target,
    from: readonly number[],
    how: {
      readonly layer: number;
      readonly width: number;
      readonly visitsMax?: number;
      readonly isWanted?: (position: number) => boolean;
    },
  ): ScoredVector[] {
    const { layer, width, isWanted, visitsMax = Infinity } = how;
    let visits = 0;
    const [candidates, best] = [this.#candidates, this.#best];
    candidates.clear();
    best.clear();
    if (++this.#round > 0xff) {
      this.#visited.fill(0);
      this.#round = 1;
    }
    for (const position of from) {
      this.#visited[position] = this.#round;
      const score = this.#scoreOf(target, position);
      // Negate the score, so that the min-heap pops the nearest candidate first.
      candidates.push(position, -score);
      if (isWanted?.(position) !== false) best.push(position, score);
    }
    while (candidates.size > 0) {
      const nearest = -candidates.lowest;
      if (best.size >= width && nearest < best.lowest) break;
      const count = this.#gather(candidates.pop(), layer, true);
      visits += count;
      if (visits > visitsMax) return [];
      this.#codes.compare(target, this.#batch, count, this.#scores);
      for (let i = 0; i < count; i++) {
        const score = this.#scores[i]!;
        if (best.size >= width && score <= best.lowest) continue;
        const position = this.#batch[i]!;
        candidates.push(position, -score);
        if (isWanted?.(position) === false) continue;
        best.push(position, score);
        if (best.size > width) best.pop();
      }
    }
    const found: ScoredVector[] = [];
    while (best.size > 0) {
      const score = best.lowest;
      found.push({ position: best.pop(), score });
    }
    return found.reverse();
  }

  /**
   * Copies a node's neighbours into the batch, optionally only the unvisited ones, and returns their
   * number.
   */
  #gather(position: number, layer: number, isNewOnly: boolean): number {
    const { links, at } = this.#listOf(position, layer);
    const end = at + links[at]!;
    const batch = this.#batch;
    const visited = this.#visited;
    const seen = isNewOnly ? this.#round : -1;
    let count = 0;
    for (let i = at + 1; i <= end; i++) {
      const neighbour = links[i]!;
      // Branchless, because the CPU could not predict this branch.
      batch[count] = neighbour;
      count += +(visited[neighbour] !== seen);
      visited[neighbour] = this.#round;
    }
    return count;
  }

  /** Locates an adjacency list: its length is at `at`, followed by the neighbours. */
  #listOf(position: number, layer: number): { readonly links: Int32Array; readonly at: number } {
    return layer === 0
      ? { links: this.#links, at: position * (m0 + 1) }
      : { links: this.#upper.get(position)![layer - 1]!, at: 0 };
  }

  #append(from: number, to: number, layer: number): void {
    const { links, at } = this.#listOf(from, layer);
    const max = layer === 0 ? m0 : m0 / 2;
    if (links[at] === max) this.#prune(from, layer, layer === 0 ? prunedDegree : prunedDegree / 2);
    assert(links[at]! < max, 'H2: an adjacency list is over capacity');
    links[at]!++;
    links[at + links[at]!] = to;
  }

  /** Prunes a full adjacency list to its best `kept` neighbours. */
  #prune(position: number, layer: number, kept: number): void {
    const count = this.#gather(position, layer, false);
    this.#codes.compare(this.#codes.targetAt(position), this.#batch, count, this.#scores);
    const found = Array.from({ length: count }, (_, i) => ({
      position: this.#batch[i]!,
      score: this.#scores[i]!,
    }));
    found.sort((a, b) => b.score - a.score);
    const { links, at } = this.#listOf(position, layer);
    const chosen = this.#selectNeighbours(found, kept);
    links[at] = chosen.length;
    chosen.forEach((each, i) => (links[at + 1 + i] = each.position));
  }

  /**
   * Selects neighbours that lie in different directions (algorithm 4 of the paper). It skips a candidate
   * that is closer to an already selected neighbour than to the node, and fills any remaining room with
   * skipped candidates.
   */
  #selectNeighbours(found: readonly ScoredVector[], max: number): readonly ScoredVector[] {
    if (found.length <= max) return found;
    const chosen: ScoredVector[] = [];
    const others: ScoredVector[] = [];
    for (const each of found) {
      if (chosen.length === max) return chosen;
      (this.#isCovered(each, chosen) ? others : chosen).push(each);
    }
    return [...chosen, ...others.slice(0, max - chosen.length)];
  }

  #isCovered({ position, score }: ScoredVector, chosen: readonly ScoredVector[]): boolean {
    for (let i = 0; i < chosen.length; i++) this.#batch[i] = chosen[i]!.position;
    const target = this.#codes.targetAt(position);
    this.#codes.compare(target, this.#batch, chosen.length, this.#scores);
    for (let i = 0; i < chosen.length; i++) if (this.#scores[i]! > score) return true;
    return false;
  }

  #scoreOf(target: Target, position: number): number {
    this.#batch[0] = position;
    this.#codes.compare(target, this.#batch, 1, this.#scores);
    return this.#scores[0]!;
  }

  #grow(): void {
    const links = new Int32Array(this.#links.length * 2);
    links.set(this.#links);
    this.#links = links;
    const visited = new Uint8Array(this.#visited.length * 2);
    visited.set(this.#visited);
    this.#visited = visited;
  }
}
