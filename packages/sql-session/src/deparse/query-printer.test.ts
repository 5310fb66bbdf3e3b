import { withDatabase } from '@themisdb/database/testing';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { randomStatements, scripts, statementsOf } from '../testing/postgres-reference.ts';
import { TestSql } from '../testing/sql.ts';

const inputs = [
  ...scripts.map(({ name, text }) => ({ name, statements: statementsOf(text) })),
  { name: 'random queries', statements: randomStatements(1) },
].filter(({ name }) => byEffort(/^queries/, /^(sub)?queries/, /queries|types/).test(name));

test.each(inputs)(
  'the printed definition of a view has its result, for $name',
  longTest,
  ({ statements }) =>
    withDatabase({}, async ({ open }) => {
      const sql = new TestSql(open);
      const resultOf = async (text: string): Promise<unknown> => {
        const { columns, rows, message } = await sql.outcome(text);
        return message ?? [columns, rows!.map((row) => JSON.stringify(row)).sort()];
      };
      let reprinted = 0;
      for (const [i, text] of statements.slice(0, byEffort(30, Infinity, Infinity)).entries()) {
        const isQuery = /^(SELECT|WITH)/.test(text);
        // The list of names also allows results that have the same name.
        const { columns } = await sql.outcome(text);
        if (!isQuery || columns === undefined || text.includes('pg_')) continue;
        if (
          (
            await sql.outcome(
              `CREATE VIEW v${i} (${columns.map((_, n) => `c${n}`).join()}) AS ${text}`,
            )
          ).tag === undefined
        )
          continue;
        const expected = await resultOf(`TABLE v${i}`);
        for (const printed of await sql.rows(
          `SELECT pg_get_viewdef('v${i}', unnest(ARRAY[true, false]))`,
        )) {
          if (!printed.includes(text)) reprinted++;
          expect.soft(await resultOf(printed), `${text}\n${printed}`).toEqual(expected);
        }
        await sql.rows(`DROP VIEW v${i}`);
      }
      expect(reprinted).toBeGreaterThan(10);
    }),
);
