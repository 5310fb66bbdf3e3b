import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';
import { TestConnection } from '../testing/sql-connection.ts';

const dimensions = 128;
const segmentLimits = { memoryEntities: 64 };
const create = [
  `CREATE TABLE items (id int PRIMARY KEY, tenant int, e vector(${dimensions}))`,
  'CREATE INDEX ON items USING hnsw (e vector_cosine_ops)',
];

test.each(byEffort([1], [1, 4]))(
  'searches by sketches keep their recall with filters, writes and policies, on %i shards',
  longTest,
  (shards) =>
    withCountingSql(
      shards,
      async ({ sql, open }) => {
        const prng = new Prng(shards);
        const random = (): string =>
          `[${Array.from({ length: dimensions }, () => prng.between(-99, 99)).join()}]`;
        const lines = Array.from({ length: 1200 }, (_, id) => `${id}\t${id % 4}\t${random()}\n`);
        await sql.rows(...create);
        await new TestConnection(open).must('COPY items FROM STDIN', lines);
        const check = async (when: string): Promise<void> => {
          let found = 0;
          for (const filter of ['true', 'tenant < 2', 'id < 200', 'id % 3 = 0', 'id % 30 = 1']) {
            const distance = `e <=> '${random()}'`;
            const by = (order: string): Promise<string[]> =>
              sql.rows(`SELECT id FROM items WHERE ${filter} ORDER BY ${order}, id LIMIT 10`);
            const hits = await by(distance);
            const exact = await by(`0 + (${distance})`);
            expect(hits, `${when}: ${filter}`).toHaveLength(exact.length);
            found += 10 - exact.filter((id) => !hits.includes(id)).length;
          }
          expect(found / 50, when).toBeGreaterThanOrEqual(0.95);
        };
        await check('after the load');
        await sql.rows('BEGIN', 'DELETE FROM items WHERE id % 7 < 2');
        await sql.rows(`UPDATE items SET e = e + '${random()}' WHERE id % 25 = 3`);
        await check('in a transaction');
        await sql.rows(
          'COMMIT',
          'CREATE ROLE reader',
          'GRANT SELECT ON items TO reader',
          'ALTER TABLE items ENABLE ROW LEVEL SECURITY',
          "CREATE POLICY own ON items USING (tenant = current_setting('app.tenant')::int)",
          "SET app.tenant = '1'",
          'SET ROLE reader',
        );
        await check('under a policy');
      },
      { segmentLimits },
    ),
);

test('a second sort key orders all of many equal vectors', longTest, () =>
  withCountingSql(
    1,
    async ({ sql }) => {
      const vector = `'[${Array.from({ length: dimensions }, (_, i) => i % 9).join()}]'`;
      await sql.rows(
        ...create,
        `INSERT INTO items SELECT g, 0, ${vector} FROM generate_series(1, 1500) g`,
      );
      expect(await sql.rows(`SELECT id FROM items ORDER BY e <=> ${vector}, id LIMIT 3`)).toEqual([
        '1',
        '2',
        '3',
      ]);
    },
    { segmentLimits },
  ),
);
