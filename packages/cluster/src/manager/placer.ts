import { hasCode, Serial } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { MemberChange } from '@themisdb/replication';
import { shardName } from '@themisdb/sharding';
import { changeAtLeader } from '../members/change-members.ts';
import { nodeChangeOf } from '../members/node-change.ts';
import { statusOfNode } from '../nodes/topology.ts';
import {
  canSpare,
  movesFrom,
  nextMove,
  type Move,
  type Placement,
} from '../placement/next-move.ts';
import { mayHold } from '../state/node-limits.ts';
import type { ClusterState } from '../state/cluster-state.ts';
import { pollIntervalMs, type ManagerContext, type WaitOptions } from './context.ts';
import { PeriodicTask } from './periodic-task.ts';
import { memberRefused } from '../state/errors.ts';
import { prepareNode } from './growth.ts';
import type { Survey } from '../placement/survey.ts';

/** The status of replica placement, as shown to operators. */
export interface PlacerStatus {
  /** The move in progress, followed by the planned moves. */
  readonly moves: readonly Move[];
  /** Members that are being drained. */
  readonly leaving: readonly number[];
  /** Members that do not respond. */
  readonly unreachable: readonly number[];
  readonly problem: string | undefined;
  /** A problem that requires action by an operator. */
  readonly warning?: string | undefined;
}

const moveMsMax = 3_600_000;
const movesShownMax = 1000;
const refusalsMax = 20;
const returnMsMax = 120_000;

/**
 * Reconciles replica placement, one move at a time: each shard should have the configured number of
 * replicas, in separate failure domains and spread evenly over the nodes that are not leaving. Each move
 * is a Raft membership change, which the shard's leader validates and executes.
 */
export class Placer {
  readonly task: PeriodicTask;
  readonly #context: ManagerContext;
  readonly #steps = new Serial();
  /** The time since which each unreachable member has been unreachable from this manager. */
  readonly #silentMs = new Map<number, number>();
  #term = 0;
  #move: Move | undefined;

  constructor(context: ManagerContext, everyMs: number) {
    this.#context = context;
    this.task = new PeriodicTask(context, everyMs, (signal) => this.#work(signal));
  }

  /** The members of the cluster, which are the nodes that have a replica of shard 1. */
  get members(): readonly number[] {
    const { members } = this.#context.shards.get(1)!.replica.status();
    return members.map(({ nodeId }) => nodeId);
  }

  /**
   * Adds, removes or replaces a node, and resolves when all replicas have been relocated. Relocation
   * continues in the background after a timeout or cancellation.
   * @throws MEMBER_CHANGE_REFUSED, REQUEST_TIMEOUT
   */
  async changeNodes(change: MemberChange, wait: WaitOptions, proof?: string): Promise<void> {
    const { env, keeper } = this.#context;
    const { comes, goes } = nodeChangeOf(change);
    const endMs = env.clock.monotonicMs() + wait.timeoutMs;
    const { leaving } = await keeper.read();
    if (comes === goes) throw memberRefused(`node ${goes} cannot replace itself`);
    if (goes !== undefined && !this.members.includes(goes) && !leaving.includes(goes))
      throw memberRefused(
        `node ${goes} is not a member; the members are ${this.members.join(', ')}`,
      );
    if (comes !== undefined) await this.#admit(comes, wait, proof);
    if (goes !== undefined) await this.#dismiss(goes, proof);
    try {
      await this.#settle(endMs, wait.signal);
    } catch (error) {
      if (goes !== undefined && hasCode(error, 'MEMBER_CHANGE_REFUSED'))
        await keeper.change((state) => staying(state, goes));
      throw error;
    }
  }

  async status(): Promise<PlacerStatus> {
    const leaving = this.members.filter((id) => this.#context.copy.state?.leaving.includes(id));
    const inFlight = this.#move;
    const seen = await this.#context.survey();
    const unreachable = [...seen.statuses.keys()].filter((id) => !seen.statuses.get(id));
    try {
      const placement = this.#placementOf(seen, leaving);
      const next = movesFrom(placement, movesShownMax);
      const moves =
        inFlight === undefined
          ? next
          : [inFlight, ...next.filter(({ shard }) => shard !== inFlight.shard)];
      const isBlocked = moves.length === 0 && leaving.some((id) => this.members.includes(id));
      const problem = isBlocked ? noRoomFor(leaving[0]!) : this.task.problem;
      return {
        moves,
        leaving,
        unreachable,
        problem: moves.length === 0 && !isBlocked ? undefined : problem,
        warning:
          seen.responses.find(({ refusal }) => refusal)?.refusal ??
          (moves.length === 0 ? beyondLimits(placement) : undefined),
      };
    } catch (error) {
      if (!hasCode(error, 'NO_LEADER')) throw error;
      return { moves: [], leaving, unreachable, problem: error.message };
    }
  }

  async #admit(id: number, wait: WaitOptions, proof?: string): Promise<void> {
    const { keeper, shards, guard } = this.#context;
    // A node that rejoins automatically has no new signed request.
    if (proof === undefined) await guard?.checkAdmitted(1, id);
    if (!this.members.includes(id)) await prepareNode(this.#context, id, wait);
    await this.#steps.run(async () => {
      await keeper.change((state) => ({
        ...staying(state, id),
        ...(proof !== undefined && { admissions: { ...state.admissions, [id]: proof } }),
      }));
      if (this.members.includes(id)) return;
      await shards.get(1)!.replica.changeMembers({ type: 'add-learner', nodeId: id }, wait);
    });
  }

  async #dismiss(id: number, proof: string | undefined): Promise<void> {
    const { keeper, copy } = this.#context;
    if (this.members.includes(id)) {
      const placement = await this.#look([...copy.state!.leaving, id]);
      if (placement.nodes.every(({ isLeaving, holdsShards }) => isLeaving || holdsShards === false))
        throw memberRefused(`node ${id} has the last replica of the data: add another node first`);
      if (!canSpare(placement, id)) throw memberRefused(noRoomFor(id));
    }
    await keeper.change((before) => {
      const state = staying(before, id);
      const open = this.members.map(
        (each) => [each, each === id ? proof : state.dismissals?.[each]] as const,
      );
      const admissions = state.admissions && { ...state.admissions, [id]: undefined };
      return {
        ...state,
        leaving: [...state.leaving, id],
        admissions,
        dismissals: Object.fromEntries(open),
      };
    });
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { copy, nodes } = this.#context;
    if (copy.state === undefined || !nodes.hasOthers) return;
    await this.#evictUnreachable(copy.state);
    while (!copy.state.isPaused && (await this.#step(signal))) signal.throwIfAborted();
    for (const id of copy.state.isPaused ? [] : copy.state.lost)
      if ((await statusOfNode(nodes, id)) !== undefined)
        await this.#admit(id, { timeoutMs: returnMsMax, signal });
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
      await keeper.change((state) => {
        return { ...state, leaving: [...state.leaving, id], lost: [...state.lost, id] };
      });
    }
  }

  /** Resolves when there is nothing left to do. */
  async #settle(endMs: number, signal: AbortSignal): Promise<void> {
    const { clock, timers } = this.#context.env;
    for (let refusals = 0; clock.monotonicMs() <= endMs;) {
      signal.throwIfAborted();
      try {
        if (!(await this.#step(signal))) return;
      } catch (error) {
        // The previous manager may still have a move in flight, which can invalidate the survey.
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

  /** Executes the next move, after any that are already queued. Returns false if no move is needed. */
  #step(signal: AbortSignal): Promise<boolean> {
    const { env, nodes, shards, keeper, copy, guard } = this.#context;
    return this.#steps.run(async () => {
      const { leaving } = copy.state!;
      const move = nextMove(await this.#look(leaving));
      if (move === undefined) return false;
      // Reading through the keeper fails if a newer manager has fenced this one.
      if (String((await keeper.read()).leaving) !== String(leaving)) return true;
      env.log.write('info', 'placing a replica', { shard: move.shard, ...move.change });
      this.#move = move;
      try {
        const endMs = env.clock.monotonicMs() + moveMsMax;
        await changeAtLeader(
          { clock: env.clock, nodes, shards, guard },
          { ...move, endMs, signal },
        );
        this.task.problem = undefined;
        return true;
      } finally {
        this.#move = undefined;
      }
    });
  }

  /** Surveys the current placement. @throws NO_LEADER if any shard has no leader to report its members. */
  async #look(leaving: readonly number[]): Promise<Placement> {
    return this.#placementOf(await this.#context.survey(), leaving);
  }

  #placementOf(seen: Survey, leaving: readonly number[]): Placement {
    const { shards, settings, ranges } = this.#context;
    return {
      replicas: settings.replicas,
      shards: [...shards.keys()].map((shard) => ({
        ...seen.placedShard(shard),
        owned: ranges.shardMap.rangesOf(shard),
      })),
      nodes: seen.placedNodes(leaving),
    };
  }
}

function staying(state: ClusterState, id: number): ClusterState {
  const others = (ids: readonly number[]): number[] => ids.filter((each) => each !== id);
  const dismissals = state.dismissals && { ...state.dismissals, [id]: undefined };
  return { ...state, leaving: others(state.leaving), lost: others(state.lost), dismissals };
}

/** Returns a warning if a node stores data that its certificate does not permit. */
function beyondLimits({ nodes, shards }: Placement): string | undefined {
  for (const { shard, voters, learners, owned = [] } of shards) {
    const holders = nodes.filter(({ id }) => [...voters, ...learners].includes(id));
    const barred = holders.find(({ limits = {} }) => !mayHold(limits, shard, owned));
    if (barred === undefined || owned.length === 0) continue;
    const hint =
      shard === 1
        ? 'every node holds that shard, so empty it with themisdb rebalance'
        : 'add a node that may take it';
    return `the certificate of node ${barred.id} does not allow it the data of ${shardName(shard)}: ${hint}`;
  }
  return undefined;
}

function noRoomFor(id: number): string {
  return `the nodes that would take the replicas of node ${id} are full or unreachable: bring them back, or add another node`;
}
