import { isThemisError, type ThemisError } from '@themisdb/base';
import {
  asStringTooLong,
  errorSpec,
  errorToBody,
  isErrorCode,
  themisError,
  type ErrorCode,
  type Problem,
} from '@themisdb/protocol';

export interface ProblemResponse {
  readonly status: number;
  readonly problem: Problem;
  /** Whether the error is a bug in the server, which the caller logs with the request id. */
  readonly isBug: boolean;
}

/**
 * Builds the problem document for an error (RFC 9457). Any error other than a ThemisError is a bug. It
 * is reported as INTERNAL with the request id, and its message is withheld because it may contain private
 * data.
 *
 * @param origin The origin at which the client reaches this server, for the documentation link.
 */
export function problemOf(thrown: unknown, requestId: string, origin = ''): ProblemResponse {
  const error = asStringTooLong(thrown) ?? thrown;
  const known = isThemisError(error) && isErrorCode(error.code);
  const facts = known ? error : internal(requestId);
  const code = facts.code as ErrorCode;
  const { status } = errorSpec(code);
  return {
    status,
    isBug: !known || code === 'INTERNAL',
    problem: {
      type: `urn:themis:error:${code}`,
      title: titleOf(code),
      status,
      detail: facts.message,
      error: errorToBody(facts),
      retryable: facts.retryable,
      ...(facts.retryAfterMs === undefined ? {} : { retry_after_ms: facts.retryAfterMs }),
      request_id: requestId,
      doc: `${origin}/errors/${code}`,
    },
  };
}

/** Serialises a problem document. 64-bit integers in its details become strings. */
export function problemText(problem: Problem): string {
  return JSON.stringify(problem, (_, value: unknown) =>
    typeof value === 'bigint' ? value.toString() : value,
  );
}

function internal(requestId: string): ThemisError {
  return themisError('INTERNAL', {
    message: `internal server error; the server log has details under request id ${requestId}`,
  });
}

function titleOf(code: ErrorCode): string {
  if (code === 'BAD_JSON') return 'Invalid JSON';
  if (code === 'BAD_UTF8') return 'Invalid UTF-8';
  const words = code.toLowerCase().replaceAll('_', ' ').replace(/^aql/, 'AQL');
  return words[0]!.toUpperCase() + words.slice(1);
}
