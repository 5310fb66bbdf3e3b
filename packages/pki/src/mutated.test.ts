import { createHash, X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import { identityOf, isIssuedBy } from './identity.ts';
import { issue, makeAuthority } from './issue.ts';

const authority = makeAuthority('operators', Date.now());
const identity = {
  kind: 'operator',
  cluster: 'shop',
  name: 'olga',
  capabilities: ['revoke'],
  datacenter: 'a',
} as const;
const { raw } = issue(authority, { identity, nowMs: Date.now(), days: 1 }).certificate;

function parsed(bytes: Uint8Array) {
  try {
    return new X509Certificate(bytes);
  } catch {
    return undefined;
  }
}

const count = byEffort(500, 20_000, 100_000);

test(`of ${count} mutated certificates none is accepted, and none throws`, () => {
  expect(identityOf(parsed(raw)!)).toEqual(identity);
  const accepted = [];
  for (let n = 0; n < count; n++) {
    const dice = createHash('sha256').update(String(n)).digest();
    const bytes = Buffer.from(
      n % 10 === 0 ? raw.subarray(0, dice.readUInt16BE(30) % raw.length) : raw,
    );
    for (let i = 0; i <= n % 4; i++)
      bytes[dice.readUInt16BE(3 * i) % raw.length]! ^= dice[3 * i + 2]!;
    const certificate = parsed(bytes);
    // Skip mutations that OpenSSL parses as just another encoding of the original certificate.
    if (certificate === undefined || certificate.raw.equals(raw)) continue;
    if (identityOf(certificate) && isIssuedBy(certificate, authority.certificate))
      accepted.push(bytes.toString('base64'));
  }
  expect(accepted).toEqual([]);
});
