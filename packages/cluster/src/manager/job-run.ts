import { sizeOf } from '@themisdb/sharding';
import type { MovedPart, RangeMove } from '@themisdb/storage';
import { movesOfRange } from '../placement/range-moves.ts';
import { moveOf, runningJob, withJob, type Job } from './cluster-state.ts';
import { lookAgainMs, type ManagerContext } from './context.ts';
import { Pace } from './pace.ts';

/** How a running job is getting on. */
export interface JobProgress extends Pick<Job, 'entities' | 'bytes' | 'done'> {
  readonly bytesPerSecond: number;
  /** Until it ends, at the rate since it was last begun or resumed. */
  readonly leftMs: number | undefined;
  /** Whether it moves more gently than allowed, because the requests of users have become slow. */
  readonly isHeldBack: boolean;
}

/** So often the progress is stored, and the nodes are asked for latency and room. */
const reportMs = 1000;
/** So often the nodes are asked whether a transaction needs the move to stand still, and so long it does at most. */
const giveWayEveryMs = 200;
const giveWayMsMax = 60_000;

/** One attempt at a job. What is left to do follows from what the shards own, so any manager can begin one. */
export class JobRun {
  readonly job: Job;
  readonly #context: ManagerContext;
  readonly #pace: Pace;
  readonly #moves: readonly RangeMove[];
  readonly #startMs: number;
  readonly #moved = { entities: 0, bytes: 0, tokens: 0n };
  #reportedMs: number;
  #gaveWayMs: number;

  /** The shard map must be fresh. `usualMs` is the latency of users before the job began. */
  constructor(context: ManagerContext, job: Job, usualMs: number) {
    const { env, ranges, settings } = context;
    this.job = job;
    this.#context = context;
    const goalMs = Math.max(settings.moveLatencyMs || Infinity, 2 * usualMs);
    this.#pace = new Pace(job.bytesPerSecond, goalMs);
    this.#moves = job.moves.flatMap((move) => movesOfRange(ranges.shardMap, moveOf(move)));
    this.#startMs = this.#reportedMs = this.#gaveWayMs = env.clock.monotonicMs();
  }

  get progress(): JobProgress {
    const { job } = this;
    const { entities, bytes, tokens } = this.#moved;
    const share = Number(tokens) / Number(sizeOf(this.#moves.map(({ range }) => range)) || 1n);
    const spentMs = Math.max(1, this.#context.env.clock.monotonicMs() - this.#startMs);
    return {
      entities: job.entities + entities,
      bytes: job.bytes + bytes,
      done: job.done + (1 - job.done) * share,
      bytesPerSecond: Math.round((1000 * bytes) / spentMs),
      leftMs: share === 0 ? undefined : Math.round((spentMs * (1 - share)) / share),
      isHeldBack: this.#pace.isHeldBack,
    };
  }

  /** Moves until the job is done, or the signal aborts. `onStep` tells that it is not stuck. */
  async carryOut(signal: AbortSignal, onStep: () => void): Promise<void> {
    let end: Partial<Job> = {};
    try {
      for (const move of this.#moves) await this.#move(move, signal, onStep);
      await this.#context.ranges.refresh();
      end = { state: 'done', done: 1, endedMs: this.#context.env.clock.nowMs() };
    } finally {
      if (end.state === 'done' || this.#moved.tokens > 0n) await this.#store(end);
    }
  }

  async #move(move: RangeMove, signal: AbortSignal, onStep: () => void): Promise<void> {
    const { env, ranges, survey } = this.#context;
    const { from, to } = move;
    await this.#mustBeOrdered();
    const nodes = await survey();
    if (!ranges.shardMap.shards.includes(to)) nodes.mustAllKnow(to);
    nodes.mustHaveRoom(to);
    signal.throwIfAborted();
    env.log.write('info', 'moving a range of tokens', { job: this.job.id, from, to });
    let beganMs = env.clock.monotonicMs();
    for await (const part of ranges.moveRange(move, { stepBytes: () => this.#pace.stepBytes })) {
      this.#count(part);
      onStep();
      const pauseMs = this.#pace.pauseMs(part.bytes, env.clock.monotonicMs() - beganMs);
      await Promise.all([env.timers.sleep(pauseMs, signal), this.#report(to)]);
      await this.#giveWay(signal);
      signal.throwIfAborted();
      beganMs = env.clock.monotonicMs();
    }
  }

  /**
   * A transaction that scans a collection and writes conflicts with every step. So the move waits for those that are
   * being repeated now, on any node, but not for later ones.
   */
  async #giveWay(signal: AbortSignal): Promise<void> {
    const { env, survey } = this.#context;
    const startMs = env.clock.monotonicMs();
    if (startMs - this.#gaveWayMs < giveWayEveryMs) return;
    for (;;) {
      const waitedMs = env.clock.monotonicMs() - startMs;
      const { answers } = await survey();
      if (!answers.some(({ repeated_scan_ms: ms = -1 }) => ms >= waitedMs && ms < giveWayMsMax))
        break;
      await env.timers.sleep(lookAgainMs, signal);
    }
    this.#gaveWayMs = env.clock.monotonicMs();
  }

  /** Each manager checks for itself, and again while it moves: revoking an operator stops their job. */
  async #mustBeOrdered(): Promise<void> {
    const { orders, settings } = this.#context;
    if (!(this.job.isAutomatic && settings.autoReshard)) await orders?.check(this.job);
  }

  #count({ entities, bytes, range }: MovedPart): void {
    this.#moved.entities += entities;
    this.#moved.bytes += bytes;
    this.#moved.tokens += sizeOf([range]);
  }

  async #report(target: number): Promise<void> {
    const { env, survey, shards, ranges } = this.#context;
    const first = shards.get(1)!;
    if (!first.isLeading) throw first.notLeader();
    if (env.clock.monotonicMs() - this.#reportedMs < reportMs) return;
    const [nodes] = await Promise.all([survey(), this.#store({}), ranges.refresh()]);
    await this.#mustBeOrdered();
    nodes.mustHaveRoom(target);
    this.#pace.observe(nodes.p99Ms);
    this.#reportedMs = env.clock.monotonicMs();
  }

  async #store(end: Partial<Job>): Promise<void> {
    const { id } = this.job;
    const { entities, bytes, done } = this.progress;
    await this.#context.keeper.change((state) =>
      withJob(state, id, { entities, bytes, done, ...(runningJob(state)?.id === id ? end : {}) }),
    );
  }
}
