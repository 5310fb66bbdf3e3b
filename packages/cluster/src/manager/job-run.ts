import { mayHold, catalogShardId, sizeOf } from '@themisdb/sharding';
import type { MoveStep, RangeMove } from '@themisdb/coordinator';
import { movesOfRange } from '../placement/range-moves.ts';
import {
  type StoredTableMove,
  moveOf,
  runningJob,
  storedMap,
  withJob,
  type Job,
} from '../state/cluster-state.ts';
import { pollIntervalMs, type ManagerContext } from './context.ts';
import { Throttle } from './throttle.ts';
import { splitNodesOf } from './split-nodes.ts';

/** The progress of a running job. */
export interface JobProgress extends Pick<Job, 'entities' | 'bytes' | 'done'> {
  readonly bytesPerSecond: number;
  /** The estimated time remaining, at the rate since the job was last started or resumed. */
  readonly leftMs: number | undefined;
  /** Whether the job runs below its rate limit because user latency has risen. */
  readonly isHeldBack: boolean;
}

/** The interval at which progress is saved, and nodes are polled for latency and disk space. */
const reportMs = 1000;
/**
 * How often the nodes are asked whether any transaction needs the move to pause, and how long such a pause
 * may last.
 */
const retryPollIntervalMs = 200;
const giveWayMsMax = 60_000;
/** A step can cover only a few tokens, from which the estimate would be millions of years. */
const estimatedShareMin = 1e-4;

/**
 * One attempt at a job. The remaining work is derived from the shard map, so any manager can resume the
 * job.
 */
export class JobRun {
  readonly job: Job;
  readonly #context: ManagerContext;
  readonly #throttle: Throttle;
  readonly #moves: readonly RangeMove[];
  /** The estimated number of rows in the job's tables. */
  readonly #rows: number;
  readonly #startMs: number;
  readonly #moved = { entities: 0, bytes: 0, tokens: 0n };
  #reportedMs: number;
  #gaveWayMs: number;

  /** Requires a fresh shard map. `usualMs` is the user latency before the job started. */
  constructor(context: ManagerContext, job: Job, usualMs: number) {
    const { env, ranges, settings } = context;
    this.job = job;
    this.#context = context;
    const goalMs = Math.max(settings.moveLatencyMs || Infinity, 2 * usualMs);
    this.#throttle = new Throttle(job.bytesPerSecond, goalMs);
    this.#moves = job.moves.flatMap((move) => movesOfRange(ranges.shardMap, moveOf(move)));
    const ids = new Set(job.tables?.map(({ table }) => table));
    this.#rows = (ids.size === 0 ? [] : ranges.catalog().all())
      .filter(({ id, originId = id }) => ids.has(originId))
      .reduce((sum, { id }) => sum + ranges.statistics.countOf(id), 0);
    this.#startMs = this.#reportedMs = this.#gaveWayMs = env.clock.monotonicMs();
  }

  get progress(): JobProgress {
    const { job } = this;
    const { entities, bytes, tokens } = this.#moved;
    const share =
      job.tables === undefined
        ? Number(tokens) / Number(sizeOf(this.#moves.map(({ range }) => range)) || 1n)
        : Math.min(0.99, entities / Math.max(1, this.#rows - job.entities));
    const spentMs = Math.max(1, this.#context.env.clock.monotonicMs() - this.#startMs);
    return {
      entities: job.entities + entities,
      bytes: job.bytes + bytes,
      done: job.done + (1 - job.done) * share,
      bytesPerSecond: Math.round((1000 * bytes) / spentMs),
      leftMs: share < estimatedShareMin ? undefined : Math.round((spentMs * (1 - share)) / share),
      isHeldBack: this.#throttle.isHeldBack,
    };
  }

  /** Moves ranges until the job is done or the signal aborts. Calls `onStep` after each step. */
  async execute(signal: AbortSignal, onStep: () => void): Promise<void> {
    let end: Partial<Job> = {};
    try {
      for (const move of this.#moves) await this.#move(move, signal, onStep);
      if (this.job.tables !== undefined) await this.#moveTables(this.job.tables, signal, onStep);
      await this.#context.ranges.refreshMap();
      end = {
        state: this.job.isReturning === true ? 'cancelled' : 'done',
        done: 1,
        endedMs: this.#context.env.clock.nowMs(),
      };
    } finally {
      if (end.state !== undefined || this.#moved.tokens > 0n) await this.#store(end);
    }
  }

  async #move(move: RangeMove, signal: AbortSignal, onStep: () => void): Promise<void> {
    const { env, ranges, survey } = this.#context;
    const { from, to } = move;
    await this.#checkAuthorized();
    const nodes = await survey();
    nodes.mustHaveRoom(to);
    signal.throwIfAborted();
    env.log.write('info', 'moving a range of tokens', { job: this.job.id, from, to });
    const stepBytes = (): number => this.#throttle.stepBytes;
    const steps =
      this.job.type === 'split'
        ? ranges.moves.splitRange(move, {
            stepBytes,
            copyStepBytes: () => this.#throttle.copyStepBytes,
            nodes: splitNodesOf(this.#context, move, signal),
          })
        : ranges.moves.moveRange(move, { stepBytes });
    await this.#pace(steps, () => [to], signal, onStep);
  }

  async #moveTables(
    tables: readonly StoredTableMove[],
    signal: AbortSignal,
    onStep: () => void,
  ): Promise<void> {
    const { env, ranges, survey } = this.#context;
    await this.#checkAuthorized();
    // The leaders must know of the job.
    await survey();
    env.log.write('info', 'moving tables', { job: this.job.id, tables: tables.length });
    const wanted = tables.map(({ table, from, to }) => ({
      table,
      home: this.job.isReturning === true ? from : to,
    }));
    const targets = (): number[] =>
      ranges.shardMap.shards.filter((shard) =>
        wanted.some(({ home }) => mayHold(ranges.shardMap, shard, { home })),
      );
    const steps = ranges.moves.moveTables(wanted, { stepBytes: () => this.#throttle.stepBytes });
    await this.#pace(steps, targets, signal, onStep);
  }

  /** Takes the steps at the job's rate, as long as their targets have room. */
  async #pace(
    steps: AsyncIterable<MoveStep>,
    targets: () => readonly number[],
    signal: AbortSignal,
    onStep: () => void,
  ): Promise<void> {
    const { env } = this.#context;
    let beganMs = env.clock.monotonicMs();
    for await (const part of steps) {
      this.#count(part);
      onStep();
      const pauseMs = this.#throttle.pauseMs(part.bytes, env.clock.monotonicMs() - beganMs);
      await Promise.all([env.timers.sleep(pauseMs, signal), this.#report(targets)]);
      await this.#pauseForRetries(signal);
      signal.throwIfAborted();
      beganMs = env.clock.monotonicMs();
    }
  }

  /**
   * Pauses the move so that conflicting transactions can finish. A transaction that scans a collection and
   * then writes conflicts with every step of a move, and could otherwise be retried forever. The move waits
   * only for the transactions that are already being retried, not for those that start later.
   */
  async #pauseForRetries(signal: AbortSignal): Promise<void> {
    const { env, survey } = this.#context;
    const startMs = env.clock.monotonicMs();
    if (startMs - this.#gaveWayMs < retryPollIntervalMs) return;
    for (;;) {
      const waitedMs = env.clock.monotonicMs() - startMs;
      const { responses } = await survey();
      if (!responses.some(({ repeated_scan_ms: ms = -1 }) => ms >= waitedMs && ms < giveWayMsMax))
        break;
      await env.timers.sleep(pollIntervalMs, signal);
    }
    this.#gaveWayMs = env.clock.monotonicMs();
  }

  /**
   * Verifies the job's signature. The check is repeated during the move, so revoking an operator stops
   * their job.
   */
  async #checkAuthorized(): Promise<void> {
    const { jobAuthorizer, settings } = this.#context;
    if (!(this.job.isAutomatic && settings.autoReshard === 'all'))
      await jobAuthorizer?.check(this.job);
  }

  #count({ entities, bytes, range }: MoveStep): void {
    this.#moved.entities += entities;
    this.#moved.bytes += bytes;
    this.#moved.tokens += sizeOf([range]);
  }

  async #report(targets: () => readonly number[]): Promise<void> {
    const { env, survey, shards, ranges } = this.#context;
    const first = shards.get(catalogShardId)!;
    if (!first.isLeading) throw first.notLeader();
    if (env.clock.monotonicMs() - this.#reportedMs < reportMs) return;
    const [nodes] = await Promise.all([survey(), this.#store({}), ranges.refreshMap()]);
    await this.#checkAuthorized();
    for (const target of targets()) nodes.mustHaveRoom(target);
    this.#throttle.observe(nodes.p99Ms);
    this.#reportedMs = env.clock.monotonicMs();
  }

  async #store(end: Partial<Job>): Promise<void> {
    const { id } = this.job;
    const { entities, bytes, done } = this.progress;
    const isSameRun = (job: Job | undefined): boolean =>
      job?.id === id && job.isReturning === this.job.isReturning;
    // Nodes adopt the stored shard map, so it must not be older than a job that is reported as done.
    const map = end.state !== undefined && { map: storedMap(this.#context.ranges.shardMap.ranges) };
    await this.#context.keeper.change((state) => ({
      ...withJob(state, id, { entities, bytes, done, ...(isSameRun(runningJob(state)) && end) }),
      ...map,
    }));
  }
}
