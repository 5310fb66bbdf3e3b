import { execFileSync } from 'node:child_process';
import { totalmem } from 'node:os';
import { expect, test } from 'vitest';
import { startServer } from '../server.ts';
import { makeConfig } from './config.ts';
import { memoryBytesMin, oldSpaceBytes, planMemory, processMemoryBytes } from './memory.ts';

const GiB = 2 ** 30;

test('the default follows the available memory', () => {
  expect(processMemoryBytes(0, 4 * GiB)).toBe(3 * GiB);
  expect(processMemoryBytes(8 * GiB, 4 * GiB)).toBe(8 * GiB);
  expect(processMemoryBytes(0, GiB / 2)).toBe(memoryBytesMin);
});

test('a value that is too small is refused with the minimum', async () => {
  await expect(
    startServer(makeConfig({ engine: 'memory', port: 0, memoryBytes: 100_000_000 })),
  ).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining('a node needs at least 640MiB') as string,
  });
});

test.each([0.625, 1, 4, 64, 1024])('the parts of %d GiB leave room for the runtime', (size) => {
  const plan = planMemory(size * GiB, 4 * GiB);
  const parts = Object.values(plan) as number[];
  expect(Math.min(...parts)).toBeGreaterThan(4 * 2 ** 20);
  expect(parts.reduce((sum, bytes) => sum + bytes, plan.memtableBytes)).toBeLessThan(
    0.75 * size * GiB,
  );
  expect(plan.workingBytes).toBeLessThanOrEqual(2 * GiB);
});

test.each([0.25, 0.5, 4])('on a large machine, the budgets fit into a heap of %d GiB', (size) => {
  const { workingBytes, readCacheBytes, recentWritesBytes } = planMemory(256 * GiB, size * GiB);
  expect(workingBytes + readCacheBytes + recentWritesBytes).toBeLessThan((size - 0.08) * GiB);
});

test.each([
  ['v20.19.0', [], 304],
  ['v20.19.0', ['--max-semi-space-size=64'], 448],
  ['v24.0.0', [], 448],
  ['v26.0.0', [], 352],
])('a heap of 256 MiB is recognized on Node.js %s with %j', (version, execArgv, limitMiB) => {
  expect(oldSpaceBytes(limitMiB * 2 ** 20, { version, execArgv, env: {} })).toBe(256 * 2 ** 20);
});

test('a heap of 256 MiB is recognized on the running version', () => {
  const { version, execPath } = process;
  const flags = ['--max-old-space-size=256', '-p', 'v8.getHeapStatistics().heap_size_limit'];
  const limit = Number(execFileSync(execPath, flags, { env: {}, encoding: 'utf8' }));
  // On a small machine, V8 chooses a smaller young generation.
  const bytes = oldSpaceBytes(limit, { version, execArgv: [], env: {} });
  expect(bytes).toBeLessThanOrEqual(256 * 2 ** 20);
  if (totalmem() >= 16 * GiB) expect(bytes).toBe(256 * 2 ** 20);
});
