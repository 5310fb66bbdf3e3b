import type { Awaitable } from '@themisdb/base';
import type { TokenRange } from '@themisdb/sharding';
import type { KvBlock, PackedRun } from '@themisdb/kv';
import type { Timestamp, WriteEvent, Stager } from '@themisdb/storage';
import type { KeyText } from '@themisdb/storage/format';
import type { TransactionView } from '@themisdb/storage/mvcc';
import type { TransactionState } from './state.ts';
import type { WriteBufferMark, LockModes, StorageContext } from '@themisdb/storage/commit';

/** The dependencies of a transaction, whether it runs on one shard or across several. */
export interface TransactionContext extends StorageContext {
  /** Checks `StatementState.awaited` for an optimistic transaction. @throws WRITE_CONFLICT if its retry has to wait. */
  mustNotBeLocked?(state: TransactionState, rows: ReadonlyMap<KeyText, LockModes>): Promise<void>;
  /** Waits for the locks on tables that a statement is about to write. @throws WRITE_CONFLICT if it has to start again. */
  awaitTables?(state: TransactionState, writes: readonly WriteEvent[]): Awaitable<void>;
  /** Returns the version of the writes. */
  commit(state: TransactionState): Promise<Timestamp>;
  /** The services for bulk work. Only the coordinator provides them. */
  readonly bulk?: {
    readonly shards: ReadonlyMap<number, Stager>;
    /** Returns the locks of a transaction that has no others. */
    tableLocks(state: TransactionState): TableLocks;
    /** Scans a region of a collection, with one source for each shard. */
    scanRegion(
      view: TransactionView,
      collectionId: number,
      region: Uint8Array,
      ringRanges?: readonly TokenRange[],
    ): Promise<readonly AsyncIterable<KvBlock | PackedRun>[]>;
  };
}

/** The locks that take the place of row locks and validation for staged writes. The commit checks that they are held. */
export interface TableLocks {
  /** Excludes the other writers of a table until the transaction ends. @throws 55P03 after `timeoutMs`. */
  lock(collectionId: number, timeoutMs?: number): Promise<void>;
  /** @throws WRITE_CONFLICT if a record of a locked table was written after the snapshot. */
  mustBeUnchanged(collectionId: number): Promise<void>;
  /** Called when writes have left the buffer, which invalidates its positions after `mark`. */
  onEvicted?(mark: WriteBufferMark): void;
  close?(): void;
}
