import { hasCode, isThemisError, type ThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/**
 * Errors caused by a timeout or a missing leader. They say nothing about the outcome of an earlier
 * attempt.
 */
export const inconclusiveCodes = [
  'REQUEST_TIMEOUT',
  'SHUTTING_DOWN',
  'NO_LEADER',
  'NOT_LEADER',
  'CONNECTION_FAILED',
  'IDEMPOTENCY_SHARD_DOWN',
] as const;

/**
 * Whether the error says that part of the request was committed. Like a successful commit, that proves that
 * this node was the leader.
 */
export function listsCommits(error: unknown): boolean {
  if (!isThemisError(error)) return false;
  return (
    error.code === 'QUERY_INCOMPLETE' ||
    error.code === 'REVOCATION_INCOMPLETE' ||
    error.details['committed'] !== undefined
  );
}

/** Whether a forwarded request that got no response may have been executed by the other node. */
export function mayHaveTakenEffect(error: unknown): error is ThemisError {
  // This node is stopping, which says nothing about how far the request got on the other one.
  if (hasCode(error, 'SHUTTING_DOWN')) return !wasRefusedOnArrival(error);
  const isCutOff = hasCode(error, 'CONNECTION_FAILED', 'REQUEST_TIMEOUT', 'REQUEST_CANCELLED');
  return isCutOff && error.details['sent'] !== false;
}

const notStarted = { started: false } as const;

/** The error for a request that arrives after the node began to stop; the request had no effect. */
export function refusedOnArrival(): Error {
  return themisError('SHUTTING_DOWN', {
    message: 'the server is stopping',
    details: notStarted,
    retryAfterMs: 1000,
  });
}

/**
 * Whether a SHUTTING_DOWN error means that the request was never started. A request that the shutdown
 * interrupted, by contrast, may have partly taken effect.
 */
export function wasRefusedOnArrival(error: ThemisError): boolean {
  return error.code === 'SHUTTING_DOWN' && error.details['started'] === notStarted.started;
}

/** The error for a forwarded request that got no response, so that its outcome is unknown. */
export function unknownOutcome(cause: Error): Error {
  const committed = isThemisError(cause) ? cause.details['committed'] : undefined;
  return themisError('UNKNOWN_OUTCOME', {
    message: `the node running the request did not respond (${cause.message}): the request may have taken effect, in part or in full`,
    ...(committed === undefined ? {} : { details: { committed } }),
    cause,
  });
}
