import type { Awaitable, Numeric } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { LockWait } from './locks.ts';

export interface SequencePosition {
  /** The first value that no process has leased. */
  readonly next: bigint;
  /** False until the first value is leased, and after `setval(…, false)`. */
  readonly isCalled: boolean;
}

/** The way in which a caller waits for a lease. */
export interface SequenceWaiter {
  lockSession(): string;
  /** The limits of a wait for a transaction that changes the sequence. */
  lockWait(): LockWait;
  wait(renewal: Promise<boolean>): Promise<boolean>;
  /**
   * The number of values that the caller's statement is likely to draw, so that one lease can serve it. Default: 1. Only a
   * caller that calls `Sequences.endStatement` may give it.
   */
  expectedDraws?(): number;
}

/** The sequences of SQL. They change outside the transactions that use them. */
export interface Sequences {
  /** @throws 2200H at the end of a sequence that does not cycle. */
  next(sequence: CollectionInfo, waiter: SequenceWaiter): Awaitable<Numeric>;
  /** Called after each statement of a session. */
  endStatement?(waiter: SequenceWaiter): void;
  /** Gives back the values that this process has leased but not used, so that a copy of the data has no gaps. */
  release(): Promise<void>;
  position(sequence: CollectionInfo): Promise<SequencePosition>;
  /**
   * Ends this process's lease, and returns the position without its unused values, or undefined for a sequence that
   * has not been committed. The caller must have locked the sequence against new leases.
   */
  reclaim(sequence: CollectionInfo): Promise<SequencePosition | undefined>;
  set(sequence: CollectionInfo, position: SequencePosition, waiter: SequenceWaiter): Promise<void>;
}
