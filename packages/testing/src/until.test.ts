import { expect, test } from 'vitest';
import { until, untilSuccess } from './until.ts';

test('returns the first value that satisfies the condition', async () => {
  let count = 0;
  const next = (): number => ++count;
  expect(await until(next, (seen) => seen >= 3, { pauseMs: 0 })).toBe(3);
});

test('reports the last value after the timeout', async () => {
  const read = (): { state: string } => ({ state: 'running' });
  await expect(until(read, ({ state }) => state === 'done', { timeoutMs: 0 })).rejects.toThrow(
    "Last seen: { state: 'running' }",
  );
});

test('does not retry after an error', async () => {
  await expect(until(() => Promise.reject(new Error('broken')))).rejects.toThrow('broken');
});

test('untilSuccess retries after an error, and reports the last one after the timeout', async () => {
  let count = 0;
  const attempt = (): number => {
    if (++count < 3) throw new Error(`attempt ${count} failed`);
    return count;
  };
  await expect(untilSuccess(attempt, { timeoutMs: 0 })).rejects.toThrow('attempt 1 failed');
  expect(await untilSuccess(attempt, { pauseMs: 0 })).toBe(3);
});
