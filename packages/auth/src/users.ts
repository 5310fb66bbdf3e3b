import { randomBytes } from 'node:crypto';
import type { Clock } from '@themisdb/base';
import { denial, type Grant, type Owner, type Principal } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { Authenticator } from './authenticator.ts';
import { unauthenticated } from './methods/method.ts';
import type { AuthState } from './state/auth-state.ts';
import type { AuthChange } from './state/auth-store.ts';
import type { RoleRecord, TokenRecord, UserRecord } from './state/auth-records.ts';
import { mustKnowRoles, putRole, removeRole } from './custom-roles.ts';
import { hashPassword, makePassword, mustBeUncommon } from './methods/password-hash.ts';
import { hashToken, makeToken, passwordIdOf } from './state/token.ts';

export interface NewUser {
  readonly name: string;
  /** Whether the user logs in through the OIDC issuer instead of with a password. */
  readonly oidc?: boolean | undefined;
  /** Default: a generated password. */
  readonly password?: string | undefined;
  readonly grants: readonly Grant[];
}

export interface UserChange {
  readonly password?: string | undefined;
  readonly grants?: readonly Grant[] | undefined;
}

export interface NewKey {
  readonly user: string;
  readonly label?: string | undefined;
  /** Restricts the key to a subset of the user's permissions. Default: unrestricted. */
  readonly grants?: readonly Grant[] | undefined;
  readonly lifeMs?: number | undefined;
}

/** A newly issued token. `text` is not stored and cannot be retrieved later. */
export interface IssuedToken {
  readonly text: string;
  readonly record: TokenRecord;
}

type TokenDetails = Omit<TokenRecord, 'type' | 'id' | 'hash' | 'createdMs'>;

const loginLifeMs = 12 * 3_600_000;
const codeLifeMs = 60_000;

export interface UsersOptions {
  readonly authenticator: Pick<Authenticator, 'logIn'>;
  /** Whether an OIDC issuer is configured. */
  readonly hasIssuer: boolean;
  /** The base-2 logarithm of scrypt's cost parameter N. */
  readonly passwordCost: number;
  /** How long a generated password stays valid, in milliseconds; 0 for no limit. */
  readonly firstPasswordMs: number;
}

/**
 * Manages users, roles, API keys, logins and revocations. A change takes effect on this node before its
 * promise resolves, and on other nodes shortly after.
 *
 * @example
 * const key = await users.addKey({ user: 'anna', label: 'nightly import' });
 * await users.removeKey(key.record.id);
 */
export class Users {
  readonly #state: AuthState;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #options: UsersOptions;

  constructor(state: AuthState, clock: Pick<Clock, 'nowMs'>, options: UsersOptions) {
    this.#options = options;
    this.#state = state;
    this.#clock = clock;
  }

  /**
   * Creates a user. On an open server the first user must be an administrator, and creating it turns
   * authentication on.
   *
   * @throws USER_EXISTS, LAST_ADMIN
   */
  async add(
    { name, oidc = false, password: chosen, grants }: NewUser,
    caller: Owner,
  ): Promise<{ readonly user: UserRecord; readonly password: string }> {
    if (oidc && !this.#options.hasIssuer) {
      const message = `${name} could not log in: set oidc.issuer and oidc.audience first`;
      throw themisError('INVALID_FIELD', { message, details: { path: ['oidc'] } });
    }
    if (chosen !== undefined) await mustBeUncommon(chosen, name);
    const password = chosen ?? makePassword();
    const lifeMs = oidc || chosen !== undefined ? 0 : this.#options.firstPasswordMs;
    const user: UserRecord = {
      type: 'user',
      name,
      ...(oidc ? {} : { password: await hashPassword(password, this.#options.passwordCost) }),
      ...(lifeMs === 0 ? {} : { passwordEndsMs: this.#clock.nowMs() + lifeMs }),
      grants,
      createdMs: this.#clock.nowMs(),
    };
    await this.#change(async (change) => {
      // Two concurrent callers that both found the server open must not both become its first
      // administrator.
      if (caller.principal.type === 'unrestricted' && change.users().length > 0) {
        throw denial({ type: 'anonymous' }, { permission: 'access:manage', ...caller });
      }
      if (change.user(name) !== undefined) {
        throw themisError('USER_EXISTS', { message: `there is a user ${name}` });
      }
      mustKnowRoles(change, grants);
      await change.put(user);
    });
    return { user, password };
  }

  /**
   * Changes a user's password or grants. A new password ends the user's logins but keeps the API keys.
   *
   * @param self The caller, if users are changing their own password.
   * @throws USER_NOT_FOUND, LAST_ADMIN
   */
  async alter(
    name: string,
    { password, grants }: UserChange,
    self?: Principal,
  ): Promise<UserRecord> {
    if (password !== undefined) await mustBeUncommon(password, name);
    const hash =
      password === undefined ? undefined : await hashPassword(password, this.#options.passwordCost);
    return this.#change(async (change) => {
      if (self !== undefined) assertStillValid(change, self);
      const user = mustUser(change, name);
      mustKnowRoles(change, grants);
      const next = {
        ...user,
        ...(hash === undefined ? {} : { password: hash, passwordEndsMs: undefined }),
        grants: grants ?? user.grants,
      };
      await change.put(next);
      if (hash !== undefined)
        await removeTokens(change, (token) => token.user === name && token.kind !== 'key');
      return next;
    });
  }

  /**
   * Removes a user with all of the user's API keys and logins.
   *
   * @throws USER_NOT_FOUND, LAST_ADMIN
   */
  async remove(name: string): Promise<void> {
    await this.#change(async (change) => {
      await change.remove(mustUser(change, name));
      await removeTokens(change, (token) => token.user === name);
    });
  }

  /**
   * Revokes a certificate on every node and ends the logins created with it. A revocation cannot be
   * undone.
   */
  async revoke({
    serial,
    who,
    reason,
  }: {
    serial: string;
    who: string;
    reason?: string | undefined;
  }): Promise<void> {
    const record = { type: 'revocation', serial, who, createdMs: this.#clock.nowMs() } as const;
    await this.#change(async (change) => {
      await change.put({ ...record, ...(reason === undefined ? {} : { reason }) });
      await removeTokens(change, ({ parent }) => parent === serial);
    });
  }

  putRole(role: Omit<RoleRecord, 'type'>): Promise<void> {
    return this.#change((change) => putRole(change, role));
  }

  removeRole(name: string): Promise<void> {
    return this.#change((change) => removeRole(change, name));
  }

  /**
   * Issues an API key.
   *
   * @throws USER_NOT_FOUND
   */
  addKey({ user, label, grants, lifeMs }: NewKey): Promise<IssuedToken> {
    return this.#addToken(() => ({
      kind: 'key',
      user,
      ...(label === undefined ? {} : { label }),
      ...(grants === undefined ? {} : { grants }),
      ...(lifeMs === undefined ? {} : { expiresMs: this.#clock.nowMs() + lifeMs }),
    }));
  }

  async removeKey(id: string): Promise<void> {
    await this.#change(async (change) => {
      const token = change.tokens().find((one) => one.id === id && one.kind === 'key');
      if (token === undefined) {
        throw themisError('USER_NOT_FOUND', {
          message: `there is no API key ${JSON.stringify(id.slice(0, 100))}`,
        });
      }
      await change.remove(token);
      await removeTokens(change, ({ parent }) => parent === id);
    });
  }

  /**
   * Checks a password and issues a login token.
   *
   * @throws UNAUTHENTICATED, TOO_MANY_REQUESTS
   */
  async logIn(name: string, password: string, address: string): Promise<IssuedToken> {
    const principal = await this.#checkPassword(name, password, address);
    return this.#addToken((change) => {
      assertStillValid(change, principal);
      return { kind: 'login', user: name, expiresMs: this.#clock.nowMs() + loginLifeMs };
    });
  }

  async #checkPassword(name: string, password: string, address: string): Promise<Principal> {
    // The password may have been set through another node just now.
    await this.#state.refresh();
    return this.#options.authenticator.logIn(name, password, address);
  }

  /** Issues a one-time code that logs a browser in as the caller. */
  addCode(principal: Principal): Promise<IssuedToken> {
    if (!('name' in principal)) throw unauthenticated('log in before requesting a code');
    // The resulting login could bypass the router and its restrictions.
    if (principal.via !== undefined)
      throw unauthenticated(
        'a router without the capability admin cannot request a code; connect to a node directly',
      );
    return this.#addToken((change) => {
      const token = assertStillValid(change, principal);
      const parent = token?.kind === 'key' ? token.id : (token?.parent ?? principal.certificate);
      // The resulting login must not outlive the token that requested the code.
      const endsMs = token?.expiresMs;
      return {
        kind: 'code',
        user: principal.name,
        ...limitsOf(principal.type === 'operator' ? principal : { grants: token?.grants, parent }),
        ...(endsMs === undefined ? {} : { endsMs }),
        expiresMs: this.#clock.nowMs() + codeLifeMs,
      };
    });
  }

  /**
   * Exchanges a one-time code for a login token.
   *
   * @throws UNAUTHENTICATED if the code is unknown, used or expired.
   */
  logInByCode(code: string): Promise<IssuedToken> {
    const now = this.#clock.nowMs();
    return this.#addToken(async (change) => {
      const hash = hashToken(code);
      const found = change.tokens().find((one) => one.kind === 'code' && one.hash === hash);
      if (found === undefined || found.expiresMs! <= now) {
        throw unauthenticated('the code is not valid: it was used, or is older than a minute');
      }
      await change.remove(found);
      return {
        kind: 'login',
        user: found.user,
        ...limitsOf(found),
        expiresMs: Math.min(now + loginLifeMs, found.endsMs ?? Infinity),
      };
    });
  }

  /** Ends the login that authenticated the principal. Has no effect on API keys. */
  async logOut(principal: Principal): Promise<void> {
    const id = 'token' in principal ? principal.token : undefined;
    if (id === undefined) return;
    await this.#change((change) =>
      removeTokens(change, (token) => token.id === id && token.kind === 'login'),
    );
  }

  /** Saves the time of last use for each login ID. */
  noteUses(uses: ReadonlyMap<string, number>): Promise<void> {
    return this.#change(async (change) => {
      for (const token of change.tokens()) {
        const usedMs = uses.get(token.id) ?? 0;
        if (usedMs > (token.usedMs ?? 0)) await change.put({ ...token, usedMs });
      }
    });
  }

  /**
   * Returns the caller's active logins.
   *
   * @throws UNAUTHENTICATED
   */
  async loginsOf(principal: Principal): Promise<readonly TokenRecord[]> {
    if (!('name' in principal)) throw unauthenticated('log in first');
    await this.#state.refresh();
    return this.#state.snapshot
      .tokens('login')
      .filter(
        (login) =>
          login.user === principal.name &&
          (login.certificate !== undefined) === (principal.type === 'operator') &&
          this.#state.loginActivity.endOf(login) > this.#clock.nowMs(),
      );
  }

  /** @throws UNAUTHENTICATED if the old password is wrong. */
  async changeOwnPassword(
    { principal, address }: { readonly principal: Principal; readonly address: string },
    { old, next }: { readonly old: string; readonly next: string },
  ): Promise<void> {
    if (principal.type !== 'user') throw unauthenticated('log in first');
    const self = await this.#checkPassword(principal.name, old, address);
    if (next === old)
      throw themisError('INVALID_FIELD', {
        message: 'the new password must differ from the old one',
        details: { path: ['new'] },
      });
    await this.alter(principal.name, { password: next }, self);
  }

  /** Issues a token. `describe` runs inside the transaction that stores it. */
  #addToken(
    describe: (change: AuthChange) => TokenDetails | Promise<TokenDetails>,
  ): Promise<IssuedToken> {
    return this.#change(async (change) => {
      const details = await describe(change);
      const { id, text } = makeToken(details.kind);
      const createdMs = this.#clock.nowMs();
      const record: TokenRecord = {
        type: 'token',
        id,
        hash: hashToken(text),
        createdMs,
        ...details,
      };
      mustKnowRoles(change, details.grants);
      if (details.certificate === undefined) mustUser(change, details.user);
      await removeTokens(change, ({ expiresMs = Infinity }) => expiresMs <= createdMs);
      await change.put(record);
      if (!change.hasSecret)
        await change.put({ type: 'secret', secret: randomBytes(32).toString('base64') });
      return { text, record };
    });
  }

  async #change<Result>(work: (change: AuthChange) => Promise<Result>): Promise<Result> {
    const result = await this.#state.store.change(work);
    await this.#state.refresh();
    return result;
  }
}

type Limits = Pick<TokenRecord, 'certificate' | 'capabilities' | 'grants' | 'parent'>;

/** Copies the restrictions of a credential, which a login created from it inherits. */
function limitsOf(from: { readonly [Name in keyof Limits]?: Limits[Name] | undefined }): Limits {
  const { certificate, capabilities, grants, parent } = from;
  return {
    ...(parent === undefined ? {} : { parent }),
    ...(certificate === undefined ? {} : { certificate }),
    ...(capabilities === undefined ? {} : { capabilities }),
    ...(grants === undefined ? {} : { grants }),
  };
}

/**
 * Checks a principal's credentials again inside the transaction, and returns its token, if any. The node
 * that authenticated the request may have had a stale snapshot, which is not good enough for a change
 * that outlives the request.
 *
 * @throws UNAUTHENTICATED if the credentials are no longer valid.
 */
function assertStillValid(change: AuthChange, principal: Principal): TokenRecord | undefined {
  if (!('name' in principal)) throw unauthenticated('log in first');
  const { name, certificate, token: id } = principal;
  const token = change.tokens().find((one) => one.id === id);
  const hasEnded =
    (id !== undefined && token === undefined) ||
    (certificate !== undefined && change.isRevoked(certificate)) ||
    ('passwordId' in principal &&
      principal.passwordId !== passwordIdOf(change.user(name)?.password));
  if (hasEnded)
    throw unauthenticated('the credentials of this request are no longer valid: log in again');
  return token;
}

function mustUser(change: AuthChange, name: string): UserRecord {
  const found = change.user(name);
  if (found !== undefined) return found;
  throw themisError('USER_NOT_FOUND', {
    message: `there is no user ${JSON.stringify(name.slice(0, 100))}`,
  });
}

async function removeTokens(
  change: AuthChange,
  matches: (token: TokenRecord) => boolean,
): Promise<void> {
  for (const token of change.tokens()) if (matches(token)) await change.remove(token);
}
