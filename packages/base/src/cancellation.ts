import type { Timers } from './env.ts';
import { appended, noItems } from './lists.ts';

/** The subset of AbortSignal that is needed to observe an abort. */
export interface Abortable {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

export function throwIfAborted(signal: Abortable | undefined): void {
  if (signal?.aborted === true) throw signal.reason;
}

/** Settles like `work`, unless the signal aborts first or already has. The work then goes on, and its failure is ignored. */
export function unlessAborted<Result>(
  work: Promise<Result>,
  signal: Abortable | undefined,
): Promise<Result> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error);
    signal.addEventListener('abort', abort);
    if (signal.aborted) abort();
    void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}

/**
 * Combines several causes of cancellation: other signals, a timeout, and direct calls of `abort`. The
 * first reason wins. Call `end` when the work is finished, to release all listeners and timers.
 */
export class Cancellation implements Abortable {
  #controller: AbortController | undefined;
  #listeners: readonly (() => void)[] = noItems;
  #undo: (() => void)[] | undefined;

  /**
   * An AbortSignal for this cancellation. It is created on first use, because that is expensive. Where
   * an `Abortable` is accepted, pass the cancellation itself instead.
   */
  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  get aborted(): boolean {
    return this.#controller?.signal.aborted ?? false;
  }

  get reason(): unknown {
    return this.#controller?.signal.reason;
  }

  addEventListener(_type: 'abort', listener: () => void): void {
    if (this.#listeners.length === 0) this.#listeners = [listener];
    else if (!this.#listeners.includes(listener))
      this.#listeners = this.#listeners.toSpliced(this.#listeners.length, 0, listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    const at = this.#listeners.indexOf(listener);
    if (at >= 0)
      this.#listeners = this.#listeners.length === 1 ? noItems : this.#listeners.toSpliced(at, 1);
  }

  abort(reason?: unknown): void {
    if (this.aborted) return;
    (this.#controller ??= new AbortController()).abort(reason);
    // A listener that throws must not keep the others waiting.
    const errors: unknown[] = [];
    for (const listener of this.#listeners)
      try {
        listener();
      } catch (error) {
        errors.push(error);
      }
    if (errors.length > 0) throw errors[0];
  }

  /** Aborts when `source` does, with the same reason. Aborts immediately if `source` already has. */
  follow(source: AbortSignal): this {
    const abort = (): void => this.abort(source.reason);
    source.addEventListener('abort', abort, { once: true });
    this.onEnd(() => source.removeEventListener('abort', abort));
    if (source.aborted) abort();
    return this;
  }

  /** Aborts after `delayMs` with the value that `reason` returns. An infinite delay never fires. */
  after(timers: Pick<Timers, 'after'>, delayMs: number, reason: () => unknown): this {
    if (!Number.isFinite(delayMs)) return this;
    const timer = timers.after(Math.max(0, delayMs), () => this.abort(reason()));
    return this.onEnd(() => timer.cancel());
  }

  onEnd(undo: () => void): this {
    this.#undo = appended(this.#undo, undo);
    return this;
  }

  end(): void {
    const undo = this.#undo;
    this.#undo = undefined;
    if (undo !== undefined) for (const run of undo) run();
  }
}
