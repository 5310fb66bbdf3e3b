import {
  andThen,
  assert,
  InFlightList,
  isThemisError,
  merge,
  Quota,
  rejecting,
  ThemisError,
  thresholds,
  throwIfAborted,
  unlessAborted,
  type Awaitable,
  type Holder,
  type Value,
  type Steps,
  Scheduler,
  TimeSlice,
} from '@themisdb/base';
import { positionAt, type Span } from '@themisdb/aql';
import { indexKinds } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import {
  type TableScope,
  type FragmentOutput,
  type FragmentSources,
  type Transaction,
  type Consistency,
} from '@themisdb/storage';
import { loadSqlParser } from '@themisdb/sql';
import { eachNode, explainPlan, type Explanation, type Sample } from '@themisdb/planner';
import { areAllWhole } from '@themisdb/catalog';
import type { Fragment } from './exec/fragment.ts';
import { runFragment } from './exec/run-fragment.ts';
import { pastDeadline, asQueryError } from './exec/run.ts';
import { SpillFolder } from './exec/spill/spill-folder.ts';
import { parsedQuery, SyntaxTreeCache } from './parsed-query.ts';
import { PlanCache, type Prepared, type PlanRequest } from './plan-cache.ts';
import { modifiesData, queryAccess } from './query-access.ts';
import type {
  ParsedQuery,
  QueryAccess,
  QueryEngine,
  QueryEngineOptions,
  QueryLimits,
  QueryOptions,
  QueryRequest,
  QueryRun,
  QueryWrite,
  ResultCacheStats,
  RunningQuery,
  ValueList,
  WriteBatches,
  WriteObserver,
} from './contract/query-engine.ts';
import { CachedRun } from './results/cached-run.ts';
import { ResultCache } from './results/result-cache.ts';
import { requestKey } from './result-cache-key.ts';
import { catalogKey } from './results/catalog-key.ts';
import type { ListedQuery, QueryHost, QuerySettings } from './query-host.ts';
import { mustBeWatchable, readsClock } from './live-plan.ts';
import { SharedSpools, SpooledList } from './exec/spill/value-list.ts';
import { ReadingQuery } from './reading-query.ts';
import { WriteAttempts } from './write-attempts.ts';
import { WritingQuery } from './writing-query.ts';

/** The limits that apply unless `QueryEngineOptions.limits` overrides them. */
export const defaultQueryLimits: QueryLimits = {
  memoryBytesMax: 512 * 1024 * 1024,
  memoryBytesTotalMax: 1024 * 1024 * 1024,
  spillBytesMax: 64 * 1024 * 1024 * 1024,
  runtimeMsMax: 10 * 60 * 1000,
  rowsMax: 100_000_000,
  textLengthMax: 4 * 1024 * 1024,
  conflictRetriesMax: 20,
  cachedPlansMax: 500,
  resultCacheBytes: 64 * 1024 * 1024,
};

/** After schema changes have overtaken this many plans, the next one is made without a pause. */
const slicedPlansMax = 3;
/** A plan that has samples can turn out to need further ones. */
const samplingRoundsMax = 3;

/**
 * Creates a query engine for one store.
 *
 * @example
 * const engine = makeQueryEngine({ store, env });
 * const run = await engine.execute({
 *   namespace: 'default',
 *   text: 'FOR p IN people FILTER p.age >= @age RETURN p.name',
 *   params: { age: 18 },
 * });
 * const names = await run.all();
 */
export function makeQueryEngine(options: QueryEngineOptions): QueryEngine {
  return new Engine(options);
}

/** The fraction of the shared memory that one query, transaction or credential may hold. */
const memoryShare = 0.75;

class Engine implements QueryEngine {
  readonly #options: QueryEngineOptions;
  readonly #limits: QueryLimits;
  readonly #trees: SyntaxTreeCache;
  readonly #plans: PlanCache;
  /** The plans that are being made, by `sharedKeyOf`. */
  readonly #planning = new Map<string, Promise<Prepared>>();
  readonly #running = new InFlightList<ListedQuery>();
  readonly scheduler: Scheduler;
  readonly memory: Quota;
  programRuns = 0;
  readonly operatorRuns = new Map<string, number>();
  readonly spill: SpillFolder | undefined;
  readonly #results: ResultCache;
  readonly #spools: SharedSpools;
  readonly #host: QueryHost;
  #lastId = 0;

  constructor(options: QueryEngineOptions) {
    this.#options = options;
    this.#limits = { ...defaultQueryLimits, ...options.limits };
    this.scheduler = new Scheduler(options.env.timers, options.onTimeSlice);
    this.memory = new Quota(this.#limits.memoryBytesTotalMax, memoryShare);
    const { spillBytesMax, spillThresholdBytes = thresholds.spillThresholdBytes } = this.#limits;
    if (options.spill !== undefined && spillBytesMax > 0) {
      const space = new Quota(spillBytesMax, memoryShare);
      this.spill = new SpillFolder(options.spill, space, spillThresholdBytes);
    }
    this.#spools = new SharedSpools(this.memory, this.spill);
    this.#results = new ResultCache(
      Math.min(this.#limits.resultCacheBytes, Math.ceil(this.memory.max / 4)),
    );
    this.#trees = new SyntaxTreeCache(this.#limits.textLengthMax);
    this.#plans = new PlanCache(
      options.store,
      this.#limits,
      this.#trees,
      options.indexKinds ?? indexKinds,
      options.env.clock,
    );
    this.#host = {
      store: options.store,
      running: this.#running,
      results: this.#results,
      spools: this.#spools.byNumber,
      statistics: this.#plans.statistics,
      advise: (prepared, rowsRead) => this.#plans.advise(prepared, rowsRead),
      noteExecutor: (declined) => {
        if (declined === undefined) this.programRuns++;
        else this.operatorRuns.set(declined, (this.operatorRuns.get(declined) ?? 0) + 1);
      },
      onFinish: options.onFinish,
      transactionOf: (request, attempt) => this.#transactionOf(request, attempt),
      prepare: (request) => this.#prepareAtOnce(request),
    };
    options.store.fragments.runner = (sources, fragment) => this.#runFragment(sources, fragment);
  }

  makeList(holder: Holder | undefined): ValueList {
    return new SpooledList(this.#spools, holder);
  }

  /** Runs a query fragment on behalf of the coordinating node, which may be this node. */
  #runFragment(sources: FragmentSources, fragment: Value): AsyncGenerator<FragmentOutput, void> {
    const { namespace, text } = fragment as unknown as Fragment;
    return runFragment(sources, fragment, {
      env: this.#options.env,
      scheduler: this.scheduler,
      pool: this.memory,
      spill: this.spill,
      name: { id: this.#nextId(), namespace, text },
      memoryBytesMax: this.#limits.memoryBytesMax,
    });
  }

  execute(request: PlanRequest): Promise<QueryRun> {
    return Promise.resolve(rejecting(() => this.start(request)));
  }

  start(request: PlanRequest): Awaitable<QueryRun> {
    const turn = this.scheduler.admit(request.holder);
    return turn === undefined ? this.#start(request) : turn.then(this.#start.bind(this, request));
  }

  #start(request: PlanRequest): Awaitable<QueryRun> {
    throwIfAborted(request.signal);
    const { clock } = this.#options.env;
    const write = request.write as WriteAttempts | undefined;
    const startMs = write?.startMs ?? clock.monotonicMs();
    const settings = this.#settings(request, startMs);
    const cachedRunOf =
      request.options?.cache === true ? this.#caching(request, settings) : undefined;
    const launch = { request, settings, startMs, cachedRunOf };
    const cached = this.#plans.findCached(request);
    return cached !== undefined && this.#plans.isCurrent(cached, request)
      ? this.#launch(cached, launch)
      : this.#planAndLaunch(launch);
  }

  /** Planning can yield to a schema change. Nothing may yield between the check and the start of the query. */
  async #planAndLaunch(launch: Launch): Promise<QueryRun> {
    const { request, settings } = launch;
    const key = this.#plans.sharedKeyOf(request);
    const other = this.#planning.get(key);
    if (other !== undefined) {
      // That plan may fail for reasons of its own request, or not suit these parameters.
      await unlessAborted(
        other.catch(() => undefined),
        request.signal,
      );
      // All waiters get here at once, and would be admitted before any of them has taken time.
      await this.scheduler.next(request.holder);
      const cached = this.#plans.findCached(request);
      if (cached !== undefined && this.#plans.isCurrent(cached, request))
        return await this.#launch(cached, launch);
    }
    for (let attempt = 0; ; attempt++) {
      const prepared =
        attempt < slicedPlansMax
          ? await this.#announce(key, this.#prepare(request, settings))
          : this.#prepareAtOnce(request);
      if (this.#plans.isCurrent(prepared, request)) return await this.#launch(prepared, launch);
    }
  }

  /** Lets other requests for the same plan wait for it. */
  #announce(key: string, planning: Promise<Prepared>): Promise<Prepared> {
    if (this.#planning.has(key)) return planning;
    const forget = (): boolean => this.#planning.delete(key);
    this.#planning.set(key, planning);
    planning.then(forget, forget);
    return planning;
  }

  /** In a cluster, this node's replica first catches up, so that a query runs on it as on a lone node. */
  #launch(prepared: Prepared, launch: Launch): Awaitable<QueryRun> {
    if (!readsPresent(launch.request, prepared)) return this.#launchNow(prepared, launch);
    const { store } = this.#options;
    const scope = store.isOnFirstShard(undefined)
      ? undefined
      : scopeOfPlan(launch.request, prepared);
    const catching = store.catchUp(scope);
    if (catching === false && scope === undefined) return this.#launchNow(prepared, launch);
    return this.#launchAfter(catching, scope, prepared, launch);
  }

  #launchAfter(
    catching: Awaitable<boolean>,
    scope: ReturnType<typeof scopeOfPlan> | undefined,
    prepared: Prepared,
    launch: Launch,
  ): Awaitable<QueryRun> {
    if (catching instanceof Promise) this.scheduler.end();
    return andThen(catching, (isCaughtUp) => {
      const consistency = merge(launch.request.consistency, { isCaughtUp, scope });
      const later = merge(launch, { request: merge(launch.request, { consistency }) });
      return this.#plans.isCurrent(prepared, later.request)
        ? this.#launchNow(prepared, later)
        : this.#planAndLaunch(later);
    });
  }

  #launchNow(
    prepared: Prepared,
    { request, settings, startMs, cachedRunOf }: Launch,
  ): Awaitable<QueryRun> {
    // The signal may have aborted during planning, and a query only observes later aborts.
    throwIfAborted(request.signal);
    const { plan, ast } = prepared;
    if (request.consistency?.isWatched === true) mustBeWatchable(plan, request.consistency);
    const { readFilters, onHiddenClock } = request.transaction ?? {};
    // The queries of policies, and of the functions that those call, have not declared an interval.
    const isHidden = request.consistency?.mayReadClock !== true;
    if (onHiddenClock !== undefined && isHidden && readsClock(plan)) {
      readFilters?.discard();
      onHiddenClock();
    }
    if (plan.modifies && ast.mode !== 'explain') {
      assert(request.transaction !== undefined, 'the caller of a write supplies its transaction');
      if (plan.commitEvery !== undefined) throw batchesInTransaction();
    }
    const planMs = prepared.cached ? 0 : settings.env.clock.monotonicMs() - startMs;
    const deps = { request, prepared, settings, cached: cachedRunOf?.(prepared), planMs, startMs };
    const query =
      plan.modifies || request.write !== undefined
        ? new WritingQuery(this.#host, deps)
        : new ReadingQuery(this.#host, deps);
    try {
      const starting = query.start();
      return starting instanceof Promise ? whenStarted(starting, query, request) : query;
    } catch (error) {
      return failQuery(error, request);
    }
  }

  #nextId(): string {
    return `${this.#options.idPrefix ?? ''}${++this.#lastId}`;
  }

  beginWrite(observer: WriteObserver): QueryWrite {
    const id = this.#nextId();
    const startMs = this.#options.env.clock.monotonicMs();
    const attemptsMax = this.#limits.conflictRetriesMax + 1;
    return new WriteAttempts(this.#running, { id, startMs, attemptsMax }, observer);
  }

  batchesOf(request: QueryRequest): Promise<WriteBatches | undefined> | undefined {
    // Most writes have no options, and are planned only when they start.
    return /options/i.test(request.text) ? this.#planBatches(request) : undefined;
  }

  async #planBatches(request: QueryRequest): Promise<WriteBatches | undefined> {
    const settings = this.#settings(request, this.#options.env.clock.monotonicMs());
    const { plan, ast } =
      this.#plans.findCached(request) ?? (await this.#prepare(request, settings));
    this.scheduler.end();
    if (plan.commitEvery === undefined || ast.mode === 'explain') return undefined;
    return { commitEvery: plan.commitEvery, collectionId: plan.writes[0]!.id };
  }

  preparse({
    text,
    namespace,
    holder,
  }: Pick<QueryRequest, 'text' | 'namespace' | 'holder'>): Promise<void> | undefined {
    if (this.#trees.isQuick(text)) return undefined;
    const name = { id: this.#nextId(), namespace, text };
    return this.#withPauses(this.#trees.read(text), { name, holder }, () => undefined).then(
      () => undefined,
    );
  }

  explain(request: QueryRequest): Explanation {
    return explainPlan(this.#prepareAtOnce(request), this.#plans.statistics);
  }

  async plan(request: QueryRequest): Promise<Explanation> {
    const settings = this.#settings(request, this.#options.env.clock.monotonicMs());
    const prepared = this.#plans.findCached(request) ?? (await this.#prepare(request, settings));
    this.scheduler.end();
    if (request.sql === undefined) return explainPlan(prepared, this.#plans.statistics);
    const { unsupported } = prepared.executable;
    const executor = unsupported === undefined ? 'program' : `operators, because of ${unsupported}`;
    return { ...this.#explainToCaller(request, prepared), executor };
  }

  /** As in PostgreSQL, EXPLAIN needs the privileges of its statement, and shows the policies that apply. */
  #explainToCaller(request: QueryRequest, prepared: Prepared): Explanation {
    const { statistics } = this.#plans;
    if (prepared.plan.concealed === undefined) return explainPlan(prepared, statistics);
    const used = eachNode(prepared.plan.root).flatMap((node) =>
      'collection' in node && node.collection && 'namespace' in node.collection
        ? node.collection
        : [],
    );
    const transaction = this.#transactionOf(request, undefined);
    try {
      for (const collection of used) transaction.guard?.mustUse(collection);
      return explainPlan(prepared, statistics, transaction.guard);
    } finally {
      if (request.transaction === undefined) transaction.rollback();
    }
  }

  parse(text: string): ParsedQuery {
    return parsedQuery(this.#trees.of(text));
  }

  access({ text, params }: Pick<QueryRequest, 'text' | 'params'>): QueryAccess {
    return queryAccess(this.#trees.of(text), params);
  }

  modifies(text: string): boolean {
    return modifiesData(this.#trees.of(text));
  }

  forgetStatistics(): void {
    this.#plans.clear();
  }

  running(): readonly RunningQuery[] {
    return this.#running.values().map((query) => query.describe());
  }

  kill(id: string): void {
    const query = this.#running.values().find((each) => each.id === id);
    if (query !== undefined) return query.kill();
    throw themisError('QUERY_NOT_FOUND', {
      message: `No query with id ${id.slice(0, 40)} is running.`,
    });
  }

  get plansMade(): number {
    return this.#plans.plansMade;
  }

  get resultCache(): ResultCacheStats {
    return this.#results.stats;
  }

  /** Must be called right before planning, because it records the catalog that the plan is based on. */
  #caching(
    request: QueryRequest,
    { memoryLimit }: QuerySettings,
  ): (prepared: Prepared) => CachedRun | undefined {
    const { store, env } = this.#options;
    const catalog = catalogKey(request.visibleCatalog?.(store.catalog()) ?? store.catalog());
    const parts = { cache: this.#results, clock: env.clock, catalog, memoryLimit };
    return (prepared) => {
      const key = this.#limits.resultCacheBytes > 0 ? requestKey(request, prepared) : undefined;
      return key === undefined
        ? undefined
        : new CachedRun({ ...parts, request: key, reads: prepared.plan.reads });
    };
  }

  #prepareAtOnce(request: PlanRequest): Prepared {
    try {
      const known = this.#plans.findCached(request);
      if (known !== undefined) return known;
      const planning = this.#plans.prepare(request);
      for (;;) {
        const next = planning.next();
        if (next.done === true) return next.value;
      }
    } catch (error) {
      throw withPosition(error, request.text);
    }
  }

  /** Plans in time slices. Few queries need more than one, but a query text can be megabytes long. */
  async #prepare(request: QueryRequest, settings: QuerySettings): Promise<Prepared> {
    const { clock } = this.#options.env;
    const check = (): void => {
      if (clock.monotonicMs() >= settings.deadlineMs) throw pastDeadline(settings.maxRuntimeMs);
      throwIfAborted(request.signal);
    };
    const slice = TimeSlice.forQuery(this.#options.env, {
      scheduler: this.scheduler,
      holder: request.holder,
    });
    const pause = (): Promise<void> | undefined => slice.next();
    try {
      const loading = this.#plans.loadParserFor(
        request,
        this.#options.loadSqlParser ?? loadSqlParser,
      );
      if (loading !== undefined) await loading;
      const loaded: Sample[] = [];
      for (let round = 0; ; round++) {
        const prepared = await this.#withPauses(
          this.#plans.prepare(request, loaded),
          settings,
          check,
        );
        const { unsampled = [] } = prepared;
        if (unsampled.length === 0 || round === samplingRoundsMax) return prepared;
        this.scheduler.end();
        for (const [collection, scope] of unsampled) {
          loaded.push(await this.#plans.samples.load(collection, scope, pause));
          check();
        }
      }
    } catch (error) {
      throw withPosition(error, request.text);
    }
  }

  /** Runs `steps` to completion in time slices. Each slice starts with `check`, which may throw. */
  async #withPauses<T>(
    steps: Steps<T>,
    { name, holder }: Pick<QuerySettings, 'name' | 'holder'>,
    check: () => void,
  ): Promise<T> {
    const turn = this.scheduler.admit(holder);
    if (turn !== undefined) await turn.then(check);
    const slice = TimeSlice.forQuery(this.#options.env, { scheduler: this.scheduler, holder });
    this.scheduler.begin(name);
    try {
      for (;;) {
        const next = steps.next();
        if (next.done === true) return next.value;
        if (!slice.isOver) continue;
        await slice.pause();
        check();
        this.scheduler.begin(name);
      }
    } catch (error) {
      this.scheduler.end();
      throw error;
    }
  }

  #transactionOf(request: QueryRequest, attempt: number | undefined): Transaction {
    if (request.transaction !== undefined) return request.transaction;
    const { isolation, asOf } = request.options ?? noOptions;
    if (asOf !== undefined && typeof asOf !== 'bigint') {
      throw themisError('INVALID_FIELD', {
        message: `asOf must be a timestamp (a bigint, as timestampOfMs makes it), not a ${typeof asOf}`,
        details: { path: ['options', 'asOf'] },
      });
    }
    const options = merge(request.consistency, { isolation, asOf, readOnly: true, attempt });
    const begun = this.#options.store.begin(options);
    return request.authorize === undefined ? begun : request.authorize(begun);
  }

  #settings(request: QueryRequest, startMs: number): QuerySettings {
    const options = request.options ?? noOptions;
    if (request.transaction !== undefined && options.asOf !== undefined) {
      throw themisError('BAD_REQUEST', {
        message: 'asOf cannot be given to a query that modifies data or joins a transaction.',
      });
    }
    const maxRuntimeMs = Math.min(
      runtimeMs(options),
      this.#limits.runtimeMsMax,
      request.runtimeMsMax ?? Infinity,
    );
    // A gap in the ids would tell how many rows a policy has tested.
    const write = request.write as WriteAttempts | undefined;
    const id = request.sql?.isPolicy === true ? 'policy' : (write?.id ?? this.#nextId());
    return {
      env: this.#options.env,
      scheduler: this.scheduler,
      name: { id, namespace: request.namespace, text: request.text },
      pool: this.memory,
      spill: this.spill,
      owner: request.owner,
      holder: request.holder,
      memoryLimit: Math.min(
        positiveOr(options.memoryLimit, 'memoryLimit', Infinity),
        this.#limits.memoryBytesMax,
        this.memory.leaseMax,
      ),
      maxRuntimeMs,
      deadlineMs: startMs + maxRuntimeMs,
      isDeadlineRenewed: runtimeMs(options) === Infinity,
      rowsMax: Math.min(positiveOr(options.maxRows, 'maxRows', Infinity), this.#limits.rowsMax),
      batchSize: Math.trunc(positiveOr(options.batchSize, 'batchSize', 1000)),
      batchRows: Math.min(
        thresholds.batchRows,
        Math.trunc(positiveOr(options.batchSize, 'batchSize', thresholds.batchRows)),
      ),
      failOnWarning: options.failOnWarning === true,
      maxWarningCount: options.maxWarningCount ?? 10,
      conflictRetriesMax: this.#limits.conflictRetriesMax,
    };
  }
}

const noConsistency: Consistency = {};
const noOptions: QueryOptions = {};

function failQuery(error: unknown, { text }: QueryRequest): never {
  throw withPosition(asQueryError(error), text);
}

function batchesInTransaction(): Error {
  return themisError('AQL_INVALID_OPTION', {
    message:
      'A query with commitEvery commits its own batches, so it cannot run in a transaction: remove the option, or send the query alone.',
    details: { option: 'commitEvery' },
  });
}

function runtimeMs(options: QueryOptions): number {
  if (options.maxRuntimeMs !== undefined) {
    return positiveOr(options.maxRuntimeMs, 'maxRuntimeMs', Infinity);
  }
  return positiveOr(options.maxRuntime, 'maxRuntime', Infinity) * 1000;
}

/** Validates a limit option. Both 0 and `undefined` select the default. */
function positiveOr(value: number | undefined, name: string, otherwise: number): number {
  if (value === undefined || value === 0) return otherwise;
  if (value > 0) return value;
  throw themisError('INVALID_FIELD', {
    message: `Option ${name} must be a non-negative number.`,
    details: { option: name },
  });
}

/** Adds line and column to errors from the expression compiler, which only knows spans. */
function withPosition(error: unknown, text: string): unknown {
  if (!isThemisError(error) || error.position !== undefined) return error;
  const span = error.details['span'] as Span | undefined;
  if (span === undefined) return error;
  const { span: _, ...details } = error.details;
  return new ThemisError({
    code: error.code,
    kind: error.kind,
    retryable: error.retryable,
    message: error.message,
    details,
    position: positionAt(text, span.start),
    cause: error.cause,
  });
}

interface Launch {
  readonly request: PlanRequest;
  readonly settings: QuerySettings;
  /** The time of the request's arrival, on the monotonic clock. */
  readonly startMs: number;
  readonly cachedRunOf: ((prepared: Prepared) => CachedRun | undefined) | undefined;
}

/** Whether a query is going to read the newest data in a transaction of its own, and has not waited for its replica yet. */
function readsPresent(request: QueryRequest, { plan, ast }: Prepared): boolean {
  if (request.transaction !== undefined || plan.reads.length === 0 || ast.mode === 'explain')
    return false;
  const { maxLagMs = 0, isCaughtUp, beforeFirstRead } = request.consistency ?? noConsistency;
  return maxLagMs === 0 && (isCaughtUp ?? beforeFirstRead ?? request.options?.asOf) === undefined;
}

const scopes = new WeakMap<Prepared['plan'], TableScope>();

function scopeOfPlan({ namespace }: QueryRequest, { plan }: Prepared): TableScope {
  let scope = scopes.get(plan);
  if (scope === undefined)
    scopes.set(plan, (scope = { namespace, isWhole: areAllWhole(plan.reads) }));
  return scope;
}

function whenStarted(
  starting: Promise<void>,
  query: QueryRun,
  request: PlanRequest,
): Promise<QueryRun> {
  return starting.then(
    () => query,
    (error: unknown) => failQuery(error, request),
  );
}
