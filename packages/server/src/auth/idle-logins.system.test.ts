import { expect, onTestFinished, test, vi } from 'vitest';
import { until } from '@themisdb/testing/until';
import { root } from '../testing/hidden-collection.ts';
import { TestCluster, type TestNode } from '../testing/test-cluster.ts';

test('a login that is used on one node stays alive on all, and an idle one ends on all', async () => {
  vi.useFakeTimers({ toFake: ['Date'], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const cluster = await TestCluster.start(3, {
    'limits-password-cost': 10,
    'cluster-election-ms': 3000,
  });
  onTestFinished(() => cluster.stop());

  const password = 'correct horse';
  await cluster.atLeader((leader) =>
    leader.send('POST', '/api/admin/users', {
      json: { name: 'root', password, grants: [{ role: 'admin', namespaces: ['*'] }] },
    }),
  );
  const logIn = async (): Promise<string> => {
    const json = { user: 'root', password };
    const response = await cluster.atLeader(
      (leader) => leader.send('POST', '/auth/login', { json }),
      root,
    );
    return response.json.token;
  };
  const use = async (node: TestNode, token: string): Promise<number> =>
    (await node.send('GET', '/auth/whoami', { headers: { authorization: `Bearer ${token}` } }))
      .status;
  const passFortyMinutes = async (): Promise<void> => {
    vi.setSystemTime(Date.now() + 40 * 60_000);
    // Cluster time catches up with the wall clocks only at its next sample.
    for (const node of cluster.nodes)
      await until(
        () => node.send('GET', '/readyz'),
        ({ json }) => json.clock_offset_ms === undefined,
        { pauseMs: 100 },
      );
  };
  const [used, idle] = [await logIn(), await logIn()];

  await passFortyMinutes();
  const [follower] = await cluster.followers(root);
  await use(follower!, used);
  await until(
    () =>
      cluster.atLeader(
        (leader) => leader.send('GET', '/api/admin/backup', { headers: root }),
        root,
      ),
    ({ text }) => text.includes('usedMs'),
    { pauseMs: 500 },
  );
  await passFortyMinutes();
  for (const node of cluster.nodes)
    expect([await use(node, used), await use(node, idle)]).toEqual([200, 401]);
});
