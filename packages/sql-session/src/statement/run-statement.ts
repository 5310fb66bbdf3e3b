/**
 * How a statement runs. Every entry point comes here: a connection, a request over HTTP, gRPC or `db.sql`, a script, a
 * transaction of the API, a live query, and a statement that another node has shipped. The caller has prepared the
 * statement (`SqlSession.prepare`), and has bound its parameters to a portal.
 *
 * 1. Admit it: the transaction block must not have failed, and a write needs a transaction that is not read-only.
 * 2. Choose its mode (`transactionModeOf`) by the present schema: snapshot, optimistic or locking. This happens before any of it runs.
 * 3. Attempt it in that mode. A write does all its work here, and a query computes its first rows.
 * 4. If the attempt has failed for a known reason, undo it, and go back to step 2.
 * 5. Send the rows.
 * 6. End the statement. At the end of its batch, `SqlSession.finish` commits the transaction block, unless BEGIN has
 *    opened it.
 *
 * Each layer repeats the work that only it can put right (see `RetryReason`):
 *
 * | After | The work is repeated by |
 * |---|---|
 * | A conflict of a snapshot, before its first row | the query engine (`ReadingQuery`) |
 * | A conflict of an optimistic write | `Session.autocommit`, which also commits it. On a hot row, the mode becomes `locking`. |
 * | A change of a row that the statement has locked | `PessimisticLocks.runStatement`, which keeps the locks |
 * | An outdated definition, or a lack of memory | step 4 |
 * | A deadlock or a serialization failure | the client, as in PostgreSQL. For a request, that is `runJsonStatement`. |
 * | A change of leader, or a shard on another node | the routing of requests (`runRoute`), unless something has committed |
 *
 * Invariants:
 * R1. A statement is not repeated once a row of it has been sent.
 * R2. The rows of an optimistic write are sent only after its commit, and then no cancellation or limit fails the statement.
 * R3. Only a write that runs no statements of stored code is optimistic, because each of those needs a snapshot of its own.
 * R4. Every repetition begins with the session as it was before the first attempt (`StatementMark`).
 *
 * `run` is a `Task`: it reads like an async function with `yield` for `await`, but creates no promise unless it has to wait.
 * A query whose rows are cached therefore runs straight through. Each task allocates, so the steps that such a query takes
 * within `run` are plain functions.
 */
import {
  andThen,
  assert,
  awaited,
  backOff,
  hasCode,
  noItems,
  perform,
  throwIfAborted,
  type Awaitable,
  type Task,
  type Account,
} from '@themisdb/base';
import { withRevision, type ResultForRev } from '@themisdb/database';
import { retryReasonOf } from '@themisdb/protocol';
import type { QueryWrite } from '@themisdb/query';
import { sqlError, sqlstateOf, type ParsedStatement, type pg } from '@themisdb/sql';
import { formatTimestamp, repeatInterrupted, type Transaction } from '@themisdb/storage';
import { isImmediate } from '../ddl/run-ddl.ts';
import { Draws } from '../system-catalog/functions/draws.ts';
import type { Portal, SessionStatement, SqlColumns, Preparer } from './portal.ts';
import { wantsHold } from './portal-registry.ts';
import { mayBeOutdatedDefinition } from './repeatable-errors.ts';
import { startNearData, type Ship } from './shipping.ts';
import { haveSameColumns, type SqlRow, type StatementResult } from './statement.ts';
import type { BlockOwner, TransactionBlock } from './transaction-block.ts';
import { transactionModeOf } from './transaction-mode.ts';

const attemptsMax = 40;
/** With `attemptsMax`, a statement waits for memory for about a minute. */
const backOffMs = { base: 20, max: 4000 };

/** Runs the statements of one session. */
export class StatementRunner {
  readonly #owner: RunnerOwner;
  readonly #beforeStatement: BeforeStatement | undefined;
  readonly #ship: Ship | undefined;
  #hasWritten = false;
  #hasQueried = false;
  #isLast = false;
  /** The number of statements of the present batch so far. */
  #executed = 0;

  constructor(owner: RunnerOwner, beforeStatement?: BeforeStatement, ship?: Ship) {
    this.#owner = owner;
    this.#beforeStatement = beforeStatement;
    this.#ship = ship;
  }

  /**
   * Runs a portal, or continues it.
   *
   * @param isLast Whether the batch is known to end with this statement.
   * @returns The command tag, or undefined if the portal has more than `rowsMax` rows.
   */
  *run(portal: Portal, rowsMax: number, isLast: boolean, sink: RowSink): Task<string | undefined> {
    const owner = this.#owner;
    const { block, access } = owner;

    // Step 1, as far as it concerns the session.
    owner.mustBeUsable(portal.statement.parsed);
    throwIfAborted(access.caller.cancellation);
    if (portal.hasStarted && portal.columns === undefined)
      throw sqlError('55000', 'the portal has already been run');
    owner.portals.running = portal;
    this.#isLast = isLast;
    this.#executed++;

    let isDescribed = false;
    let count = 0;
    const mark = owner.markStatement();
    try {
      if (block.cleanup !== undefined) yield access.caller.wait(block.cleanup);

      // Steps 2 to 4, unless the portal continues.
      const mustStart = !portal.hasStarted;
      if (rowsMax < Infinity) portal.isLazy = true;
      for (let attempt = 1; mustStart; attempt++) {
        const catalogVersion = access.database.store.catalog().version;
        mark.beginAttempt();
        try {
          const starting = this.start(portal);
          if (starting instanceof Promise) yield starting;
          const filling = this.#fill(portal);
          if (filling instanceof Promise) yield filling;
          break;
        } catch (error) {
          if (attempt === attemptsMax || !isRepeatable(portal, error)) throw error;
          portal.discardRows();
          if (!(yield* awaited(this.#prepareRetry(portal, error, attempt, catalogVersion))))
            throw error;
        }
      }

      // Step 5.
      isDescribed = true;
      if (portal.columns !== undefined) sink.columns?.(portal.columns, portal);
      while (count < rowsMax && (portal.isLive || portal.hasBufferedRows)) {
        if (portal.hasBufferedRows) {
          const rows = portal.take(rowsMax - count);
          count += rows.length;
          const sending = sink.rows(rows, portal);
          if (sending instanceof Promise) yield sending;
        } else {
          const filling = this.#fill(portal);
          if (filling instanceof Promise) yield filling;
        }
      }
    } catch (error) {
      // As in PostgreSQL, the error follows the columns if the portal has started.
      if (!isDescribed && portal.hasStarted && portal.columns !== undefined)
        sink.columns?.(portal.columns, portal);
      // The engine reports a cancellation in its own words.
      const { cancellation } = portal;
      throw cancellation.aborted && sqlstateOf(error) === '57014' ? cancellation.reason : error;
    } finally {
      // Step 6.
      mark.end();
      owner.portals.running = block.clientStatement = undefined;
      owner.endStatement(portal.statement);
    }

    if (count === rowsMax) return undefined;
    const isQuery = portal.commandTag.startsWith('SELECT') && portal.columns !== undefined;
    return isQuery ? `SELECT ${count}` : portal.commandTag;
  }

  /** The rest of step 1, and steps 2 and 3. EXECUTE, DECLARE and COPY take them for the statement that they contain. */
  start(portal: Portal): Awaitable<void> {
    const { prepared, parsed, isSessionCommand } = portal.statement;
    if (isSessionCommand) {
      this.#owner.arrive(false);
      return startIn(undefined, portal);
    }
    prepared.refresh?.(this.#owner.block.catalogSource);
    const observing = this.#observe(prepared.kind, parsed!.text);
    return observing === undefined
      ? this.#attempt(portal)
      : observing.then(() => this.#attempt(portal));
  }

  #attempt(portal: Portal): Awaitable<void> {
    const owner = this.#owner;
    const { block } = owner;
    const { prepared } = portal.statement;
    owner.arrive(prepared.kind === 'read' && !block.isExplicit);
    this.#admit(portal.statement);

    switch (transactionModeOf(prepared, owner, this.#isLast)) {
      case 'snapshot':
        if (!this.#mayShipToData(portal)) return startIn(undefined, portal);
        return this.#startNearData(portal, () => this.#readFirstRows(portal));
      case 'optimistic':
        // The lender commits its transaction.
        if (block.isBorrowed) return perform(this.#startInBlock(portal));
        if (!this.#mayShipToData(portal)) return perform(this.#autocommit(portal));
        return this.#startNearData(portal, () => perform(this.#autocommit(portal)));
      case 'locking':
        return this.#startLocking(portal);
    }
  }

  #startLocking(portal: Portal): Awaitable<void> {
    const { isAlone } = this;
    this.#owner.block.escalate();
    if (portal.statement.prepared.kind === 'ddl') return this.#changeSchema(portal);
    if (!this.#mayShipLocking(portal, isAlone)) return perform(this.#startInBlock(portal));
    return this.#startNearData(
      portal,
      () => perform(this.#startInBlock(portal, isAlone)),
      isAlone ? undefined : () => perform(this.#enterBlock(portal, false)),
    );
  }

  #startNearData(
    portal: Portal,
    startHere: () => Awaitable<void>,
    enterBlock?: () => Awaitable<void>,
  ): Promise<void> {
    const [owner, ship, { isAlone }] = [this.#owner, this.#ship!, this];
    return startNearData({ owner, portal, ship, isAlone, startHere, enterBlock });
  }

  #observe(kind: PreparedKind, text: string): Promise<void> | undefined {
    if (kind === 'utility') return undefined;
    const isWrite = kind === 'write' || kind === 'call';
    return this.#beforeStatement?.(kind === 'ddl' ? 'schema' : isWrite ? 'write' : 'read', text);
  }

  #admit({ prepared: { kind }, parsed }: SessionStatement): void {
    const { tree } = parsed!;
    this.#owner.block.mustNotBeAborted();
    if ('LockStmt' in tree && this.isAlone)
      throw sqlError('25P01', 'LOCK TABLE can only be used in transaction blocks');
    if (kind !== 'read' && kind !== 'utility') {
      // Stored code is refused only when it tries to write.
      if (kind !== 'call') this.#mustBeWritable(tree);
      this.#hasWritten = true;
    }
    this.#hasQueried ||= !('LockStmt' in tree);
  }

  #mustBeWritable(tree: pg.Node): void {
    if (!this.#owner.parameters.common.isReadOnly) return;
    const verb = /^(Insert|Update|Delete|Merge)/.exec(Object.keys(tree)[0]!)?.[0].toUpperCase();
    throw sqlError('25006', `cannot execute ${verb ?? 'a write'} in a read-only transaction`);
  }

  /** The mode `optimistic`: the statement and its commit. */
  *#autocommit(portal: Portal): Task<void> {
    const { access, activity, block, commits } = this.#owner;
    const { prepared } = portal.statement;
    assert(prepared.kind === 'write' && prepared.needsLocks !== true, 'R3: the write is plain');
    const preparing = commits?.beforeEffects('optimistic');
    if (preparing !== undefined) yield preparing;
    const { cancellation: signal, beforeFirstRead } = portal;
    const isSpeculative = prepared.replicaReads === 'speculative';
    const query = access.database.queries.beginWrite({ signal, onLockWait: activity.setBlockers });
    this.#reuseDraws(portal);
    const mark = this.#owner.markStatement();
    const attempt = (transaction: Transaction): Awaitable<ResultForRev<void>> => {
      mark.beginAttempt();
      return perform(this.#write(transaction, portal, query));
    };
    try {
      const { commit, isLeadershipConfirmed } = yield* awaited(
        access.autocommit(attempt, {
          query,
          key: commits?.uncheckedKey,
          beforeCommit:
            commits && (({ writes }) => (writes > 0 ? commits.beforeCommit(portal) : undefined)),
          transaction: { beforeFirstRead, isSpeculative, scope: prepared.tableScope },
        }),
      );
      commits?.committed(commit!, isLeadershipConfirmed);
    } catch (error) {
      // Optimistic retries can run out on a hot row, but READ COMMITTED promises no serialization failures.
      if (!hasCode(error, 'WRITE_CONFLICT') || !block.isReadCommitted) throw error;
      mark.beginAttempt();
      yield* this.#startInBlock(portal, true);
    } finally {
      this.#owner.sequences.reusable = undefined;
      mark.end();
    }
  }

  /** A speculative write is repeated whenever its replica was behind, which needs no concurrent statement. */
  #reuseDraws({ statement: { prepared } }: Portal): void {
    const { sequences, access } = this.#owner;
    if (prepared.replicaReads === 'speculative' && access.database.store.hasRemoteLeader)
      sequences.reusable = new Draws();
  }

  *#write(transaction: Transaction, portal: Portal, write: QueryWrite): Task<ResultForRev<void>> {
    yield* this.#runToEnd(transaction, portal, write);
    const { provisionalVersion } = transaction;
    return (rev) =>
      portal.markCommitted((rows) => withRevision(rows, formatTimestamp(provisionalVersion), rev));
  }

  /** A write takes its full effect, however few of its rows the client fetches. */
  *#runToEnd(transaction: Transaction, portal: Portal, write?: QueryWrite): Task<void> {
    const { writes } = transaction;
    const starting = startIn(transaction, portal, write);
    if (starting instanceof Promise) yield starting;
    yield* portal.materialize(this.#owner.openResult);
    // A write leaves the check of its definitions to the locks or the commit of its rows, so without any it has to ask.
    if (transaction.writes === writes && portal.statement.prepared.kind === 'write')
      transaction.useDefinitions(noItems, true);
  }

  /** The mode `locking`, and any mode in a borrowed transaction. */
  *#startInBlock(
    portal: Portal,
    isForOneStatement: boolean = this.isAlone,
    around?: (run: () => Promise<void>) => Promise<void>,
  ): Task<void> {
    const { block } = this.#owner;
    const { kind, isProcedural, tableScope } = portal.statement.prepared;
    yield* this.#enterBlock(portal, isForOneStatement);
    portal.usesTransaction = true;
    const scope = isProcedural === true ? block.tableScope : tableScope;
    block.clientStatement = { isCaughtUp: false, beforeFirstRead: portal.beforeFirstRead, scope };
    if (kind === 'read' && !block.isReadCommitted)
      return yield* awaited(block.use((transaction) => startIn(transaction, portal)));
    if (isProcedural === true) return yield* this.#runProcedural(portal);
    const attempt = (transaction: Transaction): Awaitable<void> =>
      perform(
        kind === 'read' ? startPinned(transaction, portal) : this.#runToEnd(transaction, portal),
      );
    this.#reuseDraws(portal);
    try {
      yield* block.runClientStatement(
        around === undefined ? attempt : (transaction) => around(async () => attempt(transaction)),
        portal.statement.prepared,
      );
    } finally {
      this.#owner.sequences.reusable = undefined;
    }
  }

  *#enterBlock(portal: Portal, isForOneStatement: boolean): Task<void> {
    const owner = this.#owner;
    const { block, commits } = owner;
    const isRead = portal.statement.prepared.kind === 'read';
    const preparing = isRead ? undefined : commits?.beforeEffects('locking');
    if (preparing !== undefined) yield preparing;
    if (!block.hasBegun) {
      owner.arrive(false);
      yield* awaited(block.begin(isForOneStatement));
    }
    // Open cursors must see neither the writes nor the snapshot of this statement.
    const materializing = isRead && !block.isReadCommitted ? undefined : this.materializeCursors();
    if (materializing !== undefined) yield materializing;
  }

  /** DO and CALL are not statements of the transaction themselves, so that their code can commit. */
  *#runProcedural(portal: Portal): Task<void> {
    const { block } = this.#owner;
    const { statement, params, cancellation: signal } = portal;
    const mayCommit = !block.isExplicit && !this.isInBatch;
    const transaction = yield* awaited(block.use((own) => own));
    const options = { transaction, signal, mayCommit };
    portal.start(yield* awaited(statement.prepared.execute(params, options)));
  }

  /** A change such as CREATE DATABASE belongs to no transaction, and runs on the leader of the catalog shard. */
  async #changeSchema(portal: Portal): Promise<void> {
    const owner = this.#owner;
    const parsed = portal.statement.parsed!;
    for (const { text } of portal.statement.joined ?? []) await this.#observe('ddl', text);
    await owner.access.database.store.syncCatalog();
    const turn = owner.access.admit();
    if (turn !== undefined) await turn;
    if (!isImmediate(parsed.tree, owner.catalog, this.isAlone))
      return await (this.isAlone && 'AlterTableStmt' in parsed.tree
        ? this.#alterAlone(portal)
        : perform(this.#startInBlock(portal)));
    await owner.commits?.beforeEffects('immediate');
    const result = await owner.forward(parsed);
    if (result === undefined) await startIn(undefined, portal);
    else portal.start(result);
  }

  /** An ALTER TABLE that has its transaction to itself can rewrite online, and can start again after an interruption. */
  async #alterAlone(portal: Portal): Promise<void> {
    const { access, block } = this.#owner;
    await repeatInterrupted(access.database.env, async (isOnline, onBegin) => {
      block.discardTransaction();
      await block.cleanup;
      throwIfAborted(portal.cancellation);
      await perform(
        this.#startInBlock(portal, true, (run) => {
          const schema = block.transaction!.schema!;
          onBegin(schema);
          return isOnline ? schema.online(run, portal.statement.joined !== undefined) : run();
        }),
      );
    });
  }

  /** For a statement that needs no transaction of the session. */
  #mayShipToData(portal: Portal): boolean {
    const { store } = this.#owner.access.database;
    return (store.placement !== undefined || this.#lacksData(portal)) && this.#mayShip(portal);
  }

  /** Every node has the whole tables. */
  #lacksData({ statement }: Portal): boolean {
    const { store } = this.#owner.access.database;
    return store.lacksShard() && !store.isOnFirstShard(statement.prepared.tableScope);
  }

  #mayShipLocking(portal: Portal, isAlone: boolean): boolean {
    const { access, block, portals, advisoryLocks } = this.#owner;
    const { store } = access.database;
    const { lastRun, isProcedural } = portal.statement.prepared;
    const mayPay = lastRun === undefined ? this.#lacksData(portal) : store.hasRemoteLeader;
    // Stored code can fetch from a cursor, and the advisory locks must be presented at the commit.
    return (
      mayPay &&
      this.#mayShip(portal) &&
      isProcedural !== true &&
      (lastRun === undefined || !portals.hasNamed) &&
      (isAlone ? advisoryLocks.isEmpty : block.fitsImage)
    );
  }

  #mayShip(portal: Portal): boolean {
    const { access, portals, catalog } = this.#owner;
    return (
      this.#ship !== undefined &&
      portal.statement.prepared.kind !== 'utility' &&
      portals.running === portal &&
      portal.statement.prepared.portableSignature !== undefined &&
      (access.caller.consistency?.maxLagMs ?? 0) === 0 &&
      catalog.usedTemporarySchema === undefined
    );
  }

  async #readFirstRows(portal: Portal): Promise<void> {
    await startIn(undefined, portal);
    await this.#fill(portal);
  }

  /** Step 4. Returns whether another attempt may succeed. */
  async #prepareRetry(
    portal: Portal,
    error: unknown,
    attempt: number,
    catalogVersion: number,
  ): Promise<boolean> {
    const owner = this.#owner;
    const { caller, database } = owner.access;
    const { source, parsed, prepared, prepareAsWritten } = portal.statement;
    if (retryReasonOf(error) === 'statement changed') return true;
    if (this.#isOverload(error)) {
      await caller.wait(backOff(database.env, attempt, backOffMs));
      return true;
    }
    if (retryReasonOf(error) === 'result type changed' && prepareAsWritten !== undefined) {
      const asWritten = await prepareAsWritten();
      if (!portal.mayChangeColumns && !haveSameColumns(asWritten.prepared, prepared)) return false;
      portal.statement = asWritten;
      return true;
    }
    if (retryReasonOf(error) === 'result type changed' && portal.mayChangeColumns) {
      portal.statement = await owner.preparer.prepareParsed(
        source,
        parsed,
        prepared.parameterTypes,
      );
      return true;
    }
    if (!owner.block.isReadCommitted || !mayBeOutdatedDefinition(error)) return false;
    await owner.syncCatalog(sqlstateOf(error).startsWith('42') ? 'all' : 'known');
    return database.store.catalog().version !== catalogVersion;
  }

  /** Whether others hold the memory that a statement has lacked. PostgreSQL's clients do not retry, unlike the SDKs. */
  #isOverload(error: unknown): boolean {
    const { isConnection, memory, access } = this.#owner;
    const lacksMemory = hasCode(error, 'TOO_MANY_REQUESTS') && error.details['limit'] === 'memory';
    if (!isConnection || !lacksMemory) return false;
    const shared = access.database.queries.memory;
    return shared.used - memory.used > Math.max(memory.used, shared.max / 8);
  }

  /** Computes rows until the portal has some, or has ended. */
  #fill(portal: Portal): Awaitable<void> {
    while (portal.isLive && !portal.hasBufferedRows) {
      const filling = portal.usesTransaction ? this.#fillInBlock(portal) : portal.fill();
      if (filling instanceof Promise) return this.#fillAfter(filling, portal);
    }
    return undefined;
  }

  #fillInBlock(portal: Portal): Awaitable<void> {
    return this.#owner.block.use(() => portal.fill());
  }

  #fillAfter(filling: Promise<void>, portal: Portal): Promise<void> {
    return filling.then(() => this.#fill(portal));
  }

  // The remaining members serve the commands that contain a statement, and the end of a batch or a transaction.

  /** Returns the next rows of another portal than the running one, or undefined at its end. */
  async fetch(portal: Portal, rowsMax: number): Promise<readonly SqlRow[] | undefined> {
    if (!portal.hasStarted) await this.start(portal);
    await this.#fill(portal);
    return portal.hasBufferedRows ? portal.take(rowsMax) : undefined;
  }

  /** Admits a statement that writes without a portal. */
  async beginWrite({ text, tree }: ParsedStatement): Promise<void> {
    await this.#observe('write', text);
    this.#mustBeWritable(tree);
    this.#hasWritten = this.#hasQueried = true;
    await this.materializeCursors();
  }

  /** Continues a procedure after its COMMIT or ROLLBACK. */
  beginNextTransaction(): Awaitable<void> {
    const owner = this.#owner;
    owner.block.admitStatement(false);
    owner.arrive(false);
    this.#hasWritten = true;
    return owner.block.begin(true);
  }

  /** Computes the remaining rows of the cursors that read from the session's transaction. */
  materializeCursors(): Promise<void> | undefined {
    return this.#owner.portals.findLive(usesTransaction) && this.#materialize(usesTransaction);
  }

  /** Before a commit, computes the remaining rows of the cursors `WITH HOLD`, and closes the other portals. */
  holdCursors(): Promise<void> | undefined {
    const { portals } = this.#owner;
    if (portals.mustHold)
      return this.#materialize(wantsHold).then(() => portals.closeWhere(wantsNoHold));
    portals.closeWhere(wantsNoHold);
    return undefined;
  }

  async #materialize(matches: (portal: Portal) => boolean): Promise<void> {
    const { access, block, openResult, portals } = this.#owner;
    for (let next = portals.findLive(matches); next; next = portals.findLive(matches)) {
      const portal = next;
      const work = (): Awaitable<void> => perform(portal.materialize(openResult));
      portal.cancellation.follow(access.caller.signal);
      try {
        await (portal.usesTransaction ? block.use(work) : work());
      } catch (error) {
        throwIfAborted(portal.cancellation);
        throw error;
      } finally {
        portal.cancellation.end();
      }
    }
  }

  /** Whether the transaction has run a statement that can change data or the schema. */
  get hasWritten(): boolean {
    return this.#hasWritten;
  }

  /** Whether the transaction has run a statement other than a session command. */
  get hasQueried(): boolean {
    return this.#hasQueried;
  }

  /** Whether the running statement has arrived together with others. */
  get isInBatch(): boolean {
    return !this.#isLast || this.#executed > 1;
  }

  /** Whether the running statement is the only one of its transaction. */
  get isAlone(): boolean {
    const { block } = this.#owner;
    return !block.isExplicit && !this.isInBatch && !block.hasBegun;
  }

  endBatch(): void {
    this.#executed = 0;
  }

  endTransaction(): void {
    this.#hasQueried = this.#hasWritten = false;
  }
}

/** The session whose portals a `StatementRunner` runs. */
export interface RunnerOwner extends BlockOwner {
  readonly block: TransactionBlock;
  readonly openResult: () => Account;
  /** @throws 25P02 in a failed transaction block, unless the statement ends the failure. */
  mustBeUsable(parsed: ParsedStatement | undefined): void;
  /** Sets the consistency of the next reads. `mayLag` applies the setting `themis.consistency`. */
  arrive(mayLag: boolean): void;
  /** Reports the time for which a statement has waited for locks. */
  endStatement(statement: SessionStatement): void;
  syncCatalog(which?: 'all' | 'known'): Awaitable<void>;
  readonly preparer: Preparer;
  /** Runs a statement on the leader of the catalog shard. Returns undefined if the session is already there. */
  forward(parsed: ParsedStatement): Promise<StatementResult> | undefined;
}

/** Receives the result of a portal. */
export interface RowSink {
  /** Called before the rows, if the statement returns any. */
  columns?(columns: NonNullable<SqlColumns>, portal: Portal): void;
  /** Returns a promise to make the statement wait for a slow client. */
  rows(rows: readonly SqlRow[], portal: Portal): Awaitable<void>;
}

/** Receives the results of the statements of a simple query. */
export interface ResultSink extends RowSink {
  /** The tag of an empty query is empty. */
  complete(commandTag: string): void;
}

/** Called before each attempt of a statement that uses data or changes the schema, also within EXECUTE, DECLARE and COPY. */
export type BeforeStatement = (
  kind: 'read' | 'write' | 'schema',
  text: string,
) => Promise<void> | undefined;

type PreparedKind = SessionStatement['prepared']['kind'];

const usesTransaction = (portal: Portal): boolean => portal.usesTransaction;
const wantsNoHold = ({ hold }: Portal): boolean => hold === 'no';

/** Whether a failed attempt has left nothing behind. Commands, DDL, DO and CALL can have. */
function isRepeatable(
  { statement: { prepared, parsed }, isFinal }: Portal,
  error: unknown,
): boolean {
  const { kind, isProcedural } = prepared;
  const isExecute = parsed !== undefined && 'ExecuteStmt' in parsed.tree;
  if (isExecute && retryReasonOf(error) === 'statement changed') return true;
  return kind !== 'utility' && kind !== 'ddl' && isProcedural !== true && !isFinal;
}

function startIn(
  transaction: Transaction | undefined,
  portal: Portal,
  write?: QueryWrite,
): Awaitable<void> {
  const { statement, params, cancellation: signal, beforeFirstRead, isLazy, isDeferred } = portal;
  const options = { transaction, write, signal, beforeFirstRead, isLazy, isDeferred };
  return andThen(statement.prepared.execute(params, options), startWith, portal);
}

const startWith = (result: StatementResult, portal: Portal): void => portal.start(result);

/** A query cannot be repeated once rows have been sent (R1), so the later reads of a long result must not conflict. */
function* startPinned(transaction: Transaction, portal: Portal): Task<void> {
  const starting = startIn(transaction, portal);
  if (starting instanceof Promise) yield starting;
  // The second batch shows whether the first was the last.
  for (let batches = portal.isLazy ? 1 : 2; batches > 0 && portal.isLive; batches--) {
    const filling = portal.fill();
    if (filling instanceof Promise) yield filling;
  }
  if (portal.isLive) yield* awaited(transaction.pin());
}
