import { themisError } from '@themisdb/protocol';
import type { ResumeToken } from '../contract/store.ts';

/** The position of a change in a shard's log: the index of the command, and the ordinal within it. */
export interface LogPosition {
  readonly index: number;
  /** Infinity: after all changes of the command. */
  readonly n: number;
}

export const beforeAll: LogPosition = { index: 0, n: 0 };

/** `12.3`, or `12` for the end of a command. */
export function tokenOfPosition({ index, n }: LogPosition): ResumeToken {
  return n === Infinity ? `${index}` : `${index}.${n}`;
}

/** Parses a resume token. @throws INVALID_FIELD */
export function positionOfToken(token: ResumeToken): LogPosition {
  const match = /^(\d{1,15})(?:\.(\d{1,9}))?$/.exec(token);
  if (match === null) throw notAToken('1234.0');
  return { index: Number(match[1]), n: match[2] === undefined ? Infinity : Number(match[2]) };
}

export function notAToken(example: string): Error {
  return themisError('INVALID_FIELD', {
    message: `after must be a token of this change feed (such as ${example}), or now. Tokens from another database, including one restored with a different number of shards, are not valid: read the data again, then continue from now`,
    details: { path: ['after'] },
  });
}
