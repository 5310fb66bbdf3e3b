import { isArray, isObject, makeObject, type Clock, type Value } from '@themisdb/base';
import type { CollectionInfo, Transaction } from '@themisdb/storage';
import { HeldMemory } from '../exec/memory.ts';
import type { Execution } from '../exec/run.ts';
import { valueBytes } from '../expression/value-bytes.ts';
import type { ResultCacheUse } from '../query-engine.ts';
import type { CachedResult, EditionMap, ResultCache } from './result-cache.ts';
import { catalogKey } from './result-key.ts';

export interface CachedRunParts {
  readonly cache: ResultCache;
  readonly clock: Clock;
  /** See `requestKey`. */
  readonly request: string;
  /** The `catalogKey` of what the query was planned with. */
  readonly catalog: string;
  /** The collections that the plan names. */
  readonly reads: readonly CollectionInfo[];
  readonly memoryLimit: number;
}

type Batches = AsyncGenerator<Value[], void>;

const bookkeepingBytes = 500;

/**
 * One run of a query that asked for the result cache. Nothing is ever invalidated: the run takes its snapshot like any
 * other, and uses a kept result only if each collection behind it has the same edition there. So the result is exactly
 * as fresh as a computed one, and the transaction of the caller checks the rights.
 */
export class CachedRun {
  readonly #parts: CachedRunParts;
  readonly #key: string;
  readonly #read: Set<number>;
  readonly #editions = new Map<number, string | undefined>();
  #transaction!: Transaction;
  use: ResultCacheUse = 'bypass';

  constructor(parts: CachedRunParts) {
    this.#parts = parts;
    this.#key = parts.catalog + parts.request;
    this.#read = new Set(parts.reads.map(({ id }) => id));
  }

  /**
   * The transaction to run the query with. It notes which collections are read, as DOCUMENT() and traversals find some
   * only while they run. Each method that reads takes its collection first.
   */
  watch(transaction: Transaction): Transaction {
    this.#transaction = transaction;
    return new Proxy(transaction, {
      get: (target, name): unknown => {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        return (collection: CollectionInfo, ...rest: unknown[]): unknown => {
          this.#read.add(collection.id);
          return Reflect.apply(member, target, [collection, ...rest]);
        };
      },
    });
  }

  /** The kept result, or else `computed`. `waitFor` waits as long as the query may. */
  async *batches(
    execution: Execution,
    computed: Batches,
    waitFor: (flight: Promise<void>) => Promise<void>,
  ): Batches {
    const { cache, clock } = this.#parts;
    const editions = await this.#editionsOf(this.#read);
    if (editions === undefined) return yield* computed;
    let result = await this.#find();
    // It is worth waiting only for a run that sees the same data.
    const flightKey = `${this.#key}${[...editions.values()].join()}`;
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
    const result = this.#parts.cache.get(this.#key);
    if (result === undefined) return undefined;
    const now = await this.#editionsOf(result.editions.keys());
    return now !== undefined &&
      [...now].every(([id, edition]) => result.editions.get(id) === edition)
      ? result
      : undefined;
  }

  async *#replay(execution: Execution, { values, warnings, fullCount }: CachedResult): Batches {
    this.use = 'hit';
    execution.warnings.splice(0, Infinity, ...warnings);
    execution.counters.fullCount = fullCount;
    for (let i = 0; i < values.length; i += execution.batchRows) {
      if (execution.checkpoint()) await execution.pause();
      yield values.slice(i, i + execution.batchRows).map(copyOf);
    }
  }

  async *#compute(execution: Execution, computed: Batches, flightKey: string): Batches {
    const { flights } = this.#parts.cache;
    const held = new HeldMemory(execution.memory);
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
      await computed.return();
    }
  }

  /**
   * Computes until the result is whole, and keeps it, or until it is too large. Nothing is delivered before that, so
   * that nobody waits for a slow reader. Returns the batches so far.
   */
  async #fill(execution: Execution, computed: Batches, held: HeldMemory): Promise<Value[][]> {
    const { cache, memoryLimit } = this.#parts;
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
    const editions = await this.#editionsOf(this.#read);
    if (editions === undefined || bytes > bytesMax) return batches;
    this.use = 'miss';
    cache.set(this.#key, {
      values,
      warnings,
      fullCount: execution.counters.fullCount,
      editions,
      bytes,
    });
    return batches;
  }

  /** Undefined unless all have one, and the caller still sees the catalog that the query was planned with. */
  async #editionsOf(collectionIds: Iterable<number>): Promise<EditionMap | undefined> {
    const { catalog } = this.#transaction;
    if (catalogKey(catalog) !== this.#parts.catalog) return undefined;
    const known = this.#editions;
    const editions = await Promise.all(
      [...collectionIds].map(async (id) => {
        const collection = catalog.byId(id);
        if (!known.has(id))
          known.set(id, collection && (await this.#transaction.edition(collection)));
        return [id, known.get(id)] as const;
      }),
    );
    return editions.every(([, edition]) => edition !== undefined) ? new Map(editions) : undefined;
  }
}

/** A program that embeds the database may change the rows that it gets. */
function copyOf(value: Value): Value {
  if (isArray(value)) return value.map(copyOf);
  if (!isObject(value)) return value;
  const copy = makeObject();
  for (const name of Object.keys(value)) copy[name] = copyOf(value[name]!);
  return copy;
}
