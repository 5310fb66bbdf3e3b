import type { Timestamp } from '@themisdb/storage';
import type { Owner } from '../access/principal.ts';
import type { LiveQueries } from './live-queries.ts';
import type { LiveResult } from './live-query.ts';
import type { LiveSource } from './sources.ts';

export type LiveEvent =
  | { readonly id: string; readonly result: LiveResult; readonly previous: LiveResult | undefined }
  | { readonly id: string; readonly error: unknown };

interface Subscription {
  end?: () => void;
  delivered: LiveResult | undefined;
}

/** The subscriptions of one client. Each has at most one pending event, so a slow client causes no backlog. */
export class LiveStream {
  readonly owner: Owner;
  readonly #live: LiveQueries;
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #pending = new Map<string, LiveEvent>();
  #wake: (() => void) | undefined;

  constructor(live: LiveQueries, { namespace, principal }: Owner) {
    this.#live = live;
    this.owner = { namespace, principal };
  }

  /** The number of subscriptions, including failed ones whose error has not been taken. */
  get size(): number {
    return this.#subscriptions.size;
  }

  /** Replaces any subscription with this id. All errors, including those of `source`, become events. */
  subscribe(id: string, source: () => LiveSource, after: Timestamp = 0n): void {
    this.unsubscribe(id);
    const subscription: Subscription = { delivered: undefined };
    const update = (result: LiveResult): void => {
      const previous = subscription.delivered;
      if (result.lines === previous?.lines) this.#pending.delete(id);
      else this.#post({ id, result, previous });
    };
    const fail = (error: unknown): void => {
      subscription.end?.();
      this.#live.stats.errors++;
      this.#post({ id, error });
    };
    this.#subscriptions.set(id, subscription);
    try {
      subscription.end = this.#live.subscribe(this.owner, source(), { update, fail }, after);
    } catch (error) {
      fail(error);
    }
  }

  unsubscribe(id: string): void {
    this.#subscriptions.get(id)?.end?.();
    this.#subscriptions.delete(id);
    this.#pending.delete(id);
  }

  /** Returns the oldest pending event, which then counts as delivered. */
  take(): LiveEvent | undefined {
    const [event] = this.#pending.values();
    if (event === undefined) return undefined;
    this.#pending.delete(event.id);
    if ('error' in event) this.#subscriptions.delete(event.id);
    else {
      this.#subscriptions.get(event.id)!.delivered = event.result;
      this.#live.stats.updates++;
    }
    return event;
  }

  /** Waits for an event, or for `wake`. */
  async wait(): Promise<void> {
    if (this.#pending.size === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
  }

  readonly wake = (): void => this.#wake?.();

  readonly close = (): void => {
    for (const id of this.#subscriptions.keys()) this.unsubscribe(id);
    this.wake();
  };

  #post(event: LiveEvent): void {
    this.#pending.set(event.id, event);
    this.wake();
  }
}
