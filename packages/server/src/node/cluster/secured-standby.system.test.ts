import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import type { ReplicationBody } from '@themisdb/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TestCertificates } from '../../testing/test-certificates.ts';
import { TestCluster } from '../../testing/test-cluster.ts';
import { testClient } from '../../testing/test-server.ts';

async function startSecured() {
  const folder = mkdtempSync(join(tmpdir(), 'themis-standby-'));
  const certificates = new TestCertificates(folder);
  const cluster = await TestCluster.start(1, { 'limits-password-cost': 10 }, { certificates });
  const { url } = cluster.nodes[0]!;
  const tls = certificates.client('operator', 'admin');
  const admin = new ThemisClient({ url, tls, operator: tls, timeoutMs: 120_000 });
  onTestFinished(async () => {
    await admin.close();
    await cluster.stop();
    rmSync(folder, { recursive: true });
  });
  return {
    url,
    admin,
    anonymous: testClient(url, { ca: tls.ca }),
    post: (path: string, json: object) =>
      admin.request<{ key: string }>('POST', `/api/admin/${path}`, { json }),
    until: (state: object) =>
      vi.waitFor(
        async () =>
          expect(
            await admin.request<ReplicationBody>('GET', '/api/admin/replication'),
          ).toMatchObject(state),
        120_000,
      ),
  };
}

test('secured clusters switch over and fence with a key that can do nothing else', async () => {
  const first = await startSecured();
  const second = await startSecured();
  // Only a new process can be told to trust another authority.
  vi.stubGlobal(
    'fetch',
    async (url: URL, { headers, body }: { headers: Record<string, string>; body: string }) => {
      const { anonymous } = url.origin === first.url ? first : second;
      const { status, text } = await anonymous.send('POST', url.pathname, { headers, body });
      return new Response(text, { status });
    },
  );
  onTestFinished(() => void vi.unstubAllGlobals());
  await first.admin.createCollection({ name: 'c' });
  await first.post('users', {
    name: 'standby',
    grants: [{ role: 'replicator', namespaces: ['*'] }],
  });
  const { key: token } = await first.post('api-keys', { user: 'standby' });
  for (const path of [
    '/query/aql',
    '/api/admin/users',
    '/api/admin/promote',
    '/api/admin/backups',
  ]) {
    const headers = { authorization: `Bearer ${token}` };
    expect((await first.anonymous.send('POST', path, { headers, json: {} })).status, path).toBe(
      403,
    );
  }
  for (const [primary, standby, force] of [
    [first, second, false],
    [second, first, true],
  ] as const) {
    await standby.post('standby', { of: [primary.url], token, discard_data: true });
    await standby.until({ followers: [{ state: 'following' }] });
    await standby.post('promote', { force });
    await primary.until({ role: 'demoted' });
    await standby.admin.query('INSERT {} INTO c').all();
    await expect(primary.admin.query('INSERT {} INTO c').all()).rejects.toMatchObject({
      code: 'READ_ONLY',
    });
  }
});
