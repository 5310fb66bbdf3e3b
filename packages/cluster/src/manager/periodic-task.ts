import { failShared } from '@themisdb/base/shared-state';
import { isThemisError, type TimerHandle } from '@themisdb/base';
import { catalogShardId } from '@themisdb/sharding';
import type { ManagerContext } from './context.ts';

/**
 * A task that the manager repeats while this node leads shard 1. A failed run is retried at the next
 * interval.
 */
export class PeriodicTask {
  /** The error message of the last run, if it failed. */
  problem: string | undefined;
  readonly #context: Pick<ManagerContext, 'env' | 'shards'>;
  readonly #everyMs: number;
  readonly #work: (signal: AbortSignal) => Promise<unknown>;
  #timer: TimerHandle | undefined;
  #running: AbortController | undefined;
  #isClosed = false;

  constructor(
    context: Pick<ManagerContext, 'env' | 'shards'>,
    everyMs: number,
    work: (signal: AbortSignal) => Promise<unknown>,
  ) {
    this.#context = context;
    this.#everyMs = everyMs;
    this.#work = work;
    this.#schedule(everyMs);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Aborts the current run, if any, and starts the next one immediately. */
  restart(): void {
    this.problem = undefined;
    if (this.#running === undefined) this.#schedule(0);
    else this.#running.abort();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#running?.abort();
  }

  #schedule(delayMs: number): void {
    this.#timer?.cancel();
    if (this.#isClosed) return;
    this.#timer = this.#context.env.timers.after(
      delayMs,
      () => void this.#round().catch(failShared),
    );
  }

  async #round(): Promise<void> {
    const { env, shards } = this.#context;
    const { signal } = (this.#running = new AbortController());
    try {
      if (shards.get(catalogShardId)!.isLeading) await this.#work(signal);
      this.problem = undefined;
    } catch (error) {
      if (!isThemisError(error) && error !== signal.reason && !this.#isClosed) throw error;
      const reason = signal.aborted ? undefined : (error as Error).message;
      if (reason !== undefined && reason !== this.problem)
        env.log.write('warn', 'a manager task failed and will be retried', { reason });
      this.problem = reason;
    }
    this.#running = undefined;
    this.#schedule(signal.aborted ? 0 : this.#everyMs);
  }
}
