// GRANT, REVOKE, ALTER DEFAULT PRIVILEGES and OWNER TO.

import {
  everyRole,
  grantsOf,
  initialGrants,
  mustBeAllowed,
  ownerOf,
  privilege,
  privilegeKindOf,
  grantablePrivileges,
  privilegesOfKind,
  privilegesOfOwner,
  databaseOwner,
} from '@themisdb/database';
import {
  collectionNameOf,
  databaseEntryName,
  namespaceOfDatabase,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  hasServerKeys,
  type CollectionInfo,
  type ObjectGrant,
  columnIdsOf,
} from '@themisdb/catalog';
import { mustRelation, sqlTree, typeEntryNamed } from '@themisdb/planner';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import { routinesNamed } from '../../system-catalog/tables/listed-routines.ts';
import { revocableFunctions } from '../../system-catalog/revocable-functions.ts';
import { privilegeNames } from '../../system-catalog/functions/privileges.ts';
import {
  creatorOf,
  currentRoleOf,
  defaultsIn,
  except,
  withGrant,
  withoutGrant,
  withoutOrphans,
  union,
} from './access-lists.ts';
import { changeDatabase, entryOf } from '../databases/database-statements.ts';
import { objectNameOf, objectWord, type Ddl } from '../ddl-context.ts';
import { targetType } from '../types/enum-statements.ts';
import { giveTo, mustActFor, mustBeRealRole, ownerNamed } from './owners.ts';
import { mustRoutine } from '../routines/routine-signature.ts';
import { schemaCollection } from '../databases/schema-statements.ts';
import { targetCollation } from '../types/collation-statements.ts';

const { itemsOf, namesOf, nodeAs, nodesAs } = sqlTree;

const kinds: Readonly<Partial<Record<pg.ObjectType, string>>> = {
  OBJECT_TABLE: 'r',
  OBJECT_SEQUENCE: 'S',
  OBJECT_FUNCTION: 'f',
  OBJECT_PROCEDURE: 'f',
  OBJECT_ROUTINE: 'f',
  OBJECT_AGGREGATE: 'f',
  OBJECT_TYPE: 'T',
  OBJECT_DOMAIN: 'T',
  OBJECT_SCHEMA: 'n',
  OBJECT_DATABASE: 'd',
};

function kindOf(type: pg.ObjectType): string {
  const kind = kinds[type];
  if (kind !== undefined) return kind;
  throw unsupported(
    `an owner or a privilege for a ${objectWord(type)}`,
    'Leave the statement out.',
  );
}

async function schemaEntry(name: string, ddl: Ddl): Promise<CollectionInfo> {
  const { schema, namespace } = ddl.session;
  return (
    schema.catalog().find(namespace, collectionNameOf('', ddl.mustSchema(name))) ??
    (await schemaCollection(name, ddl))
  );
}

/** The entry of the session's database needs no permission to be created, because a new one grants nothing. */
async function databaseEntry(name: string, ddl: Ddl): Promise<CollectionInfo> {
  const { schema, namespace: own } = ddl.session;
  const namespace = namespaceOfDatabase(name);
  if (namespace !== own) await changeDatabase(name, ddl, () => ({}));
  return (
    schema.catalog().find(namespace, databaseEntryName) ??
    (await ddl.collections.create(entryOf({}))).collection
  );
}

async function objectOf(node: pg.Node, type: pg.ObjectType, ddl: Ddl): Promise<CollectionInfo> {
  if (type === 'OBJECT_COLLATION') return targetCollation(node, ddl);
  const kind = kindOf(type);
  const range = nodeAs(node, 'RangeVar');
  if (range !== undefined) {
    const relation = mustRelation(range, ddl.schema);
    if (kind === 'S' && privilegeKindOf(relation) !== kind)
      throw sqlError('42809', `"${range.relname}" is not a sequence`);
    return relation;
  }
  if (kind === 'f') return mustRoutine(node, type, ddl);
  const name = objectNameOf(node);
  return kind === 'T'
    ? targetType(name, ddl)!
    : await (kind === 'n' ? schemaEntry : databaseEntry)(name.relname!, ddl);
}

/** @throws 0LP01 for a privilege that such objects do not have. */
function lettersOf({ privileges, objtype, is_grant: isGrant }: pg.GrantStmt, kind: string): string {
  const all = grantablePrivileges(kind);
  const letters = nodesAs(privileges, 'AccessPriv').map(({ priv_name: written = '', cols }) => {
    if (cols !== undefined)
      throw sqlError('0LP01', 'column privileges are only valid for relations');
    const name = written.toUpperCase().replace(/^TEMP$/, 'TEMPORARY');
    const letter = Object.keys(privilegeNames).find((each) => privilegeNames[each] === name);
    if (letter === undefined) throw sqlError('42601', `unrecognized privilege type "${written}"`);
    if (!all.includes(letter))
      throw sqlError(
        '0LP01',
        `invalid privilege type ${name} for ${objectWord(objtype).toLowerCase()}`,
      );
    return letter;
  });
  return letters.join('') || (isGrant ? privilegesOfKind[kind]![0] : all);
}

function applied(
  grants: readonly ObjectGrant[],
  statement: pg.GrantStmt,
  {
    letters,
    owner,
    grantor,
    column,
  }: { letters: string; owner: string } & Pick<ObjectGrant, 'grantor' | 'column'>,
  ddl: Ddl,
): readonly ObjectGrant[] {
  const { is_grant: isGrant, grant_option: isOption, grantees } = statement;
  return nodesAs(grantees, 'RoleSpec').reduce((list, spec) => {
    const role = ddl.role(spec, true);
    if (isGrant && isOption && role === everyRole)
      throw sqlError('0LP01', 'grant options can only be granted to roles');
    if (role === owner && column === undefined) return list;
    return isGrant
      ? withGrant(list, {
          role,
          privileges: letters,
          grantable: isOption ? letters : '',
          grantor,
          column,
        })
      : withoutGrant(list, {
          role,
          privileges: isOption ? '' : letters,
          grantable: letters,
          grantor,
          column,
        });
  }, grants);
}

const columnPrivileges = ['select', 'insert', 'update', 'references'];

/** Carries out a statement for the object as a whole, and for each column that it names. */
async function grantOnParts(
  object: CollectionInfo,
  statement: pg.GrantStmt,
  ddl: Ddl,
): Promise<void> {
  const named = nodesAs(statement.privileges, 'AccessPriv');
  if (named.every(({ cols }) => cols === undefined) || privilegeKindOf(object) !== 'r')
    return await grantOn(object, statement, ddl);
  const ids = columnIdsOf(object.layout);
  for (const { priv_name: name = 'all', cols } of named) {
    const names = name === 'all' ? columnPrivileges : [name];
    const single = {
      ...statement,
      privileges: names.map((each) => ({ AccessPriv: { priv_name: each } })),
    };
    const grantOnCurrent = (column?: number): Promise<void> =>
      grantOn(ddl.session.schema.catalog().byId(object.id)!, single, ddl, column);
    if (cols === undefined) await grantOnCurrent();
    else mustApplyToColumns(name, object, statement);
    for (const column of namesOf(cols)) {
      if (!ids.has(column))
        throw sqlError(
          '42703',
          `column "${column}" of relation "${sqlNameOf(object)}" does not exist`,
        );
      await ddl.pause();
      await grantOnCurrent(ids.get(column));
    }
  }
}

function mustApplyToColumns(name: string, table: CollectionInfo, statement: pg.GrantStmt): void {
  if (name !== 'all' && !columnPrivileges.includes(name))
    throw sqlError('0LP01', `invalid privilege type ${name.toUpperCase()} for column`);
  if (table.layout === undefined || table.sql?.view !== undefined)
    throw unsupported(
      'a column privilege on a view or a collection without declared columns',
      'Use a table.',
    );
  if (statement.grant_option === true)
    throw unsupported(
      'a column privilege with GRANT OPTION',
      'Let the owner grant it to each role.',
    );
}

/** As in PostgreSQL, a statement acts for one role: the first of those that may pass on most of the wanted privileges. */
function bestGrantor(
  object: CollectionInfo,
  wanted: string,
  roles: readonly string[],
): Pick<ObjectGrant, 'role' | 'grantable'> | undefined {
  return roles
    .map((role) => ({
      role,
      grantable: grantsOf(object)
        .map((each) => (each.role === role ? each.grantable : ''))
        .join(''),
    }))
    .sort((a, b) => except(wanted, a.grantable).length - except(wanted, b.grantable).length)[0];
}

async function grantOn(
  object: CollectionInfo,
  statement: pg.GrantStmt,
  ddl: Ddl,
  column?: number,
): Promise<void> {
  const {
    caller: { principal },
    privileges,
  } = ddl.session;
  const { namespace, name: collection } = object;
  const wanted = lettersOf(statement, privilegeKindOf(object));
  const request = { permission: 'collection:manage', namespace, collection } as const;
  const isOwner = privileges.isAllowed(principal, request);
  const shown =
    sqlNameOf(object) || (collection === databaseEntryName ? namespace : sqlSchemaOf(object));
  if (
    !isOwner &&
    (privileges.granted(principal, object) === '' || !privileges.isWithinLimits(principal, request))
  )
    throw sqlError(
      '42501',
      `permission denied for ${objectWord(statement.objtype).toLowerCase()} ${shown}`,
    );
  const option = isOwner ? undefined : bestGrantor(object, wanted, privileges.rolesOf(principal));
  const letters = Array.from(wanted)
    .filter((each) =>
      isOwner
        ? privileges.has(principal, object, each) ||
          privileges.granted(principal, object, 'grantable').includes(each)
        : option?.grantable.includes(each),
    )
    .join('');
  if (letters === '' || (letters !== wanted && statement.privileges !== undefined))
    ddl.scope.notice(
      'WARNING',
      statement.is_grant ? '01007' : '01006',
      `${letters ? 'not all' : 'no'} privileges ${statement.is_grant ? 'were granted' : 'could be revoked'} for "${shown}"`,
    );
  if (letters === '') return;
  if (object.sql?.view !== undefined) ddl.mustWriteCode();
  // SELECT includes the plaintext of encrypted attributes.
  if (hasServerKeys(object))
    mustBeAllowed({ principal, namespace }, 'encrypted:read', privileges.isAllowed, collection);
  const changed = applied(
    grantsOf(object),
    statement,
    { letters, owner: ownerOf(object), grantor: option?.role, column },
    ddl,
  );
  const grants = withoutOrphans(changed);
  if (statement.behavior !== 'DROP_CASCADE' && JSON.stringify(grants) !== JSON.stringify(changed))
    throw sqlError('2BP01', 'dependent privileges exist', {
      hint: 'Use CASCADE to revoke them too.',
    });
  const concernsOwner =
    isOwner && column === undefined && isGrantee(ownerOf(object), statement, ddl);
  await ddl.changeAccess(object, {
    grants,
    ...(concernsOwner && { ownerPrivileges: appliedToOwner(object, statement, letters, ddl) }),
  });
}

function isGrantee(role: string, { grantees }: pg.GrantStmt, ddl: Ddl): boolean {
  return nodesAs(grantees, 'RoleSpec').some((spec) => ddl.role(spec, true) === role);
}

function appliedToOwner(
  object: CollectionInfo,
  statement: pg.GrantStmt,
  letters: string,
  ddl: Ddl,
): string {
  const held = privilegesOfOwner(object);
  if (statement.is_grant === true) return union(held, letters);
  const isKept = statement.grant_option === true || isDatabaseOwner(ownerOf(object), ddl);
  if (isKept) ddl.scope.notice('WARNING', '01006', 'no privileges could be revoked from the owner');
  return isKept ? held : except(held, letters);
}

/** Like a superuser, such a role needs no privileges. */
function isDatabaseOwner(
  role: string,
  { session: { privileges, namespace }, scope }: Ddl,
): boolean {
  return (
    role === databaseOwner ||
    privileges.ownsDatabase({ principal: scope.roles.inquired(role), namespace })
  );
}

async function grantOnBuiltIn(name: string, statement: pg.GrantStmt, ddl: Ddl): Promise<void> {
  ddl.mustManageAll();
  const entry = await databaseEntry(ddl.scope.databaseName, ddl);
  const builtIns = entry.access?.builtIns;
  const grants = applied(
    builtIns?.[name] ?? initialGrants('f'),
    statement,
    { letters: privilege.execute, owner: databaseOwner },
    ddl,
  );
  await ddl.changeAccess(entry, { builtIns: { ...builtIns, [name]: grants } });
  ddl.scope.roles.needsFence ||= statement.is_grant !== true;
}

/** Whether GRANT names a system table or a built-in function. */
function isBuiltIn(node: pg.Node, { names, schema: binding }: Ddl): boolean {
  const range = nodeAs(node, 'RangeVar');
  if (range !== undefined)
    return binding.systemTable(range.schemaname ?? 'pg_catalog', range.relname!) !== undefined;
  const [name, schema] = namesOf(nodeAs(node, 'ObjectWithArgs')?.objname).reverse();
  return (
    name !== undefined &&
    names.routines(name, schema).length === 0 &&
    names.hasRoutines(schema ?? 'pg_catalog') &&
    routinesNamed(name).length > 0
  );
}

/** Whether a name of a type means the rows of a table or view. */
function isRowType(node: pg.Node, { names, session }: Ddl): boolean {
  const { schemaname, relname } = objectNameOf(node);
  const name = relname!;
  if (sqlTree.builtInType(name, schemaname) !== undefined) return false;
  const schema = names.schemaOf('type', { name, schema: schemaname });
  const entry =
    schema === undefined
      ? undefined
      : typeEntryNamed({ schema, name }, names.whole, session.namespace);
  return entry !== undefined && sqlKindOf(entry) !== 'type';
}

/** Every role may use a row type, so nothing is stored. Only the statements that would change this are refused. */
function grantOnRowType(statement: pg.GrantStmt, ddl: Ddl): void {
  lettersOf(statement, 'T');
  const changesPrivileges =
    statement.is_grant === true
      ? statement.grant_option === true
      : isGrantee(everyRole, statement, ddl);
  if (changesPrivileges)
    throw unsupported(
      'REVOKE FROM PUBLIC or GRANT OPTION on the row type of a table',
      'Leave the statement out. The privileges on the table protect its rows.',
    );
}

export async function grant(statement: pg.GrantStmt, ddl: Ddl): Promise<void> {
  const { targtype, objtype, objects, grantees, grantor } = statement;
  const kind = kindOf(objtype!);
  for (const spec of nodesAs(grantees, 'RoleSpec')) ddl.role(spec, true);
  if (grantor !== undefined && ownerNamed(grantor, ddl) !== creatorOf(ddl.session))
    throw sqlError('0A000', 'grantor must be current user');
  for (const node of objects!) {
    await ddl.pause();
    if (isBuiltIn(node, ddl)) {
      lettersOf(statement, kind);
      const name = namesOf(nodeAs(node, 'ObjectWithArgs')?.objname).at(-1) ?? '';
      if (revocableFunctions.includes(name)) await grantOnBuiltIn(name, statement, ddl);
      else if (statement.is_grant !== true)
        throw unsupported(
          'REVOKE on a system table or on this built-in function',
          `Leave the statement out. Every role may use these objects, except for ${revocableFunctions.join(' and ')}.`,
        );
      continue;
    }
    if (objtype === 'OBJECT_TYPE' && isRowType(node, ddl)) {
      grantOnRowType(statement, ddl);
      continue;
    }
    const schema =
      targtype === 'ACL_TARGET_ALL_IN_SCHEMA' ? ddl.mustSchema(namesOf([node])[0]!) : undefined;
    const all =
      schema === undefined
        ? [await objectOf(node, objtype!, ddl)]
        : ddl.everyCollection.filter(
            (each) =>
              sqlSchemaOf(each) === schema &&
              privilegeKindOf(each) === kind &&
              (objtype === 'OBJECT_ROUTINE' ||
                (each.sql?.routine?.kind === 'procedure') === (objtype === 'OBJECT_PROCEDURE')),
          );
    for (const object of all) {
      await ddl.pause();
      await grantOnParts(object, statement, ddl);
    }
  }
}

/** The role of FOR ROLE. As in OWNER TO, the `postgres` of another server's dump means the user who loads it. */
function roleForDefaults(spec: pg.RoleSpec, ddl: Ddl): string {
  mustBeRealRole(spec, 'ALTER DEFAULT PRIVILEGES');
  const { roles } = ddl.scope;
  const role = ddl.role(spec);
  return roles.isTrusted ? role : roles.stored(roles.shown(role))!;
}

export async function alterDefaultPrivileges(
  { options, action }: pg.AlterDefaultPrivilegesStmt,
  ddl: Ddl,
): Promise<void> {
  const listed = (name: string): readonly pg.Node[] =>
    nodesAs(options, 'DefElem').flatMap(({ defname, arg }) =>
      defname === name ? itemsOf(arg) : [],
    );
  const [kind, schemas] = [kindOf(action!.objtype!), namesOf(listed('schemas'))];
  const letters = lettersOf(action!, kind);
  const owners = nodesAs(listed('roles'), 'RoleSpec').map((spec) => roleForDefaults(spec, ddl));
  const { caller, privileges, namespace } = ddl.session;
  if (
    !privileges.holdsAnywhere(caller, 'C') ||
    !privileges.isWithinLimits(caller.principal, { permission: 'collection:manage', namespace })
  )
    mustBeAllowed(caller, 'collection:manage', privileges.isAllowed);
  if (kind === 'n' && schemas.length > 0)
    throw sqlError('0LP01', 'cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS');
  for (const owner of owners.length > 0 ? owners : [currentRoleOf(ddl.session)])
    for (const schema of schemas.length > 0 ? schemas : [undefined]) {
      await ddl.pause();
      mustActFor(owner, ddl);
      if (
        action!.is_grant !== true &&
        schema === undefined &&
        isGrantee(owner, action!, ddl) &&
        !isDatabaseOwner(owner, ddl)
      )
        throw unsupported("revoking an owner's default privileges", 'Revoke them on each object.');
      const entry = await (schema === undefined
        ? databaseEntry(ddl.scope.databaseName, ddl)
        : schemaEntry(schema, ddl));
      const { defaults = [] } = entry.access ?? {};
      const old = defaultsIn(entry, { owner, kind }, ddl.session);
      const initial = schema === undefined ? initialGrants(kind) : [];
      const grants = applied(old?.grants ?? initial, action!, { letters, owner }, ddl);
      const own =
        JSON.stringify(grants) === JSON.stringify(initial) ? [] : [{ owner, kind, ...old, grants }];
      await ddl.changeAccess(entry, {
        defaults: [...defaults.filter((each) => each !== old), ...own],
      });
    }
}

export async function alterOwner(
  { objectType, object, newowner }: pg.AlterOwnerStmt,
  ddl: Ddl,
): Promise<void> {
  await giveTo(newowner!, await objectOf(object!, objectType!, ddl), ddl);
}
