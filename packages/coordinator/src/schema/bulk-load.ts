import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type {
  BulkLoad,
  CollectionInfo,
  LockWait,
  StoredRecord,
  Transaction,
} from '@themisdb/storage';
import {
  storeBuffered,
  storeRecords,
  type TransactionContext,
  type TransactionState,
} from '@themisdb/storage/internal';
import { isLockError } from '../locks/lock-holder.ts';

export interface BulkLoadSchema {
  readonly mayRewrite: boolean;
  /** Replaces the table by a staged copy, which `copyInto` fills. @throws 55P03 if the table has other writers. */
  rewrite(copyInto: (copy: CollectionInfo) => Promise<void>): Promise<void>;
  end(): void;
}

/** Staged rows are written in transactions of this size. */
const batch = { rows: 5000, bytes: 4 * 2 ** 20 };
/** The size at which a load leaves the write buffer if it has at least as many rows as the table had. */
const early = { rows: 2 * batch.rows, bytes: batch.bytes, share: 0.1 };
/** A commit of this size burdens a cluster, which justifies rewriting a table that is several times as large. */
const large = { bytes: 16 * 2 ** 20, tableRatio: 10 };
/** The share of a transaction's capacity at which any load leaves the write buffer. */
const lateShare = 0.7;

/**
 * Implements `TransactionSchema.beginBulkLoad`. A load begins in the write buffer. When it outgrows it, the table is
 * rewritten into a staged copy, and the buffer is from then on emptied into that copy.
 *
 * The rewrite costs as much as the table is large. It is therefore postponed until the load is large in relation
 * to the table, or until the buffer is nearly full.
 */
export function beginBulkLoad(
  context: TransactionContext,
  host: {
    readonly transaction: Transaction;
    readonly state: TransactionState;
    settle(): Promise<void>;
    refresh(): Promise<void>;
  },
  currentTable: () => CollectionInfo,
  schema: BulkLoadSchema,
): BulkLoad {
  const { transaction, state } = host;
  const { writeBuffer } = state;
  const start = state.savepoint();
  const [position, writesBefore] = [writeBuffer.position, state.writes];
  let copy: CollectionInfo | undefined;
  let rowsBefore: number | undefined;
  /** After a failed attempt to lock the table, the next one waits until the load has this many rows. */
  let retryRows = 0;
  let hasPostponed = false;
  state.postponeCheck = () => void (hasPostponed = true);

  const copyInto = async (target: CollectionInfo): Promise<void> => {
    let [rows, bytes] = [[] as StoredRecord[], 0];
    for await (const part of transaction.scan(currentTable()))
      for (const row of part) {
        if (rows.push(row) < batch.rows && (bytes += row.byteLength) < batch.bytes) continue;
        await staging(storeRecords(context, target, rows));
        [rows, bytes] = [[], 0];
      }
    await staging(storeRecords(context, target, rows));
    copy = target;
  };
  const isRewriteDue = async (rows: number, bytes: number, wait: LockWait): Promise<boolean> => {
    const share = state.usedShare;
    if (share >= lateShare) return true;
    if (rows < retryRows || (rows < early.rows && bytes < early.bytes && share < early.share))
      return false;
    const count = async (): Promise<number> => await transaction.count(currentTable());
    rowsBefore ??= (await transaction.locks!.runStatement(count, wait)) - rows;
    return rowsBefore <= rows * (bytes < large.bytes ? 1 : large.tableRatio);
  };
  /** The loaded rows. In a copy, they cannot be told from the table's earlier rows. */
  async function* loadedRows(): AsyncGenerator<readonly StoredRecord[], void> {
    if (copy !== undefined) return yield* transaction.scan(copy);
    const rows: StoredRecord[] = [];
    writeBuffer.forEachSince(
      position,
      ({ after }) => rows.push(after!),
      () => undefined,
    );
    while (rows.length > 0) yield rows.splice(0, batch.rows);
  }

  return {
    async afterBatch(wait) {
      const [rows, bytes] = [state.writes - writesBefore, writeBuffer.bytes - position.bytes];
      if (!schema.mayRewrite || rows === 0) return;
      if (copy !== undefined) {
        if (rows < batch.rows && bytes < batch.bytes && state.usedShare < lateShare) return;
        await staging(storeBuffered(context, writeBuffer, position));
      } else {
        if (!(await isRewriteDue(rows, bytes, wait))) return;
        try {
          await transaction.locks!.runStatement(() => schema.rewrite(copyInto), wait);
        } catch (error) {
          copy = undefined;
          // Concurrent loads would deadlock if they waited for each other.
          if (!isLockError(error, '55P03')) throw error;
          retryRows = 2 * rows;
          return;
        }
      }
      const { violations } = state;
      start.rollback();
      state.constraints.pending = violations;
      await host.refresh();
    },
    async finish(wait, beginStatement) {
      if (!hasPostponed) return;
      await transaction.locks!.runStatement(async () => {
        const { catalog } = state.view;
        const table = currentTable();
        const { afterWrite } = context.rulesOf(table, catalog)!;
        for await (const rows of loadedRows()) {
          const statement = beginStatement(table);
          try {
            for (const after of rows)
              state.deferred!.push(() =>
                afterWrite!(transaction, { operation: 'insert', before: undefined, after }),
              );
            await statement.finish();
          } finally {
            statement.close();
          }
          await host.settle();
        }
      }, wait);
    },
    end() {
      state.postponeCheck = undefined;
      start.release();
      schema.end();
    },
  };
}

/** The load's own transaction has certainly not committed, whatever the outcome of a staging commit is. */
async function staging(committing: Promise<void>): Promise<void> {
  try {
    await committing;
  } catch (error) {
    if (!hasCode(error, 'UNKNOWN_OUTCOME')) throw error;
    throw themisError('WRITE_CONFLICT', {
      message: `the load was interrupted (${error.message})`,
    });
  }
}
