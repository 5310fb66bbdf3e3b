import { mapInSteps, type Meter, type Steps } from '@themisdb/base';
import {
  addTotals,
  emptyTotals,
  type Points,
  type PointsOrTotals,
  type PointTotals,
} from '@themisdb/storage';
import { BucketTotals, sumOf } from './bucket-totals.ts';
import { bucketStart, nextBucket, type BucketSize } from './buckets.ts';
import { Counters, type Point, type Span } from './counters.ts';
import { percentile, percentileOf, type SeriesFunction } from './functions.ts';
import type { Zone } from '@themisdb/protocol/time-zone';

/** How buckets without points are filled; `none` leaves them out. */
export type Fill = 'none' | 'null' | 'previous' | 'linear' | number;

export interface AggregateRequest {
  /** If undefined, all points go into one bucket, which starts at `from` or at the first point. */
  readonly size: BucketSize | undefined;
  /** The time zone whose clock the buckets follow. Default: UTC. */
  readonly zone?: Zone | undefined;
  readonly functions: readonly SeriesFunction[];
  readonly fill: Fill;
  /** The requested time range, if bounded. `to` is exclusive. */
  readonly from: number | undefined;
  readonly to: number | undefined;
  /** The maximum number of buckets in the result. */
  readonly bucketsMax: number;
}

export interface AggregateColumns {
  /** The starts of the buckets. */
  readonly times: readonly number[];
  readonly columns: Readonly<Record<string, readonly (number | null)[]>>;
}

/** The nearest values before and after the requested range. */
export interface Neighbours<T> {
  readonly before?: T | undefined;
  readonly after?: T | undefined;
}

/** Thrown when filling gaps would give more buckets than allowed. */
export class TooManyBuckets extends Error {}

interface Bucket extends Span {
  readonly totals: PointTotals;
  /** Tracked only if a requested function needs it. */
  readonly spread: Spread | undefined;
  readonly values: number[] | undefined;
}

/** Welford's running mean and sum of squares. */
interface Spread {
  count: number;
  mean: number;
  squares: number;
}

/**
 * Aggregates a group of series into time buckets. Add the series one after another, each in time order.
 * `Counters` defines `increase` and `rate`.
 */
export class SeriesAggregate {
  readonly #request: AggregateRequest;
  readonly #buckets = new Map<number, Bucket>();
  readonly #keepsValues: boolean;
  readonly #keepsSpread: boolean;
  readonly #counters: Counters | undefined;
  #current: Bucket | undefined;
  #lastSpan: Span = { start: 0, end: 0 };
  readonly #totals: BucketTotals;

  constructor(request: AggregateRequest) {
    this.#request = request;
    const { functions, from = -Infinity, to = Infinity } = request;
    this.#keepsValues = functions.some((name) => percentileOf(name) !== undefined);
    this.#keepsSpread = functions.includes('stddev');
    if (functions.some(isOfCounters))
      this.#counters = new Counters({ start: from, end: to }, (time) => this.#spanAt(time));
    this.#totals = new BucketTotals({
      endOf: (time) => this.#spanAt(time).end,
      take: (totals) => this.#addTotals(totals),
      isCounter: this.#counters !== undefined,
      sumMax: Infinity,
    });
  }

  /**
   * Whether the result also depends on the last point before the requested time range and the first
   * point after it.
   */
  get needsNeighbours(): boolean {
    return this.#counters !== undefined || this.fillsFromNeighbours;
  }

  /** Whether gaps are filled from neighbouring buckets, which may lie outside the requested time range. */
  get fillsFromNeighbours(): boolean {
    const { size, fill } = this.#request;
    return size !== undefined && (fill === 'previous' || fill === 'linear');
  }

  /**
   * Whether these precomputed totals are enough for the requested functions, so that the points need not
   * be read.
   */
  suffices(totals: PointTotals): boolean {
    return !this.#keepsValues && !this.#keepsSpread && this.#totals.suffices(totals);
  }

  /** Starts the next series. `before` is its last point before the range, if any. */
  beginSeries(before?: Point): void {
    this.#counters?.beginSeries();
    if (before !== undefined) this.#counters?.addPoint(before);
  }

  add(piece: PointsOrTotals): void {
    this.#totals.add(piece);
    if ('times' in piece && (this.#keepsValues || this.#keepsSpread)) this.#addValues(piece);
  }

  /** Ends the current series. `after` is its first point after the range, if any. */
  endSeries(after?: Point): void {
    this.#totals.flush();
    if (after !== undefined) this.#counters?.addPoint(after);
  }

  #addValues({ times, values }: Points): void {
    for (let i = 0; i < times.length; i++) {
      const bucket = this.#bucketOf(times[i]!);
      if (bucket.spread !== undefined) addToSpread(bucket.spread, values[i]!);
      bucket.values?.push(values[i]!);
    }
  }

  /** `Counters` gets only the totals of each bucket, so its result is the same for points and for their summaries. */
  #addTotals(totals: PointTotals): void {
    const { firstTime, first, lastTime, last, increase, count } = totals;
    addTotals(this.#bucketOf(firstTime).totals, totals);
    this.#counters?.addPoint({ time: firstTime, value: first });
    this.#counters?.addRun({ time: lastTime, value: last }, increase, count - 1);
  }

  #spanAt(time: number): Span {
    const { size, zone, from = -Infinity, to = Infinity } = this.#request;
    if (size === undefined) return { start: from, end: to };
    if (time < this.#lastSpan.start || time >= this.#lastSpan.end) {
      const start = bucketStart(time, size, zone);
      this.#lastSpan = { start, end: nextBucket(start, size, zone) };
    }
    return this.#lastSpan;
  }

  #bucketOf(time: number): Bucket {
    const current = this.#current;
    if (current !== undefined && time >= current.start && time < current.end) return current;
    const span = this.#spanAt(time);
    let bucket = this.#buckets.get(span.start);
    if (bucket === undefined) {
      if (this.#buckets.size >= this.#request.bucketsMax) throw new TooManyBuckets();
      bucket = this.#emptyBucket(span);
      this.#buckets.set(span.start, bucket);
    }
    this.#current = bucket;
    return bucket;
  }

  /**
   * @param around The nearest buckets with points outside of the range, for `fillsFromNeighbours`.
   * @throws TooManyBuckets if filling the gaps would exceed `bucketsMax`.
   */
  *result(meter: Meter, around: Neighbours<AggregateColumns> = {}): Steps<AggregateColumns> {
    const found = [...this.#buckets.values()].sort((a, b) => a.start - b.start);
    const { functions, fill } = this.#request;
    const rows = fill === 'none' ? found : yield* this.#withGaps(found, meter);
    const times = rows.map(startShown);
    const counted = yield* this.#counted(rows, meter);
    const columns: Record<string, readonly (number | null)[]> = {};
    for (const name of functions) {
      const valueAt = (row: Bucket, i: number): number | null => {
        if (isOfCounters(name)) return counted[i]?.[name] ?? null;
        return row.totals.count === 0 && name !== 'count' ? null : valueOf(row, name);
      };
      const values = yield* mapInSteps(rows, valueAt, 10, meter);
      const [before, after] = [around.before, around.after].map((each) => cellOf(each, name));
      // A counter that keeps its previous value does not increase.
      const how = name === 'increase' && fill === 'previous' ? 'flat' : fill;
      columns[name] = filled(times, values, how, { before, after });
    }
    return { times, columns };
  }

  /**
   * Computes `increase` and `rate` for each bucket. A counter is assumed to keep rising during a bucket
   * that has no points. If gaps are filled from neighbouring values, the empty bucket reports that
   * increase. Otherwise the increase is added to the next bucket that has points, so that the total is
   * preserved.
   */
  *#counted(
    rows: readonly Bucket[],
    meter: Meter,
  ): Steps<readonly ({ readonly rate: number; readonly increase: number } | undefined)[]> {
    if (this.#counters === undefined) return [];
    const evaluate = this.#counters.finish();
    return yield* mapInSteps(
      rows,
      (row) => {
        const found = row.totals.count > 0 || this.fillsFromNeighbours ? evaluate(row) : undefined;
        return found && { rate: found.rate, increase: found.increase + found.skipped };
      },
      20,
      meter,
    );
  }

  /**
   * Adds empty buckets for the gaps in the requested time range. If the request has no start or no end,
   * the range extends to the first or last bucket that has points.
   */
  *#withGaps(found: readonly Bucket[], meter: Meter): Steps<readonly Bucket[]> {
    const { size, from = found[0]?.start, to = found.at(-1)?.end, bucketsMax } = this.#request;
    if (size === undefined || from === undefined || to === undefined) return found;
    const least = 'millis' in size ? (to - from) / size.millis : 0;
    if (least > bucketsMax) throw new TooManyBuckets();
    const rows: Bucket[] = [];
    for (let at = from; at < to; at = rows.at(-1)!.end) {
      if (rows.length >= bucketsMax) throw new TooManyBuckets();
      const span = this.#spanAt(at);
      rows.push(this.#buckets.get(span.start) ?? this.#emptyBucket(span));
      if (meter.work(50)) yield;
    }
    return rows;
  }

  #emptyBucket({ start, end }: Span): Bucket {
    return {
      start,
      end,
      totals: emptyTotals(),
      spread: this.#keepsSpread ? { count: 0, mean: 0, squares: 0 } : undefined,
      values: this.#keepsValues ? [] : undefined,
    };
  }
}

function isOfCounters(name: SeriesFunction): name is 'increase' | 'rate' {
  return name === 'increase' || name === 'rate';
}

function startShown({ start, totals }: Bucket): number {
  return start === -Infinity ? totals.firstTime : start;
}

function addToSpread(spread: Spread, value: number): void {
  const distance = value - spread.mean;
  spread.mean += distance / ++spread.count;
  spread.squares += distance * (value - spread.mean);
}

function valueOf(bucket: Bucket, name: Exclude<SeriesFunction, 'increase' | 'rate'>): number {
  const { totals } = bucket;
  switch (name) {
    case 'avg':
      return sumOf(totals) / totals.count;
    case 'sum':
      return sumOf(totals);
    case 'min':
    case 'max':
    case 'count':
    case 'first':
    case 'last':
      return totals[name];
    case 'stddev':
      return Math.sqrt(bucket.spread!.squares / totals.count);
    default: {
      const sorted = bucket.values!.sort((a, b) => a - b);
      return percentile(sorted, percentileOf(name)!);
    }
  }
}

/** The value of a function in the only bucket of a result. */
function cellOf(result: AggregateColumns | undefined, name: string): Point | undefined {
  const value = result?.columns[name]?.[0] ?? null;
  return value === null ? undefined : { time: result!.times[0]!, value };
}

/**
 * Fills the gaps (nulls) in a column. The internal mode `flat` is used for `increase` when the request
 * asks for `previous`. It fills in 0, because a counter that keeps its previous value does not increase.
 */
function filled(
  times: readonly number[],
  values: readonly (number | null)[],
  fill: Fill | 'flat',
  around: Neighbours<Point>,
): readonly (number | null)[] {
  if (fill === 'none' || fill === 'null') return values;
  if (typeof fill === 'number') return values.map((value) => value ?? fill);
  let { before } = around;
  let next = 0;
  return values.map((value, i) => {
    const time = times[i]!;
    if (value !== null) before = { time, value };
    if (value !== null || before === undefined) return value;
    if (fill !== 'linear') return fill === 'flat' ? 0 : before.value;
    next = Math.max(next, i);
    while (values[next] === null) next++;
    const after =
      next < values.length ? { time: times[next]!, value: values[next]! } : around.after;
    if (after === undefined) return null;
    const share = (time - before.time) / Math.max(1, after.time - before.time);
    return before.value + (after.value - before.value) * share;
  });
}
