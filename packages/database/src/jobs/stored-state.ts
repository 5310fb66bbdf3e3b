import { Serial } from '@themisdb/base';

/** Named texts in the replicated state of shard 1. */
export interface StateStore<Revision = unknown> {
  /** Reads this node's replica, which may lag. */
  peek(name: string): Promise<string | undefined>;
  get(name: string): Promise<{ readonly value: string; readonly revision: Revision } | undefined>;
  /** Returns undefined, and writes nothing, unless the text still has that revision. */
  put(name: string, value: string, revision: Revision | undefined): Promise<unknown>;
}

/** A JSON value that the leader of shard 1 changes atomically. */
export class StoredState<State> {
  readonly #store: StateStore;
  readonly #name: string;
  readonly #initial: () => State;
  readonly #changes = new Serial();

  constructor(store: StateStore, name: string, initial: () => State) {
    this.#store = store;
    this.#name = name;
    this.#initial = initial;
  }

  /** Reads this node's replica, which may lag. */
  async read(): Promise<State | undefined> {
    const text = await this.#store.peek(this.#name);
    return text === undefined ? undefined : (JSON.parse(text) as State);
  }

  /**
   * Applies `change` atomically. It may run several times, and may throw to abort.
   * @throws NOT_LEADER, METADATA_UNAVAILABLE
   */
  change(change: (state: State) => State): Promise<State> {
    return this.#changes.run(async () => {
      for (;;) {
        const entry = await this.#store.get(this.#name);
        const state = change(
          entry === undefined ? this.#initial() : (JSON.parse(entry.value) as State),
        );
        const text = JSON.stringify(state);
        if (text === entry?.value) return state;
        if ((await this.#store.put(this.#name, text, entry?.revision)) !== undefined) return state;
      }
    });
  }
}
