import { expect, test } from 'vitest';
import { retry } from './retry.ts';

test.each([
  ['succeeds after transient errors', ['busy', 'busy'], 'attempt 3', [1, 2]],
  ['stops at a lasting error', ['busy', 'broken'], 'broken', [1]],
  ['gives up without a last pause', ['busy', 'busy', 'busy'], 'busy', [1, 2]],
])('retry %s', async (_, errors, outcome, pauses) => {
  const paused: number[] = [];
  const policy = {
    attemptsMax: 3,
    isTransient: (error: unknown) => (error as Error).message === 'busy',
    pause: (_error: unknown, attempt: number) => paused.push(attempt),
  };
  const result = retry(policy, (attempt) => {
    if (attempt <= errors.length) throw new Error(errors[attempt - 1]);
    return `attempt ${attempt}`;
  });
  expect(await result.catch((error: unknown) => (error as Error).message)).toBe(outcome);
  expect(paused).toEqual(pauses);
});
