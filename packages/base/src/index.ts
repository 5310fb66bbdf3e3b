export * from './assert.ts';
export * from './awaitable.ts';
export {
  bigIntPower,
  characterPattern,
  isNormalizable,
  marksInRowMax,
  normalizeText,
  parseBigInt,
} from './bounded-calls.ts';
export * from './bug-boundary.ts';
export * from './byte-reader.ts';
export * from './byte-writer.ts';
export * from './bytes.ts';
export * from './cancellation.ts';
export * from './cluster-version.ts';
export { copyWords, viewOf } from './copy-words.ts';
export * from './crc32c.ts';
export * from './disk-path.ts';
export * from './env.ts';
export * from './error.ts';
export * from './integer.ts';
export { isoDate, isoTimestamp } from './iso-dates.ts';
export * from './lazy-timers.ts';
export * from './memory-budget.ts';
export * from './merge.ts';
export type * from './network.ts';
export * from './prng.ts';
export * from './quota.ts';
export * from './suggest.ts';
export * from './value.ts';
export * from './digits.ts';
export * from './pending-calls.ts';
export * from './serial.ts';
export * from './short-lived-map.ts';
export * from './whole-files.ts';
export type * from './tracer.ts';
export { InFlightList } from './in-flight-list.ts';

export { preciseNowMs } from './precise-time.ts';
export { prefetch } from './prefetch.ts';
export { shortestFloat4, tryParseFloat4s } from './float4.ts';
export * from './long-work/account.ts';
export * from './long-work/part-size.ts';
export * from './long-work/steps.ts';
export * from './long-work/text-search.ts';
export { shortRequestMs } from './long-work/giving-way.ts';
export { Scheduler, type QueryIdentity } from './long-work/scheduler.ts';
export { sliceLengthsMs, TimeSlice, type Turns } from './long-work/time-slice.ts';
export * from './lists.ts';
export * from './retry.ts';
export { collatorOf, compareCollated, localeAttribute } from './collation.ts';
export { thresholds, type Thresholds } from './thresholds.ts';

export { countWhile } from './lists.ts';
export { mergeSorted } from './merge-sorted.ts';
export { MinHeap } from './min-heap.ts';
export { waitUntil, type WaitFor } from './wait-until.ts';
export { orAfter } from './or-after.ts';
export { blockBytesOf } from './block-bytes.ts';
export { plural } from './plural.ts';
export * from './timers-over.ts';
export * from './terminal-text.ts';
