import { Serial, type MemoryBudget } from '@themisdb/base';
import type { Cached, CachePriority, SegmentCache } from '../../contract/search-index.ts';
import { ReplayQueue } from './replay-queue.ts';
import { UnsealedWrites } from './unsealed-writes.ts';

/** The memory for the key and the bookkeeping of a cache entry. */
const entryBytes = 256;
const writeBytesMax: number = 64 * 2 ** 20;
const byBudget = new WeakMap<MemoryBudget, NodeResources>();

interface Entry {
  readonly byKey: Map<string | number, Entry>;
  readonly key: string | number;
  readonly value: Cached;
  readonly bytes: number;
  isUsed: boolean;
}

export interface BlockCache extends SegmentCache {
  set(key: string | number, value: Cached, priority?: CachePriority): void;
  /** Removes all entries, which may hold decrypted data, and ignores later ones. */
  close(): void;
}

/** The cache and the queues that the search indexes of all shards with one memory budget share. */
export class NodeResources {
  /** Merges run one at a time, because each needs `writeBytes` of memory. */
  readonly merges: Serial = new Serial();
  readonly writeBytes: number;
  readonly unsealed: UnsealedWrites = new UnsealedWrites();
  readonly replays: ReplayQueue = new ReplayQueue();
  readonly #budget: MemoryBudget;
  /** All entries, oldest first. They are evicted by the clock algorithm, so a hit only sets a flag. */
  readonly #entries = new Set<Entry>();
  /** It never reaches the end, because it removes each entry that it passes. */
  #hand: Iterator<Entry, undefined> | undefined;
  /** The bytes that `#tryMakeRoom` has passed beyond those that were offered. */
  #passedBytes = 0;
  #cachedBytes = 0;
  #cacheBytesMax = 0;

  private constructor(budget: MemoryBudget) {
    this.#budget = budget;
    this.writeBytes = Math.min(writeBytesMax, budget.bytesMax / 6);
  }

  static of(budget: MemoryBudget): NodeResources {
    if (!byBudget.has(budget)) byBudget.set(budget, new NodeResources(budget));
    return byBudget.get(budget)!;
  }

  get cachedBytes(): number {
    return this.#cachedBytes;
  }

  /** Returns the part of the cache for a new segment. */
  newCache(): BlockCache {
    const byKey: Entry['byKey'] = new Map();
    let isClosed = false;
    return {
      get(key) {
        const entry = byKey.get(key);
        if (entry !== undefined) entry.isUsed = true;
        return entry?.value;
      },
      set: (key, value, priority) => {
        const bytes = value.byteLength + String(key).length + entryBytes;
        if (isClosed || byKey.has(key) || bytes > this.#cacheBytesMax) return;
        if (priority === 'low' && !this.#tryMakeRoom(bytes)) return;
        const entry = { byKey, key, value, bytes, isUsed: false };
        byKey.set(key, entry);
        this.#entries.add(entry);
        this.#cachedBytes += bytes;
        this.#evict();
      },
      close: () => {
        isClosed = true;
        for (const entry of byKey.values()) {
          this.#entries.delete(entry);
          this.#cachedBytes -= entry.bytes;
        }
        byKey.clear();
      },
    };
  }

  /** Gives the cache the memory that the holders of the budget leave free, but at least an eighth. */
  resize(): void {
    const { freeBytes, bytesMax } = this.#budget;
    this.#cacheBytesMax = Math.max(freeBytes - this.writeBytes, bytesMax / 8);
    this.#evict();
  }

  /**
   * Unlike `#evict`, it advances the clock only by as many bytes as are offered, whether or not that frees any. The clock
   * then turns slowly, and the entries in regular use are hit again before it returns to them.
   */
  #tryMakeRoom(bytes: number): boolean {
    const fits = (): boolean => this.#cachedBytes + bytes <= this.#cacheBytesMax;
    this.#passedBytes = Math.max(0, this.#passedBytes) - bytes;
    while (this.#passedBytes < 0 && !fits()) this.#passedBytes += this.#advanceClock();
    return fits();
  }

  #evict(): void {
    while (this.#cachedBytes > this.#cacheBytesMax) this.#advanceClock();
  }

  /** Passes one entry, and returns its size. */
  #advanceClock(): number {
    const entry = (this.#hand ??= this.#entries.values()).next().value!;
    this.#entries.delete(entry);
    if (entry.isUsed) this.#entries.add(entry);
    else {
      entry.byKey.delete(entry.key);
      this.#cachedBytes -= entry.bytes;
    }
    entry.isUsed = false;
    return entry.bytes;
  }
}
