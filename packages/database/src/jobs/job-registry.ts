// Runs long work that must survive the failure of its node. Every node has a registry, which is active while the node
// leads shard 1. The records of all jobs are one value in that shard.
//
// 1. A job is recorded as `running`. Either a caller submits it, or its type finds unfinished work in the catalog.
// 2. The leader begins an attempt by incrementing `attempts`, and calls `resume`. The attempt may save a checkpoint.
// 3. The result or the error is recorded, which ends the job. This is the commit point.
//
// After a crash or a change of leader before step 3, the next leader repeats step 2, so `resume` must be idempotent.
//
// Invariants:
// J1. An attempt changes its record only while the job is running and `attempts` is its own number. A deposed leader
//     can therefore neither save a checkpoint nor end a job.
// J2. The record of a job that has ended does not change.
// J3. A node runs at most one attempt of a job, and of a type that is not concurrent.

import {
  assert,
  Cancellation,
  hasCode,
  isThemisError,
  type Env,
  type TimerHandle,
} from '@themisdb/base';
import { themisError, type JobFailure, type JobProgress, type JobRecord } from '@themisdb/protocol';
import { StoredState, type StateStore } from './stored-state.ts';
import type { AccessRequest } from '../access/permission.ts';

/** One kind of job. Its requests, checkpoints and results are JSON. */
export interface JobType<Request = unknown, Checkpoint = unknown> {
  readonly name: string;
  /** By default, the jobs of a type run one after the other. */
  readonly isConcurrent?: boolean;
  /** Set if the job cannot be cancelled. */
  readonly whyUncancellable?: string;
  /** @param result Given once the job is done. */
  describe(request: Request, result?: unknown): string;
  /** All that the description names. A job without subjects is shown only to the observers of all namespaces. */
  subjectsOf?(request: Request): readonly JobSubject[];
  /** Returns the unfinished work that the catalog declares. Its jobs are retried for as long as it stays there. */
  pending?(): readonly Request[];
  resume(attempt: JobAttempt<Request, Checkpoint>): Promise<JobOutcome | void>;
  /** Undoes the work of a job that is being cancelled. If it throws, the job continues. */
  cleanUp?(request: Request): Promise<void>;
}

export type JobSubject = Pick<AccessRequest, 'namespace' | 'collection'>;

export type JobOutcome = Pick<JobRecord, 'result' | 'warnings'>;

export interface JobAttempt<Request = unknown, Checkpoint = unknown> {
  readonly job: JobRecord<Request>;
  /** The last checkpoint of an earlier attempt. */
  readonly checkpoint: Checkpoint | undefined;
  /** Aborts when the job is cancelled, or this node stops leading. */
  readonly signal: AbortSignal;
  /** @throws SHUTTING_DOWN if the attempt is no longer the job's current one. */
  save(this: void, checkpoint: Checkpoint): Promise<void>;
  readonly report: (progress: JobProgress) => void;
}

export interface JobRegistryDeps {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly store: StateStore;
  readonly isLeading: () => boolean;
  /** Called with an error that is not operational. */
  readonly onBug: (error: unknown) => void;
}

interface StoredJob extends JobRecord {
  readonly checkpoint?: unknown;
}

interface Running {
  readonly type: JobType;
  readonly cancellation: Cancellation;
  progress?: JobProgress;
}

const tickMs = 500;
const attemptsMax = 8;
/** For each type: the number of jobs that may be running or waiting, and of ended ones that are kept. */
const jobsMax = 20;

/** The methods that change jobs must run on the leader of shard 1. */
export class JobRegistry {
  readonly #deps: JobRegistryDeps;
  readonly #jobs: StoredState<readonly StoredJob[]>;
  readonly #types = new Map<string, JobType>();
  readonly #periodic: ((signal: AbortSignal) => Promise<void>)[] = [];
  readonly #running = new Map<number, Running>();
  /** The monotonic time before which a job is not started, because it has failed or is being cancelled. */
  readonly #notBeforeMs = new Map<number, number>();
  readonly #background = new Set<Promise<void>>();
  /** Ends when this node stops leading. */
  #tenure = new Cancellation();
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(deps: JobRegistryDeps) {
    this.#deps = deps;
    this.#jobs = new StoredState<readonly StoredJob[]>(deps.store, 'jobs', () => []);
    this.#scheduleTick();
  }

  register(...types: readonly JobType[]): void {
    for (const type of types) this.#types.set(type.name, type);
  }

  /** Starts `task` twice a second while this node leads, without waiting for earlier calls. A schedule uses this. */
  onTick(task: (signal: AbortSignal) => Promise<void>): void {
    this.#periodic.push(task);
  }

  /** Returns undefined for a job that this node cannot run. */
  typeOf({ type }: JobRecord): JobType | undefined {
    return this.#types.get(type);
  }

  /** Records a job, which then runs in the background. @throws LIMIT_EXCEEDED */
  async submit(type: string, request: unknown, isScheduled = false): Promise<JobRecord> {
    assert(this.#types.has(type), 'a job has a registered type');
    const jobs = await this.#jobs.change((before) => {
      if (runningOf(before, type).length < jobsMax)
        return this.#withNew(before, type, request, isScheduled);
      throw themisError('LIMIT_EXCEEDED', {
        message: `${jobsMax} ${type} jobs are waiting; try again later, or cancel some`,
        details: { limit: 'jobs', max: jobsMax },
      });
    });
    this.#startAll(jobs);
    return jobs.at(-1)!;
  }

  /** Lists the jobs, newest first. Only the leader knows their progress. */
  async list(): Promise<JobRecord[]> {
    const jobs = (await this.#jobs.read()) ?? [];
    return jobs
      .toReversed()
      .map(({ checkpoint: _checkpoint, ...job }) =>
        job.state === 'running' ? { ...job, progress: this.#running.get(job.id)?.progress } : job,
      );
  }

  /** Does nothing if the job is not running. @throws BAD_REQUEST if its type cannot be cancelled. */
  async cancel(id: number): Promise<void> {
    const job = (await this.list()).find((each) => each.id === id);
    if (job?.state !== 'running') return;
    const type = this.typeOf(job);
    if (type?.whyUncancellable !== undefined)
      throw themisError('BAD_REQUEST', {
        message: `job ${job.type}-${id} cannot be cancelled: ${type.whyUncancellable}`,
      });
    this.#notBeforeMs.set(id, Infinity);
    this.#running.get(id)?.cancellation.abort(interrupted('the job was cancelled'));
    try {
      await type?.cleanUp?.(job.request);
      await this.#update(id, () => ({ state: 'cancelled' }));
    } finally {
      this.#notBeforeMs.delete(id);
    }
  }

  /** Interrupts the running jobs, which the next leader resumes. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#tenure.abort(interrupted('the server is stopping'));
    await Promise.all(this.#background);
  }

  /** Logs a failure, and returns its description. */
  report(message: string, error: unknown): JobFailure {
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

  #scheduleTick(): void {
    if (this.#isClosed) return;
    this.#timer = this.#deps.env.timers.after(tickMs, () => {
      if (this.#deps.isLeading())
        return this.#spawn(this.#tick().finally(() => this.#scheduleTick()));
      if (this.#background.size > 0) {
        this.#tenure.abort(interrupted('this node is no longer the leader'));
        this.#tenure = new Cancellation();
      }
      this.#scheduleTick();
    });
  }

  async #tick(): Promise<void> {
    for (const task of this.#periodic) this.#spawn(task(this.#tenure.signal));
    const jobs = (await this.#jobs.read()) ?? [];
    if (this.#isClosed) return;
    this.#startAll(
      this.#withPending(jobs) === jobs
        ? jobs
        : await this.#jobs.change((now) => this.#withPending(now)),
    );
  }

  #withPending(before: readonly StoredJob[]): readonly StoredJob[] {
    let jobs = before;
    for (const type of this.#types.values())
      for (const request of type.pending?.() ?? []) {
        const running = runningOf(jobs, type.name);
        if (running.length < jobsMax && !running.some((job) => isSame(job.request, request)))
          jobs = this.#withNew(jobs, type.name, request, false);
      }
    return jobs;
  }

  #withNew(
    jobs: readonly StoredJob[],
    type: string,
    request: unknown,
    is_scheduled: boolean,
  ): StoredJob[] {
    const id = (jobs.at(-1)?.id ?? 0) + 1;
    const expired = jobs
      .filter((job) => job.type === type && job.state !== 'running')
      .slice(0, 1 - jobsMax);
    const added = {
      id,
      type,
      request,
      state: 'running',
      is_scheduled,
      created_ms: this.#nowMs(),
      attempts: 0,
    } as const;
    return [...jobs.filter((job) => !expired.includes(job)), added];
  }

  #startAll(jobs: readonly StoredJob[]): void {
    for (const job of this.#isClosed ? [] : jobs) {
      const [{ id, state }, type] = [job, this.typeOf(job)];
      if (type === undefined || state !== 'running' || this.#running.has(id)) continue;
      if (this.#deps.env.clock.monotonicMs() < (this.#notBeforeMs.get(id) ?? -Infinity)) continue;
      if (
        type.isConcurrent !== true &&
        [...this.#running.values()].some((each) => each.type === type)
      )
        continue;
      const running = { type, cancellation: new Cancellation().follow(this.#tenure.signal) };
      this.#notBeforeMs.delete(id);
      this.#running.set(id, running);
      this.#spawn(
        this.#attempt(id, running).finally(() => {
          running.cancellation.end();
          this.#running.delete(id);
        }),
      );
    }
  }

  async #attempt(id: number, running: Running): Promise<void> {
    const {
      type,
      cancellation: { signal },
    } = running;
    const job = await this.#update(id, ({ attempts }) => ({ attempts: attempts + 1 }));
    if (job === undefined) return;
    const update = async (change: Partial<StoredJob>): Promise<void> => {
      if (
        await this.#update(id, ({ attempts }) => (attempts === job.attempts ? change : undefined))
      )
        return;
      running.cancellation.abort(
        interrupted('the job was cancelled, or continues on another node'),
      );
      signal.throwIfAborted();
    };
    try {
      signal.throwIfAborted();
      // A job that crashes its node must not crash one node after the other.
      if (job.attempts > attemptsMax && type.pending === undefined)
        throw interrupted(`the job was interrupted ${attemptsMax} times; submit it again`);
      const outcome = await type.resume({
        job,
        signal,
        checkpoint: job.checkpoint,
        save: (checkpoint) => update({ checkpoint, error: undefined }),
        report: (progress) => (running.progress = progress),
      });
      await update({ ...outcome, state: 'done', error: undefined });
    } catch (thrown) {
      if (signal.aborted || !this.#deps.isLeading()) return;
      const error = this.report(`${job.type} job ${id} failed`, thrown);
      const isRepeated =
        type.pending?.().some((request) => isSame(request, job.request)) === true ||
        (isTransient(thrown) && job.attempts < attemptsMax);
      if (isRepeated)
        this.#notBeforeMs.set(
          id,
          this.#deps.env.clock.monotonicMs() + Math.min(job.attempts, 10) * 1000,
        );
      await update({ error, state: isRepeated ? 'running' : 'failed' });
    }
  }

  /** Changes the record of a running job (J2). Returns the new record, or undefined if there was no change. */
  async #update(
    id: number,
    changeOf: (job: StoredJob) => Partial<StoredJob> | undefined,
  ): Promise<StoredJob | undefined> {
    let updated: StoredJob | undefined;
    await this.#jobs.change((jobs) => {
      const job = jobs.find((each) => each.id === id && each.state === 'running');
      const change = job && changeOf(job);
      const hasEnded = (change?.state ?? 'running') !== 'running';
      updated = change && {
        ...job!,
        ...change,
        ...(hasEnded && { ended_ms: this.#nowMs(), checkpoint: undefined }),
      };
      return jobs.map((each) => (each === job ? (updated ?? each) : each));
    });
    return updated;
  }

  /** Tracks work for which no caller waits. An operational error is ignored, because a later tick repeats the work. */
  #spawn(work: Promise<void>): void {
    const running: Promise<void> = work
      .catch((error: unknown) => {
        if (!isThemisError(error)) this.report('the job registry failed', error);
      })
      .finally(() => this.#background.delete(running));
    this.#background.add(running);
  }

  #nowMs(): number {
    return Math.floor(this.#deps.env.clock.nowMs());
  }
}

function runningOf(jobs: readonly StoredJob[], type: string): StoredJob[] {
  return jobs.filter((job) => job.type === type && job.state === 'running');
}

function isSame(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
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
