import { concatBytes } from '@themisdb/base';
import { blockOf, entriesOfBlock } from '@themisdb/kv';
import { uuidFromBytes } from '@themisdb/protocol';
import type { IndexInfo } from '@themisdb/catalog';
import {
  envelopeBytes,
  tokenBytes,
  CommittedRecord,
  type AnyRecord,
} from '@themisdb/storage/format';
import { addRecords, notUnique } from '@themisdb/storage/commit';
import { bufferChanges } from '../write/index-changes.ts';
import { readRecord, scanRecords } from '../reader.ts';
import type { TransactionState } from '../state.ts';
import { SortedRows } from './sorted-rows.ts';
import { indexedAs } from '@themisdb/storage/catalog';

const noEnvelope = new Uint8Array(envelopeBytes);

/**
 * Builds an index within a transaction that has written to its table, which the shards therefore cannot read. The table
 * must be locked. @throws UNIQUE_VIOLATION
 */
export async function indexOwnRows(state: TransactionState, index: IndexInfo): Promise<void> {
  const collection = indexedAs(state.catalog.byId(index.collectionId)!, index);
  const rows = new SortedRows(state, collection, [index]);
  try {
    for await (const records of scanRecords(state, collection, {})) {
      const stored = (records as AnyRecord[]).map((record) =>
        record instanceof CommittedRecord
          ? { key: record.recordKey, value: record.envelope }
          : {
              key: state.recordKey(collection, record.uuid),
              value: concatBytes(noEnvelope, record.bytes),
            },
      );
      await addRecords(rows.indexes[0]!, collection, blockOf(stored));
      await rows.breathe();
    }
    if (rows.isSmall) await buffer(state, rows, index);
    else {
      const layer = await state.openLayer(collection.id);
      state.writes.addLayer(layer);
      await rows.stage(layer);
    }
    if (rows.duplicate === undefined) return;
    const record = await readRecord(
      state,
      collection,
      uuidFromBytes(rows.duplicate.value, tokenBytes),
    );
    throw notUnique(collection, index, record!.document());
  } finally {
    await rows.close();
  }
}

async function buffer(state: TransactionState, rows: SortedRows, index: IndexInfo): Promise<void> {
  for (const part of rows.parts) {
    const prefix = state.deps.keys.owned(part.space, part.owner);
    for await (const block of rows.distinct(part)) {
      const changes = entriesOfBlock(block).map(({ key, value }) => ({
        index,
        key: concatBytes(prefix, key),
        value: value.slice(0, value.length - (part.suffixBytes ?? 0)),
        replaces: false,
        needsOwner: false,
      }));
      bufferChanges(state, changes, false);
    }
  }
}
