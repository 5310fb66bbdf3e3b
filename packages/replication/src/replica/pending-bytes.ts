import type { MemoryBudget } from '@themisdb/base';

/**
 * Counts bytes that are proposed but not yet applied, to apply backpressure when a leader outruns its
 * engine.
 */
export class PendingBytes {
  readonly #budget: MemoryBudget;
  #queue: { readonly index: number; readonly bytes: number }[] = [];
  #bytes = 0;
  #waiters: (() => void)[] = [];

  /** `budget` is shared by all replicas of the node, because they share one engine. */
  constructor(budget: MemoryBudget) {
    this.#budget = budget;
    budget.join(this);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Records a proposal whose last entry has `index`. */
  add(index: number, datas: readonly Uint8Array[]): void {
    let bytes = 0;
    for (const data of datas) bytes += data.length;
    this.#queue.push({ index, bytes });
    this.#bytes += bytes;
  }

  applied(index: number): void {
    let count = 0;
    for (; count < this.#queue.length && this.#queue[count]!.index <= index; count++)
      this.#bytes -= this.#queue[count]!.bytes;
    this.#queue.splice(0, count);
    this.#wake();
  }

  /** Forgets all proposals after leadership is lost. */
  clear(): void {
    this.#queue = [];
    this.#bytes = 0;
    this.#wake();
  }

  /** Returns undefined if more may be proposed now, otherwise a promise that resolves when it may. */
  room(): Promise<void> | undefined {
    if (!this.#isOverBudget) return undefined;
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  close(): void {
    this.clear();
    this.#budget.leave(this);
  }

  get #isOverBudget(): boolean {
    return this.#bytes > 0 && this.#bytes > this.#budget.bytesFor(this);
  }

  #wake(): void {
    if (this.#isOverBudget) return;
    for (const wake of this.#waiters.splice(0)) wake();
  }
}
