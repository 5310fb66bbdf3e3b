import { expect, test } from 'vitest';
import { compareValues, Prng, type Value } from '@themisdb/base';
import type { IndexBound, IndexEntry, IndexRange } from '@themisdb/storage';
import { byEffort } from '@themisdb/testing/effort';
import { readInOrder, type ReadRange } from './index-order.ts';

function isInside(values: readonly Value[], { equal, lower, upper }: IndexRange): boolean {
  const passes = (bound: IndexBound | undefined, sign: number): boolean =>
    bound === undefined ||
    sign * compareValues(values[equal.length]!, bound.value) > (bound.inclusive ? -1 : 0);
  return equal.every((value, i) => value === values[i]) && passes(lower, 1) && passes(upper, -1);
}

test('an index is read in every combination of directions and positions of null', async () => {
  const prng = new Prng(1);
  for (let round = 0; round < byEffort(40, 200); round++) {
    const value = (count: number): number | null => (prng.chance(0.2) ? null : prng.below(count));
    const counts = [0, 1, 2].map(() => prng.pick([2, 5, 50]));
    const stored = Array.from({ length: 200 }, () => counts.map(value)).sort(compareValues);
    const order = counts.map(() => ({
      descending: prng.chance(0.5),
      isNullLargest: prng.chance(0.5),
    }));
    const bound = (): IndexBound | undefined =>
      prng.chance(0.3) ? { value: value(5), inclusive: prng.chance(0.5) } : undefined;
    const range = { equal: prng.chance(0.3) ? [value(2)] : [], lower: bound(), upper: bound() };
    const read: ReadRange = async function* (part, reverse) {
      const found = stored
        .filter((values) => isInside(values, part))
        .map((values) => ({ values }) as unknown as IndexEntry);
      if (reverse) found.reverse();
      while (found.length > 0) yield await Promise.resolve(found.splice(0, prng.between(1, 40)));
    };
    const rank = (values: readonly (number | null)[]): Value =>
      order.map(
        ({ descending, isNullLargest }, i) =>
          (descending ? -1 : 1) * (values[i] ?? (isNullLargest ? 99 : -1)),
      );
    const found: Value[] = [];
    for await (const batch of readInOrder(range, order, read))
      found.push(...batch.map(({ values }) => values));
    const expected = stored
      .filter((values) => isInside(values, range))
      .sort((a, b) => compareValues(rank(a), rank(b)));
    expect(JSON.stringify(found), JSON.stringify({ range, order })).toBe(JSON.stringify(expected));
  }
});
