import { Serial, toHex, type Env } from '@themisdb/base';
import type { Cluster } from '@themisdb/cluster';
import type { BackupFailure, BackupJob, BackupSchedule } from '@themisdb/protocol';
import { metadataOf } from '@themisdb/storage';

/** A job with the progress that a new leader needs in order to resume it. */
export interface StoredJob extends BackupJob {
  /** See `OnlineRestore.savedIds`. */
  readonly copied?: readonly number[] | undefined;
}

/** The schedule, the jobs and the latest results. It is stored in shard 1, and is not part of a backup. */
export interface BackupState {
  /** A random identity. A cluster continues and removes only the chains that carry its identity. */
  readonly source: string;
  readonly schedule?: BackupSchedule | undefined;
  /** When the schedule was last set. */
  readonly scheduledMs?: number | undefined;
  /** The running jobs and the latest finished ones, oldest first. */
  readonly jobs: readonly StoredJob[];
  /** The times as of which the newest backup and the newest full backup were taken. */
  readonly lastMs?: number | undefined;
  readonly lastFullMs?: number | undefined;
  /** The errors of the latest attempts, until an attempt succeeds. */
  readonly fullFailure?: BackupFailure | undefined;
  readonly incrementalFailure?: BackupFailure | undefined;
}

const recordName = 'backups';
const lateMsMax = 5 * 60_000;

/** Returns the age from which the newest backup counts as too old: two intervals, plus time to take one. */
export function ageMsMaxOf({ every_ms }: BackupSchedule): number {
  return 2 * every_ms + lateMsMax;
}

export function withFullBackup(state: BackupState, timeMs: number): BackupState {
  return {
    ...state,
    lastMs: Math.max(state.lastMs ?? 0, timeMs),
    lastFullMs: timeMs,
    fullFailure: undefined,
    incrementalFailure: undefined,
  };
}

export function withJob(state: BackupState, id: number, change: Partial<StoredJob>): BackupState {
  return { ...state, jobs: state.jobs.map((job) => (job.id === id ? { ...job, ...change } : job)) };
}

/** Reads and changes the `BackupState`. */
export class BackupStateStore {
  readonly #cluster: Pick<Cluster, 'embeddedMetadata' | 'replica'>;
  readonly #random: Env['random'];
  readonly #changes = new Serial();

  constructor(cluster: Pick<Cluster, 'embeddedMetadata' | 'replica'>, random: Env['random']) {
    this.#cluster = cluster;
    this.#random = random;
  }

  /** Reads this node's replica, which may lag. */
  async read(): Promise<BackupState | undefined> {
    const stored = await metadataOf(this.#cluster.replica.store).get(recordName);
    return stored && (JSON.parse(stored.text) as BackupState);
  }

  /**
   * Applies `change` atomically. It may run several times, and may throw to abort.
   * @throws NOT_LEADER, METADATA_UNAVAILABLE
   */
  change(change: (state: BackupState) => BackupState): Promise<BackupState> {
    const { embeddedMetadata: store } = this.#cluster;
    return this.#changes.run(async () => {
      for (;;) {
        const entry = await store.get(recordName);
        const state = change(
          entry === undefined
            ? { source: toHex(this.#random.bytes(16)), jobs: [] }
            : (JSON.parse(entry.value) as BackupState),
        );
        const text = JSON.stringify(state);
        if (text === entry?.value) return state;
        if ((await store.put(recordName, text, entry?.revision)) !== undefined) return state;
      }
    });
  }
}
