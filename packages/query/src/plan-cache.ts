import { LRUCache } from 'lru-cache';
import {
  equalValues,
  isArray,
  thresholds,
  typeRank,
  type Clock,
  type Value,
  type Steps,
} from '@themisdb/base';
import { parse, type Query } from '@themisdb/aql';
import {
  isReadByQuery,
  type Catalog,
  type CollectionInfo,
  CacheSweeper,
  CatalogIndex,
  CatalogReads,
} from '@themisdb/catalog';
import type { PlannedIndexKind } from '@themisdb/models';
import { stringifyJson, type QueryAdvice } from '@themisdb/protocol';
import type { Store } from '@themisdb/storage';
import type { SqlParser } from '@themisdb/sql';
import { engineValue, valueBytes } from '@themisdb/expression';
import {
  bindQuery,
  checkCopies,
  checkSize,
  keysParameter,
  stepPlan,
  withFullCount,
  type Pipeline,
  type Plan,
  indexAdvice,
  isWorthwhile,
  routingAdvice,
  optimize,
  concealing,
  type Statistics,
  parameterKey,
  Parameters,
  type Assumption,
  type Params,
  scannedOnAllShards,
  Samples,
  type Sample,
  type SampleScope,
  type SampleStamp,
  type BoundPlan,
  bindSqlComparison,
  routineBinder,
  viewBinder,
  type BatchStep,
} from '@themisdb/planner';
import type { SyntaxTreeCache } from './parsed-query.ts';
import type { QueryLimits, QueryRequest } from './contract/query-engine.ts';
import { Executable } from './executable.ts';
import { readerKey } from './results/catalog-key.ts';

const needingParser = CatalogIndex.where(
  (each) => isReadByQuery(each) || each.sql?.kind === 'function',
);

/** A compiled query together with its parameter values. */
export interface Prepared {
  readonly ast: Query;
  readonly plan: Plan;
  readonly applied: readonly string[];
  readonly executable: Executable;
  readonly params: Readonly<Record<string, Value>>;
  readonly cached: boolean;
  readonly catalogVersion: number;
  /** The collections of which the optimizer lacked a sample. Such a plan is not cached. */
  readonly unsampled?: readonly (readonly [CollectionInfo, SampleScope])[];
}

/** A request, or its repetition with another plan. */
export interface PlanRequest extends QueryRequest {
  /** Set after `SubqueryTooLarge`. */
  readonly joinsSubqueries?: boolean;
}

/** A cached plan and the assumptions under which it can be reused. */
interface CachedPlan {
  readonly ast: Query;
  readonly plan: Plan;
  readonly applied: readonly string[];
  readonly executable: Executable;
  readonly reads: CatalogReads;
  readonly unsampled: readonly (readonly [CollectionInfo, SampleScope])[];
  /** The number of shards at planning time. */
  readonly shards: number;
  readonly areShardsSpread: boolean;
  /** Parameters whose values are embedded in the plan. */
  readonly structural: ReadonlyMap<string, Value>;
  /** Type ranks of the other parameters, because index selection may depend on them. */
  readonly types: readonly { readonly key: string | number; readonly rank: number }[];
  /** In SQL: the parameters whose being null or not matters to the plan. */
  readonly nulls: readonly { readonly key: string | number; readonly isNull: boolean }[];
  readonly prunings: NonNullable<BoundPlan['prunings']>;
  /** The names of both kinds of parameters. */
  readonly names: ReadonlySet<string>;
  /** What the optimizer concluded from the values of the parameters. */
  readonly assumptions: readonly Assumption[];
  /** The samples on which the estimates rest. */
  readonly sampled: readonly SampleStamp[];
  /** Long literals, keyed by their parameter names in the plan. */
  readonly literals: Params | undefined;
  /** Collection sizes at planning time. */
  readonly counts: readonly {
    readonly collection: Plan['reads'][number];
    readonly count: number;
  }[];
}

/** The content of `SqlSource.kept`. */
interface KeptPlan {
  readonly plan: CachedPlan;
  readonly variant: string;
  readonly flags: number;
  /** See `readerKey`. */
  readonly visible: string;
  readonly generation: number;
}

/** Compiles query text to executable programs, and caches the plans. */
export class PlanCache {
  readonly statistics: Statistics;
  readonly indexKinds: readonly PlannedIndexKind[];
  readonly samples: Samples;
  plansMade = 0;
  readonly #clock: Clock;
  readonly #store: Store;
  readonly #limits: QueryLimits;
  readonly #trees: SyntaxTreeCache;
  /** Keyed by `planKey`. */
  readonly #cache: LRUCache<string, CachedPlan[]>;
  readonly #sweeper: CacheSweeper<CachedPlan[]>;
  /** The input for the index advice of each plan, and the advice once it has been asked for. */
  readonly #advice = new WeakMap<
    Plan,
    { readonly normalized: Pipeline; indexes?: readonly QueryAdvice[] }
  >();
  #generation = 0;
  #sqlParser: SqlParser | undefined;
  #last: { text: string; namespace: string; variant: string | undefined; key: string } | undefined;

  constructor(
    store: Store,
    limits: QueryLimits,
    trees: SyntaxTreeCache,
    indexKinds: readonly PlannedIndexKind[],
    clock: Clock,
  ) {
    this.indexKinds = indexKinds;
    this.#clock = clock;
    this.#store = store;
    this.samples = new Samples(store.statistics, clock);
    this.#limits = limits;
    this.#trees = trees;
    this.#cache = new LRUCache({
      max: Math.max(limits.cachedPlansMax, 1),
      maxSize: Math.ceil(limits.memoryBytesTotalMax / 8),
      sizeCalculation: plansBytes,
    });
    this.#sweeper = new CacheSweeper(this.#cache, (variants) => variants);
    this.statistics = {
      get shards() {
        return store.fragments.shards;
      },
      get areShardsSpread() {
        return store.fragments.areSpread;
      },
      placementOf: (collection) => store.placementOf(collection),
      approximateCount: (collection) => store.statistics.approximateCount(collection),
      indexStatistics: (index) => store.statistics.indexStatistics(index),
      estimateSearch: (index, query) => store.statistics.estimateSearch(index, query),
      listLength: () => undefined,
    };
  }

  /** Loads the parser of SQL if a query in AQL could read a view or call a function. */
  loadParserFor(
    { sql, namespace }: QueryRequest,
    load: () => Promise<SqlParser>,
  ): Promise<void> | undefined {
    if ((sql ?? this.#sqlParser) !== undefined) return undefined;
    if (!this.#store.catalog().has(namespace, needingParser)) return undefined;
    return load().then((parser) => void (this.#sqlParser = parser));
  }

  /** Returns a cached plan for this request, if one is still valid. */
  findCached(request: PlanRequest): Prepared | undefined {
    const catalog = this.#catalogOf(request);
    const params = engineParams(request);
    const hit =
      request.sql === undefined
        ? this.#lookUp(request, catalog, params)
        : this.#keptPlan(request, catalog, params);
    if (hit === undefined) return undefined;
    const { ast, plan, applied, executable, unsampled } = hit;
    const catalogVersion = catalog.version;
    const all = allParams(params, hit, request);
    return { ast, plan, applied, executable, catalogVersion, unsampled, params: all, cached: true };
  }

  /** Requests with the same key can share a plan, if it suits their parameters. */
  sharedKeyOf(request: PlanRequest): string {
    return forCatalog(planKey(request), this.#catalogOf(request));
  }

  /** Whether the request would be planned with the same catalog now. */
  isCurrent({ catalogVersion }: Prepared, { transaction }: QueryRequest): boolean {
    return catalogVersion === (transaction?.catalog ?? this.#store.catalog()).version;
  }

  #lookUp(request: PlanRequest, catalog: Catalog, params: Params): CachedPlan | undefined {
    const key = forCatalog(this.#keyOf(request), catalog);
    const fits = (entry: CachedPlan): boolean =>
      this.#fits(entry, catalog, params, request.sql !== undefined);
    const recent = this.#cache.get(key);
    const pruned = recent?.find(({ prunings }) => prunings.length > 0);
    const selected = pruned?.prunings.map(({ select }) => select(params));
    return (
      (selected && this.#cache.get(forPartitions(key, selected))?.find(fits)) ?? recent?.find(fits)
    );
  }

  #keptPlan(request: PlanRequest, catalog: Catalog, params: Params): CachedPlan | undefined {
    const { kept, variant } = request.sql!;
    const last = kept.plan as KeptPlan | undefined;
    const flags = flagsOf(request);
    const visible = readerKey(catalog);
    const generation = this.#generation;
    const isSame =
      last?.variant === variant &&
      last.flags === flags &&
      last.visible === visible &&
      last.generation === generation;
    if (isSame && this.#fits(last.plan, catalog, params, true)) return last.plan;
    const plan = this.#lookUp(request, catalog, params);
    kept.plan = plan && ({ plan, variant, flags, visible, generation } satisfies KeptPlan);
    return plan;
  }

  /**
   * Builds and caches a new plan. Yields often, so that the caller can release the event loop.
   *
   * @param loaded The samples that were read for this request. They serve it even if the cache has dropped them.
   */
  *prepare(request: PlanRequest, loaded: readonly Sample[] = []): Steps<Prepared> {
    const params = engineParams(request);
    const catalog = this.#catalogOf(request);
    const tree =
      request.sql === undefined ? yield* this.#trees.read(request.text) : { ...noClauses };
    yield;
    const reads = new CatalogReads(catalog);
    const planning = this.#plan(tree, catalog, request, params, loaded);
    let step;
    while (!(step = reads.during(() => planning.next())).done) yield;
    const made = { ...step.value, reads };
    this.plansMade++;
    if (made.unsampled.length === 0) {
      const key = forCatalog(planKey(request), catalog);
      const selected = made.prunings.map((pruning) => pruning.selected);
      this.#remember(key, made, catalog);
      if (selected.length > 0) this.#remember(forPartitions(key, selected), made, catalog);
    }
    return {
      ...made,
      catalogVersion: catalog.version,
      params: allParams(params, made, request),
      cached: false,
    };
  }

  /** Lists the changes that would make a query cheaper, after an execution that has read this many rows. */
  advise({ plan, params }: Prepared, rowsRead: number): QueryAdvice[] {
    const known = this.#advice.get(plan);
    if (known === undefined) return [];
    const { shards } = this.statistics;
    let lastId = 0;
    if (isWorthwhile({ type: 'create-index' }, rowsRead))
      known.indexes ??= indexAdvice(known.normalized, plan.isSql === true, {
        id: () => --lastId,
        parameters: new Parameters(params, noParams, this.#clock),
        statistics: {
          ...this.statistics,
          sample: (collection) =>
            this.samples.get(
              [...plan.reads, ...plan.writes].find(({ id }) => id === collection.id) ?? collection,
            ),
        },
        indexKinds: this.indexKinds,
        indexesReadable: true,
        shards,
        repeats: 1,
        isOn: () => true,
        warn() {},
      });
    return [...(known.indexes ?? []), ...routingAdvice(plan, shards)];
  }

  /** Discards all cached plans and samples. */
  clear(): void {
    this.#generation++;
    this.#cache.clear();
    this.samples.clear();
  }

  /** Like `planKey`, but reuses the last key for a repeated query, which saves building and hashing a long string. */
  #keyOf(request: PlanRequest): string {
    const { namespace, options, step, transaction } = request;
    const text = request.sql?.template ?? request.text;
    const isPlain =
      step === undefined &&
      request.joinsSubqueries !== true &&
      request.hasSqlComparisons !== true &&
      transaction === undefined &&
      (options?.fullCount ?? options?.asOf ?? options?.optimizer) === undefined;
    if (!isPlain) return planKey(request);
    const variant = request.sql?.variant;
    if (
      this.#last?.text !== text ||
      this.#last.namespace !== namespace ||
      this.#last.variant !== variant
    )
      this.#last = { text, namespace, variant, key: planKey(request) };
    return this.#last.key;
  }

  #catalogOf({ transaction, visibleCatalog }: QueryRequest): Catalog {
    const all = this.#store.catalog();
    return transaction?.catalog ?? visibleCatalog?.(all) ?? all;
  }

  *#plan(
    ast: Query,
    catalog: Catalog,
    request: PlanRequest,
    params: Params,
    loaded: readonly Sample[],
  ): Steps<Omit<CachedPlan, 'reads'>> {
    const { options } = request;
    const bound =
      request.sql?.bind(catalog, request.joinsSubqueries === true) ??
      (yield* bindAql(ast, catalog, request, params, this.#sqlParser));
    const { literals: found } = bound;
    const unsampled = new Map<CollectionInfo, SampleScope>();
    const literals = found.size === 0 ? undefined : Object.fromEntries(found);
    const parameters = new Parameters(params, literals ?? noParams, this.#clock);
    const samples = new Map(loaded.map((sample) => [sample.stamp.collection, sample]));
    const findSample = (used: CollectionInfo): Sample | undefined => {
      const collection = used.use?.collection ?? used;
      const sample = samples.get(collection) ?? this.samples.get(collection);
      if (sample !== undefined) samples.set(collection, sample);
      return sample;
    };
    const statistics: Statistics = {
      ...this.statistics,
      approximateCount: (collection) =>
        (this.#store.statistics.lacksShardsOf(collection)
          ? findSample(collection)?.total
          : undefined) ?? this.statistics.approximateCount(collection),
      listLength(name) {
        const value = parameters.get(name);
        return isArray(value) ? value.length : undefined;
      },
      sample: (collection) => {
        const sample = findSample(collection);
        if (sample === undefined) unsampled.set(collection, 'local');
        return sample;
      },
    };
    const whole = options?.fullCount === true ? withFullCount(bound.plan) : bound.plan;
    const start = withConcealed(
      request.step === undefined ? whole : stepPlan(whole, request.step),
      catalog,
      request,
    );
    yield;
    const { plan, applied, normalized } = yield* optimize(
      start,
      options?.optimizer?.rules ?? [],
      {
        id: () => bound.id(),
        parameters,
        indexKinds: this.indexKinds,
        indexesReadable: indexesReadable(request),
        shards: canRunOnShards(request) && !start.modifies ? statistics.shards : 1,
        statistics: concealing(statistics, start),
        repeats: 1,
        mayReplan: start.isSql === true && request.joinsSubqueries !== true,
        warn: (code, message) => bound.warn(code, message),
      },
      { catalog, namespace: request.namespace },
    );
    // Planning involves only the shards that the query reads anyway. A step is planned without waiting for samples.
    for (const collection of request.step === undefined ? scannedOnAllShards(plan) : [])
      if (
        collection.model !== 'timeseries' &&
        this.#store.statistics.lacksShardsOf(collection) &&
        findSample(collection)?.total === undefined
      )
        unsampled.set(collection.use?.collection ?? collection, 'all');
    const executable = new Executable(plan, { catalog }, concealing(statistics, start));
    if (indexesReadable(request) && !plan.concealed?.size) this.#advice.set(plan, { normalized });
    const counts = plan.reads.map((collection) => ({
      collection,
      count: this.statistics.approximateCount(collection),
    }));
    return {
      ast,
      plan,
      applied,
      executable,
      shards: statistics.shards,
      areShardsSpread: statistics.areShardsSpread,
      unsampled: [...unsampled],
      counts,
      assumptions: parameters.assumptions,
      sampled: Array.from(samples.values(), ({ stamp }) => stamp),
      literals,
      prunings: bound.prunings ?? [],
      ...keyOf(bound, params, parameters),
    };
  }

  #fits(entry: CachedPlan, catalog: Catalog, params: Params, isSql: boolean): boolean {
    if (!entry.reads.holdFor(catalog)) return false;
    if (entry.shards !== this.statistics.shards) return false;
    if (entry.areShardsSpread !== this.statistics.areShardsSpread) return false;
    // The text of an SQL statement determines the names of its parameters.
    if (!isSql) for (const name of Object.keys(params)) if (!entry.names.has(name)) return false;
    const { types, nulls, prunings, assumptions, sampled, counts } = entry;
    for (let i = 0; i < nulls.length; i++)
      if ((params[nulls[i]!.key] === null) !== nulls[i]!.isNull) return false;
    for (let i = 0; i < prunings.length; i++)
      if (prunings[i]!.select(params) !== prunings[i]!.selected) return false;
    for (let i = 0; i < types.length; i++) {
      const { key, rank } = types[i]!;
      const value = params[key];
      if (value === undefined || typeRank(value) !== rank) return false;
    }
    if (entry.structural.size > 0)
      for (const [name, value] of entry.structural) {
        const given = params[name];
        if (given === undefined || !sameValue(given, value)) return false;
      }
    for (let i = 0; i < assumptions.length; i++) if (!assumptions[i]!(params)) return false;
    for (let i = 0; i < sampled.length; i++) if (!this.samples.isCurrent(sampled[i]!)) return false;
    return counts.every(this.#hasSimilarCount);
  }

  readonly #hasSimilarCount = ({ collection, count }: CachedPlan['counts'][number]): boolean =>
    isSimilar(this.statistics.approximateCount(collection), count);

  #remember(key: string, entry: CachedPlan, catalog: Catalog): void {
    if (this.#limits.cachedPlansMax <= 0) return;
    const others = (this.#cache.get(key) ?? []).filter(
      (other) =>
        other.reads.holdFor(catalog) &&
        other.sampled.every((stamp) => this.samples.isCurrent(stamp)),
    );
    this.#cache.set(key, [entry, ...others].slice(0, thresholds.planVariantsMax));
    this.#sweeper.sweepIfDue(catalog);
  }
}

function withConcealed(plan: Plan, { reader }: Catalog, { sql }: QueryRequest): Plan {
  if (reader === undefined) return plan;
  // The plan of a policy is never shown.
  const hidden =
    sql?.isPolicy === true
      ? []
      : [...plan.reads, ...plan.writes].filter((each) => !reader.readsAllOf(each));
  const filtered = hidden.filter((each) => reader.isFiltered(each));
  return {
    ...plan,
    concealed: new Map(
      hidden.map((each) => [each.id, reader.isFiltered(each) ? 'rows' : 'values']),
    ),
    policyWork: new Map(filtered.map((each) => [each.id, reader.policyWorkOn(each)])),
    policyColumns: new Map(filtered.map((each) => [each.id, reader.policyColumnsOf(each)])),
    volatilePolicies: new Set(
      filtered.filter((each) => !reader.hasStablePolicies(each)).map(({ id }) => id),
    ),
  };
}

/** Stands in for the syntax tree of an SQL statement. */
const noClauses: Query = { ...parse('RETURN 1'), clauses: [] };

function* bindAql(
  ast: Query,
  catalog: Catalog,
  { text, namespace, hasSqlComparisons }: QueryRequest,
  params: Params,
  parser: SqlParser | undefined,
): Steps<BoundPlan> {
  checkSize(ast, text);
  checkCopies(ast, text);
  yield;
  const { plan, context } = bindQuery(ast, {
    text,
    namespace,
    catalog,
    params,
    bindComparison: hasSqlComparisons === true ? bindSqlComparison : undefined,
    bindView: parser && viewBinder(parser),
    bindRoutine: parser && routineBinder(parser),
  });
  const { literals, structuralParams, runtimeParams } = context;
  const warn: BoundPlan['warn'] = (code, message) => context.warn(code, message);
  return { plan, literals, structuralParams, runtimeParams, id: () => context.id(), warn };
}

/** The estimated heap size of a syntax tree and its plan, per character of the query. */
export const planBytesPerCharacter = 150;

/** The estimated heap size of the compiled condition that selects one partition. */
const guardBytes = 2048;

function plansBytes(variants: CachedPlan[], key: string): number {
  const embedded = variants.flatMap(({ structural }) => [...structural.values()]);
  const guards = variants
    .flatMap(({ prunings }) => prunings)
    .reduce((sum, { partitions }) => sum + partitions, 0);
  return (
    variants.length * key.length * planBytesPerCharacter +
    guards * guardBytes +
    valueBytes(embedded)
  );
}

function allParams(params: Params, { literals }: CachedPlan, { step }: PlanRequest): Params {
  if (step?.type === 'write') return { ...params, ...literals, [keysParameter]: step.keys };
  return literals === undefined ? params : { ...params, ...literals };
}

/** A plan for a partial catalog is shared only by callers who see the same collections. */
function forCatalog(key: string, catalog: Catalog): string {
  return catalog.isPartial === true ? `\u0001${readerKey(catalog)}\u0001${key}` : key;
}

/** Each selection of partitions has variants of its own, because a table can have many more than a text has variants. */
function forPartitions(key: string, selected: readonly string[]): string {
  return `${key}\u0000${selected.join(';')}`;
}

function flagsOf(request: PlanRequest): number {
  const { options } = request;
  return (
    (options?.fullCount === true ? 1 : 0) +
    (indexesReadable(request) ? 2 : 0) +
    (canRunOnShards(request) ? 4 : 0) +
    (request.joinsSubqueries === true ? 8 : 0) +
    (request.hasSqlComparisons === true ? 16 : 0)
  );
}

export function planKey(request: PlanRequest): string {
  const { namespace, options } = request;
  const text = request.sql?.template ?? request.text;
  const flags = flagsOf(request);
  const language = request.sql === undefined ? '' : `sql ${request.sql.variant}`;
  return `${namespace}\u0000${flags}${stepKey(request.step)}${options?.optimizer?.rules?.join() ?? ''}\u0000${language}\u0000${text}`;
}

/**
 * Whether the plan may send parts of the query to the shards. An `asOf` read may not. An open transaction decides
 * at run time; see `TableReader.runOnShards`.
 */
function canRunOnShards({ options }: QueryRequest): boolean {
  return options?.asOf === undefined;
}

/**
 * Whether the query may use indexes. A read at a past timestamp may not, because indexes have no
 * history.
 */
function indexesReadable({ options, transaction }: QueryRequest): boolean {
  return options?.asOf === undefined && transaction?.indexesReadable !== false;
}

function keyOf(
  bound: BoundPlan,
  params: Params,
  { typeTested, nullTested }: Parameters,
): Pick<CachedPlan, 'structural' | 'types' | 'nulls' | 'names'> {
  const { structuralParams, runtimeParams, nullTestedParams } = bound;
  const ranked = nullTestedParams === undefined ? runtimeParams : typeTested;
  const nullable = new Set(nullTestedParams && [...nullTestedParams, ...nullTested]);
  return {
    structural: new Map([...structuralParams].map((name) => [name, params[name]!])),
    types: [...ranked]
      .filter((name) => runtimeParams.has(name))
      .map((name) => ({ key: parameterKey(name), rank: typeRank(params[name]!) })),
    nulls: [...nullable].map((name) => ({
      key: parameterKey(name),
      isNull: params[name] === null,
    })),
    names: new Set([...structuralParams, ...runtimeParams]),
  };
}

/**
 * Whether two parameter values are identical. This is stricter than AQL equality, under which `{a:
 * null}` equals `{}`, although the two produce different documents.
 */
function sameValue(a: Value, b: Value): boolean {
  if (typeof a !== 'object' || a === null) return a === b;
  return equalValues(a, b) && stringifyJson(a) === stringifyJson(b);
}

/** Whether a plan chosen for `before` rows is still suitable for `now` rows. */
function isSimilar(now: number, before: number): boolean {
  return now <= before * 4 + 100 && before <= now * 4 + 100;
}

const noParams: Params = {};

function engineParams({ params, sql }: QueryRequest): Params {
  if (params === undefined) return noParams;
  // `statementParams` has converted those of an SQL statement.
  return sql === undefined ? (engineValue(params) as Params) : params;
}

function stepKey(step: BatchStep | undefined): string {
  return step?.type === 'write' ? `write${step.collectionId};` : (step?.type ?? '');
}
