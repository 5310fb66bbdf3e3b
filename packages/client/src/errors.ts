import type { ThemisError } from '@themisdb/base';
import { errorFromProblem, themisError, type Problem } from '@themisdb/protocol';

/**
 * Converts an error response to a ThemisError. A response that ThemisDB did not write, for example one
 * from a proxy, becomes CONNECTION_FAILED with its status.
 */
export function errorFromResponse(status: number, text: string): ThemisError {
  const problem = tryProblem(text);
  if (problem?.error?.code === undefined) return unexpectedResponse(status);
  const { error, request_id: requestId } = problem;
  const details = { ...error.details, status, requestId };
  return errorFromProblem({ ...problem, error: { ...error, details } }, status);
}

export function unexpectedResponse(status: number, cause?: unknown): ThemisError {
  return themisError('CONNECTION_FAILED', {
    message: `the response with status ${status} did not come from ThemisDB; is there a proxy in between?`,
    details: { status, sent: true },
    cause,
  });
}

type PartialProblem = Partial<Problem>;

function tryProblem(text: string): (PartialProblem & Pick<Problem, 'error'>) | undefined {
  try {
    const parsed: unknown = JSON.parse(text);
    const isProblem = typeof parsed === 'object' && parsed !== null && 'error' in parsed;
    return isProblem ? (parsed as PartialProblem & Pick<Problem, 'error'>) : undefined;
  } catch {
    return undefined;
  }
}
