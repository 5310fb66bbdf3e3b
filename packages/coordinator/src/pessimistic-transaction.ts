import {
  andThen,
  awaited,
  backOff,
  hasCode,
  merge,
  perform,
  settle,
  thenReturn,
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
  revealsState,
  validatedError,
  type LockMode,
  type LockWait,
  type Savepoint,
  type Timestamp,
  type TransactionLocks,
  type WaitPolicy,
  type LockIntent,
  keyBytes,
} from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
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
import { StoreTransaction } from './transaction/transaction.ts';
import { type GuardedReads } from './transaction/read-state.ts';
import { type WritesMark } from './transaction/write-state.ts';
import { type TransactionDeps } from './transaction/deps.ts';
import { type TransactionState } from './transaction/state.ts';
import { catalogShardId } from '@themisdb/sharding';
import type { DistributedView } from './read/distributed-view.ts';
import { awaitRows, awaitUnchangedRows } from './locks/await-rows.ts';
import {
  areLocksLost,
  isLockError,
  LockHolder,
  WaitLimit,
  type Acquired,
} from './locks/lock-holder.ts';
import { restart } from './locks/restart.ts';
import { mustBeUnchanged } from './schema/unchanged-tables.ts';
import { SchemaTransaction, isAnnotation } from './schema/schema-transaction.ts';
import { StatementLocks } from './locks/statement-locks.ts';
import { OptimisticTableLocks, tryLockAtHome } from './locks/table-locks.ts';

/** The state to which a statement or a savepoint can return. */
interface Mark {
  readonly writes: WritesMark;
  readonly schema: SchemaTransaction['mark'];
  /** The number of tables that were written. */
  readonly tables: number;
}

/** A statement is repeated this often after conflicts that locks do not resolve, such as leader changes. */
const conflictsMax = 20;
const backOffMs = { base: 1, max: 250 };
/** The interval at which a statement checks whether a migration of its table has ended. */
const migrationPollMs = 20;

/**
 * A transaction that locks the rows that it writes, as in PostgreSQL. It can run at READ COMMITTED, and can change
 * the schema (see `SchemaTransaction`). The locks are in the memory of the shards' leaders (see `LockTable`).
 *
 * 1. At READ COMMITTED, each statement reads a new snapshot, together with the transaction's write buffer.
 * 2. The statement runs without waiting. It then locks the rows and unique values that it wrote, the rows that it chose
 *    but did not write, and the targets of its foreign keys. It does so before it reports an error, too. Each leader waits for
 *    conflicting holders and prepared transactions, and then reports whether a newly locked key has changed since the snapshot.
 * 3. If the statement has removed a row, the key ranges in which it looked for dependent rows are checked too. This
 *    comes after step 2, because only the lock on the row keeps new dependents away.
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
 * Without a `lockSession`, the transaction is optimistic until `escalate`. Its earlier work locks no rows even then, so
 * P1 holds only for later writes, and the shards check its commit against the locks of others, like an optimistic one.
 *
 * Invariants:
 * P1. When a statement has ended, every buffered write is locked and was computed from the row's newest version.
 *     The table locks of an exclusive staged layer stand in for the locks on its table's rows.
 * P2. A write set commits only while the transaction holds all its locks on that shard, and its session holds all
 *     its advisory locks.
 * P3. A transaction that locks rows of a table has an intent lock on that table on one shard, and a table lock is
 *     held on all shards. One shard is enough for exclusion, and more could deadlock with a waiting table lock.
 *     In the home region of a placement policy, see `tryLockAtHome`.
 * P4. Other transactions check their foreign keys against the original of a table that this one has replaced. Before
 *     it removes a key from the copy, it therefore excludes the writers of the referring tables.
 * P5. A key that a nested statement has locked is checked against the snapshot of an enclosing statement that writes it.
 * P6. The intent lock on a table precedes the locks on the rows that it refers to. A staged removal holds only table
 *     locks, so a row that was locked before the wait for it could be gone afterwards.
 * P7. A row is in `FetchedRows.held` only while a lock that excludes its writers has been held since it was read.
 *
 * `docs/internals/locks.md` describes the model that checks these rules.
 */
export class PessimisticTransaction extends StoreTransaction implements TransactionLocks {
  override locks: TransactionLocks | undefined = undefined;
  override readonly schema: SchemaTransaction;
  readonly #deps: TransactionDeps;
  #holder: LockHolder;
  readonly #isReadCommitted: boolean;
  #rows: StatementLocks;
  /** The catalog with which those versions were last compared. */
  #checkedCatalog: unknown;
  /** The shards whose rows a blind write has read without a leadership check. */
  #unconfirmed: number[] = [];
  /** The highest version among those rows that was only proposed, or 0. */
  #proposedVersion: Timestamp = 0n;

  /** The views of the suspended statements, and those that a nested schema change has replaced for good. */
  declare private enclosingViews?: DistributedView[];
  declare private retiredViews?: DistributedView[];

  /** The reads from before `escalate` that the commit validates at any isolation level. */
  declare private unlockedReads?: GuardedReads;

  /** The number of locks from before `escalate`, which no savepoint releases. */
  declare private adoptedLocks?: number;

  constructor(state: TransactionState) {
    super(state);
    const { deps, options } = state;
    this.#deps = deps;
    this.#holder = new LockHolder(deps, { session: options.lockSession });
    this.#isReadCommitted = options.isolation === 'read committed';
    this.schema = new SchemaTransaction(deps, {
      transaction: this,
      state: this.transactionState,
      lockTable: async (id, policy) => {
        const { mark } = this.#holder;
        await this.#holder.lockTable(id, 'update', { ...this.#rows.wait, policy });
        return this.#holder.mark > mark;
      },
      tryLockTable: async (id, timeoutMs) => {
        const { mark } = this.#holder;
        try {
          await this.#holder.lockTable(id, 'update', { ...this.#rows.wait, timeoutMs });
          return true;
        } catch (error) {
          if (!isLockError(error, '55P03')) throw error;
          this.#holder.releaseTo(mark);
          return false;
        }
      },
      lockKey: async (key, mode) => {
        this.#rows.essential.add(1);
        await this.#holder.acquire(1, [{ key, modes: lockModes[mode] }], this.#rows.wait);
        return this.#holder.grants.get(catalogShardId)!;
      },
      settle: async () => this.#settle(),
      refresh: () => this.#refresh(),
      checkAborted: () => this.#checkAborted(),
    });
    this.#rows = new StatementLocks(deps, this, this.#holder);
    if (options.lockSession !== undefined) this.#beginLocking();
  }

  #beginLocking(): void {
    this.locks = this;
    this.transactionState.heldTables = this.#rows;
    this.#view.overlay = this.schema.overlay;
  }

  escalate(lockSession: string): void {
    if (this.locks !== undefined) return;
    const state = this.transactionState;
    state.mustBeOpen();
    if (state.heldTables instanceof OptimisticTableLocks) {
      // Staged writes rely on these locks until the commit.
      this.#holder = state.heldTables.holder;
      this.#rows = new StatementLocks(this.#deps, this, this.#holder);
      this.adoptedLocks = this.#holder.mark;
    } else {
      // Those locks only give priority, and would block the new ones.
      this.#deps.retries.holderOf(state)?.close();
    }
    this.#holder.joinSession(lockSession);
    state.reads.guardConstraintReads();
    // Each statement clears these, and a rollback to a savepoint would release their locks.
    const { guards, constraintReads } = state.reads;
    this.unlockedReads = { guards, constraintReads };
    state.reads.forgetGuardedReads();
    this.#beginLocking();
  }

  runStatement<Result>(
    work: () => Awaitable<Result>,
    wait: LockWait,
    isRevealing = false,
  ): Awaitable<Result> {
    const state = this.transactionState;
    state.mustBeOpen();
    if (this.#rows.isActive) return perform(this.#runNested(work, wait));
    state.resetSlice();
    this.#rows.beginStatement(wait);
    if (isRevealing && this.#proposedVersion > 0n)
      return this.#confirmReads().then(() => this.runStatement(work, wait));
    // An attempt reports every failure as a rejection.
    const first = this.#attempt(work, false);
    return first instanceof Promise ? first.catch((this.#repeat<Result>).bind(this, work)) : first;
  }

  *#runNested<Result>(work: () => Awaitable<Result>, wait: LockWait): Task<Result> {
    const state = this.transactionState;
    yield* awaited(this.settle());
    const { view } = state.reads;
    const resume = this.#rows.suspend();
    // A view that is replaced in the meantime stays open, because the enclosing statement is still reading it.
    const enclosing = (this.enclosingViews ??= []);
    enclosing.push(view);
    try {
      return yield* awaited(this.runStatement(work, wait));
    } finally {
      enclosing.pop();
      resume();
      if (state.reads.view !== view && !enclosing.includes(view)) {
        if (state.status !== 'open') this.#deps.views.release(view);
        else if (this.#isReadCommitted) this.#adopt(view);
        else (this.retiredViews ??= []).push(view);
      }
    }
  }

  settle(): Awaitable<void> {
    return this.#rows.lockAll();
  }

  override mustSeeCommitted(): void {
    if (this.#proposedVersion === 0n) return;
    const view = this.#view;
    if (!view.isSole || view.timestamp < this.#proposedVersion) throw restart('proposed version');
    this.#proposedVersion = 0n;
  }

  override lockAndFetch(
    collection: CollectionInfo,
    uuid: Uuid,
    { mode, isBlind }: LockIntent,
  ): Awaitable<void> {
    const state = this.transactionState;
    const { id } = collection;
    if (!this.#isReadCommitted || !this.#rows.isActive || !this.#rows.readsStoredRows) return;
    const { key, text } = state.placeOf(collection, uuid);
    if (state.writes.buffer.records.get(text) !== undefined) return;
    const view = this.#view;
    view.use(id);
    const held = this.#rows.heldRow(id, key, text, mode);
    if (held !== undefined) {
      state.reads.openFetched().setLocked(new CommittedRecord(collection, key, held));
      return;
    }
    const shard = this.#rows.shardOf(key);
    const intent = this.#rows.intentOn(id, shard);
    const lock = { key: textOnShard(text, shard), modes: lockModes[mode] };
    this.#rows.essential.add(shard);
    const { signal, timeoutMs, onWait } = this.#rows.wait;
    const how = {
      signal,
      timeoutMs,
      onWait,
      schema: view.schema,
      read: onShard(key, shard),
      isRevealed: !isBlind,
    };
    const locks = intent === undefined ? [lock] : [intent, lock];
    return settle(() => this.#holder.acquire(shard, locks, how), this.#rowLocked, failRead, {
      view,
      shard,
      collection,
      key,
      isBlind,
    });
  }

  readonly #rowLocked = (
    { status, value, isProposed }: Acquired,
    row: LockedRead,
  ): Awaitable<void> => {
    const { shard, collection, key, isBlind } = row;
    const state = this.transactionState;
    if (status === 'stale') return failRead(schemaChanged(), row);
    // The absence of a row is read from the snapshot, whose leadership check covers it.
    if (value === undefined) return this.mustSeeCommitted();
    const record = new CommittedRecord(collection, key, value);
    const { version } = record;
    state.reads.openFetched().setLocked(record);
    state.reads.commitAfter(version);
    if (isProposed === true && version > this.#proposedVersion) this.#proposedVersion = version;
    if (!isBlind) row.view.noteDefinitionsChecked();
    else if (!this.#unconfirmed.includes(shard)) this.#unconfirmed.push(shard);
  };

  /** Waits until everything that blind writes have read is known to be committed (rule E1). */
  async #confirmReads(): Promise<void> {
    for (const shard of this.#unconfirmed)
      await this.#holder.acquire(shard, [], merge(this.#rows.wait, { isRevealed: true }));
    this.#unconfirmed = [];
    this.#proposedVersion = 0n;
  }

  /** Repeats a statement whose attempt has failed, for as long as that may help. */
  async #repeat<Result>(work: () => Awaitable<Result>, firstError: unknown): Promise<Result> {
    const wait = this.#rows.wait;
    let migrationLimit: WaitLimit | undefined;
    let conflicts = 0;
    const prepareRetry = async (error: unknown): Promise<void> => {
      if (retryReasonOf(error) === 'proposed version' || revealsState(error)) {
        const wasAhead = this.#proposedVersion > 0n;
        await this.#confirmReads();
        // The snapshot has lacked the other writes of the proposed transaction, which may have caused the error.
        // A wait for a lock that has failed is not repeated.
        if (wasAhead && !hasCode(error, 'SQL_INVALID_STATE')) return;
      }
      if (!hasCode(error, 'WRITE_CONFLICT') || areLocksLost(error)) throw error;
      const reason = retryReasonOf(error, 'statement');
      const migrating = this.#migratingIn(error);
      if (!this.#isReadCommitted && (reason === undefined || reason === 'row changed')) throw error;
      if (migrating !== undefined) {
        migrationLimit ??= new WaitLimit(this.#deps.env, wait.signal, wait.timeoutMs);
        // A request for a lock must not be abandoned, so it has a limit of its own.
        await this.#awaitMigration(migrating);
        await migrationLimit.race(this.#deps.env.timers.sleep(migrationPollMs));
      } else if (reason === undefined) {
        if (++conflicts === conflictsMax) throw error;
        await backOff(this.#deps.env, conflicts, backOffMs);
      } else if (reason === 'schema changed' && !this.#isReadCommitted) await this.#refresh();
      this.#checkAborted();
    };
    try {
      for (let error = firstError; ;) {
        await prepareRetry(error);
        this.#deps.counts.repeats++;
        const attempt = this.#attempt(work, conflicts >= 2);
        try {
          return await attempt;
        } catch (next) {
          error = next;
        }
      }
    } finally {
      migrationLimit?.end();
    }
  }

  async lockTable(table: CollectionInfo, mode: LockMode, policy?: WaitPolicy): Promise<void> {
    const { id } = table;
    if (this.schema.isPrivate(id)) return;
    const home = await tryLockAtHome(
      this.#deps,
      this.#holder,
      { table, mode },
      { ...this.#rows.wait, policy },
    ).catch((error: unknown) => failRead(error, { view: this.#view }));
    if (home !== undefined) return void (mode === 'key share' || this.#rows.essential.add(home));
    await this.#holder.lockTable(id, mode, { ...this.#rows.wait, policy });
    if (mode !== 'key share')
      for (const shard of this.#deps.shards.keys()) this.#rows.essential.add(shard);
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

  override lockRow(
    collection: CollectionInfo,
    uuid: Uuid,
    mode: LockMode,
    policy: WaitPolicy,
  ): void {
    if (this.locks === undefined) super.lockRow(collection, uuid, mode, policy);
    else if (this.#rows.isActive) this.#rows.request(collection, uuid, mode, policy);
  }

  override isSkipped(collection: CollectionInfo, uuid: Uuid, mode: LockMode): boolean {
    return this.#rows.isSkipped(collection, uuid, mode);
  }

  override savepoint(): Savepoint {
    const writes = this.#mark();
    const { mark } = this.#holder;
    return {
      release: () => this.transactionState.writes.forgetMark(),
      rollback: () => {
        this.#rollbackTo(writes);
        this.transactionState.reads.fetched?.forgetHeld();
        this.#rows.onEvicted(writes.writes.buffer);
        // Staged definitions stay in the catalog until the transaction ends, and so do their locks.
        const { hasStaged } = this.schema;
        this.#holder.releaseTo(
          Math.max(mark, this.adoptedLocks ?? 0),
          (key) => hasStaged && spaceOf(keyBytes(key)) === space.meta,
        );
      },
    };
  }

  override async commit(): Promise<Timestamp> {
    this.transactionState.mustBeOpen();
    try {
      // No write set presents the grants, but the client has relied on its locks all the same.
      if (this.isEmpty && this.#rows.essential.size > 0)
        await this.#holder.confirm(this.#grants.keys());
      return await super.commit();
    } finally {
      super.rollback();
      this.#holder.close();
    }
  }

  override rollback(): void {
    if (this.transactionState.status === 'open') this.#holder.close();
    super.rollback();
  }

  protected override async awaitRows(rows: ReadonlyMap<KeyText, LockModes>): Promise<void> {
    if (this.locks === undefined) return await super.awaitRows(rows);
    if (!this.#rows.isActive) return;
    const awaitAll = this.#isReadCommitted ? awaitRows : awaitUnchangedRows;
    await awaitAll(this.#holder, this.#view, rows, this.#rows.wait);
  }

  protected override get isEmpty(): boolean {
    return super.isEmpty && !this.schema.hasChanges;
  }

  get #grants(): ReadonlyMap<number, number> {
    const { grants } = this.#holder;
    // A shard that checks a commit against all locks recognizes its own by the grant.
    if (this.unlockedReads !== undefined) return grants;
    for (const shard of grants.keys()) if (!this.#rows.essential.has(shard)) grants.delete(shard);
    return grants;
  }

  protected override async send(): Promise<Timestamp> {
    if (this.locks === undefined) return await super.send();
    const { unlockedReads, transactionState: state } = this;
    if (unlockedReads !== undefined) state.reads.validateAtCommit(unlockedReads);
    const grants = this.#grants;
    const advisoryGrant = this.transactionState.options.advisoryLocks?.grant;
    for (let attempt = 1; ; attempt++) {
      if (this.#isReadCommitted) {
        this.#advance();
        // No lock protects an idempotency key, so another request can have used it before the new view.
        const checking = this.mustHaveUnusedKeys({ isViewNew: true });
        if (checking instanceof Promise) await checking;
      }
      this.#expectedVersions().forEach((version, id) => this.#view.schema.set(id, version));
      this.schema.recordFills();
      try {
        let released: number | undefined;
        const extras = {
          onOnePhase: (shard: number) => void (released = shard),
          grants,
          advisoryGrant,
          isPessimistic: unlockedReads === undefined,
          publication: this.schema.publication(),
        };
        const timestamp = await this.#deps.committer.commit(this.transactionState, extras);
        if (extras.isPessimistic && released !== undefined && grants.has(released))
          this.#holder.forget(released);
        // The session's next statement must see its own schema change.
        if (extras.publication !== undefined)
          await this.#deps.syncCatalog()?.catch(() => undefined);
        return timestamp;
      } catch (error) {
        // The rows are locked, so any other conflict is with a transaction that is about to end.
        const isTransient = hasCode(error, 'WRITE_CONFLICT') && !areLocksLost(error);
        if (!this.#isReadCommitted || !isTransient || attempt === conflictsMax) throw error;
        await backOff(this.#deps.env, attempt, backOffMs);
      }
    }
  }

  get #view(): DistributedView {
    return this.transactionState.reads.view;
  }

  /** @param isPinned Whether to read a snapshot of all shards, whose reads cannot conflict. */
  #attempt<Result>(work: () => Awaitable<Result>, isPinned: boolean): Awaitable<Result> {
    if (this.#isReadCommitted) this.#advance();
    const mark = this.#mark();
    this.#rows.beginAttempt();
    const run = isPinned ? () => andThen(this.pin(), work) : work;
    return settle(run, this.#settleAttempt<Result>, this.#failAttempt, mark);
  }

  readonly #settleAttempt = <Result>(result: Result, mark: Mark): Awaitable<Result> =>
    thenReturn(settle(this.#settle, this.#endAttempt, this.#failAttempt, mark), result);

  readonly #failAttempt = async (thrown: unknown, mark: Mark): Promise<never> => {
    const cause = this.#isStaleCollision(thrown) ? schemaChanged() : await this.#confirmed(thrown);
    const error = await validatedError(this, cause);
    if (this.transactionState.status === 'open') this.#rollbackTo(mark);
    this.#endAttempt();
    throw error;
  };

  /** Takes step 2 for a statement that has failed because of its rows. Returns the error with which the attempt ends. */
  async #confirmed(error: unknown): Promise<unknown> {
    const isOfWait = isLockError(error, '55P03') || isLockError(error, '40P01');
    if (!revealsState(error) || isOfWait || this.transactionState.status !== 'open') return error;
    return await this.#rows.lockAfterError().then(
      () => error,
      (failure: unknown) => failure,
    );
  }

  readonly #endAttempt = (): void => {
    this.transactionState.writes.forgetMark();
    this.#rows.endAttempt();
    while (this.retiredViews?.length && !this.#rows.isNesting)
      this.#deps.views.release(this.retiredViews.pop()!);
  };

  /** After TRUNCATE … RESTART IDENTITY, a new key can collide with a row that only the snapshot still has. */
  #isStaleCollision(error: unknown): boolean {
    if (!hasCode(error, 'UNIQUE_VIOLATION', 'KEY_EXISTS')) return false;
    const catalog = this.#deps.catalog();
    return [...this.#view.schema.keys()].some((id) => catalog.isDropped(id));
  }

  /** Marks the writes and schema changes so far. The caller must call `WriteState.forgetMark` later. */
  #mark(): Mark {
    const state = this.transactionState;
    state.mustBeOpen();
    return {
      writes: state.writes.mark(),
      schema: this.schema.mark,
      tables: this.#rows.written.size,
    };
  }

  #rollbackTo({ writes, schema, tables }: Mark): void {
    const state = this.transactionState;
    state.mustBeOpen();
    state.writes.rollbackTo(writes);
    this.schema.rollbackTo(schema);
    this.#rows.keepTables(tables);
  }

  /** Performs steps 2 and 3 for the statement's work so far, and validates its reads. */
  readonly #settle = (): Awaitable<void> => {
    const locking = this.#rows.lockAll();
    return locking instanceof Promise ? locking.then(this.validate.bind(this)) : this.validate();
  };

  /** The versions that the committed definitions must still have. */
  #expectedVersions(): ReadonlyMap<number, number> {
    if (!this.schema.hasChanges) return this.#rows.written;
    return new Map([...this.#rows.written, ...this.schema.expectedVersions()]);
  }

  /** Replaces the view. @throws WRITE_CONFLICT if a table that was written has another definition by now. */
  #advance(): void {
    const { committedCatalog: last } = this.#view;
    const next = this.#openView();
    this.#adopt(next);
    const isChecked =
      this.#rows.written.size === 0 || next.committedCatalog === this.#checkedCatalog;
    if (isChecked && !this.schema.hasChanges) return;
    for (const [id, version] of this.#expectedVersions()) {
      const { info } = next.committedCatalog.entry(id) ?? {};
      if (next.committedCatalog.forgotten.has(id)) throw schemaChanged(info?.name);
      if (info === undefined || info.schemaVersion <= version) continue;
      if (!this.schema.hasChanged(id)) {
        const before = last.byId(id);
        const { keepsPrivileges } = this.transactionState.options;
        const isSpared =
          before?.schemaVersion === version &&
          next.committedCatalog.byId(id) === info &&
          isAnnotation(before, info) &&
          keepsPrivileges?.(before, info) === true;
        if (!isSpared) throw schemaChanged(info.name);
        this.#rows.written.set(id, info.schemaVersion);
        continue;
      }
      throw retryError(
        'locks lost',
        `the transaction lost its lock on "${info.name}", because a leader changed or the table was changed outside SQL; run it again`,
      );
    }
    this.#checkedCatalog = next.committedCatalog;
  }

  #openView(): DistributedView {
    const { isolation, readOnly } = this.transactionState.options;
    return this.#deps.views.open({ isolation, readOnly });
  }

  #adopt(next: DistributedView): void {
    const state = this.transactionState;
    if (this.enclosingViews?.includes(state.reads.view) !== true)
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
      this.transactionState.mustBeOpen();
    } catch (error) {
      views.release(next);
      throw error;
    }
    this.#adopt(next);
  }

  /** Returns the collection whose migration has caused a conflict. */
  #migratingIn(error: ThemisError): number | undefined {
    if (retryReasonOf(error) !== 'migration') return undefined;
    const { namespace = defaultNamespace } = this.transactionState.options;
    return this.catalog.find(namespace, error.details['collection'] as string)?.id;
  }

  /** If a transaction runs the migration, waiting for its table lock lets a deadlock be detected. */
  async #awaitMigration(id: number): Promise<void> {
    const { mark } = this.#holder;
    const key = tableKey(new KeySpace(1), id);
    await this.#holder.acquire(1, [{ key, modes: lockModes['key share'] }], this.#rows.wait);
    this.#holder.releaseTo(mark);
  }

  #checkAborted(): void {
    if (this.#rows.wait.signal !== undefined) throwIfAborted(this.#rows.wait.signal);
    this.transactionState.mustBeOpen();
  }
}

/** A row that is read together with its lock. */
interface LockedRead extends Pick<LockIntent, 'isBlind'> {
  readonly view: DistributedView;
  readonly shard: number;
  readonly collection: CollectionInfo;
  readonly key: Uint8Array;
}

async function failRead(error: unknown, { view }: Pick<LockedRead, 'view'>): Promise<never> {
  await view.recover(error);
  throw error;
}
