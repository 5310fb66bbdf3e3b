import { readdirSync } from 'node:fs';
import { afterEach, expect, test } from 'vitest';
import { makeNodeEnv } from '../../env/index.ts';
import { markDamaged } from '../storage/damaged-state.ts';
import { Operator, type RealOperator } from '../../testing/operator.ts';

let operator: RealOperator;
afterEach(() => operator.cluster.stop());

test('nodes and shards are added without disrupting clients, and survive a full restart', async () => {
  operator = await Operator.start({ 'cluster-replicas': 2 });
  const { cluster } = operator;
  let isOver = false;
  const failures: string[] = [];
  const writing = (async () => {
    for (let n = 0; !isOver; n++) {
      const request = { json: {}, headers: { 'idempotency-key': `w${n}` } };
      const { status, text } = await operator.node.send('PUT', `/entity/items/w${n}`, request);
      if (status !== 201) failures.push(text);
    }
  })();
  await operator.addNode();
  await operator.order('shards', { empty: true });
  await operator.addNode();
  await operator.order('shards', { shard_id: 'shard_003', empty: true });
  await operator.order('shards', { shard_id: 'shard_003', empty: true });
  await operator.post('/collections', { name: 'later' });
  await operator.order('rebalance');
  expect((await operator.untilBalanced()).job).toMatchObject({ id: 1, state: 'done' });
  isOver = true;
  await writing;
  expect(failures).toEqual([]);

  for (const node of cluster.nodes) await cluster.stopNode(node);
  await Promise.all(cluster.nodes.map((node) => cluster.startNode(node)));
  for (const node of cluster.nodes) await operator.expectAllItems(node);
  expect((await operator.node.aql('FOR n IN 1..50 INSERT {n} INTO later')).status).toBe(200);
  const { shards } = await operator.until('cluster', () => true);
  expect(shards).toMatchObject([{ ranges: [{}] }, { ranges: [{}] }, { ranges: [{}] }]);

  // This node holds only some of the shards, and has to fetch them again.
  const third = cluster.nodes[2]!;
  await cluster.stopNode(third);
  await markDamaged(makeNodeEnv({ dataRoot: cluster.folderOf(third) }).disk);
  await cluster.startNode(third);
  await operator.expectAllItems(third);
});

test('nodes act according to their roles', async () => {
  operator = await Operator.start({ roles: 'shard', 'cluster-shards': 2 });
  const { cluster, node: first } = operator;
  await operator.addNode();
  const managing = await operator.addNode({ roles: 'manager' });
  await operator.until('cluster', ({ leader }) => leader === managing.id);
  await operator.order('rebalance');
  await operator.until('cluster', ({ shards }) => shards[0].ranges.length === 0);
  await operator.untilHeldBy(2, [1, 2]);
  await operator.addNode();

  const seed = `1=${cluster.addressOf(first)}=${first.url}`;
  const router = await cluster.startUnlisted({
    roles: 'router',
    'cluster-peers': seed,
    hosts: 'db.example',
  });
  await operator.expectAllItems(router);
  await cluster.stopNode(first);
  const read = (host: string) => router.send('GET', '/entity/items/7', { headers: { host } });
  const response = await read('db.example');
  expect(response.json).toMatchObject({ n: 7 });
  expect(response.headers).not.toHaveProperty('x-themis-leader');
  expect(response.headers).not.toHaveProperty('x-themis-shard-map');
  expect((await read('evil.example')).code).toBe('HOST_NOT_ALLOWED');
  expect(readdirSync(cluster.folderOf(router))).toEqual([]);
});
