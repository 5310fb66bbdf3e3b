import { ByteWriter, utf8Encode, type ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import {
  type EncodedRows,
  type RowEncoder,
  type RowEncoderOptions,
  hasOnly,
} from '@themisdb/storage';
import { keyOfNew, toStored, RowBatch, type RowPlace } from '@themisdb/storage/commit';
import { JsonRowWriter } from './json-row.ts';
import { hasPlacedEntries } from '@themisdb/storage/catalog';
import type { TransactionDeps } from '../deps.ts';

const bytesAtFirst: number = 512 * 1024;
/** A buffer that a large row has grown beyond this is not kept, because nothing is charged for it. */
const keptBytesMax: number = 4 * 2 ** 20;

/** Returns undefined if the collection's documents must be decoded for validation. */
export function makeRowEncoder(
  deps: TransactionDeps,
  collection: CollectionInfo,
  options: RowEncoderOptions,
): RowEncoder | undefined {
  if (!takesRows(deps, collection)) return undefined;
  return new CollectionRowEncoder(deps, collection, options);
}

/** Whether documents can be loaded into the collection without being decoded. */
function takesRows(deps: TransactionDeps, collection: CollectionInfo): boolean {
  return (
    collection.type === 'document' &&
    collection.model !== 'timeseries' &&
    collection.layout === undefined &&
    collection.shardKey === undefined &&
    hasOnly(deps.rulesOf(collection), []) &&
    !collection.indexes.some(
      (index) =>
        hasPlacedEntries(index) ||
        deps.catalogShard.indexKinds.checks(index) ||
        index.paths.some(({ expression }) => expression !== undefined),
    )
  );
}

class CollectionRowEncoder implements RowEncoder {
  readonly #deps: TransactionDeps;
  readonly #collection: CollectionInfo;
  readonly #json: JsonRowWriter;
  readonly #out = new ByteWriter(bytesAtFirst);
  #places: RowPlace[] = [];

  constructor(deps: TransactionDeps, collection: CollectionInfo, options: RowEncoderOptions) {
    this.#deps = deps;
    this.#collection = collection;
    const { limits } = deps;
    this.#json = new JsonRowWriter(this.#out, {
      depthMax: Math.min(limits.depthMax, options.depthMax ?? Infinity),
      attributesMax: Math.min(limits.attributesMax, options.attributesMax ?? Infinity),
      documentBytesMax: limits.documentBytesMax,
    });
  }

  get count(): number {
    return this.#places.length;
  }

  get bytes(): number {
    return this.#out.length;
  }

  tryAddJson(text: Uint8Array, start: number, end: number): boolean {
    // A value takes at least two characters, so only a long text can have too many. The general path counts them.
    if (end - start > 2 * this.#deps.limits.documentValuesMax) return false;
    const at = this.#out.length;
    const json = this.#json;
    if (!json.write(text, start, end)) return false;
    if (json.keyStart < 0) json.insertKey(utf8Encode(this.#deps.keyMaker.next()));
    this.#add(at, json.keyStart, json.keyEnd);
    return true;
  }

  addDocument(given: ValueObject): void {
    const { key } = keyOfNew(() => this.#deps.keyMaker.next(), this.#collection, given);
    const document = toStored(this.#collection, given, key);
    const body = this.#deps.arena.encode(this.#collection, document, key);
    const out = this.#out;
    const at = out.length;
    out.raw(body);
    const keyBytes = utf8Encode(key).length;
    // The key comes first, after the map header, the name `_key` and the string header.
    const keyAt = at + mapHeaderBytes(out.bytes[at]!) + 5 + (keyBytes < 32 ? 1 : 2);
    this.#add(at, keyAt, keyAt + keyBytes);
  }

  take(): EncodedRows {
    const rows = new RowBatch(this.#out.slice(), this.#places);
    this.#places = [];
    this.#out.clear(keptBytesMax);
    return rows;
  }

  #add(start: number, keyStart: number, keyEnd: number): void {
    this.#places.push({ start, end: this.#out.length, keyStart, keyEnd });
  }
}

function mapHeaderBytes(type: number): number {
  return type === 0xdf ? 5 : type === 0xde ? 3 : 1;
}
