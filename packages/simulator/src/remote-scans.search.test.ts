import { expect, test } from 'vitest';
import { ServerCluster } from './servers/server-cluster.ts';

test('a join like Q3 of TPC-H sends under 5 % of its largest table between three nodes', async () => {
  const cluster = new ServerCluster({ seed: 1, nodes: 3, shards: 3 });
  await cluster.run(async () => {
    await cluster.start();
    const client = cluster.client();
    const aql = (text: string): Promise<unknown[]> => client.query(text).all();
    // The notes are long, so that the lines outweigh all other traffic.
    const [lines, noteBytes] = [1500, 1024];
    for (const name of ['orders', 'lines']) await client.createCollection({ name });
    await aql('FOR id IN 0..499 INSERT { id, day: id % 50 } INTO orders');
    await aql(
      `FOR n IN 1..${lines} INSERT { n, of: n % 500, note: CONCAT(n, "${'x'.repeat(noteBytes)}") } INTO lines`,
    );
    await cluster.sleep(15_000);
    const join =
      'FOR o IN orders FILTER o.day == 7 LIMIT 100 FOR l IN lines FILTER l.of == o.id COLLECT AGGREGATE n = COUNT_DISTINCT(l.note) RETURN n';
    // The first run also fetches samples for the planner.
    await aql(join);
    const before = cluster.network.bytesSent;
    expect(await aql(join)).toEqual([30]);
    const share = (cluster.network.bytesSent - before) / (lines * noteBytes);
    expect(share).toBeGreaterThan(0.005);
    expect(share).toBeLessThan(0.05);
    expect(
      await aql(
        'FOR o IN orders FOR l IN lines FILTER l.of == o.id && l.n > 100 COLLECT AGGREGATE s = SUM(l.n + o.day) RETURN s',
      ),
    ).toEqual([700 * 1601 + 28 * 1225]);
  });
});

test('collections with the same shard key are joined shard by shard', async () => {
  const cluster = new ServerCluster({ seed: 1, nodes: 3, shards: 3 });
  await cluster.run(async () => {
    await cluster.start();
    const client = cluster.client();
    for (const name of ['a', 'b']) {
      await client.createCollection({ name, shardKey: 'tenant' });
      await client
        .query(`FOR n IN 1..1100 INSERT { n, tenant: CONCAT("t", n % 550) } INTO ${name}`)
        .all();
    }
    await cluster.sleep(15_000);
    const query =
      'FOR x IN a FOR y IN b FILTER x.tenant == y.tenant COLLECT AGGREGATE s = SUM(y.n) RETURN s';
    expect(await client.request('POST', '/query/aql', { json: { query } })).toMatchObject({
      results: [1100 * 1101],
      stats: { scannedFull: 2200 },
    });
  });
});
