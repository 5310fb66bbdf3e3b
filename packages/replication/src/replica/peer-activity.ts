import type { Clock } from '@themisdb/base';

/**
 * Tracks when each peer last sent a message. Only active peers are candidates for a leadership transfer.
 */
export class PeerActivity {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #withinMs: number;
  readonly #atMs = new Map<number, number>();
  #nodes: ReadonlyMap<number, { readonly heardMs: number }> | undefined;

  /** A peer counts as inactive once it has been silent for `withinMs`. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, withinMs: number) {
    this.#clock = clock;
    this.#withinMs = withinMs;
  }

  noteMessage(id: number): void {
    this.#atMs.set(id, this.#clock.monotonicMs());
  }

  /**
   * While the group is idle (quiesced), its replicas send no messages. A heartbeat from a peer's node then
   * counts as activity of that peer.
   */
  useNodeHeartbeats(nodes: ReadonlyMap<number, { readonly heardMs: number }> | undefined): void {
    for (const id of this.#nodes?.keys() ?? []) this.#atMs.set(id, this.#lastMs(id));
    this.#nodes = nodes;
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
    const atMs = this.#atMs.get(id) ?? Number.NEGATIVE_INFINITY;
    return Math.max(atMs, this.#nodes?.get(id)?.heardMs ?? atMs);
  }
}
