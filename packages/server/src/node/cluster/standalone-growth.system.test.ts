import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TestCertificates } from '../../testing/test-certificates.ts';
import { TestCluster, type TestNode } from '../../testing/test-cluster.ts';
import type { TestResponse } from '../../testing/test-server.ts';
import { audienceAt, signedRequest } from '../../testing/test-signed-requests.ts';

async function start(isSecured: boolean) {
  const root = mkdtempSync(join(tmpdir(), 'themis-growth-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const certificates = isSecured ? new TestCertificates(root) : undefined;
  const flags = { engine: 'rocksdb', 'cluster-leader-wait-ms': 20_000 };
  const cluster = await TestCluster.start(0, flags, certificates && { certificates });
  onTestFinished(() => cluster.stop());
  const first = await cluster.startStandalone();
  await first.send('POST', '/collections', { json: { name: 'c' } });
  await first.send('PUT', '/entity/c/before', { json: {} });
  const admin = certificates?.client('operator', 'admin');
  const post = async (name: string, json: object): Promise<TestResponse> => {
    const path = `/api/admin/${name}`;
    return first.send(
      'POST',
      path,
      admin ? signedRequest(admin, path, json, await audienceAt(first)) : { json },
    );
  };
  const must = async (name: string, json: object): Promise<void> => {
    const { status, text } = await post(name, json);
    expect(status, text).toBe(200);
  };
  const placeOf = (node: TestNode) => ({
    id: node.id,
    address: cluster.addressOf(node),
    url: node.url,
  });
  return { cluster, first, post, must, placeOf };
}

test.each([false, true])(
  'a standalone server gains a node and a shard while it runs, and remembers them (secured: %s)',
  async (isSecured) => {
    const { cluster, first, must, placeOf } = await start(isSecured);
    await must('nodes', placeOf(first));
    // A secured node accepts an introduction only from a peer that its configuration lists.
    const peers = { 'cluster-peers': `1=${cluster.addressOf(first)}=${first.url}` };
    const second = await cluster.startUnlisted(isSecured ? peers : {});
    await must('nodes', placeOf(second));
    await must('members', { type: 'add', id: 2 });
    await must('shards', { shard_id: 'shard-002' });
    await cluster.stopNode(first);
    await cluster.startNode(first);
    for (const node of cluster.nodes) await cluster.untilReady(node);
    expect((await first.send('PUT', '/entity/c/after', { json: {} })).status).toBe(201);
    const { json } = await second.aql('FOR d IN c SORT d._key RETURN d._key');
    expect(json.results).toEqual(['after', 'before']);
  },
  120_000,
);

test('a peer port that is in use is refused, and a registered one opens again after a restart', async () => {
  const { cluster, first, post, must, placeOf } = await start(false);
  const second = await cluster.startUnlisted();
  expect((await post('nodes', placeOf(second))).json.error.message).toMatch(/init-shard first/);
  const taken = await post('nodes', { ...placeOf(first), address: cluster.addressOf(second) });
  expect(taken.code).toBe('MEMBER_CHANGE_REFUSED');
  expect(taken.json.error.message).toMatch(/cannot listen for peers on .*--peer-port/);
  await must('nodes', placeOf(first));
  await cluster.stopNode(first);
  await cluster.startNode(first);
  await must('nodes', placeOf(second));
  await must('members', { type: 'add', id: 2 });
  await cluster.untilReady(second);
  expect((await second.send('GET', '/entity/c/before')).status).toBe(200);
}, 120_000);
