// No call of a token's holder runs for a second without a pause. The costliest arguments of every routine are timed, and
// the time is scaled to the whole budget. `budget.test.ts` checks that the units grow as the work does.
import type { Value } from '@themisdb/base';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { hasThreadTime, threadCpuMs } from '@themisdb/testing/thread-time';
import { expect, test } from 'vitest';
import { tokenUnitsMax } from '../budget.ts';
import { sqlError, sqlstateOf, type SqlContext } from '../index.ts';
import { Adversary, allTargets, callOnce, type Target } from '../testing/adversary.ts';
import { testContext } from '../testing/evaluate.ts';

const turnMsMax = 1000;
const sizes = { small: 2 ** 10, large: 2 ** 18 };

function stop(): never {
  throw sqlError('57014', 'stopped by the test');
}

/** Returns 0 for a call that can pause, that exceeds a limit, or whose work does not grow with `size`. */
function projectedMs(target: Target, args: readonly Value[], size: number): number {
  let units = 0;
  const context: SqlContext = {
    ...testContext('Europe/Berlin'),
    work(more) {
      units += more;
      if (units > 100 * size) stop();
    },
    charge(bytes) {
      if (bytes > 100 * size) stop();
    },
    finish: stop,
  };
  // The wall clock is cheaper to read, and can only overestimate.
  const now = size === sizes.small ? () => performance.now() : threadCpuMs;
  const startMs = now();
  try {
    callOnce(target, args, context);
  } catch (error) {
    if (sqlstateOf(error) === 'XX000') throw error;
    if (sqlstateOf(error).startsWith('5')) return 0;
  }
  return units < size / 2 ? 0 : ((now() - startMs) * tokenUnitsMax) / units;
}

/** The repetitions exclude compilation and garbage collection. */
function exceeds(ms: number, ...call: Parameters<typeof projectedMs>): boolean {
  return [1, 2, 3].every(() => projectedMs(...call) > ms);
}

const onLinux = needs('test:full on Linux', effort === 'full' && hasThreadTime);

test('no routine takes a second for the budget of a token', onLinux, () => {
  const small = new Adversary(sizes.small);
  const large = new Adversary(sizes.large);
  const slow: string[] = [];
  for (const target of allTargets())
    for (const [shown, args] of small.argumentsFor(target)) {
      if (!exceeds(turnMsMax / 2, target, args, sizes.small)) continue;
      if (exceeds(turnMsMax, target, large.argumentsFor(target).get(shown)!, sizes.large))
        slow.push(`${target.routine.key} with ${shown}`);
    }
  expect(slow).toEqual([]);
});
