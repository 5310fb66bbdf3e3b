import type { Steps } from '@themisdb/base';
import type { EvaluationContext } from './contract.ts';

export type Order<T> = (a: T, b: T) => number;

/** The total weight of one sorted run: about a millisecond of work. */
const runWeight = 4096;

/** A stable, time-sliced merge sort. Sorting a million items in one call would block the event loop for seconds. */
export class MergeSorter<T> {
  readonly #order: Order<T>;
  #runs: T[][] = [];
  #current: T[] = [];
  #currentWeight = 0;
  #weight = 0;
  #length = 0;

  constructor(order: Order<T>) {
    this.#order = order;
  }

  get length(): number {
    return this.#length;
  }

  /** `weight` is the relative cost of comparing the item: 1 for numbers and short strings. */
  add(item: T, weight = 1): void {
    this.#length++;
    this.#weight += weight;
    this.#currentWeight += weight;
    this.#current.push(item);
    if (this.#currentWeight >= runWeight) this.#closeRun();
  }

  /** Returns all items in sorted order and empties the sorter. */
  *finish(context: EvaluationContext): Steps<T[]> {
    if (this.#current.length > 0) this.#closeRun();
    const stepUnits = Math.ceil((4 * this.#weight) / Math.max(1, this.#length));
    while (this.#runs.length > 1) {
      const merged: T[][] = [];
      for (let i = 0; i < this.#runs.length; i += 2) {
        const [left, right] = [this.#runs[i]!, this.#runs[i + 1]];
        merged.push(
          right === undefined ? left : yield* merge(left, right, this.#order, stepUnits, context),
        );
      }
      this.#runs = merged;
    }
    const [sorted] = this.#runs;
    this.#runs = [];
    this.#length = 0;
    this.#weight = 0;
    return sorted ?? [];
  }

  #closeRun(): void {
    this.#runs.push(this.#current.sort(this.#order));
    this.#current = [];
    this.#currentWeight = 0;
  }
}

function* merge<T>(
  left: readonly T[],
  right: readonly T[],
  order: Order<T>,
  stepUnits: number,
  context: EvaluationContext,
): Steps<T[]> {
  const out: T[] = [];
  let l = 0;
  let r = 0;
  while (l < left.length && r < right.length) {
    if (context.work(stepUnits)) yield;
    // Equal items keep their order.
    out.push(order(left[l]!, right[r]!) <= 0 ? left[l++]! : right[r++]!);
  }
  while (l < left.length || r < right.length) {
    out.push(l < left.length ? left[l++]! : right[r++]!);
    if ((out.length & 0xff) === 0 && context.work(0x100)) yield;
  }
  return out;
}
