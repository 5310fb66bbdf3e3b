import {
  andThen,
  backOff,
  hasCode,
  orElse,
  repeatWhile,
  throwIfAborted,
  type Awaitable,
  type Lease,
} from '@themisdb/base';
import { sqlError, sqlstateOf, type ParsedStatement, type pg } from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import { retryReasonOf } from '@themisdb/protocol';
import { isImmediate } from '../ddl/run-ddl.ts';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';
import type { Portal, SessionStatement } from './portal.ts';
import {
  haveSameColumns,
  type Declared,
  type PreparedStatement,
  type SqlRow,
  type StatementResult,
} from './statement.ts';
import type { BlockOwner, TransactionBlock } from './transaction-block.ts';
import { startNearData, type Ship } from './shipping.ts';
import { mayBeOutdatedDefinition } from './repeatable-errors.ts';

/** The session whose portals a `StatementRunner` runs. */
export interface RunnerOwner extends BlockOwner {
  readonly block: TransactionBlock;
  readonly catalog: SessionCatalog;
  readonly lease: () => Lease;
  /** Sets the consistency of the next reads. `mayLag` applies the setting `themis.consistency`. */
  arrive(mayLag: boolean): void;
  syncCatalog(which?: 'all' | 'known'): Awaitable<void>;
  prepareParsed(
    source: string,
    parsed: ParsedStatement | undefined,
    declared: Declared,
  ): Awaitable<SessionStatement>;
  /** Runs a statement on the leader of the catalog shard. Returns undefined if the session is already there. */
  forward(parsed: ParsedStatement): Promise<StatementResult> | undefined;
}

/** Called before each attempt of a statement that uses data or changes the schema, also within EXECUTE, DECLARE and COPY. */
export type BeforeStatement = (
  kind: 'read' | 'write' | 'schema',
  text: string,
) => Promise<void> | undefined;

interface Opening {
  readonly portal: Portal;
  readonly attempt: number;
  /** The version of the catalog when the attempt began. */
  readonly version: number;
}

const attemptsMax = 40;
/** With `attemptsMax`, a statement waits for memory for about a minute. */
const backOffMs = { base: 20, max: 4000 };

/**
 * Starts portals, each in the transaction that it needs. Outside a transaction block, a batch is atomic:
 *
 * - If only its last statement writes, that statement runs in autocommit mode, and is retried after a conflict.
 * - Otherwise the first write begins an implicit transaction, which the end of the batch commits.
 * - DDL, and a statement that takes locks, always run in a transaction.
 */
export class StatementRunner {
  readonly #owner: RunnerOwner;
  readonly #beforeStatement: BeforeStatement | undefined;
  readonly #ship: Ship | undefined;
  #hasWritten = false;
  #hasQueried = false;
  #isLast = false;
  #executed = 0;

  constructor(owner: RunnerOwner, beforeStatement?: BeforeStatement, ship?: Ship) {
    this.#ship = ship;
    this.#beforeStatement = beforeStatement;
    this.#owner = owner;
  }

  /** Whether the transaction has changed data or the schema. */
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

  /** @param isLast Whether the batch is known to end with this statement. */
  beginStatement(isLast: boolean): void {
    this.#isLast = isLast;
    this.#executed++;
  }

  endBatch(): void {
    this.#executed = 0;
  }

  endTransaction(): void {
    this.#hasQueried = this.#hasWritten = false;
  }

  /** Starts a portal and computes its first rows. It starts again after an outdated definition or an overload. */
  open(portal: Portal, attempt: number = 1): Awaitable<void> {
    const { version } = this.#owner.access.database.store.catalog();
    return orElse(this.#startAndFill, this.#reopen, { portal, attempt, version });
  }

  readonly #startAndFill = ({ portal }: Opening): Awaitable<void> =>
    andThen(this.start(portal), this.#fillStarted, portal);

  readonly #fillStarted = (_: void, portal: Portal): Awaitable<void> => this.fill(portal);

  readonly #reopen = async (
    error: unknown,
    { portal, attempt, version }: Opening,
  ): Promise<void> => {
    const { kind } = portal.statement.prepared;
    if (portal.statement.prepared.isProcedural === true) throw error;
    if (attempt === attemptsMax || kind === 'utility' || kind === 'ddl') throw error;
    portal.discardRows();
    if (this.#isOverload(error)) await this.#backOff(attempt);
    else if (!(await this.#refresh(portal, error, version))) throw error;
    return await this.open(portal, attempt + 1);
  };

  /** Whether others hold the memory that a statement has lacked. PostgreSQL's clients do not retry, unlike the SDKs. */
  #isOverload(error: unknown): boolean {
    const { isConnection, memory, access } = this.#owner;
    if (
      !isConnection ||
      !hasCode(error, 'TOO_MANY_REQUESTS') ||
      error.details['limit'] !== 'memory'
    )
      return false;
    const { queries } = access.database;
    return queries.memory.used - memory.used > Math.max(memory.used, queries.memory.max / 8);
  }

  #backOff(attempt: number): Promise<void> {
    const { caller, database } = this.#owner.access;
    return caller.wait(backOff(database.env, attempt, backOffMs));
  }

  /** Returns whether an outdated definition may have caused an error. */
  async #refresh(portal: Portal, error: unknown, catalogVersion: number): Promise<boolean> {
    const owner = this.#owner;
    const { source, parsed, prepared, prepareAsWritten } = portal.statement;
    if (retryReasonOf(error) === 'result type changed' && prepareAsWritten !== undefined) {
      const asWritten = await prepareAsWritten();
      if (!portal.mayChangeColumns && !haveSameColumns(asWritten.prepared, prepared)) return false;
      portal.statement = asWritten;
      return true;
    }
    if (retryReasonOf(error) === 'result type changed' && portal.mayChangeColumns) {
      portal.statement = await owner.prepareParsed(source, parsed, prepared.parameterTypes);
      return true;
    }
    if (!owner.block.isReadCommitted || !mayBeOutdatedDefinition(error)) return false;
    await owner.syncCatalog(sqlstateOf(error).startsWith('42') ? 'all' : 'known');
    return owner.access.database.store.catalog().version !== catalogVersion;
  }

  /** Starts a portal, possibly on behalf of the running one. */
  start(portal: Portal): Awaitable<void> {
    const {
      prepared: { kind },
      parsed,
      isSessionCommand,
    } = portal.statement;
    if (isSessionCommand || kind === 'utility') return this.#start(portal);
    const waiting = this.#beforeStatement?.(
      kind === 'ddl' ? 'schema' : kind === 'write' || kind === 'call' ? 'write' : 'read',
      parsed!.text,
    );
    return waiting === undefined ? this.#start(portal) : waiting.then(() => this.#start(portal));
  }

  #start(portal: Portal): Awaitable<void> {
    const owner = this.#owner;
    const { block } = owner;
    const { prepared, parsed, isSessionCommand } = portal.statement;
    const { kind } = prepared;
    owner.arrive(kind === 'read' && !block.isExplicit);
    if (isSessionCommand || block.joined !== undefined) return startIn(block.joined, portal);
    block.mustNotBeAborted();
    const { tree } = parsed!;
    const { isAlone } = this;
    if ('LockStmt' in tree && isAlone)
      throw sqlError('25P01', 'LOCK TABLE can only be used in transaction blocks');
    if (kind !== 'read' && kind !== 'utility') {
      if (kind !== 'call') this.#mustBeWritable(tree);
      this.#hasWritten = true;
    }
    this.#hasQueried ||= !('LockStmt' in tree);
    if (kind === 'ddl' || 'LockStmt' in tree) block.escalate();
    if (kind === 'ddl') return this.#startSchemaChange(portal, isAlone);
    const isOutside =
      kind === 'utility' ||
      (kind === 'read' && block.isTransparent) ||
      (!block.hasBegun && !this.#needsTransaction(prepared));
    if (!isOutside) return this.#startInTransaction(portal, isAlone);
    if (isAlone && this.#mayShip(portal)) return this.#startNearData(portal);
    return kind === 'write' ? this.#autocommit(portal) : startIn(undefined, portal);
  }

  /** Does for a statement that writes without a portal what `start` does for the others. */
  async beginWrite({ text, tree }: ParsedStatement): Promise<void> {
    await this.#beforeStatement?.('write', text);
    this.#mustBeWritable(tree);
    this.#hasWritten = this.#hasQueried = true;
    await this.materialize(usesTransaction);
  }

  #mayShip(portal: Portal): boolean {
    const { access, portals, catalog } = this.#owner;
    return (
      access.database.store.placement !== undefined &&
      this.#ship !== undefined &&
      portals.running === portal &&
      portal.statement.prepared.portableSignature !== undefined &&
      (access.caller.consistency?.maxLagMs ?? 0) === 0 &&
      catalog.usedTemporarySchema === undefined
    );
  }

  #startNearData(portal: Portal): Promise<void> {
    return startNearData(this.#owner, portal, this.#ship!, () =>
      portal.statement.prepared.kind === 'write'
        ? this.#autocommit(portal)
        : andThen(startIn(undefined, portal), this.#fillStarted, portal),
    );
  }

  #autocommit(portal: Portal): Awaitable<void> {
    const { block } = this.#owner;
    return orElse(
      () => this.#runToEnd(undefined, portal),
      (error) => {
        // Optimistic retries can run out on a hot row, but READ COMMITTED promises no serialization failures.
        if (!hasCode(error, 'WRITE_CONFLICT') || !block.isReadCommitted) throw error;
        return this.#startInTransaction(portal, true);
      },
    );
  }

  async #startSchemaChange(portal: Portal, isAlone: boolean): Promise<void> {
    const owner = this.#owner;
    const parsed = portal.statement.parsed!;
    await owner.access.database.store.syncCatalog();
    if (!isImmediate(parsed.tree, owner.catalog, isAlone))
      return await this.#startInTransaction(portal, isAlone);
    const result = await owner.forward(parsed);
    return result === undefined ? await startIn(undefined, portal) : portal.start(result);
  }

  #startInTransaction(portal: Portal, isAlone: boolean): Awaitable<void> {
    const { block } = this.#owner;
    const { kind } = portal.statement.prepared;
    if (!block.hasBegun) {
      this.#owner.arrive(false);
      return andThen(block.begin(isAlone), this.#startInTransaction.bind(this, portal, isAlone));
    }
    portal.usesTransaction = true;
    if (kind === 'read' && !block.isReadCommitted) return block.use(startIn, portal);
    // Open cursors must see neither the writes nor the snapshot of this statement.
    return andThen(this.materialize(usesTransaction), this.#runInBlock, portal);
  }

  readonly #runInBlock = (_: void, portal: Portal): Awaitable<void> => {
    const { kind } = portal.statement.prepared;
    if (portal.statement.prepared.isProcedural === true) return this.#runProcedural(portal);
    return this.#owner.block.run(kind === 'read' ? startReading : this.#runToEnd, portal, kind);
  };

  async #runProcedural(portal: Portal): Promise<void> {
    const { block } = this.#owner;
    const { statement, params, cancellation: signal } = portal;
    const mayCommit = !block.isExplicit && !this.isInBatch;
    const transaction = await block.use((own) => own);
    portal.start(await statement.prepared.execute(params, { transaction, signal, mayCommit }));
  }

  /** Continues a procedure after its COMMIT or ROLLBACK. */
  beginNextTransaction(): Awaitable<void> {
    const owner = this.#owner;
    owner.block.admitStatement(false);
    owner.arrive(false);
    this.#hasWritten = true;
    return owner.block.begin(true);
  }

  /** A write takes its full effect, however few of its rows the client fetches. */
  readonly #runToEnd = (transaction: Transaction | undefined, portal: Portal): Awaitable<void> =>
    andThen(startIn(transaction, portal), materializeStarted, portal, this.#owner.lease);

  #needsTransaction({ kind, needsTransaction }: PreparedStatement): boolean {
    const { block, parameters, advisoryLocks } = this.#owner;
    if (block.isExplicit || kind === 'lock' || kind === 'call' || needsTransaction === true)
      return true;
    if (kind === 'read')
      return !this.#isLast && parameters.get('transaction_isolation') === 'serializable';
    // Only a transaction observes lock_timeout and session_replication_role, and presents the advisory locks at its commit.
    return (
      !this.#isLast ||
      parameters.get('lock_timeout') !== '0' ||
      !advisoryLocks.isEmpty ||
      block.skipsForeignKeys
    );
  }

  #mustBeWritable(tree: pg.Node): void {
    if (this.#owner.parameters.get('transaction_read_only') !== 'on') return;
    const [verb = 'a write'] =
      /^(Insert|Update|Delete|Merge)/
        .exec(Object.keys(tree)[0]!)
        ?.map((word) => word.toUpperCase()) ?? [];
    throw sqlError('25006', `cannot execute ${verb} in a read-only transaction`);
  }

  /** Computes the remaining rows of the matching cursors. */
  materialize(matches: (portal: Portal) => boolean): Awaitable<void> {
    const portal = this.#owner.portals.findLive(matches);
    return portal && this.#materialize(portal).then(this.materialize.bind(this, matches));
  }

  /** Before a commit, materializes the cursors `WITH HOLD`, and closes the other portals. */
  readonly holdCursors = (): Awaitable<void> =>
    andThen(this.materialize(wantsHold), this.#closeUnheld);

  readonly #closeUnheld = (): void => this.#owner.portals.closeWhere(wantsNoHold);

  async #materialize(portal: Portal): Promise<void> {
    const { access, lease } = this.#owner;
    portal.cancellation.follow(access.caller.signal);
    try {
      await this.#continue(portal, () => portal.materialize(lease));
    } catch (error) {
      throwIfAborted(portal.cancellation);
      throw error;
    } finally {
      portal.cancellation.end();
    }
  }

  /** Computes rows until the portal has some, or has ended. */
  fill(portal: Portal): Awaitable<void> {
    return repeatWhile(needsRows, this.#fillOnce, portal);
  }

  readonly #fillOnce = (portal: Portal): Awaitable<void> => this.#continue(portal, fillPortal);

  #continue(
    portal: Portal,
    work: (transaction: unknown, portal: Portal) => Awaitable<void>,
  ): Awaitable<void> {
    return portal.usesTransaction ? this.#owner.block.use(work, portal) : work(undefined, portal);
  }

  /** Returns the next rows of another portal than the running one, or undefined at its end. */
  async fetch(portal: Portal, rowsMax: number): Promise<readonly SqlRow[] | undefined> {
    if (!portal.hasStarted) await this.start(portal);
    await this.fill(portal);
    return portal.hasBufferedRows ? portal.take(rowsMax) : undefined;
  }
}

const usesTransaction = (portal: Portal): boolean => portal.usesTransaction;

const wantsHold = ({ hold }: Portal): boolean => hold === 'wanted';
const wantsNoHold = ({ hold }: Portal): boolean => hold === 'no';
const needsRows = (portal: Portal): boolean => portal.isLive && !portal.hasBufferedRows;
const fillPortal = (_: unknown, portal: Portal): Awaitable<void> =>
  portal.isLive ? portal.fill() : undefined;
const startPortal = (rows: StatementResult, portal: Portal): void => portal.start(rows);
const materializeStarted = (_: void, portal: Portal, lease: () => Lease): Awaitable<void> =>
  portal.materialize(lease);

function startIn(transaction: Transaction | undefined, portal: Portal): Awaitable<void> {
  const { statement, params, cancellation: signal, beforeFirstRead, isCursor } = portal;
  return andThen(
    statement.prepared.execute(params, { transaction, signal, beforeFirstRead, isLazy: isCursor }),
    startPortal,
    portal,
  );
}

/** A statement cannot be repeated once rows have been sent, so the later reads of a long result must not conflict. */
function startReading(transaction: Transaction, portal: Portal): Awaitable<void> {
  const first = andThen(startIn(transaction, portal), fillPortal, portal);
  const filling = portal.isCursor ? first : andThen(first, fillPortal, portal);
  return andThen(filling, () => (portal.isLive ? transaction.pin() : undefined));
}
