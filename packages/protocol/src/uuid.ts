import { utf8Encode } from '@themisdb/base';
import { sha1 } from './sha1.ts';

/** A UUID of any RFC 9562 version, as 36 lower-case characters. */
export type Uuid = string & { readonly __uuid: unique symbol };

// The digits of a UUID are random, so a processor cannot predict a branch on them. Tables are several times faster.

/** The value of each byte as a hexadecimal digit, or −1. */
const digitValues = Int8Array.from({ length: 256 }, (_, code) =>
  '0123456789abcdef'.indexOf(String.fromCharCode(code).toLowerCase()),
);
/** This bit is set in digits and in lower-case letters. */
const lowerCaseBit = 0x20;

export function isUuid(text: string): text is Uuid {
  if (text.length !== 36) return false;
  let invalid = 0;
  for (let i = 0; i < 36; i++) {
    const code = text.charCodeAt(i);
    if (i === 8 || i === 13 || i === 18 || i === 23) invalid |= code ^ 0x2d;
    else invalid |= (digitValues[code & 0xff]! >> 4) | (code >> 8) | (~code & lowerCaseBit);
  }
  return invalid === 0;
}

/** Returns the UUID in lower case, or undefined if `text` is not a UUID. */
export function tryUuid(text: string): Uuid | undefined {
  if (text.length !== 36) return undefined;
  if (isUuid(text)) return text;
  const lower = text.toLowerCase();
  return isUuid(lower) ? lower : undefined;
}

const textCodes: number[] = Array.from({ length: 36 }, () => 0);

export function uuidFromBytes(bytes: Uint8Array, at = 0): Uuid {
  writeUuidText(bytes, at, textCodes, 0);
  return String.fromCharCode.apply(null, textCodes) as Uuid;
}

/** Writes the 16 bytes of `uuid` into `target` at `at`. */
export function writeUuid(uuid: Uuid, target: Uint8Array, at = 0): void {
  let position = 0;
  for (let i = 0; i < 16; i++) {
    if (position === 8 || position === 13 || position === 18 || position === 23) position++;
    target[at + i] =
      (digitValues[uuid.charCodeAt(position)]! << 4) | digitValues[uuid.charCodeAt(position + 1)]!;
    position += 2;
  }
}

export function uuidBytes(uuid: Uuid): Uint8Array {
  const out = new Uint8Array(16);
  writeUuid(uuid, out);
  return out;
}

/** Computes a name-based version 5 UUID, which uses SHA-1 (RFC 9562, section 5.5). */
export function uuidV5(namespace: Uint8Array, name: string): Uuid {
  const text = utf8Encode(name);
  const input = new Uint8Array(16 + text.length);
  input.set(namespace);
  input.set(text, 16);
  return stamp(sha1(input), 5);
}

function stamp(bytes: Uint8Array, version: number): Uuid {
  const out = bytes.slice(0, 16);
  out[6] = (out[6]! & 0x0f) | (version << 4);
  out[8] = (out[8]! & 0x3f) | 0x80;
  return uuidFromBytes(out);
}

/**
 * Parses 36 bytes of UUID text into `target`. Returns false if the text is invalid, in which case
 * `target` may be partly overwritten.
 */
export function tryWriteUuid(
  source: Uint8Array,
  start: number,
  target: Uint8Array,
  at: number,
): boolean {
  let from = start;
  for (let i = 0; i < 16; i++) {
    if (i === 4 || i === 6 || i === 8 || i === 10) if (source[from++] !== 0x2d) return false;
    const high = digitValues[source[from]!]!;
    const low = digitValues[source[from + 1]!]!;
    if ((high | low) < 0) return false;
    target[at + i] = (high << 4) | low;
    from += 2;
  }
  return true;
}

const hexCodes: readonly number[] = Array.from('0123456789abcdef', (each) => each.charCodeAt(0));

/** Writes the 36-byte text form of the 16-byte uuid at `source[at]`. */
export function writeUuidText(
  source: Uint8Array,
  at: number,
  target: Uint8Array | number[],
  targetAt: number,
): void {
  let to = targetAt;
  for (let i = 0; i < 16; i++) {
    if (i === 4 || i === 6 || i === 8 || i === 10) target[to++] = 0x2d;
    const byte = source[at + i]!;
    target[to++] = hexCodes[byte >>> 4]!;
    target[to++] = hexCodes[byte & 15]!;
  }
}
