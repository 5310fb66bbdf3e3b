// The functions that need the session: its catalog, its settings or its sequences.

import {
  bySchema,
  namespaceOfDatabase,
  parentOf,
  type CollectionInfo,
  entryWithOid,
  isTemporary,
  ownersOfSequence,
  sqlNameOf,
} from '@themisdb/catalog';
import { andThen, fromInteger, type Numeric, type Value } from '@themisdb/base';
import { denial, withResolved } from '@themisdb/database';
import { identityFunction, sequenceStateFunction, viewSettingFunction } from '@themisdb/planner';
import { tryFormatIso, version, type SessionDescription } from '@themisdb/protocol';
import type { LockWait } from '@themisdb/storage';
import {
  calendar,
  snapshotText,
  sqlError,
  types,
  unsupported,
  utcContext,
  isUtf8Name,
  type RoutineDefinition,
} from '@themisdb/sql';
import type { LockMode, WaitPolicy } from '@themisdb/storage';
import type { AdvisoryLock, SessionAdvisoryLocks } from './advisory-locks.ts';
import { tablespaceOid, fixedSchemaOid } from '../names/oids.ts';
import { availableExtensions } from '../extensions.ts';
import { estimatedRows } from '../tables/pg-class.ts';
import { sizeOfCollection, sizeOfRelation, type RelationSize } from '../tables/pg-stat.ts';
import { defineReplicationFunctions } from '../publications.ts';
import type { Relation } from '../names/relations.ts';
import { seesValuesOf, type SessionSequences } from './sequences.ts';
import { mustCtidBound } from '../row-ids.ts';
import { watchFixedSettings } from '../fixed-settings.ts';
import type { SqlScope } from '../scope.ts';
import { mustExecuteBuiltIn } from '../revocable-functions.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import { defineAdministrative } from './administrative.ts';
import { define, defineAwaited, definitions, scopeOf } from './define-function.ts';
import { defineCatalogFunctions } from './catalog-functions.ts';
import { definePrivilegeFunctions } from './privileges.ts';
import { namesMatching, systemRows } from '../tables/system-rows.ts';
import { visibleDatabases } from '../tables/server-rows.ts';
import { unlessInvalid } from '../names/bound-text.ts';
import { defineErasureFunctions } from './erasures.ts';
import { defineTokenFunctions } from './tokens.ts';
import { defineUuidV7 } from './uuidv7.ts';

export const sessionFunctions: readonly RoutineDefinition[] = definitions;

defineCatalogFunctions();
defineReplicationFunctions();
definePrivilegeFunctions();
defineErasureFunctions();
defineTokenFunctions();
defineUuidV7();

// The binder calls these for the system tables.
define<[string, number?, Value?]>(
  'system_rows',
  '(text, int4?, jsonb?) → setof record',
  (args, catalog) => systemRows(catalog, ...args),
);
define<[string, number, Value, number]>(
  'system_values',
  '(text, int4, jsonb, int4) → jsonb',
  ([table, position, keys, wanted], catalog) =>
    Array.from(systemRows(catalog, table, position, keys), (row) => row[wanted] ?? null),
);

// pg_trgm.
function changeSetting(
  catalog: SessionCatalog,
  ...change: Parameters<SqlScope['changeSetting']>
): void {
  const check = watchFixedSettings(catalog.statement);
  scopeOf(catalog).changeSetting(...change);
  check?.();
}

const threshold = 'pg_trgm.similarity_threshold';
define('show_limit', '() → float4', (_, catalog) =>
  types.float4.input(scopeOf(catalog).setting(threshold) || '0.3', utcContext),
);
define<[Value]>(
  'set_limit',
  '(float4) → float4',
  ([limit], catalog) => {
    changeSetting(catalog, threshold, types.float4.output(limit, utcContext), false);
    return limit;
  },
  { volatility: 'volatile' },
);

// The system column ctid.
define<[number, string]>('row_ctid', '(oid, text) → tid', (args, catalog) =>
  scopeOf(catalog).block.rowIds.ctidOf(...args, catalog.statement?.transaction?.writes ?? 0),
);
function checkedCtid([tableOid, ctid]: [number, number], catalog: SessionCatalog): number {
  const { block } = scopeOf(catalog);
  const transaction = catalog.statement?.transaction;
  const table = catalog.relations.relation(tableOid)?.collection;
  if (transaction && table && block.rowIds.mayBeStale(ctid, table, transaction))
    throw unsupported(
      'a ctid of a row that this transaction has written several times',
      'Identify the row by its primary key or by _key.',
    );
  return ctid;
}
define('row_checked', '(oid, tid) → tid', checkedCtid);
define<[number, number]>('row_version', '(oid, tid) → text', (args, catalog) =>
  scopeOf(catalog).block.rowIds.versionOf(args[0], checkedCtid(args, catalog)),
);
define<[number, number]>('row_bound', '(oid, tid) → tid', ([, ctid]) => mustCtidBound(ctid));
define<[string, boolean]>('system_names', '(text, bool) → jsonb', ([pattern, isLike], catalog) =>
  namesMatching(pattern, isLike, catalog),
);

// The session.
define(
  'version',
  '() → text',
  (_, catalog) => `PostgreSQL ${scopeOf(catalog).setting('server_version')} (ThemisDB ${version})`,
  {
    needs: 'shipped state',
  },
);
define('current_database', '() → name', (_, { databaseName }) => databaseName, {
  needs: 'shipped state',
});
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
define(
  'session_user',
  '() → name',
  (_, catalog) => scopeOf(catalog).setting('session_authorization'),
  { needs: 'shipped state' },
);
define('current_user', '() → name', (_, { userName }) => userName, { needs: 'shipped state' });
// The live queries of ORMs compare two sessions with this.
define('describe_session', '() → text', (_, catalog) => {
  const scope = scopeOf(catalog);
  const { whole, session, usedTemporarySchema: temporary } = catalog;
  return JSON.stringify({
    server: scope.engine.serverId,
    database: catalog.databaseName,
    sessionUser: scope.setting('session_authorization')!,
    currentUser: catalog.userName,
    settings: scope.parameters.changed(),
    isInTransaction: scope.block.isExplicit,
    hasTemporaryObjects:
      temporary !== undefined && whole.lookup(session.namespace, bySchema, temporary).length > 0,
  } satisfies SessionDescription);
});
define('pg_backend_pid', '() → int4', (_, catalog) => scopeOf(catalog).backendPid, {
  needs: 'session',
});
define('current_query', '() → text', (_, catalog) => scopeOf(catalog).activity.query);
define(
  'statement_timestamp',
  '() → timestamptz',
  (_, catalog) => {
    // The triggers and defaults of a write outside SQL have no statement, but only a transaction.
    const { activity, context } = scopeOf(catalog);
    const startMs = Math.max(activity.queryMs, context.nowMs);
    return calendar.timestampValue(calendar.fromMillis(startMs));
  },
  { needs: 'session' },
);
define('pg_postmaster_start_time pg_conf_load_time', '() → timestamptz', (_, catalog) =>
  types.timestamptz.input(tryFormatIso(scopeOf(catalog).engine.startedMs)!, utcContext),
);
for (const [name, type] of [
  ['txid_current', 'int8'],
  ['pg_current_xact_id', 'xid8'],
])
  define(
    `${name} ${name}_if_assigned`,
    `() → ${type}`,
    (_, { statement }) => fromInteger(statement!.scope.transactionIds.own(statement!.transaction)),
    { needs: 'session' },
  );
for (const prefix of ['txid', 'pg'])
  define(
    `${prefix}_current_snapshot`,
    `() → ${prefix}_snapshot`,
    (_, catalog) => {
      const { engine, transactionIds } = scopeOf(catalog);
      if (engine.host.hasOtherNodes?.() === true || engine.isStandby())
        throw unsupported(
          `${prefix}_current_snapshot() on a standby or a cluster of several nodes`,
          'Follow the table by logical replication or the change feed, which deliver rows in the order of their commits.',
        );
      return snapshotText(transactionIds.snapshot());
    },
    { needs: 'session' },
  );
defineAwaited(
  'pg_export_snapshot',
  '() → text',
  (_, catalog) => scopeOf(catalog).block.exportSnapshot(),
  { needs: 'session' },
);
define('inet_client_addr', '() → inet', (_, catalog) =>
  unlessInvalid(() =>
    types.inet.input((scopeOf(catalog).clientAddress ?? '').replace(/^::ffff:/, ''), utcContext),
  ),
);
// A connection can come through a router, so these are unknown, as they are for a Unix socket.
define('inet_server_addr', '() → inet', () => null);
define('inet_server_port inet_client_port', '() → int4', () => null);
define(
  'pg_is_in_recovery',
  '() → bool',
  (_, catalog) => scopeOf(catalog).setting('in_hot_standby') === 'on',
);
// A standby cannot be paused.
define('pg_is_wal_replay_paused', '() → bool', (_, catalog) => {
  if (scopeOf(catalog).setting('in_hot_standby') === 'on') return false;
  throw sqlError('55000', 'recovery is not in progress');
});
// These report on mechanisms that do not exist here.
define('pg_jit_available', '() → bool', () => false);
define('pg_trigger_depth', '() → int4', (_, catalog) => scopeOf(catalog).calls.triggerDepth, {
  needs: 'session',
});
define('pg_current_logfile', '(text?) → text', () => null);
define('pg_last_xact_replay_timestamp', '() → timestamptz', () => null);
define('pg_safe_snapshot_blocking_pids', '(int4) → int4[]', () => []);
define('pg_stat_clear_snapshot', '() → void', () => '');
define<[string]>('pg_char_to_encoding', '(name) → int4', ([name]) => (isUtf8Name(name) ? 6 : -1));
define('pg_encoding_max_length', '(int4) → int4', ([encoding]) => (encoding === 6 ? 4 : null));
define('pg_my_temp_schema', '() → oid', (_, { usedTemporarySchema: schema }) =>
  schema === undefined ? 0 : fixedSchemaOid(schema),
);
define('pg_is_other_temp_schema', '(oid) → bool', () => false);
define('pg_client_encoding getdatabaseencoding', '() → name', () => 'UTF8');
define('pg_encoding_to_char', '(int4) → name', ([encoding]) => (encoding === 6 ? 'UTF8' : ''));
function currentSetting(
  [name, mayBeMissing]: [string, boolean?],
  catalog: SessionCatalog,
): string | undefined {
  const value = scopeOf(catalog).setting(name);
  if (value === undefined && mayBeMissing !== true)
    throw sqlError('42704', `unrecognized configuration parameter "${name}"`);
  return value;
}
define('current_setting', '(text, bool?) → text', currentSetting, { needs: 'shipped state' });
define<[string, boolean?]>(
  viewSettingFunction,
  '(text, bool?) → text',
  (args, catalog) => {
    const showAgain = scopeOf(catalog).parameters.hideBrowserValues();
    try {
      return currentSetting(args, catalog);
    } finally {
      showAgain();
    }
  },
  { needs: 'shipped state' },
);
define(
  'pg_show_all_settings',
  `() → setof (name text, setting text, unit text, category text, short_desc text, extra_desc text, context text, vartype text, source text, min_val text, max_val text, enumvals text[], boot_val text, reset_val text, sourcefile text, sourceline int4, pending_restart bool)`,
  (_, catalog) => systemRows(catalog, 'pg_catalog.pg_settings'),
);
define<[string | null, string | null, boolean | null]>(
  'set_config',
  '(text, text, bool) → text',
  ([name, value, isLocal], catalog) => {
    if (name === null) throw sqlError('22004', 'SET requires parameter name');
    changeSetting(catalog, name, value ?? undefined, isLocal === true);
    return scopeOf(catalog).setting(name);
  },
  { volatility: 'volatile', isStrict: false, needs: 'session' },
);

async function sleep(ms: number, { session, statement }: SessionCatalog): Promise<Value> {
  const { clock, timers } = session.database.env;
  // Short steps let the query notice a cancellation.
  for (const endMs = clock.monotonicMs() + ms; clock.monotonicMs() < endMs;) {
    await timers.sleep(Math.min(50, endMs - clock.monotonicMs()));
    session.database.mustBeOpen();
    if (statement!.signal?.aborted === true) break;
  }
  return '';
}

defineAwaited<[number | string]>(
  'pg_sleep',
  '(float8) → void',
  ([seconds], catalog) => sleep(1000 * Number(seconds), catalog),
  { needs: 'session' },
);
defineAwaited<[[number, number, Numeric]]>(
  'pg_sleep_for',
  '(interval) → void',
  ([[months, days, micros]], catalog) =>
    sleep((30 * months + days) * 86_400_000 + Number(micros) / 1000, catalog),
  { needs: 'session' },
);

// Locks. Only the binder calls the first two, for FOR UPDATE and SKIP LOCKED.

define<[number, string, LockMode, WaitPolicy, boolean?]>(
  'lock_row',
  '(int8, text, text, text, bool?) → bool',
  ([id, key, mode, policy, isOfViewOwner], catalog) => {
    const { statement, whole } = catalog;
    const table = statement!.transaction && whole.byId(id);
    if (table === undefined) return true;
    const writer = statement!.transaction!.writer(asLockable(table, isOfViewOwner, catalog));
    writer.lockRow(writer.uuidOf(key), mode, policy);
    return true;
  },
  { volatility: 'volatile', needs: 'session' },
);
define<[number, string, LockMode, boolean?]>(
  'is_row_available',
  '(int8, text, text, bool?) → bool',
  ([id, key, mode, isOfViewOwner], catalog) => {
    const { statement, whole } = catalog;
    const table = statement!.transaction && whole.byId(id);
    if (table === undefined) return true;
    const writer = statement!.transaction!.writer(asLockable(table, isOfViewOwner, catalog));
    return !writer.isSkipped(writer.uuidOf(key), mode);
  },
  { volatility: 'volatile', needs: 'session' },
);

/** The rows of a partition can also be locked with the privileges on its ancestors. */
function asLockable(
  collection: CollectionInfo,
  isOfViewOwner: boolean | undefined,
  { whole, session: { privileges, caller } }: SessionCatalog,
): CollectionInfo {
  // The scan that has found the row has checked that the owner may update it.
  if (isOfViewOwner === true) return { ...collection, use: { collection, privileges: '' } };
  if (caller.principal.type === 'unrestricted') return collection;
  for (
    let parent = parentOf(collection, whole);
    parent !== undefined;
    parent = parentOf(parent, whole)
  )
    if (
      privileges.has(caller.principal, parent, 'w') ||
      privileges.hasOnColumns(caller.principal, parent, 'w')
    )
      return { ...collection, use: { collection, privileges: 'w', parent } };
  return collection;
}

function advisoryLocksOf(catalog: SessionCatalog): SessionAdvisoryLocks {
  const { advisoryLocks, isConnection } = scopeOf(catalog);
  if (isConnection) return advisoryLocks;
  throw unsupported('an advisory lock without a connection', 'Connect a PostgreSQL client.');
}

/** A release cannot be undone, so it must not depend on a row that makes its statement run again. */
async function lockRowsSoFar({ statement }: SessionCatalog): Promise<void> {
  await statement?.transaction?.locks?.settle();
}

async function acquire(
  lock: AdvisoryLock,
  catalog: SessionCatalog,
  wait: LockWait | undefined,
): Promise<boolean> {
  const { database, caller } = catalog.session;
  if (!lock.isOfTransaction && database.isBrowser(caller))
    throw sqlError('42501', 'permission denied to hold a lock beyond the end of the transaction', {
      detail: 'The session has logged in with a token.',
      hint: 'Use pg_advisory_xact_lock().',
    });
  // The previous holder may have committed on any shard.
  scopeOf(catalog).block.clientStatement?.confirmedShards?.clear();
  return await advisoryLocksOf(catalog).acquire(lock, wait);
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
      defineAwaited<Numeric[]>(
        `pg_${name}`,
        `(${keys}) → void`,
        async (key, catalog) => {
          const wait = scopeOf(catalog).lockWait();
          await acquire(lockOf(key, catalog, level), catalog, wait);
          return '';
        },
        { needs: 'session' },
      );
      defineAwaited<Numeric[]>(
        `pg_try_${name}`,
        `(${keys}) → bool`,
        (key, catalog) => acquire(lockOf(key, catalog, level), catalog, undefined),
        { needs: 'session' },
      );
    }
    defineAwaited<Numeric[]>(
      `pg_advisory_unlock${suffix}`,
      `(${keys}) → bool`,
      async (key, catalog) => {
        await lockRowsSoFar(catalog);
        if (advisoryLocksOf(catalog).release(lockOf(key, catalog))) return true;
        const type = mode === 'share' ? 'ShareLock' : 'ExclusiveLock';
        scopeOf(catalog).notice('WARNING', '01000', `you don't own a lock of type ${type}`);
        return false;
      },
      { needs: 'session' },
    );
  }
defineAwaited(
  'pg_advisory_unlock_all',
  '() → void',
  async (_, catalog) => {
    await lockRowsSoFar(catalog);
    scopeOf(catalog).advisoryLocks.releaseSessionLocks();
    return '';
  },
  { needs: 'session' },
);

// Monitoring.
define(
  'pg_blocking_pids',
  '(int4) → int4[]',
  ([pid], { statement }) =>
    statement!.statistics?.sessions?.find((each) => each.pid === pid)?.blocked_by ?? [],
);
for (const [signal, signature] of [
  ['cancel', '(int4) → bool'],
  ['terminate', '(int4, int8?) → bool'],
] as const)
  defineAdministrative<[number]>(
    `pg_${signal}_backend`,
    signature,
    async ([pid], catalog) => {
      const isFound = await scopeOf(catalog).monitor.signal(pid, signal);
      if (!isFound)
        scopeOf(catalog).notice(
          'WARNING',
          '01000',
          `PID ${pid} is not a PostgreSQL backend process`,
        );
      return isFound;
    },
    { needs: 'session', isLasting: true },
  );
define<[number]>('pg_stat_get_live_tuples', '(oid) → int8', ([oid], catalog) => {
  const table = catalog.relations.relation(oid);
  return table === undefined ? 0 : estimatedRows(table.collection, catalog);
});
// Old versions of rows need no vacuum.
define('pg_stat_get_dead_tuples', '(oid) → int8', () => 0);
define(
  'pg_available_extensions',
  '() → setof (name name, default_version text, comment text)',
  () => [...availableExtensions].map(([name, each]) => [name, each.version, each.comment]),
);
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
define<[number, string]>('pg_relation_size', '(regclass, text) → int8', ([oid, fork], catalog) =>
  fork === 'main' ? sizeOfRelation(oid, catalog)?.table : 0,
);

function sizeOfNamespaces(
  { statement }: SessionCatalog,
  matches: (namespace: string) => boolean,
): number | undefined {
  return statement!.statistics?.sizes
    ?.filter(({ namespace }) => matches(namespace))
    .reduce((sum, each) => sum + totalOf(sizeOfCollection(each)), 0);
}

for (const type of ['name', 'oid']) {
  define<[string | number]>('pg_database_size', `(${type}) → int8`, ([given], catalog) => {
    const name =
      typeof given === 'string'
        ? given
        : visibleDatabases(catalog).find(({ oid }) => oid === given)?.name;
    return name === undefined
      ? null
      : sizeOfNamespaces(catalog, (namespace) => namespace === namespaceOfDatabase(name));
  });
  define('pg_tablespace_size', `(${type}) → int8`, ([given], catalog) =>
    sizeOfNamespaces(catalog, () => given === 'pg_default' || given === tablespaceOid),
  );
}

const sizeUnits = ['bytes', 'kB', 'MB', 'GB', 'TB', 'PB'];
define<[string]>('pg_size_bytes', '(text) → int8', ([text]) => {
  const [, count, name = 'bytes'] =
    /^([+-]?[\d.]+(?:e[+-]?\d+)?)\s*([a-z]+)?$/.exec(text.trim().toLowerCase()) ?? [];
  const unit = sizeUnits.findIndex((each) => each.toLowerCase() === name);
  if (unit < 0 || Number.isNaN(Number(count)))
    throw sqlError('22023', `invalid size: "${text.slice(0, 80)}"`);
  const bytes = Math.round(Number(count) * 1024 ** unit);
  if (Math.abs(bytes) >= 2 ** 63) throw sqlError('22003', 'bigint out of range');
  return fromInteger(BigInt(bytes));
});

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

function mustSeeValues(sequence: CollectionInfo, { session, whole }: SessionCatalog): void {
  if (!seesValuesOf(sequence, session, whole))
    throw sqlError('42501', `permission denied for sequence ${sqlNameOf(sequence)}`, {
      hint: 'The role needs USAGE or SELECT on the sequence.',
    });
}

function mustReadableSequence(oid: number, catalog: SessionCatalog): CollectionInfo {
  const { collection } = mustSequence(oid, catalog);
  mustSeeValues(collection, catalog);
  return collection;
}

/** The permission to write a table includes its sequences, but INSERT or UPDATE on the table only covers the defaults of identity columns. */
function mustWritableSequence(
  oid: number,
  catalog: SessionCatalog,
  functionName: string,
): CollectionInfo {
  const isSet = functionName === 'setval';
  const { whole, session, statement } = catalog;
  const { namespace } = session;
  const found = entryWithOid(whole, namespace, oid);
  const isGranted =
    found?.sql?.kind === 'sequence' &&
    !isTemporary(found.name) &&
    (session.caller.principal.type === 'unrestricted' ||
      session.isAllowed(withResolved(session.caller.principal, [oid]), {
        permission: 'entity:write',
        namespace,
        collection: found.name,
        privilege: isSet ? 'w' : 'wU',
      }));
  const sequence = isGranted ? found : mustSequence(oid, catalog).collection;
  if (
    statement!.transaction?.readOnly === true ||
    statement!.scope.setting('transaction_read_only') === 'on'
  )
    throw sqlError('25006', 'cannot change a sequence in a read-only transaction');
  if (!isGranted && session.caller.principal.type !== 'unrestricted') {
    const { principal } = session.caller;
    const table = ownersOfSequence(whole, sequence)[0] ?? sequence;
    const request = { permission: 'entity:write', namespace, collection: table.name } as const;
    const isIdentity = table.columns?.some(
      ({ sql }) => sql?.identity !== undefined && sql.sequence === sqlNameOf(sequence),
    );
    const isAllowed =
      (functionName !== identityFunction || isIdentity !== true
        ? session.privileges.hasRight(principal, request)
        : session.isAllowed(principal, { ...request, privilege: 'aw' }) ||
          session.privileges.hasOnColumns(principal, table, 'aw')) ||
      session.isAllowed(principal, {
        ...request,
        collection: sequence.name,
        privilege: isSet ? 'w' : 'wU',
      });
    if (!isAllowed) throw denial(principal, request);
  }
  return sequence;
}

for (const name of ['nextval', identityFunction])
  defineAwaited<[number]>(
    name,
    '(regclass) → int8',
    ([oid], catalog) => {
      const sequence = mustWritableSequence(oid, catalog, name);
      return andThen(scopeOf(catalog).sequences.next(sequence), (value) => {
        drawnIn(catalog).byOid.set(sequence.oid, value);
        drawnIn(catalog).lastOid = sequence.oid;
        return value;
      });
    },
    { needs: 'shipped state' },
  );
defineAwaited<[number, Numeric, boolean?]>(
  'setval',
  '(regclass, int8, bool?) → int8',
  async ([oid, value, isCalled = true], catalog) => {
    const sequence = mustWritableSequence(oid, catalog, 'setval');
    const { min, max } = sequence.sql!.sequence!;
    if (value < BigInt(min) || value > BigInt(max))
      throw sqlError(
        '22003',
        `setval: value ${value} is out of bounds for sequence "${catalog.relations.relation(oid)!.name}" (${min}..${max})`,
      );
    await scopeOf(catalog).beforeLastingEffect();
    await scopeOf(catalog).sequences.set(sequence, BigInt(value), isCalled);
    if (isCalled) drawnIn(catalog).byOid.set(sequence.oid, value);
    return value;
  },
  { needs: 'session', isLasting: true },
);
defineAwaited<[number]>('pg_sequence_last_value', '(regclass) → int8', async ([oid], catalog) => {
  const { last, isCalled } = await scopeOf(catalog).sequences.state(
    mustReadableSequence(oid, catalog),
  );
  return isCalled ? fromInteger(last) : null;
});
// The row of a sequence: its last value, and 1 if that value was used. The binder has checked the privilege.
defineAwaited<[number]>(
  sequenceStateFunction,
  '(oid) → int8[]',
  async ([oid], catalog) => {
    const { last, isCalled } = await scopeOf(catalog).sequences.state(
      entryWithOid(catalog.whole, catalog.session.namespace, oid) ??
        mustSequence(oid, catalog).collection,
    );
    return [fromInteger(last), Number(isCalled)];
  },
  { needs: 'session' },
);
define<[number]>(
  'currval',
  '(regclass) → int8',
  ([oid], catalog) => {
    const sequence = mustReadableSequence(oid, catalog);
    const value = drawnIn(catalog).byOid.get(sequence.oid);
    if (value === undefined)
      throw sqlError(
        '55000',
        `currval of sequence "${sqlNameOf(sequence)}" is not yet defined in this session`,
      );
    return value;
  },
  { volatility: 'volatile', needs: 'session' },
);
define(
  'lastval',
  '() → int8',
  (_, catalog) => {
    const { byOid, lastOid = 0 } = drawnIn(catalog);
    const sequence = entryWithOid(catalog.whole, catalog.session.namespace, lastOid);
    if (sequence === undefined || !byOid.has(lastOid))
      throw sqlError('55000', 'lastval is not yet defined in this session');
    mustSeeValues(sequence, catalog);
    return byOid.get(lastOid);
  },
  { volatility: 'volatile', needs: 'session' },
);

defineAwaited<[string | null, string | null]>(
  'pg_notify',
  '(text, text) → void',
  ([channel, payload], { statement }) => {
    const { scope, transaction } = statement!;
    mustExecuteBuiltIn(scope.access, 'pg_notify');
    const sending = scope.listener.send(scope, transaction, {
      channel: channel ?? '',
      payload: payload ?? '',
    });
    return sending.then(() => '');
  },
  { isStrict: false, needs: 'session' },
);
define(
  'pg_notification_queue_usage',
  '() → float8',
  (_, catalog) => scopeOf(catalog).listener.usage,
);
define('pg_listening_channels', '() → setof text', (_, catalog) => [
  ...scopeOf(catalog).listener.channels,
]);
