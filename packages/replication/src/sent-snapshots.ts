import type { SnapshotMetadata } from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';

export type SnapshotSender = Pick<
  ReplicaContext,
  'env' | 'timing' | 'outgoing' | 'state' | 'core' | 'step'
>;

/**
 * Tracks snapshots that were announced to peers. The core learns of a successful installation from the
 * follower's response. If a peer does not start reading in time, the snapshot is reported as failed and
 * the core retries.
 */
export class SentSnapshots {
  readonly #context: SnapshotSender;
  readonly #indexes = new Map<number, number>();

  constructor(context: SnapshotSender) {
    this.#context = context;
  }

  /** The lowest index of any snapshot in transit, or infinity. A peer will need the entries after it. */
  get lowestIndex(): number {
    return Math.min(...this.#indexes.values());
  }

  sent(to: number, { index }: Pick<SnapshotMetadata, 'index'>): void {
    this.#indexes.set(to, index);
    this.#scheduleCheck(to, index);
  }

  #scheduleCheck(to: number, index: number): void {
    const { env, timing } = this.#context;
    // The peer has two election timeouts to start reading.
    env.timers.after(2 * timing.electionMs, () => this.#checkProgress(to, index));
  }

  #checkProgress(to: number, index: number): void {
    const { outgoing, state, core, step } = this.#context;
    const member = state.leading === undefined ? undefined : core.status().progress.get(to);
    const isNeeded = member?.state === 'snapshot' && member.pendingSnapshot === index;
    if (isNeeded && outgoing.isRead(index)) return this.#scheduleCheck(to, index);
    if (this.#indexes.get(to) === index) this.#indexes.delete(to);
    if (isNeeded) step((node) => node.reportSnapshot(to, 'failed'));
  }
}
