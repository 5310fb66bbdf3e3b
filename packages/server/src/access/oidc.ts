import type { Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { JWTVerifyGetKey, JWTVerifyResult } from 'jose';
import { isSafeUrl } from '../config/outside.ts';
import type { OidcConfig } from '../config/server-config.ts';

/** Only algorithms with public keys: with HMAC, whoever knows the issuer's key could sign. */
const algorithms = 'ES256 ES384 ES512 RS256 RS384 RS512 PS256 PS384 PS512 EdDSA Ed25519'.split(' ');
const clockToleranceSeconds = 60;
const timeoutMs = 5000;
/** A token is checked again after this time, so that a key which the issuer withdrew stops counting. */
const rememberMs = 60_000;
const rememberedMax = 2000;

/** Checks the access tokens of one OpenID Connect issuer. A token says who is asking, never what they may do. */
export class OidcTokens {
  readonly #config: OidcConfig;
  readonly #env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly #known = new Map<string, { readonly name: string; readonly untilMs: number }>();
  #keys: Promise<JWTVerifyGetKey> | undefined;

  constructor(config: OidcConfig, env: Pick<Env, 'clock' | 'timers' | 'log'>) {
    this.#config = config;
    this.#env = env;
  }

  /** The name in a token. Only one that was not seen lately takes a promise. UNAUTHENTICATED. */
  nameIn(token: string): string | Promise<string> {
    const known = this.#known.get(token);
    return known && known.untilMs > this.#env.clock.nowMs() ? known.name : this.#check(token);
  }

  async #check(token: string): Promise<string> {
    const { payload, protectedHeader } = await this.#verify(token);
    const { nameClaim } = this.#config;
    const { typ: type = 'jwt' } = protectedHeader;
    const name = payload[nameClaim];
    if (typeof type !== 'string' || !/^(application\/)?(at\+)?jwt$/i.test(type))
      throw refused('it is no access token');
    if (typeof name !== 'string') throw refused(`it has no claim ${nameClaim}`);
    if (nameClaim === 'email' && payload['email_verified'] !== true) {
      throw refused('the issuer has not verified its email address');
    }
    const missing = this.#config.require.find((one) => !says(payload, one));
    if (missing !== undefined) throw refused(`it does not say ${missing}`);
    if (this.#known.size >= rememberedMax) this.#known.clear();
    const untilMs = Math.min(payload.exp! * 1000, this.#env.clock.nowMs() + rememberMs);
    this.#known.set(token, { name, untilMs });
    return name;
  }

  async #verify(token: string): Promise<JWTVerifyResult> {
    const { jwtVerify, errors } = await import('jose');
    const { issuer, audience } = this.#config;
    const keyOf: JWTVerifyGetKey = async (...parts) =>
      (await (this.#keys ??= this.#discover()))(...parts);
    try {
      return await jwtVerify(token, keyOf, {
        issuer,
        audience,
        algorithms,
        requiredClaims: ['exp'],
        clockTolerance: clockToleranceSeconds,
        currentDate: new Date(this.#env.clock.nowMs()),
      });
    } catch (error) {
      const isAboutToken = error instanceof errors.JOSEError;
      throw refused(isAboutToken ? error.message : 'the server cannot get a key of the issuer');
    }
  }

  /** After a failure the issuer is left alone for a while, however many tokens come. */
  async #discover(): Promise<JWTVerifyGetKey> {
    const { createRemoteJWKSet } = await import('jose');
    const { issuer } = this.#config;
    const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
    try {
      const answer = await fetch(url, {
        signal: AbortSignal.timeout(timeoutMs),
        redirect: 'error',
      });
      const found = (await answer.json()) as { issuer?: string; jwks_uri?: string };
      if (found.issuer !== issuer) throw new Error(`it names the issuer ${found.issuer}`);
      if (!isSafeUrl(found.jwks_uri ?? '')) throw new Error('its jwks_uri is no https address');
      return createRemoteJWKSet(new URL(found.jwks_uri!), { timeoutDuration: timeoutMs });
    } catch (error) {
      const reason = String((error as Error).cause ?? error);
      this.#env.log.write('warn', 'the keys of oidc.issuer cannot be found', { url, reason });
      this.#env.timers.after(timeoutMs, () => (this.#keys = undefined));
      throw error;
    }
  }
}

/** Whether the claim of `claim=value` is that value or lists it. Only scopes are listed within a text. */
function says(payload: JWTVerifyResult['payload'], wanted: string): boolean {
  const [name] = wanted.split('=', 1) as [string];
  const claim = payload[name];
  const values =
    typeof claim === 'string' && ['scope', 'scp'].includes(name)
      ? claim.split(' ')
      : [claim].flat();
  return values.some(
    (one) => `${name}=${typeof one === 'string' ? one : JSON.stringify(one)}` === wanted,
  );
}

function refused(why: string): Error {
  return themisError('UNAUTHENTICATED', {
    message: `the token is not valid: ${why.slice(0, 200)}`,
  });
}
