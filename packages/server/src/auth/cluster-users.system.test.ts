import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import type { TestResponse, TestRequest } from '../testing/test-server.ts';
import { TestCluster, type TestNode } from '../testing/test-cluster.ts';

const everywhere = ['*'];
const admin = { authorization: `Basic ${btoa('root:correct horse')}` };
let cluster: TestCluster;

/** Sends the request again while the nodes elect a leader. */
function insist(
  node: TestNode,
  method: string,
  path: string,
  options?: TestRequest,
): Promise<TestResponse> {
  return until(
    () => node.send(method, path, options),
    ({ status }) => status !== 503,
  );
}

beforeAll(async () => {
  cluster = await TestCluster.start(3, { 'limits-password-cost': '10' });
  const [node] = cluster.nodes;
  const grants = [{ role: 'admin', namespaces: everywhere }];
  const json = { name: 'root', password: 'correct horse', grants };
  const first = await insist(node!, 'POST', '/api/admin/users', { json });
  expect(first.status, first.text).toBe(201);
  for (const other of cluster.nodes) {
    const seen = await insist(other, 'GET', '/api/admin/users', { headers: admin });
    expect(seen.json.users, seen.text).toMatchObject([{ name: 'root' }]);
  }
});
afterAll(() => cluster.stop());

test('an API key created on one node works on all others at once', async () => {
  for (const maker of cluster.nodes) {
    const made = await insist(maker, 'POST', '/api/admin/api-keys', {
      json: { user: 'root' },
      headers: admin,
    });
    const headers = { authorization: `Bearer ${made.json.key}` };
    for (const node of cluster.nodes) {
      const response = await insist(node, 'GET', '/collections', { headers });
      expect(response.status, response.text).toBe(200);
    }
  }
});

test('a signed token works on all nodes at once, and a new key ends it on all at once', async () => {
  const sql = (node: TestNode, query: string, headers = admin): Promise<TestResponse> =>
    insist(node, 'POST', '/query/sql', { json: { query }, headers });
  await sql(cluster.nodes[0]!, 'CREATE ROLE member');
  for (const [i, maker] of cluster.nodes.entries()) {
    const made = await sql(maker, `SELECT themis_token('member', '{"sub": "ann"}')`);
    const headers = { authorization: `Bearer ${made.json.rows[0][0]}` };
    const statuses = (): Promise<number[]> =>
      Promise.all(
        cluster.nodes.map(
          async (node) => (await insist(node, 'GET', '/auth/whoami', { headers })).status,
        ),
      );
    expect(await statuses()).toEqual([200, 200, 200]);
    const rotated = await sql(cluster.nodes.at(i - 1)!, 'SELECT themis_rotate_token_key()');
    expect(rotated.status, rotated.text).toBe(200);
    expect(await statuses()).toEqual([401, 401, 401]);
  }
});

test('a withdrawn permission applies on every node, including to work in flight', async () => {
  const grants = [{ role: 'viewer', namespaces: everywhere }];
  const json = { name: 'vera', password: 'let me see', grants };
  const [one, other] = cluster.nodes as [TestNode, TestNode];
  await insist(one, 'POST', '/api/admin/users', { json, headers: admin });
  const headers = { authorization: `Basic ${btoa('vera:let me see')}` };
  expect((await insist(other, 'GET', '/collections', { headers })).status).toBe(200);
  const stream = await other.open('GET', '/changefeed/stream', { headers });
  const cut = new Promise((resolve) => stream.on('error', resolve).resume());
  expect(stream.statusCode).toBe(200);

  await insist(one, 'DELETE', '/api/admin/users/vera', { headers: admin });
  await cut;
  for (const node of cluster.nodes) {
    await until(
      () => node.send('GET', '/collections', { headers }),
      ({ code }) => code === 'UNAUTHENTICATED',
    );
  }
});

test('a forwarded change that withdraws its own permission still gets its response', async () => {
  const [follower] = (await cluster.followers(admin)) as [TestNode];
  const grants = [{ role: 'admin', namespaces: everywhere }];
  const json = { name: 'otto', password: 'let me go', grants };
  await insist(await cluster.leader(admin), 'POST', '/api/admin/users', { json, headers: admin });
  const headers = { authorization: `Basic ${btoa('otto:let me go')}` };
  expect((await insist(follower, 'GET', '/collections', { headers })).status).toBe(200);
  // The leader responds only once the follower has learned of the revocation.
  const removed = await insist(follower, 'DELETE', '/api/admin/users/otto', { headers });
  expect(removed.status, removed.text).toBe(204);
  expect((await follower.send('GET', '/collections', { headers })).code).toBe('UNAUTHENTICATED');
});

test('revoked credentials cannot create a login on a node with a stale snapshot', async () => {
  const [follower] = await cluster.followers(admin);
  const asAdmin = async (method: string, path: string, json?: object): Promise<TestResponse> =>
    insist(await cluster.leader(admin), method, `/api/admin/${path}`, { json, headers: admin });
  const grants = [{ role: 'viewer', namespaces: everywhere }];
  const { id, key } = (await asAdmin('POST', 'api-keys', { user: 'root', grants })).json;
  await asAdmin('POST', 'users', { name: 'paul', password: 'a stolen one', grants });
  for (const [authorization, end] of [
    [`Bearer ${key}`, () => asAdmin('DELETE', `api-keys/${id}`)],
    [
      `Basic ${btoa('paul:a stolen one')}`,
      () => asAdmin('PATCH', 'users/paul', { password: 'a secret one' }),
    ],
  ] as const) {
    const ask = (): Promise<TestResponse> =>
      insist(follower!, 'POST', '/auth/codes', { headers: { authorization } });
    expect((await ask()).status).toBe(201);
    await end();
    expect.soft((await ask()).code, authorization).toBe('UNAUTHENTICATED');
  }
});

test('only authenticated clients learn the address of the leader', async () => {
  for (const path of ['/collections', '/livez']) {
    const { headers } = await cluster.nodes[0]!.send('GET', path);
    expect(headers).not.toHaveProperty('x-themis-leader');
  }
});
