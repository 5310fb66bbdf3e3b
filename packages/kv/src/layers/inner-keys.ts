// The keys that the layers keep in the inner engine. No other key may start with `reserved`.
//
// | Key | Value |
// |---|---|
// | `[reserved][0 u32][1][prefix]` | the layers of a region |
// | `[reserved][0 u32][2][extent id]` | an extent of a sorted run |
// | `[reserved][generation u32][key]` | 0xff for a tombstone; else the value, after 0xff if it starts with 0xff |
//
// The delta of generation 0 is the exception: its keys and values are stored as they are.
import { compareBytes, concatBytes, pooledBytes, prefixEnd } from '@themisdb/base';
import { removalMarker } from '../runs/block.ts';

/** A range of keys with both bounds. */
export interface Span {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

export function spanOf(prefix: Uint8Array): Span {
  return { gte: prefix, lt: prefixEnd(prefix)! };
}

export const later = (a: Uint8Array, b: Uint8Array): Uint8Array => (compareBytes(a, b) < 0 ? b : a);
export const earlier = (a: Uint8Array, b: Uint8Array): Uint8Array =>
  compareBytes(a, b) < 0 ? a : b;

export const reserved: Span = spanOf(Uint8Array.of(0xff, 0x4c));
const headBytes = 6;
export const regionsPrefix: Uint8Array = Uint8Array.of(...reserved.gte, 0, 0, 0, 0, 1);
export const extentsPrefix: Uint8Array = Uint8Array.of(...reserved.gte, 0, 0, 0, 0, 2);

export function isReserved(key: Uint8Array): boolean {
  return key[0] === 0xff && key[1] === 0x4c;
}

/** Returns the generation of a reserved key, which is 0 for the keys of the manifest. */
export function generationOf(key: Uint8Array): number {
  return ((key[2]! << 24) | (key[3]! << 16) | (key[4]! << 8) | key[5]!) >>> 0;
}

export function isManifestKey(key: Uint8Array): boolean {
  return isReserved(key) && generationOf(key) === 0;
}

export function deltaKey(generation: number, key: Uint8Array): Uint8Array {
  if (generation === 0) return key;
  const out = pooledBytes(headBytes + key.length);
  out[0] = 0xff;
  out[1] = 0x4c;
  for (let i = 0; i < 4; i++) out[2 + i] = generation >>> (24 - 8 * i);
  out.set(key, headBytes);
  return out;
}

export function deltaSpan(generation: number, { gte, lt }: Span): Span {
  return { gte: deltaKey(generation, gte), lt: deltaKey(generation, lt) };
}

/** Returns the key for which a key of the inner engine stands. */
export function keyOfInner(key: Uint8Array): Uint8Array {
  return isReserved(key) ? key.subarray(headBytes) : key;
}

/** Extends a division into regions to the keys of the inner engine, where each delta is a region. */
export function innerRegionBytes(
  regionBytes: (key: Uint8Array) => number,
): (key: Uint8Array) => number {
  return (key) => (isReserved(key) ? headBytes : regionBytes(key));
}

export function deltaValue(value: Uint8Array): Uint8Array {
  return value[0] === 0xff ? concatBytes(removalMarker, value) : value;
}

/** Returns undefined for a tombstone. */
export function valueInDelta(generation: number, stored: Uint8Array): Uint8Array | undefined {
  if (generation === 0 || stored[0] !== 0xff) return stored;
  return stored.length === 1 ? undefined : stored.subarray(1);
}
