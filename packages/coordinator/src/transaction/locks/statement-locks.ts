import {
  assert,
  awaited,
  equalBytes,
  merge,
  perform,
  type Awaitable,
  type Task,
} from '@themisdb/base';
import { themisError, retryReasonOf, type Uuid } from '@themisdb/protocol';
import { type CollectionInfo, referrersOf } from '@themisdb/catalog';
import {
  type KeyLock,
  type LockMode,
  type LockWait,
  type TransactionLocks,
  type WaitPolicy,
  keyBytes,
  keyText,
} from '@themisdb/storage';
import {
  conflictsOf,
  lockModes,
  type LockModes,
  type ReadSet,
  type WriteBufferMark,
} from '@themisdb/storage/commit';
import { heldRowsMax, type FetchedRow } from '../fetched-rows.ts';
import { rangesOfTable } from '../bulk/stage-writes.ts';
import { type TableLocks, excludeWriters, mustHaveSameRows } from './table-locks.ts';
import { schemaChanged, tableKey } from '@themisdb/storage/participant';
import {
  textOnShard,
  virtualShard,
  type CommittedRecord,
  type KeyText,
  type RecordPlace,
  type TextRange,
} from '@themisdb/storage/format';
import { partsOf, rangeOfKey } from '../../read/shard-reads.ts';
import type { DistributedView } from '../../read/distributed-view.ts';
import { firstShardToLock, isLockError, type LockHolder } from '../../locks/lock-holder.ts';
import { restart } from '../../read/restart.ts';
import { inOrderOf, WantedLocks, type LockScope, type ShardLocks } from '../../locks/row-locks.ts';
import type { TransactionState } from '../state.ts';

const staleChecksMax = 3;

/** The locking part of the transaction. */
interface Owner extends Pick<TransactionLocks, 'lockTable'> {
  readonly schema: {
    readonly hasChanges: boolean;
    isPrivate(id: number): boolean;
    needsRowLocks(id: number): boolean;
  };
}

/** Locks the rows that a statement has written, chosen or requested: steps 2 and 3 of `PessimisticLocks`. */
export class StatementLocks implements TableLocks {
  /** The shards whose locks must last until the commit. Other locks only delay. */
  readonly essential: Set<number> = new Set();
  /** The version of the definition of each table whose rows are locked, in the order of their first locks. */
  readonly written: Map<number, number> = new Map();
  /** How the running statement waits. */
  wait: LockWait = {};
  readonly holder: LockHolder;
  readonly #state: TransactionState;
  readonly #owner: Owner;
  /** The start of the writes that are not locked yet. Undefined outside a statement. */
  #unlocked: WriteBufferMark | undefined;
  /** The repetitions of the running statement by `repeatForStaleCheck`. */
  #staleChecks = 0;
  /** The rows of `request` that are not locked yet, and their tables. */
  #requested:
    | {
        readonly rows: Record<WaitPolicy, WantedLocks | undefined>;
        readonly tables: Set<number>;
        /** Their versions in the snapshot, as far as they are at hand. */
        readonly fetched: FetchedRow[];
        count: number;
      }
    | undefined;
  /** The rows that leaders have refused to the running statement. */
  #skipped: Set<KeyText> | undefined;
  /** The rows that the running attempt has found in a local lock table. */
  #seenLocked: Set<KeyText> | undefined;
  /** The skipped rows that have yet to be compared with the snapshot. */
  #passedOver: Set<KeyText> | undefined;
  /** Whether the statement has removed a row. A trigger can have it locked before the search for its dependents. */
  #hasRemoval = false;
  /** A statement waits in advance only once, so that a series of table locks cannot starve it. */
  #hasAwaitedTable = false;
  /** The ranges that have passed step 3 since the last new lock. */
  #settled: Set<string> | undefined;

  /** The keys that nested statements have locked during this attempt of the outermost one. */
  declare private nested?:
    { readonly keys: Set<KeyText>; depth: number; hasReturned: boolean } | undefined;

  constructor(state: TransactionState, owner: Owner, holder: LockHolder) {
    this.#state = state;
    this.#owner = owner;
    this.holder = holder;
  }

  /** Whether an attempt of a statement is running. */
  get isActive(): boolean {
    return this.#unlocked !== undefined;
  }

  beginStatement(wait: LockWait): void {
    assert(!this.isActive, 'an enclosing statement is suspended');
    this.wait = wait;
    this.#skipped = this.#settled = undefined;
    this.#hasRemoval = this.#hasAwaitedTable = false;
    this.#staleChecks = 0;
  }

  /** Whether the running statement is nested in another, or has had one nested in it. */
  get isNesting(): boolean {
    return this.nested !== undefined;
  }

  /** Sets the running statement aside, after `lockAll`. Returns the function that resumes it. */
  suspend(): () => void {
    const state = this.#state;
    const lockedRow = this.#lockedRow;
    const awaitedRows = state.statements.awaited;
    const [wait, skipped] = [this.wait, this.#skipped];
    const nested = (this.nested ??= { keys: new Set(), depth: 0, hasReturned: false });
    const hasRemoval = this.#hasRemoval;
    const staleChecks = this.#staleChecks;
    nested.depth++;
    this.endAttempt();
    return () => {
      nested.depth--;
      nested.hasReturned = true;
      this.#hasRemoval = hasRemoval;
      this.#staleChecks = staleChecks;
      [this.wait, this.#skipped, this.#settled] = [wait, skipped, undefined];
      state.reads.fetched?.setLocked(lockedRow);
      if (awaitedRows !== undefined) state.statements.awaitAll(awaitedRows);
      this.beginAttempt();
    };
  }

  beginAttempt(): void {
    this.#unlocked = this.#state.writes.buffer.position;
  }

  endAttempt(): void {
    const state = this.#state;
    this.#unlocked = this.#seenLocked = undefined;
    state.reads.fetched?.setLocked(undefined);
    state.statements.takeAwaited();
    if (this.nested?.depth === 0) this.nested = undefined;
    else if (this.nested !== undefined) this.nested.hasReturned = false;
    this.#forgetRequests();
  }

  async lock(id: number, timeoutMs: number | undefined = this.wait.timeoutMs): Promise<void> {
    if (this.#owner.schema.isPrivate(id)) return;
    const first = await excludeWriters(this.#state.deps, this.holder, id, {
      ...this.wait,
      timeoutMs,
    });
    for (const shard of this.holder.grants.keys()) this.essential.add(shard);
    this.#view.use(id);
    // An online schema change waits only for the holders of intent locks.
    const intent = this.intentOn(id, first);
    if (intent !== undefined) await this.holder.acquire(first, [intent], this.wait);
  }

  async mustBeUnchanged(id: number): Promise<void> {
    if (!this.#owner.schema.isPrivate(id))
      await mustHaveSameRows(this.holder, this.#state, id, this.wait);
  }

  onEvicted(mark: WriteBufferMark): void {
    const old = this.#unlocked;
    this.#unlocked = old && {
      ...old,
      records: Math.min(old.records, mark.records),
      entries: Math.min(old.entries, mark.entries),
    };
  }

  close(): void {
    this.holder.close();
  }

  /** Forgets all but the first tables that were written. */
  keepTables(count: number): void {
    for (const id of [...this.written.keys()].slice(count)) this.written.delete(id);
  }

  /** Implements `TableWriter.lockRow`. */
  request(collection: CollectionInfo, uuid: Uuid, mode: LockMode, policy: WaitPolicy): void {
    const state = this.#state;
    const place = state.placeOf(collection, uuid);
    const { key, text } = place;
    const lockedRow = this.#lockedRow;
    if (lockedRow && equalBytes(lockedRow.recordKey, key) && this.#holds(key, text, mode))
      return this.#keepRow(text, lockedRow.bytes);
    const { transactionWritesMax } = state.deps.limits;
    this.#requested ??= {
      rows: { wait: undefined, nowait: undefined, 'skip locked': undefined },
      tables: new Set(),
      fetched: [],
      count: 0,
    };
    if (this.#requested.rows[policy]?.modes.has(text) !== true) this.#requested.count++;
    if (this.holder.mark + this.#requested.count > transactionWritesMax)
      throw themisError('TRANSACTION_TOO_LARGE', {
        message: `a transaction can lock at most ${transactionWritesMax} rows; use LOCK TABLE`,
      });
    this.#requested.tables.add(collection.id);
    const read = this.#requested.count <= heldRowsMax ? this.#rowAtHand(place) : undefined;
    if (read?.envelope !== undefined) this.#requested.fetched.push(read);
    (this.#requested.rows[policy] ??= new WantedLocks()).add(text, lockModes[mode]);
  }

  /** Returns the snapshot's version of a row that the statement has just read, if that needs neither a wait nor a message. */
  #rowAtHand(place: RecordPlace): FetchedRow | undefined {
    const cached = this.#state.reads.fetched?.cache?.row(place.collectionId, place.uuid);
    const view = this.#view;
    if (cached !== undefined || !(view.isSole || view.hasLocalSnapshotOf(place.key))) return cached;
    // The transaction's cache leaves out the single reads that the shard's own has answered.
    const envelope = view.getOne(place.key);
    if (!(envelope instanceof Promise)) return { place, envelope };
    envelope.catch(() => undefined);
    return undefined;
  }

  /** Implements `TableWriter.isSkipped`. A subquery that runs several times in one attempt chooses the same rows. */
  isSkipped(collection: CollectionInfo, uuid: Uuid, mode: LockMode): boolean {
    if (!this.isActive) return false;
    const { key, text } = this.#state.placeOf(collection, uuid);
    if (!this.#isLocked(key, text, mode)) return false;
    const state = this.#state;
    // Above READ COMMITTED, a row that has changed since the snapshot fails the statement, even if it is locked again.
    if (state.options.isolation !== 'read committed') (this.#passedOver ??= new Set()).add(text);
    return true;
  }

  #isLocked(key: Uint8Array, text: KeyText, mode: LockMode): boolean {
    if (this.#skipped?.has(text) === true || this.#seenLocked?.has(text) === true) return true;
    if (this.#requested?.rows['skip locked']?.modes.has(text) === true) return false;
    const shard = this.shardOf(key);
    // The lock table of a follower is empty.
    const table = this.#state.deps.replicas.get(shard)?.context.locks;
    const conflicting = conflictsOf(lockModes[mode]);
    if (table?.isHeldByOther(textOnShard(text, shard), conflicting, this.holder.session) !== true)
      return false;
    (this.#seenLocked ??= new Set()).add(text);
    return true;
  }

  /** Returns the stored version of a row if a locking read has returned it, and its lock includes `mode`. */
  heldRow(id: number, key: Uint8Array, text: KeyText, mode: LockMode): Uint8Array | undefined {
    const envelope = this.#state.reads.fetched?.held(text);
    return envelope && this.written.has(id) && this.#holds(key, text, mode) ? envelope : undefined;
  }

  /** Whether the rows that the statement reads are either in the write buffer, or as their shards store them. */
  get readsStoredRows(): boolean {
    return !this.isNesting && !this.#owner.schema.hasChanges && !this.#state.hasLayers;
  }

  shardOf(key: Uint8Array): number {
    return this.#view.shardOfKey(key);
  }

  #holds(key: Uint8Array, text: KeyText, mode: LockMode): boolean {
    const shard = this.shardOf(key);
    return this.holder.holds(shard, textOnShard(text, shard), lockModes[mode]);
  }

  /** Establishes invariant P7. */
  #keepRow(text: KeyText, envelope: Uint8Array): void {
    if (this.#holds(keyBytes(text), text, 'share'))
      this.#state.reads.openFetched().hold(text, envelope);
  }

  /** Keeps the requested rows, once they are locked and known to be unchanged. */
  #keepRequestedRows(): void {
    if (this.#requested === undefined || this.#lockedRow !== undefined || !this.readsStoredRows)
      return;
    for (const { place, envelope } of this.#requested.fetched) this.#keepRow(place.text, envelope!);
  }

  /** Whether a local lock table shows that the first write to a table will have to wait. */
  isLockedOut(id: number, shard: number, key: KeyText): boolean {
    if (!this.isActive || this.#hasAwaitedTable || this.written.has(id)) return false;
    const conflicting = conflictsOf(lockModes.intent);
    return (
      this.#state.deps.replicas
        .get(shard)!
        .context.locks.isHeldByOther(key, conflicting, this.holder.session) &&
      // The other session may be waiting for this one on another shard.
      this.holder.onTable(id).length === 0
    );
  }

  /** Waits for the intent lock on a table. @throws WRITE_CONFLICT at READ COMMITTED, to get a new snapshot. */
  async awaitTable(table: CollectionInfo, shard: number, key: KeyText): Promise<void> {
    const { mark } = this.holder;
    this.#hasAwaitedTable = true;
    await this.holder.acquire(shard, [{ key, modes: lockModes.intent }], this.wait);
    // Unless table locks begin on this shard, a second intent lock could deadlock with them (invariant P3).
    if (shard !== firstShardToLock(this.#state.deps.map(), table)) this.holder.releaseTo(mark);
    if (this.#state.options.isolation === 'read committed') throw restart('row changed');
  }

  /** Notes that a table is written, and returns its intent lock unless another shard has it (invariant P3). */
  intentOn(id: number, shard: number): KeyLock | undefined {
    if (this.written.has(id)) return undefined;
    this.written.set(id, this.#view.schema.get(id)!);
    return this.#intentLock(id, shard);
  }

  #intentLock(id: number, shard: number): KeyLock {
    return {
      key: textOnShard(tableKey(this.#state.deps.keys, id), shard),
      modes: lockModes.intent,
    };
  }

  /** Locks the statement's work so far. @throws WRITE_CONFLICT if the statement has to be repeated. */
  lockAll(): Awaitable<void> {
    const unlocked = this.#unlocked;
    if (unlocked === undefined) return undefined;
    const { reads, writes, statements } = this.#state;
    const isLocked =
      (this.#requested ?? this.#passedOver ?? reads.constraintReads) === undefined &&
      reads.guards.size === 0 &&
      (statements.chosen?.size ?? 0) === 0 &&
      writes.buffer.onlyUpdates(this.#lockedRow, unlocked);
    return isLocked ? undefined : perform(this.#lockSince(unlocked));
  }

  /**
   * Locks the rows that have led a statement to an error, which may not hold for their newest versions.
   * @throws WRITE_CONFLICT if the statement has to be repeated.
   */
  async lockAfterError(): Promise<void> {
    const state = this.#state;
    const { waits } = this.holder;
    const checked: TextRange[] = [];
    state.reads.constraintReads?.forEach(
      (key) => checked.push(rangeOfKey(key)),
      (range) => checked.push(range),
    );
    // Nothing is going to refer to the targets of its foreign keys.
    state.reads.forgetConstraintReads();
    await this.lockAll();
    if (state.options.isolation !== 'read committed') return;
    // The holder may also have changed other rows on which the error depends.
    if (this.holder.waits > waits) throw restart('row changed');
    this.#settled = undefined;
    if (checked.length > 0 && (await this.#checkRanges(checked))) this.repeatForStaleCheck();
  }

  /**
   * Called when a constraint has refused a row because of keys that have changed since the snapshot. PostgreSQL checks the
   * newest state, which a statement can have seen through a wait or through stored code. These keys are not locked, so the
   * repetitions are limited, and the last one is ordered before the change.
   *
   * @throws WRITE_CONFLICT to repeat the statement.
   */
  repeatForStaleCheck(): void {
    if (++this.#staleChecks <= staleChecksMax) throw restart('row changed');
  }

  get #view(): DistributedView {
    return this.#state.reads.view;
  }

  get #lockedRow(): CommittedRecord | undefined {
    return this.#state.reads.fetched?.locked;
  }

  #forgetRequests(): void {
    const { reads, statements } = this.#state;
    reads.forgetGuardedReads();
    statements.forgetChosen();
    this.#requested = this.#passedOver = undefined;
  }

  *#lockSince(unlocked: WriteBufferMark): Task<void> {
    const { schema } = this.#owner;
    const state = this.#state;
    const { statements } = state;
    const { guards, constraintReads } = state.reads;
    const writeBuffer = state.writes.buffer;
    const requested = this.#requested?.rows;
    const wanted = requested?.wait ?? new WantedLocks();
    const nowait = requested?.nowait;
    const skippable = requested?.['skip locked'];
    const isOrdered = (requested?.wait?.modes.size ?? 0) > 1;
    writeBuffer.forEachSince(unlocked, wanted);
    wanted.addAll(statements.chosen);
    const hasRemoval = (this.#hasRemoval ||= wanted.hasRemoval);
    const dependents: TextRange[] = [];
    if (this.#passedOver !== undefined)
      for (const key of this.#passedOver) dependents.push(rangeOfKey(key));
    for (const key of guards) wanted.add(key, lockModes.share);
    if (constraintReads !== undefined)
      addConstraintReads(constraintReads, wanted, dependents, hasRemoval);
    if (this.#state.hasLayers) this.#dropCovered(wanted, dependents);
    if (this.nested !== undefined)
      for (const locks of [wanted, nowait, skippable]) this.#noteNested(locks, dependents);
    const { mark } = this.holder;
    const skippedBefore = this.#skipped?.size;
    const view = this.#view;
    let isChanged = false;
    try {
      if (hasRemoval && schema.hasChanges) yield this.#lockReferrers(wanted);
      // A statement must not wait to write a row that it is going to skip.
      if (skippable !== undefined) isChanged = yield* this.#lockRows(skippable, 'skip locked');
      if (this.#skipped?.size !== skippedBefore && !isChanged) throw restart('row skipped');
      if (nowait !== undefined) isChanged ||= yield* this.#lockRows(nowait, 'nowait');
      isChanged ||= yield* isOrdered ? this.#lockInOrder(wanted) : this.#lockRows(wanted, 'wait');
      if (this.holder.mark > mark) this.#settled = undefined;
      if (dependents.length > 0)
        isChanged = (yield* awaited(this.#checkRanges(dependents))) || isChanged;
    } catch (error) {
      if (this.holder.mark > mark) this.#settled = undefined;
      if (retryReasonOf(error, 'statement') === undefined) yield view.recover(error);
      throw error;
    }
    if (isChanged) throw restart('row changed');
    this.#keepRequestedRows();
    this.#unlocked = writeBuffer.position;
    this.#forgetRequests();
  }

  /** Removes the row locks that the table locks of staged writes cover. Their tables are checked for changes instead. */
  #dropCovered(wanted: WantedLocks, ranges: TextRange[]): void {
    const { schema } = this.#owner;
    const state = this.#state;
    const layers = state.layers.filter(
      ({ isExclusive, collectionId }) => isExclusive && !schema.isPrivate(collectionId),
    );
    const [covered, used] = [
      new Set(layers.map(({ collectionId }) => collectionId)),
      new Set<number>(),
    ];
    for (const key of wanted.modes.keys()) {
      const id = this.#view.useKey(keyBytes(key));
      if (id !== undefined && covered.has(id) && wanted.modes.delete(key)) used.add(id);
    }
    for (const { checkedFor, collectionId } of layers)
      if (checkedFor === state.reads.view) used.delete(collectionId);
    for (const id of used)
      ranges.push(...rangesOfTable(state.deps.keys, this.#view.catalog.byId(id)!));
    if (used.size > 0) this.#settled = undefined;
  }

  /** Establishes invariant P5: a lock that a nested statement has taken reports no change, so its key is checked as a range. */
  #noteNested(locks: WantedLocks | undefined, ranges: TextRange[]): void {
    const { keys, depth, hasReturned } = this.nested!;
    const lockedRow = this.#lockedRow;
    for (const key of locks?.modes.keys() ?? []) {
      if (hasReturned && keys.has(key) && key !== (lockedRow && keyText(lockedRow.recordKey)))
        ranges.push(rangeOfKey(key));
      if (depth > 0) keys.add(key);
    }
  }

  /** Establishes invariant P4. */
  async #lockReferrers(wanted: WantedLocks): Promise<void> {
    const { schema } = this.#owner;
    const { catalog } = this.#state;
    const copies = new Set<CollectionInfo>();
    for (const [key, modes] of wanted.modes) {
      const id = (modes & lockModes.remove) === 0 ? undefined : this.#view.useKey(keyBytes(key));
      const copy = id !== undefined && schema.isPrivate(id) ? catalog.byId(id) : undefined;
      if (copy !== undefined) copies.add(copy);
    }
    for (const copy of copies)
      for (const other of referrersOf(catalog, copy)) await this.#owner.lockTable(other, 'share');
  }

  /** Returns whether one of the rows has changed since the snapshot. */
  #lockRows(wanted: WantedLocks, policy: WaitPolicy): Task<boolean> {
    const groups = this.#groupsOf(wanted);
    return policy === 'wait' && this.#savesRoundTrips(groups)
      ? this.#acquireAtOnce(groups, groups)
      : this.#acquire(groups, policy);
  }

  #savesRoundTrips(groups: readonly ShardLocks[]): boolean {
    const { shards } = this.#state.deps;
    return (
      groups.length > 1 && groups.filter(({ shard }) => !shards.get(shard)!.isLocal).length > 1
    );
  }

  /**
   * Like `#lockRows`, for the rows of a locking read. While it waits for one, it holds none of those that the query has returned
   * later, so applications that sort their locks with ORDER BY cannot deadlock.
   */
  *#lockInOrder(wanted: WantedLocks): Task<boolean> {
    const groups = this.#groupsOf(wanted);
    const runs = inOrderOf(wanted, groups);
    if (groups.length === 1)
      return yield* this.#acquire([{ ...groups[0]!, locks: runs[0]!.locks }], 'wait');
    // The order can need a request for each row. If all rows are free, one for each shard is enough.
    const intents = groups.map((group) => ({ ...group, locks: [] }));
    return yield* this.#acquireAtOnce(groups, [...intents, ...runs]);
  }

  /**
   * Asks all shards at the same time, without waiting. After a refusal, it releases what it has got, and acquires the same
   * locks in the given order, in which waits cannot deadlock.
   */
  *#acquireAtOnce(groups: readonly ShardLocks[], inOrder: readonly ShardLocks[]): Task<boolean> {
    const view = this.#view;
    const { mark } = this.holder;
    const tables = [...new Set(groups.flatMap((group) => group.tables))];
    const newTables = tables.filter((id) => !this.written.has(id));
    const asking = groups.map(async ({ shard, locks }) => {
      // Invariant P6 needs the intent locks on each shard. A request that does not wait cannot deadlock with a table lock.
      const intents = newTables.map((id) => this.#intentLock(id, shard));
      const how = { ...this.wait, since: view.since(shard), schema: view.schema };
      return await this.holder.acquire(shard, intents.concat(locks), { ...how, policy: 'nowait' });
    });
    const settled = yield* awaited(Promise.allSettled(asking));
    const errors = settled.flatMap((each) =>
      each.status === 'rejected' ? [each.reason as Error] : [],
    );
    if (errors.length > 0) {
      this.holder.releaseTo(mark);
      const failure = errors.find((error) => !isLockError(error, '55P03'));
      if (failure !== undefined) throw failure;
      return yield* this.#acquire(inOrder, 'wait');
    }
    for (const id of newTables) this.written.set(id, view.schema.get(id)!);
    for (const { shard } of groups) this.essential.add(shard);
    const results = yield* awaited(Promise.all(asking));
    if (results.some(({ status }) => status === 'stale')) throw schemaChanged();
    return results.some(({ status }) => status === 'changed');
  }

  #groupsOf(wanted: WantedLocks): ShardLocks[] {
    const view = this.#view;
    const groups = wanted.byShard(view, this);
    // Invariant P6. A co-located table keeps its intent lock on its own shard, which also has the rows that it refers to.
    for (let i = 1; i < groups.length; i++)
      for (const id of groups[i]!.tables)
        if (!view.catalog.isColocated(view.catalog.byId(id)?.namespace ?? ''))
          groups[0]!.tables.push(id);
    return groups;
  }

  *#acquire(groups: readonly ShardLocks[], policy: WaitPolicy): Task<boolean> {
    const view = this.#view;
    const { signal, timeoutMs, onWait } = this.wait;
    let isChanged = false;
    for (const { shard, locks, tables } of groups) {
      const how = {
        signal,
        timeoutMs,
        onWait,
        policy,
        since: view.since(shard),
        schema: view.schema,
      };
      const intents = this.#intentsOn(tables, shard);
      this.essential.add(shard);
      // A table lock is always waited for.
      for (const part of policy === 'wait'
        ? [intents.length === 0 ? locks : intents.concat(locks)]
        : [intents, locks]) {
        // The same request shows whether the leader has what the statement has read from a follower.
        const reads =
          part === intents || isChanged || shard !== virtualShard
            ? undefined
            : view.unconfirmedRanges;
        const acquiring = this.holder.acquire(
          shard,
          part,
          part === intents
            ? merge(how, { policy: 'wait' })
            : reads === undefined
              ? how
              : merge(how, { ranges: reads.ranges, isRevealed: true }),
        );
        const { status, skipped } =
          acquiring instanceof Promise ? yield* awaited(acquiring) : acquiring;
        if (status === 'stale') throw schemaChanged();
        if (status === 'changed') isChanged = true;
        else reads?.confirm();
        for (const key of skipped)
          (this.#skipped ??= new Set()).add(textOnShard(key, virtualShard));
      }
    }
    return isChanged;
  }

  #intentsOn(tables: readonly number[], shard: number): KeyLock[] {
    const intents: KeyLock[] = [];
    for (const id of tables) {
      const intent = this.intentOn(id, shard);
      if (intent !== undefined) intents.push(intent);
    }
    return intents;
  }

  scopeOf(key: Uint8Array, modes: LockModes): LockScope {
    const id = this.#view.useKey(key);
    if (id === undefined || !this.#owner.schema.needsRowLocks(id)) return 'none';
    return modes !== lockModes['key share'] || this.#requested?.tables.has(id) === true
      ? id
      : 'key';
  }

  async #checkRanges(ranges: readonly TextRange[]): Promise<boolean> {
    const view = this.#view;
    const settled = (this.#settled ??= new Set());
    const byShard = new Map<number, TextRange[]>();
    const fresh = ranges.filter(({ gte, lt }) => !settled.has(gte + lt));
    for (const range of fresh)
      for (const { shard, ...part } of partsOf(
        view.catalog,
        view.fixed?.map ?? this.#state.deps.map(),
        range,
      )) {
        if (!view.hasRead(shard)) continue;
        if (!byShard.has(shard)) byShard.set(shard, []);
        byShard.get(shard)!.push(part);
      }
    let isChanged = false;
    for (const [shard, parts] of byShard) {
      const how = { ...this.wait, ranges: parts, since: view.since(shard) };
      isChanged = (await this.holder.acquire(shard, [], how)).status !== 'unchanged' || isChanged;
    }
    for (const { gte, lt } of fresh) settled.add(gte + lt);
    return isChanged;
  }
}

/** The targets of foreign keys are locked. After a removal, step 3 also checks the keys at which no dependent row was found. */
function addConstraintReads(
  reads: ReadSet,
  wanted: WantedLocks,
  dependents: TextRange[],
  hasRemoval: boolean,
): void {
  reads.forEach(
    (key) => {
      wanted.add(key, lockModes['key share']);
      if (hasRemoval) dependents.push(rangeOfKey(key));
    },
    (range) => dependents.push(range),
  );
}
