/** Keeps track of asynchronous calls, so that a watchdog can find one that never ends. */
export class PendingCalls {
  readonly #calls = new Set<Promise<unknown>>();

  /** Identifies the call that has been waiting longest, if any is waiting. */
  get oldest(): object | undefined {
    return this.#calls.values().next().value;
  }

  /** Returns the same promise. */
  watch<Result>(call: Promise<Result>): Promise<Result> {
    const forget = (): void => void this.#calls.delete(call);
    this.#calls.add(call);
    call.then(forget, forget);
    return call;
  }
}
