import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { countersIn, withSqlCluster } from './testing/sql-cluster.ts';

const other = 'CREATE TABLE u (id int PRIMARY KEY, n int); INSERT INTO u VALUES (1, 7)';

const handovers = {
  swap: 'ALTER TABLE t RENAME TO x; ALTER TABLE u RENAME TO t; ALTER TABLE x RENAME TO u',
  'late drop':
    'GRANT SELECT ON u TO PUBLIC; ALTER TABLE t RENAME TO x; ALTER TABLE u RENAME TO t; DROP TABLE x',
};

test.each(Object.entries(handovers))(
  'a name that passes to another table reaches the followers, and survives a crash: %s',
  longTest,
  (_, statements) =>
    withSqlCluster({}, async ({ cluster, leader, connect }) => {
      const sql = await connect(leader);
      await sql.query(other);
      await sql.query(statements);
      await cluster.sleep(500);
      for (const server of cluster.servers) server.stop('kill');
      for (const server of cluster.servers) server.start();
      for (const server of cluster.servers) {
        while (!(await cluster.isReady(server))) await cluster.sleep(100);
        expect(await countersIn(await connect(server))).toEqual([7]);
      }
    }),
);

test('a shard that was empty while two tables swapped their names takes data again', longTest, () =>
  withSqlCluster({ shards: 2 }, async ({ cluster, leader, connect }) => {
    const client = cluster.client();
    const reshard = async (kind: string, json: object, shards: number): Promise<void> => {
      await client.request('POST', `/api/v1/reshard/${kind}`, { json });
      await cluster.sleep(5000);
      const { ranges } = await client.request<{ ranges: unknown[] }>('GET', '/v1/shard-map');
      expect(ranges).toHaveLength(shards);
    };
    const sql = await connect(leader);
    await sql.query(other);
    await sql.query('ALTER TABLE u ADD a int; ALTER TABLE t ADD a int');
    await reshard('merge', { from: 'shard-2', to: 'shard-1' }, 1);
    await sql.query(handovers.swap);
    await reshard('split', { from: 'shard-1', to: 'shard-2' }, 2);
    expect(await countersIn(sql)).toEqual([7]);
  }),
);
