import { expect, test } from 'vitest';
import { SimulatedCluster, type SimulatedNode } from '../../testing/simulated-cluster.ts';

async function startAll(cluster: SimulatedCluster, nodes: readonly SimulatedNode[]): Promise<void> {
  for (const node of nodes) await cluster.startNode(node);
}

async function uuidOf(node: SimulatedNode): Promise<string | undefined> {
  return (await node.send('GET', '/api/admin/cluster')).json.cluster_uuid;
}

async function create(node: SimulatedNode, name: string): Promise<number> {
  return (await node.send('POST', '/collections', { json: { name } })).status;
}

test('a node that returns with the folder of an earlier cluster does not disturb the new one', async () => {
  const cluster = await SimulatedCluster.start(3);
  const [first, , third] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
  const earlier = await uuidOf(first);
  expect(await create(first, 'earlier')).toBe(201);
  const restoreFolder = await third.server.snapshotDisk();
  for (const { server } of cluster.nodes) server.wipe();
  await startAll(cluster, cluster.nodes);
  await cluster.untilReady(first);

  await restoreFolder();
  await cluster.startNode(third);
  await cluster.sleep(5000);
  expect(await create(first, 'earlier')).toBe(201);
  expect((await third.send('GET', '/readyz')).status).toBe(503);
  expect(await uuidOf(third)).toBe(earlier);
  const { cluster_uuid, nodes } = (await first.send('GET', '/api/admin/cluster')).json;
  expect(cluster_uuid).not.toBe(earlier);
  expect(nodes).toMatchObject([
    { state: { uuid: cluster_uuid } },
    { is_reachable: true },
    { is_reachable: false, reason: expect.stringContaining('of another cluster') },
  ]);
});

test('a majority of empty nodes forms no cluster, neither without the node that has the data nor with it', async () => {
  const cluster = await SimulatedCluster.start(3);
  const [first, ...others] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
  const [second, third] = others;
  expect(await create(first, 'orders')).toBe(201);
  first.server.stop('kill');
  const mountSecond = await second.server.snapshotDisk();
  for (const { server } of others) server.wipe();
  await startAll(cluster, others);
  expect(await create(second, 'stranded')).toBe(503);
  expect((await second.send('GET', '/readyz')).json).toEqual({
    status: 'no-leader',
    reason: expect.stringContaining('waiting for node 1'),
  });

  await cluster.startNode(first);
  expect(await create(second, 'stranded')).toBe(503);
  expect((await third.send('GET', '/readyz')).json.reason).toContain(
    'node 1 already belongs to a cluster',
  );

  await mountSecond();
  await cluster.startNode(second);
  await cluster.untilReady(second);
  expect((await second.send('GET', '/collections/orders')).status).toBe(200);

  const change = async (type: string): Promise<string> =>
    (await first.send('POST', '/api/admin/members', { json: { type, id: 3 } })).text;
  await change('remove');
  expect(await change('add')).toContain('start it with cluster.join');
  third.server.stop('kill');
  await cluster.startNode(third, { 'cluster.join': true });
  await change('add');
  await cluster.untilReady(third);
  expect(await uuidOf(third)).toBe(await uuidOf(first));
  expect((await third.send('GET', '/collections/orders')).status).toBe(200);
});

test('a command forms a cluster from a majority of empty nodes, unless another node shows its data', async () => {
  const cluster = await SimulatedCluster.start(3);
  const [first, second, third] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
  const init = async (...without: number[]): Promise<string> =>
    (await first.send('POST', '/api/admin/init', { json: { without } })).text;
  for (const { server } of [first, second]) server.wipe();
  await startAll(cluster, [first, second]);
  await cluster.sleep(1000);
  expect(await init(3)).toContain('node 3 already belongs to a cluster');

  third.server.wipe();
  expect(await init(2)).toContain('waiting for node 3');
  expect(await init(2, 3)).toContain('needs a majority');
  expect(await init(4)).toContain('not one of the other initial nodes');
  const { cluster_uuid } = JSON.parse(await init(3));
  await cluster.untilReady(second);
  expect(await uuidOf(second)).toBe(cluster_uuid);
  expect(await create(second, 'orders')).toBe(201);
  expect(await init(3)).toContain('node 1 already belongs');
});
