import { utf8Encode, type Value, type ValueObject } from '@themisdb/base';
import {
  keyBytesMax,
  looksLikeUrn,
  parseUrn,
  splitEntityId,
  themisError,
  type Uuid,
} from '@themisdb/protocol';
import { shownNameOf, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import { uuidOfKey } from '@themisdb/sharding';
import { mustCollection } from './must-collection.ts';

/**
 * Names an entity: a URN, `collection/key` (or `collection:key`, as in the first version of the API),
 * or the collection and the key as an object.
 */
export type EntityReference = string | { readonly collection: string; readonly key: string };

/** An entity that exists or is to be created. `key` is set if the reference named the key. */
export interface Target {
  readonly collection: CollectionInfo;
  readonly uuid: Uuid;
  readonly key?: string;
}

/**
 * Resolves a reference to a collection and an entity UUID, without reading the entity.
 *
 * @throws INVALID_URN, INVALID_KEY, NAMESPACE_MISMATCH, COLLECTION_NOT_FOUND or MODEL_MISMATCH.
 */
export function resolveReference(
  catalog: Catalog,
  namespace: string,
  reference: EntityReference,
): Target {
  if (typeof reference !== 'string') {
    const { collection, key } = reference;
    return targetOfKey(mustCollection(catalog, namespace, collection), key);
  }
  if (looksLikeUrn(reference)) return targetOfUrn(catalog, namespace, reference);
  const id = splitEntityId(idOfReference(reference));
  if (id === undefined) {
    throw themisError('INVALID_KEY', {
      message: `${JSON.stringify(reference.slice(0, 100))} does not name an entity: use a URN or collection/key`,
    });
  }
  return targetOfKey(mustCollection(catalog, namespace, id.collection), id.key);
}

/** Converts `collection:key`, from the first version of the API, to `collection/key`. */
export function idOfReference(reference: string): string {
  const isCurrent = !reference.includes(':') || looksLikeUrn(reference);
  return isCurrent ? reference : reference.replace(/^([^/:]+):/, '$1/');
}

function targetOfUrn(catalog: Catalog, namespace: string, text: string): Target {
  const urn = parseUrn(text);
  if (urn.namespace !== namespace) {
    throw themisError('NAMESPACE_MISMATCH', {
      message: `the URN names namespace ${urn.namespace}, the request is for namespace ${namespace} (header X-Themis-Namespace)`,
      details: { namespace },
    });
  }
  const collection = mustCollection(catalog, namespace, urn.collection);
  if (urn.model !== collection.model) {
    throw themisError('MODEL_MISMATCH', {
      message: `the URN names model ${urn.model}; collection ${shownNameOf(collection)} has model ${collection.model}`,
      details: { model: collection.model },
    });
  }
  return { collection, uuid: urn.uuid };
}

/** @throws INVALID_KEY */
export function targetOfKey(collection: CollectionInfo, key: string): Target {
  checkKey(key);
  return { collection, uuid: uuidOfKey(collection, key), key };
}

/** @throws INVALID_KEY unless the key is a non-empty string within the size limit. */
export function checkKey(key: Value | undefined): asserts key is string {
  if (typeof key === 'string' && key !== '' && key.length <= keyBytesMax) {
    if (key.length * 3 <= keyBytesMax || utf8Encode(key).length <= keyBytesMax) return;
  }
  throw themisError('INVALID_KEY', {
    message: `a _key must be a string of 1 to ${keyBytesMax} bytes of UTF-8`,
  });
}

/**
 * Adds the target's `_key` to a document that has none.
 *
 * @throws IMMUTABLE_ATTRIBUTE if the document has a different key.
 */
export function withKeyOf(target: Target, document: ValueObject): ValueObject {
  const given = document['_key'];
  if (given === undefined) {
    // The spread does not come first, for the reason given at `merge`.
    const keyed: Record<string, Value> = { _key: null, ...document };
    keyed['_key'] = target.key ?? target.uuid;
    return keyed;
  }
  checkKeyOf(target, document);
  return document;
}

/** @throws IMMUTABLE_ATTRIBUTE if the document's `_key` differs from the target's. */
export function checkKeyOf(
  target: {
    readonly collection: Pick<CollectionInfo, 'name' | 'uuidNamespace' | 'shardKey'>;
    readonly uuid: Uuid;
  },
  document: ValueObject,
): void {
  const given = document['_key'];
  if (given === undefined) return;
  checkKey(given);
  const { collection, uuid } = target;
  if (uuidOfKey(collection, given) === uuid) return;
  throw themisError('IMMUTABLE_ATTRIBUTE', {
    message: `the _key in the document belongs to another entity than the one addressed in collection ${shownNameOf(collection)}`,
    details: { attribute: '_key' },
  });
}
