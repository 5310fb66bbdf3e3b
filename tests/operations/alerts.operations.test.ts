import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { makeServerCluster } from '@themisdb/testing/server-cluster';
import { afterAll, expect, test, type TestContext } from 'vitest';
import { Operator } from '../../packages/server/src/testing/operator.ts';
import { TestCertificates } from '../../packages/server/src/testing/test-certificates.ts';
import {
  sleep,
  TestCluster,
  type TestNode,
} from '../../packages/server/src/testing/test-cluster.ts';
import { testClient } from '../../packages/server/src/testing/test-server.ts';
import { firing, Prometheus, readDeployed, ruleFiles } from './prometheus.ts';

// The thresholds are those of the shipped rules, so the lag takes a minute, and the old backup five.
const timeoutMs = 900_000;
const dayMs = 86_400_000;
const root = mkdtempSync(join(tmpdir(), 'themis-alerts-'));
afterAll(() => rmSync(root, { recursive: true }));
const seen = new Set<string>();

/** Checks that the alerts are silent, causes their fault, and waits until they fire. */
type Cause = (alerts: string, fault: () => unknown) => Promise<void>;

async function watch(
  { onTestFinished }: TestContext,
  nodes: readonly { readonly url: string }[],
  secured?: Parameters<typeof Prometheus.start>[1],
): Promise<Cause> {
  const prometheus = await Prometheus.start(
    nodes.map(({ url }) => url),
    secured,
  );
  onTestFinished(() => prometheus.stop());
  await prometheus.until(`count(sum_over_time(up[1m]) > 3) == ${nodes.length}`);
  return async (alerts, fault) => {
    for (const alert of alerts.split(' ')) await prometheus.until(`absent(${firing(alert)})`);
    await fault();
    for (const alert of alerts.split(' ')) {
      await prometheus.until(firing(alert), timeoutMs - 60_000);
      seen.add(alert);
    }
  };
}

async function repeat(count: number, action: (n: number) => Promise<unknown>): Promise<void> {
  for (let n = 0; n < count; n++) await action(n);
}

test.concurrent(
  'a server whose disk fills, which crashes, and whose backups fail',
  async (context) => {
    const [folder, target] = [join(root, 'small-disk'), join(root, 'backups')];
    mkdirSync(folder);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400m', 'none', folder]);
    const [server] = await makeServerCluster({
      folder,
      nodes: 1,
      config: { 'backup.target': target },
    });
    context.onTestFinished(() => server!.kill().then(() => void execFileSync('umount', [folder])));
    server!.start();
    await server!.untilReady({ timeoutMs });
    const cause = await watch(context, [server!]);
    const fill = (fraction: number): void => {
      const { blocks, bavail, bsize } = statfsSync(folder);
      const bytes = Math.round(bsize * (bavail - blocks * (1 - fraction)));
      execFileSync('fallocate', ['--length', String(bytes), join(folder, `ballast-${fraction}`)]);
    };
    await cause('DiskFilling', () => fill(0.92));
    await cause('DiskAlmostFull', () => fill(0.98));
    rmSync(join(folder, 'ballast-0.92'));
    await cause('NodeRestarting', () =>
      repeat(3, async () => {
        await cause('NodeDown', () => server!.kill());
        server!.start();
        await server!.untilReady({ timeoutMs });
      }),
    );
    const client = testClient(server!.url);
    await client.send('PUT', '/api/admin/backups/schedule', { json: { every_ms: 1000 } });
    while ((await client.send('GET', '/api/admin/backups/status')).json.last_ms === undefined)
      await sleep(200);
    await cause('BackupFailing BackupTooOld', async () => {
      // A running backup may create the folder again.
      execFileSync('sh', ['-c', 'until [ -f "$0" ]; do rm -rf "$0"; touch "$0"; done', target]);
      await client.send('POST', '/collections', { json: { name: 'c' } });
    });
  },
  timeoutMs,
);

test.concurrent(
  'a server that loses a file',
  async (context) => {
    const cluster = await TestCluster.start(1, { engine: 'rocksdb' });
    context.onTestFinished(() => cluster.stop());
    const node = await cluster.leader();
    const query =
      "CREATE TABLE t AS SELECT n, repeat('x', 1000) AS v FROM generate_series(1, 5000) n";
    await node.send('POST', '/query/sql', { json: { query } });
    const cause = await watch(context, [node]);
    await cause('DataDamaged', () => {
      rmSync(join(cluster.folderOf(node), 'state/runs'), { recursive: true });
      return node.send('POST', '/api/admin/scrub');
    });
  },
  timeoutMs,
);

test.concurrent(
  'a standby whose primary is lost',
  async (context) => {
    const [primary, standby] = await Promise.all(
      [1, 2].map(async () => {
        const [server] = await makeServerCluster({
          folder: mkdtempSync(join(root, 'standby-')),
          nodes: 1,
        });
        context.onTestFinished(() => server!.kill());
        server!.start();
        await server!.untilReady({ timeoutMs });
        return server!;
      }),
    );
    const client = testClient(standby!.url);
    await client.send('POST', '/api/admin/standby', { json: { of: [primary!.url] } });
    while (
      (await client.send('GET', '/api/admin/replication')).json.followers[0].state !== 'following'
    )
      await sleep(200);
    await (
      await watch(context, [standby!])
    )('FollowerBroken FollowerLagging', () => primary!.kill());
  },
  timeoutMs,
);

test.concurrent(
  'a cluster with a wrong clock, a partition and a lost majority',
  async (context) => {
    let errorMs = 0;
    const flags = { 'cluster-leader-wait-ms': 500, 'cluster-election-ms': 3000 };
    const cluster = await TestCluster.start(3, flags, {
      clockErrorMs: (id) => (id === 1 ? errorMs : 0),
    });
    const [first, second, third] = cluster.nodes as [TestNode, TestNode, TestNode];
    const write = (node: TestNode): Promise<unknown> => node.aql('INSERT {} INTO c');
    const writing = setInterval(() => void write(first).catch(() => undefined), 1000);
    context.onTestFinished(() => (clearInterval(writing), cluster.stop()));
    while (
      (await first.send('POST', '/collections?if_not_exists', { json: { name: 'c' } })).status > 201
    );
    const cause = await watch(context, cluster.nodes);
    await cause('ClockOffset', () => (errorMs = -30_000));
    await cause('ShardUnderReplicated ReplicationLag', () => third.network.cut());
    await cause('ShardWithoutLeader ServerErrors', async () => {
      second.network.cut();
      await Promise.all(Array.from({ length: 200 }, () => write(third)));
    });
  },
  timeoutMs,
);

test.concurrent(
  'a node that fails while it receives a replica',
  async (context) => {
    const operator = await Operator.start({ 'cluster-snapshot-bytes-per-second': 65_536 });
    const { cluster, node: first } = operator;
    context.onTestFinished(() => cluster.stop());
    await first.aql('FOR n IN 1..4000 INSERT { pad: RANDOM_TOKEN(1000) } INTO items');
    const cause = await watch(context, [first]);
    await cause('PlacementUnmet', async () => {
      await operator.order('nodes', { ...operator.placeOf(first), region: 'eu' });
      await operator.order('rebalance/pause', {});
      await operator.order('placement', { shard_key: 7, home: 'eu' });
    });
    await operator.order('placement', { shard_key: 7, remove: true });
    await operator.order('rebalance/resume', {});
    await cause('MoveStuck', async () => {
      const second = await cluster.startUnlisted();
      await operator.order('nodes', operator.placeOf(second));
      operator.post('members', { type: 'add', id: second.id }).catch(() => undefined);
      await operator.until('rebalance', ({ replicas }) => replicas.length > 0);
      await cluster.stopNode(second);
    });
  },
  timeoutMs,
);

test.concurrent(
  'a secured server that is attacked, and whose certificate expires',
  async (context) => {
    const certificates = new TestCertificates(join(root, 'certificates'));
    const keys = join(root, 'field.keys');
    writeFileSync(keys, btoa('k'.repeat(32)), { mode: 0o600 });
    const flags = {
      'limits-password-cost': 10,
      'audit-url': 'https://127.0.0.1:1/',
      'encryption-keys': keys,
    };
    const cluster = await TestCluster.start(1, flags, { certificates });
    context.onTestFinished(() => cluster.stop());
    const node = cluster.nodes[0]!;
    const tls = certificates.client('operator', 'admin');
    const admin = new ThemisClient({ url: node.url, tls, operator: tls, timeoutMs });
    context.onTestFinished(() => admin.close());
    const post = (path: string, json: object) =>
      admin.request<{ id: string; key: string }>('POST', path, { json });
    await post('/api/admin/users', {
      name: 'prometheus',
      grants: [{ role: 'monitor', namespaces: ['*'] }],
    });
    const newKey = () => post('/api/admin/api-keys', { user: 'prometheus' });
    const { ca } = tls;
    const cause = await watch(context, [node], { ca, key: (await newKey()).key });

    await cause('AuditLogNotSent', () =>
      repeat(60, async () => node.send('DELETE', `/api/admin/api-keys/${(await newKey()).id}`)),
    );
    await cause('CertificateExpiringSoon', () =>
      certificates.node(1, { nowMs: Date.now() - 340 * dayMs }),
    );
    await cause('CertificateAboutToExpire', () =>
      certificates.node(1, { nowMs: Date.now() - 364 * dayMs }),
    );
    await cause('CertificateRevoked', () =>
      post('/api/admin/revocations', { serial_number: '0a0b' }),
    );
    await post('/collections', { name: 'c', encryption: { fields: { '*': [] } } });
    await cause('KeysDestroyed', () =>
      post('/api/admin/encryption/destroy', { namespace: 'default' }),
    );
    await cause('SignedRequestRejected', () =>
      node.send('POST', '/api/admin/members', {
        json: { type: 'remove', id: 1 },
        headers: { signature: 'forged' },
      }),
    );
    const expired = testClient(
      node.url,
      certificates.client('user', 'eve', { nowMs: Date.now() - 400 * dayMs }),
    );
    await cause('CertificatesRefused', () =>
      repeat(25, () => expired.send('GET', '/livez').catch(() => undefined)),
    );
    await cause('PasswordsGuessed', () =>
      repeat(20, (n) =>
        testClient(node.url, { ca }).send('POST', '/auth/login', {
          json: { user: `user${n}`, password: 'a wrong guess' },
        }),
      ),
    );
  },
  timeoutMs,
);

test('every alert has fired', () => {
  const alerts = ruleFiles.flatMap((name) => readDeployed(name).match(/(?<=alert: )\w+/g)!);
  expect([...seen].sort()).toEqual(alerts.sort());
});
