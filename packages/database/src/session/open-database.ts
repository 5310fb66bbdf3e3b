import type { Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { QueryEngine } from '@themisdb/query';
import { loadSqlParser, type SqlParser } from '@themisdb/sql';
import type { CollectionSpec } from '@themisdb/catalog';
import type { ChangeFeed, Store } from '@themisdb/storage';
import { isBrowser, type TokenLimits } from '../access/browsers.ts';
import type { ReadAudit } from '../access/audited-reader.ts';
import { DiskLimits } from '../access/disk-limits.ts';
import { StatementSlots } from '../access/statement-slots.ts';
import { takeOverRule } from '../access/may-take-over.ts';
import { isAllowed, type Authorizer } from '../access/permission.ts';
import { nameOf, type Owner } from '../access/principal.ts';
import { Privileges } from '../access/privileges.ts';
import { noRoles, type RoleDirectory } from '../access/role-directory.ts';
import { cannotFilter, type PolicyRunner } from '../access/row-filter.ts';
import { DocumentCipher } from '../encryption/document-cipher.ts';
import { Idempotency } from '../idempotency/idempotency.ts';
import { checkColumnExpressions } from '../lookup/check-expressions.ts';
import { AbandonedCalls } from './abandoned-calls.ts';
import type { OpenTransactionSql } from './client-transaction.ts';
import { Cursors } from './cursors.ts';
import { KeyedLock } from './keyed-lock.ts';
import { OpenTransactions } from './open-transactions.ts';

/**
 * The components of a database. The program that assembles the database opens them and supplies `close`.
 */
export interface DatabaseDeps {
  readonly env: Env;
  /** All data, across all shards. */
  readonly store: Store & ChangeFeed;
  readonly queries: QueryEngine;
  /** Encrypts document attributes. Without it, operations on encrypted attributes fail. */
  readonly cipher?: DocumentCipher | undefined;
  /** Default: `loadSqlParser`. */
  readonly loadSqlParser?: (() => Promise<SqlParser>) | undefined;
  /**
   * Throws if a collection's declaration is not supported. Called before the declaration reaches the
   * store.
   */
  checkSpec(namespace: string, spec: CollectionSpec): void;
  close(): Promise<void>;
}

export interface DatabaseOptions {
  /** How many transactions and cursors may be open at once, and how long they may be idle. */
  readonly limits: DatabaseLimits;
  /** Only a database that accepts the credentials of browsers needs them. */
  readonly tokenLimits?: TokenLimits | undefined;
  /** Generates transaction and cursor ids, which must be unique and unguessable. */
  readonly makeId: () => string;
  /** Replaces `makeId` for transactions. */
  readonly makeTransactionId?: (() => string) | undefined;
  /** Called with an error for which no caller is waiting. */
  readonly onFailure: (error: unknown) => void;
  /** Decides what a principal may do. Default: only the unrestricted principal has access. */
  readonly isAllowed?: Authorizer | undefined;
  readonly roles?: RoleDirectory | undefined;
}

export interface DatabaseLimits {
  readonly cursorsMax: number;
  readonly cursorIdleMs: number;
  readonly transactionsMax: number;
  readonly transactionIdleMs: number;
  readonly transactionLifeMs: number;
}

/**
 * An open database: its components, and the state that requests share. Operations go through a
 * `Session`.
 */
export class OpenDatabase {
  readonly env: Env;
  readonly store: Store & ChangeFeed;
  readonly queries: QueryEngine;
  readonly cipher: DocumentCipher;
  readonly limits: DatabaseLimits;
  readonly transactions: OpenTransactions;
  readonly cursors: Cursors;
  readonly statementSlots: StatementSlots;
  readonly diskLimits: DiskLimits = new DiskLimits(() => this.store.catalog());
  readonly calls: Readonly<Record<'cursor' | 'transaction', AbandonedCalls>> = {
    cursor: new AbandonedCalls((matches) => this.cursors.closeOf(matches)),
    transaction: new AbandonedCalls((matches) => this.transactions.rollbackOf(matches)),
  };
  readonly idempotency: Idempotency;
  readonly privileges: Privileges;
  readonly isAllowed: Authorizer;
  /** Policies are written in SQL, so the SQL engine supplies this function. */
  runPolicy: PolicyRunner = ({ table }) => {
    throw cannotFilter(table, 'a database without SQL');
  };
  /** Supplied by the SQL engine, without which no stored code runs. */
  openTransactionSql: OpenTransactionSql | undefined;
  /** The `statement_timeout` of a role or a database, which also applies to AQL. Supplied by the SQL engine. */
  defaultTimeoutMs: (caller: Owner) => number | undefined = () => undefined;
  /** Supplied by a server, which has an audit log. */
  readAudit: ReadAudit | undefined;
  /** Set by a server, which has the job that completes an erasure. */
  completesErasures = false;
  /** The users who have read the change feed of each namespace from this process. */
  readonly feedReaders: Map<string, Set<string>> = new Map();
  /** Serialises writes to the same entity, which would otherwise conflict. */
  readonly entityLocks: KeyedLock = new KeyedLock();
  readonly #deps: DatabaseDeps;
  readonly #tokenLimits: TokenLimits | undefined;
  readonly #closing = new AbortController();
  #closed: Promise<void> | undefined;
  #reason = '';

  constructor(parts: DatabaseDeps, options: DatabaseOptions) {
    const { limits, makeId, onFailure } = options;
    const { env, store, queries, cipher = new DocumentCipher(undefined) } = parts;
    this.#deps = parts;
    this.env = env;
    this.store = store;
    this.queries = queries;
    this.cipher = cipher;
    this.limits = limits;
    this.#tokenLimits = options.tokenLimits;
    this.privileges = new Privileges(options.isAllowed ?? isAllowed, options.roles ?? noRoles, () =>
      store.catalog(),
    );
    this.isAllowed = this.privileges.isAllowed;
    const mayTakeOver = takeOverRule(() => store.catalog(), this.isAllowed);
    this.transactions = new OpenTransactions({
      env,
      store,
      openMax: limits.transactionsMax,
      memory: queries.memory,
      idleMs: limits.transactionIdleMs,
      lifeMs: limits.transactionLifeMs,
      tokenLimitsOf: (owner) => this.tokenLimitsOf(owner),
      mayTakeOver,
      makeId: options.makeTransactionId ?? makeId,
    });
    this.cursors = new Cursors({
      env,
      openMax: limits.cursorsMax,
      memory: queries.memory,
      idleMs: limits.cursorIdleMs,
      mayTakeOver,
      makeId,
      onFailure,
    });
    this.statementSlots = new StatementSlots(env.timers, (owner) => this.tokenLimitsOf(owner));
    this.idempotency = new Idempotency(store, cipher, this.isAllowed);
  }

  noteFeedReader({ namespace, principal }: Owner): void {
    const readers = this.feedReaders.get(namespace);
    if (readers !== undefined) readers.add(nameOf(principal));
    else if (this.store.catalog().namespaces().includes(namespace))
      this.feedReaders.set(namespace, new Set([nameOf(principal)]));
  }

  isBrowser(caller: Owner): boolean {
    return isBrowser(caller, this.isAllowed);
  }

  /** Returns undefined unless the caller is a browser. */
  tokenLimitsOf(caller: Owner): TokenLimits | undefined {
    return this.isBrowser(caller) ? this.#tokenLimits : undefined;
  }

  sqlParser(): Promise<SqlParser> {
    return (this.#deps.loadSqlParser ?? loadSqlParser)();
  }

  checkSpec(namespace: string, spec: CollectionSpec): void {
    this.#deps.checkSpec(namespace, spec);
    checkColumnExpressions(spec);
  }

  /** Ends the cursors and open transactions of principals who may no longer use them. */
  async closeUnauthorized(authorizer: Authorizer): Promise<void> {
    this.transactions.rollbackOf(
      ({ principal, namespace }) =>
        !authorizer(principal, { permission: 'transaction:use', namespace }),
    );
    await this.cursors.closeOf(
      ({ principal, namespace }) => !authorizer(principal, { permission: 'query:run', namespace }),
    );
  }

  /** Aborts when the database begins to close. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** @throws SHUTTING_DOWN once the database has begun to close. */
  mustBeOpen(): void {
    if (!this.#closing.signal.aborted) return;
    throw themisError('SHUTTING_DOWN', {
      message: `the database is closed${this.#reason && `, because ${this.#reason}`}`,
    });
  }

  /**
   * Rolls back open transactions, closes cursors and waits for running operations. Every call returns
   * the same promise.
   *
   * @param reason A fault, which the errors of later calls name.
   */
  close(reason = ''): Promise<void> {
    this.#reason ||= reason;
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#closing.abort(themisError('SHUTTING_DOWN', { message: 'the database is closing' }));
    this.transactions.rollbackAll();
    await this.cursors.closeAll();
    await this.#deps.close();
  }
}
