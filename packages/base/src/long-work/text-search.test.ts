import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { indexOfText, searchTextBackwards } from './text-search.ts';

test('searches for long patterns agree with the native ones', longTest, () => {
  const text = `${'ab'.repeat(400)}c${'ab'.repeat(900)}c${'a'.repeat(700)}${'ab'.repeat(900)}cab`;
  for (let start = 0; start < text.length; start += 97)
    for (const length of [0, 1, 250, 251, 700, 1900])
      for (const suffix of ['', 'c']) {
        const wanted = text.slice(start, start + length) + suffix;
        for (const from of [0, start, start + 1])
          expect(indexOfText(text, wanted, from)).toBe(text.indexOf(wanted, from));
        expect(searchTextBackwards(text, wanted, { work: () => false }).next().value).toBe(
          text.lastIndexOf(wanted),
        );
      }
});

test('the worst case of a search takes linear work', () => {
  const text = 'a'.repeat(200_000);
  const half = 'a'.repeat(20_000);
  let units = 0;
  expect(indexOfText(text, `${half}b${half}`, 0, { work: (more) => (units += more) < 0 })).toBe(-1);
  expect(units).toBeGreaterThan(text.length / 8);
  expect(units).toBeLessThan(text.length);
});
