/** A consumer of a memory budget, such as a cache, that can report its size. */
export interface MemoryHolder {
  readonly bytes: number;
}

/**
 * A memory limit shared by several holders, such as the caches of all shards on a node. Each holder may use
 * the memory that the others leave free, and always at least an equal share. A holder that is over its
 * allowance evicts the next time it grows. The total therefore stays below twice the limit, and a busy
 * holder among idle ones gets the whole limit.
 */
export class MemoryBudget {
  readonly bytesMax: number;
  readonly #holders = new Set<MemoryHolder>();

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  join(holder: MemoryHolder): void {
    this.#holders.add(holder);
  }

  leave(holder: MemoryHolder): void {
    this.#holders.delete(holder);
  }

  /** The current allowance of `holder` in bytes. The holder must have joined the budget. */
  bytesFor(holder: MemoryHolder): number {
    let free = this.bytesMax;
    for (const other of this.#holders) if (other !== holder) free -= other.bytes;
    return Math.max(free, this.bytesMax / this.#holders.size);
  }
}
