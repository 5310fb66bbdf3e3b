import { onNextTick } from './next-tick.ts';

/** The longest time that a batch waits for the previous one of its shard. */
const holdMsMax = 10;

/**
 * Decides when the batch that is being collected for a shard is sent: at the end of this turn of the event loop,
 * or, if a batch of that shard is in flight, when that one ends (Nagle's algorithm). Without the wait, concurrent
 * calls spread over the shards in ever smaller batches, each of which costs the cluster a round of Raft messages.
 */
export class BatchTiming {
  readonly #flush: (shard: string | undefined) => void;
  readonly #inFlight = new Map<string, number>();
  readonly #held = new Map<string, ReturnType<typeof setTimeout>>();

  /** @param flush Sends the batch of a shard, if there is one. An undefined shard stands for the whole database. */
  constructor(flush: (shard: string | undefined) => void) {
    this.#flush = flush;
  }

  /** Call it when a batch gets its first item. */
  opened(shard: string | undefined): void {
    if (shard === undefined || !this.#inFlight.has(shard)) onNextTick(() => this.#flush(shard));
    else if (!this.#held.has(shard))
      this.#held.set(
        shard,
        setTimeout(() => this.#release(shard), holdMsMax),
      );
  }

  /** Counts a batch as in flight until `request` settles. */
  sent(shard: string | undefined, request: Promise<unknown>): void {
    if (shard === undefined) return;
    this.#inFlight.set(shard, (this.#inFlight.get(shard) ?? 0) + 1);
    const ended = (): void => {
      const left = this.#inFlight.get(shard)! - 1;
      if (left > 0) return void this.#inFlight.set(shard, left);
      this.#inFlight.delete(shard);
      this.#release(shard);
    };
    request.then(ended, ended);
  }

  #release(shard: string): void {
    clearTimeout(this.#held.get(shard));
    if (this.#held.delete(shard)) onNextTick(() => this.#flush(shard));
  }
}
