/** The aggregate functions for time buckets. */
export const seriesFunctions = [
  'avg',
  'min',
  'max',
  'sum',
  'count',
  'first',
  'last',
  'stddev',
  'increase',
  'rate',
  'median',
] as const;

export type SeriesFunction = (typeof seriesFunctions)[number] | `p${number}`;

/** `p99` and `p99.9` are percentiles. */
export function isSeriesFunction(name: string): name is SeriesFunction {
  return (seriesFunctions as readonly string[]).includes(name) || percentileOf(name) !== undefined;
}

/** Parses a percentile name such as `p99` into a fraction from 0 to 1. */
export function percentileOf(name: string): number | undefined {
  if (name === 'median') return 0.5;
  const match = /^p(\d{1,2}(?:\.\d{1,3})?|100)$/.exec(name);
  return match === null ? undefined : Number(match[1]) / 100;
}

/** A percentile of sorted values, with linear interpolation between neighbours. */
export function percentile(sorted: readonly number[], share: number): number {
  const place = (sorted.length - 1) * share;
  const low = Math.floor(place);
  const below = sorted[low]!;
  const above = sorted[Math.min(low + 1, sorted.length - 1)]!;
  return below + (above - below) * (place - low);
}
