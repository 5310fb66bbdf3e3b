import { expect, onTestFinished, test, vi } from 'vitest';
import { root } from '../testing/hidden-collection.ts';
import { sleep, TestCluster, type TestNode } from '../testing/test-cluster.ts';

test('a login that is used on one node stays alive on all, and an idle one ends on all', async () => {
  vi.useFakeTimers({ toFake: ['Date'], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const cluster = await TestCluster.start(3, {
    'limits-password-cost': 10,
    'cluster-election-ms': 3000,
  });
  onTestFinished(() => cluster.stop());
  const leader = await cluster.leader();
  const password = 'correct horse';
  await leader.send('POST', '/api/admin/users', {
    json: { name: 'root', password, grants: [{ role: 'admin', namespaces: ['*'] }] },
  });
  const logIn = async (): Promise<string> =>
    (await leader.send('POST', '/auth/login', { json: { user: 'root', password } })).json.token;
  const use = async (node: TestNode, token: string): Promise<number> =>
    (await node.send('GET', '/auth/whoami', { headers: { authorization: `Bearer ${token}` } }))
      .status;
  const passFortyMinutes = async (): Promise<void> => {
    vi.setSystemTime(Date.now() + 40 * 60_000);
    // Cluster time catches up with the wall clocks only at its next sample.
    for (const node of cluster.nodes)
      while ((await node.send('GET', '/readyz')).json.clock_offset_ms !== undefined)
        await sleep(100);
  };
  const [used, idle] = [await logIn(), await logIn()];

  await passFortyMinutes();
  await use(
    cluster.nodes.find((node) => node !== leader)!,
    used,
  );
  while (
    !(await leader.send('GET', '/api/admin/backup', { headers: root })).text.includes('usedMs')
  )
    await sleep(500);
  await passFortyMinutes();
  for (const node of cluster.nodes)
    expect([await use(node, used), await use(node, idle)]).toEqual([200, 401]);
});
