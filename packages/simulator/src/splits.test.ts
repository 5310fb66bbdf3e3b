import { expect, test } from 'vitest';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { Operator } from './servers/operator.ts';
import { ServerCluster } from './servers/server-cluster.ts';
import { splitWithCrashes } from './testing/killed-splits.ts';

test(
  'a shard splits in place under load, although a server crashes during each split',
  longTest,
  () => splitWithCrashes(1, 3, byEffort(1, 3)),
);

for (const seed of byEffort([], [3], [2, 3, 4, 5]))
  test(`one shard becomes seven while servers crash, seed ${seed}`, () =>
    splitWithCrashes(seed, seed % 2 === 0 ? 3 : 5, 6));

test('nodes that are added to a single shard are filled automatically', longTest, () => {
  const settings = { 'cluster.shardBytesMax': 1_000_000 };
  const cluster = new ServerCluster({ seed: 1, nodes: 3, shards: 1, settings });
  return cluster.run(async () => {
    await cluster.start();
    const client = cluster.client();
    await client.createCollection({ name: 'items' });
    await client.query('FOR n IN 1..1000 INSERT { n, text: REPEAT("x", 200) } INTO items').all();
    const rangesOf = async (): Promise<readonly { first: string }[]> =>
      (await client.request<{ ranges: [] }>('GET', '/v1/shard-map')).ranges;
    await cluster.sleep(15_000);
    expect(await rangesOf()).toHaveLength(1);
    const operator = new Operator(cluster, 6);
    for (const _ of [4, 5]) await operator.addNode();
    while ((await rangesOf()).length < 6) await cluster.sleep(1000);
    await cluster.sleep(15_000);
    await operator.checkPlacement();
    // The first shard keeps only the system range and the home of whole tables.
    expect((await rangesOf())[1]!.first).toBe('0000000200000000');
    expect(await client.query('RETURN SUM(FOR item IN items RETURN 1)').all()).toEqual([1000]);

    await client.request('POST', '/api/admin/rebalance/undo');
    await operator.untilBalanced();
    await cluster.sleep(15_000);
    expect(await rangesOf()).toHaveLength(5);
  });
});
