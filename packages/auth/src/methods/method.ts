import type { Principal } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';

/** A client's proof of identity, independent of the protocol that carried it. */
export type Credential =
  /** An API key, a login token or an OIDC access token. */
  | { readonly type: 'bearer'; readonly token: string }
  /** A token that the client sends automatically, like a cookie. An invalid one counts as no credential. */
  | { readonly type: 'session'; readonly token: string }
  | PasswordCredential
  /** A credential that the transport could not parse. It is rejected with `reason` unless the server is open. */
  | { readonly type: 'malformed'; readonly reason: string };

export interface PasswordCredential {
  readonly type: 'password';
  readonly user: string;
  readonly password: string;
  /** The client's network address, by which failed logins are throttled. */
  readonly address: string;
}

/** One way to authenticate. To add another, implement this interface and list it in `Authenticator`. */
export interface AuthMethod {
  /**
   * Returns the principal that the credential proves, or undefined to let the next method try.
   *
   * @throws UNAUTHENTICATED if this method is responsible for the credential and rejects it.
   */
  authenticate(credential: Credential): Principal | Promise<Principal> | undefined;
}

/** Builds an UNAUTHENTICATED error. */
export function unauthenticated(message: string): Error {
  return themisError('UNAUTHENTICATED', { message });
}
