import {
  ByteReader,
  ByteWriter,
  objectFrom,
  pooledBytes,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { themisError, uuidFromBytes } from '@themisdb/protocol';
import type { CatalogView } from '../catalog/catalog.ts';
import type { IndexInfo } from '../contract/catalog.ts';
import type { IdempotencyRecord } from '../contract/transaction.ts';
import {
  keyBytes,
  keyText,
  ownerOf,
  space,
  spaceOf,
  uuidOffsetInRecordKey,
  type KeyText,
  type TextRange,
} from '../format/keys.ts';
import { CommittedRecord } from '../format/record.ts';
import { openValue, sealValue } from '../format/sealed-value.ts';
import { PendingPoints, type PointWrites } from '../series/pending-points.ts';
import { ReadSet } from '../transaction/read-set.ts';
import type { Effects } from '../transaction/validation.ts';
import { PendingEntry, PendingRecord, WriteBuffer } from '../transaction/write-buffer.ts';
import type { ParticipantContext } from './context.ts';

/**
 * The part of a transaction that concerns one shard, as it travels to its leader and stands in its log
 * between prepare and finish. Keys are those of the shard.
 */
export interface ShardWriteSet {
  /** The log index of the state that was read there: what was written later may conflict. */
  readonly since: number;
  /** What was read; absent where reads are not validated. */
  readonly reads:
    { readonly keys: readonly KeyText[]; readonly ranges: readonly TextRange[] } | undefined;
  readonly guards: readonly KeyText[];
  readonly records: readonly RecordWrite[];
  readonly entries: readonly EntryWrite[];
  readonly idempotencyRecords: readonly (readonly [string, IdempotencyRecord])[];
  /** What was done to points of time series. */
  readonly points: readonly PointWrites[];
  /** A change of the catalogue, as `SchemaStep` encodes it; there is nothing else in the part then. */
  readonly schema: Uint8Array | undefined;
  /** A range of tokens that changes its owner, as `encodeTransfer` writes it; nothing else is written then. */
  readonly transfer?: Uint8Array | undefined;
}

export interface RecordWrite {
  readonly key: Uint8Array;
  /** Undefined: removed. */
  readonly body: Uint8Array | undefined;
  /** The envelope in the state that was read. */
  readonly committed: Uint8Array | undefined;
}

export interface EntryWrite {
  readonly key: Uint8Array;
  /** Undefined: removed. */
  readonly value: Uint8Array | undefined;
  readonly existed: boolean;
}

/** For `since`: it was made from no state, and only locks can be in its way. */
export const sinceNothing: number = 2 ** 50;

/** The part of a shard in which nothing was read or written. */
export const emptyWriteSet: ShardWriteSet = {
  since: sinceNothing,
  reads: undefined,
  guards: [],
  records: [],
  entries: [],
  idempotencyRecords: [],
  points: [],
  schema: undefined,
};

/** Whether anything would change. A part that was only read is there to be validated. */
export function writesAnything(writeSet: ShardWriteSet): boolean {
  const { records, entries, idempotencyRecords, points, schema, transfer } = writeSet;
  const count = records.length + entries.length + idempotencyRecords.length + points.length;
  return count > 0 || schema !== undefined || transfer !== undefined;
}

export function encodeWriteSet(writeSet: ShardWriteSet): Uint8Array {
  const out = new ByteWriter(pooledBytes(2048));
  out.varint(writeSet.since);
  out.u8(writeSet.reads === undefined ? 0 : 1);
  list(out, writeSet.reads?.keys ?? [], (key) => out.sized(keyBytes(key)));
  list(out, writeSet.reads?.ranges ?? [], ({ gte, lt }) => {
    out.sized(keyBytes(gte));
    out.sized(keyBytes(lt));
  });
  list(out, writeSet.guards, (key) => out.sized(keyBytes(key)));
  list(out, writeSet.records, ({ key, body, committed }) => {
    out.sized(key);
    out.optional(body);
    out.optional(committed);
  });
  list(out, writeSet.entries, ({ key, value, existed }) => {
    out.u8(existed ? 1 : 0);
    out.sized(key);
    out.optional(value);
  });
  list(out, writeSet.idempotencyRecords, ([name, { fingerprint, body }]) =>
    out.sized(sealValue(objectFrom({ name, fingerprint, body }))),
  );
  out.optional(writeSet.schema);
  list(out, writeSet.points, ({ recordKey, isCleared, blocks }) => {
    out.u8(isCleared ? 1 : 0);
    out.sized(recordKey);
    list(out, blocks, ({ day, bytes }) => {
      out.varint(day);
      out.sized(bytes);
    });
  });
  out.optional(writeSet.transfer);
  return out.subarray();
}

/** Views of `bytes`, which must not change. */
export function decodeWriteSet(bytes: Uint8Array): ShardWriteSet {
  const from = new ByteReader(bytes);
  const text = (): KeyText => keyText(from.sized());
  const since = from.varint();
  const hasReads = from.u8() === 1;
  const keys = listOf(from, text);
  const ranges = listOf(from, () => ({ gte: text(), lt: text() }));
  return {
    since,
    reads: hasReads ? { keys, ranges } : undefined,
    guards: listOf(from, text),
    records: listOf(from, () => ({
      key: from.sized(),
      body: from.optional(),
      committed: from.optional(),
    })),
    entries: listOf(from, () => {
      const existed = from.u8() === 1;
      return { existed, key: from.sized(), value: from.optional() };
    }),
    idempotencyRecords: listOf(from, () =>
      idempotencyRecordOf(openValue(from.sized(), 'an answer to be remembered')),
    ),
    schema: from.optional(),
    points: listOf(from, () => {
      const isCleared = from.u8() === 1;
      const recordKey = from.sized();
      const blocks = listOf(from, () => ({ day: from.varint(), bytes: from.sized() }));
      return { recordKey, isCleared, blocks };
    }),
    // Older parts end before it.
    transfer: from.isAtEnd ? undefined : from.optional(),
  };
}

function idempotencyRecordOf(value: Value): readonly [string, IdempotencyRecord] {
  const { name, fingerprint, body } = value as ValueObject & { name: string; fingerprint: string };
  return [name, { fingerprint, body: body! }];
}

function list<T>(out: ByteWriter, all: readonly T[], write: (each: T) => void): void {
  out.varint(all.length);
  for (const each of all) write(each);
}

function listOf<T>(from: ByteReader, read: () => T): T[] {
  return Array.from({ length: from.varint() }, read);
}

/**
 * The part as if its transaction had been on this shard alone. WRITE_CONFLICT where a collection or index of
 * it is gone.
 */
export function effectsOf(context: ParticipantContext, writeSet: ShardWriteSet): Effects {
  const writeBuffer = new WriteBuffer();
  const counts = new Map<number, number>();
  const { catalog } = context.pipeline;
  const cell = { version: 0n };
  for (const { key, body, committed } of writeSet.records) {
    const collection = catalog.byId(ownerOf(key)) ?? gone('collection');
    const before = committed && new CommittedRecord(collection, key, committed);
    const uuid = uuidFromBytes(key, uuidOffsetInRecordKey());
    const parts = { collection, uuid, name: '', committed: before, before, body, cell };
    writeBuffer.records.append(new PendingRecord(key, parts));
    const change = (body === undefined ? 0 : 1) - (committed === undefined ? 0 : 1);
    counts.set(collection.id, (counts.get(collection.id) ?? 0) + change);
    writeBuffer.bytes += key.length + (body?.length ?? 0) + (committed?.length ?? 0) + 110;
  }
  for (const { key, value, existed } of writeSet.entries) {
    const index = indexOfEntry(catalog, key) ?? gone('index');
    writeBuffer.entries.append(new PendingEntry(key, { index, existed, value }));
    writeBuffer.bytes += key.length + (value?.length ?? 0) + 8;
  }
  return {
    view: { index: writeSet.since },
    writeBuffer,
    reads: writeSet.reads && readSetOf(writeSet.reads),
    guards: new Set(writeSet.guards),
    counts,
    idempotencyRecords: new Map(writeSet.idempotencyRecords),
    points: writeSet.points.length === 0 ? undefined : PendingPoints.of(writeSet.points),
  };
}

/** The index to which an entry, or the claim of a unique value, belongs. */
export function indexOfEntry(catalog: CatalogView, key: Uint8Array): IndexInfo | undefined {
  const id = ownerOf(key);
  return spaceOf(key) === space.placed ? catalog.claimedBy(id) : catalog.indexById(id);
}

function readSetOf({ keys, ranges }: NonNullable<ShardWriteSet['reads']>): ReadSet {
  const reads = new ReadSet();
  for (const key of keys) reads.addKey(key);
  for (const range of ranges) reads.addRange(range);
  return reads;
}

function gone(what: string): never {
  throw themisError('WRITE_CONFLICT', {
    message: `the transaction was not committed because a ${what} it wrote to was dropped meanwhile; run it again`,
  });
}
