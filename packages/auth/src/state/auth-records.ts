import {
  allNamespaces,
  type Grant,
  type Person,
  type Role,
  type SqlRole,
} from '@themisdb/database';
import type { TokenKind } from './token.ts';

/** A user as stored, under the key `user:<name>`. */
export interface UserRecord {
  readonly type: 'user';
  readonly name: string;
  readonly oid: number;
  /**
   * The result of `hashPassword`. It is absent for single sign-on users, and only users without a
   * password can log in through OIDC.
   */
  readonly password?: string;
  /** The SCRAM verifier of the same password. Users from before it existed get one at their next login over HTTP. */
  readonly scram?: string;
  /** The expiry time of a generated password, or the time of VALID UNTIL. */
  readonly passwordEndsMs?: number | undefined;
  readonly grants: readonly Grant[];
  /** The attributes that SQL has set. */
  readonly sql?: Omit<SqlRole, 'name' | 'oid' | 'isSuperuser' | 'password' | 'passwordEndsMs'>;
  /** Whether SQL has created the user on a server without authentication, which that does not turn on. */
  readonly leavesOpen?: boolean;
  /** An open server accepts a password that is easy to guess. It stops working once the server requires logins. */
  readonly hasCommonPassword?: boolean | undefined;
  /** Set if single sign-on has created the user. Its roles then follow the mapped `groups` of its newest token. */
  readonly sso?: TokenGroups;
  readonly createdMs: number;
}

/** The mapped groups in a token of single sign-on. */
export interface TokenGroups {
  readonly subject: string;
  readonly groups: readonly string[];
  readonly issuedMs: number;
}

/** An API key, login token or one-time code, stored under the key `token:<id>`. */
export interface TokenRecord {
  readonly type: 'token';
  readonly kind: TokenKind;
  readonly id: string;
  readonly user: string;
  /** For an operator's login, the serial number of the certificate. `user` is then the operator's name. */
  readonly certificate?: string;
  /** The capabilities in that certificate. */
  readonly capabilities?: readonly string[];
  /**
   * The login, API key or certificate from which this login or code was derived. When the parent ends,
   * so does this token.
   */
  readonly parent?: string;
  /** Set for a browser's credential. */
  readonly person?: Person;
  readonly hash: string;
  readonly label?: string;
  /** Present if the key has fewer permissions than its user. */
  readonly grants?: readonly Grant[];
  readonly createdMs: number;
  readonly expiresMs?: number;
  /** For a login, the approximate time of its last use. */
  readonly usedMs?: number;
  /** For a one-time code, the latest expiry time of the login that it creates. */
  readonly endsMs?: number;
}

/** A revoked certificate, stored under the key `revocation:<serial>`. */
export interface RevocationRecord {
  readonly type: 'revocation';
  /** The serial number, in upper-case hexadecimal digits. */
  readonly serial: string;
  readonly reason?: string;
  /** The principal that revoked the certificate, as named in the audit log. */
  readonly who?: string;
  readonly createdMs: number;
}

/** A custom role, stored under the key `role:<name>`. */
export interface RoleRecord extends Role {
  readonly type: 'role';
  readonly name: string;
}

/**
 * The secret from which the keys for browser storage and for the audit log's hashes are derived, stored under the key
 * `secret`.
 */
export interface SecretRecord {
  readonly type: 'secret';
  readonly secret: string;
}

/** The key of the signed tokens. It has a collection of its own, which backups and standbys leave out. */
export interface SigningKey {
  readonly id: string;
  /** 256 bits in base64. */
  readonly secret: string;
}

/** What remains of removed users. It is stored under the key `counter`. */
export interface CounterRecord {
  readonly type: 'counter';
  /** Keeps their oids from being used again. */
  readonly nextUserOid: number;
  /** The last removed users of single sign-on, oldest first, whom an earlier token must not create again. */
  readonly removedSubjects?: readonly (readonly [hash: string, removedMs: number])[];
}

export type AuthRecord =
  SecretRecord | CounterRecord | RoleRecord | UserRecord | TokenRecord | RevocationRecord;

export function isFullAdmin({ role, namespaces, collections }: Grant): boolean {
  return role === 'admin' && collections === undefined && namespaces.includes(allNamespaces);
}

/** Whether a user's credentials are accepted. One whose roles follow groups must be in one of them. */
export function mayLogIn({ sql, sso, password, grants }: UserRecord): boolean {
  if (sql?.canLogIn === false) return false;
  const followsGroups = sso !== undefined && password === undefined;
  return !followsGroups || grants.length + (sql?.memberOf.length ?? 0) > 0;
}

/** The attributes of a user that SQL has not changed. */
export const plainRole: NonNullable<UserRecord['sql']> = {
  canLogIn: true,
  inherits: true,
  bypassesRowSecurity: false,
  memberOf: [],
  settings: [],
  isFromSql: false,
};

export function sqlRoleOf({ name, oid, grants, passwordEndsMs, sql }: UserRecord): SqlRole {
  return {
    name,
    oid,
    isSuperuser: grants.some(isFullAdmin),
    passwordEndsMs,
    ...(sql ?? plainRole),
  };
}

/**
 * Whether a write of a record can take rights away. Even a new membership can, through a restrictive policy.
 * The end of a login and the revocation of a certificate do not count, because `Users` enforces them itself.
 */
export function mayRevoke(before: AuthRecord | undefined, after: AuthRecord | undefined): boolean {
  if (before?.type === 'token') return before.kind === 'key' && after === undefined;
  return before?.type === 'user' || before?.type === 'role';
}
