import { expect, onTestFinished, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { TestCluster } from '../testing/test-cluster.ts';

test('with several shards, the first user locks an idle node, and new keys and passwords work at once', async () => {
  const flags = {
    'limits-password-cost': 10,
    'cluster-shards': 2,
    'cluster-leader-wait-ms': 60_000,
  };
  const cluster = await TestCluster.start(2, flags);
  onTestFinished(() => cluster.stop());
  const root = {
    name: 'root',
    password: 'correct horse',
    grants: [{ role: 'admin', namespaces: ['*'] }],
  };
  const [follower] = await cluster.followers();
  await (await cluster.leader()).send('POST', '/api/admin/users', { json: root });
  // This route reads no data, so it does not trigger a refresh from the shards.
  await until(
    () => follower!.send('GET', '/metrics'),
    ({ status }) => status === 401,
  );
  const basic = { authorization: `Basic ${btoa('root:correct horse')}` };
  for (const name of ['a', 'b', 'c']) {
    const made = await follower!.send('POST', '/api/admin/api-keys', {
      json: { user: 'root' },
      headers: basic,
    });
    const listed = await follower!.send('GET', '/api/admin/api-keys', { headers: basic });
    expect(listed.text).toContain(made.json.id);
    const headers = { authorization: `Bearer ${made.json.key}` };
    const response = await follower!.send('POST', '/collections', { json: { name }, headers });
    expect(response.status, response.text).toBe(201);
  }
  const logIn = async (password: string): Promise<number> =>
    (await follower!.send('POST', '/auth/login', { json: { user: 'anna', password } })).status;
  await follower!.send('POST', '/api/admin/users', {
    json: { ...root, name: 'anna' },
    headers: basic,
  });
  expect(await logIn(root.password)).toBe(200);
  await follower!.send('PATCH', '/api/admin/users/anna', {
    json: { password: 'another horse' },
    headers: basic,
  });
  expect(await logIn(root.password)).toBe(401);
});
