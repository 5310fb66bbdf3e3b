import type { Env } from '@themisdb/base';
import type { NodeHeartbeat, RaftTransport } from '../contract/contract.ts';
import { ticksOf, type Timing } from '../contract/timing.ts';

/** An idle (quiesced) replica. Heartbeats between nodes take the place of its Raft heartbeats. */
export interface QuiescedReplica {
  /** Identifies the shard, term and last index at which the replica quiesced. See `hashOf`. */
  readonly hash: number;
  wake(): void;
}

/** A peer counts as failed after this many election timeouts, which is when an election begins on average. */
export const failureTimeouts = 1.5;

const hashModulus: number = 2 ** 52;

/**
 * Hashes the position at which a replica went idle to 52 bits. The hash of a set of replicas is the sum of
 * their hashes, so it is cheap to update.
 */
export function hashOf(shard: number, term: number, index: number): number {
  const lane = (seed: number): number =>
    [shard, term, index, index / 2 ** 32].reduce((hash, value) => {
      const mixed = Math.imul(hash ^ value, 0x85eb_ca6b);
      const again = Math.imul(mixed ^ (mixed >>> 15), 0xc2b2_ae35);
      return again ^ (again >>> 16);
    }, seed) >>> 0;
  return (lane(0x9e37_79b9) >>> 12) * 2 ** 32 + lane(0x7f4a_7c15);
}

/** A set of quiesced replicas, with its hash. */
export class QuiescedReplicaSet {
  readonly #all = new Set<QuiescedReplica>();
  #hash = 0;

  get hash(): number {
    return this.#hash;
  }

  add(sleeper: QuiescedReplica): void {
    this.#all.add(sleeper);
    this.#hash = (this.#hash + sleeper.hash) % hashModulus;
  }

  delete(sleeper: QuiescedReplica): void {
    if (this.#all.delete(sleeper))
      this.#hash = (this.#hash + hashModulus - sleeper.hash) % hashModulus;
  }

  /** Wakes all replicas in the set. Each one removes itself from the set as it wakes. */
  wake(): void {
    for (const sleeper of this.#all) sleeper.wake();
  }
}

/** What this node knows about another node from its heartbeats. */
export class PeerNode {
  /** The quiesced groups that this node leads, and in which the peer follows. */
  readonly led: QuiescedReplicaSet = new QuiescedReplicaSet();
  /** The quiesced groups that the peer leads. */
  readonly followed: QuiescedReplicaSet = new QuiescedReplicaSet();
  last: NodeHeartbeat | undefined;
  heardTick: number = Number.NEGATIVE_INFINITY;
  heardMs: number = Number.NEGATIVE_INFINITY;
  /** The tick at which the peer last echoed a new heartbeat, which shows that both directions work. */
  answeredTick: number = Number.POSITIVE_INFINITY;
  /** Whether a replica here has given the peer up as its leader since then. */
  isDeposed = false;
  /** The tick at which the peer last resumed after a pause, other than a restart. */
  resumedTick: number = Number.NEGATIVE_INFINITY;
  /**
   * The number of heartbeats from the peer that agreed with this node about the idle groups in `followed`.
   * `matchedTick` is the tick of the latest such heartbeat.
   */
  matches = 0;
  matchedTick: number = Number.NEGATIVE_INFINITY;
  /** The peer sent its last matching heartbeat no earlier than this time on the local monotonic clock. */
  matchedAfterMs: number = Number.NEGATIVE_INFINITY;
  /** The number of consecutive heartbeats whose hash differed from that of `followed`. */
  mismatches = 0;
  /**
   * Whether the next heartbeat must ask the peer to wake the groups that it leads and this node follows.
   */
  mustAskToWake = false;
}

export interface NodeHeartbeatsDeps {
  readonly env: Pick<Env, 'clock' | 'random'>;
  readonly timing: Timing;
  readonly transport: Pick<RaftTransport, 'sendHeartbeat' | 'disconnect'>;
  /** Lists the other nodes of all groups. Called only after `membersChanged`. */
  readonly listPeers: () => ReadonlySet<number>;
  /** Called when a heartbeat arrives from a node that is new, was silent, or has restarted. */
  readonly onReturn: (node: number) => void;
}

/**
 * Exchanges one heartbeat per interval with each node that shares a Raft group with this one, in place of
 * the Raft heartbeats of all quiesced groups. See `quiescence.ts` for the protocol.
 *
 * Silence is counted in ticks, as in the Raft core, so a node whose event loop was blocked does not
 * consider its peers dead.
 */
export class NodeHeartbeats {
  readonly #deps: NodeHeartbeatsDeps;
  readonly #process: number;
  readonly #peers = new Map<number, PeerNode>();
  readonly #ticks: ReturnType<typeof ticksOf>;
  #sharing: ReadonlySet<number> | undefined;
  #now = 0;

  constructor(deps: NodeHeartbeatsDeps) {
    this.#deps = deps;
    this.#process = deps.env.random.u32() + 1;
    this.#ticks = ticksOf(deps.timing);
  }

  /** The number of ticks since the node started. */
  get now(): number {
    return this.#now;
  }

  peer(node: number): PeerNode {
    let peer = this.#peers.get(node);
    if (peer === undefined) this.#peers.set(node, (peer = new PeerNode()));
    return peer;
  }

  isSilent({ heardTick }: PeerNode, electionTimeouts = 1): boolean {
    return this.#now - heardTick >= electionTimeouts * this.#ticks.election;
  }

  /** Whether a node has paused within the last ten election timeouts, and so is likely to do it again. */
  isUnsteady(node: number): boolean {
    return (
      this.#now - (this.#peers.get(node)?.resumedTick ?? -Infinity) < 10 * this.#ticks.election
    );
  }

  membersChanged(): void {
    this.#sharing = undefined;
  }

  /** Counts a tick, and wakes the groups that depend on a silent node. */
  tick(): void {
    this.#now++;
    for (const [node, peer] of this.#peers) {
      if (peer.isDeposed) this.#disconnectIfDead(node, peer);
      if (!this.isSilent(peer)) continue;
      peer.followed.wake();
      peer.led.wake();
    }
  }

  /** Sends the heartbeats if this tick ends an interval. */
  sendWhenDue(): void {
    if (this.#now % this.#ticks.heartbeat !== 0) return;
    const sharing = (this.#sharing ??= this.#deps.listPeers());
    for (const node of sharing) this.#send(node, true);
    // Also respond to peers that claim to share a group, because this node may be joining a group whose
    // members it does not know yet.
    for (const [node, peer] of this.#peers)
      if (!sharing.has(node) && peer.last?.sharesGroup === true && !this.isSilent(peer))
        this.#send(node, false);
  }

  receive(node: number, heartbeat: NodeHeartbeat): void {
    const peer = this.peer(node);
    const isNewProcess = peer.last?.process !== heartbeat.process;
    const hasReturned = isNewProcess || this.isSilent(peer);
    if (isNewProcess) peer.followed.wake();
    else if (2 * (this.#now - peer.heardTick) >= this.#ticks.election) peer.resumedTick = this.#now;
    if (hasReturned) this.#deps.onReturn(node);
    if (heartbeat.asksToWake) peer.led.wake();
    if (heartbeat.echo.sentMs !== peer.last?.echo.sentMs) {
      peer.answeredTick = this.#now;
      peer.isDeposed = false;
    }
    peer.last = heartbeat;
    peer.heardTick = this.#now;
    peer.heardMs = this.#deps.env.clock.monotonicMs();
    this.#compare(peer, heartbeat);
  }

  /**
   * Requests to a failed leader would wait for the timeout of its connection, long after the election. The pause lets the
   * other groups that it leads notice the failure, so that their requests do not wait for the next connection.
   */
  #disconnectIfDead(node: number, peer: PeerNode): void {
    if (this.#now - peer.answeredTick < failureTimeouts * this.#ticks.election) return;
    // A node that hears nobody may still be able to send, and needs its connections to say that it has stepped down.
    if ([...this.#peers.values()].every((each) => this.isSilent(each))) return;
    const { transport, timing } = this.#deps;
    peer.answeredTick = Number.POSITIVE_INFINITY;
    // A node that has left all groups stops its heartbeats.
    if (this.#sharing?.has(node) === true) transport.disconnect?.(node, 2 * timing.heartbeatMs);
  }

  #compare(peer: PeerNode, { hash, echo }: NodeHeartbeat): void {
    if (hash === peer.followed.hash) {
      peer.mismatches = 0;
      peer.matches++;
      peer.matchedTick = this.#now;
      peer.matchedAfterMs = echo.process === this.#process ? echo.sentMs : Number.NEGATIVE_INFINITY;
    } else if (++peer.mismatches === 2) {
      // Act only on the second mismatch, because a single one may be caused by a message in flight.
      peer.mismatches = 0;
      peer.mustAskToWake = true;
      peer.followed.wake();
    }
  }

  #send(node: number, sharesGroup: boolean): void {
    const { env, transport } = this.#deps;
    const peer = this.peer(node);
    transport.sendHeartbeat(node, {
      process: this.#process,
      sentMs: Math.floor(env.clock.monotonicMs()),
      echo: { process: peer.last?.process ?? 0, sentMs: peer.last?.sentMs ?? 0 },
      hash: peer.led.hash,
      asksToWake: peer.mustAskToWake,
      sharesGroup,
    });
    peer.mustAskToWake = false;
  }
}
