import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CompactSign, exportJWK, exportSPKI, generateKeyPair } from 'jose';

/** An OpenID Connect issuer on loopback. Its tokens are for the user `anna` and the audience `themis`. */
export interface TestIssuer {
  readonly issuer: string;
  readonly tokenWith: (claims?: object) => Promise<string>;
  /** Returns tokens that must be rejected, keyed by a description of their defect. */
  readonly wrongTokens: () => Promise<Readonly<Record<string, string>>>;
  readonly close: () => void;
}

const now = (): number => Math.floor(Date.now() / 1000);

/**
 * Starts an issuer. If `publicKey` is given, it is published instead of the real key. Paths under `/moved`
 * redirect.
 */
export async function startTestIssuer(publicKey?: object): Promise<TestIssuer> {
  const pair = await generateKeyPair('ES256');
  const keys = [publicKey ?? (await exportJWK(pair.publicKey))];
  const provider = createServer(({ url }, response) =>
    url!.startsWith('/moved')
      ? response.writeHead(302, { location: '/' }).end()
      : response.end(
          JSON.stringify(url === '/keys' ? { keys } : { issuer, jwks_uri: `${issuer}/keys` }),
        ),
  );
  await once(provider.listen(0, '127.0.0.1'), 'listening');
  const issuer: string = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;

  function tokenWith(
    claims = {},
    header = {},
    key: Parameters<CompactSign['sign']>[0] = pair.privateKey,
  ): Promise<string> {
    const payload = JSON.stringify(
      { iss: issuer, aud: 'themis', sub: 'anna', exp: now() + 900, ...claims },
      (_, value: unknown) => (typeof value === 'bigint' ? `bigint:${value}` : value),
    );
    return new CompactSign(Buffer.from(payload.replace(/"bigint:(\d+)"/g, '$1')))
      .setProtectedHeader({ alg: 'ES256', typ: 'at+jwt', ...header })
      .sign(key);
  }

  async function wrongTokens(): Promise<Record<string, string>> {
    const [head, claims, signature] = (await tokenWith()).split('.');
    const encoded = (part: unknown): string =>
      Buffer.from(JSON.stringify(part)).toString('base64url');
    const other = await generateKeyPair('ES256');
    return {
      none: `${encoded({ alg: 'none' })}.${claims}.`,
      noAlgorithm: `${encoded({})}.${claims}.${signature}`,
      noHeader: `${encoded(null)}.${claims}.${signature}`,
      zeros: `${head}.${claims}.${Buffer.alloc(64).toString('base64url')}`,
      cut: `${head}.${claims}`,
      hmac: await tokenWith({}, { alg: 'HS256' }, Buffer.from(await exportSPKI(pair.publicKey))),
      ownKey: await tokenWith({}, { jwk: await exportJWK(other.publicKey) }, other.privateKey),
      issuer: await tokenWith({ iss: 'https://evil.example' }),
      audience: await tokenWith({ aud: 'other' }),
      type: await tokenWith({}, { typ: 'logout+jwt' }),
      expired: await tokenWith({ exp: now() - 61 }),
      endless: await tokenWith({ exp: undefined }),
      early: await tokenWith({ nbf: now() + 3600 }),
      premature: await tokenWith({ iat: now() + 3600 }),
      large: await tokenWith({ more: 'x'.repeat(11_000) }),
      nameless: await tokenWith({ sub: undefined }),
      unknownUser: await tokenWith({ sub: 'eve' }),
      userWithPassword: await tokenWith({ sub: 'root' }),
    };
  }

  return { issuer, tokenWith, wrongTokens, close: () => void provider.close() };
}
