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
}

/**
 * Formats a resume token, such as `01a1f915cd1b0001.3`. The ordinal is omitted at the end of a
 * transaction.
 */
export function tokenOfVersion({ version, n }: VersionPosition): ResumeToken {
  return n === Infinity ? formatTimestamp(version) : `${formatTimestamp(version)}.${n}`;
}

/** Parses a resume token. @throws INVALID_FIELD */
export function versionOfToken(token: ResumeToken): VersionPosition {
  const match = /^([0-9a-f]{16})(?:\.(\d{1,15}))?$/.exec(token);
  if (match === null) throw notAToken();
  const n = match[2] === undefined ? Infinity : Number(match[2]);
  return { version: BigInt(`0x${match[1]}`), n };
}

function notAToken(): Error {
  return themisError('INVALID_FIELD', {
    message: `after must be a token of this change feed (such as 01a1f915cd1b0001.0), or now. Tokens from another database, including one restored with a different number of shards, are not valid: read the data again, then continue from now`,
    details: { path: ['after'] },
  });
}
