import type { IncomingHttpHeaders } from 'node:http';
import { hasCode, isThemisError, type Env } from '@themisdb/base';
import {
  anyone,
  stranger,
  type Decide,
  type Need,
  type OpenDatabase,
  type Permission,
  type Principal,
} from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { Store } from '@themisdb/storage';
import type { OidcConfig } from '../config/server-config.ts';
import { AccessBook } from './access-book.ts';
import type { RevocationRecord } from './access-records.ts';
import { AccessStore } from './access-store.ts';
import { LoginGuard } from './login-guard.ts';
import { LoginUses } from './login-uses.ts';
import { OidcTokens } from './oidc.ts';
import { tokenOfSession } from './session-cookie.ts';
import { hashPassword, isPassword } from './password.ts';
import { hashToken, idOfToken, passwordIdOf } from './token.ts';

export interface AccessOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly database: OpenDatabase;
  /** This node's replica of the first shard, which has the catalogue. */
  readonly replica: Store;
  /** Setting `limits.passwordCost`. */
  readonly passwordCost: number;
  /** Setting `limits.loginIdleMs`. */
  readonly loginIdleMs: number;
  /** Whether the server has certificates. Then it is closed from the start, even without users. */
  readonly isSecured: boolean;
  readonly oidc: OidcConfig;
  /** Whether what this node reads may be old without its knowing, as it hears from no leader. */
  readonly isCutOff: () => boolean;
  /** Told of each password that was right or wrong. */
  readonly onLogin: (login: { user: string; address: string; isRight: boolean }) => void;
  /** Told of each certificate that is revoked while this node runs. */
  readonly onRevoked: (revocation: RevocationRecord) => void;
  /** Resolves when this node has applied everything that is committed. */
  readonly catchUp: () => Promise<unknown>;
}

/** The part of a request that tells who sent it. */
export interface Asker {
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
  /** Network address of the client. */
  readonly address: string;
}

/** How soon a change made on another node is seen here. */
const pollMs = 250;
/** Unknown credentials make this node catch up no more often than this. */
const catchUpMs = 100;
/** A node that is cut off serves users for this long by the rights it knows. */
const staleMs = 15 * 60_000;
/** A query holds rows, and a transaction writes, that are not checked again. */
const reliedOn: Partial<Record<Permission, readonly Permission[]>> = {
  'query:run': ['entity:read', 'encrypted:read'],
  'transaction:use': ['entity:write'],
};

/**
 * Finds out who sends a request, and decides what they may do. Users and tokens are kept in memory, and
 * read again when they change. As long as there are none, everybody may do everything.
 */
export class Access {
  readonly store: AccessStore;
  readonly loginUses: LoginUses;
  readonly #options: AccessOptions;
  readonly #guard: LoginGuard;
  readonly #startedMs: number;
  readonly #oidc: OidcTokens | undefined;
  /** When `#book` was last known to be up to date, by the monotonic clock. */
  #confirmedMs: number;
  #book: AccessBook;
  /** The state that `#book` was made from. */
  #seen: { readonly collectionId: number | undefined; readonly version: string | undefined } = {
    collectionId: undefined,
    version: undefined,
  };
  #reading: Promise<void> = Promise.resolve();
  /** The next time this node catches up; it has not begun. */
  #nextCatchUp: Promise<void> | undefined;
  #lastCatchUp: Promise<void> = Promise.resolve();
  #caughtUpMs = -Infinity;
  /** The password that was right last, by address and user: its header, and the stored hash it matched. */
  readonly #basic = new Map<
    string,
    { readonly value: string; readonly password: string; readonly principal: Principal }
  >();
  /** Tokens that `#book` has, by the header they came in, so that few requests need a hash. */
  readonly #bearers = new Map<string, { readonly principal: Principal; readonly endsMs: number }>();
  readonly #checking = new Map<string, Promise<Principal>>();
  #isClosed = false;
  /** Whether the last look for changes failed, which is logged once. */
  #hasFailed = false;
  /** Called after each change of users or tokens, so that what is no longer allowed ends. */
  onChange: (mayGoOn: Decide) => void = () => undefined;

  constructor(options: AccessOptions) {
    this.#options = options;
    this.#startedMs = options.env.clock.nowMs();
    this.store = new AccessStore(options.database, options.replica, options.isSecured);
    this.#book = new AccessBook(options.isSecured);
    this.#confirmedMs = options.env.clock.monotonicMs();
    this.#oidc = options.oidc.issuer === '' ? undefined : new OidcTokens(options.oidc, options.env);
    this.#guard = new LoginGuard(options.env.clock);
    this.loginUses = new LoginUses(options.loginIdleMs, (id) => this.#book.token(id));
    this.#poll();
  }

  get book(): AccessBook {
    return this.#book;
  }

  get hasIssuer(): boolean {
    return this.#oidc !== undefined;
  }

  /** NO_LEADER if rights may have been taken away long ago without this node hearing of it. */
  mustBeCurrent(): void {
    if (this.#options.env.clock.monotonicMs() - this.#confirmedMs < staleMs) return;
    if (!this.#hasFailed && !this.#options.isCutOff()) return;
    throw themisError('NO_LEADER', {
      message: `this node has had no leader for ${staleMs / 60_000} minutes and cannot know who may do what; ask another one`,
    });
  }

  readonly isAllowed: Decide = (principal, need) => this.#book.decide(principal, need);

  close(): void {
    this.#isClosed = true;
  }

  /**
   * Finds out who sent the request. Only credentials that were not seen before take a promise. UNAUTHENTICATED if
   * they are wrong.
   */
  identify(asker: Asker): Principal | Promise<Principal> {
    const { collectionId } = this.store;
    if (collectionId === undefined && this.#book.isOpen) return anyone;
    if (collectionId !== this.#seen.collectionId) {
      return this.refresh().then(() => this.identify(asker));
    }
    const header = asker.headers.authorization ?? bearerOfSession(asker);
    if (this.#book.isOpen) {
      if (header === undefined || this.#hasJustCaughtUp) return anyone;
      // The first user may have been created on another node a moment ago.
      return this.catchUp().then(() => this.identify(asker));
    }
    if (header === undefined) return stranger;
    const known = this.#bearers.get(header);
    if (known !== undefined && known.endsMs > this.#options.env.clock.nowMs())
      return known.principal;
    if (header.length > headerLengthMax) {
      throw unauthenticated(`the header Authorization is longer than ${headerLengthMax} bytes`);
    }
    if (asker.headers.authorization === undefined) return this.#ofSession(tokenOfSession(asker)!);
    const [, scheme, value] = /^(\w+) +([^ ]+) *$/.exec(header) ?? [];
    if (value !== undefined) {
      if (scheme!.toLowerCase() === 'bearer') return this.#ofToken(value);
      if (scheme!.toLowerCase() === 'basic') return this.#ofBasic(value, asker.address);
    }
    throw unauthenticated(
      'the header Authorization must be given once, as Bearer <token> or Basic <credentials>',
    );
  }

  /** The user if the password is right. UNAUTHENTICATED, TOO_MANY_REQUESTS. */
  async logIn(name: string, password: string, address: string): Promise<Principal> {
    const found = await this.#guard.attempt({ address, user: name }, async () => {
      const stored = this.#book.user(name)?.password;
      return (await isPassword(password, stored, this.#options.passwordCost)) ? stored : undefined;
    });
    const hasExpired = this.#hasExpired(name);
    this.#options.onLogin({ user: name, address, isRight: found !== undefined && !hasExpired });
    if (found === undefined) throw unauthenticated('the user name or the password is wrong');
    if (!hasExpired) return { type: 'user', name, passwordId: passwordIdOf(found) };
    throw unauthenticated(
      `this first password has expired; an administrator sets another with: themisdb user password ${name}`,
    );
  }

  #hasExpired(name: string): boolean {
    return (this.#book.user(name)?.passwordEndsMs ?? Infinity) <= this.#options.env.clock.nowMs();
  }

  hashPassword(password: string): Promise<string> {
    return hashPassword(password, this.#options.passwordCost);
  }

  /** Reads users and tokens again if they have changed; sees every change made before the call. */
  refresh(): Promise<void> {
    const read = this.#reading.then(() => this.#read());
    this.#reading = read.catch(() => undefined);
    return read;
  }

  /** The cookie of an ended session counts as none, or it would keep its browser from logging in again. */
  async #ofSession(token: string): Promise<Principal> {
    try {
      return await this.#ofToken(token);
    } catch (error) {
      if (hasCode(error, 'UNAUTHENTICATED')) return stranger;
      throw error;
    }
  }

  #ofToken(text: string): Principal | Promise<Principal> {
    const known = this.#tokenHolder(text);
    if (known !== undefined) return known;
    if (this.#oidc !== undefined && text.includes('.')) {
      const name = this.#oidc.nameIn(text);
      return typeof name === 'string'
        ? this.#ofIssuer(name)
        : name.then((one) => this.#ofIssuer(one));
    }
    if (idOfToken(text) === undefined) throw unknownToken();
    // It may have been made on another node a moment ago.
    return this.catchUp().then(() => {
      const found = this.#tokenHolder(text);
      if (found === undefined) throw unknownToken();
      return found;
    });
  }

  /** The issuer cannot speak for a user who has a password here, whatever names it gives out. */
  #ofIssuer(name: string, hasCaughtUp = false): Principal | Promise<Principal> {
    const user = this.#book.user(name);
    if (user !== undefined && user.password === undefined)
      return { type: 'user', name, passwordId: noPasswordId };
    if (!hasCaughtUp) return this.catchUp().then(() => this.#ofIssuer(name, true));
    throw unauthenticated(
      `the token is valid, but ${JSON.stringify(name.slice(0, 128))} has no access by single sign-on; an administrator gives it with: themisdb user add --oidc`,
    );
  }

  #tokenHolder(text: string): Principal | undefined {
    const id = idOfToken(text);
    const record = id === undefined ? undefined : this.#book.token(id);
    if (record === undefined || record.hash !== hashToken(text) || record.kind === 'code') {
      return undefined;
    }
    const { expiresMs = Infinity, user: name, certificate, id: token } = record;
    const nowMs = this.#options.env.clock.nowMs();
    if (this.loginUses.endOf(record) <= nowMs) return undefined;
    this.loginUses.note(record, nowMs);
    const principal: Principal =
      certificate === undefined
        ? { type: 'user', name, token }
        : { type: 'operator', name, token, certificate, capabilities: record.capabilities };
    this.#bearers.set(`Bearer ${text}`, {
      principal,
      endsMs: Math.min(expiresMs, nowMs + bearerMs),
    });
    return principal;
  }

  #ofBasic(value: string, address: string): Principal | Promise<Principal> {
    const text = Buffer.from(value, 'base64').toString();
    const colon = text.indexOf(':');
    if (colon === -1) throw unauthenticated('the header Authorization holds no user and password');
    const name = text.slice(0, colon);
    const pair = `${address} ${name}`;
    const known = this.#basic.get(pair);
    if (
      known?.value === value &&
      this.#book.user(name)?.password === known.password &&
      !this.#hasExpired(name)
    ) {
      return known.principal;
    }
    // After one guess the right password has to pass the guard too, or a blocked sender could go on guessing.
    this.#basic.delete(pair);
    const attempt = `${address} ${value}`;
    const checking = this.#checking.get(attempt);
    if (checking !== undefined) return checking;
    const check = this.#checkBasic(name, text.slice(colon + 1), address)
      .then(({ password, principal }) => {
        if (password !== undefined) this.#basic.set(pair, { value, password, principal });
        if (this.#basic.size > basicMax) this.#basic.delete([...this.#basic.keys()][0]!);
        return principal;
      })
      .finally(() => this.#checking.delete(attempt));
    this.#checking.set(attempt, check);
    return check;
  }

  /** Resolves to the user, and the stored hash that the password matches. */
  async #checkBasic(
    name: string,
    given: string,
    address: string,
  ): Promise<{ principal: Principal; password: string | undefined }> {
    // The user may have been created, or the password changed, on another node a moment ago.
    await this.catchUp();
    // Read before the check: if the password is changed meanwhile, the old one must not be remembered as right.
    const password = this.#book.user(name)?.password;
    return { principal: await this.logIn(name, given, address), password };
  }

  get #hasJustCaughtUp(): boolean {
    return this.#sinceCaughtUpMs < catchUpMs;
  }

  get #sinceCaughtUpMs(): number {
    return this.#options.env.clock.monotonicMs() - this.#caughtUpMs;
  }

  /** Learns of every change that was committed anywhere before the call. */
  catchUp(): Promise<void> {
    if (this.#nextCatchUp !== undefined) return this.#nextCatchUp;
    const next = this.#lastCatchUp.then(async () => {
      const { env, catchUp } = this.#options;
      if (this.#hasJustCaughtUp) await env.timers.sleep(catchUpMs - this.#sinceCaughtUpMs);
      // Changes from now on may be missed, so later callers need another turn.
      this.#nextCatchUp = undefined;
      await catchUp();
      await this.refresh();
      this.#caughtUpMs = env.clock.monotonicMs();
    });
    this.#nextCatchUp = next;
    this.#lastCatchUp = next.catch(() => undefined);
    return next;
  }

  async #read(): Promise<void> {
    const { collectionId } = this.store;
    const version = collectionId === undefined ? undefined : await this.store.version();
    const { collectionId: seenId, version: seenVersion } = this.#seen;
    if (collectionId === seenId && version === seenVersion) return;
    const before = this.#book;
    this.#book =
      collectionId === undefined
        ? new AccessBook(this.#options.isSecured)
        : await this.store.read();
    this.#bearers.clear();
    this.#seen = { collectionId, version };
    for (const one of this.#book.revocations()) {
      const isNew = one.createdMs >= this.#startedMs && !before.isRevoked(one.serial);
      if (isNew) this.#options.onRevoked(one);
    }
    this.onChange((principal, need) => !this.#hasLost(before, principal, need));
  }

  /** Whether something that work under way relies on was taken away in any collection. */
  #hasLost(before: AccessBook, principal: Principal, work: Need): boolean {
    const { namespace } = work;
    const permissions = reliedOn[work.permission];
    if (permissions === undefined) return false;
    const collections = this.#options.database.store.catalog().collections(namespace);
    return collections.some(({ name: collection }) =>
      permissions.some((permission) => {
        const need = { permission, namespace, collection };
        return before.decide(principal, need) && !this.#book.decide(principal, need);
      }),
    );
  }

  #poll(): void {
    const { timers, log, clock } = this.#options.env;
    timers.after(pollMs, () => {
      if (this.#isClosed) return;
      const reading = this.store.collectionId === undefined ? Promise.resolve() : this.refresh();
      reading
        .then(() => {
          this.#hasFailed = false;
          if (!this.#options.isCutOff()) this.#confirmedMs = clock.monotonicMs();
        })
        .catch((error: unknown) => {
          if (this.#isClosed || this.#hasFailed || hasCode(error, 'SHUTTING_DOWN')) return;
          this.#hasFailed = true;
          // What is known of users stays in force until the store can be read again.
          const message = isThemisError(error) ? error.message : String(error);
          log.write('warn', 'users could not be read', { error: message });
        })
        .finally(() => this.#poll());
    });
  }
}

/** The console logs in by a cookie, which it cannot read itself. */
function bearerOfSession(asker: Asker): string | undefined {
  const token = tokenOfSession(asker);
  return token === undefined ? undefined : `Bearer ${token}`;
}

const noPasswordId = passwordIdOf(undefined);
const headerLengthMax = 8192;
/** A token is looked up again after this time, which notes its use. */
const bearerMs = 1000;
const basicMax = 10_000;

export function unauthenticated(message: string): Error {
  return themisError('UNAUTHENTICATED', { message });
}

function unknownToken(): Error {
  return unauthenticated(
    'the token is not valid: it never existed, was removed, has expired, or was not used for too long',
  );
}
