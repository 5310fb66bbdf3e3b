import { withDatabase } from '@themisdb/database/testing';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { withAccounts } from '../testing/accounts.ts';
import { TestConnection } from '../testing/sql-connection.ts';

test.each([
  'ALTER TABLE t ALTER n TYPE text',
  'TRUNCATE t',
  'DROP TABLE t; CREATE TABLE t (n int)',
])('LOCK TABLE locks the table that has the name after its wait for %s', async (change) => {
  for (const [shards, begin] of [
    [1, 'BEGIN'],
    [3, 'BEGIN'],
    [3, 'BEGIN; CREATE TABLE own ()'],
    [1, 'BEGIN ISOLATION LEVEL REPEATABLE READ; CREATE TABLE own ()'],
  ] as const)
    await withDatabase({ shards }, async ({ open, env }) => {
      const [a, b] = [new TestConnection(open), new TestConnection(open)];
      await a.must('CREATE TABLE t (n int); INSERT INTO t VALUES (1)');
      await a.must(`BEGIN; ${change}`);
      const locking = b.must(`${begin}; LOCK TABLE t`);
      await env.timers.sleep(100);
      await a.must('COMMIT');
      await locking;
      expect(await a.query('BEGIN; LOCK TABLE t NOWAIT')).toBe('ERROR 55P03');
      await b.must('COMMIT');
    });
});

test('a delete from a reloaded table excludes the writers of a referring table that was replaced meanwhile', () =>
  withAccounts({ limits: { transactionWritesMax: 40 } }, async ({ a, b, env }) => {
    await a.must('CREATE TABLE child (parent int REFERENCES t)');
    await a.must(
      'BEGIN; COPY t FROM STDIN',
      Array.from({ length: 30 }, (_, i) => `${21 + i}\t0\n`),
    );
    await b.must('BEGIN; TRUNCATE child');
    const deleting = a.must('DELETE FROM t WHERE id = 1');
    await env.timers.sleep(100);
    await b.must('COMMIT');
    await deleting;
    const inserting = b.query('INSERT INTO child VALUES (1)');
    await env.timers.sleep(100);
    await a.must('COMMIT');
    expect(await inserting).toBe('ERROR 23503');
  }));

test.each([
  'ALTER TABLE t ALTER n TYPE text; DELETE FROM t WHERE id <= 6',
  'DELETE FROM t WHERE id > 0',
])('no row can refer to one that is being deleted by %s', longTest, async (deletion) => {
  for (const [shards, begin] of [
    [1, 'BEGIN;'],
    [3, ''],
    [3, 'BEGIN;'],
  ] as const)
    await withAccounts(
      { shards, limits: { transactionWritesMax: 40 } },
      async ({ a, open, env }) => {
        await a.must('CREATE TABLE child (parent int REFERENCES t)');
        // A statement that deletes all these rows stages its writes.
        await a.must(
          'COPY t FROM STDIN',
          Array.from({ length: 80 }, (_, i) => `${21 + i}\t0\n`),
        );
        // Some parents are on an earlier shard than their child, and some on a later one.
        const inserting = [1, 2, 3, 4, 5, 6].map(async (id) => {
          const other = new TestConnection(open);
          return await other
            .query(`${begin} INSERT INTO child SELECT ${id} FROM pg_sleep(1)`)
            .finally(() => other.session.close());
        });
        // An insert that began later would wait for the table lock before it reads its parent.
        await env.timers.sleep(100);
        await a.must(`BEGIN; ${deletion}`);
        await env.timers.sleep(2000);
        await a.must('COMMIT');
        expect(await Promise.all(inserting)).toEqual(Array(6).fill('ERROR 23503'));
      },
    );
});
