import type { ByteReader } from '@themisdb/base';

/**
 * Integers from 0 to 2^53 - 1 are packed into `width` bits each, lowest bit first. Wider integers are split
 * into pieces (planes) of at most this many bits, so that 32-bit shifts suffice.
 */
const planeBits = 24;

/** Bytes that `count` integers of `width` bits take. */
export function packedBytes(count: number, width: number): number {
  let bytes = 0;
  for (let shift = 0; shift < width; shift += planeBits)
    bytes += (count * Math.min(planeBits, width - shift) + 7) >>> 3;
  return bytes;
}

/** Bits that an integer needs; 0 for 0. */
export function bitWidth(value: number): number {
  return value < 0x1_0000_0000
    ? 32 - Math.clz32(value)
    : 64 - Math.clz32(Math.floor(value / 0x1_0000_0000));
}

/** Packs `source[from..to)` into zeroed bytes at `at`, and returns the end offset. */
export function pack(
  target: Uint8Array,
  at: number,
  source: Float64Array,
  from: number,
  to: number,
  width: number,
): number {
  let out = at;
  for (let shift = 0; shift < width; shift += planeBits) {
    const bits = Math.min(planeBits, width - shift);
    const mask = (1 << bits) - 1;
    const scale = shift === 0 ? 1 : 2 ** -shift;
    let held = 0;
    let heldBits = 0;
    for (let i = from; i < to; i++) {
      held |= ((source[i]! * scale) & mask) << heldBits;
      for (heldBits += bits; heldBits >= 8; heldBits -= 8) {
        target[out++] = held;
        held >>>= 8;
      }
    }
    if (heldBits > 0) target[out++] = held;
  }
  return out;
}

/** Reads what `pack` wrote into `target[from..to)`. */
export function unpack(
  source: ByteReader,
  target: Float64Array,
  from: number,
  to: number,
  width: number,
): void {
  if (width === 0) target.fill(0, from, to);
  for (let shift = 0; shift < width; shift += planeBits) {
    const bits = Math.min(planeBits, width - shift);
    const mask = (1 << bits) - 1;
    const scale = shift === 0 ? 1 : 2 ** shift;
    let held = 0;
    let heldBits = 0;
    for (let i = from; i < to; i++) {
      for (; heldBits < bits; heldBits += 8) held |= source.u8() << heldBits;
      const part = held & mask;
      target[i] = shift === 0 ? part : target[i]! + part * scale;
      held >>>= bits;
      heldBits -= bits;
    }
  }
}
