import { beforeEach, expect, test } from 'vitest';
import { SimulatedCluster, type SimulatedNode } from '../../testing/simulated-cluster.ts';
import type { TestResponse } from '../../testing/test-server.ts';

let cluster: SimulatedCluster;
let leader: SimulatedNode;
let followers: SimulatedNode[];

beforeEach(async () => {
  cluster = await SimulatedCluster.start(3);
  leader = await cluster.leader();
  followers = await cluster.followers();
  await leader.send('POST', '/collections', { json: { name: 'c' } });
});

/** Begins a transaction, writes the key in it, and returns the header that identifies the transaction. */
async function begin(key: string): Promise<Record<string, string>> {
  const begun = await followers[0]!.send('POST', '/transaction/begin');
  const headers = { 'x-themis-transaction': String(begun.json.id) };
  await followers[0]!.send('PUT', `/entity/c%2F${key}`, { json: {}, headers });
  return headers;
}

function commit(
  node: SimulatedNode,
  headers: Readonly<Record<string, string>>,
  key = 'k',
): Promise<TestResponse> {
  return node.send('POST', '/transaction/commit', {
    headers: { ...headers, 'idempotency-key': key },
  });
}

test('a commit retried with its idempotency key succeeds after its node is lost', async () => {
  const done = await begin('done');
  const open = await begin('open');
  const first = await commit(followers[0]!, done);
  expect(first.status, first.text).toBe(200);
  await cluster.stopNode(leader);
  const replayed = { status: 200, text: first.text, headers: { 'idempotency-replayed': 'true' } };
  for (const node of followers) expect(await commit(node, done)).toMatchObject(replayed);
  expect((await commit(followers[0]!, { ...done, 'if-match': 'x' })).code).toBe(
    'IDEMPOTENCY_MISMATCH',
  );
  for (const node of followers) {
    expect((await commit(node, open, 'other')).code).toBe('TRANSACTION_LOST');
  }
});

test('the outcome of a commit with an idempotency key stays unknown until a node can determine it', async () => {
  const done = await begin('done');
  expect((await commit(followers[0]!, done)).status).toBe(200);
  await cluster.stopNode(leader);
  await cluster.stopNode(followers[1]!);
  const response = await commit(followers[0]!, { ...done, 'x-request-timeout': '300' });
  expect(response).toMatchObject({
    status: 503,
    code: 'UNKNOWN_OUTCOME',
    json: { retryable: true },
  });
});
