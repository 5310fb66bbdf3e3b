import { randomBytes } from 'node:crypto';
import type { Clock } from '@themisdb/base';
import { denial, type Grant, type Owner, type Principal } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { ServerConfig } from '../config/server-config.ts';
import { unauthenticated, type Access } from './access.ts';
import type { AccessChange } from './access-store.ts';
import type { RoleRecord, TokenRecord, UserRecord } from './access-records.ts';
import { mustKnowRoles, putRole, removeRole } from './own-roles.ts';
import { makePassword, mustBeUncommon } from './password.ts';
import { hashToken, makeToken, passwordIdOf } from './token.ts';

export interface NewUser {
  readonly name: string;
  /** Whether the user proves who they are by tokens of the OIDC issuer, and has no password. */
  readonly oidc?: boolean | undefined;
  /** Default: a random one. */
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
  /** Less than what the user may do. Default: the same. */
  readonly grants?: readonly Grant[] | undefined;
  readonly lifeMs?: number | undefined;
}

/** A token that was just made. Its text is known only now. */
export interface MadeToken {
  readonly text: string;
  readonly record: TokenRecord;
}

type TokenFacts = Omit<TokenRecord, 'type' | 'id' | 'hash' | 'createdMs'>;

const loginLifeMs = 12 * 3_600_000;
const codeLifeMs = 60_000;

/**
 * Changes users, API keys and logins. Everything takes effect on this node before the promise resolves,
 * and on others a moment later.
 */
export class Users {
  readonly #access: Access;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #firstPasswordMs: number;

  constructor(
    access: Access,
    clock: Pick<Clock, 'nowMs'>,
    { certs, limits }: Pick<ServerConfig, 'certs' | 'limits'>,
  ) {
    // Without certificates, nobody could help the last administrator back in.
    this.#firstPasswordMs = certs === '' ? 0 : limits.firstPasswordMs;
    this.#access = access;
    this.#clock = clock;
  }

  /**
   * Creates a user; the first one has to be an administrator, and closes the server to everybody else.
   * USER_EXISTS, LAST_ADMIN.
   */
  async add(
    { name, oidc = false, password: chosen, grants }: NewUser,
    caller: Owner,
  ): Promise<{ readonly user: UserRecord; readonly password: string }> {
    if (oidc && !this.#access.hasIssuer) {
      const message = `${name} could not log in: set oidc.issuer and oidc.audience first`;
      throw themisError('INVALID_FIELD', { message, details: { path: ['oidc'] } });
    }
    if (chosen !== undefined) await mustBeUncommon(chosen, name);
    const password = chosen ?? makePassword();
    const lifeMs = oidc || chosen !== undefined ? 0 : this.#firstPasswordMs;
    const user: UserRecord = {
      type: 'user',
      name,
      ...(oidc ? {} : { password: await this.#access.hashPassword(password) }),
      ...(lifeMs === 0 ? {} : { passwordEndsMs: this.#clock.nowMs() + lifeMs }),
      grants,
      createdMs: this.#clock.nowMs(),
    };
    await this.#change(async (change) => {
      // Two who find the server open must not both become its first administrator.
      if (caller.principal.type === 'anyone' && change.users().length > 0) {
        throw denial({ type: 'stranger' }, { permission: 'access:manage', ...caller });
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
   * A new password ends all logins of the user; API keys stay. `self` is given when users change their own.
   * USER_NOT_FOUND, LAST_ADMIN.
   */
  async alter(
    name: string,
    { password, grants }: UserChange,
    self?: Principal,
  ): Promise<UserRecord> {
    if (password !== undefined) await mustBeUncommon(password, name);
    const hash = password === undefined ? undefined : await this.#access.hashPassword(password);
    return this.#change(async (change) => {
      if (self !== undefined) mustStillHold(change, self);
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

  /** Also removes the keys and logins of the user. USER_NOT_FOUND, LAST_ADMIN. */
  async remove(name: string): Promise<void> {
    await this.#change(async (change) => {
      await change.remove(mustUser(change, name));
      await removeTokens(change, (token) => token.user === name);
    });
  }

  /**
   * Ends what the certificate with this serial number proves, on every node. It cannot be taken back: make
   * a new certificate instead.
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

  /** USER_NOT_FOUND. */
  addKey({ user, label, grants, lifeMs }: NewKey): Promise<MadeToken> {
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

  /** UNAUTHENTICATED, TOO_MANY_REQUESTS. */
  async logIn(name: string, password: string, address: string): Promise<MadeToken> {
    const principal = await this.#checkPassword(name, password, address);
    return this.#addToken((change) => {
      mustStillHold(change, principal);
      return { kind: 'login', user: name, expiresMs: this.#clock.nowMs() + loginLifeMs };
    });
  }

  async #checkPassword(name: string, password: string, address: string): Promise<Principal> {
    // It may have been set on another node a moment ago.
    await this.#access.refresh();
    return this.#access.logIn(name, password, address);
  }

  /** Makes a code by which whoever opens it in a browser is logged in as the caller. */
  addCode(principal: Principal): Promise<MadeToken> {
    if (!('name' in principal)) throw unauthenticated('a code needs somebody who has logged in');
    // The login could be used past the router, with all rights.
    if (principal.via !== undefined)
      throw unauthenticated(
        'a router without the capability admin cannot ask for a code: ask a node',
      );
    return this.#addToken((change) => {
      const token = mustStillHold(change, principal);
      const parent = token?.kind === 'key' ? token.id : (token?.parent ?? principal.certificate);
      // A code made with a token must not prolong it.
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

  /** Uses up the code. UNAUTHENTICATED if it was used, is too old or never existed. */
  logInByCode(code: string): Promise<MadeToken> {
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

  /** Ends the login that the principal came by. API keys have to be removed. */
  async logOut(principal: Principal): Promise<void> {
    const id = 'token' in principal ? principal.token : undefined;
    if (id === undefined) return;
    await this.#change((change) =>
      removeTokens(change, (token) => token.id === id && token.kind === 'login'),
    );
  }

  /** Stores when logins were last used, by their ids. */
  noteUses(uses: ReadonlyMap<string, number>): Promise<void> {
    return this.#change(async (change) => {
      for (const token of change.tokens()) {
        const usedMs = uses.get(token.id) ?? 0;
        if (usedMs > (token.usedMs ?? 0)) await change.put({ ...token, usedMs });
      }
    });
  }

  /** The logins of the caller that have not ended. UNAUTHENTICATED. */
  async loginsOf(principal: Principal): Promise<readonly TokenRecord[]> {
    if (!('name' in principal)) throw unauthenticated('log in first');
    await this.#access.refresh();
    return this.#access.book
      .tokens('login')
      .filter(
        (login) =>
          login.user === principal.name &&
          (login.certificate !== undefined) === (principal.type === 'operator') &&
          this.#access.loginUses.endOf(login) > this.#clock.nowMs(),
      );
  }

  /** UNAUTHENTICATED when the old password is wrong. */
  async changeOwnPassword(
    { principal, address }: { readonly principal: Principal; readonly address: string },
    { old, next }: { readonly old: string; readonly next: string },
  ): Promise<void> {
    if (principal.type !== 'user') throw unauthenticated('log in first');
    const self = await this.#checkPassword(principal.name, old, address);
    if (next === old)
      throw themisError('INVALID_FIELD', {
        message: 'the new password is the old one',
        details: { path: ['new'] },
      });
    await this.alter(principal.name, { password: next }, self);
  }

  /** `describe` runs in the transaction that stores the token. */
  #addToken(
    describe: (change: AccessChange) => TokenFacts | Promise<TokenFacts>,
  ): Promise<MadeToken> {
    return this.#change(async (change) => {
      const facts = await describe(change);
      const { id, text } = makeToken(facts.kind);
      const createdMs = this.#clock.nowMs();
      const record: TokenRecord = { type: 'token', id, hash: hashToken(text), createdMs, ...facts };
      mustKnowRoles(change, facts.grants);
      if (facts.certificate === undefined) mustUser(change, facts.user);
      await removeTokens(change, ({ expiresMs = Infinity }) => expiresMs <= createdMs);
      await change.put(record);
      if (!change.hasSecret)
        await change.put({ type: 'secret', secret: randomBytes(32).toString('base64') });
      return { text, record };
    });
  }

  async #change<Result>(work: (change: AccessChange) => Promise<Result>): Promise<Result> {
    const result = await this.#access.store.change(work);
    await this.#access.refresh();
    return result;
  }
}

type Limits = Pick<TokenRecord, 'certificate' | 'capabilities' | 'grants' | 'parent'>;

/** A login that is made with other credentials may do no more than they. */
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
 * Credentials are checked when a request arrives, perhaps by a node that has not heard of their end. What outlasts
 * the request checks them again in its transaction. Returns their token, if any. UNAUTHENTICATED.
 */
function mustStillHold(change: AccessChange, principal: Principal): TokenRecord | undefined {
  if (!('name' in principal)) throw unauthenticated('log in first');
  const { name, certificate, token: id } = principal;
  const token = change.tokens().find((one) => one.id === id);
  const hasEnded =
    (id !== undefined && token === undefined) ||
    (certificate !== undefined && change.isRevoked(certificate)) ||
    ('passwordId' in principal &&
      principal.passwordId !== passwordIdOf(change.user(name)?.password));
  if (hasEnded)
    throw unauthenticated('the credentials of this request have just ended: log in again');
  return token;
}

function mustUser(change: AccessChange, name: string): UserRecord {
  const found = change.user(name);
  if (found !== undefined) return found;
  throw themisError('USER_NOT_FOUND', {
    message: `there is no user ${JSON.stringify(name.slice(0, 100))}`,
  });
}

async function removeTokens(
  change: AccessChange,
  matches: (token: TokenRecord) => boolean,
): Promise<void> {
  for (const token of change.tokens()) if (matches(token)) await change.remove(token);
}
