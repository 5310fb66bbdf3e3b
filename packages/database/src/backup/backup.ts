// Online logical backup. A backup is a full part followed by any number of incremental parts;
// `format.ts` defines their lines and `restore.ts` reads them.
//
// 1. Open an MVCC snapshot. In the same event loop turn, take a resume token for the current end of the
// change log.
// 2. Write the header: the catalog as of the snapshot, and the token.
// 3. For a full part, scan every collection in the snapshot. For an incremental part, copy the change
// log from the previous part's token up to the new one.
// 4. Write all time series points, which the change log does not contain.
// 5. Write the `$end` line. This is the commit point: restore rejects a part without it.
//
// A backup writes nothing to the database, so a crash at any step leaves only an incomplete part.
//
// Invariants:
// B1. The snapshot and the token describe the same state, so consecutive parts neither skip nor repeat
// a change.
// B2. Documents are copied as stored, so encrypted attributes stay encrypted.
// B3. Every document line has a `_key`, which distinguishes it from control lines.
// B4. A part omits indexes that are still being built, because such a build may yet fail.

import { assert, makeObject, type Value, type ValueObject } from '@themisdb/base';
import { stringifyJson, themisError } from '@themisdb/protocol';
import {
  formatTimestamp,
  type Change,
  type ChangesRequest,
  type ResumeToken,
  type CollectionInfo,
  type ChangeFeed,
  type Store,
  type Transaction,
} from '@themisdb/storage';
import { mustNotBeAheadOfLog } from '../changes/changes.ts';
import { indexSpecOf, specOf } from '../collections/declarations.ts';
import { inSmallBatches } from '../lookup/small-batches.ts';
import type { Session } from '../session/session.ts';
import {
  backupFormat,
  type BackedUpChange,
  type BackedUpCollection,
  type BackupHead,
} from './format.ts';

const changesPerRead = 1000;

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
  for await (const piece of chunksOf(session, after)) {
    yield piece;
    // With cached records and a fast reader, this loop would otherwise never yield to the event loop.
    await session.database.env.timers.yield();
  }
}

async function* chunksOf(session: Session, after: ResumeToken | undefined): AsyncGenerator<string> {
  // B1: there must be no `await` between opening the snapshot and taking the token.
  session.database.mustBeOpen();
  const { store } = session.database;
  if (after !== undefined) mustNotBeAheadOfLog(store, after);
  // B2: read the store directly. A backup includes everything, even users, regardless of the caller's
  // collection grants.
  const transaction = await store.beginSnapshot({ readOnly: true });
  try {
    const to = await store.changesEnd(transaction);

    if (after !== undefined) await mustBeReplayable(store, after, to);
    const collections = allCollections(transaction);
    yield line({ $backup: headOf(store, transaction, { collections, after, to }) });
    const count = yield* after === undefined
      ? documentsOf(transaction, collections)
      : changesOf(store, after, to);
    const points = yield* pointsOf(transaction, collections);
    yield line({ $end: { count: count + points } });
  } finally {
    transaction.rollback();
  }
}

function line(value: unknown): string {
  return `${stringifyJson(value as Value)}\n`;
}

function allCollections({ catalog }: Transaction): readonly CollectionInfo[] {
  return catalog.namespaces().flatMap((namespace) => catalog.collections(namespace));
}

function headOf(
  store: Store,
  { catalog, readTimestamp }: Transaction,
  parts: {
    readonly collections: readonly CollectionInfo[];
    readonly after: ResumeToken | undefined;
    readonly to: ResumeToken;
  },
): BackupHead {
  const { after, to } = parts;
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
    collections: parts.collections.map((collection) => declarationOf(store, collection)),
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
): AsyncGenerator<string, number> {
  let count = 0;
  for (const [n, collection] of collections.entries()) {
    if (collection.model === 'timeseries') continue;
    yield line({ $collection: n });
    for await (const batch of inSmallBatches(transaction.scan(collection))) {
      let piece = '';
      for (const record of batch) piece += line(withoutDerived(record.document()));
      count += batch.length;
      yield piece;
    }
  }
  return count;
}

async function* pointsOf(
  transaction: Transaction,
  collections: readonly CollectionInfo[],
): AsyncGenerator<string, number> {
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
  return count;
}

/**
 * The document without derived attributes. `_key` comes first, which distinguishes documents from other
 * lines.
 */
function withoutDerived(document: ValueObject): ValueObject {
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
 * backup, because every part of the backup contains all points anyway.
 */
const series = 'urn:themis:timeseries:';

async function* changesOf(
  store: Store & ChangeFeed,
  after: ResumeToken,
  upTo: ResumeToken,
): AsyncGenerator<string, number> {
  let count = 0;
  for await (const changes of pagesOf(store, { after, upTo })) {
    if (changes.length > 0)
      yield changes.map((change) => line({ $change: changeOf(change) })).join('');
    count += changes.length;
  }
  return count;
}

async function* pagesOf(
  store: Store & ChangeFeed,
  request: Omit<ChangesRequest, 'limit'>,
): AsyncGenerator<readonly Change[]> {
  for (let { after } = request; ;) {
    const { changes, next, hasMore } = await store.readChanges({
      ...request,
      after,
      limit: changesPerRead,
    });
    yield changes.filter((change) => change.urn?.startsWith(series) !== true);
    if (!hasMore) return;
    after = next;
  }
}

/**
 * Checks that the changes between `after` and `upTo` can still be replayed by a restore. The check runs
 * before the backup's header is written. Once the response has begun, it is too late to tell the client
 * to take a full backup instead.
 *
 * @throws CHANGES_TRIMMED
 */
async function mustBeReplayable(
  store: Store & ChangeFeed,
  after: ResumeToken,
  upTo: ResumeToken,
): Promise<void> {
  const written = new Set<string>();
  for await (const changes of pagesOf(store, { after, upTo, omitsDocuments: true })) {
    for (const { namespace, collection, operation, uuid } of changes) {
      const name = `${namespace}/${collection}`;
      if (operation === 'insert' || operation === 'update') written.add(name);
      // Truncating or rewriting a collection also deletes the document versions that its earlier
      // changes refer to.
      if (operation === 'rewrite' || (uuid === undefined && written.has(name)))
        throw themisError('CHANGES_TRIMMED', {
          message: `the changes of ${name} before its ${operation} are no longer kept: make a full backup`,
        });
    }
  }
}

function changeOf(change: Change): BackedUpChange {
  const { namespace, collection, timestamp, operation, uuid, document } = change;
  assert(operation !== 'rewrite', 'a rewrite requires a full backup');
  const isWrite = operation === 'insert' || operation === 'update';
  if (isWrite && document === undefined) {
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
