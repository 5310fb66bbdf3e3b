import type { Awaitable } from './awaitable.ts';
import type { Env } from './env.ts';

export interface RetryPolicy {
  /** The total number of attempts. */
  readonly attemptsMax: number;
  /** Whether another attempt may help. */
  isTransient(error: unknown): boolean;
  /** Awaited between two attempts, with the error and the number of the failed one. It throws to stop. */
  pause?(error: unknown, attempt: number): Awaitable<unknown>;
}

/**
 * Calls `work` with the numbers 1, 2, … until it succeeds.
 * @throws The first error that is not transient, or that of the last attempt.
 */
export async function retry<Result>(
  policy: RetryPolicy,
  work: (attempt: number) => Awaitable<Result>,
): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work(attempt);
    } catch (error) {
      if (attempt >= policy.attemptsMax || !policy.isTransient(error)) throw error;
      await policy.pause?.(error, attempt);
    }
  }
}

/** Sleeps for a random time, whose upper bound doubles with each attempt (exponential backoff with full jitter). */
export function backOff(
  { timers, random }: Pick<Env, 'timers' | 'random'>,
  attempt: number,
  ms: { readonly base: number; readonly max: number },
): Promise<void> {
  return timers.sleep(random.float() * Math.min(ms.max, ms.base * 2 ** attempt));
}
