import { withDatabase, type TestDatabase } from '@themisdb/database/testing';
import { followPublication, TestConnection } from '@themisdb/sql-session/testing';
import { expect, test } from 'vitest';
import { restoreIntoRunning, takeBackup } from '../testing/backups.ts';

/** Backs up a published table, drops it and restores it. The stream has not yet read the restore. */
async function restored(live: TestDatabase, tables: string, rows = 2) {
  const sql = new TestConnection(live.open);
  await sql.must(
    `CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t SELECT generate_series(1, ${rows}), 'a'`,
  );
  await sql.must(`CREATE PUBLICATION p FOR ${tables}`);
  const parts = await takeBackup(live);
  const sent = await followPublication(sql);
  await sent('DROP TABLE t');
  const restore = (as: string) =>
    restoreIntoRunning(live, parts, { namespace: 'default', collection: 't', as });
  await restore('t');
  return { sql, restore, sent: async (text = 'SELECT 1') => (await sent(text)).sort() };
}

test.each([1, 3])('a restore sends its rows as they were at its commit, %i shards', (shards) =>
  withDatabase({ shards }, async (live) => {
    const { sql, sent } = await restored(live, 'ALL TABLES', 300);
    await sql.must("UPDATE t SET v = 'b' WHERE id = 1");
    expect(await sent('ALTER TABLE t DROP v, ADD w int DEFAULT 7')).toEqual([
      ...Array.from({ length: 300 }, (_, n) => `insert t ${n + 1},a`).sort(),
      'update t 1,b',
    ]);
  }),
);

test('a restore is sent by the publications of its time, which do not list a copy', () =>
  withDatabase({}, async (live) => {
    const { restore, sent } = await restored(live, 'TABLE t');
    await restore('copy');
    expect(await sent('ALTER PUBLICATION p SET TABLE copy')).toEqual([
      'insert t 1,a',
      'insert t 2,a',
    ]);
  }));

test.each(['DROP TABLE t', 'TRUNCATE t', 'ALTER TABLE t ALTER id TYPE text'])(
  'the stream stops if the restored rows are gone after %s',
  (text) =>
    withDatabase({}, async (live) => {
      const { sent } = await restored(live, 'TABLE t');
      await expect(sent(text)).rejects.toThrow('can no longer get changes');
    }),
);

test('the stream stops if the history ends after the restore', () =>
  withDatabase({ retention: { historyMs: 1000, changesMs: 600_000 } }, async (live) => {
    const { sql, sent } = await restored(live, 'TABLE t');
    await sql.must('DELETE FROM t');
    await live.env.timers.sleep(120_000);
    await live.open.store.checkpoint();
    await expect(sent()).rejects.toThrow('can no longer get changes');
  }));
