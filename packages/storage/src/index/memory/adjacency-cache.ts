import { hasCode } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Counters } from '../../format/counters.ts';
import { AdjacencyBuild, type AdjacencyBuildDeps } from './adjacency-build.ts';
import type { RecordWrite } from './record-writes.ts';

export interface AdjacencyCacheDeps extends AdjacencyBuildDeps {
  readonly counters: Counters;
  /** Whether the memory budget has room for an optional cache of this size. */
  canSpare(bytes: number): boolean;
  /** Called when the lists have grown, so that the owner can enforce the memory budget. */
  onGrown(): void;
}

/** Lists are rebuilt only if they hold at least this many superseded edges. */
const deadMin = 1000;
/**
 * Loading adjacency lists reads all edges, so it is put off until traversals have requested one vertex for
 * every this many edges.
 */
const edgesPerVertexAsked = 1000;
const bytesPerEdge = 120;

/** The adjacency lists of a shard's edge collections. Traversals can run without them. */
export class AdjacencyCache {
  readonly #deps: AdjacencyCacheDeps;
  /** The builds of each collection, newest last. The list is empty after an eviction, which is final. */
  readonly #builds = new Map<number, readonly AdjacencyBuild[]>();
  /** For each collection, the number of vertices requested while it had no adjacency lists. */
  readonly #verticesAsked = new Map<number, number>();
  #loads: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(deps: AdjacencyCacheDeps) {
    this.#deps = deps;
  }

  get bytes(): number {
    let bytes = 0;
    for (const builds of this.#builds.values()) bytes += bytesOf(builds);
    return bytes;
  }

  get isEmpty(): boolean {
    return this.#builds.size === 0;
  }

  /**
   * Returns the adjacency lists for the snapshot at log index `at`, if they are loaded. `vertices` is the number of
   * vertices that the caller wants to read.
   */
  find(collectionId: number, at: number, vertices: number): AdjacencyBuild | undefined {
    const { views, counters } = this.#deps;
    const collection = views.current.catalog.byId(collectionId);
    if (collection?.type !== 'edge' || this.#isClosed) return undefined;
    const builds = this.#builds.get(collectionId);
    if (builds !== undefined)
      return builds.findLast(({ from, isLoaded }) => isLoaded && from <= at);
    const asked = (this.#verticesAsked.get(collectionId) ?? 0) + vertices;
    this.#verticesAsked.set(collectionId, asked);
    const edges = counters.get(collectionId);
    if (asked * edgesPerVertexAsked >= edges && this.#deps.canSpare(edges * bytesPerEdge))
      this.#builds.set(collectionId, [this.#begin(collection)]);
    return undefined;
  }

  /** The collections whose writes `note` needs. */
  collectionIds(): Iterable<number> {
    return this.#builds.keys();
  }

  /** Returns the builds of a collection, for statistics. */
  buildsOf(collectionId: number): readonly AdjacencyBuild[] {
    return this.#builds.get(collectionId) ?? [];
  }

  note(collectionId: number, writes: readonly RecordWrite[], at: number): void {
    for (const build of this.buildsOf(collectionId))
      for (const write of writes) build.note(write, at);
  }

  /**
   * Forgets dropped collections, and rebuilds lists in which more than half of the edges are superseded. The old build
   * is dropped when its last reader has finished.
   */
  follow(): void {
    const { views } = this.#deps;
    for (const [id, builds] of this.#builds) {
      const collection = views.current.catalog.byId(id);
      const newest = builds.at(-1);
      if (collection === undefined) this.remove(id);
      else if (builds.some(({ lists }) => lists.isFull)) this.#evict(id);
      else if (newest?.isLoaded !== true) continue;
      else if (builds.length > 1) {
        if (views.oldestIndex() >= newest.from) this.#builds.set(id, [newest]);
      } else if (newest.table.dead > Math.max(deadMin, newest.table.living))
        this.#builds.set(id, [newest, this.#begin(collection)]);
    }
  }

  /** Evicts the largest lists. Returns false if there are none. */
  evictLargest(): boolean {
    const [largest] = [...this.#builds].sort(([, a], [, b]) => bytesOf(b) - bytesOf(a));
    if (largest === undefined || largest[1].length === 0) return false;
    this.#evict(largest[0]);
    return true;
  }

  clear(): void {
    for (const id of this.#builds.keys()) this.remove(id);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.clear();
    await this.#loads;
  }

  remove(id: number): void {
    for (const build of this.buildsOf(id)) build.stop();
    this.#builds.delete(id);
  }

  #evict(id: number): void {
    const { env, views } = this.#deps;
    env.log.write(
      'warn',
      'adjacency lists take too much memory: traversals read the index on disk',
      {
        collection: views.current.catalog.byId(id)?.name,
        bytes: bytesOf(this.buildsOf(id)),
      },
    );
    for (const build of this.buildsOf(id)) build.stop();
    this.#builds.set(id, []);
  }

  #begin(collection: CollectionInfo): AdjacencyBuild {
    const build = new AdjacencyBuild(this.#deps, collection, this.#deps.onGrown);
    const load = build.loaded.catch((error: unknown) => {
      if (build.isStopped || hasCode(error, 'STORE_FAILED')) return;
      const fields = { collection: collection.name, error: String(error) };
      this.#deps.env.log.write('error', 'adjacency lists could not be loaded', fields);
    });
    this.#loads = this.#loads.then(() => load);
    return build;
  }
}

function bytesOf(builds: readonly AdjacencyBuild[]): number {
  return builds.reduce((sum, { bytes }) => sum + bytes, 0);
}
