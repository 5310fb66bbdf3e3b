import type { RequestContext } from '../../routing/request-context.ts';
import { clientGone } from '../../routing/request-timeouts.ts';

/** Hands pieces from one writer to one reader. */
export class Pipe implements AsyncIterableIterator<Uint8Array> {
  readonly #ctx: RequestContext;
  #piece: Uint8Array | undefined;
  #isClosed = false;
  #wakeReader: (() => void) | undefined;
  #wakeWriter: (() => void) | undefined;

  constructor(ctx: RequestContext) {
    this.#ctx = ctx;
  }

  /** Resolves when the piece is taken. Rejects if the reader has left or stalls. */
  async write(piece: Uint8Array): Promise<void> {
    if (this.#isClosed) throw clientGone();
    const { env, config } = this.#ctx.services;
    this.#piece = piece;
    this.#wakeReader?.();
    // A response that is discarded, as after a change of leader, is never read.
    const timer = env.timers.after(2 * config.limits.receiveTimeoutMs, () => this.#wakeWriter!());
    await new Promise<void>((resolve) => (this.#wakeWriter = resolve));
    timer.cancel();
    if (this.#piece === piece) throw clientGone();
  }

  end(last: Uint8Array): void {
    this.#piece = last;
    this.#isClosed = true;
    this.#wakeReader?.();
  }

  async next(): Promise<IteratorResult<Uint8Array>> {
    if (this.#piece === undefined && !this.#isClosed)
      await new Promise<void>((resolve) => (this.#wakeReader = resolve));
    const value = this.#piece;
    this.#piece = undefined;
    this.#wakeWriter?.();
    return value === undefined ? { done: true, value } : { done: false, value };
  }

  return(): Promise<IteratorResult<Uint8Array>> {
    this.#isClosed = true;
    this.#wakeWriter?.();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
