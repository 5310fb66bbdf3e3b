/** What long computations report to, so that others get their turn; AQL's context of expressions is one. */
export interface Meter {
  /** Counts work in units of about 20 ns. True when it is time for a pause. */
  work(units: number): boolean;
  /** Charges transient memory, in bytes. */
  charge(bytes: number): void;
}

/** A computation that yields when its turn is over. */
export type Steps<T> = Generator<void, T, void>;

/** For callers that cannot pause. */
export const unmetered: Meter = { work: () => false, charge: () => undefined };

/** The result of steps that are run without a pause. */
export function finished<T>(steps: Iterator<unknown, T, void>): T {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

/** `map` with pauses, for a conversion that takes so many units of work. */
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
