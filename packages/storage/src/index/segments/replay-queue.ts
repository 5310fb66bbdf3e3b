/**
 * Orders the replays of the journals of a node after a restart. They run one at a time, and an index that a search waits
 * for goes first, so the first search does not take longer with more indexes.
 */
export class ReplayQueue {
  /** The indexes with a replay in progress, in order of arrival. */
  readonly #all = new Set<object>();
  readonly #urgent = new Set<object>();
  #waiters: (() => void)[] = [];

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  /** Runs the replay of an index, which must call `turn` between its steps. */
  async run(index: object, replay: () => Promise<void>): Promise<void> {
    this.#all.add(index);
    try {
      await replay();
    } finally {
      this.#all.delete(index);
      this.#urgent.delete(index);
      this.#wake();
    }
  }

  /** Resolves when the index may take the next step of its replay. */
  async turn(index: object): Promise<void> {
    while (this.#first !== index) await this.#changed();
  }

  /** Moves a replay ahead of all that are not urgent. Does nothing if the index has none. */
  expedite(index: object): void {
    if (!this.#all.has(index) || this.#urgent.has(index)) return;
    this.#urgent.add(index);
    this.#wake();
  }

  /** Resolves when all replays have ended, or when `signal` is aborted and the queue next changes. */
  async drained(signal: AbortSignal): Promise<void> {
    while (!this.isEmpty && !signal.aborted) await this.#changed();
  }

  get #first(): object | undefined {
    const [first] = this.#urgent.size > 0 ? this.#urgent : this.#all;
    return first;
  }

  #changed(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  #wake(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }
}
