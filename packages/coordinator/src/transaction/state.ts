import {
  assert,
  retentionNowMs,
  thresholds,
  TimeSlice,
  type Awaitable,
  noItems,
  waitUntil,
  type WaitFor,
  type Account,
} from '@themisdb/base';
import { themisError, type Uuid, transactionTooLarge, systemNamespace } from '@themisdb/protocol';
import { type CollectionInfo, shownNameOf } from '@themisdb/catalog';
import { soleOwnerOf, type SoleOwner } from '@themisdb/sharding';
import {
  type Timestamp,
  type TransactionOptions,
  type WriteOrigin,
  type CollectionRules,
  type CatalogView,
  boundedKeysMin,
  type Payer,
} from '@themisdb/storage';
import {
  type KeyText,
  isStaged,
  CommittedRecord,
  StagedRecord,
  type VersionCell,
  provisionalFrom,
  type RecordPlace,
} from '@themisdb/storage/format';
import type { LockHolder } from '../locks/lock-holder.ts';
import type { TransactionDeps } from './deps.ts';
import type { Effects, Locking } from '@themisdb/storage/commit';
import { StagedLayer, type LayerShard } from './bulk/staged-layer.ts';
import { ReadState } from './read-state.ts';
import { ChargedReads } from './charged-reads.ts';
import { StatementState } from './statement-state.ts';
import { WriteState } from './write-state.ts';
import type { PriorityHolder } from '../locks/retry-priority.ts';
import { OptimisticTableLocks, type TableLocks } from './locks/table-locks.ts';
import type { DistributedView, KeyReader } from '../read/distributed-view.ts';
import { StagedReader } from './bulk/staged-reads.ts';
import type { PessimisticLocks } from './locks/pessimistic-locks.ts';

/**
 * The state shared by the read, write and commit paths of one transaction. It has three parts, each of which guards its own
 * fields: `reads`, `writes` and `statements`. A transaction that only looks rows up creates only the first. This class itself
 * has what spans them: the status, the limits of size and time, and the locks for which a retry has to wait.
 */
export class TransactionState {
  readonly deps: TransactionDeps;
  readonly options: TransactionOptions;
  readonly readOnly: boolean;
  readonly priorityLock: PriorityHolder | undefined;
  /** The caller for whom the transaction works, if any. */
  payer: Payer | undefined;
  /** Set if that caller is not trusted. */
  rowBytesMax: number | undefined;
  readonly reads: ReadState;
  /** The part that locks rows. Undefined while the transaction is optimistic. */
  locks: PessimisticLocks | undefined;
  /** See `tableLocks`. */
  heldTables: TableLocks | undefined;
  /** The id of a collection that the transaction could not write, because a migration has locked it. */
  awaitedLock: number | undefined;
  /** The key whose lock made the commit fail, with the prefix of its shard. */
  lockedKey: KeyText | undefined;
  /**
   * The ring token of this transaction's idempotency record. The first generated `_key` is chosen to fall on
   * the same shard, to avoid a two-phase commit. The field is cleared once that key is generated.
   */
  preferredToken: bigint | undefined;
  #status: Status = 'open';
  #memory: Account | undefined;
  #chargedReads: ChargedReads | undefined;
  #lastPlace: RecordPlace | undefined;
  #lastKey: { readonly key: string; readonly place: RecordPlace } | undefined;
  // These are created on first use, because most transactions only read.
  #writes: WriteState | undefined;
  #statements: StatementState | undefined;
  #origin: WriteOrigin | undefined;
  #cell: VersionCell | undefined;
  #slice: TimeSlice | undefined;
  #nowMs: number | undefined;

  /** @param view From `OpenViews`. The transaction releases it. */
  constructor(
    deps: TransactionDeps,
    options: TransactionOptions,
    view: DistributedView = deps.views.open(options),
  ) {
    this.deps = deps;
    this.options = options;
    this.readOnly = options.readOnly === true || options.asOf !== undefined;
    this.priorityLock = options.priorityLock as PriorityHolder | undefined;
    this.reads = new ReadState(view, options, this.readOnly);
  }

  get writes(): WriteState {
    return (this.#writes ??= new WriteState(this));
  }

  /** Like `writes`, but does not create that part. */
  get writesIfAny(): WriteState | undefined {
    return this.#writes;
  }

  get statements(): StatementState {
    return (this.#statements ??= new StatementState());
  }

  get hasAwaitedRows(): boolean {
    return this.#statements?.awaited !== undefined;
  }

  /** See `StatementState.requested`. */
  get requestedRows(): StatementState['requested'] {
    return this.#statements?.requested;
  }

  get origin(): WriteOrigin {
    return (this.#origin ??= { writer: undefined, sight: undefined, clock: undefined });
  }

  get catalog(): CatalogView {
    return this.reads.view.catalog;
  }

  /** Returns a reader of all that lies beneath the write buffer: the view, and the staged layers that `visible` sees. */
  stored(visible?: { readonly layers: readonly StagedLayer[] }): KeyReader {
    const { layers } = visible ?? this;
    const { view } = this.reads;
    return layers.length === 0 ? view : new StagedReader(view, layers);
  }

  /** Reads keys whose number the caller can choose. See `ChargedReads`. */
  readKeys(
    keys: readonly Uint8Array[],
    reader: KeyReader = this.stored(),
    mayStop: boolean = false,
  ): ReturnType<KeyReader['get']> {
    if (keys.length <= boundedKeysMin) return reader.get(keys);
    return (this.#chargedReads ??= new ChargedReads(this.payer)).read(reader, keys, mayStop);
  }

  /** @throws LIMIT_EXCEEDED if the caller may not write so large a row. */
  mustAdmitRow(collection: CollectionInfo, bytes: number): void {
    const max = this.rowBytesMax;
    if (max === undefined || bytes <= max || collection.namespace === systemNamespace) return;
    throw themisError('LIMIT_EXCEEDED', {
      message: `the row of ${shownNameOf(collection)} would take ${bytes} bytes, but a browser may write only ${max}; let your server write it, or raise the setting limits.tokenRowBytesMax`,
      details: { limit: 'row', max, sqlstate: '54000' },
    });
  }

  get layers(): readonly StagedLayer[] {
    return this.#writes?.layers ?? noItems;
  }

  get hasLayers(): boolean {
    return this.layers.length > 0;
  }

  get hasWrites(): boolean {
    return this.#writes?.hasRows === true;
  }

  /** Moves long queues of the statement and of deferred constraints to temporary files. Call it between two rows. */
  spillQueues(): Promise<void> | undefined {
    const share = thresholds.stagedShare / 2;
    const { writes } = this;
    return (
      this.statements.writing?.spillQueues(share) ??
      (writes.violations && writes.constraints.spillAbove(share))
    );
  }

  rulesOf(collection: CollectionInfo): CollectionRules | undefined {
    return this.options.isReplay === true ? undefined : this.deps.rulesOf(collection, this.catalog);
  }

  /** Runs checks of constraints, whose reads are validated at any isolation level. */
  async runChecks(checks: readonly (() => Awaitable<void>)[]): Promise<void> {
    const wasChecking = this.reads.setChecking(true);
    try {
      for (const check of checks) {
        await check();
        if (this.slice.isOver) await this.slice.pause();
      }
    } finally {
      this.reads.setChecking(wasChecking);
    }
  }

  /** See `Effects.ignoresLocksOnReads`. A single statement should wait only where it would in a transaction block. */
  get ignoresLocksOnReads(): boolean {
    return this.options.isAutocommit === true && !this.reads.hasUnguardedChecks;
  }

  /** Returns what a shard that owns all data has to validate and to log. */
  effects(view: Effects['view'], locking?: Locking): Effects {
    const { reads, writes } = this;
    return {
      view,
      writeBuffer: writes.buffer,
      reads: reads.validated,
      guards: reads.guards,
      ignoresLocksOnReads: this.ignoresLocksOnReads,
      counts: writes.counts,
      idempotencyRecords: writes.idempotencyRecords,
      points: writes.points,
      locking,
    };
  }

  get tableLocks(): TableLocks {
    if (this.options.locksOnlyWrittenRows === true)
      throw themisError('LIMIT_EXCEEDED', {
        message:
          'a write of this size would lock its whole table, which this caller may not; write fewer rows at a time',
        details: { limit: 'writes', sqlstate: '54000' },
      });
    return this.#locksOnDemand;
  }

  /** Holds the row locks that an optimistic commit needs, which any caller may take. */
  get lockHolder(): LockHolder {
    return this.#locksOnDemand.holder;
  }

  get #locksOnDemand(): TableLocks {
    return (this.heldTables ??= new OptimisticTableLocks(
      this.deps,
      this.deps.retries.holderOf(this),
      this,
    ));
  }

  /** The caller must pass the layer to `WriteState.addLayer`, or close it. */
  openLayer(
    collectionId: number,
    only: readonly LayerShard[] | undefined = this.soleOwnersOf([collectionId]),
  ): Promise<StagedLayer> {
    return StagedLayer.open(this.deps, collectionId, this.reads.view.homeOf(collectionId), only);
  }

  /** Returns the shards of some collections, or undefined if one of them is divided. */
  soleOwnersOf(ids: Iterable<number>): SoleOwner[] | undefined {
    const owners = Array.from(ids, (id) => soleOwnerOf(this.deps.map(), this.catalog.byId(id)));
    return owners.every((owner) => owner !== undefined) ? owners : undefined;
  }

  /** Returns a time slice whose pauses end with an error once the transaction is cancelled or has ended. */
  timeSlice(): TimeSlice {
    return TimeSlice.forCaller(this.deps.env, this.payer ?? {}, async (turn) => {
      await this.waitFor(turn);
      this.mustBeOpen();
    });
  }

  get waitFor(): WaitFor {
    return waitUntil(this.options.signal);
  }

  get cell(): VersionCell {
    return (this.#cell ??= { version: provisionalVersion(this.deps) });
  }

  /** Wraps a value that was read from the snapshot or from a staged layer. */
  recordOf(collection: CollectionInfo, key: Uint8Array, envelope: Uint8Array): CommittedRecord {
    return isStaged(envelope)
      ? new StagedRecord(collection, key, envelope, this.cell)
      : new CommittedRecord(collection, key, envelope);
  }

  /** The time against which the transaction evaluates retention, fixed at first use. */
  get nowMs(): number {
    return (this.#nowMs ??= retentionNowMs(this.deps.env.clock));
  }

  mustBeOpen(): void {
    if (this.#status === 'open') {
      if (this.priorityLock !== undefined) this.deps.retries.priority.use(this.priorityLock);
      this.deps.catalogShard.pipeline.mustBeAlive();
      return;
    }
    throw themisError('TRANSACTION_ENDED', {
      message: `the transaction is ${this.#status}; begin another one`,
    });
  }

  /** The time slice of the writes, which rules and indexes can make slow. */
  get slice(): TimeSlice {
    return (this.#slice ??= this.timeSlice());
  }

  resetSlice(): void {
    this.#slice?.reset();
  }

  recordKey(collection: CollectionInfo, uuid: Uuid): Uint8Array {
    return this.placeOf(collection, uuid).key;
  }

  placeOf(collection: CollectionInfo, uuid: Uuid): RecordPlace {
    const { id } = collection;
    // A write needs the key of a row that was just read.
    const last = this.#lastPlace;
    if (last?.uuid === uuid && last.collectionId === id) return last;
    return (this.#lastPlace =
      this.reads.fetched?.cache?.row(id, uuid)?.place ?? this.deps.places.ofUuid(collection, uuid));
  }

  /** Implements `TableReader.uuidOf`. The read or write that follows finds the place of that uuid at hand. */
  uuidOf(collection: CollectionInfo, key: string): Uuid {
    // A write by key asks for it to lock, to read and to write.
    let last = this.#lastKey;
    if (last?.key !== key || last.place.collectionId !== collection.id)
      last = this.#lastKey = { key, place: this.deps.places.ofKey(collection, key) };
    this.#lastPlace = last.place;
    return last.place.uuid;
  }

  noteRead(text: KeyText): void {
    if (this.reads.noteKey(text)) this.#charge(0);
  }

  /** See `Transaction.chargeTo`. */
  get memory(): Account | undefined {
    return this.#memory;
  }

  chargeTo(memory: Account): void {
    if (this.#status === 'open') this.#memory ??= memory;
  }

  /**
   * Checks the size limits. Call this before buffering a write that adds `bytes` bytes to the log and
   * consists of `items` records and index entries.
   *
   * @throws TRANSACTION_TOO_LARGE, TOO_MANY_REQUESTS
   */
  mustFit(bytes: number, items: number): void {
    const { transactionWritesMax, transactionBytesMax } = this.deps.limits;
    if (this.writes.bufferedCount >= transactionWritesMax)
      throw transactionTooLarge(`${transactionWritesMax} writes`);
    if (this.writes.buffer.bytes + bytes > transactionBytesMax)
      throw transactionTooLarge(`${transactionBytesMax} bytes`);
    this.#charge(bytes + items * itemBytes);
  }

  /** The share of the tightest size limit that the transaction has used. */
  get usedShare(): number {
    const { bufferedCount, buffer } = this.writes;
    return this.shareOf(bufferedCount, buffer.bytes, buffer.items);
  }

  shareOf(writes: number, bytes: number, items: number): number {
    const { transactionWritesMax, transactionBytesMax } = this.deps.limits;
    return Math.max(
      writes / transactionWritesMax,
      bytes / transactionBytesMax,
      (bytes + items * itemBytes) / (this.memory?.quota.leaseMax ?? Infinity),
    );
  }

  /** Grows the account to the estimated size of the transaction plus `moreBytes`. */
  #charge(moreBytes: number): void {
    const memory = this.#memory;
    if (memory === undefined) return;
    const { buffer, violations, points, count } = this.writes;
    const readBytes = (this.reads.validated?.size ?? 0) * readKeyBytes + (violations?.bytes ?? 0);
    // Writes of time series points are held as separate objects outside the write buffer, so count them
    // too.
    const items = buffer.items + (points === undefined ? 0 : count);
    const bytes = buffer.bytes + items * itemBytes + readBytes + moreBytes;
    if (bytes - memory.used >= chargedTogether) memory.resize(bytes);
  }

  get status(): Status {
    return this.#status;
  }

  beginCommit(): void {
    assert(this.#status === 'open', 'only an open transaction commits');
    this.#status = 'committing';
  }

  end(status: 'committed' | 'rolled-back'): void {
    assert(this.#status === 'open' || this.#status === 'committing', 'a transaction ends once');
    this.#status = status;
    this.deps.views.release(this.reads.view);
    this.#writes?.close();
    this.heldTables?.close();
    this.#statements?.close();
    this.#memory?.close();
    this.#chargedReads?.close();
  }
}

type Status = 'open' | 'committing' | 'committed' | 'rolled-back';

/** The measured heap size of one buffered record or index entry, at its peak during the commit. */
const itemBytes = 900;
const readKeyBytes = 120;
/**
 * Memory is charged in increments of at least this size, so small transactions, the common case, are
 * never charged.
 */
const chargedTogether = 16 * 1024;

/**
 * The `_rev` that a buffered write shows. It is beyond every real timestamp and different in every
 * transaction, so that it can be found and replaced once the final one is known.
 */
function provisionalVersion(deps: TransactionDeps): Timestamp {
  const { random } = deps.env;
  return provisionalFrom | BigInt((random.u32() & 0xffff) * 2 ** 32 + random.u32());
}
