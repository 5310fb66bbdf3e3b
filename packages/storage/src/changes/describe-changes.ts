import type { KvEntry } from '@themisdb/kv';
import { formatUrn, themisError } from '@themisdb/protocol';
import { tokenOf } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import type { CatalogEntry, CatalogView } from '../catalog/catalog.ts';
import type { Change, ChangesRequest, ChangesPage } from '../contract/store.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { isErased, type ChangeRecord } from '../format/change-codec.ts';
import { decodeRemovedKey, keyOfRecord } from '../format/entity-key.ts';
import { isTombstone, timestampOf } from '../format/envelope.ts';
import { CommittedRecord } from '../format/record.ts';
import { rangeOf, type KeySpace } from '../format/keys.ts';
import { storedPointsOf } from '../series/block.ts';
import { columnsAt, definitionAt, nameAt } from '../catalog/layout-history.ts';
import { type Awaitable, PartSize } from '@themisdb/base';
import type { KeyRange } from '../index/range.ts';

/** A change that matches a request's filter. */
export interface FoundChange {
  readonly change: Change;
  readonly collection: CollectionInfo;
  /** The versions to read for `document` and for `previous`. */
  readonly document?: Timestamp | undefined;
  readonly previous?: Timestamp | undefined;
  /** Whether the key of a removed entity has to be read from the history. */
  readonly lacksKey?: boolean;
  /** The detail of a `points` record. */
  readonly block?: Uint8Array | undefined;
}

type Parents = readonly (CollectionInfo | undefined)[];
const noParents: Parents = [];

/** The tables above a partition, which may have been dropped. A parent that no longer exists is undefined. */
function parentsOf(
  { id, namespace, name, sql }: CollectionInfo,
  catalog: CatalogView,
  below: Parents = noParents,
): Parents {
  if (sql?.partitionOf === undefined) return below;
  const parent = catalog.find(namespace, sql.partitionOf);
  // A partition that was restored alone is not attached.
  if (catalog.byId(id) && !parent?.sql?.partitioning?.partitions.some((each) => each.name === name))
    return below;
  return parent?.sql?.partitioning === undefined || below.includes(parent)
    ? [...below, undefined]
    : parentsOf(parent, catalog, [...below, parent]);
}

/** Converts a change record to its public form. Returns undefined if the request filters it out. */
export function findChange(
  catalog: CatalogView,
  request: Omit<ChangesRequest, 'limit'>,
  { operation, collectionId, uuid, previousVersion, detail }: ChangeRecord,
  at: Pick<Change, 'token' | 'timestamp'>,
): FoundChange | undefined {
  const entry = catalog.entry(collectionId);
  if (
    operation === 'load' ||
    operation === 'define' ||
    operation === 'event' ||
    entry === undefined
  )
    return undefined;
  const { isForBackup = false } = request;
  if (!(isForBackup ? isBackedUp(entry, operation) : isInFeed(entry, operation, at.timestamp)))
    return undefined;
  const shape = request.usesLatestColumns === true ? entry.info : definitionAt(entry, at.timestamp);
  // A `rename` is the last event under the old name.
  const name = nameAt(entry, operation === 'rename' ? at.timestamp - 1n : at.timestamp);
  const info = name === shape.name ? shape : { ...shape, name };
  const { namespace, model } = info;
  if (request.namespace !== undefined && request.namespace !== namespace) return undefined;
  const parents = isForBackup ? noParents : parentsOf(entry.info, catalog);
  if (
    request.collection !== undefined &&
    request.collection !== name &&
    !parents.some((parent) => parent?.name === request.collection)
  )
    return undefined;
  // A parent that has been dropped may have had policies.
  const isProtected =
    entry.info.access?.hasRowSecurity === true ||
    parents.some((parent) =>
      parent === undefined ? uuid !== undefined : parent.access?.hasRowSecurity,
    );
  const place = {
    ...at,
    namespace,
    collection: name,
    ...(isForBackup && { collectionId }),
    ...(request.includesDefinition && {
      definition: entry.info,
      columns:
        request.usesLatestColumns === true ? entry.info.columns : columnsAt(entry, at.timestamp),
    }),
    ...(!isForBackup && isProtected && { isProtected }),
  };
  if (operation === 'points') {
    const change: Change = { ...place, operation: detail!.length > 0 ? 'update' : 'remove', uuid };
    return {
      change,
      collection: info,
      block: request.omitsDocuments === true && !isErased(detail) ? undefined : detail,
    };
  }
  const shared = { ...place, operation: operation === 'rename' ? 'rewrite' : operation };
  if (uuid === undefined) return { change: shared, collection: info };
  const urn = formatUrn({ model, namespace, collection: name, uuid });
  const lacksKey = isErased(detail);
  const change = {
    ...shared,
    uuid,
    urn,
    previousVersion,
    ...(detail && !lacksKey && (detail.length > 0 ? decodeRemovedKey(detail) : { isErased: true })),
  };
  const hasDocument = operation !== 'remove' && request.omitsDocuments !== true;
  return {
    change,
    collection: info,
    lacksKey,
    document: hasDocument ? at.timestamp : undefined,
    previous: request.includesPrevious === true ? previousVersion : undefined,
  };
}

function isInFeed(
  { info, publishedAt = 0n }: CatalogEntry,
  operation: ChangeRecord['operation'],
  version: Timestamp,
): boolean {
  return operation !== 'points' && info.state !== 'hidden' && version >= publishedAt;
}

/** A restore needs no abandoned copy, and creates a series with its first point. */
function isBackedUp(
  { info, isDropped }: CatalogEntry,
  operation: ChangeRecord['operation'],
): boolean {
  if (isDropped && info.state === 'hidden') return false;
  return info.model !== 'timeseries' || (operation !== 'insert' && operation !== 'update');
}

/** The snapshot from which a page reads the documents of its changes. */
interface DocumentSource {
  readonly keys: KeySpace;
  readonly reader: {
    get(keys: readonly Uint8Array[]): Awaitable<(Uint8Array | undefined)[]>;
    scan(range: KeyRange, options: { readonly limit: number }): AsyncIterable<KvEntry[]>;
  };
}

/** A page of changes ends once its encoded documents reach this total size. */
const pageBytesMax = 2 * 1024 * 1024;

/**
 * Builds a page of changes with their documents. If the documents are large, the page ends early.
 *
 * @param end The position at which the page ends if all of `found` fits.
 */
export async function changesPage(
  source: DocumentSource,
  found: readonly FoundChange[],
  end: Omit<ChangesPage, 'changes'>,
): Promise<ChangesPage> {
  const changes: Change[] = [];
  let bytes = 0;
  let done = 0;
  const size = new PartSize(32, Infinity, pageBytesMax);
  for (; done < found.length; size.note(done, bytes)) {
    const part = found.slice(done, done + size.count);
    const records = await readVersions(source, part, 'document');
    const earlier = await readVersions(source, part, 'previous');
    const keyless = part.filter(
      (each, i) =>
        each.lacksKey === true || ((each.document ?? each.block) !== undefined && !records[i]),
    );
    const others = await readAnyVersions(source, keyless);
    for (const [i, each] of part.entries()) {
      const { change, collection, block } = each;
      if (bytes >= pageBytesMax)
        return { ...end, changes, next: changes.at(-1)!.token, hasMore: true };
      done++;
      const [keyed, before] = [records[i] ?? others.get(each), earlier[i]];
      if (isErased(block) || (each.lacksKey === true && keyed === undefined)) {
        if (changes.length > 0)
          return { ...end, changes, next: changes.at(-1)!.token, hasMore: true };
        throw themisError('CHANGES_TRIMMED', {
          message: `the change ${change.token} is no longer retained, because a placement policy has moved its data to another region`,
          details: { oldest: change.token },
        });
      }
      const record = block === undefined ? records[i] : keyed;
      const points = block?.length ? storedPointsOf(block) : undefined;
      const isGone = records[i] === null || (block?.length === 0 && keyed === undefined);
      bytes += 2 * (points?.times.byteLength ?? 0);
      changes.push({
        ...change,
        ...(isGone && { operation: 'remove', isErased: true }),
        ...(keyed && keyOfRecord(collection, keyed)),
        ...(record && { document: record.document() }),
        ...(points && { points }),
        ...(before && { previous: before.document() }),
      });
      bytes += (record?.byteLength ?? 0) + (before?.byteLength ?? 0);
    }
  }
  return { changes, ...end };
}

/** Reads the document version that each change wrote or replaced, from the current records or from history. An erased one is null. */
async function readVersions(
  { reader, keys }: DocumentSource,
  found: readonly FoundChange[],
  side: 'document' | 'previous',
): Promise<(CommittedRecord | null | undefined)[]> {
  const wanted = found.flatMap(({ change, collection, [side]: version }, i) => {
    if (version === undefined) return [];
    const uuid = change.uuid!;
    const key = keys.record(collection.id, tokenOf(collection, uuid), uuid);
    return [{ i, collection, key, version }];
  });
  if (wanted.length === 0) return [];
  const records: (CommittedRecord | null | undefined)[] = [];
  const put = ({ i, collection, key }: (typeof wanted)[number], value: Uint8Array): void => {
    records[i] = isTombstone(value) ? null : new CommittedRecord(collection, key, value);
  };
  const current = await reader.get(wanted.map(({ key }) => key));
  const superseded = wanted.filter((each, at) => {
    const value = current[at];
    if (value === undefined || timestampOf(value) !== each.version) return true;
    put(each, value);
    return false;
  });
  if (superseded.length === 0) return records;
  const old = await reader.get(superseded.map(({ key, version }) => keys.history(key, version)));
  superseded.forEach((each, at) => {
    const value = old[at];
    if (value !== undefined) put(each, value);
  });
  return records;
}

/** Reads some version of each changed entity. All versions have the same key, and those of a series the same tags. */
async function readAnyVersions(
  { reader, keys }: DocumentSource,
  found: readonly FoundChange[],
): Promise<Map<FoundChange, CommittedRecord>> {
  const records = new Map<FoundChange, CommittedRecord>();
  if (found.length === 0) return records;
  const wanted = found.map(({ change: { uuid }, collection }) =>
    keys.record(collection.id, tokenOf(collection, uuid!), uuid!),
  );
  const current = await reader.get(wanted);
  for (const [i, key] of wanted.entries()) {
    let value = current[i];
    if (value === undefined) {
      const range = rangeOf(keys.history(key, 0n).subarray(0, key.length));
      for await (const batch of reader.scan(range, { limit: 2 }))
        value ??= batch.find((entry) => !isTombstone(entry.value))?.value;
    }
    if (value !== undefined)
      records.set(found[i]!, new CommittedRecord(found[i]!.collection, key, value));
  }
  return records;
}
