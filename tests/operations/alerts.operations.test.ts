import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { makeServerCluster } from '@themisdb/testing/server-cluster';
import type { AdditionalConfig } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';
import { afterAll, expect, test, type TestContext } from 'vitest';
import { Operator } from '../../packages/server/src/testing/operator.ts';
import { StuckDisk } from '../../packages/server/src/testing/stuck-disk.ts';
import { TestCertificates } from '../../packages/server/src/testing/test-certificates.ts';
import { TestCluster, type TestNode } from '../../packages/server/src/testing/test-cluster.ts';
import { testClient, type TestResponse } from '../../packages/server/src/testing/test-server.ts';
import { firing, Prometheus, readDeployed, ruleFiles } from './prometheus.ts';

// The thresholds are those of the shipped rules, so the lag takes a minute, and the old backup five.
const timeoutMs = 900_000;
const dayMs = 86_400_000;
const root = mkdtempSync(join(tmpdir(), 'themis-alerts-'));
afterAll(() => rmSync(root, { recursive: true }));
const seen = new Set<string>();

/** Checks that the alerts are silent, causes their fault, and waits until they fire. */
type Cause = (alerts: string, fault: () => unknown) => Promise<void>;

const shared = new TestCertificates(join(root, 'certificates'));
const tls = shared.client('operator', 'admin');

/** The clusters have one authority, but each has its own files. */
function ownCertificates(): TestCertificates {
  return new TestCertificates(mkdtempSync(join(root, 'certificates-')), shared.authorities);
}

/** Returns a client that signs its requests as the operator. */
function operatorOf({ onTestFinished }: TestContext, { url }: { readonly url: string }) {
  const client = new ThemisClient({ url, tls, operator: tls, timeoutMs });
  onTestFinished(() => client.close());
  return {
    send: (
      method: 'GET' | 'POST' | 'PUT',
      path: string,
      json?: object,
    ): Promise<TestResponse['json']> => client.request(method, path, json && { json }),
    async addKey(role: string): Promise<string> {
      const user = { name: role, grants: [{ role, namespaces: ['*'] }] };
      await this.send('POST', '/api/admin/users', user);
      return (await this.send('POST', '/api/admin/api-keys', { user: role })).key;
    },
  };
}

/** Starts a secured server in a process of its own. `start` also restarts it. */
async function startProcess(folder: string, config: AdditionalConfig = {}) {
  const certs = ownCertificates().node(1);
  const [server] = await makeServerCluster({
    folder,
    nodes: 1,
    config: { certs, ...config },
    variablesOf: () => ({ NODE_EXTRA_CA_CERTS: join(certs, 'root.crt') }),
  });
  const url = server!.url.replace('http:', 'https:');
  const readiness = (): Promise<TestResponse | undefined> =>
    testClient(url, tls)
      .send('GET', '/readyz')
      .catch(() => undefined);
  const start = async (): Promise<void> => {
    server!.start();
    await until(readiness, (response) => response?.status === 200 || !server!.isRunning, {
      pauseMs: 200,
    });
    expect(server!.isRunning, server!.log).toBe(true);
  };
  await start();
  return { url, start, kill: () => server!.kill() };
}

/** @param key The API key of a user with the role `monitor`, if the nodes are secured. */
async function watch(
  { onTestFinished }: TestContext,
  nodes: readonly { readonly url: string }[],
  key?: string,
): Promise<Cause> {
  const prometheus = await Prometheus.start(
    nodes.map(({ url }) => url),
    key === undefined ? undefined : { ca: tls.ca, key },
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
    context.onTestFinished(() => void execFileSync('umount', ['--lazy', folder]));
    const server = await startProcess(folder, { 'backup.target': target });
    context.onTestFinished(() => server.kill());
    const admin = operatorOf(context, server);
    const cause = await watch(context, [server], await admin.addKey('monitor'));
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
        await cause('NodeDown', () => server.kill());
        await server.start();
      }),
    );
    await admin.send('PUT', '/api/admin/backups/schedule', { every_ms: 1000 });
    await until(
      () => admin.send('GET', '/api/admin/backups/status'),
      (status) => status.last_ms !== undefined,
      { pauseMs: 200 },
    );
    await cause('BackupFailing BackupTooOld', async () => {
      // A running backup may create the folder again.
      execFileSync('sh', ['-c', 'until [ -f "$0" ]; do rm -rf "$0"; touch "$0"; done', target]);
      await admin.send('POST', '/collections', { name: 'c' });
    });
  },
  timeoutMs,
);

test.concurrent(
  'a server that loses a file',
  async (context) => {
    const cluster = await TestCluster.start(
      1,
      { engine: 'rocksdb' },
      { certificates: ownCertificates() },
    );
    context.onTestFinished(() => cluster.stop());
    const node = cluster.nodes[0]!;
    const query =
      "CREATE TABLE t AS SELECT n, repeat('x', 1000) AS v FROM generate_series(1, 5000) n";
    await node.send('POST', '/query/sql', { json: { query } });
    const admin = operatorOf(context, node);
    const cause = await watch(context, [node], await admin.addKey('monitor'));
    await cause('DataDamaged', () => {
      rmSync(join(cluster.folderOf(node), 'state/runs'), { recursive: true });
      return admin.send('POST', '/api/admin/scrub');
    });
  },
  timeoutMs,
);

test.concurrent(
  'a standby whose primary is lost',
  async (context) => {
    const [primary, standby] = await Promise.all(
      [1, 2].map(async () => {
        const server = await startProcess(mkdtempSync(join(root, 'standby-')));
        context.onTestFinished(() => server.kill());
        return { ...server, admin: operatorOf(context, server) };
      }),
    );
    // The standby takes over the users of its primary.
    const key = await primary!.admin.addKey('monitor');
    const token = await primary!.admin.addKey('replicator');
    const { admin } = standby!;
    await admin.send('POST', '/api/admin/standby', { of: [primary!.url], token });
    await until(
      () => admin.send('GET', '/api/admin/replication'),
      ({ followers }) => followers[0].state === 'following',
      { pauseMs: 200 },
    );
    const cause = await watch(context, [standby!], key);
    await cause('FollowerBroken FollowerLagging', () => primary!.kill());
  },
  timeoutMs,
);

test.concurrent(
  'a cluster with a wrong clock, a partition and a lost majority',
  async (context) => {
    // This cluster has no certificates, because `TestCluster` cannot partition a network with TLS.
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
  'a node whose disk becomes slow, and then hangs',
  async (context) => {
    let disk!: StuckDisk;
    const cluster = await TestCluster.start(
      3,
      { engine: 'rocksdb' },
      { diskOf: (id, real) => (id === 3 ? (disk = new StuckDisk(real)).disk : real) },
    );
    context.onTestFinished(() => (disk.release(), cluster.stop()));
    const cause = await watch(context, cluster.nodes);
    await cause('DiskSlow', () => (disk.delayMs = 400));
    await cause('DiskStalled', () => disk.stick());
  },
  timeoutMs,
);

test.concurrent(
  'a node that fails while it receives a replica',
  async (context) => {
    const operator = await Operator.start(
      { 'cluster-snapshot-bytes-per-second': 65_536 },
      { certificates: ownCertificates() },
    );
    const { cluster, node: first } = operator;
    const admin = operatorOf(context, first);
    const order = (path: string, json: object) => admin.send('POST', `/api/admin/${path}`, json);
    context.onTestFinished(() => cluster.stop());
    await first.aql('FOR n IN 1..4000 INSERT { pad: RANDOM_TOKEN(1000) } INTO items');
    const cause = await watch(context, [first], await admin.addKey('monitor'));
    await cause('PlacementUnmet', async () => {
      await order('nodes', { ...operator.placeOf(first), region: 'eu' });
      await order('rebalance/pause', {});
      await order('placement', { shard_key: 7, home: 'eu' });
    });
    await order('placement', { shard_key: 7, remove: true });
    await order('rebalance/resume', {});
    await cause('MoveStuck', async () => {
      const second = await cluster.startUnlisted({
        'cluster-peers': `1=${cluster.addressOf(first)}=${first.url}`,
      });
      await order('nodes', operator.placeOf(second));
      order('members', { type: 'add', id: second.id }).catch(() => undefined);
      await operator.until('rebalance', ({ replicas }) => replicas.length > 0);
      await cluster.stopNode(second);
    });
  },
  timeoutMs,
);

test.concurrent(
  'a secured server that is attacked, and whose certificate expires',
  async (context) => {
    const certificates = ownCertificates();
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
    const admin = operatorOf(context, node);
    const post = (path: string, json: object) => admin.send('POST', path, json);
    const newKey = () => post('/api/admin/api-keys', { user: 'monitor' });
    const { ca } = tls;
    const cause = await watch(context, [node], await admin.addKey('monitor'));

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
      post('/api/admin/revocations', { serial_number: '0a0b'.repeat(8) }),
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
