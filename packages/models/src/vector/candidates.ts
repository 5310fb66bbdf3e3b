import { rowBits } from './list-directory.ts';
import { ScoreHeap } from './score-heap.ts';

/** The bound of a vector that has been selected, or that a filter rejects. */
const gone = -Infinity;
/** These are powers of two. */
const firstSelection = 128;
const selectionMax = 4096;
const sampledPerSelected = 128;
/** Scratch space, which `#select` leaves empty. */
const heap = new ScoreHeap();
const maxima = new Float32Array(2 * selectionMax);
/** The memory of a search that has ended. Allocating it takes as long as filling it. */
let spare: Float32Array | undefined;

interface Candidate {
  /** In `Candidates.#bounds`. */
  readonly position: number;
  readonly bound: number;
}

/** The vectors of which a search has read only the sketches. It takes them in the order of their bounds. */
export class Candidates {
  /** The bounds of all rows, list after list. */
  #bounds: Float32Array;
  #length = 0;
  readonly #lists: number[] = [];
  /** The position of each list in `#bounds`. */
  readonly #starts: number[] = [];
  /** The best candidates, worst first. Selecting a few at a time saves sorting all. */
  readonly #selected: Candidate[] = [];
  #selectionSize = firstSelection;

  constructor(capacity: number) {
    this.#bounds =
      spare !== undefined && spare.length >= capacity ? spare : new Float32Array(capacity);
    if (this.#bounds === spare) spare = undefined;
  }

  /** Leaves the memory to the next search. */
  close(): void {
    spare = this.#bounds;
  }

  /** @param places Those that a filter keeps. Default: all of the list. */
  add(list: number, bounds: Float32Array, length: number, places?: Int32Array): void {
    this.#unselect();
    const start = this.#length;
    this.#length += length;
    if (this.#length > this.#bounds.length) this.#grow();
    this.#lists.push(list);
    this.#starts.push(start);
    const all = this.#bounds;
    if (places === undefined) return all.set(bounds.subarray(0, length), start);
    all.fill(gone, start, start + length);
    for (let i = 0; i < places.length; i++) {
      const row = places[i]! - (list << rowBits);
      all[start + row] = bounds[row]!;
    }
  }

  /** Returns the highest bound, or -Infinity if no candidate is left. */
  best(): number {
    if (this.#selected.length === 0) this.#select();
    return this.#selected.at(-1)?.bound ?? gone;
  }

  /** Removes up to `count` of the best candidates, and returns their places. Call `best` first. */
  take(count: number): number[] {
    return this.#selected.splice(-count).map(({ position }) => this.#placeAt(position));
  }

  #select(): void {
    const size = this.#selectionSize;
    const bounds = this.#bounds.subarray(0, this.#length);
    this.#selectionSize = Math.min(2 * size, selectionMax);
    // The first lists have most of the best bounds.
    const least = reachedBy(size, bounds.subarray(0, sampledPerSelected * size));
    for (let at = 0, worst = gone; at < bounds.length; at++) {
      const bound = bounds[at]!;
      if (bound < least || bound <= worst) continue;
      heap.push(at, Number.isNaN(bound) ? Infinity : bound);
      if (heap.size <= 2 * size) continue;
      heap.pop();
      worst = heap.lowest;
    }
    while (heap.size > 0) {
      const bound = heap.lowest;
      const position = heap.pop();
      bounds[position] = gone;
      this.#selected.push({ position, bound });
    }
  }

  #unselect(): void {
    for (const { position, bound } of this.#selected) this.#bounds[position] = bound;
    this.#selected.length = 0;
  }

  #placeAt(position: number): number {
    const starts = this.#starts;
    let at = 0;
    for (let left = starts.length; left > 1; left -= left >> 1)
      if (starts[at + (left >> 1)]! <= position) at += left >> 1;
    return (this.#lists[at]! << rowBits) | (position - starts[at]!);
  }

  #grow(): void {
    const bounds = new Float32Array(2 * this.#length);
    bounds.set(this.#bounds);
    this.#bounds = bounds;
  }
}

/**
 * Returns a bound that at least `count` others reach, and usually not many more. It deals them out to twice as many groups,
 * and takes the median of their maxima. That spares the heap most of its work.
 */
function reachedBy(count: number, bounds: Float32Array): number {
  const mask = 2 * count - 1;
  maxima.fill(gone, 0, 2 * count);
  for (let at = 0; at < bounds.length; at++)
    if (bounds[at]! > maxima[at & mask]!) maxima[at & mask] = bounds[at]!;
  return maxima.subarray(0, 2 * count).sort()[count]!;
}
