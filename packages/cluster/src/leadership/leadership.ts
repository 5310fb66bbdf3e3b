import { Cancellation, hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ReadOptions, Replica, ReplicaStatus } from '@themisdb/replication';

const catchUpTryMs = 5000;

/**
 * Tracks the leader of a shard as seen by the local replica, and performs the leadership check (Raft's
 * ReadIndex) that must precede the response to a read. The only replica of a group always leads and
 * needs no check. A node without a replica of the shard learns the leader through `Gossip`.
 */
export class Leadership {
  readonly replica: Replica;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #waiters = new Set<() => void>();
  readonly #closing = new Cancellation();
  #leader: number | undefined;
  /** The leader according to other nodes. */
  #leaderHint: number | undefined;
  #isMember = true;
  #term = 0;
  /** The last term in which this node led and had applied everything committed before that term. */
  #readyTerm: number | undefined;
  #isFailed = false;
  #hasCaughtUp = false;
  #changes = 0;

  constructor(replica: Replica, env: Pick<Env, 'clock' | 'timers'>) {
    this.replica = replica;
    this.#env = env;
    this.#changed(replica.status());
    replica.onRoleChange((status) => this.#changed(status));
    void this.#catchUp();
  }

  /** The id of the leader, if known. */
  get leader(): number | undefined {
    return this.#isMember ? this.#leader : this.#leaderHint;
  }

  /** Whether this node has a replica in the shard's group. */
  get isMember(): boolean {
    return this.#isMember;
  }

  get isLeading(): boolean {
    return this.#leader === this.replica.nodeId && !this.#isFailed;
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

  /** Records the leader that other nodes report, or clears a stale hint. Members ignore the hint. */
  setLeaderHint(leader: number | undefined): void {
    if (this.#leaderHint === leader) return;
    this.#leaderHint = leader;
    if (!this.#isMember) this.#wakeAll();
  }

  /** Waits for a leader and resolves with its id, or with undefined after `timeoutMs`. */
  async awaitLeader(timeoutMs: number, signal: () => AbortSignal): Promise<number | undefined> {
    const endMs = this.#now() + timeoutMs;
    while (this.leader === undefined || this.#isFailed) {
      const leftMs = endMs - this.#now();
      if (leftMs <= 0) return undefined;
      await this.awaitChange(leftMs, signal());
    }
    return this.leader;
  }

  /** Resolves when role, term or leader change, or after `timeoutMs`. */
  awaitChange(timeoutMs: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    return new Promise((resolve, reject) => {
      const settle = (then: () => void) => (): void => {
        this.#waiters.delete(wake);
        timer.cancel();
        signal.removeEventListener('abort', aborted);
        then();
      };
      const wake = settle(resolve);
      const aborted = settle(() => reject(signal.reason as Error));
      const timer = this.#env.timers.after(timeoutMs, wake);
      signal.addEventListener('abort', aborted, { once: true });
      this.#waiters.add(wake);
    });
  }

  /**
   * Starts a request on the leader. Waits until every entry committed before the call is applied,
   * because a follower may already have exposed it to clients.
   * @returns The current term, to be passed to `confirm`.
   * @throws NO_LEADER, NOT_LEADER
   */
  async begin(options: ReadOptions): Promise<number> {
    const term = this.#term;
    if (term === this.#readyTerm) {
      await this.replica.awaitReadable({ type: 'committed' }, options);
      return term;
    }
    await this.confirm(term, options);
    this.#readyTerm = term;
    return term;
  }

  /**
   * The leadership check: confirms with a majority that this node was still the leader of `term` at the
   * time of the call, so that all earlier reads were current. Without it, a deposed leader could return
   * stale data.
   * @throws NO_LEADER, NOT_LEADER
   */
  async confirm(term: number, options: ReadOptions): Promise<void> {
    const { replica } = this;
    if (replica.isAlone) return;
    if (!this.isLeading) throw this.notLeader();
    await replica.awaitReadable({ type: 'strong' }, options);
    const status = replica.status();
    if (status.role === 'leader' && status.term === term) return;
    throw this.notLeader();
  }

  notLeader(): Error {
    const { nodeId } = this.replica;
    const { leader } = this;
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

  async #catchUp(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      try {
        await this.replica.awaitReadable({ type: 'strong' }, { timeoutMs: catchUpTryMs });
        this.#hasCaughtUp = true;
        return;
      } catch (error) {
        if (hasCode(error, 'SHUTTING_DOWN', 'STORE_FAILED')) return;
        if (!hasCode(error, 'NO_LEADER')) throw error;
      }
    }
  }

  #changed({ leader, term, role, isMember }: ReplicaStatus): void {
    this.#isMember = isMember;
    if (leader !== undefined && leader !== this.#leader) this.#changes++;
    this.#leader = leader;
    this.#term = term;
    this.#isFailed = role === 'failed';
    this.#wakeAll();
  }

  #wakeAll(): void {
    for (const wake of this.#waiters) wake();
  }

  #now(): number {
    return this.#env.clock.monotonicMs();
  }
}
