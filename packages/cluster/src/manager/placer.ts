import { hasCode, Serial } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { MemberChange } from '@themisdb/replication';
import { catalogShardId, shardName } from '@themisdb/sharding';
import { changeAtLeader } from '../members/change-members.ts';
import { nodeChangeOf } from '../state/node-change.ts';
import { canSpare, movesFrom, type Move, type Placement } from '../placement/next-move.ts';
import { movesToStart } from '../placement/concurrent-moves.ts';
import { mayHold } from '../state/node-limits.ts';
import { ruleOfShard, runningJob, type ClusterState } from '../state/cluster-state.ts';
import { pollIntervalMs, type ManagerContext, type WaitOptions } from './context.ts';
import { PeriodicTask } from './periodic-task.ts';
import { ReplicaProgress, type CopyProgress } from './replica-progress.ts';
import { memberRefused } from '../state/errors.ts';
import { awaitElections, greet, mustBeAbleToJoin } from './growth.ts';
import { membersOf } from '../state/shard-directory.ts';
import { Survey } from '../placement/survey.ts';

/** The status of replica placement, as shown to operators. */
export interface PlacerStatus {
  /** The moves in progress, followed by the planned moves. */
  readonly moves: readonly Move[];
  readonly progress?: CopyProgress | undefined;
  /** Members that are being drained. */
  readonly leaving: readonly number[];
  /** Nodes that are being added. */
  readonly joining: readonly number[];
  /** Members that do not respond. */
  readonly unreachable: readonly number[];
  readonly problem: string | undefined;
  /** A problem that requires action by an operator. */
  readonly warning?: string | undefined;
}

interface BegunMove {
  readonly move: Move;
  /** The members that were leaving when the move was planned. */
  readonly leaving: string;
  /** Resolves when the move's current time slice ends; see `sliceMs`. */
  readonly slice: Promise<void>;
  outcome?: 'done' | 'unfinished' | { readonly error: unknown };
}

/**
 * The manager waits for a long move in time slices of this length. After each slice, it checks that the
 * move can still succeed.
 */
const sliceMs = 5000;
const movesShownMax = 1000;
const refusalsMax = 20;

/**
 * Reconciles replica placement, several moves at a time: each shard should have the configured number of
 * replicas, in separate failure domains and spread evenly over the nodes that are not leaving. Each move
 * is a Raft membership change, which the shard's leader validates and executes.
 *
 * Adding, removing or replacing a node is a durable job. Its commit point is one write that lists the nodes
 * under `joining` and `leaving` in the cluster state. All moves are derived from these lists and a survey, so
 * the job outlives its request, and any later manager completes it.
 */
export class Placer {
  readonly task: PeriodicTask;
  /** The split whose job is about to start. */
  upcoming: { readonly from: number; readonly to: number } | undefined;
  readonly #context: ManagerContext;
  readonly #steps = new Serial();
  readonly #progress: ReplicaProgress;
  /** For each member that this manager cannot reach, the time at which it became unreachable. */
  readonly #silentMs = new Map<number, number>();
  #term = 0;
  /** The moves that have begun, by shard. */
  readonly #begun = new Map<number, BegunMove>();
  /**
   * Identifies the placement and cluster state for which planning last found nothing to move. Planning is
   * skipped until they change.
   */
  #idleAt: string | undefined;

  constructor(context: ManagerContext, everyMs: number) {
    this.#context = context;
    this.#progress = new ReplicaProgress(context.env.clock);
    this.task = new PeriodicTask(context, everyMs, (signal) => this.#work(signal));
  }

  /** The members of the cluster, which are the nodes that have a replica of shard 1. */
  get members(): readonly number[] {
    const { members } = this.#context.shards.get(catalogShardId)!.replica.status();
    return members.map(({ nodeId }) => nodeId);
  }

  /** The members, and the nodes that are about to join. */
  get surveyed(): readonly number[] {
    return [...new Set([...this.members, ...this.#joining])];
  }

  /** Whether the last step failed, or a node that is to receive a replica is down. */
  get isStuck(): boolean {
    const { nodes } = this.#context;
    const targets = [...this.#begun.values()].flatMap(
      ({ move }) => nodeChangeOf(move.change).comes ?? [],
    );
    const isDown = (id: number): boolean => id !== nodes.nodeId && nodes.peerOf(id)?.state !== 'up';
    return this.task.problem !== undefined || [...this.#joining, ...targets].some(isDown);
  }

  get #joining(): readonly number[] {
    return this.#context.copy.state?.joining ?? [];
  }

  /**
   * Adds, removes or replaces a node, and resolves when all replicas have been relocated. Relocation
   * continues in the background after a timeout or cancellation.
   * @throws MEMBER_CHANGE_REFUSED, REQUEST_TIMEOUT
   */
  async changeNodes(
    change: MemberChange,
    wait: WaitOptions,
    signedRequest?: string,
  ): Promise<void> {
    const { env, keeper, ranges } = this.#context;
    const { comes, goes } = nodeChangeOf(change);
    const endMs = env.clock.monotonicMs() + wait.timeoutMs;
    const { leaving } = await keeper.read();
    if (comes === goes) throw memberRefused(`node ${goes} cannot replace itself`);
    if (goes !== undefined && !this.surveyed.includes(goes) && !leaving.includes(goes))
      throw memberRefused(
        `node ${goes} is not a member; the members are ${this.members.join(', ')}`,
      );
    if (comes !== undefined) await this.#mayJoin(comes, wait, signedRequest);
    if (goes !== undefined && this.members.includes(goes)) await this.#mayLeave(goes, comes, wait);
    if (goes === this.#context.nodes.nodeId && !leaving.includes(goes)) await this.#handOver();
    await keeper.change((before) => {
      const state = { ...before, shards: Math.max(before.shards, ranges.shardCount) };
      const grown = comes === undefined ? state : withJoining(state, comes, signedRequest);
      return goes === undefined ? grown : withLeaving(grown, goes, signedRequest, this.members);
    });
    try {
      await this.#settle(
        () => !this.#joining.includes(comes ?? 0) && !this.members.includes(goes ?? 0),
        endMs,
        wait.signal,
      );
    } catch (error) {
      if (goes !== undefined && hasCode(error, 'MEMBER_CHANGE_REFUSED'))
        await keeper.change((state) => staying(state, goes));
      throw error;
    }
  }

  async status(): Promise<PlacerStatus> {
    const inFlight = [...this.#begun.values()].flatMap(({ move, outcome }) =>
      outcome === undefined || outcome === 'unfinished' ? [move] : [],
    );
    const seen = await this.#context.survey();
    const leaving = this.members.filter((id) => this.#context.copy.state?.leaving.includes(id));
    const unreachable = [...seen.statuses.keys()].filter((id) => !seen.statuses.get(id));
    const lists = { leaving, joining: this.#joining, unreachable };
    try {
      const placement = this.#placementOf(seen);
      const next = movesFrom(placement, movesShownMax);
      const moves = [
        ...inFlight,
        ...next.filter(({ shard }) => inFlight.every((move) => move.shard !== shard)),
      ];
      return {
        ...lists,
        moves,
        progress: this.#progress.of(seen, moves),
        problem:
          moves.length === 0
            ? obstacleTo(placement, lists)
            : (this.task.problem ?? this.#progress.problemOf(seen, inFlight)),
        warning:
          seen.responses.find(({ refusal }) => refusal)?.refusal ??
          (moves.length === 0 ? certificateLimitWarning(placement) : undefined),
      };
    } catch (error) {
      if (!hasCode(error, 'NO_LEADER')) throw error;
      return { ...lists, moves: [], problem: error.message };
    }
  }

  /**
   * Hands the manager role to another node before this node is removed, so that the new manager carries out
   * the removal. If the role were handed over only in the last step, this node might be removed before it
   * could forward the request, and would wrongly report a failure.
   * @throws NOT_LEADER once another node has taken over. Returns normally if no voter takes over.
   */
  async #handOver(): Promise<void> {
    const first = this.#context.shards.get(catalogShardId)!;
    try {
      await first.replica.transferLeadership();
    } catch (error) {
      if (hasCode(error, 'MEMBER_CHANGE_REFUSED')) return;
      throw error;
    }
    throw first.notLeader();
  }

  async #mayJoin(id: number, wait: WaitOptions, signedRequest: string | undefined): Promise<void> {
    const { guard, ranges } = this.#context;
    if (signedRequest === undefined) await guard?.checkAdmitted(1, id);
    if (this.members.includes(id)) return;
    await mustBeAbleToJoin(this.#context, id, wait);
    await ranges.moves.recordOwners();
  }

  async #mayLeave(id: number, successor: number | undefined, wait: WaitOptions): Promise<void> {
    const { nodes, copy } = this.#context;
    const seen = await awaitElections(this.#context, id, wait);
    const leaving = [...copy.state!.leaving.filter((each) => each !== successor), id];
    const now = this.#placementOf(seen, leaving);
    const added = successor === undefined || this.surveyed.includes(successor) ? [] : [successor];
    const placement = {
      ...now,
      nodes: [...now.nodes, ...(await Survey.take(nodes, added)).placedNodes([])],
    };
    if (placement.nodes.every(({ isLeaving, holdsShards }) => isLeaving || holdsShards === false))
      throw memberRefused(`node ${id} has the last replica of the data: add another node first`);
    if (!canSpare(placement, id))
      throw memberRefused(obstacleTo(placement, { leaving: [id], joining: [], unreachable: [] })!);
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { copy, nodes, keeper, guard } = this.#context;
    if (copy.state === undefined || !nodes.hasOthers) return;
    await this.#evictUnreachable(copy.state);
    while (!copy.state.isPaused && (await this.#step(signal))) signal.throwIfAborted();
    for (const id of copy.state.isPaused ? [] : copy.state.lost) {
      if (!(await this.#responds(id))) continue;
      // A node that rejoins automatically has no new signed request, so its original admission must
      // still be valid.
      await guard?.checkAdmitted(1, id);
      await keeper.change((state) => withJoining(state, id, undefined));
    }
  }

  /**
   * Returns whether a joining node responds. The probe also resends the members' addresses, which the
   * node loses if it restarts before it has received shard 1.
   */
  async #responds(id: number): Promise<boolean> {
    try {
      return (await greet(this.#context, id)) !== undefined;
    } catch (error) {
      if (!hasCode(error, 'MEMBER_CHANGE_REFUSED')) throw error;
      return false;
    }
  }

  /**
   * Evicts nodes that have been unreachable for `replaceAfterMs`, if the remaining nodes can hold all
   * replicas.
   */
  async #evictUnreachable({ leaving, manager, isPaused }: ClusterState): Promise<void> {
    const { env, settings, keeper, survey } = this.#context;
    if (manager.term !== this.#term) this.#silentMs.clear();
    this.#term = manager.term;
    if (settings.replaceAfterMs === 0) return;
    const nodes = (await survey()).placedNodes(leaving);
    const nowMs = env.clock.monotonicMs();
    const fit = nodes.filter(
      (node) => node.isReachable && !node.isLeaving && !node.isFull && node.holdsShards,
    );
    const hasSpare = new Set(fit.map(({ id, machine }) => machine ?? id)).size >= settings.replicas;
    for (const { id, isReachable, isLeaving } of nodes) {
      if (isReachable || isLeaving) this.#silentMs.delete(id);
      else if (!this.#silentMs.has(id)) this.#silentMs.set(id, nowMs);
      const isLost = nowMs - (this.#silentMs.get(id) ?? nowMs) >= settings.replaceAfterMs;
      if (!isLost || !hasSpare || isPaused) continue;
      env.log.write('warn', 'a node is unreachable; moving its replicas to other nodes', {
        node: id,
      });
      this.#silentMs.delete(id);
      await keeper.change((before) => {
        const state = staying(before, id);
        return { ...state, leaving: [...state.leaving, id], lost: [...state.lost, id] };
      });
    }
  }

  /** Resolves when the job is done and no move is left. */
  async #settle(isDone: () => boolean, endMs: number, signal: AbortSignal): Promise<void> {
    const { clock, timers } = this.#context.env;
    for (let refusals = 0; clock.monotonicMs() <= endMs;) {
      signal.throwIfAborted();
      try {
        if (await this.#step(signal)) continue;
        if (isDone()) return;
        await timers.sleep(pollIntervalMs, signal);
      } catch (error) {
        // The previous manager may still have a move in flight. The placement that the nodes reported may
        // then be out of date, so tolerate a few refusals.
        const isRefused = hasCode(error, 'MEMBER_CHANGE_REFUSED') && ++refusals <= refusalsMax;
        if (!isRefused && !hasCode(error, 'NO_LEADER', 'METADATA_UNAVAILABLE')) throw error;
        await timers.sleep(pollIntervalMs, signal);
      }
    }
    throw themisError('REQUEST_TIMEOUT', {
      message:
        'not all replicas have been relocated yet; relocation continues in the background, see GET /api/admin/rebalance',
    });
  }

  /**
   * Starts all moves that can start, and waits until any running move finishes or reaches the end of its
   * time slice. Returns false if no move is running.
   */
  #step(signal: AbortSignal): Promise<boolean> {
    const { env, keeper, copy, survey } = this.#context;
    return this.#steps.run(async () => {
      const { unfinished, finished } = this.#collectEnded();
      await Promise.all(this.#joining.map((id) => this.#responds(id)));
      const seen = await survey();
      const leaving = String(copy.state!.leaving);
      const fingerprint = `${seen.fingerprint} ${copy.state!.version}`;
      if (fingerprint === this.#idleAt) return false;
      this.#idleAt = undefined;
      await this.#noteJoined(seen);
      const placement = this.#placementOf(seen);
      const resumed = unfinished
        .filter((each) => each.leaving === leaving && canContinue(placement, each.move))
        .map(({ move }) => move);
      const running = [...this.#begun.values()].map(({ move }) => move);
      const wanted = movesToStart(placement, [...running, ...resumed]);
      const started = wanted.filter(({ shard }) => !this.#isSplitting(shard, placement));
      this.#progress.note(seen, [...running, ...resumed, ...started], finished);
      if (running.length + resumed.length + started.length === 0) {
        if (wanted.length === 0) this.#idleAt = fingerprint;
        return false;
      }
      // Stop if the list of leaving nodes has changed. This read also fails if a newer manager has taken
      // over.
      if (String((await keeper.read()).leaving) !== leaving) return true;
      for (const { shard, change } of started)
        env.log.write('info', 'placing a replica', { shard, ...change });
      for (const move of [...resumed, ...started]) this.#begin(move, leaving, signal);
      await Promise.race([...this.#begun.values()].map(({ slice }) => slice));
      return true;
    });
  }

  /**
   * Whether the replicas of a shard have to stay where they are, because a split in place needs its source and its
   * target on the same nodes. Replacing a lost or leaving replica takes precedence.
   */
  #isSplitting(shard: number, { nodes, shards }: Placement): boolean {
    const job = runningJob(this.#context.copy.state!);
    const split = this.upcoming ?? (job?.type === 'split' ? job.moves[0] : undefined);
    if (split?.from !== shard && split?.to !== shard) return false;
    const { voters } = shards.find((each) => each.shard === shard)!;
    return nodes.every(
      (node) => !voters.includes(node.id) || (node.isReachable && !node.isLeaving),
    );
  }

  #begin(move: Move, leaving: string, signal: AbortSignal): void {
    const { env, nodes, shards, guard } = this.#context;
    const endMs = env.clock.monotonicMs() + sliceMs;
    const slice = changeAtLeader(
      { clock: env.clock, nodes, shards, guard },
      { ...move, endMs, signal },
    ).then(
      () => void (begun.outcome = 'done'),
      (error: unknown) => {
        begun.outcome =
          signal.aborted || hasCode(error, 'REQUEST_TIMEOUT') ? 'unfinished' : { error };
      },
    );
    const begun: BegunMove = { move, leaving, slice };
    this.#begun.set(move.shard, begun);
  }

  /**
   * Stops tracking the moves whose time slice has ended, and returns them.
   * @throws The error of a failed move.
   */
  #collectEnded(): {
    readonly unfinished: readonly BegunMove[];
    readonly finished: readonly Move[];
  } {
    const ended = [...this.#begun.values()].filter(({ outcome }) => outcome !== undefined);
    for (const { move, outcome } of ended) {
      if (typeof outcome !== 'object') continue;
      this.#begun.delete(move.shard);
      throw outcome.error;
    }
    for (const { move, outcome } of ended) {
      this.#begun.delete(move.shard);
      if (outcome === 'done') this.task.problem = undefined;
    }
    return {
      unfinished: ended.filter(({ outcome }) => outcome === 'unfinished'),
      finished: ended.flatMap(({ move, outcome }) => (outcome === 'done' ? move : [])),
    };
  }

  /** Ends the job of each joining node that has received shard 1 and opened the other shards. */
  async #noteJoined({ statuses }: Survey): Promise<void> {
    const { keeper, copy } = this.#context;
    const hasJoined = (id: number): boolean => {
      const status = statuses.get(id);
      const isMember =
        this.members.includes(id) && status?.members.some((each) => each.id === id) === true;
      return (
        isMember &&
        status.state?.version === copy.state!.version &&
        status.shard_count >= copy.state!.shards
      );
    };
    const joined = this.#joining.filter(hasJoined);
    if (joined.length > 0)
      await keeper.change((state) => ({
        ...state,
        joining: state.joining?.filter((id) => !joined.includes(id)),
      }));
  }

  /**
   * Builds the current placement from the status of the nodes.
   * @throws NO_LEADER if the members of a shard are unknown because it has never had a leader.
   */
  #placementOf(
    seen: Survey,
    leaving: readonly number[] = this.#context.copy.state?.leaving ?? [],
  ): Placement {
    const { shards, settings, ranges, copy } = this.#context;
    return {
      replicas: settings.replicas,
      shards: [...shards.keys()].map((shard) => ({
        ...seen.lastPlacementOf(shard),
        owned: ranges.shardMap.rangesOf(shard),
        rule: ruleOfShard(copy.state, shard),
        bytes: seen.shardBytes.get(shard),
      })),
      nodes: seen.placedNodes(leaving),
    };
  }
}

/** Whether a started move is still unfinished, and both its shard and its target node are available. */
function canContinue({ nodes, shards }: Placement, { shard, change }: Move): boolean {
  const { comes } = nodeChangeOf(change);
  const { learners, isLeaderless } = shards.find((each) => each.shard === shard)!;
  const isReceiving = nodes.some(
    ({ id, isReachable }) => id === comes && isReachable && learners.includes(id),
  );
  return isReceiving && isLeaderless !== true;
}

function withJoining(
  before: ClusterState,
  id: number,
  signedRequest: string | undefined,
): ClusterState {
  const state = staying(before, id);
  const admissions =
    signedRequest === undefined ? state.admissions : { ...state.admissions, [id]: signedRequest };
  return { ...state, joining: [...(state.joining ?? []), id], admissions };
}

function withLeaving(
  before: ClusterState,
  id: number,
  signedRequest: string | undefined,
  members: readonly number[],
): ClusterState {
  const state = staying(before, id);
  const open = members.map(
    (each) => [each, each === id ? signedRequest : state.dismissals?.[each]] as const,
  );
  const admissions = state.admissions && { ...state.admissions, [id]: undefined };
  return {
    ...state,
    leaving: [...state.leaving, id],
    admissions,
    dismissals: Object.fromEntries(open),
  };
}

function staying(state: ClusterState, id: number): ClusterState {
  const others = (ids: readonly number[]): number[] => ids.filter((each) => each !== id);
  const dismissals = state.dismissals && { ...state.dismissals, [id]: undefined };
  return {
    ...state,
    leaving: others(state.leaving),
    lost: others(state.lost),
    joining: state.joining && others(state.joining),
    dismissals,
  };
}

/** Returns a warning if a node stores data that its certificate does not permit. */
function certificateLimitWarning({ nodes, shards }: Placement): string | undefined {
  for (const { shard, voters, learners, owned = [] } of shards) {
    const holders = nodes.filter(({ id }) => [...voters, ...learners].includes(id));
    const barred = holders.find(({ limits = {} }) => !mayHold(limits, shard, owned));
    if (barred === undefined || owned.length === 0) continue;
    const hint =
      shard === catalogShardId
        ? 'every node holds that shard, so empty it with themisdb rebalance'
        : 'add a node that may take it';
    return `the certificate of node ${barred.id} does not allow it the data of ${shardName(shard)}: ${hint}`;
  }
  return undefined;
}

/** Explains why the placement is unfinished although no move is possible. */
function obstacleTo(
  { shards }: Placement,
  {
    leaving: [goes],
    joining,
    unreachable,
  }: Pick<PlacerStatus, 'leaving' | 'joining' | 'unreachable'>,
): string | undefined {
  const leaderless = shards.find(
    (each) => each.isLeaderless === true && (goes === undefined || membersOf(each).includes(goes)),
  );
  if (leaderless !== undefined)
    return `${shardName(leaderless.shard)} currently has no leader: a majority of nodes ${leaderless.voters.join(', ')} must be running`;
  const absent = joining.find((id) => unreachable.includes(id));
  if (absent !== undefined)
    return `node ${absent} is being added, but does not respond: start it, or run themisdb node remove ${absent}`;
  if (goes === undefined) return undefined;
  const placed = shards.find(({ rule, voters }) => rule !== undefined && voters.includes(goes));
  if (placed !== undefined)
    return `no other available node meets the placement policy of ${shardName(placed.shard)}: add a node to the region of node ${goes}, or change the policy with themisdb place`;
  return `the nodes that would take the replicas of node ${goes} are full or unreachable: bring them back, or add another node`;
}
