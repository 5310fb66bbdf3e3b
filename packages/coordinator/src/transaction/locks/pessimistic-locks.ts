import {
  andThen,
  awaited,
  backOff,
  hasCode,
  merge,
  perform,
  throwIfAborted,
  type Awaitable,
  type Task,
  type ThemisError,
} from '@themisdb/base';
import {
  defaultNamespace,
  retryError,
  retryReasonOf,
  systemNamespace,
  type Uuid,
} from '@themisdb/protocol';
import {
  type TableScope,
  revealsState,
  validatedError,
  type LockMode,
  type LockWait,
  type StatementHints,
  type Timestamp,
  type TransactionImage,
  type TransactionLocks,
  type TransactionOptions,
  type WaitPolicy,
  type LockIntent,
  keyBytes,
  type Transaction,
} from '@themisdb/storage';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import {
  CommittedRecord,
  KeySpace,
  onShard,
  space,
  spaceOf,
  textOnShard,
  type KeyText,
} from '@themisdb/storage/format';
import { lockModes, type LockModes } from '@themisdb/storage/commit';
import { schemaChanged, tableKey } from '@themisdb/storage/participant';
import { type GuardedReads } from '../read-state.ts';
import { type WritesMark } from '../write-state.ts';
import { type TransactionDeps } from '../deps.ts';
import { type TransactionState } from '../state.ts';
import { wholeHome, catalogShardId } from '@themisdb/sharding';
import type { DistributedView } from '../../read/distributed-view.ts';
import { awaitRows, awaitUnchangedRows } from '../../locks/await-rows.ts';
import {
  areLocksLost,
  isLockError,
  LockHolder,
  WaitLimit,
  type Acquired,
} from '../../locks/lock-holder.ts';
import { leadsToSameShard, turnToShard } from '../../read/shard-reads.ts';
import { adoptImage, exportImage, fitsImage } from './transaction-image.ts';
import { restart } from '../../read/restart.ts';
import { mustBeUnchanged } from '../schema/unchanged-tables.ts';
import { isAnnotation } from '../schema/annotations.ts';
import type { SchemaHost } from '../schema/schema-host.ts';
import { SchemaTransaction } from '../schema/schema-transaction.ts';
import { StatementLocks } from './statement-locks.ts';
import {
  lockEverywhere,
  OptimisticTableLocks,
  tryLockAtHome,
  tryLockTables,
} from './table-locks.ts';
import type { CommitExtras } from '../commit/split.ts';
import type { Committed } from '../commit/transaction-committer.ts';

/** The state of the locks and of the schema, to which a statement or a savepoint can return. */
export interface LocksMark {
  readonly schema: SchemaTransaction['mark'];
  /** The number of tables that were written. */
  readonly tables: number;
  /** See `LockHolder.mark`. */
  readonly locks: number;
}

/** The state before an attempt of a statement. */
interface Mark extends LocksMark {
  readonly writes: WritesMark;
}

/** What the failed attempts of a statement have met. */
interface Retries {
  /** The number of conflicts that locks do not resolve. */
  conflicts: number;
  /** Limits all its waits for migrations together. */
  migrationLimit: WaitLimit | undefined;
}

/** A statement is repeated this often after conflicts that locks do not resolve, such as leader changes. */
const conflictsMax = 20;
const backOffMs = { base: 1, max: 250 };
/** The interval at which a statement checks whether a migration of its table has ended. */
const migrationPollMs = 20;
const noHints: StatementHints = {};
const noClient: StatementView = {};

type StatementView = Pick<
  TransactionOptions,
  'isCaughtUp' | 'isSpeculative' | 'beforeFirstRead' | 'confirmedShards' | 'scope'
>;

/**
 * The part of a transaction that locks the rows that it writes, as in PostgreSQL. With it, the transaction can run at READ
 * COMMITTED, and can change the schema (see `SchemaTransaction`). The locks are in the memory of the shards' leaders
 * (see `LockTable`).
 *
 * 1. At READ COMMITTED, each statement reads a new snapshot, together with the transaction's write buffer.
 * 2. The statement runs without waiting. It then locks the rows and unique values that it wrote, the rows that it chose
 *    but did not write, and the targets of its foreign keys. It does so before it reports an error, too. Each leader waits for
 *    conflicting holders and prepared transactions, and then reports whether a newly locked key has changed since the snapshot.
 * 3. If the statement has removed a row, the key ranges in which it looked for dependent rows are checked too. This
 *    comes after step 2, because only the lock on the row keeps new dependents away.
 *    If the statement has read a follower that may be behind, the request of step 2 also checks all that it has read.
 * 4. After a change, the statement is undone and repeated. It keeps its locks, so it cannot starve.
 * 5. The commit presents a grant to every shard with locks. The leader checks it in the same step as it validates
 *    the write set. If the locks were lost to a change of leader, a range move or an expired lease, the commit
 *    fails with WRITE_CONFLICT.
 *
 * A write or a locking read by key at READ COMMITTED locks its row first, and gets the newest version in the same call
 * (`lockAndFetch`). That version may be only proposed; see `LockTable.releaseWith`.
 *
 * A function or trigger runs nested statements. The enclosing statement first locks its work so far. The nested one then
 * takes steps 1 to 4 on its own, after which the enclosing one returns to its snapshot. Repeating that one undoes both.
 *
 * An optimistic transaction gets this part when it escalates. Its earlier work locks no rows even then, so P1 holds only
 * for later writes, and the shards check its commit against the locks of others, like an optimistic one.
 *
 * Invariants:
 * P1. When a statement has ended, every buffered write is locked and was computed from the row's newest version.
 *     The table locks of an exclusive staged layer stand in for the locks on its table's rows.
 * P2. A write set commits only while the transaction holds all its locks on that shard, and its session holds all
 *     its advisory locks.
 * P3. A transaction that locks rows of a table has an intent lock on that table on one shard, and a table lock is
 *     held on all its shards. One shard is enough for exclusion, and a wait on another could deadlock with a table lock.
 *     See `tryLockAtHome`.
 * P4. Other transactions check their foreign keys against the original of a table that this one has replaced. Before
 *     it removes a key from the copy, it therefore excludes the writers of the referring tables.
 * P5. A key that a nested statement has locked is checked against the snapshot of an enclosing statement that writes it.
 * P6. The intent lock on a table precedes the locks on the rows that it refers to. A staged removal holds only table
 *     locks, so a row that was locked before the wait for it could be gone afterwards.
 * P7. A row is in `FetchedRows.held` only while a lock that excludes its writers has been held since it was read.
 *
 * `docs/internals/locks.md` describes the model that checks these rules.
 */
export class PessimisticLocks implements TransactionLocks {
  readonly schema: SchemaTransaction;
  readonly rows: StatementLocks;
  readonly #transaction: Transaction;
  readonly #state: TransactionState;
  readonly #deps: TransactionDeps;
  readonly #holder: LockHolder;
  readonly #isReadCommitted: boolean;
  /** The state at the escalation, to which the savepoints from before it return. */
  readonly #start: LocksMark;
  /** The reads from before the escalation that the commit validates at any isolation level. Undefined without an escalation. */
  readonly #unlockedReads: GuardedReads | undefined;
  /** The catalog with which the versions of the written tables were last compared. */
  #checkedCatalog: unknown;
  /** The shards whose rows a blind write has read without a leadership check. */
  #unconfirmed: number[] = [];
  /** The highest version among those rows that was only proposed, or 0. */
  #proposedVersion: Timestamp = 0n;

  /** See `StatementHints`. */
  #client: StatementHints['client'];

  /** Set once a statement has found that the whole tables are not enough. */
  #needsAllShards = false;

  /** The views of the suspended statements. */
  #enclosingViews: DistributedView[] | undefined;
  /** The views that a nested schema change has replaced for good. */
  #retiredViews: DistributedView[] | undefined;

  /** @param session Identifies the session for the detection of deadlocks. */
  constructor(transaction: Transaction, state: TransactionState, session: string) {
    const { deps, options, reads } = state;
    this.#transaction = transaction;
    this.#state = state;
    this.#deps = deps;
    this.#isReadCommitted = options.isolation === 'read committed';
    this.#holder = takeOverHolder(state, session);
    this.schema = new SchemaTransaction(deps, this.#schemaHost());
    this.rows = new StatementLocks(state, this, this.#holder);
    this.#start = this.mark();
    reads.view.overlay = this.schema.overlay;
    if (options.lockSession !== undefined) return;
    reads.guardConstraintReads();
    // Each statement clears these, and a rollback to a savepoint would release their locks.
    this.#unlockedReads = { guards: reads.guards, constraintReads: reads.constraintReads };
    reads.forgetGuardedReads();
  }

  #schemaHost(): SchemaHost {
    const holder = this.#holder;
    return {
      transaction: this.#transaction,
      state: this.#state,
      lockTable: async (id, policy) => {
        const { mark } = holder;
        await lockEverywhere(
          this.#deps,
          holder,
          { id, mode: 'update' },
          { ...this.rows.wait, policy },
        );
        return holder.mark > mark;
      },
      tryLockTables: (ids, timeoutMs) =>
        tryLockTables(this.#deps, holder, ids, { ...this.rows.wait, timeoutMs }),
      holdsTable: (id) => holder.onTable(id).length > 0,
      wait: () => this.rows.wait,
      awaitKey: (key) => this.#awaitKey(key, 'update'),
      confirmLocks: async () => holder.confirm([catalogShardId]),
      lockKey: async (key, mode) => {
        this.rows.essential.add(catalogShardId);
        await holder.acquire(catalogShardId, [{ key, modes: lockModes[mode] }], this.rows.wait);
        return holder.grants.get(catalogShardId)!;
      },
      lockAndValidate: async () => this.#lockAndValidate(),
      refresh: () => this.#refresh(),
      checkAborted: () => this.#checkAborted(),
    };
  }

  // The statement loop.

  runStatement<Result>(
    work: () => Awaitable<Result>,
    wait: LockWait,
    hints: StatementHints = noHints,
  ): Awaitable<Result> {
    this.#state.mustBeOpen();
    return perform(
      this.rows.isActive ? this.#runNested(work, wait, hints) : this.#run(work, wait, hints),
    );
  }

  /** Takes steps 1 to 4. */
  *#run<Result>(
    work: () => Awaitable<Result>,
    wait: LockWait,
    hints: StatementHints,
  ): Task<Result> {
    const state = this.#state;
    this.#client = hints.client;
    state.resetSlice();
    this.rows.beginStatement(wait);
    if (hints.isRevealing === true && this.#proposedVersion > 0n) yield this.#confirmReads();
    let retries: Retries | undefined;
    try {
      for (;;) {
        let mark: Mark | undefined;
        try {
          state.mustBeOpen();
          if (this.#isReadCommitted) {
            // A follower that is behind may lack what this transaction has staged.
            const isSpeculative =
              hints.reads === 'speculative' &&
              retries === undefined &&
              !state.hasLayers &&
              !this.schema.hasChanges;
            const catching = this.#catchUp(hints, isSpeculative);
            const isCaughtUp = catching instanceof Promise ? yield* awaited(catching) : catching;
            if (catching instanceof Promise) this.#checkAborted();
            const { beforeFirstRead, confirmedShards } = hints.client ?? noClient;
            const scope = this.#scope;
            this.#advance({ isCaughtUp, isSpeculative, beforeFirstRead, confirmedShards, scope });
          }
          mark = this.#beginAttempt();
          // The reads of a snapshot of all shards cannot conflict.
          if (retries !== undefined && retries.conflicts >= 2)
            yield* awaited(this.#transaction.pin());
          const working = work();
          const result = working instanceof Promise ? yield* awaited(working) : working;
          const locking = this.#lockAndValidate();
          if (locking instanceof Promise) yield locking;
          this.#endAttempt();
          return result;
        } catch (thrown) {
          // If the transaction cannot move to a new snapshot, no further attempt can either.
          if (mark === undefined) throw thrown;
          const error = yield* awaited(this.#undoAttempt(thrown, mark));
          yield this.#prepareRetry(
            error,
            (retries ??= { conflicts: 0, migrationLimit: undefined }),
          );
          this.#deps.counts.repeats++;
          // Statements that have waited for the same cause continue together.
          yield* awaited(state.payer?.scheduler?.admit(state.payer.holder));
        }
      }
    } finally {
      retries?.migrationLimit?.end();
    }
  }

  /** Lets this node's replica catch up if the next attempt needs that, and returns whether it is current. */
  #catchUp(
    { reads, isNested, client }: StatementHints,
    isSpeculative: boolean,
  ): Awaitable<boolean> {
    const { views } = this.#deps;
    if (this.#isLeaderKnown) return true;
    // One check serves all further statements of stored code on the leader.
    const isWanted =
      (reads !== undefined && !isSpeculative) || (isNested === true && views.leadsAll(this.#scope));
    const catching = isWanted && views.catchUp(this.#scope);
    if (catching === false || client === undefined) return catching;
    return andThen(catching, (isCaughtUp) => (client.isCaughtUp = isCaughtUp));
  }

  /** A follower must catch up again after each lock, but a leader has all that the previous holders have committed. */
  get #isLeaderKnown(): boolean {
    return this.#client?.isCaughtUp === true && this.#deps.views.leadsAll(this.#scope);
  }

  get #scope(): TableScope | undefined {
    return this.#needsAllShards || this.schema.hasChanges ? undefined : this.#client?.scope;
  }

  *#runNested<Result>(
    work: () => Awaitable<Result>,
    wait: LockWait,
    hints: StatementHints,
  ): Task<Result> {
    const state = this.#state;
    yield* awaited(this.settle());
    const { view } = state.reads;
    view.prepareDefinitionsCheck();
    if (hints.client !== undefined && (!view.isSole || view.isPartial)) {
      hints.client.confirmedShards ??= new Set();
      this.#holder.onRequest ??= (shard) => turnToShard(shard, this.#client?.confirmedShards);
    }
    const resume = this.rows.suspend();
    // A view that is replaced in the meantime stays open, because the enclosing statement is still reading it.
    const enclosing = (this.#enclosingViews ??= []);
    enclosing.push(view);
    try {
      return yield* this.#run(work, wait, hints);
    } finally {
      enclosing.pop();
      resume();
      if (state.reads.view !== view && !enclosing.includes(view)) {
        if (state.status !== 'open') this.#deps.views.release(view);
        else if (this.#isReadCommitted) this.#adopt(view);
        else (this.#retiredViews ??= []).push(view);
      }
    }
  }

  /** The caller must call `#endAttempt`. */
  #beginAttempt(): Mark {
    const { schema, tables, locks } = this.mark();
    const writes = this.#state.writes.mark();
    this.rows.beginAttempt();
    return { schema, tables, locks, writes };
  }

  settle(): Awaitable<void> {
    const locking = this.rows.lockAll();
    return locking instanceof Promise
      ? locking.then(() => this.#view.confirmOwnReplica())
      : this.#view.confirmOwnReplica();
  }

  /** Takes steps 2 and 3 for the statement's work so far, and validates its reads. */
  #lockAndValidate(): Awaitable<void> {
    const locking = this.rows.lockAll();
    const transaction = this.#transaction;
    return locking instanceof Promise
      ? locking.then(() => transaction.validate())
      : transaction.validate();
  }

  #endAttempt(): void {
    this.#state.writes.forgetMark();
    this.rows.endAttempt();
    while (this.#retiredViews?.length && !this.rows.isNesting)
      this.#deps.views.release(this.#retiredViews.pop()!);
  }

  /** Undoes an attempt, but keeps its locks. Returns the error with which it has failed. */
  async #undoAttempt(thrown: unknown, mark: Mark): Promise<unknown> {
    const cause = this.#isStaleCollision(thrown) ? schemaChanged() : await this.#confirmed(thrown);
    const error = await validatedError(this.#transaction, cause);
    if (this.#state.status === 'open') {
      this.#state.writes.rollbackTo(mark.writes);
      this.schema.rollbackTo(mark.schema);
      this.rows.keepTables(mark.tables);
    }
    this.#endAttempt();
    return error;
  }

  /** Takes step 2 for a statement that has failed because of its rows. Returns the error with which the attempt ends. */
  async #confirmed(error: unknown): Promise<unknown> {
    const isOfWait = isLockError(error, '55P03') || isLockError(error, '40P01');
    if (!revealsState(error) || isOfWait || this.#state.status !== 'open') return error;
    try {
      await this.rows.lockAfterError();
      return error;
    } catch (failure) {
      return failure;
    }
  }

  /** After TRUNCATE … RESTART IDENTITY, a new key can collide with a row that only the snapshot still has. */
  #isStaleCollision(error: unknown): boolean {
    if (!hasCode(error, 'UNIQUE_VIOLATION', 'KEY_EXISTS')) return false;
    const catalog = this.#deps.catalog();
    return [...this.#view.schema.keys()].some((id) => catalog.isDropped(id));
  }

  /** Waits until another attempt may succeed. @throws `error` if none can. */
  async #prepareRetry(error: unknown, retries: Retries): Promise<void> {
    if (retryReasonOf(error) === 'proposed version' || revealsState(error)) {
      const wasAhead = this.#proposedVersion > 0n;
      await this.#confirmReads();
      // The snapshot has lacked the other writes of the proposed transaction, which may have caused the error.
      // A wait for a lock that has failed is not repeated.
      if (wasAhead && !hasCode(error, 'SQL_INVALID_STATE')) return;
    }
    if (!hasCode(error, 'WRITE_CONFLICT') || areLocksLost(error)) throw error;
    const { env } = this.#deps;
    const reason = retryReasonOf(error, 'statement');
    const migrating = this.#migratingIn(error);
    this.#needsAllShards ||= reason === 'divided table';
    if (!this.#isReadCommitted && (reason === undefined || reason === 'row changed')) throw error;
    if (migrating !== undefined) {
      const { signal, timeoutMs } = this.rows.wait;
      retries.migrationLimit ??= new WaitLimit(env, signal, timeoutMs);
      // If a transaction runs the migration, waiting for its table lock lets a deadlock be detected.
      // A request for a lock must not be abandoned, so it has a limit of its own.
      await this.#awaitKey(tableKey(new KeySpace(catalogShardId), migrating), 'key share');
      await retries.migrationLimit.race(env.timers.sleep(migrationPollMs));
    } else if (reason === undefined) {
      if (++retries.conflicts === conflictsMax) throw error;
      await backOff(env, retries.conflicts, backOffMs);
    } else if (['schema changed', 'divided table'].includes(reason) && !this.#isReadCommitted)
      await this.#refresh();
    this.#checkAborted();
  }

  // Locks that a statement asks for.

  mustSeeCommitted(): void {
    if (this.#proposedVersion === 0n) return;
    const view = this.#view;
    if (!view.isOnOnlyReplica || view.timestamp < this.#proposedVersion)
      throw restart('proposed version');
    this.#proposedVersion = 0n;
  }

  lockAndFetch(collection: CollectionInfo, uuid: Uuid, intent: LockIntent): Awaitable<void> {
    if (!this.#isReadCommitted || !this.rows.isActive || !this.rows.readsStoredRows) return;
    return perform(this.#lockAndFetch(collection, uuid, intent));
  }

  *#lockAndFetch(
    collection: CollectionInfo,
    uuid: Uuid,
    { mode, isBlind }: LockIntent,
  ): Task<void> {
    const state = this.#state;
    const { id } = collection;
    const { key, text } = state.placeOf(collection, uuid);
    if (state.writes.buffer.records.get(text) !== undefined) return;
    const view = this.#view;
    view.use(id);
    const held = this.rows.heldRow(id, key, text, mode);
    if (held !== undefined) {
      state.reads.openFetched().setLocked(new CommittedRecord(collection, key, held));
      return;
    }
    const shard = this.rows.shardOf(key);
    this.#client?.beforeFirstRead?.(shard, leadsToSameShard(view.catalog, [key]));
    const intent = this.rows.intentOn(id, shard);
    const lock = { key: textOnShard(text, shard), modes: lockModes[mode] };
    this.rows.essential.add(shard);
    const { signal, timeoutMs, onWait } = this.rows.wait;
    const confirmedShards = this.#deps.shards.get(shard)!.isLocal
      ? this.#client?.confirmedShards
      : undefined;
    const how = {
      signal,
      timeoutMs,
      onWait,
      schema: view.schema,
      read: onShard(key, shard),
      isRevealed: !isBlind,
      isLeaderKnown:
        (shard === catalogShardId && this.#isLeaderKnown) || confirmedShards?.has(shard) === true,
    };
    const locks = intent === undefined ? [lock] : [intent, lock];
    let acquired: Acquired;
    try {
      const acquiring = this.#holder.acquire(shard, locks, how);
      acquired = acquiring instanceof Promise ? yield* awaited(acquiring) : acquiring;
      if (acquired.status === 'stale') throw schemaChanged();
    } catch (error) {
      yield view.recover(error);
      throw error;
    }

    if (!isBlind) confirmedShards?.add(shard);
    const { value, isProposed } = acquired;
    // The absence of a row is read from the snapshot, whose leadership check covers it.
    if (value === undefined) return this.mustSeeCommitted();
    const record = new CommittedRecord(collection, key, value);
    const { version } = record;
    state.reads.openFetched().setLocked(record);
    state.reads.commitAfter(version);
    if (isProposed === true && version > this.#proposedVersion) this.#proposedVersion = version;
    if (!isBlind) view.noteDefinitionsChecked();
    else if (!this.#unconfirmed.includes(shard)) this.#unconfirmed.push(shard);
  }

  /** Waits until everything that blind writes have read is known to be committed (rule E1). */
  async #confirmReads(): Promise<void> {
    for (const shard of this.#unconfirmed)
      await this.#holder.acquire(shard, [], merge(this.rows.wait, { isRevealed: true }));
    this.#unconfirmed = [];
    this.#proposedVersion = 0n;
  }

  async lockTable(table: CollectionInfo, mode: LockMode, policy?: WaitPolicy): Promise<void> {
    const { id } = table;
    if (this.schema.isPrivate(id)) return;
    const home = await tryLockAtHome(
      this.#deps,
      this.#holder,
      { table, mode },
      { ...this.rows.wait, policy },
    ).catch((error: unknown) => failRead(error, this.#view));
    if (home !== undefined) return void (mode === 'key share' || this.rows.essential.add(home));
    await lockEverywhere(this.#deps, this.#holder, { id, mode }, { ...this.rows.wait, policy });
    if (mode !== 'key share')
      for (const shard of this.#deps.shards.keys()) this.rows.essential.add(shard);
    await this.#deps.syncCatalog();
    // A rewrite can have replaced the table during the wait.
    if (this.#deps.catalog().byId(id) === undefined) throw restart('schema changed');
  }

  onTable(collectionId: number): ReturnType<TransactionLocks['onTable']> {
    return this.#holder.onTable(collectionId);
  }

  get lockCount(): number {
    return this.#holder.mark;
  }

  get awaitsRow(): boolean {
    return this.#holder.awaited.some(({ key }) => spaceOf(keyBytes(key)) !== space.meta);
  }

  /** Implements `TableWriter.lockRow`. */
  lockRow(collection: CollectionInfo, uuid: Uuid, mode: LockMode, policy: WaitPolicy): void {
    if (this.rows.isActive) this.rows.request(collection, uuid, mode, policy);
  }

  /** Waits for the rows of `StatementState.awaited`. @throws WRITE_CONFLICT if the statement has to be repeated. */
  async awaitRows(rows: ReadonlyMap<KeyText, LockModes>): Promise<void> {
    if (!this.rows.isActive) return;
    const { wait } = this.rows;
    if (!this.#isReadCommitted)
      return await awaitUnchangedRows(this.#holder, this.#view, rows, wait);
    if (await awaitRows(this.#holder, this.#view, rows, wait)) this.rows.repeatForStaleCheck();
  }

  // Statements that another node runs.

  get fitsImage(): boolean {
    return this.#isReadCommitted && !this.schema.hasChanges && fitsImage(this.#state, this.rows);
  }

  exportImage(isLast = false): Promise<TransactionImage> {
    const blind = { unconfirmed: this.#unconfirmed, proposedVersion: this.#proposedVersion };
    return exportImage(this.#state, this.rows, blind, isLast);
  }

  async adoptImage(image: TransactionImage): Promise<void> {
    const { unconfirmed, proposedVersion } = await adoptImage(this.#state, this.rows, image);
    [this.#unconfirmed, this.#proposedVersion] = [unconfirmed, proposedVersion];
    this.#checkedCatalog = undefined;
    // The view of an interrupted attempt has nothing left to check.
    this.#advance();
  }

  // Savepoints.

  mark(): LocksMark {
    return { schema: this.schema.mark, tables: this.rows.written.size, locks: this.#holder.mark };
  }

  /**
   * Follows a rollback of the writes to a savepoint, and releases the later locks.
   * @param mark Undefined for a savepoint from before the escalation.
   */
  rollbackTo(writes: WritesMark, mark: LocksMark = this.#start): void {
    this.schema.rollbackTo(mark.schema);
    this.rows.keepTables(mark.tables);
    this.#state.reads.fetched?.forgetHeld();
    this.rows.onEvicted(writes.buffer);
    // Staged definitions stay in the catalog until the transaction ends, and so do their locks.
    const { hasStaged } = this.schema;
    this.#holder.releaseTo(mark.locks, (key) => hasStaged && spaceOf(keyBytes(key)) === space.meta);
  }

  // The steps that `StoreTransaction.commit` takes for a transaction with locks.

  /** Checks the locks of a transaction that writes nothing. No write set presents them, but the client has relied on them. */
  confirm(): Awaitable<void> {
    return this.rows.essential.size === 0 ? undefined : this.#holder.confirm(this.#grants.keys());
  }

  /** Call this before each request to commit. Returns whether the transaction has moved to a new view. */
  renewView(): boolean {
    if (!this.#isReadCommitted) return false;
    const view = this.#view;
    // Earlier statements may have used other shards, which must check their locks and reads.
    const isWhole =
      view.isPartial &&
      !this.schema.hasChanges &&
      this.#unlockedReads === undefined &&
      [...this.rows.essential].every((shard) => shard === catalogShardId) &&
      [...this.rows.written.keys()].every((id) => view.homeOf(id) === wholeHome);
    this.#advance(
      isWhole
        ? { scope: { namespace: this.#state.options.namespace ?? defaultNamespace, isWhole } }
        : undefined,
    );
    return true;
  }

  /** Returns what the request to commit must present, besides the writes. This establishes invariant P2. */
  commitExtras(): CommitExtras {
    if (this.#unlockedReads !== undefined) this.#state.reads.validateAtCommit(this.#unlockedReads);
    this.#expectedVersions().forEach((version, id) => this.#view.schema.set(id, version));
    this.schema.recordFills();
    return {
      grants: this.#grants,
      advisoryGrant: this.#state.options.advisoryLocks?.grant,
      isPessimistic: this.#unlockedReads === undefined,
      publication: this.schema.publication(),
    };
  }

  /** Pauses before a commit is requested again. Returns undefined if that cannot help. */
  pauseAfterRefusal(error: unknown, attempt: number): Promise<void> | undefined {
    // The rows are locked, so any other conflict is with a transaction that is about to end.
    const isTransient = hasCode(error, 'WRITE_CONFLICT') && !areLocksLost(error);
    if (!this.#isReadCommitted || !isTransient || attempt === conflictsMax) return undefined;
    return backOff(this.#deps.env, attempt, backOffMs);
  }

  /** Call this once the commit has succeeded. */
  committed(extras: CommitExtras, { onlyShard }: Committed): Promise<void> | undefined {
    // A one-phase commit has released the locks on its shard.
    if (extras.isPessimistic && onlyShard !== undefined && extras.grants.has(onlyShard))
      this.#holder.forget(onlyShard);
    // The session's next statement must see its own schema change.
    return extras.publication && this.#deps.syncCatalog()?.catch(() => undefined);
  }

  get #grants(): ReadonlyMap<number, number> {
    const { grants } = this.#holder;
    // A shard that checks a commit against all locks recognizes its own by the grant.
    if (this.#unlockedReads !== undefined) return grants;
    for (const shard of grants.keys()) if (!this.rows.essential.has(shard)) grants.delete(shard);
    return grants;
  }

  // Views.

  get #view(): DistributedView {
    return this.#state.reads.view;
  }

  /** The versions that the committed definitions must still have. */
  #expectedVersions(): ReadonlyMap<number, number> {
    if (!this.schema.hasChanges) return this.rows.written;
    return new Map([...this.rows.written, ...this.schema.expectedVersions()]);
  }

  /** Replaces the view. @throws WRITE_CONFLICT if a table that was written has another definition by now. */
  #advance(forStatement?: StatementView): void {
    const { committedCatalog: last } = this.#view;
    const next = this.#openView(forStatement);
    this.#adopt(next);
    const isChecked =
      this.rows.written.size === 0 || next.committedCatalog === this.#checkedCatalog;
    if (isChecked && !this.schema.hasChanges) return;
    for (const [id, version] of this.#expectedVersions()) {
      const { info } = next.committedCatalog.entry(id) ?? {};
      if (next.committedCatalog.forgotten.has(id)) throw schemaChanged(info?.name);
      if (info === undefined || info.schemaVersion <= version) continue;
      if (!this.schema.hasChanged(id)) {
        const before = last.byId(id);
        const { keepsPrivileges } = this.#state.options;
        const isSpared =
          before?.schemaVersion === version &&
          next.committedCatalog.byId(id) === info &&
          isAnnotation(before, info) &&
          keepsPrivileges?.(before, info) === true;
        if (!isSpared) throw schemaChanged(info.name);
        this.rows.written.set(id, info.schemaVersion);
        continue;
      }
      throw retryError(
        'locks lost',
        `the transaction lost its lock on "${shownNameOf(info)}", because a leader changed or the table was changed outside SQL; run it again`,
      );
    }
    this.#checkedCatalog = next.committedCatalog;
  }

  #openView(forStatement: StatementView = noClient): DistributedView {
    const { isolation, readOnly } = this.#state.options;
    const { isCaughtUp, isSpeculative, beforeFirstRead, confirmedShards, scope } = forStatement;
    return this.#deps.views.open({
      isolation,
      readOnly,
      isCaughtUp,
      isSpeculative,
      beforeFirstRead,
      confirmedShards,
      scope,
    });
  }

  #adopt(next: DistributedView): void {
    const state = this.#state;
    if (this.#enclosingViews?.includes(state.reads.view) !== true)
      this.#deps.views.release(state.reads.view);
    next.overlay = this.schema.overlay;
    state.reads.moveTo(next);
    state.awaitedLock = undefined;
  }

  /**
   * Moves to a new snapshot, which has the data that the transaction has staged. Above READ COMMITTED, this is
   * correct only if the tables used so far are the same in both snapshots.
   */
  async #refresh(): Promise<void> {
    if (this.#isReadCommitted) return this.#advance();
    const [old, next] = [this.#view, this.#openView()];
    const { views } = this.#deps;
    try {
      await next.pin();
      const used = [...old.schema.keys()].filter((id) => !this.schema.isPrivate(id));
      // Sequences are not part of a snapshot, and the transaction's own draws change them.
      // Of the server's own collections, only the definitions are used.
      const tables = used.filter((id) => {
        const { sql, namespace } = old.catalog.byId(id) ?? {};
        return sql?.kind !== 'sequence' && namespace !== systemNamespace;
      });
      await mustBeUnchanged(this.#deps, tables, old, next);
      for (const id of used) next.use(id);
      this.#state.mustBeOpen();
    } catch (error) {
      views.release(next);
      throw error;
    }
    this.#adopt(next);
  }

  /** Returns the collection whose migration has caused a conflict. */
  #migratingIn(error: ThemisError): number | undefined {
    if (retryReasonOf(error) !== 'migration') return undefined;
    const { namespace = defaultNamespace } = this.#state.options;
    return this.#state.catalog.find(namespace, error.details['collection'] as string)?.id;
  }

  /** Waits for a lock on shard 1, without keeping it. */
  async #awaitKey(key: KeyText, mode: LockMode): Promise<void> {
    const { mark } = this.#holder;
    await this.#holder.acquire(catalogShardId, [{ key, modes: lockModes[mode] }], this.rows.wait);
    this.#holder.releaseTo(mark);
  }

  #checkAborted(): void {
    if (this.rows.wait.signal !== undefined) throwIfAborted(this.rows.wait.signal);
    this.#state.mustBeOpen();
  }
}

/** Returns the holder for the locks of a transaction, which may have had some while it was optimistic. */
function takeOverHolder(state: TransactionState, session: string): LockHolder {
  const { deps, heldTables } = state;
  // Staged writes rely on these locks until the commit.
  if (heldTables instanceof OptimisticTableLocks) {
    heldTables.holder.joinSession(session);
    return heldTables.holder;
  }
  // The locks for which a retry has queued only give priority, and would block the new ones.
  if (state.options.lockSession === undefined) deps.retries.holderOf(state)?.close();
  return new LockHolder(deps, { session });
}

async function failRead(error: unknown, view: DistributedView): Promise<never> {
  await view.recover(error);
  throw error;
}
