import type { Points } from '../contract/series.ts';

export const noPoints: Points = { times: new Float64Array(0), values: new Float64Array(0) };

export function slice({ times, values }: Points, from: number, to: number): Points {
  return { times: times.subarray(from, to), values: values.subarray(from, to) };
}

/** The position of the first point at or after `time`. */
export function positionOf({ times }: Points, time: number): number {
  let low = 0;
  let high = times.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (times[middle]! < time) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Merges two lists of points. For equal times, the later write wins. */
export function merge(earlier: Points, later: Points): Points {
  if (earlier.times.length === 0) return later;
  if (later.times.length === 0) return earlier;
  const length = earlier.times.length + later.times.length;
  const times = new Float64Array(length);
  const values = new Float64Array(length);
  let count = 0;
  let [a, b] = [0, 0];
  while (a < earlier.times.length || b < later.times.length) {
    const timeA = earlier.times[a] ?? Infinity;
    const timeB = later.times[b] ?? Infinity;
    const isLater = timeB <= timeA;
    times[count] = isLater ? timeB : timeA;
    values[count++] = isLater ? later.values[b]! : earlier.values[a]!;
    if (isLater) b++;
    if (timeA <= timeB) a++;
  }
  return slice({ times, values }, 0, count);
}

/** The points without those that were removed. */
export function present(points: Points): Points {
  const { times, values } = points;
  let count = 0;
  for (const value of values) if (!Number.isNaN(value)) count++;
  if (count === values.length) return points;
  const kept = { times: new Float64Array(count), values: new Float64Array(count) };
  for (let i = 0, at = 0; i < values.length; i++) {
    if (Number.isNaN(values[i]!)) continue;
    kept.times[at] = times[i]!;
    kept.values[at++] = values[i]!;
  }
  return kept;
}

/** Merges lists of points that are given in write order. */
export function mergeAll(list: readonly Points[]): Points {
  if (list.length <= 1) return list[0] ?? noPoints;
  if (list.every((points, i) => i === 0 || isBefore(list[i - 1]!, points))) return joined(list);
  const middle = list.length >>> 1;
  return merge(mergeAll(list.slice(0, middle)), mergeAll(list.slice(middle)));
}

function isBefore({ times }: Points, later: Points): boolean {
  return times.length > 0 && later.times.length > 0 && times[times.length - 1]! < later.times[0]!;
}

function joined(list: readonly Points[]): Points {
  const length = list.reduce((sum, { times }) => sum + times.length, 0);
  const all = { times: new Float64Array(length), values: new Float64Array(length) };
  let at = 0;
  for (const { times, values } of list) {
    all.times.set(times, at);
    all.values.set(values, at);
    at += times.length;
  }
  return all;
}

export function between(points: Points, from: number, to: number): Points {
  const { times } = points;
  const isInside = times.length === 0 || (times[0]! >= from && times[times.length - 1]! <= to);
  return isInside ? points : slice(points, positionOf(points, from), positionAfter(points, to));
}

/** The position of the first point after `time`. */
export function positionAfter(points: Points, time: number): number {
  return positionOf(points, time + 1);
}
