import { once } from 'node:events';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type ConnectionOptions } from 'node:tls';
import { auditEvents, RequestsPerSecond, UserTraffic } from '@themisdb/auth';
import { silentLog } from '@themisdb/base';
import { longTest } from '@themisdb/testing/effort';
import { afterAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { makeConfig } from '../config/config.ts';
import { makeNodeEnv } from '../env/index.ts';
import { routes } from '../http/routes/index.ts';
import { TestCertificates } from '../testing/test-certificates.ts';
import {
  readResponse,
  startTestServer,
  testClient,
  type TestResponse,
} from '../testing/test-server.ts';

const dayMs = 86_400_000;
const root = mkdtempSync(join(tmpdir(), 'themis-hardening-'));
const certificates = new TestCertificates(root);
const tls = certificates.client('operator', 'admin');
const real = makeNodeEnv({ dataRoot: root, log: silentLog });
let aheadMs = 0;
const clock = { ...real.clock, nowMs: () => real.clock.nowMs() + aheadMs };
const server = await startTestServer(
  { certs: certificates.node(1), 'limits-password-cost': 10 },
  { ...real, clock },
);
const admin = testClient(server.url, tls);
const visitor = testClient(server.url, { ca: tls.ca });
afterAll(() => server.stop().then(() => rmSync(root, { recursive: true })));

async function addUser(name: string): Promise<string> {
  const json = { name, grants: [{ role: 'viewer', namespaces: ['*'] }] };
  return (await admin.send('POST', '/api/admin/users', { json })).json.password;
}
const basic = (user: string, password: string) => ({
  authorization: `Basic ${btoa(`${user}:${password}`)}`,
});
const logIn = async (user: string, password: string, client?: 'program'): Promise<string> =>
  (await visitor.send('POST', '/auth/login', { json: { user, password, client } })).json.token;
const get = (path: string, headers = {}): Promise<TestResponse> =>
  visitor.send('GET', path, { headers });

test('a login ends when the certificate that it was created with expires', async () => {
  const nowMs = Math.floor(clock.nowMs() - 364.9 * dayMs);
  const old = certificates.client('operator', 'old', { nowMs });
  const { code } = (await testClient(server.url, old).send('POST', '/auth/codes')).json;
  const { expires } = (await visitor.send('POST', '/auth/session', { json: { code } })).json;
  expect(Date.parse(expires)).toBe(Date.parse(new X509Certificate(old.cert as string).validTo));
});

test('a change stream ends when its login expires', async () => {
  const authorization = `Bearer ${await logIn('carl', await addUser('carl'), 'program')}`;
  await admin.send('POST', '/collections', { json: { name: 'news' } });
  const headers = { authorization, accept: 'text/event-stream' };
  const stream = readResponse(
    await visitor.open('GET', '/changefeed/stream?after=now', { headers }),
  );
  aheadMs = dayMs;
  await admin.send('PUT', '/entity/news/late', { json: {} });
  const { text } = await stream;
  aheadMs = 0;
  expect([text.includes('UNAUTHENTICATED'), text.includes('"insert"')]).toEqual([true, false]);
});

test(
  'a generated password is long and expires after a week; a chosen one does not expire',
  longTest,
  async () => {
    const [anna, ben] = [await addUser('anna'), await addUser('ben')];
    expect(anna).toMatch(/^(\w{4}-){5}\w{4}$/);
    const choose = (next: string): Promise<TestResponse> =>
      visitor.send('PUT', '/auth/password', {
        json: { old: ben, new: next },
        headers: basic('ben', ben),
      });
    expect([(await choose(ben)).code, (await choose('correct horse')).status]).toEqual([
      'INVALID_FIELD',
      204,
    ]);
    aheadMs = 6 * dayMs;
    expect((await get('/auth/whoami', basic('anna', anna))).status).toBe(200);
    aheadMs = 7 * dayMs;
    expect((await get('/auth/whoami', basic('anna', anna))).text).toMatch(
      /first password has expired/,
    );
    expect((await get('/auth/whoami', basic('anna', 'a guess'))).text).not.toMatch(/expired/);
    aheadMs = 300 * dayMs;
    expect((await get('/auth/whoami', basic('ben', 'correct horse'))).status).toBe(200);
  },
);

test(
  'users see their own logins, their use is audited, and no listing contains a hash',
  longTest,
  async () => {
    const password = await addUser('cleo');
    await logIn('dan', await addUser('dan'));
    await logIn('cleo', password);
    const { json, text } = await get('/auth/logins', {
      authorization: `Bearer ${await logIn('cleo', password)}`,
    });
    expect(json.logins).toHaveLength(2);
    const { id } = json.logins.find((one: { is_current: boolean }) => one.is_current);
    await until(
      () => admin.send('GET', '/api/admin/audit'),
      ({ text }) => new RegExp(`CREDENTIAL_USED[^}]+${id}`).test(text),
      { pauseMs: 100 },
    );
    await admin.send('POST', '/api/admin/api-keys', { json: { user: 'cleo' } });
    for (const list of ['users', 'api-keys'])
      expect(text + (await admin.send('GET', `/api/admin/${list}`)).text).not.toMatch(
        /scrypt|hash|th[kl]_/,
      );
  },
);

test('only the documented authentication methods work', async () => {
  const token = await logIn('eve', await addUser('eve'));
  for (const name of ['token', 'access_token'])
    expect((await get(`/collections?${name}=${token}`)).status).toBe(401);
  const open = routes.filter(
    ({ permission, method }) => permission === 'public' && method !== 'GET',
  );
  expect(open.map(({ path }) => path)).toEqual(
    ['login', 'codes', 'session', 'logout', 'password'].map((name) => `/auth/${name}`),
  );
  expect(
    routes.filter(
      ({ method, permission }) =>
        method === 'GET' && ['entity:write', 'collection:manage'].includes(permission),
    ),
  ).toEqual([]);
  expect(routes.filter(({ path }) => /debug|inspect/.test(path))).toEqual([]);
  expect((await admin.send('GET', '/auth/whoami')).headers).not.toHaveProperty('set-cookie');
});

test('responses declare their content type, and input is never interpreted', async () => {
  for (const path of ['/', '/ui/', '/metrics', '/collections', '/%3Cscript%3E'])
    expect((await admin.send('GET', path)).headers['content-type'], path).toMatch(
      /json|charset=utf-8/,
    );
  expect((await admin.send('GET', '/changefeed?limit=1&limit=2')).text).toMatch(/given twice/);
  expect((await admin.aql('RETURN ["abc" LIKE "a.c", "a(c" LIKE "a(c"]')).json.results).toEqual([
    [false, true],
  ]);
  expect((await admin.aql('RETURN `%s%j`')).text).toContain('%s%j');
});

test('TLS prefers its strongest suite, and has none with a short tag', async () => {
  const suiteOf = async (options: ConnectionOptions): Promise<string> => {
    const socket = connect({
      host: '127.0.0.1',
      port: Number(new URL(server.url).port),
      ca: tls.ca,
      ...options,
    });
    return once(socket, 'secureConnect')
      .then(
        () => socket.getCipher().name,
        () => 'refused',
      )
      .finally(() => socket.destroy());
  };
  expect(await suiteOf({ ciphers: 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384' })).toBe(
    'TLS_AES_256_GCM_SHA384',
  );
  expect(await suiteOf({ ciphers: 'TLS_AES_128_CCM_8_SHA256' })).toBe('refused');
});

test('a secured node reaches a metadata store on another machine by TLS only', () => {
  const configure = (url: string) => () =>
    makeConfig({
      certs: '.',
      'cluster-node': 1,
      'cluster-listen': '0.0.0.0:1',
      'cluster-metadata': url,
    });
  for (const url of [
    'etcd://localhost:1,db:2',
    'postgres://a:b@db/x',
    'postgres://db/x?sslmode=disable',
    'postgres:///x?host=db',
  ])
    expect(configure(url), url).toThrow(/needs TLS/);
  for (const url of [
    'etcds://db',
    'etcd://a:b@[::1]:1',
    'postgres://db/x?sslmode=verify-full',
    'postgres:///x?host=/run',
  ])
    expect(configure(url), url).not.toThrow();
});

test('the rate limit covers all keys of a user and does not affect other users', () => {
  const traffic = new UserTraffic({ count: () => undefined }, new RequestsPerSecond(2));
  const send = (name: string, nowMs: number): void =>
    traffic.admit({ type: 'user', name, token: String(nowMs) }, '', nowMs);
  for (const nowMs of [0, 1]) send('anna', nowMs);
  expect(() => send('anna', 999)).toThrow(/more than 2 requests/);
  send('ben', 999);
  send('anna', 1000);
});

test('the audit log names the namespace of a truncated or dropped collection', async () => {
  const headers = { 'x-themis-namespace': 'shop' };
  await admin.send('POST', '/collections', { json: { name: 'orders' }, headers });
  await admin.send('PUT', '/collections/orders/truncate', { headers });
  await admin.send('DELETE', '/collections/orders', { headers });
  const lines: string[] = (await admin.send('GET', '/api/admin/audit')).json.lines;
  const entries = lines.filter((line) => line.includes('/collections/orders'));
  expect(entries.map((line): unknown => JSON.parse(line))).toMatchObject([
    { request: 'PUT /collections/orders/truncate', change: { namespace: 'shop' } },
    { request: 'DELETE /collections/orders', change: { namespace: 'shop' } },
  ]);
});

test('every event of the audit log is documented', () => {
  const page = readFileSync(new URL('../../../../docs/how-to/audit.md', import.meta.url), 'utf8');
  expect(auditEvents.filter((event) => !page.includes(`\`${event}\``))).toEqual([]);
});
