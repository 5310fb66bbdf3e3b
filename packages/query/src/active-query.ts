import { partialStandbyWarning } from '@themisdb/catalog';
import { Columns, fieldsOf, Values } from '@themisdb/columnar';
import {
  andThen,
  awaited,
  isThemisError,
  perform,
  type Awaitable,
  type Task,
  type Value,
} from '@themisdb/base';
import { adviceText, themisError, type QueryAdvice } from '@themisdb/protocol';
import { ringRangeOfPrefix, type TokenRange } from '@themisdb/sharding';
import type { Timestamp, Transaction } from '@themisdb/storage';
import {
  type QueryWarning,
  outlineOf,
  explainPlan,
  explanationValue,
  readsOneValue,
  routingParameterOf,
  type RoutingParameter,
  type Pipeline,
  decisiveAttributes,
} from '@themisdb/planner';
import { valueBytes } from '@themisdb/expression';
import type {
  FinishedQuery,
  QueryProfile,
  QueryRun,
  QueryStats,
  RunningQuery,
} from './contract/query-engine.ts';
import { isSingleRow, openColumns, openResults, singleResult, streamOf } from './exec/chain.ts';
import { codeCallerOf } from './exec/let.ts';
import { HeldMemory } from './exec/memory.ts';
import { profileOf, Profiler } from './exec/profile.ts';
import { QueryExecution, asQueryError, killed } from './exec/run.ts';
import { withhold } from './exec/spill/spool.ts';
import { SubqueryTooLarge } from './exec/subquery.ts';
import type { Prepared } from './plan-cache.ts';
import type { Row } from './exec/operator.ts';
import { type ActiveQueryDeps, type QueryHost } from './query-host.ts';
import { QueryRestarts } from './query-restarts.ts';
import type { Attempt, WriteAttempts } from './write-attempts.ts';

const batchBytesMax = 8 * 2 ** 20;

/** Implements `QueryRun`: manages a query's snapshot, batches and cancellation. See also `QueryRestarts` and `WriteAttempts`. */
export class ActiveQuery implements QueryRun, Attempt {
  readonly id: string;
  readonly modifies: boolean;
  /** A restart replaces it. */
  prepared: Prepared;
  readonly #host: QueryHost;
  readonly #deps: ActiveQueryDeps;
  readonly #link: ReturnType<QueryHost['running']['add']> | undefined;
  /** Set while the query is an attempt whose transaction has not ended. Its end is reported only after that. */
  #pendingWrite: WriteAttempts | undefined;
  readonly #startedWallMs: number;
  readonly #onAbort: () => void = this.kill.bind(this);
  #execution: QueryExecution | undefined;
  #transaction: Transaction | undefined;
  #stream: AsyncIterableIterator<Value[]> | undefined;
  /** The whole result, if it is not streamed. */
  #result: readonly Value[] | undefined;
  #hasBatches = true;
  #profiler: Profiler | undefined;
  #state: 'running' | 'finished' | 'failed' = 'running';
  #killed = false;
  #busy = false;
  #rows = 0;
  /** Most queries neither restart nor wait. */
  #restartsMade: QueryRestarts | undefined;
  readonly #volatileCallsAtStart: number | undefined;
  #endMs: number | undefined;
  #finalStats: QueryStats | undefined;
  /** The time for which the consumer has held earlier batches, and when it received the one that it holds now. */
  #idleMs = 0;
  #idleSinceMs: number | undefined;
  #commitTimestamp: Timestamp | undefined;

  constructor(host: QueryHost, deps: ActiveQueryDeps) {
    this.#host = host;
    const write = (this.#pendingWrite = deps.request.write as WriteAttempts | undefined);
    this.#link = write === undefined ? host.running.add(this) : undefined;
    // The selection of a write with `commitEvery` stands for its batches.
    write?.add(this, deps.settings, deps.request.step === undefined);
    this.id = deps.settings.name.id;
    this.prepared = deps.prepared;
    this.modifies = deps.prepared.plan.modifies;
    this.#deps = deps;
    this.#volatileCallsAtStart = deps.request.sql?.session?.volatileCalls;
    this.#startedWallMs = deps.settings.env.clock.nowMs();
    deps.request.signal?.addEventListener('abort', this.#onAbort);
  }

  /** Starts a read-only query, or runs a modifying query to completion. Only the latter can return a promise. */
  start(): Promise<void> | undefined {
    try {
      if (this.prepared.ast.mode === 'explain')
        this.#result = [explanationValue(explainPlan(this.prepared, this.#host.statistics))];
      else if (this.modifies) return perform(this.#modify()) as Promise<void> | undefined;
      else {
        const execution = this.#newExecution();
        const isStreamed =
          this.#deps.cached !== undefined || !isSingleRow(this.prepared.program.chain, execution);
        if (isStreamed) this.#stream = this.#deliver(execution);
      }
    } catch (error) {
      this.#fail(error);
    }
    return undefined;
  }

  #fail(error: unknown): never {
    this.#end('failed', error);
    throw this.#redacted(error);
  }

  #redacted(error: unknown): unknown {
    return asQueryError(this.#transaction?.guard?.redact(error) ?? error);
  }

  next(): Awaitable<Value[] | undefined> {
    if (this.#stream !== undefined)
      return this.#stream.next().then(({ value }) => value as Value[] | undefined);
    if (this.#idleSinceMs !== undefined) this.#resume();
    if (this.#result === undefined) return this.#readSingleRow();
    const from = this.#rows;
    if (from < this.#result.length)
      return this.#handOver(this.#result.slice(from, from + this.#deps.settings.batchSize));
    this.#end('finished');
    return undefined;
  }

  /** A row that is cached and needs no validation is returned without a promise. */
  #readSingleRow(): Awaitable<Value[] | undefined> {
    if (this.#killed) throw killed(this.#abortReason);
    this.#busy = true;
    let reading: Awaitable<Value[]>;
    try {
      // If the caller supplied the transaction, validating its reads is up to the caller.
      const own = this.#deps.request.transaction === undefined ? this.#transaction : undefined;
      reading = andThen(this.#allValues(this.#execution!), validated, own);
    } catch (error) {
      reading = Promise.reject(error as Error);
    }
    if (reading instanceof Promise) return this.#awaitSingleRow(reading);
    this.#result = reading;
    return this.next();
  }

  async #awaitSingleRow(reading: Promise<Value[]>): Promise<Value[] | undefined> {
    try {
      this.#result = await reading;
    } catch (thrown) {
      await this.#restartAfter(thrown).catch((error: unknown) => this.#fail(error));
    }
    return this.next();
  }

  batches(): AsyncIterableIterator<Value[]> {
    if (!this.#hasBatches)
      throw themisError('BAD_REQUEST', {
        message: 'The batches of a query can only be read once.',
      });
    this.#hasBatches = false;
    return this.#stream ?? this.#deliverResult();
  }

  get decisiveAttributes(): readonly string[] | undefined {
    return decisiveAttributes(this.prepared.plan.root);
  }

  get callsVolatileCode(): boolean {
    const { definitions = [] } = this.prepared.plan;
    return definitions.some(({ sql }) => sql?.routine?.volatility === 'volatile');
  }

  async *columns(): ReturnType<NonNullable<QueryRun['columns']>> {
    const { chain, joinableSubqueries } = this.prepared.program;
    // Only `batches` can start again, which a large subquery may demand.
    if (joinableSubqueries.length > 0) {
      for await (const rows of this.batches())
        yield { length: rows.length, vectors: fieldsOf(new Values(rows)) };
      return;
    }
    const row = this.#firstRow();
    this.#busy = true;
    for await (const batch of openColumns(
      chain,
      streamOf([row]),
      this.#execution!,
      { row },
      false,
    )) {
      if (batch.length === 0) continue;
      const results = (batch instanceof Columns ? batch : Columns.of(batch)).column(chain.result!);
      yield { length: batch.length, vectors: fieldsOf(results) };
      this.#renewDeadline();
    }
  }

  async all(): Promise<Value[]> {
    const out: Value[] = [];
    for await (const batch of this.batches()) for (const value of batch) out.push(value);
    return out;
  }

  get state(): 'running' | 'finished' | 'failed' {
    return this.#state;
  }

  get stats(): QueryStats {
    if (this.#finalStats !== undefined) return this.#finalStats;
    const execution = this.#execution;
    const counters = execution?.counters;
    const { request, cached } = this.#deps;
    let stats: QueryStats = {
      scannedFull: counters?.scannedFull ?? 0,
      scannedIndex: counters?.scannedIndex ?? 0,
      filtered: counters?.filtered ?? 0,
      documentLookups: counters?.documentLookups ?? 0,
      writesExecuted: counters?.writesExecuted ?? 0,
      writesIgnored: counters?.writesIgnored ?? 0,
      conflictRetries: (this.#write ?? this.#restartsMade)?.conflictRetries ?? 0,
      rowsReturned: this.#rows,
      executionTimeMs: this.#runtimeMs(),
      peakMemoryUsage: execution?.memory.peak ?? 0,
      planCached: this.#deps.prepared.cached,
    };
    const spilledBytes = counters?.spilledBytes ?? 0;
    if (spilledBytes > 0) stats = { ...stats, spilledBytes };
    return request.options?.cache === true
      ? { ...stats, resultCache: cached?.use ?? 'bypass' }
      : stats;
  }

  get routingParameter(): RoutingParameter | undefined {
    return this.modifies ? undefined : routingParameterOf(this.prepared.plan);
  }

  get warnings(): readonly QueryWarning[] {
    return this.#execution?.warnings ?? [];
  }

  get signedZeros(): boolean | undefined {
    return this.#deps.request.options?.signedZeros;
  }

  get fullCount(): number | undefined {
    const counts = this.prepared.plan.root.some((node) => node.type === 'limit' && node.fullCount);
    if (!counts || this.#state !== 'finished') return undefined;
    return this.#execution?.counters.fullCount;
  }

  get profile(): QueryProfile | undefined {
    if (this.#profiler === undefined || this.#state !== 'finished') return undefined;
    const { planMs } = this.#deps;
    const executeMs = this.#runtimeMs() - planMs;
    const explanation = explainPlan(this.prepared, this.#host.statistics);
    const profile = profileOf(explanation, this.#profiler, { planMs, executeMs });
    const advice = this.#advice();
    if (advice.length === 0) return profile;
    const lines = advice.map((each) => `advice: ${adviceText(each, this.#deps.request.namespace)}`);
    return { ...profile, planText: [profile.planText, ...lines].join('\n'), advice };
  }

  #advice(): QueryAdvice[] {
    const { scannedFull, scannedIndex } = this.stats;
    return this.#host.advise(this.prepared, scannedFull + scannedIndex);
  }

  get commitTimestamp(): Timestamp | undefined {
    return this.#commitTimestamp;
  }

  get #write(): WriteAttempts | undefined {
    return this.#deps.request.write as WriteAttempts | undefined;
  }

  get isByKey(): boolean {
    return this.prepared.program.byKey !== undefined;
  }

  discard(): void {
    this.#end('failed');
  }

  committed(timestamp: Timestamp, finalize: (rows: readonly Value[]) => readonly Value[]): void {
    this.#commitTimestamp = timestamp;
    // A kill during the commit came too late: the writes are committed, so the query reports success.
    this.#killed = this.#busy = false;
    this.#pendingWrite = undefined;
    if (this.#state === 'running') this.#result = finalize(this.#result!);
    else this.#report();
  }

  failed(error: unknown): unknown {
    this.#end('failed');
    this.#state = 'failed';
    this.#pendingWrite = undefined;
    this.#report(error);
    return this.#redacted(error);
  }

  get #abortReason(): unknown {
    return this.#deps.request.signal?.reason;
  }

  get killError(): Error | undefined {
    return this.#killed ? killed(this.#abortReason) : undefined;
  }

  kill(): void {
    if (this.#state !== 'running' || this.#commitTimestamp !== undefined) return;
    this.#killed = true;
    this.#execution?.kill(this.#abortReason);
    this.#restartsMade?.abortWaits(killed(this.#abortReason));
    // A running query notices the kill at its next periodic check. This query is idle and makes no
    // checks, so end it here.
    if (!this.#busy) this.#end('failed', killed(this.#abortReason));
    else if (this.#deps.request.signal?.aborted !== true)
      this.#deps.request.onKill?.(killed(this.#abortReason));
  }

  async close(): Promise<void> {
    // The consumer of `batches` ends the stream.
    const stream = this.#hasBatches ? this.#stream : undefined;
    this.#hasBatches = false;
    if (stream !== undefined) await stream.return?.();
    this.#end('finished');
  }

  describe(): RunningQuery {
    const { request } = this.#deps;
    return {
      id: this.id,
      namespace: request.namespace,
      text: request.text,
      isSql: request.sql !== undefined,
      startedMs: this.#startedWallMs,
      runtimeMs: this.#runtimeMs(),
      memoryBytes: this.#execution?.memory.used ?? 0,
      rows: this.#rows,
      // The selection of a write with `commitEvery` stands for the whole write.
      modifies: this.modifies || request.step !== undefined,
      state: this.#killed ? 'killed' : 'running',
      blockers: [],
      progress: this.#execution?.progress,
    };
  }

  /** Whether the query can still start again, because it has delivered no row and has had no effect that outlasts a rollback. */
  get mayReplan(): boolean {
    return (
      this.#rows === 0 &&
      this.#deps.request.sql?.session?.volatileCalls === this.#volatileCallsAtStart
    );
  }

  get #restarts(): QueryRestarts {
    return (this.#restartsMade ??= new QueryRestarts(this, this.#host, this.#deps));
  }

  get sharedSpools(): QueryHost['spools'] {
    return this.#host.spools;
  }

  #runtimeMs(): number {
    const { settings, startMs } = this.#deps;
    return (this.#endMs ?? settings.env.clock.monotonicMs()) - startMs;
  }

  #newExecution(attempt?: number): QueryExecution {
    const { settings, request } = this.#deps;
    const prepared = this.prepared;
    const transaction = this.#host.transactionOf(request, attempt);
    const { definitions, modifies } = prepared.plan;
    if (definitions?.length) transaction.useDefinitions(definitions, !modifies);
    if (prepared.program.byKey?.isBlind !== true) transaction.mustSeeCommitted();
    this.#execution?.close();
    const { clock } = settings.env;
    const profiled = prepared.ast.mode === 'profile' || request.options?.profile === true;
    this.#transaction = transaction;
    this.#profiler = profiled ? new Profiler(clock) : undefined;
    const { chain, effects } = prepared.program;
    // A stable function has the snapshot of its caller, and a statement by key reads its only row before it writes.
    const needsSnapshot =
      !transaction.readOnly &&
      transaction.snapshot === undefined &&
      (effects.runsCode || !isSingleRow(chain, { profiler: this.#profiler }));
    const execution = new QueryExecution(settings, {
      snapshot: needsSnapshot ? transaction.openSnapshot() : undefined,
      isRowByRow: effects.isRowByRow,
      transaction: this.#deps.cached?.watch(transaction) ?? transaction,
      namespace: request.namespace,
      user: request.user,
      session: request.sql?.context,
      heapConsumer: request.heapConsumer,
      profiler: this.#profiler,
      owner: this,
    });
    this.#execution = execution;
    if (this.#killed) execution.kill(this.#abortReason);
    for (const { code, message } of prepared.plan.warnings) execution.warn(code, message);
    const partial = partialStandbyWarning(this.#host.store.catalog());
    if (partial !== undefined) {
      if (request.sql === undefined) execution.warn('NO_LEADER', partial);
      else request.sql.context?.warn?.(partial);
    }
    return execution;
  }

  /** Streams the result values in the batches that the operators produce. */
  #values(execution: QueryExecution): AsyncIterableIterator<Value[]> {
    return openResults(this.prepared.program.chain, this.#firstRow(), execution);
  }

  #firstRow(): Row {
    const { program, params } = this.prepared;
    const row = program.layout.emptyRow();
    for (let i = 0; i < program.parameters.length; i++) {
      const { name, register } = program.parameters[i]!;
      row[register] = params[name]!;
    }
    return row;
  }

  /** Computes the whole result, and charges its memory. */
  #allValues(execution: QueryExecution): Awaitable<Value[]> {
    const { chain } = this.prepared.program;
    if (!isSingleRow(chain, execution)) return this.#collect(execution);
    return andThen(singleResult(this.#firstRow(), chain, execution), charged, execution);
  }

  async #collect(execution: QueryExecution): Promise<Value[]> {
    const values: Value[] = [];
    for await (const batch of this.#values(execution)) {
      for (const value of batch) values.push(value);
      execution.memory.charge(bytesOf(batch));
      this.#checkRows(values.length);
    }
    return values;
  }

  /** Makes all writes of the query. Repeating it after a conflict is up to the owner of the transaction. */
  *#modify(): Task<void> {
    const transaction = this.#deps.request.transaction!;
    this.#busy = true;
    while (this.#result === undefined) {
      const { joinableSubqueries, statement } = this.prepared.program;
      // A write in SQL's WITH clause can precede the subquery that makes the statement start again.
      const savepoint = joinableSubqueries.length > 0 ? transaction.savepoint() : undefined;
      try {
        const execution = this.#newExecution();
        const work = (): Awaitable<Value[]> => this.#allValues(execution);
        const writing =
          statement === undefined
            ? work()
            : execution.transaction.statement(
                Object.assign(codeCallerOf(execution), statement),
                work,
              );
        const values = writing instanceof Promise ? yield* awaited(writing) : writing;
        if (this.#pendingWrite !== undefined) execution.checkpoint();
        this.#result = values;
      } catch (error) {
        if (!(error instanceof SubqueryTooLarge)) this.#fail(error);
        savepoint?.rollback();
        this.#joinSubqueries(transaction);
      } finally {
        savepoint?.release();
      }
    }
    // An attempt stays busy until its commit, so that a kill does not discard its results.
    this.#busy = this.#pendingWrite !== undefined;
    if (this.#busy) this.#deps.settings.scheduler.end();
  }

  #joinSubqueries(transaction: Transaction): void {
    try {
      this.#restarts.joinSubqueries(transaction);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Runs a read-only query. A conflict restarts the query, unless a batch has already been delivered. */
  async *#deliver(first: QueryExecution): AsyncIterableIterator<Value[]> {
    const { request, settings } = this.#deps;
    const batchSize = request.isLazy === true && first.isRowByRow ? 1 : settings.batchSize;
    // Unless the caller has chosen their size, batches of large rows end early.
    const batchBytes =
      request.options?.batchSize === undefined
        ? Math.min(batchBytesMax, settings.memoryLimit / 4)
        : Infinity;
    // If the caller supplied the transaction, validating its reads is up to the caller.
    const isOwn = request.transaction === undefined;
    const isStrict = request.consistency?.isStrict === true;
    this.#busy = true;
    try {
      for (let execution = first; ;) {
        const transaction = this.#transaction!;
        let pending: Value[] = [];
        // A batch stays charged to the query until the consumer asks for the next one.
        const held = new HeldMemory(execution.memory);
        try {
          const computed = this.#values(execution);
          const cached = this.#deps.cached?.batches(execution, computed, (flight) =>
            this.#restarts.waitFor(flight),
          );
          for await (const batch of this.#withheld(cached ?? computed, execution, isStrict)) {
            this.#checkRows(this.#rows + pending.length + batch.length);
            held.charge(bytesOf(batch));
            pending = pending.length === 0 ? batch : pending.concat(batch);
            while (pending.length >= batchSize || (pending.length > 0 && held.bytes > batchBytes)) {
              if (isOwn && !isStrict) await this.#stabilize(transaction);
              else if (isOwn && this.#rows === 0) await transaction.validate();
              const ready = pending.length <= batchSize ? pending : pending.slice(0, batchSize);
              pending = ready === pending ? [] : pending.slice(batchSize);
              yield this.#handOver(ready);
              this.#resume();
              this.#renewDeadline();
              this.#mustStillRead();
              held.release((held.bytes * ready.length) / (ready.length + pending.length));
            }
          }
          const isValidated = !isOwn || (isStrict && this.#rows > 0);
          const validating = isValidated ? undefined : transaction.validate();
          if (validating !== undefined) await validating;
        } catch (thrown) {
          execution = await this.#restartAfter(thrown);
          continue;
        }
        if (pending.length > 0) {
          yield this.#handOver(pending);
          this.#resume();
        }
        return this.#end('finished');
      }
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#busy = false;
      this.#end('finished');
    }
  }

  /**
   * Withholds the results while the query may have to start again. A strict read validates its reads only once, after the
   * last one. Other queries wait for the subqueries that can throw `SubqueryTooLarge`.
   */
  #withheld(
    results: AsyncIterable<Value[]>,
    execution: QueryExecution,
    isStrict: boolean,
  ): AsyncIterable<Value[]> {
    const { plan, program } = this.prepared;
    const subqueries = program.joinableSubqueries;
    if (!isStrict && (subqueries.length === 0 || this.#deps.settings.spill === undefined))
      return results;
    return withhold(results, execution, plan.root.at(-1)!.id, (count) => {
      this.#checkRows(count);
      return isStrict || !subqueries.every((id) => execution.hasShared(id));
    });
  }

  /**
   * Pins the snapshot and validates the reads before a batch is delivered. The query cannot be restarted
   * after that, so its later reads must not conflict.
   */
  async #stabilize(transaction: Transaction): Promise<void> {
    const pinning = this.#rows === 0 ? transaction.pin(this.#ringRanges(transaction)) : undefined;
    if (pinning !== undefined) await pinning;
    const validating = transaction.validate();
    if (validating !== undefined) await validating;
  }

  /**
   * Returns the ranges of the hash ring that contain all data that the query reads, or undefined if the
   * query may read anywhere.
   */
  #ringRanges({ catalog }: Transaction): readonly TokenRange[] | undefined {
    const { namespace } = this.#deps.request;
    if (catalog.isColocated(namespace)) return [ringRangeOfPrefix(namespace)];
    return readsOneValue(this.prepared.plan.root) ? this.#execution!.ringRanges : undefined;
  }

  /** Returns a new execution of a read-only query, or throws if the query must not start again. */
  async #restartAfter(thrown: unknown): Promise<QueryExecution> {
    const hasDelivered = this.#rows > 0;
    const attempt = await this.#restarts.afterFailedRead(thrown, this.#transaction!, hasDelivered);
    return this.#newExecution(attempt);
  }

  async *#deliverResult(): AsyncIterableIterator<Value[]> {
    try {
      for (let batch = await this.next(); batch !== undefined; batch = await this.next())
        yield batch;
    } finally {
      this.#end('finished');
    }
  }

  /** Marks the query as idle while the consumer holds a batch, so that `kill` ends it directly. */
  #handOver(batch: Value[]): Value[] {
    this.#rows += batch.length;
    this.#idleSinceMs = this.#deps.settings.env.clock.monotonicMs();
    this.#busy = false;
    this.#deps.settings.scheduler.end();
    return batch;
  }

  /** Called when the consumer requests the next batch. */
  #resume(): void {
    const { scheduler, name, env } = this.#deps.settings;
    this.#idleMs += env.clock.monotonicMs() - this.#idleSinceMs!;
    this.#idleSinceMs = undefined;
    scheduler.begin(name);
    this.#busy = true;
    if (this.#killed) throw killed(this.#abortReason);
  }

  /** A result that keeps flowing has no deadline, so that a table of any size can be exported. */
  #renewDeadline(): void {
    const { settings } = this.#deps;
    if (!settings.isDeadlineRenewed || this.#deps.request.step !== undefined) return;
    if (this.#runtimeMs() > settings.maxRuntimeMs && this.#host.store.isDiskThreatened === true)
      throw themisError('QUERY_TIMEOUT', {
        message: `The query was ended after ${Math.round(this.#runtimeMs())} ms, because the disk is filling up and its snapshot keeps space from being freed: stop the writes, or enlarge the disk.`,
      });
    settings.deadlineMs = settings.env.clock.monotonicMs() + settings.maxRuntimeMs;
  }

  /** A cursor or a stream ends with the grants on which it rests. */
  #mustStillRead(): void {
    const { reads, definitions = [] } = this.prepared.plan;
    this.#transaction!.guard?.mustStillRead([...reads, ...definitions]);
  }

  #checkRows(rows: number): void {
    const { rowsMax } = this.#deps.settings;
    if (rows <= rowsMax) return;
    // The server's limit is meant for products and ranges, and must not keep a table from being exported.
    if (!this.#deps.request.options?.maxRows && isPlainScan(this.prepared.plan.root)) return;
    throw themisError('QUERY_ROWS', {
      message: `The query has more than the ${rowsMax} rows allowed: filter more, limit, or raise maxRows.`,
      details: { maxRows: rowsMax },
    });
  }

  #end(state: 'finished' | 'failed', error?: unknown): void {
    if (this.#state !== 'running') return;
    this.#state = state;
    this.#endMs = this.#deps.settings.env.clock.monotonicMs();
    this.#deps.settings.scheduler.end();
    this.#execution?.close();
    if (this.#deps.request.transaction === undefined) this.#transaction?.rollback();
    this.#deps.request.signal?.removeEventListener('abort', this.#onAbort);
    if (this.#link !== undefined) this.#host.running.remove(this.#link);
    const { resultCache } = (this.#finalStats = this.stats);
    if (resultCache !== undefined) this.#host.results.count(resultCache);
    if (this.#pendingWrite === undefined) this.#report(error);
  }

  #report(thrown?: unknown): void {
    const { request, startMs, settings } = this.#deps;
    const { ast, catalogVersion } = this.prepared;
    if (ast.mode === 'explain' || request.sql?.isPolicy === true) return;
    const error = this.#state === 'failed' ? asQueryError(thrown) : undefined;
    // The duration of a write includes its commit.
    const endMs =
      this.#idleSinceMs ??
      (this.#write === undefined ? this.#endMs! : settings.env.clock.monotonicMs());
    this.#host.onFinish?.({
      request,
      ast,
      catalogVersion,
      durationMs: endMs - startMs - this.#idleMs,
      lockWaitMs: this.#write?.lockWaitMs ?? 0,
      errorCode: error === undefined ? undefined : isThemisError(error) ? error.code : 'INTERNAL',
      stats: this.stats,
      summarize: () => this.#summarize(),
    });
  }

  #summarize(): ReturnType<FinishedQuery['summarize']> {
    return {
      plan: outlineOf(this.prepared.plan, this.#host.statistics.shards),
      advice: this.#advice(),
    };
  }
}

function bytesOf(values: readonly Value[]): number {
  let bytes = 0;
  for (const value of values) bytes += 8 + valueBytes(value);
  return bytes;
}

function charged(values: Value[], execution: QueryExecution): Value[] {
  if (values.length > 0) execution.memory.charge(bytesOf(values));
  return values;
}

function validated(values: Value[], transaction: Transaction | undefined): Awaitable<Value[]> {
  return transaction?.validate()?.then(() => values) ?? values;
}

/** Whether a pipeline gives at most one row for each row of one table, or of the partitions of one. */
function isPlainScan(nodes: Pipeline): boolean {
  const [source, ...others] = nodes.filter(
    ({ type }) => !['let', 'filter', 'materialize', 'sort', 'limit', 'return'].includes(type),
  );
  if (others.length > 0) return false;
  if (source?.type === 'derived') return source.bodies.every(isPlainScan);
  return source?.type === 'gather' ? isPlainScan(source.body) : source?.type === 'scan';
}
