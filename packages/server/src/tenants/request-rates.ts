/**
 * Applies the `request_limit` of namespaces across all processes of a cluster, without letting a request wait for another
 * process. Each one counts its requests in windows of a second, and asks the others once a second how many they have
 * received. It admits what they leave, or, if all together exceed the limit, a share in proportion to its own demand.
 */
import type { Env } from '@themisdb/base';
import { databaseNameOf } from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';

/** The requests of a second, including the refused ones. */
export type Demand = readonly (readonly [namespace: string, requests: number])[];

interface Window {
  received: number;
  admitted: number;
}

const windowMs = 1000;
const demandLifeMs = 3 * windowMs;

export class RequestRates {
  readonly #env: Pick<Env, 'clock' | 'reportBug'>;
  readonly #askOthers: () => Promise<Demand>;
  #current = new Map<string, Window>();
  #previous = new Map<string, Window>();
  #endsMs = -Infinity;
  #others = { demand: new Map<string, number>(), untilMs: -Infinity };
  #isAsking = false;

  constructor(env: Pick<Env, 'clock' | 'reportBug'>, askOthers: () => Promise<Demand>) {
    this.#env = env;
    this.#askOthers = askOthers;
  }

  /** @throws TOO_MANY_REQUESTS */
  admit(namespace: string, perSecond: number): void {
    const nowMs = this.#env.clock.monotonicMs();
    if (nowMs >= this.#endsMs) this.#beginWindow(nowMs);
    let window = this.#current.get(namespace);
    if (window === undefined) this.#current.set(namespace, (window = { received: 0, admitted: 0 }));
    window.received++;
    const own = Math.max(window.received, this.#previous.get(namespace)?.received ?? 0);
    const others = nowMs < this.#others.untilMs ? (this.#others.demand.get(namespace) ?? 0) : 0;
    const share = Math.max(1, perSecond - others, Math.round((perSecond * own) / (own + others)));
    if (window.admitted < share) return void window.admitted++;
    throw themisError('TOO_MANY_REQUESTS', {
      message: `the database "${databaseNameOf(namespace)}" has received more than ${perSecond} requests in a second (request_limit)`,
      details: { limit: 'request_limit', max: perSecond },
      retryAfterMs: Math.ceil(this.#endsMs - nowMs),
    });
  }

  /** The demand of the current or the last second, whichever is higher. */
  report(): Demand {
    const sinceEndMs = this.#env.clock.monotonicMs() - this.#endsMs;
    if (sinceEndMs >= windowMs) return [];
    const demand = new Map<string, number>();
    for (const windows of sinceEndMs < 0 ? [this.#previous, this.#current] : [this.#current])
      for (const [namespace, { received }] of windows)
        demand.set(namespace, Math.max(received, demand.get(namespace) ?? 0));
    return [...demand];
  }

  #beginWindow(nowMs: number): void {
    this.#previous = nowMs < this.#endsMs + windowMs ? this.#current : new Map();
    this.#current = new Map();
    this.#endsMs = nowMs + windowMs;
    if (!this.#isAsking)
      this.#learnDemand().catch((error: unknown) => this.#env.reportBug?.(error));
  }

  async #learnDemand(): Promise<void> {
    this.#isAsking = true;
    try {
      const demand = new Map<string, number>();
      for (const [namespace, requests] of await this.#askOthers())
        demand.set(namespace, (demand.get(namespace) ?? 0) + requests);
      this.#others = { demand, untilMs: this.#env.clock.monotonicMs() + demandLifeMs };
    } finally {
      this.#isAsking = false;
    }
  }
}
