// A statement runs with the definitions for which it was planned, and these are the newest.
import { describe, expect, test, vi } from 'vitest';
import type { Coordinator } from '@themisdb/coordinator';
import { byEffort, sampleByEffort } from '@themisdb/testing/effort';
import { bump, withAccounts } from '../testing/accounts.ts';

/** Runs a schema change that the node's catalog does not show until it catches up, as on a follower. */
async function lagBehind(
  store: Coordinator,
  change: () => Promise<unknown>,
): Promise<{ syncs: number }> {
  const old = store.catalog();
  await change();
  const counts = { syncs: 0 };
  const catalog = vi.spyOn(store, 'catalog').mockReturnValue(old);
  vi.spyOn(store, 'syncCatalog').mockImplementation(() => {
    counts.syncs++;
    return Promise.resolve(catalog.mockRestore());
  });
  return counts;
}

test.each(byEffort([3], [1, 3]))(
  'a rewrite overtakes the planning of a query on %i shards',
  (shards) =>
    withAccounts({ shards }, async ({ a, b, env, database }) => {
      const queries = [
        () => a.must('SELECT sum(n) FROM t WHERE n >= 0'),
        async () =>
          (await database.query('RETURN SUM(FOR r IN t FILTER r.n >= 0 RETURN r.n)').all()).join(),
      ];
      for (const [earlier, query] of queries.entries()) {
        // Every time slice is over at once, and the first pause lasts for a whole rewrite.
        let nowMs = env.clock.monotonicMs();
        const clock = vi.spyOn(env.clock, 'monotonicMs').mockImplementation(() => (nowMs += 10));
        let hasOvertaken = false;
        vi.spyOn(env.timers, 'yield').mockImplementationOnce(async () => {
          clock.mockRestore();
          await b.must('ALTER TABLE t ALTER n TYPE int USING n + 1');
          hasOvertaken = true;
        });
        expect([await query(), hasOvertaken]).toEqual([String(20 * (earlier + 1)), true]);
      }
    }),
);

describe.each(['', `BEGIN; INSERT INTO other VALUES (1);`])(
  'a lagging node after "%s"',
  (before) => {
    test.each(
      sampleByEffort(
        [
          ['ALTER TABLE t ADD k int DEFAULT 7', 'SELECT * FROM t WHERE id = 1', '1|0|7'],
          [
            'ALTER TABLE t ADD k int DEFAULT 7 + 0 * random()',
            'SELECT * FROM t WHERE id = 1',
            '1|0|7',
          ],
          ['ALTER TABLE t ADD k int DEFAULT 7', 'DELETE FROM t WHERE id = 1 RETURNING *', '1|0|7'],
          [
            'ALTER TABLE t ADD k int DEFAULT 7 + 0 * random()',
            'DELETE FROM t WHERE id = 1 RETURNING *',
            '1|0|7',
          ],
          ['ALTER TABLE t ALTER n TYPE bigint USING 5', `${bump(1)} RETURNING n`, '6'],
          ['ALTER TABLE t DROP CONSTRAINT small', 'INSERT INTO t VALUES (99, 99)', 'INSERT 0 1'],
          ['ALTER TABLE u ALTER must DROP NOT NULL', 'INSERT INTO u DEFAULT VALUES', 'INSERT 0 1'],
          ['CREATE OR REPLACE VIEW v AS SELECT id FROM t WHERE id = 2', 'TABLE v', '2'],
          ['CREATE OR REPLACE VIEW one AS SELECT 2 AS n', 'TABLE one', '2'],
          ['DROP VIEW v', 'TABLE v', 'ERROR 42P01'],
          ['TRUNCATE u RESTART IDENTITY', 'INSERT INTO u (must) VALUES (0) RETURNING id', '1'],
          ['ALTER SEQUENCE u_id_seq RESTART', 'INSERT INTO u (must) VALUES (0) RETURNING id', '1'],
          ['TRUNCATE u RESTART IDENTITY', "SELECT nextval('u_id_seq')", '1'],
        ],
        4,
      ),
    )('sees %s in %s', (change, text, expected) =>
      withAccounts({ shards: 2 }, async ({ a, b, store }) => {
        await a.must(`ALTER TABLE t ADD CONSTRAINT small CHECK (id < 50); CREATE TABLE other (id int);
  CREATE VIEW v AS SELECT id FROM t WHERE id = 1; CREATE VIEW one AS SELECT 1 AS n; CREATE TABLE u (id serial, must int NOT NULL)`);
        await a.must('INSERT INTO u (must) SELECT generate_series(1, 4)');
        await a.must(before);
        await lagBehind(store, () => b.must(change));
        expect(await a.query(text)).toBe(expected);
      }),
    );

    test.each([
      ['CREATE TABLE old.t AS SELECT 7 AS k', 'TABLE t', '7'],
      ['CREATE SCHEMA new; CREATE TABLE new.t (id int, n int)', bump(1), 'UPDATE 0'],
    ])('sees that %s hides a table from %s', (change, text, expected) =>
      withAccounts({ shards: 2 }, async ({ a, b, store }) => {
        await a.must(
          'CREATE TABLE other (id int); CREATE SCHEMA old; SET search_path = new, old, public',
        );
        await a.must(before);
        await lagBehind(store, () => b.must(change));
        expect(await a.query(text)).toBe(expected);
      }),
    );
  },
);

test('a statement whose definitions are current does not visit the catalog shard', () =>
  withAccounts({ shards: 2 }, async ({ a, store }) => {
    await a.must('CREATE TABLE u (id serial PRIMARY KEY, jpg_url text); CREATE VIEW v AS TABLE u');
    const counts = await lagBehind(store, () => a.must('CREATE TABLE unrelated ()'));
    for (const text of [
      "INSERT INTO u (jpg_url) VALUES ('')",
      'SELECT jpg_url FROM v WHERE id = 1',
      `BEGIN; ${bump(1)}; COMMIT`,
      'SELECT 1',
      'SET search_path = public, later; TABLE t',
      'SET search_path = earlier, public; TABLE public.t',
    ])
      await a.must(text);
    expect(counts.syncs).toBe(0);
  }));
