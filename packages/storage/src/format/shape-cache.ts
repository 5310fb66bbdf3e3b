import { isArray, isObject, type Value, type ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { LRUCache } from 'lru-cache';
import type { CollectionInfo } from '@themisdb/catalog';
import { decodeField } from './codec/packed-row.ts';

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

/** Documents by the checksum of their record, and attributes by their place in the column cache. */
const decoded = new LRUCache<number | string, { readonly name?: string; readonly value: Value }>({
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
  const found = decoded.get(checksum);
  return found !== undefined && found.name === nameOf(identify())
    ? (found.value as ValueObject)
    : undefined;
}

/** Caches a document. It is frozen, because all readers share it. */
export function cacheDocument(
  checksum: number,
  record: RecordIdentity,
  document: ValueObject,
): void {
  freeze(document);
  decoded.set(
    checksum,
    { name: nameOf(record), value: document },
    { size: expansion * record.bytes },
  );
}

const bufferIds = new WeakMap<Uint8Array, number>();
let lastBufferId = 0;

/** Decodes a value from an immutable buffer, and caches it if it is a large shape. */
export function decodeShared(bytes: Uint8Array, start: number, end: number): Value {
  if (end - start < cachedBytesMin) return decodeField(bytes, start);
  if (!bufferIds.has(bytes)) bufferIds.set(bytes, ++lastBufferId);
  const place = `${bufferIds.get(bytes)}:${start}`;
  const found = decoded.get(place);
  const value = found?.value ?? decodeField(bytes, start);
  if (found !== undefined || !holdsPositions(value)) return value;
  freeze(value);
  decoded.set(place, { value }, { size: expansion * (end - start) });
  return value;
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
