import { afterEach, expect, test, vi } from 'vitest';
import { CatalogReads, CatalogIndex } from '@themisdb/catalog';
import { openTestDatabase, withDatabase, type TestDatabase } from '@themisdb/database/testing';
import { encodeStep } from '@themisdb/storage/catalog';
import { CatalogView, emptyWriteSet } from '@themisdb/storage';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { TestSql } from '../testing/sql.ts';

afterEach(() => vi.restoreAllMocks());

const table = (name: string, parent: string): string =>
  `CREATE TABLE ${name} (id serial PRIMARY KEY, code text UNIQUE, parent int REFERENCES ${parent}, a int, b text)`;

const changes = [
  table('x', 't0'),
  'ALTER TABLE x ADD c int',
  'CREATE INDEX ON x (a)',
  'ALTER TABLE x ADD FOREIGN KEY (a) REFERENCES t1',
  "COMMENT ON TABLE x IS 'x'; SELECT attname, col_description(attrelid, attnum) FROM pg_attribute WHERE attrelid = 'x'::regclass",
  'ALTER TABLE x ADD CHECK (a > 0), ALTER b SET NOT NULL, ADD UNIQUE (c)',
  'ALTER TABLE x ALTER b TYPE int USING 1',
  'TRUNCATE x',
  'ALTER TABLE x RENAME TO y',
  'DROP TABLE y',
  'BEGIN; CREATE TEMP TABLE w (a int) ON COMMIT DROP; INSERT INTO w VALUES (1); COMMIT',
];

const catalogsOf = ({ stores }: TestDatabase): CatalogView[] =>
  [...stores.values()].map(({ context }) => context.views.current.catalog);

/** Counts the entries that catalogs list, compare or index while `work` runs. */
async function visitsOf(work: () => Promise<unknown>): Promise<number> {
  const lists = (
    ['collections', 'all', 'lookup', 'lookupStored', 'keys', 'changesSince'] as const
  ).map((name) => vi.spyOn(CatalogView.prototype, name));
  const indexing = vi.spyOn(CatalogIndex.prototype, 'keysOf');
  await work();
  const count = lists
    .flatMap(({ mock }) => mock.results.map(({ value }) => (value as unknown[]).length))
    .reduce((a, b) => a + b, indexing.mock.calls.length);
  vi.restoreAllMocks();
  return count;
}

test.each(['NONE', 'app'])(
  'a schema change visits as many entries among many tables as among few, with the role %s',
  longTest,
  (role) =>
    withDatabase({}, async ({ open, env }) => {
      const sql = new TestSql(open);
      await sql.rows('CREATE ROLE app', 'GRANT CREATE ON SCHEMA public TO app', `SET ROLE ${role}`);
      let tables = 0;
      const visitsAmong = async (count: number): Promise<Map<string, number>> => {
        for (; tables < count; tables++)
          await sql.rows(table(`t${tables}`, `t${Math.max(0, tables - 1)}`));
        const visits = new Map<string, number>();
        // The first rounds bring the indexes of the catalog up to date.
        for (const change of [...changes, ...changes, ...changes])
          visits.set(change, await visitsOf(() => sql.rows(...change.split('; '))));
        return visits;
      };
      const few = await visitsAmong(byEffort(5, 20, 20));
      expect(await visitsAmong(byEffort(25, 100, 2000))).toEqual(few);
      await env.timers.sleep(600_000);
      expect(await visitsOf(() => env.timers.sleep(600_000))).toBe(0);
    }),
);

test('a change of an empty table writes one log record', () =>
  withDatabase({}, async ({ open, stores }) => {
    const sql = new TestSql(open);
    const { pipeline } = stores.get(1)!.context;
    await sql.rows(table('t0', 't0'), table('t1', 't0'), 'INSERT INTO t1 (id) VALUES (1)');
    for (const change of changes.slice(0, -1)) {
      const before = pipeline.applied.index;
      await sql.rows(...change.split('; '));
      expect(pipeline.applied.index - before, change).toBe(1);
    }
  }));

test.each(byEffort([3], [1, 3]))(
  'the new indexes of an empty table serve the rest of their transaction, on %i shards',
  (shards) =>
    withDatabase({ shards }, async ({ open }) => {
      const sql = new TestSql(open);
      await sql.rows(
        'CREATE TABLE t (a int, b int)',
        'BEGIN',
        'CREATE UNIQUE INDEX ON t (a)',
        'INSERT INTO t SELECT n, n FROM generate_series(1, 50) n',
        'SAVEPOINT s',
      );
      expect(await sql.outcome('INSERT INTO t VALUES (7, 0)')).toMatchObject({ sqlstate: '23505' });
      const query = 'SELECT b FROM t WHERE a = 7 UNION ALL SELECT a FROM t WHERE b = 8';
      expect(await sql.rows('ROLLBACK TO s', 'CREATE INDEX ON t (b)', query)).toEqual(['7', '8']);
      expect(await sql.rows('COMMIT', query)).toEqual(['7', '8']);
      expect(await sql.outcome('INSERT INTO t VALUES (7, 0)')).toMatchObject({ sqlstate: '23505' });
    }),
);

test.each(['NONE', 'app'])(
  'only a change of what a query has resolved makes it plan again, with the role %s',
  (role) =>
    withDatabase({}, async ({ open }) => {
      const owner = new TestSql(open);
      const reader = new TestSql(open);
      await owner.rows(
        table('t0', 't0'),
        table('t1', 't0'),
        'CREATE TABLE a AS SELECT 1 n',
        'CREATE VIEW v AS SELECT n FROM a',
        "CREATE FUNCTION f(n bigint) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN n + (SELECT count(*) FROM a); END'",
        'CREATE SCHEMA s',
        'CREATE ROLE app',
        'GRANT USAGE ON SCHEMA s TO app',
        'GRANT SELECT ON a, v TO app',
      );
      const query = 'SELECT f(a.n) FROM a, v';
      await reader.rows(`SET ROLE ${role}`, 'SET search_path = s, public', query, query);
      const planning = vi.spyOn(CatalogReads.prototype, 'during');
      for (const change of changes) {
        await owner.rows(...change.split('; '));
        planning.mockClear();
        expect(await reader.rows(query)).toEqual(['2']);
        expect(planning, change).not.toHaveBeenCalled();
      }
      for (const [change, rows] of [
        ['CREATE TABLE s.a AS SELECT 10 n; GRANT SELECT ON s.a TO app', ['11']],
        ['CREATE FUNCTION f(n int) RETURNS int RETURN -n', ['-10']],
        ['TRUNCATE public.a', []],
      ] as const) {
        await owner.rows(...change.split('; '));
        expect(await reader.rows(query), change).toEqual(rows);
      }
    }),
);

test('a cached plan finds a later collection whose name it computes', () =>
  withDatabase({}, async ({ database }) => {
    const find = (): Promise<unknown> =>
      database.query('FOR id IN @ids RETURN DOCUMENT(id)._key', { ids: ['later/k'] }).first();
    expect(await find()).toBeNull();
    await database.createCollection({ name: 'later' });
    await database.query('INSERT { _key: "k" } INTO later').all();
    expect(await find()).toBe('k');
  }));

test.each(byEffort([3], [1, 3]))(
  'dropped entries are forgotten with their history, and temporary ones at once, on %i shards',
  (shards) =>
    withDatabase(
      { shards, retention: { historyMs: 60_000, changesMs: 600_000 } },
      async (given) => {
        const { open, env } = given;
        const sql = new TestSql(open);
        const sizes = (database: TestDatabase): number[] =>
          catalogsOf(database).map(({ content }) => [...content.entries].length);
        const fill = 'INSERT INTO t SELECT generate_series(1, 20)';
        await sql.rows('CREATE TABLE t (a int PRIMARY KEY)', fill);
        const first = open.store.catalog().find('default', 't')!;
        await env.timers.sleep(100);
        const before = sizes(given);
        const rounds = byEffort(3, 30, 10_000);
        for (let n = 0; n < rounds; n++)
          await sql.rows('CREATE TEMP TABLE w AS TABLE t', 'DROP TABLE w');
        await env.timers.sleep(100);
        expect(sizes(given)).toEqual(before);
        for (let n = 0; n < rounds; n++) await sql.rows('TRUNCATE t', fill);
        await env.timers.sleep(300_000);
        expect(sizes(given)).toEqual(before.map((size) => size + rounds));
        const commands = (): number => given.stores.get(1)!.context.views.current.index;
        const commandsBefore = commands();
        await env.timers.sleep(900_000);
        expect(commands() - commandsBefore).toBeLessThan(10 + rounds / 100);
        expect(sizes(given)).toEqual(before);

        await open.close();
        const again = await openTestDatabase(env, { shards, files: given.files });
        expect(sizes(again)).toEqual(before);
        // A node that has not heard of the truncation must not bring the table back.
        const definitions = [
          encodeStep({
            type: 'collection',
            entry: { info: first, historyStart: 0n, isDropped: false },
          }),
        ];
        for (const { participant } of again.stores.values())
          await expect(
            participant.commit({ ...emptyWriteSet, schema: new Map([[first.id, 1]]), definitions }),
          ).rejects.toMatchObject({ details: { retry: 'stale catalog' } });
        await again.open.close();
      },
    ),
);

test.each(byEffort([3], [1, 3]))(
  'a writer without locks waits for the change of an empty table, on %i shards',
  (shards) =>
    withDatabase({ shards }, async ({ open, database, env }) => {
      const sql = new TestSql(open);
      await sql.rows('CREATE TABLE t (a int)', 'BEGIN', 'CREATE UNIQUE INDEX ON t (a)');
      const writing = database.query('INSERT { a: 1 } INTO t').all();
      await env.timers.sleep(100);
      await sql.rows('COMMIT');
      await writing;
      expect(await sql.outcome('INSERT INTO t VALUES (1)')).toMatchObject({ sqlstate: '23505' });
    }),
);
