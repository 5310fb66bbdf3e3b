// The functions of pgvector and TimescaleDB, which a plain PostgreSQL cannot check.
import { expect, test } from 'vitest';
import { loadSqlParser } from '../index.ts';
import { Evaluator, testContext } from '../testing/evaluate.ts';

const parser = await loadSqlParser();

test.each([
  [`'[3,4]'::vector <-> '[0,0]'`, '5'],
  [`'[1,0]'::vector <=> '[0,2]'`, '1'],
  [`'[1,2]'::vector <#> array[3,4]::vector`, '-11'],
  [`'[1,2]'::vector(2) + '[0.5,1]'`, '[1.5,3]'],
  [`time_bucket('5 min', timestamptz '2026-03-04 10:07:01Z')`, '2026-03-04 10:05:00+00'],
  [`time_bucket('1 week', timestamp '1999-12-31 10:00')`, '1999-12-27 00:00:00'],
  [`time_bucket('3 months', date '2026-05-04')`, '2026-04-01'],
  [
    `time_bucket('1 day', timestamptz '2026-07-04 23:00Z', 'Europe/Berlin')`,
    '2026-07-04 22:00:00+00',
  ],
])('%s', (expression, expected) => {
  const context = testContext();
  const { type, values } = new Evaluator(context).select(
    parser.parse(`select ${expression}`)[0]!.tree,
  );
  expect(type.output(values[0]!, context)).toBe(expected);
});
