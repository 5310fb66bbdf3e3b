import type { Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { QueryEngine } from '@themisdb/query';
import type { CollectionSpec, Store } from '@themisdb/storage';
import { takeOverRule } from './access/may-take-over.ts';
import { isAllowed, type Decide } from './access/permission.ts';
import { DocumentCipher } from './encryption/document-cipher.ts';
import { Idempotency } from './idempotency/idempotency.ts';
import { Cursors } from './queries/cursors.ts';
import { KeyedLock } from './transactions/keyed-lock.ts';
import { OpenTransactions } from './transactions/open-transactions.ts';

/**
 * The parts of a database. The program that assembles it opens them, and provides `close` to close
 * them.
 */
export interface DatabaseParts {
  readonly env: Env;
  /** All data, across all shards. */
  readonly store: Store;
  readonly queries: QueryEngine;
  /** Encrypts attributes of documents. Default: what needs it is refused. */
  readonly cipher?: DocumentCipher | undefined;
  /** Throws if the declaration of a collection is not supported, before it reaches the store. */
  checkSpec(namespace: string, spec: CollectionSpec): void;
  close(): Promise<void>;
}

export interface DatabaseOptions {
  /** How many transactions and cursors may be open at once, and how long they may be idle. */
  readonly limits: DatabaseLimits;
  /** Makes the ids of transactions and cursors, which must be unique and impossible to guess. */
  readonly makeId: () => string;
  /** Called with an error for which no caller is waiting. */
  readonly onFailure: (error: unknown) => void;
  /** Decides what a principal may do. Default: everything is for `anyone`, and nothing for others. */
  readonly isAllowed?: Decide | undefined;
}

export interface DatabaseLimits {
  readonly cursorsMax: number;
  readonly cursorIdleMs: number;
  readonly transactionsMax: number;
  readonly transactionIdleMs: number;
  readonly transactionLifeMs: number;
}

/**
 * An open database: its parts, and the state that requests share. Operations go through a `Session`.
 */
export class OpenDatabase {
  readonly env: Env;
  readonly store: Store;
  readonly queries: QueryEngine;
  readonly cipher: DocumentCipher;
  readonly limits: DatabaseLimits;
  readonly transactions: OpenTransactions;
  readonly cursors: Cursors;
  readonly idempotency: Idempotency;
  readonly isAllowed: Decide;
  /** Serialises writes to the same entity, which would otherwise conflict. */
  readonly entityLocks: KeyedLock = new KeyedLock();
  readonly #parts: DatabaseParts;
  readonly #closing = new AbortController();
  #closed: Promise<void> | undefined;

  constructor(parts: DatabaseParts, options: DatabaseOptions) {
    const { limits, makeId, onFailure } = options;
    const { env, store, queries, cipher = new DocumentCipher(undefined) } = parts;
    this.#parts = parts;
    this.env = env;
    this.store = store;
    this.queries = queries;
    this.cipher = cipher;
    this.limits = limits;
    this.isAllowed = options.isAllowed ?? isAllowed;
    const mayTakeOver = takeOverRule(() => store.catalog(), this.isAllowed);
    this.transactions = new OpenTransactions({
      env,
      store,
      openMax: limits.transactionsMax,
      idleMs: limits.transactionIdleMs,
      lifeMs: limits.transactionLifeMs,
      mayTakeOver,
      makeId,
    });
    this.cursors = new Cursors({
      env,
      openMax: limits.cursorsMax,
      idleMs: limits.cursorIdleMs,
      mayTakeOver,
      makeId,
      onFailure,
    });
    this.idempotency = new Idempotency(store, cipher, this.isAllowed);
  }

  checkSpec(namespace: string, spec: CollectionSpec): void {
    this.#parts.checkSpec(namespace, spec);
  }

  /** Ends the cursors and open transactions of principals who may no longer use them. */
  async endDenied(decide: Decide): Promise<void> {
    this.transactions.rollbackOf(
      ({ principal, namespace }) =>
        !decide(principal, { permission: 'transaction:use', namespace }),
    );
    await this.cursors.closeOf(
      ({ principal, namespace }) => !decide(principal, { permission: 'query:run', namespace }),
    );
  }

  /** Aborts when the database begins to close. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** SHUTTING_DOWN once it has begun to close. */
  mustBeOpen(): void {
    if (!this.#closing.signal.aborted) return;
    throw themisError('SHUTTING_DOWN', { message: 'the database is closed' });
  }

  /**
   * Rolls back open transactions, closes cursors and waits for running operations. Every call returns
   * the same promise.
   */
  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#closing.abort(themisError('SHUTTING_DOWN', { message: 'the database is closing' }));
    this.transactions.rollbackAll();
    await this.cursors.closeAll();
    await this.#parts.close();
  }
}
