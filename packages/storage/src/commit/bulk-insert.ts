import { ByteWriter } from '@themisdb/base';
import type { TupleWriter } from '@themisdb/kv';
import { uuidFromBytes } from '@themisdb/protocol';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { Timestamp } from '../contract/transaction.ts';
import { changeBytes, encodeInserts } from '../format/change-codec.ts';
import { decodeText } from '../format/codec/text.ts';
import { commandHeaderBytes, startPut, type CommandBlock } from '../format/command.ts';
import { envelopeBytes, writeEnvelope } from '../format/envelope.ts';
import {
  keyText,
  ownerBytes,
  recordKeyBytes,
  space,
  uuidOffsetInRecordKey,
} from '../format/keys.ts';
import type { VersionCell } from '../format/record.ts';
import type { RawEntry } from '../index/entries.ts';
import type { Written } from '../mvcc/recent-writes.ts';
import type { ShardContext } from './context.ts';
import { PendingEntry, PendingRecord, type BuiltBulk, type BulkWrites } from './write-buffer.ts';
import type { AcceptedRows } from './packed-rows.ts';
import { RowEntryWriter, type EntrySink } from './row-entries.ts';

/**
 * A batch of inserts, encoded as the puts of a command: first the records, then the entries of
 * each index. `build` fills in the timestamps and checksums of the records.
 */
export class BulkInsert implements BulkWrites {
  readonly collection: CollectionInfo;
  readonly batch: AcceptedRows;
  readonly #cell: VersionCell;
  readonly #context: ShardContext;
  #encoded: PutList | undefined;
  /** For each index, the range of puts that holds its entries. */
  readonly #entries: { readonly index: IndexInfo; readonly first: number; readonly end: number }[] =
    [];

  constructor(
    cell: VersionCell,
    shard: ShardContext,
    collection: CollectionInfo,
    batch: AcceptedRows,
  ) {
    this.#cell = cell;
    this.#context = shard;
    this.collection = collection;
    this.batch = batch;
  }

  /** Approximates `byteLength` without encoding the puts. */
  get estimatedBytes(): number {
    const { rows, accepted } = this.batch;
    const perRow = 1 + this.collection.indexes.length;
    return rows.bytes.length + accepted.length * (perRow * 64 + changeBytes);
  }

  /** The puts are encoded on first use, because a coordinator only passes the rows on to their shard. */
  get #puts(): PutList {
    if (this.#encoded !== undefined) return this.#encoded;
    const { indexes } = this.collection;
    const count = this.batch.accepted.length * (1 + indexes.length);
    const puts = new PutList(this.estimatedBytes + 1024, count);
    this.#putRecords(puts);
    for (const index of indexes) this.#putEntries(puts, index);
    return (this.#encoded = puts);
  }

  get byteLength(): number {
    return this.#puts.byteLength + this.batch.accepted.length * changeBytes;
  }

  isChangedSince(index: number): boolean {
    const { recent, keyFilters } = this.#context;
    const filter = keyFilters.filterOf(space.record, this.collection.id);
    const { keys, accepted } = this.batch;
    return accepted.some((row) => {
      const at = row * recordKeyBytes;
      // A key that is not in the Bloom filter has never been written.
      if (filter !== undefined && !filter.mayHave(keys, at, at + recordKeyBytes)) return false;
      return recent.changedSince(keyText(keys.subarray(at, at + recordKeyBytes)), index);
    });
  }

  build(timestamp: Timestamp): BuiltBulk {
    const { keys, accepted } = this.batch;
    this.#noteRecords();
    const writes = this.#puts.finish();
    const { places } = writes;
    const { bytes } = writes.out;
    for (let i = 0; i < accepted.length; i++) writeEnvelope(bytes, places[4 * i + 2]!, timestamp);
    const ofKeys = { keys, accepted };
    return {
      writes,
      written: this.#written(bytes, places),
      changes: encodeInserts(timestamp, this.collection.id, ofKeys),
      applied: this.#noteEntries(bytes, places),
    };
  }

  unpack(record: (each: PendingRecord) => void, entry: (each: PendingEntry) => void): void {
    const { rows, keys, accepted } = this.batch;
    const { collection } = this;
    const cell = this.#cell;
    const puts = this.#puts;
    for (const row of accepted) {
      const key = keys.subarray(row * recordKeyBytes, (row + 1) * recordKeyBytes);
      const [start, end, keyStart, keyEnd] = rows.fieldsOf(row);
      const name = decodeText(rows.bytes, keyStart, keyEnd - keyStart);
      const uuid = uuidFromBytes(key, uuidOffsetInRecordKey());
      const body = rows.bytes.subarray(start, end);
      record(
        new PendingRecord(key, {
          collection,
          uuid,
          name,
          committed: undefined,
          before: undefined,
          body,
          cell,
        }),
      );
    }
    for (const { index, first, end } of this.#entries)
      for (let i = first; i < end; i++) {
        const { key, value } = puts.at(i);
        entry(new PendingEntry(key, { index, existed: false, value }));
      }
  }

  #putRecords(puts: PutList): void {
    const { rows, keys, accepted } = this.batch;
    const { bytes, fields, stride } = rows;
    for (const row of accepted) {
      const start = fields[row * stride]!;
      const end = fields[row * stride + 1]!;
      puts.addRecord(keys, row * recordKeyBytes, bytes, start, end);
    }
  }

  #putEntries(puts: PutList, index: IndexInfo): void {
    const { rows, keys, accepted } = this.batch;
    const { encoderOf, keys: space } = this.#context;
    const writer = new RowEntryWriter(encoderOf(index), space.shard, rows);
    const first = puts.count;
    const owner = recordKeyBytes - ownerBytes;
    for (const row of accepted) writer.write(row, keys, row * recordKeyBytes + owner, puts);
    this.#entries.push({ index, first, end: puts.count });
  }

  #noteRecords(): void {
    const { keyFilters, columns } = this.#context;
    const { id } = this.collection;
    const { keys, accepted } = this.batch;
    const filter = keyFilters.filterOf(space.record, id);
    if (filter !== undefined) {
      for (const row of accepted)
        filter.add(keys, row * recordKeyBytes, (row + 1) * recordKeyBytes);
      keyFilters.shrink(space.record, id);
    }
    if (!columns.has(id)) return;
    for (const row of accepted)
      columns.invalidate(id, keys.subarray(row * recordKeyBytes, (row + 1) * recordKeyBytes));
  }

  #written(bytes: Uint8Array, places: Uint32Array): Written {
    const textOf = (i: number): ReturnType<typeof keyText> =>
      keyText(bytes.subarray(places[4 * i], places[4 * i + 1]));
    const count = places.length / 4;
    const { table } = this.batch;
    const prefixes = this.#prefixes();
    return {
      get text() {
        return textOf(0);
      },
      all: {
        count,
        bytes: bytes.length,
        has: (text) => prefixes.some((each) => text.startsWith(each)) && table.hasOwnerOf(text),
        forEach(visit) {
          for (let i = 0; i < count; i++) visit(textOf(i));
        },
      },
    };
  }

  /** The prefixes of all keys that were written. */
  #prefixes(): readonly string[] {
    const { keys } = this.#context;
    const { id, indexes } = this.collection;
    return [
      keyText(keys.owned(space.record, id)),
      ...indexes.map((index) => keyText(keys.owned(space.index, index.id))),
    ];
  }

  #noteEntries(bytes: Uint8Array, places: Uint32Array): () => void {
    const { statistics } = this.#context;
    const entries = this.#entries;
    return () => {
      for (const { index, first, end } of entries)
        for (let i = first; i < end; i++)
          statistics.notePut(index.id, bytes, places[4 * i]!, places[4 * i + 1]!);
    };
  }
}

/** A list of puts, encoded as in a command. */
class PutList implements EntrySink {
  readonly #out: ByteWriter;
  #places: Uint32Array;
  count = 0;

  constructor(bytes: number, puts: number) {
    this.#out = new ByteWriter(bytes);
    this.#out.length = commandHeaderBytes;
    this.#places = new Uint32Array(puts * 4);
  }

  get byteLength(): number {
    return this.#out.length;
  }

  /** Leaves the header of the envelope empty. */
  addRecord(keys: Uint8Array, keyAt: number, bodies: Uint8Array, start: number, end: number): void {
    const out = this.#out;
    const keyStart = startPut(out, recordKeyBytes);
    out.reserve(recordKeyBytes);
    const { bytes } = out;
    for (let i = 0; i < recordKeyBytes; i++) bytes[keyStart + i] = keys[keyAt + i]!;
    out.length += recordKeyBytes;
    const valueBytes = envelopeBytes + end - start;
    out.varint(valueBytes);
    out.reserve(valueBytes);
    const valueStart = out.length;
    out.bytes.set(bodies.subarray(start, end), valueStart + envelopeBytes);
    out.length += valueBytes;
    this.#note(keyStart, keyStart + recordKeyBytes, valueStart);
  }

  addKey(key: TupleWriter): void {
    const { length } = key;
    const out = this.#out;
    const keyStart = startPut(out, length);
    out.reserve(length + 1);
    key.moveTo(out.bytes, keyStart);
    out.length += length;
    out.u8(0);
    this.#note(keyStart, keyStart + length, out.length);
  }

  add({ key, value }: RawEntry): void {
    const out = this.#out;
    const keyStart = startPut(out, key.length);
    out.raw(key);
    out.varint(value.length);
    const valueStart = out.length;
    out.raw(value);
    this.#note(keyStart, keyStart + key.length, valueStart);
  }

  /** Returns a copy of put number `i`. */
  at(i: number): RawEntry {
    const places = this.#places;
    const { bytes } = this.#out;
    return {
      key: bytes.slice(places[4 * i], places[4 * i + 1]),
      value: bytes.slice(places[4 * i + 2], places[4 * i + 3]),
    };
  }

  finish(): CommandBlock {
    return { out: this.#out, places: this.#places.subarray(0, this.count * 4) };
  }

  #note(keyStart: number, keyEnd: number, valueStart: number): void {
    if (this.count * 4 === this.#places.length) this.#grow();
    const places = this.#places;
    const at = 4 * this.count++;
    places[at] = keyStart;
    places[at + 1] = keyEnd;
    places[at + 2] = valueStart;
    places[at + 3] = this.#out.length;
  }

  #grow(): void {
    const places = new Uint32Array(Math.max(64, this.#places.length * 2));
    places.set(this.#places);
    this.#places = places;
  }
}
