import { hasCode } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { CollectionInfo } from '@themisdb/catalog';
import { moveOfTable, type RangeMove } from '@themisdb/coordinator';
import { themisError } from '@themisdb/protocol';
import { rangesOfHome, transitHome, type Home } from '@themisdb/sharding';
import { mustAllHold } from '../state/node-limits.ts';
import { moveRefused } from '../state/errors.ts';
import {
  type StoredTableMove,
  moveOf,
  runningJob,
  storedMove,
  withJob,
  type ClusterState,
  type Job,
} from '../state/cluster-state.ts';
import { pollIntervalMs, type ManagerContext } from './context.ts';
import { PeriodicTask } from './periodic-task.ts';
import { JobRun, type JobProgress } from './job-run.ts';
import { mustRespectPolicies } from '../placement/policy-moves.ts';

export interface JobOptions {
  /** Default 100 MB/s. */
  readonly bytesPerSecond?: number | undefined;
  readonly isAutomatic?: boolean | undefined;
  readonly order?: Job['order'];
}

type NewJob = Pick<Job, 'type' | 'moves' | 'tables' | 'bytesPerSecond' | 'isAutomatic' | 'order'>;

const bytesPerSecondDefault = 100_000_000;
const jobsKeptMax = 20;

/**
 * Runs the jobs behind rebalance, split, merge, divide, gather and undo.
 *
 * 1. `begin` stores the job, with its list of range moves, in the cluster state. That write is the
 * commit point: the job now survives a crash of the manager.
 * 2. The manager's periodic task picks up the running job, and `JobRun` moves its ranges in small steps.
 * Each step is one transaction across the source and target shards (see `RangeMover`).
 * 3. After the last step, the job is marked as done.
 *
 * If the manager crashes before step 1 completes, no job exists. After a later crash, the next manager
 * compares the job's moves with the shard map and moves what remains. Only the progress counters can
 * lose their last seconds.
 *
 * Invariants:
 * 1. At most one job is running, and it is the newest.
 * 2. The remaining work is derived from the shard map, never from saved progress, so resuming is
 * idempotent.
 * 3. Job state changes only through `StateKeeper`, so a deposed manager cannot start or end a job.
 */
export class Jobs {
  readonly task: PeriodicTask;
  readonly #context: ManagerContext;
  #run: JobRun | undefined;
  #usualMs = 0;

  constructor(context: ManagerContext, everyMs: number) {
    this.#context = context;
    this.task = new PeriodicTask(context, everyMs, (signal) => this.#work(signal));
  }

  /** Returns undefined unless this node is currently executing the job. */
  progressOf({ id, state }: Job): JobProgress | undefined {
    return state === 'running' && this.#run?.job.id === id ? this.#run.progress : undefined;
  }

  /**
   * Starts a job.
   * @throws MOVE_REFUSED if another job is running, or if a target shard has a replica on a node that is
   * down or full.
   */
  async begin(
    type: Job['type'],
    moves: readonly RangeMove[],
    { bytesPerSecond = bytesPerSecondDefault, isAutomatic = false, order }: JobOptions = {},
  ): Promise<void> {
    const nodes = await this.#context.survey();
    for (const { to, range } of moves) {
      const { voters, learners } = nodes.placedShard(to);
      mustAllHold(this.#context.nodes.limitsOf, [...voters, ...learners], to, [range]);
      nodes.mustReachAllVoters(to);
      nodes.mustHaveRoom(to);
    }
    const job = { type, moves: moves.map(storedMove), bytesPerSecond, isAutomatic, order };
    await this.#start((state) => this.#withNew(mustBeIdle(state), job));
    this.#usualMs = nodes.p99Ms;
  }

  /** Starts a job that gives tables another home, unless it is running already. Returns its id. @throws MOVE_REFUSED */
  async beginTables(
    collections: readonly CollectionInfo[],
    to: Home,
    { bytesPerSecond = bytesPerSecondDefault, isAutomatic = false, order }: JobOptions,
  ): Promise<number> {
    const { keeper, survey, ranges, copy } = this.#context;
    const tables = collections.map((each) => {
      const { namespace, name, home } = each;
      // A table that an earlier job has left in the transit has no home to return to.
      const from = home === transitHome ? to : home;
      return { table: moveOfTable(each, to).table, name: `${namespace}/${name}`, from, to };
    });
    const running = runningJob(await keeper.read());
    const isIncluded = ({ table }: StoredTableMove): boolean =>
      running?.tables?.some((each) => each.table === table && each.to === to) === true;
    if (running?.isReturning !== true && tables.every(isIncluded)) return running!.id;
    const nodes = await survey();
    const owners =
      to === undefined
        ? ranges.shardMap.shards
        : [ranges.shardMap.shardOf(rangesOfHome(to)[0]!.start)];
    for (const shard of owners) {
      nodes.mustReachAllVoters(shard);
      nodes.mustHaveRoom(shard);
    }
    const type = to === undefined ? 'divide' : 'gather';
    const job = { type, moves: [], tables, bytesPerSecond, isAutomatic, order } as const;
    await this.#start((state) => this.#withNew(mustBeIdle(state), job));
    this.#usualMs = nodes.p99Ms;
    return copy.state!.jobs.at(-1)!.id;
  }

  /** Waits for the end of a job, and cancels it if the signal aborts. @throws MOVE_REFUSED if an operator has cancelled it. */
  async untilDone(id: number, signal: AbortSignal | undefined): Promise<void> {
    const { env, copy } = this.#context;
    for (;;) {
      const { state = 'done' } = copy.state!.jobs.find((job) => job.id === id) ?? {};
      if (state === 'done') return;
      if (state === 'cancelled') throw moveRefused(`job ${id} was cancelled`);
      if (signal?.aborted === true) {
        await this.#change((now) => (runningJob(now)?.id === id ? this.#cancelled(now) : now));
        throw signal.reason;
      }
      if (this.task.isClosed)
        throw themisError('UNKNOWN_OUTCOME', {
          message: `this node is stopping; job ${id} goes on without it`,
        });
      await env.timers.sleep(pollIntervalMs);
    }
  }

  /** Pauses or resumes all movement of ranges and replicas. */
  pause(isPaused: boolean): Promise<void> {
    return this.#change((state) => ({ ...state, isPaused }));
  }

  /** Changes the rate limit of the running job. @throws MOVE_REFUSED if no job is running. */
  throttle(bytesPerSecond: number): Promise<void> {
    return this.#change((state) => {
      const job = runningJob(state);
      if (job === undefined) throw moveRefused('no job is running whose rate could be changed');
      return withJob(state, job.id, { bytesPerSecond });
    });
  }

  /** Cancels the running job. Ranges that have already moved are not moved back, but tables return to their homes. */
  cancel(): Promise<void> {
    return this.#change((state) => ({ ...this.#cancelled(state), isPaused: false }));
  }

  /**
   * Reverses the last job, canceling it first if it is running.
   * @throws MOVE_REFUSED if there has never been a job.
   */
  async undo(order?: Job['order']): Promise<void> {
    if (runningJob(await this.#context.keeper.read())?.tables !== undefined)
      return await this.cancel();
    await this.#start((state) => {
      const last = state.jobs.at(-1);
      if (last === undefined) throw moveRefused('no range has moved yet, so there is none to undo');
      const moves = last.moves.map((move) => ({ ...move, from: move.to, to: move.from })).reverse();
      const tables =
        last.state === 'done'
          ? last.tables?.map((each) => ({ ...each, from: each.to, to: each.from }))
          : undefined;
      const catalog = this.#context.ranges.catalog();
      if (tables?.some(({ name }) => catalog.isColocated(name.split('/', 1)[0]!)) === true)
        throw moveRefused(
          `the tables of job ${last.id} are co-located by now, so they must stay together`,
        );
      const { bytesPerSecond } = last;
      const job = {
        type: 'undo',
        moves,
        tables,
        bytesPerSecond,
        isAutomatic: false,
        order,
      } as const;
      return this.#withNew(this.#cancelled(state), job);
    });
  }

  async #start(addJob: (state: ClusterState) => ClusterState): Promise<void> {
    const { jobAuthorizer, keeper } = this.#context;
    const proof = await jobAuthorizer?.bind(runningJob(addJob(await keeper.read()))!);
    await this.#change((before) => {
      const state = addJob(before);
      const jobs = state.jobs.map((job) => ({
        ...job,
        proof: job === runningJob(state) ? proof : undefined,
      }));
      return { ...state, jobs };
    });
  }

  async #change(change: (state: ClusterState) => ClusterState): Promise<void> {
    await this.#context.keeper.change(change);
    this.task.restart();
  }

  #withNew(state: ClusterState, given: NewJob): ClusterState {
    assert(runningJob(state) === undefined, 'invariant 1: at most one job is running');
    for (const move of given.moves) mustRespectPolicies(state, moveOf(move));
    const id = (state.jobs.at(-1)?.id ?? 0) + 1;
    const createdMs = this.#context.env.clock.nowMs();
    const job: Job = { ...given, id, state: 'running', createdMs, entities: 0, bytes: 0, done: 0 };
    return { ...state, isPaused: false, jobs: [...state.jobs, job].slice(-jobsKeptMax) };
  }

  #cancelled(state: ClusterState): ClusterState {
    const job = runningJob(state);
    const endedMs = this.#context.env.clock.nowMs();
    if (job === undefined) return state;
    return withJob(
      state,
      job.id,
      job.tables ? { isReturning: true } : { state: 'cancelled', endedMs },
    );
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { keeper, copy, ranges } = this.#context;
    if (copy.state === undefined || runningJob(copy.state) === undefined) return;
    const state = await keeper.read();
    const job = runningJob(state);
    if (job === undefined || state.isPaused) return;
    await ranges.refreshMap();
    this.#run = new JobRun(this.#context, job, this.#usualMs);
    try {
      await this.#run.execute(signal, () => (this.task.problem = undefined));
    } catch (error) {
      // A leader change during a step is routine, and is not reported as a problem.
      if (!hasCode(error, 'NOT_LEADER', 'UNKNOWN_OUTCOME')) throw error;
    } finally {
      this.#run = undefined;
    }
  }
}

/** @throws MOVE_REFUSED if a job is running. */
export function mustBeIdle(state: ClusterState): ClusterState {
  const job = runningJob(state);
  if (job === undefined) return state;
  throw moveRefused(
    `job ${job.id} is still moving ranges: wait for it with themisdb rebalance-status --wait, or end it with themisdb rebalance cancel`,
  );
}
