import type { Clock } from '@themisdb/base';

/**
 * Tracks when each peer last sent a message. Only active peers are candidates for a leadership transfer.
 */
export class PeerActivity {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #withinMs: number;
  readonly #atMs = new Map<number, number>();

  /** A peer counts as inactive once it has been silent for `withinMs`. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, withinMs: number) {
    this.#clock = clock;
    this.#withinMs = withinMs;
  }

  noteMessage(id: number): void {
    this.#atMs.set(id, this.#clock.monotonicMs());
  }

  /** Marks a peer as inactive because its connection broke. */
  forget(id: number): void {
    this.#atMs.delete(id);
  }

  isActive(id: number, asOfMs: number = this.#clock.monotonicMs()): boolean {
    return asOfMs - this.#lastMs(id) < this.#withinMs;
  }

  isActiveSince(id: number, sinceMs: number): boolean {
    return this.#lastMs(id) > sinceMs;
  }

  #lastMs(id: number): number {
    return this.#atMs.get(id) ?? Number.NEGATIVE_INFINITY;
  }
}
