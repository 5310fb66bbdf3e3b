import { hasCode, toHex, type Abortable } from '@themisdb/base';
import {
  beginTransaction,
  mustBeAllowed,
  type OpenTransaction,
  type Session,
} from '@themisdb/database';
import { sqlError } from '@themisdb/sql';
import type { LockWait, Savepoint, Transaction } from '@themisdb/storage';
import type { SessionAdvisoryLocks } from '../system-catalog/advisory-locks.ts';
import { markSequences, sequencesOf } from '../system-catalog/sequences.ts';
import {
  durationMs,
  lockWaitOf,
  type SettingValues,
  type SqlSettings,
} from '../settings/settings.ts';

interface NamedSavepoint {
  readonly name: string;
  /** Undefined until the next statement uses the transaction. */
  writes: Savepoint | undefined;
  readonly settings: SettingValues;
  /** Restore the advisory locks and the sequences. */
  readonly undos: readonly ((() => void) | undefined)[];
}

const savepointsMax = 10_000;

export interface TransactionBlockDeps {
  readonly session: Session;
  readonly settings: SqlSettings;
  readonly advisoryLocks?: SessionAdvisoryLocks;
  /** Awaited before a commit that deletes a table. See `DatabaseOptions.beforeErasure`. */
  readonly beforeErasure: (() => Promise<unknown>) | undefined;
}

/**
 * The transaction of an SQL session. It is `explicit` between BEGIN and its end. Otherwise, statements that
 * arrive together share an implicit one. The database's transaction begins only when a statement needs it, and
 * has the same limits as one that is opened over HTTP.
 */
export class TransactionBlock {
  state: 'none' | 'explicit' | 'failed' = 'none';
  /** Identifies the session in the detection of deadlocks. */
  readonly lockSession: string;
  /** The locks of the database's transaction, once a statement has used it. */
  locks: Transaction['locks'];
  readonly #deps: TransactionBlockDeps;
  readonly #session: Session;
  readonly #settings: SqlSettings;
  #open: OpenTransaction | undefined;
  #isReadCommitted = false;
  #savepoints: NamedSavepoint[] = [];

  constructor(deps: TransactionBlockDeps) {
    this.#deps = deps;
    this.#session = deps.session;
    this.#settings = deps.settings;
    this.lockSession = toHex(deps.session.database.env.random.bytes(12));
  }

  /** Whether the database's transaction has begun. */
  get hasBegun(): boolean {
    return this.#open !== undefined;
  }

  /** Whether each statement gets a new snapshot. */
  get isReadCommitted(): boolean {
    if (this.#open !== undefined) return this.#isReadCommitted;
    const level = this.#settings.get('transaction_isolation')!;
    return level.startsWith('read');
  }

  /** Whether a read would have the same result outside the transaction, where it is cheaper. */
  get isTransparent(): boolean {
    const isUnchanged =
      (this.#open?.transaction.writes ?? 0) === 0 && this.#session.schemaTransaction === undefined;
    return isUnchanged && this.isReadCommitted;
  }

  /** @param isForOneStatement Whether the transaction ends with its first statement, and so needs no permission. */
  async begin(isForOneStatement = false): Promise<void> {
    const { caller, database } = this.#session;
    if (!isForOneStatement) mustBeAllowed(caller, 'transaction:use', database.isAllowed);
    const isSerializable = this.#settings.get('transaction_isolation') === 'serializable';
    const readOnly = this.#settings.get('transaction_read_only') === 'on';
    if (isSerializable) await database.store.syncCatalog();
    this.#isReadCommitted = this.isReadCommitted && !readOnly;
    this.#open = await beginTransaction(this.#session, {
      isolation: isSerializable
        ? 'serializable'
        : this.#isReadCommitted
          ? 'read committed'
          : 'snapshot',
      readOnly,
      lockSession: readOnly ? undefined : this.lockSession,
      idleMs: durationMs(this.#settings.get('idle_in_transaction_session_timeout')!) || undefined,
    });
  }

  /** Runs `work`, which only reads, in the transaction if it has begun. */
  use<Result>(work: (transaction: Transaction | undefined) => Promise<Result>): Promise<Result> {
    if (this.#open === undefined) return work(undefined);
    return this.#use((transaction) => work(this.#session.authorize(transaction)));
  }

  /** Runs a statement in the transaction, which must have begun. It may be repeated; see `runStatement`. */
  async run<Result>(
    work: (transaction: Transaction) => Promise<Result>,
    { signal, isDdl = false }: { readonly signal: Abortable | undefined; readonly isDdl?: boolean },
  ): Promise<Result> {
    const session = this.#session;
    if (isDdl) await session.database.store.syncCatalog();
    return await this.#use(async (transaction) => {
      const attempt = (): Promise<Result> => work(session.authorize(transaction));
      if (transaction.locks === undefined) return await attempt();
      if (isDdl) session.schemaTransaction = transaction;
      return await transaction.locks.runStatement(attempt, this.#lockWait(signal));
    });
  }

  /**
   * Lets the following statements insert more rows than a transaction can hold, and lets these rows refer to
   * later ones. See `BulkLoad`, whose `end` must be called in any case.
   */
  async beginBulkLoad(
    name: string,
    signal: Abortable,
  ): Promise<{ afterBatch(): Promise<void>; finish(): Promise<void>; end(): void }> {
    const session = this.#session;
    const { database, caller, namespace } = session;
    const request = { permission: 'collection:manage', namespace, collection: name } as const;
    const load = await this.#use(({ catalog, schema }) => {
      const table = catalog.find(namespace, name);
      const mayRewrite = database.isAllowed(caller.principal, request);
      const hasRecords = table !== undefined && table.model !== 'timeseries';
      return Promise.resolve(hasRecords ? schema?.beginBulkLoad(table, mayRewrite) : undefined);
    });
    return {
      afterBatch: () =>
        this.#use(async (transaction) => {
          await load?.afterBatch(this.#lockWait(signal));
          if (transaction.schema?.hasChanges === true) session.schemaTransaction = transaction;
        }),
      finish: () =>
        this.#use(async (transaction) => {
          await load?.finish(this.#lockWait(signal), (table) =>
            session.authorize(transaction).beginStatement(table),
          );
        }),
      end: () => load?.end(),
    };
  }

  #use<Result>(work: (transaction: Transaction) => Promise<Result>): Promise<Result> {
    const { caller, database } = this.#session;
    if (this.#open!.state === 'expired') return Promise.reject(expired());
    return database.transactions.use(caller, this.#open!.id, (transaction) => {
      this.locks = transaction.locks;
      const all = this.#savepoints;
      for (let i = all.length - 1; i >= 0 && all[i]!.writes === undefined; i--)
        all[i]!.writes = transaction.savepoint();
      return work(transaction);
    });
  }

  #lockWait(signal: Abortable | undefined): LockWait {
    return lockWaitOf(this.#settings.get('lock_timeout')!, signal);
  }

  /** Commits the database's transaction. The next statement that needs one begins another. */
  async commit(): Promise<void> {
    const session = this.#session;
    const { schemaTransaction } = session;
    let afterCommit: (() => void) | undefined;
    if (schemaTransaction !== undefined) {
      try {
        afterCommit = await this.run(() => sequencesOf(session).publish(), { signal: undefined });
        if (schemaTransaction.schema!.erasesData) await this.#deps.beforeErasure?.();
      } catch (error) {
        this.rollback();
        throw error;
      }
    }
    const open = this.#end();
    if (open === undefined || (open.state === 'expired' && open.transaction.writes === 0)) return;
    if (open.state === 'expired') throw expired();
    await session.database.transactions.commit(session.caller, open.id);
    afterCommit?.();
  }

  #end(): OpenTransaction | undefined {
    const open = this.#open;
    this.#open = this.locks = this.#session.schemaTransaction = undefined;
    this.#savepoints = [];
    return open;
  }

  rollback(): void {
    const open = this.#end();
    if (open?.state !== 'open') return;
    this.#session.database.transactions
      .rollback(this.#session.caller, open.id)
      .catch((error: unknown) => {
        // The server may have ended the transaction meanwhile.
        if (!hasCode(error, 'TRANSACTION_ENDED', 'TRANSACTION_NOT_FOUND'))
          this.#session.database.env.log.write(
            'warn',
            'an SQL transaction could not be rolled back',
            { error: String(error) },
          );
      });
  }

  /** After an error, only a savepoint can save the transaction. The locks since the last one are released at once. */
  fail(): void {
    this.state = 'failed';
    const last = this.#savepoints.at(-1);
    if (last !== undefined) return this.#undo(last);
    this.rollback();
    this.#deps.advisoryLocks?.releaseAll('transaction');
  }

  #undo({ writes, undos }: NamedSavepoint): void {
    if (this.#open?.state === 'open' && this.#open.transaction.state === 'open') writes?.rollback();
    for (const undo of undos) undo?.();
  }

  addSavepoint(name: string): void {
    if (this.#savepoints.length >= savepointsMax)
      throw sqlError('54000', `a transaction can have at most ${savepointsMax} savepoints`);
    const undos = [this.#deps.advisoryLocks?.mark(), markSequences(this.#session)];
    this.#savepoints.push({ name, writes: undefined, settings: this.#settings.values, undos });
  }

  release(name: string): void {
    this.#releaseFrom(this.#indexOf(name));
  }

  rollbackTo(name: string): void {
    const index = this.#indexOf(name);
    const savepoint = this.#savepoints[index]!;
    const open = this.#open;
    if (open !== undefined && (open.state !== 'open' || open.transaction.state !== 'open'))
      throw sqlError('40001', 'the transaction has ended, so its savepoints are gone', {
        hint: 'Roll it back and run it again.',
      });
    this.#releaseFrom(index + 1);
    this.#undo(savepoint);
    this.#settings.values = savepoint.settings;
    this.state = 'explicit';
  }

  #releaseFrom(index: number): void {
    for (const { writes } of this.#savepoints.splice(index)) writes?.release();
  }

  #indexOf(name: string): number {
    const index = this.#savepoints.findLastIndex((savepoint) => savepoint.name === name);
    if (index < 0) throw sqlError('3B001', `savepoint "${name}" does not exist`);
    return index;
  }
}

function expired(): Error {
  return sqlError(
    '25P03',
    'the transaction was rolled back, because it was idle or open for too long',
    {
      hint: 'The limits are the server settings limits.transactionIdleMs and limits.transactionLifeMs.',
    },
  );
}
