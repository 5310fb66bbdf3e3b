// Runs the schedule and the jobs that back up, verify and restore. Every node has this service, and it is active
// on the leader of shard 1.
//
// A job is stored as `running` before it starts, and stays so until its result is stored. A new leader therefore
// finds the unfinished jobs and runs them again, which every job tolerates. One job of each type runs at a time.
// Scheduled incremental backups are not jobs. They are too frequent to list, and continue during a full backup.

import type { AuthRecord, AuthStore } from '@themisdb/auth';
import {
  Cancellation,
  hasCode,
  isThemisError,
  retentionNowMs,
  Serial,
  type Env,
  type TimerHandle,
} from '@themisdb/base';
import type { Cluster } from '@themisdb/cluster';
import {
  themisError,
  type BackupFailure,
  type BackupJob,
  type BackupJobRequest,
  type BackupSchedule,
  type BackupStatus,
  type RestoreRequest,
} from '@themisdb/protocol';
import type { Manifest } from '../repository/manifest.ts';
import type { BackupRepository } from '../repository/repository.ts';
import {
  ageMsMaxOf,
  BackupStateStore,
  withFullBackup,
  withJob,
  type BackupState,
  type StoredJob,
} from './backup-state.ts';
import { ShardPieces } from './shard-pieces.ts';
import { takeFull, takeIncremental, type BackupDeps } from './take-backup.ts';
import { restore, type OnlineRestore } from '../restore/restore.ts';
import { checkRestore } from '../restore/selection.ts';

export interface BackupServiceDeps extends Pick<BackupDeps, 'database' | 'shardMap'> {
  readonly env: Env;
  readonly users: AuthStore;
  /** Opens the target, with the secrets that its files hold now. Undefined if this node has no target. */
  readonly openRepository: ((signal?: AbortSignal) => BackupRepository) | undefined;
  readonly cluster: Cluster;
  /** Called after each backup job, but not after a scheduled incremental backup. */
  readonly onBackup: (job: BackupJob) => void;
  /** Called with an error that is not operational. */
  readonly onBug: (error: unknown) => void;
}

/** This node's attempt at a job. */
interface Attempt {
  readonly id: number;
  readonly cancellation: Cancellation;
  progress?: BackupJob['progress'];
}

type JobResult = Pick<BackupJob, 'result' | 'warnings'>;

const tickMs = 250;
const attemptsMax = 8;
const jobsKept = 20;
/** The longest pause before a scheduled backup that has failed is tried again. */
const retryMsMax = 5 * 60_000;

/** Backups, schedules and restores of the cluster. Methods other than `status` must run on the leader of shard 1. */
export class BackupService {
  readonly pieces: ShardPieces;
  readonly #deps: BackupServiceDeps;
  readonly #store: BackupStateStore;
  readonly #attempts = new Map<BackupJob['type'], Attempt>();
  readonly #incrementals = new Serial();
  readonly #background = new Set<Promise<void>>();
  /** Ends when this node stops leading. */
  #tenure = new Cancellation();
  #timer: TimerHandle | undefined;
  #isClosed = false;
  /** The monotonic times before which the schedule starts no backup of that kind. */
  #notBeforeMs = { incremental: 0, full: 0 };
  #needsFull = false;

  constructor(deps: BackupServiceDeps) {
    this.#deps = deps;
    this.#store = new BackupStateStore(deps.cluster, deps.env.random);
    this.pieces = new ShardPieces({ ...deps, openRepository: (signal) => this.repository(signal) });
    if (deps.openRepository !== undefined) this.#scheduleTick();
  }

  /** Opens the target, with the secrets that its files hold now. @throws CONFIG_INVALID */
  repository(signal?: AbortSignal): BackupRepository {
    const { openRepository, cluster } = this.#deps;
    if (openRepository !== undefined) return openRepository(signal);
    throw themisError('CONFIG_INVALID', {
      message: `node ${cluster.nodes.nodeId} has no backup target; start every node with the setting backup.target, or name a target in the command`,
    });
  }

  /** Returns the schedule and the latest results according to this node's replica of shard 1. */
  async status(): Promise<BackupStatus> {
    const state = await this.#store.read();
    const { schedule, lastMs, lastFullMs, scheduledMs } = state ?? {};
    const ageMsMax = schedule && ageMsMaxOf(schedule);
    return {
      has_target: this.#deps.openRepository !== undefined,
      schedule,
      last_ms: lastMs,
      last_full_ms: lastFullMs,
      due_ms: ageMsMax && (lastMs ?? scheduledMs!) + ageMsMax,
      now_ms: this.#nowMs(),
      failure: state?.incrementalFailure ?? state?.fullFailure,
    };
  }

  /** Sets or removes the schedule. A new schedule begins with a backup. */
  async setSchedule(schedule: BackupSchedule | undefined): Promise<void> {
    if (schedule !== undefined) await this.repository().target.list('');
    const cleared = { fullFailure: undefined, incrementalFailure: undefined };
    await this.#store.change((state) => ({
      ...state,
      ...cleared,
      schedule,
      scheduledMs: this.#nowMs(),
    }));
    this.#notBeforeMs = { incremental: 0, full: 0 };
  }

  /** Stores a job, which then runs in the background. @throws CONFIG_INVALID, COLLECTION_EXISTS, LIMIT_EXCEEDED */
  async submit(
    request: BackupJobRequest,
    { isScheduled = false }: { readonly isScheduled?: boolean } = {},
  ): Promise<BackupJob> {
    this.repository();
    if (request.type === 'restore') checkRestore(this.#deps.database.store.catalog(), request);
    const { jobs } = await this.#store.change((state) => {
      if (state.jobs.filter(isRunning).length >= jobsKept)
        throw themisError('LIMIT_EXCEEDED', {
          message: `${jobsKept} backup jobs are waiting; try again later, or cancel some`,
          details: { limit: 'backup jobs', max: jobsKept },
        });
      const id = (state.jobs.at(-1)?.id ?? 0) + 1;
      const kept = state.jobs.filter((job) => isRunning(job) || job.id > id - jobsKept);
      const job = {
        id,
        state: 'running',
        is_scheduled: isScheduled,
        created_ms: this.#nowMs(),
        attempts: 0,
      } as const;
      return { ...state, jobs: [...kept, { ...job, type: request.type, request }] };
    });
    return jobs.at(-1)!;
  }

  /** Lists the jobs, newest first. */
  async jobs(): Promise<BackupJob[]> {
    const { jobs = [] } = (await this.#store.read()) ?? {};
    return jobs.toReversed().map(({ copied: _copied, ...job }) => {
      const attempt = this.#attempts.get(job.type);
      return attempt?.id === job.id && isRunning(job)
        ? { ...job, progress: attempt.progress }
        : job;
    });
  }

  /** Cancels a job. Does nothing if it is not running. */
  async cancel(id: number): Promise<void> {
    await this.#finish(id, { state: 'cancelled' });
    for (const attempt of this.#attempts.values())
      if (attempt.id === id) attempt.cancellation.abort(interrupted('the job was cancelled'));
  }

  /** Takes an incremental backup now if backups are scheduled, and ignores a failure. */
  async #flush(): Promise<void> {
    if ((await this.#store.read())?.schedule !== undefined) await this.#scheduledIncremental();
  }

  /** Interrupts the running jobs, which the next leader resumes. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#tenure.abort(interrupted('the server is stopping'));
    await Promise.all([...this.#background, this.pieces.close()]);
  }

  #scheduleTick(): void {
    if (this.#isClosed) return;
    this.#timer = this.#deps.env.timers.after(tickMs, () =>
      this.#spawn(() => this.#tick().finally(() => this.#scheduleTick())),
    );
  }

  async #tick(): Promise<void> {
    if (!this.#deps.cluster.leadership.isLeading) {
      this.#tenure.abort(interrupted('this node is no longer the leader'));
      this.#tenure = new Cancellation();
      return;
    }
    const state = await this.#store.read();
    if (state === undefined || this.#isClosed) return;
    for (const job of state.jobs.filter(isRunning))
      if (!this.#attempts.has(job.type)) this.#start(job);
    if (state.schedule !== undefined) await this.#followSchedule(state, state.schedule);
  }

  async #followSchedule(
    state: BackupState,
    { every_ms, full_every_ms }: BackupSchedule,
  ): Promise<void> {
    const { clock } = this.#deps.env;
    const nowMs = clock.monotonicMs();
    const isDue = (lastMs: number | undefined, everyMs: number): boolean =>
      this.#nowMs() - (lastMs ?? 0) >= everyMs;
    if (
      nowMs >= this.#notBeforeMs.incremental &&
      state.lastMs !== undefined &&
      isDue(state.lastMs, every_ms)
    ) {
      this.#notBeforeMs.incremental = Infinity;
      this.#spawn(() =>
        this.#scheduledIncremental().finally(() => {
          this.#notBeforeMs.incremental = nowMs + Math.min(every_ms, retryMsMax);
        }),
      );
    }
    if (state.jobs.some((job) => job.type === 'backup' && isRunning(job))) return;
    if (
      nowMs < this.#notBeforeMs.full ||
      !(this.#needsFull || isDue(state.lastFullMs, full_every_ms))
    )
      return;
    this.#notBeforeMs.full = nowMs + Math.min(every_ms, retryMsMax);
    await this.submit({ type: 'backup', full: true }, { isScheduled: true });
  }

  async #scheduledIncremental(): Promise<void> {
    const { signal } = this.#tenure;
    try {
      if ((await this.#incremental(signal)) === undefined) this.#needsFull = true;
    } catch (error) {
      if (signal.aborted) return;
      // A damaged chain cannot be continued, but a new one protects the data again.
      if (hasCode(error, 'BACKUP_CORRUPT')) this.#needsFull = true;
      const incrementalFailure = this.#report('an incremental backup failed', error);
      await this.#store.change((state) => ({ ...state, incrementalFailure }));
    }
  }

  #incremental(signal: AbortSignal): Promise<Manifest | undefined> {
    return this.#incrementals.run(async () => {
      const manifest = await takeIncremental(await this.#backupDeps(signal));
      if (manifest !== undefined)
        await this.#store.change((state) => ({
          ...state,
          lastMs: manifest.timeMs,
          incrementalFailure: undefined,
        }));
      return manifest;
    });
  }

  async #backupDeps(signal: AbortSignal): Promise<BackupDeps> {
    signal.throwIfAborted();
    const { source } = await this.#store.change((state) => state);
    return {
      ...this.#deps,
      log: this.#deps.env.log,
      repository: this.repository(signal),
      source,
      signal,
    };
  }

  #start({ id, type }: StoredJob): void {
    const attempt: Attempt = { id, cancellation: new Cancellation().follow(this.#tenure.signal) };
    this.#attempts.set(type, attempt);
    this.#spawn(() =>
      this.#run(attempt).finally(() => {
        attempt.cancellation.end();
        this.#attempts.delete(type);
      }),
    );
  }

  async #run(attempt: Attempt): Promise<void> {
    const { id, cancellation } = attempt;
    const { env, cluster, onBackup } = this.#deps;
    const jobIn = ({ jobs }: BackupState): StoredJob | undefined =>
      jobs.find((job) => job.id === id && isRunning(job));
    const job = jobIn(
      await this.#store.change((state) => {
        const found = jobIn(state);
        return found === undefined ? state : withJob(state, id, { attempts: found.attempts + 1 });
      }),
    );
    if (job === undefined) return;
    try {
      // A job that crashes its node must not crash one node after the other.
      if (job.attempts > attemptsMax)
        throw interrupted(`the job was interrupted ${attemptsMax} times; submit it again`);
      const result = await this.#perform(job, attempt);
      await this.#finish(id, { state: 'done', ...result });
      if (job.type === 'backup') onBackup({ ...job, ...result });
    } catch (error) {
      if (cancellation.aborted || !cluster.leadership.isLeading) return;
      const failure = this.#report(`${job.type} job ${id} failed`, error);
      if (isTransient(error) && job.attempts < attemptsMax)
        return env.timers.sleep(job.attempts * 1000, cancellation.signal);
      if (job.request.type === 'backup') {
        const kind = job.request.full ? 'fullFailure' : 'incrementalFailure';
        await this.#store.change((state) => ({ ...state, [kind]: failure }));
      }
      await this.#finish(id, { state: 'failed', error: failure });
    }
  }

  async #finish(id: number, outcome: Partial<StoredJob>): Promise<void> {
    await this.#store.change((state) =>
      state.jobs.some((job) => job.id === id && isRunning(job))
        ? withJob(state, id, { ...outcome, ended_ms: this.#nowMs(), copied: undefined })
        : state,
    );
  }

  async #perform(job: StoredJob, attempt: Attempt): Promise<JobResult> {
    const { request } = job;
    const { signal } = attempt.cancellation;
    if (request.type === 'restore') return this.#restore(job, request, attempt);
    if (request.type === 'verify') {
      let bytes = 0;
      const onBytes = (more: number): void =>
        void (attempt.progress = { phase: 'verifying', done: (bytes += more) });
      const count = await this.repository(signal).verify({
        isLatestOnly: request.latest,
        signal,
        onBytes,
      });
      return { result: { count, bytes } };
    }
    const { number, count, timeMs, files } =
      (request.full ? undefined : await this.#incremental(signal)) ??
      (await this.#full(job, attempt));
    const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
    return {
      result: { kind: number === 1 ? 'full' : 'incremental', count, bytes, time_ms: timeMs },
    };
  }

  async #full(job: StoredJob, attempt: Attempt): Promise<Manifest> {
    const deps = await this.#backupDeps(attempt.cancellation.signal);
    const { repository, source } = deps;
    // Only an operator may change the passphrase, so that a misconfigured node cannot turn the encryption off.
    if (job.is_scheduled)
      await repository.lastOf(source).catch((error: unknown) => {
        if (!hasCode(error, 'BACKUP_CORRUPT')) throw error;
      });
    const onProgress = (done: number, total: number): void =>
      void (attempt.progress = { phase: 'writing', done, total });
    // The previous chain must reach the start of the new one, or the time between them cannot be restored.
    const manifest = await takeFull({ ...deps, onProgress }, () => this.#flush());
    // Wait for the incremental backup that may be running, because its verdict concerns the previous chain.
    await this.#incrementals.run(() => Promise.resolve());
    this.#needsFull = false;
    const { schedule } = await this.#store.change((state) =>
      withFullBackup(state, manifest.timeMs),
    );
    if (schedule === undefined) return manifest;
    const nowMs = retentionNowMs(this.#deps.env.clock);
    await repository
      .prune(source, { keepFromMs: nowMs - schedule.keep_ms, nowMs })
      .catch(async (error: unknown) => {
        const fullFailure = this.#report('expired backups could not be removed', error);
        await this.#store.change((state) => ({ ...state, fullFailure }));
      });
    return manifest;
  }

  async #restore(job: StoredJob, request: RestoreRequest, attempt: Attempt): Promise<JobResult> {
    const { signal } = attempt.cancellation;
    const save = (change: Partial<StoredJob>): Promise<unknown> =>
      this.#store.change((state) => withJob(state, job.id, change));
    if (job.result === undefined) await this.#flush();
    attempt.progress = { phase: 'verifying', done: 0 };
    // Every attempt must restore the same time, although newer backups may exist by then.
    const plan = await this.repository(signal).plan(job.result?.time_ms ?? request.to_ms, signal);
    await save({ result: { count: 0, time_ms: plan.timeMs } });
    const online: OnlineRestore = {
      savedIds: job.copied,
      saveIds: async (copied) => void (await save({ copied })),
      restoreUsers: (records) =>
        this.#deps.users.change(async (change) => {
          if (change.users().length > 0) return false;
          for (const record of records) await change.put(record as unknown as AuthRecord);
          return true;
        }),
    };
    const { count, warnings } = await restore(this.#deps.database, plan.parts, {
      upTo: plan.upTo,
      request: { ...request, to_ms: plan.timeMs },
      online,
      signal,
      onProgress: (done) => (attempt.progress = { phase: 'copying', done, total: plan.count }),
    });
    return { result: { count, time_ms: plan.timeMs }, warnings: [...plan.warnings, ...warnings] };
  }

  /** Logs a failure, and returns its description for the state. */
  #report(message: string, error: unknown): BackupFailure {
    const { env, onBug } = this.#deps;
    const time_ms = this.#nowMs();
    if (isThemisError(error)) {
      env.log.write('warn', message, { code: error.code, reason: error.message });
      return { code: error.code, message: error.message, time_ms };
    }
    env.log.write('error', message, {
      error: error instanceof Error ? error.stack : String(error),
    });
    onBug(error);
    return {
      code: 'INTERNAL',
      message: `${message} because of a bug; see the log of the server`,
      time_ms,
    };
  }

  /** Runs work for which no caller waits. An operational error is ignored, because a later tick repeats the work. */
  #spawn(work: () => Promise<void>): void {
    const running: Promise<void> = work()
      .catch((error: unknown) => {
        if (!isThemisError(error)) this.#report('the backup service failed', error);
      })
      .finally(() => this.#background.delete(running));
    this.#background.add(running);
  }

  #nowMs(): number {
    return Math.floor(this.#deps.env.clock.nowMs());
  }
}

function isRunning({ state }: BackupJob): boolean {
  return state === 'running';
}

function isTransient(error: unknown): boolean {
  return (
    isThemisError(error) &&
    (error.retryable || hasCode(error, 'UNKNOWN_OUTCOME', 'SNAPSHOT_TOO_OLD', 'NOT_LEADER'))
  );
}

function interrupted(message: string): Error {
  return themisError('SHUTTING_DOWN', { message });
}
