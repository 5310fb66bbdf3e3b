import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Leadership } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { TestCluster, type TestNode } from '../../testing/test-cluster.ts';
import type { TestResponse } from '../../testing/test-server.ts';

let cluster: TestCluster;
let leader: TestNode;
let follower: TestNode;

beforeAll(async () => {
  cluster = await TestCluster.start();
  leader = await cluster.leader();
  [follower] = (await cluster.followers()) as [TestNode];
  await leader.send('POST', '/collections', { json: { name: 'c' } });
});
afterAll(() => cluster.stop());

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

test('DDL that has committed is not run again if its node then loses the leadership', async () => {
  const deposed = themisError('NOT_LEADER', { message: 'deposed', details: { leader: null } });
  const confirm = vi.spyOn(Leadership.prototype, 'confirm').mockRejectedValueOnce(deposed);
  const json = { query: 'create table once (id int primary key)' };
  const created = await follower.send('POST', '/query/sql', { json });
  confirm.mockRestore();
  expect(created.json, created.text).toMatchObject({ command_tag: 'CREATE TABLE' });
});

test('an idempotency key on a route that ignores it does not make the request retryable', async () => {
  const one = await TestCluster.start(3, { 'cluster-election-ms': '500' });
  try {
    const first = await one.leader();
    await first.send('POST', '/collections', { json: { name: 'c' } });
    first.network.cut();
    const headers = { 'idempotency-key': 'k', 'x-request-timeout': '200' };
    const taken = await first.send('PUT', '/entity/c%2Fa', { json: {}, headers });
    expect(taken.json).toMatchObject({ error: { code: 'UNKNOWN_OUTCOME' }, retryable: true });
    const stray = await first.send('POST', '/collections', { json: { name: 'd' }, headers });
    expect(stray.json).toMatchObject({ error: { code: 'UNKNOWN_OUTCOME' }, retryable: false });
  } finally {
    await one.stop();
  }
});
