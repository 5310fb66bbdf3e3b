import { expect, test } from 'vitest';
import { makeConfig, type ConfigInput } from './config.ts';
import { availableCores, planProcesses } from './processes.ts';

function sessionsOf(
  flags: ConfigInput['flags'],
  cores = 8,
  platform: NodeJS.Platform = 'linux',
): number {
  return planProcesses(makeConfig({ 'memory-bytes': '16GiB', ...flags }), { cores, platform })
    .sessions;
}

test('auto leaves a core and a share of the memory to the owner', () => {
  expect([2, 4, 8].map((cores) => sessionsOf({ processes: 'auto' }, cores))).toEqual([0, 3, 7]);
  expect(sessionsOf({ processes: 'auto', 'memory-bytes': '4GiB' })).toBe(3);
  expect(sessionsOf({})).toBe(0);
});

test('auto means one process wherever several cannot run', () => {
  expect(sessionsOf({ processes: 'auto', engine: 'memory' })).toBe(0);
  expect(sessionsOf({ processes: 'auto' }, 8, 'win32')).toBe(0);
});

test.each([
  [{ processes: 'all' }, 'or auto'],
  [{ processes: 2, engine: 'memory' }, 'engine memory'],
  [{ processes: 3, 'memory-bytes': '2GiB' }, 'at least 2560MiB'],
])('%j is refused', (flags, hint) => {
  expect(() => sessionsOf(flags)).toThrow(hint);
});

test.each<[Record<string, string>, number]>([
  [{}, 16],
  [{ 'cpu.max': 'max 100000\n' }, 16],
  [{ 'cpu.max': '250000 100000\n' }, 3],
  [{ 'cpu/cpu.cfs_quota_us': '-1\n', 'cpu/cpu.cfs_period_us': '100000\n' }, 16],
  [{ 'cpu/cpu.cfs_quota_us': '200000\n', 'cpu/cpu.cfs_period_us': '100000\n' }, 2],
])('a container with %j has %i of 16 cores', (files, cores) => {
  expect(availableCores(16, (name) => files[name] ?? '')).toBe(cores);
});
