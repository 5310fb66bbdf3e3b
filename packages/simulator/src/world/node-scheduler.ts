import { SimScheduler, type SimEvent } from '@themisdb/testing';

/**
 * Schedules the events of one node on the simulation's clock. While a node is paused, as by SIGSTOP, its
 * events are queued, and they run in order when it resumes. `rate` is the speed of its timers relative
 * to true time.
 */
export class NodeScheduler extends SimScheduler {
  readonly #world: SimScheduler;
  readonly #rate: () => number;
  #isPaused = false;
  #held: (() => void)[] = [];

  constructor(world: SimScheduler, rate: () => number = () => 1) {
    super();
    this.#world = world;
    this.#rate = rate;
  }

  override get nowMs(): number {
    return this.#world.nowMs;
  }

  override get events(): number {
    return this.#world.events;
  }

  override at(delayMs: number, run: () => void): SimEvent {
    let isCancelled = false;
    const event = this.#world.at(delayMs / this.#rate(), () => {
      if (this.#isPaused) this.#held.push(() => (isCancelled ? undefined : run()));
      else run();
    });
    return {
      cancel() {
        isCancelled = true;
        event.cancel();
      },
    };
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    const held = this.#held;
    this.#held = [];
    for (const run of held) this.at(0, run);
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }
}
