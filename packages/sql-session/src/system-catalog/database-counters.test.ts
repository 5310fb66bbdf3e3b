import { expect, test } from 'vitest';
import { withDatabase } from '@themisdb/database/testing';
import { TestConnection } from '../testing/sql-connection.ts';

test('pg_stat_database counts connections, transactions and rows', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    const other = new TestConnection(open);
    const read = (columns: string): Promise<string> =>
      sql.query(`SELECT ${columns} FROM pg_stat_database WHERE datname = current_database()`);
    await other.must(
      'CREATE TABLE t (n int PRIMARY KEY, m int); INSERT INTO t SELECT generate_series(1, 5)',
    );
    await other.must('DO $$BEGIN UPDATE t SET m = 1 WHERE n < 3; END$$');
    await other.must('BEGIN; DELETE FROM t WHERE n = 1; ROLLBACK');
    expect(await other.query('SELECT 1 / 0')).toBe('ERROR 22012');
    expect(await read('xact_commit, xact_rollback, tup_inserted, tup_updated, tup_deleted')).toBe(
      '2|2|5|2|1',
    );

    const before = await read('tup_returned');
    await other.must('TABLE t');
    expect(await read(`tup_returned - ${before}`)).toBe('5');

    const both = [sql, other];
    for (const [i, each] of both.entries())
      await each.must(`BEGIN; DELETE FROM t WHERE n = ${1 + i}`);
    await Promise.all(both.map((each, i) => each.query(`DELETE FROM t WHERE n = ${2 - i}`)));
    await sql.must('ROLLBACK');
    other.session.close();
    expect(await read('numbackends, sessions, deadlocks')).toBe('1|2|1');
  }));

test('the other queries of monitoring tools find their rows', () =>
  withDatabase({}, async ({ open }) => {
    const query = `SELECT buffers_alloc, failed_count, wal_bytes, confl_lock, pg_wal_lsn_diff('0/A', pg_lsn('0/0'))
      FROM pg_stat_bgwriter, pg_stat_archiver, pg_stat_wal, pg_stat_database_conflicts WHERE datname = current_database()`;
    expect(await new TestConnection(open).query(query)).toBe('0|0|0|0|10');
  }));

test('a database that is created again starts with new counters', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    const commits = "SELECT xact_commit FROM pg_stat_database WHERE datname = 'other'";
    await sql.must('CREATE DATABASE other');
    const other = new TestConnection(open, undefined, 'other');
    await other.must('SELECT 1');
    expect(await sql.query(commits)).toBe('1');
    other.session.close();
    await sql.must('DROP DATABASE other');
    await sql.must('CREATE DATABASE other');
    expect(await sql.query(commits)).toBe('0');
  }));

test('a namespace keeps its oid when its first collection is dropped', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    const query = "SELECT oid FROM pg_database WHERE datname = 'implied'";
    const first = await open.store.createCollection('implied', { name: 'a' });
    const oid = await sql.query(query);
    await open.store.createCollection('implied', { name: 'b' });
    await open.store.dropCollection(first);
    expect(await sql.query(query)).toBe(oid);
  }));
