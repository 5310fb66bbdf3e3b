import { Coordinator } from '@themisdb/coordinator';
import type { SizesBody } from '@themisdb/protocol';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { until } from '@themisdb/testing/until';
import type { TestResponse } from '../../../testing/test-server.ts';
import { TestCluster, type TestNode } from '../../../testing/test-cluster.ts';

let cluster: TestCluster;

/** Repeats a request that an election has interrupted. */
async function untilDone(send: () => Promise<TestResponse>): Promise<void> {
  const response = await until(
    send,
    ({ status, json }) => status !== 503 && json?.error?.retryable !== true,
    { pauseMs: 50 },
  );
  expect(response.status, response.text).toBeLessThan(300);
}

/** Asks until every shard has been measured by a leader that has applied all rows. */
function sizesAt(node: TestNode): Promise<SizesBody> {
  return until<SizesBody>(
    async () => (await node.send('GET', '/api/admin/sizes')).json,
    ({ unmeasured, collections }) => unmeasured.length === 0 && (collections[0]?.rows ?? 0) >= 3000,
    { pauseMs: 50 },
  );
}

beforeAll(async () => {
  cluster = await TestCluster.start(3, {
    engine: 'rocksdb',
    'cluster-shards': 3,
    'query-slow-ms': 0,
  });
  const [node] = cluster.nodes as [TestNode];
  await untilDone(() =>
    node.send('POST', '/collections?if_not_exists', { json: { name: 'texts' } }),
  );
  await untilDone(() =>
    node.send('POST', '/collections/texts/indexes', { json: { name: 'by_n', fields: ['n'] } }),
  );
  const fill =
    'FOR n IN 1..3000 INSERT { _key: TO_STRING(n), n, text: RANDOM_TOKEN(1000) } INTO texts OPTIONS { overwriteMode: "ignore" }';
  await untilDone(() => node.aql(fill));
  // Estimates are accurate once the data has left the memtable.
  for (const each of cluster.nodes) {
    await untilDone(() => each.aql('RETURN LENGTH(texts)'));
    await each.running!.database.checkpoint();
  }
});
afterAll(() => cluster.stop());

test('every node reports each row once, however many replicas it has', async () => {
  for (const node of cluster.nodes) {
    const { collections, shards, nodes } = await sizesAt(node);
    expect(collections).toMatchObject([{ name: 'texts', rows: 3000, indexes: [{ name: 'by_n' }] }]);
    expect(collections[0]!.data_bytes).toBeGreaterThan(0);
    expect(shards).toHaveLength(3);
    for (const { disk, replicas } of nodes)
      expect([replicas, disk!.free_bytes > 0]).toEqual([3, true]);
  }
});

test('the topology of a stable cluster needs no snapshot, which would write to the log of every shard', async () => {
  const refreshes = vi.spyOn(Coordinator.prototype, 'refreshMap');
  onTestFinished(() => refreshes.mockRestore());
  // The manager may refresh the map at the same time.
  const refreshesOfRequest = async (): Promise<number> => {
    refreshes.mockClear();
    expect((await cluster.nodes[1]!.send('GET', '/api/admin/cluster')).json.shards).toHaveLength(3);
    return refreshes.mock.calls.length;
  };
  await expect.poll(refreshesOfRequest, { timeout: 120_000 }).toBe(0);
});

test('statements are summed over the nodes, a dead node is named, and a restart loses nothing', async () => {
  const [first, , last] = cluster.nodes as [TestNode, TestNode, TestNode];
  const probe = async (): Promise<[number, number[]]> => {
    const { statements, unreachable } = (await first.send('GET', '/api/admin/statements')).json;
    const found = statements.find(
      ({ statement }: { statement: string }) => statement === 'RETURN ?',
    );
    return [found.calls, unreachable];
  };
  for (const node of cluster.nodes) await untilDone(() => node.aql(`RETURN ${node.id}`));
  await expect.poll(probe, { timeout: 240_000 }).toEqual([3, []]);
  await cluster.stopNode(last);
  await expect.poll(probe, { timeout: 240_000 }).toEqual([2, [3]]);
  expect(await sizesAt(first)).toMatchObject({ collections: [{ rows: 3000 }], unreachable: [3] });
  await cluster.startNode(last);
  await expect.poll(probe, { timeout: 240_000 }).toEqual([3, []]);
});
