import { Serial, type MemoryBudget } from '@themisdb/base';
import { LRUCache } from 'lru-cache';
import type { Cached, SegmentCache } from '../../contract/search-index.ts';

/** The memory for the key and the bookkeeping of a cache entry. */
const entryBytes = 256;
const writeBytesMax: number = 64 * 2 ** 20;
const byBudget = new WeakMap<MemoryBudget, NodeResources>();

/** The cache and the merge queue that the search indexes of all shards with one memory budget share. */
export class NodeResources {
  /** Merges run one at a time, because each needs `writeBytes` of memory. */
  readonly merges: Serial = new Serial();
  readonly writeBytes: number;
  readonly #budget: MemoryBudget;
  readonly #cache = new LRUCache<string, Cached>({
    maxSize: Number.MAX_SAFE_INTEGER,
    sizeCalculation: (value, key) => Math.ceil(value.byteLength) + key.length + entryBytes,
  });
  #cacheBytesMax = 0;
  #segments = 0;

  private constructor(budget: MemoryBudget) {
    this.#budget = budget;
    this.writeBytes = Math.min(writeBytesMax, budget.bytesMax / 6);
  }

  static of(budget: MemoryBudget): NodeResources {
    if (!byBudget.has(budget)) byBudget.set(budget, new NodeResources(budget));
    return byBudget.get(budget)!;
  }

  get cachedBytes(): number {
    return this.#cache.calculatedSize;
  }

  /** Returns the part of the cache for a new segment. Its entries age out after the segment is deleted. */
  newCache(): SegmentCache {
    const prefix = `${this.#segments++} `;
    return {
      get: (key) => this.#cache.get(prefix + key),
      set: (key, value) => {
        this.#cache.set(prefix + key, value);
        this.#evict();
      },
    };
  }

  /** Gives the cache the memory that the holders of the budget leave free, but at least an eighth. */
  resize(): void {
    const { freeBytes, bytesMax } = this.#budget;
    this.#cacheBytesMax = Math.max(freeBytes - this.writeBytes, bytesMax / 8);
    this.#evict();
  }

  #evict(): void {
    while (this.#cache.calculatedSize > this.#cacheBytesMax) this.#cache.pop();
  }
}
