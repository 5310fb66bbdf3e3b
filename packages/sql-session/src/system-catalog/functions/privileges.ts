import { everyRole, schemaEntryOf, type Principal, type Securable } from '@themisdb/database';
import { findRelation } from '@themisdb/planner';
import { parseQualifiedName, quoteIdentifier, sqlError } from '@themisdb/sql';
import { namespaceOfDatabase, type CollectionInfo, byOid } from '@themisdb/catalog';
import type { Value } from '@themisdb/base';
import { isPredefinedRole } from '../session-roles.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import { defaultNamespace } from '@themisdb/protocol';
import { builtInDatabaseOids, databaseOid } from '../names/oids.ts';
import { builtInWithGrants } from '../revocable-functions.ts';
import { routineByOid } from '../tables/listed-routines.ts';
import { define, mustOid } from './define-function.ts';

// The privileges of PostgreSQL as its functions report them.

/** By their letters in an `aclitem`. */
export const privilegeNames: Readonly<Record<string, string>> = {
  a: 'INSERT',
  r: 'SELECT',
  w: 'UPDATE',
  d: 'DELETE',
  D: 'TRUNCATE',
  x: 'REFERENCES',
  t: 'TRIGGER',
  X: 'EXECUTE',
  U: 'USAGE',
  C: 'CREATE',
  T: 'TEMPORARY',
  c: 'CONNECT',
  s: 'SET',
  A: 'ALTER SYSTEM',
  H: 'HISTORY',
};

/** For each kind of object in `acldefault`: the privileges of its owner, and those of everyone. */
const defaults: Readonly<Record<string, readonly string[]>> = {
  c: [],
  r: ['arwdDxt'],
  s: ['rwU'],
  d: ['CTc', 'Tc'],
  f: ['X', 'X'],
  l: ['U', 'U'],
  L: ['rw'],
  n: ['UC'],
  p: ['sA'],
  t: ['C'],
  F: ['U'],
  S: ['U'],
  T: ['U', 'U'],
};

export function aclItem(grantee: string, letters: string, grantor: string): string {
  const quoted = (name: string): string => (/^\w*$/.test(name) ? name : quoteIdentifier(name));
  return `${quoted(grantee)}=${letters}/${quoted(grantor)}`;
}

/** @throws 22023 */
function letterOf(privilege: string): string {
  const name = privilege
    .trim()
    .toUpperCase()
    .replace(/ WITH GRANT OPTION$/, '')
    .replace(/^TEMP$/, 'TEMPORARY');
  const letter = Object.keys(privilegeNames).find((each) => privilegeNames[each] === name);
  if (letter === undefined)
    throw sqlError('22023', `unrecognized privilege type: "${privilege.slice(0, 80)}"`);
  return letter;
}

/** Whether a principal has one of the privileges in a list. */
export function hasPrivilege(
  { session }: SessionCatalog,
  list: string,
  object: Securable,
  principal: Principal = session.caller.principal,
): boolean {
  const { privileges } = session;
  const { namespace, name: collection } = object;
  return list.split(',', 100).some((each) => {
    const letter = letterOf(each);
    const needsOption =
      /option\s*$/i.test(each) &&
      !privileges.isAllowed(principal, { permission: 'collection:manage', namespace, collection });
    return needsOption
      ? privileges.granted(principal, object, 'grantable').includes(letter)
      : privileges.has(principal, object, letter);
  });
}

type Given = string | number;

/** @throws 42704 */
function roleOf(role: Given, catalog: SessionCatalog): string {
  if (typeof role === 'number') return catalog.roleName(role) ?? everyRole;
  if (role === everyRole || isPredefinedRole(role) || catalog.roleNames.includes(role)) return role;
  throw sqlError('42704', `role "${role}" does not exist`);
}

type Inquiry = (
  object: Given,
  privileges: string,
  principal: Principal,
  catalog: SessionCatalog,
  column?: Given,
) => boolean | undefined;

/** Defines the overloads with and without a user, in which the user and the object are names or oids. */
function defineInquiry(
  names: string,
  inquiry: Inquiry,
  more: string = '',
  nameType: string = 'text',
): void {
  for (const user of ['', 'name, ', 'oid, '])
    for (const object of [nameType, 'oid'])
      define<Given[]>(
        names,
        `(${user}${object}, ${more}text) → bool`,
        (args, catalog) =>
          inquiry(
            args[user === '' ? 0 : 1]!,
            args.at(-1) as string,
            user === '' ? catalog.roles.current : catalog.roles.inquired(roleOf(args[0]!, catalog)),
            catalog,
            more === '' ? undefined : args.at(-2),
          ),
        // The names are parsed and escaped character by character.
        { passes: 64 },
      );
}

/** `find` returns undefined for an unknown oid, and for a built-in object the letters of the privileges that all roles have. */
function on(
  find: (object: Given, catalog: SessionCatalog) => Securable | string | undefined,
): Inquiry {
  return (given, list, principal, catalog) => {
    const object = find(given, catalog);
    if (typeof object !== 'string') return object && hasPrivilege(catalog, list, object, principal);
    return (
      list.split(',', 100).some((each) => object.includes(letterOf(each))) ||
      catalog.session.privileges.hasSuperuserRole(principal)
    );
  };
}

function tableOf(table: Given, catalog: SessionCatalog): CollectionInfo | undefined {
  if (typeof table === 'number') return catalog.relations.relation(table)?.collection;
  const { session, path } = catalog;
  const [relname, schemaname] = parseQualifiedName(table).reverse() as [string, string?];
  const disclosed = session.catalog.reader?.disclosed;
  const names = disclosed && { ...path, namespace: session.namespace, catalog: disclosed };
  return (
    (names && findRelation({ relname, ...(schemaname && { schemaname }) }, names)) ??
    tableOf(mustOid(table, catalog), catalog)
  );
}

export function definePrivilegeFunctions(): void {
  const onTable = on(
    (table, catalog) =>
      tableOf(table, catalog) ??
      (typeof table === 'string' || catalog.nameOf('regclass', table) ? 'r' : undefined),
  );
  defineInquiry('has_table_privilege has_sequence_privilege', onTable);
  const onColumn: Inquiry = (given, list, principal, catalog, column) => {
    const hasOnTable = onTable(given, list, principal, catalog);
    const table = hasOnTable === false ? tableOf(given, catalog) : undefined;
    if (table === undefined) return hasOnTable;
    const letters = list
      .split(',', 100)
      .filter((each) => !/option\s*$/i.test(each))
      .map(letterOf);
    const name =
      typeof column === 'number' ? (table.layout?.slots[column - 1]?.name ?? '') : column;
    return catalog.session.privileges.hasOnColumns(
      principal,
      table,
      letters.join(''),
      name === undefined ? [] : [name],
    );
  };
  defineInquiry('has_any_column_privilege', onColumn);
  for (const column of ['text, ', 'int2, '])
    defineInquiry('has_column_privilege', onColumn, column);
  defineInquiry(
    'has_database_privilege',
    on((database, { whole, session }) => {
      const namespace =
        typeof database === 'string'
          ? namespaceOfDatabase(database)
          : database === builtInDatabaseOids['postgres']
            ? defaultNamespace
            : whole.namespaces().find((each) => databaseOid(whole, each) === database);
      return schemaEntryOf(whole, namespace ?? session.namespace, 'pg_catalog');
    }),
  );
  defineInquiry(
    'has_schema_privilege',
    on((given, { whole, session, path, relations }) => {
      const schema =
        typeof given === 'string'
          ? [given].find((each) => path.existing.has(each))
          : (relations.schemaName(given) ??
            whole.lookup(session.namespace, byOid, given).find(({ sql }) => sql?.kind === 'schema')
              ?.sql!.schema);
      if (schema === undefined && typeof given === 'string')
        throw sqlError('3F000', `schema "${given}" does not exist`);
      return schema === 'pg_catalog' || schema === 'information_schema'
        ? 'U'
        : schema && schemaEntryOf(whole, session.namespace, schema);
    }),
  );
  defineInquiry(
    'has_function_privilege',
    on((given, catalog) => {
      const oid = typeof given === 'number' ? given : catalog.oidOf('regprocedure', given);
      if (oid === undefined) throw sqlError('42883', `function "${given}" does not exist`);
      const { whole, session, relations } = catalog;
      return (
        relations.routine(oid) ??
        builtInWithGrants(whole, session.namespace, routineByOid(oid)?.name ?? '') ??
        'X'
      );
    }),
  );
  for (const kind of 'type language tablespace parameter server foreign_data_wrapper'.split(' '))
    defineInquiry(
      `has_${kind}_privilege`,
      on(() => 'Us'),
    );
  defineInquiry(
    'pg_has_role',
    (given, mode, principal, catalog) => {
      const [role, { privileges }] = [roleOf(given, catalog), catalog.session];
      if (role === catalog.roles.nameOf(principal) || privileges.hasSuperuserRole(principal))
        return true;
      return /member/i.test(mode)
        ? privileges.mayBecome(principal, role)
        : privileges.rolesOf(principal).includes(role);
    },
    '',
    'name',
  );
  for (const type of ['text', 'oid'])
    define<[Given]>('row_security_active', `(${type}) → bool`, ([given], catalog) => {
      const table = tableOf(given, catalog);
      return (
        table !== undefined &&
        catalog.session.privileges.filtered(catalog.roles.current, table) !== undefined
      );
    });

  const roleName = (oid: number, catalog: SessionCatalog): string =>
    catalog.roleName(oid) ?? String(oid || '');
  define<[string, number]>('acldefault', '(char, oid) → aclitem[]', ([kind, oid], catalog) =>
    defaults[kind]
      ?.map((letters, i) =>
        aclItem(i === 0 ? roleName(oid, catalog) : '', letters, roleName(oid, catalog)),
      )
      .reverse(),
  );
  define<[number, number, string, boolean]>(
    'makeaclitem',
    '(oid, oid, text, bool) → aclitem',
    ([grantee, grantor, privilege, isGrantable], catalog) =>
      aclItem(
        roleName(grantee, catalog),
        letterOf(privilege) + (isGrantable ? '*' : ''),
        roleName(grantor, catalog),
      ),
  );
  define<[Value[]]>(
    'aclexplode',
    '(aclitem[]) → setof (grantor oid, grantee oid, privilege_type text, is_grantable bool)',
    ([items], { roles }) =>
      items
        .map(String)
        .flatMap((item) =>
          (/=([\w*]{0,30})\//.exec(item)?.[1]!.match(/\w\*?/g) ?? []).map((each) => [
            ...[item.slice(item.lastIndexOf('/') + 1), item.slice(0, item.indexOf('='))].map(
              (name) => roles.oidOf(name.replaceAll('"', '') || everyRole),
            ),
            privilegeNames[each[0]!] ?? null,
            each.length > 1,
          ]),
        ),
  );
}
