// The data that a transaction's schema changes write. See `SchemaTransaction` in `@themisdb/coordinator`.
import { concatBytes, retry, type Awaitable } from '@themisdb/base';
import type { KvEntry } from '@themisdb/kv';
import type { CollectionInfo, IndexInfo } from '../contract/catalog.ts';
import type { StoredRecord } from '../contract/transaction.ts';
import { envelopeBytes } from '../format/envelope.ts';
import { keyText, rangeOf, space } from '../format/keys.ts';
import type { AnyRecord } from '../format/record.ts';
import type { TransactionContext } from './context.ts';
import { bufferEntries } from './index-build.ts';
import { afterConflict } from './run.ts';
import { TransactionState } from './state.ts';
import { PendingRecord, type WriteBuffer, type WriteBufferMark } from './write-buffer.ts';

const noEnvelope = new Uint8Array(envelopeBytes);

/** Returns the buffered writes to a collection, including removals. */
export function bufferedRecordsOf(state: TransactionState, collectionId: number): PendingRecord[] {
  const { gte, lt } = rangeOf(state.context.keys.owned(space.record, collectionId));
  return state.writeBuffer.records.slice(keyText(gte), keyText(lt));
}

/** Buffers the entries of a new index for buffered records. @throws UNIQUE_VIOLATION */
export function indexBufferedRecords(
  state: TransactionState,
  index: IndexInfo,
  records: readonly PendingRecord[],
): Promise<void> {
  const entries = records.flatMap(({ key, parts: { body } }): KvEntry[] =>
    body === undefined ? [] : [{ key, value: concatBytes(noEnvelope, body) }],
  );
  return bufferEntries(state, index, entries);
}

/** Commits records and their index entries to a hidden collection. They are not validated or encrypted again. */
export async function storeRecords(
  context: TransactionContext,
  collection: CollectionInfo,
  rows: readonly StoredRecord[],
): Promise<void> {
  if (rows.length === 0) return;
  await commitStaged(context, async (state) => {
    const records = (rows as readonly AnyRecord[]).map((row) => {
      const { uuid } = row;
      const body = row.bytes.subarray(row.bodyStart);
      const absent = { committed: undefined, before: undefined };
      const parts = { collection, uuid, name: '', body, cell: state.cell, ...absent };
      state.writeBuffer.bytes += body.length + 150;
      return new PendingRecord(state.recordKey(collection, uuid), parts);
    });
    for (const record of records) state.writeBuffer.records.append(record);
    state.addCount(collection.id, records.length);
    for (const index of collection.indexes) await indexBufferedRecords(state, index, records);
  });
}

/**
 * Commits the inserts into a hidden collection that another transaction has buffered since a position. That
 * transaction has already encoded them, and has checked their keys and unique values.
 */
export function storeBuffered(
  context: TransactionContext,
  source: WriteBuffer,
  position: WriteBufferMark,
): Promise<void> {
  return commitStaged(context, (state) => {
    const { records, entries } = state.writeBuffer;
    source.forEachSince(
      position,
      (record) => {
        records.append(record);
        state.addCount(record.parts.collection.id, 1);
      },
      (entry) => entries.append(entry),
    );
    state.writeBuffer.bytes = source.bytes - position.bytes;
  });
}

async function commitStaged(
  context: TransactionContext,
  fill: (state: TransactionState) => Awaitable<void>,
): Promise<void> {
  await retry(
    { ...afterConflict, pause: (_, attempt) => context.env.timers.sleep(10 * attempt) },
    async () => {
      const state = new TransactionState(context, { isolation: 'snapshot' });
      try {
        await fill(state);
        await context.commit(state);
      } finally {
        state.end('rolled-back');
      }
    },
  );
}
