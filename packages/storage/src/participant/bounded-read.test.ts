import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { readBounded, unread } from './bounded-read.ts';

/** Reads rows of these sizes, of which 0 stands for an absent one. Returns their lengths, with -1 for an unread row. */
async function lengthsOf(
  sizes: readonly number[],
  bytesMax: number,
  seed: number,
): Promise<number[]> {
  const keys = sizes.map((_, i) => Uint8Array.of(i >> 8, i & 255));
  const rows = new Map<Uint8Array, Uint8Array | undefined>(
    keys.map((key, i) => [key, sizes[i] ? new Uint8Array(sizes[i]) : undefined]),
  );
  const values = await readBounded(keys, bytesMax, new Prng(seed), (part) =>
    part.map((key) => rows.get(key)),
  );
  return values.map((value) => (value === unread ? -1 : (value?.length ?? 0)));
}

const sum = (lengths: readonly number[]): number =>
  lengths.reduce((all, each) => all + Math.max(0, each), 0);

test.each([1, 4, 5, 21, 1000])('%i small rows are all read, in their order', async (count) => {
  const sizes = Array.from({ length: count }, (_, i) => i % 7);
  expect(await lengthsOf(sizes, 10_000, count)).toEqual(sizes);
});

test('a read of equal rows stays within its limit, and has the first row', async () => {
  for (const size of [30, 200, 2000]) {
    const lengths = await lengthsOf(new Array<number>(1000).fill(size), 10_000, size);
    expect(lengths[0]).toBe(size);
    expect(sum(lengths)).toBeLessThanOrEqual(10_000);
    expect(sum(lengths)).toBeGreaterThan(10_000 / 5);
  }
});

test('large rows that are named last come a few at a time', async () => {
  const sizes = Array.from({ length: 1000 }, (_, i) => (i < 700 ? 1 : 5000));
  for (let seed = 0; seed < 50; seed++) {
    const lengths = await lengthsOf(sizes, 10_000, seed);
    expect(lengths.filter((length) => length === 5000).length).toBeLessThan(30);
    expect(lengths.every((length, i) => length === -1 || length === sizes[i])).toBe(true);
  }
});
