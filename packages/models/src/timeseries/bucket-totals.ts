import {
  addPoints,
  addTotals,
  counterIncrease,
  emptyTotals,
  type Points,
  type PointsOrTotals,
  type PointTotals,
} from '@themisdb/storage';
import { riseBetween } from './counters.ts';

export interface BucketTotalsDeps {
  /** Returns the end of the bucket that a time is in. */
  endOf(time: number): number;
  /** Receives the totals of each bucket that has points, in the order of time. It must not keep them. */
  take(totals: PointTotals): void;
  /** Whether the totals need their `increase`. */
  readonly isCounter: boolean;
  /** A bucket is divided before a partial sum of several points can exceed this. */
  readonly sumMax: number;
}

/** Sums up one series after another by buckets of time, for SQL, AQL and `SeriesAggregate` alike. */
export class BucketTotals {
  readonly #deps: BucketTotalsDeps;
  #totals = noPoints();
  /** The end of the present bucket. */
  #end = -Infinity;
  /** No partial sum of the present bucket is larger. */
  #magnitude = 0;

  constructor(deps: BucketTotalsDeps) {
    this.#deps = deps;
  }

  /** Whether a summary can stand for its points. */
  readonly suffices = (totals: PointTotals): boolean =>
    totals.lastTime < this.#deps.endOf(totals.firstTime) &&
    magnitudeOf(totals) <= this.#deps.sumMax &&
    !(this.#deps.isCounter && Number.isNaN(totals.increase));

  /** The pieces of a series must come in the order of their times. */
  add(piece: PointsOrTotals): void {
    if ('times' in piece) return this.#addPoints(piece);
    for (const totals of piece) {
      this.#continueWith(totals.firstTime, totals.first, magnitudeOf(totals));
      addTotals(this.#totals, totals);
    }
  }

  /** Passes on the present bucket. Call it at the end of each series. */
  flush(): void {
    this.#end = -Infinity;
    if (this.#totals.count === 0) return;
    this.#deps.take(this.#totals);
    this.#totals = noPoints();
  }

  #addPoints(points: Points): void {
    const { times, values } = points;
    const { isCounter, sumMax } = this.#deps;
    for (let from = 0, to = 1; from < times.length; from = to++) {
      this.#continueWith(times[from]!, values[from]!, Math.abs(values[from]!));
      const end = this.#end;
      let magnitude = this.#magnitude;
      for (; to < times.length && times[to]! < end; to++) {
        const next = magnitude + Math.abs(values[to]!);
        if (next > sumMax) break;
        magnitude = next;
      }
      this.#magnitude = magnitude;
      addPoints(this.#totals, points, from, to);
      if (isCounter) this.#totals.increase += counterIncrease(values, [from, to], undefined);
    }
  }

  /** Prepares for some points, of which the first is given. They may begin a new bucket. */
  #continueWith(time: number, value: number, magnitude: number): void {
    this.#magnitude += magnitude;
    if (time < this.#end && this.#magnitude <= this.#deps.sumMax) {
      this.#totals.increase += riseBetween(this.#totals.last, value);
      return;
    }
    this.flush();
    this.#end = this.#deps.endOf(time);
    this.#magnitude = magnitude;
  }
}

/** Only this start lets a sum of negative zeros keep its sign. */
function noPoints(): PointTotals {
  const totals = emptyTotals();
  totals.sum = -0;
  return totals;
}

function magnitudeOf({ count, min, max }: PointTotals): number {
  return count * Math.max(-min, max);
}

/** Returns the compensated sum. A sum that overflowed stays infinite. */
export function sumOf({ sum, lost }: PointTotals): number {
  return Number.isFinite(sum) && lost !== 0 ? sum + lost : sum;
}
