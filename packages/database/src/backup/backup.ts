import { makeObject, type Value, type ValueObject } from '@themisdb/base';
import { stringifyJson, themisError } from '@themisdb/protocol';
import {
  formatTimestamp,
  vectorSpecOf,
  type Change,
  type ChangeToken,
  type CollectionInfo,
  type Store,
  type Transaction,
} from '@themisdb/storage';
import { mustHaveReached } from '../changes/changes.ts';
import type { Session } from '../session.ts';
import {
  backupFormat,
  type BackedUpChange,
  type BackedUpCollection,
  type BackupHead,
} from './format.ts';

const changesPerRead = 1000;

/**
 * Yields a snapshot of the whole database as the lines described in `format.ts`, or only the changes
 * since the token `after`. Writes can continue meanwhile. CHANGES_TRIMMED when those changes are no
 * longer kept: then a full backup is needed. INVALID_FIELD for a token of another database.
 */
export async function* backUp(
  session: Session,
  after: ChangeToken | undefined,
): AsyncGenerator<string> {
  for await (const piece of piecesOf(session, after)) {
    yield piece;
    // With cached records and a fast reader nothing else would give other requests a turn.
    await session.database.env.timers.yield();
  }
}

async function* piecesOf(session: Session, after: ChangeToken | undefined): AsyncGenerator<string> {
  await session.refresh();
  // There is no `await` between the next statements, so the token belongs to the snapshot.
  session.database.mustBeOpen();
  const { store } = session.database;
  if (after !== undefined) mustHaveReached(store, after);
  // A backup has everything, users included, whatever collections the caller may read.
  const transaction = store.begin({ readOnly: true });
  const to = store.changesEnd();
  try {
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
    readonly after: ChangeToken | undefined;
    readonly to: ChangeToken;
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
  };
}

function declarationOf(store: Store, collection: CollectionInfo): BackedUpCollection {
  const { namespace, name, model, type, schema, columns, foreignKeys } = collection;
  const { retention, encryption } = collection;
  const vector = vectorSpecOf(collection);
  return {
    namespace,
    spec: { name, model, type, schema, columns, foreignKeys, vector, retention, encryption },
    indexes: collection.indexes.map((index) => ({
      name: index.name,
      type: index.type,
      fields: index.fields,
      unique: index.unique,
      sparse: index.sparse,
      deduplicate: index.deduplicate,
      storedValues: index.storedValues,
      params: index.params,
    })),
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
    for await (const batch of transaction.scan(collection)) {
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
  out['_key'] = document['_key']!;
  for (const name of Object.keys(document)) {
    if (name !== '_id' && name !== '_rev' && name !== '_urn') out[name] = document[name]!;
  }
  return out;
}

/** Entities that are series come with their points. */
const series = 'urn:themis:timeseries:';

async function* changesOf(
  store: Store,
  after: ChangeToken,
  to: ChangeToken,
): AsyncGenerator<string, number> {
  let count = 0;
  for (let token = after; ;) {
    const { changes, next, hasMore } = await store.readChanges({
      after: token,
      upTo: to,
      limit: changesPerRead,
    });
    const own = changes.filter((change) => change.urn?.startsWith(series) !== true);
    if (own.length > 0) yield own.map((change) => line({ $change: changeOf(change) })).join('');
    count += own.length;
    if (!hasMore) return count;
    token = next;
  }
}

function changeOf(change: Change): BackedUpChange {
  const { namespace, collection, timestamp, operation, uuid, document } = change;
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
