import { canLead } from '../nodes/topology.ts';
import { isThemisError } from '@themisdb/base';
import { homeOfNamespace, type Home, catalogShardId, sizeOf } from '@themisdb/sharding';
import type { RangeMove } from '@themisdb/coordinator';
import { themisError } from '@themisdb/protocol';
import { type CollectionInfo } from '@themisdb/catalog';
import { type TableMoveOptions } from '@themisdb/storage';
import type { NodeAddress } from '../state/node-address.ts';
import type { LogFollower } from '../directory/log-follower.ts';
import {
  busyLeaderOf,
  splitForSize,
  suggestionsFor,
  type BusyLeader,
  type Suggestion,
} from '../placement/advice.ts';
import { mayHold } from '../state/node-limits.ts';
import { movesFor, type Resharding } from '../placement/range-moves.ts';
import { defaultRuleOf, runningJob, storedMap, type ClusterState } from '../state/cluster-state.ts';
import type { ManagerContext, WaitOptions } from './context.ts';
import { DirectoryWriter } from './directory-writer.ts';
import { PeriodicTask } from './periodic-task.ts';
import { pendingInitialVoter, addShard, addShardMsMax, registerNode } from './growth.ts';
import { Jobs, mustBeIdle, type JobOptions } from './jobs.ts';
import { Placer } from './placer.ts';
import { ShardRates } from './shard-rates.ts';
import { StateKeeper, type Metadata } from './state-keeper.ts';
import { hasRole, Survey } from '../placement/survey.ts';
import { Policies } from './policies.ts';
import { isSameRule } from '../state/placement-rule.ts';
import { moveRefused } from '../state/errors.ts';
import {
  forbiddenCopiesAfter,
  purgeWarning,
  suggestionForForbiddenCopies,
  type Observation,
} from '../placement/forbidden-copies.ts';
import { suggestionForWholeTables } from '../placement/whole-tables.ts';

export interface ManagerOptions extends Omit<ManagerContext, 'keeper' | 'survey'> {
  readonly metadata: Metadata;
  readonly follower: Pick<LogFollower, 'directory' | 'refresh'>;
  /** The interval between two runs of the manager's tasks. */
  readonly everyMs: number;
}

/** Nothing is split or merged automatically for this long after an operator has undone a job or merged shards. */
const shrinkingMs = 3_600_000;

/**
 * The control plane of a sharded cluster. Every node has an instance, but only the one on the leader of
 * shard 1 is active: Raft elects it, and its term fences its writes to the metadata store (see
 * `StateKeeper`). Data requests never depend on the manager.
 */
export class Manager {
  readonly jobs: Jobs;
  readonly placer: Placer;
  readonly policies: Policies;
  readonly metadata: Metadata;
  readonly load: ShardRates = new ShardRates(
    ({ shard_requests = [] }) => new Map(shard_requests.map((count, n) => [n + 1, count])),
  );
  /** The splits and merges that the most recent load measurement suggests. */
  suggestions: readonly Suggestion[] = [];
  /** Set while the nodes purge forbidden copies of the whole tables. */
  warning: string | undefined;
  busyLeader: BusyLeader | undefined;
  /** The result of the last `probeMetadata`. */
  metadataProblem: string | undefined;
  #isProbing = false;
  readonly #writes = new ShardRates(
    ({ shard_commits = {} }) =>
      new Map(Object.entries(shard_commits).map(([shard, count]) => [Number(shard), count])),
  );
  readonly #context: ManagerContext;
  readonly #task: PeriodicTask;
  readonly #follower: ManagerOptions['follower'];
  readonly #directory: DirectoryWriter;
  #lastSurvey: Survey | undefined;
  /** The change that the sizes of the shards, or the place and size of the whole tables, suggest. */
  #forSize: Suggestion | undefined;
  /**
   * The inputs from which the cluster state was last cleaned up. The cleanup is skipped until one of them
   * changes, so an idle manager does not access the metadata store.
   */
  #tidiedFrom: readonly unknown[] = [];
  /** The manager's term and the id of the last job when the current load measurement started. */
  #measuredSince = '';

  constructor({ metadata, everyMs, follower, ...parts }: ManagerOptions) {
    const first = parts.shards.get(catalogShardId)!;
    const mustManage = (): ClusterState['manager'] => {
      if (!first.isLeading) throw first.notLeader();
      return { node: parts.nodes.nodeId, term: first.replica.status().term };
    };
    const uuid = (): string => {
      const { clusterUuid } = parts.nodes;
      if (clusterUuid === undefined) throw first.notLeader();
      return clusterUuid;
    };
    const keeper = new StateKeeper({ ...parts, metadata, uuid, mustManage });
    this.#context = { ...parts, keeper, survey: () => this.#survey() };
    this.metadata = metadata;
    this.#follower = follower;
    this.#directory = new DirectoryWriter(metadata.embedded);
    this.jobs = new Jobs(this.#context, everyMs);
    parts.ranges.tables.mover = (...given) => this.#moveTables(...given);
    this.placer = new Placer(this.#context, everyMs);
    this.policies = new Policies(this.#context, this.jobs, everyMs);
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

  /** Checks an external metadata store for a monitor. An idle manager does not use the store, and so would not notice its failure. */
  async probeMetadata(): Promise<void> {
    if (this.#isProbing || this.metadata.store === this.metadata.embedded) return;
    this.#isProbing = true;
    this.metadataProblem = await this.checkMetadata().finally(() => (this.#isProbing = false));
  }

  /** Restores the cluster state in a metadata store that has lost it, from the copy kept in shard 1. */
  restoreMetadata(): Promise<ClusterState> {
    return this.#context.keeper.restore();
  }

  /**
   * Activates a cluster version, which the nodes in `prepared` have promised to support.
   * @throws UPGRADE_REFUSED if the cluster has any other node.
   */
  async setClusterVersion(clusterVersion: number, prepared: readonly number[]): Promise<void> {
    await this.#context.keeper.change((state) => {
      const all = [...this.placer.members, ...(state.joining ?? [])];
      const other = all.find((id) => !prepared.includes(id));
      if (other === undefined) return { ...state, clusterVersion };
      const message = `node ${other} is joining the cluster: try again when it is a member`;
      throw themisError('UPGRADE_REFUSED', { message });
    });
  }

  registerNode(node: NodeAddress, wait: WaitOptions): Promise<void> {
    return registerNode(this.#context, node, wait);
  }

  addShard(shard: number, wait: WaitOptions, signedRequest?: string): Promise<void> {
    return addShard(this.#context, shard, wait, signedRequest);
  }

  /** Adds a shard, and starts the job that gives it its share of the data. Idempotent. @throws MOVE_REFUSED */
  async addAndFillShard(
    shard: number,
    options: JobOptions & WaitOptions,
    signedRequest?: string,
  ): Promise<void> {
    const { keeper, ranges } = this.#context;
    const state = await keeper.read();
    await ranges.refreshMap();
    const isServed =
      ranges.shardMap.shards.includes(shard) ||
      runningJob(state)?.moves.some(({ to }) => to === shard) === true;
    if (!isServed) mustBeIdle(state);
    await this.addShard(shard, options, signedRequest);
    if (!isServed) await this.reshard({ type: 'rebalance' }, options);
  }

  /**
   * Returns the ranges that would move. A split may target a shard that must be added first.
   * @throws MOVE_REFUSED
   */
  async plan(wanted: Resharding): Promise<readonly RangeMove[]> {
    const { ranges } = this.#context;
    const [seen] = await Promise.all([this.#survey(), ranges.refreshMap()]);
    return movesFor(wanted, {
      map: ranges.shardMap,
      shards: ranges.shardCount,
      sparesFirst: this.#sparesFirst(seen),
      shardRules: this.state?.shardRules,
    });
  }

  /** Whether some node may not store data of users. */
  #sparesFirst({ responses }: Survey): boolean {
    const { ranges, nodes } = this.#context;
    return !responses.every(
      (status) =>
        hasRole(status, 'shard') && mayHold(nodes.limitsOf(status.id), 1, ranges.shardMap.ranges),
    );
  }

  /** Implements `TableMover` with a job. Unless an operator or the manager has asked for that job, it waits for its end. */
  async #moveTables(
    tables: readonly CollectionInfo[],
    home: Home,
    { signal, job }: TableMoveOptions,
  ): Promise<void> {
    if (job !== undefined) return void (await this.jobs.beginTables(tables, home, job));
    const { jobAuthorizer, settings } = this.#context;
    const isSecured = jobAuthorizer !== undefined;
    if (isSecured && settings.autoReshard !== 'all') {
      const { namespace, name } = tables[0]!;
      const table = home === homeOfNamespace(namespace) ? '' : ` --table ${name}`;
      throw moveRefused(
        `in a cluster with certificates, an operator must sign every move of data: run themisdb rebalance ${home === undefined ? 'divide' : 'gather'} --namespace ${namespace}${table}`,
      );
    }
    await this.jobs.untilDone(
      await this.jobs.beginTables(tables, home, { isAutomatic: isSecured }),
      signal,
    );
  }

  /** Starts a job, unless there is nothing to move. @throws MOVE_REFUSED */
  async reshard(
    wanted: Resharding,
    options: JobOptions & WaitOptions,
    signedRequest?: string,
  ): Promise<void> {
    const { keeper, ranges } = this.#context;
    mustBeIdle(await keeper.read());
    const moves = await this.plan(wanted);
    const [first] = moves;
    if (first === undefined) return;
    if (wanted.type === 'split') {
      const share =
        Number(sizeOf([first.range])) / Number(sizeOf(ranges.shardMap.rangesOf(first.from)));
      (await this.#survey()).mustHaveRoomToSplit(first.from, share);
    }
    this.placer.upcoming = wanted.type === 'split' ? first : undefined;
    try {
      if (first.to > ranges.shardCount)
        await addShard(this.#context, first.to, options, signedRequest, {
          near: this.placer.upcoming?.from,
          dedication: this.state?.shardRules?.[first.from],
        });
      await this.jobs.begin(wanted.type, moves, options);
    } finally {
      this.placer.upcoming = undefined;
    }
  }

  close(): void {
    for (const task of [this.#task, this.jobs.task, this.placer.task, this.policies.task])
      task.close();
  }

  async #survey(): Promise<Survey> {
    const { nodes, copy, shards } = this.#context;
    await this.#follower.refresh();
    const seen = await Survey.take(nodes, this.placer.surveyed, {
      previous: this.#lastSurvey,
      stateVersion: copy.state?.version,
      directory: this.#follower.directory,
    });
    this.#lastSurvey = seen;
    await this.#directory.update(seen, shards.keys()).catch((error: unknown) => {
      // The survey is still useful if the directory update fails, and the next survey retries the update.
      if (!isThemisError(error)) throw error;
    });
    return seen;
  }

  async #oversee(signal: AbortSignal): Promise<void> {
    const { ranges } = this.#context;
    const seen = await this.#survey();
    if (await this.#handOver(seen)) return;
    await ranges.moves.recordOwners();
    const state = await this.#noteForbiddenCopies(await this.#tidy(seen), seen);
    this.warning = purgeWarning(state, seen);
    this.#measure(state, seen);
    const [first] = this.suggestions;
    if (first === undefined || state.isPaused || !this.#isAutomatic(first, seen)) return;
    if (!('namespace' in first))
      return await this.reshard(first, { isAutomatic: true, timeoutMs: addShardMsMax, signal });
    const how = { job: { isAutomatic: true } };
    const table =
      first.table === undefined ? undefined : ranges.catalog().find(first.namespace, first.table);
    if (first.type === 'gather') await ranges.tables.moveOut(first.namespace, how);
    else if (table !== undefined) await ranges.tables.setWhole(table, false, how);
  }

  /**
   * Transfers the leadership of shard 1 to a node with the `manager` role, if this node lacks that role.
   */
  async #handOver({ statuses }: Survey): Promise<boolean> {
    const { nodes, shards } = this.#context;
    if (hasRole(statuses.get(nodes.nodeId), 'manager')) return false;
    const { replica } = shards.get(catalogShardId)!;
    const successor = replica.status().members.find(({ nodeId, isVoter }) => {
      const status = statuses.get(nodeId);
      return isVoter && canLead(status) && hasRole(status, 'manager');
    });
    if (successor !== undefined) await replica.transferLeadership(successor.nodeId);
    return successor !== undefined;
  }

  #observation(state: ClusterState, seen: Survey): Observation {
    const { ranges } = this.#context;
    return { state, seen, map: ranges.shardMap, catalog: ranges.catalog() };
  }

  async #noteForbiddenCopies(state: ClusterState, seen: Survey): Promise<ClusterState> {
    const forbiddenCopies = forbiddenCopiesAfter(this.#observation(state, seen));
    if (forbiddenCopies === state.forbiddenCopies) return state;
    return await this.#context.keeper.change((now) =>
      now.version === state.version ? { ...now, forbiddenCopies } : now,
    );
  }

  async #tidy(seen: Survey): Promise<ClusterState> {
    const { keeper, copy, nodes, ranges } = this.#context;
    const from = [seen.fingerprint, nodes.peersUp, ranges.shardMap];
    if (from.every((part, n) => part === this.#tidiedFrom[n])) return copy.state!;
    const state = await keeper.change((before) => this.#tidied(before, seen));
    this.#tidiedFrom = from;
    return state;
  }

  /**
   * Updates the cluster state from the status that the nodes report: drops removed nodes, and records the
   * shard count and the shard map.
   */
  #tidied(state: ClusterState, seen: Survey): ClusterState {
    const { shardMap, shardCount } = this.#context.ranges;
    const isFounded = pendingInitialVoter(state, seen) === undefined;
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
      map: storedMap(shardMap.ranges),
    };
  }

  #measure(state: ClusterState, seen: Survey): void {
    const { responses, shardBytes: bytes, wholeTables } = seen;
    const { env, ranges, settings } = this.#context;
    const { shardRules = {} } = state;
    const since = `${state.manager.term} ${state.jobs.at(-1)?.id}`;
    for (const rates of [this.load, this.#writes]) {
      if (since !== this.#measuredSince || runningJob(state) !== undefined) rates.clear();
      rates.note(env.clock.monotonicMs(), responses);
    }
    this.#measuredSince = since;
    const load = {
      map: ranges.shardMap,
      rates: this.load.rates,
      nodes: responses.filter((status) => hasRole(status, 'shard')).length,
      hotRate: settings.hotRequestsPerSecond,
    };
    const { isSettled, rates } = this.#writes;
    this.busyLeader = isSettled ? busyLeaderOf({ ...load, rates }) : undefined;
    const divisible = new Map(
      [...bytes].map(([id, size]) => [id, size - (wholeTables.get(id)?.bytes ?? 0)]),
    );
    const isFirstAllowed =
      defaultRuleOf(state) === undefined &&
      !this.#sparesFirst(seen) &&
      responses.length === seen.statuses.size;
    this.#forSize = runningJob(state)
      ? undefined
      : (suggestionForForbiddenCopies(this.#observation(state, seen)) ??
        suggestionForWholeTables(ranges.shardMap, wholeTables, isFirstAllowed, state.policies) ??
        splitForSize({ ...load, ...settings, bytes: divisible, shardRules }));
    const forLoad = this.load.isSettled ? suggestionsFor(load) : [];
    // A merge could undo a split that was made for size.
    const isLarge = (id = 0): boolean => (bytes.get(id) ?? 0) > settings.shardBytesMax / 4;
    this.suggestions = [
      ...(this.#forSize === undefined ? [] : [this.#forSize]),
      ...forLoad.filter(
        ({ type, from, to }) =>
          type === 'split' ||
          (!isLarge(from) && !isLarge(to) && isSameRule(shardRules[from], shardRules[to!])),
      ),
    ];
  }

  /**
   * Whether the manager follows a suggestion without an operator. In a secured cluster that needs `autoReshard: all`,
   * because all nodes then have to accept new shards and range moves that nobody has signed.
   */
  #isAutomatic(suggestion: Suggestion, { responses }: Survey): boolean {
    const { env, settings, jobAuthorizer } = this.#context;
    // An operator who has undone a split or merged shards may be about to remove nodes.
    const { type, isAutomatic, endedMs = 0 } = this.state?.jobs.at(-1) ?? {};
    const isShrinking = (type === 'undo' || type === 'merge') && isAutomatic === false;
    if (isShrinking && env.clock.nowMs() - endedMs < shrinkingMs) return false;
    if (settings.autoReshard === 'all') return true;
    if (
      settings.autoReshard === 'off' ||
      jobAuthorizer !== undefined ||
      suggestion.type === 'merge'
    )
      return false;
    // While every node holds every shard, splitting a hot one adds no capacity.
    const nodes = responses.filter((status) => hasRole(status, 'shard')).length;
    return suggestion === this.#forSize || nodes > settings.replicas;
  }
}
