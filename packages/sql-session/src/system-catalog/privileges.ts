import { quoteIdentifier, sqlError } from '@themisdb/sql';
import { namespaceOfDatabase } from '@themisdb/models';
import type { Value } from '@themisdb/base';
import type { SessionCatalog } from './session-catalog.ts';
import { databaseOid, ownerOid } from './oids.ts';
import { define, mustOid } from './define-function.ts';

// The privileges of PostgreSQL, in terms of permissions. They are known only for the session's own user.

/** By their letters in an `aclitem`. */
const privilegeNames: Readonly<Record<string, string>> = {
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

/** Whether the user has one of the privileges in a list. */
export function hasPrivilege(
  { session }: SessionCatalog,
  privileges: string,
  collection?: string,
  namespace: string = session.namespace,
): boolean {
  return privileges
    .split(',', 100)
    .map(letterOf)
    .some((letter) => {
      const permission = 'rUcXs'.includes(letter)
        ? 'entity:read'
        : 'awd'.includes(letter)
          ? 'entity:write'
          : 'collection:manage';
      return session.database.isAllowed(session.caller.principal, {
        permission,
        namespace,
        ...(collection && { collection }),
      });
    });
}

type Inquiry = (object: string | number, privileges: string, catalog: SessionCatalog) => boolean;

/** Defines the overloads with and without a user, in which the user and the object are names or oids. */
function defineInquiry(
  names: string,
  inquiry: Inquiry,
  more: string = '',
  nameType: string = 'text',
): void {
  for (const user of ['', 'name, ', 'oid, '])
    for (const object of [nameType, 'oid'])
      define<(string | number)[]>(
        names,
        `(${user}${object}, ${more}text) → bool`,
        (args, catalog) =>
          user === '' || isOwnRole(args[0]!, catalog)
            ? inquiry(args[user === '' ? 0 : 1]!, args.at(-1) as string, catalog)
            : null,
      );
}

function isOwnRole(role: string | number, { userName }: SessionCatalog): boolean {
  return role === userName || role === ownerOid;
}

export function definePrivilegeFunctions(): void {
  const onTable: Inquiry = (table, privileges, catalog) =>
    hasPrivilege(
      catalog,
      privileges,
      catalog.relations.relation(typeof table === 'string' ? mustOid(table, catalog) : table)
        ?.collection.name,
    );
  defineInquiry('has_table_privilege has_any_column_privilege has_sequence_privilege', onTable);
  for (const column of ['text, ', 'int2, ']) defineInquiry('has_column_privilege', onTable, column);
  defineInquiry('has_database_privilege', (database, privileges, catalog) => {
    const namespace =
      typeof database === 'string'
        ? namespaceOfDatabase(database)
        : catalog.whole.namespaces().find((each) => databaseOid(each) === database);
    return hasPrivilege(catalog, privileges, undefined, namespace);
  });
  for (const kind of 'schema function type language tablespace parameter server foreign_data_wrapper'.split(
    ' ',
  ))
    defineInquiry(`has_${kind}_privilege`, (_, privileges, catalog) =>
      hasPrivilege(catalog, privileges),
    );
  defineInquiry('pg_has_role', (role, _, catalog) => isOwnRole(role, catalog), '', 'name');
  for (const table of ['text', 'oid'])
    define('row_security_active', `(${table}) → bool`, () => false);

  const roleName = (oid: number, { userName }: SessionCatalog): string =>
    oid === ownerOid ? userName : String(oid || '');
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
    ([items]) =>
      items
        .map(String)
        .flatMap((item) =>
          (/=([\w*]{0,30})\//.exec(item)?.[1]!.match(/\w\*?/g) ?? []).map((each) => [
            ownerOid,
            item.startsWith('=') ? 0 : ownerOid,
            privilegeNames[each[0]!] ?? null,
            each.length > 1,
          ]),
        ),
  );
}
