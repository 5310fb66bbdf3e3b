import { expect, test } from 'vitest';
import { Operator } from '../../testing/operator.ts';
import { type SimulatedNode } from '../../testing/simulated-cluster.ts';

/** Returns the key of an item for each shard. */
async function keysByShard(
  node: SimulatedNode,
  count: number,
): Promise<ReadonlyMap<number, string>> {
  const keys = new Map<number, string>();
  for (let n = 1; keys.size < count; n++) {
    const { shard_id } = (await node.send('GET', `/v1/shard-for-key?key=items/${n}`)).json;
    keys.set(Number(shard_id.slice(-3)), `items/${n}`);
  }
  return keys;
}

test('the replacement of a dead node outlives its request and its manager', async () => {
  const operator = await Operator.simulate({
    'cluster.shards': 2,
    'cluster.snapshotBytesPerSecond': 65_536,
  });
  const { cluster } = operator;
  await operator.addNode();
  const dead = await operator.addNode();
  await cluster.stopNode(dead);
  const fresh = await cluster.startUnlisted({ 'cluster.shards': 7 });
  await operator.order('nodes', operator.placeOf(fresh));
  await operator.order('rebalance/pause');
  const json = { type: 'replace', id: dead.id, by: fresh.id };
  const headers = { 'x-request-timeout': '1000' };
  const response = await operator.node.send('POST', '/api/admin/members', { json, headers });
  expect(response.code).toBe('REQUEST_TIMEOUT');
  const manager = await cluster.leader();
  await cluster.stopNode(manager);
  await cluster.startNode(manager);
  await operator.order('rebalance/resume');
  await operator.untilBalanced();
  for (const shard of [1, 2]) await operator.untilHeldBy(shard, [1, 2, 4]);
  await operator.expectAllItems(fresh);
  expect((await operator.until('cluster', () => true)).shards).toHaveLength(2);
});

test('a node returns after all the members that it knew but one have changed, and a shard was added', async () => {
  const operator = await Operator.simulate({ 'cluster.shards': 2 });
  const { cluster, node: first } = operator;
  const [second, absent] = [await operator.addNode(), await operator.addNode()];
  await cluster.stopNode(absent);
  await operator.addNode();
  await operator.addNode({ roles: 'manager,shard' });
  await operator.order('members', { type: 'remove', id: first.id });
  await cluster.stopNode(first);
  await operator.order('shards', { shard_id: 'shard-003' });
  await operator.order('shards', { shard_id: 'shard-003' });
  expect((await operator.untilBalanced()).job).toMatchObject({
    id: 1,
    type: 'rebalance',
    state: 'done',
  });
  // Restart the second node without the manager role. Leadership of shard 1 must then pass to one of
  // the new nodes, which the stopped node has never heard of.
  await cluster.stopNode(second);
  await cluster.startNode(second, { roles: 'shard' });
  await cluster.startNode(absent, { 'cluster.shards': 5 });
  await operator.expectAllItems(absent);
});

test('a lost shard makes no node unready, not even one that restarts meanwhile', async () => {
  const operator = await Operator.simulate({
    'cluster.shards': 4,
    'cluster.replicas': 1,
    'cluster.leaderWaitMs': 3000,
  });
  const { cluster, node: first } = operator;
  const others = [await operator.addNode(), await operator.addNode()];
  const keys = await keysByShard(first, 4);
  const { shards } = await operator.until('cluster', () => true);
  const [lost, restarted] = others as [SimulatedNode, SimulatedNode];
  await cluster.stopNode(lost);
  await cluster.stopNode(restarted);
  await cluster.startNode(restarted);
  for (const node of [first, restarted]) {
    await cluster.untilReady(node);
    for (const [shard, key] of keys)
      if (shards[shard - 1].leader !== lost.id)
        while ((await node.send('GET', `/entity/${key}`)).status !== 200) await cluster.sleep(50);
  }
});
