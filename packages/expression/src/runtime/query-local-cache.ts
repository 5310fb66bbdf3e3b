/** The memory account that cached results are charged to, in bytes. */
export interface ChargedMemory {
  charge(bytes: number): void;
  release(bytes: number): void;
}

interface Entry<Result> {
  readonly result: Result;
  readonly bytes: number;
  readonly isPinned: boolean;
}

const bytesMax = 8 * 1024 * 1024;
const pinnedMax = 16;

/**
 * A cache for one query execution, charged to that query's memory. Above `bytesMax` it evicts the oldest entries, so
 * that a query over many rows does not retain a result for each row.
 *
 * Two large results that every row needs would evict each other again and again. A key that returns after its eviction
 * is therefore pinned: its result stays, and does not count towards `bytesMax`.
 */
export class QueryLocalCache<Key extends object, Result> {
  readonly #memory: ChargedMemory;
  #entries: Map<Key, Entry<Result>> | undefined;
  #evicted: WeakSet<Key> | undefined;
  #unpinnedBytes = 0;
  #pinnedCount = 0;

  constructor(memory: ChargedMemory) {
    this.#memory = memory;
  }

  get(key: Key): Result | undefined {
    return this.#entries?.get(key)?.result;
  }

  set(key: Key, result: Result, bytes: number): void {
    this.#remove(key);
    this.#memory.charge(bytes);
    const isPinned = this.#evicted?.has(key) === true && this.#pinnedCount < pinnedMax;
    if (isPinned) this.#pinnedCount++;
    else this.#unpinnedBytes += bytes;
    (this.#entries ??= new Map()).set(key, { result, bytes, isPinned });
    if (bytes === 0) return;
    for (const [oldest, entry] of this.#entries) {
      if (this.#unpinnedBytes <= bytesMax || oldest === key) break;
      if (entry.isPinned) continue;
      this.#remove(oldest);
      (this.#evicted ??= new WeakSet()).add(oldest);
    }
  }

  #remove(key: Key): void {
    const entry = this.#entries?.get(key);
    if (entry === undefined) return;
    this.#entries!.delete(key);
    if (entry.isPinned) this.#pinnedCount--;
    else this.#unpinnedBytes -= entry.bytes;
    this.#memory.release(entry.bytes);
  }
}
