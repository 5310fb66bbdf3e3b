import { execFileSync, spawnSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { needs } from '@themisdb/testing/needs';
import { until } from '@themisdb/testing/until';
import { audienceAt, signedRequest } from '../testing/test-signed-requests.ts';
import { startTestServer, testClient, type TestServer } from '../testing/test-server.ts';
import { Certificates } from './certificates.ts';

const hasOpenssl = String(spawnSync('openssl', ['version']).stdout).startsWith('OpenSSL 3');

describe('certificates made by another program', needs('OpenSSL 3', hasOpenssl), () => {
  let folder: string;
  let server: TestServer;
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);
  const openssl = (line: string): unknown =>
    execFileSync('openssl', line.split(' '), { cwd: folder, stdio: 'pipe' });
  const isAuthority = 'basicConstraints=critical,CA:TRUE';
  const named = (path: string): string => `subjectAltName=URI:spiffe://example.com/${path}`;
  const node = `${named('test/node/1')},IP:127.0.0.1`;

  function issue(
    name: string,
    extensions: readonly string[],
    by = 'issuer',
    { key = 'ec -pkeyopt ec_paramgen_curve:P-256', subject = `/O=Example/CN=${name}` } = {},
  ): { cert: string; key: string; ca: string } {
    const signer = name === by ? '' : ` -CA ${by}.crt -CAkey ${by}.key`;
    const added = extensions.map((one) => ` -addext ${one}`).join('');
    openssl(
      `req -config ca.cnf -x509 -newkey ${key} -noenc -subj ${subject} -keyout ${name}.key -out ${name}.crt${signer}${added}`,
    );
    return { cert: read(`${name}.crt`), key: read(`${name}.key`), ca: read('root.crt') };
  }

  const getsIn = (tls: object): Promise<boolean> =>
    testClient(server.url, tls)
      .send('GET', '/livez')
      .then(
        () => true,
        () => false,
      );

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'themis-foreign-'));
    write(
      'ca.cnf',
      '[req]\ndistinguished_name=req\n[ca]\ndefault_ca=ca\ndatabase=index\ndefault_md=sha256\n',
    );
    write('index', '');
    issue('root', [isAuthority], 'root');
    const { cert } = issue('issuer', [isAuthority], 'root');
    for (const kind of ['nodes', 'operators', 'users']) write(`${kind}.crt`, cert);
    issue('node', [node]);
    issue('http', ['subjectAltName=DNS:db.example.com'], 'http');
    server = await startTestServer({ certs: folder });
  });
  afterAll(async () => {
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  test('can log in and sign requests until they appear in the revocation list', async () => {
    // The capabilities extension is a DER sequence with the single string "revoke".
    const olga = issue('olga', [
      named('test/operator/olga'),
      '1.3.6.1.4.1.32473.7.5=DER:30080c067265766f6b65',
    ]);
    const client = testClient(server.url, olga);
    const path = '/api/admin/revocations';
    expect(
      (
        await client.send(
          'POST',
          path,
          signedRequest(olga, path, { serial_number: 'AA' }, await audienceAt(client)),
        )
      ).status,
    ).toBe(200);
    expect((await client.send('GET', '/collections')).code).toBe('PERMISSION_DENIED');
    for (const action of ['-revoke olga.crt', '-gencrl -crldays 1 -out crl.pem']) {
      openssl(`ca -config ca.cnf -cert issuer.crt -keyfile issuer.key ${action}`);
    }
    await until(
      () => getsIn(olga),
      (isAdmitted) => !isAdmitted,
      { pauseMs: 100 },
    );
    const { text } = await testClient(
      server.url,
      issue('admin', [named('test/operator/admin')]),
    ).send('GET', '/metrics');
    expect(text).toMatch(/themis_crl_size_bytes \d{3}/);
    expect(text).toMatch(/"MTLS_CONNECTION_FAILED"\} [1-9]/);
  });

  test('a browser that asks for the public name gets the public certificate, and strict headers', async () => {
    const browser = testClient(server.url, { ca: read('http.crt') });
    for (const path of ['/livez', '/ui/']) {
      const { headers } = await browser.send('GET', path, {
        headers: { host: 'db.example.com' },
      });
      expect(headers).toMatchObject({
        'strict-transport-security': 'max-age=31536000; includeSubDomains',
        'x-content-type-options': 'nosniff',
        'content-security-policy': expect.stringContaining("frame-ancestors 'none'"),
      });
      if (path === '/livez') expect(headers['cache-control']).toBe('no-store');
    }
  });

  const admin = named('test/operator/admin');
  test.each([
    ['no URI', ['subjectAltName=DNS:admin']],
    ['two URIs', [`${admin},URI:urn:themis:user:test:anna`]],
    ['another cluster', [named('other/operator/admin')]],
    ['the flag of an authority', [admin, isAuthority]],
    ['the right to sign revocation lists', [admin, 'keyUsage=digitalSignature,cRLSign']],
    ['an unknown critical extension', [admin, '1.2.3.4=critical,DER:0500']],
    ['capabilities that are cut short', [admin, '1.3.6.1.4.1.32473.7.5=DER:30080c06']],
  ])('are refused with %s', async (_, extensions) => {
    const odd = issue('odd', extensions);
    expect(await getsIn(odd)).toBe(false);
    expect(Certificates.read(folder).identify(new X509Certificate(odd.cert))).toBeUndefined();
  });

  test.each([
    {
      like: 'step-ca',
      options: {},
      type: 'sec1',
      extensions: [
        node,
        'keyUsage=critical,digitalSignature',
        'extendedKeyUsage=serverAuth,clientAuth',
        // The step-ca extension that names the provisioner.
        '1.3.6.1.4.1.37476.9000.64.1=DER:30080201010401610400',
      ],
    },
    {
      like: 'cert-manager',
      options: { key: 'rsa:2048', subject: '/' },
      type: 'pkcs1',
      extensions: [
        node.replace('=', '=critical,'),
        'keyUsage=critical,digitalSignature,keyEncipherment',
        'basicConstraints=critical,CA:FALSE',
      ],
    },
  ] as const)(
    'files shaped like those of $like serve and log in',
    async ({ options, type, extensions }) => {
      const { cert, key } = issue('node', extensions, 'issuer', options);
      write('node.crt', cert + read('issuer.crt'));
      write('node.key', String(createPrivateKey(key).export({ type, format: 'pem' })));
      const other = await startTestServer({ certs: folder });
      onTestFinished(() => other.stop());
      const olga = issue(
        'olga',
        extensions.map((one) => one.replace('node/1', 'operator/olga')),
        'issuer',
        options,
      );
      const { json } = await testClient(other.url, olga).send('GET', '/api/admin/pki/certificates');
      expect(json.certificates).toContainEqual(expect.objectContaining({ name: 'olga' }));
    },
  );

  test('unusable node certificate files are reported with the reason', () => {
    const start = (): unknown => Certificates.read(folder);
    issue('node', [node, 'extendedKeyUsage=serverAuth']);
    expect(start).toThrow(/node.crt: it needs both usages/);
    issue('node', [node, '1.3.6.1.4.1.32473.7.5=DER:30060c0472656164']);
    expect(start).toThrow(/lacks the capability write/);
    issue('node', [node, '1.3.6.1.4.1.32473.7.1=DER:30030c0131']);
    expect(start).toThrow(/shards are named like shard-002/);
    const { cert, key } = issue('node', [node]);
    write('node.crt', cert + cert.slice(0, 200));
    expect(start).toThrow(/node.crt: .*truncated/);
    write('node.crt', cert);
    write('node.key', key.slice(0, 100));
    expect(start).toThrow(/node.key: it is not a key/);
  });
});
