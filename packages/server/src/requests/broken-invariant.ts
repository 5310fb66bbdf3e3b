// The boundary for bugs. One in a request, a connection or a job ends only that, and is logged and counted. One in shared
// state is a `SharedStateError`, and ends the process.
import { InvariantError, isThemisError, type Log } from '@themisdb/base';
import { SharedStateError } from '@themisdb/base/shared-state';

const causesMax = 20;

function causeOf(error: unknown, type: typeof InvariantError): InvariantError | undefined {
  let at = error;
  for (let i = 0; i < causesMax && at instanceof Error; i++) {
    if (at instanceof type) return at;
    at = (at as Error).cause;
  }
  return undefined;
}

/** The broken invariant of shared state among the causes of an error, however it was wrapped. */
export function brokenInvariant(error: unknown): InvariantError | undefined {
  return causeOf(error, SharedStateError);
}

export function isBug(error: unknown): boolean {
  return !isThemisError(error) || causeOf(error, InvariantError) !== undefined;
}

export interface BugHandlers {
  /** Counts a bug that has been logged. */
  readonly onBug: (error: unknown) => void;
  /** Called after a bug in shared state. It ends the process. */
  readonly onBrokenInvariant: (error: InvariantError) => void;
}

/** Passes an error that has been logged to its handler, if it is a bug. */
export function reportBug(error: unknown, { onBug, onBrokenInvariant }: BugHandlers): void {
  const broken = brokenInvariant(error);
  if (broken !== undefined) onBrokenInvariant(broken);
  else if (isBug(error)) onBug(error);
}

/** Reports an error for which no request is waiting. */
export function failedInBackground(log: Log, error: unknown, handlers: BugHandlers): void {
  log.write('error', 'background work failed', {
    error: error instanceof Error ? (error.stack ?? error.message) : String(error),
  });
  reportBug(error, handlers);
}
