import { hasCode } from '@themisdb/base';
import type { RangeMove } from '@themisdb/storage';
import { mustAllHold } from '../placement/node-limits.ts';
import { moveRefused } from '../placement/range-moves.ts';
import { runningJob, storedMove, withJob, type ClusterState, type Job } from './cluster-state.ts';
import type { ManagerContext } from './context.ts';
import { Duty } from './duty.ts';
import { JobRun, type JobProgress } from './job-run.ts';

export interface JobOptions {
  /** Default 100 MB/s. */
  readonly bytesPerSecond?: number | undefined;
  readonly isAutomatic?: boolean | undefined;
  readonly order?: Job['order'];
}

type NewJob = Pick<Job, 'type' | 'moves' | 'bytesPerSecond' | 'isAutomatic' | 'order'>;

const bytesPerSecondDefault = 100_000_000;
const jobsKeptMax = 20;

/** The one engine behind rebalance, split, merge and undo. One job runs at a time. */
export class Jobs {
  readonly duty: Duty;
  readonly #context: ManagerContext;
  #run: JobRun | undefined;
  #usualMs = 0;

  constructor(context: ManagerContext, everyMs: number) {
    this.#context = context;
    this.duty = new Duty(context, everyMs, (signal) => this.#work(signal));
  }

  /** Undefined unless this job is moving something at the moment. */
  progressOf({ id, state }: Job): JobProgress | undefined {
    return state === 'running' && this.#run?.job.id === id ? this.#run.progress : undefined;
  }

  /** MOVE_REFUSED while another job runs, and if a shard that is to take ranges is on a node that is dead or full. */
  async begin(
    type: Job['type'],
    moves: readonly RangeMove[],
    { bytesPerSecond = bytesPerSecondDefault, isAutomatic = false, order }: JobOptions = {},
  ): Promise<void> {
    const nodes = await this.#context.survey();
    for (const { to, range } of moves) {
      const { voters, learners } = nodes.placedShard(to);
      mustAllHold(this.#context.nodes.limitsOf, [...voters, ...learners], to, [range]);
      nodes.mustBeWhole(to);
      nodes.mustHaveRoom(to);
    }
    const job = { type, moves: moves.map(storedMove), bytesPerSecond, isAutomatic, order };
    await this.#start((state) => this.#withNew(mustBeIdle(state), job));
    this.#usualMs = nodes.p99Ms;
  }

  /** Lets neither ranges nor replicas move, or lets them go on. */
  pause(isPaused: boolean): Promise<void> {
    return this.#change((state) => ({ ...state, isPaused }));
  }

  /** Changes the rate limit of the running job. MOVE_REFUSED if there is none. */
  throttle(bytesPerSecond: number): Promise<void> {
    return this.#change((state) => {
      const job = runningJob(state);
      if (job === undefined) throw moveRefused('no job is running whose rate could be changed');
      return withJob(state, job.id, { bytesPerSecond });
    });
  }

  /** What has moved stays where it is. */
  cancel(): Promise<void> {
    return this.#change((state) => ({ ...this.#cancelled(state), isPaused: false }));
  }

  /** Moves back what the last job has moved, also while it runs. MOVE_REFUSED if there never was one. */
  undo(order?: Job['order']): Promise<void> {
    return this.#start((state) => {
      const last = state.jobs.at(-1);
      if (last === undefined) throw moveRefused('no range has moved yet, so there is none to undo');
      const moves = last.moves.map((move) => ({ ...move, from: move.to, to: move.from })).reverse();
      const { bytesPerSecond } = last;
      const job = { type: 'undo', moves, bytesPerSecond, isAutomatic: false, order } as const;
      return this.#withNew(this.#cancelled(state), job);
    });
  }

  async #start(addJob: (state: ClusterState) => ClusterState): Promise<void> {
    const { orders, keeper } = this.#context;
    const proof = await orders?.bind(runningJob(addJob(await keeper.read()))!);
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
    this.duty.restart();
  }

  #withNew(state: ClusterState, given: NewJob): ClusterState {
    const id = (state.jobs.at(-1)?.id ?? 0) + 1;
    const createdMs = this.#context.env.clock.nowMs();
    const job: Job = { ...given, id, state: 'running', createdMs, entities: 0, bytes: 0, done: 0 };
    return { ...state, isPaused: false, jobs: [...state.jobs, job].slice(-jobsKeptMax) };
  }

  #cancelled(state: ClusterState): ClusterState {
    const job = runningJob(state);
    const endedMs = this.#context.env.clock.nowMs();
    return job === undefined ? state : withJob(state, job.id, { state: 'cancelled', endedMs });
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { keeper, copy, ranges } = this.#context;
    if (copy.state === undefined || runningJob(copy.state) === undefined) return;
    const state = await keeper.read();
    const job = runningJob(state);
    if (job === undefined || state.isPaused) return;
    await ranges.refresh();
    this.#run = new JobRun(this.#context, job, this.#usualMs);
    try {
      await this.#run.carryOut(signal, () => (this.duty.problem = undefined));
    } catch (error) {
      // A shard has changed its leader during a step, which is no reason to call the job stuck.
      if (!hasCode(error, 'NOT_LEADER', 'UNKNOWN_OUTCOME')) throw error;
    } finally {
      this.#run = undefined;
    }
  }
}

/** MOVE_REFUSED while a job runs. */
export function mustBeIdle(state: ClusterState): ClusterState {
  const job = runningJob(state);
  if (job === undefined) return state;
  throw moveRefused(
    `job ${job.id} is still moving ranges: wait for it with themisdb rebalance-status --wait, or end it with themisdb rebalance cancel`,
  );
}
