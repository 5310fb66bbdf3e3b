import type { OutgoingHttpHeaders } from 'node:http2';
import type { ErrorKind } from '@themisdb/base';
import { errorFromProblem, type Problem } from '@themisdb/protocol';
import { problemText } from '../requests/problem.ts';

/** The position of a name is its number. */
const statusNames = [
  'OK',
  'CANCELLED',
  'UNKNOWN',
  'INVALID_ARGUMENT',
  'DEADLINE_EXCEEDED',
  'NOT_FOUND',
  'ALREADY_EXISTS',
  'PERMISSION_DENIED',
  'RESOURCE_EXHAUSTED',
  'FAILED_PRECONDITION',
  'ABORTED',
  'OUT_OF_RANGE',
  'UNIMPLEMENTED',
  'INTERNAL',
  'UNAVAILABLE',
  'DATA_LOSS',
  'UNAUTHENTICATED',
] as const;

export type Status = (typeof statusNames)[number];

const byKind: Readonly<Record<ErrorKind, Status>> = {
  invalid: 'INVALID_ARGUMENT',
  denied: 'PERMISSION_DENIED',
  'not-found': 'NOT_FOUND',
  conflict: 'FAILED_PRECONDITION',
  unavailable: 'UNAVAILABLE',
  exhausted: 'RESOURCE_EXHAUSTED',
  timeout: 'DEADLINE_EXCEEDED',
  corruption: 'DATA_LOSS',
  unsupported: 'UNIMPLEMENTED',
  internal: 'INTERNAL',
};

const byCode: Readonly<Record<string, Status>> = {
  UNAUTHENTICATED: 'UNAUTHENTICATED',
  WRITE_CONFLICT: 'ABORTED',
  TRANSACTION_LOST: 'ABORTED',
  KEY_EXISTS: 'ALREADY_EXISTS',
  UNIQUE_VIOLATION: 'ALREADY_EXISTS',
  BODY_TOO_LARGE: 'RESOURCE_EXHAUSTED',
  REQUEST_CANCELLED: 'CANCELLED',
  // Clients retry UNAVAILABLE, which could repeat the write.
  UNKNOWN_OUTCOME: 'UNKNOWN',
};

export function statusOf(problem: Problem): Status {
  return byCode[problem.error.code] ?? byKind[errorFromProblem(problem, problem.status).kind];
}

export function numberOf(status: Status): number {
  return statusNames.indexOf(status);
}

/** Clients accept 8 KiB of metadata by default. */
export function trailersOf(problem: Problem): OutgoingHttpHeaders {
  const { code, message } = problem.error;
  const whole = Buffer.from(problemText(problem));
  return {
    'grpc-status': numberOf(statusOf(problem)),
    'grpc-message': encodeURI(Buffer.from(`${code}: ${message}`).toString('utf8', 0, 900)),
    'x-themis-error-code': code,
    ...(whole.length < 3000 && { 'x-themis-problem-bin': whole.toString('base64') }),
  };
}
