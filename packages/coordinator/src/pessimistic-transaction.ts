import {
  andThen,
  assert,
  awaited,
  hasCode,
  merge,
  perform,
  settle,
  throwIfAborted,
  type Awaitable,
  type Task,
  type ThemisError,
} from '@themisdb/base';
import { defaultNamespace, themisError, type Uuid } from '@themisdb/protocol';
import {
  revealsState,
  validatedError,
  type CollectionInfo,
  type LockMode,
  type LockWait,
  type Savepoint,
  type Timestamp,
  type TransactionLocks,
  type TransactionOptions,
  type WaitPolicy,
  type WriteIntent,
} from '@themisdb/storage';
import {
  CommittedRecord,
  keyBytes,
  KeySpace,
  keyText,
  lockModes,
  modeOfWrite,
  onShard,
  schemaChanged,
  space,
  spaceOf,
  StoreTransaction,
  tableKey,
  textOnShard,
  tokenOfKey,
  virtualShard,
  type KeyText,
  type TextRange,
  type TransactionContext,
  type WriteBufferMark,
} from '@themisdb/storage/internal';
import { partsOf } from './commit/split.ts';
import type { TransactionCommitter } from './commit/transaction-committer.ts';
import { viewOf, type DistributedView } from './read/distributed-view.ts';
import type { ShardMap } from '@themisdb/sharding';
import { awaitRemovals } from './locks/await-removals.ts';
import { areLocksLost, LockHolder, WaitLimit, type LockHolderDeps } from './locks/lock-holder.ts';
import { restart, restartOf } from './locks/restart.ts';
import { WantedLocks } from './locks/row-locks.ts';
import { mustBeUnchanged } from './schema/unchanged-tables.ts';
import { SchemaTransaction, type SchemaTransactionDeps } from './schema/schema-transaction.ts';

export interface PessimisticDeps extends LockHolderDeps, SchemaTransactionDeps {
  readonly committer: TransactionCommitter;
  map(): ShardMap;
}

type Outcome<Result> = { readonly result: Result } | { readonly error: unknown };

/** A statement is repeated this often after conflicts that locks do not resolve, such as leader changes. */
const conflictsMax = 20;
const backOffMsMax = 250;
/** The interval at which a statement checks whether a migration of its table has ended. */
const migrationPollMs = 20;

/**
 * A transaction that locks the rows that it writes, as in PostgreSQL. It can run at READ COMMITTED, and can change
 * the schema (see `SchemaTransaction`). The locks are in the memory of the shards' leaders (see `LockTable`).
 *
 * 1. At READ COMMITTED, each statement reads a new snapshot, together with the transaction's write buffer.
 * 2. The statement runs without waiting. It then locks the rows and unique values that it wrote, and the targets
 *    of its foreign keys. Each leader waits for conflicting holders and prepared transactions, and then reports
 *    whether a newly locked key has changed since the snapshot.
 * 3. If the statement has removed a row, the key ranges in which it looked for dependent rows are checked too. This
 *    comes after step 2, because only the lock on the row keeps new dependents away.
 * 4. After a change, the statement is undone and repeated. It keeps its locks, so it cannot starve.
 * 5. The commit presents a grant to every shard with locks. The leader checks it in the same step as it validates
 *    the write set. If the locks were lost to a change of leader, a range move or an expired lease, the commit
 *    fails with WRITE_CONFLICT.
 *
 * A write by key at READ COMMITTED locks its row first, and gets the newest version in the same call (`lockForWrite`).
 * That version may be only proposed; see `LockTable.releaseWith`.
 *
 * Invariants:
 * P1. When a statement has ended, every buffered write is locked and was computed from the row's newest version.
 * P2. A write set commits only while the transaction holds all its locks on that shard, and its session holds all
 *     its advisory locks.
 * P3. A transaction that locks rows of a table has an intent lock on that table on one shard, and a table lock is
 *     held on all shards. One shard is enough for exclusion, and more could deadlock with a waiting table lock.
 * P4. Other transactions check their foreign keys against the original of a table that this one has replaced. Before
 *     it removes a key from the copy, it therefore excludes the writers of the referring tables.
 *
 * `docs/internals/locks.md` describes the model that checks these rules.
 */
export class PessimisticTransaction extends StoreTransaction implements TransactionLocks {
  override readonly locks: TransactionLocks = this;
  override readonly schema: SchemaTransaction;
  readonly #deps: PessimisticDeps;
  readonly #holder: LockHolder;
  readonly #isReadCommitted: boolean;
  /** The shards whose locks must last until the commit. Other locks only delay. */
  readonly #essential = new Set<number>();
  /** The version of the definition of each table whose rows are locked. */
  #written: ReadonlyMap<number, number> = new Map();
  /** The catalog with which those versions were last compared. */
  #checkedCatalog: unknown;
  #wait: LockWait = {};
  /** The start of the writes that are not locked yet. Undefined outside a statement. */
  #unlocked: WriteBufferMark | undefined;
  /** The rows of `lockRow` that are not locked yet. */
  readonly #requested = new Map<WaitPolicy, WantedLocks>();
  #requestedCount = 0;
  /** The tables of these rows. */
  #requestedTables: Set<number> | undefined;
  readonly #skipped = new Set<KeyText>();
  /** The ranges that have passed step 3 since the last new lock. */
  readonly #settled = new Set<string>();

  /** The shards whose rows a blind write has read without a leadership check. */
  #unconfirmed: number[] = [];
  /** The highest version among those rows that was only proposed, or 0. */
  #proposedVersion: Timestamp = 0n;

  /** @param context Supplies the first view. Later ones come from `deps.context`. */
  constructor(deps: PessimisticDeps, context: TransactionContext, options: TransactionOptions) {
    super(context, options);
    this.#deps = deps;
    this.#holder = new LockHolder(deps, { session: options.lockSession });
    this.#isReadCommitted = options.isolation === 'read committed';
    this.schema = new SchemaTransaction(deps, {
      transaction: this,
      state: this.transactionState,
      lockTable: async (id, policy) => {
        const { mark } = this.#holder;
        await this.#holder.lockTable(id, 'update', { ...this.#wait, policy });
        return this.#holder.mark > mark;
      },
      lockKey: async (key, mode) => {
        this.#essential.add(1);
        await this.#holder.acquire(1, [{ key, modes: lockModes[mode] }], this.#wait);
        return this.#holder.grants.get(1)!;
      },
      settle: async () => this.#settle(),
      refresh: () => this.#refresh(),
      checkAborted: () => this.#checkAborted(),
    });
    this.#view.overlay = this.schema.overlay;
  }

  runStatement<Result>(work: () => Awaitable<Result>, wait: LockWait): Awaitable<Result> {
    const state = this.transactionState;
    assert(this.#unlocked === undefined, 'statements do not nest');
    state.mustBeOpen();
    this.#wait = wait;
    state.resetSlice();
    if (this.#skipped.size > 0) this.#skipped.clear();
    if (this.#settled.size > 0) this.#settled.clear();
    return andThen(this.#attempt(work, false), (first) =>
      'result' in first ? first.result : this.#repeat(work, first),
    );
  }

  override mustSeeCommitted(): void {
    if (this.#proposedVersion === 0n) return;
    const view = this.#view;
    if (view.sole === undefined || view.timestamp < this.#proposedVersion)
      throw restart('proposed');
    this.#proposedVersion = 0n;
  }

  override lockForWrite(
    collection: CollectionInfo,
    uuid: Uuid,
    { isRemoval, isBlind }: WriteIntent,
  ): Awaitable<void> {
    const state = this.transactionState;
    const { id } = collection;
    if (!this.#isReadCommitted || this.#unlocked === undefined || this.schema.hasChanges) return;
    const key = state.recordKey(collection, uuid);
    const text = keyText(key);
    if (state.writeBuffer.records.get(text) !== undefined) return;
    const view = this.#view;
    const shard = view.sole === undefined ? view.shardOf(tokenOfKey(key)!) : virtualShard;
    view.use(id);
    const locks = this.#intentOn(id, shard);
    locks.push({ key: textOnShard(text, shard), modes: modeOfWrite(isRemoval) });
    this.#essential.add(shard);
    const { signal, timeoutMs, onWait } = this.#wait;
    const how = {
      signal,
      timeoutMs,
      onWait,
      schema: view.schema,
      read: onShard(key, shard),
      isRevealed: !isBlind,
    };
    const fail = (error: unknown): Promise<never> =>
      view.recover(error).then(() => Promise.reject(error as Error));
    return settle(
      () => this.#holder.acquire(shard, locks, how),
      ({ status, value, isProposed }) => {
        if (status === 'stale') return fail(schemaChanged());
        // The absence of a row is read from the snapshot, whose leadership check covers it.
        if (value === undefined) return this.mustSeeCommitted();
        const { version } = (state.lockedRow = new CommittedRecord(collection, key, value));
        if (version > state.after) state.after = version;
        if (isProposed === true && version > this.#proposedVersion) this.#proposedVersion = version;
        if (isBlind && !this.#unconfirmed.includes(shard)) this.#unconfirmed.push(shard);
      },
      fail,
    );
  }

  /** Waits until everything that blind writes have read is known to be committed (rule E1). */
  async #confirmReads(): Promise<void> {
    for (const shard of this.#unconfirmed)
      await this.#holder.acquire(shard, [], merge(this.#wait, { isRevealed: true }));
    this.#unconfirmed = [];
    this.#proposedVersion = 0n;
  }

  /** Repeats a statement whose attempt has failed, for as long as that may help. */
  async #repeat<Result>(work: () => Awaitable<Result>, first: Outcome<Result>): Promise<Result> {
    const wait = this.#wait;
    let migrationLimit: WaitLimit | undefined;
    try {
      for (
        let conflicts = 0, outcome = first;
        ;
        outcome = await this.#attempt(work, conflicts >= 2)
      ) {
        if ('result' in outcome) return outcome.result;
        const { error } = outcome;
        if (restartOf(error) === 'proposed' || revealsState(error)) {
          const wasAhead = this.#proposedVersion > 0n;
          await this.#confirmReads();
          // The snapshot has lacked the other writes of the proposed transaction, which may have caused the error.
          // A wait for a lock that has failed is not repeated.
          if (wasAhead && !hasCode(error, 'SQL_INVALID_STATE')) continue;
        }
        if (!hasCode(error, 'WRITE_CONFLICT') || areLocksLost(error)) throw error;
        const reason = restartOf(error);
        const migrating = this.#migratingIn(error);
        if (!this.#isReadCommitted && (reason === undefined || reason === 'changed')) throw error;
        if (migrating !== undefined) {
          migrationLimit ??= new WaitLimit(this.#deps.env, wait.signal, wait.timeoutMs);
          await migrationLimit.race(this.#awaitMigration(migrating));
        } else if (reason === undefined) {
          if (++conflicts === conflictsMax) throw error;
          await this.#backOff(conflicts);
        } else if (reason === 'schema' && !this.#isReadCommitted) await this.#refresh();
        this.#checkAborted();
      }
    } finally {
      migrationLimit?.end();
    }
  }

  async lockTable({ id }: CollectionInfo, mode: LockMode, policy?: WaitPolicy): Promise<void> {
    if (this.schema.isPrivate(id)) return;
    await this.#holder.lockTable(id, mode, { ...this.#wait, policy });
    if (mode !== 'key share')
      for (const shard of this.#deps.shards.keys()) this.#essential.add(shard);
    await this.#deps.syncCatalog();
    // A rewrite can have replaced the table during the wait.
    if (this.#deps.catalog().byId(id) === undefined) throw restart('schema');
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
    const state = this.transactionState;
    if (this.#unlocked === undefined) return;
    const { transactionWritesMax } = state.context.limits;
    if (this.#holder.mark + ++this.#requestedCount > transactionWritesMax)
      throw themisError('TRANSACTION_TOO_LARGE', {
        message: `a transaction can lock at most ${transactionWritesMax} rows; use LOCK TABLE`,
      });
    (this.#requestedTables ??= new Set()).add(collection.id);
    if (!this.#requested.has(policy)) this.#requested.set(policy, new WantedLocks());
    this.#requested.get(policy)!.add(keyText(state.recordKey(collection, uuid)), lockModes[mode]);
  }

  override isSkipped(collection: CollectionInfo, uuid: Uuid): boolean {
    return (
      this.#skipped.size > 0 &&
      this.#skipped.has(keyText(this.transactionState.recordKey(collection, uuid)))
    );
  }

  override savepoint(): Savepoint {
    const { rollback, release } = this.#markWrites();
    const { mark } = this.#holder;
    return {
      release,
      rollback: () => {
        rollback();
        // Staged definitions stay in the catalog until the transaction ends, and so do their locks.
        const { hasStaged } = this.schema;
        this.#holder.releaseTo(mark, (key) => hasStaged && spaceOf(keyBytes(key)) === space.meta);
      },
    };
  }

  override async commit(): Promise<Timestamp> {
    this.transactionState.mustBeOpen();
    try {
      // No write set presents the grants, but the client has relied on its locks all the same.
      if (this.isEmpty && this.#essential.size > 0) await this.#holder.confirm(this.#grants.keys());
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

  protected override async awaitRemovals(keys: readonly KeyText[]): Promise<void> {
    if (this.#isReadCommitted && this.#unlocked !== undefined)
      await awaitRemovals(this.#holder, this.#view, keys, this.#wait);
  }

  protected override get isEmpty(): boolean {
    return super.isEmpty && !this.schema.hasChanges;
  }

  get #grants(): ReadonlyMap<number, number> {
    const { grants } = this.#holder;
    for (const shard of grants.keys()) if (!this.#essential.has(shard)) grants.delete(shard);
    return grants;
  }

  protected override async send(): Promise<Timestamp> {
    const grants = this.#grants;
    const advisoryGrant = this.transactionState.options.advisoryLocks?.grant;
    for (let attempt = 1; ; attempt++) {
      if (this.#isReadCommitted) this.#advance();
      for (const [id, version] of this.#expectedVersions()) this.#view.schema.set(id, version);
      try {
        let released: number | undefined;
        const extras = {
          onOnePhase: (shard: number) => void (released = shard),
          grants,
          advisoryGrant,
          isPessimistic: true,
          publication: this.schema.publication(),
        };
        const timestamp = await this.#deps.committer.commit(this.transactionState, extras);
        if (released !== undefined && grants.has(released)) this.#holder.forget(released);
        // The session's next statement must see its own schema change.
        if (extras.publication !== undefined)
          await this.#deps.syncCatalog()?.catch(() => undefined);
        return timestamp;
      } catch (error) {
        // The rows are locked, so any other conflict is with a transaction that is about to end.
        const isTransient = hasCode(error, 'WRITE_CONFLICT') && !areLocksLost(error);
        if (!this.#isReadCommitted || !isTransient || attempt === conflictsMax) throw error;
        await this.#backOff(attempt);
      }
    }
  }

  get #view(): DistributedView {
    return viewOf(this.transactionState.snapshot());
  }

  /** @param isPinned Whether to read a snapshot of all shards, whose reads cannot conflict. */
  #attempt<Result>(work: () => Awaitable<Result>, isPinned: boolean): Awaitable<Outcome<Result>> {
    const state = this.transactionState;
    if (this.#isReadCommitted) this.#advance();
    const undo = this.#markWrites();
    this.#unlocked = state.writeBuffer.position;
    const end = (outcome: Outcome<Result>): Outcome<Result> => {
      if ('error' in outcome && state.status === 'open') undo.rollback();
      undo.release();
      this.#unlocked = state.lockedRow = state.obstacles = undefined;
      this.#forgetRequests();
      return outcome;
    };
    const fail = (thrown: unknown): Promise<Outcome<Result>> =>
      validatedError(this, this.#isStaleCollision(thrown) ? schemaChanged() : thrown).then(
        (error) => end({ error }),
      );
    return settle(
      () => andThen(isPinned ? this.pin() : undefined, work),
      (result) =>
        settle(
          () => this.#settle(),
          () => end({ result }),
          fail,
        ),
      fail,
    );
  }

  /** After TRUNCATE … RESTART IDENTITY, a new key can collide with a row that only the snapshot still has. */
  #isStaleCollision(error: unknown): boolean {
    if (!hasCode(error, 'UNIQUE_VIOLATION', 'KEY_EXISTS')) return false;
    const catalog = this.#deps.catalog();
    return [...this.#view.schema.keys()].some((id) => catalog.entry(id)?.isDropped === true);
  }

  #markWrites(): Savepoint {
    const { rollback, release } = super.savepoint();
    const restoreSchema = this.schema.mark();
    const written = this.#written;
    return {
      release,
      rollback: () => {
        rollback();
        restoreSchema();
        this.#written = written;
      },
    };
  }

  #forgetRequests(): void {
    const state = this.transactionState;
    if (this.#requested.size > 0) this.#requested.clear();
    this.#requestedCount = 0;
    this.#requestedTables = undefined;
    if (state.guards.size > 0) state.guards.clear();
    state.constraintReads = undefined;
  }

  /** Performs steps 2 and 3 for the statement's work so far, and validates its reads. */
  #settle(): Awaitable<void> {
    const unlocked = this.#unlocked;
    if (unlocked === undefined || !this.#needsLocks(unlocked)) return this.validate();
    return andThen(perform(this.#lockAll(unlocked)), () => this.validate());
  }

  /** False if the statement has at most updated the row that it has already locked. */
  #needsLocks(unlocked: WriteBufferMark): boolean {
    const { writeBuffer, guards, constraintReads, lockedRow } = this.transactionState;
    let isNeeded = this.#requested.size + guards.size > 0 || constraintReads !== undefined;
    writeBuffer.forEachSince(
      unlocked,
      ({ committed, parts }) =>
        (isNeeded ||=
          lockedRow === undefined || committed !== lockedRow || parts.body === undefined),
      ({ isClaim }) => (isNeeded ||= isClaim),
    );
    return isNeeded;
  }

  *#lockAll(unlocked: WriteBufferMark): Task<void> {
    const state = this.transactionState;
    const { writeBuffer, guards, constraintReads } = state;
    const wanted = this.#requested.get('wait') ?? new WantedLocks();
    this.#requested.set('wait', wanted);
    writeBuffer.forEachSince(
      unlocked,
      (record) => {
        if (!this.schema.isLoading(record.parts.collection.id)) wanted.addRecord(record);
      },
      wanted.addEntry,
    );
    const hasRemoved = [...wanted.modes.values()].some((modes) => (modes & lockModes.remove) !== 0);
    const dependents: TextRange[] = [];
    for (const key of guards) wanted.add(key, lockModes.share);
    constraintReads?.forEach(
      (key) => {
        wanted.add(key, lockModes['key share']);
        if (hasRemoved) dependents.push({ gte: key, lt: `${key}\0` as KeyText });
      },
      (range) => dependents.push(range),
    );
    const { mark } = this.#holder;
    const [skippedBefore, view] = [this.#skipped.size, this.#view];
    let isChanged = false;
    try {
      if (hasRemoved && this.schema.hasChanges) yield this.#lockReferrers(wanted);
      // A statement must not wait to write a row that it is going to skip.
      isChanged = yield* this.#lockRows('skip locked');
      if (this.#skipped.size > skippedBefore && !isChanged) throw restart('skipped');
      isChanged ||= yield* this.#lockRows('nowait');
      isChanged ||= yield* this.#lockRows('wait');
      if (this.#holder.mark > mark) this.#settled.clear();
      if (dependents.length > 0)
        isChanged = (yield* awaited(this.#checkRanges(dependents))) || isChanged;
    } catch (error) {
      if (this.#holder.mark > mark) this.#settled.clear();
      if (restartOf(error) === undefined) yield view.recover(error);
      throw error;
    }
    if (isChanged) throw restart('changed');
    this.#unlocked = writeBuffer.position;
    this.#forgetRequests();
  }

  /** Establishes invariant P4. */
  async #lockReferrers(wanted: WantedLocks): Promise<void> {
    const { catalog, schema } = this;
    const copies = new Set<CollectionInfo>();
    for (const [key, modes] of wanted.modes) {
      const id = (modes & lockModes.remove) === 0 ? undefined : this.#view.useKey(keyBytes(key));
      const copy = id !== undefined && schema.isPrivate(id) ? catalog.byId(id) : undefined;
      if (copy !== undefined) copies.add(copy);
    }
    for (const { namespace, name } of copies)
      for (const other of catalog.collections(namespace))
        if (other.foreignKeys?.some(({ references }) => references.collection === name) === true)
          await this.lockTable(other, 'share');
  }

  /** Returns whether one of the rows has changed since the snapshot. */
  *#lockRows(policy: WaitPolicy): Task<boolean> {
    const wanted = this.#requested.get(policy);
    if (wanted === undefined) return false;
    const view = this.#view;
    const tableOf = new Map<KeyText, number>();
    for (const key of wanted.modes.keys()) {
      const id = view.useKey(keyBytes(key));
      if (id === undefined || !this.schema.needsRowLocks(id)) wanted.modes.delete(key);
      else if (
        wanted.modes.get(key) !== lockModes['key share'] ||
        this.#requestedTables?.has(id) === true
      )
        tableOf.set(key, id);
    }
    let isChanged = false;
    for (const [shard, locks] of wanted.byShard((token) => view.shardOf(token))) {
      const how = merge(this.#wait, { policy, since: view.since(shard), schema: view.schema });
      const tables = new Set(locks.map(({ key }) => tableOf.get(textOnShard(key, virtualShard))));
      const intents = [...tables].flatMap((id) =>
        id === undefined ? [] : this.#intentOn(id, shard),
      );
      this.#essential.add(shard);
      // A table lock is always waited for.
      const parts = policy === 'wait' ? [[...intents, ...locks]] : [intents, locks];
      for (const part of parts) {
        const { status, skipped } = yield* awaited(
          this.#holder.acquire(
            shard,
            part,
            part === intents ? merge(how, { policy: 'wait' }) : how,
          ),
        );
        if (status === 'stale') throw schemaChanged();
        isChanged ||= status === 'changed';
        for (const key of skipped) this.#skipped.add(textOnShard(key, virtualShard));
      }
    }
    return isChanged;
  }

  /** Notes that a table is written, and returns its intent lock unless another shard has it (invariant P3). */
  #intentOn(id: number, shard: number): { key: KeyText; modes: number }[] {
    if (this.#written.has(id)) return [];
    this.#written = new Map(this.#written).set(id, this.#view.schema.get(id)!);
    return [{ key: tableKey(new KeySpace(shard), id), modes: lockModes.intent }];
  }

  async #checkRanges(ranges: readonly TextRange[]): Promise<boolean> {
    const view = this.#view;
    const byShard = new Map<number, TextRange[]>();
    const fresh = ranges.filter(({ gte, lt }) => !this.#settled.has(gte + lt));
    for (const range of fresh)
      for (const { shard, ...part } of partsOf(view.fixed?.map ?? this.#deps.map(), range)) {
        if (!view.hasRead(shard)) continue;
        if (!byShard.has(shard)) byShard.set(shard, []);
        byShard.get(shard)!.push(part);
      }
    let isChanged = false;
    for (const [shard, parts] of byShard) {
      const how = { ...this.#wait, ranges: parts, since: view.since(shard) };
      isChanged = (await this.#holder.acquire(shard, [], how)).status !== 'unchanged' || isChanged;
    }
    for (const { gte, lt } of fresh) this.#settled.add(gte + lt);
    return isChanged;
  }

  /** The versions that the committed definitions must still have. */
  #expectedVersions(): ReadonlyMap<number, number> {
    if (!this.schema.hasChanges) return this.#written;
    return new Map([...this.#written, ...this.schema.expectedVersions()]);
  }

  /** Replaces the view. @throws WRITE_CONFLICT if a table that was written has another definition by now. */
  #advance(): void {
    const next = this.#openView();
    this.#adopt(next);
    const isChecked = this.#written.size === 0 || next.committedCatalog === this.#checkedCatalog;
    if (isChecked && !this.schema.hasChanges) return;
    for (const [id, version] of this.#expectedVersions()) {
      const { info } = next.committedCatalog.entry(id) ?? {};
      if (info === undefined || info.schemaVersion <= version) continue;
      if (!this.schema.hasChanged(id)) throw schemaChanged(info.name);
      throw themisError('WRITE_CONFLICT', {
        message: `the transaction lost its lock on "${info.name}", because a leader changed or the table was changed outside SQL; run it again`,
        details: { locks: 'lost' },
      });
    }
    this.#checkedCatalog = next.committedCatalog;
  }

  #openView(): DistributedView {
    const { isolation, readOnly } = this.transactionState.options;
    return viewOf(this.#deps.context.views.hold({ isolation, readOnly }).snapshot());
  }

  #adopt(next: DistributedView): void {
    const state = this.transactionState;
    if (state.view.timestamp > state.after) state.after = state.view.timestamp;
    this.#deps.context.views.release(state.view);
    next.overlay = this.schema.overlay;
    state.view = next;
    state.lastRead = state.awaitedLock = undefined;
  }

  /**
   * Moves to a new snapshot, which has the data that the transaction has staged. Above READ COMMITTED, this is
   * correct only if the tables used so far are the same in both snapshots.
   */
  async #refresh(): Promise<void> {
    if (this.#isReadCommitted) return this.#advance();
    const [old, next] = [this.#view, this.#openView()];
    const { views } = this.#deps.context;
    try {
      await next.pin();
      const used = [...old.schema.keys()].filter((id) => !this.schema.isPrivate(id));
      await mustBeUnchanged(this.#deps, used, old, next);
      for (const id of used) next.use(id);
      this.transactionState.mustBeOpen();
    } catch (error) {
      views.release(next);
      throw error;
    }
    this.#adopt(next);
  }

  /** Returns the collection whose migration has caused a conflict. */
  #migratingIn({ details }: ThemisError): number | undefined {
    const { namespace = defaultNamespace } = this.transactionState.options;
    const name = details['collection'];
    return typeof name === 'string' ? this.catalog.find(namespace, name)?.id : undefined;
  }

  /** If a transaction runs the migration, waiting for its table lock lets a deadlock be detected. */
  async #awaitMigration(id: number): Promise<void> {
    const { mark } = this.#holder;
    const key = tableKey(new KeySpace(1), id);
    await this.#holder.acquire(1, [{ key, modes: lockModes['key share'] }], this.#wait);
    this.#holder.releaseTo(mark);
    await this.#deps.env.timers.sleep(migrationPollMs);
  }

  #backOff(conflicts: number): Promise<void> {
    const { timers, random } = this.#deps.env;
    return timers.sleep(random.float() * Math.min(backOffMsMax, 2 ** conflicts));
  }

  #checkAborted(): void {
    if (this.#wait.signal !== undefined) throwIfAborted(this.#wait.signal);
    this.transactionState.mustBeOpen();
  }
}
