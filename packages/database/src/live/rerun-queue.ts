import { failShared } from '@themisdb/base/shared-state';
import type { Env, BugBoundary } from '@themisdb/base';

export interface Rerun {
  /** The user, or one of the people who share it. */
  readonly caller: string;
  /** The expected duration. */
  readonly costMs: number;
  /** Set for a browser: the number of its cheap queries that may run at once. */
  readonly runningMax?: number | undefined;
  readonly boundary: BugBoundary;
  /** Rejects only after a bug. */
  run(): Promise<void>;
}

/** A query that takes longer is expensive. */
export const cheapMsMax = 50;
const runningPerCallerMax = 32;
/** With two, no single caller can keep the expensive queries of the others waiting. */
const expensiveCallersMax = 2;
const startsPerTurn = 8;
/** After this much uninterrupted work, the queue pauses equally long. */
const burstMs = 20;

interface Lane {
  readonly waiting: Set<Rerun>;
  running: number;
}

function nextCheap({ waiting: [next], running }: Lane): Rerun | undefined {
  return running < (next?.runningMax ?? runningPerCallerMax) ? next : undefined;
}

/** Moves the waiting runs of a caller behind those of all others. */
function sendToBack({ waiting }: Lane, caller: string): void {
  for (const rerun of [...waiting].filter((each) => each.caller === caller)) {
    waiting.delete(rerun);
    waiting.add(rerun);
  }
}

/**
 * Starts the runs of live queries, and leaves about half of the time to other requests. Callers take turns. Expensive
 * queries run one at a time for a caller, and for two callers at most. Each is followed by a pause of its own length.
 */
export class RerunQueue {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  /** One lane for each caller, and the lane `undefined` for all expensive queries. */
  readonly #lanes = new Map<string | undefined, Lane>();
  /** The callers whose expensive query is running, or pausing after its run. */
  readonly #expensiveCallers = new Set<string>();
  readonly #closing: AbortSignal;
  #isDraining = false;

  constructor(env: Pick<Env, 'clock' | 'timers'>, closing: AbortSignal) {
    this.#env = env;
    this.#closing = closing;
  }

  get size(): number {
    return [...this.#lanes.values()].reduce((sum, { waiting }) => sum + waiting.size, 0);
  }

  add(rerun: Rerun): void {
    const name = rerun.costMs > cheapMsMax ? undefined : rerun.caller;
    const lane = this.#lanes.get(name) ?? { waiting: new Set(), running: 0 };
    this.#lanes.set(name, lane);
    lane.waiting.add(rerun);
    this.#drain().catch(failShared);
  }

  async #drain(): Promise<void> {
    if (this.#isDraining) return;
    this.#isDraining = true;
    const { clock, timers } = this.#env;
    // oxlint-disable-next-line no-restricted-properties
    await timers.yield();
    for (let startMs = clock.monotonicMs(); this.#startSome();) {
      // oxlint-disable-next-line no-restricted-properties
      await timers.yield();
      const busyMs = clock.monotonicMs() - startMs;
      if (busyMs < burstMs || this.size < startsPerTurn) continue;
      await timers.sleep(Math.min(busyMs, cheapMsMax));
      startMs = clock.monotonicMs();
    }
    this.#isDraining = false;
  }

  #startSome(): boolean {
    let started = 0;
    for (const [name, lane] of this.#lanes) {
      const next = name === undefined ? this.#nextExpensive(lane) : nextCheap(lane);
      if (next === undefined) continue;
      // The lane moves to the end, where this loop reaches it again.
      this.#lanes.delete(name);
      this.#lanes.set(name, lane);
      this.#run(name, lane, next).catch(failShared);
      if (++started === startsPerTurn) break;
    }
    return started > 0;
  }

  #nextExpensive({ waiting, running }: Lane): Rerun | undefined {
    if (running >= expensiveCallersMax) return undefined;
    for (const rerun of waiting) if (!this.#expensiveCallers.has(rerun.caller)) return rerun;
    return undefined;
  }

  async #run(name: string | undefined, lane: Lane, rerun: Rerun): Promise<void> {
    const { clock, timers } = this.#env;
    const startMs = clock.monotonicMs();
    lane.waiting.delete(rerun);
    lane.running++;
    if (name === undefined) this.#expensiveCallers.add(rerun.caller);
    await rerun.run().catch((error: unknown) => rerun.boundary.fail(error));
    if (name === undefined) {
      await timers.sleep(clock.monotonicMs() - startMs, this.#closing).catch(() => undefined);
      sendToBack(lane, rerun.caller);
      this.#expensiveCallers.delete(rerun.caller);
    }
    lane.running--;
    if (lane.waiting.size > 0) this.#drain().catch(failShared);
    else if (lane.running === 0) this.#lanes.delete(name);
  }
}
