import { createHmac, randomBytes } from 'node:crypto';
import type { Credential } from '@themisdb/auth';
import type { Env } from '@themisdb/base';
import type { Principal } from '@themisdb/database';
import { isSecret, localSuperuser } from '../../contract/local-clients.ts';
import { HostGuard } from './host-guard.ts';

export const portSessionMs: number = 12 * 3_600_000;
/** A further login ends the oldest. */
const portSessionsMax = 1000;

/** The browsers that have logged in with the password of a port. A session outlasts the connections of its port. */
export class PortSessions {
  readonly #clock: Env['clock'];
  /** When each session ends. The key depends on the password, so that a token is valid only for its own port. */
  readonly #endsMs = new Map<string, number>();

  constructor(clock: Env['clock']) {
    this.#clock = clock;
  }

  /** Returns the token for the cookie. */
  begin(password: string): string {
    const token = randomBytes(32).toString('hex');
    this.#endsMs.set(keyOf(password, token), this.#clock.nowMs() + portSessionMs);
    const [oldest] = this.#endsMs.keys();
    if (this.#endsMs.size > portSessionsMax) this.#endsMs.delete(oldest!);
    return token;
  }

  has(password: string, token: string): boolean {
    return this.#clock.nowMs() < (this.#endsMs.get(keyOf(password, token)) ?? 0);
  }

  end(password: string, token: string): void {
    this.#endsMs.delete(keyOf(password, token));
  }
}

function keyOf(password: string, token: string): string {
  return createHmac('sha256', password).update(token).digest('hex');
}

/** The rules of a port that `listen()` has opened. Every caller needs a credential: the port's password, or that of a user. */
export class LocalPort {
  readonly guard: HostGuard;
  /** The holder of the port's password. */
  readonly superuser: Principal;
  /** Whether it stands for a path of `mount()`, which accepts only signed tokens, and has only the routes for data. */
  readonly isMounted: boolean;
  readonly #password: string;
  readonly #sessions: PortSessions;

  constructor(
    password: string,
    origins: readonly string[],
    superuser: Principal,
    sessions: PortSessions,
    isMounted: boolean,
  ) {
    this.isMounted = isMounted;
    this.guard = new HostGuard([], origins);
    this.superuser = superuser;
    this.#password = password;
    this.#sessions = sessions;
  }

  isPassword(credential: Credential | undefined): boolean {
    switch (credential?.type) {
      case 'bearer':
        return isSecret(credential.token, this.#password);
      case 'password':
        return credential.user === localSuperuser && isSecret(credential.password, this.#password);
      case 'session':
        return this.#sessions.has(this.#password, credential.token);
      default:
        return false;
    }
  }

  /** Returns a token that stands for the password in the console's cookie. */
  beginSession(): string {
    return this.#sessions.begin(this.#password);
  }

  /** Does nothing unless the credential is such a token. */
  endSession(credential: Credential | undefined): void {
    if (credential?.type === 'session') this.#sessions.end(this.#password, credential.token);
  }
}
