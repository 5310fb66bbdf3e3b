// Versions never decrease. After a clock that was ahead has been corrected, they stay in the future, and so do the
// times of backups. Until the clock catches up, no time identifies a version. Each manifest records such periods.

import { themisError } from '@themisdb/protocol';

/** The clock showed `fromMs` although a backup had already reached `toMs`. */
export interface Rewind {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The clocks of healthy nodes differ by far less than this. */
const leadMsMax = 5000;

export function isInFuture(timeMs: number, nowMs: number): boolean {
  return timeMs > nowMs + leadMsMax;
}

/** Adds the period from the clock's time to that of a backup, if the backup is in the future. */
export function withRewind(
  rewinds: readonly Rewind[],
  nowMs: number,
  timeMs: number,
): readonly Rewind[] {
  if (!isInFuture(timeMs, nowMs)) return rewinds;
  const fromMs = Math.floor(nowMs);
  const last = rewinds.at(-1);
  if (last === undefined || last.toMs < fromMs) return [...rewinds, { fromMs, toMs: timeMs }];
  return rewinds.with(-1, {
    fromMs: Math.min(last.fromMs, fromMs),
    toMs: Math.max(last.toMs, timeMs),
  });
}

/**
 * Refuses a time within a rewind, and a time before one whose changes were backed up only under a false time.
 *
 * @param times The times of the backups that the restore would read, in order.
 * @throws BACKUP_NOT_FOUND
 */
export function mustIdentifyVersion(
  toMs: number,
  times: readonly number[],
  rewinds: readonly Rewind[],
): void {
  const endMs = times.includes(toMs) ? toMs : Math.max(toMs, times.at(-1)!);
  const rewind = rewinds.find((each) => toMs < each.toMs && endMs >= each.fromMs);
  if (rewind === undefined) return;
  const text = (ms: number): string => new Date(ms).toISOString();
  const safeMs = times.findLast((ms) => ms < rewind.fromMs);
  const earlier = safeMs === undefined ? 'an earlier time' : `${text(safeMs)} or earlier`;
  throw themisError('BACKUP_NOT_FOUND', {
    message: `the data as of ${text(toMs)} cannot be identified, because the clock had been ahead, up to ${text(rewind.toMs)}; restore ${earlier}, or the latest state without --to`,
  });
}
