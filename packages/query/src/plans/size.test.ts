import { parse } from '@themisdb/aql';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { checkSize } from '@themisdb/planner';
import { TestDatabase } from '../testing/test-database.ts';

const check = (text: string): void => checkSize(parse(text), text);

test('terms and loops are limited, and a long literal is not', longTest, () => {
  check(`RETURN [${'{a: -1}, '.repeat(13_000)}]`);
  check(`FOR d IN c RETURN [${'d.a + 1, '.repeat(9_000)}]`);
  for (const text of [
    `FOR d IN c RETURN [${'d.a + 1, '.repeat(13_000)}]`,
    `FOR d IN c RETURN [${'{a: -1}, '.repeat(13_000)} d]`,
    `${'FOR d IN c '.repeat(600)} RETURN 1`,
  ])
    expect(() => check(text)).toThrow(
      expect.objectContaining({ code: 'AQL_TOO_DEEP', position: expect.anything() }),
    );
});

test('long conjunctions and many attributes are planned', longTest, () =>
  TestDatabase.with(async (database) => {
    await database.load('c', [{ a: 1 }]);
    const group = `(${Array.from({ length: 700 }, () => 'd.a').join(' && ')})`;
    const filter = Array.from({ length: 12 }, () => group).join(' && ');
    expect(await database.query(`FOR d IN c FILTER ${filter} RETURN 1`)).toEqual([1]);
    const attributes = Array.from({ length: 2000 }, (_, i) => `d.a${i}`).join();
    expect(await database.query(`FOR d IN c RETURN LENGTH([${attributes}])`)).toEqual([2000]);
  }),
);
