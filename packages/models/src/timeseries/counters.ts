/** A stretch of time in milliseconds. `end` is exclusive. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

export interface Point {
  readonly time: number;
  readonly value: number;
}

/** The increase of a counter between two of its points, which are `steps` samples apart. */
interface Rise extends Span {
  readonly amount: number;
  readonly steps: number;
}

/** As in Prometheus, a series is extrapolated only across a gap of at most this many sampling intervals. */
const intervalsMax = 1.1;

/**
 * Computes `increase` and `rate` for a group of counters. A counter is assumed to rise linearly between two
 * points, and a decrease is treated as a reset to 0. Each bucket gets the part of the increase that falls
 * within it, so the results do not depend on the bucket boundaries or on the requested range.
 *
 * The rate of a bucket is its increase divided by its duration. Time before the first point or after the
 * last point of the whole group does not count towards that duration. The series of a group are sampled
 * at slightly different instants, so a series that starts a little later or ends a little earlier than
 * the group is extrapolated to fill the difference.
 */
export class Counters {
  readonly #range: Span;
  readonly #measured: Shares;
  readonly #extended: Shares;
  /** The first and the last increase of each series that has at least two points. */
  readonly #ends: { readonly first: Rise; last: Rise }[] = [];
  #previous: Point | undefined;
  #isNew = true;

  constructor(range: Span, bucketAt: (time: number) => Span) {
    this.#range = range;
    this.#measured = new Shares(range, bucketAt);
    this.#extended = new Shares(range, bucketAt);
  }

  beginSeries(): void {
    this.#previous = undefined;
    this.#isNew = true;
  }

  /** Adds the next point of the current series. */
  addPoint(point: Point): void {
    const previous = this.#previous;
    if (previous === undefined) this.#previous = point;
    else this.addRun(point, riseBetween(previous.value, point.value), 1);
  }

  /**
   * Adds several consecutive points of the current bucket at once. `amount` is their total increase, and
   * `steps` is the number of sampling intervals that they span.
   */
  addRun(last: Point, amount: number, steps: number): void {
    if (steps === 0) return;
    const rise = { start: this.#previous!.time, end: last.time, amount, steps };
    this.#previous = last;
    this.#measured.add(rise);
    if (this.#isNew) this.#ends.push({ first: rise, last: rise });
    else this.#ends.at(-1)!.last = rise;
    this.#isNew = false;
  }

  /**
   * Ends the input, and returns a function that computes the result for one bucket. Call that function
   * for the buckets in time order. It returns undefined for a bucket before the first point or after the
   * last. `skipped` in its result is the increase between the previous call's bucket and this one.
   */
  finish(): (bucket: Span) => { rate: number; increase: number; skipped: number } | undefined {
    const start = this.#ends.reduce((min, { first }) => Math.min(min, first.start), Infinity);
    const end = this.#ends.reduce((max, { last }) => Math.max(max, last.end), -Infinity);
    let finalRate = 0;
    for (const { first, last } of this.#ends) {
      this.#extend(first, { start, end: first.start });
      if (this.#extend(last, { start: last.end, end })) finalRate += perSecond(last);
    }
    const [measured, extended] = [this.#measured.reader(), this.#extended.reader()];
    return (bucket) => {
      const { inside, skipped } = measured(bucket);
      const added = extended(bucket).inside;
      const from = Math.max(bucket.start, this.#range.start, start);
      const to = Math.min(bucket.end, this.#range.end);
      if (from >= to || from > end) return undefined;
      // If a bucket begins at the last point, the time that it covers is zero.
      const rate =
        from === end ? finalRate : (1000 * (inside + added)) / (Math.min(to, end) - from);
      return { rate, increase: inside, skipped };
    };
  }

  /**
   * Extrapolates an increase over an adjacent time span. Returns false if the span is too long for that.
   */
  #extend(rise: Rise, { start, end }: Span): boolean {
    if (end - start > (intervalsMax * (rise.end - rise.start)) / rise.steps) return false;
    this.#extended.add({ start, end, amount: (perSecond(rise) * (end - start)) / 1000, steps: 1 });
    return true;
  }
}

/** How much a counter rose from one value to the next. */
export function riseBetween(previous: number, next: number): number {
  return next >= previous ? next - previous : next;
}

function perSecond({ start, end, amount }: Rise): number {
  return (1000 * amount) / (end - start);
}

/** Distributes increases over buckets. Each increase takes constant time, however many buckets it spans. */
class Shares {
  readonly #range: Span;
  readonly #bucketAt: (time: number) => Span;
  /**
   * The increases by bucket, keyed by the start of the bucket. `amount` is the sum of the parts of
   * increases that begin or end inside the bucket.
   *
   * An increase that spans many buckets is not added to each of them. It is recorded only where it
   * begins and where it ends, as a change to two running totals: the number of such increases
   * (`passing`) and their combined rate (`rate`).
   */
  readonly #entries = new Map<number, { amount: number; passing: number; rate: number }>();

  constructor(range: Span, bucketAt: (time: number) => Span) {
    this.#range = range;
    this.#bucketAt = bucketAt;
  }

  add(rise: Rise): void {
    const [from, to] = [
      Math.max(rise.start, this.#range.start),
      Math.min(rise.end, this.#range.end),
    ];
    if (from >= to) return;
    const length = rise.end - rise.start;
    const share = (millis: number): number =>
      millis === length ? rise.amount : (rise.amount * millis) / length;
    const first = this.#bucketAt(from);
    this.#entry(first.start).amount += share(Math.min(to, first.end) - from);
    if (to <= first.end) return;
    const last = this.#bucketAt(to - 1);
    this.#entry(last.start).amount += share(to - last.start);
    if (last.start === first.end) return;
    for (const [at, sign] of [
      [first.end, 1],
      [last.start, -1],
    ] as const) {
      const entry = this.#entry(at);
      entry.passing += sign;
      entry.rate += sign * perSecond(rise);
    }
  }

  #entry(start: number): { amount: number; passing: number; rate: number } {
    let entry = this.#entries.get(start);
    if (entry === undefined) this.#entries.set(start, (entry = { amount: 0, passing: 0, rate: 0 }));
    return entry;
  }

  /**
   * Returns a function that computes the increase inside a bucket, and the increase skipped since its
   * previous call.
   */
  reader(): (bucket: Span) => { readonly inside: number; readonly skipped: number } {
    const starts = Float64Array.from(this.#entries.keys()).sort();
    let [next, now, passing, rate] = [0, -Infinity, 0, 0];
    const sumUntil = (end: number): number => {
      let sum = 0;
      for (;;) {
        const start = Math.min(starts[next] ?? Infinity, end);
        if (passing > 0) sum += (rate * (start - now)) / 1000;
        now = start;
        if (start === end) return sum;
        const entry = this.#entries.get(starts[next++]!)!;
        sum += entry.amount;
        passing += entry.passing;
        // Reset the running rate when no increase is in progress. Otherwise rounding errors would make
        // a constant counter show a tiny rate.
        rate = passing === 0 ? 0 : Math.max(0, rate + entry.rate);
      }
    };
    return ({ start, end }) => ({ skipped: sumUntil(start), inside: sumUntil(end) });
  }
}
