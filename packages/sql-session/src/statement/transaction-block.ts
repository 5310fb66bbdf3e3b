import {
  assert,
  awaited,
  hasCode,
  isThemisError,
  perform,
  toHex,
  type Awaitable,
  type Lease,
  type Task,
  type BugBoundary,
  type Account,
} from '@themisdb/base';
import {
  mustBeAllowed,
  mustNotBeAheadOfLog,
  type IdempotentResponse,
  type TokenLimits,
} from '@themisdb/database';
import { isTemporary } from '@themisdb/catalog';
import { prefixOfValue, ringRangeOfPrefix } from '@themisdb/sharding';
import { sqlError, type pg, unsupported, sqlstateOf } from '@themisdb/sql';
import {
  type TableScope,
  formatTimestamp,
  validatedError,
  type ConstraintModes,
  type Savepoint,
  type TableConstraint,
  type Timestamp,
  type Transaction,
  type TransactionOptions,
  type StatementHints,
} from '@themisdb/storage';
import type { SettingValues, SqlSettings } from '../settings/settings.ts';
import { lockBytes } from '../system-catalog/functions/advisory-locks.ts';
import { RowIds } from '../system-catalog/row-ids.ts';
import type { SqlScope } from '../system-catalog/scope.ts';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';
import type { Portal } from './portal.ts';
import type { PortalRegistry } from './portal-registry.ts';
import { noOverrides, overrideOf, overridesAfter } from './constraint-modes.ts';
import type { PreparedStatement } from './statement.ts';
import { IdleTimer } from './idle-timer.ts';
import { stateAfter, type TransactionEvent, type TransactionState } from './transaction-state.ts';
import { syncDefinitions } from '../system-catalog/names/sync-definitions.ts';
import type { SessionMark } from '@themisdb/query';
import { runLocking } from './run-locking.ts';

interface NamedSavepoint {
  readonly name: string;
  /** Undefined until the next statement uses the transaction. */
  writes: Savepoint | undefined;
  readonly settings: SettingValues;
  readonly isReadOnly: boolean;
  readonly restore: () => void;
  readonly bytes: number;
}

/** The database's transaction, and the resources that end with it. */
interface Begun {
  readonly transaction: Transaction;
  readonly isReadCommitted: boolean;
  /** Undefined for a borrowed transaction. */
  readonly slot: Lease | undefined;
  /** The monotonic time at which its lifetime ends. */
  readonly deadlineMs: number;
  /** A read-only transaction, such as a dump, outlives that time unless its snapshot threatens the disk. */
  readonly isReadOnly: boolean;
  lockBytes: number;
}

/** A read-only transaction that keeps an exported snapshot until the exporting block ends. */
interface Exported {
  readonly holder: Transaction;
  readonly slot: Lease;
  readonly deadlineMs: number;
}

/** Who has lent the session its transaction. See `borrow`. */
type Lender =
  /** A client of the API, which commits through the session. `commit` is the last step of that. */
  | { readonly type: 'client'; commit(): Promise<unknown> }
  /** An operation outside SQL that calls stored code or a policy, or a live query. It validates and ends the transaction. */
  | { readonly type: 'operation' };

/** How the effects of a statement become permanent: by its own commit, by that of the transaction block, or without one. */
export type EffectKind = 'optimistic' | 'locking' | 'immediate';

/** Lets the request behind a session take part in its commits, for example to store its response with them. */
export interface CommitObserver {
  /** Called before each statement that can have effects. */
  beforeEffects(kind: EffectKind): Promise<void> | undefined;
  /** The idempotency key that an optimistic statement must look up beside its work. */
  readonly uncheckedKey: IdempotentResponse['key'] | undefined;
  /**
   * Called before each commit that has effects. It returns what the commit stores, and prevents the commit if it throws.
   * @param portal Set for an optimistic statement, which has all its rows but has not sent them.
   * @param mayFailLater Whether the request can fail after this commit, even if it is the last.
   */
  beforeCommit(portal: Portal | undefined, mayFailLater?: boolean): IdempotentResponse | undefined;
  committed(timestamp: Timestamp, hasEffects: boolean): void;
}

const savepointsMax = 10_000;

type MarkOf<Part extends { mark(): unknown }> = ReturnType<Part['mark']>;

export interface BlockMark {
  readonly overrides: typeof noOverrides;
  readonly sequences: MarkOf<BlockOwner['sequences']>;
  readonly roles: MarkOf<BlockOwner['roles']>;
  readonly channels: MarkOf<BlockOwner['listener']>;
  readonly portals: MarkOf<PortalRegistry>;
}

/** The session to which a transaction block belongs. */
export interface BlockOwner extends SqlScope {
  readonly parameters: SqlSettings;
  readonly catalog: SessionCatalog;
  readonly memory: Account;
  readonly portals: PortalRegistry;
  readonly boundary: BugBoundary;
  readonly commits: CommitObserver | undefined;
  /** Marks the session before a statement that may be repeated. */
  markStatement(): SessionMark;
}

/**
 * The transaction of an SQL session. Only this class changes its state, by the table in `transaction-state.ts`.
 * The session either owns the database's transaction or borrows it. Its own begins when a statement needs it, and has
 * the same limits as one opened over HTTP.
 */
export class TransactionBlock implements ConstraintModes {
  /** Set while a statement of the client runs. See `StatementHints`. */
  clientStatement: StatementHints['client'];
  /**
   * Set while the tables of the last transaction are being unlocked, or other processes are told that its id has ended.
   * The client's response and the next statement wait for it.
   */
  cleanup: Promise<unknown> | undefined;
  readonly #owner: BlockOwner;
  readonly #idle: IdleTimer;
  readonly #savepoints: NamedSavepoint[] = [];
  #state: TransactionState = 'idle';
  #begun: Begun | undefined;
  #overrides = noOverrides;
  /** Valid in the aborted states. */
  #abortReason: Error | undefined;
  #rowIds: RowIds | undefined;
  /** By the identifiers of the snapshots. */
  #exported: Map<string, Exported> | undefined;
  #lender: Lender | undefined;
  /** The modes of the lending operation, while SET CONSTRAINTS in its stored code overrides them. */
  #lenderModes: ConstraintModes | undefined;
  /** The monotonic time at which the block of a token's holder is rolled back. */
  #tokenDeadlineMs = Infinity;
  /** The monotonic time at which the idle block reaches a limit of its session or its token. */
  #sessionIdleEndMs = Infinity;

  constructor(owner: BlockOwner) {
    this.#owner = owner;
    this.#idle = new IdleTimer(owner.access.database.env.clock, owner.boundary, () =>
      this.#onIdleTimeout(),
    );
  }

  get rowIds(): RowIds {
    return (this.#rowIds ??= new RowIds(this.#owner.memory));
  }

  get state(): TransactionState {
    return this.#state;
  }

  /** Whether the client has sent BEGIN, and has yet to end that block. */
  get isExplicit(): boolean {
    const state = this.#state;
    return state === 'explicit' || state === 'failed' || state === 'aborted explicit';
  }

  get isAborted(): boolean {
    return this.#state === 'aborted explicit' || this.#state === 'aborted implicit';
  }

  /** Whether the database's transaction has begun. */
  get hasBegun(): boolean {
    return this.#begun !== undefined;
  }

  /** The database's transaction, without the checks of permissions. */
  get transaction(): Transaction | undefined {
    return this.#begun?.transaction;
  }

  /** The transaction whose catalog the next statement sees. At READ COMMITTED, it usually sees this node's newest instead. */
  get catalogSource(): Transaction | undefined {
    const isNewest = this.isReadCommitted && this.#owner.access.schemaTransaction === undefined;
    return isNewest ? undefined : this.transaction;
  }

  get locks(): Transaction['locks'] {
    return this.#begun?.transaction.locks;
  }

  /** Whether each statement gets a new snapshot. */
  get isReadCommitted(): boolean {
    return (
      this.#begun?.isReadCommitted ?? this.#owner.parameters.common.isolation === 'read committed'
    );
  }

  /** Whether the next statement reads a snapshot that has yet to be taken. */
  get takesNewSnapshot(): boolean {
    return this.#begun === undefined || (this.#begun.isReadCommitted && !this.isNested);
  }

  /** Whether a read would have the same result outside the transaction, where it is cheaper. */
  get isTransparent(): boolean {
    const isUnchanged =
      (this.#begun?.transaction.writes ?? 0) === 0 &&
      this.#owner.access.schemaTransaction === undefined;
    return isUnchanged && this.isReadCommitted;
  }

  /** Whether another node could run the next statement, given the image of the transaction. */
  get fitsImage(): boolean {
    const isPlain =
      this.#overrides === noOverrides && this.#owner.access.schemaTransaction === undefined;
    return isPlain && this.isReadCommitted && !this.isBorrowed && this.locks?.fitsImage !== false;
  }

  get tokenLimits(): TokenLimits | undefined {
    const { database, caller } = this.#owner.access;
    return database.tokenLimitsOf(caller);
  }

  /** The time that the limits of a token's holder leave to a statement that begins now. */
  get statementMsMax(): number {
    const limits = this.tokenLimits;
    if (limits === undefined) return Infinity;
    return Math.min(limits.tokenStatementMs, limits.tokenTransactionMs, this.#tokenTimeLeftMs);
  }

  get #tokenTimeLeftMs(): number {
    if (this.#tokenDeadlineMs === Infinity) return Infinity;
    return Math.max(0, this.#tokenDeadlineMs - this.#owner.access.database.env.clock.monotonicMs());
  }

  get hasSavepoints(): boolean {
    return this.#savepoints.length > 0;
  }

  get #isReadOnly(): boolean {
    return this.#owner.parameters.common.isReadOnly;
  }

  get skipsForeignKeys(): boolean {
    return this.#owner.parameters.common.isReplica;
  }

  isDeferred(constraint: TableConstraint): boolean {
    return (
      overrideOf(constraint, this.#overrides) ??
      this.#lenderModes?.isDeferred(constraint) ??
      constraint.deferrable === 'deferred'
    );
  }

  /** Carries out SET CONSTRAINTS. */
  setConstraints(statement: pg.ConstraintsSetStmt, catalog: SessionCatalog): Awaitable<void> {
    this.#overrides = overridesAfter(this.#overrides, statement, catalog);
    if (this.isNested) {
      const { constraints } = this.#begun!.transaction;
      this.#lenderModes ??= constraints.modes;
      constraints.modes = this;
    }
    return this.#checkDeferred('immediate');
  }

  #checkDeferred(which: 'all' | 'immediate'): Awaitable<void> {
    if (this.#begun?.transaction.constraints.hasPending !== true) return undefined;
    return this.run(({ constraints }) => constraints.check(which));
  }

  /** @throws The reason for which the server has ended the transaction. */
  mustNotBeAborted(): void {
    if (this.isAborted) throw this.#abortReason!;
    if (this.#state === 'closed') throw sqlError('08003', 'the session has ended');
  }

  /** @throws 25P02 in a failed transaction block, unless the statement ends the failure. */
  admitStatement(endsFailure: boolean): void {
    if (this.#tokenTimeLeftMs === 0 && !this.isNested) this.abort(expired());
    this.#on('statement');
    if (endsFailure) return;
    this.mustNotBeAborted();
    if (this.#state === 'failed')
      throw sqlError(
        '25P02',
        'current transaction is aborted, commands ignored until end of transaction block',
      );
  }

  /**
   * Continues a transaction that was begun outside SQL, as the only block of the session. The lender applies the limits
   * while the transaction holds no locks.
   *
   * @param transaction Without the checks of permissions.
   */
  borrow(transaction: Transaction, lender: Lender): void {
    this.makeExplicit();
    this.#lender = lender;
    this.#owner.transactionIds.borrow(transaction);
    if (lender.type === 'client') transaction.constraints.modes = this;
    this.#begun = {
      transaction,
      isReadCommitted: false,
      isReadOnly: transaction.readOnly,
      slot: undefined,
      deadlineMs: Infinity,
      lockBytes: 0,
    };
  }

  get isBorrowed(): boolean {
    return this.#lender !== undefined;
  }

  /** Whether the session runs in the middle of its lender's operation, and must leave the transaction to it. */
  get isNested(): boolean {
    return this.#lender?.type === 'operation';
  }

  /** A client's transaction stays optimistic until a statement needs locks. */
  escalate(): void {
    if (this.#lender?.type === 'client') this.transaction?.escalate?.(this.#owner.lockSession);
  }

  /** Carries out BEGIN. */
  makeExplicit(): void {
    this.mustNotBeAborted();
    this.#on('begin');
  }

  /** Called when the server begins to work for the session. */
  stopIdling(): void {
    this.#idle.set(Infinity);
  }

  /** Called when the server begins to wait for the client. Its own limit applies only once the database's transaction has begun. */
  startIdling(): void {
    if (this.#state === 'idle' || this.#state === 'closed' || this.isNested) return;
    const { env, limits } = this.#owner.access.database;
    const sessionMs = Math.min(
      this.#owner.parameters.common.idleTimeoutMs ?? Infinity,
      this.tokenLimits?.tokenIdleMs ?? Infinity,
      this.#tokenTimeLeftMs,
    );
    const serverMs =
      (this.#begun?.slot ?? this.locks ?? this.#exported) !== undefined
        ? limits.transactionIdleMs
        : Infinity;
    const idleMs = Math.min(sessionMs, serverMs);
    if (idleMs === Infinity) return;
    const nowMs = env.clock.monotonicMs();
    this.#sessionIdleEndMs = nowMs + sessionMs;
    this.#idle.set(Math.min(nowMs + idleMs, this.#endOfLifeMs));
  }

  /**
   * Migration tools hold a lock in an idle transaction while they work on another connection. The server's limit spares such
   * a transaction, unless its last snapshot threatens the disk. A client that has vanished loses it with its connection.
   */
  #onIdleTimeout(): void {
    const { env, limits, store } = this.#owner.access.database;
    const nowMs = env.clock.monotonicMs();
    if (nowMs < this.#sessionIdleEndMs && this.#holdsOnlyLocks && store.isDiskThreatened !== true)
      this.#idle.set(Math.min(nowMs + limits.transactionIdleMs, this.#sessionIdleEndMs));
    else this.abort(expired());
  }

  get #holdsOnlyLocks(): boolean {
    const { isConnection, portals } = this.#owner;
    return (
      isConnection &&
      this.#state === 'explicit' &&
      this.isTransparent &&
      this.#exported === undefined &&
      portals.findLive(() => true) === undefined
    );
  }

  get #endOfLifeMs(): number {
    const begun = this.#begun;
    if (begun === undefined || begun.isReadCommitted)
      return this.#exported?.values().next().value?.deadlineMs ?? Infinity;
    return begun.isReadOnly && this.#owner.access.database.store.isDiskThreatened !== true
      ? Infinity
      : begun.deadlineMs;
  }

  /** The scope of statements that are not known yet. */
  get tableScope(): TableScope {
    return { namespace: this.#owner.access.namespace, isWhole: false };
  }

  /** @param isForOneStatement Whether the transaction ends with its first statement, and so needs no permission. */
  begin(isForOneStatement: boolean): Awaitable<void> {
    return perform(this.#begin(isForOneStatement));
  }

  *#begin(isForOneStatement: boolean): Task<void> {
    assert(!this.hasBegun, 'a session has one transaction');
    const { access, parameters, lockSession, advisoryLocks } = this.#owner;
    const { caller, database, namespace } = access;
    database.mustBeOpen();
    if (!isForOneStatement) mustBeAllowed(caller, 'transaction:use', database.isAllowed);
    const { isolation, shardKey } = parameters.common;
    const isSerializable = isolation === 'serializable';
    // A rollback to a savepoint can undo SET TRANSACTION READ ONLY.
    const readOnly = this.#savepoints[0]?.isReadOnly ?? this.#isReadOnly;
    const { isReadCommitted } = this;
    const prefix = prefixOfValue(shardKey);
    const options: TransactionOptions = {
      isolation,
      readOnly,
      namespace,
      scope: isReadCommitted ? undefined : this.tableScope,
      ringRange: prefix === undefined ? undefined : ringRangeOfPrefix(prefix),
      arrivedMs: caller.consistency?.arrivedMs,
      after: caller.consistency?.after,
      // The transaction that takes locks is also the one that gives each statement a new snapshot.
      lockSession: readOnly && !isReadCommitted ? undefined : lockSession,
      advisoryLocks,
      isLongLived: this.isExplicit,
      locksOnlyWrittenRows: database.isBrowser(caller),
      signal: () => caller.signal,
      keepsPrivileges: (before, after) =>
        access.privileges.keepsAll(caller.principal, before, after),
    };
    const { store } = database;
    // A co-located namespace must not depend on the catalog shard. Its own shard checks the definitions.
    const needsCatalog = isSerializable && !store.catalog().isColocated(namespace);
    // The reads of these transactions must never conflict, so they pin their snapshot at once.
    const needsSnapshot = !isReadCommitted && (readOnly || !isSerializable);
    const syncsCatalog = needsCatalog && !needsSnapshot;
    const isCaughtUp = syncsCatalog && (yield* awaited(store.catchUp(options.scope)));
    if (syncsCatalog && !isCaughtUp) yield* awaited(syncDefinitions(this.#owner.catalog));
    const transaction = needsSnapshot
      ? yield* awaited(store.beginSnapshot(options))
      : store.begin(isCaughtUp ? { ...options, isCaughtUp } : options);
    this.#adopt(transaction, isReadCommitted);
    if (isSerializable && !needsCatalog) yield* awaited(transaction.pin());
  }

  /** Carries out `pg_export_snapshot()`. */
  async exportSnapshot(): Promise<string> {
    const { caller, database } = this.#owner.access;
    const { env, store, limits, transactions } = database;
    mustBeAllowed(caller, 'transaction:use', database.isAllowed);
    if (this.#savepoints.length > 0)
      throw sqlError('25001', 'cannot export a snapshot from a subtransaction');
    if (this.transaction?.indexesReadable === false)
      throw unsupported(
        'exporting the snapshot of a replication slot',
        'Import it by the name that the slot has given it.',
      );
    const exported = (this.#exported ??= new Map<string, Exported>());
    const snapshotOf = this.isReadCommitted ? undefined : this.transaction;
    const holder = await store.beginSnapshot({ readOnly: true, snapshotOf });
    try {
      if (exported !== this.#exported) throw sqlError('25P01', 'the transaction has ended');
      const name = `${this.#owner.backendPid}-${toHex(env.random.bytes(16))}`;
      const deadlineMs = env.clock.monotonicMs() + limits.transactionLifeMs;
      exported.set(name, { holder, slot: transactions.takeSlot(caller.principal), deadlineMs });
      return name;
    } catch (error) {
      holder.rollback();
      throw error;
    }
  }

  holderOfSnapshot(name: string): Transaction | undefined {
    return this.#exported?.get(name)?.holder;
  }

  /**
   * Begins a read-only transaction on the snapshot of another one, or at the read timestamp of a replication slot.
   * @throws SNAPSHOT_TOO_OLD
   */
  async importSnapshot(snapshot: Pick<TransactionOptions, 'asOf' | 'snapshotOf'>): Promise<void> {
    const { caller, database } = this.#owner.access;
    if (!this.isExplicit || this.hasBegun)
      throw sqlError(
        '25001',
        'SET TRANSACTION SNAPSHOT must be called before any query of a transaction block',
      );
    if (this.isReadCommitted)
      throw sqlError(
        '0A000',
        'a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ',
      );
    mustBeAllowed(caller, 'transaction:use', database.isAllowed);
    if (snapshot.asOf !== undefined)
      await mustNotBeAheadOfLog(database.store, formatTimestamp(snapshot.asOf));
    this.#owner.transactionIds.forgetSnapshot();
    this.#owner.parameters.set('transaction_read_only', 'on', true);
    this.#adopt(await database.store.beginSnapshot({ ...snapshot, readOnly: true }), false);
  }

  #adopt(transaction: Transaction, isReadCommitted: boolean): void {
    const { caller, database } = this.#owner.access;
    try {
      this.mustNotBeAborted();
      const slot = database.transactions.takeSlot(caller.principal);
      // At READ COMMITTED, no snapshot outlasts a statement.
      const deadlineMs = isReadCommitted
        ? Infinity
        : database.env.clock.monotonicMs() + database.limits.transactionLifeMs;
      transaction.constraints.modes = this;
      const isReadOnly = !isReadCommitted && transaction.readOnly;
      this.#begun = { transaction, isReadCommitted, isReadOnly, slot, deadlineMs, lockBytes: 0 };
    } catch (error) {
      transaction.rollback();
      throw error;
    }
  }

  /** Runs `work`, which only reads, in the transaction if there is one. */
  use<Result>(
    work: (transaction: Transaction | undefined) => Awaitable<Result>,
  ): Awaitable<Result> {
    return this.#begun === undefined ? work(undefined) : perform(this.#validated(work, undefined));
  }

  /** Runs a statement in the transaction, which must have begun. It may be repeated; see `runStatement`. */
  run<Result>(work: (transaction: Transaction) => Awaitable<Result>): Awaitable<Result> {
    return perform(this.#validated(work, this.locks));
  }

  /** Like `run`, for a statement of the client. */
  runClientStatement(
    work: (transaction: Transaction) => Awaitable<void>,
    { kind, replicaReads: reads }: PreparedStatement,
  ): Task<void> {
    const { locks } = this;
    if (kind === 'ddl' && locks !== undefined)
      this.#owner.access.schemaTransaction = this.#begun!.transaction;
    const isRevealing = kind === 'read' || kind === 'lock';
    return this.#validated(work, locks, { isRevealing, reads, client: this.clientStatement });
  }

  /** The reads of `work` are validated before its result or its error is returned. With `locks`, it is a statement. */
  *#validated<Result>(
    work: (transaction: Transaction) => Awaitable<Result>,
    locks: Transaction['locks'],
    hints?: StatementHints,
  ): Task<Result> {
    this.mustNotBeAborted();
    const owner = this.#owner;
    const begun = this.#begun!;
    const { transaction } = begun;
    const attempt = (): Awaitable<Result> => work(owner.access.authorize(transaction));
    if (this.isNested) return yield* awaited(attempt());

    const all = this.#savepoints;
    for (let i = all.length - 1; i >= 0 && all[i]!.writes === undefined; i--)
      all[i]!.writes = transaction.savepoint();
    if (!transaction.readOnly) transaction.refreshCatalog();
    try {
      const result = yield* locks === undefined
        ? awaited(attempt())
        : runLocking(owner, locks, attempt, hints);
      this.mustNotBeAborted();
      const bytes = lockBytes * (transaction.locks?.lockCount ?? 0);
      owner.memory.charge(bytes - begun.lockBytes, 'row locks');
      begun.lockBytes = bytes;
      const validating = transaction.validate();
      if (validating !== undefined) yield validating;
      return result;
    } catch (thrown) {
      this.mustNotBeAborted();
      const error = yield* awaited(validatedError(transaction, thrown));
      if (isThemisError(error) && sqlstateOf(error) === '40P01') owner.counters.deadlocks++;
      if (hasCode(error, 'WRITE_CONFLICT')) transaction.rollback();
      throw error;
    }
  }

  /**
   * Begins the commit, and checks the deferred constraints. The session may then run its last statements, and must call
   * `finishCommit`. After an error of either, it must call `fail`.
   */
  beginCommit(): Awaitable<void> {
    this.#enterCommit();
    return this.#checkDeferred('all');
  }

  /** The whole commit of a block whose transaction has not begun. */
  commitNothing(): void {
    assert(!this.hasBegun, 'a transaction that has begun is sent to the store');
    this.#enterCommit();
    this.#committed();
  }

  #enterCommit(): void {
    if (this.isAborted) {
      this.rollback();
      throw this.#abortReason!;
    }
    this.mustNotBeAborted();
    this.#on('commit');
  }

  /** Returns a promise only if the database's transaction has begun. */
  finishCommit(): Promise<void> | undefined {
    this.mustNotBeAborted();
    const { schemaTransaction } = this.#owner.access;
    if (this.#begun === undefined) {
      this.#committed();
      return undefined;
    }
    const sending =
      schemaTransaction === undefined
        ? this.#send(this.#begun.transaction)
        : this.#commitSchema(schemaTransaction);
    return sending.then(() => this.#committed());
  }

  #committed(): void {
    this.#on('committed');
    this.#end();
  }

  #send(transaction: Transaction, mayFailLater = false): Promise<unknown> {
    if (this.#lender?.type === 'client') return this.#lender.commit();
    const { access, commits, roles } = this.#owner;
    const hasEffects =
      transaction.writes > 0 || transaction.schema?.hasChanges === true || roles.hasEdits;
    const response = hasEffects ? commits?.beforeCommit(undefined, mayFailLater) : undefined;
    return access
      .commit(transaction, response)
      .then(commits && ((timestamp) => commits.committed(timestamp, hasEffects)), asLostIfDeposed);
  }

  async #commitSchema(transaction: Transaction): Promise<void> {
    const owner = this.#owner;
    await this.run(() => owner.sequences.publish(transaction));
    const { erasures } = transaction.schema!;
    const erased = erasures
      .filter(({ collection }) => !isTemporary(collection.name))
      // REFRESH empties a materialized view.
      .filter(
        ({ collection, operation }) => operation === 'drop' || collection.sql?.view === undefined,
      )
      .map(({ collection: { namespace, name }, operation }) => ({
        namespace,
        collection: name,
        operation,
      }));
    const {
      roles,
      access: { namespace },
    } = owner;
    const granted = roles.statements.map((statement) => ({
      namespace,
      operation: 'access' as const,
      statement,
    }));
    await owner.audited([...erased, ...granted], () => this.#sendWithRoles(transaction));
  }

  async #sendWithRoles(transaction: Transaction): Promise<void> {
    const { roles } = this.#owner;
    const hasRows = transaction.writes > 0;
    const change = roles.hasEdits ? await this.run(() => roles.publish(transaction)) : undefined;
    const isRevocation = roles.needsFence || change?.isRevocation === true;
    const fence = isRevocation ? roles.privileges.directory.fence : undefined;
    if (fence !== undefined && hasRows) await this.run(() => fence.set(transaction.schema!));
    await this.#send(transaction, isRevocation);
    await change?.apply();
    await fence?.enforce();
  }

  /** Drops the transaction of a lone statement that has been interrupted, so that it can start again. */
  discardTransaction(): void {
    if (this.hasBegun) this.#end();
  }

  rollback(): void {
    this.#on('rollback');
    this.#end();
  }

  /** After an error, only a savepoint can save the transaction. The locks since the last one are released at once. */
  fail(): void {
    this.#on('error');
    const last = this.#state === 'failed' ? this.#savepoints.at(-1) : undefined;
    if (last === undefined) this.#end();
    else this.#undo(last);
  }

  /** Rolls back without the client, unless the commit has begun. The next statement fails with `reason`. */
  abort(reason: Error): void {
    if (this.isAborted) return;
    this.#on('abort');
    this.#abortReason = reason;
    if (this.isAborted) this.#end();
  }

  close(): void {
    this.#state = 'closed';
    this.#idle.close();
    this.#end();
  }

  #on(event: TransactionEvent): void {
    const wasIdle = this.#state === 'idle';
    this.#state = stateAfter(this.#state, event);
    const lifeMs =
      wasIdle && this.#state !== 'idle' ? this.tokenLimits?.tokenTransactionMs : undefined;
    if (lifeMs !== undefined)
      this.#tokenDeadlineMs = this.#owner.access.database.env.clock.monotonicMs() + lifeMs;
  }

  /** Releases everything that belongs to the transaction. */
  #end(): void {
    const { access, memory, advisoryLocks, sequences, transactionIds } = this.#owner;
    const begun = this.#begun;
    while (this.#savepoints.length > 0) memory.release(this.#savepoints.pop()!.bytes);
    if (begun !== undefined) {
      this.#begun = access.schemaTransaction = undefined;
      if (!this.isNested) begun.transaction.rollback();
      else if (begun.transaction.constraints.modes === this)
        begun.transaction.constraints.modes = this.#lenderModes!;
      if (begun.transaction.schema?.hasStaged === true) this.#addCleanup(this.#recoverSchema());
      begun.slot?.close();
      memory.release(begun.lockBytes);
      sequences.endTransaction();
      this.#owner.roles.endTransaction();
    }
    const endingId = transactionIds.endTransaction(begun?.transaction);
    if (endingId !== undefined) this.#addCleanup(endingId);
    this.#exported?.forEach(({ holder, slot }) => {
      holder.rollback();
      slot.close();
    });
    this.#exported = undefined;
    this.#tokenDeadlineMs = Infinity;
    this.#overrides = noOverrides;
    this.#rowIds?.release();
    this.#rowIds = undefined;
    advisoryLocks.releaseTransactionLocks();
    this.stopIdling();
  }

  /** Unlocks the tables of an abandoned schema change. If another node leads the catalog, its periodic recovery does so. */
  async #recoverSchema(): Promise<void> {
    const { store } = this.#owner.access.database;
    try {
      // The change counts as abandoned only once the leader has released its locks.
      const releasing = store.takeReleases(this.#owner.lockSession);
      if (releasing !== undefined) await releasing;
      await store.recoverSchema();
    } catch (error) {
      if (!isThemisError(error)) throw error;
    }
  }

  #addCleanup(work: Promise<void>): void {
    const cleanup = Promise.all([this.cleanup, work]).finally(() => {
      if (this.cleanup === cleanup) this.cleanup = undefined;
    });
    this.cleanup = cleanup;
  }

  #undo({ writes, restore }: NamedSavepoint): void {
    if (this.#begun?.transaction.state === 'open') writes?.rollback();
    restore();
  }

  /** Returns the function that undoes the later changes of the session, except for those of its settings. */
  markSession(): () => void {
    const { advisoryLocks } = this.#owner;
    const { mark } = advisoryLocks;
    const others = this.markWithoutLocks();
    return () => {
      advisoryLocks.releaseTransactionLocks(mark);
      this.rollBackSession(others);
    };
  }

  /** Marks the same as `markSession`, except for the advisory locks. */
  markWithoutLocks(): BlockMark {
    const owner = this.#owner;
    return {
      overrides: this.#overrides,
      sequences: owner.sequences.mark(),
      roles: owner.roles.mark(),
      channels: owner.listener.mark(),
      portals: owner.portals.mark(),
    };
  }

  rollBackSession({ overrides, sequences, roles, channels, portals }: BlockMark): void {
    const owner = this.#owner;
    this.#overrides = overrides;
    owner.sequences.rollBackTo(sequences);
    owner.roles.rollBackTo(roles);
    owner.listener.rollBackTo(channels);
    owner.portals.rollBackTo(portals);
  }

  addSavepoint(name: string): void {
    if (this.#savepoints.length >= savepointsMax)
      throw sqlError('54000', `a transaction can have at most ${savepointsMax} savepoints`);
    const {
      parameters: { values: settings },
      sequences,
      memory,
    } = this.#owner;
    const isShared = this.#savepoints.at(-1)?.settings === settings;
    const bytes =
      1024 +
      64 * (sequences.privateCount + (this.#overrides.named?.size ?? 0)) +
      (isShared ? 0 : settings.bytes);
    memory.charge(bytes, 'savepoints');
    this.#savepoints.push({
      name,
      writes: undefined,
      settings,
      isReadOnly: this.#isReadOnly,
      restore: this.markSession(),
      bytes,
    });
  }

  release(name: string): void {
    this.#releaseFrom(this.#indexOf(name));
  }

  rollbackTo(name: string): void {
    this.mustNotBeAborted();
    const index = this.#indexOf(name);
    const savepoint = this.#savepoints[index]!;
    if (this.#begun !== undefined && this.#begun.transaction.state !== 'open')
      throw sqlError('40001', 'the transaction has ended, so its savepoints are gone', {
        hint: 'Roll it back and run it again.',
      });
    this.#releaseFrom(index + 1);
    this.#undo(savepoint);
    this.#owner.parameters.restore(savepoint.settings);
    this.#on('rollbackToSavepoint');
  }

  #releaseFrom(index: number): void {
    for (const { writes, bytes } of this.#savepoints.splice(index)) {
      writes?.release();
      this.#owner.memory.release(bytes);
    }
  }

  #indexOf(name: string): number {
    const index = this.#savepoints.findLastIndex((savepoint) => savepoint.name === name);
    if (index < 0) throw sqlError('3B001', `savepoint "${name}" does not exist`);
    return index;
  }
}

function asLostIfDeposed(error: unknown): never {
  if (!hasCode(error, 'NOT_LEADER')) throw error;
  throw sqlError('40001', 'the transaction was not committed, because a leader has changed', {
    hint: 'Run it again.',
  });
}

function expired(): Error {
  return sqlError(
    '25P03',
    'the transaction was rolled back, because it was idle or open for too long',
    {
      hint: 'The limits are idle_in_transaction_session_timeout, and the server settings limits.transactionIdleMs and limits.transactionLifeMs, or limits.tokenIdleMs and limits.tokenTransactionMs.',
    },
  );
}
