import {
  andThen,
  assert,
  hasCode,
  isThemisError,
  thenReturn,
  toHex,
  type Awaitable,
  type Lease,
  type BugBoundary,
} from '@themisdb/base';
import { mustBeAllowed, mustNotBeAheadOfLog } from '@themisdb/database';
import { isTemporary } from '@themisdb/catalog';
import { prefixOfValue, ringRangeOfPrefix } from '@themisdb/sharding';
import { sqlError, type pg, unsupported, sqlstateOf } from '@themisdb/sql';
import {
  type ConstraintModes,
  formatTimestamp,
  type Savepoint,
  type TableConstraint,
  type Transaction,
  type TransactionOptions,
  validatedError,
} from '@themisdb/storage';
import type { SessionMemory } from '../settings/session-memory.ts';
import type { SettingValues, SqlSettings } from '../settings/settings.ts';
import { lockBytes } from '../system-catalog/functions/advisory-locks.ts';
import { RowIds } from '../system-catalog/row-ids.ts';
import type { SqlScope } from '../system-catalog/scope.ts';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';
import type { PortalRegistry } from './portal-registry.ts';
import { isDeferred, noOverrides, overridesAfter } from './constraint-modes.ts';
import type { PreparedStatement } from './statement.ts';
import { IdleTimer } from './idle-timer.ts';
import { stateAfter, type TransactionEvent, type TransactionState } from './transaction-state.ts';
import { syncDefinitions } from '../system-catalog/names/sync-definitions.ts';

interface NamedSavepoint {
  readonly name: string;
  /** Undefined until the next statement uses the transaction. */
  writes: Savepoint | undefined;
  readonly settings: SettingValues;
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

type Work<Result, Input, Outside = never> = (
  transaction: Transaction | Outside,
  input: Input,
) => Awaitable<Result>;

const savepointsMax = 10_000;

/** The session to which a transaction block belongs. */
export interface BlockOwner extends SqlScope {
  readonly parameters: SqlSettings;
  readonly catalog: SessionCatalog;
  readonly memory: SessionMemory;
  readonly portals: PortalRegistry;
  readonly boundary: BugBoundary;
}

/**
 * The transaction of an SQL session. Only this class changes its state, by the table in `transaction-state.ts`.
 * The database's transaction begins when a statement needs it, and has the same limits as one opened over HTTP.
 */
export class TransactionBlock implements ConstraintModes {
  /** The transaction of a single request, in which statements run instead. Its owner validates and ends it. */
  joined: Transaction | undefined;
  /** The next statement waits for this, because a write to a table that is still locked would have to run again. */
  recovery: Promise<void> | undefined;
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
  /** See `borrow`. */
  #commitBorrowed: (() => Promise<unknown>) | undefined;

  constructor(owner: BlockOwner) {
    this.#owner = owner;
    this.#idle = new IdleTimer(owner.access.database.env.clock, owner.boundary, () =>
      this.abort(expired()),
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

  get locks(): Transaction['locks'] {
    return this.#begun?.transaction.locks;
  }

  /** Whether each statement gets a new snapshot. */
  get isReadCommitted(): boolean {
    if (this.joined !== undefined) return false;
    return (
      this.#begun?.isReadCommitted ??
      this.#owner.parameters.get('transaction_isolation')!.startsWith('read')
    );
  }

  /** Whether a read would have the same result outside the transaction, where it is cheaper. */
  get isTransparent(): boolean {
    const isUnchanged =
      (this.#begun?.transaction.writes ?? 0) === 0 &&
      this.#owner.access.schemaTransaction === undefined;
    return isUnchanged && this.isReadCommitted;
  }

  get skipsForeignKeys(): boolean {
    return this.#owner.parameters.get('session_replication_role') === 'replica';
  }

  isDeferred(constraint: TableConstraint): boolean {
    return isDeferred(constraint, this.#overrides);
  }

  /** Carries out SET CONSTRAINTS. */
  setConstraints(statement: pg.ConstraintsSetStmt, catalog: SessionCatalog): Awaitable<void> {
    this.#overrides = overridesAfter(this.#overrides, statement, catalog);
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
   * Continues a transaction that a client has begun outside SQL, as the only block of the session. The lender applies
   * the limits while it holds no locks, and supplies the last step of the commit.
   */
  borrow(transaction: Transaction, commit: () => Promise<unknown>): void {
    this.makeExplicit();
    this.#commitBorrowed = commit;
    transaction.constraints.modes = this;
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
    return this.#commitBorrowed !== undefined;
  }

  /** A borrowed transaction stays optimistic until a statement needs locks. */
  escalate(): void {
    this.transaction?.escalate?.(this.#owner.lockSession);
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
    if (this.#state === 'idle' || this.#state === 'closed') return;
    const { env, limits } = this.#owner.access.database;
    const idleMs = Math.min(
      this.#owner.parameters.timeoutMs('idle_in_transaction_session_timeout') ?? Infinity,
      (this.#begun?.slot ?? this.locks ?? this.#exported) !== undefined
        ? limits.transactionIdleMs
        : Infinity,
    );
    if (idleMs < Infinity)
      this.#idle.set(Math.min(env.clock.monotonicMs() + idleMs, this.#endOfLifeMs));
  }

  get #endOfLifeMs(): number {
    const begun = this.#begun;
    if (begun === undefined || begun.isReadCommitted)
      return this.#exported?.values().next().value?.deadlineMs ?? Infinity;
    return begun.isReadOnly && this.#owner.access.database.store.isDiskThreatened !== true
      ? Infinity
      : begun.deadlineMs;
  }

  /** @param isForOneStatement Whether the transaction ends with its first statement, and so needs no permission. */
  begin(isForOneStatement: boolean): Awaitable<void> {
    assert(!this.hasBegun, 'a session has one transaction');
    const { access, parameters, lockSession, advisoryLocks } = this.#owner;
    const { caller, database, namespace } = access;
    database.mustBeOpen();
    if (!isForOneStatement) mustBeAllowed(caller, 'transaction:use', database.isAllowed);
    const isSerializable = parameters.get('transaction_isolation') === 'serializable';
    const readOnly = parameters.get('transaction_read_only') === 'on';
    const isReadCommitted = this.isReadCommitted && !readOnly;
    const prefix = prefixOfValue(parameters.get('themis.shard_key'));
    const options: TransactionOptions = {
      isolation: isSerializable ? 'serializable' : isReadCommitted ? 'read committed' : 'snapshot',
      readOnly,
      namespace,
      ringRange: prefix === undefined ? undefined : ringRangeOfPrefix(prefix),
      arrivedMs: caller.consistency?.arrivedMs,
      after: caller.consistency?.after,
      lockSession: readOnly ? undefined : lockSession,
      advisoryLocks,
      signal: () => caller.signal,
      keepsPrivileges: this.#keepsPrivileges,
    };
    const { store } = database;
    // A co-located namespace must not depend on the catalog shard. Its own shard checks the definitions.
    const needsCatalog = isSerializable && !store.catalog().isColocated(namespace);
    // The reads of these transactions must never conflict, so they pin their snapshot at once.
    const beginning =
      readOnly || options.isolation === 'snapshot'
        ? store.beginSnapshot(options)
        : andThen(needsCatalog ? syncDefinitions(this.#owner.catalog) : undefined, () =>
            store.begin(options),
          );
    return andThen(beginning, (transaction) => {
      this.#adopt(transaction, isReadCommitted);
      return isSerializable && !needsCatalog ? transaction.pin() : undefined;
    });
  }

  readonly #keepsPrivileges: TransactionOptions['keepsPrivileges'] = (before, after) => {
    const { privileges, caller } = this.#owner.access;
    return privileges.keepsAll(caller.principal, before, after);
  };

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
      const isReadOnly =
        !isReadCommitted && this.#owner.parameters.get('transaction_read_only') === 'on';
      this.#begun = { transaction, isReadCommitted, isReadOnly, slot, deadlineMs, lockBytes: 0 };
    } catch (error) {
      transaction.rollback();
      throw error;
    }
  }

  /** Runs `work`, which only reads, in the transaction if there is one. */
  use<Result, Input = undefined>(
    work: Work<Result, Input, undefined>,
    input?: Input,
  ): Awaitable<Result> {
    if (this.#begun === undefined) return work(this.joined, input!);
    return this.#validated(this.#authorized(work, input!));
  }

  /** Runs a statement in the transaction, which must have begun. It may be repeated; see `runStatement`. */
  run<Result, Input = undefined>(
    work: Work<Result, Input>,
    input?: Input,
    kind?: PreparedStatement['kind'],
  ): Awaitable<Result> {
    if (kind === 'ddl' && this.locks !== undefined)
      this.#owner.access.schemaTransaction = this.#begun!.transaction;
    return this.#validated(
      this.#authorized(work, input!),
      this.locks,
      kind === 'read' || kind === 'lock',
    );
  }

  #authorized<Result, Input>(work: Work<Result, Input>, input: Input): () => Awaitable<Result> {
    this.mustNotBeAborted();
    const { transaction } = this.#begun!;
    return () => work(this.#owner.access.authorize(transaction), input);
  }

  /** The reads of `work` are validated before its result or its error is returned. With `locks`, it is a statement. */
  #validated<Result>(
    work: () => Awaitable<Result>,
    locks?: Transaction['locks'],
    isRevealing?: boolean,
  ): Awaitable<Result> {
    this.mustNotBeAborted();
    const begun = this.#begun!;
    const { transaction } = begun;
    const all = this.#savepoints;
    for (let i = all.length - 1; i >= 0 && all[i]!.writes === undefined; i--)
      all[i]!.writes = transaction.savepoint();
    if (!transaction.readOnly) transaction.refreshCatalog();
    try {
      const working =
        locks === undefined
          ? work()
          : locks.runStatement(work, this.#owner.lockWait(), isRevealing);
      const result = andThen(working, this.#finishUse<Result>, begun);
      return result instanceof Promise
        ? result.catch(this.#failUse.bind(this, transaction))
        : result;
    } catch (error) {
      return this.#failUse(transaction, error);
    }
  }

  readonly #finishUse = <Result>(result: Result, begun: Begun): Awaitable<Result> => {
    this.mustNotBeAborted();
    const bytes = lockBytes * (begun.transaction.locks?.lockCount ?? 0);
    this.#owner.memory.charge(bytes - begun.lockBytes, 'row locks');
    begun.lockBytes = bytes;
    return thenReturn(begun.transaction.validate(), result);
  };

  async #failUse(transaction: Transaction, thrown: unknown): Promise<never> {
    this.mustNotBeAborted();
    const error = await validatedError(transaction, thrown);
    if (isThemisError(error) && sqlstateOf(error) === '40P01') this.#owner.counters.deadlocks++;
    if (hasCode(error, 'WRITE_CONFLICT')) transaction.rollback();
    throw error;
  }

  /**
   * Commits. After an error, the caller must call `fail`.
   * @param prepare The last work of the transaction, which may run statements.
   */
  commit(prepare: () => Awaitable<void>): Awaitable<void> {
    if (this.isAborted) {
      this.rollback();
      throw this.#abortReason!;
    }
    this.mustNotBeAborted();
    this.#on('commit');
    return andThen(
      andThen(andThen(this.#checkDeferred('all'), prepare), this.#commitBegun),
      this.#committed,
    );
  }

  readonly #commitBegun = (): Promise<unknown> | undefined => {
    this.mustNotBeAborted();
    const { schemaTransaction } = this.#owner.access;
    return schemaTransaction === undefined
      ? this.#begun && this.#send(this.#begun.transaction)
      : this.#commitSchema(schemaTransaction);
  };

  #send(transaction: Transaction): Promise<unknown> {
    return this.#commitBorrowed?.() ?? transaction.commit().catch(asLostIfDeposed);
  }

  readonly #committed = (): void => {
    this.#on('committed');
    this.#end();
  };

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
    await owner.audited([...erased, ...granted], async () => {
      const applyRoles = roles.hasEdits
        ? await this.run(() => roles.publish(transaction))
        : undefined;
      await this.#send(transaction);
      await applyRoles?.();
    });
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
    this.#state = stateAfter(this.#state, event);
  }

  /** Releases everything that belongs to the transaction. */
  #end(): void {
    const { access, memory, advisoryLocks, sequences } = this.#owner;
    const begun = this.#begun;
    while (this.#savepoints.length > 0) memory.release(this.#savepoints.pop()!.bytes);
    if (begun !== undefined) {
      this.#begun = access.schemaTransaction = undefined;
      begun.transaction.rollback();
      if (begun.transaction.schema?.hasStaged === true) this.#recoverSchema();
      begun.slot?.close();
      memory.release(begun.lockBytes);
      sequences.endTransaction();
      this.#owner.roles.endTransaction();
    }
    this.#exported?.forEach(({ holder, slot }) => {
      holder.rollback();
      slot.close();
    });
    this.#exported = undefined;
    this.#overrides = noOverrides;
    this.#rowIds?.release();
    this.#rowIds = undefined;
    advisoryLocks.releaseTransactionLocks();
    this.stopIdling();
  }

  /** Unlocks the tables of an abandoned schema change. If another node leads the catalog, its periodic recovery does so. */
  #recoverSchema(): void {
    const recovery = this.#owner.access.database.store
      .recoverSchema()
      .catch((error: unknown) => {
        if (!isThemisError(error)) throw error;
      })
      .finally(() => {
        if (this.recovery === recovery) this.recovery = undefined;
      });
    this.recovery = recovery;
  }

  #undo({ writes, restore }: NamedSavepoint): void {
    if (this.#begun?.transaction.state === 'open') writes?.rollback();
    restore();
  }

  /** Returns the function that undoes the later changes of the session, except for those of its settings. */
  markSession(): () => void {
    const { advisoryLocks, sequences, roles, listener, portals } = this.#owner;
    const [overrides, advisoryMark, restores] = [
      this.#overrides,
      advisoryLocks.mark,
      [sequences.mark(), roles.mark(), listener.mark(), portals.mark()],
    ];
    return () => {
      this.#overrides = overrides;
      advisoryLocks.releaseTransactionLocks(advisoryMark);
      for (const restore of restores) restore();
    };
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
      hint: 'The limits are idle_in_transaction_session_timeout, and the server settings limits.transactionIdleMs and limits.transactionLifeMs.',
    },
  );
}
