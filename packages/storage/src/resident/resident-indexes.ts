import {
  hasCode,
  type Env,
  type MemoryBudget,
  type MemoryHolder,
  type Value,
} from '@themisdb/base';
import { eachOperation, type KvBatch, type KvEngine } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { CatalogView } from '../catalog/catalog.ts';
import type { CollectionInfo, IndexInfo, ResidentStatistics } from '../contract/catalog.ts';
import type { IndexKinds } from '../index/kinds.ts';
import { ownerOf, space, spaceOf, type KeySpace } from '../keys.ts';
import type { Counters } from '../log/counters.ts';
import type { Views } from '../transaction/views.ts';
import { Adjacency } from './adjacency.ts';
import { Generation, type SlotIndex } from './generation.ts';

export interface ResidentParts {
  readonly env: Env;
  readonly engine: KvEngine;
  readonly keys: KeySpace;
  readonly views: Views;
  readonly counters: Counters;
  readonly indexKinds: IndexKinds;
  readonly memory: MemoryBudget;
}

/** An index, and what was made of it: the newest last. There are two while one is being replaced. */
interface Resident {
  readonly index: IndexInfo;
  readonly collection: CollectionInfo;
  /** Adjacency lists stand under the index on `_from`. Queries can do without them. */
  readonly isAdjacency?: boolean;
  generations: readonly Generation<SlotIndex>[];
  /** Set when it was given up for lack of memory: what it would take, roughly. */
  bytesNeeded?: number;
}

/** Fewer dead slots are not worth a new generation. */
const deadMin = 1000;
/** Adjacency lists are loaded once traversals have asked for one vertex for each so many edges. */
const edgesPerVertexAsked = 1000;
const bytesPerEdge = 120;
const progressEveryMs = 5000;

/**
 * The resident indexes of a store, as the catalog has them. The pipeline tells what it applies: first `note`, once
 * the engine has it, then `follow`, once readers may see it.
 */
export class ResidentIndexes implements MemoryHolder {
  readonly #parts: ResidentParts;
  readonly #byId = new Map<number, Resident>();
  /** By collection, the vertices asked for while it had no adjacency lists. */
  readonly #verticesAsked = new Map<number, number>();
  #catalog: CatalogView | undefined;
  #work: Promise<void> | undefined;
  #isClosed = false;
  #wasTight = false;

  constructor(parts: ResidentParts) {
    this.#parts = parts;
    parts.memory.join(this);
    this.follow();
  }

  /** Memory taken by all of them, roughly. */
  get bytes(): number {
    let bytes = 0;
    for (const resident of this.#byId.values()) bytes += bytesOf(resident);
    return bytes;
  }

  /** Takes over what a batch of commands did to the records; `at`: the log index of the state after it. */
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

  /** The engine and the current view show the same state: the moment to begin a new index. */
  follow(): void {
    const { catalog } = this.#parts.views.current;
    if (catalog !== this.#catalog) this.#followCatalog(catalog);
    if (this.#byId.size === 0) return;
    for (const resident of this.#byId.values()) this.#renew(resident);
    this.#saveMemory();
    this.#startWork();
  }

  /** The engine holds another state than before. */
  restart(): void {
    for (const { generations } of this.#byId.values()) for (const each of generations) each.stop();
    this.#byId.clear();
    this.#catalog = undefined;
    this.follow();
  }

  /**
   * The index for a snapshot; it may have to be waited for. WRITE_CONFLICT when the snapshot is older than anything
   * there is. INDEX_OVER_MEMORY.
   */
  find(index: IndexInfo, at: number): Generation {
    const resident = this.#byId.get(index.id);
    if (resident?.bytesNeeded !== undefined) throw this.#overMemory(resident);
    const generations = resident?.generations ?? [];
    const fitting = generations.filter(({ from }) => from <= at);
    const found = fitting.findLast(({ isLoaded }) => isLoaded) ?? fitting.at(-1);
    if (found !== undefined) return found as Generation;
    throw themisError('WRITE_CONFLICT', {
      message: `index "${index.name}" was made anew since this transaction began; begin another one`,
    });
  }

  /** The adjacency lists for a snapshot, if they are loaded. `vertices`: how many the caller wants to read. */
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
    const edges = this.#parts.counters.get(collectionId);
    if (asked * edgesPerVertexAsked >= edges && this.#canSpare(edges * bytesPerEdge))
      this.#add({ index, collection, isAdjacency: true, generations: [] });
    return undefined;
  }

  /** Resolves when the index answers at this replica. INDEX_OVER_MEMORY. */
  async loaded(index: IndexInfo): Promise<void> {
    const resident = this.#byId.get(index.id);
    if (resident?.isAdjacency === true) return;
    await resident?.generations.at(-1)?.loaded.catch((error: unknown) => {
      if (resident.bytesNeeded === undefined) throw error;
    });
    if (resident?.bytesNeeded !== undefined) throw this.#overMemory(resident);
  }

  estimate(index: IndexInfo, query: Value): number | undefined {
    const generations = this.#byId.get(index.id)?.generations ?? [];
    const loaded = generations.find(({ isLoaded }) => isLoaded) as Generation | undefined;
    return loaded?.index.estimate?.(query);
  }

  statistics(index: IndexInfo): ResidentStatistics | undefined {
    const resident = this.#byId.get(index.id);
    if (resident === undefined) return undefined;
    const { generations, collection, bytesNeeded } = resident;
    const current = generations.find(({ isLoaded }) => isLoaded) ?? generations[0];
    if (current === undefined) {
      const expected = this.#parts.counters.get(collection.id);
      return { state: 'over-memory', entities: 0, expected, waiting: 0, bytes: bytesNeeded ?? 0 };
    }
    const { table, isLoaded, expected } = current;
    return {
      state: isLoaded ? 'ready' : 'loading',
      entities: table.living,
      expected: isLoaded ? table.living : Math.max(expected, table.living),
      waiting: current.index.waiting ?? 0,
      bytes: bytesOf(resident),
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#parts.memory.leave(this);
    const all = [...this.#byId.values()].flatMap(({ generations }) => generations);
    for (const each of all) each.stop();
    await Promise.allSettled([this.#work, ...all.map(({ idle }) => idle)]);
  }

  #followCatalog(catalog: CatalogView): void {
    this.#catalog = catalog;
    const { indexKinds } = this.#parts;
    const gone = new Set(this.#byId.keys());
    for (const collection of catalog.all()) {
      for (const index of collection.indexes) {
        gone.delete(index.id);
        if (indexKinds.isResident(index) && !this.#byId.has(index.id))
          this.#add({ index, collection, generations: [] });
      }
    }
    for (const id of gone) {
      for (const generation of this.#byId.get(id)!.generations) generation.stop();
      this.#byId.delete(id);
    }
    if (gone.size === 0) return;
    // What had no room may have it now.
    for (const resident of this.#byId.values()) {
      if (resident.generations.length > 0) continue;
      delete resident.bytesNeeded;
      resident.generations = [this.#begin(resident)];
    }
  }

  #add(resident: Resident): void {
    resident.generations = [this.#begin(resident)];
    this.#byId.set(resident.index.id, resident);
  }

  /** What only saves time is made as long as half of the memory stays free. */
  #canSpare(bytes: number): boolean {
    return this.bytes + bytes <= this.#parts.memory.bytesFor(this) / 2;
  }

  /** Replaces an index of which more than half is dead, and drops the old one when nobody reads it any more. */
  #renew(resident: Resident): void {
    const { generations } = resident;
    const newest = generations.at(-1);
    if (newest?.isLoaded !== true) return;
    if (generations.length > 1) {
      if (this.#parts.views.oldestIndex() >= newest.from) resident.generations = [newest];
      return;
    }
    const { dead, living } = newest.table;
    if (dead > Math.max(deadMin, living))
      resident.generations = [...generations, this.#begin(resident)];
  }

  /** Gives up columns, then adjacency lists, then indexes, the largest first, until the rest fits. */
  #saveMemory(): void {
    const { memory, env } = this.#parts;
    const all = [...this.#byId.values()];
    for (const resident of all)
      if (resident.generations.some(({ index }) => index instanceof Adjacency && index.isFull))
        this.#giveUp(resident);
    const share = (): number => this.bytes / memory.bytesFor(this);
    const isTight = share() > 0.8;
    if (isTight && !this.#wasTight)
      env.log.write(
        'warn',
        'indexes take more than 80 % of the memory that indexMemoryBytes allows',
        { allowed: memory.bytesMax },
      );
    this.#wasTight = isTight;
    if (share() <= 1) return;
    for (const { columns } of all.flatMap(({ generations }) => generations)) columns.clear();
    all.sort(
      (a, b) =>
        Number(b.isAdjacency ?? false) - Number(a.isAdjacency ?? false) || bytesOf(b) - bytesOf(a),
    );
    for (const resident of all)
      if (share() > 1 && resident.generations.length > 0) this.#giveUp(resident);
  }

  #giveUp(resident: Resident): void {
    const { memory, env } = this.#parts;
    const { generations, index, collection, isAdjacency = false } = resident;
    const { table, expected } = generations.at(-1)!;
    const share = Math.min(1, Math.max(1, table.living) / Math.max(1, expected));
    resident.bytesNeeded = Math.round(bytesOf(resident) / share);
    resident.generations = [];
    for (const each of generations) each.stop();
    const message = isAdjacency
      ? 'adjacency lists take too much memory: traversals read the index on disk'
      : 'an index is given up: it takes too much memory';
    env.log.write('warn', message, {
      collection: collection.name,
      index: index.name,
      needed: resident.bytesNeeded,
      allowed: memory.bytesMax,
    });
  }

  #overMemory({ index, bytesNeeded = 0 }: Resident): Error {
    const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;
    const { bytesMax } = this.#parts.memory;
    return themisError('INDEX_OVER_MEMORY', {
      message: `index "${index.name}" needs about ${mebibytes(bytesNeeded)} of memory, and all indexes in memory may take ${mebibytes(bytesMax)}; allow more with indexMemoryBytes, or drop what is not needed`,
      details: { index: index.name, needed: bytesNeeded, allowed: bytesMax },
    });
  }

  #begin({ index, collection, isAdjacency = false }: Resident): Generation<SlotIndex> {
    const { env, engine, keys, views, counters, indexKinds } = this.#parts;
    const fields = { collection: collection.name, index: index.name };
    let toldMs = env.clock.monotonicMs();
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
        if (env.clock.monotonicMs() < toldMs + progressEveryMs) return;
        toldMs = env.clock.monotonicMs();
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
    this.#work ??= this.#workOff();
  }

  /** Lets indexes do what they put off, a slice at a time. */
  async #workOff(): Promise<void> {
    for (;;) {
      await this.#parts.env.timers.yield();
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

function bytesOf({ generations }: Resident): number {
  return generations.reduce((sum, { bytes }) => sum + bytes, 0);
}
