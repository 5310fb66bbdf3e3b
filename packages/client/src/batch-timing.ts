import { onNextTick } from './next-tick.ts';

/** The maximum time that a batch waits for the previous batch to the same shard. */
const holdMsMax = 10;

/**
 * Decides when to send the batch that is being collected for a shard. Normally it is sent at the end of
 * the current event loop iteration. If another batch to that shard is in flight, it waits until that
 * request has finished, as in Nagle's algorithm. Without the wait, concurrent calls would be spread over
 * the shards in ever smaller batches, each of which costs the cluster a round of Raft messages.
 */
export class BatchTiming {
  readonly #flush: (shard: string | undefined) => void;
  readonly #inFlight = new Map<string, number>();
  readonly #held = new Map<string, ReturnType<typeof setTimeout>>();

  /**
   * @param flush Sends a shard's pending batch, if any. The shard is undefined if the database is not
   * sharded.
   */
  constructor(flush: (shard: string | undefined) => void) {
    this.#flush = flush;
  }

  /** Schedules the sending of a batch. Call this when the batch receives its first item. */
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
