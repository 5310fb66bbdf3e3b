import { createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { silentLog } from '@themisdb/base';
import { expect, onTestFinished, test } from 'vitest';
import { makeNodeEnv } from '../env/index.ts';
import { isSignedBy } from '../orders/verify-order.ts';
import { startTestIssuer } from '../testing/test-issuer.ts';
import { OidcTokens } from './oidc.ts';

const env = makeNodeEnv({ dataRoot: tmpdir(), log: silentLog });
const settings = { audience: 'themis', nameClaim: 'sub', require: [] };

function vectors<Key>(name: string): { key: Key; cases: [number, boolean, string, string][] }[] {
  const text = readFileSync(
    new URL(`../testdata/wycheproof/${name}.jsonl`, import.meta.url),
    'utf8',
  );
  return text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

test('signatures of orders are judged as Wycheproof says', () => {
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

test('signatures of tokens are judged as Wycheproof says', async () => {
  for (const { key, cases } of vectors<object>('jws')) {
    const { issuer, close } = await startTestIssuer(key);
    onTestFinished(close);
    const tokens = new OidcTokens({ ...settings, issuer }, env);
    for (const [id, isValid, token] of cases) {
      // No vector has claims, and only those with a good signature get so far that it is noticed.
      const refusal = await Promise.resolve(tokens.nameIn(token)).catch(String);
      expect(refusal).toContain('the token is not valid');
      expect([id, refusal.includes('Claims Set')]).toEqual([id, isValid]);
    }
  }
});

test('a token has to say what oidc.require asks for', async () => {
  const { issuer, tokenWith, close } = await startTestIssuer();
  onTestFinished(close);
  const tokens = new OidcTokens({ ...settings, issuer, require: ['scope=db', 'amr=mfa'] }, env);
  const good = { scope: 'openid db', amr: ['pwd', 'mfa'] };
  expect(await tokens.nameIn(await tokenWith(good))).toBe('anna');
  for (const change of [
    { scope: 'dbx' },
    { scope: undefined },
    { amr: ['pwd'] },
    { amr: 'no mfa' },
  ])
    await expect(tokens.nameIn(await tokenWith({ ...good, ...change }))).rejects.toThrow(
      /does not say/,
    );
});

test.each([
  ['other', /names the issuer/],
  ['moved', /redirect/],
])('an issuer that leads to another one gives no keys: %s', async (path, reason) => {
  const provider = await startTestIssuer();
  onTestFinished(provider.close);
  const issuer = `${provider.issuer}/${path}`;
  const logged: unknown[] = [];
  const log = { ...silentLog, write: (...entry: unknown[]) => void logged.push(entry) };
  const tokens = new OidcTokens({ ...settings, issuer }, { ...env, log });
  await expect(tokens.nameIn(await provider.tokenWith({ iss: issuer }))).rejects.toThrow(
    /cannot get a key/,
  );
  expect(JSON.stringify(logged)).toMatch(reason);
});
