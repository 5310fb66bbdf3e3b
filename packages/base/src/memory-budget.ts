/** A consumer of a memory budget, such as a cache, that can report its size. */
export interface MemoryHolder {
  readonly bytes: number;
}

/**
 * A memory limit shared by several holders, such as the caches of all shards on a node. Each holder may
 * use all memory that the others leave free, so a single busy holder can use the whole limit. Each
 * holder is also guaranteed an equal share of the limit.
 *
 * A holder that is over its allowance evicts entries only when it next grows. The total can therefore
 * exceed the limit for a while, but it stays below twice the limit.
 */
export class MemoryBudget {
  readonly bytesMax: number;
  readonly #holders = new Set<MemoryHolder>();

  readonly #deductedBytes: (() => number) | undefined;

  /** @param deductedBytes Returns the part of the limit that is in use by a consumer that cannot evict. */
  constructor(bytesMax: number, deductedBytes?: () => number) {
    this.#deductedBytes = deductedBytes;
    this.bytesMax = bytesMax;
  }

  join(holder: MemoryHolder): void {
    this.#holders.add(holder);
  }

  leave(holder: MemoryHolder): void {
    this.#holders.delete(holder);
  }

  /** The part of the limit that no holder uses. It is negative while the limit is exceeded. */
  get freeBytes(): number {
    let free = this.bytesMax - (this.#deductedBytes?.() ?? 0);
    for (const { bytes } of this.#holders) free -= bytes;
    return free;
  }

  /** The current allowance of `holder` in bytes. The holder must have joined the budget. */
  bytesFor(holder: MemoryHolder): number {
    const available = Math.max(0, this.bytesMax - (this.#deductedBytes?.() ?? 0));
    let free = available;
    for (const other of this.#holders) if (other !== holder) free -= other.bytes;
    return Math.max(free, available / this.#holders.size);
  }
}
