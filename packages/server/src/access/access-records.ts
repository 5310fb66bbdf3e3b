import type { Grant, Role } from '@themisdb/database';
import type { TokenKind } from './token.ts';

/** A user as stored, under the key `user:<name>`. */
export interface UserRecord {
  readonly type: 'user';
  readonly name: string;
  /** As `hashPassword` makes it. Absent for a user of the OIDC issuer, whose tokens count for no other. */
  readonly password?: string;
  /** When a generated password ends. One that was chosen does not. */
  readonly passwordEndsMs?: number | undefined;
  readonly grants: readonly Grant[];
  readonly createdMs: number;
}

/** An API key, a login or a code as stored, under the key `token:<id>`. */
export interface TokenRecord {
  readonly type: 'token';
  readonly kind: TokenKind;
  readonly id: string;
  readonly user: string;
  /** Present when an operator logged in: the serial number of the certificate. `user` is the operator. */
  readonly certificate?: string;
  /** The capabilities in that certificate. */
  readonly capabilities?: readonly string[];
  /** The API key or certificate by which the login was made, and with which it ends. */
  readonly parent?: string;
  readonly hash: string;
  readonly label?: string;
  /** Present when the key may do less than its user. */
  readonly grants?: readonly Grant[];
  readonly createdMs: number;
  readonly expiresMs?: number;
  /** For a login: roughly when it was last used. */
  readonly usedMs?: number;
  /** For a code: the latest end of the login that it gives. */
  readonly endsMs?: number;
}

/** A certificate that counts no more, as stored under the key `revocation:<serial>`. */
export interface RevocationRecord {
  readonly type: 'revocation';
  /** The serial number, in upper-case hexadecimal digits. */
  readonly serial: string;
  readonly reason?: string;
  /** The one who asked for it, as the audit log names them. */
  readonly who?: string;
  readonly createdMs: number;
}

/** A role that an administrator defined, as stored under the key `role:<name>`. */
export interface RoleRecord extends Role {
  readonly type: 'role';
  readonly name: string;
}

/** The secret from which the keys for the storage of browsers are derived, as stored under the key `secret`. */
export interface SecretRecord {
  readonly type: 'secret';
  readonly secret: string;
}

export type AccessRecord = SecretRecord | RoleRecord | UserRecord | TokenRecord | RevocationRecord;
