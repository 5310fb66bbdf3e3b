import { getU32, getU64, setU64 } from './codec/integers.ts';
import type { Timestamp } from '../contract/transaction.ts';

/**
 * The stored format of a record, in the record and history spaces:
 *
 * | offset | bytes | field |
 * |---|---|---|
 * | 0 | 1 | flags: 1 = tombstone (no body), 2 = staged |
 * | 1 | 8 | commit timestamp |
 * | 9 | … | body: a msgpack map, or a packed row (`codec/packed-row.ts`) |
 *
 * A record has no checksum, because every block and every log frame that holds one has its own.
 */
export const envelopeBytes = 9;
const versionOffset = 1;
const flagTombstone = 1;
const flagStaged = 2;

/** Writes the header of a record at `at`. */
export function writeEnvelope(target: Uint8Array, at: number, timestamp: Timestamp): void {
  target[at] = 0;
  setU64(target, at + versionOffset, timestamp);
}

export function makeTombstone(timestamp: Timestamp): Uint8Array {
  const out = new Uint8Array(envelopeBytes);
  writeEnvelope(out, 0, timestamp);
  out[0] = flagTombstone;
  return out;
}

export function isTombstone(envelope: Uint8Array): boolean {
  return (envelope[0]! & flagTombstone) !== 0;
}

/** Returns the version stored in the envelope that starts at offset `at`. */
export function timestampOf(envelope: Uint8Array, at = 0): Timestamp {
  return getU64(envelope, at + versionOffset);
}

/** Returns the envelope's version rounded to a number, which preserves the order of versions but may merge them. */
export function roundedVersionOf(envelope: Uint8Array): number {
  return getU32(envelope, versionOffset) * 2 ** 32 + getU32(envelope, versionOffset + 4);
}

const hexDigits = '0123456789abcdef';
const revisionCodes = Array.from({ length: 16 }, () => 0);

/** Returns the envelope's version in the format of `formatTimestamp`, without allocating a bigint. */
export function revisionOf(e: Uint8Array, at = 0): string {
  for (let i = 0; i < 8; i++) {
    const byte = e[at + versionOffset + i]!;
    revisionCodes[2 * i] = hexDigits.charCodeAt(byte >> 4);
    revisionCodes[2 * i + 1] = hexDigits.charCodeAt(byte & 15);
  }
  return String.fromCharCode.apply(null, revisionCodes);
}

/** The header of a staged record, until its commit overwrites it. It has the version that it replaces, or 0. */
export function stagedEnvelope(replaced: Timestamp): Uint8Array {
  const out = new Uint8Array(envelopeBytes);
  writeEnvelope(out, 0, replaced);
  out[0] = flagStaged;
  return out;
}

export function isStaged(envelope: Uint8Array, at = 0): boolean {
  return envelope[at] === flagStaged;
}
