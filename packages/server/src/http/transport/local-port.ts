import { createHash } from 'node:crypto';
import type { Credential } from '@themisdb/auth';
import type { Principal } from '@themisdb/database';
import { isSecret, localSuperuser } from '../../contract/local-clients.ts';
import { HostGuard } from './host-guard.ts';

/** The rules of a port that `listen()` has opened. Every caller needs a credential: the port's password, or that of a user. */
export class LocalPort {
  readonly guard: HostGuard;
  /** The holder of the port's password. */
  readonly superuser: Principal;
  /** Stands for the password in the console's cookie. */
  readonly sessionToken: string;
  readonly #password: string;

  constructor(password: string, origins: readonly string[], superuser: Principal) {
    this.guard = new HostGuard([], origins);
    this.superuser = superuser;
    this.sessionToken = createHash('sha256').update(`session ${password}`).digest('hex');
    this.#password = password;
  }

  isPassword(credential: Credential | undefined): boolean {
    switch (credential?.type) {
      case 'bearer':
        return isSecret(credential.token, this.#password);
      case 'password':
        return credential.user === localSuperuser && isSecret(credential.password, this.#password);
      case 'session':
        return isSecret(credential.token, this.sessionToken);
      default:
        return false;
    }
  }
}
