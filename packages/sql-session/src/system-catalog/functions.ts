// The functions that need the session: its catalog, its settings or its sequences.

import type { Numeric, Value } from '@themisdb/base';
import { mustBeAllowed, type Permission } from '@themisdb/database';
import { version } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import {
  defineFunction,
  enumOf,
  parseQualifiedName,
  qualifiedName,
  restrictedKeywords,
  sqlError,
  types,
  unsupported,
  type RoutineDefinition,
  type RoutineFlags,
  type SqlType,
} from '@themisdb/sql';
import type { CollectionInfo, LockMode, WaitPolicy } from '@themisdb/storage';
import {
  constraintDefinition,
  expressionDefinition,
  indexDefinition,
  indexKeyText,
  viewDefinition,
} from './definitions.ts';
import { descriptionsOf } from './descriptions.ts';
import type { AdvisoryLock, SessionAdvisoryLocks } from './advisory-locks.ts';
import { informationSchemaRows } from './information-schema.ts';
import { oidOfSchema, ownerOid } from './oids.ts';
import { pgCatalogRows } from './pg-catalog.ts';
import { sizeOfCollection, sizeOfRelation, type RelationSize } from './pg-stat.ts';
import type { Relation } from './relations.ts';
import type { SqlScope } from './scope.ts';
import { asInteger, type SessionSequences } from './sequences.ts';
import type { SessionCatalog } from './session-catalog.ts';
import { systemTables } from './system-tables.ts';

const definitions: RoutineDefinition[] = [];
const awaited = new Set<string>();

export const sessionFunctions: readonly RoutineDefinition[] = definitions;
/** The names of the functions that return a promise. */
export const awaitedFunctions: ReadonlySet<string> = awaited;

type Body<Args> = (args: Args, catalog: SessionCatalog) => Value | Iterable<Value> | undefined;

/** `names` are separated by spaces. A result of undefined is NULL. */
function define<Args = readonly Value[]>(
  names: string,
  signature: string,
  body: Body<Args>,
  flags?: RoutineFlags,
): void {
  for (const name of names.split(' '))
    definitions.push(
      defineFunction<Args>(
        name + signature,
        (args, { catalog }) => body(args, catalog as SessionCatalog) ?? null,
        { volatility: 'stable', passes: 8, ...flags },
      ),
    );
}

function defineAwaited<Args>(
  name: string,
  signature: string,
  body: (args: Args, catalog: SessionCatalog) => Promise<Value>,
): void {
  awaited.add(name);
  define(name, signature, body as unknown as Body<Args>, { volatility: 'volatile' });
}

function scopeOf({ statement }: SessionCatalog): SqlScope {
  return statement!.scope;
}

/** The value of a column of `pg_catalog` that a row leaves out. Those of views are null. */
function neutral(type: SqlType): Value {
  return type === types.bool
    ? false
    : type.category === 'N' || type === types.xid
      ? 0
      : type === types.char
        ? ''
        : null;
}

define<[string]>('system_rows', '(text) → setof record', ([qualified], catalog) => {
  const table = systemTables().get(qualified);
  if (table === undefined) return [];
  const source = (table.schema === 'pg_catalog' ? pgCatalogRows : informationSchemaRows)[
    table.name
  ];
  const absent = table.columns.map(({ type }) => (table.isView ? null : neutral(type)));
  return (source?.(catalog) ?? []).map((row) =>
    table.columns.map(({ name }, i) => row[name] ?? absent[i]!),
  );
});

// The session.
define('version', '() → text', () => `PostgreSQL 15.0 (ThemisDB ${version})`);
define('current_database', '() → name', (_, { session }) => session.namespace);
define('current_schema', '() → name', (_, { path }) => path.listed[0]);
define(
  'current_schemas',
  '(bool) → name[]',
  ([withImplicit], { path: { listed }, usedTemporarySchema }) => {
    const implicit =
      withImplicit === true ? [usedTemporarySchema ?? 'pg_catalog', 'pg_catalog'] : [];
    return [...new Set([...implicit.filter((schema) => !listed.includes(schema)), ...listed])];
  },
);
define('current_user session_user', '() → name', (_, { userName }) => userName);
define('pg_backend_pid', '() → int4', (_, catalog) => scopeOf(catalog).backendPid);
define('pg_is_in_recovery', '() → bool', () => false);
define('pg_my_temp_schema', '() → oid', (_, { usedTemporarySchema: schema }) =>
  schema === undefined ? 0 : oidOfSchema(schema),
);
define('pg_is_other_temp_schema', '(oid) → bool', () => false);
define('pg_client_encoding getdatabaseencoding', '() → name', () => 'UTF8');
define('pg_encoding_to_char', '(int4) → name', ([encoding]) => (encoding === 6 ? 'UTF8' : ''));
define<[string, boolean?]>(
  'current_setting',
  '(text, bool?) → text',
  ([name, mayBeMissing], catalog) => {
    const value = scopeOf(catalog).setting(name);
    if (value === undefined && mayBeMissing !== true)
      throw sqlError('42704', `unrecognized configuration parameter "${name}"`);
    return value;
  },
);
define<[string, string, boolean]>(
  'set_config',
  '(text, text, bool) → text',
  ([name, value, isLocal], catalog) => {
    scopeOf(catalog).setSetting(name, value, isLocal);
    return scopeOf(catalog).setting(name);
  },
  { volatility: 'volatile' },
);
defineAwaited<[number | string]>(
  'pg_sleep',
  '(float8) → void',
  async ([seconds], { session, statement }) => {
    const { clock, timers } = session.database.env;
    // Short steps let the query notice a cancellation.
    for (const endMs = clock.monotonicMs() + 1000 * Number(seconds); clock.monotonicMs() < endMs;) {
      await timers.sleep(Math.min(50, endMs - clock.monotonicMs()));
      session.database.mustBeOpen();
      if (statement!.signal?.aborted === true) break;
    }
    return '';
  },
);

// Locks. The binder calls the first two for FOR UPDATE and SKIP LOCKED.

define<[number, string, LockMode, WaitPolicy]>(
  'lock_row',
  '(int8, text, text, text) → bool',
  ([id, key, mode, policy], { statement }) => {
    const table = statement!.transaction?.catalog.byId(id);
    if (table !== undefined && /^(key share|share|(no key )?update)$/.test(mode))
      statement!.transaction!.lockRow(table, uuidOfKey(table, key), mode, policy);
    return true;
  },
  { volatility: 'volatile' },
);
define<[number, string]>(
  'is_row_available',
  '(int8, text) → bool',
  ([id, key], { statement }) => {
    const table = statement!.transaction?.catalog.byId(id);
    return table === undefined || !statement!.transaction!.isSkipped(table, uuidOfKey(table, key));
  },
  { volatility: 'volatile' },
);

function advisoryLocksOf(catalog: SessionCatalog): SessionAdvisoryLocks {
  const { advisoryLocks, isConnection } = scopeOf(catalog);
  if (isConnection) return advisoryLocks;
  throw unsupported('an advisory lock without a connection', 'Connect a PostgreSQL client.');
}

for (const keys of ['int8', 'int4, int4'])
  for (const [suffix, mode] of [
    ['', 'update'],
    ['_shared', 'share'],
  ] as const) {
    const lockOf = (
      key: readonly Numeric[],
      { session }: SessionCatalog,
      level = '',
    ): AdvisoryLock => {
      return { name: `${session.namespace} ${key.join()}`, mode, isOfTransaction: level !== '' };
    };
    for (const level of ['', '_xact']) {
      const name = `advisory${level}_lock${suffix}`;
      defineAwaited<Numeric[]>(`pg_${name}`, `(${keys}) → void`, async (key, catalog) => {
        const wait = scopeOf(catalog).lockWait();
        await advisoryLocksOf(catalog).acquire(lockOf(key, catalog, level), wait);
        return '';
      });
      defineAwaited<Numeric[]>(`pg_try_${name}`, `(${keys}) → bool`, (key, catalog) =>
        advisoryLocksOf(catalog).acquire(lockOf(key, catalog, level), undefined),
      );
    }
    define<Numeric[]>(
      `pg_advisory_unlock${suffix}`,
      `(${keys}) → bool`,
      (key, catalog) => {
        if (advisoryLocksOf(catalog).release(lockOf(key, catalog))) return true;
        const type = mode === 'share' ? 'ShareLock' : 'ExclusiveLock';
        scopeOf(catalog).notice('WARNING', '01000', `you don't own a lock of type ${type}`);
        return false;
      },
      { volatility: 'volatile' },
    );
  }
define(
  'pg_advisory_unlock_all',
  '() → void',
  (_, catalog) => {
    scopeOf(catalog).advisoryLocks.releaseSessionLocks();
    return '';
  },
  { volatility: 'volatile' },
);

// Definitions.
define<[number | null, number | null]>(
  'format_type',
  '(oid, int4) → text',
  ([oid, typmod], catalog) => {
    const type = oid === null ? undefined : catalog.typeByOid(oid);
    return oid === null
      ? null
      : type === undefined
        ? oid === 0
          ? '-'
          : '???'
        : catalog.shownType(type, typmod ?? undefined);
  },
  { isStrict: false },
);
define('pg_get_userbyid', '(oid) → name', ([oid], { userName }) =>
  oid === ownerOid ? userName : `unknown (OID=${oid as number})`,
);
define('pg_table_is_visible', '(oid) → bool', ([oid], catalog) => {
  const own = catalog.relations.relation(oid as number) ?? catalog.relations.index(oid as number);
  if (own !== undefined) return catalog.isVisible('relation', own);
  const name = catalog.nameOf('regclass', oid as number);
  return name === undefined ? null : !name.startsWith('information_schema.');
});
define<[number]>('pg_type_is_visible', '(oid) → bool', ([oid], catalog) => {
  const type = catalog.typeByOid(oid);
  return type && (enumOf(type) === undefined || catalog.isVisible('type', enumOf(type)!));
});
define(
  'pg_function_is_visible pg_collation_is_visible pg_opclass_is_visible pg_operator_is_visible',
  '(oid) → bool',
  () => true,
);
define('pg_get_expr', '(pg_node_tree, oid, bool?) → text', ([text, , isPretty], catalog) =>
  expressionDefinition(text as string, isPretty === true, catalog),
);
define<[number, number?, boolean?]>(
  'pg_get_indexdef',
  '(oid, int4?, bool?) → text',
  ([oid, position = 0, isPretty], catalog) => {
    const index = catalog.relations.index(oid);
    const key = index?.keys[position - 1];
    return (
      index &&
      (position === 0
        ? indexDefinition(index, isPretty !== true, catalog)
        : key
          ? indexKeyText(key, catalog)
          : '')
    );
  },
);
define<[number, boolean?]>(
  'pg_get_constraintdef',
  '(oid, bool?) → text',
  ([oid, isPretty], catalog) => {
    const constraint = catalog.relations.constraint(oid);
    return constraint && constraintDefinition(constraint, isPretty === true, catalog);
  },
);
define<[number]>('pg_get_viewdef', '(oid, bool?) → text', ([oid], catalog) =>
  viewDefinition(catalog.relations.relation(oid), catalog),
);
define<[string]>('pg_get_viewdef', '(text, bool?) → text', ([name], catalog) =>
  viewDefinition(catalog.relations.relation(mustOid(name, catalog)), catalog),
);
define<[string, string]>(
  'pg_get_serial_sequence',
  '(text, text) → text',
  ([name, column], catalog) => {
    const table = catalog.relations.relation(mustOid(name, catalog));
    const sequence = table?.columns.find((each) => each.name === column)?.spec?.sql?.sequence;
    return sequence && qualifiedName(sequence, table!.schema);
  },
);
define<[number, string?]>(
  'obj_description',
  '(oid, name?) → text',
  ([oid, table], { relations }) =>
    descriptionsOf(relations)
      .get(oid)
      ?.find((each) => each.position === 0 && each.table === (table ?? each.table))?.text,
);
define<[number, number]>(
  'col_description',
  '(oid, int4) → text',
  ([oid, number], { relations }) =>
    relations.relation(oid)?.columns[number - 1]?.spec?.sql?.comment,
);
define<[string]>('to_regclass', '(text) → regclass', ([name], catalog) =>
  catalog.oidOf('regclass', name),
);
define<[string]>('to_regtype', '(text) → regtype', ([name], catalog) =>
  catalog.oidOf('regtype', name),
);
define<[string]>('to_regnamespace', '(text) → regnamespace', ([name], catalog) =>
  catalog.oidOf('regnamespace', name),
);
define('pg_get_keywords', '() → setof (word text, catcode char, catdesc text)', () =>
  Object.entries(restrictedKeywords).flatMap(([code, words]) =>
    words.map((word) => [
      word,
      code,
      code === 'C' ? 'unreserved (cannot be function or type name)' : 'reserved',
    ]),
  ),
);
for (const [list, item] of [
  ['int2vector', 'int2'],
  ['int2[]', 'int2'],
  ['oidvector', 'oid'],
  ['oid[]', 'oid'],
])
  define<[readonly Value[]]>(
    '_pg_expandarray',
    `(${list}) → setof (x ${item}, n int4)`,
    ([values]) => values.map((value, i) => [value, i + 1]),
  );

// These describe kinds of objects that do not exist here, or facts that are not known.
define('shobj_description', '(oid, name) → text', () => null);
define('pg_get_triggerdef pg_get_ruledef', '(oid, bool?) → text', () => null);
define(
  'pg_get_partkeydef pg_get_statisticsobjdef pg_get_statisticsobjdef_columns pg_get_functiondef pg_get_function_result pg_get_function_arguments pg_get_function_identity_arguments',
  '(oid) → text',
  () => null,
);
// Null stands for the default privileges.
define('acldefault', '(char, oid) → aclitem[]', () => null);
define<[readonly string[]]>(
  'pg_options_to_table',
  '(text[]) → setof (option_name text, option_value text)',
  ([options]) =>
    options
      .map((option) => /^([^=]*)(?:=(.*))?$/s.exec(option ?? '')!)
      .map(([, name, value]) => [name!, value ?? null]),
);
define('pg_tablespace_location', '(oid) → text', () => '');
define('pg_relation_is_publishable', '(regclass) → bool', () => false);
define('pg_partition_ancestors', '(regclass) → setof (relid regclass)', () => []);

// Monitoring.
define(
  'pg_blocking_pids',
  '(int4) → int4[]',
  ([pid], { statement }) =>
    statement!.figures?.sessions?.find((each) => each.pid === pid)?.blocked_by ?? [],
);
for (const [signal, signature] of [
  ['cancel', '(int4) → bool'],
  ['terminate', '(int4, int8?) → bool'],
] as const)
  defineAwaited<[number]>(`pg_${signal}_backend`, signature, async ([pid], catalog) => {
    const isFound = await scopeOf(catalog).monitor.signal(pid, signal);
    if (!isFound)
      scopeOf(catalog).notice('WARNING', '01000', `PID ${pid} is not a PostgreSQL backend process`);
    return isFound;
  });
const totalOf = ({ table, indexes }: RelationSize): number => table + indexes;
define<[number]>(
  'pg_table_size pg_relation_size',
  '(regclass) → int8',
  ([oid], catalog) => sizeOfRelation(oid, catalog)?.table,
);
define<[number]>(
  'pg_indexes_size',
  '(regclass) → int8',
  ([oid], catalog) => sizeOfRelation(oid, catalog)?.indexes,
);
define<[number]>('pg_total_relation_size', '(regclass) → int8', ([oid], catalog) => {
  const size = sizeOfRelation(oid, catalog);
  return size && totalOf(size);
});
define('pg_database_size', '(name) → int8', ([name], { statement }) =>
  statement!.figures?.sizes
    ?.filter(({ namespace }) => namespace === name)
    .reduce((sum, each) => sum + totalOf(sizeOfCollection(each)), 0),
);
define<[Numeric]>('pg_size_pretty', '(int8) → text', ([bytes]) => {
  const units = ['bytes', 'kB', 'MB', 'GB', 'TB', 'PB'];
  let [size, unit] = [Number(bytes), 0];
  for (; Math.abs(Math.round(size)) >= 10_240 && unit < units.length - 1; unit++) size /= 1024;
  return `${Math.round(size)} ${units[unit]}`;
});

function mustOid(name: string, catalog: SessionCatalog): number {
  const oid = catalog.oidOf('regclass', name);
  if (oid === undefined)
    throw sqlError('42P01', `relation "${parseQualifiedName(name).join('.')}" does not exist`);
  return oid;
}

// Privileges. They are known only for the session's own user.
function hasPrivilege(
  catalog: SessionCatalog,
  user: Value,
  privileges: string,
  collection?: string,
): Value {
  if (user !== catalog.userName) return null;
  const { database, caller, namespace } = catalog.session;
  const permissionOf = (name: string): Permission =>
    /SELECT|USAGE|CONNECT/i.test(name)
      ? 'entity:read'
      : /INSERT|UPDATE|DELETE/i.test(name)
        ? 'entity:write'
        : 'collection:manage';
  return privileges.split(',').some((name) =>
    database.isAllowed(caller.principal, {
      permission: permissionOf(name),
      namespace,
      ...(collection && { collection }),
    }),
  );
}

for (const user of ['', 'name, '])
  for (const object of ['text', 'oid']) {
    const withUser = (args: readonly Value[], catalog: SessionCatalog): readonly Value[] =>
      user === '' ? [catalog.userName, ...args] : args;
    const ofTable: Body<readonly Value[]> = (args, catalog) => {
      const [who, table] = withUser(args, catalog);
      const oid = typeof table === 'string' ? mustOid(table, catalog) : (table as number);
      return hasPrivilege(
        catalog,
        who!,
        args.at(-1) as string,
        catalog.relations.relation(oid)?.collection.name,
      );
    };
    define(
      'has_table_privilege has_any_column_privilege has_sequence_privilege',
      `(${user}${object}, text) → bool`,
      ofTable,
    );
    for (const column of ['text', 'int2'])
      define('has_column_privilege', `(${user}${object}, ${column}, text) → bool`, ofTable);
    define(
      'has_schema_privilege has_database_privilege',
      `(${user}${object}, text) → bool`,
      (args, catalog) => hasPrivilege(catalog, withUser(args, catalog)[0]!, args.at(-1) as string),
    );
  }
define('pg_has_role', '(oid, text) → bool', ([role]) => role === ownerOid);

// Sequences.
function drawnIn(catalog: SessionCatalog): SessionSequences['drawn'] {
  return scopeOf(catalog).sequences.drawn;
}

function mustSequence(oid: number, { relations }: SessionCatalog): Relation {
  const relation = relations.relation(oid);
  if (relation === undefined) throw sqlError('42P01', `relation with OID ${oid} does not exist`);
  if (relation.kind !== 'S') throw sqlError('42809', `"${relation.name}" is not a sequence`);
  return relation;
}

/** A sequence that belongs to a table needs the permission to write that table. */
function mustWritableSequence(oid: number, catalog: SessionCatalog): CollectionInfo {
  const { relations, session, statement } = catalog;
  const relation = mustSequence(oid, catalog);
  if (
    statement!.transaction?.readOnly === true ||
    statement!.scope.setting('transaction_read_only') === 'on'
  )
    throw sqlError('25006', 'cannot change a sequence in a read-only transaction');
  if (session.caller.principal.type !== 'unrestricted') {
    const { collection } = relations.ownerOf(relation)?.table ?? relation;
    mustBeAllowed(session.caller, 'entity:write', session.database.isAllowed, collection.name);
  }
  return relation.collection;
}

defineAwaited<[number]>('nextval', '(regclass) → int8', async ([oid], catalog) => {
  const sequence = mustWritableSequence(oid, catalog);
  const value = await scopeOf(catalog).sequences.next(sequence);
  drawnIn(catalog).byName.set(sequence.name, (drawnIn(catalog).last = value));
  return value;
});
defineAwaited<[number, Numeric, boolean?]>(
  'setval',
  '(regclass, int8, bool?) → int8',
  async ([oid, value, isCalled = true], catalog) => {
    const sequence = mustWritableSequence(oid, catalog);
    const { min, max } = sequence.sql!.sequence!;
    if (value < BigInt(min) || value > BigInt(max))
      throw sqlError(
        '22003',
        `setval: value ${value} is out of bounds for sequence "${catalog.relations.relation(oid)!.name}" (${min}..${max})`,
      );
    await scopeOf(catalog).sequences.set(sequence, BigInt(value), isCalled);
    if (isCalled) drawnIn(catalog).byName.set(sequence.name, value);
    return value;
  },
);
// The row of a sequence: its last value, and 1 if that value was used.
defineAwaited<[number]>('sequence_state', '(oid) → int8[]', async ([oid], catalog) => {
  const { last, isCalled } = await scopeOf(catalog).sequences.state(
    mustSequence(oid, catalog).collection,
  );
  return [asInteger(last), Number(isCalled)];
});
define<[number]>(
  'currval',
  '(regclass) → int8',
  ([oid], catalog) => {
    const relation = catalog.relations.relation(oid);
    const value = relation && drawnIn(catalog).byName.get(relation.collection.name);
    if (value === undefined)
      throw sqlError(
        '55000',
        `currval of sequence "${relation?.name}" is not yet defined in this session`,
      );
    return value;
  },
  { volatility: 'volatile' },
);
define(
  'lastval',
  '() → int8',
  (_, catalog) => {
    if (drawnIn(catalog).last === undefined)
      throw sqlError('55000', 'lastval is not yet defined in this session');
    return drawnIn(catalog).last;
  },
  { volatility: 'volatile' },
);
