import { compareBytes, prefixEnd } from '@themisdb/base';
import { keyTokensIn, type Home, tokensEnd, type TokenRange } from '@themisdb/sharding';
import { getU32, getU64, setU32, setU64 } from './codec/integers.ts';
import { ownerBytes, ownerOf, rangeOf, space, spaceOf, type KeyText } from './keys.ts';

/**
 * The placeholder shard number in the keys of a transaction that may span shards. It is replaced by the real
 * number when a key is sent to its shard. The placeholder is 1, so that a database with only one shard never
 * has to rewrite a key.
 */
export const virtualShard = 1;

const prefixBytes = 5;

/**
 * Returns the token in a key (see `keys.ts`), or undefined for per-shard data such as the catalog and counts. It is
 * a key token: `ringTokenOfKey` also takes the home of the key's collection into account.
 */
export function tokenOfKey(key: Uint8Array): bigint | undefined {
  switch (spaceOf(key)) {
    case space.record:
    case space.history:
    case space.series:
    case space.placed:
      return getU64(key, prefixBytes + 4);
    case space.index:
      return getU64(key, key.length - ownerBytes);
    case space.dedup:
      return getU64(key, prefixBytes + 1);
    default:
      return undefined;
  }
}

/** Returns a copy of the key with the prefix of the given shard. */
export function onShard(key: Uint8Array, shard: number): Uint8Array {
  if (getU32(key, 0) === shard) return key;
  const out = key.slice();
  setU32(out, 0, shard);
  return out;
}

export function textOnShard(text: KeyText, shard: number): KeyText {
  const prefix = String.fromCharCode(
    shard >>> 24,
    (shard >>> 16) & 255,
    (shard >>> 8) & 255,
    shard & 255,
  );
  return text.startsWith(prefix) ? text : (`${prefix}${text.slice(4)}` as KeyText);
}

/** The part of a key range that lies on one shard. */
export interface ShardRange {
  readonly shard: number;
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/**
 * Splits a key range into the parts that lie on each shard. The parts are in key order, and their keys have
 * their shard's prefix. The range must be in a key space that is ordered by ring token (record, history,
 * series or placed), and `gte` must lie within the collection being scanned.
 */
export function partsOfRange(
  map: { readonly ranges: readonly (TokenRange & { readonly shard: number })[] },
  home: Home,
  gte: Uint8Array,
  lt: Uint8Array,
): ShardRange[] {
  const out: ShardRange[] = [];
  const owner = gte.subarray(0, ownerEnd);
  for (const { start, end, shard } of keyTokensIn(home, map.ranges)) {
    const first = later(gte, withToken(owner, start));
    const last = earlier(lt, end === tokensEnd ? prefixEnd(owner)! : withToken(owner, end));
    if (compareBytes(first, last) >= 0) continue;
    out.push({ shard, gte: onShard(first, shard), lt: onShard(last, shard) });
  }
  return out;
}

const ownerEnd: number = prefixBytes + 4;

function withToken(owner: Uint8Array, token: bigint): Uint8Array {
  const out = new Uint8Array(owner.length + 8);
  out.set(owner);
  setU64(out, owner.length, token);
  return out;
}

function later(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareBytes(a, b) < 0 ? b : a;
}

function earlier(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareBytes(a, b) < 0 ? a : b;
}

/**
 * Returns the key tokens that a key range in record, history, series or placed space spans, or undefined for
 * the other spaces. The range must begin inside one collection.
 */
export function keyTokensOf(gte: Uint8Array, lt: Uint8Array): TokenRange | undefined {
  const where = spaceOf(gte);
  if (!orderedByToken.has(where)) return undefined;
  const tokenEnd = ownerEnd + 8;
  const start = gte.length >= tokenEnd ? getU64(gte, ownerEnd) : 0n;
  const isBounded = lt.length >= tokenEnd && spaceOf(lt) === where && ownerOf(lt) === ownerOf(gte);
  if (!isBounded) return { start, end: tokensEnd };
  return { start, end: getU64(lt, ownerEnd) + (lt.length > tokenEnd ? 1n : 0n) };
}

const orderedByToken: ReadonlySet<number> = new Set([
  space.record,
  space.history,
  space.series,
  space.placed,
]);

/** Returns the range of the keys that consist of `prefix`, a key token in the given range, and any suffix. */
export function keysInRingRange(
  prefix: Uint8Array,
  { start, end }: TokenRange,
): { readonly gte: Uint8Array; readonly lt: Uint8Array } {
  const lt = end === tokensEnd ? rangeOf(prefix).lt : withToken(prefix, end);
  return { gte: withToken(prefix, start), lt };
}

/** Finds the range that has a ring token, without creating a bigint. */
export class RingFinder {
  /** The high and low halves of the first and of the last token of each range. */
  readonly #bounds: Uint32Array;

  /** @param ranges Sorted and disjoint. */
  constructor(ranges: readonly TokenRange[]) {
    this.#bounds = Uint32Array.from(
      ranges.flatMap(({ start, end }) => [start >> 32n, start, (end - 1n) >> 32n, end - 1n]),
      (half) => Number(BigInt.asUintN(32, half)),
    );
  }

  /** Returns the position of the range with the token at `bytes[at]`, or -1. */
  find(bytes: Uint8Array, at: number): number {
    const bounds = this.#bounds;
    const high = getU32(bytes, at);
    const low = getU32(bytes, at + 4);
    for (let first = 0, end = bounds.length >> 2; first < end;) {
      const middle = (first + end) >> 1;
      if ((high - bounds[4 * middle]! || low - bounds[4 * middle + 1]!) < 0) end = middle;
      else if ((high - bounds[4 * middle + 2]! || low - bounds[4 * middle + 3]!) > 0)
        first = middle + 1;
      else return middle;
    }
    return -1;
  }
}
