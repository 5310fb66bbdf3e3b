import { isArray, isObject, type Value, type ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { LRUCache } from 'lru-cache';
import type { CollectionInfo } from '../contract/catalog.ts';

// Caches the decoded documents of large records that contain coordinates, so that every read of a version
// returns the same objects. The geo functions cache their preprocessed shapes in a WeakMap keyed by those
// objects. A shape is thus computed once, and is freed when its document leaves this cache.

/** Smaller records are decoded and prepared in a fraction of a millisecond. */
export const cachedBytesMin = 4096;
/** A decoded and prepared shape takes about this many times the memory of its record. */
const expansion = 12;
const memoryBytesMax = 128 * 1024 * 1024;

/** One version of an entity. */
export interface RecordIdentity {
  readonly collection: Pick<CollectionInfo, 'namespace' | 'name' | 'model' | 'schemaVersion'>;
  readonly uuid: Uuid;
  readonly revision: string;
  readonly bytes: number;
}

/** The cached documents, keyed by the checksum of their record. */
const documents = new LRUCache<number, { readonly name: string; readonly document: ValueObject }>({
  maxSize: memoryBytesMax,
});

function nameOf({ collection, uuid, revision, bytes }: RecordIdentity): string {
  const { model, namespace, name, schemaVersion } = collection;
  return [model, namespace, name, schemaVersion, uuid, revision, bytes].join();
}

/** Returns the cached document of a record, if any. `identify` is called only if the checksum matches. */
export function cachedDocument(
  checksum: number,
  identify: () => RecordIdentity,
): ValueObject | undefined {
  const found = documents.get(checksum);
  return found !== undefined && found.name === nameOf(identify()) ? found.document : undefined;
}

/** Caches a document. It is frozen, because all readers share it. */
export function cacheDocument(
  checksum: number,
  record: RecordIdentity,
  document: ValueObject,
): void {
  freeze(document);
  documents.set(checksum, { name: nameOf(record), document }, { size: expansion * record.bytes });
}

function freeze(value: Value): void {
  if (typeof value !== 'object' || value === null) return;
  Object.freeze(value);
  for (const each of isArray(value) ? value : Object.values(value)) freeze(each);
}

/** Whether a value holds a list of positions. Only the first element of an array is examined. */
export function holdsPositions(value: Value | undefined): boolean {
  if (isObject(value)) return Object.values(value).some(holdsPositions);
  if (!isArray(value)) return false;
  const [first] = value;
  if (isArray(first) && typeof first[1] === 'number') return first.length <= 3;
  return holdsPositions(first);
}
