import { concatBytes } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import type { KvEntry } from '@themisdb/kv';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import {
  type ScanRequest,
  type StoredRecord,
  type Timestamp,
  formatTimestamp,
} from '@themisdb/storage';
import {
  isTombstone,
  timestampOf,
  rangeOf,
  space,
  CommittedRecord,
  keysInRingRange,
} from '@themisdb/storage/format';
import type { KeyRange } from '@themisdb/storage/indexes';
import { keyTokensIn } from '@themisdb/sharding';
import type { TransactionState } from './state.ts';
import { recordVersions } from '../read/record-versions.ts';

/**
 * Reads a record as of an earlier timestamp: the current version if it is old enough, otherwise the
 * newest historical version that is. The read uses the transaction's snapshot, so garbage collection
 * cannot affect it.
 */
export async function readRecord(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
): Promise<CommittedRecord | undefined> {
  const { keys } = state.deps;
  const { view } = state.reads;
  const readTimestamp = mustHaveHistory(state, collection);
  const key = state.recordKey(collection, uuid);
  const current = await view.getOne(key);
  if (current !== undefined && timestampOf(current) <= readTimestamp)
    return new CommittedRecord(collection, key, current);
  const gte = keys.history(key, readTimestamp);
  const lt = concatBytes(keys.history(key, 0n), new Uint8Array(1));
  // A tombstone lies directly above the version that it ends, so the first entry can be too new.
  for await (const batch of view.scan({ gte, lt }, { limit: 2 }))
    for (const { value } of batch)
      if (timestampOf(value) <= readTimestamp)
        return isTombstone(value) ? undefined : new CommittedRecord(collection, key, value);
  return undefined;
}

/** Rejects reads from before the last truncation, which deleted the collection's history. */
function mustHaveHistory(state: TransactionState, collection: CollectionInfo): Timestamp {
  const readTimestamp = state.reads.asOf!;
  const start = state.catalog.entry(collection.id)?.historyStart ?? 0n;
  if (readTimestamp >= start) return readTimestamp;
  throw themisError('SNAPSHOT_TOO_OLD', {
    message: `collection "${shownNameOf(collection)}" was truncated at ${formatTimestamp(start)}; its history starts there`,
    details: { oldest: formatTimestamp(start) },
  });
}

export async function* scanRecords(
  state: TransactionState,
  collection: CollectionInfo,
  request: ScanRequest,
): AsyncIterableIterator<StoredRecord[]> {
  if (request.reverse)
    throw themisError('NOT_IMPLEMENTED', {
      message: 'a scan as of an earlier timestamp cannot run in reverse',
    });
  const { keys } = state.deps;
  const { view } = state.reads;
  const readTimestamp = mustHaveHistory(state, collection);
  const options = { batchEntries: request.batchRows };
  const scan = (range: KeyRange): AsyncIterable<KvEntry[]> => view.scan(range, options);
  const prefix = keys.owned(space.record, collection.id);
  let left = request.limit ?? Infinity;
  const ranges = request.ringRanges && keyTokensIn(collection.home, request.ringRanges);
  for (const ringRange of ranges ?? [undefined]) {
    const range = ringRange === undefined ? rangeOf(prefix) : keysInRingRange(prefix, ringRange);
    for await (const versions of recordVersions(scan, range, readTimestamp, request.batchRows)) {
      const rows = versions
        .flatMap(({ key, past }) => (past ? new CommittedRecord(collection, key, past) : []))
        .slice(0, left);
      left -= rows.length;
      if (rows.length > 0) yield rows;
      if (left <= 0) return;
    }
  }
}

/** See `Store.scanPast`. */
export async function* scanPast(
  state: TransactionState,
  collection: CollectionInfo,
): AsyncIterableIterator<StoredRecord[]> {
  const { id } = collection;
  for (const of of state.catalog.isDropped(id) ? [space.record, space.history] : [space.history])
    for await (const batch of state.reads.view.scan(rangeOf(state.deps.keys.owned(of, id)), {}))
      yield batch
        .filter(({ value }) => !isTombstone(value))
        .map(({ key, value }) => new CommittedRecord(collection, key, value));
}

export async function countRecords(
  state: TransactionState,
  collection: CollectionInfo,
): Promise<number> {
  let count = 0;
  for await (const rows of scanRecords(state, collection, {})) count += rows.length;
  return count;
}
