/** `connecting` lasts until the first result of a query, and `ended` follows an error. */
export type LiveStatus = 'connecting' | 'live' | 'reconnecting' | 'ended';

export interface ViewState<Result> {
  readonly rows?: Result | undefined;
  readonly status: LiveStatus;
  readonly error?: Error;
}

export type Subscribe<Result> = (options: {
  readonly signal: AbortSignal;
  readonly onReconnect: () => void;
}) => AsyncIterable<Result>;

interface OwnWrite<Result> {
  readonly update: (rows: Result) => Result;
  isRunning: boolean;
}

/**
 * What a page shows of one live query: its last result, and on top of it the page's own writes.
 *
 * A result that arrives while a write is running may or may not contain that write, so it is not shown. Once the writes have
 * ended, the view resubscribes. The first result of a subscription contains all acknowledged writes, on any number of
 * shards, and so takes the place of their previews in one step.
 */
export class LiveView<Result> {
  readonly #subscribe: Subscribe<Result>;
  readonly #show: (state: ViewState<Result>) => void;
  #state: ViewState<Result>;
  #writes: OwnWrite<Result>[] = [];
  /** Undefined once the view has ended. */
  #subscription: AbortController | undefined;

  /** @param rows Those that the page shows until the first result. */
  constructor(
    subscribe: Subscribe<Result>,
    show: (state: ViewState<Result>) => void,
    rows?: Result,
  ) {
    this.#subscribe = subscribe;
    this.#show = show;
    this.#state = { rows, status: 'connecting' };
    this.#follow();
  }

  close(): void {
    this.#subscription?.abort();
    this.#subscription = undefined;
  }

  /** See `LiveState.optimistic`. */
  async optimistic<Outcome>(
    write: () => PromiseLike<Outcome>,
    update: (rows: Result) => Result,
  ): Promise<Outcome> {
    const own = { update, isRunning: true };
    this.#writes.push(own);
    try {
      this.#change(this.#state);
      return await write();
    } catch (error) {
      this.#writes = this.#writes.filter((each) => each !== own);
      this.#change(this.#state);
      throw error;
    } finally {
      own.isRunning = false;
      if (!this.#isWriting && this.#subscription !== undefined) this.#follow();
    }
  }

  get #isWriting(): boolean {
    return this.#writes.some(({ isRunning }) => isRunning);
  }

  #follow(): void {
    const previous = this.#subscription;
    const { signal } = (this.#subscription = new AbortController());
    const onReconnect = (): void => {
      if (!signal.aborted && this.#state.status !== 'reconnecting')
        this.#change({ ...this.#state, status: 'reconnecting' });
    };
    const read = async (): Promise<void> => {
      for await (const rows of this.#subscribe({ signal, onReconnect })) {
        if (signal.aborted || this.#isWriting) continue;
        this.#writes = [];
        this.#change({ rows, status: 'live' });
      }
    };
    read().catch((error: unknown) => {
      if (signal.aborted) return;
      this.#change({ status: 'ended', error: error as Error });
      this.close();
    });
    // In this order, the client keeps its connection.
    previous?.abort();
  }

  #change(state: ViewState<Result>): void {
    if (this.#subscription === undefined) return;
    this.#state = state;
    let { rows } = state;
    for (const { update } of this.#writes) if (rows !== undefined) rows = update(rows);
    this.#show({ ...state, rows });
  }
}
