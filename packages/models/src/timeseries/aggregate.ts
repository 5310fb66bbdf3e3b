import {
  addPoints,
  addTotals,
  emptyTotals,
  positionOf,
  riseOver,
  type Points,
  type PointsOrTotals,
  type PointTotals,
} from '@themisdb/storage';
import { bucketStart, nextBucket, type BucketSize } from './buckets.ts';
import { percentile, percentileOf, type SeriesFunction } from './functions.ts';

/** How buckets without points are filled; `none` leaves them out. */
export type Fill = 'none' | 'null' | 'previous' | 'linear' | number;

export interface AggregateRequest {
  /** If undefined, all points go into one bucket, which starts at `from` or at the first point. */
  readonly size: BucketSize | undefined;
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

/** Thrown when filling gaps would give more buckets than allowed. */
export class TooManyBuckets extends Error {}

interface Bucket {
  readonly start: number;
  readonly end: number;
  readonly totals: PointTotals;
  /** Whether any point of the bucket had a predecessor to compare with. */
  hasIncrease: boolean;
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
 *
 * `increase` sums the differences between consecutive points of a series. A decrease is treated as a
 * counter reset, so the new value itself is added. Each difference belongs to the bucket of its later
 * point. `rate` is the increase per second over the whole bucket.
 */
export class SeriesAggregate {
  readonly #request: AggregateRequest;
  readonly #buckets = new Map<number, Bucket>();
  readonly #keepsValues: boolean;
  readonly #keepsSpread: boolean;
  readonly #needsIncrease: boolean;
  #current: Bucket | undefined;
  #previous: number | undefined;

  constructor(request: AggregateRequest) {
    this.#request = request;
    const { functions } = request;
    this.#keepsValues = functions.some((name) => percentileOf(name) !== undefined);
    this.#keepsSpread = functions.includes('stddev');
    this.#needsIncrease = functions.includes('increase') || functions.includes('rate');
  }

  /**
   * Whether these precomputed totals are enough for the requested functions, so that the points need not
   * be read.
   */
  suffices({ firstTime, lastTime, increase }: PointTotals): boolean {
    if (this.#keepsValues || this.#keepsSpread) return false;
    if (this.#needsIncrease && Number.isNaN(increase)) return false;
    const { size } = this.#request;
    return size === undefined || lastTime < nextBucket(bucketStart(firstTime, size), size);
  }

  /** Starts the next series. `previous` is its last value before the range, if known. */
  beginSeries(previous?: number): void {
    this.#previous = previous;
  }

  add(piece: PointsOrTotals): void {
    if ('times' in piece) this.#addPoints(piece);
    else for (const totals of piece) this.#addTotals(totals);
  }

  #addPoints(points: Points): void {
    const { times, values } = points;
    for (let from = 0; from < times.length;) {
      const bucket = this.#bucketOf(times[from]!);
      const to = positionOf(points, bucket.end);
      addPoints(bucket.totals, points, from, to);
      if (this.#needsIncrease) this.#addRise(bucket, values, [from, to]);
      for (let i = from; i < to; i++) {
        if (bucket.spread !== undefined) addToSpread(bucket.spread, values[i]!);
        bucket.values?.push(values[i]!);
      }
      this.#previous = values[to - 1];
      from = to;
    }
  }

  #addTotals(totals: PointTotals): void {
    const bucket = this.#bucketOf(totals.firstTime);
    addTotals(bucket.totals, totals);
    if (this.#needsIncrease) this.#addRise(bucket, Float64Array.of(totals.first), [0, 1]);
    if (totals.count > 1) bucket.hasIncrease = true;
    this.#previous = totals.last;
  }

  #addRise(bucket: Bucket, values: Float64Array, range: readonly [number, number]): void {
    const { totals } = bucket;
    totals.increase = riseOver(values, range, this.#previous, totals.increase);
    if (this.#previous !== undefined || range[1] - range[0] > 1) bucket.hasIncrease = true;
  }

  #bucketOf(time: number): Bucket {
    const current = this.#current;
    if (current !== undefined && time >= current.start && time < current.end) return current;
    const { size, from, to } = this.#request;
    const start = size === undefined ? (from ?? -Infinity) : bucketStart(time, size);
    let bucket = this.#buckets.get(start);
    if (bucket === undefined) {
      if (this.#buckets.size >= this.#request.bucketsMax) throw new TooManyBuckets();
      const end = size === undefined ? (to ?? Infinity) : nextBucket(start, size);
      bucket = this.#emptyBucket(start, end);
      this.#buckets.set(start, bucket);
    }
    this.#current = bucket;
    return bucket;
  }

  /** @throws TooManyBuckets if filling the gaps would exceed `bucketsMax`. */
  result(): AggregateColumns {
    const found = [...this.#buckets.values()].sort((a, b) => a.start - b.start);
    const { functions, fill } = this.#request;
    const rows = fill === 'none' ? found : this.#withGaps(found);
    const columns: Record<string, readonly (number | null)[]> = {};
    for (const name of functions) {
      const values = rows.map((row) => (row.totals.count === 0 ? null : valueOf(row, name)));
      columns[name] = name === 'count' ? values.map((n) => n ?? 0) : filled(values, rows, fill);
    }
    return { times: rows.map(startShown), columns };
  }

  /**
   * Adds empty buckets for the gaps in the range. An open range starts or ends at a bucket that has
   * points.
   */
  #withGaps(found: readonly Bucket[]): readonly Bucket[] {
    const { size, from, to, bucketsMax } = this.#request;
    const start = size && from !== undefined ? bucketStart(from, size) : found[0]?.start;
    const end = size && to !== undefined ? to : found.at(-1)?.end;
    if (size === undefined || start === undefined || end === undefined) return found;
    const least = 'millis' in size ? (end - start) / size.millis : 0;
    if (least > bucketsMax) throw new TooManyBuckets();
    const rows: Bucket[] = [];
    for (let at = start; at < end; at = nextBucket(at, size)) {
      if (rows.length >= bucketsMax) throw new TooManyBuckets();
      rows.push(this.#buckets.get(at) ?? this.#emptyBucket(at, nextBucket(at, size)));
    }
    return rows;
  }

  #emptyBucket(start: number, end: number): Bucket {
    return {
      start,
      end,
      totals: emptyTotals(),
      hasIncrease: false,
      spread: this.#keepsSpread ? { count: 0, mean: 0, squares: 0 } : undefined,
      values: this.#keepsValues ? [] : undefined,
    };
  }
}

function startShown({ start, totals }: Bucket): number {
  return start === -Infinity ? totals.firstTime : start;
}

function addToSpread(spread: Spread, value: number): void {
  const distance = value - spread.mean;
  spread.mean += distance / ++spread.count;
  spread.squares += distance * (value - spread.mean);
}

function valueOf(bucket: Bucket, name: SeriesFunction): number | null {
  const { totals } = bucket;
  switch (name) {
    case 'avg':
      return totalOf(totals) / totals.count;
    case 'sum':
      return totalOf(totals);
    case 'min':
    case 'max':
    case 'count':
    case 'first':
    case 'last':
      return totals[name];
    case 'stddev':
      return Math.sqrt(bucket.spread!.squares / totals.count);
    case 'increase':
      return bucket.hasIncrease ? totals.increase : null;
    case 'rate':
      return bucket.hasIncrease ? totals.increase / secondsOf(bucket) : null;
    default: {
      const sorted = bucket.values!.sort((a, b) => a - b);
      return percentile(sorted, percentileOf(name)!);
    }
  }
}

/** Returns the compensated sum. A sum that overflowed stays infinite. */
function totalOf({ sum, lost }: PointTotals): number {
  return Number.isFinite(sum) ? sum + lost : sum;
}

/** The duration of a bucket in seconds. Without a bucket size, it spans the first to the last point. */
function secondsOf({ start, end, totals }: Bucket): number {
  const from = Number.isFinite(start) ? start : totals.firstTime;
  const to = Number.isFinite(end) ? end : totals.lastTime;
  return Math.max(1, to - from) / 1000;
}

function filled(
  values: readonly (number | null)[],
  rows: readonly Bucket[],
  fill: Fill,
): readonly (number | null)[] {
  if (fill === 'none' || fill === 'null') return values;
  if (typeof fill === 'number') return values.map((value) => value ?? fill);
  const out = [...values];
  let before: number | undefined;
  for (let i = 0; i < out.length; i++) {
    if (values[i] === null) continue;
    if (before !== undefined) fillBetween(out, rows, before, i, fill);
    before = i;
  }
  if (before !== undefined && fill === 'previous') out.fill(values[before]!, before);
  return out;
}

function fillBetween(
  out: (number | null)[],
  rows: readonly Bucket[],
  before: number,
  after: number,
  fill: 'previous' | 'linear',
): void {
  const [low, high] = [out[before]!, out[after]!];
  const start = rows[before]!.start;
  const length = rows[after]!.start - start;
  for (let i = before + 1; i < after; i++) {
    const share = fill === 'linear' ? (rows[i]!.start - start) / length : 0;
    out[i] = low + (high - low) * share;
  }
}
