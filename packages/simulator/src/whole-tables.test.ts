// The manager keeps tables whole while the cluster grows, and divides them when it must.
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { Operator } from './servers/operator.ts';
import type { ServerCluster } from './servers/server-cluster.ts';
import type { SqlConnection } from './sql/connection.ts';
import { countersIn, increment, withSqlCluster } from './testing/sql-cluster.ts';

interface Job {
  readonly type: string;
  readonly state: string;
  readonly tables?: readonly string[];
}

const fill = (table: string, rows: number): string =>
  `CREATE TABLE ${table} (id int PRIMARY KEY, text text UNIQUE);
   INSERT INTO ${table} SELECT n, n || repeat('x', 100) FROM generate_series(1, ${rows}) n`;

async function jobsOf(cluster: ServerCluster): Promise<string[]> {
  const { jobs } = await cluster.client().request<{ jobs: Job[] }>('GET', '/api/admin/jobs');
  return jobs.map(({ type, tables = [], state }) => [type, ...tables, state].join(' ')).reverse();
}

/** The shards of a table's first rows. */
async function shardsOf(
  cluster: ServerCluster,
  table: string,
  namespace = 'default',
): Promise<string[]> {
  const client = cluster.client({ namespace });
  const shards = new Set<string>();
  for (let id = 1; id <= 20; id++)
    shards.add(
      (await client.request<{ shard_id: string }>('GET', `/v1/shard-for-key?key=${table}/${id}`))
        .shard_id,
    );
  return [...shards].sort();
}

async function countOf(sql: SqlConnection, table: string): Promise<number> {
  return Number((await sql.query(`SELECT count(*) FROM ${table} WHERE text > ''`)).rows[0]![0]);
}

test(
  'added nodes leave small tables on shard 1, and the largest is divided at the bound',
  longTest,
  () => {
    const settings = { 'cluster.shardBytesMax': 2_000_000, 'cluster.wholeBytesMax': 200_000 };
    return withSqlCluster({ settings }, async ({ cluster, leader, connect }) => {
      const sql = await connect(leader);
      await sql.query(fill('small', 200));
      const operator = new Operator(cluster, 8);
      await operator.addNode();
      await cluster.sleep(25_000);
      expect(await jobsOf(cluster)).toEqual([]);

      await sql.query(fill('large', 600));
      while (!(await jobsOf(cluster)).includes('split done')) await cluster.sleep(2000);
      await cluster.sleep(15_000);
      await operator.untilBalanced();
      expect(await shardsOf(cluster, 'small')).toEqual(['shard-001']);
      expect(await shardsOf(cluster, 'large')).not.toContain('shard-001');
      const added = await connect(cluster.servers[3]!);
      expect([await countOf(added, 'small'), await countOf(added, 'large')]).toEqual([200, 600]);
    });
  },
);

test('of many databases, whole ones move to other shards', longTest, () =>
  withSqlCluster(
    { shards: 3, settings: { 'cluster.wholeBytesMax': 150_000 } },
    async ({ cluster }) => {
      const names = ['a', 'b', 'c', 'd', 'e'];
      for (const namespace of names)
        for (const statement of fill('items', 100).split(';'))
          await cluster.client({ namespace }).sql(statement);
      await cluster.sleep(40_000);
      const jobs = await jobsOf(cluster);
      expect(new Set(jobs.map((job) => job.replace(/ \w\//, ' ')))).toEqual(
        new Set(['gather items done']),
      );
      expect(jobs.length).toBeLessThan(names.length);
      for (const namespace of names) {
        expect(await shardsOf(cluster, 'items', namespace)).toHaveLength(1);
        expect(
          (await cluster.client({ namespace }).sql('SELECT count(*)::int AS n FROM items')).rows,
        ).toEqual([{ n: 100 }]);
      }
    },
  ),
);

test(
  'a division survives the loss of the manager, and a cancelled one leaves the table as it was',
  longTest,
  () =>
    withSqlCluster(
      { shards: 3, hasWholeTables: true },
      async ({ cluster, leader, followers, connect }) => {
        const sql = await connect(followers[0]!);
        await sql.query(fill('items', 300));
        const [client, operator] = [cluster.client(), new Operator(cluster, 3)];
        const divide = async (): Promise<void> => {
          const json = { namespace: 'default', table: 'items', bytes_per_second: 20_000 };
          await client.request('POST', '/api/v1/reshard/divide', { json });
          while ((await shardsOf(cluster, 'items')).length === 1) await cluster.sleep(200);
        };
        await divide();
        await client.request('POST', '/api/admin/rebalance/cancel');
        await operator.untilBalanced();
        expect(await shardsOf(cluster, 'items')).toEqual(['shard-001']);

        await divide();
        leader.stop('power failure');
        await cluster.sleep(5000);
        leader.start();
        await operator.untilBalanced();
        expect(await jobsOf(cluster)).toEqual([
          'divide default/items cancelled',
          'divide default/items done',
        ]);
        expect(await shardsOf(cluster, 'items')).toHaveLength(3);
        await sql.query('ALTER TABLE items RESET (placement)');
        expect([await countOf(sql, 'items'), await shardsOf(cluster, 'items')]).toEqual([
          300,
          ['shard-001'],
        ]);
      },
    ),
);

test('a tenant is co-located, and moves by its name', longTest, () =>
  withSqlCluster({ shards: 3, hasWholeTables: true }, async ({ cluster, leader, connect }) => {
    const sql = await connect(leader);
    await sql.query(fill('items', 300));
    const client = cluster.client();
    const move = (to: string): Promise<unknown> =>
      client.request('POST', '/api/admin/rebalance', { json: { namespace: 'default', to } });
    await expect(move('shard-002')).rejects.toThrow('run themisdb colocate default');
    await client.colocate();
    const [from] = await shardsOf(cluster, 'items');
    const to = from === 'shard-002' ? 'shard-003' : 'shard-002';
    await move(to);
    await new Operator(cluster, 3).untilBalanced();
    await sql.query(increment(2));
    expect([await shardsOf(cluster, 'items'), await countersIn(sql)]).toEqual([[to], [0, 1, 0]]);
  }),
);
