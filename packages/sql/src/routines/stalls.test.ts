// No call runs for a second without a pause. The costliest arguments of every routine are timed, and the time is scaled
// to the whole budget. `budget.test.ts` checks that the units grow as the work does.
import type { Value } from '@themisdb/base';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { hasThreadTime, threadCpuMs } from '@themisdb/testing/thread-time';
import { expect, test } from 'vitest';
import { callUnitsMax } from '../budget.ts';
import { sqlError, sqlstateOf, type SqlContext } from '../index.ts';
import { Adversary, allTargets, callOnce, type Target } from '../testing/adversary.ts';
import { testContext } from '../testing/evaluate.ts';

const turnMsMax = 1000;
/** Only a call that seems too slow at one size is tried at the next, where fixed costs and compilation matter less. */
const sizes = [2 ** 10, 2 ** 15, 2 ** 19];
const base = testContext('Europe/Berlin');
const paused = sqlError('57014', 'the call can pause');
const stopped = sqlError('57014', 'stopped by the test');

/** Returns 0 for a call that can pause, that exceeds a limit, or whose work does not grow with `size`. */
function projectedMs(target: Target, args: readonly Value[], size: number): number {
  let units = 0;
  const context: SqlContext = {
    ...base,
    work(more) {
      // The first units stand for work that is still to come.
      if (units > 40 * size) throw stopped;
      units += more;
      return false;
    },
    charge(bytes) {
      if (bytes > 200 * size) throw paused;
    },
    finish() {
      throw paused;
    },
  };
  // The wall clock is cheaper to read, and can only overestimate.
  const now = size === sizes[0] ? () => performance.now() : threadCpuMs;
  const startMs = now();
  try {
    callOnce(target, args, context);
  } catch (error) {
    if (sqlstateOf(error) === 'XX000') throw error;
    if (error !== stopped && sqlstateOf(error).startsWith('5')) return 0;
  }
  return units < size / 16 ? 0 : ((now() - startMs) * callUnitsMax) / units;
}

/** The least of some attempts, which excludes compilation. */
function leastMs(enoughMs: number, ...call: Parameters<typeof projectedMs>): number {
  let ms = Infinity;
  for (let i = 0; i < 3 && ms > enoughMs; i++) ms = Math.min(ms, projectedMs(...call));
  return ms;
}

const onLinux = needs('test:full on Linux', effort === 'full' && hasThreadTime);

test('no routine takes a second for the budget of a call', onLinux, () => {
  const adversaries = sizes.map((size) => new Adversary(size));
  const slow: string[] = [];
  for (const target of allTargets()) {
    let suspects: { shown: string; ms: number }[] | undefined;
    for (const [i, size] of sizes.entries()) {
      if (suspects?.length === 0) break;
      const calls = adversaries[i]!.argumentsFor(target);
      const limitMs = size === sizes.at(-1) ? turnMsMax : 0.75 * turnMsMax;
      suspects = (suspects?.map(({ shown }) => shown) ?? [...calls.keys()])
        .filter((shown) => calls.has(shown))
        .map((shown) => ({ shown, ms: leastMs(limitMs, target, calls.get(shown)!, size) }))
        .filter(({ ms }) => ms > limitMs)
        .sort((a, b) => b.ms - a.ms)
        .slice(0, i === 0 ? undefined : 3);
    }
    const [worst] = suspects!;
    if (worst) slow.push(`${target.routine.key} with ${worst.shown}: ${Math.round(worst.ms)} ms`);
  }
  expect(slow).toEqual([]);
});
