import {
  andThen,
  Cancellation,
  hasCode,
  isThemisError,
  settle,
  type Awaitable,
  type Env,
} from '@themisdb/base';
import { assert, failShared } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import type { ReadOptions, Replica, ReplicaStatus } from '@themisdb/replication';
import type { LeadershipProof } from '@themisdb/storage';

const catchUpTryMs = 5000;
/** A replica that needs longer than this to catch up *lags*, and its node reads at the leader until it is quick again. */
const lagMsMax = 500;

/**
 * Tracks the leader of a shard as seen by the local replica, and performs the leadership check (Raft's
 * ReadIndex) that must precede the response to a read. The only replica of a group always leads and
 * needs no check. A node without a replica of the shard learns the leader through `LeaderLookup`.
 */
export class Leadership {
  readonly shard: number;
  readonly nodeId: number;
  /** The nodes that have a replica, according to the shard directory. */
  memberHints: readonly number[] = [];
  /** A node of this region that has a replica, if the leader is in another region. It serves the reads that may lag. */
  nearReplica: number | undefined;
  #replica: Replica | undefined;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #waiters = new Set<() => void>();
  readonly #listeners: (() => void)[] = [];
  readonly #closing = new Cancellation();
  #leader: number | undefined;
  /** The leader according to other nodes. */
  #leaderHint: number | undefined;
  #isMember = false;
  #isVoter = false;
  #isCatchingUp = false;
  #term = 0;
  #changedMs = 0;
  /** The last term in which this node was the leader and had applied all entries of earlier terms. */
  #readyTerm: number | undefined;
  #isFailed = false;
  #hasCaughtUp = false;
  #isLagging = false;
  #changes = 0;

  constructor(at: Pick<ReplicaStatus, 'shard' | 'nodeId'>, env: Pick<Env, 'clock' | 'timers'>) {
    this.shard = at.shard;
    this.nodeId = at.nodeId;
    this.#env = env;
  }

  static of(replica: Replica, env: Pick<Env, 'clock' | 'timers'>): Leadership {
    const leadership = new Leadership(replica.status(), env);
    leadership.attach(replica);
    return leadership;
  }

  /** Follows the replica that this node has opened for the shard. */
  attach(replica: Replica): void {
    assert(this.#replica === undefined, 'a node opens one replica of a shard');
    this.#replica = replica;
    this.#changed(replica.status());
    replica.onRoleChange((status) => this.#changed(status));
  }

  /** This node's replica. Undefined if the node has never been a member of the shard. */
  get localReplica(): Replica | undefined {
    return this.#replica;
  }

  /**
   * The local replica, which must exist. Use it only for a shard that this node leads, or for shard 1, which
   * every node has.
   */
  get replica(): Replica {
    assert(this.#replica !== undefined, 'this node has a replica of the shard');
    return this.#replica;
  }

  /** The id of the leader, if known. */
  get leader(): number | undefined {
    return this.#isMember ? this.#leader : this.#leaderHint;
  }

  /** Whether this node has a replica in the shard's group. */
  get isMember(): boolean {
    return this.#isMember;
  }

  get isVoter(): boolean {
    return this.#isVoter;
  }

  get isLeading(): boolean {
    return this.#leader === this.nodeId && !this.#isFailed;
  }

  /** The time since this node has learned of the present leader. Infinite if that leader had no predecessor elsewhere. */
  get sinceTakeoverMs(): number {
    return this.#term <= 1 || this.replica.isAlone ? Infinity : this.#now() - this.#changedMs;
  }

  /** Whether a request is waiting for a change of leader. */
  get isAwaited(): boolean {
    return this.#waiters.size > 0;
  }

  /** The number of leader changes this node has seen. */
  get changes(): number {
    return this.#changes;
  }

  /**
   * Whether the replica has caught up with the leader at least once since startup. True for non-members.
   */
  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp || !this.#isMember;
  }

  /** Whether this node's replica is close enough to its leader to serve statements. */
  get isUpToDate(): boolean {
    return this.#hasCaughtUp && !this.#isLagging && this.knownLeader !== undefined;
  }

  /** The term in which this node leads, if `begin` would not have to wait. */
  get servingTerm(): number | undefined {
    const isServing =
      this.isLeading && this.#term === this.#readyTerm && this.replica.hasAppliedCommitted;
    return isServing ? this.#term : undefined;
  }

  /** See `Shard.catchUp`. */
  catchUp(): Awaitable<boolean> {
    if (!this.isUpToDate) return false;
    return settle(
      () => this.replica.awaitReadable({ type: 'strong' }, { timeoutMs: lagMsMax }),
      () => this.#isMember,
      (error) => {
        if (!isThemisError(error)) throw error;
        this.noteLag();
        return false;
      },
    );
  }

  /** Call this when a read has waited for this node's replica in vain. */
  noteLag(): void {
    if (!this.#isLagging) this.#outlastLag().catch(failShared);
  }

  /** Returns the proof for a call to the leader, if this node has a follower that can give one. */
  proof(): LeadershipProof | undefined {
    const { nodeId: node, knownLeader: leader } = this;
    if (!this.#isMember || leader === undefined || leader === node) return undefined;
    const isCheckedBySender = !this.replica.isQuorumWith(leader);
    if (isCheckedBySender && !this.isUpToDate) return undefined;
    return { node, term: this.replica.term, isCheckedBySender };
  }

  /** Whether a call with this proof needs no check of the leadership. */
  isProvenBy(proof: LeadershipProof | undefined): boolean {
    if (proof === undefined || proof.term !== this.replica.leadingTerm) return false;
    return proof.isCheckedBySender || this.replica.isQuorumWith(proof.node);
  }

  /** Records the leader that other nodes report, or clears a stale hint. Members ignore the hint. */
  setLeaderHint(leader: number | undefined): void {
    const hint = leader === this.nodeId ? undefined : leader;
    if (this.#leaderHint === hint) return;
    this.#leaderHint = hint;
    if (!this.#isMember) this.#notify();
  }

  /** Calls `listener` after each change of role, term, leader or members. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** The result of `awaitLeader`, if it would not have to wait. */
  get knownLeader(): number | undefined {
    return this.#isFailed ? undefined : this.leader;
  }

  /** Waits for a leader and resolves with its id, or with undefined after `timeoutMs`. */
  async awaitLeader(timeoutMs: number, signal?: () => AbortSignal): Promise<number | undefined> {
    const endMs = this.#now() + timeoutMs;
    while (this.leader === undefined || this.#isFailed) {
      const leftMs = endMs - this.#now();
      if (leftMs <= 0) return undefined;
      await this.awaitChange(leftMs, signal?.());
    }
    return this.leader;
  }

  /** Resolves when role, term or leader change, or after `timeoutMs`. */
  awaitChange(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      const settle = (then: () => void) => (): void => {
        this.#waiters.delete(wake);
        timer.cancel();
        signal?.removeEventListener('abort', aborted);
        then();
      };
      const wake = settle(resolve);
      const aborted = settle(() => reject(signal!.reason as Error));
      const timer = this.#env.timers.after(timeoutMs, wake);
      signal?.addEventListener('abort', aborted, { once: true });
      this.#waiters.add(wake);
    });
  }

  /**
   * Starts a request on the leader. Waits until every entry committed before the call is applied,
   * because a follower may already have exposed it to clients.
   * @returns The current term, to be passed to `confirm`.
   * @throws NO_LEADER, NOT_LEADER
   */
  begin(options: ReadOptions): Awaitable<number> {
    const term = this.#term;
    if (term === this.#readyTerm)
      return andThen(this.replica.awaitReadable({ type: 'committed' }, options), () => term);
    return andThen(this.confirm(term, options), () => (this.#readyTerm = term));
  }

  /**
   * The leadership check: confirms with a majority that this node was still the leader of `term` at the
   * time of the call, so that all earlier reads were current. Without it, a deposed leader could return
   * stale data.
   * @throws NO_LEADER, NOT_LEADER
   */
  confirm(term: number, options: ReadOptions): Awaitable<void> {
    const { replica } = this;
    if (replica.isAlone) return;
    if (!this.isLeading) throw this.notLeader();
    return andThen(replica.awaitReadable({ type: 'strong' }, options), () => {
      if (replica.leadingTerm !== term) throw this.notLeader();
    });
  }

  notLeader(): Error {
    const { nodeId } = this;
    // Name the leader only if the local replica knows it. Stale hints on two nodes could cause a
    // redirect loop.
    const leader = this.#isMember ? this.#leader : undefined;
    const isUnknown = leader === undefined || leader === nodeId;
    const where = isUnknown ? 'an election is in progress' : `node ${leader} leads`;
    return themisError('NOT_LEADER', {
      message: `node ${nodeId} does not lead the shard: ${where}`,
      details: { leader: leader ?? null },
    });
  }

  close(): void {
    this.#closing.abort();
    this.#wakeAll();
  }

  async #catchUpAfterStart(): Promise<void> {
    this.#isCatchingUp = true;
    this.#hasCaughtUp = await this.#untilCurrentWithin(catchUpTryMs);
    this.#isCatchingUp = false;
  }

  async #outlastLag(): Promise<void> {
    this.#isLagging = true;
    await this.#untilCurrentWithin(lagMsMax);
    this.#isLagging = false;
  }

  /** Repeats a strong read until one succeeds in time. Returns false if the replica stops, or leaves its group. */
  async #untilCurrentWithin(timeoutMs: number): Promise<boolean> {
    while (this.#isMember && !this.#closing.signal.aborted) {
      try {
        await this.replica.awaitReadable({ type: 'strong' }, { timeoutMs });
        return this.#isMember;
      } catch (error) {
        if (hasCode(error, 'SHUTTING_DOWN', 'STORE_FAILED')) return false;
        if (!hasCode(error, 'NO_LEADER')) throw error;
      }
    }
    return false;
  }

  #changed({ leader, term, role, isMember }: ReplicaStatus): void {
    this.#isMember = isMember;
    this.#isVoter = isMember && role !== 'learner';
    this.#hasCaughtUp &&= isMember;
    if (leader !== undefined && leader !== this.#leader) this.#changes++;
    if (leader !== this.#leader || term !== this.#term) this.#changedMs = this.#now();
    this.#leader = leader;
    this.#term = term;
    this.#isFailed = role === 'failed';
    if (isMember && !this.#hasCaughtUp && !this.#isCatchingUp)
      this.#catchUpAfterStart().catch(failShared);
    this.#notify();
  }

  #notify(): void {
    this.#wakeAll();
    for (const listener of this.#listeners) listener();
  }

  #wakeAll(): void {
    for (const wake of this.#waiters) wake();
  }

  #now(): number {
    return this.#env.clock.monotonicMs();
  }
}
