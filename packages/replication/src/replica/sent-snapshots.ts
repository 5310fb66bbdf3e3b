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

  constructor(context: SnapshotSender) {
    this.#context = context;
  }

  sent(to: number, { index }: Pick<SnapshotMetadata, 'index'>): void {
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
    if (isNeeded) step((node) => node.reportSnapshot(to, 'failed'));
  }
}
