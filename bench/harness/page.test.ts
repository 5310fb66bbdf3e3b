import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { unmeasuredCases } from './overview.ts';
import { generatedFiles } from './page.ts';
import { benchPath } from './paths.ts';
import { rowsOf } from './stored.ts';
import { ours } from './workload.ts';

test('the pages show the stored results (run: npm run bench -- --page)', () => {
  const files = generatedFiles();
  for (const [path, text] of Object.entries(files))
    expect(readFileSync(benchPath(`../${path}`), 'utf8')).toBe(text);
});

test('every case of the page for users has a result', () => {
  expect(unmeasuredCases()).toEqual([]);
});

test.each([
  ['ms', 0.25, true],
  ['rows/s', 4, false],
])('four times the value of the peer in %s is a ratio of %d', (unit, ratio, isMissed) => {
  const result = ours('select', 40, unit);
  const peer = { ...result, system: 'PostgreSQL', value: 10 };
  expect(rowsOf('sql-cost', [result, peer], ['tpcb'])).toMatchObject([{ ratio, isMissed }]);
});

test('a target cannot be hidden by leaving out a result or its peer', () => {
  expect(() => rowsOf('sql-cost', [])).toThrow('lacks the result');
  expect(() => rowsOf('sql-cost', [ours('select', 1, 'rows/s')])).toThrow("lacks the peer's");
});
