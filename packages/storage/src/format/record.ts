import {
  assert,
  ByteWriter,
  crc32c,
  makeObject,
  withDigits,
  type MutableObject,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { formatUrn, uuidFromBytes, type Uuid } from '@themisdb/protocol';
import type { AttributePath, CollectionInfo } from '@themisdb/catalog';
import type { AttributeReader, StoredRecord, Timestamp } from '../contract/transaction.ts';
import { PathReader, valueOfPath, type DerivedName } from './codec/path-reader.ts';
import { writeDocumentJson, type DerivedParts } from './codec/to-json.ts';
import { envelopeBytes, isStaged, revisionOf, timestampOf } from './envelope.ts';
import { recordKeyBytes, uuidOffsetInRecordKey } from './keys.ts';
import {
  cacheDocument,
  cachedBytesMin,
  cachedDocument,
  holdsPositions,
  type RecordIdentity,
} from './shape-cache.ts';
import { formatTimestamp } from './timestamp.ts';
import { decodeBody } from './codec/row-codec.ts';
import { encodeValue } from './codec/encode.ts';
import { defaultLimits, type StoreLimits } from './limits.ts';

const keptBytesMax = 1024 * 1024;

const readers = new WeakMap<AttributePath, PathReader>();
const keyReader: PathReader = new PathReader([{ steps: ['_key'] }]);

function readerOf(path: AttributePath): PathReader {
  let reader = readers.get(path);
  if (reader === undefined) readers.set(path, (reader = new PathReader([path])));
  return reader;
}

/** The base of committed and buffered records: an encoded document, and its derived attributes. */
abstract class EncodedRecord implements StoredRecord {
  readonly collection: CollectionInfo;
  #key: string | undefined;
  #document: ValueObject | undefined;
  #documentVersion: Timestamp | undefined;

  constructor(collection: CollectionInfo) {
    this.collection = collection;
  }

  abstract get uuid(): Uuid;
  abstract get version(): Timestamp;
  abstract get byteLength(): number;
  /** `version` as text. */
  abstract revision(): string;
  /**
   * Returns the current version of a buffered record, which changes at commit. Undefined for a committed
   * record, whose version never changes.
   */
  abstract finalVersion(): Timestamp | undefined;
  /** The buffer that holds the body from `bodyStart` on. */
  abstract readonly bytes: Uint8Array;
  abstract readonly bodyStart: number;

  document(): ValueObject {
    // A buffered record gets its final version at commit, which invalidates the cached document.
    const isKept = this.#document !== undefined && this.#documentVersion === this.finalVersion();
    return isKept ? this.#document! : this.#decode();
  }

  read(path: AttributePath): Value {
    const target: Value[] = [null];
    this.readPaths(readerOf(path), target);
    return target[0]!;
  }

  readPaths(reader: AttributeReader, target: Value[], offset = 0): void {
    reader.read(this.bytes, this.bodyStart, target, offset, this.collection.layout);
    for (const { position, name } of reader.derived) {
      const path = reader.paths[position]!;
      target[offset + position] =
        path.steps.length > 1 || path.expandAfter !== undefined ? null : this.#derived(name);
    }
  }

  /** Writes the same JSON as serializing `document()` would give, without decoding the document. */
  writeJson(out: ByteWriter): void {
    const derived = { collection: this.collection.name, rev: this.revision(), urn: this.#urn() };
    writeBodyJson(out, this, derived);
  }

  get key(): string {
    return (this.#key ??= this.#readKey());
  }

  #readKey(): string {
    const target: Value[] = [null];
    keyReader.read(this.bytes, this.bodyStart, target, 0, this.collection.layout);
    return target[0] as string;
  }

  #derived(name: DerivedName): string {
    if (name === '_id') return `${this.collection.name}/${this.key}`;
    return name === '_rev' ? this.revision() : this.#urn();
  }

  #urn(): string {
    const { model, namespace, name } = this.collection;
    return formatUrn({ model, namespace, collection: name, uuid: this.uuid });
  }

  #decode(): ValueObject {
    const { key } = this;
    const out: MutableObject = makeObject();
    out['_key'] = key;
    out['_id'] = `${this.collection.name}/${key}`;
    out['_rev'] = this.revision();
    out['_urn'] = this.#urn();
    decodeBody(this.collection, this.bytes, this.bodyStart, out);
    // Do not cache large documents, or a batch of large records would keep all of them in memory at once.
    if (this.byteLength > keptBytesMax) return out;
    this.#document = out;
    this.#documentVersion = this.finalVersion();
    return out;
  }
}

/**
 * A committed record, backed by its own arrays or by a shared page. Scans create one per row, so the
 * constructor takes positional arguments to avoid an allocation.
 */
export class CommittedRecord extends EncodedRecord {
  readonly bodyStart: number;
  readonly #keySource: Uint8Array;
  readonly #keyStart: number;
  readonly bytes: Uint8Array;
  readonly #end: number;
  #uuid: Uuid | undefined;
  #version: Timestamp | undefined;

  constructor(
    collection: CollectionInfo,
    keySource: Uint8Array,
    source: Uint8Array,
    keyStart = 0,
    start = 0,
    end: number = source.length,
  ) {
    super(collection);
    this.#keySource = keySource;
    this.#keyStart = keyStart;
    this.bytes = source;
    this.bodyStart = start + envelopeBytes;
    this.#end = end;
  }

  override document(): ValueObject {
    if (!this.#isCacheable) return super.document();
    const cached = this.#cached();
    if (cached !== undefined) return cached;
    const document = super.document();
    if (holdsPositions(document)) cacheDocument(this.#checksum(), this.#identity(), document);
    return document;
  }

  override readPaths(reader: AttributeReader, target: Value[], offset = 0): void {
    if (this.#isCacheable) this.#readLarge(reader, target, offset);
    else super.readPaths(reader, target, offset);
  }

  /** Whether the cache of shapes may hold the document. Different contents can have been staged with the same envelope. */
  get #isCacheable(): boolean {
    const { bytes, bodyStart } = this;
    return this.#end - bodyStart >= cachedBytesMin && !isStaged(bytes, bodyStart - envelopeBytes);
  }

  #readLarge(reader: AttributeReader, target: Value[], offset: number): void {
    const { paths } = reader;
    let document = this.#cached();
    if (document === undefined) {
      super.readPaths(reader, target, offset);
      if (!paths.some((_, i) => holdsPositions(target[offset + i]))) return;
      document = this.document();
    }
    for (const [i, path] of paths.entries()) target[offset + i] = valueOfPath(document, path);
  }

  #cached(): ValueObject | undefined {
    return cachedDocument(this.#checksum(), () => this.#identity());
  }

  /** A hash of the version and of both ends of the body. */
  #checksum(): number {
    const head = crc32c(this.bytes, this.bodyStart - envelopeBytes, this.bodyStart + 128);
    return crc32c(this.bytes, this.#end - 128, this.#end, head);
  }

  #identity(): RecordIdentity {
    const { collection, uuid, bodyStart } = this;
    const revision = revisionOf(this.bytes, bodyStart - envelopeBytes);
    return { collection, uuid, revision, bytes: this.#end - bodyStart };
  }

  get byteLength(): number {
    return this.#end - this.bodyStart;
  }

  get recordKey(): Uint8Array {
    if (this.#keySource.length === recordKeyBytes) return this.#keySource;
    return this.#keySource.subarray(this.#keyStart, this.#keyStart + recordKeyBytes);
  }

  get envelope(): Uint8Array {
    const bytes = this.bytes;
    const start = this.bodyStart - envelopeBytes;
    return start === 0 && this.#end === bytes.length ? bytes : bytes.subarray(start, this.#end);
  }

  get uuid(): Uuid {
    const at = this.#keyStart + uuidOffsetInRecordKey();
    return (this.#uuid ??= uuidFromBytes(this.#keySource, at));
  }

  get version(): Timestamp {
    const bytes = this.bytes;
    return (this.#version ??= timestampOf(bytes, this.bodyStart - envelopeBytes));
  }

  revision(): string {
    return revisionOf(this.bytes, this.bodyStart - envelopeBytes);
  }

  finalVersion(): Timestamp | undefined {
    return undefined;
  }
}

/**
 * The version shared by a transaction's buffered writes: provisional at first, and final after the
 * commit.
 */
export interface VersionCell {
  version: Timestamp;
}

/**
 * A staged record, as its own transaction reads it. Its envelope still has the version that it replaces, but it shows
 * the same version as the transaction's buffered writes.
 */
export class StagedRecord extends CommittedRecord {
  readonly #cell: VersionCell;

  constructor(
    collection: CollectionInfo,
    key: Uint8Array,
    envelope: Uint8Array,
    cell: VersionCell,
  ) {
    super(collection, key, envelope);
    this.#cell = cell;
  }

  override get version(): Timestamp {
    return this.#cell.version;
  }

  override revision(): string {
    return formatTimestamp(this.version);
  }

  override finalVersion(): Timestamp {
    return this.#cell.version;
  }
}

/** A record written by a transaction, before and after its commit. */
export class BufferedRecord extends EncodedRecord {
  readonly uuid: Uuid;
  readonly bytes: Uint8Array;
  readonly bodyStart: number = 0;
  readonly #cell: VersionCell;

  constructor(collection: CollectionInfo, uuid: Uuid, body: Uint8Array, cell: VersionCell) {
    super(collection);
    this.uuid = uuid;
    this.bytes = body;
    this.#cell = cell;
  }

  get byteLength(): number {
    return this.bytes.length;
  }

  get version(): Timestamp {
    return this.#cell.version;
  }

  revision(): string {
    return formatTimestamp(this.version);
  }

  finalVersion(): Timestamp {
    return this.#cell.version;
  }
}

/**
 * Writes a record that a store's own transaction has returned as JSON, with `_key` first and without the derived
 * attributes. A row shows its `digitsAttribute`.
 * This is several times faster than decoding and serializing it.
 */
export function writeRecordJson(out: ByteWriter, record: StoredRecord): void {
  assert(record instanceof EncodedRecord, 'the record is stored as a document');
  writeBodyJson(out, record);
}

export const unlimited: StoreLimits = {
  ...defaultLimits,
  documentBytesMax: Infinity,
  depthMax: Infinity,
  attributesMax: Infinity,
};
const scratch = new Uint8Array(4096);

function writeBodyJson(
  out: ByteWriter,
  { collection, bytes, bodyStart }: EncodedRecord,
  derived?: DerivedParts,
): void {
  if (collection.layout === undefined) return writeDocumentJson(out, bytes, bodyStart, derived);
  const map = new ByteWriter(scratch);
  const body = decodeBody(collection, bytes, bodyStart);
  encodeValue(map, derived === undefined ? withDigits(body, 'shown') : body, unlimited);
  writeDocumentJson(out, map.bytes, 0, derived);
}

export type AnyRecord = CommittedRecord | BufferedRecord;
