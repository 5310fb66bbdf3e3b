import {
  ByteReader,
  ByteWriter,
  objectFrom,
  pooledBytes,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { themisError, uuidFromBytes } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import type { IndexInfo } from '@themisdb/catalog';
import type { CatalogView } from '../catalog/catalog.ts';
import type { IdempotencyRecord, Timestamp } from '../contract/transaction.ts';
import { getU64 } from '../format/codec/integers.ts';
import {
  keyBytes,
  keyText,
  ownerOf,
  uuidOffsetInRecordKey,
  type KeyText,
  type TextRange,
} from '../format/keys.ts';
import { encodeOwned, readOwned } from '../format/owned-ranges.ts';
import { CommittedRecord } from '../format/record.ts';
import { openValue, sealValue } from '../format/sealed-value.ts';
import { PendingPoints, type PointWrites } from '../series/pending-points.ts';
import { ReadSet } from '../commit/read-set.ts';
import type { Effects, Locking } from '../commit/validation.ts';
import { PendingEntry, PendingRecord, WriteBuffer } from '../commit/write-buffer.ts';
import type { SchemaVersions } from './shard.ts';
import type { StagedShare } from '../contract/staging.ts';
import {
  decodeChanges,
  encodeChanges,
  changeBytes,
  type ChangeRecord,
} from '../format/change-codec.ts';

/**
 * The share of a transaction that concerns one shard. It is sent to the leader, and stays in the log from
 * prepare to commit. All keys carry the prefix of that shard.
 */
export interface ShardWriteSet {
  /** The log index of the state that was read. Later writes may conflict. */
  readonly since: number;
  /** The read set; undefined if reads are not validated. */
  readonly reads:
    { readonly keys: readonly KeyText[]; readonly ranges: readonly TextRange[] } | undefined;
  readonly guards: readonly KeyText[];
  /** See `Effects.ignoresLocksOnReads`. */
  readonly ignoresLocksOnReads?: boolean | undefined;
  /** Written keys that were not read, and that must not exist. */
  readonly absent?: readonly Uint8Array[] | undefined;
  readonly records: readonly RecordWrite[];
  readonly entries: readonly EntryWrite[];
  readonly idempotencyRecords: readonly (readonly [string, IdempotencyRecord])[];
  /** Changes to the points of time series. */
  readonly points: readonly PointWrites[];
  /** The definitions that the transaction was planned with. */
  readonly schema: SchemaVersions;
  /** Encoded schema steps that add definitions which the shard may not have yet. */
  readonly definitions: readonly Uint8Array[];
  /** Ring ranges that the shard must own, besides those of the keys. */
  readonly ringRanges: readonly TokenRange[];
  /** The version of the commit must be above this timestamp. */
  readonly after: Timestamp;
  /** See `Effects.locking`. */
  readonly locking?: Locking | undefined;
  /** An encoded `SchemaStep`. It is applied before the other writes. */
  readonly schemaStep?: Uint8Array | undefined;
  /** An encoded `Transfer` of a ring range. If it is present, the write set contains no other writes. */
  readonly transfer?: Uint8Array | undefined;
  /** See `Effects.events`. */
  readonly events?: readonly ChangeRecord[] | undefined;
  /** See `Effects.staged`. */
  readonly staged?: readonly StagedShare[] | undefined;
}

export interface RecordWrite {
  readonly key: Uint8Array;
  /** Undefined for a removal. */
  readonly body: Uint8Array | undefined;
  /** The stored bytes of the record in the transaction's snapshot, or undefined if it did not exist. */
  readonly committed: Uint8Array | undefined;
}

export interface EntryWrite {
  readonly key: Uint8Array;
  /** Undefined for a removal. */
  readonly value: Uint8Array | undefined;
  readonly existed: boolean;
}

/**
 * The value of `since` for a write set that read nothing. It is above every real log index, so no earlier
 * write conflicts with the write set; only locks can.
 */
export const sinceWithoutReads: number = 2 ** 50;

/** A write set that reads and writes nothing. */
export const emptyWriteSet: ShardWriteSet = {
  since: sinceWithoutReads,
  reads: undefined,
  guards: [],
  records: [],
  entries: [],
  idempotencyRecords: [],
  points: [],
  schema: new Map(),
  definitions: [],
  ringRanges: [],
  after: 0n,
};

/** False for the write set of a read-only participant. */
export function writesAnything(writeSet: ShardWriteSet): boolean {
  const { records, entries, idempotencyRecords, points, schemaStep, transfer } = writeSet;
  const count = records.length + entries.length + idempotencyRecords.length + points.length;
  return count > 0 || (schemaStep ?? transfer ?? writeSet.staged ?? writeSet.events) !== undefined;
}

const flag = {
  reads: 1,
  locking: 2,
  absent: 4,
  staged: 8,
  events: 16,
  ignoresLocksOnReads: 32,
} as const;

export function encodeWriteSet(writeSet: ShardWriteSet): Uint8Array {
  const out = new ByteWriter(pooledBytes(768));
  out.varint(writeSet.since);
  const { locking, absent, staged, events } = writeSet;
  out.u8(
    (writeSet.reads === undefined ? 0 : flag.reads) |
      (locking === undefined ? 0 : flag.locking) |
      (absent === undefined ? 0 : flag.absent) |
      (staged === undefined ? 0 : flag.staged) |
      (events === undefined ? 0 : flag.events) |
      (writeSet.ignoresLocksOnReads === true ? flag.ignoresLocksOnReads : 0),
  );
  if (locking !== undefined) {
    out.u8(locking.isPessimistic ? 1 : 0);
    out.varint(locking.grant ?? 0);
    out.varint(locking.advisoryGrant ?? 0);
  }
  list(out, writeSet.reads?.keys ?? [], (key) => out.sized(keyBytes(key)));
  list(out, writeSet.reads?.ranges ?? [], ({ gte, lt }) => {
    out.sized(keyBytes(gte));
    out.sized(keyBytes(lt));
  });
  list(out, writeSet.guards, (key) => out.sized(keyBytes(key)));
  if (absent !== undefined) list(out, absent, (key) => out.sized(key));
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
  list(out, [...writeSet.schema], ([id, version]) => {
    out.varint(id);
    out.varint(version);
  });
  list(out, writeSet.definitions, (step) => out.sized(step));
  out.raw(encodeOwned(writeSet.ringRanges));
  out.u64(writeSet.after);
  out.optional(writeSet.schemaStep);
  list(out, writeSet.points, ({ recordKey, isCleared, blocks }) => {
    out.u8(isCleared ? 1 : 0);
    out.sized(recordKey);
    list(out, blocks, ({ day, bytes }) => {
      out.varint(day);
      out.sized(bytes);
    });
  });
  out.optional(writeSet.transfer);
  if (staged !== undefined) list(out, staged, (share) => writeShare(out, share));
  if (events !== undefined) out.sized(encodeChanges(0n, events));
  return out.subarray();
}

/** The result refers to `bytes`, which must not change afterwards. */
export function decodeWriteSet(bytes: Uint8Array): ShardWriteSet {
  const from = new ByteReader(bytes);
  const text = (): KeyText => keyText(from.sized());
  const since = from.varint();
  const flags = from.u8();
  const hasReads = (flags & flag.reads) !== 0;
  const locking =
    (flags & flag.locking) === 0
      ? undefined
      : {
          isPessimistic: from.u8() === 1,
          grant: from.varint() || undefined,
          advisoryGrant: from.varint() || undefined,
        };
  const keys = listOf(from, text);
  const ranges = listOf(from, () => ({ gte: text(), lt: text() }));
  return {
    since,
    locking,
    reads: hasReads ? { keys, ranges } : undefined,
    guards: listOf(from, text),
    ignoresLocksOnReads: (flags & flag.ignoresLocksOnReads) === 0 ? undefined : true,
    absent: (flags & flag.absent) === 0 ? undefined : listOf(from, () => from.sized()),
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
      idempotencyRecordOf(openValue(from.sized(), 'an idempotency record')),
    ),
    schema: new Map(listOf(from, () => [from.varint(), from.varint()] as const)),
    definitions: listOf(from, () => from.sized()),
    ringRanges: readOwned(from),
    after: getU64(from.raw(8), 0),
    schemaStep: from.optional(),
    points: listOf(from, () => {
      const isCleared = from.u8() === 1;
      const recordKey = from.sized();
      const blocks = listOf(from, () => ({ day: from.varint(), bytes: from.sized() }));
      return { recordKey, isCleared, blocks };
    }),
    transfer: from.optional(),
    staged: (flags & flag.staged) === 0 ? undefined : listOf(from, () => readShare(from)),
    events: (flags & flag.events) === 0 ? undefined : decodeChanges(from.sized()).changes,
  };
}

function writeShare(
  out: ByteWriter,
  { id, collectionId, count, changes, historyBytes, parts }: StagedShare,
): void {
  out.u64(id);
  for (const number of [collectionId, changes, historyBytes]) out.varint(number);
  out.f64(count);
  list(out, parts, ({ space: of, owner, sketch }) => {
    out.u8(of);
    out.varint(owner);
    out.optional(sketch);
  });
}

function readShare(from: ByteReader): StagedShare {
  return {
    id: getU64(from.raw(8), 0),
    collectionId: from.varint(),
    changes: from.varint(),
    historyBytes: from.varint(),
    count: from.f64(),
    parts: listOf(from, () => ({
      space: from.u8(),
      owner: from.varint(),
      sketch: from.optional(),
    })),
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
  const all: T[] = [];
  for (let left = from.varint(); left > 0; left--) all.push(read());
  return all;
}

/**
 * Converts a write set to the form of a single-shard transaction.
 * @throws WRITE_CONFLICT if one of its collections or indexes was dropped.
 */
export function effectsOf(catalog: CatalogView, writeSet: ShardWriteSet): Effects {
  const writeBuffer = new WriteBuffer();
  const counts = new Map<number, number>();

  const cell = { version: 0n };
  for (const { collectionId: id, count } of writeSet.staged ?? [])
    counts.set(id, (counts.get(id) ?? 0) + count);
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
  for (const { detail } of writeSet.events ?? [])
    writeBuffer.bytes += changeBytes + 4 + detail!.length;
  return {
    view: { index: writeSet.since },
    writeBuffer,
    reads: writeSet.reads && readSetOf(writeSet.reads),
    guards: new Set(writeSet.guards),
    ignoresLocksOnReads: writeSet.ignoresLocksOnReads,
    locking: writeSet.locking,
    staged: writeSet.staged,
    events: writeSet.events,
    counts,
    idempotencyRecords: new Map(writeSet.idempotencyRecords),
    points: writeSet.points.length === 0 ? undefined : PendingPoints.of(writeSet.points),
  };
}

/**
 * Returns the index to which a key belongs. The key may be that of an ordinary, unique or global index entry.
 */
export function indexOfEntry(catalog: CatalogView, key: Uint8Array): IndexInfo | undefined {
  return catalog.indexById(ownerOf(key));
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
