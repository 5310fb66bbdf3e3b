// The last phase of a restore into a running database. The backup has been replayed into a scratch
// database, and its collections are now copied, one at a time:
//
// 1. Record the intent in the ledger, and create the collection empty.
// 2. Run a rewriting migration (see `Migrations` in `storage`), which makes writers wait. Record the id of
//    its hidden collection, and fill that collection from the scratch database.
// 3. The migration publishes the filled collection with its indexes. This is the commit point.
//
// Foreign keys and graphs are added when all collections are in place. After a crash, the copy is repeated with
// the same ledger. It skips the published collections and fills the empty ones.
//
// Invariants:
// C1. A reader sees a restored collection either empty or complete.
// C2. A restore never replaces or deletes a document that it has not written itself.
// C3. Documents are copied as they are. A hidden collection has no rules, so no default or check applies to them.

import { indexSpecOf, inSmallBatches, specOf, type OpenDatabase } from '@themisdb/database';
import { ByteWriter, hasCode, type ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  hasServerKeys,
  runTransaction,
  writeRecordJson,
  type Catalog,
  type CollectionInfo,
  type CollectionSpec,
  type EncodedRows,
  type IndexSpec,
  type RowEncoder,
  type StoredRecord,
  type Transaction,
} from '@themisdb/storage';
import { withoutDerived } from '../snapshot/backup.ts';
import { RestoredNames } from './restored-names.ts';

/** The durable record of a copy's progress, by `namespace/name` of the new collection. */
export interface CopyLedger {
  /** Returns 0 once the collection may have been created, and later the id under which it is published. */
  get(name: string): number | undefined;
  set(name: string, id: number): Promise<void>;
}

export interface CopyRequest {
  /** The namespace in the scratch database. */
  readonly from: string;
  /** The namespace in the running database. */
  readonly to: string;
  /**
   * The old and the new name, if the scratch database has only one collection and the sequences of its columns.
   * Otherwise the whole namespace is restored, with its placement.
   */
  readonly collection?: { readonly from: string; readonly to: string } | undefined;
  /** Returns the indexes that the copy gets in addition to those that the scratch database has built. */
  readonly unbuiltIndexesOf?: (source: CollectionInfo) => readonly IndexSpec[];
  readonly ledger: CopyLedger;
  readonly signal: AbortSignal;
  /** Called with the number of documents or points in each batch that was copied, also by an earlier attempt. */
  readonly onCopied: (count: number) => void;
}

/**
 * Checks that none of the names is taken, except by an earlier attempt of the same restore.
 * @throws COLLECTION_EXISTS
 */
export function mustBeVacant(
  catalog: Catalog,
  { namespace, names }: { readonly namespace: string; readonly names: readonly string[] },
  ledger?: CopyLedger,
): void {
  for (const name of names) {
    const isOwn = ledger?.get(`${namespace}/${name}`) !== undefined;
    if (!isOwn && catalog.find(namespace, name) !== undefined) throw taken({ namespace, name });
  }
}

/**
 * Copies a namespace from `scratch` into `live`, whose node must lead shard 1.
 * @throws COLLECTION_EXISTS, GRAPH_EXISTS, ANALYZER_EXISTS, ENCRYPTION_KEY_MISSING
 */
export async function copyRestored(
  scratch: OpenDatabase,
  live: OpenDatabase,
  request: CopyRequest,
): Promise<void> {
  const { from, to, collection, ledger } = request;
  const { store } = live;
  const catalog = scratch.store.catalog();
  const table = collection && catalog.find(from, collection.from)!;
  const others = store
    .catalog()
    .collections(to)
    .filter(({ name }) => ledger.get(`${to}/${name}`) === undefined);
  const names = table && new RestoredNames(table, collection!.to, others);
  // A table must not appear before its sequences.
  const copies = catalog
    .collections(from)
    .toSorted((a, b) => Number(isSequence(b)) - Number(isSequence(a)))
    .map((source) => new CollectionCopy({ scratch, live, source, request, names }));
  mustBeVacant(store.catalog(), { namespace: to, names: copies.map(({ name }) => name) }, ledger);
  if (collection === undefined && store.catalog().collections(to).length === 0)
    await store.setColocated(to, catalog.isColocated(from));
  for (const { name, definition } of catalog.analyzers(from))
    await store.createAnalyzer(to, name, definition);
  for (const copy of copies) await copy.run();
  for (const copy of copies) await copy.addForeignKeys();
  for (const { name, edgeDefinitions, orphanCollections } of catalog.graphs(from))
    await store.createGraph(to, { name, edgeDefinitions, orphanCollections }, { isRestored: true });
}

interface CollectionCopyDeps {
  readonly scratch: OpenDatabase;
  readonly live: OpenDatabase;
  readonly source: CollectionInfo;
  readonly request: CopyRequest;
  readonly names: RestoredNames | undefined;
}

const batchRows = 2000;

class CollectionCopy {
  readonly name: string;
  readonly #deps: CollectionCopyDeps;

  constructor(deps: CollectionCopyDeps) {
    const { source, request, names } = deps;
    this.#deps = deps;
    this.name = (names?.spec(specOf(source)) ?? source).name;
    const isRenamed = this.name !== source.name || request.to !== source.namespace;
    if (isRenamed && source.encryption?.keys === 'client')
      throw themisError('INVALID_FIELD', {
        message: `clients have encrypted attributes of ${source.name} under its present name, so it can be restored only under that name`,
      });
  }

  async run(): Promise<void> {
    const { live, source, request, names } = this.#deps;
    const { to: namespace, ledger } = request;
    const key = `${namespace}/${this.name}`;
    const found = this.#find();
    if (found !== undefined && found.id === ledger.get(key))
      return this.#report(await this.#size());
    mustBeVacant(live.store.catalog(), { namespace, names: [this.name] }, ledger);
    await ledger.set(key, 0);
    const spec = this.#spec();
    const empty = found ?? (await live.store.createCollection(namespace, spec));
    try {
      await live.store.migrateCollection(empty, {
        spec,
        indexes: [
          ...source.indexes.map(indexSpecOf),
          ...(request.unbuiltIndexesOf?.(source) ?? []),
        ].map((index) => names?.index(index) ?? index),
        keptColumns: new Map(),
        changedColumns: new Set(),
        rewrites: true,
        prepare: async (hidden) => {
          // C2: a write may have arrived before the lock.
          if (!(await this.#isEmpty(empty))) throw taken(empty);
          await ledger.set(key, hidden.id);
          await this.#fill(hidden);
        },
      });
    } catch (error) {
      await this.#removeIfEmpty(empty);
      throw error;
    }
  }

  async addForeignKeys(): Promise<void> {
    const { live, source } = this.#deps;
    const foreignKeys = source.foreignKeys?.map((key) =>
      key.references.collection === source.name
        ? { ...key, references: { ...key.references, collection: this.name } }
        : key,
    );
    const collection = this.#find();
    if (collection !== undefined && foreignKeys !== undefined && foreignKeys.length > 0)
      await live.store.alterCollection(collection, { foreignKeys });
  }

  #find(): CollectionInfo | undefined {
    return this.#deps.live.store.catalog().find(this.#deps.request.to, this.name);
  }

  #spec(): CollectionSpec {
    const { live, source, request, names } = this.#deps;
    const declared = { ...specOf(source), foreignKeys: undefined };
    const spec = names?.spec(declared) ?? declared;
    if (!hasServerKeys(spec)) return spec;
    // Data keys and ciphertexts are bound to the name of their collection, so the copy gets new ones.
    const keyring = live.cipher.keyrings.make({ namespace: request.to, name: this.name });
    return { ...spec, encryption: { ...spec.encryption!, keyring } };
  }

  async #isEmpty(collection: CollectionInfo): Promise<boolean> {
    const count = (transaction: Transaction): Promise<number> => transaction.count(collection);
    return (await runTransaction(this.#deps.live.store, { readOnly: true }, count)).result === 0;
  }

  async #removeIfEmpty(collection: CollectionInfo): Promise<void> {
    // An interrupted restore is resumed, and reuses the collection.
    if (this.#deps.request.signal.aborted || this.#find()?.id !== collection.id) return;
    try {
      if (await this.#isEmpty(collection)) await this.#deps.live.store.dropCollection(collection);
    } catch (error) {
      if (!hasCode(error, 'NOT_LEADER', 'NO_LEADER', 'WRITE_CONFLICT', 'UNKNOWN_OUTCOME'))
        throw error;
    }
  }

  /** The state of a sequence is not a record of the user. */
  #report(count: number): void {
    if (!isSequence(this.#deps.source)) this.#deps.request.onCopied(count);
  }

  /** Counts the documents or points in the scratch database. */
  async #size(): Promise<number> {
    const { scratch, source } = this.#deps;
    const snapshot = await scratch.store.beginSnapshot({ readOnly: true });
    try {
      if (source.model !== 'timeseries') return await snapshot.count(source);
      let points = 0;
      for await (const rows of snapshot.scan(source, { batchRows }))
        for (const { uuid } of rows)
          for await (const { times } of snapshot.readPoints(source, uuid)) points += times.length;
      return points;
    } finally {
      snapshot.rollback();
    }
  }

  async #fill(target: CollectionInfo): Promise<void> {
    const { scratch, live, source, request } = this.#deps;
    const encoder = hasServerKeys(source) ? undefined : live.store.rowEncoder(target);
    const snapshot = await scratch.store.beginSnapshot({ readOnly: true });
    try {
      for await (const rows of inSmallBatches(snapshot.scan(source, { batchRows }))) {
        request.signal.throwIfAborted();
        if (source.model === 'timeseries')
          for (const series of rows) await this.#copyPoints(snapshot, series, target);
        else await this.#copyDocuments(rows, target, encoder);
        await live.env.timers.yield();
      }
    } finally {
      snapshot.rollback();
    }
  }

  async #copyDocuments(
    rows: readonly StoredRecord[],
    target: CollectionInfo,
    encoder: RowEncoder | undefined,
  ): Promise<void> {
    const encoded = this.#encode(rows, encoder);
    const documents = encoded === undefined ? rows.map((row) => this.#writable(row)) : [];
    await runTransaction(this.#deps.live.store, {}, async (transaction) => {
      const results = await (encoded === undefined
        ? transaction.insertMany(target, documents)
        : transaction.insertRows(encoded));
      for (const result of results)
        if (result !== undefined && 'error' in result) throw result.error;
    });
    this.#report(rows.length);
  }

  /** Encodes the records for a bulk insert, as an import does, without decoding them. */
  #encode(rows: readonly StoredRecord[], encoder: RowEncoder | undefined): EncodedRows | undefined {
    if (encoder === undefined) return undefined;
    const json = new ByteWriter();
    for (const row of rows) {
      json.length = 0;
      writeRecordJson(json, row);
      if (!encoder.tryAddJson(json.bytes, 0, json.length)) encoder.addDocument(this.#writable(row));
    }
    return encoder.take();
  }

  async #copyPoints(
    snapshot: Transaction,
    series: StoredRecord,
    target: CollectionInfo,
  ): Promise<void> {
    const { live, source } = this.#deps;
    const { _key, ...tags } = withoutDerived(series.document());
    for await (const { times, values } of snapshot.readPoints(source, series.uuid)) {
      const points = { tags, times: Array.from(times), values: Array.from(values) };
      await runTransaction(live.store, {}, (transaction) =>
        transaction.putPoints(target, [{ ...points, isVerbatim: true }]),
      );
      this.#report(times.length);
    }
  }

  /** Returns a document as it is stored, but decrypted. */
  #writable(row: StoredRecord): ValueObject {
    const { scratch, source } = this.#deps;
    const stored = withoutDerived(row.document());

    return hasServerKeys(source) ? scratch.cipher.decrypt(source, row.uuid, stored) : stored;
  }
}

function isSequence({ sql }: CollectionInfo): boolean {
  return sql?.sequence !== undefined;
}

function taken({ namespace, name }: Pick<CollectionInfo, 'namespace' | 'name'>): Error {
  return themisError('COLLECTION_EXISTS', {
    message: `namespace "${namespace}" already has a collection "${name}", and a restore never overwrites one; restore under another name with --as, or drop the collection first`,
    details: { namespace, collection: name },
  });
}
