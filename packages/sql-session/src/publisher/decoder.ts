// Logical decoding: turns the events of published tables (`row-events.ts` in storage) into the messages of `pgoutput`.
import {
  crc32c,
  tryFromHex,
  hasCode,
  objectFrom,
  utf8Encode,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { mustBeAllowed, type Session } from '@themisdb/database';
import { sqlColumnType } from '@themisdb/models';
import {
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  type SqlPublication,
  clusterRoleOf,
  entryWithOid,
  hasFullIdentity,
  holdsMessages,
  type Membership,
  oidOfCollection,
  publicationsOf,
} from '@themisdb/catalog';
import type { LogicalMessage, Lsn, RelationMessage, Tuple } from '@themisdb/pgwire';
import { stringifyJson, systemNamespace } from '@themisdb/protocol';
import { type TableColumn } from '@themisdb/planner';
import { type SqlContext, sqlError, types } from '@themisdb/sql';
import {
  formatTimestamp,
  msOfTimestamp,
  type Timestamp,
  type Transaction,
  type ResumeToken,
  type StoredRecord,
  type EventSource,
  type DefinitionChange,
  asPublished,
  type CatalogView,
  EventReader,
  type PublishedTable,
  type LoggedRowEvent,
} from '@themisdb/storage';
import {
  mustReplicate,
  rowLsnSpan,
  slotInvalidated,
  commitLsnOf,
  asSlotError,
} from '../replication/slots.ts';
import { databaseOf } from '../system-catalog/databases.ts';
import { mustPublication, publishedColumns } from '../system-catalog/publications.ts';
import type { MessageRow } from '../system-catalog/logical-messages.ts';

const pageChanges = 1000;
const standby =
  'The cluster is or has been a standby, which does not publish the changes of its primary.';

/** Returns a promise if the decoder has to wait. */
export type MessageSink = (message: LogicalMessage, lsn: Lsn) => Promise<void> | undefined;

export interface StreamOptions {
  readonly publications: readonly string[];
  /** Whether the subscriber has asked for the messages of `pg_logical_emit_message`. */
  readonly wantsMessages: boolean;
}

interface Table {
  readonly info: CollectionInfo;
  readonly columns: readonly TableColumn[];
  readonly relation: RelationMessage;
  readonly isWanted: boolean;
  readonly operations: ReadonlySet<string>;
}

export class Decoder {
  /** All transactions up to this version have been sent. */
  version: Timestamp;
  /** The end of the last page that was read. Everything that was sent is part of its history. */
  token: ResumeToken;
  readonly #session: Session;
  readonly #context: SqlContext;
  readonly #names: readonly string[];
  readonly #wantsMessages: boolean;
  readonly #sink: MessageSink;
  /** The descriptions that the subscriber has, by oid. */
  readonly #described = new Map<number, RelationMessage>();
  #tables = new WeakMap<PublishedTable, Table>();
  /** The present publications of the database. */
  #publications: readonly SqlPublication[] | undefined;
  /** The ids of the wanted publications whose creation the stream has yet to reach. */
  readonly #future = new Set<number>();
  readonly #events = new EventReader();
  /** The current transaction. `lsn` is that of its last message, once it has one. */
  #open: { readonly version: Timestamp; lsn?: Lsn } = { version: 0n };

  constructor(
    { access, context }: { readonly access: Session; readonly context: SqlContext },
    { publications, wantsMessages }: StreamOptions,
    after: Timestamp,
    sink: MessageSink,
  ) {
    this.#session = access;
    this.#context = context;
    this.#names = publications;
    this.#wantsMessages = wantsMessages;
    this.version = after;
    this.token = formatTimestamp(after);
    this.#sink = sink;
  }

  /** Sends some whole transactions, and returns whether more are waiting. @throws 55000 if their history is gone. */
  async advance(): Promise<boolean> {
    const { database, namespace } = this.#session;
    const { store } = database;
    mustReplicate(this.#session);
    if (clusterRoleOf(store.catalog()) === 'standby') throw slotInvalidated(standby);
    try {
      const { events, written, definitions, next, hasMore } = await store.readChanges({
        after: this.token,
        namespace,
        limit: pageChanges,
        readsEvents: true,
      });
      if (events!.size > 0) await database.privileges.directory.fence?.confirm();
      mustReplicate(this.#session);
      for (const name of this.#names) {
        const { id, createdAfter } = mustPublication(store.catalog(), namespace, name);
        if (this.version <= versionOf(createdAfter)) this.#future.add(id);
      }
      const { publications } = databaseOf(store.catalog(), namespace);
      if (publications !== this.#publications) this.#tables = new WeakMap();
      this.#publications = publications;
      this.token = next;
      for (const [version, sources] of events!) {
        for (const change of definitions!) if (change.timestamp === version) this.#note(change);
        await this.#transaction(version, sources, written!.get(version)!);
      }
      this.version = versionOf(next);
      return hasMore;
    } catch (error) {
      throw asSlotError(error);
    }
  }

  /** @throws 55000 if the cluster has become a standby, or has stopped being one. */
  #note({ collections, dropped }: DefinitionChange): void {
    for (const { namespace, name } of [...collections, ...dropped])
      if (namespace === systemNamespace && name === 'standby') throw slotInvalidated(standby);
    for (const { sql } of collections)
      for (const { id } of sql?.database?.publications ?? []) this.#future.delete(id);
  }

  /** @throws 42704 if a transaction has no events for a table, because the publication that now has it came later. */
  #mustNotMiss(written: Iterable<number>, published: ReadonlySet<number>): void {
    const catalog = this.#session.database.store.catalog() as CatalogView;
    // A truncation or a rewrite gives a table a new id.
    const presentOf = (id: number): CollectionInfo | undefined => {
      const old = catalog.entry(id)?.info;
      return (
        catalog.byId(id) ??
        (old &&
          (entryWithOid(catalog, old.namespace, old.oid) ?? catalog.find(old.namespace, old.name)))
      );
    };
    const covered = new Set([...published].map(presentOf));
    for (const table of [...written].map(presentOf)) {
      if (table?.namespace !== this.#session.namespace || covered.has(table)) continue;
      const missing = publicationsOf(table, catalog).find(({ id }) => this.#future.has(id));
      if (missing === undefined) continue;
      throw sqlError(
        '42704',
        `publication "${missing.name}" did not exist when table "${sqlNameOf(table)}" was written`,
        { hint: 'The change cannot be sent. Drop the slot and copy the tables again.' },
      );
    }
  }

  async #transaction(
    version: Timestamp,
    sources: readonly EventSource[],
    written: ReadonlySet<number>,
  ): Promise<void> {
    this.#open = { version };
    const published = new Set<number>();
    const slice = this.#session.timeSlice();
    // Tables with foreign keys between them can only be truncated together.
    const truncated = new Set<number>();
    for await (const event of this.#events.read(sources)) {
      if (slice.isOver) await slice.next();
      if (holdsMessages(event.table.info)) {
        if (event.operation !== 'insert') continue;
        await this.#truncate(truncated);
        await this.#message(event.after!.document() as unknown as MessageRow);
        continue;
      }
      const table = this.#tableOf(event.table);
      const { operation } = event;
      if (table.isWanted) published.add(table.info.id);
      if (!table.operations.has(operation === 'fill' ? 'insert' : operation)) continue;
      if (operation !== 'truncate') await this.#truncate(truncated);
      await this.#describe(table);
      if (operation === 'truncate') truncated.add(table.relation.oid);
      else if (operation === 'fill') await this.#fill(table);
      else await this.#row(table, operation, event);
    }
    if (this.#future.size > 0) this.#mustNotMiss(written, published);
    await this.#truncate(truncated);
    const commitLsn = commitLsnOf(version);
    const endLsn = commitLsn + 1n;
    if (this.#open.lsn !== undefined)
      await this.#sink(
        { type: 'commit', commitLsn, endLsn, timeMs: msOfTimestamp(version) },
        endLsn,
      );
    this.version = version;
  }

  async #message({ namespace, isTransactional, prefix, content }: MessageRow): Promise<void> {
    if (!this.#wantsMessages || namespace !== this.#session.namespace) return;
    const message = {
      type: 'message',
      isTransactional,
      prefix,
      content: tryFromHex(content)!,
    } as const;
    await (isTransactional
      ? this.#send(message)
      : this.#sink(message, commitLsnOf(this.#open.version)));
  }

  async #truncate(oids: Set<number>): Promise<void> {
    if (oids.size > 0) await this.#send({ type: 'truncate', oids: [...oids] });
    oids.clear();
  }

  /** A restored table was filled before it became visible, so its rows are read from the history. */
  async #fill(table: Table): Promise<void> {
    const { store } = this.#session.database;
    const { id } = table.info;
    const gone = (): Error =>
      slotInvalidated(
        `Table "${table.relation.name}" was restored, and its rows of that time are no longer available: it has been dropped, truncated or rewritten since, or store.historyMs has passed.`,
      );
    const slice = this.#session.timeSlice();
    let snapshot: Transaction | undefined;
    try {
      snapshot = await store.beginSnapshot({ asOf: this.#open.version });
      const info = snapshot.catalog.byId(id);
      if (info === undefined || store.catalog().byId(id) === undefined) throw gone();
      for await (const records of snapshot.reader(info).scan()) {
        if (slice.isOver) await slice.next();
        for (const record of records)
          await this.#row(table, 'insert', { after: asPublished(record, table) });
      }
    } catch (error) {
      throw hasCode(error, 'SNAPSHOT_TOO_OLD') ? gone() : error;
    } finally {
      snapshot?.rollback();
    }
  }

  async #row(
    table: Table,
    type: 'insert' | 'update' | 'delete',
    rows: Omit<LoggedRowEvent, 'operation'>,
  ): Promise<void> {
    const { oid, identity, columns } = table.relation;
    const isFull = identity === 'f';
    const before = rows.before && this.#tuple(table, rows.before, true);
    const after = rows.after && this.#tuple(table, rows.after, false);
    const keepsKey =
      !isFull && columns.every(({ isKey }, i) => !isKey || before?.[i] === after?.[i]);
    await this.#send({ type, oid, isFull, before: keepsKey ? undefined : before, after });
  }

  #tuple({ info, columns, relation }: Table, record: StoredRecord, isKey: boolean): Tuple {
    const { database, caller } = this.#session;
    database.readAudit?.open(caller.principal, info)?.add(record.uuid);
    const row = info.encryption === undefined ? record.document() : this.#decrypted(info, record);
    return columns.map((column, i) =>
      isKey && !relation.columns[i]!.isKey ? null : textOf(column, row, this.#context),
    );
  }

  /** The change log has no data keys, so they come from the present catalog. */
  #decrypted(info: CollectionInfo, record: StoredRecord): ValueObject {
    const { database, caller } = this.#session;
    mustBeAllowed(caller, 'encrypted:read', database.isAllowed, info);
    const present = (database.store.catalog() as CatalogView).entry(info.id)?.info;
    return database.cipher.decrypt(
      present?.encryption ? present : info,
      record.uuid,
      record.document(),
    );
  }

  async #describe({ relation }: Table): Promise<void> {
    if (this.#described.get(relation.oid) !== relation) await this.#send(relation);
    this.#described.set(relation.oid, relation);
  }

  /**
   * As in PostgreSQL, only the LSNs of commits ascend. Those of a transaction's rows lie below, and are even. They
   * start at a hash of the version, because Debezium finds its place again by the LSN of a row.
   */
  async #send(message: LogicalMessage): Promise<void> {
    const open = this.#open;
    if (open.lsn === undefined) {
      const [commitLsn, hash] = [
        commitLsnOf(open.version),
        crc32c(utf8Encode(String(open.version))),
      ];
      open.lsn = commitLsn - rowLsnSpan + 128n * BigInt(hash);
      await this.#sink(
        { type: 'begin', commitLsn, timeMs: msOfTimestamp(open.version), xid: 3 + (hash >>> 2) },
        open.lsn,
      );
    }
    if (message.type === 'relation') return await this.#sink(message, 0n);
    open.lsn += 2n;
    await this.#sink(message, open.lsn);
  }

  #tableOf(published: PublishedTable): Table {
    const known = this.#tables.get(published);
    if (known !== undefined) return known;
    const { info, publications } = published;
    const wanted = publications.filter(
      (each) => info.namespace === this.#session.namespace && this.#isWanted(each),
    );
    const [root] = wanted.flatMap((each) => each.root ?? []).sort((a, b) => b.height - a.height);
    const operations = new Set(wanted.flatMap((each) => each.operations));
    // The root has an event of its own when it is truncated. As in PostgreSQL, the truncation of a partition is not sent.
    if (root !== undefined) operations.delete('truncate');
    const table = { ...shapeOf(info, root), isWanted: wanted.length > 0, operations };
    this.#tables.set(published, table);
    return table;
  }

  /** A subscriber asks for a publication by its present name. One that was dropped is known by the name that it had. */
  #isWanted({ id, name }: Pick<SqlPublication, 'id' | 'name'>): boolean {
    return this.#names.includes(this.#publications!.find((each) => each.id === id)?.name ?? name);
  }
}

function versionOf(token: ResumeToken): Timestamp {
  return BigInt(`0x${token.split('-')[0]}`);
}

function shapeOf(
  info: CollectionInfo,
  root: Membership['root'],
): Omit<Table, 'isWanted' | 'operations'> {
  const columns = publishedColumns(info);
  const primary = info.sql?.indexes?.find(({ constraint }) => constraint === 'primary');
  const key =
    primary?.keys.map(({ column }) => column) ??
    columns.filter(({ attribute }) => attribute === '_key').map(({ name }) => name);
  const isFull = key.length === 0 || hasFullIdentity(info);
  return {
    info,
    columns,
    relation: {
      type: 'relation',
      oid: root?.oid ?? oidOfCollection(info),
      schema: root?.schema ?? sqlSchemaOf(info),
      name: root?.name ?? sqlNameOf(info),
      identity: isFull ? 'f' : 'd',
      columns: columns.map(({ name, type, typmod }) => ({
        isKey: isFull || key.includes(name),
        name,
        typeOid: type.oid,
        typmod,
      })),
    },
  };
}

function textOf(
  { name, type, spec, rest }: TableColumn,
  row: ValueObject,
  context: SqlContext,
): string | null {
  const value: Value =
    rest === undefined
      ? (row[spec?.name ?? name] ?? null)
      : objectFrom(
          Object.fromEntries(
            Object.entries(row).filter(([each]) => !/^_(key|id|rev|urn|from|to)$/.test(each)),
          ),
        );
  if (value === null) return null;
  if (spec === undefined)
    return typeof value === 'string' && type !== types.jsonb ? value : stringifyJson(value);
  const { load } = sqlColumnType(spec);
  return type.output(load === undefined ? value : load(value), context);
}
