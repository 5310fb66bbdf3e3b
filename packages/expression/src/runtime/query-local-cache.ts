/** The memory account that cached results are charged to, in bytes. */
export interface ChargedMemory {
  charge(bytes: number): void;
  release(bytes: number): void;
}

/**
 * A cache for one query execution, charged to that query's memory. Above `bytesMax` it evicts the oldest entries, so
 * that a query over many rows does not retain a result for each row.
 */
export class QueryLocalCache<Key, Result> {
  readonly #memory: ChargedMemory;
  #entries: Map<Key, { readonly result: Result; readonly bytes: number }> | undefined;
  #bytes = 0;

  constructor(memory: ChargedMemory) {
    this.#memory = memory;
  }

  get(key: Key): Result | undefined {
    return this.#entries?.get(key)?.result;
  }

  set(key: Key, result: Result, bytes: number): void {
    this.#evict(key);
    this.#memory.charge(bytes);
    this.#bytes += bytes;
    (this.#entries ??= new Map()).set(key, { result, bytes });
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= bytesMax || oldest === key) break;
      this.#evict(oldest);
    }
  }

  #evict(key: Key): void {
    const bytes = this.#entries?.get(key)?.bytes;
    if (bytes === undefined) return;
    this.#entries!.delete(key);
    this.#bytes -= bytes;
    this.#memory.release(bytes);
  }
}

const bytesMax = 8 * 1024 * 1024;
