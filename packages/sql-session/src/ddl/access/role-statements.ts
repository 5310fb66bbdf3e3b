// CREATE, ALTER and DROP ROLE, and memberships. A role is a user of the server, in all its databases.

import {
  databaseOwner,
  membershipsOf,
  mustBeAllowed,
  objectNamingRole,
  responsibleRoleOf,
  rolesNamedBy,
  type RoleEdit,
  type SqlRole,
  type SqlRoles,
  nextRoleOid,
  predefinedRoles,
} from '@themisdb/database';
import {
  databaseEntryName,
  databaseNameOf,
  isTemporary,
  namespaceOfDatabase,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  type ObjectGrant,
  type RoleSettings,
} from '@themisdb/catalog';
import { defaultNamespace, tryParseDate } from '@themisdb/protocol';
import { sqlTree } from '@themisdb/planner';
import { sqlError, types, unsupported, utcContext, type pg } from '@themisdb/sql';
import { isPredefinedRole } from '../../system-catalog/session-roles.ts';
import { unknownDatabase } from '../../system-catalog/databases.ts';
import { databaseOid } from '../../system-catalog/names/oids.ts';
import { withoutOrphans } from './access-lists.ts';
import { changeDatabase, setForDatabase, settingsAfter } from '../databases/database-statements.ts';
import { isOn, optionsOf, type Ddl } from '../ddl-context.ts';
import { dependedOn, ownersOf } from '../dependencies.ts';
import { closePublic } from '../databases/schema-statements.ts';
import { dropObjects } from '../drop-objects.ts';
import { changeOwner, mustActFor, mustBeRealRole, ownerNamed } from './owners.ts';

const { itemsOf, nodesAs } = sqlTree;

const rolesMax = 10_000;
const flags = {
  canlogin: 'canLogIn',
  superuser: 'isSuperuser',
  inherit: 'inherits',
  bypassrls: 'bypassesRowSecurity',
  createdb: 'createsDatabases',
  isreplication: 'replicates',
} as const;

function edit(ddl: Ddl, change: RoleEdit): void {
  ddl.scope.roles.edit(change);
  ddl.auditAccess();
}

function mustRole(roles: SqlRoles, name: string): SqlRole {
  const role = roles.get(name);
  if (role !== undefined) return role;
  if (isPredefinedRole(name))
    throw unsupported(
      `changing the role "${name}" or its members`,
      'Give the user a role such as monitor, viewer or editor with themisdb user.',
    );
  if (name === databaseOwner)
    throw unsupported(
      'changing a role that is not a user of the server',
      'Create the user with themisdb user add.',
    );
  throw sqlError('42704', `role "${name}" does not exist`);
}

function mustBeNew(roles: SqlRoles, name: string, ddl: Ddl): void {
  if (name.startsWith('pg_') || name === 'token')
    throw sqlError('42939', `role name "${name}" is reserved`);
  if (roles.has(name) || name === ddl.scope.roles.loginName)
    throw sqlError('42710', `role "${name}" already exists`);
  if (!/^\w[\w.@+-]*$/.test(name))
    throw sqlError('42602', `invalid role name "${name}"`, {
      hint: 'Use letters, digits and _.@+-.',
    });
  if (roles.size >= rolesMax) throw sqlError('54000', `a server can have ${rolesMax} roles`);
}

function passwordOf(arg: pg.Node | undefined): string | null {
  const password = sqlTree.nodeAs(arg, 'String')?.sval || null;
  if (/^(SCRAM-SHA-256\$|md5[\da-f]{32}$)/.test(password ?? ''))
    throw unsupported(
      'a password that is already hashed',
      'Give the password itself, which also serves logins over HTTP.',
    );
  if (password !== null && password.length > 1024)
    throw sqlError('22023', 'a password can have 1024 characters');
  return password;
}

function attributesOf(options: readonly pg.Node[] | undefined, ddl: Ddl): Partial<SqlRole> {
  const given = optionsOf(options);
  if (given.size < (options?.length ?? 0))
    throw sqlError('42601', 'conflicting or redundant options');
  if (given.has('adminmembers')) throw adminOption();
  if ((given.get('connectionlimit') ?? '-1') !== '-1')
    throw unsupported(
      'CONNECTION LIMIT',
      'Limit the connections in the configuration of the server, or in a pool.',
    );
  if (isOn(given.get('createrole')) && !isOn(given.get('superuser')))
    throw unsupported('CREATEROLE without SUPERUSER', 'Let a superuser manage the roles.');
  const password = nodesAs(options, 'DefElem').find(({ defname }) => defname === 'password');
  const until = given.get('validUntil');
  const end =
    until &&
    types.timestamptz.output(types.timestamptz.input(until, ddl.scope.context), utcContext);
  return {
    ...Object.fromEntries(
      Object.entries(flags).flatMap(([name, flag]) =>
        given.has(name) ? [[flag, isOn(given.get(name))]] : [],
      ),
    ),
    ...(password && { password: passwordOf(password.arg) }),
    ...(end !== undefined && {
      hasValidUntil: true,
      passwordEndsMs:
        end === 'infinity' ? undefined : (tryParseDate(`${end.replace(' ', 'T')}:00`) ?? 0),
    }),
  };
}

const adminOption = (): Error =>
  unsupported(
    'ADMIN OPTION',
    'Memberships are managed by the users with the permission access:manage.',
  );

function listed(options: readonly pg.Node[] | undefined, name: string, ddl: Ddl): string[] {
  return nodesAs(options, 'DefElem').flatMap(({ defname, arg }) =>
    defname === name ? rolesIn(itemsOf(arg), ddl) : [],
  );
}

const rolesIn = (nodes: readonly pg.Node[] | undefined, ddl: Ddl): string[] => [
  ...new Set(nodesAs(nodes, 'RoleSpec').map((spec) => ddl.role(spec))),
];

function setMembers(
  roles: Map<string, SqlRole>,
  group: string,
  members: readonly string[],
  isMember: boolean,
): void {
  if (!predefinedRoles.has(group)) mustRole(roles, group);
  // A client that is not a user can already become every role.
  for (const name of members.filter((each) => each !== databaseOwner)) {
    if (isMember && membershipsOf(roles, group, false).has(name))
      throw sqlError('0LP01', `role "${group}" is a member of role "${name}"`);
    const member = mustRole(roles, name);
    roles.set(name, {
      ...member,
      memberOf: [...member.memberOf.filter((each) => each !== group), ...(isMember ? [group] : [])],
    });
  }
}

export function createRole(
  { role: name = '', stmt_type, options }: pg.CreateRoleStmt,
  ddl: Ddl,
): void {
  const plain = {
    isSuperuser: false,
    inherits: true,
    bypassesRowSecurity: false,
    memberOf: [],
    settings: [],
    isFromSql: true,
  };
  const role = {
    ...plain,
    name,
    canLogIn: stmt_type === 'ROLESTMT_USER',
    ...attributesOf(options, ddl),
  };
  const [groups, members] = [
    listed(options, 'addroleto', ddl),
    listed(options, 'rolemembers', ddl),
  ];
  edit(ddl, (roles, oidMin) => {
    mustBeNew(roles, name, ddl);
    roles.set(name, { ...role, oid: nextRoleOid(roles.values(), oidMin) });
    for (const group of groups) setMembers(roles, group, [name], true);
    setMembers(roles, name, members, true);
  });
  const isOpen = ddl.session.caller.principal.type === 'unrestricted';
  if (role.password && isOpen && ddl.scope.engine.host.isServer === true)
    ddl.scope.notice(
      'WARNING',
      '01000',
      'this server asks for no passwords until its first administrator is created with: themisdb user add',
    );
}

export function alterRole({ role, options, action }: pg.AlterRoleStmt, ddl: Ddl): void {
  const [name, attributes, members] = [
    ddl.role(role!),
    attributesOf(options, ddl),
    listed(options, 'rolemembers', ddl),
  ];
  edit(ddl, (roles) => {
    const next = { ...mustRole(roles, name), ...attributes };
    const keepsExpiry = attributes.password === undefined || next.hasValidUntil === true;
    roles.set(name, keepsExpiry ? next : { ...next, passwordEndsMs: undefined });
    setMembers(roles, name, members, action === 1);
  });
}

function mustDatabaseOid(name: string, { session }: Ddl): number {
  const catalog = session.schema.catalog();
  const namespace = namespaceOfDatabase(name);
  if (namespace !== session.namespace && !catalog.namespaces().includes(namespace))
    throw unknownDatabase(name);
  return databaseOid(catalog, namespace);
}

export async function setForRole(
  { role, database, setstmt }: pg.AlterRoleSetStmt,
  ddl: Ddl,
): Promise<void> {
  if (role === undefined) {
    if (database !== undefined)
      return await setForDatabase({ dbname: database, setstmt: setstmt! }, ddl);
    throw unsupported('ALTER ROLE ALL without IN DATABASE', 'Use ALTER DATABASE … SET.');
  }
  const name = ddl.role(role);
  const oid = database === undefined ? undefined : mustDatabaseOid(database, ddl);
  const changed = <Role extends RoleSettings>(old: Role): Role =>
    oid === undefined
      ? { ...old, settings: settingsAfter(old.settings, setstmt!, ddl) }
      : {
          ...old,
          settingsIn: {
            ...old.settingsIn,
            [oid]: settingsAfter(old.settingsIn?.[oid] ?? [], setstmt!, ddl),
          },
        };
  const { roles: own } = ddl.scope;
  if (name !== databaseOwner || role.rolename === databaseOwner)
    return edit(ddl, (roles) => void roles.set(name, changed(mustRole(roles, name))));

  // A client such as `postgres` on a server without authentication has no record among the users.
  const trusted = role.rolename ?? own.loginName;
  mustBeAllowed(ddl.session.caller, 'access:manage', ddl.session.privileges.isAllowed);
  own.mustRunTrustedCode();
  await changeDatabase(databaseNameOf(defaultNamespace), ddl, ({ trustedRoles = [] }) => ({
    trustedRoles: [
      ...trustedRoles.filter((each) => each.name !== trusted),
      changed(
        trustedRoles.find((each) => each.name === trusted) ?? { name: trusted, settings: [] },
      ),
    ],
  }));
  ddl.auditAccess();
}

export function grantRole(
  { granted_roles, grantee_roles, is_grant, opt }: pg.GrantRoleStmt,
  ddl: Ddl,
): void {
  if (opt !== undefined) throw adminOption();
  const members = rolesIn(grantee_roles, ddl);
  edit(ddl, (roles) => {
    for (const { priv_name: group } of nodesAs(granted_roles, 'AccessPriv'))
      setMembers(roles, ddl.scope.roles.stored(group!) ?? group!, members, is_grant === true);
  });
}

export async function dropRoles(
  { roles: specs, missing_ok }: pg.DropRoleStmt,
  ddl: Ddl,
): Promise<void> {
  const { roles: own } = ddl.scope;
  const { caller, privileges, schemaTransaction } = ddl.session;
  for (const { rolename: name = '' } of nodesAs(specs, 'RoleSpec')) {
    await ddl.pause();
    if (!own.all.has(name)) continue;
    mustBeAllowed(caller, 'access:manage', privileges.isAllowed);
    await schemaTransaction?.schema!.lockName(`role ${name}`, 'update', (each) =>
      rolesNamedBy(each).includes(name),
    );
  }
  const catalog = ddl.session.schema.catalog();
  for (const { rolename: name } of nodesAs(specs, 'RoleSpec')) {
    if (name === undefined)
      throw sqlError('22023', 'cannot use special role specifier in DROP ROLE');
    if (
      [own.loginName, ddl.names.userName, ddl.scope.setting('session_authorization')].includes(name)
    )
      throw sqlError('55006', 'current user cannot be dropped');
    if (missing_ok === true && !own.all.has(name)) {
      ddl.notice(`role "${name}" does not exist, skipping`);
      continue;
    }
    const user = objectNamingRole(catalog, name);
    edit(ddl, (roles) => {
      mustRole(roles, name);
      const members = [...roles.values()].filter(({ memberOf }) => memberOf.includes(name));
      setMembers(
        roles,
        name,
        members.map((each) => each.name),
        false,
      );
      if (user !== undefined)
        throw sqlError(
          '2BP01',
          `role "${name}" cannot be dropped because some objects depend on it`,
          {
            detail: `${sqlKindOf(user)} ${sqlNameOf(user) || sqlSchemaOf(user)} in database ${databaseNameOf(user.namespace)}`,
            hint: 'Run REASSIGN OWNED and DROP OWNED in that database first.',
          },
        );
      roles.delete(name);
    });
  }
}

function formerOwners(nodes: readonly pg.Node[] | undefined, ddl: Ddl): string[] {
  const names = rolesIn(nodes, ddl);
  for (const name of names) mustActFor(name, ddl);
  if (names.includes(databaseOwner))
    throw sqlError('2BP01', 'the objects of this role are required by the database system');
  return names;
}

/** The people who share a user own each other's temporary objects only in name. */
function objectsInReach({ everyCollection: all, scope, session }: Ddl): readonly CollectionInfo[] {
  if (session.database.tokenLimitsOf(session.caller) === undefined) return all;
  return all.filter(
    (each) => !isTemporary(each.name) || sqlSchemaOf(each) === scope.temporarySchema,
  );
}

export async function reassignOwned(
  { roles, newrole }: pg.ReassignOwnedStmt,
  ddl: Ddl,
): Promise<void> {
  const [names, owner] = [formerOwners(roles, ddl), ownerNamed(newrole!, ddl)];
  mustBeRealRole(newrole!, 'REASSIGN OWNED');
  // A table takes its sequences with it. Schemas go first, because the new owner needs CREATE on them.
  const owned = objectsInReach(ddl)
    .filter((each) => names.includes(ddl.session.privileges.definerOf(each)))
    .filter((each) => each.sql?.kind !== 'sequence' || ownersOf(each, ddl).length === 0)
    .sort((a, b) => Number(b.sql?.kind === 'schema') - Number(a.sql?.kind === 'schema'));
  for (const object of owned) {
    await ddl.pause();
    await changeOwner(object, owner, ddl);
  }
}

export async function dropOwned({ roles, behavior }: pg.DropOwnedStmt, ddl: Ddl): Promise<void> {
  const [names, cascades] = [formerOwners(roles, ddl), behavior === 'DROP_CASCADE'];
  const owned = objectsInReach(ddl).filter(
    (each) => each.name !== databaseEntryName && names.includes(responsibleRoleOf(each) ?? ''),
  );
  const schemas = owned.filter(({ sql }) => sql?.kind === 'schema').map(sqlSchemaOf);
  const inside = ddl.everyCollection.filter(
    (each) => schemas.includes(sqlSchemaOf(each)) && !owned.includes(each),
  );
  if (inside.length > 0 && !cascades)
    throw dependedOn(`schema ${sqlSchemaOf(inside[0]!)}`, inside[0]!, ddl);
  for (const { name } of [...owned, ...inside]) ddl.mustManage(name);
  await dropObjects([...owned, ...inside], cascades, ddl);
  if (schemas.includes('public')) await closePublic(ddl);
  const isKept = (role: string): boolean => !names.includes(role);
  const kept = (grants: readonly ObjectGrant[]): readonly ObjectGrant[] =>
    withoutOrphans(grants.filter(({ role }) => isKept(role)));
  for (const object of objectsInReach(ddl).filter((each) => !rolesNamedBy(each).every(isKept))) {
    await ddl.pause();
    const { grants, defaults, builtIns, policies } = object.access!;
    // Otherwise a role could remove itself from a restrictive policy.
    ddl.mustManage(object.name);
    await ddl.changeAccess(object, {
      grants: grants && kept(grants),
      defaults: defaults
        ?.filter(({ owner }) => isKept(owner))
        .map((each) => ({ ...each, grants: kept(each.grants) })),
      builtIns:
        builtIns &&
        Object.fromEntries(Object.entries(builtIns).map(([name, each]) => [name, kept(each)])),
      policies: policies
        ?.map((each) => ({ ...each, roles: each.roles.filter(isKept) }))
        .filter((each) => each.roles.length > 0),
    });
  }
}
