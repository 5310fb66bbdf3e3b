import { probe } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { makeMessage, MessageType, type Message, type RawNode } from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';
import type { RaftBatch } from '../contract/contract.ts';
import {
  hashOf,
  type NodeHeartbeats,
  type PeerNode,
  type QuiescedReplica,
} from '../transport/node-heartbeats.ts';
import { ticksOf } from '../contract/timing.ts';

export interface QuiescenceDeps {
  readonly heartbeats: NodeHeartbeats;
  /** Adds the replica to those that the node ticks. */
  readonly startTicking: () => void;
  /** Calls into the core without waking the replica. */
  readonly step: (run: (core: RawNode) => void) => void;
  readonly send: (to: number, messages: readonly Message[]) => void;
}

/** The state in which a replica quiesced. */
interface Sleep extends QuiescedReplica {
  readonly term: number;
  readonly index: number;
  /**
   * The peers' nodes, by replica id. On a leader, these are the followers that it quiesced. On a
   * follower, the only peer is the leader.
   */
  readonly peers: ReadonlyMap<number, PeerNode>;
  /**
   * Set only on a follower: the leader's node, and the value of its `matches` counter when this replica went
   * idle.
   */
  readonly leader?: { readonly node: PeerNode; readonly matches: number };
}

/** A leader quiesces after this many heartbeat intervals without work. */
const idleHeartbeats = 2;

/**
 * Quiescence: an idle Raft group stops ticking, and node heartbeats stand in for its Raft heartbeats, so
 * the cost of an idle node does not depend on its number of shards. The Raft core only sees fewer ticks.
 *
 * 1. When a leader's log is committed, applied, and matched by all reachable followers, and these form a
 *    quorum with the leader, it sends them a final heartbeat. It marks that batch as `isQuiesced`, and
 *    likewise every later batch until it wakes.
 * 2. A follower quiesces when such a heartbeat commits its whole log.
 * 3. Each node heartbeat carries a hash of the quiesced groups that the sender leads and the recipient
 *    follows. If the recipient's own hash differs twice in a row, both nodes wake all these groups. This
 *    repairs the effects of lost and reordered messages, and detects a leader that has stopped while its
 *    node is still running.
 *
 * A replica wakes on a proposal or any other call into the core, and on any message except those of a
 * ReadIndex round. A ReadIndex round wakes it only if no response arrives within a heartbeat interval. The
 * replica also wakes when the node of its leader, or of one of its followers, disconnects, is silent for an
 * election timeout, comes back, or restarts. Nothing is persisted, so a replica always starts awake.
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
   * Returns a time such that this idle follower has applied every write acknowledged before it, or -Infinity
   * if no such time is known.
   *
   * A node heartbeat with a matching hash shows that the leader had written nothing new when it sent the
   * heartbeat. If the leader and this follower together form a quorum, no other leader can have existed at
   * that time either.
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
      this.#context.group.isQuorum([log.state.replicaId, ...sleep.peers.keys()]);
    return isFresh ? node.matchedAfterMs : Number.NEGATIVE_INFINITY;
  }

  /**
   * Quiesces the group if it has been idle for long enough. Call this before ticking the core, because the
   * core's regular heartbeat could otherwise overtake the final one.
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

  /** Wakes the replica if the batch requires it. Call this before passing the batch to the core. */
  beforeBatch(batch: RaftBatch): void {
    if (!this.#isQuiet(batch)) this.#wake(batch.from);
  }

  /** Quiesces a follower if the batch allows it. Call this after passing the batch to the core. */
  afterBatch(batch: RaftBatch): void {
    if (!batch.isQuiesced) return;
    this.#contactTick = this.#deps.heartbeats.now;
    if (this.#sleep === undefined) this.#follow(batch);
  }

  /**
   * Wakes the replica before a call into the core. The messages that result from the call will wake its
   * peers.
   */
  wakeForWork(): void {
    this.#wake(undefined);
  }

  /** Wakes the replica, and wakes its peers by sending them an empty batch. */
  wake(): void {
    const peers = this.#sleep?.peers.keys() ?? [];
    this.#wake(undefined);
    if (!this.#context.isStopped) for (const id of peers) this.#deps.send(id, []);
  }

  /**
   * Whether a batch is routine traffic, which neither wakes a quiesced replica nor counts as work for a
   * leader.
   */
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
      // Do not quiesce if a node responds but its replica does not, or vice versa.
      if (isReachable !== group.isActive(id)) return undefined;
      if (!isReachable) continue;
      const member = progress.get(id);
      if (member?.match !== state.lastIndex || member.state !== 'replicate') return undefined;
      followers.set(id, node);
    }
    return group.isQuorum([log.state.replicaId, ...followers.keys()]) ? followers : undefined;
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

  /** Wakes the replica. `sender` is the replica whose batch caused the wake-up, if any. */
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
    if (sleep.leader === undefined) return;
    if (sender !== undefined && sleep.peers.has(sender)) return;
    this.#catchUpFollower(sleep.leader.node);
    // Wake the leader too, because it may not have received the message that woke this follower.
    if (sender !== undefined) for (const id of sleep.peers.keys()) this.#deps.send(id, []);
  }

  /** Gives a waking follower the ticks that it missed while it was quiesced (invariant 2). */
  #catchUpFollower(leader: PeerNode): void {
    const { election } = this.#ticks;
    const missed = this.#deps.heartbeats.now - Math.max(this.#contactTick, leader.matchedTick);
    this.#deps.step((core) => {
      if (2 * missed > election) core.setRandomizedElectionTimeout(election + this.campaignDelay());
      tickTimes(core, Math.min(missed, election));
    });
  }

  /**
   * Returns the number of ticks by which this follower delays its campaign. When a node fails, the followers
   * of its idle groups all notice at the same moment. With hundreds of groups, random timeouts would split
   * the vote in some of them. The followers therefore campaign in a fixed order, which differs from shard to
   * shard.
   */
  campaignDelay(): number {
    const { group, state, shard, log } = this.#context;
    const voters = group.membership.confState.voters.filter((id) => id !== state.leader);
    const rank = voters.filter((id) => id < log.state.replicaId).length;
    const turn = (rank + shard) % Math.max(1, voters.length);
    return 1 + turn * Math.max(1, Math.floor(this.#ticks.election / (voters.length + 1)));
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
