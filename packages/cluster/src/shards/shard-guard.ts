import { isThemisError } from '@themisdb/base';
import type { MemberChange, Replica } from '@themisdb/replication';
import { shardName, type TokenRange } from '@themisdb/sharding';
import {
  participantOf,
  withoutRange,
  type OwnershipChange,
  type RangeMove,
} from '@themisdb/storage';
import { moveOf, runningJob, type Job } from '../manager/cluster-state.ts';
import type { ManagerContext } from '../manager/context.ts';
import { memberRefused } from '../manager/growth.ts';
import { Survey } from '../manager/survey.ts';
import type { Admissions } from '../members/admissions.ts';
import { nodeChangeOf, type NodeChange } from '../members/node-change.ts';
import { votersWanted } from '../placement/next-move.ts';
import { mayHold, mustAllHold } from '../placement/node-limits.ts';
import { moveRefused, type Resharding } from '../placement/range-moves.ts';

/** What an operator has signed, and the id of that order. */
export type Ordered = { readonly id: string } & (
  | Resharding
  | { readonly type: 'undo' }
  | { readonly type: 'add-shard'; readonly to: number | undefined }
  | ({ readonly type: 'members' } & NodeChange)
);

export interface ShardGuardParts extends Pick<
  ManagerContext,
  'settings' | 'nodes' | 'shards' | 'ranges' | 'copy'
> {
  readonly admissions: Admissions;
  /** Verifies a signed order by this node's authorities and revocations. Throws if it does not count. */
  readonly read: (proof: string) => Ordered;
  readonly onVerified: (shard: number, order: Ordered) => void;
  readonly onRefused: (shard: number) => void;
}

/**
 * What the leader of a shard in a secured cluster checks for itself, whoever tells it to give or take tokens or to
 * change its members. The signed orders come with this node's copy of the state: reading them from the data would wait
 * for the very transfer that is being checked.
 */
export class ShardGuard {
  readonly #parts: ShardGuardParts;
  /** The job that each order stood for when a shard first acted on it, by shard and order. */
  readonly #plans = new Map<string, string>();

  constructor(parts: ShardGuardParts) {
    this.#parts = parts;
  }

  /** Makes a replica refuse with MOVE_REFUSED each transfer that no job covers. */
  watch(shard: number, { store }: Replica): void {
    participantOf(store).checkTransfer = (change) => this.#checkTransfer(shard, change);
  }

  /**
   * The manager may place replicas among the admitted members by itself, as far as their certificates allow. To leave a shard
   * with fewer than it should have takes a signed order. MEMBER_CHANGE_REFUSED.
   */
  async checkMembers(shard: number, change: MemberChange): Promise<void> {
    const { nodes, ranges, copy, settings } = this.#parts;
    const { type, nodeId } = change;
    const { leaving = [], lost = [] } = copy.state ?? {};
    const members = this.#holders(1);
    const dismissed = leaving.filter((id) => members.includes(id) && !lost.includes(id));
    for (const id of dismissed.filter((each) => type === 'remove' || each === nodeId))
      this.#orRefuse(shard, memberRefused, () => this.#mustBeDismissed(shard, id));
    const { comes } = nodeChangeOf(change);
    const gainsNothing = type === 'add-learner' && this.#holders(shard).includes(nodeId);
    if (comes !== undefined && !gainsNothing) await this.checkAdmitted(shard, comes);
    if (shard === 1) return;
    if (members.some((id) => nodes.limitsOf(id).tokens)) await ranges.refresh();
    const owned = ranges.shardMap.rangesOf(shard);
    if (comes !== undefined) {
      if (members.includes(comes) && mayHold(nodes.limitsOf(comes), shard, owned)) return;
      throw memberRefused(
        `node ${comes} is no member of the cluster, or its certificate does not allow it ${shardName(shard)}`,
      );
    }
    const seen = await Survey.take(nodes, members);
    const gone = [...dismissed, ...lost.filter((id) => seen.statuses.get(id) === undefined)];
    const placement = { nodes: seen.placedNodes(gone), shards: [], replicas: settings.replicas };
    const { voters } = seen.placedShard(shard);
    if (!voters.includes(nodeId) || voters.length > votersWanted(placement, { shard, owned }))
      return;
    this.#parts.onRefused(shard);
    throw memberRefused(
      `${shardName(shard)} needs its replica on node ${nodeId}, and no operator has ordered that node to leave`,
    );
  }

  /** MEMBER_CHANGE_REFUSED for a node that no operator has added. */
  async checkAdmitted(shard: number, id: number): Promise<void> {
    const { copy, admissions } = this.#parts;
    await copy.followAgain();
    this.#orRefuse(shard, memberRefused, () => admissions.mustInclude(id));
  }

  #checkTransfer(shard: number, { before, after }: OwnershipChange): void {
    const [given, taken] = [minus(before, after), minus(after, before)];
    if (given.length + taken.length === 0) return;
    this.#orRefuse(shard, moveRefused, () => {
      const moves = this.#orderedJob(shard).moves.map(moveOf);
      const rangesOf = (end: 'from' | 'to'): TokenRange[] =>
        moves.filter((move) => move[end] === shard).map(({ range }) => range);
      if (minus(given, rangesOf('from')).length + minus(taken, rangesOf('to')).length > 0)
        throw moveRefused('the running job does not move these tokens');
    });
    if (taken.length > 0)
      mustAllHold(this.#parts.nodes.limitsOf, this.#holders(shard), shard, taken);
  }

  #orderedJob(shard: number): Job {
    const { copy, settings, read, onVerified } = this.#parts;
    const job = copy.state && runningJob(copy.state);
    if (job === undefined) throw moveRefused('it knows of no running job');
    if (job.isAutomatic && settings.autoReshard) return job;
    if (job.proof === undefined) throw moveRefused(`no operator has signed job ${job.id}`);
    const order = read(job.proof);
    const earlier = copy.state!.jobs.slice(0, -1);
    if (!job.moves.every((move) => covers(order, moveOf(move), earlier.at(-1))))
      throw moveRefused(`job ${job.id} is not what its operator has signed`);
    const key = `${shard} ${order.id}`;
    const plan = JSON.stringify([job.id, job.moves]);
    const isUsed = earlier.some((other) => other.order?.operation_id === order.id);
    if (isUsed || (this.#plans.get(key) ?? plan) !== plan)
      throw moveRefused(`the order ${order.id} was used for another job`);
    if (!this.#plans.has(key)) onVerified(shard, order);
    this.#plans.set(key, plan);
    return job;
  }

  #mustBeDismissed(shard: number, id: number): void {
    const { copy, read, onVerified } = this.#parts;
    const proof = copy.state?.dismissals?.[id];
    const order = proof === undefined ? undefined : read(proof);
    if (order?.type === 'members' && order.goes === id) return onVerified(shard, order);
    throw memberRefused(
      `no operator has ordered node ${id} to leave: run themisdb node remove ${id}, or node add ${id}`,
    );
  }

  #orRefuse(shard: number, refusal: (message: string) => Error, check: () => void): void {
    try {
      check();
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const { nodes, onRefused } = this.#parts;
      onRefused(shard);
      throw refusal(
        `node ${nodes.nodeId}, which leads ${shardName(shard)}, refuses: ${error.message}`,
      );
    }
  }

  #holders(shard: number): readonly number[] {
    const { members } = this.#parts.shards.get(shard)!.replica.status();
    return members.map(({ nodeId }) => nodeId);
  }
}

/** What an order does not name is left to the manager, such as all moves of a rebalance. */
function covers(order: Ordered, move: RangeMove, previous: Job | undefined): boolean {
  switch (order.type) {
    case 'rebalance':
      return true;
    case 'split':
    case 'merge':
      return move.from === order.from && move.to === (order.to ?? move.to);
    case 'move':
      return includes(order, move);
    case 'undo':
      return (previous?.moves ?? []).some((done) =>
        includes({ ...moveOf(done), from: done.to, to: done.from }, move),
      );
    case 'members':
    case 'add-shard':
      return false;
  }
}

function includes(whole: RangeMove, { from, to, range }: RangeMove): boolean {
  return from === whole.from && to === whole.to && minus([range], [whole.range]).length === 0;
}

function minus(
  ranges: readonly TokenRange[],
  others: readonly TokenRange[],
): readonly TokenRange[] {
  return others.reduce(withoutRange, ranges);
}
