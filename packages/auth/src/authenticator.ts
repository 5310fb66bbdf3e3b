import { hasCode, type Env } from '@themisdb/base';
import { anonymous, unrestricted, type Principal } from '@themisdb/database';
import { ApiTokenMethod } from './methods/api-token.ts';
import { GroupUsers, type GroupOptions } from './methods/group-users.ts';
import { unauthenticated, type AuthMethod, type Credential } from './methods/method.ts';
import { OidcMethod } from './methods/oidc.ts';
import { OidcVerifier, type OidcOptions } from './methods/oidc-verifier.ts';
import { PasswordMethod, type PasswordOptions, type ScramLogin } from './methods/password.ts';
import type { ScramStart } from './methods/scram.ts';
import type { AuthState } from './state/auth-state.ts';
import { isSignedToken } from './state/signed-tokens.ts';
import { isLoginToken } from './state/token.ts';

export interface AuthenticatorOptions extends PasswordOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly state: AuthState;
  /** The issuer for single sign-on, if any. */
  readonly oidc?: (OidcOptions & GroupOptions) | undefined;
}

/**
 * Turns a credential into a principal by trying each authentication method in turn.
 *
 * @example
 * const authenticator = new Authenticator({ env, state, passwordCost: 17, onLogin });
 * const principal = await authenticator.authenticate({ type: 'bearer', token });
 */
export class Authenticator {
  /** Undefined without an issuer. */
  readonly groups: GroupUsers | undefined;
  readonly #state: AuthState;
  readonly #password: PasswordMethod;
  readonly #methods: readonly AuthMethod[];
  readonly #hasIssuer: boolean;

  constructor(options: AuthenticatorOptions) {
    const { env, state, oidc } = options;
    this.#state = state;
    this.#hasIssuer = oidc !== undefined;
    this.groups = oidc && new GroupUsers(state, env, oidc);
    this.#password = new PasswordMethod(state, env.clock, options);
    // `ApiTokenMethod` rejects every bearer token that it does not know, so OIDC comes first.
    this.#methods = [
      ...(oidc ? [new OidcMethod(state, new OidcVerifier(oidc, env), this.groups!)] : []),
      new ApiTokenMethod(state, env.clock),
      this.#password,
    ];
  }

  /**
   * Returns the principal that a credential identifies. The result is synchronous if the credential is
   * cached. If the server has no users, certificates or issuer, every caller is `unrestricted`, unless it
   * logs in as a role of SQL, or sends a token once the server has signed one. Otherwise, a caller without a credential is `anonymous`.
   *
   * @param requiresLogin Treats the caller as if the server had users.
   * @throws UNAUTHENTICATED if the credential is invalid.
   * @throws TOO_MANY_REQUESTS if the client has sent too many wrong passwords.
   */
  authenticate(
    credential: Credential | undefined,
    requiresLogin = false,
  ): Principal | Promise<Principal> {
    const state = this.#state;
    // Even on an open server, a signed token stands for its role or for nothing.
    if (credential?.type === 'bearer' && isSignedToken(credential.token))
      return state.isCollectionStale
        ? state.refresh().then(() => state.signedTokens.verify(credential.token))
        : state.signedTokens.verify(credential.token);
    const isOpen = state.snapshot.isOpen && !this.#hasIssuer && !requiresLogin;
    if (state.store.collectionId === undefined && isOpen) return unrestricted;
    if (state.isCollectionStale)
      return state.refresh().then(() => this.authenticate(credential, requiresLogin));
    if (isOpen && !this.#namesRole(credential)) {
      if (credential === undefined || state.hasJustCaughtUp) return unrestricted;
      // Another node may have created the first user just now.
      return state.catchUp().then(() => this.authenticate(credential));
    }
    if (credential === undefined) return anonymous;
    if (credential.type === 'malformed') throw unauthenticated(credential.reason);
    if (credential.type === 'session') return this.#authenticateSession(credential.token);
    return this.#tryMethods(credential);
  }

  /**
   * Like `authenticate`, for a caller who is not a program on this machine. An open server that has signed a token relies
   * on policies, so such a caller must not become the superuser by leaving the token out.
   */
  async authenticateOutsider(credential: Credential | undefined): Promise<Principal> {
    const state = this.#state;
    // Another node may have signed the first token just now.
    if (state.snapshot.signingKey === undefined && !state.hasJustCaughtUp) await state.catchUp();
    return await this.authenticate(credential, state.snapshot.signingKey !== undefined);
  }

  /** On an open server, a credential that was meant for a role must not turn into unrestricted access when it is expired or garbled. */
  #namesRole(credential: Credential | undefined): boolean {
    const { snapshot } = this.#state;
    if (credential?.type === 'password') return snapshot.user(credential.user) !== undefined;
    if (credential !== undefined && snapshot.signingKey !== undefined) return true;
    const isLogin =
      credential?.type === 'session' ||
      (credential?.type === 'bearer' && isLoginToken(credential.token));
    return isLogin && snapshot.users().length > 0;
  }

  /** Whether an issuer has turned authentication on, although no administrator exists who could create users. */
  get awaitsAdministrator(): boolean {
    return this.#hasIssuer && this.#state.snapshot.isOpen;
  }

  /**
   * Checks a password, bypassing the cache, and returns the user.
   *
   * @param address The client's network address, by which failed logins are throttled.
   * @throws UNAUTHENTICATED if the name or password is wrong, or the password has expired.
   * @throws TOO_MANY_REQUESTS if the client has sent too many wrong passwords.
   */
  logIn(name: string, password: string, address: string): Promise<Principal> {
    return this.#password.logIn(name, password, address);
  }

  /**
   * Begins a login by SCRAM-SHA-256, which shares its throttling with the other password logins.
   *
   * @throws BAD_REQUEST if the client's first message is malformed.
   */
  beginScram(name: string, address: string, start: ScramStart): Promise<ScramLogin> {
    return this.#password.beginScram(name, address, start);
  }

  #tryMethods(credential: Credential): Principal | Promise<Principal> {
    for (const method of this.#methods) {
      const principal = method.authenticate(credential);
      if (principal !== undefined) return principal;
    }
    throw unauthenticated(`credentials of type ${credential.type} are not supported`);
  }

  /** An expired session counts as no credential; an error would prevent the client from logging in again. */
  async #authenticateSession(token: string): Promise<Principal> {
    try {
      return await this.#tryMethods({ type: 'bearer', token });
    } catch (error) {
      if (hasCode(error, 'UNAUTHENTICATED')) return anonymous;
      throw error;
    }
  }
}
