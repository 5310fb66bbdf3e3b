// Online logical backup. A backup is a full part followed by any number of incremental parts;
// `format.ts` defines their lines and `restore.ts` reads them.
//
// 1. Open an MVCC snapshot. In the same event loop turn, take a resume token for the current end of the
// change log.
// 2. Write the header: the catalog as of the snapshot, and the token. An incremental part also lists the
// schema changes since the previous one, so that a recovery knows the catalog at any time in between.
// 3. For a full part, scan every collection in the snapshot. For an incremental part, copy the change
// log from the previous part's token up to the new one.
// 4. Write all time series points, which the change log does not contain.
// 5. Write the `$end` line. This is the commit point: restore rejects a part without it.
//
// The shards can share step 3 of a full part: each writes its documents as of the header's version, as a
// piece of its own (see `documentsAsOf`).
//
// A backup writes nothing to the database, so a crash at any step leaves only an incomplete part.
//
// Invariants:
// B1. The snapshot and the token describe the same state, so consecutive parts neither skip nor repeat
// a change.
// B2. Documents are copied as stored, so encrypted attributes stay encrypted.
// B3. Every document line has a `_key`, which distinguishes it from control lines.
// B4. A part omits indexes that are still being built, because such a build may yet fail.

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
  utf8Decode,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { isTemporary } from '@themisdb/models';
import { stringifyLosslessly, themisError } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import {
  formatTimestamp,
  tryTimestamp,
  writeRecordJson,
  type Change,
  type ChangeFeed,
  type ChangesPage,
  type ChangesRequest,
  type CollectionInfo,
  type DefinitionChange,
  type ResumeToken,
  type Store,
  type Transaction,
} from '@themisdb/storage';
import {
  backupFormat,
  type BackedUpChange,
  type BackedUpCollection,
  type BackedUpSchemaChange,
  type BackupEnd,
  type BackupHead,
} from '../format/format.ts';

const changesPerRead = 1000;
const newline = 10;

/**
 * Streams one part of a backup, in the format of `format.ts`. Writes can continue meanwhile.
 *
 * @param after The `to` token of the previous part for an incremental backup, or undefined for a full one.
 * @throws CHANGES_TRIMMED if the changes since `after` are no longer retained; take a full backup instead.
 * @throws INVALID_FIELD if `after` is ahead of this database's change log.
 * @example
 * for await (const lines of backUp(session, undefined)) await file.write(lines);
 */
export async function* backUp(
  session: Session,
  after: ResumeToken | undefined,
): AsyncGenerator<string> {
  const snapshot = await BackupSnapshot.open(session.database, { after });
  try {
    yield* snapshot.whole();
  } finally {
    snapshot.close();
  }
}

export interface BackupOptions {
  /** The `to` token of the previous part. Undefined for a full backup. */
  readonly after?: ResumeToken | undefined;
  /**
   * Whether writes that a later drop or truncation has erased are recorded as a gap. By default, they require a
   * full backup.
   */
  readonly acceptsGaps?: boolean | undefined;
}

/** The share of a full backup that one shard writes. */
export interface DocumentsRequest {
  /** The version in the backup's header. */
  readonly version: string;
  /** The ids of the collections in the header, in the same order. */
  readonly collectionIds: readonly number[];
  readonly ringRanges: readonly TokenRange[];
}

type Lines<Result = void> = AsyncGenerator<string, Result>;

/** The consistent state from which one part of a backup is written, whole or in pieces. Close it after use. */
export class BackupSnapshot {
  readonly head: BackupHead;
  /** The periods in which a collection cannot be restored, because a drop or a truncation has erased its writes. */
  readonly gaps: readonly Gap[];
  readonly #database: OpenDatabase;
  readonly #transaction: Transaction;
  readonly #collections: readonly CollectionInfo[];
  readonly #erased: Erasures;

  private constructor(
    database: OpenDatabase,
    transaction: Transaction,
    { erased, gaps, schemaChanges, ...bounds }: HeadBounds & Survey,
  ) {
    this.#database = database;
    this.#transaction = transaction;
    this.#collections = allCollections(transaction);
    this.#erased = erased;
    this.gaps = gaps;
    this.head = {
      ...headOf(database.store, transaction, bounds),
      ...(schemaChanges.length > 0 && { schemaChanges }),
    };
  }

  /** @throws The errors of `backUp`. */
  static async open(
    database: OpenDatabase,
    { after, acceptsGaps = false }: BackupOptions,
  ): Promise<BackupSnapshot> {
    database.mustBeOpen();
    const { store, env } = database;
    if (after !== undefined) await mustNotBeAheadOfLog(store, after);
    const timeMs = env.clock.nowMs();
    // B2: read the store directly. A backup includes everything, even users, regardless of the caller's
    // collection grants.
    const transaction = await store.beginSnapshot({ readOnly: true });
    try {
      const to = await store.changesEnd(transaction);
      const survey = await surveyChanges(store, { after, to, acceptsGaps });
      return new BackupSnapshot(database, transaction, { after, to, timeMs, ...survey });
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
  whole({ omitsPoints = false }: { readonly omitsPoints?: boolean } = {}): Lines {
    return asPiece(this.#database, this.#body(omitsPoints));
  }

  /** Yields the first piece of a divided part, which has only the header. */
  *header(): Generator<string> {
    yield line({ $backup: this.head }) + line({ $end: { count: 0 } });
  }

  /** Yields a piece with the documents in some ranges of the hash ring. */
  documents(ringRanges: readonly TokenRange[]): Lines {
    const lines = documentsOf(this.#transaction, this.#collections, ringRanges);
    return asPiece(this.#database, lines);
  }

  /** Yields a piece with all time series points. */
  points(): Lines {
    return asPiece(this.#database, pointsOf(this.#transaction, this.#collections));
  }

  close(): void {
    this.#transaction.rollback();
  }

  async *#body(omitsPoints: boolean): Lines<BackupEnd> {
    const { from, to } = this.head;
    yield line({ $backup: this.head });
    const { count } = yield* from === undefined
      ? documentsOf(this.#transaction, this.#collections)
      : changesOf(this.#database.store, { after: from, upTo: to }, this.#erased);
    if (omitsPoints) return { count };
    const { count: points } = yield* pointsOf(this.#transaction, this.#collections);
    return { count: count + points, points };
  }
}

/**
 * Yields the same piece as `BackupSnapshot.documents`, but on any node, by reading the history.
 *
 * @throws SNAPSHOT_TOO_OLD if the version is no longer retained, or a collection has since been dropped or truncated.
 */
export async function* documentsAsOf(
  database: OpenDatabase,
  { version, collectionIds, ringRanges }: DocumentsRequest,
): Lines {
  database.mustBeOpen();
  const transaction = await database.store.beginSnapshot({ asOf: tryTimestamp(version)! });
  try {
    const collections = collectionIds.map((id) => {
      const found = transaction.catalog.byId(id);
      if (found !== undefined) return found;
      throw themisError('SNAPSHOT_TOO_OLD', {
        message: 'a collection was dropped during the backup',
      });
    });
    yield* asPiece(database, documentsOf(transaction, collections, ringRanges));
  } finally {
    transaction.rollback();
  }
}

/** Yields the lines, followed by the `$end` line. */
async function* asPiece({ env }: OpenDatabase, lines: Lines<BackupEnd>): Lines {
  const withEnd = async function* (): Lines {
    yield line({ $end: yield* lines });
  };
  for await (const chunk of withEnd()) {
    yield chunk;
    // With cached records and a fast reader, this loop would otherwise never yield to the event loop.
    await env.timers.yield();
  }
}

function line(value: unknown): string {
  return `${stringifyLosslessly(value)}\n`;
}

function allCollections({ catalog }: Transaction): readonly CollectionInfo[] {
  return catalog
    .namespaces()
    .flatMap((namespace) => catalog.collections(namespace))
    .filter(({ name }) => !isTemporary(name));
}

interface HeadBounds {
  readonly after: ResumeToken | undefined;
  readonly to: ResumeToken;
  readonly timeMs: number;
}

function headOf(store: Store, transaction: Transaction, bounds: HeadBounds): BackupHead {
  const { catalog, readTimestamp } = transaction;
  const { after, to, timeMs } = bounds;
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
  };
}

function declarationOf(store: Store, collection: CollectionInfo): BackedUpCollection {
  return {
    namespace: collection.namespace,
    spec: specOf(collection),
    indexes: collection.indexes.filter(({ state }) => state === 'ready').map(indexSpecOf),
    count: store.approximateCount(collection),
  };
}

async function* documentsOf(
  transaction: Transaction,
  collections: readonly CollectionInfo[],
  ringRanges?: readonly TokenRange[],
): Lines<BackupEnd> {
  const piece = new ByteWriter();
  let count = 0;
  for (const [n, collection] of collections.entries()) {
    if (collection.model === 'timeseries') continue;
    yield line({ $collection: n });
    const batchRows = await batchRowsOf(transaction, collection, ringRanges);
    for await (const batch of inSmallBatches(
      transaction.scan(collection, { ringRanges, batchRows }),
    )) {
      piece.length = 0;
      for (const record of batch) {
        writeRecordJson(piece, record);
        piece.u8(newline);
      }
      count += batch.length;
      yield utf8Decode(piece.subarray());
    }
  }
  return { count };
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
  for await (const sample of transaction.scan(collection, { ringRanges, limit: 32 }))
    for (const { byteLength } of sample) rowBytes = Math.max(rowBytes, byteLength);
  return Math.ceil(2 ** 20 / rowBytes);
}

async function* pointsOf(
  transaction: Transaction,
  collections: readonly CollectionInfo[],
): Lines<BackupEnd> {
  let count = 0;
  for (const [n, collection] of collections.entries()) {
    if (collection.model !== 'timeseries') continue;
    yield line({ $collection: n });
    for await (const batch of transaction.scan(collection)) {
      for (const series of batch) {
        const { _key, ...tags } = withoutDerived(series.document());
        for await (const { times, values } of transaction.readPoints(collection, series.uuid)) {
          yield line({ $points: { tags, times: Array.from(times), values: Array.from(values) } });
          count += times.length;
        }
      }
    }
  }
  return { count, points: count };
}

/**
 * The document without derived attributes. `_key` comes first, which distinguishes documents from other
 * lines.
 */
export function withoutDerived(document: ValueObject): Record<string, Value> {
  const out = makeObject();
  assert(document['_key'] !== undefined, 'B3: a backed-up document has no _key');
  out['_key'] = document['_key']!;
  for (const name of Object.keys(document)) {
    if (name !== '_id' && name !== '_rev' && name !== '_urn') out[name] = document[name]!;
  }
  return out;
}

/**
 * The URN prefix of entities in time series collections. Changes to these entities are left out of a
 * backup, because points are backed up separately.
 */
const series = 'urn:themis:timeseries:';

/** The version of the last drop or truncation of each collection, by `namespace/name`. */
type Erasures = ReadonlyMap<string, bigint>;

async function* changesOf(
  store: Store & ChangeFeed,
  request: Pick<ChangesRequest, 'after' | 'upTo'>,
  erased: Erasures,
): Lines<BackupEnd> {
  let count = 0;
  const inGap = new Set<string>();
  for await (const { changes } of pagesOf(store, request)) {
    let chunk = '';
    for (const change of changes) {
      const { namespace, collection, timestamp, uuid } = change;
      const name = `${namespace}/${collection}`;
      if (uuid === undefined) inGap.delete(name);
      else if (inGap.has(name)) continue;
      const isErased = lacksDocument(change) && timestamp < (erased.get(name) ?? 0n);
      if (isErased) inGap.add(name);
      const $change: BackedUpChange = isErased
        ? { namespace, collection, version: formatTimestamp(timestamp), operation: 'gap' }
        : changeOf(change);
      chunk += line({ $change });
      count++;
    }
    if (chunk !== '') yield chunk;
  }
  return { count };
}

function lacksDocument({ operation, document }: Change): boolean {
  return (operation === 'insert' || operation === 'update') && document === undefined;
}

async function* pagesOf(
  store: Store & ChangeFeed,
  request: Omit<ChangesRequest, 'limit'>,
): AsyncGenerator<ChangesPage> {
  for (let { after } = request; ;) {
    const page = await store.readChanges({
      ...request,
      after,
      limit: changesPerRead,
    });
    const changes = page.changes.filter(
      (change) => change.urn?.startsWith(series) !== true && !isTemporary(change.collection),
    );
    yield { ...page, changes };
    if (!page.hasMore) return;
    after = page.next;
  }
}

/** The versions from the first lost write of a collection to the drop or truncation that erased it. */
export interface Gap {
  /** As `namespace/name`. */
  readonly collection: string;
  readonly from: bigint;
  readonly to: bigint;
}

interface Survey {
  readonly erased: Erasures;
  readonly gaps: readonly Gap[];
  readonly schemaChanges: readonly BackedUpSchemaChange[];
}

/**
 * Finds the schema changes between `after` and `to`, and checks that a restore can replay the other changes.
 * The check runs before the backup's header is written. Once the response has begun, it is too late to tell the
 * client to take a full backup instead.
 *
 * @throws CHANGES_TRIMMED
 */
async function surveyChanges(
  store: Store & ChangeFeed,
  { after, to, acceptsGaps }: BackupOptions & { readonly to: ResumeToken },
): Promise<Survey> {
  const written = new Map<string, bigint>();
  const erased = new Map<string, bigint>();
  const [gaps, schemaChanges]: [Gap[], BackedUpSchemaChange[]] = [[], []];
  if (after === undefined) return { erased, gaps, schemaChanges };
  const request = { after, upTo: to, omitsDocuments: true, includesDefinitions: true };
  for await (const { changes, definitions = [] } of pagesOf(store, request)) {
    for (const change of definitions) schemaChanges.push(...schemaChangeOf(store, change));
    for (const { namespace, collection, operation, uuid, timestamp } of changes) {
      const name = `${namespace}/${collection}`;
      if ((operation === 'insert' || operation === 'update') && !written.has(name))
        written.set(name, timestamp);
      if (uuid !== undefined) continue;
      erased.set(name, timestamp);
      // Truncating or rewriting a collection also deletes the document versions that its earlier
      // changes refer to.
      if (operation === 'rewrite' || (written.has(name) && acceptsGaps !== true))
        throw themisError('CHANGES_TRIMMED', {
          message: `the changes of ${name} before its ${operation} are no longer kept: make a full backup`,
          details: operation === 'rewrite' ? { rewritten: name } : {},
        });
      if (written.has(name))
        gaps.push({ collection: name, from: written.get(name)!, to: timestamp });
      written.delete(name);
    }
  }
  return { erased, gaps, schemaChanges };
}

/** Returns nothing for a change that concerns only temporary or hidden collections. */
function schemaChangeOf(
  store: Store,
  { timestamp, dropped: gone, collections: changed, ...named }: DefinitionChange,
): BackedUpSchemaChange[] {
  const isKept = ({ name }: CollectionInfo): boolean => !isTemporary(name);
  const dropped = gone.filter(isKept).map(({ namespace, name }) => `${namespace}/${name}`);
  const collections = changed.filter(isKept).map((each) => declarationOf(store, each));
  if (dropped.length + collections.length + Object.keys(named).length === 0) return [];
  return [{ version: formatTimestamp(timestamp), dropped, collections, ...named }];
}

function changeOf(change: Change): BackedUpChange {
  const { namespace, collection, timestamp, operation, uuid, document } = change;
  assert(operation !== 'rewrite', 'a rewrite requires a full backup');
  const isWrite = operation === 'insert' || operation === 'update';
  if (lacksDocument(change)) {
    throw themisError('CHANGES_TRIMMED', {
      message: 'the changed documents are no longer kept: make a full backup',
    });
  }
  return {
    namespace,
    collection,
    version: formatTimestamp(timestamp),
    operation: isWrite ? 'put' : operation,
    ...(uuid === undefined ? {} : { uuid }),
    ...(document === undefined ? {} : { document: withoutDerived(document) }),
  };
}
