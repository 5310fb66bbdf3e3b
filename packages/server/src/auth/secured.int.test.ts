import { X509Certificate } from 'node:crypto';
import { chmodSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLog } from '@themisdb/base';
import { makeAuthorities } from '@themisdb/pki';
import { until } from '@themisdb/testing/until';
import { makeConfig } from '../config/config.ts';
import { startServer, type RunningServer } from '../server.ts';
import { TestCertificates } from '../testing/test-certificates.ts';
import { audienceAt, signedRequest } from '../testing/test-signed-requests.ts';
import { testClient } from '../testing/test-server.ts';

const root = mkdtempSync(join(tmpdir(), 'themis-secured-'));
const certificates = new TestCertificates(root);
const certs = certificates.node(1);
const operator = certificates.client('operator', 'admin');
const { ca } = operator;
let server: RunningServer;

beforeAll(async () => {
  const flags = { port: 0, engine: 'memory', host: '0.0.0.0', certs, 'limits-password-cost': 10 };
  server = await startServer(makeConfig(flags), { log: silentLog });
});
afterAll(async () => {
  await server.stop();
  rmSync(root, { recursive: true });
});

test('a secured server requires authentication from the start, and an operator adds users', async () => {
  expect(server.url).toMatch(/^https:\/\/localhost:/);
  const outsider = testClient(server.url, { ca });
  expect((await outsider.send('GET', '/collections')).code).toBe('UNAUTHENTICATED');
  expect((await outsider.send('GET', '/livez')).status).toBe(200);

  const admin = testClient(server.url, operator);
  const whoami = (await admin.send('GET', '/auth/whoami')).json;
  expect(whoami).toMatchObject({ type: 'operator', user: 'admin' });
  const grants = [{ role: 'viewer', namespaces: ['*'] }];
  const made = await admin.send('POST', '/api/admin/users', { json: { name: 'anna', grants } });
  expect(made.status, made.text).toBe(201);
  const authorization = `Basic ${btoa(`anna:${made.json.password}`)}`;
  expect((await outsider.send('GET', '/collections', { headers: { authorization } })).status).toBe(
    200,
  );

  const anna = testClient(server.url, certificates.client('user', 'anna'));
  expect((await anna.send('GET', '/collections')).status).toBe(200);
  expect((await anna.send('GET', '/api/admin/users')).code).toBe('PERMISSION_DENIED');
  const nobody = testClient(server.url, certificates.client('user', 'nobody'));
  expect((await nobody.send('GET', '/collections')).code).toBe('PERMISSION_DENIED');
});

test('lists the node and peer certificates under their certificate authorities', async () => {
  const { json, text } = await testClient(server.url, operator).send(
    'GET',
    '/api/admin/pki/certificates',
  );
  const names = json.certificates.map(({ name }: { name: string }) => name);
  expect(names.slice(0, 6)).toEqual(['root', 'nodes', '1', 'operators', 'admin', 'users']);
  expect(text).not.toContain('PRIVATE KEY');
});

test('a code logs in one browser, whose cookie works only for pages of this server', async () => {
  const admin = testClient(server.url, operator);
  const browser = testClient(server.url, { ca });
  const { code } = (await admin.send('POST', '/auth/codes')).json as { code: string };
  const bearer = { authorization: `Bearer ${code}` };
  expect((await browser.send('GET', '/collections', { headers: bearer })).status).toBe(401);

  const started = await browser.send('POST', '/auth/session', { json: { code } });
  expect(started.json).toMatchObject({ user: 'admin' });
  const [set] = started.headers['set-cookie']!;
  expect(set).toMatch(/^__Host-themis=\S+; Path=\/; .*HttpOnly; Secure; SameSite=Strict$/);
  expect((await browser.send('POST', '/auth/session', { json: { code } })).status).toBe(401);

  const headers = { cookie: set!.split(';')[0]! };
  expect((await browser.send('GET', '/auth/whoami', { headers })).json.type).toBe('operator');
  const json = { name: 'seen' };
  expect((await browser.send('POST', '/collections', { json, headers })).status).toBe(401);
  const elsewhere = { ...headers, origin: 'https://evil.example' };
  expect((await browser.send('POST', '/collections', { json, headers: elsewhere })).code).toBe(
    'HOST_NOT_ALLOWED',
  );
  const own = { ...headers, origin: server.url };
  expect((await browser.send('POST', '/collections', { json, headers: own })).status).toBe(201);
  expect((await browser.send('POST', '/auth/logout', { headers: own })).status).toBe(204);
  expect((await browser.send('GET', '/collections', { headers })).status).toBe(401);
});

test('a revoked certificate is rejected, even on open connections', async () => {
  const lost = certificates.client('operator', 'lost');
  const thief = testClient(server.url, lost);
  const stream = await thief.open('GET', '/changefeed/stream');
  const cut = new Promise((resolve) => stream.on('error', resolve).resume());
  const { serialNumber } = new X509Certificate(lost.cert);
  const json = { serial_number: serialNumber.toLowerCase(), reason: 'lost in a train' };
  const admin = testClient(server.url, operator);
  const order = signedRequest(operator, '/api/admin/revocations', json, await audienceAt(admin));
  expect((await admin.send('POST', '/api/admin/revocations', order)).status).toBe(200);
  const revoke = async (body: object): Promise<number> => {
    const signed = signedRequest(operator, '/api/admin/revocations', body, await audienceAt(admin));
    return (await admin.send('POST', '/api/admin/revocations', signed)).status;
  };
  // Neither a part of the number nor a repetition changes the list.
  expect(await revoke({ serial_number: serialNumber.slice(0, 8) })).toBe(400);
  expect(await revoke({ serial_number: serialNumber, reason: 'again' })).toBe(200);
  await cut;
  await expect(thief.send('GET', '/collections')).rejects.toThrow(/socket hang up|ECONNRESET/);
  expect((await admin.send('GET', '/api/admin/revocations')).json.revocations).toMatchObject([
    { serial_number: serialNumber, reason: 'lost in a train' },
  ]);
  const metrics = (await admin.send('GET', '/metrics')).text;
  expect(metrics).toContain('themis_certificates_revoked 1\n');
  expect(metrics).toMatch(/themis_certificate_expiry_days\{node="1",shard_id="shard-001"\} 36[45]/);
  const odd = { serial_number: 'the one of anna' };
  expect((await admin.send('POST', '/api/admin/revocations', { json: odd })).status).toBe(400);
});

test('other certificates, older TLS and plain HTTP are refused', async () => {
  const foreign = new TestCertificates(join(root, 'foreign'), makeAuthorities('test', Date.now()));
  const read = (name: string): string => readFileSync(join(certs, name), 'utf8');
  const refused = [
    testClient(server.url, { ...foreign.client('operator', 'admin'), ca }),
    testClient(server.url, { cert: read('node.crt'), key: read('node.key'), ca }),
    testClient(server.url, { ca, maxVersion: 'TLSv1.2' }),
    testClient(server.url.replace('https:', 'http:')),
    // This client does not trust the cluster's certificate authority.
    testClient(server.url),
  ];
  for (const [n, client] of refused.entries()) {
    await expect(client.send('GET', '/livez'), `client ${n}`).rejects.toThrow(
      /hang up|ECONNRESET|EPIPE|protocol|alert|certificate|closed/i,
    );
  }
});

test('inconsistent certificate files are reported with a remedy', () => {
  const wrong = (flags: Record<string, string | number>): Promise<unknown> =>
    startServer(makeConfig({ port: 0, engine: 'memory', ...flags }), { log: silentLog });
  const open = certificates.node(7);
  chmodSync(join(open, 'node.key'), 0o644);
  const expired = certificates.node(8, { nowMs: Date.now() - 2 * 365 * 86_400_000 });
  return Promise.all([
    expect(wrong({ certs: join(root, 'nowhere') })).rejects.toThrow(/nowhere.*ENOENT/),
    expect(wrong({ certs: open })).rejects.toThrow(/others can read it; run: chmod 600/),
    expect(wrong({ certs: expired })).rejects.toThrow(/expired on/),
  ]);
});

test('the only node outlives the revocation of its certificate, and loads the renewed one', async () => {
  const admin = testClient(server.url, operator);
  const serialOf = (): string =>
    new X509Certificate(readFileSync(join(certs, 'node.crt'))).serialNumber;
  const json = { serial_number: serialOf() };
  const order = signedRequest(operator, '/api/admin/revocations', json, await audienceAt(admin));
  expect((await admin.send('POST', '/api/admin/revocations', order)).status).toBe(200);
  certificates.node(1);
  await until(async () =>
    (await admin.send('GET', '/api/admin/pki/certificates')).text.includes(serialOf()),
  );
  expect((await admin.send('GET', '/readyz')).status).toBe(200);
  expect((await admin.send('POST', '/collections', { json: { name: 'later' } })).status).toBe(201);
});
