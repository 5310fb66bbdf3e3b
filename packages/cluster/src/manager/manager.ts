import { isThemisError } from '@themisdb/base';
import type { RangeMove } from '@themisdb/coordinator';
import type { NodeAddress } from '../state/node-address.ts';
import type { NodeStatus } from '../nodes/topology.ts';
import { suggestionsFor, type Suggestion } from '../placement/advice.ts';
import { mayHold } from '../state/node-limits.ts';
import { movesFor, type Resharding } from '../placement/range-moves.ts';
import { runningJob, storedRange, type ClusterState } from '../state/cluster-state.ts';
import type { ManagerContext, WaitOptions } from './context.ts';
import { PeriodicTask } from './periodic-task.ts';
import { addShard, registerNode } from './growth.ts';
import { Jobs, mustBeIdle, type JobOptions } from './jobs.ts';
import { Placer } from './placer.ts';
import { ShardRates } from './shard-rates.ts';
import { StateKeeper, type Metadata } from './state-keeper.ts';
import { hasRole, Survey } from '../placement/survey.ts';

export interface ManagerOptions extends Omit<ManagerContext, 'keeper' | 'survey'> {
  readonly metadata: Metadata;
  /** The interval between two runs of the manager's tasks. */
  readonly everyMs: number;
}

const addShardMsMax = 60_000;

/**
 * The control plane of a sharded cluster. Every node has an instance, but only the one on the leader of
 * shard 1 is active: Raft elects it, and its term fences its writes to the metadata store (see
 * `StateKeeper`). Data requests never depend on the manager.
 */
export class Manager {
  readonly jobs: Jobs;
  readonly placer: Placer;
  readonly metadata: Metadata;
  readonly load: ShardRates = new ShardRates();
  /** The splits and merges that the most recent load measurement suggests. */
  suggestions: readonly Suggestion[] = [];
  readonly #context: ManagerContext;
  readonly #task: PeriodicTask;
  /** The manager's term and the id of the last job when the current load measurement started. */
  #measuredSince = '';

  constructor({ metadata, everyMs, ...parts }: ManagerOptions) {
    const first = parts.shards.get(1)!;
    const mustManage = (): ClusterState['manager'] => {
      if (!first.isLeading) throw first.notLeader();
      return { node: parts.nodes.nodeId, term: first.replica.status().term };
    };
    const keeper = new StateKeeper({ ...parts, metadata, mustManage });
    this.#context = { ...parts, keeper, survey: () => this.#survey() };
    this.metadata = metadata;
    this.jobs = new Jobs(this.#context, everyMs);
    this.placer = new Placer(this.#context, everyMs);
    this.#task = new PeriodicTask(parts, everyMs, (signal) => this.#oversee(signal));
  }

  /** This node's copy of the state. */
  get state(): ClusterState | undefined {
    return this.#context.copy.state;
  }

  /**
   * Refreshes the local copy of the state. Resolves with an error message if the metadata store is
   * unusable.
   */
  async checkMetadata(): Promise<string | undefined> {
    try {
      await this.#context.keeper.read();
      return undefined;
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return error.code === 'NOT_LEADER' ? undefined : error.message;
    }
  }

  /** Writes the newest copy that any node has to a metadata store that has lost it. */
  async restoreMetadata(): Promise<ClusterState> {
    await this.#survey();
    return this.#context.keeper.restore();
  }

  registerNode(node: NodeAddress, wait: WaitOptions): Promise<void> {
    return registerNode(this.#context, node, wait);
  }

  addShard(shard: number, wait: WaitOptions, proof?: string): Promise<void> {
    return addShard(this.#context, shard, wait, proof);
  }

  /**
   * Returns the ranges that would move. A split may target a shard that must be added first. @throws
   * MOVE_REFUSED
   */
  async plan(wanted: Resharding): Promise<readonly RangeMove[]> {
    const { ranges, nodes } = this.#context;
    const [seen] = await Promise.all([this.#survey(), ranges.refreshMap()]);
    const sparesFirst = !seen.responses.every(
      (status) =>
        hasRole(status, 'shard') && mayHold(nodes.limitsOf(status.id), 1, ranges.shardMap.ranges),
    );
    return movesFor(wanted, { map: ranges.shardMap, shards: ranges.shardCount, sparesFirst });
  }

  /** Starts a job, unless there is nothing to move. @throws MOVE_REFUSED */
  async reshard(
    wanted: Resharding,
    options: JobOptions & WaitOptions,
    proof?: string,
  ): Promise<void> {
    const { keeper, ranges } = this.#context;
    mustBeIdle(await keeper.read());
    const moves = await this.plan(wanted);
    const [first] = moves;
    if (first === undefined) return;
    if (first.to > ranges.shardCount) await this.addShard(first.to, options, proof);
    await this.jobs.begin(wanted.type, moves, options);
  }

  close(): void {
    for (const task of [this.#task, this.jobs.task, this.placer.task]) task.close();
  }

  async #survey(): Promise<Survey> {
    const seen = await Survey.take(this.#context.nodes, this.placer.members);
    await Promise.all(seen.responses.map((status) => this.#exchange(status)));
    return seen;
  }

  /** Synchronizes the state with another node, so that both end up with the newer copy. */
  async #exchange({ id, state }: NodeStatus): Promise<void> {
    const { env, nodes, copy } = this.#context;
    if (id === nodes.nodeId || state?.version === copy.state?.version) return;
    try {
      const theirs = await nodes.exchangeState(id, copy.state);
      if (theirs !== undefined) await copy.adopt(theirs);
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const fields = { node: id, reason: error.message };
      env.log.write('warn', 'could not synchronize the cluster state with a node', fields);
    }
  }

  async #oversee(signal: AbortSignal): Promise<void> {
    const { keeper, ranges, settings } = this.#context;
    const seen = await this.#survey();
    if (await this.#handOver(seen)) return;
    await ranges.recordOwners();
    const state = await keeper.change((before) => this.#tidied(before, seen));
    while (ranges.shardCount < settings.shards)
      await this.addShard(ranges.shardCount + 1, { timeoutMs: addShardMsMax, signal });
    this.#measure(state, seen);
    const [first] = this.suggestions;
    if (first === undefined || !settings.autoReshard || state.isPaused) return;
    await this.reshard(first, { isAutomatic: true, timeoutMs: addShardMsMax, signal });
  }

  /**
   * Transfers the leadership of shard 1 to a node with the `manager` role, if this node lacks that role.
   */
  async #handOver({ statuses }: Survey): Promise<boolean> {
    const { nodes, shards } = this.#context;
    if (hasRole(statuses.get(nodes.nodeId), 'manager')) return false;
    const { replica } = shards.get(1)!;
    const successor = replica.status().members.find(({ nodeId, isVoter }) => {
      const status = statuses.get(nodeId);
      return isVoter && status?.readiness === 'ok' && hasRole(status, 'manager');
    });
    if (successor !== undefined) await replica.transferLeadership(successor.nodeId);
    return successor !== undefined;
  }

  /**
   * Updates the state from a survey: drops removed nodes, and records the shard count and the shard map.
   */
  #tidied(state: ClusterState, { statuses }: Survey): ClusterState {
    const { shardMap, shardCount } = this.#context.ranges;
    const isFounded = [...statuses.values()].every((each) => each?.shard_count === state.shards);
    const isGone = (id: number): boolean =>
      state.leaving.includes(id) &&
      !state.lost.includes(id) &&
      !this.placer.members.includes(id) &&
      this.#context.nodes.peerOf(id)?.state !== 'up';
    return {
      ...state,
      nodes: state.nodes.filter(({ id }) => !isGone(id)),
      shards: Math.max(state.shards, shardCount),
      initialVoters: isFounded || shardCount > state.shards ? undefined : state.initialVoters,
      map: shardMap.ranges.map((range) => ({ ...storedRange(range), shard: range.shard })),
    };
  }

  #measure(state: ClusterState, { responses }: Survey): void {
    const { env, ranges, settings } = this.#context;
    const since = `${state.manager.term} ${state.jobs.at(-1)?.id}`;
    if (since !== this.#measuredSince || runningJob(state) !== undefined) this.load.clear();
    this.#measuredSince = since;
    this.load.note(env.clock.monotonicMs(), responses);
    const load = {
      map: ranges.shardMap,
      rates: this.load.rates,
      nodes: responses.filter((status) => hasRole(status, 'shard')).length,
      hotRate: settings.hotRequestsPerSecond,
    };
    this.suggestions = this.load.isSettled ? suggestionsFor(load) : [];
  }
}
