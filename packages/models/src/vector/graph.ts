import { Prng } from '@themisdb/base';
import { rowsMax } from './arena.ts';
import type { CodeTable, Target } from './code-table.ts';
import { ScoreHeap } from './score-heap.ts';

/** Links of a vector in the lowest layer; in the others half as many. */
const linksMax = 32;
/** A list that is full keeps so many: the next few links then cost nothing. */
const linksKept = 24;
/** How many candidates for links are looked for. */
const buildWidth = 100;
/** How many are kept in sight in the layers that lead to the one that is searched. */
const descentWidth = 8;

export interface Found {
  readonly position: number;
  readonly score: number;
}

/**
 * Finds near vectors by walking from one to nearer ones: a hierarchical navigable small world (Malkov and Yashunin, 2018). Vectors
 * are linked in the order of the table.
 */
export class VectorGraph {
  /** Vectors in the graph: the first ones of the table. */
  linked = 0;
  readonly #codes: CodeTable;
  readonly #random = new Prng(1);
  /** For each vector how many links it has, and where they lead. */
  #links = new Int32Array(64 * (linksMax + 1));
  /** The same for the layers above the lowest, of the few vectors that are in them. */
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

  /** Links the next vector of the table. */
  link(): void {
    const position = this.linked;
    if (position === this.#visited.length) this.#grow();
    this.linked++;
    const level = Math.floor(-Math.log(1 - this.#random.float()) / Math.log(linksMax / 2));
    if (level > 0) {
      const lists = Array.from({ length: level }, () => new Int32Array(linksMax / 2 + 1));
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
      const found = this.#searchLayer(target, from, { layer, width: buildWidth });
      const chosen = this.#spread(found, layer === 0 ? linksMax / 2 : linksMax / 4);
      for (const each of chosen) {
        this.#append(position, each.position, layer);
        this.#append(each.position, position, layer);
      }
      from = found.slice(0, descentWidth).map((each) => each.position);
    }
    if (level <= this.#top) return;
    this.#entry = position;
    this.#top = level;
  }

  /**
   * The nearest that are wanted, best first; `width` says how many are kept in sight, and so how many of the true nearest are
   * found. The target must be loaded. Finds nothing if that takes more than `visitsMax` vectors, as it does when those that
   * are wanted lie far from the target.
   */
  search(
    target: Target,
    width: number,
    isWanted: (position: number) => boolean,
    visitsMax: number = Infinity,
  ): Found[] {
    if (this.#entry < 0) return [];
    const from = this.#descend(target, 0);
    return this.#searchLayer(target, from, { layer: 0, width, isWanted, visitsMax });
  }

  /** The nearest vectors of the layer above `level`. Several, as one alone may be at the edge of the wrong cluster. */
  #descend(target: Target, level: number): readonly number[] {
    let from: readonly number[] = [this.#entry];
    for (let layer = this.#top; layer > level; layer--)
      from = this.#searchLayer(target, from, { layer, width: descentWidth }).map(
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
  ): Found[] {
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
      // The nearest candidate has to be on top.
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
    const found: Found[] = [];
    while (best.size > 0) {
      const score = best.lowest;
      found.push({ position: best.pop(), score });
    }
    return found.reverse();
  }

  /** Puts the neighbours of a vector into the batch: all, or those not visited in this round. */
  #gather(position: number, layer: number, isNewOnly: boolean): number {
    const { links, at } = this.#listOf(position, layer);
    const end = at + links[at]!;
    const batch = this.#batch;
    const visited = this.#visited;
    const seen = isNewOnly ? this.#round : -1;
    let count = 0;
    for (let i = at + 1; i <= end; i++) {
      const neighbour = links[i]!;
      // Without a branch, which the processor could not predict.
      batch[count] = neighbour;
      count += +(visited[neighbour] !== seen);
      visited[neighbour] = this.#round;
    }
    return count;
  }

  /** A list of links: its length stands at `at`, and the links after it. */
  #listOf(position: number, layer: number): { readonly links: Int32Array; readonly at: number } {
    return layer === 0
      ? { links: this.#links, at: position * (linksMax + 1) }
      : { links: this.#upper.get(position)![layer - 1]!, at: 0 };
  }

  #append(from: number, to: number, layer: number): void {
    const { links, at } = this.#listOf(from, layer);
    const max = layer === 0 ? linksMax : linksMax / 2;
    if (links[at] === max) this.#thin(from, layer, layer === 0 ? linksKept : linksKept / 2);
    links[at]!++;
    links[at + links[at]!] = to;
  }

  /** Keeps the best links of a list that is full. */
  #thin(position: number, layer: number, kept: number): void {
    const count = this.#gather(position, layer, false);
    this.#codes.compare(this.#codes.targetAt(position), this.#batch, count, this.#scores);
    const found = Array.from({ length: count }, (_, i) => ({
      position: this.#batch[i]!,
      score: this.#scores[i]!,
    }));
    found.sort((a, b) => b.score - a.score);
    const { links, at } = this.#listOf(position, layer);
    const chosen = this.#spread(found, kept);
    links[at] = chosen.length;
    chosen.forEach((each, i) => (links[at + 1 + i] = each.position));
  }

  /**
   * Links that lead into different directions: a candidate that is nearer to one chosen before than to the vector itself can be
   * reached by that one (algorithm 4 of the paper). What is left over fills up the rest.
   */
  #spread(found: readonly Found[], max: number): readonly Found[] {
    if (found.length <= max) return found;
    const chosen: Found[] = [];
    const others: Found[] = [];
    for (const each of found) {
      if (chosen.length === max) return chosen;
      (this.#isCovered(each, chosen) ? others : chosen).push(each);
    }
    return [...chosen, ...others.slice(0, max - chosen.length)];
  }

  #isCovered({ position, score }: Found, chosen: readonly Found[]): boolean {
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
