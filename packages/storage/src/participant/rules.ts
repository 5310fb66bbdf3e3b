import { hasCode } from '@themisdb/base';
import type { Outcome } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';

// The rules of transactions over several shards that are pure functions. The store follows them, and the model in
// `packages/simulator` searches every order of events with the very same ones.

export { HybridClock } from '../timestamp.ts';
export { ownsStill, withoutRange, withRange } from '../transfer/owned.ts';

interface Stamped {
  readonly stamp: Timestamp;
}

/** Whether something on a shard may have been acknowledged with a version above the moment. */
export function hasPassed(
  moment: Timestamp,
  { applied, prepared }: { readonly applied: Timestamp; readonly prepared: readonly Stamped[] },
): boolean {
  return applied > moment || prepared.some(({ stamp }) => stamp > moment);
}

/** Whether the next leader, by what the log tells it, might stamp a commit at or below the moment. */
export function isBeyondHorizon(
  moment: Timestamp,
  { applied, horizon }: { readonly applied: Timestamp; readonly horizon: Timestamp },
): boolean {
  return moment > applied && moment > horizon;
}

/** Whether a read at the moment waits for a prepared part, whose version will be above its stamp. */
export function isAwaited({ stamp }: Stamped, moment: Timestamp): boolean {
  return stamp <= moment;
}

/** Whether a commit is refused for the locks of a prepared part. To touch is to read or to write. */
export function isLockedOut<Keys>(
  wanted: { writesInto(keys: Keys): boolean; touches(keys: Keys): boolean },
  held: { readonly written: Keys; readonly touched: Keys },
): boolean {
  return wanted.writesInto(held.touched) || wanted.touches(held.written);
}

/** What the deciding shard says of a transaction. `version` is that of its decision, if it has one. */
export function outcomeOf({
  version,
  isExpected,
}: {
  readonly version: Timestamp | undefined;
  readonly isExpected: boolean;
}): Outcome {
  if (version !== undefined) return { type: 'committed', version };
  return { type: isExpected ? 'open' : 'aborted' };
}

/** Whether a command that failed so was not done, and never will be. */
export function wasRefused(error: unknown): boolean {
  return hasCode(error, 'WRITE_CONFLICT', 'NOT_LEADER', 'NO_LEADER', 'DISK_FULL', 'MOVE_REFUSED');
}
