import type { Timers } from './env.ts';

/** The part of an AbortSignal that is needed to follow it. */
export interface Abortable {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

export function throwIfAborted(signal: Abortable | undefined): void {
  if (signal?.aborted === true) throw signal.reason;
}

/**
 * A signal that aborts when the first of several things happens: another signal aborts, time runs out, or
 * whatever else `abort` is subscribed to. The first reason counts. `end` gives all listeners and timers
 * back; call it when the work that the signal guards is over.
 */
export class Cancellation implements Abortable {
  #controller: AbortController | undefined;
  #listeners: readonly (() => void)[] = [];
  #undo: (() => void)[] = [];

  /** Made on first use, as it is costly. Whoever takes an `Abortable` can be given the cancellation itself. */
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
    this.#listeners = [...this.#listeners, listener];
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners = this.#listeners.filter((other) => other !== listener);
  }

  abort(reason?: unknown): void {
    if (this.aborted) return;
    (this.#controller ??= new AbortController()).abort(reason);
    for (const listener of this.#listeners) listener();
  }

  /** Aborts with the reason of `source`, at once if that has aborted already. */
  follow(source: AbortSignal): this {
    const abort = (): void => this.abort(source.reason);
    source.addEventListener('abort', abort, { once: true });
    this.onEnd(() => source.removeEventListener('abort', abort));
    if (source.aborted) abort();
    return this;
  }

  /** Aborts after `delayMs`, with what `reason` makes then. An infinite delay never ends. */
  after(timers: Pick<Timers, 'after'>, delayMs: number, reason: () => unknown): this {
    if (!Number.isFinite(delayMs)) return this;
    const timer = timers.after(Math.max(0, delayMs), () => this.abort(reason()));
    return this.onEnd(() => timer.cancel());
  }

  onEnd(undo: () => void): this {
    this.#undo.push(undo);
    return this;
  }

  end(): void {
    const undo = this.#undo;
    this.#undo = [];
    for (const run of undo) run();
  }
}
