// Finds all that an erasure removes. It begins with one row, and alternates between two steps until neither finds a new one:
//
// 1. Look up the present rows that refer to the rows found so far.
// 2. Scan the history for rows that referred to them when they were deleted.
import type { TimeSlice } from '@themisdb/base';
import { shownNameOf, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import {
  findReferring,
  findRows,
  rowOf,
  rowWithKey,
  type Reference,
  type Row,
  type Table,
} from '@themisdb/models';
import { looksLikeUrn, themisError, type Uuid } from '@themisdb/protocol';
import type { CatalogView, Store, StoredRecord, Transaction } from '@themisdb/storage';
import { viewsDerivedFrom } from './derived-views.ts';
import { clearedBy, isPermanentTable, setsColumns, Traces, type Cause } from './traces.ts';

/** The marks of an erasure must fit into one document. */
const erasedRowsMax = 50_000;
/** The search takes every version to be earlier than the erasure. */
const [earliest, latest] = ['0', 'f'];

/** What an erasure does to one table. */
export class TableEffect {
  readonly removed: Map<Uuid, string> = new Map();
  /** The keys of the rows that only the history has. */
  readonly deleted: Set<string> = new Set();
  /** The columns to set to null. The action of a foreign key sets defaults. */
  readonly cleared: Map<Uuid, Set<string>> = new Map();
  /** Rows that stay, and of which only old versions are affected. */
  readonly earlier: Set<Uuid> = new Set();
}

export interface SearchDeps {
  readonly store: Store;
  /** It must not check permissions, so that it sees every row. */
  readonly transaction: Transaction;
  readonly slice: TimeSlice;
  readonly hashKey: string;
}

/** Lists the present collections of a namespace, and then the dropped ones, newest first. */
export function objectsWithPast(catalog: Catalog, namespace: string): CollectionInfo[] {
  const dropped = (catalog as CatalogView).dropped
    .map(({ info }) => info)
    .filter((info) => info.namespace === namespace)
    .sort((a, b) => b.id - a.id);
  return [...catalog.collections(namespace), ...dropped];
}

export class PersonSearch {
  readonly traces: Traces;
  readonly cause: Cause;
  /** By the present form of each table, or else the last. */
  readonly effects: Map<CollectionInfo, TableEffect> = new Map();
  /** The materialized views that may have data of the person. */
  readonly views: readonly Table[];
  readonly #deps: SearchDeps;
  readonly #subject: CollectionInfo;
  readonly #tables: readonly CollectionInfo[];
  readonly #queue: { table: CollectionInfo; row: Row; references: readonly Reference[] }[] = [];
  /** By the table and the uuid of a row that must not go. Another reference can still remove it. */
  readonly #refusals = new Map<string, () => Error>();
  #count = 0;
  /** The number of old versions that have added a mark. */
  #formerValues = 0;

  constructor(deps: SearchDeps, subject: CollectionInfo) {
    const { transaction, hashKey } = deps;
    const { namespace } = subject;
    this.#deps = deps;
    this.#subject = subject;
    const objects = objectsWithPast(transaction.catalog, namespace);
    this.#tables = objects.filter(isPermanentTable);
    this.traces = new Traces(this.#tables, [
      { id: '', namespace, version: latest, hashKey, tables: [] },
    ]);
    const { references } = this.traces;
    const family = references.leavesOf(references.lineOf(subject).at(-1)!);
    this.cause = { version: latest, subjects: new Set(family.map(({ oid }) => oid)) };
    this.views = viewsDerivedFrom(this.cause.subjects, references, objects).filter((view) =>
      this.#isPresent(view),
    );
  }

  /** The first reason to refuse the erasure. It must not reach a caller from whom a policy hides the rows. */
  get refusal(): Error | undefined {
    const [first] = this.#refusals.values();
    return first?.();
  }

  /** @throws LIMIT_EXCEEDED */
  async run(key: string): Promise<void> {
    const { store, transaction } = this.#deps;
    for (const table of this.traces.references.leavesOf(this.#subject) as CollectionInfo[]) {
      const row = rowWithKey(table, key);
      const reader = transaction.reader(table);
      // Equal values, such as 1.5 and 1.50, can have different keys.
      const primaryKey = table.sql?.primaryKey?.columns;
      const [equal] =
        primaryKey === undefined ? [] : await findRows(transaction, table, primaryKey, row);
      const uuid = equal ?? reader.uuidOf(row('_key') as string);
      const record = await reader.get(uuid);
      if (record === undefined) await this.#markDeleted(table, row, uuid);
      else this.#remove(table, record);
    }
    await this.#followAll();
    const snapshot = await store.beginSnapshot({ readOnly: true });
    try {
      for (let before = -1; this.#count + this.#formerValues !== before;) {
        before = this.#count + this.#formerValues;
        for (const table of this.#tables)
          if (this.traces.concerns(table)) await this.#scanPast(snapshot, table);
        await this.#followAll();
      }
    } finally {
      snapshot.rollback();
    }
  }

  #isPresent(table: object): table is CollectionInfo {
    return this.#deps.transaction.catalog.byId((table as CollectionInfo).id) !== undefined;
  }

  #lastFormOf({ oid }: CollectionInfo): CollectionInfo {
    return this.#tables.find((each) => each.oid === oid)!;
  }

  #effectOn(table: CollectionInfo): TableEffect {
    const last = this.#lastFormOf(table);
    if (!this.effects.has(last)) this.effects.set(last, new TableEffect());
    return this.effects.get(last)!;
  }

  #countRow(): void {
    if (++this.#count <= erasedRowsMax) return;
    throw themisError('LIMIT_EXCEEDED', {
      message: `the erasure would reach more than ${erasedRowsMax} rows; erase some of the rows that refer to this one first`,
      details: { limit: 'erasedRows', max: erasedRowsMax },
    });
  }

  #remove(table: CollectionInfo, record: StoredRecord): void {
    const row = rowOf(record);
    const { removed, cleared } = this.#effectOn(table);
    if (!cleared.delete(record.uuid)) this.#countRow();
    this.#refusals.delete(`${table.id} ${record.uuid}`);
    removed.set(record.uuid, row('_key') as string);
    this.#mark(table, row, record.uuid, this.traces.references.to(table));
  }

  async #markDeleted(table: CollectionInfo, row: Row, uuid: Uuid): Promise<void> {
    this.#mark(table, row, uuid, await this.#referencesToPast(table, row));
  }

  /** The unique values of an old version may have passed to another row, and with them the rows that refer to them. */
  async #referencesToPast(table: CollectionInfo, row: Row): Promise<Reference[]> {
    const last = this.#lastFormOf(table);
    const references: Reference[] = [];
    for (const each of this.traces.references.to(table)) {
      const isTaken =
        each.kind === 'foreign key' &&
        !each.targets.includes('_key') &&
        each.targets.join() !== last.sql?.primaryKey?.columns.join() &&
        this.#isPresent(last) &&
        (await findRows(this.#deps.transaction, last, each.targets, row)).length > 0;
      if (!isTaken) references.push(each);
    }
    return references;
  }

  #mark(table: CollectionInfo, row: Row, uuid: Uuid, references: readonly Reference[]): void {
    this.traces.mark(table, row, this.cause, references);
    this.traces.markChanges(table, uuid, 'erased', this.cause);
    this.#queue.push({ table: this.#lastFormOf(table), row, references });
  }

  /** Step 1. A declared reference need not have an index, so one scan serves all rows that are waiting. */
  async #followAll(): Promise<void> {
    const { transaction, slice } = this.#deps;
    while (this.#queue.length > 0) {
      const declared = new Set<Extract<Reference, { kind: 'declared' }>>();
      for (const { table, row, references } of this.#queue.splice(0))
        for (const reference of references) {
          const { from } = reference;
          if (!this.#isPresent(from)) continue;
          if (reference.kind === 'declared') declared.add(reference);
          else
            for (const uuid of await findReferring(transaction, reference, table, row))
              this.#reach(reference, (await transaction.reader(from).get(uuid))!);
          await slice.next();
        }
      for (const reference of declared)
        for await (const records of transaction.reader(reference.from as CollectionInfo).scan()) {
          for (const record of records) {
            const row = rowOf(record);
            if (this.traces.isListedIn(reference, row, earliest))
              this.#reach(reference, record, true);
            else if (this.#refers(reference, row)) this.#reach(reference, record);
          }
          await slice.next();
        }
    }
  }

  /** A URN can be matched only here, because a backup's list has no uuids. */
  #refers(reference: Extract<Reference, { kind: 'declared' }>, row: Row): boolean {
    const { to, columns } = reference;
    const value = row(columns[0]!);
    const urn = typeof value === 'string' && looksLikeUrn(value) ? value : '';
    const [namespace, collection, uuid = ''] = urn.split(':').slice(3);
    return namespace === this.#subject.namespace && collection === to.name
      ? this.traces.changesOf(to, uuid.toLowerCase(), earliest) === 'erased'
      : this.traces.causeBehind(reference, row, earliest) !== undefined;
  }

  /** @param isListed Whether the reference is one of several in an array. */
  #reach(reference: Reference, record: StoredRecord, isListed = false): void {
    const table = reference.from as CollectionInfo;
    const { removed, cleared } = this.#effectOn(table);
    if (removed.has(record.uuid)) return;
    const { onDelete } = reference.kind === 'foreign key' ? reference.spec : {};
    const isOther = this.cause.subjects.has(table.oid);
    if (!isOther && !isListed && onDelete !== 'restrict' && !setsColumns(reference))
      return this.#remove(table, record);
    if (!cleared.has(record.uuid)) this.#countRow();
    const columns = onDelete === 'set null' ? clearedBy(reference) : [];
    cleared.set(record.uuid, new Set([...(cleared.get(record.uuid) ?? []), ...columns]));
    this.traces.markChanges(table, record.uuid, 'affected', this.cause);
    if (setsColumns(reference)) return;
    const name = `${shownNameOf(table)}.${reference.columns[0]!}`;
    this.#refusals.set(`${table.id} ${record.uuid}`, () =>
      themisError('FOREIGN_KEY_VIOLATION', {
        message: isListed
          ? `an array in ${name} refers to a row that would be erased; remove that element first, or the row that has the array`
          : isOther
            ? `the erasure would reach another row of ${shownNameOf(table)}, through ${name}; change that reference first, or declare it ON DELETE SET NULL`
            : `the erasure would break the foreign key ${name}, which is ON DELETE RESTRICT; delete or change the rows that refer to it first`,
        details: { collection: table.name, column: reference.columns[0]! },
      }),
    );
  }

  /** Step 2. */
  async #scanPast(snapshot: Transaction, table: CollectionInfo): Promise<void> {
    const { store, slice } = this.#deps;
    let previous: Uuid | undefined;
    for await (const records of store.scanPast(snapshot, table)) {
      for (const record of records) {
        const isNewest = record.uuid !== previous;
        previous = record.uuid;
        const { cause, cleared } = this.traces.judge(table, rowOf(record), earliest);
        if (cause !== undefined || cleared.length > 0)
          await this.#noteVersion(table, record, cause !== undefined && isNewest);
      }
      await slice.next();
    }
  }

  /** @param mayBeLast Whether the row goes as a whole if it no longer exists. */
  async #noteVersion(
    table: CollectionInfo,
    record: StoredRecord,
    mayBeLast: boolean,
  ): Promise<void> {
    const { removed, deleted, cleared, earlier } = this.#effectOn(table);
    const { uuid } = record;
    const row = rowOf(record);
    const key = row('_key') as string;
    if (removed.has(uuid) || deleted.has(key)) {
      const references = await this.#referencesToPast(table, row);
      if (this.traces.markValues(table, row, this.cause, references)) this.#formerValues++;
      return;
    }
    const last = this.#lastFormOf(table);
    const exists =
      this.#isPresent(last) && (await this.#deps.transaction.reader(last).get(uuid)) !== undefined;
    if (mayBeLast && !exists) {
      this.#countRow();
      deleted.add(key);
      return await this.#markDeleted(table, row, uuid);
    }
    if (cleared.has(uuid) || earlier.has(uuid)) return;
    this.#countRow();
    earlier.add(uuid);
    this.traces.markChanges(table, uuid, 'affected', this.cause);
  }
}
