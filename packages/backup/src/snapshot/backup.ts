// Online backup. A backup is a full part followed by any number of incremental parts;
// `format.ts` defines their lines and `restore.ts` reads them.
//
// 1. Open an MVCC snapshot. In the same event loop turn, take a resume token for the current end of the
// change log.
// 2. Write the header: the catalog as of the snapshot, and the token. An incremental part also lists the
// schema changes since the previous one, so that a recovery knows the catalog at any time in between.
// 3. For a full part, scan every collection in the snapshot. For an incremental part, copy the change
// log from the previous part's token up to the new one.
// 4. Write the `$end` line. This is the commit point: restore rejects a part without it.
//
// The shards can share step 3 of a full part. Each then writes its records and index entries in their stored form, as
// run files in a piece of its own (`runsOf`). If a shard has lost the snapshot, its documents come from the history.
//
// A backup writes nothing to the database, so a crash at any step leaves only an incomplete part.
//
// Invariants:
// B1. The snapshot and the token describe the same state, so consecutive parts neither skip nor repeat
// a change.
// B2. Documents are copied as stored, so encrypted attributes stay encrypted. So are encrypted points.
// B3. Every document line has a `_key`, which distinguishes it from control lines.
// B4. A part omits indexes that are still being built, because such a build may yet fail.
// B5. A part includes hidden collections, so that a rewrite is restored like any other writes.

import {
  indexSpecOf,
  inSmallBatches,
  mustNotBeAheadOfLog,
  specOf,
  type OpenDatabase,
  type Session,
} from '@themisdb/database';
import {
  assert,
  ByteWriter,
  makeObject,
  toBase64,
  withDigits,
  type Value,
  type ValueObject,
  hasCode,
  TimeSlice,
} from '@themisdb/base';
import {
  shownNameOf,
  erasuresCollection,
  isTemporary,
  type CollectionInfo,
  partialMarker,
  readOnlyRoles,
} from '@themisdb/catalog';
import { stringifyLosslessly, systemNamespace, themisError, type Uuid } from '@themisdb/protocol';
import { type Home, type TokenRange } from '@themisdb/sharding';
import {
  type Change,
  type ChangeFeed,
  type ChangesPage,
  type ChangesRequest,
  type DefinitionChange,
  type EncryptedPoints,
  formatTimestamp,
  formatVersion,
  type Points,
  type ResumeToken,
  type Store,
  type StoredRecord,
  type Transaction,
  tryTimestamp,
  writeRecordJson,
  CatalogView,
  definitionAt,
} from '@themisdb/storage';
import {
  backupFormat,
  type BackedUpChange,
  type BackedUpCollection,
  type BackedUpPoints,
  type BackedUpSchemaChange,
  type BackupEnd,
  type BackupHead,
} from '../format/format.ts';
import { frameHeaderOf, recordsIn, type BackedUpRun } from '../format/run-frames.ts';
import { BackupScope, positionOf } from './backup-scope.ts';

const changesPerRead = 1000;
const newline = 10;
/** A read that has failed this often without any progress is given up. */
const attemptsMax = 5;

/**
 * Streams one part of a backup, in the format of `format.ts`. Writes can continue meanwhile.
 *
 * @param after The `to` token of the previous part for an incremental backup, or undefined for a full one.
 * @throws CHANGES_TRIMMED if the changes since `after` are no longer retained, or other shards are available; take a full backup instead.
 * @throws INVALID_FIELD if `after` is not part of this database's history.
 * @example
 * for await (const lines of backUp(session, undefined)) await file.write(lines);
 */
export async function* backUp(session: Session, after: ResumeToken | undefined): Lines {
  const snapshot = await BackupSnapshot.open(session.database, { after });
  try {
    yield* whileDiskHasRoom(session.database, snapshot.whole());
  } finally {
    snapshot.close();
  }
}

/** Ends a stream whose reader sets the pace, if it has outlived a transaction while the disk fills up. @throws DISK_FULL */
export async function* whileDiskHasRoom({ env, limits, store }: OpenDatabase, lines: Lines): Lines {
  const endOfLifeMs = env.clock.monotonicMs() + limits.transactionLifeMs;
  for await (const chunk of lines) {
    yield chunk;
    if (env.clock.monotonicMs() > endOfLifeMs && store.isDiskThreatened === true)
      throw themisError('DISK_FULL', {
        message:
          'the copy was ended, because the disk is filling up and its snapshot keeps space from being freed: stop the writes, or enlarge the disk',
      });
  }
}

export interface BackupOptions {
  /** The `to` token of the previous part. Undefined for a full backup. */
  readonly after?: ResumeToken | undefined;
  /** A standby continues through an outage, and keeps track of what it lacks. */
  readonly isForStandby?: boolean | undefined;
}

/** The share of a full backup that one shard writes. */
export interface DocumentsRequest {
  /** The version in the backup's header. */
  readonly version: string;
  /** The ids of the collections in the header, in the same order. */
  readonly collectionIds: readonly number[];
  readonly ringRanges: readonly TokenRange[];
}

export type Lines<Result = void> = AsyncGenerator<string | Uint8Array, Result>;

/** The consistent state from which one part of a backup is written, whole or in pieces. Close it after use. */
export class BackupSnapshot {
  readonly head: BackupHead;
  readonly scope: BackupScope;
  readonly #period: Period;
  readonly #database: OpenDatabase;
  readonly #transaction: Transaction;
  readonly #collections: readonly CollectionInfo[];

  private constructor(
    database: OpenDatabase,
    transaction: Transaction,
    bounds: HeadBounds,
    survey: Survey,
  ) {
    this.scope = bounds.scope;
    this.#period = bounds.period;
    this.#database = database;
    this.#transaction = transaction;
    this.#collections = allCollections(transaction);
    this.head = { ...headOf(database.store, transaction, bounds), ...survey };
  }

  /** @throws The errors of `backUp`. */
  static async open(
    database: OpenDatabase,
    { after, isForStandby = false }: BackupOptions,
  ): Promise<BackupSnapshot> {
    database.mustBeOpen();
    const { store, env } = database;
    const start = after && positionOf(after);
    if (start !== undefined) await mustNotBeAheadOfLog(store, start);
    if (start === undefined) await store.sequences.release();
    const timeMs = env.clock.nowMs();
    // B2: read the store directly. A backup includes everything, even users, regardless of the caller's
    // collection grants.
    const transaction = await store.beginSnapshot({ readOnly: true });
    try {
      // This ends the request of a caller whose revocation precedes the snapshot.
      await database.privileges.directory.fence?.confirm();
      const catalog = catalogOf(transaction);
      const collections = [...catalog.content.entries].map(({ info }) => info).filter(needs);
      const scope = new BackupScope(store, transaction, collections);
      if (after !== undefined && !isForStandby) scope.mustContinue(after);
      const version = await store.changesEnd(transaction);
      // Only all shards together can name the history.
      const upTo = scope.outages.size > 0 ? version : await withHistory(store, version);
      const omitsShards =
        store.placement && scope.outages.size > 0 ? [...scope.outages.keys()] : undefined;
      const period = { after: start, upTo, omitsShards };
      const moved =
        start && omitsShards
          ? collections.filter(await store.absentFormerOwners(transaction, start))
          : [];
      if (moved.length > 0 && !isForStandby)
        throw themisError('CHANGES_TRIMMED', {
          message:
            'changes since the previous backup are on a shard without a leader: make a full backup',
        });
      const recopied = moved
        .map(({ id }) => id)
        .filter((id) => !scope.omitted?.collections.includes(id));
      const survey = {
        ...(after !== undefined && (await surveyChanges(store, catalog, period))),
        ...(recopied.length > 0 && { recopied }),
      };
      const to = isForStandby ? upTo : scope.tokenAt(upTo);
      return new BackupSnapshot(
        database,
        transaction,
        { after, to, timeMs, scope, period },
        survey,
      );
    } catch (error) {
      transaction.rollback();
      throw error;
    }
  }

  /** The ids of the collections in the header, in the same order. */
  get collectionIds(): readonly number[] {
    return this.#collections.map(({ id }) => id);
  }

  /** Yields the whole part. */
  whole(): Lines {
    return asPiece(this.#database, this.#body());
  }

  /** Yields what a standby with some collections lacks: the header, a full part with the others, and the changes of those. */
  forStandby(known: ReadonlySet<number>): Lines {
    return asPiece(this.#database, this.#missing(known));
  }

  async *#missing(known: ReadonlySet<number>): Lines<BackupEnd> {
    const { head } = this;
    const added = this.#collections.filter((each) => isFollowed(each) && !known.has(each.id));
    const kept = new Set(this.collectionIds.filter((id) => known.has(id)));
    const partial = added.find(({ id }) => head.omitted?.collections.includes(id));
    // A rewrite replaces a collection, and the standby must not give up a complete copy for a partial one.
    if (partial !== undefined && (head.kind === 'full' || kept.size < known.size))
      throw themisError('NO_LEADER', {
        message: `the standby needs a new copy of ${partial.namespace}/${shownNameOf(partial)}, and keeps its present data until all shards are available`,
      });
    yield line({ $backup: head });
    yield line({
      $backup: {
        ...head,
        kind: 'full',
        collections: added.map((each) => declarationOf(this.#database.store, each)),
      },
    });
    yield* documentsOf(this.#database, this.#transaction, added, this.scope.ringRanges);
    yield* pointsOf(this.#transaction, added, this.scope.ringRanges);
    yield line({ $end: { count: 0 } });
    if (head.written?.some((id) => kept.has(id)) !== true) return { count: 0 };
    return yield* changesOf(this.#database.store, catalogOf(this.#transaction), this.#period, kept);
  }

  /** Yields the first piece of a divided part, which has only the header. */
  *header(isLinkable: boolean): Generator<string> {
    yield (
      line({ $backup: { ...this.head, runs: { dataFormat: formatVersion, isLinkable } } }) +
      line({ $end: { count: 0 } })
    );
  }

  /** Yields a piece with the data in some ranges of the hash ring. */
  runs(ringRanges: readonly TokenRange[], onRecords: (count: number) => void): Lines {
    return runsOf(
      this.#database,
      this.#transaction,
      { collectionIds: this.collectionIds, ringRanges },
      onRecords,
    );
  }

  /** The home of each of `collectionIds`. */
  get homes(): readonly Home[] {
    return this.collectionIds.map((id) => catalogOf(this.#transaction).byId(id)!.home);
  }

  /** Yields a piece with all time series points. */
  points(): Lines {
    return asPiece(
      this.#database,
      pointsOf(this.#transaction, this.#collections, this.scope.ringRanges),
    );
  }

  close(): void {
    this.#transaction.rollback();
  }

  async *#body(): Lines<BackupEnd> {
    const { store } = this.#database;
    const { ringRanges } = this.scope;
    yield line({ $backup: this.head });
    if (this.head.kind === 'changes')
      return yield* changesOf(store, catalogOf(this.#transaction), this.#period);
    const documents = yield* documentsOf(
      this.#database,
      this.#transaction,
      this.#collections,
      ringRanges,
    );
    const points = yield* pointsOf(this.#transaction, this.#collections, ringRanges);
    return { count: documents.count + points.count };
  }
}

/**
 * Yields the documents of the piece that `runsOf` would give, by reading the history.
 *
 * @throws SNAPSHOT_TOO_OLD if the version is no longer retained, or a collection has since been dropped or truncated.
 */
export async function* documentsAsOf(
  database: OpenDatabase,
  { version, collectionIds, ringRanges }: DocumentsRequest,
  homes: readonly Home[],
): Lines {
  database.mustBeOpen();
  const transaction = await database.store.beginSnapshot({ asOf: tryTimestamp(version)! });
  try {
    const collections = collectionIds.map((id) => unchangedSince(transaction, id));
    // The other pieces have divided the rows by the earlier homes.
    if (collections.some(({ home }, n) => home !== homes[n])) throw overtaken();
    yield* asPiece(database, documentsOf(database, transaction, collections, ringRanges));
  } finally {
    transaction.rollback();
  }
}

/** @throws SNAPSHOT_TOO_OLD if the collection has been dropped or altered since the time that a transaction reads. */
function unchangedSince(transaction: Transaction, id: number): CollectionInfo {
  const entry = catalogOf(transaction).entry(id);
  if (entry?.isDropped === false && definitionAt(entry, transaction.readTimestamp) === entry.info)
    return entry.info;
  throw overtaken();
}

/** Yields one piece of a full part, from a snapshot that equals that of its header. */
export function runsOf(
  database: OpenDatabase,
  transaction: Transaction,
  { collectionIds, ringRanges }: Omit<DocumentsRequest, 'version'>,
  onRecords: (count: number) => void,
): Lines {
  async function* body(): Lines<BackupEnd> {
    let count = 0;
    for (const [n, id] of collectionIds.entries()) {
      const collection = transaction.catalog.byId(id);
      if (collection === undefined) throw overtaken();
      if (collection.model === 'timeseries') continue;
      yield line({ $collection: n });
      // A running cluster restores users through their own interface.
      if (collection.namespace === systemNamespace)
        count += yield* linesOf(
          database,
          recordsOf(database.store, transaction, collection, ringRanges),
        );
      else
        for await (const run of runFilesOf(transaction, collection, ringRanges)) {
          yield* [frameHeaderOf(run), run.file];
          count += recordsIn(run);
          onRecords(recordsIn(run));
        }
    }
    yield '\n';
    return { count };
  }
  return asPiece(database, body());
}

async function* runFilesOf(
  transaction: Transaction,
  collection: CollectionInfo,
  ringRanges: readonly TokenRange[],
): AsyncGenerator<BackedUpRun> {
  for await (const file of transaction.reader(collection).scanRuns('records', ringRanges))
    yield { indexId: 0, isPlaced: false, file };
  for (const index of collection.indexes.filter(({ state }) => state === 'ready'))
    for (const isPlaced of index.unique || index.global ? [false, true] : [false])
      for await (const file of transaction
        .reader(collection)
        .scanRuns({ index, isPlaced }, ringRanges))
        yield { indexId: index.id, isPlaced, file };
}

/** Returns the token of a version that names its history. Damage to the change log must not prevent a full backup. */
async function withHistory(store: ChangeFeed, version: ResumeToken): Promise<ResumeToken> {
  try {
    return (await readPage(store, { after: 'now', upTo: version, limit: 1, needs })).next;
  } catch (error) {
    if (hasCode(error, 'DATA_CORRUPT')) return version;
    throw error;
  }
}

function overtaken(): Error {
  return themisError('SNAPSHOT_TOO_OLD', {
    message: 'a collection was dropped or altered during the backup',
  });
}

/** Yields the lines, followed by the `$end` line. */
async function* asPiece({ env, queries }: OpenDatabase, lines: Lines<BackupEnd>): Lines {
  const withEnd = async function* (): Lines {
    yield line({ $end: yield* lines });
  };
  const slice = TimeSlice.forCaller(env, { scheduler: queries.scheduler });
  for await (const chunk of withEnd()) {
    yield chunk;
    // With cached records and a fast reader, this loop would otherwise never yield to the event loop.
    await slice.pause();
  }
}

function line(value: unknown): string {
  return `${stringifyLosslessly(value)}\n`;
}

function catalogOf({ catalog }: Transaction): CatalogView {
  assert(catalog instanceof CatalogView, 'a backup reads the whole catalog');
  return catalog;
}

/** A promoted cluster keeps the address of its old primary in this system collection, until that is read-only. */
export const fencingCollection = 'fencing';

/** The role of a cluster, its slots, its notifications, its keys for signatures, its receipts and its credentials for other servers do not pass to a copy. */
function isBackedUp(namespace: string, name: string): boolean {
  return namespace === systemNamespace
    ? ![
        ...readOnlyRoles,
        partialMarker,
        fencingCollection,
        'replication',
        'notifications',
        'logical_messages',
        'signing_key',
        'erasure_key',
        'erasure_receipts',
        'standby_positions',
      ].includes(name)
    : !isTemporary(name);
}

const needs = ({ namespace, name }: CollectionInfo): boolean => isBackedUp(namespace, name);

/** Whether a standby copies a collection. Of the system's, it needs only the users and the erasures. */
export function isFollowed({
  namespace,
  name,
  state,
}: Pick<CollectionInfo, 'namespace' | 'name' | 'state'>): boolean {
  return (
    state !== 'hidden' &&
    (namespace === systemNamespace
      ? name === 'access' || name === erasuresCollection
      : !isTemporary(name))
  );
}

function allCollections(transaction: Transaction): readonly CollectionInfo[] {
  return catalogOf(transaction)
    .all()
    .filter(({ namespace, name }) => isBackedUp(namespace, name));
}

interface HeadBounds {
  readonly after: ResumeToken | undefined;
  readonly to: ResumeToken;
  readonly timeMs: number;
  readonly scope: BackupScope;
  readonly period: Period;
}

function headOf(store: Store, transaction: Transaction, bounds: HeadBounds): BackupHead {
  const { catalog, readTimestamp } = transaction;
  const { after, to, timeMs, scope } = bounds;
  const graphs = catalog.namespaces().flatMap((namespace) =>
    catalog.graphs(namespace).map(({ name, edgeDefinitions, orphanCollections }) => ({
      namespace,
      name,
      edgeDefinitions,
      orphanCollections,
    })),
  );
  return {
    format: backupFormat,
    kind: after === undefined ? 'full' : 'changes',
    ...(after === undefined ? {} : { from: after }),
    to,
    version: formatTimestamp(readTimestamp),
    timeMs,
    collections: allCollections(transaction).map((collection) => declarationOf(store, collection)),
    graphs,
    analyzers: catalog.namespaces().flatMap((namespace) => catalog.analyzers(namespace)),
    colocated: catalog.namespaces().filter((namespace) => catalog.isColocated(namespace)),
    ...(store.placement && { policies: store.placement.policies }),
    ...(scope.omitted && { omitted: scope.omitted }),
  };
}

function declarationOf(store: Store, collection: CollectionInfo): BackedUpCollection {
  return {
    id: collection.id,
    namespace: collection.namespace,
    spec: specOf(collection),
    indexes: collection.indexes
      .filter(({ state }) => state === 'ready')
      .map((index) => ({ id: index.id, ...indexSpecOf(index) })),
    ...(collection.colocatedIn !== undefined && { isColocated: true }),
    ...(collection.layout && { layout: collection.layout }),
    ...(collection.state === 'hidden' && { isHidden: true }),
    count: store.statistics.approximateCount(collection),
  };
}

async function* documentsOf(
  database: OpenDatabase,
  transaction: Transaction,
  collections: readonly CollectionInfo[],
  ringRanges?: readonly TokenRange[],
): Lines<BackupEnd> {
  let count = 0;
  for (const [n, collection] of collections.entries()) {
    if (collection.model === 'timeseries') continue;
    yield line({ $collection: n });
    count += yield* linesOf(
      database,
      recordsOf(database.store, transaction, collection, ringRanges),
    );
  }
  return { count };
}

/**
 * Scans a collection. A shard loses the snapshot when its leader changes, and a snapshot does not see the repair of a
 * damaged file. The scan then continues in the history, which has the same records in the same order.
 */
async function* recordsOf(
  store: Store,
  snapshot: Transaction,
  collection: CollectionInfo,
  ringRanges: readonly TokenRange[] | undefined,
): AsyncGenerator<StoredRecord[], void> {
  let done = 0;
  let failures = 0;
  for (let isFirst = true; ; isFirst = false) {
    let history: Transaction | undefined;
    try {
      if (!isFirst) history = await store.beginSnapshot({ asOf: snapshot.readTimestamp });
      const transaction = history ?? snapshot;
      const info = history ? unchangedSince(history, collection.id) : collection;
      const batchRows = await batchRowsOf(transaction, info, ringRanges);
      let seen = 0;
      for await (const batch of transaction.reader(info).scan({ ringRanges, batchRows })) {
        const rest = batch.slice(done - seen);
        seen += batch.length;
        if (rest.length === 0) continue;
        done = seen;
        failures = 0;
        yield rest;
      }
      return;
    } catch (error) {
      if (!hasCode(error, 'WRITE_CONFLICT') || ++failures === attemptsMax) throw error;
    } finally {
      history?.rollback();
    }
  }
}

async function* linesOf(
  { queries }: OpenDatabase,
  records: AsyncGenerator<StoredRecord[], void>,
): Lines<number> {
  const piece = new ByteWriter();
  let count = 0;
  for await (const batch of inSmallBatches(records)) {
    const turn = queries.scheduler.admit(undefined);
    if (turn !== undefined) await turn;
    piece.length = 0;
    for (const record of batch) {
      writeRecordJson(piece, record);
      piece.u8(newline);
    }
    count += batch.length;
    yield piece.slice();
  }
  return count;
}

/**
 * Returns the number of rows that make up about 1 MiB. Each batch passes through three other threads, to be read,
 * compressed and written, and a scan of ring ranges would otherwise use very small ones.
 */
async function batchRowsOf(
  transaction: Transaction,
  collection: CollectionInfo,
  ringRanges: readonly TokenRange[] | undefined,
): Promise<number> {
  let rowBytes = 512;
  for await (const sample of transaction.reader(collection).scan({ ringRanges, limit: 32 }))
    for (const { byteLength } of sample) rowBytes = Math.max(rowBytes, byteLength);
  return Math.ceil(2 ** 20 / rowBytes);
}

async function* pointsOf(
  transaction: Transaction,
  collections: readonly CollectionInfo[],
  ringRanges?: readonly TokenRange[],
): Lines<BackupEnd> {
  let count = 0;
  for (const [n, collection] of collections.entries()) {
    if (collection.model !== 'timeseries') continue;
    yield line({ $collection: n });
    for await (const batch of transaction.reader(collection).scan({ ringRanges })) {
      for (const series of batch) {
        for await (const points of copiedPoints(transaction, collection, series.uuid)) {
          yield line({ $points: backedUpPoints(series.uuid, series.document(), points) });
          count += points.times.length;
        }
      }
    }
  }
  return { count };
}

async function* copiedPoints(
  transaction: Transaction,
  collection: CollectionInfo,
  series: Uuid,
): AsyncGenerator<Points | EncryptedPoints, void> {
  const reader = transaction.reader(collection);
  if (collection.encryption === undefined) return yield* reader.readPoints(series);
  for await (const { points } of reader.scanPoints(series)) yield points;
}

/**
 * The document without derived attributes. `_key` comes first, which distinguishes documents from other
 * lines.
 */
function withoutDerived(document: ValueObject): Record<string, Value> {
  const out = makeObject();
  assert(document['_key'] !== undefined, 'B3: a backed-up document has no _key');
  out['_key'] = document['_key']!;
  for (const name of Object.keys(document)) {
    if (name !== '_id' && name !== '_rev' && name !== '_urn') out[name] = document[name]!;
  }
  return out;
}

function backedUpPoints(
  series: Uuid,
  document: ValueObject,
  points: Points | EncryptedPoints,
): BackedUpPoints {
  const { _key, ...tags } = withoutDerived(document);
  const times = Array.from(points.times);
  if ('block' in points) {
    const block = toBase64(points.block);
    return { tags, times, values: [], encrypted: { series, block } };
  }
  return {
    tags,
    times,
    values: Array.from(points.values, (value) => (Number.isNaN(value) ? null : value)),
  };
}

type Period = Pick<ChangesRequest, 'after' | 'upTo' | 'omitsShards'>;

async function* changesOf(
  store: ChangeFeed,
  catalog: CatalogView,
  period: Period,
  only?: ReadonlySet<number>,
): Lines<BackupEnd> {
  let count = 0;
  for await (const page of pagesOf(store, period)) {
    const changes = page.changes.filter(({ collectionId }) => only?.has(collectionId!) !== false);
    for (const { points } of changes) count += points?.times.length ?? 1;
    if (changes.length > 0)
      yield changes.map((change) => line({ $change: changeOf(change, catalog) })).join('');
  }
  return { count };
}

/** A read that meets damage fails with a conflict once the damage is repaired. */
async function readPage(store: ChangeFeed, request: ChangesRequest): Promise<ChangesPage> {
  for (let attempt = 1; ; attempt++)
    try {
      return await store.readChanges(request);
    } catch (error) {
      if (!hasCode(error, 'WRITE_CONFLICT') || attempt === attemptsMax) throw error;
    }
}

async function* pagesOf(
  store: ChangeFeed,
  request: Omit<ChangesRequest, 'limit'>,
): AsyncGenerator<ChangesPage> {
  for (let { after } = request; ;) {
    const page = await readPage(store, {
      ...request,
      after,
      limit: changesPerRead,
      isForBackup: true,
      needs,
    });
    const changes = page.changes.filter(
      ({ uuid, namespace, collection }) => uuid !== undefined && isBackedUp(namespace, collection),
    );
    yield { ...page, changes };
    if (!page.hasMore) return;
    after = page.next;
  }
}

type Survey = Pick<BackupHead, 'schemaChanges' | 'written' | 'recopied'>;

/**
 * Finds the schema changes and the written collections of a period, which the header lists.
 * @throws CHANGES_TRIMMED
 */
async function surveyChanges(
  store: Store & ChangeFeed,
  catalog: CatalogView,
  period: Period,
): Promise<Survey> {
  const written = new Set<number>();
  const schemaChanges: BackedUpSchemaChange[] = [];
  for await (const { changes, definitions = [] } of pagesOf(store, {
    ...period,
    omitsDocuments: true,
    abridgesLoads: true,
  })) {
    for (const change of definitions) schemaChanges.push(...schemaChangeOf(store, catalog, change));
    for (const { collectionId } of changes) written.add(collectionId!);
  }
  // A shortage of space deletes dropped rows early. After the header, it is too late to ask for a full backup.
  if ([...written].some((id) => catalog.byId(id) === undefined))
    for await (const { changes } of pagesOf(store, period)) changes.forEach(mustBeComplete);
  return { schemaChanges, written: [...written] };
}

/** Returns nothing for a change that concerns only temporary collections. */
function schemaChangeOf(
  store: Store,
  catalog: CatalogView,
  { timestamp, dropped: gone, collections: changed, ...named }: DefinitionChange,
): BackedUpSchemaChange[] {
  const isKept = ({ namespace, name }: CollectionInfo): boolean => isBackedUp(namespace, name);
  // The change log has no data keys. The newest keyring has all that the collection has ever used.
  const withKeys = (info: CollectionInfo): CollectionInfo => {
    const keyring = catalog.entry(info.id)?.info.encryption?.keyring;
    return keyring && info.encryption
      ? { ...info, encryption: { ...info.encryption, keyring } }
      : info;
  };
  const dropped = gone.filter(isKept).map(({ id }) => id);
  const collections = changed.filter(isKept).map((each) => declarationOf(store, withKeys(each)));
  if (dropped.length + collections.length + Object.keys(named).length === 0) return [];
  return [{ version: formatTimestamp(timestamp), dropped, collections, ...named }];
}

function mustBeComplete({
  operation,
  key,
  document,
  namespace,
  collection,
  isErased,
}: Change): void {
  if (isErased === true || (operation === 'remove' ? key : document) !== undefined) return;
  throw themisError('CHANGES_TRIMMED', {
    message: `the changed documents of ${namespace}/${collection} are no longer kept: make a full backup`,
  });
}

function changeOf(change: Change, catalog: CatalogView): BackedUpChange {
  mustBeComplete(change);
  const { collectionId, timestamp, operation, uuid, key, document, points } = change;
  const [id, version] = [collectionId!, formatTimestamp(timestamp)];
  if (operation === 'remove')
    return key === undefined
      ? { id, version, remove: uuid!, isUuid: true }
      : { id, version, remove: key };
  if (points !== undefined)
    return { id, version, points: backedUpPoints(uuid!, document!, points) };
  // A restore hides the digits again only in columns.
  const isRow = catalog.entry(id)?.info.columns !== undefined;
  return {
    id,
    version,
    put: withoutDerived(isRow ? (withDigits(document!, 'shown') as ValueObject) : document!),
  };
}
