import type { Pace } from '@themisdb/storage';
import { appended, type Env, type TimerHandle } from '@themisdb/base';
import type { RaftTransport } from '../contract/contract.ts';

/** A replica, as the node's loop drives it. */
export interface LoopMember {
  /** Starts a ReadIndex round for waiting reads, and applies committed entries. */
  advance(): void;
  /** Hands new entries and hard state to the WAL. */
  persist(): void;
}

/** A round of proposals waits at most this long for the previous one to commit. */
const roundWaitMs = 2;
/** Lazy proposals wait at most this long for a round that they can join. */
const lazyWaitMs = 50;
const turnMsMax = 5;

/**
 * The one loop that drives all replicas of a node. It runs at the end of an event loop turn, and visits only the
 * replicas that have work:
 *
 * 1. The queued commands of all shards are proposed, once the previous round has committed.
 * 2. Each replica starts one ReadIndex round for its waiting reads, and applies what has committed.
 * 3. Each peer is sent one frame with the messages of all shards.
 * 4. New entries go to the WAL, which writes those of all shards together.
 *
 * No step waits. A replica that has to wait, for example for a snapshot, pauses only itself, and wakes the loop when it
 * can continue. The loop decides only when things happen, so safety does not depend on it.
 */
export class NodeLoop {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #transport: RaftTransport;
  #due: LoopMember[] = [];
  #proposers: (() => void)[] = [];
  #isRoundWanted = false;
  /** For each shard that proposed in the last round, whether its entries have committed. */
  #lastRound: (() => boolean)[] = [];
  #roundTimer: TimerHandle | undefined;
  #lazyTimer: TimerHandle | undefined;
  #isScheduled = false;

  constructor(env: Pick<Env, 'clock' | 'timers'>, transport: RaftTransport) {
    this.#env = env;
    this.#transport = transport;
  }

  /** Requests one `advance` and one `persist`. A member must not ask again before its `persist`. */
  wake(member: LoopMember): void {
    this.#due.push(member);
    this.#schedule();
  }

  /** See `CommandLog.schedule`. */
  propose(proposer: () => void, pace: Pace): void {
    this.#proposers = appended(this.#proposers, proposer);
    if (pace === 'eager') {
      this.#lastRound = [];
      this.#schedule();
    }
    if (pace === 'lazy')
      this.#lazyTimer ??= this.#env.timers.after(lazyWaitMs, () => this.#wantRound());
    else this.#wantRound();
  }

  /** Makes the next round wait until `hasCommitted` holds. */
  noteProposal(hasCommitted: () => boolean): void {
    this.#lastRound = appended(this.#lastRound, hasCommitted);
  }

  #wantRound(): void {
    if (!this.#isRoundWanted) this.#schedule();
    this.#isRoundWanted = true;
  }

  #schedule(): void {
    if (!this.#isScheduled) this.#env.timers.defer(this.#turn);
    this.#isScheduled = true;
  }

  readonly #turn = (): void => {
    const { clock } = this.#env;
    if (this.#isRoundWanted) this.#startRound();
    const due = this.#due;
    const endMs = due.length > 1 ? clock.monotonicMs() + turnMsMax : Infinity;
    let count = 0;
    while (count < due.length && (count === 0 || clock.monotonicMs() < endMs))
      due[count++]!.advance();
    this.#due = due.splice(count);
    this.#transport.flush?.();
    this.#isScheduled = false;
    for (const member of due) member.persist();
    if (this.#due.length > 0 || (this.#isRoundWanted && this.#roundTimer === undefined))
      this.#schedule();
  };

  #startRound(): void {
    if (!this.#lastRound.every((hasCommitted) => hasCommitted())) {
      this.#roundTimer ??= this.#env.timers.after(roundWaitMs, () => {
        this.#roundTimer = undefined;
        this.#lastRound = [];
        this.#schedule();
      });
      return;
    }
    this.#roundTimer?.cancel();
    this.#lazyTimer?.cancel();
    this.#roundTimer = this.#lazyTimer = undefined;
    this.#isRoundWanted = false;
    this.#lastRound = [];
    const proposers = this.#proposers;
    this.#proposers = [];
    for (const propose of proposers) propose();
  }
}
