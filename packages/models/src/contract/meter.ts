/**
 * Tracks the work and memory of a long computation, so that it can yield to the event loop. The AQL
 * expression context implements this.
 */
export interface Meter {
  /** Records work in units of about 20 ns. Returns true when the time slice is used up. */
  work(units: number): boolean;
  /** Charges temporary memory, in bytes, against the query's limit. A negative amount returns an earlier charge. */
  charge(bytes: number): void;
}

/** A computation that yields at the end of each time slice. */
export type Steps<T> = Generator<void, T, void>;

/** A meter for callers that cannot yield. */
export const unmetered: Meter = { work: () => false, charge: () => undefined };

/** Runs a computation to completion, without yielding. */
export function runToCompletion<T>(steps: Iterator<unknown, T, void>): T {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

/** The work in one time slice of about 2 ms, in the units of `Meter`. */
const sliceUnits = 100_000;

/** A meter for work outside of a query, such as that of an index. It signals the end of each time slice. */
export class Slices implements Meter {
  readonly #units: number;
  #left: number;

  /** @param share The length of the slices, as a share of the usual one. */
  constructor(share: number = 1) {
    this.#left = this.#units = share * sliceUnits;
  }

  work(units: number): boolean {
    this.#left -= units;
    if (this.#left > 0) return false;
    this.#left = this.#units;
    return true;
  }

  charge(): void {
    // The transient memory of such work is not tracked.
  }
}

/** Like `Array.map`, but yields between time slices. Each item costs the given units of work. */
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
