import type { Value } from '@themisdb/base';
import { expect, test } from 'vitest';
import { valueBytes, valueKey } from '@themisdb/expression';
import { TestDatabase } from '../testing/test-database.ts';

test('the keys of long values are short enough to be hashed, and as distinct as the values', async () => {
  expect(String(valueKey('a'.repeat(20_000))).length).toBeLessThan(100);
  await TestDatabase.with(async (database) => {
    const query = `
      LET texts = [1, 2, 1][* RETURN CONCAT(REPEAT("a", 40000), CURRENT)]
      FOR x IN APPEND(texts, texts[* RETURN [CURRENT]])
      COLLECT AGGREGATE distinct_ = UNIQUE(x), all_ = PUSH(x)
      RETURN [LENGTH(distinct_), LENGTH(UNIQUE(all_))]`;
    expect(await database.query(query)).toEqual([[4, 4]]);
  });
});

test('the size of a value that repeats its parts is found without visiting each repetition', () => {
  let value: Value = [1];
  for (let level = 0; level < 60; level++) value = [value, value];
  expect(valueBytes(value)).toBeGreaterThan(2 ** 32);
});

test.each(['COLLECT AGGREGATE u = UNIQUE([x, i]) RETURN 1', 'SORT [x, i] LIMIT 1 RETURN i'])(
  '%s refuses a value that it cannot compare in one piece',
  async (use) => {
    await TestDatabase.with(async (database) => {
      const setup = 'LET a = NOOPT(1..5000) LET x = NOOPT(a[* RETURN a])';
      await expect(database.query(`${setup} FOR i IN 1..3 ${use}`)).rejects.toMatchObject({
        code: 'LIMIT_EXCEEDED',
      });
    });
  },
);
