import { expect, test } from 'vitest';
import { makeConfig, type ConfigInput } from './config.ts';
import { planProcesses } from './processes.ts';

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
