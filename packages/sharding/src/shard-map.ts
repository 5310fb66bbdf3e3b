import { assert, ByteReader, ByteWriter, ShortBytes } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { tokenText } from './token.ts';

/** The number of tokens there are: the end of the last range. */
export const tokensEnd: bigint = 2n ** 64n;

/** The tokens from `start` up to, but without, `end`. */
export interface TokenRange {
  readonly start: bigint;
  readonly end: bigint;
}

export interface OwnedRange extends TokenRange {
  /** Id of the shard, from 1. */
  readonly shard: number;
  /** Rises with every change of owner; of two answers about a range the one with the higher epoch holds. */
  readonly epoch: number;
}

/**
 * Says which shard owns which tokens. Its ranges are in ascending order, and every token is in exactly one of
 * them. Immutable: a change makes a map with a higher version.
 */
export class ShardMap {
  readonly version: number;
  readonly ranges: readonly OwnedRange[];
  /** Ids of all shards that own something, in ascending order. */
  readonly shards: readonly number[];
  readonly #starts: readonly bigint[];

  /** DATA_CORRUPT when the ranges are not in order, overlap, or leave a gap. */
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

  /** The range that holds the token, an unsigned number of 64 bits. */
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
    return this.ranges.filter((range) => range.shard === shard);
  }
}

/** The number of tokens in these ranges. */
export function sizeOf(ranges: readonly TokenRange[]): bigint {
  return ranges.reduce((sum, { start, end }) => sum + end - start, 0n);
}

/** What people read: `shard-001`. */
export function shardName(shard: number): string {
  return `shard-${String(shard).padStart(3, '0')}`;
}

/** A map of `count` shards, 1 to `count`, each with one range; their sizes differ by one token at most. */
export function equalArcs(count: number): ShardMap {
  assert(Number.isSafeInteger(count) && count >= 1, () => `${count} is not a number of shards`);
  const startOf = (n: number): bigint => (BigInt(n) * tokensEnd) / BigInt(count);
  const ranges = Array.from({ length: count }, (_, n) => ({
    start: startOf(n),
    end: startOf(n + 1),
    shard: n + 1,
    epoch: 1,
  }));
  return new ShardMap(ranges);
}

const format = 1;

/** `[format u8][version][count]`, then `[start u64][shard u32][epoch]` a range; a range ends where the next begins. */
export function encodeShardMap({ version, ranges }: ShardMap): Uint8Array {
  const out = new ByteWriter();
  out.u8(format);
  out.varint(version);
  out.varint(ranges.length);
  for (const { start, shard, epoch } of ranges) {
    out.u64(start);
    out.u32(shard);
    out.varint(epoch);
  }
  return out.slice();
}

/** FORMAT_UNKNOWN for the bytes of a later program, DATA_CORRUPT for what is no map. */
export function decodeShardMap(bytes: Uint8Array): ShardMap {
  try {
    return readMap(new ByteReader(bytes));
  } catch (error) {
    if (!(error instanceof ShortBytes)) throw error;
    throw refused('it is cut short');
  }
}

function readMap(input: ByteReader): ShardMap {
  const found = input.u8();
  if (found !== format) {
    throw themisError('FORMAT_UNKNOWN', {
      message: `the shard map has format ${found}; this program reads format ${format}`,
    });
  }
  const version = input.varint();
  const count = input.varint();
  const starts: Omit<OwnedRange, 'end'>[] = [];
  while (starts.length < count) {
    const start = (BigInt(input.u32()) << 32n) | BigInt(input.u32());
    starts.push({ start, shard: input.u32(), epoch: input.varint() });
  }
  if (!input.isAtEnd) throw refused(`${input.left} bytes follow its last range`);
  const ranges = starts.map((range, n) => ({ ...range, end: starts[n + 1]?.start ?? tokensEnd }));
  return new ShardMap(ranges, version);
}

function mustCoverAll(ranges: readonly OwnedRange[]): void {
  let covered = 0n;
  for (const range of ranges) {
    const { start, end, shard } = range;
    if (start >= end) throw refused(`the range ${print(range)} of shard ${shard} is upside down`);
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

/** For people: `0x0000000000000000 to 0x7fffffffffffffff`, both included. */
function print({ start, end }: TokenRange): string {
  return `${hex(start)} to ${hex(end - 1n)}`;
}

function hex(token: bigint): string {
  return `0x${tokenText(token)}`;
}

function refused(why: string): Error {
  return themisError('DATA_CORRUPT', { message: `the shard map cannot be used: ${why}` });
}
