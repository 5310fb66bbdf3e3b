// Publications, subscriptions and replication slots, as the system catalog shows them.
import { toHex, utf8Encode, type Value } from '@themisdb/base';
import {
  sqlSchemaOf,
  type Catalog,
  type CollectionInfo,
  type SqlPublication,
  type SqlSubscription,
  isPublishable,
  publicationsOf,
  oidOfPart,
  databaseEntryName,
} from '@themisdb/catalog';
import { formatLsn, parseLsn } from '@themisdb/pgwire';
import { tryFormatIso } from '@themisdb/protocol';
import { tableColumns, type TableColumn } from '@themisdb/planner';
import { sqlError, types, utcContext } from '@themisdb/sql';
import { emitMessage } from './logical-messages.ts';
import { readRecords } from '../replication/records.ts';
import {
  changeSlot,
  createSlot,
  currentLsn,
  holderOf,
  isLost,
  mustReplicate,
  rowLsnSpan,
} from '../replication/slots.ts';
import { databaseOf } from './databases.ts';
import { defineAdministrative } from './functions/administrative.ts';
import { define, defineAwaited, scopeOf } from './functions/define-function.ts';
import type { Relation } from './names/relations.ts';
import type { SessionCatalog } from './session-catalog.ts';
import type { RowSource, SystemRow } from './tables/system-row.ts';

export function publishedColumns(table: CollectionInfo): TableColumn[] {
  return tableColumns(table).filter(
    ({ isHidden, spec }) => isHidden !== true && spec?.generated === undefined,
  );
}

/** @throws 42704 */
export function mustPublication(catalog: Catalog, namespace: string, name: string): SqlPublication {
  const found = databaseOf(catalog, namespace).publications?.find((each) => each.name === name);
  if (found === undefined) throw sqlError('42704', `publication "${name}" does not exist`);
  return found;
}

export function allSubscriptions(
  catalog: Catalog,
): (SqlSubscription & { readonly namespace: string })[] {
  return catalog
    .namespaces()
    .flatMap((namespace) =>
      (databaseOf(catalog, namespace).subscriptions ?? []).map((each) => ({ ...each, namespace })),
    );
}

export function detachedSubscription(name: string): Error {
  return sqlError(
    '55000',
    `subscription "${name}" was restored or cloned, and so has no connection`,
    { hint: 'Drop it, which leaves its slot alone, and create a new one.' },
  );
}

/** @throws 58P01 */
export function mustBePlugin(name: string | undefined): void {
  if (name !== 'pgoutput')
    throw sqlError('58P01', `output plugin "${name ?? ''}" does not exist`, {
      hint: 'Use pgoutput.',
    });
}

function tablesOf(publication: SqlPublication, { relations, session }: SessionCatalog): Relation[] {
  return relations.all.filter(({ collection }) =>
    publicationsOf(collection, session.schema.catalog()).some(
      ({ id, root }) => id === publication.id && root === undefined,
    ),
  );
}

function publicationOid(id: number, { whole, session }: SessionCatalog): number {
  return oidOfPart(whole.find(session.namespace, databaseEntryName)!, `publication:${id}`);
}

const superuserOid = 10;

function perPublication(
  rowsOf: (publication: SqlPublication, catalog: SessionCatalog) => SystemRow | SystemRow[],
): RowSource {
  return (catalog) =>
    (catalog.database.publications ?? []).flatMap<SystemRow>((each) => rowsOf(each, catalog));
}

/** The rows that come from the records, which are read before the statement starts. */
const collectors: Readonly<Record<string, (catalog: SessionCatalog) => Promise<SystemRow[]>>> = {
  pg_replication_slots: slotRows,
  async pg_subscription_rel({ session, database, relations }) {
    const sources = await readRecords(session.database, 'source');
    return (database.subscriptions ?? []).flatMap(({ id }) =>
      (sources.get(String(id))?.tables ?? []).flatMap((table) => {
        const srrelid = relations.relation(table.oid)?.oid;
        return srrelid === undefined
          ? []
          : {
              srsubid: id,
              srrelid,
              srsubstate: table.copiedLsn === undefined ? 'i' : 'r',
              srsublsn: table.copiedLsn,
            };
      }),
    );
  },
  async pg_stat_subscription(catalog) {
    const origins = await readRecords(catalog.session.database, 'origin');
    return (catalog.database.subscriptions ?? []).map(({ id, name }) => {
      const { lsn, timeMs } = origins.get(String(id)) ?? {};
      const time =
        timeMs === undefined ? null : types.timestamptz.input(tryFormatIso(timeMs)!, utcContext);
      return {
        subid: id,
        subname: name,
        received_lsn: lsn,
        latest_end_lsn: lsn,
        latest_end_time: time,
      };
    });
  },
};

export function replicationTablesIn(names: ReadonlySet<string>): string[] {
  return Object.keys(collectors).filter((name) => names.has(`pg_catalog.${name}`));
}

export function collectReplicationRows(
  table: string,
  catalog: SessionCatalog,
): Promise<SystemRow[]> {
  return collectors[table]!(catalog);
}

async function slotRows(catalog: SessionCatalog): Promise<SystemRow[]> {
  const { database, namespace, privileges, caller } = catalog.session;
  const rows: SystemRow[] = [];
  for (const slot of (await readRecords(database, 'slot')).values()) {
    if (slot.namespace !== namespace && !privileges.isSuperuser(caller.principal)) continue;
    const pid = holderOf(slot, database);
    const { name, oid } = catalog.databaseOf(slot.namespace);
    const lost = await isLost(database, slot);
    rows.push({
      slot_name: slot.name,
      plugin: 'pgoutput',
      slot_type: 'logical',
      datoid: oid,
      database: name,
      temporary: false,
      active: pid !== undefined,
      active_pid: pid,
      catalog_xmin: 0,
      two_phase: false,
      restart_lsn: lost ? null : formatLsn(parseLsn(slot.confirmedLsn) - rowLsnSpan),
      confirmed_flush_lsn: slot.confirmedLsn,
      wal_status: lost ? 'lost' : 'reserved',
    });
  }
  return rows;
}

export const replicationRows: Readonly<Record<string, RowSource>> = {
  ...Object.fromEntries(
    Object.keys(collectors).map((name): [string, RowSource] => [
      name,
      ({ statement }) => statement?.statistics?.replication?.[name] ?? [],
    ]),
  ),
  pg_publication: perPublication(
    ({ id, name, hasAllTables, operations, isViaRoot = false }, catalog) => ({
      oid: publicationOid(id, catalog),
      pubname: name,
      pubowner: superuserOid,
      puballtables: hasAllTables,
      pubviaroot: isViaRoot,
      ...Object.fromEntries(operations.map((each) => [`pub${each}`, true])),
    }),
  ),
  pg_publication_rel: perPublication(({ id }, catalog) =>
    catalog.relations.all
      .filter(({ collection }) => collection.access?.publications?.includes(id))
      .map(({ oid, collection }) => ({
        oid: oidOfPart(collection, `membership:${id}`),
        prpubid: publicationOid(id, catalog),
        prrelid: oid,
      })),
  ),
  pg_publication_namespace: perPublication(({ id }, catalog) =>
    catalog.relations.others
      .filter(({ access }) => access?.publications?.includes(id))
      .map((each) => ({
        oid: oidOfPart(each, `membership:${id}`),
        pnpubid: publicationOid(id, catalog),
        pnnspid: catalog.relations.schemaOid(sqlSchemaOf(each)),
      })),
  ),
  pg_publication_tables: perPublication((publication, catalog) =>
    tablesOf(publication, catalog).map(({ schema, name, collection }) => ({
      pubname: publication.name,
      schemaname: schema,
      tablename: name,
      attnames: publishedColumns(collection).map((column) => column.name),
    })),
  ),
  pg_subscription: (catalog) =>
    (catalog.database.subscriptions ?? []).map((each) => ({
      oid: each.id,
      subdbid: catalog.databaseOf(catalog.session.namespace).oid,
      subskiplsn: each.skippedLsn ?? '0/0',
      subname: each.name,
      subowner: superuserOid,
      subenabled: each.isEnabled,
      subtwophasestate: 'd',
      subconninfo: '',
      subslotname: each.slot,
      subsynccommit: 'off',
      subpublications: each.publications,
      subpasswordrequired: true,
      suborigin: 'any',
    })),
};

export function defineReplicationFunctions(): void {
  define<[number]>('pg_relation_is_publishable', '(regclass) → bool', ([oid], { relations }) => {
    const table = relations.relation(oid)?.collection;
    return table !== undefined && isPublishable(table);
  });
  const published = 'setof (relid oid, attrs int2vector, qual pg_node_tree)';
  const publishedTables = (names: readonly string[], catalog: Parameters<typeof tablesOf>[1]) => {
    const { schema, namespace } = catalog.session;
    return names
      .flatMap((name) => tablesOf(mustPublication(schema.catalog(), namespace, name), catalog))
      .map(({ oid }) => [oid, null, null]);
  };
  define<string[]>('pg_get_publication_tables', `(variadic text) → ${published}`, publishedTables);
  // Subscribers pass an array with VARIADIC to a publisher of version 16 or later.
  define<[string[]]>(
    'pg_get_publication_tables_variadic',
    `(text[]) → ${published}`,
    ([names], catalog) => publishedTables(names, catalog),
  );
  for (const name of [
    'pg_current_wal_lsn',
    'pg_current_wal_insert_lsn',
    'pg_current_wal_flush_lsn',
  ])
    defineAwaited(name, '() → text', async (_, { session }) =>
      formatLsn(await currentLsn(session.database)),
    );
  for (const type of ['text', 'bytea'])
    defineAwaited<[boolean, string, string]>(
      'pg_logical_emit_message',
      `(bool, text, ${type}) → text`,
      async ([isTransactional, prefix, given], { statement }) => {
        const content = type === 'text' ? toHex(utf8Encode(given)) : given;
        return formatLsn(
          await emitMessage(statement!.scope, statement!.transaction, {
            isTransactional,
            prefix,
            content,
          }),
        );
      },
      { needs: 'session', isLasting: true },
    );
  define('pg_last_wal_receive_lsn pg_last_wal_replay_lsn', '() → text', () => null);
  define<[string]>('pg_lsn', '(text) → text', ([text]) => formatLsn(parseLsn(text)));
  define<[string, string]>('pg_wal_lsn_diff', '(text, text) → numeric', ([a, b]) =>
    types.numeric.input(String(parseLsn(a) - parseLsn(b)), utcContext),
  );
  defineAdministrative<[string, string]>(
    'pg_create_logical_replication_slot',
    '(name, name) → text',
    async ([name, plugin], catalog) => {
      const { session } = catalog;
      mustReplicate(session);
      mustBePlugin(plugin);
      await beforeChangingSlot(catalog);
      const lsn = await currentLsn(session.database);
      await createSlot(session, name, lsn);
      return `(${name},${formatLsn(lsn)})`;
    },
    { isLasting: true },
  );
  defineAdministrative<[string]>(
    'pg_drop_replication_slot',
    '(name) → void',
    async ([name], catalog) => {
      mustReplicate(catalog.session);
      await beforeChangingSlot(catalog);
      await changeSlot(catalog.session, name, scopeOf(catalog).backendPid, () => undefined);
      return '';
    },
    { isLasting: true },
  );
  defineAdministrative<[string]>('subscription_status', '(name) → jsonb', ([name], catalog) =>
    subscriptionStatus(name, catalog),
  );
}

/** Unlike in PostgreSQL, a read-only transaction may not: a dropped slot costs its subscriber changes, and a new one retains history. */
async function beforeChangingSlot(catalog: SessionCatalog): Promise<void> {
  const scope = scopeOf(catalog);
  if (scope.setting('transaction_read_only') === 'on')
    throw sqlError('25006', 'cannot change a replication slot in a read-only transaction');
  await scope.beforeLastingEffect();
}

async function subscriptionStatus(name: string, catalog: SessionCatalog): Promise<Value> {
  const { database, caller, privileges } = catalog.session;
  // The text of a problem can quote a row.
  if (!privileges.isSuperuser(caller.principal))
    throw sqlError('42501', 'must be superuser to see the status of a subscription');
  const id = String(catalog.database.subscriptions?.find((each) => each.name === name)?.id);
  const { tables } = (await readRecords(database, 'source')).get(id) ?? {};
  if (tables === undefined) return null;
  const origin = (await readRecords(database, 'origin')).get(id);
  return types.jsonb.input(
    JSON.stringify({
      tables: tables.length,
      copied: tables.filter(({ copiedLsn }) => copiedLsn !== undefined).length,
      lsn: origin?.lsn,
      lag_ms: origin && Math.max(0, Math.round(database.env.clock.nowMs() - origin.timeMs)),
      ...(await readRecords(database, 'status')).get(id),
    }),
    utcContext,
  );
}
