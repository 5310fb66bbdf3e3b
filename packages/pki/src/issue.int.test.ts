import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { identityOf, isIssuedBy, type Identity } from './identity.ts';
import {
  decryptKey,
  derSignature,
  encryptKey,
  issue,
  makeAuthority,
  revocationList,
} from './issue.ts';
import { readRevokedSerials } from './pem.ts';

const nowMs = Date.now();
const root = makeAuthority('shop root', nowMs);
const nodes = makeAuthority('shop nodes', nowMs, root);
const users = makeAuthority('shop users', nowMs, root);
const identity: Identity = { kind: 'node', cluster: 'shop', name: '1' };
const hosts = ['node1.example.org', '10.0.0.1', '::1', 'fe80::1:2'];
const node = issue(nodes, { identity, hosts, nowMs, days: 365 });

test('a certificate names its holder, hosts and issuer', () => {
  expect(identityOf(node.certificate)).toEqual(identity);
  for (const host of hosts) {
    const found = host.includes('example')
      ? node.certificate.checkHost(host)
      : node.certificate.checkIP(host);
    expect(found, host).toBe(host);
  }
  expect(node.certificate.checkPrivateKey(node.key)).toBe(true);
  expect(isIssuedBy(node.certificate, nodes.certificate)).toBe(true);
  expect(isIssuedBy(node.certificate, users.certificate)).toBe(false);
  expect(isIssuedBy(nodes.certificate, root.certificate)).toBe(true);
});

test('CA certificates and certificates with a foreign URI have no identity', () => {
  expect(identityOf(root.certificate)).toBeUndefined();
  const odd = issue(nodes, { identity: { ...identity, name: '1:2' }, nowMs, days: 1 });
  expect(identityOf(odd.certificate)).toBeUndefined();
});

test('OpenSSL accepts the chain in its strict mode, until a revocation list names the certificate', (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-pki-'));
  try {
    for (const [name, { certificate }] of Object.entries({ root, nodes, node })) {
      writeFileSync(join(folder, `${name}.crt`), certificate.toString());
    }
    const file = (name: string): string => join(folder, `${name}.crt`);
    const chain = ['-CAfile', file('root'), '-untrusted', file('nodes'), file('node')];
    const strict = ['verify', '-x509_strict', '-purpose', 'sslserver', ...chain];
    expect(execFileSync('openssl', strict).toString()).toMatch(/: OK\n$/);
    const verifyWith = (...serials: string[]): string => {
      writeFileSync(
        file('crl'),
        revocationList(
          nodes,
          serials.map((serial) => ({ serial, revokedMs: nowMs })),
          nowMs,
        ),
      );
      return execFileSync('openssl', ['verify', '-crl_check', '-CRLfile', file('crl'), ...chain], {
        stdio: 'pipe',
      }).toString();
    };
    expect(verifyWith()).toMatch(/: OK\n$/);
    expect(() => verifyWith('F01', node.certificate.serialNumber)).toThrow('certificate revoked');
  } catch (error) {
    if ((error as { code?: string }).code !== 'ENOENT') throw error;
    context.skip('openssl is not installed');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('the key of an authority opens with its passphrase only', () => {
  const text = encryptKey(root.key, 'one two three');
  expect(decryptKey(text, 'one two three')?.equals(root.key)).toBe(true);
  expect(decryptKey(text, 'wrong')).toBeUndefined();
});

test('integers are written in their shortest positive form', () => {
  const raw = Buffer.from('7f'.padStart(64, '0') + 'ff'.repeat(32), 'hex');
  expect(Buffer.from(derSignature(raw)).toString('hex')).toBe(`302602017f022100${'ff'.repeat(32)}`);
  const revoked = ['F01', '0080', 'FF'].map((serial) => ({ serial, revokedMs: nowMs }));
  expect(readRevokedSerials(revocationList(nodes, revoked, nowMs))).toEqual(['0F01', '80', 'FF']);
});
