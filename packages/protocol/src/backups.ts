// The bodies of the routes under /api/admin/backups. Times are in milliseconds since 1970.

import type { JobFailure, JobRecord } from './jobs.ts';

export interface BackupSchedule {
  /** The interval between incremental backups, and therefore the longest period of writes that can be lost. */
  readonly every_ms: number;
  readonly full_every_ms: number;
  /** Every time within this period before the present stays restorable. */
  readonly keep_ms: number;
}

export interface BackupStatus {
  /** Whether the responding node has the setting `backup.target`. */
  readonly has_target: boolean;
  readonly schedule?: BackupSchedule | undefined;
  /** The times as of which the newest backup and the newest full backup were taken. */
  readonly last_ms?: number | undefined;
  readonly last_full_ms?: number | undefined;
  /** With a schedule: the time from which the newest backup counts as too old. */
  readonly due_ms?: number | undefined;
  readonly now_ms: number;
  /** The error of the latest attempt, if it failed. */
  readonly failure?: JobFailure | undefined;
}

/** Restores a collection, a namespace or, if neither is named, the whole backup. */
export interface RestoreRequest {
  readonly namespace?: string | undefined;
  readonly collection?: string | undefined;
  /** The new name of the collection or namespace. */
  readonly as?: string | undefined;
  /** Whether the restored namespace takes the place of the existing one. */
  readonly replace?: boolean | undefined;
  /** The point in time. Default: the latest. */
  readonly to_ms?: number | undefined;
  /** Whether to restore collections of which a partial backup may lack rows. */
  readonly partial?: boolean | undefined;
  /** The identity of the cluster whose backups to read, or its beginning. Default: this cluster. */
  readonly source?: string | undefined;
}

export type BackupJobRequest =
  | { readonly type: 'backup'; readonly full: boolean }
  | { readonly type: 'verify'; readonly latest: boolean; readonly source?: string | undefined }
  | ({ readonly type: 'restore' } & RestoreRequest);

export interface BackupResult {
  readonly kind?: 'full' | 'incremental' | undefined;
  /** The number of records that were written or restored, or of backups that were verified. */
  readonly count: number;
  readonly bytes?: number | undefined;
  /** The time as of which the data was backed up or restored. */
  readonly time_ms?: number | undefined;
}

/** Its progress counts bytes while `verifying`, and records while `writing` or `copying`. */
export type BackupJob = JobRecord<BackupJobRequest, BackupResult>;

/** Returns the beginning of a cluster's identity, by which users name the source of a backup. */
export function shortSource(source: string): string {
  return source.slice(0, 8);
}
