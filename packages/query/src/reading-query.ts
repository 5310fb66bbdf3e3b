import {
  awaited,
  hasCode,
  isThemisError,
  type Awaitable,
  type Task,
  type Value,
} from '@themisdb/base';
import { fieldsOf, Values } from '@themisdb/columnar';
import { routingParameterOf, type RoutingParameter } from '@themisdb/planner';
import { validatedError } from '@themisdb/storage';
import { ActiveQuery } from './active-query.ts';
import { SubqueryTooLarge } from './exec/subquery.ts';
import type { ActiveQueryDeps, QueryHost } from './query-host.ts';
import { bytesOf, checkRows, mustStillRead, pinSnapshot, renewDeadline } from './result-limits.ts';
import type { ColumnBatches } from './row-source.ts';

const batchBytesMax = 8 * 2 ** 20;

/** A query that only reads. It streams its results, and starts again after a conflict unless it has delivered a batch. */
export class ReadingQuery extends ActiveQuery {
  readonly commitTimestamp = undefined;
  /** Undefined if the whole result was there at the start. */
  #stream: AsyncIterableIterator<Value[]> | undefined;
  #conflictRetries = 0;

  constructor(host: QueryHost, deps: ActiveQueryDeps) {
    super(host, deps, 'computing');
  }

  protected *run(): Task<void> {
    const transaction = this.source.open();
    try {
      // A shard's snapshot is otherwise taken by its first read, which would see what has committed since DECLARE.
      if (this.deps.request.isDeferred === true) yield* awaited(transaction.pin());
      const reading = this.source.read();
      const result = reading instanceof Promise ? yield* awaited(reading) : reading;
      if (result !== undefined) {
        const validating = this.#ownsTransaction ? transaction.validate() : undefined;
        if (validating !== undefined) yield validating;
        return this.offer(result);
      }
    } catch (error) {
      // Nobody asks a killed query for a batch, but its caller should learn that it has waited for a shard in vain.
      if (this.killError !== undefined && isThemisError(error) && error.kind === 'unavailable')
        throw error;
      // The first batch reports the error, or restarts the query.
      return this.#offerStream({ error });
    }
    this.source.execute();
    this.#offerStream();
  }

  /** If the caller has supplied the transaction, then validating and repeating the reads is up to the caller. */
  get #ownsTransaction(): boolean {
    return this.deps.request.transaction === undefined;
  }

  #offerStream(failedStart?: Failure): void {
    this.#stream = this.#deliver(failedStart);
    this.pause();
    this.expose();
  }

  async *#deliver(failedStart: Failure | undefined): AsyncIterableIterator<Value[]> {
    const { source, deps } = this;
    const { request, settings } = deps;
    const isStrict = request.consistency?.isStrict === true;
    const mark = request.sql?.session?.markStatement();
    try {
      this.resume();
      for (let failure = failedStart; ;) {
        if (failure !== undefined) await this.#restartAfter(failure.error);
        mark?.beginAttempt();
        const { plan } = source.prepared;
        const transaction = source.transaction!;
        const execution = source.execution!;
        const batchSize = request.isLazy === true && execution.isRowByRow ? 1 : settings.batchSize;
        const batchBytes = this.#batchBytes;
        let pending: Value[] = [];
        // A batch stays charged to the query until the consumer asks for the next one.
        const held = execution.memory.open();
        try {
          for await (const batch of source.batches()) {
            checkRows(this.rowsDelivered + pending.length + batch.length, plan, deps);
            held.charge(bytesOf(batch));
            pending = pending.length === 0 ? batch : pending.concat(batch);
            while (pending.length >= batchSize || (pending.length > 0 && held.used > batchBytes)) {
              if (this.#ownsTransaction && !isStrict && this.rowsDelivered === 0)
                await pinSnapshot(transaction, plan, request.namespace, execution);
              const validating = this.#validate(isStrict);
              if (validating !== undefined) await validating;
              const ready = pending.length <= batchSize ? pending : pending.slice(0, batchSize);
              pending = ready === pending ? [] : pending.slice(batchSize);
              yield this.handOver(ready);
              this.resume();
              renewDeadline(deps, this.host);
              mustStillRead(plan, transaction);
              held.release(
                Math.round((held.used * ready.length) / (ready.length + pending.length)),
              );
            }
          }
          const validating = this.#validate(isStrict);
          if (validating !== undefined) await validating;
        } catch (error) {
          failure = { error };
          continue;
        }
        if (pending.length > 0) {
          yield this.handOver(pending);
          this.resume();
        }
        return this.apply('finish');
      }
    } catch (error) {
      this.fail(error);
    } finally {
      mark?.end();
      this.apply('finish');
    }
  }

  /** Unless the caller has chosen their size, batches of large rows end early. */
  get #batchBytes(): number {
    const { request, settings } = this.deps;
    if (request.options?.batchSize !== undefined) return Infinity;
    return Math.min(batchBytesMax, settings.memoryLimit / 4);
  }

  /** Validates the reads so far. A strict query has made all its reads before its first batch. */
  #validate(isStrict: boolean): Promise<void> | undefined {
    if (!this.#ownsTransaction || (isStrict && this.rowsDelivered > 0)) return undefined;
    return this.source.transaction!.validate();
  }

  /** Begins a new execution, or throws if the query must not start again. */
  async #restartAfter(thrown: unknown): Promise<void> {
    const { source } = this;
    if (thrown instanceof SubqueryTooLarge) source.restartWithJoins();
    else {
      if (!this.#ownsTransaction) throw thrown;
      const error = await validatedError(source.transaction!, thrown);
      const mayRestart =
        this.rowsDelivered === 0 && this.#conflictRetries < this.deps.settings.conflictRetriesMax;
      if (!mayRestart || !hasCode(error, 'WRITE_CONFLICT')) throw error;
      this.#conflictRetries++;
      source.restart(this.#conflictRetries + 1);
    }
    source.execute();
  }

  override next(): Awaitable<Value[] | undefined> {
    if (this.#stream === undefined) return super.next();
    return this.#stream.next().then(({ value }) => value as Value[] | undefined);
  }

  protected override openBatches(): AsyncIterableIterator<Value[]> {
    return this.#stream ?? super.openBatches();
  }

  async *columns(): ColumnBatches {
    if (!this.source.hasColumns) {
      for await (const rows of this.batches())
        yield { length: rows.length, vectors: fieldsOf(new Values(rows)) };
      return;
    }
    this.resume();
    for await (const batch of this.source.columns()) {
      yield batch;
      renewDeadline(this.deps, this.host);
    }
  }

  override close(): Promise<void> {
    // The consumer of `batches` ends the stream.
    if (this.#stream === undefined || !this.hasBatches) return super.close();
    this.hasBatches = false;
    return this.#stream.return!().then(() => super.close());
  }

  protected onEnd(error: unknown, runtimeMs: number): void {
    this.report(error, runtimeMs);
  }

  protected get conflictRetries(): number {
    return this.#conflictRetries;
  }

  get routingParameter(): RoutingParameter | undefined {
    return routingParameterOf(this.source.prepared.plan);
  }
}

interface Failure {
  readonly error: unknown;
}
