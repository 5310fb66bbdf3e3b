import { databaseNameOf } from '@themisdb/catalog';
import { fromInteger, type Value } from '@themisdb/base';
import type { CollectionSize } from '@themisdb/protocol';
import { types } from '@themisdb/sql';
import { databaseOid, ownerOid } from '../names/oids.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import type { SystemRow } from './system-row.ts';

const waitEvents = {
  'row lock': 'transactionid',
  'table lock': 'relation',
  'advisory lock': 'advisory',
} as const;

export function activityRows({ statement, userName }: SessionCatalog): SystemRow[] {
  const time = (text: string | undefined): Value =>
    text === undefined ? null : types.timestamptz.input(text, statement!.scope.context);
  return (statement!.figures?.sessions ?? []).map((each) => {
    const [type, event] =
      each.waiting_for !== undefined
        ? ['Lock', waitEvents[each.waiting_for]]
        : each.state === 'active'
          ? []
          : ['Client', 'ClientRead'];
    return {
      datid: databaseOid(each.namespace),
      datname:
        each.namespace === statement!.scope.session.namespace
          ? statement!.scope.databaseName
          : databaseNameOf(each.namespace),
      pid: each.pid,
      usesysid: each.user === userName ? ownerOid : null,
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
    };
  });
}

export function statementRows({ statement }: SessionCatalog): SystemRow[] {
  return (statement!.figures?.statements ?? []).map((each) => ({
    userid: ownerOid,
    dbid: databaseOid(each.namespace),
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
  const size = statement!.figures?.sizes?.find(
    ({ namespace, name }) => namespace === collection?.namespace && name === collection.name,
  );
  if (size === undefined || index === undefined) return size && sizeOfCollection(size);
  // An index of an SQL table is stored under a name of its own.
  const { fields } = collection!.sql?.indexes?.find(({ name }) => name === index.name) ?? {};
  const stored =
    index.stored ?? collection!.indexes.find((each) => each.fields.join() === fields?.join());
  return { table: size.indexes.find(({ name }) => name === stored?.name)?.bytes ?? 0, indexes: 0 };
}
