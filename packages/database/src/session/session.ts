import {
  andFinally,
  andThen,
  InvariantError,
  merge,
  rejecting,
  retry,
  TimeSlice,
  type Awaitable,
  type Value,
  type Scheduler,
  type Holder,
  Account,
  type AccountKind,
} from '@themisdb/base';
import { parseJson, stringifyJson, themisError, accountKinds } from '@themisdb/protocol';
import {
  afterConflict,
  formatTimestamp,
  hasStoredCode,
  retryOnConflict,
  validatedError,
  type Consistency,
  type RetryOptions,
  type SchemaEditor,
  type SessionSettings,
  type Timestamp,
  type Transaction,
  type OptimisticTransactionOptions,
  type TransactionOptions,
  type TransactionSource,
} from '@themisdb/storage';
import { withAuditOption, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import type { QueryWrite } from '@themisdb/query';
import { AuthorizedTransaction, withoutAuthorization } from '../access/authorized-transaction.ts';
import type { Caller } from '../access/caller.ts';
import type { Authorizer } from '../access/permission.ts';
import type { Privileges } from '../access/privileges.ts';
import type { PolicyRunner } from '../access/row-filter.ts';
import { visibleCatalog } from '../access/visible-catalog.ts';
import {
  DecryptingTransaction,
  encryptedNamespaces,
} from '../encryption/decrypting-transaction.ts';
import type { IdempotentResponse, IdempotentWrite } from '../idempotency/idempotency.ts';
import type { EntityReference } from '../lookup/reference.ts';
import type { OpenDatabase } from './open-database.ts';
import { holderOf } from '../access/principal.ts';
import { systemNamespace } from '../access/roles.ts';
import type { ClientTransaction } from './client-transaction.ts';
import { withRevision } from './revisions.ts';

/**
 * Builds the result of a write from the revision that the write created. `rev` is provisional while the
 * transaction is open, and final after the commit.
 */
export type ResultForRev<Result> = (rev: string) => Result;

/** The result of a write. */
export interface Written<Result> {
  readonly value: Result;
  /** The timestamp of the commit; undefined inside a transaction that is still open. */
  readonly commit: Timestamp | undefined;
  /**
   * True if the write committed a Raft log entry, which proves that this node was the leader. If false,
   * the result may have been read on a deposed leader, and leadership must be checked before it is
   * returned.
   */
  readonly isLeadershipConfirmed: boolean;
  /** True when an earlier request with the same idempotency key did the write. */
  readonly isReplayed: boolean;
}

/** The form in which an idempotency record holds a result. */
export interface ResultCodec<Result> {
  encode(result: Result, namespace: string): string;
  decode(text: string, namespace: string, commit: Timestamp): Result;
}

export interface WriteOptions<Result = never> {
  /** Default: JSON. */
  readonly codec?: ResultCodec<Result> | undefined;
  /** The only entity that the work writes. Writes to the same entity queue up instead of conflicting. */
  readonly entity?: EntityReference | undefined;
  /** Whether the work is a single write, which fails as a whole. Default: whether `entity` is given. */
  readonly isSingle?: boolean | undefined;
}

export interface AutocommitOptions<Result> {
  /** Looked up beside the work. If it has a record, the work is undone, and the error makes `Idempotency` replay it. */
  readonly key?: IdempotentWrite | undefined;
  /** Called when the work has succeeded. It returns what the commit stores, and prevents the commit if it throws. */
  readonly beforeCommit?:
    | ((
        transaction: Transaction,
        makeResult: ResultForRev<Result>,
      ) => IdempotentResponse | undefined)
    | undefined;
  /** See `WriteOptions.isSingle`. */
  readonly isSingle?: boolean | undefined;
  /** Set if the work is an attempt of this query. The query's limits then apply, and it is told the outcome. */
  readonly query?: QueryWrite | undefined;
  /** They replace those of the caller's consistency. */
  readonly transaction?:
    (Consistency & Pick<TransactionOptions, 'isolation' | 'isSpeculative'>) | undefined;
}

/**
 * Access to the database for one caller. Operations join the caller's open transaction if it names one;
 * otherwise each is a transaction of its own, which is on disk when its promise resolves. The
 * operations are in the folders `entities`, `collections`, `queries`, `transactions`, `changes` and
 * `import`.
 *
 * @example
 * const session = new Session(database, embeddedCaller('default', unrestricted));
 * await insertEntity(session, 'users', { _key: 'ada' });
 * const record = await getEntity(session, 'users/ada');
 */
export class Session implements TransactionSource {
  readonly database: OpenDatabase;
  readonly caller: Caller;
  /** Set while the caller's SQL transaction changes the schema. It is not wrapped by `authorize`. */
  schemaTransaction: Transaction | undefined;
  readonly #joined: Transaction | undefined;
  /** Set if `joined` is a transaction of the embedded API. */
  readonly #embedded: ClientTransaction | undefined;

  constructor(
    database: OpenDatabase,
    caller: Caller,
    joined?: Transaction,
    embedded?: ClientTransaction,
  ) {
    this.database = database;
    this.caller = caller;
    this.#joined = joined;
    this.#embedded = embedded;
  }

  get namespace(): string {
    return this.caller.namespace;
  }

  /** Returns a session of the same caller that joins `transaction` and does not commit it. */
  within(transaction: Transaction): Session {
    return new Session(this.database, this.caller, transaction);
  }

  /** The transaction that operations join, when this session was made by `within`. */
  get joined(): Transaction | undefined {
    return this.#joined;
  }

  get isInClientTransaction(): boolean {
    return (this.#joined === undefined ? this.caller.transactionId : this.#embedded) !== undefined;
  }

  /** This session, or one with the role and the uncommitted schema that SQL has given to the caller's transaction. */
  get acting(): Session {
    const { caller, database } = this;
    const sql =
      caller.transactionId === undefined
        ? this.#embedded?.sql
        : database.transactions.sqlOf(caller.transactionId, caller);
    if (sql === undefined) return this;
    const session = new Session(database, sql.caller);
    session.schemaTransaction = sql.schemaTransaction;
    return session;
  }

  /** Runs `work` after the earlier calls of the client's transaction, which it gets without the checks of permissions. */
  inTurn<Result>(
    work: (transaction: Transaction, client: ClientTransaction) => Promise<Result>,
  ): Promise<Result> {
    const { caller, database } = this;
    const embedded = this.#embedded;
    if (embedded === undefined)
      return database.transactions.use(caller, caller.transactionId!, work);
    return this.#exclusively((transaction) => work(withoutAuthorization(transaction), embedded));
  }

  #inClientTransaction<Result>(
    work: (transaction: Transaction) => Awaitable<Result>,
  ): Promise<Result> {
    return this.inTurn(async (transaction, client) => {
      if (client.sql !== undefined) return await client.sql.run(this.caller, work);
      const { openTransactionSql } = this.database;
      if (openTransactionSql === undefined) return await work(this.authorize(transaction));
      const takeSettings = (): SessionSettings | undefined =>
        transaction.state === 'open' && hasStoredCode(transaction.catalog, this.namespace)
          ? transaction.code.takeSettings()
          : undefined;
      try {
        const result = await work(this.authorize(transaction));
        // The settings that stored code has made last until the transaction ends, unless their call fails.
        const settings = takeSettings();
        if (settings !== undefined) client.sql = openTransactionSql(transaction, client, settings);
        return result;
      } catch (error) {
        takeSettings();
        throw error;
      }
    });
  }

  /** Begins an authorized transaction.  @throws SHUTTING_DOWN */
  begin(options?: OptimisticTransactionOptions): Transaction {
    this.database.mustBeOpen();
    const given = merge(this.caller.consistency, options);
    const lockTimeoutMs = this.database.tokenLimitsOf(this.caller)?.tokenLockWaitMs;
    const all =
      lockTimeoutMs === undefined
        ? given
        : merge(given, { lockTimeoutMs, locksOnlyWrittenRows: true });
    return this.authorize(this.database.store.begin(all));
  }

  acquirePriority: TransactionSource['acquirePriority'] = (conflicted, ...more) =>
    this.database.store.acquirePriority(withoutAuthorization(conflicted), ...more);

  mayLock(table: CollectionInfo): boolean {
    return this.privileges.mayLock(this.caller.principal, table);
  }

  /**
   * Wraps a transaction so that it checks the principal's permissions and decrypts the records it reads.
   * Its memory is charged to the principal.
   */
  authorize = (transaction: Transaction): Transaction => {
    const { caller, database } = this;
    // The server's own records, such as logins, must be writable when callers have used up the memory.
    if (!transaction.readOnly && caller.namespace !== systemNamespace)
      transaction.chargeTo?.(this.openAccount(accountKinds.transaction));
    transaction.writeAs?.(caller, this, this);
    const rowBytesMax = database.tokenLimitsOf(caller)?.tokenRowBytesMax;
    if (rowBytesMax !== undefined) transaction.limitRows?.(rowBytesMax);
    if (encryptedNamespaces(transaction.catalog).size > 0)
      return new DecryptingTransaction(transaction, this, database.cipher);
    return caller.principal.type === 'unrestricted' &&
      !database.privileges.hasTemporaryTables(caller.namespace) &&
      !database.store.catalog().has(caller.namespace, withAuditOption) &&
      (transaction.readOnly || !database.diskLimits.appliesTo(caller.namespace))
      ? transaction
      : new AuthorizedTransaction(transaction, this);
  };

  get privileges(): Privileges {
    return this.caller.privileges ?? this.database.privileges;
  }

  get isAllowed(): Authorizer {
    return this.privileges.isAllowed;
  }

  /** A caller who may not write has nothing to repeat, and must not fill the disk with stored responses. */
  get mayWrite(): boolean {
    const { principal, namespace } = this.caller;
    return (
      principal.type === 'unrestricted' ||
      this.isAllowed(principal, { permission: 'entity:write', namespace })
    );
  }

  get runPolicy(): PolicyRunner {
    return this.caller.runPolicy ?? this.database.runPolicy;
  }

  /** The catalog as the caller may see it. */
  get catalog(): Catalog {
    this.database.mustBeOpen();
    const { acting } = this;
    return acting.visibleCatalog(acting.schema.catalog());
  }

  /** The whole catalog and its changes, which belong to `schemaTransaction` if there is one. */
  get schema(): SchemaEditor {
    return this.schemaTransaction?.schema ?? this.database.store;
  }

  /** Hides the collections of a catalog that the caller may not read. */
  visibleCatalog = (catalog: Catalog): Catalog =>
    visibleCatalog(catalog, this.caller, this.privileges);

  /**
   * Runs `work` in the caller's open transaction, or else in a new read-only transaction. A new
   * transaction is validated before its result or error is returned, and is retried after a conflict.
   */
  read<Result>(work: (transaction: Transaction) => Awaitable<Result>): Promise<Result> {
    if (this.isInClientTransaction) return this.#inClientTransaction(work);
    if (this.#joined !== undefined) return this.#inJoined(work);
    return retry(afterConflict, async (attempt) => {
      if (attempt > 1) this.caller.checkDeadline();
      const transaction = this.begin({ readOnly: true, attempt });
      try {
        const working = work(transaction);
        const result = working instanceof Promise ? await working : working;
        const validating = transaction.validate();
        if (validating !== undefined) await validating;
        // Reads that have waited for the disk end together, and the caller goes on to encode the result.
        const turn = working instanceof Promise ? this.awaitTurn() : undefined;
        if (turn !== undefined) await turn;
        return result;
      } catch (thrown) {
        throw await validatedError(transaction, thrown);
      } finally {
        transaction.rollback();
      }
    });
  }

  /**
   * Checks that the transaction uses the latest catalog. Call this before reporting that one item of a
   * batch names an unknown collection. The collection may exist, and only be missing from this node's
   * outdated catalog.
   *
   * @throws WRITE_CONFLICT if the transaction's catalog was out of date.
   */
  async mustHaveCurrentCatalog(transaction: Transaction): Promise<void> {
    const { store } = this.database;
    const syncing = store.syncCatalog();
    if (syncing === undefined) return;
    await syncing;
    if (store.catalog().version !== withoutAuthorization(transaction).catalog.version)
      throw themisError('WRITE_CONFLICT', {
        message: 'the catalog was changed during the transaction; run it again',
      });
  }

  /**
   * Runs `work` in the caller's open transaction, or else in a new one. A new transaction is committed,
   * is retried after a conflict, and stores its result under the caller's idempotency key. `work` must
   * have no effects outside the transaction. If there is an idempotency key, its result must be JSON.
   */
  write<Result>(
    work: (transaction: Transaction) => Awaitable<ResultForRev<Result>>,
    options: WriteOptions<Result> = {},
  ): Promise<Written<Result>> {
    if ((this.#joined ?? this.caller.transactionId) !== undefined) return this.#writeInOpen(work);
    return this.database.idempotency.once(
      this.caller,
      (key) => this.#writeAlone(work, key, options),
      ({ text, commit }) =>
        replayed(
          options.codec?.decode(text, this.namespace, commit) ?? (parseJson(text) as Result),
          commit,
        ),
    );
  }

  /** The statements of stored code nest, so concurrent operations of one transaction then take turns. */
  async #inJoined<Result>(work: (transaction: Transaction) => Awaitable<Result>): Promise<Result> {
    const transaction = this.#joined!;
    if (!hasStoredCode(withoutAuthorization(transaction).catalog, this.namespace))
      return await work(transaction);
    return await this.#exclusively(work);
  }

  async #exclusively<Result>(
    work: (transaction: Transaction) => Awaitable<Result>,
  ): Promise<Result> {
    const transaction = this.#joined!;
    const release = await this.database.entityLocks.acquire(
      String(transaction.provisionalVersion),
      this.caller,
    );
    return await andFinally(() => work(transaction), release);
  }

  async #writeInOpen<Result>(
    work: (transaction: Transaction) => Awaitable<ResultForRev<Result>>,
  ): Promise<Written<Result>> {
    if (this.#joined === undefined) refuseIdempotencyKey(this.caller);
    return await this.read(async (transaction) =>
      uncommitted(transaction, await work(transaction)),
    );
  }

  get scheduler(): Scheduler {
    return this.database.queries.scheduler;
  }

  get holder(): Holder | undefined {
    return holderOf(this.caller.principal);
  }

  /** Returns an empty account under that of the caller's request or session. */
  openAccount(kind: AccountKind): Account {
    return new Account(this.database.queries.memory, kind, this.holder, this.caller.memory);
  }

  /** See `Scheduler.admit`. */
  awaitTurn(): Promise<void> | undefined {
    return this.scheduler.admit(this.holder);
  }

  /** Like `awaitTurn`, but the wait ends with an error once the caller's deadline has passed. */
  admit(): Promise<void> | undefined {
    const turn = this.awaitTurn();
    return turn && this.caller.wait(turn);
  }

  /** Begins the time slices of a long loop, which ends with an error once the caller's deadline has passed. */
  timeSlice(): TimeSlice {
    return TimeSlice.forCaller(this.database.env, this, (turn) => this.caller.wait(turn));
  }

  /** Retry options that stop attempts, commits and waiting once the caller's deadline has passed. */
  get retryOptions(): RetryOptions {
    const { caller } = this;

    return { check: () => caller.checkDeadline(), signal: () => caller.signal };
  }

  #writeAlone<Result>(
    work: (transaction: Transaction) => Awaitable<ResultForRev<Result>>,
    key: IdempotentWrite | undefined,
    { entity, isSingle = entity !== undefined, codec }: WriteOptions<Result>,
  ): Promise<Written<Result>> {
    const beforeCommit: AutocommitOptions<Result>['beforeCommit'] =
      key &&
      ((transaction, makeResult) => {
        const result = makeResult(formatTimestamp(transaction.provisionalVersion));
        return {
          key,
          text: codec?.encode(result, this.namespace) ?? stringifyJson(result as Value),
        };
      });
    const run = (): Promise<Written<Result>> =>
      this.autocommit(work, { key, beforeCommit, isSingle });
    if (entity === undefined) return run();
    return Promise.resolve(andThen(this.#lock(entity), (release) => andFinally(run, release)));
  }

  /**
   * Runs `work` in a new optimistic transaction, commits it, and repeats both after a conflict. Every write outside a
   * client's transaction comes through here, in any language, unless it needs locks.
   *
   * The caller's deadline is checked before the commit, and not after it, so a cancellation that is reported has prevented
   * the commit.
   */
  autocommit<Result>(
    work: (transaction: Transaction) => Awaitable<ResultForRev<Result>>,
    { key, beforeCommit, isSingle = false, query, transaction: given }: AutocommitOptions<Result>,
  ): Promise<Written<Result>> {
    const retryOptions = query === undefined ? this.retryOptions : this.#retryOptionsOf(query);
    // A key is read before the row, and an isolation level that was asked for has no exceptions.
    const maySpeculate = key === undefined && given?.isolation === undefined;
    const isSpeculative = maySpeculate && given?.isSpeculative !== false;
    const options =
      query === undefined ? given : merge(given, { isAutocommit: true, isSpeculative });
    const commit = (
      makeResult: ResultForRev<Result>,
      transaction: Transaction,
    ): Promise<Written<Result>> => {
      const response = beforeCommit?.(transaction, makeResult);
      const isLeadershipConfirmed = transaction.writes > 0 || response !== undefined;
      const { provisionalVersion } = transaction;
      retryOptions.check!();
      return this.commit(transaction, response).then((version) => {
        const rev = formatTimestamp(version);
        query?.committed(version, (rows) =>
          withRevision(rows, formatTimestamp(provisionalVersion), rev),
        );
        return {
          value: makeResult(rev),
          commit: version,
          isLeadershipConfirmed,
          isReplayed: false,
        };
      });
    };
    const writing = retryOnConflict(this, retryOptions, (begin, attempt) => {
      const transaction = begin(merge(options, { assumesUnique: isSingle && attempt === 1 }));
      const working = key === undefined ? work(transaction) : ifFirst(key, transaction, work);
      return andThen(working, (makeResult) => commit(makeResult, transaction));
    });
    if (query === undefined) return writing;
    return writing.catch((error: unknown) => {
      throw query.failed(error);
    });
  }

  #retryOptionsOf(query: QueryWrite): RetryOptions {
    return {
      attemptsMax: query.attemptsMax,
      check: () => {
        query.mustNotBeKilled();
        this.caller.checkDeadline();
      },
      signal: () => query.signal,
      onLockWait: (blockers, waitedMs) => query.onLockWait(blockers, waitedMs),
    };
  }

  /** Commits a transaction together with the response of its request, so that a retry finds both or neither. */
  commit(transaction: Transaction, response?: IdempotentResponse): Promise<Timestamp> {
    response?.key.putRecord(transaction, response);
    return transaction.commit();
  }

  /** Notes that a request has begun whose effects belong to no transaction of its own, so that a retry does not repeat it. */
  async markBegun(key: IdempotentWrite): Promise<void> {
    await this.#storeAlone({ key, text: undefined });
  }

  /**
   * Stores the response of a request that has been marked as begun. Its work is complete even if this fails, in which case
   * a retry gets UNKNOWN_OUTCOME.
   */
  async storeLateResponse({ key, ...response }: IdempotentResponse): Promise<void> {
    await this.#storeAlone({ ...response, key: key.continuation }).catch((error: unknown) => {
      if (error instanceof InvariantError) throw error;
    });
  }

  #storeAlone(response: IdempotentResponse): Promise<unknown> {
    return this.autocommit(() => () => undefined, {
      key: response.key,
      beforeCommit: () => response,
      transaction: onLeaders,
    });
  }

  #lock(entity: EntityReference): Awaitable<() => void> {
    const name = typeof entity === 'string' ? entity : `${entity.collection}/${entity.key}`;
    return this.database.entityLocks.acquire(`${this.namespace}/${name}`, this.caller);
  }
}

/** For the later transactions of a request. They read the newest state, and never have the whole request forwarded. */
export const onLeaders: Consistency = {
  arrivedMs: undefined,
  maxLagMs: undefined,
  beforeRemoteRead: undefined,
  beforeFirstRead: undefined,
};

export function replayed<Result>(value: Result, commit: Timestamp): Written<Result> {
  return { value, commit, isLeadershipConfirmed: true, isReplayed: true };
}

/** The result of a write inside an open transaction, which only that transaction sees. */
function uncommitted<Result>(
  transaction: Transaction,
  makeResult: ResultForRev<Result>,
): Written<Result> {
  const value = makeResult(formatTimestamp(transaction.provisionalVersion));
  return { value, commit: undefined, isLeadershipConfirmed: false, isReplayed: false };
}

/**
 * Looks up the idempotency record concurrently with the work, to save a round trip. Both read the same
 * snapshot. An existing record takes precedence over the work's result or error.
 */
function ifFirst<Result>(
  key: IdempotentWrite,
  transaction: Transaction,
  work: (transaction: Transaction) => Awaitable<Result>,
): Awaitable<Result> {
  // The lookup comes first, so that a generated `_key` can fall on the shard of the record.
  const checking = key.check(transaction);
  if (!(checking instanceof Promise)) return work(transaction);
  return Promise.allSettled([checking, Promise.resolve(rejecting(() => work(transaction)))]).then(
    ([checked, done]) => {
      if (checked.status === 'rejected') throw checked.reason;
      if (done.status === 'rejected') throw done.reason;
      return done.value;
    },
  );
}

/** Inside a transaction, only the commit may have an idempotency key. @throws BAD_REQUEST */
export function refuseIdempotencyKey({ idempotency }: Caller): void {
  if (idempotency === undefined) return;
  throw themisError('BAD_REQUEST', {
    message:
      'Idempotency-Key is not allowed on requests inside a transaction: send it with POST /transaction/commit',
    details: { header: 'Idempotency-Key' },
  });
}
