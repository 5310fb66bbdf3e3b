import type { Env } from './env.ts';

const sliceMs = 2;
/** A longer slice has mostly waited for the disk or the network. */
const countedMsMax = 4;
/** Background work never stops altogether, because it has to catch up with the writes in the end. */
const shareUnderLoad = 0.2;

/**
 * Makes background work give way to clients. The work rests after each time slice if the node has served a client since
 * the slice before. On an idle node it runs at full speed.
 */
export class Pacer {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'foreground'>;
  #startMs: number;
  #events: number | undefined;

  constructor(env: Pick<Env, 'clock' | 'timers' | 'foreground'>) {
    this.#env = env;
    this.#startMs = env.clock.monotonicMs();
    this.#events = env.foreground?.events;
  }

  /** If the slice is over, yields or rests, and begins the next one. */
  async next(): Promise<void> {
    const { clock, timers, foreground } = this.#env;
    const tookMs = clock.monotonicMs() - this.#startMs;
    if (tookMs < sliceMs) return;
    const isIdle = foreground?.events === this.#events;
    this.#events = foreground?.events;
    await (isIdle
      ? timers.yield()
      : timers.sleep(Math.min(tookMs, countedMsMax) * (1 / shareUnderLoad - 1)));
    this.#startMs = clock.monotonicMs();
  }

  /** Paces both the producer and the consumer of some items. */
  async *each<Item>(items: AsyncIterable<Item> | Iterable<Item>): AsyncGenerator<Item, void> {
    for await (const item of items) {
      yield item;
      await this.next();
    }
  }
}
