import { expect, test } from 'vitest';
import { normalizeStatement } from './normalize.ts';

test.each([
  [
    'for u in users\n  filter u.age>=18 /* ada */ return u // x',
    'FOR u IN users FILTER u.age >= ? RETURN u',
  ],
  ['RETURN [1, -2, "a", true]', 'RETURN [?]'],
  ['RETURN [ 1 ]', 'RETURN [?]'],
  ['RETURN a - 1 + -2', 'RETURN a - ? + ?'],
  [
    'RETURN {"ada@x.org": 1, limit: d.filter, b: d["k"]}',
    'RETURN { ?: ?, limit: d.filter, b: d[?] }',
  ],
  ['RETURN a ? true : false', 'RETURN a ? ?: ?'],
  ['FOR d IN @@c LIMIT 1, 2 RETURN LOWER ( @p )', 'FOR d IN @@c LIMIT ?, ? RETURN LOWER(@p)'],
  ['RETURN "never closed', 'RETURN ?'],
])('%j becomes %j', (text, normalized) => {
  expect(normalizeStatement(text)).toBe(normalized);
});

test('a long query is cut off, even inside a string', () => {
  expect(normalizeStatement(`RETURN "${'secret '.repeat(10_000)}"`)).toBe('RETURN ? …');
  const sum = normalizeStatement(`RETURN ${'a + '.repeat(100_000)} a`);
  expect([sum.length < 2010, sum.at(-1)]).toEqual([true, '…']);
});
