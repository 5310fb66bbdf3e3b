import { copyWords, emptyBytes, type TimeSlice, type Value, viewOf } from '@themisdb/base';
import { Sorter, TupleWriter, type KvBlock } from '@themisdb/kv';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import { isPersistent } from '../catalog/persistent-index.ts';
import { getU32 } from '../format/codec/integers.ts';
import { PathReader } from '../format/codec/path-reader.ts';
import { decodeBody } from '../format/codec/row-codec.ts';
import { ownedPrefixBytes, ownerBytes, space } from '../format/keys.ts';
import { keptByKey, type EntryEncoder, type RawEntry } from '../index/entries.ts';
import { checkedForm } from '../index/segments/encrypted-segments.ts';
import type { ShardContext } from './context.ts';

/** In a sorter, the value of a record or a claim is followed by the number of its line. */
export const lineBytes = 4;

export function lineOf({ bytes, places }: KvBlock, at: number): number {
  return getU32(bytes, places[at + 3]! - lineBytes);
}

/** Derives the entries of one index from encoded records, and sorts them. Their keys lack the region's prefix. */
export class EntrySorter {
  readonly index: IndexInfo;
  readonly entries: Sorter;
  /** The claims or global entries, if they are wanted. */
  readonly placed: Sorter | undefined;
  readonly #collection: CollectionInfo;
  readonly #encoder: EntryEncoder;
  readonly #cipher: ShardContext['cipher'];
  readonly #slice: TimeSlice;
  readonly #prefix: Uint8Array;
  /** Set if the keys consist of plain attributes, so that nothing else has to be decoded. */
  readonly #reader: PathReader | undefined;
  readonly #values: Value[] = [];
  readonly #tuple = new TupleWriter();
  #source = emptyBytes;
  #view = viewOf(emptyBytes);

  constructor(
    context: Pick<ShardContext, 'env' | 'keys' | 'encoderOf' | 'cipher'>,
    collection: CollectionInfo,
    index: IndexInfo,
    slice: TimeSlice,
    withPlaced: boolean,
  ) {
    this.index = index;
    this.entries = new Sorter(context.env, slice);
    this.entries.out.expectedBytes = 2 ** 24;
    this.placed = withPlaced ? new Sorter(context.env, slice) : undefined;
    this.#collection = collection;
    this.#encoder = context.encoderOf(index);
    this.#cipher = context.cipher;
    this.#slice = slice;
    this.#prefix = context.keys.owned(space.index, index.id);
    const isPlain =
      isPersistent(index) &&
      index.storedPaths.length === 0 &&
      index.paths.every((path) => (path.expression ?? path.expandAfter) === undefined);
    this.#reader = isPlain ? new PathReader(index.paths) : undefined;
  }

  /**
   * @param ownerAt The offset of the record's ring token and uuid.
   * @returns A promise if the index needs time slices for this record.
   */
  add(bytes: Uint8Array, ownerAt: number, bodyAt: number, line: number): Promise<void> | undefined {
    const values = this.#values;
    this.#reader?.read(bytes, bodyAt, values, 0, this.#collection.layout);
    if (this.#reader === undefined || !values.every(keptByKey))
      return this.#addDocument(
        decodeBody(this.#collection, bytes, bodyAt),
        bytes.slice(ownerAt, ownerAt + ownerBytes),
        line,
      );
    if (this.index.sparse && values.includes(null)) return undefined;
    const tuple = this.#tuple;
    if (this.placed !== undefined) tuple.bytes(this.#prefix);
    for (let i = 0; i < values.length; i++) tuple.value(values[i]!);
    if (this.placed !== undefined)
      return this.#addEntry(
        { key: tuple.slice(bytes, ownerAt, ownerAt + ownerBytes).finish(), value: emptyBytes },
        line,
      );
    const { out } = this.entries;
    const { length } = tuple;
    out.reserve(length + ownerBytes);
    tuple.moveTo(out.bytes, out.length);
    if (bytes !== this.#source) this.#view = viewOf((this.#source = bytes));
    out.length = copyWords(
      this.#view,
      ownerAt,
      ownerAt + ownerBytes,
      out.view,
      out.length + length,
    );
    this.entries.endEntry(length + ownerBytes);
    return undefined;
  }

  #addDocument(document: Value, owner: Uint8Array, line: number): Promise<void> | undefined {
    const encoder = this.#encoder;
    const checked = checkedForm(this.#cipher, this.#collection, this.index, document, owner);
    if (checked === undefined) return this.#slice.next();
    const add = (): undefined => {
      encoder.check?.(checked);
      for (const entry of encoder.entriesOf(document, owner)) this.#addEntry(entry, line);
    };
    const steps = encoder.precompute?.(checked);
    return steps === undefined ? (add() ?? this.#slice.next()) : this.#run(steps).then(add);
  }

  async #run(steps: Iterable<void>): Promise<void> {
    for (const _ of steps) await this.#slice.next();
  }

  #addEntry(entry: RawEntry, line: number): undefined {
    this.entries.add(entry.key.subarray(ownedPrefixBytes), entry.value);
    const placed = this.placed && this.#encoder.placedOf(entry);
    if (placed === undefined) return;
    const { out } = this.placed!;
    out.raw(placed.key.subarray(ownedPrefixBytes));
    out.raw(placed.value);
    out.u32(line);
    this.placed!.endEntry(placed.key.length - ownedPrefixBytes);
  }
}
