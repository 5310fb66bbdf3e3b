import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import type { KeyText } from '../format/keys.ts';
import { IntervalTree, type Interval } from './interval-tree.ts';

const key = (n: number): KeyText => String.fromCharCode(n) as KeyText;

test('finds the same ranges as a linear search', () => {
  const prng = new Prng(1);
  const tree = new IntervalTree<number>();
  const entries: Interval<number>[] = [];
  for (let step = 0; step < 1000; step++) {
    const [start, first] = [prng.between(0, 100), prng.between(0, 120)];
    entries.push(tree.add({ gte: key(start), lt: key(start + prng.between(1, 12)) }, step));
    if (prng.chance(0.7)) tree.delete(entries.splice(entries.indexOf(prng.pick(entries)), 1)[0]!);
    const last = first + prng.between(0, 2);
    const found = new Set<number>();
    tree.collect(key(first), key(last), found);
    expect([...found].sort((a, b) => a - b)).toEqual(
      entries.filter(({ gte, lt }) => gte <= key(last) && lt > key(first)).map(({ item }) => item),
    );
  }
});

test('equal ranges do not exhaust the stack', () => {
  const tree = new IntervalTree<number>();
  for (let i = 0; i < 30_000; i++) tree.add({ gte: key(1), lt: key(2) }, i);
  const found = new Set<number>();
  tree.collect(key(1), key(1), found);
  expect(found.size).toBe(30_000);
});
