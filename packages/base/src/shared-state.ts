/**
 * For the code that keeps the state which all requests share: the log, Raft, the state machine, locks and caches. A bug there
 * ends the process, because a restart is safer than a state that nobody has checked. The package `tidy` lists these folders.
 */
import { InvariantError } from './assert.ts';

export class SharedStateError extends InvariantError {
  override readonly name: string = 'SharedStateError';
}

/** Checks an invariant of shared state. @throws SharedStateError */
export function assert(
  condition: unknown,
  message: string | (() => string) = 'assertion failed',
): asserts condition {
  if (!condition) throw new SharedStateError(typeof message === 'function' ? message() : message);
}

const failureHandlers = new Set<(error: SharedStateError) => void>();

/**
 * For an embedded database, which must not end its host's process: takes the errors of `failShared` until the result is called.
 * Such an error does not say whose state it concerns, so every handler gets it.
 */
export function catchSharedFailures(handler: (error: SharedStateError) => void): () => void {
  failureHandlers.add(handler);
  return () => void failureHandlers.delete(handler);
}

/** Rethrows the error of background work, so that it ends the process. See also `catchSharedFailures`. */
export function failShared(cause: unknown): void {
  const error = new SharedStateError(
    `background work failed: ${cause instanceof Error ? cause.stack : String(cause)}`,
    { cause },
  );
  if (failureHandlers.size === 0) throw error;
  for (const handler of failureHandlers) handler(error);
}
