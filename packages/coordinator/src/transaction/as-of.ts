import { compareBytes, concatBytes, equalBytes, prefixEnd } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import type { KvEntry } from '@themisdb/kv';
import type { CollectionInfo } from '@themisdb/catalog';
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
  recordKeyBytes,
  space,
  CommittedRecord,
  keysInRingRange,
} from '@themisdb/storage/format';
import type { KeyRange } from '@themisdb/storage/indexes';
import type { TransactionState } from './state.ts';

const prefixBytes = 5;
const versionBytes = 8;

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
    message: `collection "${collection.name}" was truncated at ${formatTimestamp(start)}; its history starts there`,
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
  for (const ringRange of request.ringRanges ?? [undefined]) {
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

/** The envelopes of one record. They are the same object if it has not changed, and undefined where it is absent. */
export interface RecordVersions {
  readonly key: Uint8Array;
  readonly newest: Uint8Array | undefined;
  readonly past: Uint8Array | undefined;
}

/** Merges a range of records with their history, which has the same key order. No batch is empty. */
export async function* recordVersions(
  scan: (range: KeyRange) => AsyncIterable<KvEntry[]>,
  records: KeyRange,
  readTimestamp: Timestamp,
  batchRows = 512,
): AsyncGenerator<RecordVersions[], void> {
  const current = new Cursor(scan(records));
  const history = new Cursor(scan({ gte: inHistory(records.gte), lt: inHistory(records.lt) }));
  let batch: RecordVersions[] = [];
  try {
    for (;;) {
      const found = await nextVersion(current, history, readTimestamp);
      if (found === undefined) break;
      if (batch.push(found) < batchRows) continue;
      yield batch;
      batch = [];
    }
    if (batch.length > 0) yield batch;
  } finally {
    await current.close();
    await history.close();
  }
}

function inHistory(bound: Uint8Array): Uint8Array {
  // A bound just after a record must also lie after its old versions, whose keys extend that of the record.
  const isAfterRecord = bound.length > recordKeyBytes;
  const key = Uint8Array.from(
    isAfterRecord ? prefixEnd(bound.subarray(0, recordKeyBytes))! : bound,
  );
  key[prefixBytes - 1] = space.history;
  return key;
}

export async function countRecords(
  state: TransactionState,
  collection: CollectionInfo,
): Promise<number> {
  let count = 0;
  for await (const rows of scanRecords(state, collection, {})) count += rows.length;
  return count;
}

/** Returns the next record key in either space, with its value at `readTimestamp`. */
async function nextVersion(
  current: Cursor,
  history: Cursor,
  readTimestamp: Timestamp,
): Promise<RecordVersions | undefined> {
  const now = await current.peek();
  const old = await history.peek();
  if (now === undefined && old === undefined) return undefined;
  const oldKey = old && recordKeyOf(old.key);
  const isOldFirst =
    oldKey !== undefined && (now === undefined || compareBytes(oldKey, now.key) < 0);
  const key = isOldFirst ? oldKey : now!.key;
  let value: Uint8Array | undefined;
  let isDecided = false;
  if (!isOldFirst) {
    current.take();
    isDecided = timestampOf(now!.value) <= readTimestamp;
    if (isDecided) value = now!.value;
  }
  // The versions of a key are sorted newest first.
  for (let each = await history.peek(); each !== undefined; each = await history.peek()) {
    if (!equalBytes(recordKeyOf(each.key), key)) break;
    history.take();
    if (isDecided || timestampOf(each.value) > readTimestamp) continue;
    isDecided = true;
    if (!isTombstone(each.value)) value = each.value;
  }
  return { key, newest: isOldFirst ? undefined : now!.value, past: value };
}

function recordKeyOf(historyKey: Uint8Array): Uint8Array {
  const key = historyKey.slice(0, historyKey.length - versionBytes);
  key[prefixBytes - 1] = space.record;
  return key.subarray(0, recordKeyBytes);
}

/** Entries of a scan, one at a time. */
class Cursor {
  readonly #batches: AsyncIterator<KvEntry[]>;
  #batch: readonly KvEntry[] = [];
  #at = 0;

  constructor(batches: AsyncIterable<KvEntry[]>) {
    this.#batches = batches[Symbol.asyncIterator]();
  }

  async peek(): Promise<KvEntry | undefined> {
    if (this.#at === this.#batch.length) {
      const next = await this.#batches.next();
      this.#batch = next.done ? [] : next.value;
      this.#at = 0;
    }
    return this.#batch[this.#at];
  }

  take(): void {
    this.#at++;
  }

  async close(): Promise<void> {
    await this.#batches.return?.();
  }
}
