import { assert } from '@themisdb/base';
import { setU64 } from './codec/integers.ts';
import type { Clock } from '@themisdb/base';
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

/** The maximum clock skew that is tolerated between nodes. */
const clockSkewMsMax = 10_000;

/**
 * Whether a timestamp is further ahead than clock skew can explain. It may still be a real version, if a
 * leader's clock runs fast.
 */
export function isFarAhead(readTimestamp: Timestamp, clock: Pick<Clock, 'nowMs'>): boolean {
  return readTimestamp > timestampOfMs(clock.nowMs() + clockSkewMsMax);
}

/** Sixteen lower-case hexadecimal digits: `_rev` and ETag. */
export function formatTimestamp(timestamp: Timestamp): string {
  return timestamp.toString(16).padStart(16, '0');
}

/** Undefined unless `text` is what `formatTimestamp` writes. */
export function tryTimestamp(text: string): Timestamp | undefined {
  return /^[0-9a-f]{16}$/.test(text) ? BigInt(`0x${text}`) : undefined;
}

export function timestampBytes(timestamp: bigint): Uint8Array {
  const out = new Uint8Array(8);
  setU64(out, 0, timestamp);
  return out;
}

/**
 * A hybrid logical clock (Kulkarni et al. 2014). It follows the wall clock but never goes backwards: a
 * counter advances while the wall clock stalls or jumps back. After a restart, pass it the earlier
 * timestamps through `observe`.
 *
 * In a sharded database, each shard issues only timestamps congruent to its number modulo 1024, so no
 * two transactions have the same version.
 */
export class HybridClock {
  readonly #clock: Clock;
  readonly #residue: bigint | undefined;
  #last: Timestamp = 0n;

  /** Pass `shard` only in a sharded database. */
  constructor(clock: Clock, shard?: number) {
    this.#clock = clock;
    this.#residue = shard === undefined ? undefined : BigInt(shard);
  }

  /** Greater than every timestamp given or observed so far. */
  next(): Timestamp {
    const wall = timestampOfMs(this.#clock.nowMs());
    this.#last = wall > this.#last ? wall : this.#last + 1n;
    if (this.#residue !== undefined) this.#last += (this.#residue - this.#last) & (residues - 1n);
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
