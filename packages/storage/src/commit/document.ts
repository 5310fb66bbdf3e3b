import {
  digitsAttribute,
  isObject,
  makeObject,
  objectFrom,
  setDigits,
  utf8Encode,
  type Value,
  type ValueObject,
  ByteWriter,
} from '@themisdb/base';
import { isName, keyBytesMax, splitEntityId, themisError } from '@themisdb/protocol';
import {
  shownNameOf,
  type CollectionInfo,
  checkEnds,
  mustHavePrefix,
  mustPrefix,
} from '@themisdb/catalog';
import {
  beginDocument,
  encodeAttribute,
  encodeMapHeader,
  encodeString,
  refuseSize,
} from '../format/codec/encode.ts';
import type { AnyRecord } from '../format/record.ts';
import type { StoreLimits } from '../format/limits.ts';
import { rowCodecOf, type RecordFormat } from '../format/codec/row-codec.ts';

/** The derived system attributes. They are never stored, and are ignored in input documents. */
const derived: ReadonlySet<string> = new Set(['_id', '_rev', '_urn']);

/** Returns the key of a document to insert, generating one if it is absent. @throws INVALID_KEY, INVALID_SHARD_KEY */
export function keyOfNew(
  generate: () => string,
  collection: CollectionInfo,
  document: ValueObject,
): KeyChoice {
  const isMade = !Object.hasOwn(document, '_key');
  const key = isMade ? generate() : mustKey(document['_key']!);
  if (collection.shardKey === undefined) return { key, isMade };
  const prefix = mustPrefix(collection, document);
  return { key: isMade ? `${prefix}:${key}` : mustHavePrefix(collection, key, prefix), isMade };
}

export function keyExists(collection: CollectionInfo, key: string): Error {
  return themisError('KEY_EXISTS', {
    message: `collection "${shownNameOf(collection)}" has an entity with the key ${JSON.stringify(key)} already`,
    details: { collection: collection.name, key },
  });
}

export interface KeyChoice {
  readonly key: string;
  /** Whether the key was generated. Such a key has 122 random bits and needs no uniqueness check. */
  readonly isMade: boolean;
}

export function mustKey(key: Value): string {
  if (typeof key === 'string' && key !== '' && utf8Length(key) <= keyBytesMax) return key;
  throw themisError('INVALID_KEY', {
    message: `_key must be a string of 1 to ${keyBytesMax} bytes; given was ${describe(key)}`,
  });
}

function utf8Length(text: string): number {
  return text.length * 3 <= keyBytesMax ? text.length : utf8Encode(text).length;
}

function describe(value: Value): string {
  if (typeof value === 'string') return `a string of ${utf8Encode(value).length} bytes`;
  return value === null ? 'null' : Array.isArray(value) ? 'an array' : `a ${typeof value}`;
}

/**
 * Returns the stored form of a document: with `_key` (and `_from`, `_to`), without derived attributes.
 * If nothing has to change, the input itself is returned, and may lack `_key` unless an index needs it.
 */
export function toStored(
  collection: CollectionInfo,
  document: ValueObject,
  key: string,
): ValueObject {
  if (collection.type === 'document' && !hasDerived(document)) {
    const hasKey = Object.hasOwn(document, '_key');
    if (hasKey ? document['_key'] === key : !indexesKey(collection)) return document;
  }
  if (Object.hasOwn(document, '_id')) mustBeOwnId(document['_id']!);
  if (Object.hasOwn(document, '_urn')) mustBeOwnUrn(document['_urn']!);
  const out = makeObject();
  out['_key'] = key;
  if (collection.type === 'edge') {
    out['_from'] = mustEdgeEndpoint(document, '_from');
    out['_to'] = mustEdgeEndpoint(document, '_to');
    if (collection.shardKey !== undefined) checkEnds(collection, out, key);
  }
  for (const name of Object.keys(document)) {
    if (!derived.has(name) && name !== '_key') out[name] = document[name]!;
  }
  return out;
}

function indexesKey({ indexes }: CollectionInfo): boolean {
  return indexes.some((index) =>
    [...index.paths, ...index.storedPaths].some(
      ({ steps, expression }) => steps[0] === '_key' || expression !== undefined,
    ),
  );
}

function hasDerived(document: ValueObject): boolean {
  return (
    Object.hasOwn(document, '_id') ||
    Object.hasOwn(document, '_rev') ||
    Object.hasOwn(document, '_urn')
  );
}

/**
 * Rejects an `_id` from another database, which would be silently lost because ours is derived. An `_id`
 * in our own format is accepted, so that documents can be copied between collections.
 */
function mustBeOwnId(id: Value): void {
  if (id === null || (typeof id === 'string' && splitEntityId(id) !== undefined)) return;
  const given = typeof id === 'string' ? JSON.stringify(id.slice(0, 100)) : describe(id);
  throw themisError('INVALID_FIELD', {
    message: `_id is always "collection/key" and cannot hold ${given}; store it as _key or under another name`,
    details: { attribute: '_id' },
  });
}

/** Rejects a foreign `_urn`, for the same reason as `mustBeOwnId`. */
function mustBeOwnUrn(urn: Value): void {
  if (urn === null || (typeof urn === 'string' && urn.startsWith('urn:themis:'))) return;
  const given = typeof urn === 'string' ? JSON.stringify(urn.slice(0, 100)) : describe(urn);
  throw themisError('INVALID_FIELD', {
    message: `_urn is always the URN of the entity and cannot hold ${given}; store it under another name`,
    details: { attribute: '_urn' },
  });
}

/** Returns the `collection/key` at one end of an edge. @throws INVALID_EDGE */
function mustEdgeEndpoint(document: ValueObject, name: '_from' | '_to'): string {
  const value = Object.hasOwn(document, name) ? document[name]! : null;
  if (typeof value === 'string') {
    const id = splitEntityId(value);
    const keyBytes = id === undefined ? 0 : utf8Encode(id.key).length;
    if (keyBytes > 0 && keyBytes <= keyBytesMax && isName(id!.collection)) return value;
  }
  throw themisError('INVALID_EDGE', {
    message: `${name} of an edge must be a string "collection/key"; given was ${describe(value)}`,
    details: { attribute: name },
  });
}

const arenaBytes = 256 * 1024;

/** Encodes documents into shared buffers, and a large one into a buffer of exactly its size. Returned bytes are never modified. */
export class BodyArena {
  readonly #limits: StoreLimits;
  #writer = new ByteWriter(0);

  constructor(limits: StoreLimits) {
    this.#limits = limits;
  }

  /**
   * @param rest The row that supplies the columns that `document` lacks. See `RowCodec.encodeChanged`.
   * @throws LIMIT_EXCEEDED, BAD_UTF8, NUMBER_OUT_OF_RANGE
   */
  encode(format: RecordFormat, document: ValueObject, key: string, rest?: AnyRecord): Uint8Array {
    const { length, bytes } = this.#writer;
    if (length >= bytes.length / 2) this.#writer = new ByteWriter(arenaBytes);
    const start = this.#writer.length;
    try {
      if (rest === undefined) this.#write(format, document, key);
      else
        rowCodecOf(format)!.encodeChanged(
          this.#writer,
          document,
          rest.bytes,
          rest.bodyStart,
          this.#limits,
        );
      if (this.#writer.length - start > this.#limits.documentBytesMax) refuseSize(this.#limits);
    } catch (error) {
      this.#writer.length = start;
      throw error;
    }
    if (this.#writer.bytes.length <= arenaBytes) return this.#writer.subarray(start);
    // The buffer has grown to several times the document's size, and a transaction is charged only for the document.
    const body = this.#writer.slice(start);
    this.#writer = new ByteWriter(0);
    return body;
  }

  #write(format: RecordFormat, document: ValueObject, key: string): void {
    const names = Object.keys(document);
    const count = names.length + (Object.hasOwn(document, '_key') ? 0 : 1);
    if (count > this.#limits.attributesMax)
      throw themisError('LIMIT_EXCEEDED', {
        message: `the document has ${count} attributes with its key; ${this.#limits.attributesMax} are allowed`,
      });
    const codec = rowCodecOf(format);
    if (codec !== undefined) return codec.encode(this.#writer, document, names, key, this.#limits);
    beginDocument(this.#writer, count, this.#limits);
    encodeMapHeader(this.#writer, count);
    // JavaScript objects list integer-like names first, but the encoding must start with the system
    // attributes.
    encodeString(this.#writer, '_key');
    encodeString(this.#writer, key);
    for (const name of names) {
      if (name !== '_key') encodeAttribute(this.#writer, name, document[name]!, this.#limits);
    }
  }
}

/** Merges the attributes of `patch` into `before`, with the semantics of UPDATE in ArangoDB's AQL. */
export function mergePatch(
  before: ValueObject,
  patch: ValueObject,
  options: { readonly mergeObjects: boolean; readonly removeNulls: boolean },
): ValueObject {
  const out = makeObject();
  for (const name in before) out[name] = before[name]!;
  for (const name in patch) {
    const value = patch[name]!;
    if (value === null && options.removeNulls) delete out[name];
    else out[name] = mergedValue(Object.hasOwn(out, name) ? out[name]! : null, value, options);
  }
  // The numbers that the patch does not mention keep their trailing zeros.
  const digits = before[digitsAttribute];
  if (digits !== undefined && isObject(digits) && out[digitsAttribute] === undefined)
    setDigits(
      out,
      objectFrom(
        Object.fromEntries(Object.entries(digits).filter(([name]) => !Object.hasOwn(patch, name))),
      ),
    );
  return out;
}

function mergedValue(
  before: Value,
  value: Value,
  options: { readonly mergeObjects: boolean; readonly removeNulls: boolean },
): Value {
  if (!isObject(value)) return value;
  if (options.mergeObjects && isObject(before)) return mergePatch(before, value, options);
  return options.removeNulls ? mergePatch(makeObject(), value, options) : value;
}
