import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { countRecordReads, withCountingSql } from '../testing/rows-read.ts';

const rowCount = byEffort(1200, 6000, 30_000);
const targetCount = byEffort(1, 5, 20);
const dimension = 8;

/** Each policy, with a filter of the query. The tenant is 7, and so is the only group of the reader. */
const cases: readonly (readonly [policy: string, filter?: string])[] = [
  ["tenant = current_setting('app.tenant')::int"],
  ['author = current_user'],
  ['tenant IN (SELECT id FROM groups WHERE member = current_user)'],
  ['tenant = own_tenant() OR (author = current_user AND id % 2 = 0)'],
  ['tenant % 8 = 7'],
  ['tenant % 2 = 1', "reverse(id::text) LIKE '11%' OR id % 97 = 0"],
  ['true', 'id % 97 = 0'],
  // The filter fails for each hidden row.
  ['tenant <> 0', '50 / tenant > 40'],
  // The subquery is tested after the index.
  ['tenant = 7 AND EXISTS (SELECT FROM groups g WHERE g.id = tenant)', '1 / (tenant / 7) = 1'],
];

test.each(byEffort([1], [1, 4]))(
  'a policy narrows a vector search, on %i shards',
  longTest,
  (shards) =>
    withCountingSql(
      shards,
      async (scene) => {
        const { sql, env } = scene;
        const prng = new Prng(1);
        const vector = (): string =>
          `[${Array.from({ length: dimension }, () => prng.between(-99, 99)).join()}]`;
        const rows = Array.from(
          { length: rowCount },
          (_, id) => `(${id}, ${id % 50}, '${id % 41 === 0 ? 'reader' : 'other'}', '${vector()}')`,
        );
        await sql.rows(
          `CREATE TABLE docs (id int PRIMARY KEY, tenant int, author text, e vector(${dimension}))`,
          `INSERT INTO docs VALUES ${rows.join()}`,
          'CREATE INDEX ON docs USING hnsw (e vector_l2_ops)',
          "CREATE TABLE groups AS SELECT 7 AS id, 'reader' AS member",
          "CREATE FUNCTION own_tenant() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN 7; END'",
          'CREATE ROLE reader',
          'GRANT SELECT ON docs, groups TO reader',
          'ALTER TABLE docs ENABLE ROW LEVEL SECURITY',
          'CREATE POLICY visible ON docs USING (true)',
          "SET app.tenant = '7'",
        );
        const reads = countRecordReads(scene);
        for (const [policy, filter = 'true'] of cases) {
          await sql.rows(
            'RESET ROLE',
            `ALTER POLICY visible ON docs USING (${policy})`,
            'SET ROLE reader',
          );
          const nearest = (target: string, suffix = ''): Promise<string[]> =>
            sql.rows(
              `SELECT id FROM docs WHERE ${filter} ORDER BY (e <-> '${target}')${suffix} LIMIT 10`,
            );
          await nearest(vector());
          await env.timers.sleep(100);
          let found = 0;
          for (let i = 0; i < targetCount; i++) {
            const target = vector();
            const exact = await nearest(target, ' * 2');
            reads.count = 0;
            const ids = await nearest(target);
            expect.soft(reads.count, policy).toBeGreaterThanOrEqual(10);
            expect.soft(reads.count, policy).toBeLessThanOrEqual(100);
            expect.soft(ids, policy).toHaveLength(10);
            found += ids.filter((id) => exact.includes(id)).length;
          }
          expect.soft(found / (10 * targetCount), policy).toBeGreaterThanOrEqual(0.95);
        }
      },
      { segmentLimits: { memoryEntities: 256 } },
    ),
);

test('the filter of a policy follows the session, and fails only where the policy does', () =>
  withCountingSql(1, async ({ sql, env }) => {
    const setting = "current_setting('app.tenant')";
    await sql.rows(
      'CREATE TABLE docs AS SELECT g AS id, g % 50 AS tenant, ARRAY[g, 0]::vector(2) AS e FROM generate_series(1, 200) g',
      'CREATE INDEX ON docs USING hnsw (e vector_l2_ops)',
      'CREATE ROLE reader',
      'GRANT SELECT, UPDATE ON docs TO reader',
      'ALTER TABLE docs ENABLE ROW LEVEL SECURITY',
      `CREATE POLICY own ON docs USING (CASE WHEN tenant > 0 AND ${setting} <> 'all' THEN tenant = ${setting}::int ELSE tenant > 0 END)`,
      'SET ROLE reader',
    );
    const query = "SELECT id FROM docs ORDER BY e <-> '[0,0]' LIMIT 2";
    for (const [tenant, ids] of Object.entries({
      7: ['7', '57'],
      8: ['8', '58'],
      all: ['1', '2'],
    })) {
      expect(await sql.rows('BEGIN', `SET app.tenant = '${tenant}'`, query)).toEqual(ids);
      await env.timers.sleep(100);
      expect(await sql.rows(query)).toEqual(ids);
      await sql.rows('COMMIT');
    }
    await sql.rows("SET app.tenant = 'none'");
    expect((await sql.outcome(query)).sqlstate).toBe('22P02');
  }));
