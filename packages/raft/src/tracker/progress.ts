import { assert } from '@themisdb/base/shared-state';
import type { Inflights } from './inflights.ts';

/**
 * How the leader deals with a follower:
 *
 * - `probe`: the match position is unknown, so one append at a time is sent to find it.
 * - `replicate`: the position is known; appends are pipelined within the window of `inflights`.
 * - `snapshot`: the entries the follower needs are compacted away; nothing is sent until it has
 *   installed a snapshot.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

const STATE_NAMES: Readonly<Record<ProgressState, string>> = {
  probe: 'StateProbe',
  replicate: 'StateReplicate',
  snapshot: 'StateSnapshot',
};

/** The initial values of a `Progress`. */
export interface ProgressInit {
  readonly match: number;
  readonly next: number;
  readonly isLearner: boolean;
  readonly recentActive: boolean;
  readonly inflights: Inflights;
}

/**
 * The leader's view of one follower (`matchIndex` and `nextIndex` of the Raft paper, figure 2, plus
 * flow control).
 *
 * Invariant 1: match < next. Everything up to `match` is known to be in the follower's log; entries
 * in (match, next) have been sent and not acknowledged.
 * Invariant 2: in `snapshot`, next = pendingSnapshot + 1 when the state is entered.
 */
export class Progress {
  match: number;
  next: number;
  state: ProgressState = 'probe';
  /** Index of the snapshot being sent; 0 outside `snapshot`. */
  pendingSnapshot = 0;
  /** Whether the follower has responded since the last quorum check. */
  recentActive: boolean;
  /**
   * Blocks appends until the follower responds to an append or a heartbeat. Set by an append while
   * probing, or by a full window while replicating.
   */
  appendsPaused = false;
  isLearner: boolean;
  readonly inflights: Inflights;
  /** The commit index last sent; lowered when the appends that carried it may be lost. */
  #sentCommit = 0;

  constructor(init: ProgressInit) {
    this.match = init.match;
    this.next = init.next;
    this.isLearner = init.isLearner;
    this.recentActive = init.recentActive;
    this.inflights = init.inflights;
  }

  becomeProbe(): void {
    const { state, pendingSnapshot } = this;
    this.#enter('probe');
    // A snapshot that was delivered makes the follower's log reach at least its index.
    const known = state === 'snapshot' ? Math.max(this.match, pendingSnapshot) : this.match;
    this.#rewindTo(known + 1);
  }

  becomeReplicate(): void {
    this.#enter('replicate');
    this.next = this.match + 1;
  }

  becomeSnapshot(snapshotIndex: number): void {
    this.#enter('snapshot');
    this.pendingSnapshot = snapshotIndex;
    this.next = snapshotIndex + 1;
    this.#sentCommit = snapshotIndex;
  }

  /** Notes an append of `count` entries with `bytes` of payload, starting at `next`. */
  sentEntries(count: number, bytes: number): void {
    assert(this.state !== 'snapshot', 'progress: entries sent while a snapshot is pending');
    if (this.state === 'probe') {
      if (count > 0) this.appendsPaused = true;
      return;
    }
    if (count > 0) {
      this.next += count;
      this.inflights.add(this.next - 1, bytes);
    }
    // Pause if the window is full, even after an empty append. With a full window, the leader sends only one
    // empty append per heartbeat interval, to probe the follower.
    this.appendsPaused = this.inflights.full;
  }

  /** Whether sending `commit` would let the follower commit more than the last commit index sent. */
  canBumpCommit(commit: number): boolean {
    return commit > this.#sentCommit && this.#sentCommit < this.next - 1;
  }

  sentCommit(commit: number): void {
    this.#sentCommit = commit;
  }

  /** Records an acknowledgement up to `index`. Returns false if it is stale. */
  maybeUpdate(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.appendsPaused = false;
    return true;
  }

  /**
   * Handles the rejection of the append that followed entry `rejected`. `hint` is the last index at which
   * the logs may match. Returns false, and changes nothing, if the rejection is stale.
   */
  maybeDecreaseTo(rejected: number, hint: number): boolean {
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
      this.#rewindTo(this.match + 1);
      return true;
    }
    // While probing, only one append is in flight, and it follows entry next - 1.
    if (this.next - 1 !== rejected) return false;
    this.#rewindTo(Math.max(Math.min(rejected, hint + 1), this.match + 1));
    this.appendsPaused = false;
    return true;
  }

  /** Whether nothing except heartbeats may currently be sent to the follower. */
  get isPaused(): boolean {
    return this.state === 'snapshot' || this.appendsPaused;
  }

  /** Returns a copy for status reports, without the in-flight window. */
  snapshot(): ProgressView {
    return {
      match: this.match,
      next: this.next,
      state: this.state,
      pendingSnapshot: this.pendingSnapshot,
      recentActive: this.recentActive,
      appendsPaused: this.appendsPaused,
      isLearner: this.isLearner,
      inflightCount: this.inflights.count,
      inflightFull: this.inflights.full,
    };
  }

  toString(): string {
    return describeProgress(this.snapshot());
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.appendsPaused = false;
    this.pendingSnapshot = 0;
    this.inflights.reset();
  }

  #rewindTo(next: number): void {
    assert(next > this.match, () => `progress: next ${next} must be above match ${this.match}`);
    this.next = next;
    // Commit indexes sent with appends beyond `next` may have been lost.
    this.#sentCommit = Math.min(this.#sentCommit, next - 1);
  }
}

/** A point-in-time copy of a `Progress`, as plain data. */
export interface ProgressView {
  readonly match: number;
  readonly next: number;
  readonly state: ProgressState;
  readonly pendingSnapshot: number;
  readonly recentActive: boolean;
  readonly appendsPaused: boolean;
  readonly isLearner: boolean;
  readonly inflightCount: number;
  readonly inflightFull: boolean;
}

export function describeProgress(progress: ProgressView): string {
  const parts = [
    `${STATE_NAMES[progress.state]} match=${progress.match} next=${progress.next}`,
    progress.isLearner ? 'learner' : '',
    progress.state === 'snapshot' || progress.appendsPaused ? 'paused' : '',
    progress.pendingSnapshot > 0 ? `pendingSnap=${progress.pendingSnapshot}` : '',
    progress.recentActive ? '' : 'inactive',
    progress.inflightCount > 0
      ? `inflight=${progress.inflightCount}${progress.inflightFull ? '[full]' : ''}`
      : '',
  ];
  return parts.filter((part) => part !== '').join(' ');
}

/** Formats the progress of each member on its own line, in order of id. */
export function describeProgresses(progresses: ReadonlyMap<number, ProgressView>): string {
  return [...progresses]
    .sort(([a], [b]) => a - b)
    .map(([id, progress]) => `${id}: ${describeProgress(progress)}\n`)
    .join('');
}
