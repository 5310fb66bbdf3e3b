import type { JointConfig } from './quorum/joint.ts';
import type { Message } from './contract/types.ts';

/** A confirmed read. `request` may be served once the state machine has applied `index`. */
export interface ConfirmedRead {
  readonly request: Message;
  /** The commit index when the request arrived. */
  readonly index: number;
}

/**
 * The leader's queue of ReadIndex requests (thesis section 6.4). Each request gets the next round number, and
 * heartbeats carry the newest number. A response to round n counts for all requests up to n. A request is
 * confirmed once a quorum has responded to its round or a later one. Rounds are used instead of the requests'
 * own contexts, because clients may reuse a context.
 *
 * Invariant: the queued requests have the rounds (#confirmed, #lastRound], in order.
 */
export class ReadOnly {
  #waiting: ConfirmedRead[] = [];
  #confirmed = 0;
  readonly #ackedRounds = new Map<number, number>();

  /** Queues a request and returns the heartbeat context that will confirm it. */
  add(self: number, index: number, request: Message): Uint8Array {
    this.#waiting.push({ request, index });
    this.#ackedRounds.set(self, this.#lastRound);
    return encodeRound(this.#lastRound);
  }

  /**
   * Records a heartbeat response from `id` and dequeues the reads that it confirms. A context that was
   * never sent confirms nothing.
   */
  recordAck(id: number, context: Uint8Array, voters: JointConfig): ConfirmedRead[] {
    const round = decodeRound(context);
    if (round === undefined || round > this.#lastRound) return [];
    // Responses may arrive in any order.
    this.#ackedRounds.set(id, Math.max(round, this.#ackedRounds.get(id) ?? 0));
    const reached = voters.committedIndex((voter) => this.#ackedRounds.get(voter));
    const count = Math.min(reached, this.#lastRound) - this.#confirmed;
    if (count <= 0) return [];
    this.#confirmed += count;
    return this.#waiting.splice(0, count);
  }

  /** Context for heartbeats while requests wait. */
  get context(): Uint8Array | undefined {
    return this.#waiting.length === 0 ? undefined : encodeRound(this.#lastRound);
  }

  /** Resets the rounds for a new term. Responses to older rounds are rejected by their term. */
  clear(): void {
    this.#waiting = [];
    this.#confirmed = 0;
    this.#ackedRounds.clear();
  }

  get #lastRound(): number {
    return this.#confirmed + this.#waiting.length;
  }
}

const ROUND_BYTES = 8;

/** Encodes a round as little-endian bytes, which followers echo unchanged. */
function encodeRound(round: number): Uint8Array {
  const bytes = new Uint8Array(ROUND_BYTES);
  let rest = round;
  for (let at = 0; at < ROUND_BYTES; at++) {
    bytes[at] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  return bytes;
}

function decodeRound(bytes: Uint8Array): number | undefined {
  if (bytes.length !== ROUND_BYTES) return undefined;
  const round = bytes.reduceRight((value, byte) => value * 256 + byte, 0);
  return Number.isSafeInteger(round) ? round : undefined;
}
