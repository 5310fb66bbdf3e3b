import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLog } from '@themisdb/base';
import type { Job } from '@themisdb/cluster';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { Certificates } from '../env/certificates.ts';
import { embedded, openData } from '../node/storage/open.ts';
import { TestCertificates } from '../testing/test-certificates.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { audienceAt, signedRequest, storedRequest } from '../testing/test-signed-requests.ts';
import type { TestResponse } from '../testing/test-server.ts';
import { SignedRequests, signatureOf } from './signed-requests.ts';

const root = mkdtempSync(join(tmpdir(), 'themis-jobs-'));
const certificates = new TestCertificates(root);
const admin = certificates.client('operator', 'admin');
const path = '/api/admin/rebalance';
afterAll(() => rmSync(root, { recursive: true }));

test('the next manager continues a key rotation, and continues a move until its operator is revoked', async () => {
  const flags = {
    'cluster-shards': 2,
    'encryption-keys-command': `echo ${Buffer.alloc(32, 1).toString('base64')}`,
    'cluster-manage-ms': 200,
    'cluster-election-ms': 3000,
    'cluster-leader-wait-ms': 30_000,
  };
  const cluster = await TestCluster.start(3, flags, { certificates });
  onTestFinished(() => cluster.stop());
  let node = cluster.nodes[0]!;
  const request = async (signer: typeof admin, to: string, json = {}): Promise<void> => {
    const { status, code, text } = await node.send(
      'POST',
      to,
      signedRequest(signer, to, json, await audienceAt(node)),
    );
    if (code === 'REQUEST_REPLAYED') return request(signer, to, json);
    expect(status, text).toBe(200);
  };
  const untilJob = (fits: (job: TestResponse['json']) => boolean): Promise<TestResponse['json']> =>
    until(
      async () => (await node.send('GET', path)).json.job,
      (job) => job !== undefined && fits(job),
      { pauseMs: 100 },
    );
  await node.send('POST', '/collections', {
    json: { name: 'c', encryption: { fields: { '*': [] } } },
  });
  await node.aql('FOR n IN 1..2000 INSERT { n, pad: REPEAT("x", 1000) } INTO c');
  const olga = certificates.client('operator', 'olga', { capabilities: ['rebalance'] });
  await request(olga, path, { from: 'shard-002', to: 'shard-001', bytes_per_second: 4000 });
  await request(admin, '/api/admin/encryption/rotate', { namespace: 'default' });

  await cluster.stopNode(await cluster.leader());
  node = await cluster.leader();
  const taken = await untilJob(() => true);
  expect(taken.signed_request).toMatchObject({ operator_id: 'olga' });
  await untilJob(({ progress }) => progress.entities > taken.progress.entities);
  await request(admin, '/api/admin/revocations', {
    serial_number: new X509Certificate(olga.cert).serialNumber,
  });
  await untilJob(({ state, problem }) => state === 'stuck' && /was revoked/.test(problem));
  await request(admin, `${path}/undo`);
  expect(await untilJob(({ state }) => state === 'done')).toMatchObject({
    type: 'undo',
    signed_request: { operator_id: 'admin' },
  });
  await until(
    () => node.send('GET', '/api/admin/encryption'),
    ({ text }) => text.includes('"key_version":2,"state":"ready"'),
    { pauseMs: 100 },
  );
  for (const one of cluster.nodes.filter(({ running }) => running !== undefined)) {
    expect(
      (await one.aql('RETURN SUM(FOR d IN c FILTER d.n > 0 RETURN d.n)')).json.results,
    ).toEqual([2_001_000]);
  }
}, 300_000);

test('a job that was forged or changed in the metadata store is rejected', async () => {
  const database = embedded(await openData('unused', { engine: 'memory', log: silentLog }));
  onTestFinished(() => database.close());
  const trust = {
    current: Certificates.read(certificates.node(1)),
    isRevoked: () => false,
    clusterUuid: undefined,
  };
  const requests = new SignedRequests(database, trust, database.env.clock);
  const signed = storedRequest(admin, path, {});
  const request = signatureOf(await requests.accept(signed, ['rebalance']));
  const move = { from: 1, to: 2, first: '0', last: '7' };
  const planned = { id: 1, moves: [move], order: request } as unknown as Job;
  const job = { ...planned, proof: await requests.bind(planned) };
  await requests.check(job);
  for (const change of [
    { id: 2 },
    { moves: [{ ...move, to: 3 }] },
    { order: undefined },
    { proof: undefined },
  ]) {
    await expect(requests.check({ ...job, ...change })).rejects.toThrow(/no operator has signed/);
  }
});
