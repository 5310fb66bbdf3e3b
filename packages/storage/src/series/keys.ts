import { assert, concatBytes } from '@themisdb/base';
import { getU53, setU32, setU53, setU64 } from '../format/codec/integers.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { recordKeyBytes, space } from '../format/keys.ts';

/**
 * Points are stored in the series space, under their series' record key with a different space byte.
 * They are therefore on the same shard as the record, and move with it.
 *
 * | Part | Key after `[shard][space][collection u32][token u64][uuid 16]` | Value |
 * |---|---|---|
 * | chunk | `[0][last time u64]` | about a thousand consecutive points; chunks never overlap |
 * | fresh | `[1][day u32][commit timestamp u64][n u16]` | the points that one commit wrote for one day |
 *
 * Times and days are offset so that they are never negative. A commit only adds fresh blocks, so it
 * needs no reads and conflicts with no other writer. `sealer.ts` later compacts them into chunks.
 */
const part = { chunk: 0, fresh: 1 } as const;
const dayMs = 86_400_000;
const timeOffset: number = 1_000_000 * dayMs;

function start(recordKey: Uint8Array, tag: number, extraBytes: number): Uint8Array {
  assert(recordKey.length === recordKeyBytes, 'a series is a record');
  const key = new Uint8Array(recordKeyBytes + 1 + extraBytes);
  key.set(recordKey);
  key[4] = space.series;
  key[recordKeyBytes] = tag;
  return key;
}

export function seriesPrefix(recordKey: Uint8Array): Uint8Array {
  return start(recordKey, 0, 0).subarray(0, recordKeyBytes);
}

/**
 * Returns the key of the chunk that ends at time `last`. A scan from this key finds the first chunk that
 * ends at or after that time.
 */
export function chunkKey(recordKey: Uint8Array, last: number): Uint8Array {
  const key = start(recordKey, part.chunk, 8);
  setU53(key, recordKeyBytes + 1, Math.min(Math.max(0, last + timeOffset), 2 ** 53));
  return key;
}

/** The time of the last point of a chunk. */
export function lastTimeOf(chunk: Uint8Array): number {
  return getU53(chunk, recordKeyBytes + 1) - timeOffset;
}

/**
 * Returns a key that sorts after all compacted chunks of a series, and before its uncompacted (fresh) blocks.
 */
export function chunksEnd(recordKey: Uint8Array): Uint8Array {
  return start(recordKey, part.fresh, 0);
}

export function dayOf(time: number): number {
  return Math.floor((time + timeOffset) / dayMs);
}

/** The first time after a day. */
export function endOfDay(day: number): number {
  return (day + 1) * dayMs - timeOffset;
}

/**
 * Returns the key prefix of a day's uncompacted (fresh) blocks. A scan from this key finds the blocks of that
 * day and later days.
 */
export function freshKey(recordKey: Uint8Array, day: number): Uint8Array {
  const key = start(recordKey, part.fresh, 4);
  setU32(key, recordKeyBytes + 1, Math.min(Math.max(0, day), 0xffff_ffff));
  return key;
}

export function freshBlockKey(dayKey: Uint8Array, timestamp: Timestamp, n: number): Uint8Array {
  const key = concatBytes(dayKey, new Uint8Array(10));
  setU64(key, dayKey.length, timestamp);
  key[dayKey.length + 8] = n >>> 8;
  key[dayKey.length + 9] = n;
  return key;
}

export function isFresh(key: Uint8Array): boolean {
  return key[4] === space.series && key[recordKeyBytes] === part.fresh;
}

/** The key of the record that a key of series space belongs to. */
export function recordKeyOfSeries(key: Uint8Array): Uint8Array {
  const out = key.slice(0, recordKeyBytes);
  out[4] = space.record;
  return out;
}
