import { isThemisError } from '@themisdb/base';
import { isInDoubt } from './retry.ts';

/** What a page should tell its user about a write that has failed. */
export interface WriteFailure {
  readonly reason: string;
  /** False if the write has certainly had no effect. Otherwise, look at the data before you repeat it. */
  readonly mayBeSaved: boolean;
}

/** Explains the error of a write, also one that an ORM has wrapped in its own. */
export function writeFailureOf(error: unknown): WriteFailure {
  let found = error;
  while (found instanceof Error && !isThemisError(found)) found = found.cause;
  if (!isThemisError(found))
    return { reason: error instanceof Error ? error.message : String(error), mayBeSaved: true };
  const { message: reason, code, details } = found;
  const isUnexplained = code === 'INTERNAL' || code === 'PROTOCOL_ERROR';
  return {
    reason,
    mayBeSaved: isUnexplained || details['committed'] !== undefined || isInDoubt(found),
  };
}
