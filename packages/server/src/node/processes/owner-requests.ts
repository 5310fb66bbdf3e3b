// What a session process asks of its owner, beside the calls of shards and of the engine: all that a node has only once.
import type { AuditDetails, AuditEvent } from '@themisdb/auth';

interface OfIndex {
  readonly shard: number;
  readonly index: number;
}

/** The argument and the result of each request. Both travel as JSON. */
interface OwnerRequests {
  /** Ends transaction ids, and announces the open ones in the feed. */
  endIds: [readonly string[], void];
  recoverSchema: [readonly number[], void];
  loadColumn: [OfIndex & { name: string }, void];
  reportDamage: [OfIndex & { what: string }, void];
  recordEvent: [{ event: AuditEvent; details: AuditDetails }, number];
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
