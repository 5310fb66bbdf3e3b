import { expect, test } from 'vitest';
import { ServerCluster } from './servers/server-cluster.ts';

const count = 3000;

test('the next leader completes an index build, without another request', () => {
  const cluster = new ServerCluster({ seed: 1, nodes: 3, shards: 1, syncMs: 200 });
  return cluster.run(async () => {
    await cluster.start();
    const client = cluster.client();
    const items = await client.createCollection({ name: 'items' });
    await client.query(`FOR n IN 1..${count} INSERT { n } INTO items`).all();
    const indexOf = async () => (await items.indexes())[0];
    const request = new AbortController();
    const creation = items.createIndex({ fields: ['n'] }, { signal: request.signal });
    while (((await indexOf())?.entries ?? 0) === 0) await cluster.sleep(10);
    const { nodes } = await client.request<{
      nodes: { id: number; shards?: { role: string }[] }[];
    }>('GET', '/api/admin/cluster');
    const leader = nodes.find(({ shards }) => shards?.[0]?.role === 'leader')!;
    expect((await indexOf())!.state).toBe('building');
    request.abort();
    cluster.servers[leader.id - 1]!.stop('kill');
    await creation.catch(() => undefined);

    while ((await indexOf())!.state === 'building') await cluster.sleep(100);
    const text = `FOR item IN items OPTIONS { indexHint: "${(await indexOf())!.name}" }
      FILTER item.n > 0 COLLECT WITH COUNT INTO n RETURN n`;
    expect(JSON.stringify(await client.explain(text))).toContain((await indexOf())!.name);
    expect(await client.query(text).all()).toEqual([count]);
  });
});
