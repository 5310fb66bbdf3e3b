import type { TimeSlice } from '@themisdb/base';
import { Sorter } from '@themisdb/kv';
import type { TransactionState } from '../state.ts';

/** Sorters that spill together. Their memory counts as the transaction's. They must be closed. */
export class SortBuffers {
  readonly slice: TimeSlice;
  hasSpilled = false;
  protected readonly state: TransactionState;
  readonly #sorters: Sorter[] = [];
  #charged = 0;

  constructor(state: TransactionState) {
    this.state = state;
    this.slice = state.timeSlice();
  }

  /** Adds a sorter, by default a new one. */
  add(sorter: Sorter = new Sorter(this.state.deps.env, this.slice)): Sorter {
    this.#sorters.push(sorter);
    return sorter;
  }

  get bytes(): number {
    return this.#sorters.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Yields to the event loop if that is due, and spills if the memory is used up. */
  async breathe(): Promise<void> {
    const { memory, deps } = this.state;
    const bytesMax = Math.min(deps.limits.sortBytes, (memory?.quota.leaseMax ?? Infinity) / 3);
    // A buffer grows by doubling.
    const wanted = Math.max(0, 2 * this.bytes - this.#charged);
    const isGranted = memory?.tryCharge(wanted) ?? true;
    if (isGranted) this.#charged += wanted;
    if (this.bytes > (isGranted ? bytesMax : deps.limits.bulkBytesMin)) {
      this.hasSpilled = true;
      for (const sorter of this.#sorters) if (sorter.bytes > 0) await sorter.spill();
    }
    await this.slice.next();
  }

  async close(): Promise<void> {
    if (this.state.status === 'open') this.state.memory?.release(this.#charged);
    this.#charged = 0;
    await Promise.all(this.#sorters.map((sorter) => sorter.close()));
  }
}
