import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { BulkLoad, CollectionInfo, StoredRecord, Transaction } from '@themisdb/storage';
import {
  storeRecords,
  type TransactionContext,
  type TransactionState,
} from '@themisdb/storage/internal';
import { isLockError } from '../locks/lock-holder.ts';

export interface BulkLoadSchema {
  /** Replaces the table by a staged copy, which `copyInto` fills. @throws 55P03 if the table has other writers. */
  rewrite(copyInto: (copy: CollectionInfo) => Promise<void>): Promise<void>;
  end(): void;
}

/** The share of a transaction's capacity at which a load into a small table leaves the write buffer. */
const earlyShare = 0.1;
/** The share at which any load does. */
const lateShare = 0.7;
/** Staged rows are written in transactions of this size. */
const batch = { rows: 5000, bytes: 4 * 2 ** 20 };

/**
 * Implements `TransactionSchema.beginBulkLoad`. A load begins in the write buffer. When it outgrows it, the table is
 * rewritten into a staged copy, and the buffer is from then on emptied into that copy.
 *
 * The rewrite costs as much as the table is large. It is therefore postponed until the load has as many rows as the
 * table had, or until the buffer is nearly full.
 */
export function beginBulkLoad(
  context: TransactionContext,
  host: {
    readonly transaction: Transaction;
    readonly state: TransactionState;
    refresh(): Promise<void>;
  },
  collection: CollectionInfo,
  schema: BulkLoadSchema,
): BulkLoad {
  const { transaction, state } = host;
  const { writeBuffer } = state;
  const start = state.savepoint();
  const [position, writesBefore] = [writeBuffer.position, state.writes];
  let copy: CollectionInfo | undefined;
  let isRewritable = true;

  const store = async (target: CollectionInfo, rows: readonly StoredRecord[]): Promise<void> => {
    try {
      await storeRecords(context, target, rows);
    } catch (error) {
      if (!hasCode(error, 'UNKNOWN_OUTCOME')) throw error;
      throw themisError('WRITE_CONFLICT', {
        message: `the load was interrupted (${error.message})`,
      });
    }
  };
  const copyInto = async (target: CollectionInfo): Promise<void> => {
    let [rows, bytes] = [[] as StoredRecord[], 0];
    for await (const part of transaction.scan(collection))
      for (const row of part) {
        if (rows.push(row) < batch.rows && (bytes += row.byteLength) < batch.bytes) continue;
        await store(target, rows);
        [rows, bytes] = [[], 0];
      }
    await store(target, rows);
    copy = target;
  };

  return {
    async afterBatch(wait) {
      const loaded = state.writes - writesBefore;
      if (copy !== undefined) {
        const isSmall = loaded < batch.rows && writeBuffer.bytes - position.bytes < batch.bytes;
        if (isSmall && state.usedShare < lateShare) return;
        const rows: StoredRecord[] = [];
        writeBuffer.forEachSince(
          position,
          ({ after }) => rows.push(after!),
          () => undefined,
        );
        await store(copy, rows);
      } else {
        const share = state.usedShare;
        if (share < earlyShare || (!isRewritable && share < lateShare)) return;
        const count = async (): Promise<number> => await transaction.count(collection);
        if (
          share < lateShare &&
          (await transaction.locks!.runStatement(count, wait)) > 2 * loaded
        ) {
          isRewritable = false;
          return;
        }
        try {
          await transaction.locks!.runStatement(() => schema.rewrite(copyInto), wait);
        } catch (error) {
          copy = undefined;
          // Concurrent loads would deadlock if they waited for each other.
          if (!isLockError(error, '55P03')) throw error;
          isRewritable = false;
          return;
        }
      }
      start.rollback();
      await host.refresh();
    },
    end() {
      start.release();
      schema.end();
    },
  };
}
