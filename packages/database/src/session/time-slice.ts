import type { Session } from './session.ts';

const sliceMs = 20;

/** Tells a long loop of a session when to yield to the event loop. */
export class TimeSlice {
  readonly #session: Session;
  #endMs: number;

  constructor(session: Session) {
    this.#session = session;
    this.#endMs = this.#nowMs() + sliceMs;
  }

  get isOver(): boolean {
    return this.#nowMs() > this.#endMs;
  }

  /** Yields, and begins the next slice. Throws if the caller's deadline passes meanwhile. */
  async next(): Promise<void> {
    const { caller, database } = this.#session;
    await caller.wait(database.env.timers.yield());
    this.#endMs = this.#nowMs() + sliceMs;
  }

  #nowMs(): number {
    return this.#session.database.env.clock.monotonicMs();
  }
}
