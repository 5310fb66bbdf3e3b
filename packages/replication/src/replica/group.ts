import type { Clock } from '@themisdb/base';
import { PeerActivity } from './peer-activity.ts';
import { replicaOn, type Membership } from '../log/membership.ts';
import type { ReplicaLog } from '../log/replica-log.ts';

/** One replica's view of its Raft group: the members, their nodes and their recent activity. */
export class Group {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #log: Pick<ReplicaLog, 'state'>;
  readonly activity: PeerActivity;
  #membership: Membership;
  #others: readonly number[] = [];
  #isAlone = false;
  /** When the configuration became joint, or when leaving it was last proposed. */
  jointMs: number | undefined;
  /** Called after each membership change. */
  onChange: () => void = () => undefined;

  constructor(deps: {
    readonly clock: Pick<Clock, 'monotonicMs'>;
    readonly log: Pick<ReplicaLog, 'state'>;
    readonly membership: Membership;
    /** A peer that has been silent for this long counts as inactive. */
    readonly silenceMs: number;
  }) {
    this.#clock = deps.clock;
    this.#log = deps.log;
    this.activity = new PeerActivity(deps.clock, deps.silenceMs);
    this.#membership = deps.membership;
    this.set(deps.membership);
  }

  get membership(): Membership {
    return this.#membership;
  }

  /** All voters and learners except this replica. */
  get others(): readonly number[] {
    return this.#others;
  }

  /** Whether this replica is the only member. */
  get isAlone(): boolean {
    return this.#isAlone;
  }

  set(membership: Membership): void {
    this.#membership = membership;
    const { voters, learners, votersOutgoing } = membership.confState;
    const all = new Set([...voters, ...learners, ...votersOutgoing]);
    this.#isAlone = all.delete(this.#log.state.replicaId) && all.size === 0;
    this.#others = [...all];
    this.jointMs = votersOutgoing.length > 0 ? this.#clock.monotonicMs() : undefined;
    this.onChange();
  }

  /** Returns the node of a member or any other known replica. */
  nodeOf(replica: number): number | undefined {
    return this.#membership.nodes.get(replica) ?? this.#log.state.peers.get(replica)?.nodeId;
  }

  /** Whether that replica is a member. */
  knows(replica: number): boolean {
    return this.#membership.nodes.has(replica);
  }

  /** Returns the replica id of the member on `node`. */
  replicaOn(node: number): number | undefined {
    return replicaOn(this.#membership, node);
  }

  /** Always false in a joint configuration. */
  isQuorum(replicas: readonly number[]): boolean {
    const { voters, votersOutgoing } = this.#membership.confState;
    const present = voters.filter((id) => replicas.includes(id)).length;
    return votersOutgoing.length === 0 && 2 * present > voters.length;
  }

  isActive(replica: number, asOfMs?: number): boolean {
    return replica === this.#log.state.replicaId || this.activity.isActive(replica, asOfMs);
  }
}
