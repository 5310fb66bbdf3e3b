import { expect, test } from 'vitest';
import { until } from './until.ts';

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
