// What a session process asks of its owner, beside the calls of shards and of the engine: all that a node has only once.
import type { AuditDetails, AuditEvent } from '@themisdb/auth';

/** The time for which a process may use a block of sequence values, from before its request. */
export const loanMs = 100;

export interface SentPosition {
  readonly next: string;
  readonly isCalled: boolean;
}

export interface SentWaiter {
  readonly session: string;
  readonly timeoutMs: number | null;
}

interface OfIndex {
  readonly shard: number;
  readonly index: number;
}

/** The argument and the result of each request. Both travel as JSON. */
interface OwnerRequests {
  /**
   * Returns at least one value, and fewer than `count` only before an error, as at the end of the sequence. If `count` is
   * above 1, `endLoan` must follow.
   */
  drawValues: [
    { id: number; count: number; waiter: SentWaiter },
    { values: string[]; loan?: number },
  ];
  endLoan: [{ loan: number; unused: string[] }, void];
  setSequence: [{ id: number; position: SentPosition; waiter: SentWaiter }, void];
  sequencePosition: [number, SentPosition];
  reclaimSequence: [number, SentPosition | null];
  releaseSequences: [null, void];
  /** Ends transaction ids, and announces the open ones in the feed. */
  endIds: [readonly string[], void];
  recoverSchema: [readonly number[], void];
  loadColumn: [OfIndex & { name: string }, void];
  reportDamage: [OfIndex & { what: string }, void];
  recordEvent: [{ event: AuditEvent; details: AuditDetails }, void];
  countEvent: [{ event: AuditEvent; details: AuditDetails }, void];
  /** Waits for the turn of a login. `endLogin` must follow. */
  beginLogin: [{ address: string; user: string }, { ticket: number; rank: number }];
  endLogin: [{ ticket: number; outcome: 'right' | 'wrong' | 'undecided' }, void];
  /** Fails if the user has exceeded the rate limit. */
  countRequest: [string, void];
}

export type OwnerRequest = keyof OwnerRequests;
export type ArgumentOf<Name extends OwnerRequest> = OwnerRequests[Name][0];
export type ResultOf<Name extends OwnerRequest> = OwnerRequests[Name][1];
