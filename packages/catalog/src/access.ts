import type { StoredSql } from './stored-sql.ts';

/**
 * The owner, privileges and policies of a catalog entry. Storage only keeps them; the package `database` enforces them.
 * Privileges are strings of the letters of PostgreSQL's `aclitem`, such as `r` for SELECT and `w` for UPDATE.
 */
export interface ObjectAccess {
  /** Default: `pg_database_owner`, which stands for the users who manage the namespace. */
  readonly owner?: string | undefined;
  /** Without `owner`: the user among those who has created the object. See `Privileges.definerOf`. */
  readonly creator?: string | undefined;
  /** Default: all. */
  readonly ownerPrivileges?: string | undefined;
  /** Default: the privileges that PostgreSQL gives PUBLIC on this kind of object. */
  readonly grants?: readonly ObjectGrant[] | undefined;
  /** For a schema or a database: the grants that new objects receive. */
  readonly defaults?: readonly DefaultGrants[] | undefined;
  /** For a database: the grants on the built-in functions that PUBLIC may have lost, by name. Default: everyone may execute them. */
  readonly builtIns?: Readonly<Record<string, readonly ObjectGrant[]>> | undefined;
  readonly hasRowSecurity?: boolean | undefined;
  /** Whether the policies also apply to the owner. */
  readonly forcesRowSecurity?: boolean | undefined;
  readonly policies?: readonly Policy[] | undefined;
  /** The ids of the publications that list this table or schema. */
  readonly publications?: readonly number[] | undefined;
}

export interface ObjectGrant {
  /** The name of a role, or `public`. */
  readonly role: string;
  readonly privileges: string;
  /** The privileges that the role may pass on. */
  readonly grantable: string;
  /** The id of the only column to which it applies. See `columnIdsOf`. */
  readonly column?: number | undefined;
  /** Default: the owner. */
  readonly grantor?: string | undefined;
}

export interface DefaultGrants {
  /** The owner of the objects to which they apply. */
  readonly owner: string;
  /** `pg_default_acl.defaclobjtype`. */
  readonly kind: string;
  readonly grants: readonly ObjectGrant[];
}

export interface Policy {
  readonly name: string;
  /** The letter of a privilege, or `*`. */
  readonly command: string;
  readonly isPermissive: boolean;
  readonly roles: readonly string[];
  /** The conditions on existing and on new rows. */
  readonly using?: StoredSql | undefined;
  readonly check?: StoredSql | undefined;
  readonly comment?: string | undefined;
}
