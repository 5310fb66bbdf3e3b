import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { startTestServer } from '../testing/test-server.ts';

test('the metric of MoveStuck shows that the metadata store is down', async () => {
  const store = createServer((socket) => socket.destroy());
  await once(store.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void store.close());
  const server = await startTestServer({
    'cluster.shards': 2,
    // The manager's own rounds must not be what notices it.
    'cluster.manageMs': 600_000,
    'cluster.metadata': `etcd://127.0.0.1:${(store.address() as AddressInfo).port}`,
  });
  onTestFinished(() => server.stop());
  await expect
    .poll(async () => (await server.send('GET', '/metrics')).text, { timeout: 60_000 })
    .toContain('themis_cluster_move_stuck 1\n');
}, 90_000);
