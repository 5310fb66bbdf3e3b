import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { MergeSorter } from './merge-sort.ts';
import { runTimeSliced } from '../testing/evaluate.ts';

test.each([0, 1, 4096, 4097, 30_000])('%i items come out sorted and stable', (length) => {
  const prng = new Prng(length);
  const items = Array.from({ length }, (_, at) => ({ key: prng.below(500), at }));
  const order = (a: { key: number }, b: { key: number }): number => a.key - b.key;
  const sorter = new MergeSorter(order);
  for (const item of items) sorter.add(item);
  expect(sorter.length).toBe(length);
  const { value, turns } = runTimeSliced((context) => sorter.finish(context), {
    sliceUnits: 10_000,
  });
  expect(value).toEqual(items.toSorted(order));
  if (length > 10_000) expect(turns).toBeGreaterThan(4);
});
