// An error can name the reason for which the server may repeat the work that has failed. The reason is a detail of the
// error, so it also crosses nodes. A WRITE_CONFLICT without a reason is an ordinary failure of validation.

import { isThemisError, type ThemisError } from '@themisdb/base';
import { themisError, type ErrorCode } from './errors.ts';

/**
 * The layers that repeat work, innermost first:
 *
 * - `shard call`: `DistributedView` updates its shard map or its catalog, and the work is repeated with those.
 * - `statement`: a pessimistic transaction undoes the statement, keeps its locks, and runs the statement again.
 * - `transaction`: `retryOnConflict` runs an optimistic transaction again. A client repeats a pessimistic one.
 * - `session`: the SQL session prepares the statement again.
 */
type RetryLayer = 'shard call' | 'statement' | 'transaction' | 'session';

const reasons = {
  /** The caller's shard map is out of date. */
  'stale map': 'shard call',
  /** The caller's catalog is out of date. */
  'stale catalog': 'shard call',
  /** A row that the statement has locked had changed since its snapshot. */
  'row changed': 'statement',
  /** SKIP LOCKED has to leave out a row. */
  'row skipped': 'statement',
  /** A definition had changed before its lock was granted. */
  'schema changed': 'statement',
  /** The statement could reveal a version whose commit is only proposed. */
  'proposed version': 'statement',
  /** A statement that has pinned only the whole tables needs another one. */
  'divided table': 'statement',
  /** A pessimistic transaction holds the lock `details.lockedKey`. */
  'row locked': 'transaction',
  'table locked': 'transaction',
  /** A migration has locked `details.collection`. A pessimistic transaction waits for it within the statement. */
  migration: 'transaction',
  /** The transaction has lost its locks or its staged writes, so repeating a statement cannot help. */
  'locks lost': 'transaction',
  /** A schema change has given a prepared statement other columns. The statement has had no effect. */
  'result type changed': 'session',
  /** A prepared statement must run in another way than it was about to. It has had no effect. */
  'statement changed': 'session',
} as const;

export type RetryReason = keyof typeof reasons;

/** The reasons that a layer handles. */
export type RetryReasonOf<Layer extends RetryLayer> = {
  [Reason in RetryReason]: (typeof reasons)[Reason] extends Layer ? Reason : never;
}[RetryReason];

/** The error that a client sees if the work is not repeated. */
const codes: Readonly<Record<RetryLayer, ErrorCode>> = {
  'shard call': 'WRITE_CONFLICT',
  statement: 'WRITE_CONFLICT',
  transaction: 'WRITE_CONFLICT',
  session: 'NOT_IMPLEMENTED',
};

export function retryError(
  reason: RetryReason,
  message: string,
  details?: Readonly<Record<string, unknown>>,
): ThemisError {
  return themisError(codes[reasons[reason]], { message, details: { ...details, retry: reason } });
}

/** @param layer If it is given, the reasons of other layers are ignored. */
export function retryReasonOf<Layer extends RetryLayer = RetryLayer>(
  error: unknown,
  layer?: Layer,
): RetryReasonOf<Layer> | undefined {
  if (!isThemisError(error)) return undefined;
  const reason = error.details['retry'] as RetryReason | undefined;
  // An error that has only copied the details of another is not repeated.
  if (reason === undefined || error.code !== codes[reasons[reason]]) return undefined;
  return layer === undefined || reasons[reason] === layer
    ? (reason as RetryReasonOf<Layer>)
    : undefined;
}

/**
 * Whether an UNKNOWN_OUTCOME with these details is what every retry with the same idempotency key would get: the key has
 * expired, or its request has begun to commit and left no response.
 */
export function staysUnknown(details: Readonly<Record<string, unknown>>): boolean {
  return details['expired'] === true || details['begun'] === true;
}
