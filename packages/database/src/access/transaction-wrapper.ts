import type { Awaitable } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type {
  CommandSnapshot,
  IdempotencyRecord,
  Savepoint,
  Timestamp,
  Transaction,
  TransactionControl,
} from '@themisdb/storage';

/** Leaves the control of a transaction to the wrapped one. A subclass implements the reads and the writes. */
export abstract class TransactionWrapper implements TransactionControl {
  /** The wrapped transaction, which performs no permission checks. */
  readonly inner: Transaction;

  constructor(inner: Transaction) {
    this.inner = inner;
  }

  get readTimestamp(): Timestamp {
    return this.inner.readTimestamp;
  }

  get provisionalVersion(): Timestamp {
    return this.inner.provisionalVersion;
  }

  get readOnly(): boolean {
    return this.inner.readOnly;
  }

  get onHiddenClock(): Transaction['onHiddenClock'] {
    return this.inner.onHiddenClock;
  }

  mayHaveRewritten(...row: Parameters<Transaction['mayHaveRewritten']>): boolean {
    return this.inner.mayHaveRewritten(...row);
  }

  get readFilters(): Transaction['readFilters'] {
    return this.inner.readFilters;
  }

  get indexesReadable(): boolean {
    return this.inner.indexesReadable;
  }

  get state(): Transaction['state'] {
    return this.inner.state;
  }

  get writes(): number {
    return this.inner.writes;
  }

  get constraints(): Transaction['constraints'] {
    return this.inner.constraints;
  }

  get code(): Transaction['code'] {
    return this.inner.code;
  }

  get isDistributed(): boolean {
    return this.inner.isDistributed;
  }

  get snapshot(): CommandSnapshot | undefined {
    return this.inner.snapshot;
  }

  findIdempotencyRecord(key: string): Awaitable<IdempotencyRecord | undefined> {
    return this.inner.findIdempotencyRecord(key);
  }

  putIdempotencyRecord(key: string, record: IdempotencyRecord): void {
    this.inner.putIdempotencyRecord(key, record);
  }

  confirmReads(): Promise<void> | undefined {
    return this.inner.confirmReads();
  }

  validate(): Promise<void> | undefined {
    return this.inner.validate();
  }

  pin(ringRanges?: Parameters<Transaction['pin']>[0]): Promise<void> | undefined {
    return this.inner.pin(ringRanges);
  }

  refreshCatalog(): void {
    this.inner.refreshCatalog();
  }

  useDefinitions(collections: readonly CollectionInfo[], mustCheck: boolean): void {
    this.inner.useDefinitions(collections, mustCheck);
  }

  openSnapshot(): CommandSnapshot {
    return this.inner.openSnapshot();
  }

  mustSeeCommitted(): void {
    this.inner.mustSeeCommitted();
  }

  savepoint(): Savepoint {
    return this.inner.savepoint();
  }

  commit(): Promise<Timestamp> {
    return this.inner.commit();
  }

  rollback(): void {
    this.inner.rollback();
  }
}
