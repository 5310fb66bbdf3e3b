import { compareBytes, prefixEnd } from '@themisdb/base';
import { tokensEnd, type ShardMap } from '@themisdb/sharding';
import { getU64, setU32, setU64 } from './codec/integers.ts';
import { ownerBytes, space, spaceOf, type KeyText } from './keys.ts';

/** The placeholder shard number in the coordinator's keys. Such keys are never stored. */
export const noShard = 0;

const prefixBytes = 5;

/**
 * Returns the ring token that determines a key's shard (see `keys.ts`), or undefined for per-shard data
 * such as the catalog and counts.
 */
export function tokenOfKey(key: Uint8Array): bigint | undefined {
  switch (spaceOf(key)) {
    case space.record:
    case space.history:
    case space.series:
      return getU64(key, prefixBytes + 4);
    case space.index:
      return getU64(key, key.length - ownerBytes);
    case space.placed:
      return getU64(key, prefixBytes);
    case space.dedup:
      return getU64(key, prefixBytes + 1);
    default:
      return undefined;
  }
}

/** Returns a copy of the key with the prefix of the given shard. */
export function onShard(key: Uint8Array, shard: number): Uint8Array {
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
  return `${prefix}${text.slice(4)}` as KeyText;
}

/** The part of a key range that lies on one shard. */
export interface ShardRange {
  readonly shard: number;
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/**
 * Splits a key range in the record, history or series space by shard, in key order, with each shard's
 * own prefix. `gte` must lie within the collection being scanned.
 */
export function partsOfRange(map: ShardMap, gte: Uint8Array, lt: Uint8Array): ShardRange[] {
  const out: ShardRange[] = [];
  const owner = gte.subarray(0, ownerEnd);
  for (const { start, end, shard } of map.ranges) {
    const first = later(gte, withToken(owner, start));
    const last = earlier(lt, end === tokensEnd ? prefixEnd(owner)! : withToken(owner, end));
    if (compareBytes(first, last) >= 0) continue;
    out.push({ shard, gte: onShard(first, shard), lt: onShard(last, shard) });
  }
  return out;
}

const ownerEnd: number = prefixBytes + 4;

export function withToken(owner: Uint8Array, token: bigint): Uint8Array {
  const out = new Uint8Array(ownerEnd + 8);
  out.set(owner);
  setU64(out, ownerEnd, token);
  return out;
}

function later(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareBytes(a, b) < 0 ? b : a;
}

function earlier(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareBytes(a, b) < 0 ? a : b;
}
