import type { MemberChange } from '@themisdb/replication';
import { catalogShardId, type TokenRange } from '@themisdb/sharding';
import { awayPenalty, sharedDomainPenalty, domainsOf, type Locality } from '../state/locality.ts';
import { mayHold, type NodeLimits } from '../state/node-limits.ts';
import { systemVotersMax } from './first-members.ts';
import { mayVote, type PlacementRule } from '../state/placement-rule.ts';

/** Which nodes hold which shards. */
export interface Placement {
  readonly nodes: readonly PlacedNode[];
  readonly shards: readonly PlacedShard[];
  /** The desired number of voters per shard. */
  readonly replicas: number;
}

export interface PlacedNode extends Locality {
  readonly id: number;
  readonly isReachable: boolean;
  /** Whether the node is being drained. */
  readonly isLeaving: boolean;
  /** A full node keeps its replicas but receives no new ones. */
  readonly isFull?: boolean;
  /** The disk space that the node may still use, if known. */
  readonly roomBytes?: number | undefined;
  /** False if the node should hold only shard 1. */
  readonly holdsShards?: boolean;
  readonly mayManage?: boolean;
  readonly limits?: NodeLimits;
}

export interface PlacedShard {
  readonly shard: number;
  /** Node ids. */
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  readonly leader?: number;
  readonly owned?: readonly TokenRange[];
  readonly rule?: PlacementRule | undefined;
  /** The approximate size of a replica, if known. */
  readonly bytes?: number | undefined;
  /** Whether the shard has no leader, in which case its membership cannot be changed. */
  readonly isLeaderless?: boolean;
}

/** A new replica needs up to this many times its size on disk, because its small runs are copied at the installation. */
export const roomPerByte = 2;

export interface Move {
  readonly shard: number;
  readonly change: MemberChange;
}

/**
 * Returns the next membership change towards the ideal placement: every shard has the desired number of
 * voters, in separate failure domains where possible; leaving nodes hold nothing; and the other nodes
 * hold about the same number of replicas. Returns undefined if the placement is ideal, or if unreachable
 * nodes prevent progress.
 *
 * Shard 1 holds the catalog, so it has a replica on every node, either as a voter or as a learner. It is
 * repaired first. Next come the shards with an unreachable voter, because they are closest to losing data.
 */
export function nextMove(placement: Placement): Move | undefined {
  const nodes = new Candidates(placement);
  const led = placement.shards.filter(({ isLeaderless }) => isLeaderless !== true);
  const first = led.find(({ shard }) => shard === catalogShardId);
  const change = first && placeSystemShard(nodes, first, systemVotersMaxOf(placement));
  if (change !== undefined) return { shard: 1, change };
  const others = led.filter(({ shard }) => shard !== catalogShardId);
  const degraded = others.filter(({ voters }) => voters.some((id) => nodes.isDown(id)));
  for (const shards of [degraded, others])
    for (const repair of [addMissing, leave, dropSurplus, addReadReplica, spreadOut, evenOut])
      for (const shard of shards) {
        const repaired = repair(nodes.allowedFor(shard), shard);
        if (repaired !== undefined) return { shard: shard.shard, change: repaired };
      }
  return undefined;
}

/** Chooses the nodes that hold a new shard. */
export function initialVotersOf(placement: Placement, rule?: PlacementRule): readonly number[] {
  const nodes = new Candidates(placement).allowedFor({ shard: placement.shards.length + 1, rule });
  const voters: number[] = [];
  for (;;) {
    const change = addMissing(nodes, { shard: 0, voters, learners: [] });
    if (change === undefined) return voters;
    voters.push(change.nodeId);
  }
}

/** The number of voters that a shard should have. */
export function votersWanted(
  placement: Placement,
  shard: Pick<PlacedShard, 'shard' | 'owned'>,
): number {
  return new Candidates(placement).allowedFor(shard).wanted;
}

/** Whether the other nodes can take over all replicas of a leaving node. */
export function canSpare(placement: Placement, id: number): boolean {
  const { shards } = movesFrom(placement, Infinity).reduce(afterMove, placement);
  return shards.every(({ voters, learners }) => ![...voters, ...learners].includes(id));
}

/** Plans up to `max` consecutive moves. */
export function movesFrom(placement: Placement, max: number): readonly Move[] {
  const moves: Move[] = [];
  for (let now = placement; moves.length < max;) {
    const move = nextMove(now);
    if (move === undefined) break;
    moves.push(move);
    now = afterMove(now, move);
  }
  return moves;
}

/** Returns the placement that results from a move, which may be partly or wholly done already. */
export function afterMove(placement: Placement, { shard, change }: Move): Placement {
  return {
    ...placement,
    shards: placement.shards.map((each) =>
      each.shard === shard ? { ...each, ...changed(each, change) } : each,
    ),
  };
}

function changed({ shard, voters, learners }: PlacedShard, change: MemberChange): PlacedShard {
  const { type, nodeId } = change;
  switch (type) {
    case 'add':
      return {
        shard,
        voters: [...without(voters, nodeId), nodeId],
        learners: without(learners, nodeId),
      };
    case 'add-learner':
      return { shard, voters, learners: [...learners, nodeId] };
    case 'demote':
      return { shard, voters: without(voters, nodeId), learners: [...learners, nodeId] };
    case 'remove':
      return { shard, voters: without(voters, nodeId), learners: without(learners, nodeId) };
    case 'replace':
      return {
        shard,
        voters: [...without(without(voters, nodeId), change.by), change.by],
        learners: without(learners, change.by),
      };
  }
}

/** The nodes, viewed as candidates for holding replicas. */
class Candidates {
  readonly all: readonly PlacedNode[];
  readonly replicas: number;
  /** The achievable number of voters per shard, with at most one per machine. */
  readonly wanted: number;
  /** Nodes that can become a voter now. */
  readonly usable: readonly number[];
  /** The number of replicas on each node, excluding shard 1. */
  readonly #loads = new Map<number, number>();
  readonly #domains: ReadonlyMap<number, readonly string[]>;
  readonly #shards: Placement['shards'];
  readonly #down: ReadonlySet<number>;
  readonly #rule: PlacementRule | undefined;

  constructor({ nodes, shards, replicas }: Placement, rule?: PlacementRule) {
    this.#rule = rule;
    this.#shards = shards;
    this.all = nodes;
    this.#down = new Set(nodes.filter(({ isReachable }) => !isReachable).map(({ id }) => id));
    this.replicas = replicas;
    this.#domains = new Map(nodes.map((node) => [node.id, domainsOf(node)]));
    // A rule never lowers the number of voters. If it allows too few nodes, the replicas stay where they are.
    const holders = nodes.filter(keepsShards);
    const machines = new Set(holders.map((node) => domainsOf(node)[3]));
    this.wanted = Math.max(1, Math.min(replicas, machines.size));
    this.usable = holders
      .filter((node) => canReceive(node) && !this.mustGiveUp(node.id))
      .map(({ id }) => id);
    for (const { shard, voters, learners } of shards)
      if (shard !== catalogShardId)
        for (const id of [...voters, ...learners]) this.#loads.set(id, this.load(id) + 1);
  }

  /** Excludes the nodes that their certificates or the shard's rule do not permit, and those without room for it. */
  allowedFor(placed: Pick<PlacedShard, 'shard'> & Partial<PlacedShard>): Candidates {
    const { shard, owned = [], bytes = 0, learners = [], rule } = placed;
    const isAllowed = ({ limits = {} }: PlacedNode): boolean => mayHold(limits, shard, owned);
    const hasRoom = ({ id, roomBytes = Infinity }: PlacedNode): boolean =>
      roomBytes >= roomPerByte * bytes || learners.includes(id);
    if (rule === undefined && this.all.every((node) => isAllowed(node) && hasRoom(node)))
      return this;
    const nodes = this.all.map((node) => ({
      ...node,
      ...(!isAllowed(node) && { holdsShards: false }),
      ...(!hasRoom(node) && { isFull: true }),
    }));
    return new Candidates({ nodes, shards: this.#shards, replicas: this.replicas }, rule);
  }

  mustGiveUp(id: number): boolean {
    const node = this.all.find((each) => each.id === id);
    if (node === undefined || !keepsShards(node)) return true;
    return this.#rule !== undefined && !mayVote(this.#rule, node);
  }

  /** Returns the nodes of a region that may hold the shard. */
  inRegion(region: string): readonly PlacedNode[] {
    return this.all.filter((node) => node.region === region && keepsShards(node));
  }

  isDown(id: number): boolean {
    return this.#down.has(id);
  }

  /**
   * Returns the voters whose replicas may be moved. If any voter is unreachable, only the unreachable ones
   * are returned.
   */
  movable(voters: readonly number[]): readonly number[] {
    const down = voters.filter((id) => this.isDown(id));
    return down.length > 0 ? down : voters;
  }

  load(id: number): number {
    return this.#loads.get(id) ?? 0;
  }

  /**
   * Scores how many failure domains a node shares with the other voters, by summing `sharedDomainPenalty`
   * over them. Lower is better.
   */
  crowding(id: number, voters: readonly number[]): number {
    const own = this.#domains.get(id) ?? [];
    const home = this.#rule?.home;
    const isAway =
      home !== undefined && [id, ...voters].every((each) => this.#domains.get(each)?.[0] !== home);
    return without(voters, id).reduce(
      (sum, other) => sum + sharedDomainPenalty(own, this.#domains.get(other) ?? []),
      isAway ? awayPenalty : 0,
    );
  }

  /**
   * Sorts nodes from best to worst candidate: first by how few failure domains they share with the voters,
   * then by load.
   */
  ranked(ids: readonly number[], voters: readonly number[]): number[] {
    return [...ids].sort(
      (a, b) =>
        this.crowding(a, voters) - this.crowding(b, voters) || this.load(a) - this.load(b) || a - b,
    );
  }

  /**
   * Returns the best node to replace a voter, and by how much the replacement would reduce the sharing of
   * failure domains (see `crowding`).
   */
  successor(
    id: number,
    voters: readonly number[],
  ): { readonly by: number; readonly gain: number } | undefined {
    const rest = without(voters, id);
    const [by] = this.ranked(
      this.usable.filter((each) => !voters.includes(each)),
      rest,
    );
    return by === undefined
      ? undefined
      : { by, gain: this.crowding(id, rest) - this.crowding(by, rest) };
  }
}

function addMissing(
  nodes: Candidates,
  { voters, learners }: PlacedShard,
): MemberChange | undefined {
  if (voters.length >= nodes.wanted) return undefined;
  const usable = nodes.usable.filter((id) => !voters.includes(id));
  // Prefer a learner left over from an interrupted step.
  const nodeId = usable.find((id) => learners.includes(id)) ?? nodes.ranked(usable, voters)[0];
  return nodeId === undefined ? undefined : { type: 'add', nodeId };
}

function leave(nodes: Candidates, { voters, learners }: PlacedShard): MemberChange | undefined {
  const [nodeId] = nodes.movable(voters.filter((id) => nodes.mustGiveUp(id)));
  // If no node is eligible to hold the shard, leave its replicas where they are.
  if (nodeId === undefined || nodes.all.every(({ id }) => nodes.mustGiveUp(id))) return undefined;
  if (voters.length > nodes.wanted) return { type: 'remove', nodeId };
  const by =
    nodes.usable.find((id) => learners.includes(id)) ?? nodes.successor(nodeId, voters)?.by;
  return by === undefined ? undefined : { type: 'replace', nodeId, by };
}

function addReadReplica(
  nodes: Candidates,
  { voters, learners, rule }: PlacedShard,
): MemberChange | undefined {
  for (const region of rule?.readReplicas ?? []) {
    const local = nodes.inRegion(region);
    if (local.some(({ id }) => learners.includes(id) || voters.includes(id))) continue;
    const [nodeId] = nodes.ranked(
      local.filter(canReceive).map(({ id }) => id),
      voters,
    );
    if (nodeId !== undefined) return { type: 'add-learner', nodeId };
  }
  return undefined;
}

function dropSurplus(
  nodes: Candidates,
  { voters, learners, rule }: PlacedShard,
): MemberChange | undefined {
  const readReplicas = (rule?.readReplicas ?? []).map(
    (region) => nodes.inRegion(region).find(({ id }) => learners.includes(id))?.id,
  );
  const learner = learners.find((id) => !readReplicas.includes(id));
  if (learner !== undefined) return { type: 'remove', nodeId: learner };
  if (voters.length <= nodes.wanted || voters.every((id) => nodes.mustGiveUp(id))) return undefined;
  return { type: 'remove', nodeId: nodes.ranked(nodes.movable(voters), voters).at(-1)! };
}

/** Moves a replica to a node that shares fewer failure domains with the other voters. */
function spreadOut(nodes: Candidates, { voters }: PlacedShard): MemberChange | undefined {
  for (const nodeId of nodes.ranked(nodes.movable(voters), voters).reverse()) {
    const next = nodes.successor(nodeId, voters);
    if (next !== undefined && next.gain > 0) return { type: 'replace', nodeId, by: next.by };
  }
  return undefined;
}

/** Moves a replica to a less loaded node, unless the voters would then share more failure domains. */
function evenOut(nodes: Candidates, { voters }: PlacedShard): MemberChange | undefined {
  for (const nodeId of [...nodes.movable(voters)].sort((a, b) => nodes.load(b) - nodes.load(a))) {
    const next = nodes.successor(nodeId, voters);
    if (next?.gain === 0 && nodes.load(nodeId) >= nodes.load(next.by) + 2)
      return { type: 'replace', nodeId, by: next.by };
  }
  return undefined;
}

/**
 * Places shard 1: a replica on every node, of which at most five vote. A voter is exchanged by promoting a
 * learner and then demoting the voter.
 */
function placeSystemShard(
  nodes: Candidates,
  { voters, learners }: PlacedShard,
  votersMax: number,
): MemberChange | undefined {
  const holders = [...voters, ...learners];
  const staying = nodes.all.filter(({ isLeaving }) => !isLeaving);
  const joining = staying.find(({ id, isReachable }) => isReachable && !holders.includes(id));
  if (joining !== undefined) return { type: 'add-learner', nodeId: joining.id };
  const wanted = Math.min(nodes.replicas, votersMax);
  const voting = staying.filter(({ id }) => voters.includes(id));
  if (voting.length > votersMax)
    return { type: 'demote', nodeId: voterToDemote(nodes, voting, wanted) };
  const managers = voting.filter(mayManage).length;
  const hasRoomFor = (node: PlacedNode): boolean => {
    if (voting.length < votersMax) return true;
    const ids = [...voting, node].map(({ id }) => id);
    return (
      nodes.crowding(voterToDemote(nodes, [...voting, node], wanted), ids) >
      nodes.crowding(node.id, ids)
    );
  };
  const isNeeded = (node: PlacedNode): boolean =>
    voting.length < wanted ||
    (mayManage(node) && managers < wanted) ||
    (wanted >= 3 && weakensMajority(node, voting, staying) && hasRoomFor(node));
  const needed = staying.filter(
    (node) => learners.includes(node.id) && node.isReachable && isNeeded(node),
  );
  const [promoted] = nodes.ranked(
    needed.map(({ id }) => id),
    voters,
  );
  if (promoted !== undefined) return { type: 'add', nodeId: promoted };
  if (voting.length === 0) return undefined;
  const leaving = nodes.all.filter(({ id, isLeaving }) => isLeaving && holders.includes(id));
  const emptied = leaving.find(({ id }) => nodes.load(id) === 0);
  // This replica deletes itself as soon as it has applied its removal, so nobody must need its vote by then.
  if (emptied !== undefined)
    return { type: voters.includes(emptied.id) ? 'demote' : 'remove', nodeId: emptied.id };
  // Demote unreachable or surplus voters early. Draining takes a long time, during which a dead voter
  // would still count towards the size of the quorum.
  const surplus = leaving.find(
    ({ id, isReachable }) => voters.includes(id) && (!isReachable || voters.length > votersMax),
  );
  return surplus && voting.length >= wanted ? { type: 'demote', nodeId: surplus.id } : undefined;
}

/**
 * Five voters survive the loss of a region only if no region has more than two of them. If a rule requires that
 * and the other regions have too few nodes, shard 1 has three voters instead.
 */
function systemVotersMaxOf({ nodes, shards }: Placement): number {
  if (!shards.some(({ rule }) => rule?.survive === 'region')) return systemVotersMax;
  const usable = new Map<string | undefined, number>();
  for (const { region, isLeaving } of nodes)
    if (!isLeaving) usable.set(region, usable.has(region) ? 2 : 1);
  const total = [...usable.values()].reduce((sum, count) => sum + count, 0);
  return usable.size === 3 && total < systemVotersMax ? 3 : systemVotersMax;
}

/** Chooses the voter of shard 1 to demote, keeping at least `managersMin` voters with the manager role. */
function voterToDemote(
  nodes: Candidates,
  voting: readonly PlacedNode[],
  managersMin: number,
): number {
  const hasSpareManager = voting.filter(mayManage).length > managersMin;
  const spare = voting.filter((node) => hasSpareManager || !mayManage(node)).map(({ id }) => id);
  return nodes
    .ranked(
      nodes.movable(spare),
      voting.map(({ id }) => id),
    )
    .at(-1)!;
}

function keepsShards(node: PlacedNode): boolean {
  return !node.isLeaving && node.holdsShards !== false;
}

function canReceive(node: PlacedNode): boolean {
  return node.isReachable && !node.isFull;
}

function mayManage(node: PlacedNode): boolean {
  return node.mayManage !== false;
}

/**
 * Whether the voters are concentrated in a region, datacenter, rack or machine that does not contain this node. They
 * count as concentrated if losing that failure domain would leave them without a majority.
 */
function weakensMajority(
  node: PlacedNode,
  voting: readonly PlacedNode[],
  all: readonly PlacedNode[],
): boolean {
  return domainsOf(node).some((own, level) => {
    // With only two domains at this level, one of them always holds half of the voters.
    if (new Set(all.map((each) => domainsOf(each)[level])).size < 3) return false;
    const domains = voting.map((each) => domainsOf(each)[level]);
    return domains.some(
      (domain) =>
        domain !== own && 2 * domains.filter((each) => each === domain).length >= domains.length,
    );
  });
}

function without(ids: readonly number[], gone: number): number[] {
  return ids.filter((id) => id !== gone);
}
