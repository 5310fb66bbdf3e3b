// Timed idempotency keys. A key of the form `timed-<commit token>-…` names the time at which it was made. Its record
// needs no expiry entry, because all records of one period are stored together, and expire by one range deletion.
//
// The periods share a fixed number of slots in rotation, so that a ring range always maps to the same few key ranges.
//
// Invariants:
// 1. A command accepts a key only if its period is live at the command's timestamp.
// 2. A command deletes a slot only if none of the periods that are live at its timestamp uses it.
// 3. Timestamps rise along a shard's log, and across a split or a range move.
//
// A key whose record has been deleted is therefore refused for ever. A wrong clock can fail a request, but never
// repeats one.
import { themisError } from '@themisdb/protocol';
import type { Timestamp } from '../contract/transaction.ts';
import { getU32 } from './codec/integers.ts';
import { idempotencyTag, space, spaceOf } from './keys.ts';
import { msOfTimestamp } from './timestamp.ts';

const periodMs = 20 * 60_000;
/** The live periods around the current one. A key is accepted for at least an hour. */
const live = { before: 3, after: 1 };
/** This does not divide the periods of a day, so a server that runs at the same hour every day clears all slots. */
const slotCount = 7;
/** A key is certainly refused this long after its record was written. */
export const timedKeyMsMax: number = slotCount * periodMs;

/** The first key byte of each slot in the dedup space. */
export const slotTags: readonly number[] = Array.from({ length: slotCount }, (_, n) =>
  tagOfPeriod(n),
);

export function tagOfPeriod(period: number): number {
  return idempotencyTag.firstSlot + (period % slotCount);
}

function periodAt(timestamp: Timestamp): number {
  return Math.floor(msOfTimestamp(timestamp) / periodMs);
}

/** The highest period that a command up to this timestamp can have accepted. */
export function lastPeriodAt(timestamp: Timestamp): number {
  return periodAt(timestamp) + live.after;
}

/** Returns the period of a timed key, which may follow a scope such as `namespace/`. Undefined for other keys. */
export function periodOfName(name: string): number | undefined {
  const ms = /(?:^|[/\n])timed-([0-9a-f]{12})[0-9a-f]{4}-/.exec(name)?.[1];
  return ms === undefined ? undefined : Math.floor(Number.parseInt(ms, 16) / periodMs);
}

/** Returns the period of an engine key, if it is the record of a timed key. */
export function periodOfKey(key: Uint8Array): number | undefined {
  return spaceOf(key) === space.dedup && key[5]! >= idempotencyTag.firstSlot
    ? getU32(key, 14)
    : undefined;
}

/** Returns the slots that a command with this timestamp may delete. */
export function expiredTags(timestamp: Timestamp): number[] {
  const length = slotCount - (live.before + 1 + live.after);
  return Array.from({ length }, (_, n) => tagOfPeriod(lastPeriodAt(timestamp) + 1 + n));
}

/** @throws UNKNOWN_OUTCOME if the record of a key may have expired; INVALID_FIELD if the key is from the future. */
export function mustBeLive(period: number | undefined, timestamp: Timestamp): void {
  if (period === undefined) return;
  const age = periodAt(timestamp) - period;
  if (age > live.before)
    throw themisError('UNKNOWN_OUTCOME', {
      message:
        'the commit token in this Idempotency-Key is more than an hour old, so an earlier request with the key would have been forgotten; check the data, and use a new key to run the request again',
      details: { header: 'Idempotency-Key', expired: true },
    });
  if (age < -live.after)
    throw themisError('INVALID_FIELD', {
      message:
        'the commit token in this Idempotency-Key lies in the future; use one from a response of this database, or a key that does not start with "timed-"',
      details: { header: 'Idempotency-Key' },
    });
}
