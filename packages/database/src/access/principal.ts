import type { Clock, Holder, Lease, Quota } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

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
       * A fingerprint of the user's password at the time of authentication. If the password is changed
       * later, the fingerprint no longer matches, and this principal becomes invalid.
       */
      readonly passwordId?: string;
      /** The expiry time of the token or certificate that authenticated the user. */
      readonly endsMs?: number;
      /** If the request came through a router with limited capabilities, the list of those capabilities. */
      readonly via?: readonly string[];
      /** Within an SQL session, the schema of its temporary tables. */
      readonly temporarySchema?: string | undefined;
      /** Set for a browser's credential; see browsers.ts. */
      readonly person?: Person;
      /** Set for a signed token. */
      readonly signed?: SignedScope;
      /** After SET ROLE, and in code that runs as its owner: the principal that has authenticated. `name` is the role. */
      readonly login?: Principal;
      /** In code that runs as its owner: the only namespace in which it has permissions. */
      readonly definerIn?: string | undefined;
      /** Set while rows are replicated or validated: FORCE ROW LEVEL SECURITY does not apply to a table's owner. */
      readonly isUnforced?: boolean;
      /** The oids of the objects that a running definition has resolved, which need no USAGE on their schemas. */
      readonly resolved?: readonly number[];
    }
  /** A cluster operator, authenticated by a certificate or by a login created with one. */
  | {
      readonly type: 'operator';
      readonly name: string;
      readonly token?: string;
      readonly certificate: string;
      readonly endsMs?: number;
      /** The capabilities to which the certificate limits the operator. Undefined means no limit. */
      readonly capabilities?: readonly string[] | undefined;
      readonly via?: readonly string[];
      /** Within an SQL session, the schema of its temporary tables. */
      readonly temporarySchema?: string | undefined;
    };

/** The holder of a browser's credential. Many people can share one user. */
export interface Person {
  /** Derived from the claim `sub`. A token without one is a person of its own. Empty after a login with a password. */
  readonly id: string;
  /** The claims of the token, as JSON. A login with a password has none. */
  readonly claims?: string;
  /** Equal for tokens whose claims differ only as they do after a refresh. Policies show such tokens the same rows. */
  readonly claimsDigest: string;
  /** Survives a refresh of the token: `id`, or `claimsDigest` for a token without `sub`. */
  readonly lastingId: string;
}

/** A signed token is valid only while its key and its role exist, and only in one namespace. */
export interface SignedScope {
  readonly keyId: string;
  readonly roleOid: number;
  readonly namespace: string;
  /** If present, the holder can run these queries and nothing else. */
  readonly queries?: readonly QueryGrant[];
}

export interface QueryGrant {
  /** Of the language, the text, the types and the fixed parameters. */
  readonly digest: string;
  /** The numbers or names of the parameters that the holder chooses. */
  readonly free: readonly string[];
}

export const unrestricted: Principal = { type: 'unrestricted' };
/** The principal of the server's own jobs. Unlike `unrestricted`, it keeps its permissions once there are users. A copy does not. */
export const backgroundWorker: Principal = { type: 'unrestricted' };
export const anonymous: Principal = { type: 'anonymous' };

/** The owner of a cursor or transaction. Other principals can neither use it nor learn that it exists. */
export interface Owner {
  readonly namespace: string;
  readonly principal: Principal;
  /** The id that the client gave to the opening call, by which it can abandon that call. */
  readonly callId?: string | undefined;
}

/** Returns a string that identifies the principal, regardless of the credential it used. */
export function nameOf(principal: Principal): string {
  if ('login' in principal) return `${nameOf(principal.login)} as ${principal.name}`;
  return 'name' in principal ? `${principal.type} ${principal.name}` : principal.type;
}

/**
 * Returns the quota holder to which a principal's use of limited resources is charged. Returns undefined
 * on a server without users, which cannot tell its callers apart and so has no per-user quotas.
 */
export function holderOf(principal: Principal): Holder | undefined {
  if ('login' in principal) return holderOf(principal.login);
  if (!('name' in principal)) return undefined;
  const { name, token, certificate } = principal;
  if (!('person' in principal)) return { user: name, credential: token ?? certificate ?? name };
  const person = callerNameOf(principal);
  return { user: name, credential: person, person };
}

export function personOf(principal: Principal): Person | undefined {
  const login = loginOf(principal);
  return 'person' in login ? login.person : undefined;
}

/** Like `nameOf`, but also tells apart the people who share a user. */
export function callerNameOf(principal: Principal): string {
  const person = personOf(principal);
  return person?.id ? `${nameOf(principal)} ${person.id}` : nameOf(principal);
}

/**
 * Takes one of a limited number of slots, such as those for cursors. Close the lease to free it.
 *
 * @param what The plural name of the resource, for which there is a setting `limits.<what>Max`.
 * @throws TOO_MANY_REQUESTS if all slots are taken, or the principal has used up its share of them.
 */
export function takeSlot(slots: Quota, principal: Principal, what: string, hint: string): Lease {
  const lease = slots.lease(holderOf(principal));
  if (lease.tryCharge(1)) return lease;
  const words = what.replace(/[A-Z]/, (letter) => ` ${letter.toLowerCase()}`);
  const state =
    slots.used >= slots.max
      ? `${slots.max} ${words} are open already`
      : `${callerNameOf(principal)} has used up its share of the ${slots.max} ${words} that may be open`;
  throw themisError('TOO_MANY_REQUESTS', {
    message: `${state} (setting limits.${what}Max); ${hint}`,
    details: { limit: what, max: slots.max },
    retryAfterMs: 1000,
  });
}

/** Policies can read all claims, so a person's tokens share their resources only if they have the same claims. */
export function isOwner(owner: Owner, { namespace, principal }: Owner): boolean {
  return (
    owner.namespace === namespace &&
    callerNameOf(owner.principal) === callerNameOf(principal) &&
    personOf(owner.principal)?.claimsDigest === personOf(principal)?.claimsDigest
  );
}

/** Whether the token or certificate with which a principal has logged in has ended by now. */
export function hasExpired(principal: Principal, clock: Pick<Clock, 'nowMs'>): boolean {
  const login = loginOf(principal);
  return 'endsMs' in login && login.endsMs <= clock.nowMs();
}

/** Work that can last, such as a script or an import, repeats this check. @throws UNAUTHENTICATED */
export function mustNotHaveExpired(principal: Principal, clock: Pick<Clock, 'nowMs'>): void {
  if (!hasExpired(principal, clock)) return;
  throw themisError('UNAUTHENTICATED', {
    message: 'the credential has expired: go on with a new one',
    details: { sqlstate: '28000' },
  });
}

export function signedScopeOf(principal: Principal): SignedScope | undefined {
  const login = loginOf(principal);
  return 'signed' in login ? login.signed : undefined;
}

export function loginOf(principal: Principal): Principal {
  return 'login' in principal ? principal.login : principal;
}

/** The principal that has the privileges of a role, within the limits of the credential with which it has logged in. */
export function actingAs(
  principal: Principal,
  role: string,
  definerIn?: string,
  temporarySchema: string | undefined = 'name' in principal ? principal.temporarySchema : undefined,
): Principal {
  return { type: 'user', name: role, login: loginOf(principal), definerIn, temporarySchema };
}

/** As in PostgreSQL, only the lookup of a name needs USAGE on its schema, and not an object that is known by its oid. */
export function withResolved(principal: Principal, oids: readonly number[]): Principal {
  return principal.type === 'user' ? { ...principal, resolved: oids } : principal;
}
