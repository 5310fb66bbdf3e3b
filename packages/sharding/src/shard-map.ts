import { assert } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { spreadBit, tokenText } from './token.ts';

/** The id of the catalog shard, which holds the definitions and the cluster's own state beside its share of the data. */
export const catalogShardId = 1;

/** The size of the token ring, and the exclusive end of the last range. */
export const tokensEnd: bigint = 2n ** 64n;

/** The ring consists of blocks of this size. The lower half of each is the range of a tenant; see `spreadBit`. */
export const tokensPerBlock: bigint = 2n * spreadBit;

/** The number of ring tokens that belong to one value of a shard key. */
export const tokensPerValue: bigint = spreadBit;

/**
 * Rounds a ring token down to a boundary at which a range can be split without separating entities with
 * the same shard key value.
 */
export function valueBoundary(token: bigint): bigint {
  return token - (token % tokensPerBlock);
}

/** The ring tokens from `start` (inclusive) to `end` (exclusive). */
export interface TokenRange {
  readonly start: bigint;
  readonly end: bigint;
}

export interface OwnedRange extends TokenRange {
  /** Id of the shard, from 1. */
  readonly shard: number;
  /** Increases with every change of owner. If two sources disagree about a range, the higher epoch wins. */
  readonly epoch: number;
}

/**
 * Maps ring tokens to shards. The ranges are sorted, and every token is in exactly one of them. A map is
 * immutable: a change creates a new map with a higher version.
 *
 * @example
 * const hash = await loadTokenHash();
 * const { shard } = equalArcs(4).rangeOf(hash(uuid));
 */
export class ShardMap {
  readonly version: number;
  readonly ranges: readonly OwnedRange[];
  /** The ids of all shards that own a range, in ascending order. */
  readonly shards: readonly number[];
  #byShard: Map<number, OwnedRange[]> | undefined;
  readonly #starts: readonly bigint[];

  /** @throws DATA_CORRUPT if the ranges are out of order, overlap, or leave a gap. */
  constructor(ranges: readonly OwnedRange[], version = 1) {
    mustCoverAll(ranges);
    this.version = version;
    this.ranges = ranges;
    this.shards = [...new Set(ranges.map(({ shard }) => shard))].sort((a, b) => a - b);
    this.#starts = ranges.map(({ start }) => start);
  }

  shardOf(token: bigint): number {
    return this.rangeOf(token).shard;
  }

  /** Returns the range that contains `token`, an unsigned 64-bit integer. */
  rangeOf(token: bigint): OwnedRange {
    assert(token >= 0n && token < tokensEnd, () => `${token} is not a token`);
    let low = 0;
    let high = this.#starts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#starts[middle]! <= token) low = middle;
      else high = middle - 1;
    }
    return this.ranges[low]!;
  }

  rangesOf(shard: number): readonly OwnedRange[] {
    if (this.#byShard === undefined) {
      this.#byShard = new Map(this.shards.map((id) => [id, []]));
      for (const range of this.ranges) this.#byShard.get(range.shard)!.push(range);
    }
    return this.#byShard.get(shard) ?? [];
  }

  /** Whether a shard owns nothing but the ranges of tenants. */
  hasOnlyTenants(shard: number): boolean {
    return this.rangesOf(shard).every(isWithinTenant);
  }
}

/** Whether a range has only tokens of one shard key value or co-located namespace. */
export function isWithinTenant({ start, end }: TokenRange): boolean {
  return end <= valueBoundary(start) + tokensPerValue;
}

/** The number of tokens in these ranges. */
export function sizeOf(ranges: readonly TokenRange[]): bigint {
  return ranges.reduce((sum, { start, end }) => sum + end - start, 0n);
}

/** The display name of a shard, such as `shard-001`. */
export function shardName(shard: number): string {
  return `shard-${String(shard).padStart(3, '0')}`;
}

/**
 * Returns a map that divides the ring evenly among shards 1 to `count`. Each shard gets one range, and
 * the sizes differ by at most `tokensPerBlock`.
 */
export function equalArcs(count: number): ShardMap {
  assert(Number.isSafeInteger(count) && count >= 1, () => `${count} is not a number of shards`);
  const startOf = (n: number): bigint => valueBoundary((BigInt(n) * tokensEnd) / BigInt(count));
  const ranges = Array.from({ length: count }, (_, n) => ({
    start: startOf(n),
    end: startOf(n + 1),
    shard: n + 1,
    epoch: 1,
  }));
  return new ShardMap(ranges);
}

function mustCoverAll(ranges: readonly OwnedRange[]): void {
  let covered = 0n;
  for (const range of ranges) {
    const { start, end, shard } = range;
    if (start >= end) throw refused(`the range ${print(range)} of shard ${shard} is reversed`);
    if (start > covered) {
      throw refused(`it has a gap: no shard owns ${print({ start: covered, end: start })}`);
    }
    if (start < covered) {
      const both = { start, end: end < covered ? end : covered };
      throw refused(`its ranges overlap: shard ${shard} is not the only owner of ${print(both)}`);
    }
    if (shard < 1) throw refused(`${print(range)} belongs to shard ${shard}; ids start at 1`);
    covered = end;
  }
  if (covered > tokensEnd) throw refused(`its last range ends at ${hex(covered)}, past all tokens`);
  if (covered < tokensEnd) {
    throw refused(`it has a gap: no shard owns ${print({ start: covered, end: tokensEnd })}`);
  }
}

/** Formats a range with inclusive bounds: `0x0000000000000000 to 0x7fffffffffffffff`. */
function print({ start, end }: TokenRange): string {
  return `${hex(start)} to ${hex(end - 1n)}`;
}

function hex(token: bigint): string {
  return `0x${tokenText(token)}`;
}

function refused(why: string): Error {
  return themisError('DATA_CORRUPT', { message: `the shard map cannot be used: ${why}` });
}
