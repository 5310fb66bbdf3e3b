import { utf8Decode, utf8Encode, type ByteReader, type ByteWriter } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { getU64, setU32 } from '../format/codec/integers.ts';
import { ownerBytes, recordKeyBytes } from '../format/keys.ts';
import { RowBatch, rowFields } from './encoded-rows.ts';
import { RowTable } from './row-table.ts';

export interface AcceptedRows {
  readonly rows: RowBatch;
  /** The record keys of all rows, one after the other. */
  readonly keys: Uint8Array;
  /** The numbers of the rows to be inserted. */
  readonly accepted: readonly number[];
  readonly table: RowTable;
}

/**
 * A bulk insert in the form in which it is sent to the leader of a shard. The leader derives the index
 * entries, so neither node creates an object per row. See `RowBatch` and `AcceptedRows` for the fields.
 */
export interface PackedRows {
  readonly collectionId: number;
  readonly bytes: Uint8Array;
  readonly fields: Int32Array;
  readonly wanted: readonly string[];
  readonly keys: Uint8Array;
  readonly accepted: readonly number[];
}

/** Returns the ring token of a row, given the record keys of all rows. */
export function tokenOfRow(keys: Uint8Array, row: number): bigint {
  return getU64(keys, (row + 1) * recordKeyBytes - ownerBytes);
}

/** Packs the rows for their shard. Returns undefined if they belong to several shards. */
export function packRows(
  { rows, keys, accepted }: AcceptedRows,
  shardOf: (token: bigint) => number,
): { readonly shard: number; readonly rows: PackedRows } | undefined {
  const shard = shardOf(tokenOfRow(keys, accepted[0]!));
  if (accepted.some((row) => shardOf(tokenOfRow(keys, row)) !== shard)) return undefined;
  const onShard = keys.slice();
  for (let at = 0; at < onShard.length; at += recordKeyBytes) setU32(onShard, at, shard);
  const { collection, bytes, fields } = rows;
  const wanted = [...rows.wanted.keys()];
  return {
    shard,
    rows: { collectionId: collection.id, bytes, fields, wanted, keys: onShard, accepted },
  };
}

export function unpackRows(collection: CollectionInfo, packed: PackedRows): AcceptedRows {
  const { bytes, fields, keys, accepted } = packed;
  const count = fields.length / (rowFields + packed.wanted.length);
  const wanted = new Map(packed.wanted.map((name, slot) => [name, slot]));
  const isMade = new Uint8Array(count);
  const table = new RowTable(keys);
  for (const row of accepted) table.add(row);
  const rows = new RowBatch({ collection, count, bytes, fields, isMade, wanted });
  return { rows, keys, accepted, table };
}

/** Returns the record keys of the rows to be inserted. */
export function keysOfRows({ keys, accepted }: PackedRows): Uint8Array[] {
  return accepted.map((row) => keys.subarray(row * recordKeyBytes, (row + 1) * recordKeyBytes));
}

export function writePackedRows(out: ByteWriter, rows: PackedRows): void {
  out.varint(rows.collectionId);
  out.sized(rows.bytes);
  out.varint(rows.fields.length);
  // The slot of an absent attribute holds -1.
  for (const offset of rows.fields) out.varint(offset + 1);
  out.varint(rows.wanted.length);
  for (const name of rows.wanted) out.sized(utf8Encode(name));
  out.sized(rows.keys);
  out.varint(rows.accepted.length);
  for (const row of rows.accepted) out.varint(row);
}

/** The result refers to the reader's bytes. */
export function readPackedRows(from: ByteReader): PackedRows {
  const collectionId = from.varint();
  const bytes = from.sized();
  const fields = new Int32Array(from.varint());
  for (let i = 0; i < fields.length; i++) fields[i] = from.varint() - 1;
  const wanted = Array.from({ length: from.varint() }, () => utf8Decode(from.sized()));
  const keys = from.sized();
  const accepted = Array.from({ length: from.varint() }, () => from.varint());
  return { collectionId, bytes, fields, wanted, keys, accepted };
}
