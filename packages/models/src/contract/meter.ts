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

/** The work of about ten milliseconds. */
const sliceUnits = 500_000;

/** Runs a computation outside of a query. It yields after each time slice, and its memory is not charged. */
export function* inTimeSlices(compute: (meter: Meter) => Steps<unknown>): Steps<void> {
  let left = sliceUnits;
  for (const _ of compute({ ...unmetered, work: (units) => (left -= units) <= 0 })) {
    yield;
    left = sliceUnits;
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
