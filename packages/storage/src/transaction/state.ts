import { assert } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import type { KvSnapshot } from '@themisdb/kv';
import { tokenOf } from '@themisdb/sharding';
import type { CollectionInfo } from '../contract/catalog.ts';
import type { IdempotencyRecord, Timestamp, TransactionOptions } from '../contract/transaction.ts';
import type { TransactionContext } from './context.ts';
import type { KeyText } from '../format/keys.ts';
import { provisionalFrom } from '../format/timestamp.ts';
import type { VersionCell } from '../format/record.ts';
import type { PendingPoints } from '../series/pending-points.ts';
import { WriteBuffer } from './write-buffer.ts';
import { ReadSet } from './read-set.ts';
import { waitUntil, type PriorityHolder, type WaitFor } from './retry-priority.ts';
import type { ReadView } from '../mvcc/read-views.ts';

/** The state shared by the read, write and commit paths of one transaction. */
export class TransactionState {
  readonly context: TransactionContext;
  view: ReadView;
  readonly readOnly: boolean;
  readonly asOf: Timestamp | undefined;
  readonly writeBuffer: WriteBuffer = new WriteBuffer();
  /** Absent where reads are not validated. */
  readonly reads: ReadSet | undefined;
  /** The writes to time series points, if any. */
  points: PendingPoints | undefined;
  /** Keys that must not have changed at commit, whatever the isolation. */
  readonly guards: Set<KeyText> = new Set<KeyText>();
  readonly cell: VersionCell;
  readonly priorityLock: PriorityHolder | undefined;
  readonly waitFor: WaitFor;
  /** Change of the number of entities, by collection. */
  readonly counts: Map<number, number> = new Map<number, number>();
  readonly idempotencyRecords: Map<string, IdempotencyRecord> = new Map<
    string,
    IdempotencyRecord
  >();
  /** Idempotency keys that are known to have no record in the snapshot. */
  readonly unusedKeys: Set<string> = new Set<string>();
  /** The result of the last small multi-get, cached for the writes that usually follow. */
  lastRead: ReadonlyMap<KeyText, Uint8Array | undefined> | undefined;
  status: 'open' | 'committing' | 'committed' | 'rolled-back' = 'open';
  #settling: Promise<void> | undefined;
  #nowMs: number | undefined;
  writes = 0;

  constructor(context: TransactionContext, options: TransactionOptions) {
    this.context = context;
    this.asOf = options.asOf;
    this.readOnly = options.readOnly === true || options.asOf !== undefined;
    const isSerializable = (options.isolation ?? 'serializable') === 'serializable';
    this.reads = isSerializable && !this.readOnly ? new ReadSet() : undefined;
    this.priorityLock = options.priorityLock as PriorityHolder | undefined;
    this.waitFor = waitUntil(options.signal);
    this.cell = { version: provisionalVersion(context) };
    this.view = context.views.hold();
    if (this.asOf !== undefined) this.#awaitTimestamp(this.asOf);
  }

  /**
   * Waits for in-flight commits at or below `asOf`. Await this before each historical read.
   * @throws NOT_LEADER, STORE_FAILED
   */
  async settled(): Promise<void> {
    if (this.#settling !== undefined) await this.#settling;
  }

  /** Switches to a newer view once all commits up to `readTimestamp` are visible. */
  #awaitTimestamp(readTimestamp: Timestamp): void {
    const { views } = this.context;
    this.#settling = this.context.visibleUpTo(readTimestamp)?.then(() => {
      if (this.status !== 'open') return;
      views.release(this.view);
      this.view = views.hold();
    });
    // Readers get the error from `settled`. Avoid an unhandled rejection if there are none.
    this.#settling?.catch(() => undefined);
  }

  snapshot(): KvSnapshot {
    return this.view.snapshot();
  }

  /** The time against which the transaction evaluates retention, fixed at first use. */
  get nowMs(): number {
    return (this.#nowMs ??= this.context.env.clock.nowMs());
  }

  mustBeOpen(): void {
    if (this.status === 'open') {
      if (this.priorityLock !== undefined) this.context.retryPriority.use(this.priorityLock);
      this.context.mustBeAlive();
      return;
    }
    throw themisError('TRANSACTION_ENDED', {
      message: `the transaction is ${this.status}; begin another one`,
    });
  }

  recordKey(collection: CollectionInfo, uuid: Uuid): Uint8Array {
    return this.context.keys.record(collection.id, tokenOf(collection, uuid), uuid);
  }

  noteRead(text: KeyText): void {
    this.reads?.addKey(text);
  }

  addCount(collectionId: number, change: number): void {
    this.counts.set(collectionId, (this.counts.get(collectionId) ?? 0) + change);
  }

  end(status: 'committed' | 'rolled-back'): void {
    assert(this.status === 'open' || this.status === 'committing', 'a transaction ends once');
    this.status = status;
    this.context.views.release(this.view);
  }
}

/**
 * The `_rev` that a buffered write shows. It is beyond every real timestamp and different in every
 * transaction, so that it can be found and replaced once the final one is known.
 */
function provisionalVersion(context: TransactionContext): Timestamp {
  const { random } = context.env;
  return provisionalFrom | (BigInt(random.u32() & 0xffff) << 32n) | BigInt(random.u32());
}
