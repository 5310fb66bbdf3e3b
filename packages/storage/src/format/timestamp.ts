import { assert, maxClockOffsetMsDefault, retentionNowMs, type Clock } from '@themisdb/base';
import { setU64 } from './codec/integers.ts';
import type { Timestamp } from '../contract/transaction.ts';

const counterBits = 16n;
/** The maximum number of shards; a power of two. */
const residues = 1024n;
/** Provisional versions start here, beyond the reach of any clock. */
export const provisionalFrom: Timestamp = 0xffff_0000_0000_0000n;

/** The first timestamp of a millisecond. */
export function timestampOfMs(ms: number): Timestamp {
  return BigInt(Math.max(0, Math.floor(ms))) << counterBits;
}

export function msOfTimestamp(timestamp: Timestamp): number {
  return Number(timestamp >> counterBits);
}

/**
 * How far ahead of the clock a shard sets its `ReadTimestampLimit`, so that the limit rarely has to be logged
 * again. A new leader's timestamps can start this far ahead of the clock.
 */
export const readLimitLeadMs = 3000;

/**
 * Whether a timestamp is further ahead of cluster time than correct clocks can explain. If a client sends
 * such a timestamp, it must not advance any clock. It may nevertheless be a real version, issued while the
 * time was wrong.
 */
export function isFarAhead(
  readTimestamp: Timestamp,
  clock: Pick<Clock, 'nowMs' | 'cluster'>,
): boolean {
  const offsetMs = clock.cluster?.maxOffsetMs ?? maxClockOffsetMsDefault;
  return readTimestamp > timestampOfMs(clock.nowMs() + offsetMs + readLimitLeadMs);
}

/**
 * Returns the timestamp that expiry is measured against. It does not come from the hybrid clock, because that
 * clock never moves back after a wrong forward jump.
 */
export function expiredUpTo(clock: Clock): Timestamp {
  return timestampOfMs(retentionNowMs(clock));
}

/** Sixteen lower-case hexadecimal digits: `_rev` and ETag. */
export function formatTimestamp(timestamp: Timestamp): string {
  return timestamp.toString(16).padStart(16, '0');
}

/** Parses the output of `formatTimestamp`. Returns undefined for any other text. */
export function tryTimestamp(text: string): Timestamp | undefined {
  return /^[0-9a-f]{16}$/.test(text) ? BigInt(`0x${text}`) : undefined;
}

export function timestampBytes(timestamp: bigint): Uint8Array {
  const out = new Uint8Array(8);
  setU64(out, 0, timestamp);
  return out;
}

/**
 * A hybrid logical clock (Kulkarni et al. 2014). It follows cluster time but never goes backwards: while
 * cluster time stalls or jumps back, a counter advances instead. After a restart, pass the timestamps
 * issued earlier to `observe`.
 *
 * In a sharded database, each shard issues only timestamps congruent to its number modulo 1024, so no
 * two transactions have the same version.
 */
export class HybridClock {
  readonly #clock: Clock;
  readonly #shard: () => number | undefined;
  #last: Timestamp = 0n;

  /** @param shard Returns this shard's number, or undefined if no other shard issues timestamps. */
  constructor(clock: Clock, shard: () => number | undefined = () => undefined) {
    this.#clock = clock;
    this.#shard = shard;
  }

  /** Returns a timestamp greater than all that were issued or observed so far. */
  next(): Timestamp {
    const wall = timestampOfMs(this.#clock.nowMs());
    this.#last = wall > this.#last ? wall : this.#last + 1n;
    const shard = this.#shard();
    if (shard !== undefined) this.#last += (BigInt(shard) - this.#last) & (residues - 1n);
    return this.#last;
  }

  /** The highest timestamp issued or observed. While a command is built, it is that command's. */
  get last(): Timestamp {
    return this.#last;
  }

  observe(timestamp: Timestamp): void {
    assert(timestamp < provisionalFrom, 'a provisional version is never observed');
    if (timestamp > this.#last) this.#last = timestamp;
  }

  /**
   * Returns the current time, which is at least every timestamp issued so far, without advancing the
   * clock.
   */
  now(): Timestamp {
    const wall = timestampOfMs(this.#clock.nowMs());
    return wall > this.#last ? wall : this.#last;
  }
}
