import { ScoreHeap } from './score-heap.ts';

const gone = -Infinity;
const runLength = 32;
/** The memory of instances that have been closed. Allocating it takes as long as filling it. */
const spares: Float64Array[] = [];
const sparesMax = 4;
const spareLengthMax = 2 ** 18;

/**
 * Gives the positions of scores, highest score first. A search takes only a few of many, so the heap holds just the
 * maximum of each short run, and a run is read again when its maximum is taken.
 */
export class BestFirst {
  #scores: Float64Array;
  /** A multiple of `runLength`. */
  #length = 0;
  /** The first position of each run that has scores left, by its negated maximum. */
  readonly #runs: ScoreHeap;

  /** @param capacity The expected number of scores. */
  constructor(capacity: number) {
    const runs = Math.ceil(capacity / runLength) + 1;
    const spare = spares.findIndex(({ length }) => length >= runs * runLength);
    this.#scores = spare < 0 ? new Float64Array(runs * runLength) : spares.splice(spare, 1)[0]!;
    this.#runs = new ScoreHeap(undefined, runs);
  }

  /** The highest score, or -Infinity if none is left. */
  get best(): number {
    return -this.#runs.lowest;
  }

  /**
   * Appends the first `count` scores, padded to whole runs, and returns the position of the first. -Infinity is left out, and
   * NaN counts as Infinity.
   */
  add(scores: Float32Array | Float64Array, count: number): number {
    const first = this.#length;
    this.#length += Math.ceil(count / runLength) * runLength;
    if (this.#length > this.#scores.length) this.#grow();
    this.#scores.set(scores.subarray(0, count), first);
    this.#scores.fill(gone, first + count, this.#length);
    for (let run = first; run < this.#length; run += runLength) this.#offer(run);
    return first;
  }

  /** Removes the highest score, and returns its position, or undefined if none is left. */
  take(): number | undefined {
    if (this.#runs.size === 0) return undefined;
    const { best } = this;
    const run = this.#runs.pop();
    let position = run;
    while (this.#scores[position]! < best) position++;
    this.#scores[position] = gone;
    this.#offer(run);
    return position;
  }

  /** Leaves the memory to the next instance. */
  close(): void {
    if (this.#scores.length <= spareLengthMax) spares.push(this.#scores);
    if (spares.length > sparesMax) spares.shift();
  }

  #offer(run: number): void {
    const scores = this.#scores;
    let best = gone;
    for (let at = run; at < run + runLength; at++) {
      if (scores[at]! <= best) continue;
      if (Number.isNaN(scores[at])) scores[at] = Infinity;
      best = scores[at]!;
    }
    if (best > gone) this.#runs.push(run, -best);
  }

  #grow(): void {
    const scores = new Float64Array(2 * this.#length);
    scores.set(this.#scores);
    this.#scores = scores;
  }
}
