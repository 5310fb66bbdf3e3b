import { InvariantError, type Env } from '@themisdb/base';

const causesMax = 20;

/**
 * The InvariantError among the causes of an error, however it was wrapped; undefined if there is none.
 */
export function brokenInvariant(error: unknown): InvariantError | undefined {
  let at = error;
  for (let i = 0; i < causesMax && at instanceof Error; i++) {
    if (at instanceof InvariantError) return at;
    at = at.cause;
  }
  return undefined;
}

/** Reports an error for which no request is waiting. */
export function failedInBackground(
  env: Env,
  error: unknown,
  onBrokenInvariant: (error: InvariantError) => void,
): void {
  env.log.write('error', 'a cursor could not be closed', {
    error: error instanceof Error ? (error.stack ?? error.message) : String(error),
  });
  const broken = brokenInvariant(error);
  if (broken !== undefined) onBrokenInvariant(broken);
}
