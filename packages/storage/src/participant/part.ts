import {
  ByteReader,
  ByteWriter,
  objectFrom,
  pooledBytes,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { themisError, uuidFromBytes } from '@themisdb/protocol';
import { openValue, sealValue } from '../catalog/catalog-codec.ts';
import type { CatalogView } from '../catalog/catalog.ts';
import type { IndexInfo } from '../contract/catalog.ts';
import type { RememberedAnswer } from '../contract/transaction.ts';
import type { StoreContext } from '../context.ts';
import {
  keyBytes,
  keyText,
  ownerOf,
  space,
  spaceOf,
  uuidOffsetInRecordKey,
  type KeyText,
} from '../keys.ts';
import { CommittedRecord } from '../record.ts';
import { PendingPoints, type PartPoints } from '../series/pending-points.ts';
import { Overlay, PendingEntry, PendingRecord } from '../transaction/overlay.ts';
import { ReadSet } from '../transaction/read-set.ts';
import type { TextRange } from '../transaction/recent-writes.ts';
import type { Effects } from '../transaction/validation.ts';

/**
 * The part of a transaction that concerns one shard, as it travels to its leader and stands in its log
 * between prepare and finish. Keys are those of the shard.
 */
export interface Part {
  /** The log index of the state that was read there: what was written later may conflict. */
  readonly since: number;
  /** What was read; absent where reads are not validated. */
  readonly reads:
    { readonly keys: readonly KeyText[]; readonly ranges: readonly TextRange[] } | undefined;
  readonly guards: readonly KeyText[];
  readonly records: readonly PartRecord[];
  readonly entries: readonly PartEntry[];
  readonly answers: readonly (readonly [string, RememberedAnswer])[];
  /** What was done to points of time series. */
  readonly points: readonly PartPoints[];
  /** A change of the catalogue, as `SchemaStep` encodes it; there is nothing else in the part then. */
  readonly schema: Uint8Array | undefined;
  /** A range of tokens that changes its owner, as `encodeTransfer` writes it; nothing else is written then. */
  readonly transfer?: Uint8Array | undefined;
}

export interface PartRecord {
  readonly key: Uint8Array;
  /** Undefined: removed. */
  readonly body: Uint8Array | undefined;
  /** The envelope in the state that was read. */
  readonly committed: Uint8Array | undefined;
}

export interface PartEntry {
  readonly key: Uint8Array;
  /** Undefined: removed. */
  readonly value: Uint8Array | undefined;
  readonly existed: boolean;
}

/** For `since`: it was made from no state, and only locks can be in its way. */
export const sinceNothing: number = 2 ** 50;

/** The part of a shard in which nothing was read or written. */
export const emptyPart: Part = {
  since: sinceNothing,
  reads: undefined,
  guards: [],
  records: [],
  entries: [],
  answers: [],
  points: [],
  schema: undefined,
};

/** Whether anything would change. A part that was only read is there to be validated. */
export function writesAnything(part: Part): boolean {
  const { records, entries, answers, points, schema, transfer } = part;
  const count = records.length + entries.length + answers.length + points.length;
  return count > 0 || schema !== undefined || transfer !== undefined;
}

export function encodePart(part: Part): Uint8Array {
  const out = new ByteWriter(pooledBytes(2048));
  out.varint(part.since);
  out.u8(part.reads === undefined ? 0 : 1);
  list(out, part.reads?.keys ?? [], (key) => out.sized(keyBytes(key)));
  list(out, part.reads?.ranges ?? [], ({ gte, lt }) => {
    out.sized(keyBytes(gte));
    out.sized(keyBytes(lt));
  });
  list(out, part.guards, (key) => out.sized(keyBytes(key)));
  list(out, part.records, ({ key, body, committed }) => {
    out.sized(key);
    out.optional(body);
    out.optional(committed);
  });
  list(out, part.entries, ({ key, value, existed }) => {
    out.u8(existed ? 1 : 0);
    out.sized(key);
    out.optional(value);
  });
  list(out, part.answers, ([name, { fingerprint, body }]) =>
    out.sized(sealValue(objectFrom({ name, fingerprint, body }))),
  );
  out.optional(part.schema);
  list(out, part.points, ({ recordKey, isCleared, blocks }) => {
    out.u8(isCleared ? 1 : 0);
    out.sized(recordKey);
    list(out, blocks, ({ day, bytes }) => {
      out.varint(day);
      out.sized(bytes);
    });
  });
  out.optional(part.transfer);
  return out.subarray();
}

/** Views of `bytes`, which must not change. */
export function decodePart(bytes: Uint8Array): Part {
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
    answers: listOf(from, () => answerOf(openValue(from.sized(), 'an answer to be remembered'))),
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

function answerOf(value: Value): readonly [string, RememberedAnswer] {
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
export function effectsOf(context: StoreContext, part: Part): Effects {
  const overlay = new Overlay();
  const counts = new Map<number, number>();
  const { catalog } = context.pipeline;
  const cell = { version: 0n };
  for (const { key, body, committed } of part.records) {
    const collection = catalog.byId(ownerOf(key)) ?? gone('collection');
    const before = committed && new CommittedRecord(collection, key, committed);
    const uuid = uuidFromBytes(key, uuidOffsetInRecordKey());
    const parts = { collection, uuid, name: '', committed: before, before, body, cell };
    overlay.records.append(new PendingRecord(key, parts));
    const change = (body === undefined ? 0 : 1) - (committed === undefined ? 0 : 1);
    counts.set(collection.id, (counts.get(collection.id) ?? 0) + change);
    overlay.bytes += key.length + (body?.length ?? 0) + (committed?.length ?? 0) + 110;
  }
  for (const { key, value, existed } of part.entries) {
    const index = indexOfEntry(catalog, key) ?? gone('index');
    overlay.entries.append(new PendingEntry(key, { index, existed, value }));
    overlay.bytes += key.length + (value?.length ?? 0) + 8;
  }
  return {
    view: { index: part.since },
    overlay,
    reads: part.reads && readSetOf(part.reads),
    guards: new Set(part.guards),
    counts,
    answers: new Map(part.answers),
    points: part.points.length === 0 ? undefined : PendingPoints.of(part.points),
  };
}

/** The index to which an entry, or the claim of a unique value, belongs. */
export function indexOfEntry(catalog: CatalogView, key: Uint8Array): IndexInfo | undefined {
  const id = ownerOf(key);
  return spaceOf(key) === space.placed ? catalog.claimedBy(id) : catalog.indexById(id);
}

function readSetOf({ keys, ranges }: NonNullable<Part['reads']>): ReadSet {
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
