import { themisError } from '@themisdb/protocol';
import { formatTimestamp, type ResumeToken, type Timestamp } from '@themisdb/storage';

/**
 * The position of a change in the merged feed: the version of its transaction, and its ordinal within
 * that transaction.
 */
export interface VersionPosition {
  readonly version: Timestamp;
  /** Infinity denotes the end of the transaction. */
  readonly n: number;
  /** The `HistoryDigest` of the whole transactions up to here. A position without one is not verified. */
  readonly history?: string | undefined;
}

/** Each shard numbers its own changes, so that a position does not depend on which other shards were read. */
export function firstOrdinalOf(shard: number): number {
  return (shard - 1) * 1e11;
}

/**
 * Formats a resume token, such as `01a1f915cd1b0001.3-7c04e2b1`. The ordinal is omitted at the end of a
 * transaction.
 */
export function tokenOfVersion({ version, n, history }: VersionPosition): ResumeToken {
  return (
    formatTimestamp(version) +
    (n === Infinity ? '' : `.${n}`) +
    (history === undefined ? '' : `-${history}`)
  );
}

/** Parses a resume token. @throws INVALID_FIELD */
export function versionOfToken(token: ResumeToken): VersionPosition {
  const match = /^([0-9a-f]{16})(?:\.(\d{1,15}))?(?:-([0-9a-f]{8}))?$/.exec(token);
  if (match === null) throw notAToken();
  const n = match[2] === undefined ? Infinity : Number(match[2]);
  return { version: BigInt(`0x${match[1]}`), n, history: match[3] };
}

function notAToken(): Error {
  return themisError('INVALID_FIELD', {
    message: `after must be a token of this change feed (such as 01a1f915cd1b0001.0-7c04e2b1), or now. Tokens from another database, including one restored with a different number of shards, are not valid: read the data again, then continue from now`,
    details: { path: ['after'] },
  });
}
