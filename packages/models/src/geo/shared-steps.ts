import type { Steps } from '@themisdb/base';

/**
 * A computation whose result several others need, such as the searches of all shards of a node. Those take a step each
 * before the event loop has a turn. Only one of them advances the computation, so that its time slices do not add up,
 * and another takes over if that one is abandoned.
 */
export class SharedSteps<T> {
  readonly #steps: Steps<T>;
  #stepCount = 0;
  #outcome: { readonly value: T } | { readonly error: unknown } | undefined;

  constructor(steps: Steps<T>) {
    this.#steps = steps;
  }

  *result(): Steps<T> {
    let stepsSeen = 0;
    while (this.#outcome === undefined) {
      const isStalled = this.#stepCount === stepsSeen;
      if (isStalled) this.#advance();
      stepsSeen = this.#stepCount;
      if (this.#outcome === undefined) yield;
    }
    if ('error' in this.#outcome) throw this.#outcome.error;
    return this.#outcome.value;
  }

  #advance(): void {
    this.#stepCount++;
    try {
      const next = this.#steps.next();
      if (next.done === true) this.#outcome = { value: next.value };
    } catch (error) {
      this.#outcome = { error };
    }
  }
}
