import { andThen } from '@themisdb/base';
import type { Principal } from '@themisdb/database';
import { mayLogIn } from '../state/auth-records.ts';
import type { AuthState } from '../state/auth-state.ts';
import { passwordIdOf } from '../state/token.ts';
import type { GroupUsers } from './group-users.ts';
import { unauthenticated, type AuthMethod, type Credential } from './method.ts';
import type { OidcVerifier, VerifiedToken } from './oidc-verifier.ts';

const noPasswordId = passwordIdOf(undefined);

/** Single sign-on: authenticates the access tokens (JWTs) of an OpenID Connect issuer. */
export class OidcMethod implements AuthMethod {
  readonly #state: AuthState;
  readonly #verifier: OidcVerifier;
  readonly #groups: GroupUsers;

  constructor(state: AuthState, verifier: OidcVerifier, groups: GroupUsers) {
    this.#groups = groups;
    this.#state = state;
    this.#verifier = verifier;
  }

  authenticate(credential: Credential): Principal | Promise<Principal> | undefined {
    // A JWT contains dots; the cluster's own tokens never do.
    if (credential.type !== 'bearer' || !credential.token.includes('.')) return undefined;
    return andThen(this.#verifier.verify(credential.token), (token) => this.#userOf(token));
  }

  #userOf(token: VerifiedToken, hasCaughtUp = false): Principal | Promise<Principal> {
    return andThen(this.#groups.follow(token), () => this.#principalOf(token, hasCaughtUp));
  }

  /** Accepts only users without a password, so that the issuer cannot impersonate a local user. */
  #principalOf(token: VerifiedToken, hasCaughtUp: boolean): Principal | Promise<Principal> {
    const { name, endsMs, person } = token;
    const user = this.#state.snapshot.user(name);
    if (user !== undefined && user.password === undefined && mayLogIn(user))
      return { type: 'user', name, passwordId: noPasswordId, endsMs, person };
    if (!hasCaughtUp) return this.#state.catchUp().then(() => this.#userOf(token, true));
    throw unauthenticated(
      `the token is valid, but ${JSON.stringify(name.slice(0, 128))} has no access by single sign-on; an administrator can map one of its groups in oidc.groups, or run: themisdb user add --oidc`,
    );
  }
}
