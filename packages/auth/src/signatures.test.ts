import { createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { silentLog } from '@themisdb/base';
import { signatureBase } from '@themisdb/protocol';
import { makeSimEnv } from '@themisdb/testing';
import { expect, onTestFinished, test } from 'vitest';
import { isSignedBy } from './signed-requests/verify-signed-request.ts';
import { startTestIssuer } from '@themisdb/testing/oidc-issuer';
import { OidcVerifier } from './methods/oidc-verifier.ts';

const clock = { nowMs: () => Date.now(), monotonicMs: () => performance.now() };
const env = { clock, timers: makeSimEnv(1).timers, log: silentLog };
const settings = { audience: 'themis', nameClaim: 'sub', require: [], isSafeUrl: () => true };

function vectors<Key>(name: string): { key: Key; cases: [number, boolean, string, string][] }[] {
  const text = readFileSync(
    new URL(`./testdata/wycheproof/${name}.jsonl`, import.meta.url),
    'utf8',
  );
  return text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

test('request signatures match the Wycheproof vectors', () => {
  for (const { key, cases } of vectors<string>('p256')) {
    const signer = createPublicKey({
      key: Buffer.from(key, 'base64'),
      format: 'der',
      type: 'spki',
    });
    for (const [id, isValid, signature, message] of cases)
      expect([id, isSignedBy(signer, Buffer.from(message, 'hex'), signature)]).toEqual([
        id,
        isValid,
      ]);
  }
});

test('token signatures match the Wycheproof vectors', async () => {
  for (const { key, cases } of vectors<object>('jws')) {
    const { issuer, close } = await startTestIssuer(key);
    onTestFinished(close);
    const tokens = new OidcVerifier({ ...settings, issuer }, env);
    for (const [id, isValid, token] of cases) {
      // The test vectors have no claims, so a token with a valid signature is still rejected, but for
      // its missing claims.
      const refusal = await Promise.resolve(tokens.verify(token)).then(() => '', String);
      expect(refusal).toContain('the token is not valid');
      expect([id, refusal.includes('Claims Set')]).toEqual([id, isValid]);
    }
  }
});

test('a token must have the claims in oidc.require', async () => {
  const { issuer, tokenWith, close } = await startTestIssuer();
  onTestFinished(close);
  const tokens = new OidcVerifier({ ...settings, issuer, require: ['scope=db', 'amr=mfa'] }, env);
  const good = { scope: 'openid db', amr: ['pwd', 'mfa'] };
  expect(await tokens.verify(await tokenWith(good))).toMatchObject({ name: 'anna' });
  for (const change of [
    { scope: 'dbx' },
    { scope: undefined },
    { amr: ['pwd'] },
    { amr: 'no mfa' },
  ])
    await expect(tokens.verify(await tokenWith({ ...good, ...change }))).rejects.toThrow(
      /lacks the claim/,
    );
});

test('an email address must be verified, in the words of OIDC or of Entra ID', async () => {
  const { issuer, tokenWith, close } = await startTestIssuer();
  onTestFinished(close);
  const tokens = new OidcVerifier({ ...settings, issuer, nameClaim: 'email' }, env);
  const verify = async (claims: object) =>
    tokens.verify(await tokenWith({ email: 'a@b', ...claims }));
  for (const claims of [{ email_verified: true }, { xms_edov: true }])
    expect(await verify(claims)).toMatchObject({ name: 'a@b' });
  for (const claims of [{}, { xms_edov: false }, { email_verified: false, xms_edov: true }])
    await expect(verify(claims)).rejects.toThrow('not verified');
});

test.each([
  ['other', /names the issuer/],
  ['moved', /redirect/],
])('an issuer that refers to another issuer provides no keys: %s', async (path, reason) => {
  const provider = await startTestIssuer();
  onTestFinished(provider.close);
  const issuer = `${provider.issuer}/${path}`;
  const logged: unknown[] = [];
  const log = { ...silentLog, write: (...entry: unknown[]) => void logged.push(entry) };
  const tokens = new OidcVerifier({ ...settings, issuer }, { ...env, log });
  await expect(tokens.verify(await provider.tokenWith({ iss: issuer }))).rejects.toMatchObject({
    code: 'ISSUER_UNAVAILABLE',
  });
  expect(JSON.stringify(logged)).toMatch(reason);
});

test('the example B.2.6 of RFC 9421 verifies', () => {
  const x = 'JrQLj5P_89iXES9-vFgrIy29clF9CC_oPPsw3c5D0bs';
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' });
  const base = signatureBase(
    {
      date: 'Tue, 20 Apr 2021 02:07:55 GMT',
      '@method': 'POST',
      '@path': '/foo',
      '@authority': 'example.com',
      'content-type': 'application/json',
      'content-length': '18',
    },
    '("date" "@method" "@path" "@authority" "content-type" "content-length");created=1618884473;keyid="test-key-ed25519"',
  );
  const signature =
    'wqcAqbmYJ2ji2glfAMaRy4gruYYnx2nEFN2HN6jrnDnQCK1u02Gb04v9EDgwUPiu4A0w6vuQv5lIp5WPpBKRCw==';
  expect(isSignedBy(key, base, signature)).toBe(true);
  expect(isSignedBy(key, `${base} `, signature)).toBe(false);
});
