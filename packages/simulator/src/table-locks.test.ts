// A table that lies on one shard is locked and loaded there alone.
import { longTest } from '@themisdb/testing/effort';
import { withThresholds } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { Operator } from './servers/operator.ts';
import type { ServerCluster } from './servers/server-cluster.ts';
import type { SqlConnection } from './sql/connection.ts';
import { countersIn, increment, withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';

function onSevenShards(body: (given: SqlCluster) => Promise<void>): Promise<void> {
  return withThresholds({ stagedRowsMin: 100, stagedShare: 1e-4, bulkBytesMin: 100 }, () =>
    withSqlCluster({ nodes: 7, shards: 7, hasWholeTables: true }, body),
  );
}

interface Topology {
  readonly nodes: readonly {
    readonly id: number;
    readonly shards: readonly { readonly shard_id: string; readonly role: string }[];
  }[];
}

interface Described {
  readonly placement: { readonly shard: string };
}

/** Returns the nodes that vote in each shard. */
async function votersOf(cluster: ServerCluster): Promise<Map<string, number[]>> {
  const { nodes } = await cluster.client().request<Topology>('GET', '/api/admin/cluster');
  const voters = new Map<string, number[]>();
  for (const { id, shards } of nodes)
    for (const { shard_id: shard, role } of shards)
      if (role !== 'learner') voters.set(shard, [...(voters.get(shard) ?? []), id]);
  return voters;
}

/** Locks the table `t`, and writes it in each of the ways that stage rows. */
async function lockAndLoad(sql: SqlConnection, other: SqlConnection): Promise<void> {
  await other.query("SET lock_timeout = '100ms'");
  for (const mode of ['SHARE', 'EXCLUSIVE']) {
    await sql.query(`BEGIN; LOCK TABLE t IN ${mode} MODE`);
    await expect(other.query(increment(1))).rejects.toMatchObject({ sqlstate: '55P03' });
    await sql.query(`${increment(2)}; COMMIT`);
  }
  expect(await countersIn(sql)).toEqual([0, 2, 0]);
  const lines = Array.from({ length: 200 }, (_, n) => `${10 + n}\t0\n`);
  expect((await sql.query('COPY t FROM STDIN', lines.join(''))).tag).toBe('COPY 200');
  expect((await sql.query('UPDATE t SET n = 1')).tag).toBe('UPDATE 203');
  await sql.query('INSERT INTO t SELECT -id, 1 FROM t');
  expect((await sql.query('SELECT sum(n) FROM t')).rows).toEqual([['406']]);
}

/** Kills all nodes but the voters of one shard, and connects twice to the first of those. */
async function leaveOnly(
  { cluster, connect }: SqlCluster,
  voters: readonly number[],
): Promise<[SqlConnection, SqlConnection]> {
  const server = cluster.servers[voters[0]! - 1]!;
  const connections = await Promise.all([connect(server), connect(server)]);
  for (const each of cluster.servers) if (!voters.includes(each.id)) each.stop('kill');
  await cluster.sleep(5000);
  return connections;
}

test('a whole table needs no shard but the first', longTest, () =>
  onSevenShards(async (given) => {
    await (await given.connect(given.leader)).query('CREATE PUBLICATION p FOR TABLE t');
    const voters = (await votersOf(given.cluster)).get('shard-001')!;
    await lockAndLoad(...(await leaveOnly(given, voters)));
  }),
);

test('a namespace that was co-located with its data does not need shard 1', longTest, () =>
  onSevenShards(async (given) => {
    const { cluster } = given;
    const all = await votersOf(cluster);
    const [to, voters] = [...all].find(
      ([, ids]) => ids.filter((id) => all.get('shard-001')!.includes(id)).length < 2,
    )!;
    const client = cluster.client();
    await client.colocate();
    const json = { namespace: 'default', to };
    const { placement } = await client.request<Described>('GET', '/collections/t');
    if (placement.shard !== to) await client.request('POST', '/api/admin/rebalance', { json });
    await new Operator(cluster, 7).untilBalanced();
    const connections = await leaveOnly(given, voters);
    await lockAndLoad(...connections);
    await expect(connections[0].query('CREATE TABLE more ()')).rejects.toThrow('shard');
  }),
);
