import { withDatabase } from '@themisdb/database/testing';
import { byEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

const received = async (listener: TestConnection): Promise<string> =>
  (await listener.notified()).join();

test.each(byEffort([3], [1, 3]))(
  'committed notifications arrive once and in order, on %i shards',
  (shards) =>
    withDatabase({ shards }, async ({ open }) => {
      const [a, b, listener] = [
        new TestConnection(open),
        new TestConnection(open),
        new TestConnection(open),
      ];
      await a.must(
        "BEGIN; CREATE TABLE t (id int); INSERT INTO t VALUES (1); NOTIFY c, 'early'; COMMIT",
      );
      await listener.must('LISTEN c');
      await a.must(
        "BEGIN; NOTIFY c, 'z'; SAVEPOINT s; NOTIFY c, 'undone'; ROLLBACK TO s; NOTIFY c, 'y'; NOTIFY c, 'z'",
      );
      await b.must("BEGIN; NOTIFY c, 'undone'; ROLLBACK; NOTIFY other, 'other'");
      await new TestConnection(open, undefined, 'elsewhere').must("NOTIFY c, 'foreign'");
      await b.must(
        "WITH w AS (UPDATE t SET id = 2 RETURNING id) SELECT pg_notify('c', id::text) FROM w",
      );
      expect(await received(listener)).toBe('2');
      await a.must("COMMIT; NOTIFY c, 'z'");
      expect(await received(listener)).toBe('z,y,z');
      await a.must("SELECT count(pg_notify('c', i::text)) FROM generate_series(0, 1100) i");
      expect(await received(listener)).toBe([...Array(1101).keys()].join());
      listener.session.close();
    }),
);

test('LISTEN and UNLISTEN are transactional, and bad arguments are refused', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);

    await sql.must(
      'BEGIN; LISTEN a; SAVEPOINT s; LISTEN b; ROLLBACK TO s; COMMIT; BEGIN; UNLISTEN *; ROLLBACK',
    );
    expect(await sql.must('SELECT pg_listening_channels()')).toBe('a');
    await sql.must("SELECT pg_notify('a', NULL)");
    expect(sql.session.listener.take()).toEqual([{ channel: 'a', payload: '', pid: 1 }]);
    for (const args of ["NULL, ''", "repeat('c', 64), ''", "'a', repeat('é', 4000)"])
      expect(await sql.query(`SELECT pg_notify(${args})`)).toBe('ERROR 22023');
    await sql.must('DISCARD ALL');
    expect(await sql.must('SELECT pg_listening_channels()')).toBe('');
  }));

test('a listener receives a transaction that is larger than its queue, and the next one', () =>
  withDatabase({ queryLimits: { memoryBytesTotalMax: 4_000_000 } }, async ({ open }) => {
    const worker = new TestConnection(open);
    await worker.must('LISTEN c');
    await worker.must(
      "SELECT pg_notify('c', i || repeat('x', 7000)) FROM generate_series(1, 50) i",
    );
    await worker.must('NOTIFY c');
    expect(worker.session.listener.take()).toHaveLength(51);
    worker.session.close();
  }));

test('a listener that never reads is closed, and the others go on', () =>
  withDatabase({ queryLimits: { memoryBytesTotalMax: 4_000_000 } }, async ({ open }) => {
    const [sender, deaf] = [new TestConnection(open), new TestConnection(open)];
    for (const each of [sender, deaf]) await each.must('LISTEN c');
    while (deaf.fatal === undefined) {
      await sender.must(
        "SELECT pg_notify('c', i || repeat('x', 7000)) FROM generate_series(1, 10) i",
      );
      expect(sender.session.listener.take()).toHaveLength(10);
    }
    expect(deaf.fatal).toMatchObject({ details: { sqlstate: '54000' } });
    sender.session.close();
  }));
