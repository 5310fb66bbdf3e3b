import { expect, test } from 'vitest';
import { isThemisError, objectFrom, type Value } from '@themisdb/base';
import { sampleByEffort } from '@themisdb/testing/effort';
import { testContext } from '../testing/evaluate.ts';
import { EvaluationSuspended } from '../runtime/steps.ts';
import type { AqlFunction } from './contract.ts';
import { functionTable } from './table.ts';

const count = 2000;
const many = <T>(make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const wide = objectFrom(Object.fromEntries(many((i) => [`k${i}`, i])));
const large: Readonly<Record<string, Value>> = {
  text: many((i) => `Ä${i % 7} `).join(''),
  numbers: many((i) => i % 50),
  texts: many((i) => `k${i}`),
  lists: many((i) => [i]),
  object: wide,
  objects: objectFrom({ a: wide, b: wide }),
  count,
};
const small: Readonly<Record<string, Value>> = { one: 1, space: ' ', list: ['a'] };

/** The parts of the arguments, which a result can share. */
const given = new Set<Value>();

/** Returns a lower bound on the size of a value, without the parts that are given or already in `old`. */
function newBytes(value: Value, old: Set<Value>): number {
  if (given.has(value) || old.has(value)) return 0;
  old.add(value);
  if (typeof value === 'string') return value.length;
  if (typeof value !== 'object' || value === null) return 0;
  return Object.values(value).reduce((sum: number, each) => sum + 8 + newBytes(each, old), 16);
}

const counted = new Set<Value>();
newBytes(objectFrom(large), counted);
for (const part of counted) given.add(part);

function* argumentNames({ argumentsMin, argumentsMax }: AqlFunction): Generator<string[]> {
  const most = Math.min(argumentsMax, Math.max(argumentsMin, 2));
  for (let length = Math.max(1, argumentsMin); length <= most; length++)
    for (const name of Object.keys(large))
      for (const other of length === 1 ? [name] : [name, ...Object.keys(small)])
        yield Array.from({ length }, (_, i) => (i === 0 ? name : other));
}

/**
 * Finds a call of the function whose result is much larger than the memory that it charged, if there is
 * one.
 */
function unchargedCall(entry: AqlFunction): string | undefined {
  for (const names of argumentNames(entry)) {
    let [charged, units] = [0, 0];
    const context = {
      ...testContext(),
      charge: (bytes: number) => void (charged += bytes),
      // End the time slice after a fixed amount of work, so that quadratic functions do not run for long.
      work: (more: number) => (units += more) > 500_000,
      canPause: true,
    };
    try {
      const values = names.map((name) => large[name] ?? small[name]!);
      const result = entry.call(values, context);
      // Skip substrings, because V8 shares their characters with the original string.
      if (typeof result === 'string' && (large['text'] as string).includes(result)) continue;
      const isLarge = typeof result === 'string' || (typeof result === 'object' && result !== null);
      if (isLarge && newBytes(result, new Set()) > 2 * charged + 4096)
        return `${entry.name}(${names.join(', ')})`;
    } catch (error) {
      if (!isThemisError(error) && !(error instanceof EvaluationSuspended)) throw error;
    }
  }
  return undefined;
}

test('every function charges the memory of a large result', () => {
  const entries = [...functionTable.values()].filter(({ summary }) => !summary.startsWith('Alias'));
  expect(sampleByEffort(entries, 25).flatMap((entry) => unchargedCall(entry) ?? [])).toEqual([]);
});

test.each(['SORTED', 'UNIQUE'])(
  '%s counts the size of the values that it compares or hashes',
  (name) => {
    const lists = Array.from({ length: 20 }, (_, n) => ['a'.repeat(10_000), n]);
    let units = 0;
    functionTable
      .get(name)!
      .call([lists], { ...testContext(), work: (more) => ((units += more), false) });
    expect(units).toBeGreaterThan(name === 'SORTED' ? 10_000 : 200_000);
  },
);
