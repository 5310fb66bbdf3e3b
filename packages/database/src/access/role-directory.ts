import { unsupported } from '@themisdb/sql';
import { oidRanges, type CollectionInfo, type RoleSettings } from '@themisdb/catalog';
import type { TokenRange } from '@themisdb/sharding';
import type { Transaction, TransactionSchema } from '@themisdb/storage';
import type { Authorizer, Permission } from './permission.ts';
import type { Owner } from './principal.ts';

/** A user as SQL sees it. One that cannot log in only holds privileges for its members. */
export interface SqlRole extends RoleSettings {
  readonly name: string;
  readonly oid: number;
  readonly canLogIn: boolean;
  /** Whether it has the role `admin` in all namespaces. */
  readonly isSuperuser: boolean;
  /** Whether it has the privileges of the roles in `memberOf` without SET ROLE. */
  readonly inherits: boolean;
  readonly bypassesRowSecurity: boolean;
  /** CREATEDB. */
  readonly createsDatabases?: boolean;
  /** REPLICATION. */
  readonly replicates?: boolean;
  readonly memberOf: readonly string[];
  /** Whether CREATE ROLE has created it. */
  readonly isFromSql: boolean;
  readonly passwordEndsMs?: number | undefined;
  /** Whether VALID UNTIL has set `passwordEndsMs`, which then applies to later passwords too. */
  readonly hasValidUntil?: boolean;
  /** Only within a change: the new password, or null to remove it. */
  readonly password?: string | null | undefined;
}

export interface SqlRoles extends ReadonlyMap<string, SqlRole> {
  /** Equal for versions that give every user the same permissions, such as those before and after a login. */
  readonly digest?: string;
}

const access: readonly Permission[] = ['query:run', 'transaction:use', 'collection:read'];

/** The predefined roles of PostgreSQL that can have members, with their permissions in each database to which a member may connect. */
export const predefinedRoles: ReadonlyMap<string, readonly Permission[]> = new Map([
  ['pg_read_all_data', [...access, 'entity:read', 'encrypted:read']],
  ['pg_write_all_data', [...access, 'entity:write']],
  // It is a member of the `monitoringRoles`.
  ['pg_monitor', []],
  ['pg_read_all_stats', [...access, 'server:observe']],
  // Every role can read all settings.
  ['pg_read_all_settings', []],
]);

const monitoringRoles = ['pg_read_all_stats', 'pg_read_all_settings', 'pg_stat_scan_tables'];

/** Edits a copy of all roles. It can be called more than once. `oidMin` is that of `RoleDirectory`. */
export type RoleEdit = (roles: Map<string, SqlRole>, oidMin: number) => void;

/** The users of a server. */
export interface RoleDirectory {
  /** Every change yields a new map. */
  roles(): SqlRoles;
  /** An oid above those of all present and dropped roles. */
  oidMin(): number;
  /** Whether a principal's credential is still valid, and does not rule out a request, as a restricted API key can. */
  readonly isWithinLimits: Authorizer;
  /** Resolves when `roles` has the changes that other nodes have made. */
  catchUp(): Promise<void>;
  readonly fence?: RevocationFence | undefined;
  /** Absent in a database without users. */
  readonly tokens?: TokenIssuer | undefined;
  /** Changes roles as part of a transaction. The caller needs `access:manage`. */
  change(caller: Owner, edit: RoleEdit, transaction: Transaction): Promise<RoleChange>;
}

/** Makes the signed tokens with which an application vouches for its users. Both methods check the caller's permission. */
export interface TokenIssuer {
  /** @throws PERMISSION_DENIED, INVALID_FIELD, USER_NOT_FOUND */
  sign(caller: Owner, request: TokenRequest): Promise<string>;
  /** Replaces the key, which ends all tokens. @throws PERMISSION_DENIED, REVOCATION_INCOMPLETE */
  rotateKey(caller: Owner): Promise<void>;
}

export interface TokenRequest {
  readonly role: string;
  /** A JSON object, with at least `sub`. */
  readonly claims: string;
  readonly lifeSeconds: number;
  /** A JSON array of `{ query, language, params, types, free }`. Default: the token allows any query. */
  readonly queries?: string | undefined;
}

export interface RoleChange {
  /** Whether the change needs `RevocationFence.enforce`. */
  readonly isRevocation: boolean;
  /** Call this after the commit. It resolves when `RoleDirectory.roles` has the change. */
  apply(): Promise<void>;
}

/** Binds a node that lags to the revocations that change no definition which a reader uses, such as that of a role. */
export interface RevocationFence {
  /**
   * Returns the definition that a transaction must use, so that shards can refuse a node with outdated rights.
   * @throws WRITE_CONFLICT if this node knows that its rights are outdated.
   */
  definition(): CollectionInfo | undefined;
  /**
   * Resolves when this node knows all revocations that precede the values which it has read.
   * @param range The part of the ring that was read, if the catalog shard should not be asked.
   */
  confirm(range?: TokenRange): Promise<void>;
  /** Makes a revocation bind all nodes from the commit of its transaction on. */
  set(schema: TransactionSchema): Promise<void>;
  /** Resolves when a committed revocation binds all nodes. @throws REVOCATION_INCOMPLETE */
  enforce(): Promise<void>;
}

const none: SqlRoles = new Map();

export const noRoles: RoleDirectory = {
  roles: () => none,
  oidMin: () => oidRanges.role.first,
  isWithinLimits: () => false,
  catchUp: () => Promise.resolve(),
  change: () =>
    Promise.reject(
      unsupported('a role in this database', 'Open it with open(), or start a server.'),
    ),
};

/** Roles that are not stored, for a database to which nobody logs in. */
export function rolesInMemory(): RoleDirectory {
  let roles: SqlRoles = new Map();
  let oidMin = nextRoleOid([]);
  return {
    roles: () => roles,
    oidMin: () => oidMin,
    isWithinLimits: () => true,
    catchUp: () => Promise.resolve(),
    change(_, edit) {
      edit(new Map(roles), oidMin);
      const apply = (): Promise<void> => {
        const next = new Map(roles);
        edit(next, oidMin);
        oidMin = nextRoleOid(next.values(), oidMin);
        roles = next;
        return Promise.resolve();
      };
      return Promise.resolve({ isRevocation: false, apply });
    },
  };
}

/** A role, and those of which it is a direct or indirect member. With `onlyInherited`, NOINHERIT ends a chain. */
export function membershipsOf(
  roles: SqlRoles,
  name: string,
  onlyInherited: boolean,
): ReadonlySet<string> {
  const found = new Set([name]);
  for (const member of found) {
    if (member === 'pg_monitor') for (const group of monitoringRoles) found.add(group);
    const role = roles.get(member);
    if (role !== undefined && (role.inherits || !onlyInherited))
      for (const group of role.memberOf) found.add(group);
  }
  return found;
}

export function nextRoleOid(
  roles: Iterable<Pick<SqlRole, 'oid'>>,
  oidMin: number = oidRanges.role.first,
): number {
  let next = oidMin;
  for (const { oid } of roles) next = Math.max(next, oid + 1);
  return next;
}
