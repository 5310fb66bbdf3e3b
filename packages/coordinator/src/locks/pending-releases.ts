/** The releases of locks that have been sent to other nodes and not been answered yet, by session. */
export class PendingReleases {
  readonly #bySession = new Map<string, Set<Promise<unknown>>>();

  /** @param releasing Must not reject. */
  add(session: string, releasing: Promise<unknown>): void {
    const pending = this.#bySession.get(session) ?? new Set();
    this.#bySession.set(session, pending.add(releasing));
    void releasing.then(() => {
      pending.delete(releasing);
      if (pending.size === 0 && this.#bySession.get(session) === pending)
        this.#bySession.delete(session);
    });
  }

  /** Implements `Store.takeReleases`. */
  take(session: string): Promise<unknown> | undefined {
    const pending = this.#bySession.get(session);
    if (pending === undefined) return undefined;
    this.#bySession.delete(session);
    return Promise.all(pending);
  }
}
