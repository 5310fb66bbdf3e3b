import { concatBytes, emptyBytes } from '@themisdb/base';
import type { KvBatch } from '@themisdb/kv';

// The binding does not pass the bounds of a scan to RocksDB, so an iterator looks for the next live key beyond its
// range, and steps over all tombstones on the way. A live key at each end of a region with many deletes stops the
// iterators of its neighbours. The engine writes these guard keys itself, and hides them from scans.

/**
 * Returns the length of the prefix that defines the region of a key, such as its collection or index. A stored key must be
 * longer than this prefix, which has at most 16 bytes.
 */
export type RegionBytes = (key: Uint8Array) => number;

const highest = new Uint8Array(64).fill(0xff);

export function guardsOf(prefix: Uint8Array): KvBatch {
  return [prefix.slice(), concatBytes(prefix, highest)].map((key) => ({
    type: 'put',
    key,
    value: emptyBytes,
  }));
}

export function isGuard(key: Uint8Array, regionBytes: RegionBytes): boolean {
  const prefixBytes = regionBytes(key);
  if (key.length === prefixBytes) return true;
  return (
    key.length === prefixBytes + highest.length &&
    key.subarray(prefixBytes).every((byte) => byte === 0xff)
  );
}
