import { partialStandbyWarning } from '@themisdb/catalog';
import { Columns, fieldsOf, Values } from '@themisdb/columnar';
import {
  awaited,
  isThemisError,
  noItems,
  perform,
  preciseNowMs,
  type Awaitable,
  type Task,
  type Value,
} from '@themisdb/base';
import { adviceText, themisError } from '@themisdb/protocol';
import type { Timestamp, Transaction } from '@themisdb/storage';
import {
  type QueryWarning,
  outlineOf,
  explainPlan,
  explanationValue,
  routingParameterOf,
  type RoutingParameter,
  decisiveAttributes,
  estimatePipeline,
  type PlanWarning,
  type Plan,
} from '@themisdb/planner';
import type { QueryProfile, QueryRun, QueryStats, RunningQuery } from './contract/query-engine.ts';
import { openColumns, openResults, streamOf } from './exec/chain.ts';
import { codeCallerOf } from './exec/let.ts';
import { HeldMemory } from './exec/memory.ts';
import { noCounts } from './exec/operator.ts';
import { profileOf, Profiler } from './exec/profile.ts';
import { QueryExecution, asQueryError, killed } from './exec/run.ts';
import { SubqueryTooLarge } from './exec/subquery.ts';
import type { Executable } from './executable.ts';
import type { Prepared, PlanRequest } from './plan-cache.ts';
import { ProgramRun } from './program-run.ts';
import type { Program } from './program/program.ts';
import { type ActiveQueryDeps, type QueryHost, isProfiled } from './query-host.ts';
import { QueryRestarts } from './query-restarts.ts';
import {
  bytesOf,
  checkRows,
  mustStillRead,
  pinSnapshot,
  renewDeadline,
  withheld,
} from './result-limits.ts';
import type { Attempt, WriteAttempts } from './write-attempts.ts';

const batchBytesMax = 8 * 2 ** 20;

/** Implements `QueryRun`: manages a query's snapshot, batches and cancellation. See also `QueryRestarts` and `WriteAttempts`. */
export class ActiveQuery implements QueryRun, Attempt {
  readonly id: string;
  readonly modifies: boolean;
  readonly sharedSpools: QueryHost['spools'];
  /** A restart replaces it. */
  prepared: Prepared;
  readonly #host: QueryHost;
  readonly #deps: ActiveQueryDeps;
  #link: ReturnType<QueryHost['running']['add']> | undefined;
  /** Set while the query is an attempt whose transaction has not ended. Its end is reported only after that. */
  #pendingWrite: WriteAttempts | undefined;
  readonly #startedWallMs: number;
  readonly #program: ProgramRun;
  #onAbort: (() => void) | undefined;
  #execution: QueryExecution | undefined;
  #transaction: Transaction | undefined;
  #batches: AsyncIterableIterator<Value[]> | undefined;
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

    // The selection of a write with `commitEvery` stands for its batches.
    write?.add(this, deps.settings, deps.request.step === undefined);
    this.id = deps.settings.name.id;
    this.prepared = deps.prepared;
    this.modifies = deps.prepared.plan.modifies;
    this.#deps = deps;
    this.#program = new ProgramRun(
      this,
      deps,
      warningsOf(deps.prepared.plan, deps.request, host).length > 0,
    );
    this.sharedSpools = host.spools;
    this.#volatileCallsAtStart = deps.request.sql?.session?.volatileCalls;
    this.#startedWallMs = preciseNowMs(deps.settings.env.clock);
  }

  /** Lets others see and cancel the query. A program that ends within one call has no need for that. */
  #expose(): void {
    if (this.#onAbort !== undefined || this.#state !== 'running') return;
    if (this.#write === undefined) this.#link = this.#host.running.add(this);
    this.#onAbort = () => this.kill();
    const { signal } = this.#deps.request;
    signal?.addEventListener('abort', this.#onAbort);
    if (signal?.aborted === true) this.kill();
  }

  /** Starts a read-only query, or runs a modifying query to completion. */
  start(): Awaitable<void> {
    try {
      if (this.prepared.ast.mode === 'explain')
        this.#result = [explanationValue(explainPlan(this.prepared, this.#host.statistics))];
      else {
        const running = this.modifies ? perform(this.#modify()) : this.#startReading();
        if (
          running instanceof Promise ||
          this.#batches !== undefined ||
          this.#pendingWrite !== undefined
        )
          this.#expose();
        if (running instanceof Promise) return running.catch((error: unknown) => this.#fail(error));
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  #startReading(): Awaitable<void> {
    const transaction = this.#open(undefined);
    this.#busy = true;
    try {
      // A shard's snapshot is otherwise taken by its first read, which would see what has committed since DECLARE.
      const pinning = this.#deps.request.isDeferred === true ? transaction.pin() : undefined;
      const reading =
        pinning === undefined
          ? this.#program.read(transaction, this.#startedWallMs)
          : pinning.then(() => this.#program.read(transaction, this.#startedWallMs));
      const ending =
        reading instanceof Promise
          ? reading.then((rows) => this.#endReads(rows))
          : this.#endReads(reading);
      return ending?.catch((error: unknown) => {
        // Nobody asks a killed query for a batch, but its caller should learn that it has waited for a shard in vain.
        if (this.#killed && isThemisError(error) && error.kind === 'unavailable') throw error;
        return this.#stream(failing(error), this.#newExecution(false));
      });
    } catch (error) {
      // The first batch reports it, or restarts the query.
      return this.#stream(failing(error), this.#newExecution(false));
    }
  }

  /** @param rows Those of a program, or undefined if the operators have to run. */
  #endReads(rows: Value[] | undefined): Awaitable<void> {
    const { program } = this.#program;
    if (rows === undefined) return this.#stream(undefined, this.#newExecution());
    // Effects wait until the consumer asks for a row.
    if (program!.hasEffects) {
      const execution = this.#newExecution(program!.readsInEffects);
      const results = program!.hasSeveralPasses
        ? withheld(
            this.#program.finishPasses(rows, execution),
            execution,
            this.prepared,
            this.#deps,
          )
        : openEffects(program!, rows, execution);
      return this.#stream(results, execution);
    }
    this.#result = rows;
    // If the caller supplied the transaction, validating its reads is up to the caller.
    const validating =
      this.#deps.request.transaction === undefined ? this.#transaction!.validate() : undefined;
    return validating === undefined ? this.#idle() : validating.then(() => this.#idle());
  }

  #idle(): void {
    this.#busy = false;
    this.#deps.settings.scheduler.end();
  }

  #stream(ofProgram: AsyncIterable<Value[]> | undefined, execution: QueryExecution): void {
    this.#result = undefined;
    this.#batches = this.#deliver(execution, ofProgram);
    this.#idle();
  }

  #fail(error: unknown): never {
    this.#end('failed', error);
    throw this.#redacted(error);
  }

  #redacted(error: unknown): unknown {
    return asQueryError(this.#transaction?.guard?.redact(error) ?? error);
  }

  next(): Awaitable<Value[] | undefined> {
    if (this.#batches !== undefined)
      return this.#batches.next().then(({ value }) => value as Value[] | undefined);
    if (this.#idleSinceMs !== undefined) this.#resume();
    else if (this.#killed) throw this.killError!;
    const from = this.#rows;
    if (from < this.#result!.length)
      return this.#handOver(
        this.#result!.length <= this.#deps.settings.batchSize
          ? (this.#result as Value[])
          : this.#result!.slice(from, from + this.#deps.settings.batchSize),
      );
    this.#end('finished');
    return undefined;
  }

  batches(): AsyncIterableIterator<Value[]> {
    if (!this.#hasBatches)
      throw themisError('BAD_REQUEST', {
        message: 'The batches of a query can only be read once.',
      });
    this.#hasBatches = false;
    return this.#batches ?? this.#deliverResult();
  }

  get decisiveAttributes(): readonly string[] | undefined {
    return decisiveAttributes(this.prepared.plan.root);
  }

  get estimate(): QueryRun['estimate'] {
    return estimatePipeline(this.prepared.plan.root, this.#host.statistics).at(-1);
  }

  get callsVolatileCode(): boolean {
    const { definitions = [] } = this.prepared.plan;
    return definitions.some(({ sql }) => sql?.routine?.volatility === 'volatile');
  }

  async *columns(): ReturnType<NonNullable<QueryRun['columns']>> {
    const { executable, params } = this.prepared;
    // Only `batches` can start again, which a large subquery may demand.
    if (
      this.#program.declined === undefined ||
      executable.operators.joinableSubqueries.length > 0
    ) {
      for await (const rows of this.batches())
        yield { length: rows.length, vectors: fieldsOf(new Values(rows)) };
      return;
    }
    const { chain, parameters } = executable.operators;
    const row = parameters.firstRow(params);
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
      renewDeadline(this.#deps, this.#host);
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
    const counters = execution?.counters ?? this.#program.counters ?? noCounts();
    const { request, cached } = this.#deps;
    let stats: QueryStats = {
      scannedFull: counters.scannedFull,
      scannedIndex: counters.scannedIndex,
      filtered: counters.filtered,
      documentLookups: counters.documentLookups,
      writesExecuted: counters.writesExecuted,
      writesIgnored: counters.writesIgnored,
      conflictRetries: (this.#write ?? this.#restartsMade)?.conflictRetries ?? 0,
      rowsReturned: this.#rows,
      executionTimeMs: this.#runtimeMs(),
      peakMemoryUsage: (execution?.memory.peak ?? 0) + this.#program.bytesUsed,
      planCached: this.#deps.prepared.cached,
    };
    const { spilledBytes } = counters;
    if (spilledBytes > 0) stats = { ...stats, spilledBytes };
    return request.options?.cache === true
      ? { ...stats, resultCache: cached?.use ?? 'bypass' }
      : stats;
  }

  get routingParameter(): RoutingParameter | undefined {
    return this.modifies ? undefined : routingParameterOf(this.prepared.plan);
  }

  get warnings(): readonly QueryWarning[] {
    return this.#execution?.warnings ?? noItems;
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
    const explanation = explainPlan(this.prepared, this.#host.statistics, this.#transaction?.guard);
    const profile = profileOf(explanation, this.#profiler, { planMs, executeMs });
    const advice = this.#host.advise(this.prepared, this.stats);
    if (advice.length === 0) return profile;
    const lines = advice.map((each) => `advice: ${adviceText(each, this.#deps.request.namespace)}`);
    return { ...profile, planText: [profile.planText, ...lines].join('\n'), advice };
  }

  get commitTimestamp(): Timestamp | undefined {
    return this.#commitTimestamp;
  }

  get #write(): WriteAttempts | undefined {
    return this.#deps.request.write as WriteAttempts | undefined;
  }

  get isByKey(): boolean {
    return this.prepared.executable.program?.lock !== undefined;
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

  get killError(): Error | undefined {
    return this.#killed ? killed(this.#deps.request.signal?.reason) : undefined;
  }

  kill(): void {
    if (this.#state !== 'running' || this.#commitTimestamp !== undefined) return;
    this.#killed = true;
    this.#execution?.kill(this.#deps.request.signal?.reason);
    this.#restartsMade?.abortWaits(this.killError!);
    // A running query notices the kill at its next periodic check. This query is idle and makes no
    // checks, so end it here.
    if (!this.#busy) this.#end('failed', this.killError!);
    else if (this.#deps.request.signal?.aborted !== true)
      this.#deps.request.onKill?.(this.killError!);
  }

  async close(): Promise<void> {
    // The consumer of `batches` ends the stream.
    const stream = this.#hasBatches ? this.#batches : undefined;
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
      startedMs: Math.floor(this.#startedWallMs),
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

  #runtimeMs(): number {
    const { settings, startMs } = this.#deps;
    return (this.#endMs ?? settings.env.clock.monotonicMs()) - startMs;
  }

  /** Gets the transaction for an execution. @param attempt Its number, if it follows a conflict. */
  #open(attempt: number | undefined): Transaction {
    const { request } = this.#deps;
    const given = this.#host.transactionOf(request, attempt);
    const { definitions, checkedReads = noItems, modifies, concealed } = this.prepared.plan;
    const mayHavePolicies = concealed !== undefined && concealed.size > 0;
    const transaction =
      mayHavePolicies && !modifies ? (given.guard?.forReadingQuery() ?? given) : given;
    this.#transaction = transaction;

    for (const each of checkedReads) transaction.guard?.mustUse(each);
    if (definitions?.length) transaction.useDefinitions(definitions, !modifies);
    if (this.#program.program?.lock?.isBlind !== true) transaction.mustSeeCommitted();
    const partial = partialStandbyWarning(this.#host.store.catalog());
    if (partial !== undefined) request.sql?.context?.warn?.(partial);
    return transaction;
  }

  /** @param readsAfterWrites Whether a row is read after another has been written, and must be read as it was before. */
  #newExecution(readsAfterWrites = true): QueryExecution {
    const { settings, request } = this.#deps;
    const transaction = this.#transaction!;
    this.#execution?.close();
    this.#profiler = isProfiled(this.#deps) ? new Profiler(settings.env.clock) : undefined;
    // A stable function has the snapshot of its caller.
    const needsSnapshot =
      readsAfterWrites && !transaction.readOnly && transaction.snapshot === undefined;
    // A query that reads the list of running ones finds itself there.
    if (this.#program.declined !== undefined) this.#expose();
    const execution = new QueryExecution(settings, {
      snapshot: needsSnapshot ? transaction.openSnapshot() : undefined,
      isRowByRow: this.prepared.executable.effects.isRowByRow,
      counters: this.#program.counters,
      nowMs: this.#startedWallMs,
      transaction: this.#deps.cached?.watch(transaction) ?? transaction,
      namespace: request.namespace,
      user: request.user,
      hasTokenLimits: request.hasTokenLimits,
      session: request.sql?.context,
      heapConsumer: request.heapConsumer,
      profiler: this.#profiler,
      owner: this,
    });
    this.#execution = execution;
    if (this.#killed) execution.kill(this.#deps.request.signal?.reason);
    for (const { code, message } of warningsOf(this.prepared.plan, request, this.#host))
      execution.warn(code, message);
    return execution;
  }

  /** Makes all writes of the query. Repeating it after a conflict is up to the owner of the transaction. */
  *#modify(): Task<void> {
    const transaction = this.#open(undefined);
    this.#busy = true;
    const reading = this.#program.read(transaction, this.#startedWallMs);
    const rows = reading instanceof Promise ? yield* awaited(reading) : reading;
    if (rows === undefined || this.#program.program!.hasSeveralPasses)
      this.#result = yield* awaited(this.#modifyInBatches(transaction, rows));
    else {
      const program = this.#program.program!;
      const execution = this.#newExecution(rows.length > 1 || program.readsInEffects);
      const writing = asStatement(this.prepared.executable, execution, () =>
        perform(program.finish(rows, execution)),
      );
      this.#result = writing instanceof Promise ? yield* awaited(writing) : writing;
      execution.memory.charge(bytesOf(this.#result));
    }
    if (this.#pendingWrite !== undefined) this.#execution!.checkpoint();
    // An attempt stays busy until its commit, so that a kill does not discard its results.
    this.#busy = this.#pendingWrite !== undefined;
    if (this.#busy) this.#deps.settings.scheduler.end();
  }

  /** @param rows Those of the first pass of a program. The operators can take over from its later ones. */
  async #modifyInBatches(transaction: Transaction, rows: Value[] | undefined): Promise<Value[]> {
    for (;;) {
      // A write in SQL's WITH clause can precede the subquery that makes the statement start again.
      const { joinableSubqueries } = this.prepared.executable.operators;
      const savepoint = joinableSubqueries.length > 0 ? transaction.savepoint() : undefined;
      try {
        const execution = this.#newExecution();
        return await asStatement(this.prepared.executable, execution, async () => {
          const values: Value[] = [];
          const batches =
            this.#program.declined === undefined
              ? this.#program.finishPasses(rows!, execution)
              : openOperators(this.prepared, execution);
          for await (const batch of batches) {
            for (const value of batch) values.push(value);
            execution.memory.charge(bytesOf(batch));
            checkRows(values.length, this.prepared.plan, this.#deps);
          }
          return values;
        });
      } catch (error) {
        if (!(error instanceof SubqueryTooLarge)) throw error;
        savepoint?.rollback();
        this.#restarts.joinSubqueries(transaction);
        this.#open(undefined);
      } finally {
        savepoint?.release();
      }
    }
  }

  /**
   * Runs a read-only query. A conflict restarts the query, unless a batch has already been delivered.
   *
   * @param ofProgram Takes the place of the operators in the first execution.
   */
  async *#deliver(
    first: QueryExecution,
    ofProgram: AsyncIterable<Value[]> | undefined,
  ): AsyncIterableIterator<Value[]> {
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
    const mark = request.sql?.session?.markStatement();
    this.#busy = true;
    try {
      for (let execution = first; ;) {
        mark?.beginAttempt();
        const transaction = this.#transaction!;
        let pending: Value[] = [];
        // A batch stays charged to the query until the consumer asks for the next one.
        const held = new HeldMemory(execution.memory);
        try {
          const results = (execution === first && ofProgram) || this.#operatorResults(execution);
          for await (const batch of results) {
            checkRows(this.#rows + pending.length + batch.length, this.prepared.plan, this.#deps);
            held.charge(bytesOf(batch));
            pending = pending.length === 0 ? batch : pending.concat(batch);
            while (pending.length >= batchSize || (pending.length > 0 && held.bytes > batchBytes)) {
              const isFirst = this.#rows === 0;
              if (isOwn && isFirst && !isStrict)
                await pinSnapshot(transaction, this.prepared.plan, request.namespace, execution);
              const validating =
                isOwn && (isFirst || !isStrict) ? transaction.validate() : undefined;
              if (validating !== undefined) await validating;
              const ready = pending.length <= batchSize ? pending : pending.slice(0, batchSize);
              pending = ready === pending ? [] : pending.slice(batchSize);
              yield this.#handOver(ready);
              this.#resume();
              renewDeadline(this.#deps, this.#host);
              mustStillRead(this.prepared.plan, transaction);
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
      mark?.end();
      this.#busy = false;
      this.#end('finished');
    }
  }

  #operatorResults(execution: QueryExecution): AsyncIterable<Value[]> {
    const computed = openOperators(this.prepared, execution);
    const cached = this.#deps.cached?.batches(execution, computed, (flight) =>
      this.#restarts.waitFor(flight),
    );
    return withheld(cached ?? computed, execution, this.prepared, this.#deps);
  }

  /** Returns a new execution of a read-only query, or throws if the query must not start again. */
  async #restartAfter(thrown: unknown): Promise<QueryExecution> {
    const hasDelivered = this.#rows > 0;
    const attempt = await this.#restarts.afterFailedRead(thrown, this.#transaction!, hasDelivered);
    this.#program.giveUp('a conflict');
    this.#open(attempt);
    return this.#newExecution();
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
    if (this.#killed) throw this.killError!;
  }

  #end(state: 'finished' | 'failed', error?: unknown): void {
    if (this.#state !== 'running') return;
    this.#state = state;
    this.#endMs = this.#deps.settings.env.clock.monotonicMs();
    this.#deps.settings.scheduler.end();
    this.#execution?.close();
    if (this.#deps.request.transaction === undefined) this.#transaction?.rollback();
    if (this.#onAbort !== undefined)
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
    this.#host.noteExecutor(this.#program.declined);
    this.#host.onFinish?.({
      request,
      ast,
      catalogVersion,
      durationMs: endMs - startMs - this.#idleMs,
      lockWaitMs: this.#write?.lockWaitMs ?? 0,

      errorCode: error === undefined ? undefined : isThemisError(error) ? error.code : 'INTERNAL',
      stats: this.stats,
      summarize: () => ({
        plan: outlineOf(this.prepared.plan, this.#host.statistics.shards),
        advice: this.#host.advise(this.prepared, this.stats),
      }),
    });
  }
}

/** Streams the results of the operators, in the batches that they produce. */
function openOperators(
  { executable, params }: Prepared,
  execution: QueryExecution,
): AsyncIterableIterator<Value[]> {
  const { chain, parameters } = executable.operators;
  return openResults(chain, parameters.firstRow(params), execution);
}

async function* openEffects(
  program: Program,
  rows: Value[],
  execution: QueryExecution,
): AsyncIterable<Value[]> {
  yield await perform(program.finish(rows, execution));
}

/** Results that fail when they are read. */
function failing(error: unknown): AsyncIterable<Value[]> {
  return { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error as Error) }) };
}

/** Runs the writes of a plan, as one statement if they form one. */
function asStatement(
  { statement }: Executable,
  execution: QueryExecution,
  work: () => Awaitable<Value[]>,
): Awaitable<Value[]> {
  if (statement === undefined) return work();
  const { session, check, snapshot } = codeCallerOf(execution);
  const { writes, reportsRows } = statement;
  return execution.transaction.statement({ session, check, snapshot, writes, reportsRows }, work);
}

/** The warnings that do not depend on the rows. An SQL session gets that of a standby as a notice. */
function warningsOf(
  { warnings }: Plan,
  { sql }: PlanRequest,
  { store }: QueryHost,
): readonly PlanWarning[] {
  const partial = sql === undefined ? partialStandbyWarning(store.catalog()) : undefined;
  return partial === undefined ? warnings : [...warnings, { code: 'NO_LEADER', message: partial }];
}
