import { isThemisError, type Clock } from '@themisdb/base';
import type { Principal } from '@themisdb/database';
import { LRUCache } from 'lru-cache';
import type { AuthState } from '../state/auth-state.ts';
import { passwordIdOf } from '../state/token.ts';
import { LoginThrottle } from './login-throttle.ts';
import {
  unauthenticated,
  type AuthMethod,
  type Credential,
  type PasswordCredential,
} from './method.ts';
import { verifyPassword } from './password-hash.ts';
import { makeVerifier, mockVerifier, ScramExchange, type ScramStart } from './scram.ts';

export interface PasswordOptions {
  /** The base-2 logarithm of scrypt's cost parameter N (setting `limits.passwordCost`). */
  readonly passwordCost: number;
  /** Called after each password check, successful or not. */
  readonly onLogin: (login: { user: string; address: string; succeeded: boolean }) => void;
  /** Default: one of its own. */
  readonly throttle?: Pick<LoginThrottle, 'attempt'> | undefined;
}

/** A SCRAM login that waits for the client's proof. */
export interface ScramLogin {
  readonly challenge: string;
  /** Throws like `Authenticator.logIn`. */
  finish(
    clientFinal: string,
  ): Promise<{ readonly principal: Principal; readonly serverFinal: string }>;
}

interface VerifiedPassword {
  readonly password: string;
  /** The stored hash that the password matched. */
  readonly hash: string;
  readonly principal: Principal;
}

const cachedMax = 10_000;

/**
 * Password checking: compares a password with the user's stored scrypt hash (`password-hash.ts`), and throttles
 * failed logins (`login-throttle.ts`).
 *
 * Hashing is slow on purpose, but some clients send their password with every request. The last correct password
 * of each address and user is therefore cached, and identical concurrent checks share one hash computation.
 */
export class PasswordMethod implements AuthMethod {
  readonly #state: AuthState;
  readonly #clock: Clock;
  readonly #options: PasswordOptions;
  readonly #throttle: Pick<LoginThrottle, 'attempt'>;
  readonly #verified = new LRUCache<string, VerifiedPassword>({ max: cachedMax });
  readonly #inFlight = new Map<string, Promise<Principal>>();

  constructor(state: AuthState, clock: Clock, options: PasswordOptions) {
    this.#state = state;
    this.#clock = clock;
    this.#options = options;
    this.#throttle = options.throttle ?? new LoginThrottle(clock);
  }

  authenticate(credential: Credential): Principal | Promise<Principal> | undefined {
    if (credential.type !== 'password') return undefined;
    const { user, password, address } = credential;
    const key = `${address} ${user}`;
    const known = this.#verified.get(key);
    if (
      known?.password === password &&
      this.#state.snapshot.user(user)?.password === known.hash &&
      !this.#hasExpired(user)
    ) {
      return known.principal;
    }
    // Forget the cached password after a wrong guess. Cache hits bypass the login throttle, so a
    // blocked client could otherwise keep guessing until one guess hit the cache.
    this.#verified.delete(key);
    const attempt = JSON.stringify([key, password]);
    let check = this.#inFlight.get(attempt);
    if (check === undefined) {
      check = this.#checkAndCache(key, credential).finally(() => this.#inFlight.delete(attempt));
      this.#inFlight.set(attempt, check);
    }
    return check;
  }

  /** Checks a password without using the cache. See `Authenticator.logIn`. */
  async logIn(name: string, password: string, address: string): Promise<Principal> {
    const found = await this.#throttle.attempt({ address, user: name }, async (rank) => {
      const stored = this.#state.snapshot.user(name)?.password;
      return (await verifyPassword(password, stored, this.#options.passwordCost, rank))
        ? stored
        : undefined;
    });
    const principal = this.#conclude(name, address, found);
    if (this.#state.snapshot.user(name)?.scram === undefined)
      await this.#addVerifier(name, password, found!);
    return principal;
  }

  /** See `Authenticator.beginScram`. */
  async beginScram(name: string, address: string, start: ScramStart): Promise<ScramLogin> {
    await this.#state.catchUp();
    const { snapshot } = this.#state;
    const { scram, password } = snapshot.user(name) ?? {};
    const exchange = new ScramExchange(
      scram ?? mockVerifier(name, snapshot.saltKey, this.#options.passwordCost),
      start,
    );
    return {
      challenge: exchange.challenge,
      finish: async (clientFinal) => {
        const serverFinal = await this.#throttle.attempt({ address, user: name }, () =>
          Promise.resolve(exchange.verify(clientFinal)),
        );
        return {
          principal: this.#conclude(name, address, serverFinal && password),
          serverFinal: serverFinal!,
        };
      },
    };
  }

  async #addVerifier(name: string, password: string, hash: string): Promise<void> {
    const scram = await makeVerifier(password, this.#options.passwordCost);
    try {
      await this.#state.store.change(async (change) => {
        const user = change.user(name);
        if (user?.password === hash) await change.put({ ...user, scram });
      });
      await this.#state.refresh();
    } catch (error) {
      // The login is valid all the same, and the next one tries again.
      if (!isThemisError(error)) throw error;
    }
  }

  /** @param found The stored hash, if the client has proved that it knows the password. */
  #conclude(name: string, address: string, found: string | undefined): Principal {
    const hasExpired = this.#hasExpired(name);
    this.#options.onLogin({ user: name, address, succeeded: found !== undefined && !hasExpired });
    if (found === undefined) throw unauthenticated('the user name or the password is wrong');
    if (!hasExpired) return { type: 'user', name, passwordId: passwordIdOf(found) };
    if (this.#isTooEasy(name))
      throw unauthenticated(
        `this password is too easy to guess, and was valid only while the server required no login; an administrator can set a new one with: themisdb user password ${name}`,
      );
    if (this.#state.snapshot.user(name)?.sql?.hasValidUntil === true)
      throw unauthenticated(
        `this password has expired; an administrator can extend it with: ALTER ROLE ${name} VALID UNTIL …`,
      );
    throw unauthenticated(
      `this first password has expired; an administrator can set a new one with: themisdb user password ${name}`,
    );
  }

  async #checkAndCache(
    key: string,
    { user, password, address }: PasswordCredential,
  ): Promise<Principal> {
    // Another node may have created the user or changed the password just now.
    await this.#state.catchUp();
    // Read the stored hash before checking the password. If the password is changed during the check,
    // the cache entry then refers to the old hash and is never used.
    const hash = this.#state.snapshot.user(user)?.password;
    const principal = await this.logIn(user, password, address);
    if (hash !== undefined) this.#verified.set(key, { password, hash, principal });
    return principal;
  }

  #hasExpired(name: string): boolean {
    const endsMs = this.#state.snapshot.user(name)?.passwordEndsMs ?? Infinity;
    return endsMs <= this.#clock.nowMs() || this.#isTooEasy(name);
  }

  #isTooEasy(name: string): boolean {
    const { snapshot } = this.#state;
    return !snapshot.isOpen && snapshot.user(name)?.hasCommonPassword === true;
  }
}
