import type { Awaitable, Numeric } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { LockWait } from './locks.ts';

export interface SequencePosition {
  /** The first value that has not been handed out. */
  readonly next: bigint;
  /** False until the first value is drawn, and after `setval(…, false)`. */
  readonly isCalled: boolean;
}

/** The way in which a caller waits for values. */
export interface SequenceWaiter {
  lockSession(): string;
  /** The limits of a wait for a transaction that changes the sequence. */
  lockWait(): LockWait;
  wait(renewal: Promise<boolean>): Promise<boolean>;
  /**
   * The number of values that the caller's statement is likely to draw, so that one request can serve it. Default: 1. Only a
   * caller that calls `Sequences.endStatement` may give it.
   */
  expectedDraws?(): number;
  /** The number of functions of stored code in which the caller is. Default: 0. */
  codeDepth?(): number;
  /** Whether the caller lasts long enough to keep the values of a declared CACHE for its later statements. */
  readonly keepsCache?: boolean | undefined;
}

/** Consecutive values of a sequence. */
export interface DrawnValues {
  readonly first: bigint;
  readonly count: number;
  /** Together, these identify the draw. */
  readonly epoch: number;
  readonly draw: number;
}

export type SequenceCall =
  /** Returns at least one value. Without any, the caller must wait for a lock on the sequence. */
  | {
      readonly type: 'draw';
      readonly count: number;
      /** On the leader's own node: the number of values that the statement is going to draw one by one. */
      readonly expected?: number;
    }
  /** Returns the unused end of a draw, which has an effect only if no other has followed. */
  | { readonly type: 'give back'; readonly values: DrawnValues }
  | { readonly type: 'position' | 'reclaim' };

/** A call to the leader of the shard that stores a sequence. */
export type SequenceRequest = SequenceCall & {
  readonly id: number;
  /** The version of the definition that the caller has. */
  readonly schemaVersion: number;
};

export interface SequenceResponse {
  readonly values?: DrawnValues | undefined;
  readonly position?: SequencePosition | undefined;
}

/** The sequences of SQL. They change outside the transactions that use them. */
export interface Sequences {
  /** @throws 2200H at the end of a sequence that does not cycle. */
  next(sequence: CollectionInfo, waiter: SequenceWaiter): Awaitable<Numeric>;
  /** Called after each statement of a session or of its stored code. */
  endStatement(waiter: SequenceWaiter): void;
  /** Drops the caller's cached values if they precede `drawn`, which it has got on another node. */
  dropCache(oid: number, drawn: Numeric, waiter: SequenceWaiter): void;
  /** Drops all cached values of the caller. */
  discard(waiter: SequenceWaiter): void;
  /** Gives back the values that this process has logged ahead, so that a copy of the data has no gaps. */
  release(): Promise<void>;
  position(sequence: CollectionInfo): Promise<SequencePosition>;
  /**
   * Stops the draws of other sessions, and returns the position, or undefined for a sequence that has not been committed.
   * The caller must have locked the sequence.
   */
  reclaim(sequence: CollectionInfo): Promise<SequencePosition | undefined>;
  set(sequence: CollectionInfo, position: SequencePosition, waiter: SequenceWaiter): Promise<void>;
}
