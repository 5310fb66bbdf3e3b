import { isThemisError, type Env } from '@themisdb/base';
import type { Person } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { JWTVerifyGetKey, JWTVerifyResult } from 'jose';
import { LRUCache } from 'lru-cache';
import { hasClaim, personWith } from '../state/claims.ts';

export interface OidcOptions {
  readonly issuer: string;
  readonly audience: string;
  /** The claim that holds the user name. */
  readonly nameClaim: string;
  /** Claims that every token must have, each as `claim=value`. */
  readonly require: readonly string[];
  /** Whether the issuer's public keys may be fetched from this URL. */
  readonly isSafeUrl: (url: string) => boolean;
}

export interface VerifiedToken {
  readonly name: string;
  /** The time from which the token is no longer accepted. */
  readonly endsMs: number;
  readonly person: Person;
  /** The claim `sub`, or else the name. */
  readonly subject: string;
  /** Orders the tokens of a user. Without the claim `iat`, the expiry does. */
  readonly issuedMs: number;
}

/** Asymmetric algorithms only: with HMAC, anyone who knows the issuer's public key could forge a token. */
const algorithms = 'ES256 ES384 ES512 RS256 RS384 RS512 PS256 PS384 PS512 EdDSA Ed25519'.split(' ');
const clockToleranceSeconds = 60;
const timeoutMs = 5000;
/**
 * A cached token is verified again after this interval, so that a withdrawn signing key stops being
 * accepted.
 */
const cacheMs = 60_000;
const cachedMax = 2000;

/**
 * Verifies the access tokens of one OpenID Connect issuer. A token identifies a user. Only `GroupUsers` derives
 * permissions from it.
 */
export class OidcVerifier {
  readonly #config: OidcOptions;
  readonly #env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly #known = new LRUCache<string, VerifiedToken & { readonly untilMs: number }>({
    max: cachedMax,
  });
  #keys: Promise<JWTVerifyGetKey> | undefined;

  constructor(config: OidcOptions, env: Pick<Env, 'clock' | 'timers' | 'log'>) {
    this.#config = config;
    this.#env = env;
  }

  /**
   * Returns the user name and expiry time of a token; synchronously if the token was verified recently.
   *
   * @throws UNAUTHENTICATED if the token is invalid, or ISSUER_UNAVAILABLE.
   */
  verify(token: string): VerifiedToken | Promise<VerifiedToken> {
    const known = this.#known.get(token);
    return known && known.untilMs > this.#env.clock.nowMs() ? known : this.#check(token);
  }

  async #check(token: string): Promise<VerifiedToken> {
    const { payload, protectedHeader } = await this.#verify(token);
    const { nameClaim } = this.#config;
    const { typ: type = 'jwt' } = protectedHeader;
    const name = payload[nameClaim];
    if (typeof type !== 'string' || !/^(application\/)?(at\+)?jwt$/i.test(type))
      throw refused('it is not an access token');
    // The access tokens of Amazon Cognito name only their client.
    const audiences =
      payload.aud ?? (payload['token_use'] === 'access' ? payload['client_id'] : []);
    if (![audiences].flat().includes(this.#config.audience))
      throw refused('its "aud" claim is not oidc.audience');
    if (typeof name !== 'string') throw refused(`it has no claim ${nameClaim}`);
    // Entra ID says instead that the owner of the address's domain is verified.
    if (nameClaim === 'email' && (payload['email_verified'] ?? payload['xms_edov']) !== true) {
      throw refused('the issuer has not verified its email address');
    }
    // `payload` has lost the digits of large numbers.
    const claims = new TextDecoder().decode(
      (await import('jose')).base64url.decode(token.split('.')[1]!),
    );
    const missing = this.#config.require.find((one) => !hasClaim(claims, one));
    if (missing !== undefined) throw refused(`it lacks the claim ${missing}`);
    // It would count as the newest token of its user until then.
    if ((payload.iat ?? 0) > this.#env.clock.nowMs() / 1000 + clockToleranceSeconds)
      throw refused('its "iat" claim is in the future; check the clock of the issuer');
    const untilMs = Math.min(payload.exp! * 1000, this.#env.clock.nowMs() + cacheMs);
    const endsMs = (payload.exp! + clockToleranceSeconds) * 1000;
    const issuedMs = (payload.iat ?? payload.exp!) * 1000;
    const subject = String(payload.sub ?? name);
    const verified = { name, person: personWith(claims), subject, issuedMs, endsMs, untilMs };
    this.#known.set(token, verified);
    return verified;
  }

  async #verify(token: string): Promise<JWTVerifyResult> {
    const { jwtVerify, errors } = await import('jose');
    const { issuer } = this.#config;
    const keyOf: JWTVerifyGetKey = async (...parts) => {
      try {
        return await (
          await (this.#keys ??= this.#discover())
        )(...parts);
      } catch (cause) {
        const { JWKSNoMatchingKey, JWKSMultipleMatchingKeys } = errors;
        if (cause instanceof JWKSNoMatchingKey || cause instanceof JWKSMultipleMatchingKeys)
          throw cause;
        throw themisError('ISSUER_UNAVAILABLE', {
          message: 'the server cannot get a key of the issuer; try again later',
          cause,
        });
      }
    };
    try {
      return await jwtVerify(token, keyOf, {
        issuer,
        algorithms,
        requiredClaims: ['exp'],
        clockTolerance: clockToleranceSeconds,
        currentDate: new Date(this.#env.clock.nowMs()),
      });
    } catch (error) {
      if (isThemisError(error)) throw error;
      throw refused(error instanceof errors.JOSEError ? error.message : 'its key cannot be used');
    }
  }

  /**
   * Finds the issuer's keys by OIDC discovery. A failure is cached briefly, so that clients cannot flood
   * the issuer.
   */
  async #discover(): Promise<JWTVerifyGetKey> {
    const { createRemoteJWKSet } = await import('jose');
    const { issuer, isSafeUrl } = this.#config;
    const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
    try {
      const response = await fetch(url, {
        signal: AbortSignal.timeout(timeoutMs),
        redirect: 'error',
      });
      const found = (await response.json()) as { issuer?: string; jwks_uri?: string };
      if (found.issuer !== issuer) throw new Error(`it names the issuer ${found.issuer}`);
      if (!isSafeUrl(found.jwks_uri ?? '')) throw new Error('its jwks_uri is not an https URL');
      return createRemoteJWKSet(new URL(found.jwks_uri!), { timeoutDuration: timeoutMs });
    } catch (error) {
      const reason = String((error as Error).cause ?? error);
      this.#env.log.write('warn', 'the keys of oidc.issuer cannot be found', { url, reason });
      this.#env.timers.after(timeoutMs, () => (this.#keys = undefined));
      throw error;
    }
  }
}

function refused(why: string): Error {
  return themisError('UNAUTHENTICATED', {
    message: `the token is not valid: ${why.slice(0, 200)}`,
  });
}
