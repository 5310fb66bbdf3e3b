/**
 * The authenticated identity behind a request. It carries no permissions: each node derives those from
 * its own copy of the users and roles. A forwarded request carries its principal to the node that
 * executes it.
 */
export type Principal =
  /** Has every permission. Used when the server has no users, and by a program that embeds the database. */
  | { readonly type: 'unrestricted' }
  /** The request has no credentials, and the server has users. */
  | { readonly type: 'anonymous' }
  /**
   * `token` is the id of the API key or login that authenticated the user; `certificate` is the serial
   * number of the client certificate.
   */
  | {
      readonly type: 'user';
      readonly name: string;
      readonly token?: string;
      readonly certificate?: string;
      /**
       * Identifies the user's password (or its absence) at authentication. Changing the password
       * invalidates this principal.
       */
      readonly passwordId?: string;
      /** The capabilities of the router that the request came through, if they limit it. */
      readonly via?: readonly string[];
    }
  /** A cluster operator, authenticated by a certificate or by a login created with one. */
  | {
      readonly type: 'operator';
      readonly name: string;
      readonly token?: string;
      readonly certificate: string;
      /** The capabilities to which the certificate limits the operator. Undefined means no limit. */
      readonly capabilities?: readonly string[] | undefined;
      readonly via?: readonly string[];
    };

export const unrestricted: Principal = { type: 'unrestricted' };
export const anonymous: Principal = { type: 'anonymous' };

/** The owner of a cursor or transaction. Other principals can neither use it nor learn that it exists. */
export interface Owner {
  readonly namespace: string;
  readonly principal: Principal;
}

/** Returns a string that identifies the principal, regardless of the credential it used. */
export function nameOf(principal: Principal): string {
  return 'name' in principal ? `${principal.type} ${principal.name}` : principal.type;
}

export function isOwner(owner: Owner, { namespace, principal }: Owner): boolean {
  return owner.namespace === namespace && nameOf(owner.principal) === nameOf(principal);
}
