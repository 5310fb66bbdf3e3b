// The options of the engine and the stores that follow from a memory plan. A node and its mirrors use the same.
import type { ApplyBufferOptions, LayersOptions } from '@themisdb/kv';
import { isRecordKey, ownedPrefixBytes, regions } from '@themisdb/storage';
import type { MemoryPlan } from '../../config/memory.ts';

/** The part of `readCacheBytes` that holds the deltas of indexes. */
const deltaCacheShare = 1 / 3;
/** The part of `readCacheBytes` that holds single rows. */
const slotShare = 1 / 3;
/** The part of `readCacheBytes` that holds the hashes of their keys. Random keys soon touch all of it, hence the limit. */
const places = { share: 1 / 12, bytesMax: 16 * 2 ** 20 };

export function layersOptionsOf(memory: MemoryPlan): LayersOptions {
  return {
    ...regions,
    folder: 'state/runs',
    cacheBytes: memory.runCacheBytes,
    deltaCacheBytes: memory.readCacheBytes * deltaCacheShare,
  };
}

export function bufferOptionsOf(memory: MemoryPlan): Omit<ApplyBufferOptions, 'timers'> {
  return {
    slotBytes: memory.readCacheBytes * slotShare,
    isRow: isRecordKey,
    regionPrefixBytes: ownedPrefixBytes,
  };
}

/** The rest of `readCacheBytes` holds ranges of keys. */
export function rangeCacheBytesOf(memory: MemoryPlan): number {
  return Math.floor(memory.readCacheBytes * (1 - deltaCacheShare - slotShare - places.share));
}

export function placeCacheBytesOf(memory: MemoryPlan): number {
  return Math.min(memory.readCacheBytes * places.share, places.bytesMax);
}

export function storeLimitsOf(memory: MemoryPlan): { readonly sortBytes: number } {
  return { sortBytes: Math.min(256 * 2 ** 20, Math.floor(memory.workingBytes / 6)) };
}
