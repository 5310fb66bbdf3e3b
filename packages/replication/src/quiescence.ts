import { assert, probe } from '@themisdb/base';
import { makeMessage, MessageType, type Message, type RawNode } from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';
import type { RaftBatch } from './contract.ts';
import { hashOf, type NodeHeartbeats, type PeerNode, type Sleeper } from './node-heartbeats.ts';
import { ticksOf } from './timing.ts';

export interface QuiescenceDeps {
  readonly heartbeats: NodeHeartbeats;
  /** Adds the replica to those that the node ticks. */
  readonly startTicking: () => void;
  /** Calls into the core without waking the replica. */
  readonly step: (run: (core: RawNode) => void) => void;
  readonly send: (to: number, messages: readonly Message[]) => void;
}

/** The state in which a replica quiesced. */
interface Sleep extends Sleeper {
  readonly term: number;
  readonly index: number;
  /** By replica id: on a leader the followers that it quiesced, on a follower the leader. */
  readonly peers: ReadonlyMap<number, PeerNode>;
  /** Set on a follower, with the number of its heartbeats that had matched before. */
  readonly leader?: { readonly node: PeerNode; readonly matches: number };
}

/** A leader quiesces after this many heartbeat intervals without work. */
const idleHeartbeats = 2;

/**
 * Quiescence: an idle Raft group stops ticking, and node heartbeats stand in for its Raft heartbeats, so
 * the cost of an idle node does not depend on its number of shards. The Raft core only sees fewer ticks.
 *
 * 1. A leader whose log is committed, applied and matched by all reachable followers (a quorum) sends them
 *    a last heartbeat. It marks this batch, and every later one until it wakes, as `isQuiesced`.
 * 2. A follower quiesces when such a heartbeat commits its whole log.
 * 3. Each node heartbeat carries the hash of the quiesced groups that its sender leads for the recipient.
 *    If the recipient's hash differs twice in a row, both wake all these groups. That repairs lost and
 *    reordered messages, and reveals a leader that stopped while its node lives.
 *
 * A replica wakes on a proposal or any other call into the core, and on any message except those of a
 * ReadIndex round; a round wakes it only if it stays unanswered for an interval. It also wakes when the
 * connection to the node of its leader or of a follower breaks, when that node has been silent for an
 * election timeout, and when it returns or restarts. Nothing is persisted: a replica starts awake.
 *
 * Invariants:
 * 1. The term and the log of a quiesced replica do not change.
 * 2. A follower that wakes is given the ticks that it missed since it last heard from its leader, so
 *    failover is no slower. It is never given more, because a lease may rely on its election timeout.
 */
export class Quiescence {
  readonly #context: ReplicaContext;
  readonly #deps: QuiescenceDeps;
  readonly #ticks: ReturnType<typeof ticksOf>;
  #sleep: Sleep | undefined;
  #idleTicks = 0;
  /** The node's tick at which a quiesced follower received the last batch from its leader. */
  #contactTick = 0;

  constructor(context: ReplicaContext, deps: QuiescenceDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#ticks = ticksOf(context.timing);
  }

  get isQuiesced(): boolean {
    return this.#sleep !== undefined;
  }

  /** Whether this replica is the leader and has quiesced that follower. */
  hasQuiesced(follower: number): boolean {
    const sleep = this.#sleep;
    return sleep !== undefined && sleep.leader === undefined && sleep.peers.has(follower);
  }

  /**
   * A time before which every acknowledged write is applied here, or -Infinity. A matching node heartbeat
   * shows that the leader was still at this term and index after the time that it echoes. If the two
   * replicas are a quorum, no other leader can have existed then.
   */
  get freshMs(): number {
    const { machine, log } = this.#context;
    const sleep = this.#sleep;
    if (sleep?.leader === undefined) return Number.NEGATIVE_INFINITY;
    this.#assertUnchanged(sleep);
    const { node, matches } = sleep.leader;
    const isFresh =
      node.matches > matches &&
      machine.applied.index >= sleep.index &&
      this.#isQuorum([log.state.replicaId, ...sleep.peers.keys()]);
    return isFresh ? node.matchedAfterMs : Number.NEGATIVE_INFINITY;
  }

  /**
   * Quiesces the group if it has been idle for long enough. Call it before the core's tick, whose ordinary
   * heartbeat could otherwise overtake the last one.
   */
  tick(): void {
    if (this.isQuiesced || ++this.#idleTicks <= idleHeartbeats * this.#ticks.heartbeat) return;
    const { group, state } = this.#context;
    // A replica that waits to be added to a group has no use for ticks either.
    if (group.membership.nodes.size === 0) return this.#quiesce(new Map());
    const followers = state.isLeading ? this.#idleFollowers() : undefined;
    if (followers === undefined) return;
    this.#quiesce(followers);
    const heartbeat = { from: this.#context.log.state.replicaId, term: state.term };
    for (const to of followers.keys())
      this.#deps.send(to, [
        makeMessage(MessageType.Heartbeat, { ...heartbeat, to, commit: state.commitIndex }),
      ]);
  }

  /** Call it before the core gets a batch, which may wake the replica. */
  beforeBatch(batch: RaftBatch): void {
    if (!this.#isQuiet(batch)) this.#wake(batch.from);
  }

  /** Call it after the core got a batch, which may quiesce a follower. */
  afterBatch(batch: RaftBatch): void {
    if (!batch.isQuiesced) return;
    this.#contactTick = this.#deps.heartbeats.now;
    if (this.#sleep === undefined) this.#follow(batch);
  }

  /** Wakes the replica for a call into the core, whose messages will wake the others. */
  wakeForWork(): void {
    this.#wake(undefined);
  }

  /** Wakes the replica, and the others by an empty batch. */
  wake(): void {
    const peers = this.#sleep?.peers.keys() ?? [];
    this.#wake(undefined);
    if (!this.#context.isStopped) for (const id of peers) this.#deps.send(id, []);
  }

  /** Whether the batch leaves a quiesced replica as it is, and does not count as work for a leader. */
  #isQuiet({ from, messages, isQuiesced }: RaftBatch): boolean {
    const { state } = this.#context;
    if (messages.length === 0 || this.#sleep?.peers.has(from) === false) return false;
    const isLeader = state.leading !== undefined;
    if (!isLeader && !isQuiesced) return false;
    return messages.every(({ type, term }) =>
      type === MessageType.ReadIndex
        ? isLeader
        : term === state.term &&
          (isLeader
            ? type === MessageType.HeartbeatResp
            : type === MessageType.Heartbeat || type === MessageType.ReadIndexResp),
    );
  }

  /** Returns the followers to quiesce, or undefined if the group still has work to do. */
  #idleFollowers(): Map<number, PeerNode> | undefined {
    const { core, group, state, machine, log } = this.#context;
    const { heartbeats } = this.#deps;
    if (machine.applied.index !== state.lastIndex || group.jointMs !== undefined) return undefined;
    const { progress, leadTransferee } = core.status();
    if (leadTransferee !== 0) return undefined;
    const followers = new Map<number, PeerNode>();
    for (const id of group.others) {
      const node = heartbeats.peer(group.nodeOf(id)!);
      const isReachable = !heartbeats.isSilent(node);
      // The node and its replica must agree: both answer, or neither does.
      if (isReachable !== group.isActive(id)) return undefined;
      if (!isReachable) continue;
      const member = progress.get(id);
      if (member?.match !== state.lastIndex || member.state !== 'replicate') return undefined;
      followers.set(id, node);
    }
    return this.#isQuorum([log.state.replicaId, ...followers.keys()]) ? followers : undefined;
  }

  #follow({ from, messages }: RaftBatch): void {
    const { state, group, isStopped } = this.#context;
    const isLast = messages.some(
      ({ type, term, commit }) =>
        type === MessageType.Heartbeat && term === state.term && commit === state.lastIndex,
    );
    if (!isLast || state.leader !== from || isStopped) return;
    const node = this.#deps.heartbeats.peer(group.nodeOf(from)!);
    this.#quiesce(new Map([[from, node]]), node);
  }

  #quiesce(peers: ReadonlyMap<number, PeerNode>, leader?: PeerNode): void {
    const { shard, state, group } = this.#context;
    const { term, lastIndex: index } = state;
    const sleep: Sleep = {
      term,
      index,
      peers,
      hash: hashOf(shard, term, index),
      wake: () => this.wake(),
      ...(leader && { leader: { node: leader, matches: leader.matches } }),
    };
    this.#sleep = sleep;
    for (const node of peers.values()) (leader ? node.followed : node.led).add(sleep);
    if (leader === undefined) group.activity.useNodeHeartbeats(peers);
    probe('a replica quiesced');
  }

  /** `sender` is the replica whose batch caused this, if any. */
  #wake(sender: number | undefined): void {
    this.#idleTicks = 0;
    const sleep = this.#sleep;
    if (sleep === undefined) return;
    const { group, isStopped } = this.#context;
    this.#sleep = undefined;
    for (const node of sleep.peers.values())
      (sleep.leader ? node.followed : node.led).delete(sleep);
    group.activity.useNodeHeartbeats(undefined);
    if (isStopped) return;
    this.#assertUnchanged(sleep);
    this.#deps.startTicking();
    if (sleep.leader === undefined) return this.#catchUpLeader(sleep);
    if (sender !== undefined && sleep.peers.has(sender)) return;
    this.#catchUpFollower(sleep.leader.node);
    // The leader may not have received what woke this follower.
    if (sender !== undefined) for (const id of sleep.peers.keys()) this.#deps.send(id, []);
  }

  /** A leader that lost its quorum to silence has already waited an election timeout. */
  #catchUpLeader({ peers }: Sleep): void {
    const { heartbeats, step } = this.#deps;
    const heard = [this.#context.log.state.replicaId];
    for (const [id, node] of peers) if (!heartbeats.isSilent(node)) heard.push(id);
    if (heard.length > peers.size || this.#isQuorum(heard)) return;
    step((core) => tickTimes(core, this.#ticks.election));
  }

  /** Invariant 2. */
  #catchUpFollower(leader: PeerNode): void {
    const { election } = this.#ticks;
    const missed = this.#deps.heartbeats.now - Math.max(this.#contactTick, leader.matchedTick);
    this.#deps.step((core) => {
      if (2 * missed > election)
        core.setRandomizedElectionTimeout(election + this.#campaignDelay());
      tickTimes(core, Math.min(missed, election));
    });
  }

  /**
   * The followers of a dead node notice it together, and have equal logs. They campaign in turn, because
   * random timeouts would split the vote in some of hundreds of groups. The order varies with the shard.
   */
  #campaignDelay(): number {
    const { group, state, shard, log } = this.#context;
    const voters = group.membership.confState.voters.filter((id) => id !== state.leader);
    const rank = voters.filter((id) => id < log.state.replicaId).length;
    const turn = (rank + shard) % Math.max(1, voters.length);
    return 1 + turn * Math.max(1, Math.floor(this.#ticks.election / (voters.length + 1)));
  }

  #isQuorum(replicas: readonly number[]): boolean {
    const { voters, votersOutgoing } = this.#context.group.membership.confState;
    const present = voters.filter((id) => replicas.includes(id)).length;
    return votersOutgoing.length === 0 && 2 * present > voters.length;
  }

  #assertUnchanged({ term, index }: Sleep): void {
    const { state } = this.#context;
    assert(
      state.term === term && state.lastIndex === index,
      'invariant 1: the term and the log of a quiesced replica do not change',
    );
  }
}

function tickTimes(core: RawNode, ticks: number): void {
  for (let n = 0; n < ticks; n++) core.tick();
}
