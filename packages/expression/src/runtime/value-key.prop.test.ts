import {
  compareValues,
  equalValues,
  objectFrom,
  Prng,
  type Value,
  type Steps,
} from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';
import { expect, test } from 'vitest';
import { randomValue } from '../testing/random-value.ts';
import type { EvaluationContext } from './contract.ts';
import { jsonInSteps } from './json-steps.ts';
import { compareInSteps, isSmall, mustBeComparableAtOnce } from './large-value.ts';
import { runTimeSliced, testContext } from '../testing/evaluate.ts';
import { keysOf, valueKey } from './value-key.ts';

const seed = 77;

test(`keys are equal when == says so, seed ${String(seed)}`, () => {
  const prng = new Prng(seed);
  for (let round = 0; round < 100; round++) {
    const values = Array.from({ length: 30 }, () => randomValue(prng, 3));
    for (const a of values) {
      for (const b of values)
        if ((valueKey(a) === valueKey(b)) !== equalValues(a, b))
          expect.fail(`${String(valueKey(a))} and ${String(valueKey(b))}`);
    }
  }
});

test('large values have the keys, order and JSON text of small ones', () => {
  const prng = new Prng(seed);
  for (let round = 0; round < 20; round++) {
    const many = (): Value => Array.from({ length: 200 }, () => randomValue(prng, 3));
    const [a, b] = [many(), many()];
    const changed = (a as readonly Value[]).with(prng.below(200), 'changed');
    const run = <T>(open: (context: EvaluationContext) => Steps<T>): T =>
      runTimeSliced(open, { sliceUnits: 500 }).value;
    expect(run((context) => keysOf([a, b], context))).toEqual([valueKey(a), valueKey(b)]);
    for (const other of [b, a, changed]) {
      const order = run((context) => compareInSteps(a, other, context));
      expect(Math.sign(order)).toBe(Math.sign(compareValues(a, other)));
    }
    expect(run((context) => jsonInSteps(a, 'plain', context))).toBe(stringifyJson(a));
  }
});

test('a key that is hashed in pieces equals the key that is hashed at once', () => {
  const text = 'a😀'.repeat(11_000);
  const values = [text, `\0${text}`, [text, [text, 1], objectFrom({ [text]: [text], z: null })]];
  const { value } = runTimeSliced((context) => keysOf(values, context), { sliceUnits: 500 });
  expect(value).toEqual(values.map(valueKey));
});

test('the names of a wide object are sorted in time slices', () => {
  const names = Array.from({ length: 5000 }, (_, i) => `k${(i * 7919) % 5000}`);
  const wide = objectFrom(Object.fromEntries(names.map((name) => [name, null])));
  const other = objectFrom({ ...wide, k0: 1 });
  const slices = { sliceUnits: 5000 };
  const order = runTimeSliced((context) => compareInSteps(wide, other, context), slices);
  const keys = runTimeSliced((context) => keysOf([other], context), slices);
  expect([Math.sign(order.value), keys.value]).toEqual([-1, [valueKey(other)]]);
  expect(Math.min(order.turns, keys.turns)).toBeGreaterThan(5);
});

test('long names count towards the work of a comparison', () => {
  const withNames = (count: number, length: number): Value =>
    objectFrom(
      Object.fromEntries(
        Array.from({ length: count }, (_, i) => [`${i}`.padStart(length, 'n'), 1]),
      ),
    );
  const context = { ...testContext(), hasTokenLimits: true };
  expect([isSmall(withNames(10, 20)), isSmall(withNames(10, 10_000))]).toEqual([true, false]);
  expect(() => mustBeComparableAtOnce(withNames(10_000, 20), context)).not.toThrow();
  expect(() => mustBeComparableAtOnce(withNames(1000, 1500), context)).toThrow(/bytes allowed/);
});

test(`the order of values is total, seed ${String(seed)}`, () => {
  const prng = new Prng(seed);
  for (let i = 0; i < 20_000; i++) {
    const [a, b, c] = [randomValue(prng, 3), randomValue(prng, 3), randomValue(prng, 3)];
    const ab = Math.sign(compareValues(a, b));
    const antisymmetric = ab === -Math.sign(compareValues(b, a)) + 0;
    const transitive = ab > 0 || compareValues(b, c) > 0 || compareValues(a, c) <= 0;
    if (antisymmetric && transitive && compareValues(a, a) === 0) continue;
    expect.fail(stringifyJson([a, b, c]));
  }
});
