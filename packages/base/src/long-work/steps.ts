// Computations that can pause. `docs/internals/long-work.md` says which form to choose.
import type { Awaitable } from '../awaitable.ts';
import type { Value } from '../value.ts';

/** A computation that yields wherever it may be paused, at least every few milliseconds. */
export type Steps<T = Value> = Generator<void, T, void>;

/** A promise that the caller must await before it continues, or else a point at which the caller may pause. */
export type Pause = Promise<unknown> | void;

/** Like `Steps`, for a computation that also reads from disk. */
export type Reads<T> = Generator<Pause, T, void>;

/** Counts the work and the memory of a computation, and tells it when to yield. */
export interface Meter {
  /**
   * Counts work in units of about 20 ns, such as one iteration of a loop or sixteen copied characters. Returns true when
   * `Steps` should yield. It can throw to end the computation.
   */
  work(units: number): boolean;
  /** Charges temporary memory in bytes, and throws if that is not available. A negative amount returns an earlier charge. */
  charge(bytes: number): void;
}

/** A meter for callers that cannot pause. */
export const unmetered: Meter = { work: () => false, charge: () => undefined };

/** About 2 ms. */
const stepUnits = 100_000;

/** A meter for work outside of a query, such as that of an index. It asks for a pause at regular intervals, and charges nothing. */
export class StepMeter implements Meter {
  readonly #units: number;
  #left: number;

  /** @param share The length of the intervals, as a share of the usual one. */
  constructor(share: number = 1) {
    this.#left = this.#units = share * stepUnits;
  }

  work(units: number): boolean {
    this.#left -= units;
    if (this.#left > 0) return false;
    this.#left = this.#units;
    return true;
  }

  charge(): void {}
}

/** Runs a computation without a pause. */
export function runToCompletion<T>(steps: Iterator<unknown, T, void>): T {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

/** Like `Array.map`, but yields when the meter asks for it. Each item costs the given units of work. */
export function* mapInSteps<T, U>(
  items: readonly T[],
  convert: (item: T, i: number) => U,
  units: number,
  meter: Meter,
): Steps<U[]> {
  const out: U[] = [];
  for (const item of items) {
    out.push(convert(item, out.length));
    if (meter.work(units)) yield;
  }
  return out;
}

/** Returns a computation that has its result without reading. */
export function* immediately<T>(value: T): Reads<T> {
  yield* [];
  return value;
}

/** Returns a computation that waits for a result, unless it is there. */
export function* resultOf<T>(given: Awaitable<T>): Reads<T> {
  if (!(given instanceof Promise)) return given;
  let result!: T;
  yield given.then((value) => (result = value));
  return result;
}
