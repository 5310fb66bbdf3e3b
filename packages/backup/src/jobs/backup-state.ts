import type { BackupSchedule, JobFailure } from '@themisdb/protocol';
import { partialBackupText } from '../format/format.ts';
import type { Manifest } from '../repository/manifest.ts';
import { isInFuture } from '../repository/rewinds.ts';

/** The schedule and the latest results. It is stored in shard 1, and is not part of a backup. */
export interface BackupState {
  /** The identity of the cluster, until `leaveSource` replaces it. A cluster continues and removes only the chains that carry it, and restores others only on request. */
  readonly source: string;
  /** The identities that it had earlier. */
  readonly formerSources?: readonly string[] | undefined;
  /** For a single server: the identity of the folder that has this source. */
  readonly folder?: string | undefined;
  readonly schedule?: BackupSchedule | undefined;
  /** When the schedule was last set. */
  readonly scheduledMs?: number | undefined;
  /** The times as of which the newest backup and the newest full backup were taken. */
  readonly lastMs?: number | undefined;
  readonly lastFullMs?: number | undefined;
  /** What the clock showed at those backups. It is earlier while versions are in the future. */
  readonly takenMs?: number | undefined;
  readonly fullTakenMs?: number | undefined;
  /** The errors of the latest attempts, until an attempt succeeds. */
  readonly fullFailure?: JobFailure | undefined;
  readonly incrementalFailure?: JobFailure | undefined;
}

const lateMsMax = 5 * 60_000;

/** Returns the age from which the newest backup counts as too old: two intervals, plus time to take one. */
export function ageMsMaxOf({ every_ms }: BackupSchedule): number {
  return 2 * every_ms + lateMsMax;
}

/** A partial backup is reported like a failure, so that `doctor` and the alert name it. */
function failureOf({ omittedShards, timeMs }: Manifest): JobFailure | undefined {
  return (
    omittedShards && {
      code: 'NO_LEADER',
      message: partialBackupText(omittedShards),
      time_ms: timeMs,
    }
  );
}

/** So is a backup from the future, because it takes away the recovery to a point in time. */
export function futureFailureOf({ lastMs }: BackupState, nowMs: number): JobFailure | undefined {
  if (lastMs === undefined || !isInFuture(lastMs, nowMs)) return undefined;
  return {
    code: 'BACKUP_NOT_FOUND',
    message: `the newest backup is dated ${new Date(lastMs).toISOString()}, because the clock has been ahead. Until then, the latest state can be restored, but no point in time since the clock was wrong`,
    time_ms: nowMs,
  };
}

export function withIncrementalBackup(
  state: BackupState,
  manifest: Manifest,
  nowMs: number,
): BackupState {
  const { timeMs } = manifest;
  return {
    ...state,
    lastMs: timeMs,
    takenMs: Math.min(timeMs, nowMs),
    incrementalFailure: failureOf(manifest),
  };
}

export function withFullBackup(state: BackupState, manifest: Manifest, nowMs: number): BackupState {
  const { timeMs } = manifest;
  return {
    ...state,
    lastMs: Math.max(state.lastMs ?? 0, timeMs),
    lastFullMs: timeMs,
    takenMs: Math.min(Math.max(state.takenMs ?? 0, timeMs), nowMs),
    fullTakenMs: Math.min(timeMs, nowMs),
    fullFailure: undefined,
    incrementalFailure: failureOf(manifest),
  };
}
