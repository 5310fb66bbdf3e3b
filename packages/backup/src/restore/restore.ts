// Restore and point-in-time recovery from a logical backup (see `backup.ts`).
//
// 1. Create the collections of the full part, without constraints and retention, and with only their plain indexes
// (`early-indexes.ts`). Bulk-import the documents.
// 2. Replay the changes of each incremental part in log order, skipping those newer than `upTo`.
// Replace the time series points with those of each part that ends at or before `upTo`.
// 3. In `finish`, create the analyzers, build the other indexes, apply the collection definitions and create the
// graphs, all as they were at `upTo` (`catalog-at.ts`).
//
// A restore has no single commit point. It commits in many transactions, and the database is usable
// only after `finish` resolves. After a crash or an error, discard the target and start again.
//
// Invariants:
// R1. A part is accepted only if it has its `$end` line; otherwise `read` throws BACKUP_CORRUPT.
// R2. No change newer than `upTo` is applied.
// R3. When `read` resolves, every document and change of that part has been written.
// R4. Restored data is never validated against the constraints that apply to new writes. Changes are
// replayed one by one, so even a unique value may occur twice until the replay has finished.

import {
  Importer,
  sequenceNamesOf,
  targetOfKey,
  writeIn,
  type OpenDatabase,
} from '@themisdb/database';
import { assert, concatBytes, retentionNowMs, utf8Decode } from '@themisdb/base';
import {
  NdjsonReader,
  parseJson,
  themisError,
  type NdjsonLine,
  type NdjsonSink,
  type Uuid,
} from '@themisdb/protocol';
import {
  hasTarget,
  runTransaction,
  type AlterableSpec,
  type CollectionInfo,
  type IndexSpec,
  type Transaction,
} from '@themisdb/storage';
import { catalogAt } from './catalog-at.ts';
import { EarlyIndexes } from './early-indexes.ts';
import { countExpired, RestorePoints } from './restore-points.ts';
import {
  backupFormat,
  type BackedUpCatalog,
  type BackedUpChange,
  type BackedUpCollection,
  type BackedUpPoints,
  type BackupEnd,
  type BackupHead,
} from '../format/format.ts';

const lineBytesMax: number = 512 * 1024 * 1024;
const changesPerCommit = 1000;
/**
 * The parser limits for backup lines. They exceed the limits for requests, because a line wraps a
 * document or schema that may itself be at those limits.
 */
const limits = { depthMax: 1000, attributesMax: Infinity };
const newline = 10;
/** The byte `$`. Control lines begin with `{"$`, so their third byte distinguishes them from documents. */
const dollar = 0x24;

export interface RestoreOptions {
  /** The last version to restore; later changes are skipped. */
  readonly upTo?: string | undefined;
  /** Restores only one namespace, or one collection of it with the sequences of its columns. */
  readonly only?:
    { readonly namespace: string; readonly collection?: string | undefined } | undefined;
  /** The version of the part whose time series points are wanted. Those of earlier parts are skipped. */
  readonly pointsVersion?: string | undefined;
  /** Called for each collection whose writes from `version` on are missing; see `BackedUpChange`. */
  readonly onGap?: ((collection: string, version: string) => void) | undefined;
  /** Called for each foreign key that is left out, because the collection that it refers to is not restored. */
  readonly onForeignKeyOmitted?: ((collection: string, column: string) => void) | undefined;
  /** Decides whether an index is built. Default: all are. `canWait` is false if a foreign key may need the index. */
  readonly buildsIndex?:
    ((collection: CollectionInfo, index: IndexSpec, canWait: boolean) => boolean) | undefined;
  /** Called for each time series if `upTo` lies between two backups, so that its points are those of `version`. */
  readonly onOlderPoints?: ((collection: string, version: string) => void) | undefined;
  /** Called for each replayed drop of a collection. */
  readonly onDrop?: ((collection: string, version: string) => void) | undefined;
  /** Called with the number of documents and changes written so far. */
  readonly onProgress?: ((count: number) => void) | undefined;
  /** Called for each collection with points that have expired since the backup, and are left out. */
  readonly onExpired?: ((collection: string, count: number) => void) | undefined;
}

/**
 * Restores a backup into an empty database. Open the database without collection rules: a schema may
 * have changed since the documents were written, and encrypted attributes are already encrypted.
 *
 * @example
 * const restore = new Restore(database);
 * for (const part of [full, ...incrementals]) await restore.read(part);
 * const count = await restore.finish();
 */
export class Restore implements NdjsonSink {
  readonly #database: OpenDatabase;
  readonly #options: RestoreOptions;
  /** The header of the current part. Its definitions are those as of `upTo`, without the objects that `only` excludes. */
  #head: BackupHead | undefined;
  /** All collections of the current part, to which its `$collection` lines refer. */
  #listed: readonly BackedUpCollection[] = [];
  /** Whether the documents or points that are being read belong to an excluded collection. */
  #isSkipping = false;
  /** The version from which the writes to a collection are missing, by `namespace/name`. */
  readonly #gaps = new Map<string, string>();
  /** The version of the last part that ends at or before `upTo`. */
  #wholeVersion = '';
  /** All definitions after the parts that were read, as of `upTo`. */
  #catalog: BackedUpCatalog = { collections: [], graphs: [] };
  #end: BackupEnd | undefined;
  /** The importer of the collection whose documents are being read. */
  #importer: Importer | undefined;
  #finishing: Importer[] = [];
  #changes: BackedUpChange[] = [];
  readonly #points: RestorePoints;
  readonly #early: EarlyIndexes;
  #count = 0;

  constructor(database: OpenDatabase, options: RestoreOptions = {}) {
    this.#database = database;
    this.#options = options;
    this.#early = new EarlyIndexes(database.store);
    this.#points = new RestorePoints(database.store, (declared) => this.#declare(declared));
  }

  /**
   * Reads and applies one part. Pass the full part first, then the incremental parts in order.
   *
   * @throws BACKUP_CORRUPT if the part is truncated, malformed or of an unknown format.
   */
  async read(part: AsyncIterable<Uint8Array>): Promise<void> {
    const chunks = part[Symbol.asyncIterator]();
    const { head: complete, rest } = await readHead(chunks);
    const { upTo = complete.version, only } = this.#options;
    const isWhole = complete.kind === 'full' || complete.version <= upTo;
    if (isWhole) this.#wholeVersion = complete.version;
    this.#catalog = isWhole ? complete : catalogAt(upTo, this.#catalog, complete);
    const head = (this.#head = selected({ ...complete, ...this.#catalog }, only));
    this.#listed = complete.collections;
    this.#end = undefined;
    for (const declared of head.kind === 'full' ? head.collections : []) {
      const collection = await this.#declare(declared);
      if (this.#options.buildsIndex === undefined)
        await this.#early.create(collection, declared.indexes);
    }
    const reader = new NdjsonReader({ lineBytesMax, limits });
    reader.pushTo(this, rest);
    for (let next = await chunks.next(); next.done !== true; next = await chunks.next()) {
      reader.pushTo(this, next.value);
      await this.#write();
    }
    reader.finishTo(this);
    this.#endCollection();
    await this.#write();
    if (this.#end === undefined) throw damaged('the last line is missing: it was cut off');
    assert(this.#finishing.length + this.#changes.length === 0, 'R3: a part has unwritten records');
    // A new collection that is still empty does not appear in the changes.
    for (const declared of head.collections) await this.#declare(declared);
  }

  /**
   * Applies the collection declarations and builds the indexes. Returns the number of documents
   * and changes written.
   */
  async finish(onIndex?: (name: string) => void): Promise<number> {
    const { store } = this.#database;
    if (this.#head === undefined) return 0;
    const { collections, graphs, analyzers = [], colocated = [] } = this.#head;
    await this.#early.keepOnly(collections);
    for (const namespace of [...store.catalog().namespaces(), ...colocated])
      await this.#place(namespace);
    for (const { namespace, name, definition } of analyzers)
      await store.createAnalyzer(namespace, name, definition);
    for (const { namespace, spec, indexes } of collections)
      for (const index of indexes) {
        const collection = this.#find(namespace, spec.name)!;
        const canWait = (spec.foreignKeys ?? []).length === 0;
        if (this.#options.buildsIndex?.(collection, index, canWait) === false) continue;
        onIndex?.(`${spec.name}.${index.name}`);
        await store.createIndex(collection, index);
      }
    // Foreign keys need the unique indexes of their targets.
    for (const declared of collections) await this.#bringUpToDate(declared);
    for (const { namespace, ...spec } of graphs)
      await store.createGraph(namespace, spec, { isRestored: true });
    for (const [name, version] of this.#gaps) this.#options.onGap?.(name, version);
    return this.#count;
  }

  async #bringUpToDate({ namespace, spec }: BackedUpCollection): Promise<void> {
    const { store, env } = this.#database;
    const collection = this.#find(namespace, spec.name)!;
    const { schema, encryption, retention, columns, foreignKeys } = spec;
    const nowMs = retentionNowMs(env.clock);
    const { pointsVersion = this.#wholeVersion, onOlderPoints } = this.#options;
    if (spec.model === 'timeseries' && this.#wholeVersion < this.#head!.version)
      onOlderPoints?.(nameOf(collection), pointsVersion);

    if (retention !== undefined) {
      const count = await countExpired(store, collection, { retention, nowMs });
      this.#count -= count;
      if (count > 0) this.#options.onExpired?.(nameOf(collection), count);
    }

    const wanted = {
      schema,
      retention,
      columns,
      sql: spec.sql,
      // The target is missing if only one collection is restored.
      foreignKeys: foreignKeys?.filter((key) => {
        const isKept = hasTarget(store.catalog(), { from: collection, key });
        if (!isKept) this.#options.onForeignKeyOmitted?.(nameOf(collection), key.column);
        return isKept;
      }),
      ...(encryption?.keyring && { encryption: withRotationInProgress(encryption) }),
    };
    if (Object.values(wanted).some((each) => each !== undefined))
      await store.alterCollection(collection, wanted);
  }

  /** Passes documents to the importer as raw bytes. */
  take(line: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (bytes[start + 2] === dollar) return false;
    return this.#isSkipping || (this.#importer?.take(line, bytes, start, end) ?? false);
  }

  add(entry: NdjsonLine): void {
    if ('error' in entry) throw damaged(`line ${entry.line} cannot be read`, entry.error);
    const value = entry.value as Record<string, unknown>;
    if (this.#isSkipping && ('_key' in value || '$points' in value)) return;
    if ('_key' in value && this.#importer !== undefined) this.#importer.add(entry);
    else if ('$change' in value) this.#changes.push(value['$change'] as BackedUpChange);
    else if ('$end' in value) this.#end = value['$end'] as BackupEnd;
    else if ('$points' in value) this.#points.add(value['$points'] as BackedUpPoints);
    else if ('$collection' in value) this.#beginCollection(value['$collection'] as number);
    else throw damaged(`line ${entry.line} does not belong to a collection`);
  }

  #beginCollection(n: number): void {
    this.#endCollection();
    const { store, env } = this.#database;
    const declared = this.#listed[n];
    this.#isSkipping = declared !== undefined && !this.#head!.collections.includes(declared);
    if (this.#isSkipping) return;
    if (declared?.spec.model === 'timeseries') {
      // Each incremental part contains all points as of its end.
      const replacesAll = this.#head!.kind === 'changes';
      const isSuperseded = this.#head!.version < (this.#options.pointsVersion ?? '');
      const isSkipped = isSuperseded || this.#head!.version !== this.#wholeVersion;
      this.#points.begin(declared, { replacesAll, isSkipped });
      return;
    }
    const collection = declared && this.#find(declared.namespace, declared.spec.name);
    if (collection === undefined)
      throw damaged(`it refers to collection ${n}, which does not exist`);
    this.#importer = new Importer({
      store,
      env,
      collection,
      authorize: (transaction) => transaction,
      onDuplicate: 'error',
      errorsMax: 1,
    });
  }

  #endCollection(): void {
    if (this.#importer !== undefined) this.#finishing.push(this.#importer);
    this.#importer = undefined;
  }

  async #write(): Promise<void> {
    for (const importer of this.#finishing.splice(0)) {
      const { created, failed } = await importer.finish();
      const [first] = importer.errors;
      if (failed > 0) throw damaged(`a document cannot be written: ${first?.error.message}`);
      this.#addProgress(created);
    }
    await this.#importer?.ready();
    const { upTo } = this.#options;
    const changes = this.#changes.splice(0);
    const wanted = upTo === undefined ? changes : changes.filter(({ version }) => version <= upTo);
    for (let i = 0; i < wanted.length; i += changesPerCommit) {
      await this.#apply(wanted.slice(i, i + changesPerCommit));
    }
    this.#addProgress(await this.#points.write());
  }

  async #apply(changes: readonly BackedUpChange[]): Promise<void> {
    const { store } = this.#database;
    let gathered: BackedUpChange[] = [];
    const flush = async (): Promise<void> => {
      const batch = gathered;
      gathered = [];
      if (batch.length === 0) return;
      await this.#early.yieldingTo(() =>
        runTransaction(store, {}, async (transaction) => {
          for (const change of batch) await applyIn(transaction, change);
        }),
      );
      this.#addProgress(batch.length);
    };
    for (const change of changes) {
      assert(change.version <= (this.#options.upTo ?? change.version), 'R2: a change is past upTo');
      const { namespace, collection: name, operation } = change;
      let collection = this.#find(namespace, name);
      const id = nameOf({ namespace, name });
      if (operation === 'drop' || operation === 'truncate') {
        await flush();
        this.#gaps.delete(id);
        if (collection === undefined) continue;
        if (operation === 'drop') this.#options.onDrop?.(id, change.version);
        // A transaction may have truncated a table and then replaced it, so the collection is declared again.
        await store.dropCollection(collection);
        continue;
      }
      const declared = this.#head?.collections.find(
        (one) => one.namespace === namespace && one.spec.name === name,
      );
      // The changes of a collection that does not exist at `upTo` are skipped.
      if (collection === undefined && declared !== undefined)
        collection = await this.#declare(declared);
      if (collection === undefined) continue;
      if (operation === 'gap') this.#gaps.set(id, change.version);
      else gathered.push(change);
    }
    await flush();
  }

  #find(namespace: string, name: string): CollectionInfo | undefined {
    return this.#database.store.catalog().find(namespace, name);
  }

  /**
   * Finds a collection, or creates it without unique columns, schema, foreign keys and retention, so
   * that no restored record is rejected or expired (R4).
   */
  async #declare({ namespace, spec }: BackedUpCollection): Promise<CollectionInfo> {
    await this.#place(namespace);
    const columns = spec.columns?.map((column) => ({ ...column, unique: false }));
    const bare = {
      ...spec,
      columns,
      schema: undefined,
      sql: spec.sql && { ...spec.sql, indexes: undefined },
      foreignKeys: undefined,
      retention: undefined,
    };
    return (
      this.#find(namespace, spec.name) ?? this.#database.store.createCollection(namespace, bare)
    );
  }

  /**
   * Makes a namespace co-located or distributed, as it was. Does nothing once the namespace
   * has collections.
   */
  async #place(namespace: string): Promise<void> {
    const { store } = this.#database;
    if (store.catalog().collections(namespace).length === 0)
      await store.setColocated(namespace, this.#head!.colocated?.includes(namespace) === true);
  }

  #addProgress(count: number): void {
    this.#count += count;
    this.#options.onProgress?.(this.#count + (this.#importer?.counts.created ?? 0));
  }
}

function nameOf({
  namespace,
  name,
}: {
  readonly namespace: string;
  readonly name: string;
}): string {
  return `${namespace}/${name}`;
}

function selected(head: BackupHead, only: RestoreOptions['only']): BackupHead {
  if (only === undefined) return head;
  const { namespace, collection } = only;
  const isInside = (each: { readonly namespace: string }): boolean => each.namespace === namespace;
  const inside = head.collections.filter(isInside);
  const named = inside.filter(({ spec }) => spec.name === (collection ?? spec.name));
  const wanted = new Set(named.flatMap(({ spec }) => [spec.name, ...sequenceNamesOf(spec)]));
  return {
    ...head,
    collections: inside.filter(({ spec }) => wanted.has(spec.name)),
    graphs: collection === undefined ? head.graphs.filter(isInside) : [],
    analyzers: collection === undefined ? (head.analyzers ?? []).filter(isInside) : [],
    colocated: (head.colocated ?? []).filter((each) => each === namespace),
  };
}

async function readHead(
  chunks: AsyncIterator<Uint8Array>,
): Promise<{ readonly head: BackupHead; readonly rest: Uint8Array }> {
  const pieces: Uint8Array[] = [];
  for (;;) {
    const next = await chunks.next();
    if (next.done === true) throw damaged('it has no first line');
    const end = next.value.indexOf(newline);
    pieces.push(end === -1 ? next.value : next.value.subarray(0, end));
    if (end === -1) continue;
    const value = parseJson(utf8Decode(concatBytes(...pieces)), limits) as unknown as {
      readonly $backup?: BackupHead;
    };
    const head = value.$backup;
    if (head?.format !== backupFormat) {
      throw damaged(
        `it is not a backup of format ${backupFormat}, the only one this version can read`,
      );
    }
    return { head, rest: next.value.subarray(end + 1) };
  }
}

async function applyIn(transaction: Transaction, change: BackedUpChange): Promise<void> {
  const { namespace, collection: name, operation, uuid, document } = change;
  const collection = transaction.catalog.find(namespace, name)!;
  if (operation === 'remove') {
    const found = await transaction.get(collection, uuid as Uuid);
    if (found !== undefined) await transaction.remove(collection, uuid as Uuid);
    return;
  }
  const value = document as never;
  const target = targetOfKey(collection, (document as { readonly _key: string })._key);
  await writeIn(transaction, target, value, { mode: 'put' });
}

/**
 * Returns the encryption settings with the keyring marked as being in the middle of a key rotation. The
 * restored documents may date from before a rotation finished, so they may use any of the keys and must
 * be re-encrypted.
 */
function withRotationInProgress(
  encryption: AlterableSpec['encryption'],
): AlterableSpec['encryption'] {
  const keyring = encryption?.keyring;
  if (keyring?.tokenKeys === undefined || keyring.state === 'destroyed') return encryption;
  const tokenKeys = Array.from({ length: keyring.tokenKeys.at(-1)! }, (_, n) => n + 1);
  return { ...encryption!, keyring: { ...keyring, tokenKeys, state: 'rewriting' } };
}

function damaged(why: string, cause?: unknown): Error {
  return themisError('BACKUP_CORRUPT', {
    message: `this part of the backup is damaged: ${why}`,
    ...(cause === undefined ? {} : { cause }),
  });
}
