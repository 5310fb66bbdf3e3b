import { fromInteger, type Value } from '@themisdb/base';
import { type CollectionSize, tryFormatIso } from '@themisdb/protocol';
import { types, utcContext } from '@themisdb/sql';
import { databaseOid } from '../names/oids.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import type { SystemRow, RowSource } from './system-row.ts';
import { counterNames } from '../database-counters.ts';
import { visibleDatabases } from './server-rows.ts';

const waitEvents = {
  'row lock': 'transactionid',
  'table lock': 'relation',
  'advisory lock': 'advisory',
} as const;

function activityRows(catalog: SessionCatalog): SystemRow[] {
  const { statement, roles, roleNames } = catalog;

  const time = (text: string | undefined): Value =>
    text === undefined ? null : types.timestamptz.input(text, statement!.scope.context);
  return (statement!.statistics?.sessions ?? []).map((each) => {
    const [type, event] =
      each.waiting_for !== undefined
        ? ['Lock', waitEvents[each.waiting_for]]
        : each.state === 'active'
          ? []
          : ['Client', 'ClientRead'];
    const database = catalog.databaseOf(each.namespace);
    return {
      datid: database.oid,
      datname: database.name,
      pid: each.pid,
      usesysid: roleNames.includes(each.user) ? roles.oidOf(each.user) : null,
      usename: each.user,
      application_name: each.application,
      client_addr: each.address,
      backend_start: time(each.started),
      xact_start: time(each.transaction_started),
      query_start: time(each.query_started),
      state_change: time(each.state_changed),
      wait_event_type: type,
      wait_event: event,
      state: each.state,
      query: each.query,
      backend_type: 'client backend',
      progress: each.progress,
    };
  });
}

function statementRows(catalog: SessionCatalog): SystemRow[] {
  const { statement, roles } = catalog;
  return (statement!.statistics?.statements ?? []).map((each) => ({
    userid: roles.oidOf(roles.loginName),
    dbid: catalog.databaseOf(each.namespace).oid,

    toplevel: true,
    queryid: fromInteger(BigInt.asIntN(64, BigInt(`0x${each.fingerprint}`))),
    query: each.statement,
    calls: each.calls,
    total_exec_time: each.total_ms,
    max_exec_time: each.max_ms,
    mean_exec_time: each.mean_ms,
    rows: Math.max(each.rows_returned, each.rows_written),
    lock_wait_time: each.lock_wait_ms,
  }));
}

/** For the counters of mechanisms that only PostgreSQL has. `names` are separated by white space. */
export function zeros(names: string): SystemRow {
  return Object.fromEntries(names.split(/\s+/).map((name) => [name, 0]));
}

function startTime({ statement }: SessionCatalog): Value {
  return types.timestamptz.input(tryFormatIso(statement!.scope.engine.startedMs)!, utcContext);
}

function databaseRows(catalog: SessionCatalog): SystemRow[] {
  const { statistics } = catalog.statement!;
  const totals = new Map<string, Record<string, number>>();
  for (const counters of statistics?.counters ?? []) {
    if (counters.oid !== databaseOid(catalog.whole, counters.namespace)) continue;
    const { name } = catalog.databaseOf(counters.namespace);
    const sums = totals.get(name) ?? {};
    for (const column of counterNames) sums[column] = (sums[column] ?? 0) + counters[column];
    totals.set(name, sums);
  }
  const unused = {
    ...zeros('blks_read blks_hit blk_read_time blk_write_time conflicts'),
    ...(statistics?.counters && zeros(counterNames.join(' '))),
    stats_reset: startTime(catalog),
  };
  return visibleDatabases(catalog).map(({ oid, name }) => ({
    datid: oid,
    datname: name,
    ...unused,
    ...totals.get(name),
  }));
}

function oneRow(counters: string): RowSource {
  return (catalog) => [{ ...zeros(counters), stats_reset: startTime(catalog) }];
}

export const statisticsRows: Readonly<Record<string, RowSource>> = {
  pg_stat_activity: activityRows,
  pg_stat_statements: statementRows,
  pg_stat_database: databaseRows,
  pg_stat_database_conflicts: (catalog) =>
    visibleDatabases(catalog).map(({ oid, name }) => ({
      datid: oid,
      datname: name,
      ...zeros('confl_tablespace confl_lock confl_snapshot confl_bufferpin confl_deadlock'),
    })),
  pg_stat_archiver: oneRow('archived_count failed_count'),
  pg_stat_bgwriter:
    oneRow(`checkpoints_timed checkpoints_req checkpoint_write_time checkpoint_sync_time buffers_checkpoint
    buffers_clean maxwritten_clean buffers_backend buffers_backend_fsync buffers_alloc`),
  pg_stat_wal: oneRow(
    'wal_records wal_fpi wal_bytes wal_buffers_full wal_write wal_sync wal_write_time wal_sync_time',
  ),
};

export interface RelationSize {
  readonly table: number;
  readonly indexes: number;
}

/** As in PostgreSQL, a table includes the old versions of its rows. */
export function sizeOfCollection({
  data_bytes,
  history_bytes,
  indexes,
}: CollectionSize): RelationSize {
  return {
    table: data_bytes + history_bytes,
    indexes: indexes.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

/** Returns the bytes of a table or an index, if they are known. */
export function sizeOfRelation(
  oid: number,
  { statement, relations }: SessionCatalog,
): RelationSize | undefined {
  const index = relations.index(oid);
  const { collection } = index?.table ?? relations.relation(oid) ?? {};
  const size = statement!.statistics?.sizes?.find(
    ({ namespace, name }) => namespace === collection?.namespace && name === collection.name,
  );
  if (size === undefined || index === undefined) return size && sizeOfCollection(size);
  // An index of an SQL table is stored under a name of its own.
  const { fields } = collection!.sql?.indexes?.find(({ name }) => name === index.name) ?? {};
  const stored =
    index.stored ?? collection!.indexes.find((each) => each.fields.join() === fields?.join());
  return { table: size.indexes.find(({ name }) => name === stored?.name)?.bytes ?? 0, indexes: 0 };
}
