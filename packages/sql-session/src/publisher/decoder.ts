// Logical decoding: turns the change feed into the messages of `pgoutput`.
//
// The feed has the net change of each row, and no order within a transaction. A subscriber checks its unique indexes after
// each row, so a transaction is sent in three passes: truncations, deletions, and then everything else.
import {
  crc32c,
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
} from '@themisdb/catalog';
import type { LogicalMessage, Lsn, RelationMessage, Tuple } from '@themisdb/pgwire';
import { stringifyJson, type Uuid } from '@themisdb/protocol';
import { type TableColumn, tableColumns, oidOfCollection } from '@themisdb/planner';
import { type SqlContext, types } from '@themisdb/sql';
import {
  type Change,
  type ChangesPage,
  formatTimestamp,
  msOfTimestamp,
  type Timestamp,
} from '@themisdb/storage';
import { type CatalogView } from '@themisdb/storage/internal';
import { lsnAfter, mustReplicate, rowLsnSpan, slotInvalidated } from '../replication/slots.ts';
import {
  isPublishedBy,
  mustPublication,
  publishedColumns,
} from '../system-catalog/publications.ts';

const pageChanges = 1000;

/** Returns a promise if the decoder has to wait. */
export type MessageSink = (message: LogicalMessage, lsn: Lsn) => Promise<void> | undefined;

interface Table {
  readonly info: CollectionInfo;
  readonly columns: readonly TableColumn[];
  readonly relation: RelationMessage;
  readonly operations: ReadonlySet<string>;
  /** The attributes on which its unique indexes depend, apart from the primary key. */
  readonly unique: readonly string[];
}

/** The changes of a transaction, which can be read several times. */
type Changes = (
  pass: 'tables' | 'rows',
) => Iterable<readonly Change[]> | AsyncIterable<readonly Change[]>;

export class Decoder {
  /** All transactions up to this version have been sent. */
  version: Timestamp;
  readonly #session: Session;
  readonly #context: SqlContext;
  readonly #names: readonly string[];
  readonly #sink: MessageSink;
  /** The descriptions that the subscriber has, by oid. */
  readonly #described = new Map<number, string>();
  readonly #checked = new WeakSet<RelationMessage>();
  #tables = new Map<CollectionInfo, Table>();
  #publications: readonly SqlPublication[] = [];
  /** The current transaction. `lsn` is that of its last message, once it has one. */
  #open: { readonly version: Timestamp; lsn?: Lsn } = { version: 0n };

  constructor(
    { session, context }: { readonly session: Session; readonly context: SqlContext },
    publications: readonly string[],
    after: Timestamp,
    sink: MessageSink,
  ) {
    this.#session = session;
    this.#context = context;
    this.#names = publications;
    this.version = after;
    this.#sink = sink;
  }

  /** Sends some whole transactions, and returns whether more are waiting. @throws 55000 if their history is gone. */
  async advance(): Promise<boolean> {
    const { database, namespace } = this.#session;
    const { changes, next, hasMore } = await this.#read({ after: formatTimestamp(this.version) });
    if (changes.length > 0) await database.store.syncCatalog();
    this.#publications = this.#names.map((name) =>
      mustPublication(database.store.catalog(), namespace, name),
    );
    this.#tables = new Map();
    // A token with an ordinal lies within its transaction.
    const [last, isCut] = [BigInt(`0x${next.split('.')[0]}`), next.includes('.')];
    for (let start = 0, end = 0; start < changes.length; start = end) {
      const { timestamp } = changes[start]!;
      while (changes[end]?.timestamp === timestamp) end++;
      const own = [changes.slice(start, end)];
      if (!isCut || timestamp < last) await this.#transaction(timestamp, () => own);
    }
    if (isCut) await this.#transaction(last, (pass) => this.#pagesOf(last, pass === 'tables'));
    this.version = last;
    return hasMore;
  }

  async #read(request: {
    after: string;
    upTo?: string;
    omitsDocuments?: boolean;
  }): Promise<ChangesPage> {
    const { database, namespace } = this.#session;
    mustReplicate(this.#session);
    try {
      return await database.store.readChanges({
        ...request,
        namespace,
        limit: pageChanges,
        includesDefinition: true,
        includesPrevious: request.omitsDocuments !== true,
      });
    } catch (error) {
      throw hasCode(error, 'CHANGES_TRIMMED') ? slotInvalidated() : error;
    }
  }

  async *#pagesOf(version: Timestamp, omitsDocuments: boolean): AsyncIterable<readonly Change[]> {
    for (let after = formatTimestamp(version - 1n), hasMore = true; hasMore;) {
      const page = await this.#read({ after, upTo: formatTimestamp(version), omitsDocuments });
      yield page.changes;
      ({ next: after, hasMore } = page);
      await this.#session.caller.wait(this.#session.database.env.timers.yield());
    }
  }

  async #transaction(version: Timestamp, changes: Changes): Promise<void> {
    this.#open = { version };
    const { emptied, rewritten, counts, mayDelete } = await this.#survey(changes);
    const resent = this.#withReferrers(rewritten);
    const truncated = new Map([...emptied, ...resent].map((table) => [table.relation.oid, table]));
    for (const table of truncated.values()) await this.#describe(table);
    if (truncated.size > 0) await this.#send({ type: 'truncate', oids: [...truncated.keys()] });
    for (const table of resent) await this.#resend(table);
    for (const isFirst of counts.size === 0 ? [] : mayDelete ? [true, false] : [false])
      for await (const page of changes('rows'))
        for (const change of page) {
          const table = this.#tableOf(change.definition!);
          const { oid } = table.relation;
          if (
            change.uuid !== undefined &&
            counts.has(oid) &&
            resent.every(({ relation }) => relation.oid !== oid)
          )
            await this.#row(table, change, isFirst, counts.get(oid)! > 1);
        }
    const endLsn = lsnAfter(version);
    if (this.#open.lsn !== undefined)
      await this.#sink(
        { type: 'commit', commitLsn: endLsn - 1n, endLsn, timeMs: msOfTimestamp(version) },
        endLsn,
      );
    this.version = version;
  }

  async #survey(changes: Changes): Promise<{
    emptied: Table[];
    rewritten: Table[];
    counts: Map<number, number>;
    mayDelete: boolean;
  }> {
    const found = {
      emptied: [] as Table[],
      rewritten: [] as Table[],
      counts: new Map<number, number>(),
      mayDelete: false,
    };
    for await (const page of changes('tables'))
      for (const { definition, operation, uuid } of page) {
        const table = this.#tableOf(definition!);
        const {
          operations,
          relation: { oid },
        } = table;
        if (operation === 'rewrite') found.rewritten.push(table);
        if (operation === 'truncate' && operations.has('truncate')) found.emptied.push(table);
        if (uuid === undefined || operations.size === 0) continue;
        found.counts.set(oid, (found.counts.get(oid) ?? 0) + 1);
        found.mayDelete ||= operation !== 'insert';
      }
    return found;
  }

  /** The feed lacks the rows of a rewritten table, so it is truncated and sent again. That involves the tables that refer to it. */
  #withReferrers(rewritten: readonly Table[]): Table[] {
    if (rewritten.length === 0) return [];
    const { database, namespace } = this.#session;
    const live = database.store
      .catalog()
      .collections(namespace)
      .map((each) => this.#tableOf(each))
      .filter(({ operations }) => operations.has('truncate') && operations.has('insert'));
    const found = new Set(
      live.filter(({ relation, info }) =>
        rewritten.some(
          (each) => each.relation.oid === relation.oid || each.info.name === info.name,
        ),
      ),
    );
    for (const { info } of found)
      for (const other of live)
        if (
          other.info.foreignKeys?.some(({ references }) => references.collection === info.name) ===
          true
        )
          found.add(other);
    return [...found];
  }

  async #resend(table: Table): Promise<void> {
    const { version } = this.#open;
    const snapshot = await this.#session.database.store.beginSnapshot({ asOf: version });
    try {
      // If the table has been replaced since, a later transaction has its rows.
      if ((snapshot.catalog as CatalogView).entry(table.info.id)!.historyStart > version) return;
      for await (const records of snapshot.scan(table.info))
        for (const record of records)
          await this.#send({
            type: 'insert',
            oid: table.relation.oid,
            after: this.#tuple(table, record.uuid, record.document()),
          });
    } catch (error) {
      throw hasCode(error, 'SNAPSHOT_TOO_OLD') ? slotInvalidated() : error;
    } finally {
      snapshot.rollback();
    }
  }

  /** Among other changes of its table, an update of a unique value becomes a deletion and an insertion, because rows can swap such values. */
  async #row(
    table: Table,
    change: Change,
    isFirstPass: boolean,
    hasOthers: boolean,
  ): Promise<void> {
    const { uuid, document, previous } = change;
    const {
      operations,
      unique,
      relation: { oid, identity },
    } = table;
    const operation =
      change.operation === 'remove' ? 'delete' : (change.operation as 'insert' | 'update');
    if (!operations.has(operation)) return;
    const isSplit =
      operation === 'update' &&
      hasOthers &&
      operations.has('delete') &&
      operations.has('insert') &&
      unique.some(
        (name) =>
          stringifyJson(previous?.[name] ?? null) !== stringifyJson(document?.[name] ?? null),
      );
    const type = isSplit ? (isFirstPass ? 'delete' : 'insert') : operation;
    if ((type === 'delete') !== isFirstPass) return;
    const isFull = identity === 'f';
    const old =
      previous ??
      (isFull
        ? undefined
        : (change.primaryKey ?? document ?? objectFrom({ _key: change.key ?? null })));
    await this.#describe(table);
    await this.#send({
      type,
      oid,
      isFull,
      before:
        type === 'delete' || (type === 'update' && isFull)
          ? this.#tuple(table, uuid!, old, true)
          : undefined,
      after: type === 'delete' ? undefined : this.#tuple(table, uuid!, document),
    });
  }

  #tuple(
    { info, columns, relation }: Table,
    uuid: Uuid,
    stored: ValueObject | undefined,
    isKey = false,
  ): Tuple {
    if (stored === undefined) throw slotInvalidated();
    const row =
      info.encryption === undefined
        ? stored
        : this.#session.database.cipher.decrypt(info, uuid, stored);
    return columns.map((column, i) =>
      isKey && !relation.columns[i]!.isKey ? null : textOf(column, row, this.#context),
    );
  }

  async #describe({ relation }: Table): Promise<void> {
    if (this.#checked.has(relation)) return;
    this.#checked.add(relation);
    const text = JSON.stringify(relation);
    if (this.#described.get(relation.oid) !== text) await this.#send(relation);
    this.#described.set(relation.oid, text);
  }

  /**
   * As in PostgreSQL, only the LSNs of commits ascend. Those of a transaction's rows lie below, and are consecutive. They
   * start at a hash of the version, because Debezium finds its place again by the LSN of a row.
   */
  async #send(message: LogicalMessage): Promise<void> {
    const open = this.#open;
    if (open.lsn === undefined) {
      const [commitLsn, hash] = [
        lsnAfter(open.version) - 1n,
        crc32c(utf8Encode(String(open.version))),
      ];
      open.lsn = commitLsn - rowLsnSpan + 128n * BigInt(hash);
      await this.#sink(
        { type: 'begin', commitLsn, timeMs: msOfTimestamp(open.version), xid: 3 + (hash >>> 2) },
        open.lsn,
      );
    }
    await this.#sink(message, message.type === 'relation' ? 0n : ++open.lsn);
  }

  #tableOf(info: CollectionInfo): Table {
    const known = this.#tables.get(info);
    if (known !== undefined) return known;
    const { database, caller } = this.#session;
    const operations = new Set(
      this.#publications
        .filter((each) => isPublishedBy(each, info, database.store.catalog()))
        .flatMap((each) => each.operations),
    );
    if (operations.size > 0 && info.encryption !== undefined)
      mustBeAllowed(caller, 'encrypted:read', database.isAllowed, info.name);
    this.#tables.set(info, { ...shapeOf(info), operations });
    return this.#tables.get(info)!;
  }
}

function shapeOf(info: CollectionInfo): Omit<Table, 'operations'> {
  const columns = publishedColumns(info);
  const primary = info.sql?.indexes?.find(({ constraint }) => constraint === 'primary');
  const key =
    primary?.keys.map(({ column }) => column) ??
    columns.filter(({ attribute }) => attribute === '_key').map(({ name }) => name);
  const isFull = key.length === 0 || /[fi]/.test(info.sql?.tuning?.replicaIdentity ?? '');
  const uniques = JSON.stringify(
    (info.sql?.indexes ?? [])
      .filter((index) => index.isUnique && index !== primary)
      .map(({ keys, predicate }) => [keys.map(({ column, text }) => column ?? text), predicate]),
  );
  return {
    info,
    columns,
    unique: tableColumns(info)
      .filter(({ name }) =>
        /^\w+$/.test(name) ? new RegExp(`\\b${name}\\b`, 'i').test(uniques) : uniques !== '[]',
      )
      .map(({ attribute }) => attribute),
    relation: {
      type: 'relation',
      oid: oidOfCollection(info),
      schema: sqlSchemaOf(info),
      name: sqlNameOf(info),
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
