import { isThemisError, retentionNowMs, type Clock } from '@themisdb/base';
import { isDeepEqual } from '@themisdb/catalog';
import {
  allNamespaces,
  anonymous,
  backgroundWorker,
  denial,
  type Grant,
  type Owner,
  type Permission,
  personOf,
  type Principal,
  refusedForBrowsers,
  type RoleChange,
  type RoleEdit,
  type SqlRole,
  systemNamespace,
} from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { Transaction } from '@themisdb/storage';
import type { Authenticator } from './authenticator.ts';
import { passwordHolder } from './state/claims.ts';
import { unauthenticated } from './methods/method.ts';
import type { AuthState } from './state/auth-state.ts';
import { ensureSecret, type AuthChange } from './state/auth-store.ts';
import {
  isFullAdmin,
  type RoleRecord,
  type TokenRecord,
  type UserRecord,
} from './state/auth-records.ts';
import { mustKnowRoles, putRole, removeRole } from './custom-roles.ts';
import { hashPassword, isCommon, makePassword, mustBeUncommon } from './methods/password-hash.ts';
import { makeVerifier } from './methods/scram.ts';
import { hashToken, makeToken, passwordIdOf, idOfToken } from './state/token.ts';
import { TokenTree } from './state/token-tree.ts';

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

/** The caller of a change, and the permission that allowed its request. */
export interface Requester extends Owner {
  readonly permission: Permission | undefined;
}

type TokenDetails = Omit<TokenRecord, 'type' | 'id' | 'hash' | 'createdMs'>;

const loginLifeMs = 12 * 3_600_000;
const codeLifeMs = 60_000;
const codesMax = 20;
const loginsMax = 500;
/** Lower, because there can be any number of people. */
const loginsOfPersonMax = 10;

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
 * const key = await users.addKey({ user: 'anna', label: 'nightly import' }, caller);
 * await users.removeKey(key.record.id, caller);
 */
export class Users {
  readonly #state: AuthState;
  readonly #clock: Pick<Clock, 'nowMs' | 'cluster'>;
  readonly #options: UsersOptions;

  constructor(state: AuthState, clock: Pick<Clock, 'nowMs' | 'cluster'>, options: UsersOptions) {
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
    caller: Requester,
  ): Promise<{ readonly user: UserRecord; readonly password: string }> {
    this.#state.store.mustOwnUsers();
    if (oidc && !this.#options.hasIssuer) {
      const message = `${name} could not log in: set oidc.issuer and oidc.audience first`;
      throw themisError('INVALID_FIELD', { message, details: { path: ['oidc'] } });
    }
    if (chosen !== undefined) await mustBeUncommon(chosen, name);
    const password = chosen ?? makePassword();
    const lifeMs = oidc || chosen !== undefined ? 0 : this.#options.firstPasswordMs;
    const account: Omit<UserRecord, 'oid'> = {
      type: 'user',
      name,
      ...(oidc ? {} : await this.#storedForms(password)),
      ...(lifeMs === 0 ? {} : { passwordEndsMs: this.#clock.nowMs() + lifeMs }),
      grants,
      createdMs: this.#clock.nowMs(),
    };
    const user = await this.#changeFor(caller, async (change) => {
      if (change.user(name) !== undefined) {
        throw themisError('USER_EXISTS', { message: `there is a user ${name}` });
      }
      mustKnowRoles(change, grants);
      const record = { ...account, oid: change.snapshot().nextUserOid };
      await change.put(record);
      return record;
    });
    return { user, password };
  }

  /** Creates an administrator on the server's own behalf, unless there are users other than the roles of an open server. */
  async addFirst(name: string, password: string): Promise<void> {
    await this.#state.refresh();
    if (this.#state.snapshot.users().some((user) => !user.leavesOpen || user.name === name)) return;
    await this.add(
      { name, password, grants: [{ role: 'admin', namespaces: [allNamespaces] }] },
      { principal: backgroundWorker, namespace: systemNamespace, permission: 'access:manage' },
    );
  }

  async #storedForms(password: string): Promise<{ password: string; scram: string }> {
    const { passwordCost } = this.#options;
    return {
      password: await hashPassword(password, passwordCost),
      scram: await makeVerifier(password, passwordCost),
    };
  }

  /**
   * Changes a user's password or grants. A new password ends the user's logins but keeps the API keys.
   *
   * @throws USER_NOT_FOUND, LAST_ADMIN
   */
  async alter(
    name: string,
    { password, grants }: UserChange,
    caller: Requester,
  ): Promise<UserRecord> {
    this.#state.store.mustOwnUsers();
    if (password !== undefined) await mustBeUncommon(password, name);
    const hash = password === undefined ? undefined : await this.#storedForms(password);
    return this.#changeFor(caller, async (change) => {
      const user = mustUser(change, name);
      mustKnowRoles(change, grants);
      if (grants !== undefined) mustNotFollowGroups(user);
      const passwordEndsMs = user.sql?.hasValidUntil === true ? user.passwordEndsMs : undefined;
      const next = {
        ...user,
        ...(hash === undefined ? {} : { ...hash, passwordEndsMs, hasCommonPassword: undefined }),
        grants: grants ?? user.grants,
      };
      await change.put(next);
      if (hash !== undefined)
        await removeTokens(change, (token) => token.user === name && token.kind !== 'key');
      return next;
    });
  }

  /**
   * Removes a user with all of the user's API keys and logins, as part of a transaction.
   *
   * @throws USER_NOT_FOUND, LAST_ADMIN
   */
  remove(name: string, caller: Requester, transaction: Transaction): Promise<RoleChange> {
    return this.#changeWithin(transaction, caller, async (change) => {
      await change.remove(mustUser(change, name));
      await removeTokens(change, (token) => token.user === name);
      for (const { sql, ...member } of change.users())
        if (sql?.memberOf.includes(name))
          await change.put({
            ...member,
            sql: { ...sql, memberOf: sql.memberOf.filter((each) => each !== name) },
          });
    });
  }

  /** See `RoleDirectory.change`. */
  changeRoles(
    { principal, namespace }: Owner,
    edit: RoleEdit,
    transaction: Transaction,
  ): Promise<RoleChange> {
    const caller = { principal, namespace, permission: 'access:manage' } as const;
    return this.#changeWithin(transaction, caller, async (change) => {
      const { sqlRoles: before, isOpen, nextUserOid } = change.snapshot();
      const after = new Map(before);
      edit(after, nextUserOid);
      for (const name of new Set([...before.keys(), ...after.keys()])) {
        const role = after.get(name);
        if (role === before.get(name)) continue;
        // A role that was dropped and created again keeps no password, grant or key.
        const old = change.user(name)?.oid === role?.oid ? change.user(name) : undefined;
        // A dropped role takes its memberships with it.
        const kept = before.get(name)?.memberOf.filter((each) => after.has(each));
        const changesRoles =
          role?.isSuperuser !== before.get(name)?.isSuperuser || !isDeepEqual(role?.memberOf, kept);
        if (old !== undefined && role !== undefined && changesRoles) mustNotFollowGroups(old);
        if (role === undefined) await change.remove(mustUser(change, name));
        else await change.put(await this.#recordOf(role, old, isOpen));
        if (old === undefined || role!.password !== undefined)
          await removeTokens(
            change,
            (token) => token.user === name && (old === undefined || token.kind !== 'key'),
          );
      }
    });
  }

  async #changeWithin(
    transaction: Transaction,
    caller: Requester,
    work: (change: AuthChange) => Promise<void>,
  ): Promise<RoleChange> {
    this.#state.store.mustOwnUsers();
    const isRevocation = await this.#state.store.changeWithin(transaction, async (change) => {
      mustStillBeAllowed(change, caller);
      await work(change);
      return change.isRevocation();
    });
    const apply = (): Promise<void> =>
      this.#state.catchUp().catch((error: unknown) => {
        // The commit stands, and a later poll finds it.
        if (!isThemisError(error)) throw error;
      });
    return { isRevocation, apply };
  }

  async #recordOf(
    { name, oid, isSuperuser, password, passwordEndsMs, ...sql }: SqlRole,
    old: UserRecord | undefined,
    leavesOpen: boolean,
  ): Promise<UserRecord> {
    const record = old ?? {
      type: 'user',
      name,
      oid,
      grants: [],
      leavesOpen,
      createdMs: this.#clock.nowMs(),
    };
    const { password: _hash, scram: _scram, hasCommonPassword: _flag, ...withoutPassword } = record;
    const isNew = typeof password === 'string';
    if (isNew && !leavesOpen) await mustBeUncommon(password, name);
    return {
      ...(password === undefined ? record : withoutPassword),
      ...(isNew && (await this.#storedForms(password))),
      ...(isNew && leavesOpen && (await isCommon(password, name)) && { hasCommonPassword: true }),
      passwordEndsMs,
      grants: [
        ...record.grants.filter((each) => !isFullAdmin(each)),
        ...(isSuperuser ? [{ role: 'admin', namespaces: [allNamespaces] }] : []),
      ],
      sql,
    };
  }

  /**
   * Revokes a certificate on every node and ends the logins created with it. A revocation cannot be
   * undone.
   */
  async revoke(
    {
      serial,
      who,
      reason,
      isOfThisNode,
    }: {
      serial: string;
      who: string;
      reason?: string | undefined;
      /** Such a node is cut off from then on, so it cannot wait for the others. No client uses its certificate. */
      isOfThisNode?: boolean;
    },
    caller: Requester,
  ): Promise<void> {
    const record = { type: 'revocation', serial, who, createdMs: this.#clock.nowMs() } as const;
    await this.#change(async (change) => {
      mustStillBeAllowed(change, caller);
      // A repetition completes the revocation, and keeps its record.
      if (!change.isRevoked(serial))
        await change.put({ ...record, ...(reason === undefined ? {} : { reason }) });
      await removeTokens(change, ({ parent }) => parent === serial);
    });
    if (isOfThisNode !== true) await this.#state.fence.enforce();
  }

  putRole(role: Omit<RoleRecord, 'type'>, caller: Requester): Promise<void> {
    this.#state.store.mustOwnUsers();
    return this.#changeFor(caller, (change) => putRole(change, role));
  }

  removeRole(name: string, caller: Requester): Promise<void> {
    this.#state.store.mustOwnUsers();
    return this.#changeFor(caller, (change) => removeRole(change, name));
  }

  /**
   * Issues an API key.
   *
   * @throws USER_NOT_FOUND
   */
  addKey({ user, label, grants, lifeMs }: NewKey, caller: Requester): Promise<IssuedToken> {
    this.#state.store.mustOwnUsers();
    return this.#addToken((change) => {
      mustStillBeAllowed(change, caller);
      return {
        kind: 'key',
        user,
        ...(label === undefined ? {} : { label }),
        ...(grants === undefined ? {} : { grants }),
        ...(lifeMs === undefined ? {} : { expiresMs: this.#clock.nowMs() + lifeMs }),
      };
    });
  }

  async removeKey(id: string, caller: Requester): Promise<void> {
    this.#state.store.mustOwnUsers();
    await this.#changeFor(caller, async (change) => {
      const token = change.tokens().find((one) => one.id === id && one.kind === 'key');
      if (token === undefined) {
        throw themisError('USER_NOT_FOUND', {
          message: `there is no API key ${JSON.stringify(id.slice(0, 100))}`,
        });
      }
      await removeTokens(change, (one) => one.id === id);
    });
  }

  /**
   * Checks a password and issues a login token.
   *
   * @param isForBrowser Whether the token is a browser's credential.
   * @throws UNAUTHENTICATED, TOO_MANY_REQUESTS
   */
  async logIn(
    name: string,
    password: string,
    address: string,
    isForBrowser = false,
  ): Promise<IssuedToken> {
    const principal = await this.#checkPassword(name, password, address);
    return this.#addToken((change) => {
      assertStillValid(change, principal);
      return {
        kind: 'login',
        user: name,
        expiresMs: this.#clock.nowMs() + loginLifeMs,
        ...(isForBrowser && { person: passwordHolder }),
      };
    });
  }

  async #checkPassword(name: string, password: string, address: string): Promise<Principal> {
    // The password may have been set through another node just now.
    await this.#state.refresh();
    return this.#options.authenticator.logIn(name, password, address);
  }

  /**
   * Issues a one-time code that logs a browser in as the caller.
   *
   * @throws UNAUTHENTICATED, TOO_MANY_REQUESTS
   */
  addCode(principal: Principal): Promise<IssuedToken> {
    if (!('name' in principal)) throw unauthenticated('log in before requesting a code');
    // The login would outlive the token's key, and reach other namespaces.
    if ('signed' in principal) throw refusedForBrowsers('a login code', 'Log in with a password.');
    // Refuse requests that came through a restricted router, because the resulting login could bypass
    // its restrictions.
    if (principal.via !== undefined)
      throw unauthenticated(
        'a router without the capability admin cannot request a code; connect to a node directly',
      );
    return this.#addToken((change) => {
      const token = assertStillValid(change, principal);
      const parent = token?.id ?? principal.certificate;
      // The resulting login must not outlive the credential that requested the code.
      const { endsMs } = principal;
      return {
        kind: 'code',
        user: principal.name,
        ...limitsOf(
          principal.type === 'operator'
            ? { ...principal, parent }
            : { grants: token?.grants, parent, person: principal.person },
        ),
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
  async logInByCode(code: string): Promise<IssuedToken> {
    const hash = hashToken(code);
    // Check the code against the snapshot first, so that anonymous callers cannot start transactions by
    // guessing.
    const id = idOfToken(code);
    if (id !== undefined && this.#state.snapshot.token(id) === undefined)
      await this.#state.catchUp();
    if (this.#state.snapshot.token(id ?? '')?.hash !== hash) throw invalidCode();
    const now = this.#clock.nowMs();
    return this.#addToken(async (change) => {
      const found = change.tokens().find((one) => one.kind === 'code' && one.hash === hash);
      if (found === undefined || found.expiresMs! <= now) throw invalidCode();
      await change.remove(found);
      return {
        kind: 'login',
        user: found.user,
        ...limitsOf(found),
        expiresMs: Math.min(now + loginLifeMs, found.endsMs ?? Infinity),
      };
    });
  }

  /**
   * Ends the login with which the principal authenticated, and every login and one-time code derived
   * from that login. API keys are not affected.
   *
   * @param successor A new login that replaces the current one. If the new login was derived from the
   * current one, nothing is ended, because the new login would end too.
   * @throws REVOCATION_INCOMPLETE
   */
  async logOut(principal: Principal, successor?: TokenRecord): Promise<void> {
    const id = 'token' in principal ? principal.token : undefined;
    if (id === undefined || this.#state.snapshot.token(id)?.kind === 'key') return;
    await this.#change(async (change) => {
      if (
        successor !== undefined &&
        new TokenTree(change.tokens()).ancestors(successor).includes(id)
      )
        return;
      await removeTokens(change, (token) => token.id === id && token.kind === 'login');
    });
    // A new login must not fail because of the one that it replaces.
    if (successor !== undefined) return;
    const { fence } = this.#state;
    await (personOf(principal) === undefined ? fence.enforce() : fence.announce());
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
          (login.person?.id ?? '') === (personOf(principal)?.id ?? '') &&
          (login.certificate !== undefined) === (principal.type === 'operator') &&
          this.#state.loginActivity.endOf(login) > this.#clock.nowMs(),
      );
  }

  /** @throws UNAUTHENTICATED if the old password is wrong. */
  async changeOwnPassword(
    { principal, address }: { readonly principal: Principal; readonly address: string },
    { old, next }: { readonly old: string; readonly next: string },
  ): Promise<void> {
    this.#state.store.mustOwnUsers();
    if (principal.type !== 'user') throw unauthenticated('log in first');
    const self = await this.#checkPassword(principal.name, old, address);
    if (next === old)
      throw themisError('INVALID_FIELD', {
        message: 'the new password must differ from the old one',
        details: { path: ['new'] },
      });
    await this.alter(
      principal.name,
      { password: next },
      { principal: self, namespace: systemNamespace, permission: 'public' },
    );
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
      const expiredMs = retentionNowMs(this.#clock);
      await removeTokens(change, ({ expiresMs = Infinity }) => expiresMs <= expiredMs);
      await this.#makeRoom(change, record);
      await change.put(record);
      await ensureSecret(change);
      return { text, record };
    });
  }

  /**
   * Limits the number of codes and logins derived from one API key, certificate, password or person, by evicting
   * the least recently used login. The limit is needed because every change to the auth records reads
   * all tokens.
   */
  async #makeRoom(change: AuthChange, record: TokenRecord): Promise<void> {
    if (record.kind === 'key') return;
    const tree = new TokenTree(change.tokens());
    const peers = tree.peersOf(record).filter(({ expiresMs }) => expiresMs! > record.createdMs);
    const max =
      record.kind === 'code' ? codesMax : record.person?.id ? loginsOfPersonMax : loginsMax;
    if (peers.length < max) return;
    const { loginActivity } = this.#state;
    const [oldest] = peers
      .filter(({ id, kind }) => kind === 'login' && id !== record.parent && !tree.isParent(id))
      .toSorted((a, b) => loginActivity.endOf(a) - loginActivity.endOf(b));
    if (oldest !== undefined) return change.remove(oldest);
    throw themisError('TOO_MANY_REQUESTS', {
      message: `${record.user} has ${max} ${record.kind}s already; use or end some, or wait until they expire`,
      details: { limit: `${record.kind}s`, max },
      retryAfterMs: codeLifeMs,
    });
  }

  async #changeFor<Result>(
    caller: Requester,
    work: (change: AuthChange) => Promise<Result>,
  ): Promise<Result> {
    const { result, isRevocation } = await this.#change(async (change) => {
      mustStillBeAllowed(change, caller);
      return { result: await work(change), isRevocation: change.isRevocation() };
    });
    if (isRevocation) await this.#state.fence.enforce();
    return result;
  }

  async #change<Result>(work: (change: AuthChange) => Promise<Result>): Promise<Result> {
    const result = await this.#state.store.change(work);
    await this.#state.refresh();
    return result;
  }
}

type Limits = Pick<TokenRecord, 'certificate' | 'capabilities' | 'grants' | 'parent' | 'person'>;

/** Copies the restrictions of a credential, which a login created from it inherits. */
function limitsOf(from: { readonly [Name in keyof Limits]?: Limits[Name] | undefined }): Limits {
  const { certificate, capabilities, grants, parent, person } = from;
  return {
    ...(person && { person }),
    ...(parent === undefined ? {} : { parent }),
    ...(certificate === undefined ? {} : { certificate }),
    ...(capabilities === undefined ? {} : { capabilities }),
    ...(grants === undefined ? {} : { grants }),
  };
}

/**
 * Checks a principal's credentials again inside the transaction, and returns the principal's token, if
 * any. The first check used a cached copy of the users, which may have been stale. That is not good
 * enough for a permanent change, such as issuing an API key.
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

/**
 * Checks the caller's permission again inside the transaction. Hashing a new password takes a while, and
 * an administrator who was removed in the meantime must not be able to create the user.
 */
function mustStillBeAllowed(change: AuthChange, caller: Requester): void {
  const { principal, namespace, permission = 'access:manage' } = caller;
  if (principal.type !== 'unrestricted') assertStillValid(change, principal);
  if (change.snapshot().decide(principal, { permission, namespace })) return;
  // On a server without users, anyone may create the first administrator. If two callers try at once,
  // the second one is now treated as anonymous and denied.
  throw denial(principal.type === 'unrestricted' ? anonymous : principal, {
    permission,
    namespace,
  });
}

function invalidCode(): Error {
  return unauthenticated('the code is not valid: it was used, or is older than a minute');
}

function mustUser(change: AuthChange, name: string): UserRecord {
  const found = change.user(name);
  if (found !== undefined) return found;
  throw themisError('USER_NOT_FOUND', {
    message: `there is no user ${JSON.stringify(name.slice(0, 100))}`,
  });
}

/** Removes the matching tokens and all tokens derived from them. */
async function removeTokens(
  change: AuthChange,
  matches: (token: TokenRecord) => boolean,
): Promise<void> {
  const tokens = change.tokens();
  const matching = tokens.filter(matches);
  if (matching.length === 0) return;
  for (const token of new TokenTree(tokens).withDescendants(matching)) await change.remove(token);
}

/** The next token would silently undo a change of such a user's roles. @throws INVALID_FIELD */
function mustNotFollowGroups({ name, sso, password }: UserRecord): void {
  if (sso === undefined || password !== undefined) return;
  throw themisError('INVALID_FIELD', {
    message: `the roles of ${name} follow the groups of single sign-on; change those, or the setting oidc.groups`,
    details: { path: ['grants'] },
  });
}
