/**
 * Decides every access request of a database. A principal has a permission if its credential allows it, and one of its roles
 *
 * 1. has a grant for the namespace or the collection (see `Rights`), or
 * 2. owns the object, or has received the privilege by GRANT, and may use the object's schema.
 *
 * PUBLIC means the roles that have some access to the namespace, so that a GRANT never opens it to the users of others.
 * Decisions rest on the newest catalog, also for a transaction that reads an older snapshot.
 */
import {
  byOid,
  CatalogIndex,
  collectionNameOf,
  columnIdsOf,
  databaseEntryName,
  dependentPartsOf,
  isDeepEqual,
  isTemporary,
  parentOf,
  sqlKindOf,
  sqlSchemaOf,
  temporaryObjects,
  usedBy,
  type Catalog,
  type CollectionInfo,
  type DefinitionPart,
  type KindTraits,
  type ObjectGrant,
  type Policy,
} from '@themisdb/catalog';
import { isBrowser } from './browsers.ts';
import {
  everyCollection,
  isOfOtherSession,
  withPrivateTables,
  type AccessRequest,
  type Authorizer,
  type Permission,
} from './permission.ts';
import { loginOf, type Owner, type Principal } from './principal.ts';
import {
  membershipsOf,
  predefinedRoles,
  type RoleDirectory,
  type SqlRoles,
} from './role-directory.ts';
import { allNamespaces, roles as builtInRoles, serverWide, systemNamespace } from './roles.ts';

/** Stands for the users who manage a namespace. They own the objects that have no other owner. */
export const databaseOwner = 'pg_database_owner';
/** Stands for a superuser who is not a user: the client of a server without authentication, or an operator. */
export const bootstrapRole = 'pg_bootstrap';
export const everyRole = 'public';
export const publicSchemaName: string = collectionNameOf('');

export type Securable = Pick<CollectionInfo, 'namespace' | 'name' | 'sql' | 'access'> & {
  readonly oid?: number;
};

/** The letters by which PostgreSQL's access control lists name privileges. A string of them stands for several. */
export const privilege = {
  select: 'r',
  insert: 'a',
  update: 'w',
  delete: 'd',
  execute: 'X',
  /** Not one of PostgreSQL's, and not part of GRANT ALL. It opens earlier versions of rows, and the change feed. */
  history: 'H',
} as const;
export const writePrivileges = 'awd';
/** Stands for any one of `writePrivileges`, in a step that belongs to several kinds of write. */
export const anyWrite = '?';

/** By the letters of `pg_default_acl`, and `d` for a database: all privileges, and those that PUBLIC has at first. */
export const privilegesOfKind: Readonly<Record<string, readonly [all: string, common: string]>> = {
  r: ['arwdDxt', ''],
  S: ['rwU', ''],
  f: ['X', 'X'],
  T: ['U', 'U'],
  n: ['UC', ''],
  c: ['', ''],
  d: ['CTc', 'Tc'],
};

/** All that an owner can grant by name. */
export function grantablePrivileges(kind: string): string {
  return privilegesOfKind[kind]![0] + (kind === 'r' ? privilege.history : '');
}

const kindLetters: Readonly<Record<KindTraits['word'], string>> = {
  table: 'r',
  view: 'r',
  'materialized view': 'r',
  sequence: 'S',
  function: 'f',
  type: 'T',
  schema: 'n',
  collation: 'c',
};

export function privilegeKindOf(object: Pick<Securable, 'name' | 'sql'>): string {
  return object.name === databaseEntryName ? 'd' : kindLetters[sqlKindOf(object)];
}

export function ownerOf({ access }: Pick<Securable, 'access'>): string {
  return access?.owner ?? databaseOwner;
}

/** The role that an object cannot outlive: its owner, or the creator whose rights a view or a function lends. */
export function responsibleRoleOf({
  access,
  sql,
}: Pick<Securable, 'access' | 'sql'>): string | undefined {
  const isCode = sql?.kind === 'function' || sql?.view !== undefined;
  return access?.owner ?? (isCode ? access?.creator : undefined);
}

/** The roles on which an object depends. */
export function rolesNamedBy(object: Pick<Securable, 'access' | 'sql'>): string[] {
  const { grants = [], defaults = [], builtIns = {}, policies = [] } = object.access ?? {};
  return [
    responsibleRoleOf(object) ?? [],
    defaults.map((each) => each.owner),
    [...grants, ...defaults.flatMap((each) => each.grants)].map(({ role }) => role),
    ...Object.values(builtIns).map((each) => each.map(({ role }) => role)),
    ...policies.map(({ roles }) => roles),
  ].flat();
}

/** Returns an object of any database that keeps a role from being dropped. */
export function objectNamingRole(catalog: Catalog, role: string): CollectionInfo | undefined {
  return catalog
    .namespaces()
    .flatMap((each) => catalog.collections(each))
    .find((each) => rolesNamedBy(each).includes(role));
}

export function initialGrants(
  kind: string,
  privileges: string = privilegesOfKind[kind]![1],
): readonly ObjectGrant[] {
  return privileges === '' ? [] : [{ role: everyRole, privileges, grantable: '' }];
}

export function grantsOf(object: Securable): readonly ObjectGrant[] {
  return (
    object.access?.grants ??
    initialGrants(privilegeKindOf(object), object.name === publicSchemaName ? 'U' : undefined)
  );
}

export function privilegesOfOwner(object: Securable): string {
  return object.access?.ownerPrivileges ?? privilegesOfKind[privilegeKindOf(object)]![0];
}

/** The entry of a schema, or an equivalent if it has none yet. That of `pg_catalog` stands for the database. */
export function schemaEntryOf(catalog: Catalog, namespace: string, schema: string): Securable {
  const name = collectionNameOf('', schema);
  return (
    catalog.find(namespace, name) ?? { namespace, name, sql: { name: '', schema, kind: 'schema' } }
  );
}

/** The privileges of which any one gives a permission on a collection. */
const privilegesFor: Readonly<Partial<Record<Permission, string>>> = {
  'entity:read': 'r',
  'encrypted:read': 'r',
  'changes:read': privilege.history,
  'entity:write': 'awdU',
  'collection:read': 'arwdDxtU',
};

const attributePermissions = {
  createsDatabases: ['collection:manage'],
  replicates: ['changes:read', 'entity:read'],
} as const;

/** The permission that stands for a privilege on all objects of a namespace. */
function permissionFor(privilege: string, kind: string): Permission {
  if ('awd'.includes(privilege) || (kind === 'S' && privilege === 'U')) return 'entity:write';
  if (privilege === 'H') return 'changes:read';
  return 'rUc'.includes(privilege) ? 'entity:read' : 'collection:manage';
}

/**
 * Under each role that has privileges on an object, and under each pair of a role and a privilege. A temporary object has only
 * the pairs, because it must admit nobody to its database.
 */
const byHolder = new CatalogIndex((object) => {
  const { owner, grants = [] } = object.access ?? {};
  const owned =
    owner === undefined
      ? []
      : [{ role: owner, privileges: grantablePrivileges(privilegeKindOf(object)) }];
  return [...owned, ...grants].flatMap(({ role, privileges }) => [
    ...(isTemporary(object.name) ? [] : [role]),
    ...Array.from(privileges, (each) => `${role}\0${each}`),
  ]);
});

/**
 * Whether a change of an object's owner or grants can take away rights on other objects. Their readers do not use its definition,
 * so no shard would notice. A change without effect counts too, because it may repeat a failed revocation.
 *
 * @param catalog The catalog after the change.
 */
export function needsFence(before: Securable, after: Securable, catalog: Catalog): boolean {
  if (isTemporary(before.name)) return false;
  const holdings = holdingsOf(after);
  const lost = [...holdingsOf(before)].filter(([each]) => !holdings.has(each));
  if (before.sql?.kind === 'schema')
    return lost.length > 0 || isDeepEqual(before.access ?? {}, after.access ?? {});
  // A role without any privilege no longer belongs to PUBLIC.
  return lost.some(
    ([, role]) => role !== everyRole && !catalog.has(before.namespace, byHolder, role),
  );
}

/** Maps each pair of a role and one of its privileges on an object to that role. */
function holdingsOf(object: Securable): Map<string, string> {
  const owner = object.access?.owner;
  const owned = owner === undefined ? [] : [{ role: owner, privileges: privilegesOfOwner(object) }];
  return new Map(
    [...owned, ...grantsOf(object)].flatMap(({ role, privileges }) =>
      Array.from(privileges, (each) => [each + role, role] as const),
    ),
  );
}

const withRowSecurity = CatalogIndex.where(({ access }) => access?.hasRowSecurity === true);
const isRestrictedRoutine = (each: CollectionInfo): boolean =>
  each.sql?.kind === 'function' &&
  (isTemporary(each.name) || grantsOf(each).every(({ role }) => role !== everyRole));
const restrictedRoutines = CatalogIndex.where(isRestrictedRoutine);

const computedParts = new WeakMap<CollectionInfo, readonly DefinitionPart[]>();

/** The checks, indexes and generated columns of a table. Their functions can be compiled in, so that no plan names them. */
function computedPartsOf(table: CollectionInfo): readonly DefinitionPart[] {
  let parts = computedParts.get(table);
  if (parts === undefined) {
    parts = dependentPartsOf(table).filter(({ kind }) =>
      ['constraint', 'index', 'column'].includes(kind),
    );
    computedParts.set(table, parts);
  }
  return parts;
}

export interface Remembered {
  readonly catalog: Catalog;
  readonly value: string;
  /** A privilege on one object admits a role to the grants of PUBLIC on all others. */
  readonly holdsAny: boolean;
}

const rolesVersions = new WeakMap<SqlRoles, number>();
let lastRolesVersion = 0;

const memosMax = 1000;
const decisiveFields =
  'type name token certificate passwordId via capabilities temporarySchema login definerIn isUnforced resolved signed keyId roleOid namespace'.split(
    ' ',
  );

const decisiveTexts = new WeakMap<Principal, string>();

const hasAny = (held: string, wanted: string): boolean =>
  Array.from(wanted).some((each) => held.includes(each));

export class Privileges {
  readonly directory: RoleDirectory;
  readonly isAllowed: Authorizer;
  readonly #rights: Authorizer;
  readonly #catalog: () => Catalog;
  readonly #inherited = new Map<string, readonly string[]>();
  /** Shared with the privileges of transactions. */
  #memos = new WeakMap<SqlRoles, Map<string, Remembered>>();
  #inheritedFrom: SqlRoles | undefined;
  #frozen: Privileges | undefined;

  /** @param rights Decides by the grants in the record of a user. */
  constructor(rights: Authorizer, directory: RoleDirectory, catalog: () => Catalog) {
    this.directory = directory;
    this.#rights = rights;
    this.#catalog = catalog;
    this.isAllowed = withPrivateTables(
      (principal, request) =>
        this.hasRight(principal, request) || this.#isGranted(principal, request),
    );
  }

  /** The privileges as a transaction sees them that has changed the catalog or the roles. */
  within(catalog: () => Catalog, directory: RoleDirectory = this.directory): Privileges {
    const privileges = new Privileges(this.#rights, directory, catalog);
    privileges.#memos = this.#memos;
    return privileges;
  }

  /** Changes whenever a user or a role does. It has no meaning outside this process. */
  get rolesVersion(): number | string {
    const roles = this.directory.roles();
    if (roles.digest !== undefined) return roles.digest;
    if (!rolesVersions.has(roles)) rolesVersions.set(roles, ++lastRolesVersion);
    return rolesVersions.get(roles)!;
  }

  /** The roles whose privileges a principal has. */
  rolesOf(principal: Principal): readonly string[] {
    if (principal.type !== 'user') return [];
    const roles = this.directory.roles();
    if (roles !== this.#inheritedFrom) this.#inherited.clear();
    this.#inheritedFrom = roles;
    const { name } = principal;
    if (!this.#inherited.has(name))
      this.#inherited.set(name, [...membershipsOf(roles, name, true)]);
    return this.#inherited.get(name)!;
  }

  /** Keeps a result that depends on a principal's permissions until the users change. After a schema change, `compute` can update the last one. */
  remembered(
    { principal, namespace }: Owner,
    given: Catalog,
    compute: (catalog: Catalog, last?: Remembered) => string,
  ): string {
    const roles = this.directory.roles();
    const catalog = this.#catalog();
    if (given.version !== catalog.version || roles.size === 0) return compute(given);
    if ((this.#memos.get(roles)?.size ?? memosMax) >= memosMax) this.#memos.set(roles, new Map());
    const memos = this.#memos.get(roles)!;
    if (!decisiveTexts.has(principal))
      decisiveTexts.set(principal, JSON.stringify(principal, decisiveFields));
    const key = namespace + decisiveTexts.get(principal)!;
    const last = memos.get(key);
    if (last?.catalog === catalog) return last.value;
    const holdsAny = this.#holdsAny(principal, namespace);
    const value = compute(catalog, last?.holdsAny === holdsAny ? last : undefined);
    memos.set(key, { catalog, value, holdsAny });
    return value;
  }

  /** Whether SET ROLE is allowed. */
  mayBecome(principal: Principal, role: string): boolean {
    return (
      this.hasSuperuserRole(principal) ||
      (principal.type === 'user' &&
        membershipsOf(this.directory.roles(), principal.name, false).has(role))
    );
  }

  /** Whether a principal may act on the whole server. Code that runs as its owner never may. */
  isSuperuser(principal: Principal): boolean {
    return (
      this.hasSuperuserRole(principal) &&
      (!('login' in principal) ||
        this.isWithinLimits(principal, { permission: 'access:manage', namespace: allNamespaces }))
    );
  }

  /** The role as which the code of an object runs. `databaseOwner` replaces a creator whom this server does not know. */
  definerOf({ namespace, access }: Pick<Securable, 'namespace' | 'access'>): string {
    if (access?.owner !== undefined) return access.owner;
    const name = access?.creator;
    if (name === undefined) return bootstrapRole;
    return this.directory.roles().has(name) ||
      this.ownsDatabase({ principal: { type: 'user', name }, namespace })
      ? name
      : databaseOwner;
  }

  /** Like `isSuperuser`, for the decisions within one namespace. */
  hasSuperuserRole(principal: Principal): boolean {
    if ('login' in principal)
      return (
        (principal.name === bootstrapRole && principal.definerIn !== undefined) ||
        this.directory.roles().get(principal.name)?.isSuperuser === true
      );
    return (
      principal.type === 'unrestricted' ||
      this.#rights(principal, { permission: 'access:manage', namespace: allNamespaces })
    );
  }

  /** Whether a principal may do everything with the objects and the data of its namespace. */
  ownsDatabase({ principal, namespace }: Owner): boolean {
    return (['collection:manage', 'entity:read', 'entity:write', 'encrypted:read'] as const).every(
      (permission) =>
        this.hasRight(principal, { permission, namespace, collection: everyCollection }),
    );
  }

  /** Whether a principal is a role of SQL, which PostgreSQL lets create temporary tables and learn the names of all objects. */
  isSqlRole(principal: Principal): boolean {
    return (
      principal.type === 'user' && this.directory.roles().get(principal.name)?.isFromSql === true
    );
  }

  /** Decides a request regardless of owners and GRANT. */
  hasRight(principal: Principal, given: AccessRequest): boolean {
    if (principal.type !== 'user') return this.#rights(principal, given);
    const request =
      given.permission === 'changes:read' &&
      isBrowser({ principal, namespace: given.namespace }, this.isAllowed)
        ? { ...given, mustBeExplicit: true }
        : given;
    return (
      (principal.login === undefined && this.#rights(principal, request)) ||
      this.#hasRightOfRole(principal, request)
    );
  }

  #hasRightOfRole(principal: Principal & { type: 'user' }, request: AccessRequest): boolean {
    const { login, definerIn } = principal;
    if (!this.isWithinLimits(principal, request)) return false;
    if (serverWide.has(request.permission))
      return login !== undefined && this.isSuperuser(principal) && this.#rights(login, request);
    if (login !== undefined && this.hasSuperuserRole(principal)) return true;
    if (definerIn !== undefined && principal.name === databaseOwner)
      return builtInRoles.owner.permissions.includes(request.permission);
    return (
      this.rolesOf(principal).some(
        (name) =>
          this.#rights({ type: 'user', name }, request) &&
          (!this.#isOtherSuperuser(name, principal) || this.#hasCreated(name, request)),
      ) ||
      this.#ownsPublicSchema(principal, request) ||
      this.#hasPredefinedRight(principal, request)
    );
  }

  #hasPredefinedRight(principal: Principal, { permission, namespace }: AccessRequest): boolean {
    return (
      namespace !== allNamespaces &&
      this.rolesOf(principal).some((role) => predefinedRoles.get(role)?.includes(permission)) &&
      this.#hasConnect({ principal, namespace })
    );
  }

  /** Whether a principal's own role has an attribute, and its credential leaves room for the permission that the attribute stands for. */
  hasAttribute(
    { principal, namespace }: Owner,
    attribute: keyof typeof attributePermissions,
  ): boolean {
    return (
      principal.type === 'user' &&
      this.directory.roles().get(principal.name)?.[attribute] === true &&
      attributePermissions[attribute].every((permission) =>
        this.isWithinLimits(principal, { permission, namespace, collection: everyCollection }),
      )
    );
  }

  /** Whether another user has a role in this namespace that it does not have in all of them. */
  isAssignedToOthers({ principal, namespace }: Owner): boolean {
    const own = this.rolesOf(principal);
    return [...this.directory.roles().keys()].some(
      (name) =>
        !own.includes(name) &&
        (['collection:read', 'entity:read', 'entity:write'] as const).some(
          (permission) =>
            this.#rights({ type: 'user', name }, { permission, namespace }) &&
            !this.#rights({ type: 'user', name }, { permission, namespace: allNamespaces }),
        ),
    );
  }

  /** SUPERUSER is not inherited: the members of such a role have its rights only on its own objects. */
  #isOtherSuperuser(role: string, principal: Principal): boolean {
    return (
      principal.type === 'user' &&
      role !== principal.name &&
      this.directory.roles().get(role)?.isSuperuser === true
    );
  }

  #hasCreated(role: string, { namespace, collection }: AccessRequest): boolean {
    return (
      collection !== undefined &&
      this.#catalog().find(namespace, collection)?.access?.creator === role
    );
  }

  /** Whether a principal is the role of `ALTER DATABASE … OWNER TO`, or a member. As in PostgreSQL, that opens no table. */
  ownsDatabaseEntry({ principal, namespace }: Owner): boolean {
    const owner = this.#catalog().find(namespace, databaseEntryName)?.access?.owner;
    return owner !== undefined && this.rolesOf(principal).includes(owner);
  }

  /** The schema `public` goes with the database until a role creates it or receives it. Until then, this returns the database's role. */
  impliedOwnerOf({ namespace, name }: Pick<Securable, 'namespace' | 'name'>): string | undefined {
    if (name !== publicSchemaName) return undefined;
    const { owner, creator } = this.#catalog().find(namespace, name)?.access ?? {};
    if ((owner ?? creator) !== undefined) return undefined;
    return this.#catalog().find(namespace, databaseEntryName)?.access?.owner;
  }

  #ownsPublicSchema(principal: Principal, request: AccessRequest): boolean {
    const { permission, namespace, collection } = request;
    if (collection !== publicSchemaName || !builtInRoles.owner.permissions.includes(permission))
      return false;
    const owner = this.impliedOwnerOf({ namespace, name: collection });
    return owner !== undefined && this.rolesOf(principal).includes(owner);
  }

  /** Like `isAllowed`, for an action that needs no GRANT in PostgreSQL, such as NOTIFY. A role of SQL only has to be within its limits. */
  readonly isAllowedUngranted: Authorizer = (principal, request) =>
    this.isSqlRole(principal)
      ? this.isWithinLimits(principal, request)
      : this.isAllowed(principal, request);

  /** Whether the credential and the memberships of a user leave room for a request. */
  isWithinLimits(principal: Principal, request: AccessRequest): boolean {
    if (principal.type !== 'user' || request.namespace === systemNamespace) return false;
    const { login, definerIn, name } = principal;
    if (
      definerIn === undefined
        ? login !== undefined && !this.mayBecome(login, name)
        : definerIn !== request.namespace
    )
      return false;
    return this.directory.isWithinLimits(loginOf(principal), request);
  }

  /** Whether a principal owns an object of a namespace, has received a privilege on one, or is a member of a superuser. */
  #holdsAny(principal: Principal, namespace: string): boolean {
    return this.rolesOf(principal).some(
      (role) =>
        this.#catalog().has(namespace, byHolder, role) || this.#isOtherSuperuser(role, principal),
    );
  }

  /** The roles under which a principal can hold privileges in a namespace. It includes PUBLIC, or is empty. */
  #granteesOf(principal: Principal, namespace: string): readonly string[] {
    const roles = this.rolesOf(principal);

    const isAdmitted =
      'login' in principal ||
      this.#holdsAny(principal, namespace) ||
      this.hasRight(principal, { permission: 'query:run', namespace });
    return isAdmitted ? [...roles, everyRole] : [];
  }

  #isGranted(principal: Principal, request: AccessRequest): boolean {
    const { permission, namespace, collection, privilege = privilegesFor[permission] } = request;
    if (namespace === allNamespaces || !this.isWithinLimits(principal, request)) return false;
    if (!('login' in principal) && !this.mayConnect({ principal, namespace })) return false;
    if (collection === undefined) {
      if (
        permission === 'query:run' ||
        permission === 'transaction:use' ||
        permission === 'collection:read'
      )
        return 'login' in principal || this.#holdsAny(principal, namespace);
      return this.holdsAnywhere({ principal, namespace }, privilege?.replace('U', '') ?? '');
    }
    const object = this.#catalog().find(namespace, collection);
    if (object?.access === undefined) return false;
    if (permission === 'collection:manage')
      return this.rolesOf(principal).includes(object.access.owner ?? '');
    // Owning an object or having a privilege on one of its columns is enough to see it.
    const options =
      permission === 'collection:read'
        ? this.granted(principal, object, 'grantable') +
          this.#columnGrants(principal, object)
            .map(({ privileges }) => privileges)
            .join('')
        : '';
    return (
      hasAny(this.granted(principal, object) + options, privilege ?? '') &&
      this.mayUseSchema(principal, object)
    );
  }

  /** Whether a principal has received one of some privileges on any object. */
  holdsAnywhere({ principal, namespace }: Owner, privileges: string): boolean {
    return this.#granteesOf(principal, namespace).some((role) =>
      Array.from(privileges).some((each) =>
        this.#catalog().has(namespace, byHolder, `${role}\0${each}`),
      ),
    );
  }

  /** Whether one of a principal's roles has received the privilege TEMPORARY by name, and not only as part of PUBLIC. */
  wasGrantedTemporary({ principal, namespace }: Owner): boolean {
    const grants = this.#catalog().find(namespace, databaseEntryName)?.access?.grants ?? [];
    return grants.some(
      ({ role, privileges }) => privileges.includes('T') && this.rolesOf(principal).includes(role),
    );
  }

  /** The privileges that a principal has as the owner of an object or by GRANT, or those of them that it may pass on. */
  granted(
    principal: Principal,
    object: Securable,
    part: 'privileges' | 'grantable' = 'privileges',
  ): string {
    const grantees = this.#granteesOf(principal, object.namespace);
    const held = grantsOf(object)
      .map((grant) =>
        grant.column === undefined && grantees.includes(grant.role) ? grant[part] : '',
      )
      .join('');
    if (!grantees.includes(object.access?.owner ?? '')) return held;
    // An owner can always grant, and change the definition.
    const kind = privilegeKindOf(object);
    return part === 'grantable' || 'isUnforced' in principal
      ? grantablePrivileges(kind)
      : privilegesOfOwner(object) + (kind === 'r' ? privilege.history : '') + held;
  }

  #columnGrants(principal: Principal, object: Securable): readonly ObjectGrant[] {
    const grantees = this.#granteesOf(principal, object.namespace);
    return grantsOf(object).filter(
      ({ role, column }) => column !== undefined && grantees.includes(role),
    );
  }

  /** Whether grants on columns give one of some privileges on each of the named columns, and on at least one. */
  hasOnColumns(
    principal: Principal,
    table: CollectionInfo,
    privileges: string,
    names: Iterable<string> = [],
  ): boolean {
    const { namespace, name: collection, layout } = table;
    const current = this.successorOf(table);
    if (current === undefined) return false;
    const granted = this.#columnGrants(principal, current).filter((grant) =>
      hasAny(grant.privileges, privileges),
    );
    const ids = columnIdsOf(layout);
    return (
      granted.length > 0 &&
      [...names].every((name) => granted.some(({ column }) => column === ids.get(name))) &&
      Array.from(privileges).some((each) =>
        this.isWithinLimits(principal, {
          permission: permissionFor(each, 'r'),
          namespace,
          collection,
        }),
      ) &&
      this.maySee(principal, current)
    );
  }

  /** Whether a principal has a privilege, for any reason. */
  has(principal: Principal, object: Securable, privilege: string): boolean {
    const { namespace, name: collection } = object;
    const request = {
      permission: permissionFor(privilege, privilegeKindOf(object)),
      namespace,
      collection,
    };
    if (principal.type === 'unrestricted') return true;
    // A function can lend any right on the data.
    if (
      privilege === 'X'
        ? this.ownsDatabase({ principal, namespace })
        : this.hasRight(principal, request)
    )
      return true;
    if (
      privilege === 'U' &&
      privilegeKindOf(object) === 'n' &&
      this.rolesOf(principal).includes('pg_write_all_data')
    )
      return true;
    const changesNothing = 'XUc'.includes(privilege) && request.permission !== 'entity:write';
    return (
      this.granted(principal, object).includes(privilege) &&
      (changesNothing || this.isWithinLimits(principal, request))
    );
  }

  /** Whether a principal may hold off the writers of a table. As in PostgreSQL, INSERT is not enough for that. */
  mayLock(principal: Principal, table: Securable): boolean {
    return ['w', 'd', 'D'].some((privilege) => this.has(principal, table, privilege));
  }

  /** Whether a change of an object's grants takes no privilege from a principal. */
  keepsAll(principal: Principal, before: Securable, after: Securable): boolean {
    const left = this.#columnGrants(principal, after);
    const keeps = ({ privileges, column }: Pick<ObjectGrant, 'privileges' | 'column'>): boolean =>
      Array.from(privileges).every(
        (each) =>
          this.has(principal, after, each) ||
          left.some((grant) => grant.column === column && grant.privileges.includes(each)),
      );
    return (
      keeps({ privileges: this.granted(principal, before) }) &&
      this.#columnGrants(principal, before).every(keeps)
    );
  }

  mayUseSchema(principal: Principal, object: Securable): boolean {
    const schema = sqlSchemaOf(object);
    // `withPrivateTables` guards the rows of temporary tables.
    if (isTemporary(schema))
      return (
        object.sql?.kind !== 'function' ||
        ('name' in principal && !isOfOtherSession(principal, object.name)) ||
        this.hasSuperuserRole(principal)
      );
    return (
      ('resolved' in principal && principal.resolved.some((oid) => oid === object.oid)) ||
      this.has(principal, schemaEntryOf(this.#catalog(), object.namespace, schema), 'U')
    );
  }

  /** Whether a principal who may not read an object may still see its definition. */
  maySee(principal: Principal, object: CollectionInfo): boolean {
    const { namespace, name: collection } = object;
    const request = { permission: 'collection:read', namespace, collection } as const;
    if (this.#hasPredefinedRight(principal, request) && this.isAllowed(principal, request))
      return true;
    if ('rS'.includes(privilegeKindOf(object))) return this.#isGranted(principal, request);
    return (
      this.#isGranted(principal, { permission: 'collection:read', namespace }) &&
      this.mayUseSchema(principal, object)
    );
  }

  /** Whether policies or EXECUTE can restrict a principal who may read all collections. */
  restricts({ principal, namespace }: Owner): boolean {
    const catalog = this.#catalog();
    return (
      (catalog.has(namespace, restrictedRoutines) || catalog.has(namespace, withRowSecurity)) &&
      !this.hasSuperuserRole(principal)
    );
  }

  /** Returns a function that a write to a table would call, and that a principal may not execute. */
  deniedRoutineOf(principal: Principal, table: CollectionInfo): CollectionInfo | undefined {
    const catalog = this.#catalog();
    if (!catalog.has(table.namespace, restrictedRoutines)) return undefined;
    return usedBy(computedPartsOf(table), catalog, table.namespace).find(
      (each) => isRestrictedRoutine(each) && !this.has(principal, each, 'X'),
    );
  }

  /** The tables of a namespace that have row-level security. */
  protectedTables(namespace: string): readonly CollectionInfo[] {
    return this.#catalog().lookup(namespace, withRowSecurity);
  }

  /** Returns the newest definition of a collection if its policies apply to a principal. */
  filtered(principal: Principal, collection: CollectionInfo): CollectionInfo | undefined {
    const { namespace, name } = collection;
    if (collection.access === undefined && !this.#catalog().has(namespace, withRowSecurity))
      return undefined;
    const known =
      this.successorOf(collection) ?? this.#catalog().find(namespace, name) ?? collection;
    const table =
      known.id === collection.id && known.schemaVersion < collection.schemaVersion
        ? collection
        : known;
    if (table.access?.hasRowSecurity !== true) {
      // A permission on the namespace must not lead around the policies of a partitioned table.
      const parent = parentOf(table, this.#catalog());
      return parent && !this.#reachesByGrant(principal, table)
        ? this.filtered(principal, parent)
        : undefined;
    }
    if (this.bypassesRowSecurity(principal)) return undefined;
    const isExempt =
      (table.access.forcesRowSecurity !== true || 'isUnforced' in principal) &&
      this.isAllowed(principal, {
        permission: 'collection:manage',
        namespace,
        collection: table.name,
      });
    return isExempt ? undefined : table;
  }

  /** Whether a principal was granted SELECT on a table, or owes all its access to other grants on it. */
  #reachesByGrant(principal: Principal, table: CollectionInfo): boolean {
    const { namespace, name: collection } = table;
    const held = this.granted(principal, table);
    if (held.includes('r')) return true;
    return (
      (held !== '' || this.#columnGrants(principal, table).length > 0) &&
      !(['entity:read', 'entity:write', 'changes:read'] as const).some((permission) =>
        this.hasRight(principal, { permission, namespace, collection }),
      )
    );
  }

  /**
   * Whether a principal may read every row of a table. This is the condition for all that reveals rows without passing through
   * a policy: history, the change feed, samples and the details of errors.
   */
  readsAllOf(
    principal: Principal,
    table: CollectionInfo,
    permission: 'entity:read' | 'changes:read' = 'entity:read',
  ): boolean {
    if (principal.type === 'unrestricted') return true;
    if (
      this.isAllowed(principal, { permission, namespace: table.namespace, collection: table.name })
    )
      return this.filtered(principal, table) === undefined;
    const parent = parentOf(table, this.#catalog());
    return parent !== undefined && this.readsAllOf(principal, parent, permission);
  }

  /** Whether a principal may read the earlier versions of all rows of a table, including those that were deleted. */
  readsHistoryOf(principal: Principal, table: CollectionInfo): boolean {
    return this.readsAllOf(principal, table) && this.readsAllOf(principal, table, 'changes:read');
  }

  /** The present form of a table that may have been renamed, rewritten or truncated. Undefined if it has been dropped. */
  successorOf({ id, oid, originId = id, namespace }: CollectionInfo): CollectionInfo | undefined {
    return (
      this.#catalog().byId(id) ??
      this.#catalog()
        .lookup(namespace, byOid, oid)
        .find((each) => each.originId === originId)
    );
  }

  get catalog(): Catalog {
    return this.#catalog();
  }

  /** The policies that apply to a principal, or undefined if it is exempt. */
  policiesOn(principal: Principal, table: CollectionInfo): readonly Policy[] | undefined {
    const access = this.filtered(principal, table)?.access;
    const caller = { principal, namespace: table.namespace };
    // `databaseOwner` can stand for a superuser, so it only restricts the role that owns the database's entry.
    const applies = ({ roles, isPermissive }: Policy): boolean =>
      roles.some((role) =>
        role === databaseOwner
          ? this.ownsDatabase(caller) || (!isPermissive && this.ownsDatabaseEntry(caller))
          : role === everyRole || this.rolesOf(principal).includes(role),
      );
    return access && (access.policies ?? []).filter(applies);
  }

  hasTemporaryTables(namespace: string): boolean {
    return this.#catalog().has(namespace, temporaryObjects);
  }

  /** The present privileges, unaffected by later changes of objects or memberships. The result is the same until such a change. */
  get frozen(): Privileges {
    const catalog = this.#catalog();
    const roles = this.directory.roles();
    const last = this.#frozen;
    if (last !== undefined && last.#catalog() === catalog && last.directory.roles() === roles)
      return last;
    return (this.#frozen = this.within(() => catalog, { ...this.directory, roles: () => roles }));
  }

  /** Whether REVOKE CONNECT has left a role's grants in force. */
  mayConnect(caller: Owner): boolean {
    const { principal, namespace } = caller;
    return (
      this.#hasConnect(caller) || this.hasRight(principal, { permission: 'query:run', namespace })
    );
  }

  #hasConnect({ principal, namespace }: Owner): boolean {
    const grants = this.#catalog().find(namespace, databaseEntryName)?.access?.grants;
    return (
      grants === undefined ||
      grants.some(
        ({ role, privileges }) =>
          privileges.includes('c') &&
          (role === everyRole || this.rolesOf(principal).includes(role)),
      ) ||
      this.ownsDatabaseEntry({ principal, namespace })
    );
  }

  bypassesRowSecurity(principal: Principal): boolean {
    return (
      this.hasSuperuserRole(principal) ||
      (principal.type === 'user' &&
        this.directory.roles().get(principal.name)?.bypassesRowSecurity === true)
    );
  }
}
