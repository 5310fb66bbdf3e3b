import { isThemisError } from '@themisdb/base';
import type { RangeMove } from '@themisdb/storage';
import type { NodeAddress } from '../nodes/cluster-nodes.ts';
import type { NodeStatus } from '../nodes/topology.ts';
import { suggestionsFor, type Suggestion } from '../placement/advice.ts';
import { mayHold } from '../placement/node-limits.ts';
import { movesFor, type Resharding } from '../placement/range-moves.ts';
import { runningJob, storedRange, type ClusterState } from './cluster-state.ts';
import type { ManagerContext, WaitOptions } from './context.ts';
import { Duty } from './duty.ts';
import { addShard, registerNode } from './growth.ts';
import { Jobs, mustBeIdle, type JobOptions } from './jobs.ts';
import { Placer } from './placer.ts';
import { ShardRates } from './shard-rates.ts';
import { StateKeeper, type Metadata } from './state-keeper.ts';
import { hasRole, Survey } from './survey.ts';

export interface ManagerOptions extends Omit<ManagerContext, 'keeper' | 'survey'> {
  readonly metadata: Metadata;
  /** The time between two looks at the cluster. */
  readonly everyMs: number;
}

const addShardMsMax = 60_000;

/**
 * The control plane of a cluster with shards. Every node has one, and that of the leader of shard 1 acts: Raft elects
 * it, and its term fences it in the metadata store. No request for data depends on it.
 */
export class Manager {
  readonly jobs: Jobs;
  readonly placer: Placer;
  readonly metadata: Metadata;
  readonly load: ShardRates = new ShardRates();
  /** What the load suggested at the last look. */
  suggestions: readonly Suggestion[] = [];
  readonly #context: ManagerContext;
  readonly #duty: Duty;
  /** The manager's term and its last job, when the load began to be measured. */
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
    this.#duty = new Duty(parts, everyMs, (signal) => this.#oversee(signal));
  }

  /** This node's copy of the state. */
  get state(): ClusterState | undefined {
    return this.#context.copy.state;
  }

  /** Brings the copy up to date. Resolves with the reason if the metadata store cannot be used. */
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

  /** The ranges that would move. A split may name a shard that has to be added for it. MOVE_REFUSED. */
  async plan(wanted: Resharding): Promise<readonly RangeMove[]> {
    const { ranges, nodes } = this.#context;
    const [seen] = await Promise.all([this.#survey(), ranges.refresh()]);
    const sparesFirst = !seen.answers.every(
      (status) =>
        hasRole(status, 'shard') && mayHold(nodes.limitsOf(status.id), 1, ranges.shardMap.ranges),
    );
    return movesFor(wanted, { map: ranges.shardMap, shards: ranges.shardCount, sparesFirst });
  }

  /** Begins a job, unless there is nothing to move. MOVE_REFUSED. */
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
    for (const duty of [this.#duty, this.jobs.duty, this.placer.duty]) duty.close();
  }

  async #survey(): Promise<Survey> {
    const seen = await Survey.take(this.#context.nodes, this.placer.members);
    await Promise.all(seen.answers.map((status) => this.#exchange(status)));
    return seen;
  }

  /** Afterwards this node and the other one both have the newer of their copies. */
  async #exchange({ id, state }: NodeStatus): Promise<void> {
    const { env, nodes, copy } = this.#context;
    if (id === nodes.nodeId || state?.version === copy.state?.version) return;
    try {
      const theirs = await nodes.exchangeState(id, copy.state);
      if (theirs !== undefined) await copy.adopt(theirs);
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const fields = { node: id, reason: error.message };
      env.log.write('warn', 'a node did not take the state of the cluster', fields);
    }
  }

  async #oversee(signal: AbortSignal): Promise<void> {
    const { keeper, ranges, settings } = this.#context;
    const seen = await this.#survey();
    if (await this.#handOver(seen)) return;
    await ranges.rememberOwners();
    const state = await keeper.change((before) => this.#tidied(before, seen));
    while (ranges.shardCount < settings.shards)
      await this.addShard(ranges.shardCount + 1, { timeoutMs: addShardMsMax, signal });
    this.#measure(state, seen);
    const [first] = this.suggestions;
    if (first === undefined || !settings.autoReshard || state.isPaused) return;
    await this.reshard(first, { isAutomatic: true, timeoutMs: addShardMsMax, signal });
  }

  /** A node without the role manages only as long as none with it can. */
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

  /** Notes what has happened since the last look. */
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
      founders: isFounded || shardCount > state.shards ? undefined : state.founders,
      map: shardMap.ranges.map((range) => ({ ...storedRange(range), shard: range.shard })),
    };
  }

  #measure(state: ClusterState, { answers }: Survey): void {
    const { env, ranges, settings } = this.#context;
    const since = `${state.manager.term} ${state.jobs.at(-1)?.id}`;
    if (since !== this.#measuredSince || runningJob(state) !== undefined) this.load.clear();
    this.#measuredSince = since;
    this.load.note(env.clock.monotonicMs(), answers);
    const load = {
      map: ranges.shardMap,
      rates: this.load.rates,
      nodes: answers.filter((status) => hasRole(status, 'shard')).length,
      hotRate: settings.hotRequestsPerSecond,
    };
    this.suggestions = this.load.isSettled ? suggestionsFor(load) : [];
  }
}
