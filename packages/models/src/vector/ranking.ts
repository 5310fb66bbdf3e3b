import type { ScoredVector } from './hnsw.ts';

/** The factor by which each batch is longer than the previous one. */
const growth = 4;

/**
 * Returns scored vectors best first, in growing batches, so that reading the top ten does not sort a
 * million.
 */
export class Ranking {
  #positions = new Int32Array(64);
  #scores = new Float64Array(64);
  #count = 0;

  add(position: number, score: number): void {
    if (this.#count === this.#positions.length) this.#grow();
    this.#positions[this.#count] = position;
    this.#scores[this.#count++] = score;
  }

  *lists(first: number): Generator<readonly ScoredVector[], void> {
    let given: number | undefined;
    let left = this.#count;
    for (let size = Math.max(1, first); left > 0; size *= growth) {
      const best = this.#bestAfter(given, size);
      left -= best.length;
      given = best.at(-1);
      yield best.map((at) => ({ position: this.#positions[at]!, score: this.#scores[at]! }));
    }
  }

  /** Returns the indexes of the next best entries after those already returned. */
  #bestAfter(given: number | undefined, size: number): number[] {
    const order = (a: number, b: number): number => this.#scores[b]! - this.#scores[a]! || a - b;
    let best: number[] = [];
    let worst = -Infinity;
    for (let at = 0; at < this.#count; at++) {
      if (this.#scores[at]! < worst) continue;
      if (given !== undefined && order(given, at) >= 0) continue;
      best.push(at);
      if (best.length < 2 * size) continue;
      best = best.sort(order).slice(0, size);
      worst = this.#scores[best.at(-1)!]!;
    }
    return best.sort(order).slice(0, size);
  }

  #grow(): void {
    const positions = new Int32Array(this.#positions.length * 4);
    positions.set(this.#positions);
    this.#positions = positions;
    const scores = new Float64Array(this.#scores.length * 4);
    scores.set(this.#scores);
    this.#scores = scores;
  }
}
