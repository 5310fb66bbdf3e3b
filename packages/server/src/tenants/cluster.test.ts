import { expect, test } from 'vitest';
import { SimulatedCluster, type SimulatedNode } from '../testing/simulated-cluster.ts';

const sql = (node: SimulatedNode, query: string) =>
  node.send('POST', '/query/sql', { json: { query } });

test('request_limit holds for the whole cluster, however the requests are spread', async () => {
  const cluster = await SimulatedCluster.start(3);
  await sql(await cluster.leader(), 'ALTER DATABASE postgres request_limit 12');
  const admittedIn = async (seconds: number, nodes: readonly SimulatedNode[]): Promise<number> => {
    let admitted = 0;
    for (let i = 0; i < 20 * seconds; i++) {
      const sent = await Promise.all([
        cluster.sleep(50),
        ...nodes.map((node) => node.aql('RETURN 1')),
      ]);
      admitted += sent.filter((response) => response?.status === 200).length;
    }
    return admitted;
  };
  for (const nodes of [cluster.nodes, cluster.nodes.slice(2)]) {
    await admittedIn(3, nodes);
    expect(await admittedIn(2, nodes)).toBe(24);
  }
});

test('disk_limit counts all shards, and outlasts a change of leader', async () => {
  const cluster = await SimulatedCluster.start(3, { 'cluster.shards': 3 });
  const first = await cluster.leader();
  await first.send('POST', '/collections', { json: { name: 'docs' } });
  await first.aql('FOR i IN 1..300 INSERT { i } INTO docs');
  await cluster.sleep(1000);
  const { bytes } = (await first.send('GET', '/api/admin/usage')).json.namespaces[0];
  await sql(first, `ALTER DATABASE postgres disk_limit ${Math.round(0.8 * bytes)}`);
  const insert = async (node: SimulatedNode) =>
    (await node.aql('INSERT {} INTO docs')).json.error?.details.limit;
  await cluster.sleep(3000);
  for (const node of cluster.nodes) expect(await insert(node)).toBe('disk_limit');
  await cluster.stopNode(first);
  await cluster.sleep(3000);
  const next = await cluster.leader();
  expect(await insert(next)).toBe('disk_limit');
  await next.aql('FOR d IN docs FILTER d.i > 100 REMOVE d IN docs');
  await cluster.sleep(3000);
  expect(await insert(next)).toBeUndefined();
});

test('deleting small rows does not hide the large ones from disk_limit', async () => {
  const cluster = await SimulatedCluster.start(3);
  const node = await cluster.leader();
  const usedAfter = async (query: string): Promise<number> => {
    expect((await node.aql(query)).status).toBe(200);
    await cluster.sleep(3000);
    return (await node.send('GET', '/api/admin/usage')).json.namespaces[0].bytes;
  };
  await node.send('POST', '/collections', { json: { name: 'docs' } });
  await sql(node, `ALTER DATABASE postgres disk_limit '1GB'`);
  const large = await usedAfter(`FOR i IN 1..20 INSERT { a: REPEAT('x', 50000) } INTO docs`);
  await usedAfter('FOR i IN 1..500 INSERT {} INTO docs');
  expect(await usedAfter('FOR d IN docs FILTER d.a == null REMOVE d IN docs')).toBeGreaterThan(
    0.9 * large,
  );
});
