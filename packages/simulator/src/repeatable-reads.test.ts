import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { withSqlCluster } from './testing/sql-cluster.ts';

// The unique value of a row lies on another shard than the row, whose commit then adds nothing to that shard's change log.
test('a reader at REPEATABLE READ never fails beside inserts with a unique column', longTest, () =>
  withSqlCluster({ shards: 3 }, async ({ cluster, connect }) => {
    const writers = await Promise.all(cluster.servers.map(connect));
    const readers = await Promise.all(cluster.servers.map(connect));
    await writers[0]!.query('CREATE TABLE history (id int PRIMARY KEY, code text UNIQUE)');
    let inserted = 0;
    const insert = async (sql: (typeof writers)[number]): Promise<void> => {
      while (++inserted <= 60)
        await sql.query(`INSERT INTO history VALUES (${inserted}, 'c${inserted}')`);
    };
    const read = async (sql: (typeof readers)[number]): Promise<void> => {
      while (inserted <= 60) {
        await sql.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
        const counted = await sql.query('SELECT count(*) FROM history');
        const listed = await sql.query('SELECT code FROM history ORDER BY code');
        expect(listed.rows.length).toBe(Number(counted.rows[0]));
        await sql.query('COMMIT');
      }
    };
    await Promise.all([...writers.map(insert), ...readers.map(read)]);
  }),
);
