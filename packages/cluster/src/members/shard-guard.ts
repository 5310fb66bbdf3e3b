import { isThemisError } from '@themisdb/base';
import type { MemberChange, Replica } from '@themisdb/replication';
import {
  rangesOfHome,
  tokensPerBlock,
  tokensPerValue,
  transitHome,
  valueBoundary,
  catalogShardId,
  shardName,
  type TokenRange,
} from '@themisdb/sharding';
import type { Coordinator, RangeMove } from '@themisdb/coordinator';
import { withoutRange, type OwnershipChange } from '@themisdb/storage';
import { type StoredTableMove, moveOf, runningJob, type Job } from '../state/cluster-state.ts';
import type { Leadership } from '../leadership/leadership.ts';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
import type { ManagerSettings } from '../state/settings.ts';
import type { StateCopy } from '../state/state-copy.ts';
import { memberRefused, moveRefused } from '../state/errors.ts';
import { Survey } from '../placement/survey.ts';
import type { Admissions } from './admissions.ts';
import { nodeChangeOf, type NodeChange } from '../state/node-change.ts';
import { votersWanted } from '../placement/next-move.ts';
import { mayHold, mustAllHold } from '../state/node-limits.ts';
import type { Resharding } from '../placement/range-moves.ts';

/** An operation that an operator has signed, with the id of the signed request. */
export type SignedOperation = { readonly id: string } & (
  | Resharding
  | { readonly type: 'undo' }
  | { readonly type: 'divide' | 'gather'; readonly namespace: string }
  | { readonly type: 'place'; readonly range: TokenRange; readonly to?: undefined }
  | { readonly type: 'add-shard'; readonly to: number | undefined; readonly rebalances: boolean }
  | ({ readonly type: 'members' } & NodeChange)
);

export interface ShardGuardDeps {
  readonly settings: ManagerSettings;
  readonly nodes: ClusterNodes;
  readonly shards: ReadonlyMap<number, Leadership>;
  readonly ranges: Pick<Coordinator, 'shardMap' | 'refreshMap'>;
  readonly copy: StateCopy;
  readonly admissions: Admissions;
  /**
   * Verifies a signed request against this node's certificate authorities and revocations. Throws if it
   * is invalid.
   */
  readonly read: (signedRequest: string) => SignedOperation;
  readonly onVerified: (shard: number, operation: SignedOperation) => void;
  readonly onRefused: (shard: number, reason: string) => void;
}

/**
 * In a secured cluster, lets the leader of a shard verify range transfers and membership changes
 * independently of the node that requests them. The signed requests are taken from the local copy of the
 * cluster state, because reading them from the database would block on the transfer being checked.
 */
export class ShardGuard {
  readonly #deps: ShardGuardDeps;
  /**
   * The job for which each signed request was first used, keyed by shard and request. It prevents the reuse
   * of a request for another job.
   */
  readonly #plans = new Map<string, string>();

  constructor(deps: ShardGuardDeps) {
    this.#deps = deps;
  }

  /** Makes a replica reject, with MOVE_REFUSED, every range transfer that no authorized job covers. */
  watch(shard: number, { store }: Replica): void {
    store.participant.guardTransfers((change) => this.#checkTransfer(shard, change));
  }

  /**
   * Checks a membership change. The manager may move replicas among admitted members on its own, within
   * the limits of their certificates. Leaving a shard with too few replicas requires a signed request.
   * @throws MEMBER_CHANGE_REFUSED
   */
  async checkMembers(shard: number, change: MemberChange): Promise<void> {
    const { nodes, ranges, copy, settings } = this.#deps;
    const { type, nodeId } = change;
    const { leaving = [], lost = [] } = copy.state ?? {};
    const members = this.#holders(1);
    const dismissed = leaving.filter((id) => members.includes(id) && !lost.includes(id));
    for (const id of dismissed.filter((each) => type === 'remove' || each === nodeId))
      this.#orRefuse(shard, memberRefused, () => this.#mustBeDismissed(shard, id));
    const { comes } = nodeChangeOf(change);
    const gainsNothing = type === 'add-learner' && this.#holders(shard).includes(nodeId);
    if (comes !== undefined && !gainsNothing) await this.checkAdmitted(shard, comes);
    if (shard === catalogShardId) return;
    if (type === 'demote') throw memberRefused(`${shardName(shard)} keeps no learners`);
    if (members.some((id) => nodes.limitsOf(id).tokens)) await ranges.refreshMap();
    const owned = ranges.shardMap.rangesOf(shard);
    if (comes !== undefined) {
      if (members.includes(comes) && mayHold(nodes.limitsOf(comes), shard, owned)) return;
      throw memberRefused(
        `node ${comes} is not a member of the cluster, or its certificate does not allow it ${shardName(shard)}`,
      );
    }
    const seen = await Survey.take(nodes, members);
    const gone = [...dismissed, ...lost.filter((id) => seen.statuses.get(id) === undefined)];
    const placement = { nodes: seen.placedNodes(gone), shards: [], replicas: settings.replicas };
    const { voters } = seen.placedShard(shard);
    if (!voters.includes(nodeId) || voters.length > votersWanted(placement, { shard, owned }))
      return;
    const reason = `${shardName(shard)} needs its replica on node ${nodeId}, and no operator has authorized that node to leave`;
    this.#deps.onRefused(shard, reason);
    throw memberRefused(reason);
  }

  /** @throws MEMBER_CHANGE_REFUSED unless an operator has added the node. */
  async checkAdmitted(shard: number, id: number): Promise<void> {
    const { copy, admissions } = this.#deps;
    await copy.followAgain();
    this.#orRefuse(shard, memberRefused, () => admissions.mustInclude(id));
  }

  #checkTransfer(shard: number, { before, after }: OwnershipChange): void {
    const [given, taken] = [minus(before, after), minus(after, before)];
    if (given.length + taken.length === 0) return;
    this.#orRefuse(shard, moveRefused, () => {
      const job = this.#authorizedJob(shard);
      if (job.tables !== undefined && [...given, ...taken].every(isOfTableMove)) return;
      const moves = job.moves.map(moveOf);
      const rangesOf = (end: 'from' | 'to'): TokenRange[] =>
        moves.filter((move) => move[end] === shard).map(({ range }) => range);
      if (minus(given, rangesOf('from')).length + minus(taken, rangesOf('to')).length > 0)
        throw moveRefused('the running job does not move these tokens');
    });
    if (taken.length > 0)
      mustAllHold(this.#deps.nodes.limitsOf, this.#holders(shard), shard, taken);
  }

  #authorizedJob(shard: number): Job {
    const { copy, settings, read, onVerified } = this.#deps;
    const job = copy.state && runningJob(copy.state);
    if (job === undefined) throw moveRefused('it knows of no running job');
    if (job.isAutomatic && settings.autoReshard === 'all') return job;
    if (job.proof === undefined) throw moveRefused(`no operator has signed job ${job.id}`);
    const operation = read(job.proof);
    const earlier = copy.state!.jobs.slice(0, -1);
    const isCovered =
      job.moves.every((move) => covers(operation, moveOf(move), earlier.at(-1))) &&
      (job.tables ?? []).every((table) => coversTable(operation, table, earlier.at(-1)));
    if (!isCovered) throw moveRefused(`job ${job.id} is not what its operator has signed`);
    const key = `${shard} ${operation.id}`;
    const plan = JSON.stringify([job.id, job.moves, job.tables]);
    const isUsed = earlier.some((other) => other.order?.operation_id === operation.id);
    if (isUsed || (this.#plans.get(key) ?? plan) !== plan)
      throw moveRefused(`the signed request ${operation.id} was used for another job`);
    if (!this.#plans.has(key)) onVerified(shard, operation);
    this.#plans.set(key, plan);
    return job;
  }

  #mustBeDismissed(shard: number, id: number): void {
    const { copy, read, onVerified } = this.#deps;
    const proof = copy.state?.dismissals?.[id];
    const operation = proof === undefined ? undefined : read(proof);
    if (operation?.type === 'members' && operation.goes === id) return onVerified(shard, operation);
    throw memberRefused(
      `no operator has authorized node ${id} to leave: run themisdb node remove ${id}, or node add ${id}`,
    );
  }

  #orRefuse(shard: number, refusal: (message: string) => Error, check: () => void): void {
    try {
      check();
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const { nodes, onRefused } = this.#deps;
      onRefused(shard, error.message);
      throw refusal(
        `node ${nodes.nodeId}, which leads ${shardName(shard)}, refuses: ${error.message}`,
      );
    }
  }

  #holders(shard: number): readonly number[] {
    const members = this.#deps.shards.get(shard)!.localReplica?.status().members ?? [];
    return members.map(({ nodeId }) => nodeId);
  }
}

/**
 * Whether a signed request authorizes a move. Details that the request omits, such as the moves of a
 * rebalance, are left to the manager.
 */
function covers(operation: SignedOperation, move: RangeMove, previous: Job | undefined): boolean {
  switch (operation.type) {
    case 'rebalance':
      return true;
    case 'split':
    case 'merge':
      return move.from === operation.from && move.to === (operation.to ?? move.to);
    case 'move':
      return includes({ ...operation, from: operation.from ?? move.from }, move);
    case 'place':
      return minus([move.range], [operation.range]).length === 0;
    case 'undo':
      return (previous?.moves ?? []).some((done) =>
        includes({ ...moveOf(done), from: done.to, to: done.from }, move),
      );
    case 'add-shard':
      return operation.rebalances;
    case 'members':
    case 'divide':
    case 'gather':
      return false;
  }
}

function coversTable(
  operation: SignedOperation,
  { table, name, to }: StoredTableMove,
  previous: Job | undefined,
): boolean {
  if (operation.type === 'undo')
    return previous?.tables?.some((done) => done.table === table && done.from === to) === true;
  if (operation.type !== (to === undefined ? 'divide' : 'gather')) return false;
  return name.startsWith(`${operation.namespace}/`);
}

/** Tables move within the transit. Their job may also join the two parts of a block. */
function isOfTableMove(range: TokenRange): boolean {
  const isInBlock =
    range.start % tokensPerBlock > tokensPerValue &&
    range.end <= valueBoundary(range.start) + tokensPerBlock;
  return isInBlock || minus([range], rangesOfHome(transitHome)).length === 0;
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
