import type { ScoredVector } from './hnsw.ts';
import { ScoreHeap } from './score-heap.ts';

/** The factor by which each batch is longer than the previous one. */
const growth = 4;
/** A batch is sorted without a pause. */
export const batchMax = 1024;
/** Scratch space, which `take` leaves empty. */
const heap = new ScoreHeap();

export interface RankedVector extends ScoredVector {
  /** See `SlotHit.likely`. */
  readonly likely: number;
}

/**
 * Returns scored vectors best first, in growing batches, so that reading the top ten does not sort a
 * million.
 */
export class Ranking {
  /** The number of vectors that have not been taken yet. */
  left = 0;
  /** Three cells for each vector: its position, its score and its likely score. */
  #cells: Float64Array;

  constructor(capacity: number = 256) {
    this.#cells = new Float64Array(3 * capacity);
  }

  add(position: number, score: number, likely: number = score): void {
    const at = 3 * this.left++;
    if (at === this.#cells.length) this.#grow();
    this.#cells[at] = position;
    this.#cells[at + 1] = score;
    this.#cells[at + 2] = likely;
  }

  *lists(first: number): Generator<readonly RankedVector[], void> {
    for (let size = Math.max(1, first); this.left > 0; size *= growth) yield this.take(size);
  }

  /** Counts the vectors whose score, or likely score, is at least a bound. */
  countFrom(bound: number, by: 'score' | 'likely'): number {
    if (bound === -Infinity) return this.left;
    const cells = this.#cells;
    const cell = by === 'score' ? 1 : 2;
    let count = 0;
    for (let i = 0; i < this.left; i++) if (cells[3 * i + cell]! >= bound) count++;
    return count;
  }

  /** Removes a batch of up to `wanted` of the best vectors, and returns them best first. */
  take(wanted: number): RankedVector[] {
    const size = Math.min(wanted, batchMax);
    const cells = this.#cells;
    for (let i = 0, worst = -Infinity; i < this.left; i++) {
      if (cells[3 * i + 1]! <= worst && heap.size === size) continue;
      heap.push(i, cells[3 * i + 1]!);
      if (heap.size > size) heap.pop();
      worst = heap.lowest;
    }
    const taken: number[] = [];
    while (heap.size > 0) taken.push(heap.pop());
    const best = taken.toReversed().map((i) => ({
      position: cells[3 * i]!,
      score: cells[3 * i + 1]!,
      likely: cells[3 * i + 2]!,
    }));
    for (const i of taken.sort((a, b) => b - a)) {
      const last = 3 * --this.left;
      for (let cell = 0; cell < 3; cell++) cells[3 * i + cell] = cells[last + cell]!;
    }
    return best;
  }

  #grow(): void {
    const cells = new Float64Array(this.#cells.length * 4);
    cells.set(this.#cells);
    this.#cells = cells;
  }
}
