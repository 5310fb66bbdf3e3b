import { assert, isObject, type Value, ByteWriter } from '@themisdb/base';
import { TupleReader, TupleWriter } from '@themisdb/kv';
import { themisError, uuidFromBytes, type Uuid } from '@themisdb/protocol';
import { type IndexInfo, isCompiled } from '@themisdb/catalog';
import { hasDistinctNulls, isPersistent } from '../catalog/persistent-index.ts';
import type { IndexKind } from '../contract/index-kind.ts';
import type { IndexEntry } from '../contract/transaction.ts';
import { decodeValueAt } from '../format/codec/decode.ts';
import { encodeValue } from '../format/codec/encode.ts';
import { valueAt } from '../format/codec/path-reader.ts';
import { ownedPrefixBytes, ownerBytes, space, keyText, type KeySpace } from '../format/keys.ts';
import { defaultLimits } from '../format/limits.ts';

/**
 * An index has one entry for each tuple that its kind derives from a document.
 *
 * Key: `[shard][index space][index u32][tuple of the indexed values][token u64][uuid 16]`. Value: empty,
 * or a byte of flags followed by the fields that they indicate, in order:
 * - 2 stored values: msgpack array;
 * - 4 exact values: the indexed values as msgpack array, where the key does not keep them exactly
 *   (arrays and objects lose nulls and order of attributes, −0 its sign).
 *
 * Each entry of a unique index comes with a claim, the entry that enforces uniqueness. A claim's key
 * contains only the values, so two entities with equal values collide on it. Its value is the token and
 * uuid of the owning entity.
 */
const flag = { stored: 2, exact: 4 } as const;

export interface RawEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

const noValue = new Uint8Array(0);
const limits = { ...defaultLimits, depthMax: 1000 };

/** Makes the entries of one index for documents of one shard. */
export class EntryEncoder {
  readonly index: IndexInfo;
  /** See `IndexKind.check`. */
  readonly check: ((document: Value) => void) | undefined;
  /** See `IndexKind.precompute`. */
  readonly precompute: ((document: Value) => Iterable<void> | undefined) | undefined;
  readonly #keys: KeySpace;
  readonly #writer = new TupleWriter();
  /** The start of every key. */
  readonly #head: Uint8Array;
  readonly #tuplesOf: (document: Value) => readonly (readonly Value[])[];
  /** The top-level attributes that determine the entries, if they are known. */
  readonly attributes: readonly string[] | undefined;

  constructor(keys: KeySpace, index: IndexInfo, kind: IndexKind) {
    assert(kind.type === index.type, 'an index is read and written by its own kind');
    this.#keys = keys;
    this.#head = new TupleWriter().u32(keys.shard).u8(space.index).u32(index.id).finish();
    this.index = index;
    this.#tuplesOf = kind.tuplesOf?.(index) ?? (() => []);
    this.check = kind.check?.(index);
    this.precompute = kind.precompute?.(index);
    const paths = [...index.paths, ...index.storedPaths];
    const isPlain = isPersistent(index) && paths.every(({ steps }) => steps.length > 0);
    this.attributes = isPlain ? paths.map(({ steps }) => steps[0]!) : undefined;
  }

  /** Whether two versions of a document surely have the same entries, because they share all indexed attributes. */
  isUnaffected(before: Value, after: Value): boolean {
    if (this.attributes === undefined || !isObject(before) || !isObject(after)) return false;
    return this.attributes.every((name) => Object.is(before[name], after[name]));
  }

  /** `owner` is the token and uuid from the record key. */
  entriesOf(document: Value, owner: Uint8Array): RawEntry[] {
    const tuples = this.#tuplesOf(document);
    return tuples.length === 1
      ? [this.#entry(tuples[0]!, document, owner)]
      : this.#distinctEntries(tuples, document, owner);
  }

  #distinctEntries(
    tuples: readonly (readonly Value[])[],
    document: Value,
    owner: Uint8Array,
  ): RawEntry[] {
    let bytes = 0;
    const entries = tuples.map((values, i) => {
      const entry = this.#entry(values, document, owner);
      bytes += entry.key.length + entry.value.length;
      if (i > 0 && (i >= entriesMax || bytes > entriesBytesMax)) throw tooManyEntries(this.index);
      return entry;
    });
    return entries.length < 2 ? entries : withoutDuplicateEntries(entries, this.index);
  }

  /** Whether an entry reserves its values. */
  hasClaim(entryKey: Uint8Array): boolean {
    const { index } = this;
    if (!index.unique || !hasDistinctNulls(index)) return index.unique;
    const reader = new TupleReader(entryKey, ownedPrefixBytes);
    while (reader.position < entryKey.length - ownerBytes)
      if (reader.value() === null) return false;
    return true;
  }

  /**
   * Returns the claim for an entry of a unique index. The claim is a second entry that reserves the indexed
   * values.
   */
  claimOf(entryKey: Uint8Array): RawEntry {
    assert(this.index.unique, 'only unique indexes have claims');
    const { routingField, colocatedIn } = this.index;
    const isLocal = routingField !== undefined || colocatedIn !== undefined;
    const key = this.#keys.claim(entryKey, isLocal);
    return { key, value: ownerOfEntry(entryKey) };
  }

  /**
   * Converts the key of an entry in a global index to the key of its copy that is distributed by value. A key
   * prefix with at least one value is accepted too.
   */
  globalKey(entryKey: Uint8Array): Uint8Array {
    assert(this.index.global === true, 'only global indexes have global entries');
    const reader = new TupleReader(entryKey, ownedPrefixBytes);
    reader.value();
    return this.#keys.globalEntry(entryKey, reader.position);
  }

  /**
   * Returns the second entry that a unique or global index stores on the shard of the indexed value. Returns
   * undefined for other indexes.
   */
  placedOf({ key, value }: RawEntry): RawEntry | undefined {
    if (this.hasClaim(key)) return this.claimOf(key);
    return this.index.global && { key: this.globalKey(key), value };
  }

  /** The key prefix shared by all entries whose first fields equal `values`. */
  prefix(values: readonly Value[]): Uint8Array {
    this.#start();
    for (const value of values) this.#writer.value(value);
    return this.#writer.finish();
  }

  #entry(values: readonly Value[], document: Value, owner: Uint8Array): RawEntry {
    this.#start();
    for (const value of values) this.#writer.value(value);
    assert(owner.length === ownerBytes, 'an entry ends with token and uuid');
    this.#writer.bytes(owner);
    return { key: this.#writer.finish(), value: this.#value(values, document) };
  }

  #start(): void {
    this.#writer.truncate(0).bytes(this.#head);
  }

  #value(values: readonly Value[], document: Value): Uint8Array {
    const isExact = values.every(keptByKey);
    return isExact && this.index.storedPaths.length === 0
      ? noValue
      : this.#storedValue(values, document, isExact);
  }

  #storedValue(values: readonly Value[], document: Value, isExact: boolean): Uint8Array {
    const { storedPaths } = this.index;
    const writer = new ByteWriter(64);
    writer.u8((storedPaths.length > 0 ? flag.stored : 0) | (isExact ? 0 : flag.exact));
    if (storedPaths.length > 0) {
      const stored = storedPaths.map(({ steps }) => valueAt(document, steps));
      encodeValue(writer, stored, limits);
    }
    if (!isExact) encodeValue(writer, values, limits);
    return writer.subarray();
  }
}

/**
 * Limits the number and total size of one document's entries in an array index. Each entry repeats the
 * other indexed fields, so the entries can be much larger than the document.
 */
const entriesMax = 65_536;
const entriesBytesMax = 16 * 1024 * 1024;

function tooManyEntries({ name }: IndexInfo): Error {
  return themisError('LIMIT_EXCEEDED', {
    message: `the document would have more than ${entriesMax} entries or ${entriesBytesMax} bytes in index "${name}"; index a shorter array`,
    details: { limit: 'index entries', max: entriesMax, index: name },
  });
}

/** Whether a key holds the value exactly. */
export function keptByKey(value: Value): boolean {
  if (typeof value === 'number') return !Object.is(value, -0);
  return typeof value !== 'object' || value === null;
}

/** Merges equal tuples of one document. In a unique index without `deduplicate`, they are a violation. */
function withoutDuplicateEntries(entries: readonly RawEntry[], index: IndexInfo): RawEntry[] {
  const byKey = new Map(entries.map((entry) => [keyText(entry.key), entry]));
  if (index.unique && !index.deduplicate && byKey.size < entries.length)
    throw themisError('UNIQUE_VIOLATION', {
      message: `an array holds equal elements, which unique index "${index.name}" without deduplicate forbids`,
      details: { index: index.name, fields: index.fields.filter((field) => !isCompiled(field)) },
    });
  return [...byKey.values()];
}

/** Token and uuid of the entity an entry belongs to. */
export function ownerOfEntry(key: Uint8Array): Uint8Array {
  return key.subarray(key.length - ownerBytes);
}

/**
 * Whether an entry with these values is fully described by its key. Zero is excluded, because the key
 * does not distinguish it from −0.
 */
export function isKeyEnough({ storedPaths }: IndexInfo, values: readonly Value[]): boolean {
  return storedPaths.length === 0 && values.every((value) => value !== 0 && keptByKey(value));
}

/** Whether an entry's value contains an exact copy of the indexed values. */
function hasExactValues(value: Uint8Array): boolean {
  return value.length > 0 && (value[0]! & flag.exact) !== 0;
}

/** An entry as the engine holds it, decoded on demand. */
export class StoredEntry implements IndexEntry {
  readonly index: IndexInfo;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  #uuid: Uuid | undefined;
  #values: readonly Value[] | undefined;
  #stored: readonly Value[] | undefined;

  constructor(index: IndexInfo, key: Uint8Array, value: Uint8Array) {
    this.index = index;
    this.key = key;
    this.value = value;
  }

  get uuid(): Uuid {
    return (this.#uuid ??= uuidFromBytes(this.key, this.key.length - 16));
  }

  get byteLength(): number {
    return this.key.length + this.value.length;
  }

  /** Token and uuid, as in the record key. */
  get owner(): Uint8Array {
    return ownerOfEntry(this.key);
  }

  get values(): readonly Value[] {
    return (this.#values ??= this.#readValues());
  }

  get stored(): readonly Value[] {
    return (this.#stored ??= this.#readStored());
  }

  #readValues(): readonly Value[] {
    if (hasExactValues(this.value)) {
      const start = this.index.storedPaths.length > 0 ? this.#decodeStored().end : 1;
      return decodeValueAt(this.value, start).value as readonly Value[];
    }
    const end = this.key.length - ownerBytes;
    const reader = new TupleReader(this.key, ownedPrefixBytes);
    const values: Value[] = [];
    while (reader.position < end) values.push(reader.value());
    assert(reader.position === end, 'the values of an entry end where its owner begins');
    return values;
  }

  #readStored(): readonly Value[] {
    return this.index.storedPaths.length === 0
      ? []
      : (this.#decodeStored().value as readonly Value[]);
  }

  #decodeStored(): { value: Value; end: number } {
    return decodeValueAt(this.value, 1);
  }
}
