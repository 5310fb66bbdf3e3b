import { hasCode, objectFrom, retentionNowMs, withDigits, type ValueObject } from '@themisdb/base';
import { Importer, type OpenDatabase } from '@themisdb/database';
import { uuidNamespaceOf, type NdjsonSink, type Uuid } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import { hasServerKeys, type CollectionInfo, type IndexInfo } from '@themisdb/catalog';
import {
  decryptPoints,
  oldestKept,
  runTransaction,
  type Loader,
  type SeriesWrite,
  type Transaction,
} from '@themisdb/storage';
import {
  damaged,
  type BackedUpChange,
  type BackedUpIndex,
  type BackedUpPoints,
} from '../format/format.ts';
import type { ErasedRows } from './erased-rows.ts';
import { parsing, type RowSink } from './part-reader.ts';
import type { CollectionHistory } from './timeline.ts';
import type { BackedUpRun } from '../format/run-frames.ts';

/** The new value of a document, its removal, or points. */
export type Write = { readonly uuid: Uuid; readonly document?: ValueObject } | SeriesWrite;

const writesPerCommit = 1000;
/** A smaller collection is not worth files of its own. */
const linkedRowsMin = 256;

/** Writes the data of one collection of a backup into a hidden collection. */
export class CollectionSink implements RowSink {
  /** The number of points that were left out, because they have expired since the backup. */
  expired = 0;
  readonly #database: OpenDatabase;
  readonly #history: CollectionHistory;
  readonly #target: CollectionInfo;
  /** The collection under its original name and keys. No collection of the database has its id. */
  readonly #source: CollectionInfo;
  /** Whether a column can hold objects, whose hidden digits the backup shows. */
  readonly #hasObjects: boolean;
  /** By their ids in the backup. */
  readonly #indexes: ReadonlyMap<number, IndexInfo>;
  readonly #erased: ErasedRows | undefined;
  #importer: Importer | undefined;
  #load: { readonly transaction: Transaction; readonly loader: Loader } | undefined;
  #writes: Write[] = [];

  /** @param indexes The indexes of the backup that the target has, in the same order. */
  constructor(
    database: OpenDatabase,
    history: CollectionHistory,
    target: CollectionInfo,
    indexes: readonly BackedUpIndex[],
    erased?: ErasedRows,
  ) {
    const {
      namespace,
      spec: { name, encryption },
    } = history.last;
    this.#database = database;
    this.#history = history;
    this.#target = target;
    this.#erased = erased;
    this.#indexes = new Map(indexes.map(({ id }, n) => [id, target.indexes[n]!]));
    this.#hasObjects =
      target.columns?.some(({ type }) => /^(json|array|object)$/.test(type)) === true;
    this.#source = {
      ...target,
      id: 0,
      namespace,
      name,
      encryption,
      uuidNamespace: uuidNamespaceOf(namespace),
    };
  }

  documentsOf(version: string): NdjsonSink {
    const { store, env } = this.#database;
    const importer = (this.#importer ??= new Importer({
      store,
      env,
      collection: this.#target,
      authorize: (transaction) => transaction,
      onDuplicate: 'error',
      errorsMax: 1,
      isStored: true,
    }));
    if (this.#history.hasLastLayoutAt(version) && !this.#mustDecode && !this.#hasObjects)
      return importer;
    return parsing((document, line) => {
      const value = this.#converted(document, version);
      if (value !== undefined) importer.add({ line, value });
    });
  }

  get #mustDecode(): boolean {
    return hasServerKeys(this.#target) || this.#erased !== undefined;
  }

  apply(change: BackedUpChange): void {
    const { version } = change;
    if ('put' in change) this.#put(change.put, version);
    else if ('remove' in change && change.isUuid === true)
      this.#writes.push({ uuid: change.remove as Uuid });
    else if ('remove' in change)
      this.#writes.push({ uuid: uuidOfKey(this.#target, change.remove) });
    else this.#putPoints(change.points, version);
  }

  /** Links a file if its keys are valid in the target. Otherwise the loader gives the records new keys and index entries. */
  async addRun(
    { indexId, isPlaced, file }: BackedUpRun,
    isLinkable: boolean,
    version: string,
  ): Promise<void> {
    const target = this.#target;
    const { namespace, isColocated = false } = this.#history.last;
    const keepsKeys =
      namespace === target.namespace && isColocated === (target.colocatedIn !== undefined);
    if (
      !isLinkable ||
      !keepsKeys ||
      this.#mustDecode ||
      this.#history.first.count < linkedRowsMin
    ) {
      if (indexId === 0)
        await this.#loader.addRecords(
          file,
          this.#mustDecode ? (stored) => this.#restored(stored, version) : undefined,
        );
      return;
    }
    if (indexId === 0) return this.#loader.addRun('records', file);
    const index = this.#indexes.get(indexId);
    if (index !== undefined) await this.#loader.addRun({ index, isPlaced }, file);
  }

  /** Abandons the load that is in progress, if any. */
  async close(): Promise<void> {
    const load = this.#load;
    this.#load = undefined;
    await load?.loader.close().finally(() => load.transaction.rollback());
  }

  get #loader(): Loader {
    if (this.#load === undefined) {
      const transaction = this.#database.store.begin({ isolation: 'snapshot' });
      this.#load = { transaction, loader: transaction.writer(this.#target).beginLoad() };
    }
    return this.#load.loader;
  }

  async #commitLoad(): Promise<void> {
    await this.#load?.loader.finish();
    await this.#load?.transaction.commit();
    await this.close();
  }

  async flush(isLast: boolean): Promise<void> {
    if (isLast || this.#importer !== undefined) await this.#commitLoad();
    const importer = this.#importer;
    await (isLast ? importer?.finish() : importer?.ready());
    const [refused] = importer?.errors ?? [];
    if (refused !== undefined)
      throw damaged(`a document cannot be written: ${refused.error.message}`);
    if (isLast) this.#importer = undefined;
    while (this.#writes.length > 0) await this.#commit(this.#writes.splice(0, writesPerCommit));
  }

  #put(document: ValueObject, version: string): void {
    const converted = this.#converted(document, version);
    this.#writes.push({
      uuid: uuidOfKey(this.#target, document['_key'] as string),
      ...(converted && { document: converted }),
    });
  }

  #converted(stored: ValueObject, version: string): ValueObject | undefined {
    const document = this.#history.upgraded(
      this.#hasObjects ? (withDigits(stored, 'hidden') as ValueObject) : stored,
      version,
    );
    return this.#restored(document, version);
  }

  /** Returns undefined for an erased version. If the target has keys of its own, it encrypts the attributes again. */
  #restored(stored: ValueObject, version: string): ValueObject | undefined {
    const document = this.#erased ? this.#erased.remainderOf(stored, version) : stored;
    return document && hasServerKeys(this.#target) ? this.#decrypted(document) : document;
  }

  #decrypted(stored: ValueObject): ValueObject {
    return this.#database.cipher.decrypt(
      this.#source,
      uuidOfKey(this.#source, stored['_key'] as string),
      stored,
    );
  }

  #putPoints({ times, values, encrypted, ...given }: BackedUpPoints, version: string): void {
    if (this.#erased?.keepsSeries(given.tags, version) === false) return;
    const countBefore = (ms: number): number => times.findLastIndex((time) => time < ms) + 1;
    const gone = countBefore(this.#history.expiredBefore(version));
    const from = Math.max(
      gone,
      countBefore(oldestKept(this.#target, retentionNowMs(this.#database.env.clock))),
    );
    this.expired += from - gone;
    if (from === times.length) return;
    const tags = objectFrom(given.tags);
    const put = (at: readonly number[], its: readonly number[], block?: Uint8Array): void =>
      void this.#writes.push({ tags, times: at, values: its, block, isVerbatim: true });
    if (encrypted === undefined)
      return put(
        times.slice(from),
        values.slice(from).map((value) => value ?? NaN),
      );
    const block = Uint8Array.from(atob(encrypted.block), (each) => each.charCodeAt(0));
    if (hasServerKeys(this.#target)) {
      const plain = decryptPoints(this.#database.cipher, this.#source, encrypted.series, block);
      return put(times.slice(from), Array.from(plain.values.subarray(from)));
    }
    // Without the key, a block cannot be trimmed, so its expired points are removed afterwards.
    put([], [], block);
    if (from > 0) put(times.slice(0, from), new Array<number>(from).fill(NaN));
  }

  async #commit(writes: readonly Write[]): Promise<void> {
    try {
      await runTransaction(this.#database.store, {}, (transaction) =>
        applyWrites(transaction, this.#target, writes),
      );
    } catch (error) {
      if (!hasCode(error, 'TRANSACTION_TOO_LARGE') || writes.length === 1) throw error;
      await this.#commit(writes.slice(0, writes.length >> 1));
      await this.#commit(writes.slice(writes.length >> 1));
    }
  }

  /** Removes the writes that `apply` has prepared, for a caller that has a transaction of its own. */
  takeWrites(): Write[] {
    return this.#writes.splice(0);
  }
}

/** @param postponed Receives the documents whose unique values are still taken. Without it, those are an error. */
export async function applyWrites(
  transaction: Transaction,
  target: CollectionInfo,
  writes: readonly Write[],
  postponed?: Map<Uuid, ValueObject>,
): Promise<void> {
  const documents = new Map<Uuid, ValueObject | undefined>();
  const series: SeriesWrite[] = [];
  const drain = async (): Promise<void> => {
    for (const old of await transaction.reader(target).getMany([...documents.keys()]))
      if (old !== undefined) await transaction.writer(target).remove(old.uuid);
    for (const uuid of documents.keys()) postponed?.delete(uuid);
    const added = [...documents].filter(([, document]) => document !== undefined) as [
      Uuid,
      ValueObject,
    ][];
    const results =
      added.length > 0
        ? await transaction.writer(target).insertMany(added.map(([, document]) => document))
        : [];
    for (const [i, result] of results.entries()) {
      if (!('error' in result)) continue;
      if (postponed === undefined || !hasCode(result.error, 'UNIQUE_VIOLATION')) throw result.error;
      postponed.set(...added[i]!);
    }
    documents.clear();
    if (series.length > 0) await transaction.writer(target).putPoints(series.splice(0));
  };
  for (const write of writes) {
    // The removal of a series must follow its earlier points.
    if ('uuid' in write && series.length > 0) await drain();
    if ('uuid' in write) documents.set(write.uuid, write.document);
    else series.push(write);
  }
  await drain();
}

/** Collects the users, roles and API keys of a backup in memory. Their keys are uuids. */
export class UsersSink implements RowSink {
  readonly documents: Map<string, ValueObject> = new Map();

  documentsOf(): NdjsonSink {
    return parsing((document) => this.#put(document));
  }

  apply(change: BackedUpChange): void {
    if ('put' in change) this.#put(change.put);
    else if ('remove' in change) this.documents.delete(change.remove);
  }

  flush(): Promise<void> {
    return Promise.resolve();
  }

  #put({ _key, ...document }: ValueObject): void {
    this.documents.set(_key as string, document);
  }
}
