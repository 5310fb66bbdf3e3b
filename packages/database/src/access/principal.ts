/**
 * The identity behind a request, as its credentials prove it. What a principal may do is not part of it:
 * every node decides that by the users and roles it knows. A forwarded request takes its principal along
 * to the node that runs it.
 */
export type Principal =
  /** The server has no users, so everybody may do everything. Also the program that embeds a database. */
  | { readonly type: 'anyone' }
  /** The request has no credentials, and the server has users. */
  | { readonly type: 'stranger' }
  /**
   * `token` is the id of the API key or login that proved it, `certificate` the serial number of the
   * certificate.
   */
  | {
      readonly type: 'user';
      readonly name: string;
      readonly token?: string;
      readonly certificate?: string;
      /** Identifies the password that the user had at that time, or that they had none. A new password ends this principal's rights. */
      readonly passwordId?: string;
      /** The capabilities of the router that the request came through, if they limit it. */
      readonly via?: readonly string[];
    }
  /** A person who runs the cluster and has proved it by a certificate, or by a login made with it. */
  | {
      readonly type: 'operator';
      readonly name: string;
      readonly token?: string;
      readonly certificate: string;
      /** What the certificate limits the operator to. Absent: no limit. */
      readonly capabilities?: readonly string[] | undefined;
      readonly via?: readonly string[];
    };

export const anyone: Principal = { type: 'anyone' };
export const stranger: Principal = { type: 'stranger' };

/** The one who opened a cursor or a transaction. Others must not use it, nor learn that it exists. */
export interface Owner {
  readonly namespace: string;
  readonly principal: Principal;
}

/** Names the principal, so that two are equal if and only if their names are. */
export function nameOf(principal: Principal): string {
  return 'name' in principal ? `${principal.type} ${principal.name}` : principal.type;
}

export function isOwner(owner: Owner, { namespace, principal }: Owner): boolean {
  return owner.namespace === namespace && nameOf(owner.principal) === nameOf(principal);
}
