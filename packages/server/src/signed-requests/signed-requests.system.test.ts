import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCertificates } from '../testing/test-certificates.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { audienceAt, signedRequest } from '../testing/test-signed-requests.ts';
import { testClient, type TestResponse, type TestRequest } from '../testing/test-server.ts';

const root = mkdtempSync(join(tmpdir(), 'themis-orders-'));
const certificates = new TestCertificates(root);
const admin = certificates.client('operator', 'admin');
const path = '/api/admin/revocations';
let cluster: TestCluster;
let audience: { cluster: string };

beforeAll(async () => {
  const flags = { engine: 'rocksdb', 'cluster-election-ms': '3000' };
  cluster = await TestCluster.start(3, flags, { certificates });
  audience = await audienceAt(cluster.nodes[0]!);
});
afterAll(async () => {
  await cluster.stop();
  rmSync(root, { recursive: true });
});

const sign: typeof signedRequest = (signer, to, json, options) =>
  signedRequest(signer, to, json, { ...audience, ...options });
const send = (request: TestRequest, to = path): Promise<TestResponse> =>
  cluster.nodes[0]!.send('POST', to, request);

test('a request that is unsigned, changed, expired or signed with the wrong key is not executed', async () => {
  const json = { serial_number: 'AA'.repeat(16) };
  const good = sign(admin, path, json);
  const other = sign(admin, path, { serial_number: 'BB'.repeat(16) });
  const withHeader = (name: string, value: string, from = good): TestRequest => ({
    ...from,
    headers: { ...from.headers, [name]: value },
  });
  const by = (signer: typeof admin): TestRequest => sign(signer, path, json);
  const elsewhere = sign(admin, path, json, { cluster: `test/${'0'.repeat(32)}` });
  const certificate = good.headers!['themis-operator-certificate']!;
  const refused: Record<string, TestRequest> = {
    method: sign(admin, path, json, { method: 'PUT' }),
    path: sign(admin, '/api/admin/members', json),
    query: sign(admin, path, json, { query: '?a=1' }),
    type: withHeader('content-type', 'application/json; charset=utf-8'),
    body: { ...good, body: other.body! },
    digest: {
      ...withHeader('content-digest', other.headers!['content-digest']!),
      body: other.body!,
    },
    cluster: elsewhere,
    nameAlone: sign(admin, path, json, { cluster: 'test' }),
    clusterHeader: withHeader('themis-cluster', audience.cluster, elsewhere),
    nonce: withHeader('signature-input', other.headers!['signature-input']!),
    nothingCovered: withHeader('signature-input', 'sig1=();created=1'),
    shortSignature: withHeader('signature', 'sig1=:AAAA:'),
    cutCertificate: withHeader('themis-operator-certificate', `${certificate.slice(0, 201)}:`),
    late: sign(admin, path, json, { nowMs: Date.now() - 61_000 }),
    early: sign(admin, path, json, { nowMs: Date.now() + 3_600_000 }),
    user: by(certificates.client('user', 'admin')),
    foreign: by(new TestCertificates(root).client('operator', 'admin')),
    expired: by(certificates.client('operator', 'old', { nowMs: Date.now() - 4e10 })),
    otherKey: by({ ...admin, key: certificates.client('operator', 'admin').key }),
  };
  for (const [name, request] of Object.entries(refused)) {
    expect([name, (await send(request)).code]).toEqual([name, 'SIGNATURE_INVALID']);
  }
  expect((await send({ json })).json.error).toMatchObject({
    code: 'SIGNATURE_REQUIRED',
    details: { capabilities: ['revoke'], cluster: expect.stringMatching(/^test\/\w{32}$/) },
  });
  expect((await send({ json: {} }, '/api/admin/rebalance')).code).toBe('SIGNATURE_REQUIRED');
  expect((await cluster.nodes[0]!.send('GET', path)).json.revocations).toEqual([]);
});

test('an operator can do what the certificate says, until it is revoked', async () => {
  const olga = certificates.client('operator', 'olga', { capabilities: ['revoke', 'add_shard'] });
  const members = '/api/admin/members';
  const replace = sign(olga, members, { type: 'replace', id: 3, by: 4 });
  expect((await send(replace, members)).json.error).toMatchObject({
    code: 'CAPABILITY_DENIED',
    details: { capability: 'remove_shard' },
  });
  const own = { serial_number: new X509Certificate(olga.cert).serialNumber };
  expect((await send(sign(olga, path, own))).status).toBe(200);
  expect((await send(sign(olga, path, own))).text).toContain('was revoked');
});

test('a view-only operator sees no data, even through a browser', async () => {
  const { url } = cluster.nodes[1]!;
  const capabilities = ['view_topology'];
  const looker = testClient(url, certificates.client('operator', 'readonly', { capabilities }));
  const browser = testClient(url, { ca: admin.ca });
  const { code } = (await looker.send('POST', '/auth/codes')).json as { code: string };
  const session = await browser.send('POST', '/auth/session', { json: { code } });
  const headers = { cookie: session.headers['set-cookie']![0]!.split(';')[0]! };
  for (const client of [looker, browser]) {
    expect((await client.send('GET', '/api/admin/cluster', { headers })).status).toBe(200);
    for (const closed of ['/collections', '/api/admin/users', path]) {
      expect((await client.send('GET', closed, { headers })).code).toBe('PERMISSION_DENIED');
    }
  }
});

test('a signed request is executed once, across nodes and restarts', async () => {
  // The clock of this operator is a minute ahead.
  const request = sign(
    admin,
    path,
    { serial_number: 'CC'.repeat(16) },
    { nowMs: Date.now() + 60_000 },
  );
  const responses = await Promise.all(
    cluster.nodes.map((node) => node.send('POST', path, request)),
  );
  expect(responses.map(({ status }) => status).sort()).toEqual([200, 409, 409]);
  await Promise.all(cluster.nodes.map((node) => cluster.stopNode(node)));
  await Promise.all(cluster.nodes.map((node) => cluster.startNode(node)));
  await cluster.untilReady(cluster.nodes[0]!);
  expect((await send(request)).code).toBe('REQUEST_REPLAYED');
  const { requests } = (await cluster.nodes[0]!.send('GET', '/api/admin/signed-requests')).json;
  expect(requests).toMatchObject([
    { operator_id: 'admin', body: request.body },
    { operator_id: 'olga' },
  ]);
});
