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

/** Rethrows the error of background work, so that it ends the process. */
export function failShared(cause: unknown): never {
  throw new SharedStateError(
    `background work failed: ${cause instanceof Error ? cause.stack : String(cause)}`,
    { cause },
  );
}
