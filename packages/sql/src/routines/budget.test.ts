// No routine may do work or build a result that it has not counted; see budget.ts. A new routine is tested as soon as
// it is defined.

import { isThemisError, type Value } from '@themisdb/base';
import { byEffort, longTest, sampleByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { callUnitsMax } from '../budget.ts';
import { resolveFunction, implementationOf, sqlError, sqlstateOf, types } from '../index.ts';
import { Adversary, allTargets, callOnce, type Target } from '../testing/adversary.ts';
import { testContext } from '../testing/evaluate.ts';
import { castRoutine } from '../types/casts.ts';
import { typeByName } from '../types/registry.ts';

const size = byEffort(800, 8_000, 200_000);

interface Cost {
  /** The work and the memory that the call has reported. */
  units: number;
  bytes: number;
  /** Processor time, which other processes do not add to. */
  cpuMs: number;
  result: Value;
}

/** Calls a routine as the executor does, but with lower limits. Any error must have a SQLSTATE. */
function costOf(target: Target, args: readonly Value[]): Cost {
  const cost: Cost = { units: 0, bytes: 0, cpuMs: 0, result: null };
  const check = (): void => {
    if (cost.units + cost.bytes > 100 * size) throw sqlError('57014', 'stopped by the test');
  };
  const before = process.cpuUsage();
  try {
    cost.result = callOnce(target, args, {
      ...testContext('Europe/Berlin'),
      work: (units) => ((cost.units += units), check(), false),
      charge: (bytes) => ((cost.bytes += bytes), check()),
    });
  } catch (error) {
    if (sqlstateOf(error) === 'XX000') throw new Error(target.routine.key, { cause: error });
    if (isThemisError(error) && error.message.includes('too much work')) cost.units = callUnitsMax;
  }
  cost.cpuMs = process.cpuUsage(before).user / 1000;
  return cost;
}

/** A result that shares the memory of an argument need not be charged. */
function isPartOf(whole: Value, part: Value): boolean {
  if (typeof whole === 'string') return typeof part === 'string' && whole.includes(part);
  if (whole === part) return true;
  return typeof whole === 'object' && whole !== null && Object.values(whole).includes(part);
}

function faultOf(target: Target, args: readonly Value[]): string | undefined {
  // A unit stands for 20 ns. The margin is wide, and a repetition excludes compilation and garbage collection.
  const isSlow = ({ cpuMs, units }: Cost): boolean => cpuMs > 100 + units / 1000;
  const cost = costOf(target, args);
  if (isSlow(cost) && isSlow(costOf(target, args)) && isSlow(costOf(target, args)))
    return `took ${cost.cpuMs} ms for ${cost.units} units`;
  const length =
    typeof cost.result === 'string' || Array.isArray(cost.result) ? cost.result.length : 0;
  // Nothing is charged after a call, except for a single decimal.
  return length > 2 * (4_096 + cost.bytes) && !args.some((arg) => isPartOf(arg, cost.result))
    ? `built ${length} items, but charged ${cost.bytes} bytes`
    : undefined;
}

test('every routine counts its work and its memory', longTest, () => {
  const adversary = new Adversary(size);
  const faults = sampleByEffort(allTargets(), 60).flatMap((target) =>
    [...adversary.argumentsFor(target)].flatMap(([shown, args]) => {
      const fault = faultOf(target, args);
      return fault === undefined ? [] : `${target.routine.key} with ${shown} ${fault}`;
    }),
  );
  expect(faults).toEqual([]);
});

test('a result is charged before it is built, and the surplus is returned', () => {
  const call = (name: string, charge: (bytes: number) => void): Value =>
    implementationOf(resolveFunction(name, [types.text]))([`${'a'.repeat(10_000)}\\`], {
      ...testContext(),
      charge,
    });
  const refuse = (): never => {
    throw sqlError('53200', 'out of memory');
  };
  // The function would fail at the end of its argument.
  expect(() => call('unistr', refuse)).toThrow('out of memory');
  let charged = 0;
  call('md5', (bytes) => (charged += bytes));
  expect(charged).toBe(32);
});

test('jsonb_pretty pays for its indentation, which is little in a shallow document', () => {
  const parameters = [types.jsonb];
  const routine = resolveFunction('jsonb_pretty', parameters);
  const costOfPretty = (document: Value): Cost =>
    costOf({ routine, kind: 'scalar', name: 'jsonb_pretty', parameters }, [document]);
  expect(costOfPretty(['x'.repeat(10_000)]).units).toBeLessThan(11_000);
  let deep: Value = Array.from({ length: 100 }, () => 1);
  for (let i = 0; i < 50; i++) deep = [deep];
  const { bytes, result } = costOfPretty(deep);
  expect(bytes).toBeGreaterThanOrEqual((result as string).length);
});

test.each(['string_agg', 'json_agg', 'jsonb_agg', 'json_object_agg', 'jsonb_object_agg'])(
  '%s can pause while it builds its result',
  (name) => {
    const args = name.startsWith('string') || name.includes('object') ? ['a', 'b'] : ['a'];
    const parameters = args.map(() => types.text);
    const accumulator = implementationOf<'aggregate'>(resolveFunction(name, parameters)).create();
    for (let i = 0; i < 3_000; i++) accumulator.add(args);
    let pauses = 0;
    const result = accumulator.result({
      ...testContext(),
      finish(steps) {
        for (; ; pauses++) {
          const next = steps.next();
          if (next.done === true) return next.value;
        }
      },
    });
    expect(pauses).toBeGreaterThan(1);
    expect(result).toEqual(accumulator.result(testContext()));
  },
);

test.each([['regexp_count', 'a'.repeat(300), 'a*b|a']])(
  '%s counts the steps of its quadratic case',
  (name, ...args) => {
    const parameters = [types.text, types.text];
    const target: Target = {
      routine: resolveFunction(name, parameters),
      kind: 'scalar',
      name,
      parameters,
    };
    // The first call compiles the pattern.
    costOf(target, args);
    expect(costOf(target, args).units).toBeGreaterThan(40_000);
  },
);

test.each([
  ['~', '[ab]*a[ab]{20}[cd]'],
  ['regexp_count', ''],
  ['regexp_match', '(a{9})\\1b'],
])('%s with %j can be interrupted throughout', (name, pattern) => {
  let [units, longest, total] = [0, 0, 0];
  implementationOf(resolveFunction(name, [types.text, types.text]))(['a'.repeat(20_000), pattern], {
    ...testContext(),
    work(more) {
      longest = Math.max(longest, (units += more));
      total += more;
      return false;
    },
    finish(steps) {
      for (; ; units = 0) {
        const next = steps.next();
        if (next.done === true) return next.value;
      }
    },
  });
  expect(longest).toBeLessThan(total / 8);
});

test.each([
  ['text', 'bytea', 'ß'.repeat(1000), 3_000],
  ['text', 'jsonb', `"${'\\n'.repeat(5000)}`, 20_000],
  ['text', '_tsvector', `{${'1,'.repeat(99)}1}`, 10_000],
  ['_text', 'text', Array.from({ length: 100 }, () => ''), 3_000],
  ['_timestamptz', '_timetz', ['infinity'], 500],
])('a cast from %s to %s counts the work of its slow case', (from, to, value, unitsMin) => {
  const routine = castRoutine(typeByName(from)!, typeByName(to)!);
  const target: Target = { routine, kind: 'scalar', name: to, parameters: routine.parameterTypes };
  expect(costOf(target, [value]).units).toBeGreaterThanOrEqual(unitsMin);
});
