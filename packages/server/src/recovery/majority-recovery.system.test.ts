import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { TestCertificates } from '../testing/test-certificates.ts';
import { TestCluster, type TestNode } from '../testing/test-cluster.ts';
import type { TestRequest, TestResponse } from '../testing/test-server.ts';
import { audienceAt, signedRequest } from '../testing/test-signed-requests.ts';

const recover = '/api/admin/recover';
const flags = {
  engine: 'rocksdb',
  'cluster-manage-ms': 200,
  'cluster-leader-wait-ms': 20_000,
  'cluster-election-ms': 2000,
};
const patiently = { timeout: 100_000, interval: 200 };

/** Posts a request, and repeats it while an election or a stale connection is in its way. */
function post(node: TestNode, path: string, request: () => TestRequest): Promise<TestResponse> {
  const isFinal = ({ status, text }: TestResponse): boolean =>
    status < 500 && !/WRITE_CONFLICT|REQUEST_REPLAYED|REQUEST_TIMEOUT|is running/.test(text);
  return until(() => node.send('POST', path, request()), isFinal, { pauseMs: 200 });
}

async function query(node: TestNode, text: string): Promise<unknown> {
  const { json } = await post(node, '/query/aql', () => ({ json: { query: text } }));
  return json.results ?? json;
}

const write = (node: TestNode, count: number): Promise<unknown> =>
  query(
    node,
    `FOR n IN 1..${count} UPSERT { _key: TO_STRING(n) } INSERT { _key: TO_STRING(n) } UPDATE {} IN items`,
  );

test('five nodes continue as two from the newest log, and the lost nodes cannot return', async () => {
  const cluster = await TestCluster.start(5, {
    ...flags,
    'cluster-shards': 2,
    'cluster-replicas': 5,
  });
  onTestFinished(() => cluster.stop());
  const [behind, current, ...lost] = cluster.nodes as [TestNode, TestNode, ...TestNode[]];
  await post(current, '/collections', () => ({ json: { name: 'items' } }));
  await write(current, 10);
  expect((await current.send('POST', recover, { json: { lost: [3] } })).text).toContain(
    'node 3 is running',
  );

  await cluster.stopNode(behind);
  await write(current, 100);
  const count = { query: 'RETURN LENGTH(items)' };
  const eventually = { json: count, headers: { 'x-themis-consistency': 'eventual' } };
  await expect
    .poll(
      async () => (await current.send('POST', '/query/aql', eventually)).json.results,
      patiently,
    )
    .toEqual([100]);
  for (const node of lost) node.network.cut();
  await Promise.all(lost.map((node) => cluster.stopNode(node)));
  await expect
    .poll(async () => (await current.send('GET', '/api/admin/rebalance')).json.problem, patiently)
    .toContain('has no majority');
  expect((await current.send('GET', '/api/admin/jobs')).status).toBe(200);

  const order = (): TestRequest => ({ json: { lost: [3, 4, 5] } });
  expect((await post(current, recover, order)).text).toContain('node 1 does not respond');
  // Until a leader without a majority steps down, it would bring the returning node up to date.
  await expect
    .poll(async () => {
      const { text } = await current.send('GET', '/metrics');
      return [...text.matchAll(/^themis_raft_is_leader\S* (\d)$/gm)].map((match) => match[1]);
    }, patiently)
    .toEqual(['0', '0']);
  await cluster.startNode(behind);
  await expect
    .poll(async () => (await behind.send('POST', recover, order())).json, patiently)
    .toMatchObject({
      shards: [{ source: 2, survivors: [1, 2] }, { source: 2 }],
    });
  expect(await query(behind, count.query)).toEqual([100]);

  // The lost nodes are a majority of the old membership, and are still listed as members.
  for (const node of lost) node.network.heal();
  await Promise.all(lost.map((node) => cluster.startNode(node)));
  for (const node of lost)
    await expect
      .poll(async () => (await node.aql('RETURN 1')).code, patiently)
      .toBe('SHUTTING_DOWN');
  await write(behind, 120);
  await Promise.all(lost.map((node) => cluster.stopNode(node)));
  await expect(cluster.startNode(lost[0]!)).rejects.toThrow('was declared lost');

  // A new node may take the number of a lost one.
  const change = (type: string, id: number): Promise<TestResponse> =>
    post(current, '/api/admin/members', () => ({ json: { type, id } }));
  for (const { id } of lost) await change('remove', id);
  rmSync(cluster.folderOf(lost[0]!), { recursive: true });
  await cluster.startNode(lost[0]!, { 'cluster-join': true });
  await expect.poll(async () => (await change('add', 3)).status, patiently).toBe(200);
  await cluster.untilReady(lost[0]!);
  expect(await query(lost[0]!, count.query)).toEqual([120]);
});

test('a secured survivor needs a signature, and recovers although it has restarted alone', async () => {
  const root = mkdtempSync(join(tmpdir(), 'themis-recovery-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const certificates = new TestCertificates(root);
  const cluster = await TestCluster.start(3, { ...flags, 'cluster-shards': 2 }, { certificates });
  onTestFinished(() => cluster.stop());
  const survivor = cluster.nodes[0]!;
  const audience = await audienceAt(survivor);
  const signed = (path: string, json: object): Promise<TestResponse> =>
    post(survivor, path, () =>
      signedRequest(certificates.client('operator', 'admin'), path, json, audience),
    );
  await post(survivor, '/collections', () => ({ json: { name: 'items' } }));
  // With a majority of two, the survivor has every acknowledged write.
  await cluster.stopNode(cluster.nodes[2]!);
  await write(survivor, 10);
  await Promise.all(cluster.nodes.map((node) => cluster.stopNode(node)));
  await cluster.startNode(survivor);

  expect((await survivor.send('POST', recover, { json: { lost: [2, 3] } })).code).toBe(
    'SIGNATURE_REQUIRED',
  );
  expect((await signed(recover, { lost: [2, 3] })).json.shards).toHaveLength(2);
  expect(await query(survivor, 'RETURN LENGTH(items)')).toEqual([10]);
  await signed('/api/admin/members', { type: 'remove', id: 2 });
  expect((await signed('/api/admin/members', { type: 'remove', id: 3 })).json).toMatchObject({
    members: [{ id: 1 }],
  });
});
