import { withDatabase } from '@themisdb/database/testing';
import { byEffort } from '@themisdb/testing/effort';
import { describe, expect, test } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

/** The first 4,000 rows read only row 1 of the table, and so one shard. The last eight read the others. */
const openCursor = `DECLARE c CURSOR FOR
  SELECT (SELECT n FROM t WHERE id = 1) FROM generate_series(1, 4000) UNION ALL SELECT n FROM t WHERE id > 1;
  FETCH 1 FROM c`;

describe.each(byEffort([3], [1, 3]))('an open cursor on %i shards', (shards) => {
  test.each([
    { writer: 'its own', level: 'READ COMMITTED' },
    { writer: 'its own', level: 'REPEATABLE READ' },
    { writer: 'another', level: 'READ COMMITTED' },
    // This statement moves the transaction to a snapshot that has the write.
    { writer: 'another', level: 'READ COMMITTED', next: 'INSERT INTO log SELECT sum(n) FROM t' },
  ])(
    'is not affected by a later write of $writer transaction at $level (%#)',
    ({ writer, level, next }) =>
      withDatabase({ shards }, async ({ open }) => {
        const [own, other] = [new TestConnection(open), new TestConnection(open)];
        await own.must(
          'CREATE TABLE t (id int PRIMARY KEY, n int); CREATE TABLE log (id int PRIMARY KEY)',
        );
        await own.must('INSERT INTO t SELECT i, 0 FROM generate_series(1, 9) i');
        // Until its first write, a block at READ COMMITTED reads outside a transaction.
        await own.must(`BEGIN ISOLATION LEVEL ${level}; INSERT INTO log VALUES (1)`);
        expect(await own.must(openCursor)).toBe('0');
        await (writer === 'another' ? other : own).must('UPDATE t SET n = 1');
        if (next !== undefined) await own.must(next);
        expect(await own.query('MOVE 3999 IN c; FETCH ALL FROM c')).toBe('0, 0, 0, 0, 0, 0, 0, 0');
        expect(await own.must('COMMIT; SELECT sum(n) FROM t')).toBe('9');
      }),
  );

  test.each(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])(
    'does not see what has committed between DECLARE and its first FETCH at %s',
    (level) =>
      withDatabase({ shards }, async ({ open }) => {
        const [own, other] = [new TestConnection(open), new TestConnection(open)];
        await own.must('CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)');
        await own.must(`BEGIN ISOLATION LEVEL ${level}; DECLARE every CURSOR FOR SELECT id FROM t;
          DECLARE one CURSOR FOR SELECT id FROM t WHERE id = 2`);
        await other.must('UPDATE t SET id = 2');
        expect(await own.must('FETCH ALL every')).toBe('1');
        expect(await own.must('FETCH one')).toBe('');
      }),
  );
});

test('a write does not affect a query that has begun to send its rows', () =>
  withDatabase({ shards: 3 }, async ({ open }) => {
    const [own, other] = [new TestConnection(open), new TestConnection(open)];
    await own.must(`CREATE TABLE t (id int PRIMARY KEY, n int); CREATE TABLE log (id int PRIMARY KEY);
      INSERT INTO t SELECT i, 0 FROM generate_series(1, 9) i;
      CREATE FUNCTION n_of(i int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT n FROM t WHERE id = i); END'`);
    await own.must('BEGIN; INSERT INTO log VALUES (1)');
    const values = new Set<unknown>();
    // Only the last eight rows read other shards than that of row 1.
    await own.session.query('SELECT n_of(greatest(1, i - 3999)) FROM generate_series(1, 4008) i', {
      columns() {},
      async rows(batch) {
        if (values.size === 0) await other.must('UPDATE t SET n = 1');
        for (const [value] of batch) values.add(value);
      },
      complete() {},
    });
    expect([...values]).toEqual([0]);
  }));
