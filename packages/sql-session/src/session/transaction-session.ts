import { hasCode, isThemisError, type Awaitable } from '@themisdb/base';
import {
  abortedTransaction,
  type Caller,
  type ClientTransaction,
  type TransactionSql,
} from '@themisdb/database';
import { themisError, type SqlResponse } from '@themisdb/protocol';
import { sqlError, sqlstateOf } from '@themisdb/sql';
import type { SessionSettings, Timestamp, Transaction } from '@themisdb/storage';
import type { SqlEngine } from './engine.ts';
import { boundaryOf, runScript, statementsOf } from './json-script.ts';
import { RequestSession, settingsOf, type SqlRequest } from './request-session.ts';

/**
 * The SQL session of a transaction that a client has begun through the HTTP or the embedded API. It behaves like a
 * connection between BEGIN and COMMIT, and ends with the transaction.
 */
export class TransactionSession extends RequestSession implements TransactionSql {
  #commit: (() => Promise<Timestamp>) | undefined;
  #committed: Promise<Timestamp> | undefined;
  /** The conflict that has ended the transaction. If the caller catches it, the next call must still cause a retry. */
  #conflict: Error | undefined;

  /** @param settings Those that stored code has left behind in earlier calls. */
  constructor(
    engine: SqlEngine,
    transaction: Transaction,
    { owner, isolation }: ClientTransaction,
    first: SqlRequest,
    settings?: SessionSettings,
  ) {
    if (transaction.state !== 'open') throw ended();
    super(engine, owner, first, []);
    const { activity, parameters, block } = this.session;
    if (settings !== undefined) parameters.adopt(settings);
    // Calls outside SQL have the same `now()`.
    activity.transactionStartMs = transaction.fixStartMs?.();
    parameters.set(
      'transaction_isolation',
      isolation === 'snapshot' ? 'repeatable read' : 'serializable',
      true,
    );
    if (transaction.readOnly) parameters.set('transaction_read_only', 'on', true);
    block.borrow(transaction, {
      type: 'client',
      commit: () => (this.#committed = this.#commit!()),
    });
  }

  awaitReleases(): Promise<void> | undefined {
    return this.session.awaitReleases();
  }

  get caller(): Caller {
    return this.session.access.caller;
  }

  get schemaTransaction(): Transaction | undefined {
    return this.session.access.schemaTransaction;
  }

  /** The settings of the request last until the end of the transaction, like those of SET. */
  async runSql(caller: Caller, request: SqlRequest): Promise<SqlResponse> {
    const { session } = this;
    this.#mustBeOpen();
    // A session that stored code has opened gets its monitor from the first statement.
    session.monitor = request.monitor ?? session.monitor;
    return await this.serve(caller, request, async () => {
      try {
        const all = await statementsOf(session, request);
        const boundary = all.find(boundaryOf);
        if (boundary !== undefined)
          throw sqlError(
            '2D000',
            'BEGIN, COMMIT and ROLLBACK cannot be used in a transaction of this API',
            {
              location: boundary.offset,
              hint: 'End the transaction through the API, use a savepoint, or run the script outside the transaction.',
            },
          );
        for (const [name, value] of settingsOf(request)) session.changeSetting(name, value, true);
        return await runScript(this, all, request);
      } catch (error) {
        session.fail();
        throw this.#reported(asLostIfTransient(error));
      }
    });
  }

  async run<Result>(
    caller: Caller,
    work: (transaction: Transaction) => Awaitable<Result>,
  ): Promise<Result> {
    const { session } = this;
    const { block, runner, parameters } = session;
    this.#mustBeOpen();
    return await this.serve(caller, undefined, async () => {
      block.admitStatement(false);
      session.arrive(false);
      await runner.materializeCursors();
      const transaction = block.transaction!;
      const { writes } = transaction;
      const settings = parameters.mark();
      let result: Result;
      try {
        result = await block.run(work);
      } catch (error) {
        parameters.rollBackTo(settings);
        throw this.#reported(error);
      }
      if (transaction.writes === writes || parameters.get('transaction_read_only') !== 'on')
        return result;
      session.fail();
      throw sqlError('25006', 'cannot write in a read-only transaction');
    });
  }

  async commit(caller: Caller, commit: () => Promise<Timestamp>): Promise<Timestamp> {
    this.#mustBeOpen();
    if (this.session.block.state === 'failed') throw abortedTransaction();
    this.#commit = commit;
    await this.serve(caller, undefined, () => this.session.commit());
    return await this.#committed!;
  }

  /** Returns the error to report. A deadlock ends the transaction like any conflict, so that its caller runs it again. */
  #reported(thrown: unknown): unknown {
    const { transaction } = this.session.block;
    let error = thrown;
    if (isThemisError(thrown) && sqlstateOf(thrown) === '40P01') {
      transaction?.rollback();
      const { message, details } = thrown;
      error = themisError('WRITE_CONFLICT', {
        message: `${message}; run the transaction again`,
        details,
      });
    }
    if (hasCode(error, 'WRITE_CONFLICT') && transaction?.state !== 'open') this.#conflict = error;
    return error;
  }

  #mustBeOpen(): void {
    const { block, engine } = this.session;
    engine.database.mustBeOpen();
    if (block.state === 'closed') throw ended();
    if (this.#conflict !== undefined) throw this.#conflict;
    block.mustNotBeAborted();
    if (!block.hasBegun) throw abortedTransaction();
  }
}

function ended(): Error {
  return themisError('TRANSACTION_ENDED', {
    message: 'the transaction has ended; await each of its calls, or begin another one',
  });
}

/** The SDKs repeat a request after an outage or an overload, but now they have to repeat the whole transaction. */
function asLostIfTransient(error: unknown): unknown {
  if (!isThemisError(error) || !error.retryable || error.kind === 'conflict') return error;
  return themisError('TRANSACTION_LOST', {
    message: `${error.message}; begin the transaction again`,
    details: error.details,
    cause: error,
  });
}
