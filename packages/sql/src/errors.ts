import { isThemisError, utf8Encode, type ThemisError } from '@themisdb/base';
import { isErrorCode, themisError, type ErrorCode } from '@themisdb/protocol';
import type { SqlErrorFacts, SqlErrorFields } from './contract.ts';
import { sqlstates } from './sqlstates.ts';

/** The catalog code of a SQLSTATE or of its class, which determines the HTTP status. */
const codes: Readonly<Record<string, ErrorCode>> = {
  '08': 'BAD_REQUEST',
  '0A': 'NOT_IMPLEMENTED',
  '21': 'SQL_INVALID_DATA',
  '22': 'SQL_INVALID_DATA',
  '23': 'SQL_CONSTRAINT_VIOLATION',
  '24': 'SQL_INVALID_STATE',
  '25': 'SQL_INVALID_STATE',
  '27': 'SQL_INVALID_STATE',
  '28': 'UNAUTHENTICATED',
  '2B': 'SQL_INVALID_STATE',
  '40001': 'WRITE_CONFLICT',
  '42501': 'PERMISSION_DENIED',
  '53': 'TOO_MANY_REQUESTS',
  '53200': 'QUERY_MEMORY',
  '54': 'LIMIT_EXCEEDED',
  '55': 'SQL_INVALID_STATE',
  '57': 'QUERY_KILLED',
  P0: 'SQL_INVALID_DATA',
  XX: 'INTERNAL',
};

const textFields = [
  'detail',
  'hint',
  'context',
  'schema',
  'table',
  'column',
  'constraint',
  'dataType',
  'routine',
] as const;

/** Creates an error with a SQLSTATE, which is in `details.sqlstate` beside the other facts. */
export function sqlError(sqlstate: string, message: string, facts?: SqlErrorFacts): ThemisError {
  const details: Record<string, unknown> = { sqlstate };
  if (facts?.location !== undefined && facts.location >= 0) details['location'] = facts.location;
  for (const field of textFields) if (facts?.[field] !== undefined) details[field] = facts[field];
  const code = codes[sqlstate] ?? codes[sqlstate.slice(0, 2)] ?? 'SQL_INVALID_STATEMENT';
  return themisError(code, { message, details });
}

/**
 * Refuses a feature of PostgreSQL with 0A000.
 *
 * @param feature The subject of "… is not supported".
 * @param wayOut A sentence that names an alternative.
 */
export function unsupported(feature: string, wayOut: string, location?: number): ThemisError {
  return sqlError('0A000', `${feature} is not supported`, { hint: wayOut, location });
}

/** The SQLSTATE of any error. */
export function sqlstateOf(error: unknown): string {
  if (!isThemisError(error)) return isStackOverflow(error) ? '54001' : 'XX000';
  const named = error.details['sqlstate'];
  if (typeof named === 'string') return named;
  if (error.details['limit'] === 'memory') return '53200';
  return isErrorCode(error.code) ? sqlstates[error.code] : 'XX000';
}

/**
 * Converts any error to the fields of an ErrorResponse.
 *
 * @param text The whole text that was parsed, which is needed for the position.
 */
export function toSqlError(error: unknown, text?: string): SqlErrorFields {
  const sqlstate = sqlstateOf(error);
  if (!isThemisError(error)) {
    const message = sqlstate === '54001' ? 'stack depth limit exceeded' : 'internal error';
    return { sqlstate, message };
  }
  const facts: Record<string, string> = {};
  for (const field of textFields) {
    const value = error.details[field];
    if (typeof value === 'string') facts[field] = value;
  }
  const location = error.details['location'];
  if (typeof location !== 'number' || text === undefined)
    return { ...facts, sqlstate, message: error.message };
  return { ...facts, sqlstate, message: error.message, position: positionOf(text, location) };
}

function isStackOverflow(error: unknown): boolean {
  return error instanceof RangeError && error.message.includes('call stack');
}

function positionOf(text: string, location: number): number {
  const bytes = utf8Encode(text.slice(0, location)).subarray(0, location);
  let position = 1;
  for (const byte of bytes) if ((byte & 0xc0) !== 0x80) position++;
  return position;
}

/** As in PostgreSQL, the field `routine` tells the errors and notices of RAISE from those of the server. */
export const raisedFacts = { routine: 'exec_stmt_raise' } as const;

export function isRaised(facts: { readonly routine?: unknown } | undefined): boolean {
  return facts?.routine === raisedFacts.routine;
}

/** The error of RAISE. Whatever its SQLSTATE, the server must not take it for one of its own, such as a conflict. */
export function raisedError({ message, ...details }: SqlErrorFields): ThemisError {
  const code = details.sqlstate.startsWith('23') ? 'SQL_CONSTRAINT_VIOLATION' : 'SQL_INVALID_DATA';
  return themisError(code, { message, details: { ...details, ...raisedFacts } });
}
