import { hasCode } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { readsDifferently } from '../../catalog/row-layout.ts';
import type { EdgeRequest } from '../../contract/adjacency.ts';
import type { AdjacencySource } from './adjacency.ts';
import { AdjacencyBuild, type AdjacencyBuildDeps } from './adjacency-build.ts';
import type { RecordWrite } from './record-writes.ts';

export interface AdjacencyCacheDeps extends AdjacencyBuildDeps {
  /** Whether the memory budget has room for an optional cache of this size. */
  canSpare(bytes: number): boolean;
  /** Called when the lists have grown, so that the owner can enforce the memory budget. */
  onGrown(): void;
}

/**
 * Loading adjacency lists reads all edges, so it is put off until traversals have requested one vertex for
 * every this many edges. The first lists of a collection, or the first with the attributes of a policy, do not wait if
 * traversals need records without them.
 */
const edgesPerVertexAsked = 1000;
/** The expected memory for an edge without weights, and for its share of the vertices. */
const bytesPerEdge = 50;
const bytesPerWeight = 8;
const weightsMax = 4;
const labelledMax = 6;

/** The adjacency lists of a shard's edge collections and tables of links. Traversals can run without them. */
export class AdjacencyCache {
  readonly #deps: AdjacencyCacheDeps;
  /** The builds of each collection, newest last. */
  readonly #builds = new Map<number, readonly AdjacencyBuild[]>();
  /** For each collection, the number of vertices requested while it had no adjacency lists. */
  readonly #verticesAsked = new Map<number, number>();
  /** The size for each edge of lists that were evicted. They are loaded again only when that much is free. */
  readonly #evictedBytesPerEdge = new Map<number, number>();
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

  /** Returns the lists for the snapshot at log index `at`, if they are loaded. They may lack requested attributes. */
  find(collectionId: number, at: number, request: EdgeRequest): AdjacencyBuild | undefined {
    if (this.#isClosed) return undefined;
    const { link, weight, filter } = request;
    const builds = this.buildsOf(collectionId).filter(({ source }) => sameLink(source.link, link));
    const known = builds.at(-1)?.source;
    const weights = extended(known?.weights, weight === undefined ? [] : [weight], weightsMax);
    const labelled = extended(known?.labelled, filter?.attributes, labelledMax);
    if (weights !== known?.weights || labelled !== known.labelled)
      this.#demand(collectionId, request, { weights, labelled }, builds);
    return builds.findLast(({ from, isLoaded }) => isLoaded && from <= at);
  }

  /** Starts a build once it pays, and fits. */
  #demand(
    id: number,
    { link, vertices, needsRecords }: EdgeRequest,
    attributes: Pick<AdjacencySource, 'weights' | 'labelled'>,
    kept: readonly AdjacencyBuild[],
  ): void {
    const { views, counters } = this.#deps;
    const collection = views.current.catalog.byId(id);
    if (collection === undefined || (collection.type !== 'edge' && link === undefined)) return;
    const asked = (this.#verticesAsked.get(id) ?? 0) + vertices.length;
    this.#verticesAsked.set(id, asked);
    const addsLabels = attributes.labelled.length > (kept.at(-1)?.source.labelled.length ?? 0);
    const isUrgent = needsRecords === true && (addsLabels || !this.#builds.has(id));
    if (!isUrgent && asked * edgesPerVertexAsked < counters.get(id)) return;
    const source = { collection, link, ...attributes };
    if (this.#deps.canSpare(this.#bytesFor(source) - bytesOf(this.buildsOf(id))))
      this.#replace(source, kept);
  }

  #bytesFor({ collection: { id }, weights, labelled }: AdjacencySource): number {
    const expected =
      bytesPerEdge + (weights.length + Math.min(1, labelled.length)) * bytesPerWeight;
    return this.#deps.counters.get(id) * Math.max(expected, this.#evictedBytesPerEdge.get(id) ?? 0);
  }

  /** Starts a build. The builds in `kept` serve readers until it is loaded, if there is room for them. */
  #replace(source: AdjacencySource, kept: readonly AdjacencyBuild[]): void {
    const { id } = source.collection;
    const older = this.#deps.canSpare(this.#bytesFor(source)) ? kept : [];
    if (older.length === 0) this.remove(id);
    this.#verticesAsked.delete(id);
    this.#builds.set(id, [...older, this.#begin(source)]);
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
   * Forgets dropped or altered collections, and rebuilds lists in which most edges have changed. The old build
   * is dropped when its last reader has finished.
   */
  follow(): void {
    const { views } = this.#deps;
    for (const [id, builds] of this.#builds) {
      const collection = views.current.catalog.byId(id);
      const newest = builds.at(-1)!;
      if (collection === undefined || isAltered(builds[0]!, collection)) this.remove(id);
      else if (builds.some(({ lists }) => lists.isFull)) this.#evict(id);
      else if (!newest.isLoaded) continue;
      else if (builds.length > 1) {
        if (views.oldestIndex() < newest.from) continue;
        for (const build of builds.slice(0, -1)) build.stop();
        this.#builds.set(id, [newest]);
      } else if (newest.lists.isWorn) {
        if (this.#deps.canSpare(this.#bytesFor(newest.source) - newest.bytes))
          this.#replace(newest.source, builds);
        else this.#evict(id);
      }
    }
  }

  /** Evicts the largest lists. Returns false if there are none. */
  evictLargest(): boolean {
    const [largest] = [...this.#builds].sort(([, a], [, b]) => bytesOf(b) - bytesOf(a));
    if (largest === undefined) return false;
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
    const { lists, bytes, expected } = this.buildsOf(id)[0]!;
    const edges = Math.max(1, expected, lists.count);
    this.#evictedBytesPerEdge.set(id, lists.isFull ? Infinity : bytes / edges);
    this.remove(id);
  }

  #begin(source: AdjacencySource): AdjacencyBuild {
    const build = new AdjacencyBuild(this.#deps, source, this.#deps.onGrown);
    const load = build.loaded.catch((error: unknown) => {
      if (build.isStopped || hasCode(error, 'STORE_FAILED')) return;
      const fields = { collection: source.collection.name, error: String(error) };
      this.#deps.env.log.write('error', 'adjacency lists could not be loaded', fields);
    });
    this.#loads = this.#loads.then(() => load);
    return build;
  }
}

/** Returns the same array unless names are missing, and there is room for them. */
function extended(
  known: readonly string[] = [],
  wanted: readonly string[] = [],
  lengthMax: number,
): readonly string[] {
  const missing = wanted.filter((name) => !known.includes(name));
  return missing.length === 0 || known.length + missing.length > lengthMax
    ? known
    : [...known, ...missing];
}

function bytesOf(builds: readonly AdjacencyBuild[]): number {
  return builds.reduce((sum, { bytes }) => sum + bytes, 0);
}

function sameLink(a: EdgeRequest['link'], b: EdgeRequest['link']): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (['_from', '_to'] as const).every(
    (end) =>
      a[end].column === b[end].column &&
      a[end].idPrefix === b[end].idPrefix &&
      a[end].shardKeyAt === b[end].shardKeyAt,
  );
}

/** Whether a table's columns have changed since a build began. */
function isAltered({ source }: AdjacencyBuild, { layout }: CollectionInfo): boolean {
  const old = source.collection.layout;
  return (
    old !== layout && (old?.slots.length !== layout?.slots.length || readsDifferently(old, layout))
  );
}
