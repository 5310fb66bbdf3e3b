import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasCode } from '@themisdb/base';
import { keyText } from '@themisdb/pki';
import { themisError, type ErrorCode } from '@themisdb/protocol';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { expectSameResults, type ScriptTarget } from '@themisdb/testing/encrypted-copies';
import { addHiddenCollection, expectHidden } from '../testing/hidden-collection.ts';
import { addUsersOfRoles, builtInRoles, expectRoutesOfRole } from '../testing/role-matrix.ts';
import { TestCertificates } from '../testing/test-certificates.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { startTestIssuer } from '@themisdb/testing/oidc-issuer';
import { until } from '@themisdb/testing/until';
import { audienceAt, signedRequest } from '../testing/test-signed-requests.ts';
import { testClient, type TestResponse, type TestClient } from '../testing/test-server.ts';

/**
 * Tests permissions, tokens and encryption on three nodes with TLS, three shards and RocksDB. Requests are
 * sent to the nodes in turn.
 */
const folder = mkdtempSync(join(tmpdir(), 'themis-secured-'));
const certificates = new TestCertificates(folder);
const admin = certificates.client('operator', 'admin');
const { issuer, tokenWith, wrongTokens, close } = await startTestIssuer();
let cluster: TestCluster;
let turn = 0;

const asAdmin = (): TestClient => cluster.nodes[turn++ % 3]!;
const withoutCertificate = (): TestClient => testClient(asAdmin().url, { ca: admin.ca });
const bearer = (token: string): Record<string, string> => ({ authorization: `Bearer ${token}` });

/** Retries a request whenever a client would, for example after a leader change. */
async function post(namespace: string, path: string, json: object): Promise<TestResponse['json']> {
  const headers = { 'x-themis-namespace': namespace, 'idempotency-key': `key-${turn}` };
  const send = async (): Promise<TestResponse> => {
    const signed = signedRequest(admin, path, json, await audienceAt(cluster.nodes[0]!)).headers;
    return asAdmin().send('POST', path, { json, headers: { ...headers, ...signed } });
  };
  const isFinal = ({ code, json }: TestResponse): boolean =>
    code === undefined || (json.retryable !== true && code !== 'REQUEST_REPLAYED');
  const response = await until(send, isFinal, { pauseMs: 100 });
  if (response.code === undefined) return response.json;
  throw themisError(response.code as ErrorCode, { message: response.text });
}

const rotate = (namespace: string): Promise<unknown> =>
  post('default', '/api/admin/encryption/rotate', { namespace });

function targetIn(namespace: string): ScriptTarget {
  const query: ScriptTarget['query'] = async (text, params, options) => {
    const json = { query: text, params, options: { ...options, batchSize: 10_000 } };
    const { results = [] } = await post(namespace, '/query/aql', json);
    // Blank out the URNs, because they contain the namespace, which differs between the copies.
    return JSON.parse(JSON.stringify(results, (key, value) => (key === '_urn' ? '' : value)));
  };
  return {
    query,
    async load(spec, rows) {
      await post(namespace, '/collections', spec);
      await query('FOR row IN @rows INSERT row INTO @@to', { rows, '@to': spec.name }, {});
    },
    createGraph: (spec) => post(namespace, '/graphs', spec),
    createIndex: (collection, spec) => post(namespace, `/collections/${collection}/indexes`, spec),
  };
}

beforeAll(async () => {
  const flags = {
    engine: 'rocksdb',
    'cluster-shards': 3,
    'cluster-heartbeat-ms': 1000,
    'cluster-election-ms': 10_000,
    'cluster-leader-wait-ms': 30_000,
    'limits-password-cost': 10,
    'oidc-issuer': issuer,
    'oidc-audience': 'themis',
    'encryption-keys-command': `echo ${Buffer.alloc(32, 1).toString('base64')}`,
  };
  cluster = await TestCluster.start(3, flags, { certificates });
  await addUsersOfRoles(asAdmin());
  const permissions = ['entity:read', 'query:run', 'changes:read'];
  await asAdmin().send('PUT', '/api/admin/roles/support', { json: { permissions } });
  const grants = [{ role: 'support', namespaces: ['default'] }];
  await post('default', '/api/admin/users', { name: 'anna', oidc: true, grants });
});
afterAll(async () => {
  await cluster.stop();
  close();
  rmSync(folder, { recursive: true });
});

test.each(builtInRoles)('%s can use the routes of its role, in its namespace', (role) =>
  expectRoutesOfRole(withoutCertificate(), role),
);

test('a hidden collection is invisible on every node', async () => {
  await addHiddenCollection(asAdmin());
  for (const node of cluster.nodes.map(withoutCertificate)) await expectHidden(node);
});

test("no node takes a certificate that is foreign, expired, a node's or an authority's", async () => {
  const pairIn = (path: string): object => ({
    cert: readFileSync(`${path}/node.crt`),
    key: readFileSync(`${path}/node.key`),
  });
  const { certificate, key } = certificates.authorities.operator;
  const wrong = [
    new TestCertificates(folder).client('operator', 'admin'),
    certificates.client('operator', 'admin', { nowMs: Date.now() - 366 * 86_400_000 }),
    pairIn(certificates.node(8)),
    pairIn(certificates.node(9, { cluster: 'other' })),
    { cert: certificate.toString(), key: keyText(key) },
  ];
  for (const { url } of cluster.nodes) {
    const getsIn = (pair: object): Promise<boolean> =>
      testClient(url, { ...pair, ca: admin.ca })
        .send('GET', '/metrics')
        .then(
          ({ status }) => status === 200,
          () => false,
        );
    expect(await Promise.all([admin, {}, ...wrong].map(getsIn))).toEqual([
      true,
      false,
      ...wrong.map(() => false),
    ]);
  }
});

test('a token identifies its user on every node and shard, and invalid tokens are rejected', async () => {
  await targetIn('default').load(
    { name: 'notes' },
    Array.from({ length: 30 }, () => ({ by: 'anna' })),
  );
  const json = {
    query: 'FOR n IN notes FILTER n.by == CURRENT_USER() COLLECT WITH COUNT INTO own RETURN own',
  };
  for (const node of cluster.nodes.map(withoutCertificate)) {
    const ask = (token: string): Promise<TestResponse> =>
      node.send('POST', '/query/aql', { json, headers: bearer(token) });
    expect((await ask(await tokenWith())).json.results).toEqual([30]);
    for (const [name, token] of Object.entries(await wrongTokens()))
      expect((await ask(token)).code, name).toBe('UNAUTHENTICATED');
  }
});

test.each([
  'REVOKE SELECT, HISTORY ON followed FROM ben',
  'ALTER ROLE ben NOLOGIN',
  'DROP OWNED BY ben; DROP ROLE ben',
])('%s ends the streams of every node', async (change) => {
  const sql = (query: string): Promise<unknown> => post('default', '/query/sql', { query });
  await sql(`DROP TABLE IF EXISTS followed; DROP ROLE IF EXISTS ben`);
  await sql(
    `CREATE USER ben; CREATE TABLE followed (s text); GRANT SELECT, HISTORY ON followed TO ben`,
  );
  const headers = bearer((await post('default', '/api/admin/api-keys', { user: 'ben' })).key);
  let open = 0;
  let received = '';
  for (const node of cluster.nodes.map(withoutCertificate))
    for (const path of ['/changefeed/stream?after=now', '/notifications?channels=a']) {
      // A node may not know the user yet.
      const stream = await vi.waitFor(async () => {
        const opened = await node.open('GET', path, { headers });
        expect(opened.statusCode).toBe(200);
        return opened;
      }, 120_000);
      open++;
      // A stream without a credential is cut off.
      stream
        .on('error', () => undefined)
        .on('close', () => open--)
        .on('data', (chunk) => (received += String(chunk)));
    }
  await sql(change);
  await vi.waitFor(async () => {
    await sql("INSERT INTO followed VALUES ('too late'); NOTIFY a");
    expect(open).toBe(0);
  }, 120_000);
  // A change of a credential takes a moment to reach a node, but no row follows the loss of a grant.
  if (!change.includes('NOLOGIN')) expect(received).not.toContain('too late');
});

test.each(['collect', 'indexes', 'modify'])(
  '%s gives the same where everything is encrypted',
  (file) =>
    expectSameResults(file, targetIn(`${file}-plain`), targetIn(file), () =>
      rotate(file).catch((error: unknown) => {
        if (!hasCode(error, 'COLLECTION_NOT_FOUND')) throw error;
      }),
    ),
);

test('a thousand encrypted values appear in no file, backup or unauthorized response', async () => {
  const target = targetIn('default');
  const rows = Array.from({ length: 1000 }, (_, n) => ({
    email: `PLANTED-${n}`,
    open: 'READABLE',
  }));
  await target.load({ name: 'people', encryption: { fields: { email: ['equality'] } } }, rows);
  await target.createIndex('people', { type: 'persistent', fields: ['email'], sparse: false });
  const update = 'FOR p IN people UPDATE p WITH { seen: true } IN people RETURN NEW.email';
  expect(await target.query(update, {}, {})).toContain('PLANTED-7');
  await rotate('default');
  const headers = bearer(await tokenWith());
  const texts = [
    await asAdmin().send('GET', '/api/admin/backup'),
    await asAdmin().send('GET', '/changefeed?collection=people&limit=1000'),
    await withoutCertificate().send('POST', '/query/aql', {
      json: { query: 'FOR p IN people RETURN p' },
      headers,
    }),
  ].map(({ text }) => text);
  await Promise.all(cluster.nodes.map((node) => cluster.stopNode(node)));
  for (const node of cluster.nodes) {
    const names = readdirSync(cluster.folderOf(node), { recursive: true, encoding: 'utf8' });
    const files = names
      .map((name) => join(cluster.folderOf(node), name))
      .filter((path) => statSync(path).isFile());
    texts.push(
      files.flatMap((path) => readFileSync(path, 'latin1').match(/READABLE|PLANTED-/g)).join(),
    );
  }
  expect(texts.map((text) => [text.includes('READABLE'), text.includes('PLANTED-')])).toEqual(
    texts.map(() => [true, false]),
  );
});
