import { isThemisError, type ValueObject, hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

export function closingError(): Error {
  return themisError('SHUTTING_DOWN', { message: 'the store is closing' });
}

/** The error for a commit that had no effect because this replica is not the leader. */
export function notLeading(leader: number | undefined): Error {
  const where = leader === undefined ? 'an election is in progress' : `replica ${leader} leads`;
  return themisError('NOT_LEADER', {
    message: `this replica does not lead the shard: ${where}`,
    details: { leader: leader ?? null },
  });
}

/** The error for a commit that may have taken effect, or may still do so. */
export function unknownOutcome(why = 'this replica lost the leadership'): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message: `${why} before the outcome of the commit was known`,
  });
}

const silentKinds: ReadonlySet<string> = new Set([
  'unavailable',
  'timeout',
  'internal',
  'corruption',
  'exhausted',
]);

const silentCodes: ReadonlySet<string> = new Set([
  'QUERY_KILLED',
  'WRITE_CONFLICT',
  'REQUEST_CANCELLED',
]);

/**
 * Whether an error reveals something about the data, as ENTITY_NOT_FOUND does. Before reporting such an
 * error, a node must confirm that it is still the leader, because the data may otherwise be stale.
 */
export function revealsState(error: unknown): boolean {
  return isThemisError(error) && !silentKinds.has(error.kind) && !silentCodes.has(error.code);
}

/** The cause of an error about an existing row. The row is private, so that it is never logged or sent. */
export class OffendingRow {
  readonly #row: ValueObject;

  constructor(row: ValueObject) {
    this.#row = row;
  }

  get row(): ValueObject {
    return this.#row;
  }
}

/**
 * Whether a read of the engine has met a damaged file. The error is a conflict if a peer can repair the damage. The
 * engine has reported it, so background work only has to try again later.
 */
export function isUnreadable(error: unknown): boolean {
  return hasCode(error, 'DATA_CORRUPT', 'WRITE_CONFLICT');
}

/** For `catch`. See `isUnreadable`. */
export function unlessUnreadable(error: unknown): undefined {
  if (!isUnreadable(error)) throw error;
}
