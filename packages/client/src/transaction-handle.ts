/**
 * Names the transaction of a call. Without an id, the next call begins the transaction, which saves a request and
 * places the transaction on the leader of its first key.
 */
export class TransactionHandle {
  id: string | undefined;
  #beginning: Promise<unknown> | undefined;

  constructor(id?: string) {
    this.id = id;
  }

  /** Runs a call, after the one that is beginning the transaction, if any. */
  run<Result>(call: () => Promise<Result>): Promise<Result> {
    if (this.#beginning !== undefined) return this.#beginning.then(() => this.run(call));
    const result = call();
    if (this.id === undefined) {
      const end = (): void => (this.#beginning = undefined);
      this.#beginning = result.then(end, end);
    }
    return result;
  }

  /** Waits for a call that is beginning the transaction, and returns whether it has begun. */
  hasBegun(): Promise<boolean> {
    return this.run(() => Promise.resolve(this.id !== undefined));
  }
}
