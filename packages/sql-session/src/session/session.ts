/**
 * The SQL session of one connection: its settings, transaction, statements and portals.
 *
 * A client sends statements in batches: one simple query, or the messages up to a Sync. A batch ends with
 * `finish`, or with `fail` after an error. Outside a transaction block, it is atomic:
 *
 * - If only its last statement writes, that statement runs in autocommit mode, and is retried after a conflict.
 * - Otherwise the first write begins an implicit transaction, which `finish` commits.
 * - DDL, and a statement that takes locks, always run in a transaction.
 */
import {
  hasCode,
  isThemisError,
  toHex,
  type Awaitable,
  type Lease,
  type TimerHandle,
} from '@themisdb/base';
import { holderOf, Session, tryConsistencyLevel } from '@themisdb/database';
import { temporarySchemaName } from '@themisdb/models';
import { memoryExhausted } from '@themisdb/protocol';
import {
  sqlError,
  sqlstateOf,
  toSqlError,
  type ParsedStatement,
  type pg,
  type SqlContext,
} from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';
import { SessionAdvisoryLocks } from '../system-catalog/advisory-locks.ts';
import { lockOwnersOf } from '../system-catalog/pg-locks.ts';
import type { CopyChannel } from '../copy/copy.ts';
import { isImmediate } from '../ddl/run-ddl.ts';
import { PortalRegistry } from './portal-registry.ts';
import {
  fixedRows,
  Portal,
  type RowSource,
  type SessionStatement,
  type SqlColumns,
  type SqlRow,
} from '../statement/portal.ts';
import {
  emptyStatement,
  endsFailure,
  prepareCommand,
  type CommandTarget,
} from './session-commands.ts';
import type { SqlSessionOptions } from './session-options.ts';
import { durationMs, messageLevels, SqlSettings } from '../settings/settings.ts';
import { StatementCache, type Declared } from '../statement/statement-cache.ts';
import { StatementCaller } from './statement-caller.ts';
import { StatementRegistry } from './statement-registry.ts';
import {
  prepareStatement,
  sqlCatalogOf,
  type PreparedStatement,
  type SqlScope,
} from '../statement/statement.ts';
import { commitActions, discardTemporary } from './temporary-objects.ts';
import { TransactionBlock } from '../statement/transaction-block.ts';

/** Receives rows. It returns a promise to make the statement wait for a slow client. */
export type RowSink = (rows: readonly SqlRow[], portal: Portal) => Promise<void> | undefined;

/** Receives the results of the statements of a simple query. */
export interface ResultSink {
  columns(columns: NonNullable<SqlColumns>): void;
  readonly rows: RowSink;
  /** The tag of an empty query is empty. */
  complete(commandTag: string): void;
}

export class SqlSession implements SqlScope, CommandTarget {
  readonly session: Session;
  readonly backendPid: number;
  readonly temporarySchema: string;
  readonly catalog: SessionCatalog;
  readonly parameters: SqlSettings;
  readonly block: TransactionBlock;
  readonly context: SqlContext;
  readonly advisoryLocks: SessionAdvisoryLocks;
  readonly statements: StatementRegistry;
  readonly portals: PortalRegistry = new PortalRegistry(() => this.#lease());
  copyChannel: CopyChannel | undefined;
  readonly #options: SqlSessionOptions;
  readonly #caller: StatementCaller;
  readonly #cache: StatementCache;
  readonly #memory: Lease;
  /** Whether the transaction has changed data or the schema. */
  #hasWritten = false;
  #isLast = false;
  #executed = 0;
  /** Whether the transaction has run a statement other than a session command. */
  #hasQueried = false;
  #startMs: number | undefined;

  /** @throws The errors of SET for an invalid setting. */
  constructor(options: SqlSessionOptions) {
    const { database, user, settings } = options;
    const { clock, random } = database.env;
    const parameters = (this.parameters = new SqlSettings(user, settings));
    const startMs = (): number => (this.#startMs ??= Math.floor(clock.nowMs()));
    this.#options = options;
    this.#caller = new StatementCaller(options);
    this.#memory = this.#lease();
    this.statements = new StatementRegistry(this.#memory);
    this.#cache = new StatementCache({
      parse: options.parse,
      prepare: (text, parsed, declared) => this.prepareParsed(text, parsed, declared),
      searchPath: () => parameters.get('search_path'),
      isCurrent: ({ catalogVersion }) =>
        catalogVersion === this.session.schema.catalog().version && this.block.state !== 'failed',
    });
    this.backendPid = options.backendPid;
    this.session = new Session(database, this.#caller);
    this.temporarySchema = temporarySchemaName(options.backendPid, toHex(random.bytes(8)));
    this.catalog = sqlCatalogOf(this);
    this.advisoryLocks = new SessionAdvisoryLocks(() => {
      return database.store.openAdvisoryLocks!(this.block.lockSession, () =>
        options.onFatal(
          sqlError(
            '57P01',
            'terminating connection because its advisory locks were lost in a change of leader',
          ),
        ),
      );
    });
    this.block = new TransactionBlock({
      session: this.session,
      settings: parameters,
      advisoryLocks: this.advisoryLocks,
      beforeErasure:
        database.beforeErasure &&
        (() =>
          options.changeSchema({
            text: 'CHECKPOINT',
            timeZone: 'UTC',
            searchPath: '',
            temporarySchema: this.temporarySchema,
            signal: database.closing,
          })),
    });
    this.context = {
      get timeZone() {
        return parameters.get('timezone')!;
      },
      get formats() {
        return parameters.formats;
      },
      get nowMs() {
        return startMs();
      },
      clockMs: () => clock.nowMs(),
      random: () => random.float(),
      charge: (bytes) => {
        if (bytes > this.#memory.quota.leaseMax) throw memoryExhausted(this.#memory);
      },
      catalog: this.catalog,
    };
    lockOwnersOf(database).add(this);
  }

  /** As ReadyForQuery reports it: idle, in a transaction block, or in a failed one. */
  get status(): 'I' | 'T' | 'E' {
    return this.block.state === 'none' ? 'I' : this.block.state === 'explicit' ? 'T' : 'E';
  }

  get isInBatch(): boolean {
    return !this.#isLast || this.#executed > 1;
  }

  setting(name: string): string | undefined {
    return this.parameters.get(name);
  }

  settings(): Iterable<[string, string]> {
    return this.parameters.all();
  }

  setSetting(name: string, value: string, isLocal: boolean): void {
    this.changeSetting(name, value, isLocal);
  }

  changeSetting(name: string, value: string | undefined, isLocal: boolean): void {
    const { parameters } = this;
    const [isolation, readOnly] = [
      parameters.get('transaction_isolation'),
      parameters.get('transaction_read_only'),
    ];
    parameters.set(name, value, isLocal);
    if (/^default_transaction_/i.test(name)) {
      // The new default applies from the next transaction on.
      parameters.set('transaction_isolation', isolation, true);
      parameters.set('transaction_read_only', readOnly, true);
    }
    if (!this.#hasQueried) return;
    if (parameters.get('transaction_isolation') !== isolation)
      throw sqlError('25001', 'SET TRANSACTION ISOLATION LEVEL must be called before any query');
    if (readOnly === 'on' && parameters.get('transaction_read_only') === 'off')
      throw sqlError('25001', 'transaction read-write mode must be set before any query');
  }

  notice(severity: string, sqlstate: string, message: string): void {
    const level = messageLevels.indexOf(severity.toLowerCase());
    if (level < 0 || level >= messageLevels.indexOf(this.parameters.get('client_min_messages')!))
      this.#options.onNotice(severity, sqlstate, message);
  }

  /** Runs the statements of a simple query, and finishes the batch. */
  async query(text: string, sink: ResultSink): Promise<void> {
    this.statements.close('');
    this.portals.close('');
    const cached = this.#cache.forQuery(text);
    const { statement: known, params } = cached instanceof Promise ? await cached : cached;
    const all = known === undefined ? await this.#options.parse(text) : [known.parsed];
    if (all.length === 0) sink.complete('');
    for (let i = 0; i < all.length; i++) {
      const statement = known ?? (await this.prepareParsed(text, all[i]!, []));
      if (statement.prepared.parameterTypes.length > params.length)
        throw sqlError('42P02', 'there is no parameter $1');
      if (known === undefined && all.length === 1) this.#cache.addQuery(text, statement);
      const portal = new Portal(statement, params);
      const isLast = i === all.length - 1;
      try {
        const tag = await this.execute(portal, Infinity, isLast, sink.rows, sink);
        // A failure of the commit takes the place of the last result.
        if (isLast && this.block.hasBegun) await this.finish();
        sink.complete(tag!);
      } finally {
        portal.close();
      }
    }
    const finishing = this.finish();
    if (finishing !== undefined) await finishing;
  }

  /** Prepares a text of at most one statement. */
  prepare(text: string, declared: Declared): Promise<SessionStatement> {
    return this.#cache.prepare(text, declared);
  }

  async prepareParsed(
    source: string,
    parsed: ParsedStatement | undefined,
    declared: Declared,
  ): Promise<SessionStatement> {
    this.mustBeUsable(parsed);
    this.#arrive();
    let catalogVersion = this.session.schema.catalog().version;
    const command =
      parsed === undefined ? emptyStatement : await prepareCommand(this, source, parsed, declared);
    const prepare = (transaction: Transaction | undefined): Promise<PreparedStatement> => {
      catalogVersion = transaction?.catalog.version ?? catalogVersion;
      return prepareStatement(this, parsed!, declared, transaction);
    };
    // At READ COMMITTED, the statement is going to see this node's newest catalog.
    const isNewest = this.block.isReadCommitted && this.session.schemaTransaction === undefined;
    const prepared = command ?? (await (isNewest ? prepare(undefined) : this.block.use(prepare)));
    return { source, parsed, prepared, isSessionCommand: command !== undefined, catalogVersion };
  }

  /** @throws 25P02 in a failed transaction block, unless the statement ends the failure. */
  mustBeUsable(parsed: ParsedStatement | undefined): void {
    if (this.block.state === 'failed' && !endsFailure(parsed))
      throw sqlError(
        '25P02',
        'current transaction is aborted, commands ignored until end of transaction block',
      );
  }

  /** Notes the start of the transaction, and lets the next reads share any snapshot that is taken from now on. */
  #arrive(mayLag = false): void {
    const { clock } = this.session.database.env;
    const arrivedMs = clock.monotonicMs();
    const level = mayLag ? this.parameters.get('themis.consistency')! : undefined;
    this.#startMs ??= Math.floor(clock.nowMs());
    this.#caller.consistency =
      level === undefined
        ? { arrivedMs }
        : level === 'strong'
          ? { arrivedMs, maxLagMs: 0 }
          : { arrivedMs, ...tryConsistencyLevel(level) };
  }

  /**
   * Runs a portal, or continues it.
   *
   * @param isLast Whether the batch is known to end with this statement.
   * @returns The command tag, or undefined if the portal has more than `rowsMax` rows.
   */
  async execute(
    portal: Portal,
    rowsMax: number,
    isLast: boolean,
    sink: RowSink,
    header?: Pick<ResultSink, 'columns'>,
  ): Promise<string | undefined> {
    this.mustBeUsable(portal.statement.parsed);
    this.portals.running = portal;
    this.#caller.cancellation = portal.cancellation;
    this.#isLast = isLast;
    this.#executed++;
    const timer = this.#startTimer(portal);
    try {
      if (!portal.hasStarted) await this.start(portal);
      else if (portal.columns === undefined)
        throw sqlError('55000', 'the portal has already been run');
      if (portal.columns !== undefined) header?.columns(portal.columns);
      let count = 0;
      while (count < rowsMax && (portal.isLive || portal.hasBufferedRows)) {
        if (!portal.hasBufferedRows) {
          await this.#fill(portal);
          continue;
        }
        const rows = portal.take(rowsMax - count);
        count += rows.length;
        const draining = sink(rows, portal);
        if (draining !== undefined) await draining;
      }
      if (count === rowsMax) return undefined;
      return portal.commandTag.startsWith('SELECT') && portal.columns !== undefined
        ? `SELECT ${count}`
        : portal.commandTag;
    } catch (error) {
      // The engine reports a cancellation in its own words.
      throw portal.cancellation.aborted && sqlstateOf(error) === '57014'
        ? portal.cancellation.reason
        : error;
    } finally {
      timer?.cancel();
      this.portals.running = undefined;
    }
  }

  #startTimer({ cancellation }: Portal): TimerHandle | undefined {
    const timeout = this.parameters.get('statement_timeout')!;
    if (timeout === '0') return undefined;
    return this.session.database.env.timers.after(durationMs(timeout), () =>
      cancellation.abort(sqlError('57014', 'canceling statement due to statement timeout')),
    );
  }

  async start(portal: Portal): Promise<void> {
    const { statement } = portal;
    const { kind } = statement.prepared;
    const { block } = this;
    this.#arrive(kind === 'read' && block.state === 'none');
    if (statement.isSessionCommand)
      return portal.start(
        await statement.prepared.execute(portal.params, {
          transaction: undefined,
          signal: portal.cancellation,
        }),
      );
    const { tree } = statement.parsed!;
    const isAlone = block.state === 'none' && !this.isInBatch && !block.hasBegun;
    if ('LockStmt' in tree && isAlone)
      throw sqlError('25P01', 'LOCK TABLE can only be used in transaction blocks');
    if (kind !== 'read' && kind !== 'utility') {
      this.#mustBeWritable(tree);
      this.#hasWritten = true;
    }
    if (kind === 'ddl' && isImmediate(tree, this.catalog, isAlone))
      return portal.start(await this.#changeSchema(portal));
    if (kind === 'ddl' && ('DropStmt' in tree || 'TruncateStmt' in tree))
      await this.#options.auditErasure(statement.parsed!.text);
    this.#hasQueried ||= !('LockStmt' in tree);
    const isOutside =
      kind === 'utility' ||
      (kind === 'read' && block.isTransparent) ||
      (!block.hasBegun && !this.#needsTransaction(statement.prepared));
    if (!isOutside) return await this.#startInTransaction(portal, isAlone);
    try {
      portal.start(
        await statement.prepared.execute(portal.params, {
          transaction: undefined,
          signal: portal.cancellation,
        }),
      );
    } catch (error) {
      // Optimistic retries can run out on a hot row, but READ COMMITTED promises no serialization failures.
      if (kind !== 'write' || !hasCode(error, 'WRITE_CONFLICT') || !block.isReadCommitted)
        throw error;
      return await this.#startInTransaction(portal, true);
    }
    // A write takes its full effect, however few of its rows the client fetches.
    if (kind !== 'read') await portal.materialize(() => this.#lease());
  }

  async #startInTransaction(portal: Portal, isAlone: boolean): Promise<void> {
    const { block } = this;
    const { params, cancellation: signal, statement } = portal;
    const { kind } = statement.prepared;
    if (!block.hasBegun) {
      this.#arrive();
      await block.begin(isAlone);
    }
    const start = async (transaction: Transaction | undefined): Promise<void> =>
      portal.start(await statement.prepared.execute(params, { transaction, signal }));
    if (kind === 'read' && !block.isReadCommitted) {
      portal.usesTransaction = true;
      return await block.use(start);
    }
    // Open cursors must see neither the writes nor the snapshot of this statement.
    await this.#materialize(({ usesTransaction }) => usesTransaction);
    portal.usesTransaction = true;
    const attempt = async (transaction: Transaction): Promise<void> => {
      await start(transaction);
      if (kind !== 'read') return await portal.materialize(() => this.#lease());
      for (let batches = 0; batches < 2 && portal.isLive; batches++) await portal.fill();
      // The statement cannot be repeated once rows have been sent, so its remaining reads must not conflict.
      if (portal.isLive) await transaction.pin();
    };
    await block.run(attempt, { signal, isDdl: kind === 'ddl' });
  }

  #needsTransaction({ kind, locksRows }: PreparedStatement): boolean {
    if (this.block.state !== 'none' || kind === 'ddl' || kind === 'lock' || locksRows === true)
      return true;
    if (kind === 'read')
      return !this.#isLast && this.parameters.get('transaction_isolation') === 'serializable';
    // Only the waits of a transaction observe lock_timeout, and take part in the session's deadlocks.
    return (
      !this.#isLast || this.parameters.get('lock_timeout') !== '0' || !this.advisoryLocks.isEmpty
    );
  }

  #mustBeWritable(tree: pg.Node): void {
    if (this.parameters.get('transaction_read_only') !== 'on') return;
    const [verb = 'a write'] =
      /^(Insert|Update|Delete)/.exec(Object.keys(tree)[0]!)?.map((word) => word.toUpperCase()) ??
      [];
    throw sqlError('25006', `cannot execute ${verb} in a read-only transaction`);
  }

  async #materialize(matches: (portal: Portal) => boolean): Promise<void> {
    for (const portal of this.portals.values()) {
      if (!portal.isLive || portal === this.portals.running || !matches(portal)) continue;
      const { cancellation } = this.#caller;
      cancellation.addEventListener('abort', () => portal.cancellation.abort(cancellation.reason));
      const materialize = (): Promise<void> => portal.materialize(() => this.#lease());
      await (portal.usesTransaction ? this.block.use(materialize) : materialize());
    }
  }

  async #changeSchema({ statement, cancellation: { signal } }: Portal): Promise<RowSource> {
    const { text, offset } = statement.parsed!;
    try {
      const response = await this.#options.changeSchema({
        text,
        timeZone: this.context.timeZone,
        searchPath: this.parameters.get('search_path')!,
        temporarySchema: this.temporarySchema,
        signal,
      });
      for (const { severity, sqlstate, message } of response.notices)
        this.notice(severity, sqlstate, message);
      // The next statement must see the change, although this node may not have made it.
      await this.session.database.store.syncCatalog();
      return fixedRows(response.command_tag);
    } catch (error) {
      if (!isThemisError(error) || typeof error.details['location'] !== 'number') throw error;
      const fields = toSqlError(error);
      throw sqlError(fields.sqlstate, fields.message, {
        ...fields,
        location: error.details['location'] + offset,
      });
    }
  }

  #fill(portal: Portal): Promise<void> {
    return portal.usesTransaction && this.block.hasBegun
      ? this.block.use(() => portal.fill())
      : portal.fill();
  }

  async fetch(portal: Portal, rowsMax: number): Promise<readonly SqlRow[] | undefined> {
    if (!portal.hasStarted) await this.start(portal);
    while (portal.isLive && !portal.hasBufferedRows) await this.#fill(portal);
    return portal.hasBufferedRows ? portal.take(rowsMax) : undefined;
  }

  /** Ends a batch without an error. Outside a transaction block, this commits. */
  finish(): Awaitable<void> {
    this.#executed = 0;
    return this.block.state === 'none' ? this.commit() : undefined;
  }

  /** Ends a batch after an error. */
  fail(): void {
    this.#executed = 0;
    if (this.block.state === 'none') this.rollback();
    else {
      this.portals.closeWhere((portal) => portal.cancellation.aborted);
      this.block.fail();
    }
  }

  commit(): Awaitable<void> {
    // If the commit fails, the transaction block has ended all the same.
    this.block.state = 'none';
    const actions = this.#hasWritten ? commitActions(this.catalog) : [];
    let hasWork = this.block.hasBegun || actions.length > 0;
    for (const { hold } of this.portals.values()) hasWork ||= hold === 'wanted';
    return hasWork ? this.#commitTransaction(actions) : this.#endTransaction(true);
  }

  async #commitTransaction(actions: readonly string[]): Promise<void> {
    for (const text of actions) await this.#runInternal(text);
    await this.#materialize(({ hold }) => hold === 'wanted');
    this.portals.closeWhere(({ hold }) => hold === 'no');
    await this.block.commit();
    for (const portal of this.portals.values()) if (portal.hold === 'wanted') portal.hold = 'held';
    this.#endTransaction(true);
  }

  rollback(): void {
    this.block.state = 'none';
    this.#endTransaction(false);
    this.block.rollback();
  }

  #endTransaction(isCommitted: boolean): void {
    this.portals.closeWhere(({ hold }) => hold !== 'held');
    this.parameters.endTransaction(isCommitted);
    this.#startMs = undefined;
    this.#hasQueried = false;
    this.advisoryLocks.releaseAll('transaction');
    this.#hasWritten = false;
  }

  /** Runs a statement without results as part of the running one. */
  async #runInternal(text: string): Promise<void> {
    const portal = new Portal(await this.prepare(text, []), []);
    await this.start(portal).finally(() => portal.close());
  }

  async discardTemporary(): Promise<void> {
    if (this.catalog.usedTemporarySchema !== undefined) await this.#runInternal(discardTemporary);
  }

  /** Drops the temporary objects of a session that has been closed. */
  async dropTemporaryObjects(signal: AbortSignal): Promise<void> {
    const { temporarySchema } = this;
    if (signal.aborted || this.catalog.usedTemporarySchema === undefined) return;
    await this.#options.changeSchema({
      text: discardTemporary,
      timeZone: 'UTC',
      searchPath: '',
      temporarySchema,
      signal,
    });
  }

  #lease(): Lease {
    return this.#options.database.queries.memory.lease(holderOf(this.#options.principal));
  }

  /** Cancels the running statement, if any. */
  cancel(reason: Error): void {
    this.portals.running?.cancellation.abort(reason);
  }

  /**
   * Forgets the cached statements, because permissions have changed.
   *
   * @param denial If the caller has lost a permission, the error with which all portals end.
   */
  invalidate(denial?: Error): void {
    this.#cache.clear();
    if (denial === undefined) return;
    this.cancel(denial);
    for (const portal of this.portals.values()) portal.cancellation.abort(denial);
  }

  /** Rolls back, and releases everything. No statement may be running. */
  close(): void {
    this.portals.close();
    this.rollback();
    this.advisoryLocks.close();
    this.#memory.close();
    lockOwnersOf(this.session.database).delete(this);
  }
}
