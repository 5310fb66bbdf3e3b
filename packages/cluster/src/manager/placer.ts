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
import { mayHold } from '../placement/node-limits.ts';
import type { ClusterState } from './cluster-state.ts';
import { lookAgainMs, type ManagerContext, type WaitOptions } from './context.ts';
import { Duty } from './duty.ts';
import { memberRefused, prepareNode } from './growth.ts';
import type { Survey } from './survey.ts';

/** What happens with the replicas, for operators. */
export interface PlacerStatus {
  /** The step under way, and those after it if nothing else changes. */
  readonly moves: readonly Move[];
  /** Members that are being emptied. */
  readonly leaving: readonly number[];
  /** Members that do not answer. */
  readonly unreachable: readonly number[];
  readonly problem: string | undefined;
  /** What only an operator can mend. */
  readonly warning?: string | undefined;
}

const moveMsMax = 3_600_000;
const movesShownMax = 1000;
const refusalsMax = 20;
const returnMsMax = 120_000;

/**
 * Sees to it that each shard has its replicas, on nodes that are to stay, far apart and spread evenly, one step at a
 * time. A step is a change of members that the group of the shard itself makes and checks.
 */
export class Placer {
  readonly duty: Duty;
  readonly #context: ManagerContext;
  readonly #steps = new Serial();
  /** Since when this manager has not heard from these members. */
  readonly #silentMs = new Map<number, number>();
  #term = 0;
  #move: Move | undefined;

  constructor(context: ManagerContext, everyMs: number) {
    this.#context = context;
    this.duty = new Duty(context, everyMs, (signal) => this.#work(signal));
  }

  /** The nodes of the cluster: each has a replica of shard 1. */
  get members(): readonly number[] {
    const { members } = this.#context.shards.get(1)!.replica.status();
    return members.map(({ nodeId }) => nodeId);
  }

  /**
   * Changes the nodes of the cluster; resolves when all replicas are where they should be then. MEMBER_CHANGE_REFUSED;
   * after REQUEST_TIMEOUT, or when the caller leaves, it goes on by itself.
   */
  async changeNodes(change: MemberChange, wait: WaitOptions, proof?: string): Promise<void> {
    const { env, keeper } = this.#context;
    const { comes, goes } = nodeChangeOf(change);
    const endMs = env.clock.monotonicMs() + wait.timeoutMs;
    const { leaving } = await keeper.read();
    if (comes === goes) throw memberRefused(`node ${goes} cannot replace itself`);
    if (goes !== undefined && !this.members.includes(goes) && !leaving.includes(goes))
      throw memberRefused(`node ${goes} is no member; the members are ${this.members.join(', ')}`);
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
    const underWay = this.#move;
    const seen = await this.#context.survey();
    const unreachable = [...seen.statuses.keys()].filter((id) => !seen.statuses.get(id));
    try {
      const placement = this.#placementOf(seen, leaving);
      const next = movesFrom(placement, movesShownMax);
      const moves =
        underWay === undefined
          ? next
          : [underWay, ...next.filter(({ shard }) => shard !== underWay.shard)];
      const isBlocked = moves.length === 0 && leaving.some((id) => this.members.includes(id));
      const problem = isBlocked ? noRoomFor(leaving[0]!) : this.duty.problem;
      return {
        moves,
        leaving,
        unreachable,
        problem: moves.length === 0 && !isBlocked ? undefined : problem,
        warning:
          seen.answers.find(({ refusal }) => refusal)?.refusal ??
          (moves.length === 0 ? beyondLimits(placement) : undefined),
      };
    } catch (error) {
      if (!hasCode(error, 'NO_LEADER')) throw error;
      return { moves: [], leaving, unreachable, problem: error.message };
    }
  }

  async #admit(id: number, wait: WaitOptions, proof?: string): Promise<void> {
    const { keeper, shards, guard } = this.#context;
    // A node that returns by itself has no new order.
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
    await this.#giveUpSilent(copy.state);
    while (!copy.state.isPaused && (await this.#step(signal))) signal.throwIfAborted();
    for (const id of copy.state.isPaused ? [] : copy.state.lost)
      if ((await statusOfNode(nodes, id)) !== undefined)
        await this.#admit(id, { timeoutMs: returnMsMax, signal });
  }

  /** A node that has been silent for long leaves, if the others are enough to hold all replicas. */
  async #giveUpSilent({ leaving, manager, isPaused }: ClusterState): Promise<void> {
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
      env.log.write('warn', 'a node does not answer; others take over its replicas', { node: id });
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
        // The manager before this one may still be making a step, and have changed what was seen.
        const isRefused = hasCode(error, 'MEMBER_CHANGE_REFUSED') && ++refusals <= refusalsMax;
        if (!isRefused && !hasCode(error, 'NO_LEADER', 'METADATA_UNAVAILABLE')) throw error;
        await timers.sleep(lookAgainMs, signal);
      }
    }
    throw themisError('REQUEST_TIMEOUT', {
      message:
        'not all replicas are in their places yet; that goes on by itself, see GET /api/admin/rebalance',
    });
  }

  /** Makes one step, after those that others have begun. False if there was none to make. */
  #step(signal: AbortSignal): Promise<boolean> {
    const { env, nodes, shards, keeper, copy, guard } = this.#context;
    return this.#steps.run(async () => {
      const { leaving } = copy.state!;
      const move = nextMove(await this.#look(leaving));
      if (move === undefined) return false;
      // Reading the store is the fence.
      if (String((await keeper.read()).leaving) !== String(leaving)) return true;
      env.log.write('info', 'placing a replica', { shard: move.shard, ...move.change });
      this.#move = move;
      try {
        const endMs = env.clock.monotonicMs() + moveMsMax;
        await changeAtLeader(
          { clock: env.clock, nodes, shards, guard },
          { ...move, endMs, signal },
        );
        this.duty.problem = undefined;
        return true;
      } finally {
        this.#move = undefined;
      }
    });
  }

  /** Where everything is. NO_LEADER while some shard has none that could tell. */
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

/** Names a node that stores data which its certificate does not allow it. */
function beyondLimits({ nodes, shards }: Placement): string | undefined {
  for (const { shard, voters, learners, owned = [] } of shards) {
    const holders = nodes.filter(({ id }) => [...voters, ...learners].includes(id));
    const barred = holders.find(({ limits = {} }) => !mayHold(limits, shard, owned));
    if (barred === undefined || owned.length === 0) continue;
    const wayOut =
      shard === 1
        ? 'every node holds that shard, so empty it with themisdb rebalance'
        : 'add a node that may take it';
    return `the certificate of node ${barred.id} does not allow it the data of ${shardName(shard)}: ${wayOut}`;
  }
  return undefined;
}

function noRoomFor(id: number): string {
  return `the nodes that would take the replicas of node ${id} are full or do not answer: bring them back, or add another node`;
}
