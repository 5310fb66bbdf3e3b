import { beforeAll, expect, test } from 'vitest';
import { SimulatedCluster, type SimulatedNode } from '../../testing/simulated-cluster.ts';
import type { TestResponse } from '../../testing/test-server.ts';

let cluster: SimulatedCluster;
let leader: SimulatedNode;
let follower: SimulatedNode;

beforeAll(async () => {
  cluster = await SimulatedCluster.start();
  leader = await cluster.leader();
  [follower] = (await cluster.followers()) as [SimulatedNode];
  await leader.send('POST', '/collections', { json: { name: 'c' } });
});

function tokenOf({ headers }: TestResponse): string {
  const token = headers['x-themis-commit-token'];
  return typeof token === 'string' ? token : '';
}

test('a not-found response identifies the state that it was read from', async () => {
  await leader.send('PUT', '/entity/c%2Fa', { json: {} });
  const removed = await leader.send('DELETE', '/entity/c%2Fa');
  const token = tokenOf(removed);
  for (const node of [leader, follower]) {
    for (const method of ['GET', 'DELETE']) {
      const missing = await node.send(method, '/entity/c%2Fa');
      expect(missing.status).toBe(404);
      expect(tokenOf(missing) >= token, method).toBe(true);
    }
  }
});

test('an idempotency key on a route that ignores it does not make the request retryable', async () => {
  const one = await SimulatedCluster.start(3);
  const first = await one.leader();
  await first.send('POST', '/collections', { json: { name: 'c' } });
  one.cutOff(first);
  const headers = { 'idempotency-key': 'k', 'x-request-timeout': '200' };
  const taken = await first.send('PUT', '/entity/c%2Fa', { json: {}, headers });
  expect(taken.json).toMatchObject({ error: { code: 'UNKNOWN_OUTCOME' }, retryable: true });
  const stray = await first.send('POST', '/collections', { json: { name: 'd' }, headers });
  expect(stray.json).toMatchObject({ error: { code: 'UNKNOWN_OUTCOME' }, retryable: false });
});
