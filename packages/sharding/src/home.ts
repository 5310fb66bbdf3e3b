// The keys of a collection are ordered by their tokens, which span the whole ring. A collection with a *home* has the
// same keys, but they are scaled into the range of a tenant when their shard is chosen. It therefore lies on one shard, and
// moves like a tenant, although nothing in its keys says so. A token before that scaling is a *key token*.
import { tokensPerBlock, tokensPerValue, valueBoundary, type TokenRange } from './shard-map.ts';

/** The number of a block of the ring. Undefined for a collection whose key tokens are its ring tokens. */
export type Home = number | undefined;

/** The home of whole tables. It follows the system range, and stays on shard 1 unless that shard may not hold data. */
export const wholeHome = 1;

/**
 * The home of tables on their way to another one, which has no other data. It takes two blocks, so that each block of
 * key tokens has a ring token of its own, and can be sent to the shard that owns that block.
 */
export const transitHome = 2;

const transitRanges = [transitHome, transitHome + 1].map(tenantRangeOf);
const wholeRanges = [tenantRangeOf(wholeHome)];

function tenantRangeOf(block: number): TokenRange {
  const start = BigInt(block) * tokensPerBlock;
  return { start, end: start + tokensPerValue };
}

/** Returns the home that has the range of a tenant. */
export function homeAt({ start }: TokenRange): number {
  return Number(start / tokensPerBlock);
}

export function rangesOfHome(home: number): readonly TokenRange[] {
  if (home === wholeHome) return wholeRanges;
  return home === transitHome ? transitRanges : [tenantRangeOf(home)];
}

/** The number of low bits of a key token that do not affect its ring token. */
function shiftOf(home: number): bigint {
  return home === transitHome ? 32n : 33n;
}

export function ringTokenOf(home: Home, keyToken: bigint): bigint {
  if (home === undefined) return keyToken;
  const position = keyToken >> shiftOf(home);
  return (BigInt(home) + position / tokensPerValue) * tokensPerBlock + (position % tokensPerValue);
}

/** Returns the ring ranges in which some key tokens lie. */
export function ringRangesOf(home: Home, { start, end }: TokenRange): readonly TokenRange[] {
  if (home === undefined) return [{ start, end }];
  if (start >= end) return [];
  const hull = { start: ringTokenOf(home, start), end: ringTokenOf(home, end - 1n) + 1n };
  return rangesOfHome(home).flatMap((range) => overlapOf(range, hull) ?? []);
}

/** Returns the key tokens that lie in each of some ring ranges. Further properties of the ranges are kept. */
export function keyTokensIn<Range extends TokenRange>(
  home: Home,
  ranges: readonly Range[],
): readonly Range[] {
  if (home === undefined) return ranges;
  const shift = shiftOf(home);
  const own = rangesOfHome(home);
  return ranges.flatMap((range) => {
    const ends = own.flatMap((part, n) => {
      const common = overlapOf(range, part);
      const offset = BigInt(n) * tokensPerValue - part.start;
      return common === undefined ? [] : [common.start + offset, common.end + offset];
    });
    return ends.length === 0
      ? []
      : { ...range, start: ends[0]! << shift, end: ends.at(-1)! << shift };
  });
}

/**
 * Like `keyTokensIn`, in a form that is equal for any two homes that give a shard the same rows. A table can change its
 * home without moving data if that holds on every shard.
 */
export function rowTokensIn(home: Home, ranges: readonly TokenRange[]): readonly TokenRange[] {
  // Every key token has the `spreadBit`, so the lower half of a block goes with the upper one.
  const bound = (token: bigint): bigint =>
    token % tokensPerBlock <= tokensPerValue ? valueBoundary(token) : token;
  const merged: TokenRange[] = [];
  for (const range of keyTokensIn(home, ranges)) {
    const [start, end] = [bound(range.start), bound(range.end)];
    if (start === end) continue;
    merged.push({ start: merged.at(-1)?.end === start ? merged.pop()!.start : start, end });
  }
  return merged;
}

/** Whether two homes give the owner of some ring ranges the same rows. */
export function giveSameRows(a: Home, b: Home, owned: readonly TokenRange[]): boolean {
  const [left, right] = [rowTokensIn(a, owned), rowTokensIn(b, owned)];
  return (
    left.length === right.length &&
    left.every(({ start, end }, n) => start === right[n]!.start && end === right[n]!.end)
  );
}

export function overlapOf(a: TokenRange, b: TokenRange): TokenRange | undefined {
  const start = a.start > b.start ? a.start : b.start;
  const end = a.end < b.end ? a.end : b.end;
  return start < end ? { start, end } : undefined;
}
