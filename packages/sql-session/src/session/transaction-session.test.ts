import { expect, test } from 'vitest';
import { makeDatabase } from '@themisdb/database';
import { withDatabase } from '@themisdb/database/testing';
import { loadSqlParser } from '@themisdb/sql';
import { longTest } from '@themisdb/testing/effort';
import { SqlEngine } from './engine.ts';
import { embeddedSql } from './json-statement.ts';

await loadSqlParser();

test.each([1, 3])(
  'the locks of a schema change end with the commit, or when it is abandoned (%i shards)',
  (shards) =>
    withDatabase({ shards }, async ({ open }) => {
      const db = makeDatabase(open, 'default', embeddedSql(new SqlEngine(open)));
      await db.sql('CREATE TABLE t (a int)');
      await db.transaction((tx) => tx.sql('INSERT INTO t VALUES (1); ALTER TABLE t ADD b int'));
      const abandoned = db.transaction(async (tx) => {
        await tx.sql(`SET lock_timeout = '1s'; ALTER TABLE t DROP b`);
        // This statement is outside the transaction, and waits for it.
        await db.sql('LOCK t; UPDATE t SET b = 2');
      });
      await expect(abandoned).rejects.toMatchObject({ details: { sqlstate: '25P03' } });
      expect((await db.sql('TABLE t')).rows).toEqual([{ a: 1, b: 2 }]);
    }),
);

test('an aborted signal releases the locks of a transaction whose callback never returns', () =>
  withDatabase({}, async ({ open }) => {
    const db = makeDatabase(open, 'default', embeddedSql(new SqlEngine(open)));
    await db.sql('CREATE TABLE t (a int)');
    const controller = new AbortController();
    const aborted = db.transaction(
      async (tx) => {
        await tx.sql('LOCK t; INSERT INTO t VALUES (1)');
        open.env.timers.after(1, () => controller.abort(new Error('given up')));
        await new Promise(() => undefined);
      },
      { signal: controller.signal },
    );
    await expect(aborted).rejects.toThrow('given up');
    expect((await db.sql(`SET lock_timeout = '1s'; LOCK t; TABLE t`)).rows).toEqual([]);
  }));

test.each([1, 3])('a schema change can follow a staged write (%i shards)', longTest, (shards) =>
  withDatabase(
    {
      shards,
      thresholds: {},
      limits: { bulkBytesMin: 512, sortBytes: 16_384, transactionWritesMax: 1200 },
    },
    async ({ open }) => {
      const db = makeDatabase(open, 'default', embeddedSql(new SqlEngine(open)));
      const write = (): Promise<unknown> =>
        db.sql(`SET lock_timeout = '100ms'; LOCK t IN ROW EXCLUSIVE MODE`);
      await db.sql(
        'CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t SELECT generate_series(1, 700)',
      );
      await db.transaction(async (tx) => {
        await tx.sql('UPDATE t SET a = id; SAVEPOINT s; DELETE FROM t WHERE id = 1');
        await tx.sql('CREATE TABLE u (); ROLLBACK TO s');
        await expect(write()).rejects.toMatchObject({ details: { sqlstate: '55P03' } });
        await tx.sql('CREATE UNIQUE INDEX ON t (a); UPDATE t SET a = 0 WHERE id = 2');
      });
      expect((await db.sql('SELECT id FROM t WHERE a < 4 ORDER BY a')).rows).toEqual([
        { id: 2 },
        { id: 1 },
        { id: 3 },
      ]);
      await db.transaction((tx) =>
        tx.sql('UPDATE t SET a = -id; ALTER TABLE t ALTER a TYPE bigint USING 2 * a'),
      );
      expect((await db.sql('SELECT sum(a)::int FROM t')).rows).toEqual([{ sum: -700 * 701 }]);
      await write();
    },
  ),
);

test('a transaction that loses a deadlock is run again', () =>
  withDatabase({}, async ({ open }) => {
    const db = makeDatabase(open, 'default', embeddedSql(new SqlEngine(open)));
    await db.sql('CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)');
    const cross = (first: number, second: number): Promise<void> =>
      db.transaction(async (tx) => {
        await tx.sql('SELECT FROM t WHERE id = $1 FOR UPDATE', [first]);
        await open.env.timers.sleep(100);
        await tx.sql('UPDATE t SET n = n + 1 WHERE id IN ($1, $2)', [first, second]);
      });
    await Promise.all([cross(1, 2), cross(2, 1)]);
    expect((await db.sql('SELECT n FROM t')).rows).toEqual([{ n: 2 }, { n: 2 }]);
  }));

test('each statement of a transaction has its own statement_timestamp()', () =>
  withDatabase({}, async ({ env, open }) => {
    const db = makeDatabase(open, 'default', embeddedSql(new SqlEngine(open)));
    const ages = await db.transaction(async (tx) => {
      const age = async (): Promise<unknown> =>
        (await tx.sql('SELECT extract(epoch FROM statement_timestamp() - now())::int AS s')).rows;
      const first = await age();
      await env.timers.sleep(2000);
      return [first, await age()];
    });
    expect(ages).toEqual([[{ s: 0 }], [{ s: 2 }]]);
  }));
