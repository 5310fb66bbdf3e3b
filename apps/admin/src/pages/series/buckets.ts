const second = 1000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;

export interface BucketSize {
  /** ISO 8601 duration. */
  readonly name: string;
  readonly ms: number;
}

/** The available bucket sizes. The lengths of months and years are approximate. */
export const sizes: readonly BucketSize[] = [
  { name: 'PT1S', ms: second },
  { name: 'PT10S', ms: 10 * second },
  { name: 'PT1M', ms: minute },
  { name: 'PT5M', ms: 5 * minute },
  { name: 'PT15M', ms: 15 * minute },
  { name: 'PT1H', ms: hour },
  { name: 'PT6H', ms: 6 * hour },
  { name: 'P1D', ms: day },
  { name: 'P1W', ms: 7 * day },
  { name: 'P1M', ms: 30 * day },
  { name: 'P3M', ms: 91 * day },
  { name: 'P1Y', ms: 365 * day },
];

/** The maximum number of buckets that a chart can show legibly. */
const bucketsMax = 400;

/**
 * Returns the smallest bucket size that gives a readable curve over `spanMs`. A bucket is never shorter
 * than `stepMs`, the interval between points, because most buckets would then be empty.
 */
export function bucketSize(spanMs: number, stepMs: number): BucketSize {
  const least = Math.max(spanMs / bucketsMax, stepMs);
  return sizes.find(({ ms }) => ms >= least) ?? sizes.at(-1)!;
}

/** Returns the sizes that divide a span into a readable number of buckets. */
export function sensibleSizes(spanMs: number): readonly BucketSize[] {
  return sizes.filter(({ ms }) => spanMs / ms >= 2 && spanMs / ms <= 4 * bucketsMax);
}

/** Returns the typical interval between points, ignoring gaps. */
export function stepOf(series: readonly { readonly times: readonly number[] }[]): number {
  const steps = series
    .flatMap(({ times }) => times.slice(1).map((time, at) => time - times[at]!))
    .sort((a, b) => a - b);
  return steps[Math.floor(steps.length / 2)] ?? 0;
}
