import {
  civilDate,
  daysFromCivil,
  millisPerDay,
  tryParseDuration,
  type IsoDuration,
} from '@themisdb/protocol';

/** Buckets of a fixed length are counted from a Monday at midnight, so that weeks begin on Mondays. */
const monday: number = daysFromCivil({ year: 2000, month: 1, day: 3 }) * millisPerDay;

/** The size of a time bucket, in whole months or in milliseconds. */
export type BucketSize = { readonly months: number } | { readonly millis: number };

/**
 * Parses an ISO 8601 duration or a number of milliseconds. Returns undefined if it is not a valid bucket
 * size.
 */
export function bucketSizeOf(given: string | number): BucketSize | undefined {
  if (typeof given === 'number') return given >= 1 ? { millis: Math.trunc(given) } : undefined;
  const duration = tryParseDuration(given);
  if (duration === undefined) return undefined;
  const millis = lengthOf(duration);
  if (duration.months > 0) return millis === 0 ? { months: duration.months } : undefined;
  return millis > 0 ? { millis } : undefined;
}

function lengthOf({ days, millis }: IsoDuration): number {
  return days * millisPerDay + millis;
}

/** The start of the bucket that a time is in. */
export function bucketStart(time: number, size: BucketSize): number {
  if ('millis' in size) return Math.floor((time - monday) / size.millis) * size.millis + monday;
  return startOfMonth(Math.floor(monthOf(time) / size.months) * size.months);
}

/** The start of the bucket after the one that starts at `start`. */
export function nextBucket(start: number, size: BucketSize): number {
  return 'millis' in size ? start + size.millis : startOfMonth(monthOf(start) + size.months);
}

/** Months since the year 0. */
function monthOf(time: number): number {
  const { year, month } = civilDate(time);
  return year * 12 + month - 1;
}

function startOfMonth(months: number): number {
  const year = Math.floor(months / 12);
  return daysFromCivil({ year, month: months - year * 12 + 1, day: 1 }) * millisPerDay;
}
