import { isThemisError, ThemisError, type ErrorKind } from '@themisdb/base';
import type { ErrorBody, Problem } from './problems.ts';
import { errorSpec, isErrorCode, themisError } from '../errors.ts';

/** Converts an error to its JSON form, for a problem document or a batch item. */
export function errorToBody(error: ThemisError): ErrorBody {
  return {
    code: error.code,
    message: error.message,
    ...(error.position === undefined ? {} : { position: error.position }),
    ...(Object.keys(error.details).length === 0 ? {} : { details: error.details }),
  };
}

/**
 * The error of one item among many, as a batch or an import reports it. An error that is not the item's
 * fault (a bug, a failed store) is rethrown, because it affects all items.
 */
export function itemErrorToBody(error: unknown): ErrorBody {
  if (isThemisError(error) && isErrorCode(error.code) && errorSpec(error.code).status < 500) {
    return errorToBody(error);
  }
  throw error;
}

/** Annotates an error with the index of the item that failed an atomic batch. */
export function atItem(error: unknown, index: number): unknown {
  if (!isThemisError(error) || !isErrorCode(error.code)) return error;
  return themisError(error.code, {
    message: `item ${index}: ${error.message}`,
    details: { ...error.details, index },
    ...(error.position === undefined ? {} : { position: error.position }),
    cause: error,
  });
}

/**
 * Converts the JSON form back to a typed error. A code that this version does not know is preserved, and
 * its kind is derived from the HTTP status.
 */
export function errorFromBody(body: ErrorBody, status = 400): ThemisError {
  return errorFromProblem({ error: body }, status);
}

/** The typed error of a problem document (RFC 9457 with ThemisDB's members). */
export function errorFromProblem(
  problem: Partial<Problem> & Pick<Problem, 'error'>,
  status: number,
): ThemisError {
  const { code, message, position, details } = problem.error;
  const spec = isErrorCode(code) ? errorSpec(code) : undefined;
  return new ThemisError({
    code,
    kind: spec?.kind ?? kindOfStatus(status),
    message: message ?? problem.detail ?? `status ${status}`,
    retryable: problem.retryable ?? spec?.retryable ?? false,
    retryAfterMs: problem.retry_after_ms,
    position,
    details,
  });
}

function kindOfStatus(status: number): ErrorKind {
  if (status === 401 || status === 403) return 'denied';
  if (status === 404 || status === 410) return 'not-found';
  if (status === 409 || status === 412) return 'conflict';
  if (status === 408 || status === 504) return 'timeout';
  if (status === 429 || status === 413 || status === 507) return 'exhausted';
  if (status === 501) return 'unsupported';
  return status >= 500 ? 'unavailable' : 'invalid';
}
