import { keyBytesMax, looksLikeUrn, parseUrn, splitEntityId, type Uuid } from '@themisdb/protocol';
import { hasCode } from '@themisdb/base';
import { type Catalog, type CollectionInfo } from '@themisdb/catalog';
import { uuidOfKey } from '@themisdb/sharding';
import type { TableReader } from '@themisdb/storage';

/** The uuid for a `_key`. Different keys can map to the same uuid, so callers must compare the record's `_key`. */
export function uuidOfKeyValue(
  collection: CollectionInfo,
  key: string,
  table?: Pick<TableReader, 'uuidOf'>,
): Uuid | undefined {
  if (key === '' || key.length > keyBytesMax) return undefined;
  return table?.uuidOf(key) ?? uuidOfKey(collection, key);
}

/**
 * Returns the uuid for an id of the form `collection/key`, or undefined if the id names another
 * collection.
 */
export function uuidOfId(collection: CollectionInfo, id: string): Uuid | undefined {
  const parts = splitEntityId(id);
  return parts?.collection === collection.name ? uuidOfKeyValue(collection, parts.key) : undefined;
}

export function uuidOfUrn(collection: CollectionInfo, text: string): Uuid | undefined {
  const urn = tryUrn(text);
  const same =
    urn !== undefined &&
    urn.namespace === collection.namespace &&
    urn.collection === collection.name &&
    urn.model === collection.model;
  return same ? urn.uuid : undefined;
}

function tryUrn(text: string): ReturnType<typeof parseUrn> | undefined {
  try {
    return parseUrn(text);
  } catch (error) {
    if (hasCode(error, 'INVALID_URN')) return undefined;
    throw error;
  }
}

export interface EntityLocation {
  readonly collection: CollectionInfo;
  readonly uuid: Uuid;
  /** The `_key` in the id, or undefined if the id is a URN, which contains only the uuid. */
  readonly key: string | undefined;
}

/**
 * Resolves `collection/key`, a URN, or a plain key in the default collection. If the collection does not exist, its
 * name is returned as `unknown`.
 */
export function findEntity(
  id: string,
  catalog: Catalog,
  namespace: string,
  inCollection?: CollectionInfo,
): EntityLocation | { readonly unknown: string } | undefined {
  if (looksLikeUrn(id)) {
    const urn = tryUrn(id);
    if (urn === undefined || urn.namespace !== namespace) return undefined;
    const collection = catalog.find(namespace, urn.collection);
    if (collection === undefined) return { unknown: urn.collection };
    const uuid = uuidOfUrn(collection, id);
    return uuid && { collection, uuid, key: undefined };
  }
  const parts = splitEntityId(id);
  if (inCollection !== undefined && parts?.collection !== inCollection.name) {
    const uuid = uuidOfKeyValue(inCollection, id);
    return uuid && { collection: inCollection, uuid, key: id };
  }
  if (parts === undefined) return undefined;
  const collection = catalog.find(namespace, parts.collection);
  if (collection === undefined) return { unknown: parts.collection };
  const { key } = parts;
  const uuid = uuidOfKeyValue(collection, key);
  return uuid && { collection, uuid, key };
}
