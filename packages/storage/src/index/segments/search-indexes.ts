import {
  compareBytes,
  equalBytes,
  hasCode,
  type Env,
  type MemoryBudget,
  type MemoryHolder,
  type Value,
} from '@themisdb/base';
import type { KvEngine, KvOperation, KvWrite } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import {
  type CollectionInfo,
  type IndexInfo,
  type InMemoryStatistics,
  CatalogIndex,
  isEncryptedSearchIndex,
} from '@themisdb/catalog';
import type { CatalogView } from '../../catalog/catalog.ts';
import type { StoreCipher } from '../../contract/cipher.ts';
import type { IndexKind } from '../../contract/index-kind.ts';
import type { IndexOwner } from '../../contract/index-owner.ts';
import type { IndexKinds } from '../../catalog/index-kinds.ts';
import { closingError } from '../../contract/errors.ts';
import { setU53 } from '../../format/codec/integers.ts';
import type { Counters } from '../../format/counters.ts';
import { ownerOf, space, spaceOf, type KeySpace } from '../../format/keys.ts';
import type { ReadViews } from '../../mvcc/read-views.ts';
import { AdjacencyCache } from '../memory/adjacency-cache.ts';
import { recordWritesIn, type RecordWrite } from '../memory/record-writes.ts';
import { segmentsOf, type IndexSegments } from './encrypted-segments.ts';
import type { SegmentLimits } from './limits.ts';
import { deletePrefix, LocalKeys } from './local-keys.ts';
import { NodeResources } from './node-resources.ts';
import { replacedError } from './segment-store.ts';
import { MirroredIndex } from './mirrored-index.ts';
import { OwnedIndex } from './owned-index.ts';
import type { SegmentedIndex } from './segmented-index.ts';
import { encodeJournal, withChecksum } from './stored-state.ts';

export interface SearchIndexesDeps {
  readonly env: Env;
  readonly engine: KvEngine;
  /** Given in a mirror. */
  readonly owner?: IndexOwner | undefined;
  readonly cipher: StoreCipher;
  readonly keys: KeySpace;
  readonly views: ReadViews;
  readonly counters: Counters;
  readonly indexKinds: IndexKinds;
  readonly memory: MemoryBudget;
  readonly limits: SegmentLimits;
}

interface Declared {
  readonly index: IndexInfo;
  readonly collection: CollectionInfo;
}

/** A batch on its way from `journal` to `note`. */
export interface JournaledBatch {
  readonly operations: readonly KvWrite[];
  /** The record writes of the collections with a search index. */
  readonly writes: ReadonlyMap<number, readonly RecordWrite[]>;
}

const noWrites: JournaledBatch['writes'] = new Map();
const clearRetryMs = 200;
/** An index has up to three segments in memory, and all of them together may take half of the budget. */
const sealedShare = 1 / 6;
/** The rest of the budget is for the node's cache of blocks, and for the growth of segments in memory. */
const sparedShare = 3 / 4;

/**
 * Maintains the search indexes that the catalog declares, and the adjacency lists, within one memory budget. For each
 * batch, the pipeline calls `throttle` and `journal` before the engine write, `note` after it, and `follow` after
 * publishing the new view.
 */
export class SearchIndexes implements MemoryHolder {
  readonly adjacency: AdjacencyCache;
  readonly #deps: SearchIndexesDeps;
  readonly #local: LocalKeys;
  readonly #node: NodeResources;
  readonly #searched = CatalogIndex.where(({ indexes }) =>
    indexes.some((index) => this.#deps.indexKinds.isSearched(index)),
  );
  readonly #byId = new Map<number, Declared & { readonly segmented: SegmentedIndex }>();
  #catalog: CatalogView | undefined;
  /** During `note`: the catalog after the batch, whose records may use a key that the same batch adds. */
  #noted: CatalogView | undefined;
  /** Set while stale keys are being deleted. Batches wait for it, because it would delete their journal entries. */
  #clearing: Promise<void> | undefined;
  /** The background work of indexes that were stopped. */
  #stopped: Promise<unknown> = Promise.resolve();
  /** The indexes that have to be built again, because the last batch has linked records. */
  readonly #outdated: number[] = [];
  #allowedBytes: number;
  #isClosed = false;
  #waitsForSpace = true;

  constructor(deps: SearchIndexesDeps) {
    this.#deps = deps;
    this.#local = new LocalKeys(deps.keys.shard);
    this.#node = NodeResources.of(deps.memory);
    this.#allowedBytes = deps.memory.bytesMax;
    this.adjacency = new AdjacencyCache({
      ...deps,
      canSpare: (bytes) => this.canSpare(bytes),
      onGrown: () => this.#saveMemory(),
    });
  }

  /**
   * Opens the stored indexes in the background. They are discarded if the journals do not cover all applied batches,
   * which happens after a build without segments has run.
   */
  async open(): Promise<void> {
    const { engine, views, memory, owner } = this.#deps;
    const marker = await engine.get(this.#local.applied());
    memory.join(this);
    const isCovered = marker !== undefined && equalBytes(marker, markerOf(views.current.index));
    if (isCovered || owner !== undefined) this.#followCatalog(true);
    else this.#startAgain(marker !== undefined);
    this.follow();
  }

  /** The approximate memory use, without the node's cache of blocks. */
  get bytes(): number {
    let bytes = this.adjacency.bytes;
    for (const { segmented } of this.#byId.values()) bytes += segmented.bytes;
    return bytes;
  }

  /** Returns a promise if the next batch has to wait, because an index does not keep up with the writes. */
  throttle(): Promise<void> | undefined {
    if (this.#clearing !== undefined) return this.#clearing.then(() => this.throttle());
    for (const { segmented } of this.#byId.values()) {
      const throttle = segmented.throttle();
      if (throttle !== undefined) return throttle.then(() => this.throttle());
    }
    return undefined;
  }

  /**
   * Returns the batch with its journal entries, and with the deletion of the indexes that it drops.
   * @param at The log index after the batch.
   * @param catalog The catalog after the batch.
   */
  journal(batch: readonly KvWrite[], at: number, catalog: CatalogView): JournaledBatch {
    const declared = catalog === this.#catalog ? this.#byId : this.#declaredIn(catalog);
    if (this.#isClosed || this.#byId.size + declared.size === 0)
      return { operations: batch, writes: noWrites };
    const operations = [...batch];
    const ids = new Set([...this.#byId.values()].map(({ collection }) => collection.id));
    const writes = recordWritesIn(operations, this.#deps.keys, ids);
    for (const [id, { index, collection, segmented }] of this.#byId) {
      const own = writes.get(collection.id);
      if (!declared.has(id) || linksRecords(batch, collection.id)) {
        // The index stays visible until the batch is written, which takes long on a full disk.
        segmented.store.stopWriting(replacedError(index));
        operations.push(deletePrefix(this.#local.index(id)));
      } else if (own !== undefined) {
        const key = this.#local.journal(id, at);
        operations.push({ type: 'put', key, value: withChecksum(key, encodeJournal(own)) });
      }
    }
    operations.push(this.#mark(declared.size > 0 ? at : undefined));
    // A mirror receives the entries that its owner has made.
    return { operations: this.#deps.owner === undefined ? operations : batch, writes };
  }

  /** In a mirror: follows a batch that the owner has written outside the log. */
  noteOwner(writes: readonly KvOperation[]): void {
    for (const [id, { index, collection, segmented }] of Array.from(this.#byId)) {
      const [prefix, manifest] = [this.#local.index(id), this.#local.manifest(id)];
      const clears = (write: KvOperation): boolean =>
        write.type === 'deleteRange' &&
        compareBytes(write.gte, prefix) <= 0 &&
        compareBytes(manifest, write.lt) < 0;
      if (writes.some(clears)) {
        this.#remove(id);
        this.#add({ index, collection }, false);
      } else if (
        segmented instanceof MirroredIndex &&
        writes.some((write) => 'key' in write && equalBytes(write.key, manifest))
      )
        segmented.followManifest();
    }
  }

  /** The other end of the `IndexOwner` of each mirror. */
  readonly forMirrors: IndexOwner = {
    loadColumn: async (id, name) => await this.#byId.get(id)?.segmented.columns.load(name),
    reportDamage: (id, what) => {
      const declared = this.#byId.get(id);
      if (declared?.segmented.isLoaded === true) this.#rebuild(declared, what);
    },
  };

  /** Applies the record writes of a batch. `at` is the log index after the batch. */
  note({ operations, writes }: JournaledBatch, at: number, catalog: CatalogView): void {
    this.#noted = catalog;
    for (const { index, collection, segmented } of this.#byId.values()) {
      const own = writes.get(collection.id);
      if (linksRecords(operations, collection.id)) this.#outdated.push(index.id);
      else if (own !== undefined) segmented.note(own, at);
    }
    this.#noted = undefined;
    const { adjacency } = this;
    if (adjacency.isEmpty) return;
    const ids = new Set(adjacency.collectionIds());
    for (const id of ids) if (linksRecords(operations, id)) adjacency.remove(id);
    for (const [id, own] of recordWritesIn(operations, this.#deps.keys, ids))
      adjacency.note(id, own, at);
  }

  /** Starts and stops indexes and their background work. Requires the current view to match the engine. */
  follow(): void {
    if (this.#isClosed) return;
    while (this.#outdated.length > 0) {
      this.#remove(this.#outdated.pop()!);
      this.#catalog = undefined;
    }
    if (this.#deps.views.current.catalog !== this.#catalog) this.#followCatalog(false);
    if (this.#byId.size === 0 && this.adjacency.isEmpty) return;
    this.adjacency.follow();
    for (const { segmented } of this.#byId.values()) segmented.follow();
    this.#saveMemory();
  }

  /** Returns the writes that invalidate the stored indexes when a Raft snapshot begins to replace the records. */
  beforeInstall(): readonly KvOperation[] {
    return [this.#mark(undefined)];
  }

  /** Rebuilds all indexes after a Raft snapshot was installed. */
  restart(): void {
    const hadIndexes = this.#byId.size > 0;
    for (const id of this.#byId.keys()) this.#remove(id);
    this.adjacency.clear();
    if (!this.#isClosed) this.#startAgain(hadIndexes);
  }

  /** See `OwnedIndex.expunge`. */
  async expunge(): Promise<void> {
    for (const { segmented } of Array.from(this.#byId.values()))
      if (segmented instanceof OwnedIndex) await segmented.expunge();
    this.#deps.cipher.clearCache();
    await this.#clearing;
  }

  has(index: IndexInfo): boolean {
    return this.#byId.has(index.id);
  }

  /** Returns an index, which may still be loading. @throws WRITE_CONFLICT if it was dropped. */
  find(index: IndexInfo): SegmentedIndex {
    const found = this.#byId.get(index.id)?.segmented;
    if (found === undefined) throw replacedError(index);
    return found;
  }

  /**
   * Resolves when the index can be searched on this replica, or waits for its key. After the first failure on a full disk, this waits until
   * the engine accepts writes again, as the removal of the index would have to, and makes one more attempt.
   * @throws DISK_FULL if that attempt fails too.
   */
  async loaded(index: IndexInfo): Promise<void> {
    for (let hasRetried = false; ;) {
      const segmented = this.#byId.get(index.id)?.segmented;
      if (segmented === undefined || segmented.isLoaded || segmented.lacksKey) return;
      if (segmented.lacksSpace && !hasRetried) {
        hasRetried = true;
        await this.#untilWritable(index);
        segmented.retryNow();
      } else {
        segmented.mustProgress();
        await segmented.changed();
      }
    }
  }

  /** Makes the calls of `loaded` fail instead of waiting for disk space, because the store is closing. */
  stopWaitingForSpace(): void {
    this.#waitsForSpace = false;
  }

  async #untilWritable(index: IndexInfo): Promise<void> {
    // This key is only a prefix of other keys, so deleting it has no effect. A range deletion is never buffered.
    const gte = this.#local.index(index.id);
    const probe = [{ type: 'deleteRange', gte, lt: Uint8Array.of(...gte, 0) }] as const;
    while (this.#waitsForSpace) {
      try {
        return await this.#deps.engine.write(probe);
      } catch (error) {
        if (!hasCode(error, 'DISK_FULL')) throw error;
        await this.#deps.env.timers.sleep(clearRetryMs);
      }
    }
    throw closingError();
  }

  estimate(index: IndexInfo, query: Value): number | undefined {
    const segmented = this.#byId.get(index.id)?.segmented;
    if (segmented?.isLoaded !== true) return undefined;
    const { disk, memory } = segmented.layout;
    let sum = 0;
    for (const segment of [...disk.map((layer) => layer.segment), ...memory]) {
      const estimate = segment.index.estimate?.(query);
      if (estimate === undefined) return undefined;
      sum += estimate;
    }
    return sum;
  }

  statistics(index: IndexInfo): InMemoryStatistics | undefined {
    const count = this.#deps.counters.get(index.collectionId);
    const segmented = this.#byId.get(index.id)?.segmented;
    if (segmented === undefined) {
      const builds = index.fields[0] === '_from' ? this.adjacency.buildsOf(index.collectionId) : [];
      const [build] = builds;
      if (build === undefined) return undefined;
      const bytes = builds.reduce((sum, each) => sum + each.bytes, 0);
      return statisticsOf({ ...build, entities: build.lists.living, waiting: 0, bytes }, count);
    }
    return statisticsOf(segmented, count);
  }

  /** The size of the segments of a search index, or undefined for any other index. */
  diskBytes(index: IndexInfo): number | undefined {
    return this.#byId.get(index.id)?.segmented.diskBytes;
  }

  /** Optional caches are built only while a part of the memory budget stays free. */
  canSpare(bytes: number): boolean {
    return this.bytes + bytes <= sparedShare * this.#deps.memory.bytesFor(this);
  }

  kindOf(index: IndexInfo): IndexKind {
    return this.#deps.indexKinds.of(index);
  }

  segmentsOf(index: IndexInfo, collection: CollectionInfo): IndexSegments {
    const { views, cipher } = this.#deps;
    const newest = (): CollectionInfo =>
      (this.#noted ?? views.current.catalog).byId(collection.id) ?? collection;
    return segmentsOf(this.kindOf(index).segments!, index, cipher, newest);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#deps.memory.leave(this);
    const all = [...this.#byId.values()].map(({ segmented }) => segmented);
    for (const each of all) each.stop();
    const idle = all.map((each) => each.idle());
    await Promise.all([this.adjacency.close(), this.#clearing, this.#stopped, ...idle]);
  }

  /** An index whose keys are destroyed counts as dropped, which removes it from the disk and from memory. */
  #declaredIn(catalog: CatalogView): Map<number, Declared> {
    const declared = new Map<number, Declared>();
    for (const collection of catalog.lookupStored(this.#searched))
      for (const index of collection.indexes)
        if (this.#deps.indexKinds.isSearched(index) && !isDestroyed({ index, collection }))
          declared.set(index.id, { index, collection });
    return declared;
  }

  #mark(at: number | undefined): KvOperation {
    const key = this.#local.applied();
    return at === undefined ? { type: 'delete', key } : { type: 'put', key, value: markerOf(at) };
  }

  #startAgain(hasLeftovers: boolean): void {
    const { index, catalog } = this.#deps.views.current;
    const hasIndexes = this.#declaredIn(catalog).size > 0;
    if (hasLeftovers || hasIndexes)
      this.#clear([deletePrefix(this.#local.all()), this.#mark(hasIndexes ? index : undefined)]);
    this.#followCatalog(false);
  }

  /** Deletes stale keys, and retries while the disk is full. Any other failure also stops the engine. */
  #clear(operations: readonly KvOperation[]): void {
    const { engine, env } = this.#deps;
    const attempt = async (): Promise<void> => {
      for (;;) {
        try {
          return await engine.write(operations);
        } catch (error) {
          if (!hasCode(error, 'DISK_FULL') || this.#isClosed) return;
          await env.timers.sleep(clearRetryMs);
        }
      }
    };
    const clearing = (this.#clearing?.then(attempt) ?? attempt()).then(() => {
      if (this.#clearing === clearing) this.#clearing = undefined;
    });
    this.#clearing = clearing;
  }

  #followCatalog(isStored: boolean): void {
    this.#catalog = this.#deps.views.current.catalog;
    const declared = this.#declaredIn(this.#catalog);
    for (const id of this.#byId.keys()) if (!declared.has(id)) this.#remove(id);
    for (const [id, each] of declared) if (!this.#byId.has(id)) this.#add(each, isStored);
  }

  #add(declared: Declared, isStored: boolean): void {
    const { index, collection } = declared;
    const segmented = new (this.#deps.owner === undefined ? OwnedIndex : MirroredIndex)({
      ...this.#deps,
      ...declared,
      local: this.#local,
      node: this.#node,
      kind: this.segmentsOf(index, collection),
      isStored,
      cleared: this.#clearing ?? Promise.resolve(),
      memoryBytes: () => this.#sealedBytes / Math.max(1, this.#byId.size),
      canSpare: (bytes) => this.canSpare(bytes),
      onResized: () => this.#saveMemory(),
      onDamaged: (what) => this.#rebuild(declared, what),
    });
    this.#byId.set(index.id, { ...declared, segmented });
  }

  /** Beside large adjacency lists, segments are sealed earlier, so that a burst of writes does not evict the lists. */
  get #sealedBytes(): number {
    const besideLists = Math.max(this.#allowedBytes - this.adjacency.bytes, this.#allowedBytes / 8);
    return Math.min(this.#allowedBytes * sealedShare, besideLists / 3);
  }

  #remove(id: number, reason?: Error): void {
    const { index, collection, segmented } = this.#byId.get(id)!;
    if (isEncryptedSearchIndex(collection, index)) this.#deps.cipher.clearCache();
    segmented.stop(reason ?? replacedError(index));
    this.#stopped = this.#stopped.then(() => segmented.idle());
    this.#byId.delete(id);
  }

  #rebuild(declared: Declared, reason: string): void {
    const { index, collection } = declared;
    const { env, owner } = this.#deps;
    const fields = { collection: collection.name, index: index.name, reason };
    if (!this.#byId.get(index.id)!.segmented.lacksKey)
      env.log.write('warn', 'an index is damaged, and is rebuilt from the records', fields);
    const message = `index "${index.name}" is damaged and is being rebuilt; try again shortly`;
    this.#remove(
      index.id,
      themisError('INDEX_LOADING', { message, details: { index: index.name } }),
    );
    if (owner === undefined) this.#clear([deletePrefix(this.#local.index(index.id))]);
    else owner.reportDamage(index.id, reason);
    this.#add(declared, false);
  }

  /**
   * Frees memory until the budget is met. It evicts the columns in memory first, then adjacency lists, and then the segments
   * that only old transactions need. The node's cache of blocks gets the memory that remains.
   */
  #saveMemory(): void {
    if (this.#isClosed) return;
    this.#allowedBytes = this.#deps.memory.bytesFor(this);
    const isOver = (): boolean => this.bytes > this.#allowedBytes;
    if (isOver()) {
      for (const { segmented } of this.#byId.values()) segmented.dropColumns();
      while (isOver() && this.adjacency.evictLargest());
      for (const { segmented } of this.#byId.values()) if (isOver()) segmented.dropOlder();
    }
    this.#node.resize();
  }
}

function isDestroyed({ index, collection }: Declared): boolean {
  const state = collection.encryption?.keyring?.state;
  return state === 'destroyed' && isEncryptedSearchIndex(collection, index);
}

function markerOf(logIndex: number): Uint8Array {
  const value = new Uint8Array(8);
  setU53(value, 0, logIndex);
  return value;
}

function statisticsOf(
  of: Pick<SegmentedIndex, 'isLoaded' | 'entities' | 'waiting' | 'bytes'>,
  count: number,
): InMemoryStatistics {
  const { isLoaded, waiting, bytes } = of;
  const entities = isLoaded ? count : Math.min(count, of.entities);
  return { state: isLoaded ? 'ready' : 'loading', entities, expected: count, waiting, bytes };
}

function linksRecords(batch: readonly KvWrite[], collectionId: number): boolean {
  return batch.some(
    (write) =>
      write.type === 'link' &&
      spaceOf(write.region) === space.record &&
      ownerOf(write.region) === collectionId,
  );
}
