import { compareBytes, equalBytes, prefixEnd } from '@themisdb/base';
import type { KvEntry } from '@themisdb/kv';
import type { Timestamp } from '@themisdb/storage';
import { isTombstone, timestampOf, recordKeyBytes, space } from '@themisdb/storage/format';
import type { KeyRange } from '@themisdb/storage/indexes';

const prefixBytes = 5;
const versionBytes = 8;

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
