import { probe, type Awaitable, type TimerHandle } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ReadState } from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';
import type { ReadMode, ReadOptions } from '../contract/contract.ts';
import type { Quiescence } from './quiescence.ts';
import { decodeRound, encodeRound, type RoundContext, type Witnesses } from './witnesses.ts';

/** A waiting read. It is abandoned when it times out or is aborted. */
interface Waiter {
  readonly resolve: () => void;
  isAbandoned: boolean;
}

interface Round {
  readonly startMs: number;
  readonly waiters: readonly Waiter[];
  timer: TimerHandle;
  /** The witnesses that have not answered yet. */
  missing: readonly number[];
  /** Set once the leader has answered. */
  index: number | undefined;
}

export interface ReadsDeps {
  readonly witnesses: Witnesses;
  readonly quiescence: Pick<Quiescence, 'freshMs'>;
  /** Asks the node's loop to call `startRound`. */
  readonly wake: () => void;
  /**
   * Starts a ReadIndex round without waking an idle (quiesced) replica. Such a replica checks `oldestRoundMs`
   * to notice when a round gets no response.
   */
  readonly readIndex: (context: Uint8Array) => void;
}

/** The maximum number of concurrent ReadIndex rounds. Further reads queue for the next round. */
const roundsMax = 4;

/**
 * The leadership check for reads: ReadIndex and leader leases (Raft thesis, sections 6.4 and 6.4.1).
 *
 * 1. Reads that arrive together are batched into a round, identified by a unique context.
 * 2. The leader notes its commit index (the read index) and confirms its leadership with a quorum of
 *    heartbeat responses. For a follower's round, the voters answer it directly; see `witnesses.ts`.
 * 3. The reads proceed once this replica has applied the read index.
 *
 * A round without a response within an election timeout is retried under a new context. Nothing is
 * persisted, so a crash only fails the waiting reads. A successful round also refreshes the staleness
 * bound for `bounded` reads and, on a leader, extends the lease during which strong reads skip steps 1
 * and 2. Invariants:
 *
 * 1. A read is served only by a round that started after the read arrived.
 * 2. No read proceeds before its read index is applied.
 * 3. Leases and staleness bounds count from the start of a round, not from its response.
 * 4. A lease ends on step-down, leadership transfer, membership change and event loop stall.
 */
export class Reads {
  readonly #context: ReplicaContext;
  readonly #deps: ReadsDeps;
  readonly #rounds = new Map<number, Round>();
  #queued: Waiter[] = [];
  /** Whether a round should start even if no read waits for its result. */
  #wantsRound = false;
  /** Set after a witness has failed to answer, so that the next round leaves the check to the leader. */
  #avoidsWitnesses = false;
  #counter = 0;
  #freshMs = Number.NEGATIVE_INFINITY;
  #leaseEndMs = Number.NEGATIVE_INFINITY;
  /** Reads that wait until an index or timestamp is applied. */
  readonly #appliedWaiters = new Set<{
    readonly isReached: () => boolean;
    readonly resolve: () => void;
  }>();
  #isClosed = false;

  constructor(context: ReplicaContext, deps: ReadsDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  /** When the oldest unanswered round started, if there is one. */
  get oldestRoundMs(): number | undefined {
    return this.#rounds.values().next().value?.startMs;
  }

  await(mode: ReadMode, options: ReadOptions): Awaitable<void> {
    switch (mode.type) {
      case 'eventual':
        return;
      case 'atLeast':
        if (this.#has(mode.timestamp)) return;
        // The leader may be holding back the commit index, but sends it with its response to a round.
        if (this.#context.state.leading === undefined) this.#wantsRound = true;
        this.#deps.wake();
        return this.#waitWithTimeout(
          options,
          (waiter) => this.#whenApplied(() => this.#has(mode.timestamp), waiter),
          mode,
        );
      case 'committed': {
        const { state, machine } = this.#context;
        const { commitIndex } = state;
        const isReached = (): boolean => machine.applied.index >= commitIndex;
        if (isReached()) return;
        return this.#waitWithTimeout(
          options,
          (waiter) => this.#whenApplied(isReached, waiter),
          mode,
        );
      }
      case 'bounded':
        this.#refreshAhead(mode.maxLagMs);
        if (this.#now() - this.#freshMs <= mode.maxLagMs) return;
        if (this.#now() - this.#deps.quiescence.freshMs <= mode.maxLagMs) return;
        return this.#waitWithTimeout(options, (waiter) => this.#round(waiter), mode);
      case 'strong':
        if (this.#readsByLease()) return probe('read by lease');
        return this.#waitWithTimeout(options, (waiter) => this.#round(waiter), mode);
    }
  }

  /** Handles the core's ReadIndex results. */
  take(states: readonly ReadState[]): void {
    for (const { index, context } of states)
      if (context) this.#takeIndex(decodeRound(context), index);
  }

  #takeIndex(context: RoundContext, index: number): void {
    const round = this.#roundOf(context);
    if (round === undefined || round.index !== undefined) return;
    round.index = index;
    if (round.missing.length === 0) return this.#completeRound(context.number, round);
    const { env, timing } = this.#context;
    round.timer.cancel();
    round.timer = env.timers.after(timing.heartbeatMs + this.#now() - round.startMs, () => {
      for (const id of round.missing) this.#deps.witnesses.noteLatency(id, timing.electionMs);
      this.#avoidsWitnesses = true;
      this.#retryRound(context.number, round);
    });
  }

  /** Handles the answer of a witness. */
  takeTestimony(context: RoundContext, witness: number): void {
    const round = this.#roundOf(context);
    if (round === undefined) return;
    this.#deps.witnesses.noteLatency(witness, this.#now() - round.startMs);
    round.missing = round.missing.filter((id) => id !== witness);
    if (round.missing.length === 0 && round.index !== undefined)
      this.#completeRound(context.number, round);
  }

  #roundOf({ incarnation, number }: RoundContext): Round | undefined {
    return incarnation === this.#context.log.state.incarnation
      ? this.#rounds.get(number)
      : undefined;
  }

  applied(): void {
    for (const waiter of this.#appliedWaiters) {
      if (!waiter.isReached()) continue;
      this.#appliedWaiters.delete(waiter);
      waiter.resolve();
    }
  }

  /** Ends the lease. Call it whenever another replica may become the leader. */
  endLease(): void {
    this.#leaseEndMs = Number.NEGATIVE_INFINITY;
  }

  close(): void {
    this.#isClosed = true;
    this.endLease();
    for (const { timer } of this.#rounds.values()) timer.cancel();
    this.#rounds.clear();
  }

  #now(): number {
    return this.#context.env.clock.monotonicMs();
  }

  #has(timestamp: bigint): boolean {
    return this.#context.machine.applied.timestamp >= timestamp;
  }

  /**
   * Whether the leader's lease allows a read right now. The clock is checked on every read, so that a lease
   * that ran out during a pause is never used.
   */
  #readsByLease(): boolean {
    const { state, machine } = this.#context;
    const index = state.leaseIndex;
    return index !== undefined && this.#now() < this.#leaseEndMs && machine.applied.index >= index;
  }

  /** A learner may be far from its leader, so it starts the next round before a steady reader would have to wait for it. */
  #refreshAhead(maxLagMs: number): void {
    const { group, log } = this.#context;
    const ageMs = this.#now() - Math.max(this.#freshMs, this.#deps.quiescence.freshMs);
    if (ageMs <= maxLagMs / 2 || ageMs > maxLagMs || this.#rounds.size > 0) return;
    if (!group.membership.confState.learners.includes(log.state.replicaId)) return;
    this.#wantsRound = true;
    this.#deps.wake();
  }

  #round(waiter: Waiter): void {
    this.#queued.push(waiter);
    this.#deps.wake();
  }

  /** Starts one round for all reads that have arrived since the last one. */
  startRound(): void {
    if (this.#queued.length === 0 && !this.#wantsRound) return;
    if (this.#isClosed || this.#rounds.size >= roundsMax) return;
    const waiters = this.#queued.filter(({ isAbandoned }) => !isAbandoned);
    this.#queued = [];
    if (waiters.length === 0 && !this.#wantsRound) return;
    this.#wantsRound = false;
    const { env, timing, log, state } = this.#context;
    const witnesses = this.#avoidsWitnesses ? [] : this.#deps.witnesses.choose();
    this.#avoidsWitnesses = false;
    const number = ++this.#counter;
    const { incarnation } = log.state;
    const context = encodeRound({ incarnation, number, term: state.term, witnesses });
    const round: Round = {
      startMs: this.#now(),
      waiters,
      timer: env.timers.after(timing.electionMs, () => this.#retryRound(number, round)),
      missing: witnesses,
      index: undefined,
    };
    this.#rounds.set(number, round);
    this.#deps.readIndex(context);
    this.#deps.witnesses.ask(witnesses, context);
  }

  #retryRound(number: number, { waiters }: Round): void {
    probe('read round retried');
    this.#rounds.delete(number);
    this.#queued.push(...waiters);
    this.startRound();
  }

  #completeRound(number: number, round: Round): void {
    const index = round.index!;
    this.#rounds.delete(number);
    round.timer.cancel();
    const { timing, state, machine } = this.#context;
    const { leaseMs } = timing;
    if (leaseMs > 0 && state.leaseIndex !== undefined)
      this.#leaseEndMs = Math.max(this.#leaseEndMs, round.startMs + leaseMs);
    const resolve = (): void => {
      this.#freshMs = Math.max(this.#freshMs, round.startMs);
      for (const waiter of round.waiters) waiter.resolve();
    };
    const isReached = (): boolean => machine.applied.index >= index;
    if (isReached()) resolve();
    else this.#appliedWaiters.add({ isReached, resolve });
    this.startRound();
  }

  #whenApplied(isReached: () => boolean, waiter: Waiter): void {
    if (isReached()) return waiter.resolve();
    this.#appliedWaiters.add({
      isReached: () => waiter.isAbandoned || isReached(),
      resolve: waiter.resolve,
    });
  }

  /** Resolves when the waiter passed to `begin` is resolved. Rejects on timeout or abort. */
  #waitWithTimeout(
    { timeoutMs, signal }: ReadOptions,
    begin: (waiter: Waiter) => void,
    mode: ReadMode,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const end = (check: () => void): void => {
        waiter.isAbandoned = true;
        timer.cancel();
        signal?.removeEventListener('abort', aborted);
        try {
          resolve(check());
        } catch (error) {
          reject(error as Error);
        }
      };
      const waiter: Waiter = { resolve: () => end(this.#context.mustRun), isAbandoned: false };
      const timer = this.#context.env.timers.after(timeoutMs, () =>
        end(() => reject(notReadable(mode, timeoutMs))),
      );
      const aborted = (): void => end(() => signal!.throwIfAborted());
      signal?.addEventListener('abort', aborted, { once: true });
      begin(waiter);
    });
  }
}

function notReadable(mode: ReadMode, timeoutMs: number): Error {
  const what =
    mode.type === 'atLeast' || mode.type === 'committed'
      ? 'this replica did not apply a commit that the read needs'
      : 'no leader confirmed the read';
  return themisError('NO_LEADER', { message: `${what} within ${Math.round(timeoutMs)} ms` });
}
