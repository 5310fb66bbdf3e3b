import { expect, onTestFinished, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { ThreadedSqlParser } from './sql-parser.ts';

test('a text is refused before its parsing would exceed the memory', longTest, async () => {
  const parser = new ThreadedSqlParser(2 ** 20);
  onTestFinished(() => parser.close());
  const terms = 'a=a or '.repeat(3000);
  await expect(parser.parse(`SELECT ${terms} true`)).rejects.toMatchObject({
    details: { sqlstate: '53200' },
  });
  expect((await parser.parse(`SELECT '${terms}'`))[0]!.treeBytes).toBeGreaterThan(terms.length);
});

test('the senders of long texts take turns', longTest, async () => {
  const parser = new ThreadedSqlParser();
  onTestFinished(() => parser.close());
  const served: string[] = [];
  await Promise.all(
    ['ann', 'ann', 'ann', 'bob'].map(async (name) => {
      await parser.parse('SELECT'.padEnd(20_000), { type: 'user', name });
      served.push(name);
    }),
  );
  expect(served).toEqual(['ann', 'bob', 'ann', 'ann']);
});

test('a definition has a lower limit than a query', longTest, async () => {
  const parser = new ThreadedSqlParser();
  onTestFinished(() => parser.close());
  const query = `SELECT ${'a = b OR '.repeat(6000)} true`;
  expect(await parser.parse(query)).toHaveLength(1);
  await expect(parser.parse(`CREATE VIEW v AS ${query}`)).rejects.toMatchObject({
    details: { sqlstate: '54000' },
  });
});
