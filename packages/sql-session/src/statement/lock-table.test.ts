import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

test.each([
  'ALTER TABLE t ALTER n TYPE text',
  'TRUNCATE t',
  'DROP TABLE t; CREATE TABLE t (n int)',
])('LOCK TABLE locks the table that has the name after its wait for %s', async (change) => {
  for (const shards of [1, 3])
    await withDatabase({ shards }, async ({ open, env }) => {
      const [a, b] = [new TestConnection(open), new TestConnection(open)];
      await a.must('CREATE TABLE t (n int); INSERT INTO t VALUES (1)');
      await a.must(`BEGIN; ${change}`);
      const locking = b.must('BEGIN; LOCK TABLE t');
      await env.timers.sleep(100);
      await a.must('COMMIT');
      await locking;
      expect(await a.query('BEGIN; LOCK TABLE t NOWAIT')).toBe('ERROR 55P03');
      await b.must('COMMIT');
    });
});
