import type { Points, PointTotals } from '../contract/series.ts';

export function emptyTotals(): PointTotals {
  return {
    count: 0,
    sum: 0,
    lost: 0,
    min: Infinity,
    max: -Infinity,
    firstTime: Infinity,
    first: 0,
    lastTime: -Infinity,
    last: 0,
    increase: 0,
  };
}

/**
 * Adds the points at positions [from, to) to `totals`. Does not update `increase`; use `counterIncrease` for
 * that.
 */
export function addPoints(
  totals: PointTotals,
  { times, values }: Points,
  from: number,
  to: number,
): void {
  let { sum, lost, min, max } = totals;
  for (let i = from; i < to; i++) {
    const value = values[i]!;
    // Neumaier summation: the rounding error is accumulated separately.
    const next = sum + value;
    lost += Math.abs(sum) >= Math.abs(value) ? sum - next + value : value - next + sum;
    sum = next;
    if (value < min) min = value;
    if (value > max) max = value;
  }
  totals.sum = sum;
  totals.lost = lost;
  totals.min = min;
  totals.max = max;
  totals.count += to - from;
  takeEnds(totals, {
    firstTime: times[from]!,
    first: values[from]!,
    lastTime: times[to - 1]!,
    last: values[to - 1]!,
  });
}

function takeEnds(totals: PointTotals, more: Ends): void {
  if (more.firstTime < totals.firstTime) {
    totals.firstTime = more.firstTime;
    totals.first = more.first;
  }
  if (more.lastTime >= totals.lastTime) {
    totals.lastTime = more.lastTime;
    totals.last = more.last;
  }
}

type Ends = Pick<PointTotals, 'firstTime' | 'first' | 'lastTime' | 'last'>;

export function addTotals(totals: PointTotals, more: PointTotals): void {
  const { sum } = totals;
  const next = sum + more.sum;
  totals.lost +=
    more.lost +
    (Math.abs(sum) >= Math.abs(more.sum) ? sum - next + more.sum : more.sum - next + sum);
  totals.sum = next;
  totals.count += more.count;
  totals.increase += more.increase;
  if (more.min < totals.min) totals.min = more.min;
  if (more.max > totals.max) totals.max = more.max;
  takeEnds(totals, more);
}

/**
 * Returns `already` plus the increase of a counter over positions [from, to). `before` is the preceding
 * value, if any. A decrease is treated as a counter reset to 0.
 */
export function counterIncrease(
  values: Float64Array,
  [from, to]: readonly [from: number, to: number],
  before: number | undefined,
  already = 0,
): number {
  let rise = already;
  let last = before ?? values[from]!;
  for (let i = from; i < to; i++) {
    const value = values[i]!;
    rise += value >= last ? value - last : value;
    last = value;
  }
  return rise;
}
