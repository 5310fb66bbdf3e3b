import { getU32, getU64, setU32, setU64 } from './codec/integers.ts';
import { assert, crc32c } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Timestamp } from '../contract/transaction.ts';

/**
 * The stored format of a record, in the record and history spaces:
 *
 * | offset | bytes | field |
 * |---|---|---|
 * | 0 | 1 | format, 1 |
 * | 1 | 1 | flags: 1 = tombstone (no body) |
 * | 2 | 4 | crc32c of all following bytes, seeded with format × 256 + flags |
 * | 6 | 8 | commit timestamp |
 * | 14 | … | body: the document as a msgpack map |
 */
export const envelopeBytes = 14;
const format = 1;
const flagTombstone = 1;

/** Writes the header for a body of `bodyBytes` that is already in place at `at + envelopeBytes`. */
export function sealEnvelope(
  target: Uint8Array,
  at: number,
  envelope: { readonly timestamp: Timestamp; readonly bodyBytes: number },
): void {
  seal(target, at, 0, envelope);
}

export function makeTombstone(timestamp: Timestamp): Uint8Array {
  const out = new Uint8Array(envelopeBytes);
  seal(out, 0, flagTombstone, { timestamp, bodyBytes: 0 });
  return out;
}

function seal(
  target: Uint8Array,
  at: number,
  flags: number,
  { timestamp, bodyBytes }: { readonly timestamp: Timestamp; readonly bodyBytes: number },
): void {
  setU64(target, at + 6, timestamp);
  sealStamped(target, at, flags, bodyBytes);
}

/** Completes the header of an envelope whose timestamp has already been written. */
function sealStamped(target: Uint8Array, at: number, flags: number, bodyBytes: number): void {
  target[at] = format;
  target[at + 1] = flags;
  const end = at + envelopeBytes + bodyBytes;
  assert(bodyBytes >= 0 && end <= target.length, 'the envelope and its body fit in the buffer');
  setU32(target, at + 2, crc32c(target, at + 6, end, (format << 8) | flags));
}

/** Writes the record headers (timestamp and checksum) for the many records of one commit. */
export class EnvelopeSealer {
  readonly #high: number;
  readonly #low: number;

  constructor(timestamp: Timestamp) {
    this.#high = Number((timestamp >> 32n) & 0xffff_ffffn);
    this.#low = Number(timestamp & 0xffff_ffffn);
  }

  seal(target: Uint8Array, at: number, end: number): void {
    setU32(target, at + 6, this.#high);
    setU32(target, at + 10, this.#low);
    sealStamped(target, at, 0, end - at - envelopeBytes);
  }
}

export function isTombstone(envelope: Uint8Array): boolean {
  return (envelope[1]! & flagTombstone) !== 0;
}

/** Returns the version stored in the envelope that starts at offset `at`. */
export function timestampOf(envelope: Uint8Array, at = 0): Timestamp {
  return getU64(envelope, at + 6);
}

/** Returns the envelope's version rounded to a number, which preserves the order of versions but may merge them. */
export function roundedVersionOf(envelope: Uint8Array): number {
  return getU32(envelope, 6) * 2 ** 32 + getU32(envelope, 10);
}

/** The stored checksum of the envelope that starts at `at`. */
export function checksumOf(envelope: Uint8Array, at: number): number {
  return getU32(envelope, at + 2);
}

const hexDigits = '0123456789abcdef';
const revisionCodes = Array.from({ length: 16 }, () => 0);

/** Returns the envelope's version in the format of `formatTimestamp`, without allocating a bigint. */
export function revisionOf(e: Uint8Array, at = 0): string {
  for (let i = 0; i < 8; i++) {
    const byte = e[at + 6 + i]!;
    revisionCodes[2 * i] = hexDigits.charCodeAt(byte >> 4);
    revisionCodes[2 * i + 1] = hexDigits.charCodeAt(byte & 15);
  }
  return String.fromCharCode.apply(null, revisionCodes);
}

/** @throws DATA_CORRUPT if the checksum is wrong; FORMAT_UNKNOWN. */
export function checkEnvelope(envelope: Uint8Array): void {
  const flags = envelope[1]!;
  const seed = (envelope[0]! << 8) | flags;
  const holds =
    envelope.length >= envelopeBytes &&
    getU32(envelope, 2) === crc32c(envelope, 6, envelope.length, seed);
  if (holds && envelope[0] === format) return;
  if (holds)
    throw themisError('FORMAT_UNKNOWN', {
      message: `a record has format ${envelope[0]}; 1 is known`,
    });
  throw themisError('DATA_CORRUPT', { message: 'a stored record failed its checksum' });
}
