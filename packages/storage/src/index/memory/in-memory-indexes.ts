import {
  hasCode,
  type Env,
  type MemoryBudget,
  type MemoryHolder,
  type Value,
} from '@themisdb/base';
import { eachOperation, type KvBatch, type KvEngine } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { CatalogView } from '../../catalog/catalog.ts';
import type { CollectionInfo, IndexInfo, InMemoryStatistics } from '../../contract/catalog.ts';
import type { IndexKinds } from '../../catalog/index-kinds.ts';
import { ownerOf, space, spaceOf, type KeySpace } from '../../format/keys.ts';
import type { Counters } from '../../format/counters.ts';
import type { ReadViews } from '../../mvcc/read-views.ts';
import { Adjacency } from './adjacency.ts';
import { Generation, type SlotIndex } from './generation.ts';

export interface InMemoryDeps {
  readonly env: Env;
  readonly engine: KvEngine;
  readonly keys: KeySpace;
  readonly views: ReadViews;
  readonly counters: Counters;
  readonly indexKinds: IndexKinds;
  readonly memory: MemoryBudget;
}

/**
 * An in-memory index and its builds (generations), newest last. During a rebuild, the old and the new build
 * both exist.
 */
interface InMemory {
  readonly index: IndexInfo;
  readonly collection: CollectionInfo;
  /**
   * Whether this entry holds adjacency lists, which are registered under the index on `_from`. Queries
   * can run without them.
   */
  readonly isAdjacency?: boolean;
  generations: readonly Generation<SlotIndex>[];
  /** Set if the index was evicted for lack of memory: the approximate size that it would need. */
  bytesNeeded?: number;
}

/** An index is rebuilt only if it holds at least this many superseded entity versions. */
const deadMin = 1000;
/**
 * Loading adjacency lists reads all edges, so it is put off until traversals have requested one vertex for
 * every this many edges.
 */
const edgesPerVertexAsked = 1000;
const bytesPerEdge = 120;
const progressEveryMs = 5000;

/**
 * Maintains the in-memory indexes that the catalog declares. For each applied batch, the pipeline calls
 * `note` after the engine write, and `follow` after publishing the new view.
 */
export class InMemoryIndexes implements MemoryHolder {
  readonly #deps: InMemoryDeps;
  readonly #byId = new Map<number, InMemory>();
  /** For each collection, the number of vertices requested while it had no adjacency lists. */
  readonly #verticesAsked = new Map<number, number>();
  #catalog: CatalogView | undefined;
  #work: Promise<void> | undefined;
  #isClosed = false;
  #wasTight = false;

  constructor(parts: InMemoryDeps) {
    this.#deps = parts;
    parts.memory.join(this);
    this.follow();
  }

  /** The approximate memory use of all indexes. */
  get bytes(): number {
    let bytes = 0;
    for (const inMemory of this.#byId.values()) bytes += bytesOf(inMemory);
    return bytes;
  }

  /** Applies the record writes of a batch. `at` is the log index after the batch. */
  note(batch: KvBatch, at: number): void {
    if (this.#byId.size === 0) return;
    for (const operation of eachOperation(batch)) {
      const isRange = operation.type === 'deleteRange';
      const key = isRange ? operation.gte : operation.key;
      if (spaceOf(key) !== space.record) continue;
      for (const { collection, generations } of this.#byId.values()) {
        if (!isRange && collection.id !== ownerOf(key)) continue;
        for (const generation of generations) {
          if (isRange) generation.removeRange(operation.gte, operation.lt, at);
          else if (operation.type === 'put') generation.put(key, operation.value, at);
          else generation.remove(key, at);
        }
      }
    }
  }

  /** Starts, rebuilds and evicts indexes. Requires the current view to match the engine. */
  follow(): void {
    const { catalog } = this.#deps.views.current;
    if (catalog !== this.#catalog) this.#followCatalog(catalog);
    if (this.#byId.size === 0) return;
    for (const inMemory of this.#byId.values()) this.#renew(inMemory);
    this.#saveMemory();
    this.#startWork();
  }

  /** Reloads all indexes after a Raft snapshot was installed. */
  restart(): void {
    for (const { generations } of this.#byId.values()) for (const each of generations) each.stop();
    this.#byId.clear();
    this.#catalog = undefined;
    this.follow();
  }

  /**
   * Returns the build of the index that serves the snapshot at log index `at`. It may still be loading.
   * @throws WRITE_CONFLICT if the snapshot is older than every build; INDEX_MEMORY_EXCEEDED.
   */
  find(index: IndexInfo, at: number): Generation {
    const inMemory = this.#byId.get(index.id);
    if (inMemory?.bytesNeeded !== undefined) throw this.#overMemory(inMemory);
    const generations = inMemory?.generations ?? [];
    const fitting = generations.filter(({ from }) => from <= at);
    const found = fitting.findLast(({ isLoaded }) => isLoaded) ?? fitting.at(-1);
    if (found !== undefined) return found as Generation;
    throw themisError('WRITE_CONFLICT', {
      message: `index "${index.name}" was rebuilt after this transaction began; begin another one`,
    });
  }

  /**
   * Returns the adjacency lists for a snapshot, if they are loaded. `vertices` is the number of vertices
   * that the caller wants to read.
   */
  adjacency(collectionId: number, at: number, vertices: number): Generation<Adjacency> | undefined {
    const collection = this.#catalog?.byId(collectionId);
    const index = collection?.indexes.find(({ fields }) => fields[0] === '_from');
    if (collection?.type !== 'edge' || index === undefined || this.#isClosed) return undefined;
    const generations = this.#byId.get(index.id)?.generations as
      readonly Generation<Adjacency>[] | undefined;
    if (generations !== undefined)
      return generations.findLast(({ from, isLoaded }) => isLoaded && from <= at);
    const asked = (this.#verticesAsked.get(collectionId) ?? 0) + vertices;
    this.#verticesAsked.set(collectionId, asked);
    const edges = this.#deps.counters.get(collectionId);
    if (asked * edgesPerVertexAsked >= edges && this.#canSpare(edges * bytesPerEdge))
      this.#add({ index, collection, isAdjacency: true, generations: [] });
    return undefined;
  }

  /** Resolves when the index can be searched on this replica. @throws INDEX_MEMORY_EXCEEDED */
  async loaded(index: IndexInfo): Promise<void> {
    const inMemory = this.#byId.get(index.id);
    if (inMemory?.isAdjacency === true) return;
    await inMemory?.generations.at(-1)?.loaded.catch((error: unknown) => {
      if (inMemory.bytesNeeded === undefined) throw error;
    });
    if (inMemory?.bytesNeeded !== undefined) throw this.#overMemory(inMemory);
  }

  estimate(index: IndexInfo, query: Value): number | undefined {
    const generations = this.#byId.get(index.id)?.generations ?? [];
    const loaded = generations.find(({ isLoaded }) => isLoaded) as Generation | undefined;
    return loaded?.index.estimate?.(query);
  }

  statistics(index: IndexInfo): InMemoryStatistics | undefined {
    const inMemory = this.#byId.get(index.id);
    if (inMemory === undefined) return undefined;
    const { generations, collection, bytesNeeded } = inMemory;
    const current = generations.find(({ isLoaded }) => isLoaded) ?? generations[0];
    if (current === undefined) {
      const expected = this.#deps.counters.get(collection.id);
      return { state: 'over-memory', entities: 0, expected, waiting: 0, bytes: bytesNeeded ?? 0 };
    }
    const { table, isLoaded, expected } = current;
    return {
      state: isLoaded ? 'ready' : 'loading',
      entities: table.living,
      expected: isLoaded ? table.living : Math.max(expected, table.living),
      waiting: current.index.waiting ?? 0,
      bytes: bytesOf(inMemory),
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#deps.memory.leave(this);
    const all = [...this.#byId.values()].flatMap(({ generations }) => generations);
    for (const each of all) each.stop();
    await Promise.allSettled([this.#work, ...all.map(({ idle }) => idle)]);
  }

  #followCatalog(catalog: CatalogView): void {
    this.#catalog = catalog;
    const { indexKinds } = this.#deps;
    const gone = new Set(this.#byId.keys());
    for (const collection of catalog.all()) {
      for (const index of collection.indexes) {
        gone.delete(index.id);
        if (indexKinds.isInMemory(index) && !this.#byId.has(index.id))
          this.#add({ index, collection, generations: [] });
      }
    }
    for (const id of gone) {
      for (const generation of this.#byId.get(id)!.generations) generation.stop();
      this.#byId.delete(id);
    }
    if (gone.size === 0) return;
    // Dropping an index frees memory, so retry the evicted ones.
    for (const inMemory of this.#byId.values()) {
      if (inMemory.generations.length > 0) continue;
      delete inMemory.bytesNeeded;
      inMemory.generations = [this.#begin(inMemory)];
    }
  }

  #add(inMemory: InMemory): void {
    inMemory.generations = [this.#begin(inMemory)];
    this.#byId.set(inMemory.index.id, inMemory);
  }

  /** Optional caches are built only while half of the memory budget stays free. */
  #canSpare(bytes: number): boolean {
    return this.bytes + bytes <= this.#deps.memory.bytesFor(this) / 2;
  }

  /**
   * Rebuilds an index once more than half of the entity versions in it are superseded. The old build is
   * dropped when its last reader has finished.
   */
  #renew(inMemory: InMemory): void {
    const { generations } = inMemory;
    const newest = generations.at(-1);
    if (newest?.isLoaded !== true) return;
    if (generations.length > 1) {
      if (this.#deps.views.oldestIndex() >= newest.from) inMemory.generations = [newest];
      return;
    }
    const { dead, living } = newest.table;
    if (dead > Math.max(deadMin, living))
      inMemory.generations = [...generations, this.#begin(inMemory)];
  }

  /**
   * Frees memory until the budget is met. It evicts cached filter attributes first, then adjacency lists, and
   * then indexes, largest first.
   */
  #saveMemory(): void {
    const { memory, env } = this.#deps;
    const all = [...this.#byId.values()];
    for (const inMemory of all)
      if (inMemory.generations.some(({ index }) => index instanceof Adjacency && index.isFull))
        this.#evict(inMemory);
    const share = (): number => this.bytes / memory.bytesFor(this);
    const isTight = share() > 0.8;
    if (isTight && !this.#wasTight)
      env.log.write(
        'warn',
        'indexes take more than 80 % of the memory that memoryBytes leaves for them',
        { allowed: memory.bytesMax },
      );
    this.#wasTight = isTight;
    if (share() <= 1) return;
    for (const { columns } of all.flatMap(({ generations }) => generations)) columns.clear();
    all.sort(
      (a, b) =>
        Number(b.isAdjacency ?? false) - Number(a.isAdjacency ?? false) || bytesOf(b) - bytesOf(a),
    );
    for (const inMemory of all)
      if (share() > 1 && inMemory.generations.length > 0) this.#evict(inMemory);
  }

  #evict(inMemory: InMemory): void {
    const { memory, env } = this.#deps;
    const { generations, index, collection, isAdjacency = false } = inMemory;
    const { table, expected } = generations.at(-1)!;
    const share = Math.min(1, Math.max(1, table.living) / Math.max(1, expected));
    inMemory.bytesNeeded = Math.round(bytesOf(inMemory) / share);
    inMemory.generations = [];
    for (const each of generations) each.stop();
    const message = isAdjacency
      ? 'adjacency lists take too much memory: traversals read the index on disk'
      : 'an index was evicted because it takes too much memory';
    env.log.write('warn', message, {
      collection: collection.name,
      index: index.name,
      needed: inMemory.bytesNeeded,
      allowed: memory.bytesMax,
    });
  }

  #overMemory({ index, bytesNeeded = 0 }: InMemory): Error {
    const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;
    const { bytesMax } = this.#deps.memory;
    return themisError('INDEX_MEMORY_EXCEEDED', {
      message: `index "${index.name}" needs about ${mebibytes(bytesNeeded)} of memory, and all indexes in memory may take ${mebibytes(bytesMax)}; raise memoryBytes, or drop an index`,
      details: { index: index.name, needed: bytesNeeded, allowed: bytesMax },
    });
  }

  #begin({ index, collection, isAdjacency = false }: InMemory): Generation<SlotIndex> {
    const { env, engine, keys, views, counters, indexKinds } = this.#deps;
    const fields = { collection: collection.name, index: index.name };
    let reportedMs = env.clock.monotonicMs();
    const generation: Generation<SlotIndex> = new Generation<SlotIndex>({
      env,
      engine,
      collection,
      prefix: keys.owned(space.record, collection.id),
      views,
      open: (table) => (isAdjacency ? new Adjacency(table) : indexKinds.of(index).open!(index)),
      canSpare: (bytes) => this.#canSpare(bytes),
      expected: counters.get(collection.id),
      onGrown: () => {
        this.#saveMemory();
        if (env.clock.monotonicMs() < reportedMs + progressEveryMs) return;
        reportedMs = env.clock.monotonicMs();
        const { table, expected } = generation;
        env.log.write('info', 'an index is being loaded into memory', {
          ...fields,
          entities: table.living,
          expected,
        });
      },
    });
    generation.loaded.then(
      () => this.#startWork(),
      (error: unknown) => {
        if (generation.isStopped || hasCode(error, 'STORE_FAILED')) return;
        env.log.write('error', 'an index could not be loaded', { ...fields, error: String(error) });
      },
    );
    return generation;
  }

  #startWork(): void {
    if (this.#isClosed) return;
    this.#work ??= this.#runDeferredWork();
  }

  /** Runs the deferred work of all indexes, one time slice at a time. */
  async #runDeferredWork(): Promise<void> {
    for (;;) {
      await this.#deps.env.timers.yield();
      if (this.#isClosed) return;
      let isMore = false;
      for (const { generations } of this.#byId.values())
        for (const { index } of generations) isMore = index.work?.() === true || isMore;
      if (isMore) continue;
      this.#work = undefined;
      return;
    }
  }
}

function bytesOf({ generations }: InMemory): number {
  return generations.reduce((sum, { bytes }) => sum + bytes, 0);
}
