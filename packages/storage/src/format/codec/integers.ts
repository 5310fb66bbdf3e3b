// Reads and writes big-endian integers in byte arrays. A DataView is avoided, because creating one for a
// small array moves the array out of V8's heap, which costs more than the conversion itself.

import { assert } from '@themisdb/base';

/** Converts between a bigint and its two 32-bit halves without allocating intermediate bigints. */
const scratch = new DataView(new ArrayBuffer(8));

export function setU32(target: Uint8Array, at: number, value: number): void {
  target[at] = value >>> 24;
  target[at + 1] = value >>> 16;
  target[at + 2] = value >>> 8;
  target[at + 3] = value;
}

/** Writes the low 64 bits of `value` in two's complement. */
export function setU64(target: Uint8Array, at: number, value: bigint): void {
  scratch.setBigUint64(0, value);
  setU32(target, at, scratch.getInt32(0));
  setU32(target, at + 4, scratch.getInt32(4));
}

/** `value` must be an integer in [0, 2^53]. */
export function setU53(target: Uint8Array, at: number, value: number): void {
  assert(value >= 0 && value <= 2 ** 53, 'the value is not an exact integer');
  setU32(target, at, Math.floor(value / 0x1_0000_0000));
  setU32(target, at + 4, value >>> 0);
}

export function getU16(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 8) | bytes[at + 1]!;
}

export function getU32(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
  );
}

export function getU64(bytes: Uint8Array, at: number): bigint {
  scratch.setUint32(0, getU32(bytes, at));
  scratch.setUint32(4, getU32(bytes, at + 4));
  return scratch.getBigUint64(0);
}

/** Reads what `setU53` wrote. */
export function getU53(bytes: Uint8Array, at: number): number {
  const value = getU32(bytes, at) * 0x1_0000_0000 + getU32(bytes, at + 4);
  assert(value <= 2 ** 53, 'the value is not an exact integer');
  return value;
}
