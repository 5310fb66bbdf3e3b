import { hasCode } from '@themisdb/base';
import type { Timestamp } from '../contract/transaction.ts';
import type { Outcome } from './shard.ts';

// The rules of distributed transactions that are pure functions. The store and the model checker in
// `packages/simulator` share them.

export { HybridClock } from '../format/timestamp.ts';
export { ownsStill, withoutRange, withRange } from '../format/owned-ranges.ts';

interface HasPrepareTimestamp {
  readonly prepareTimestamp: Timestamp;
}

/**
 * Whether a new leader, knowing only the log, could assign a commit a timestamp at or below
 * `readTimestamp`.
 */
export function exceedsReadLimit(
  readTimestamp: Timestamp,
  { applied, readLimit }: { readonly applied: Timestamp; readonly readLimit: Timestamp },
): boolean {
  return readTimestamp > applied && readTimestamp > readLimit;
}

/**
 * Whether a read must wait for a prepared transaction, whose version will be above its prepare
 * timestamp.
 */
export function isAwaited(
  { prepareTimestamp }: HasPrepareTimestamp,
  readTimestamp: Timestamp,
): boolean {
  return prepareTimestamp <= readTimestamp;
}

/** Whether a commit conflicts with the locks of a prepared transaction. "Touched" means read or written. */
export function isLockedOut<Keys>(
  wanted: { writesInto(keys: Keys): boolean; touches(keys: Keys): boolean },
  held: { readonly written: Keys; readonly touched: Keys },
): boolean {
  return wanted.writesInto(held.touched) || wanted.touches(held.written);
}

/**
 * Returns the outcome that the primary shard reports. `version` is that of the commit decision, if there
 * is one.
 */
export function outcomeOf({
  version,
  isPending,
}: {
  readonly version: Timestamp | undefined;
  readonly isPending: boolean;
}): Outcome {
  if (version !== undefined) return { type: 'committed', version };
  return { type: isPending ? 'open' : 'aborted' };
}

/** Whether the error guarantees that the command had no effect and never will. */
export function wasRefused(error: unknown): boolean {
  return hasCode(error, 'WRITE_CONFLICT', 'NOT_LEADER', 'NO_LEADER', 'DISK_FULL', 'MOVE_REFUSED');
}
