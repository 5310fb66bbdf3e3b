import { awaited, perform, type Awaitable, type Task, type Value } from '@themisdb/base';
import type { StatementOptions, Timestamp } from '@themisdb/storage';
import { ActiveQuery } from './active-query.ts';
import { codeCallerOf } from './exec/let.ts';
import type { QueryExecution } from './exec/run.ts';
import { SubqueryTooLarge } from './exec/subquery.ts';
import type { ActiveQueryDeps, QueryHost } from './query-host.ts';
import { bytesOf, checkRows } from './result-limits.ts';
import type { Attempt, WriteAttempts } from './write-attempts.ts';

/**
 * A query that modifies data. It makes all its writes before it returns a row. Committing them, and repeating the query after a
 * conflict, is up to the owner of the transaction. If the query is an attempt of a `QueryWrite`, it waits to be told the outcome.
 */
export class WritingQuery extends ActiveQuery implements Attempt {
  commitTimestamp: Timestamp | undefined;
  readonly #write: WriteAttempts | undefined;

  constructor(host: QueryHost, deps: ActiveQueryDeps) {
    const write = deps.request.write as WriteAttempts | undefined;
    super(host, deps, write === undefined ? 'computing' : 'uncommitted');
    this.#write = write;
    // The selection of a write with `commitEvery` stands for its batches.
    write?.add(this, deps.settings, deps.request.step === undefined);
  }

  protected *run(): Task<void> {
    const { source } = this;
    source.open();
    const reading = source.read();
    let result = reading instanceof Promise ? yield* awaited(reading) : reading;
    if (source.isSmall) {
      const execution = source.execute();
      const write = (): Awaitable<Value[]> => perform(source.atOnce());
      const statement = this.#statementOf(execution);
      const writing = statement ? execution.transaction.statement(statement, write) : write();
      result = writing instanceof Promise ? yield* awaited(writing) : writing;
      execution.memory.charge(bytesOf(result));
    }
    result ??= yield* awaited(this.#writeInBatches());
    if (this.#write !== undefined) {
      // A kill or a timeout that has arrived by now prevents the commit.
      source.execution?.checkpoint();
      this.expose();
    }
    this.offer(result);
  }

  async #writeInBatches(): Promise<Value[]> {
    const { source } = this;
    // A query that reads the list of running ones finds itself there.
    this.expose();
    for (;;) {
      // A write in SQL's WITH clause can precede the subquery that makes the statement start again.
      const { joinableSubqueries } = source.prepared.executable.operators;
      const savepoint = joinableSubqueries.length > 0 ? source.transaction!.savepoint() : undefined;
      try {
        const execution = source.execute();
        const write = (): Promise<Value[]> => this.#collect(execution);
        const statement = this.#statementOf(execution);
        return await (statement ? execution.transaction.statement(statement, write) : write());
      } catch (error) {
        if (!(error instanceof SubqueryTooLarge)) throw error;
        savepoint?.rollback();
        source.restartWithJoins();
      } finally {
        savepoint?.release();
      }
    }
  }

  async #collect({ memory }: QueryExecution): Promise<Value[]> {
    const values: Value[] = [];
    for await (const batch of this.source.batches()) {
      for (const value of batch) values.push(value);
      memory.charge(bytesOf(batch));
      checkRows(values.length, this.source.prepared.plan, this.deps);
    }
    return values;
  }

  /** Describes the statement that the writes of the plan form, if they form one. */
  #statementOf(execution: QueryExecution): StatementOptions | undefined {
    const { statement } = this.source.prepared.executable;
    if (statement === undefined) return undefined;
    const { session, check, snapshot } = codeCallerOf(execution);
    const { writes, reportsRows } = statement;
    return { session, check, snapshot, writes, reportsRows, guard: execution.transaction.guard };
  }

  protected get conflictRetries(): number {
    return this.#write?.conflictRetries ?? 0;
  }

  // An attempt is reported when both it and its transaction have ended, so that its duration includes the commit.

  protected onEnd(error: unknown, runtimeMs: number): void {
    if (this.#write === undefined || this.commitTimestamp !== undefined)
      this.report(error, runtimeMs, this.#write?.lockWaitMs);
  }

  committed(timestamp: Timestamp, finalize: (rows: readonly Value[]) => readonly Value[]): void {
    this.commitTimestamp = timestamp;
    this.apply('commit');
    if (this.state === 'running') this.result = finalize(this.result!);
    else this.report(undefined, this.elapsedMs(), this.#write!.lockWaitMs);
  }

  failed(error: unknown): unknown {
    this.apply('rollback');
    this.report(error, this.elapsedMs(), this.#write!.lockWaitMs);
    return this.redacted(error);
  }

  discard(): void {
    this.apply('rollback');
  }
}
