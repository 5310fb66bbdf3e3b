import { hasCode } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import type { Savepoint, Transaction } from '@themisdb/storage';
import { mustBeAllowed } from '../access/permission.ts';
import type { OpenTransaction } from '../session/open-transactions.ts';
import type { Session } from '../session/session.ts';
import { beginTransaction } from '../transactions/transactions.ts';
import { durationMs, type SettingValues, type SqlSettings } from './settings.ts';

interface NamedSavepoint {
  readonly name: string;
  /** Undefined until the next statement uses the transaction. */
  writes: Savepoint | undefined;
  readonly settings: SettingValues;
}

const savepointsMax = 10_000;

/**
 * The transaction of an SQL session. It is `explicit` between BEGIN and its end. Otherwise, statements that
 * arrive together share an implicit one. The database's transaction begins only when a statement needs it, and
 * has the same limits as one that is opened over HTTP.
 */
export class TransactionBlock {
  state: 'none' | 'explicit' | 'failed' = 'none';
  readonly #session: Session;
  readonly #settings: SqlSettings;
  #open: OpenTransaction | undefined;
  #savepoints: NamedSavepoint[] = [];

  constructor(session: Session, settings: SqlSettings) {
    this.#session = session;
    this.#settings = settings;
  }

  /** Whether the database's transaction has begun. */
  get hasBegun(): boolean {
    return this.#open !== undefined;
  }

  async begin(): Promise<void> {
    const { caller, database } = this.#session;
    mustBeAllowed(caller, 'transaction:use', database.isAllowed);
    const isSerializable = this.#settings.get('transaction_isolation') === 'serializable';
    if (isSerializable) await database.store.syncCatalog();
    this.#open = await beginTransaction(this.#session, {
      isolation: isSerializable ? 'serializable' : 'snapshot',
      readOnly: this.#settings.get('transaction_read_only') === 'on',
      idleMs: durationMs(this.#settings.get('idle_in_transaction_session_timeout')!) || undefined,
    });
  }

  /** Runs `work` in the transaction if it has begun. */
  use<Result>(work: (transaction: Transaction | undefined) => Promise<Result>): Promise<Result> {
    if (this.#open === undefined) return work(undefined);
    const { caller, database, authorize } = this.#session;
    if (this.#open.state === 'expired') return Promise.reject(expired());
    return database.transactions.use(caller, this.#open.id, (transaction) => {
      const all = this.#savepoints;
      for (let i = all.length - 1; i >= 0 && all[i]!.writes === undefined; i--)
        all[i]!.writes = transaction.savepoint();
      return work(authorize(transaction));
    });
  }

  /** Commits the database's transaction. The next statement that needs one begins another. */
  async commit(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    this.#savepoints = [];
    if (open === undefined || (open.state === 'expired' && open.transaction.writes === 0)) return;
    if (open.state === 'expired') throw expired();
    await this.#session.database.transactions.commit(this.#session.caller, open.id);
  }

  rollback(): void {
    const open = this.#open;
    this.#open = undefined;
    this.#savepoints = [];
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

  /** After an error, only a savepoint can save the transaction. */
  fail(): void {
    this.state = 'failed';
    if (this.#savepoints.length === 0) this.rollback();
  }

  addSavepoint(name: string): void {
    if (this.#savepoints.length >= savepointsMax)
      throw sqlError('54000', `a transaction can have at most ${savepointsMax} savepoints`);
    this.#savepoints.push({ name, writes: undefined, settings: this.#settings.values });
  }

  release(name: string): void {
    this.#releaseFrom(this.#indexOf(name));
  }

  rollbackTo(name: string): void {
    const index = this.#indexOf(name);
    const { writes, settings } = this.#savepoints[index]!;
    if (this.#open !== undefined && this.#open.state !== 'open')
      throw sqlError('40001', 'the transaction has ended, so its savepoints are gone', {
        hint: 'Roll it back and run it again.',
      });
    this.#releaseFrom(index + 1);
    writes?.rollback();
    this.#settings.values = settings;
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
