import { startTestS3 } from '@themisdb/backup/testing';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BackupJob } from '@themisdb/protocol';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { needs } from '@themisdb/testing/needs';
import { until } from '@themisdb/testing/until';
import { TestCertificates } from '../testing/test-certificates.ts';
import { TestCluster, type TestNode } from '../testing/test-cluster.ts';
import { testClient, type TestResponse } from '../testing/test-server.ts';

const s3 = await startTestS3();
const folder = mkdtempSync(join(tmpdir(), 'themis-backups-'));
afterAll(async () => {
  await s3?.close();
  rmSync(folder, { recursive: true });
});

const path = '/api/admin/backups';
const timing = {
  'cluster-manage-ms': 200,
  'cluster-leader-wait-ms': 20_000,
  'cluster-election-ms': 2000,
};
const fill =
  'FOR n IN 1..2000 UPSERT { _key: TO_STRING(n) } INSERT { _key: TO_STRING(n), n } UPDATE {} IN items';

/** Sends a request to a running node, and repeats it while the cluster recovers. */
async function send(
  cluster: TestCluster,
  method: string,
  route: string,
  json?: object,
): Promise<TestResponse['json']> {
  const response = await until(
    () => cluster.nodes.find(({ running }) => running !== undefined)!.send(method, route, { json }),
    ({ status, code }) => status < 500 && code !== 'WRITE_CONFLICT',
    { pauseMs: 50 },
  );
  return response.json;
}

function ended(cluster: TestCluster, { id }: BackupJob): Promise<BackupJob> {
  return until(
    () => send(cluster, 'GET', `${path}/jobs/${id}`),
    ({ state }) => state !== 'running',
    { pauseMs: 50 },
  );
}

const run = async (cluster: TestCluster, route: string, json: object): Promise<BackupJob> =>
  ended(cluster, await send(cluster, 'POST', `${path}${route}`, json));

async function totalOf(cluster: TestCluster, name: string): Promise<unknown> {
  const query = `FOR i IN ${name} COLLECT AGGREGATE count = COUNT(1), sum = SUM(i.n) RETURN [count, sum]`;
  const { results, error } = await send(cluster, 'POST', '/query/aql', { query });
  return error ?? results[0];
}

async function untilLeadersAreSpread(cluster: TestCluster): Promise<void> {
  await until(
    () => send(cluster, 'GET', '/api/admin/cluster'),
    ({ shards }) =>
      new Set(shards.map(({ leader }: { leader: number }) => leader).filter(Boolean)).size === 3,
    { pauseMs: 50 },
  );
}

/** Holds back the S3 requests that match until `release`. `reached` resolves when `count` are waiting. */
function hold(pattern: RegExp, count = 1): { reached: Promise<void>; release(): void } {
  const waiting: (() => void)[] = [];
  const reached = new Promise<void>((resolve) => {
    s3!.fault = ({ method, url }, _, pass) => {
      if (!pattern.test(`${method} ${url}`)) pass();
      else if (waiting.push(pass) === count) resolve();
    };
  });
  const release = (): void => {
    s3!.fault = undefined;
    for (const pass of waiting) pass();
  };
  return { reached, release };
}

/** Stops a node without letting it hand over anything. */
async function crash(cluster: TestCluster, node: TestNode): Promise<void> {
  node.network.cut();
  await cluster.stopNode(node);
}

async function revive(cluster: TestCluster, node: TestNode): Promise<void> {
  node.network.heal();
  await cluster.startNode(node);
  await cluster.untilReady(node);
}

test(
  'backups to S3 and restores survive the loss of the node that runs them',
  needs('SeaweedFS', s3 !== undefined),
  async () => {
    const cluster = await TestCluster.start(3, {
      ...timing,
      engine: 'rocksdb',
      'cluster-shards': 3,
      'backup-target': s3!.address('cluster'),
      'backup-credentials-file': s3!.credentialsFile,
    });
    onTestFinished(() => cluster.stop());
    await send(cluster, 'POST', '/collections', { name: 'items' });
    await send(cluster, 'POST', '/query/aql', { query: fill });
    await untilLeadersAreSpread(cluster);

    // A node writes one piece at a time, so two waiting pieces show that two nodes are writing.
    const pieces = hold(/^PUT .*-(shard|points)-/, 2);
    const backup = await send(cluster, 'POST', path, { full: true });
    await pieces.reached;
    const first = await cluster.leader();
    await crash(cluster, first);
    pieces.release();
    expect(await ended(cluster, backup)).toMatchObject({ state: 'done' });
    await revive(cluster, first);

    // The pieces that are read after this update must not contain it.
    const header = hold(/^PUT .*-catalog-/);
    const second = await send(cluster, 'POST', path, { full: true });
    await header.reached;
    await send(cluster, 'POST', '/query/aql', {
      query: 'FOR i IN items UPDATE i WITH { n: 1 } IN items',
    });
    header.release();
    const { attempts } = await ended(cluster, second);

    const reads = hold(/^GET .*-shard-/);
    const restore = await send(cluster, 'POST', `${path}/restore`, {
      namespace: 'default',
      collection: 'items',
      as: 'copy',
    });
    await reads.reached;
    await crash(cluster, await cluster.leader());
    reads.release();
    expect(await ended(cluster, restore)).toMatchObject({ state: 'done', result: { count: 2000 } });
    // If an election restarted the backup, it was taken after the update.
    const [before, after] = [
      [2000, 2_001_000],
      [2000, 2000],
    ];
    expect(attempts === 1 ? [before] : [before, after]).toContainEqual(
      await totalOf(cluster, 'copy'),
    );
  },
);

test('a secured cluster is restored with its users into another one that has fewer shards', async () => {
  const [target, passphrase] = [join(folder, 'target'), join(folder, 'passphrase')];
  writeFileSync(passphrase, 'a long passphrase\n', { mode: 0o600 });
  const certificates = new TestCertificates(mkdtempSync(join(folder, 'certificates-')));
  const flags = {
    ...timing,
    'limits-password-cost': 10,
    'backup-target': target,
    'backup-passphrase-file': passphrase,
  };
  const original = await TestCluster.start(2, { ...flags, 'cluster-shards': 3 }, { certificates });
  onTestFinished(() => original.stop());
  await send(original, 'POST', '/collections', { name: 'items' });
  await send(original, 'POST', '/query/aql', { query: fill });
  const user = { name: 'ada', grants: [{ role: 'admin', namespaces: ['*'] }] };
  await send(original, 'POST', '/api/admin/users', { ...user, password: 'correct horse battery' });
  const { key } = await send(original, 'POST', '/api/admin/api-keys', {
    user: 'ada',
    grants: [{ role: 'editor', namespaces: ['default'] }],
  });
  await send(original, 'POST', '/query/sql', { query: 'CREATE ROLE member' });
  const signedBy = async (cluster: TestCluster): Promise<Record<string, string>> => {
    const query = `SELECT themis_token('member', '{"sub": "ann"}')`;
    const { rows } = await send(cluster, 'POST', '/query/sql', { query });
    return { authorization: `Bearer ${rows[0][0]}` };
  };
  const signedBefore = await signedBy(original);
  expect(await run(original, '', { full: true })).toMatchObject({
    state: 'done',
    result: { kind: 'full' },
  });
  await send(original, 'POST', '/query/aql', {
    query: 'FOR i IN items FILTER i.n > 10 REMOVE i IN items',
  });
  expect(await run(original, '', {})).toMatchObject({ result: { kind: 'incremental' } });
  expect(await run(original, '/verify', {})).toMatchObject({ state: 'done' });
  expect(readdirSync(target, { recursive: true }).join()).toContain('000001-shard-003');
  await original.stop();

  const restored = await TestCluster.start(1, { ...flags, 'cluster-shards': 2 }, { certificates });
  onTestFinished(() => restored.stop());
  expect(await run(restored, '/restore', {})).toMatchObject({
    state: 'done',
    result: { count: 10 },
  });
  expect(await totalOf(restored, 'items')).toEqual([10, 55]);
  const { ca } = certificates.client('operator', 'admin');
  const application = testClient(restored.nodes[0]!.url, { ca });
  const headers = { authorization: `Bearer ${key}` };
  await expect
    .poll(async () => (await application.send('GET', '/collections', { headers })).status, {
      timeout: 60_000,
    })
    .toBe(200);
  expect((await application.send('POST', path, { headers, json: {} })).code).toBe(
    'PERMISSION_DENIED',
  );
  // The key of the signed tokens is in no backup, so the restored cluster makes a new one.
  const signedAfter = await signedBy(restored);
  const statusWith = async (signed: Record<string, string>): Promise<number> =>
    (await application.send('GET', '/auth/whoami', { headers: signed })).status;
  expect([await statusWith(signedBefore), await statusWith(signedAfter)]).toEqual([401, 200]);
  // The new cluster does not continue the chain of the old one.
  expect(await run(restored, '', {})).toMatchObject({ result: { kind: 'full' } });
});
