import { isArray, isObject, makeObject, type Clock, type Value } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Transaction, CommandSnapshot } from '@themisdb/storage';
import { valueBytes } from '@themisdb/expression';
import type { QueryAccount } from '../exec/memory.ts';
import type { QueryExecution } from '../exec/run.ts';
import type { ResultCacheUse } from '../contract/query-engine.ts';
import type { CachedResult, CollectionVersions, ResultCache } from './result-cache.ts';
import { catalogKey } from './catalog-key.ts';

export interface CachedRunDeps {
  readonly cache: ResultCache;
  readonly clock: Clock;
  /** See `requestKey`. */
  readonly request: string;
  /** The `catalogKey` of the catalog that the query was planned with. */
  readonly catalog: string;
  /** The collections that the plan names. */
  readonly reads: readonly CollectionInfo[];
  readonly memoryLimit: number;
}

type Batches = AsyncIterableIterator<Value[]>;

const bookkeepingBytes = 500;

/**
 * One execution of a query that uses the result cache. Writes never invalidate cache entries. Instead,
 * the run takes a snapshot as usual, and checks that every collection behind the cached result still has
 * the same version in that snapshot. A cached result is therefore as fresh as a computed one, and the
 * caller's transaction still checks permissions.
 */
export class CachedRun {
  readonly #deps: CachedRunDeps;
  readonly #key: string;
  readonly #read: Set<number>;
  readonly #collectionVersions = new Map<number, string | undefined>();
  #transaction!: Transaction;
  use: ResultCacheUse = 'bypass';

  constructor(deps: CachedRunDeps) {
    this.#deps = deps;
    this.#key = deps.catalog + deps.request;
    this.#read = new Set(deps.reads.map(({ id }) => id));
  }

  /** Wraps the transaction to record which collections are read, because DOCUMENT() and traversals discover some only at run time. */
  watch(transaction: Transaction): Transaction {
    this.#transaction = transaction;
    return new Proxy(transaction, {
      get: (target, name): unknown => {
        if (name === 'at') return (snapshot: CommandSnapshot) => this.watch(target.at(snapshot));
        if (name === 'reader')
          return (table: CollectionInfo) => {
            this.#read.add(table.id);
            return target.reader(table);
          };
        const member: unknown = Reflect.get(target, name);
        return typeof member === 'function' ? member.bind(target) : member;
      },
    });
  }

  /** Streams the cached result, or `computed` on a miss. `waitFor` bounds a wait by the query's deadline. */
  async *batches(
    execution: QueryExecution,
    computed: Batches,
    waitFor: (flight: Promise<void>) => Promise<void>,
  ): Batches {
    const { cache, clock } = this.#deps;
    const collectionVersions = await this.#collectionVersionsOf(this.#read);
    if (collectionVersions === undefined) return yield* computed;
    let result = await this.#find();
    // Identical queries that run at the same time share one computation, but only if they see the same
    // collection versions.
    const flightKey = `${this.#key}${[...collectionVersions.values()].join()}`;
    const flight = cache.flights.get(flightKey);
    if (result === undefined && flight !== undefined) {
      const startMs = clock.monotonicMs();
      await waitFor(flight);
      cache.stats.coalesced++;
      cache.stats.coalescedMs += clock.monotonicMs() - startMs;
      result = await this.#find();
    }
    yield* result === undefined
      ? this.#compute(execution, computed, flightKey)
      : this.#replay(execution, result);
  }

  async #find(): Promise<CachedResult | undefined> {
    const result = this.#deps.cache.get(this.#key);
    if (result === undefined) return undefined;
    const now = await this.#collectionVersionsOf(result.collectionVersions.keys());
    return now !== undefined &&
      [...now].every(
        ([id, collectionVersion]) => result.collectionVersions.get(id) === collectionVersion,
      )
      ? result
      : undefined;
  }

  async *#replay(
    execution: QueryExecution,
    { values, warnings, fullCount }: CachedResult,
  ): Batches {
    this.use = 'hit';
    execution.warnings.splice(0, Infinity, ...warnings);
    execution.counters.fullCount = fullCount;
    for (let i = 0; i < values.length; i += execution.batchRows) {
      if (execution.checkpoint()) await execution.pause();
      yield values.slice(i, i + execution.batchRows).map(copyOf);
    }
  }

  async *#compute(execution: QueryExecution, computed: Batches, flightKey: string): Batches {
    const { flights } = this.#deps.cache;
    const held = execution.memory.open();
    let land!: () => void;
    flights.set(flightKey, new Promise((resolve) => (land = resolve)));
    try {
      yield* await this.#fill(execution, computed, held).finally(() => {
        flights.delete(flightKey);
        land();
      });
      held.release();
      yield* computed;
    } finally {
      await computed.return?.();
    }
  }

  /**
   * Buffers the result batches, and caches the result once it is complete. Buffering stops early if the
   * result becomes too large to cache. Returns the buffered batches.
   *
   * No batch is delivered in the meantime. Identical queries may be waiting for this result, and a slow
   * client must not delay them.
   */
  async #fill(
    execution: QueryExecution,
    computed: Batches,
    held: QueryAccount,
  ): Promise<Value[][]> {
    const { cache, memoryLimit } = this.#deps;
    const bytesMax = Math.min(cache.resultBytesMax, memoryLimit / 4);
    const batches: Value[][] = [];
    const values: Value[] = [];
    let bytes = bookkeepingBytes + valueBytes(this.#key);
    for (let next = await computed.next(); next.done !== true; next = await computed.next()) {
      batches.push(next.value);
      const batchBytes = valueBytes(next.value);
      bytes += batchBytes;
      if (bytes > bytesMax) return batches;
      held.charge(batchBytes);
      for (const value of next.value) values.push(copyOf(value));
    }
    const warnings = [...execution.warnings];
    for (const { message } of warnings) bytes += bookkeepingBytes + valueBytes(message);
    const collectionVersions = await this.#collectionVersionsOf(this.#read);
    if (collectionVersions === undefined || bytes > bytesMax) return batches;
    this.use = 'miss';
    cache.set(this.#key, {
      values,
      warnings,
      fullCount: execution.counters.fullCount,
      collectionVersions,
      bytes,
    });
    return batches;
  }

  /**
   * Returns the current versions of the collections. Returns undefined if the result must not be cached,
   * because a collection reports no version or the caller's catalog has changed since planning.
   */
  async #collectionVersionsOf(
    collectionIds: Iterable<number>,
  ): Promise<CollectionVersions | undefined> {
    const { catalog } = this.#transaction;
    if (catalogKey(catalog) !== this.#deps.catalog) return undefined;
    const known = this.#collectionVersions;
    const collectionVersions = await Promise.all(
      [...collectionIds].map(async (id) => {
        const collection = catalog.byId(id);
        if (!known.has(id))
          known.set(
            id,
            collection && (await this.#transaction.reader(collection).collectionVersion()),
          );
        return [id, known.get(id)] as const;
      }),
    );
    return collectionVersions.every(([, collectionVersion]) => collectionVersion !== undefined)
      ? new Map(collectionVersions)
      : undefined;
  }
}

/** Deep-copies a value, because an embedding program may mutate the rows that it receives. */
function copyOf(value: Value): Value {
  if (isArray(value)) return value.map(copyOf);
  if (!isObject(value)) return value;
  const copy = makeObject();
  for (const name of Object.keys(value)) copy[name] = copyOf(value[name]!);
  return copy;
}
