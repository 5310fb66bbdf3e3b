import type { CollectionInfo } from '@themisdb/catalog';
import { type RefusedRow, keyText } from '@themisdb/storage';
import { recordKeyBytes, space } from '@themisdb/storage/format';
import type { TransactionDeps } from '../deps.ts';
import { keyExists, BulkInsert, type RowBatch, RowTable } from '@themisdb/storage/commit';
import type { TransactionState } from '../state.ts';
import { takesRows } from './row-encoder.ts';
import { ownerWriter } from './owner.ts';

/** Whether the rows can be buffered without being decoded. If not, they must go through `insertMany`. */
export function mayInsertRows(
  state: TransactionState,
  collection: CollectionInfo,
  rows: RowBatch,
): boolean {
  const { deps, writes } = state;
  const { limits } = deps;
  return (
    !writes.hasRows &&
    takesRows(deps, collection) &&
    writes.count + rows.count <= limits.transactionWritesMax &&
    rows.bytes.length * 2 + rows.count * 512 <= limits.transactionBytesMax &&
    (state.rowBytesMax === undefined || largestRowBytes(rows) <= state.rowBytesMax)
  );
}

function largestRowBytes({ fields, stride, count }: RowBatch): number {
  let largest = 0;
  for (let at = 0; at < count * stride; at += stride)
    largest = Math.max(largest, fields[at + 1]! - fields[at]!);
  return largest;
}

/** Buffers the rows whose key is free. */
export async function insertRows(
  state: TransactionState,
  collection: CollectionInfo,
  rows: RowBatch,
): Promise<(RefusedRow | undefined)[]> {
  const keys = recordKeysOf(state.deps, collection, rows);
  const isTaken = new Uint8Array(rows.count);
  await markStored(state, { rows, keys, isTaken });
  const table = new RowTable(keys);
  // When several rows have the same key, the first one is inserted.
  for (let i = 0; i < rows.count; i++) if (table.add(i) >= 0) isTaken[i] = 1;
  const refused: (RefusedRow | undefined)[] = [];
  const accepted: number[] = [];
  for (let i = 0; i < rows.count; i++) {
    if (isTaken[i] === 0) {
      accepted.push(i);
      refused.push(undefined);
      continue;
    }
    const key = keys.subarray(i * recordKeyBytes, (i + 1) * recordKeyBytes);
    state.noteRead(keyText(key));
    refused.push({ error: keyExists(collection, rows.key(i)) });
  }
  if (accepted.length > 0) {
    const bulk = new BulkInsert(state.cell, state.deps.catalogShard, collection, {
      rows,
      keys,
      accepted,
      table,
    });
    state.writes.buffer.setBulk(bulk);
    state.writes.buffer.bytes += bulk.estimatedBytes;
    state.writes.noteBuffered(accepted.length);
    state.writes.addCount(collection.id, accepted.length);
  }
  return refused;
}

/** The record keys of all rows, one after the other. */
export function recordKeysOf(
  deps: TransactionDeps,
  collection: CollectionInfo,
  { bytes, fields, stride, count, recordKeys }: RowBatch,
): Uint8Array {
  if (recordKeys?.collectionId === collection.id) return recordKeys.keys;
  const prefix = deps.keys.owned(space.record, collection.id);
  const out = new Uint8Array(count * recordKeyBytes);
  const writeOwner = ownerWriter(collection);
  for (let i = 0, at = 0; i < count; i++, at += recordKeyBytes) {
    for (let j = 0; j < prefix.length; j++) out[at + j] = prefix[j]!;
    const start = fields[i * stride + 2]!;
    const end = fields[i * stride + 3]!;
    writeOwner(bytes, start, end, out, at + prefix.length);
  }
  return out;
}

interface Marked {
  readonly rows: RowBatch;
  readonly keys: Uint8Array;
  readonly isTaken: Uint8Array;
}

/** Marks the rows whose key already exists in the snapshot. */
async function markStored(state: TransactionState, { rows, keys, isTaken }: Marked): Promise<void> {
  const wanted: Uint8Array[] = [];
  const rowNumbers: number[] = [];
  for (let i = 0, at = 0; i < rows.count; i++, at += recordKeyBytes) {
    if (rows.isMade[i] === 1) continue;
    wanted.push(keys.subarray(at, at + recordKeyBytes));
    rowNumbers.push(i);
  }
  if (wanted.length === 0) return;
  const values = await state.readKeys(wanted, state.reads.view);
  values.forEach((value, i) => {
    if (value !== undefined) isTaken[rowNumbers[i]!] = 1;
  });
}
