// SHA-1 (RFC 3174), for UUIDv5 and checksums. It is implemented here because browsers offer only an
// asynchronous API. Bulk imports compute one hash per key, so the code reuses scratch memory and avoids
// creating views of small arrays, which would cost more than the hash.
const words = new Int32Array(80);
const state = new Int32Array(5);
const shortPadded = new Uint8Array(192);

export function sha1(message: Uint8Array): Uint8Array {
  digest(pad(message), message.length);
  const out = new Uint8Array(20);
  for (let i = 0; i < 5; i++) putInt32(out, 4 * i, state[i]!);
  return out;
}

/**
 * Hashes the first `length` bytes of `message` and writes the first 16 bytes of the hash to `target`.
 * The message is padded in place, so it needs 72 spare bytes.
 */
export function sha1InPlace(
  message: Uint8Array,
  length: number,
  target: Uint8Array,
  at: number,
): void {
  padFrom(message, length);
  digest(message, length);
  for (let i = 0; i < 4; i++) putInt32(target, at + 4 * i, state[i]!);
}

function digest(padded: Uint8Array, length: number): void {
  const blocks = ((length + 8) >> 6) + 1;
  state[0] = 0x67452301;
  state[1] = 0xefcdab89;
  state[2] = 0x98badcfe;
  state[3] = 0x10325476;
  state[4] = 0xc3d2e1f0;
  for (let block = 0; block < blocks; block++) compress(padded, block * 64);
}

/** Pads a message as SHA-1 requires: with a one bit, zeros, and the message length in bits. */
function pad(message: Uint8Array): Uint8Array {
  const { length } = message;
  const bytes = (((length + 8) >> 6) + 1) * 64;
  const padded = bytes <= shortPadded.length ? shortPadded : new Uint8Array(bytes);
  padded.set(message);
  padFrom(padded, length);
  return padded;
}

function padFrom(padded: Uint8Array, length: number): void {
  const bytes = (((length + 8) >> 6) + 1) * 64;
  for (let i = length; i < bytes; i++) padded[i] = 0;
  padded[length] = 0x80;
  putInt32(padded, bytes - 8, Math.floor(length / 0x20000000));
  putInt32(padded, bytes - 4, length << 3);
}

function putInt32(target: Uint8Array, at: number, value: number): void {
  target[at] = value >>> 24;
  target[at + 1] = value >>> 16;
  target[at + 2] = value >>> 8;
  target[at + 3] = value;
}

function compress(bytes: Uint8Array, at: number): void {
  const w = words;
  for (let i = 0, p = at; i < 16; i++, p += 4) {
    w[i] = (bytes[p]! << 24) | (bytes[p + 1]! << 16) | (bytes[p + 2]! << 8) | bytes[p + 3]!;
  }
  for (let i = 16; i < 80; i++) w[i] = rotate(w[i - 3]! ^ w[i - 8]! ^ w[i - 14]! ^ w[i - 16]!, 1);
  let a = state[0]!;
  let b = state[1]!;
  let c = state[2]!;
  let d = state[3]!;
  let e = state[4]!;
  // After five rounds, each variable has its first role again.
  for (let i = 0; i < 20; i += 5) {
    e = (e + w[i]! + 0x5a827999 + (d ^ (b & (c ^ d))) + ((a << 5) | (a >>> 27))) | 0;
    b = (b << 30) | (b >>> 2);
    d = (d + w[i + 1]! + 0x5a827999 + (c ^ (a & (b ^ c))) + ((e << 5) | (e >>> 27))) | 0;
    a = (a << 30) | (a >>> 2);
    c = (c + w[i + 2]! + 0x5a827999 + (b ^ (e & (a ^ b))) + ((d << 5) | (d >>> 27))) | 0;
    e = (e << 30) | (e >>> 2);
    b = (b + w[i + 3]! + 0x5a827999 + (a ^ (d & (e ^ a))) + ((c << 5) | (c >>> 27))) | 0;
    d = (d << 30) | (d >>> 2);
    a = (a + w[i + 4]! + 0x5a827999 + (e ^ (c & (d ^ e))) + ((b << 5) | (b >>> 27))) | 0;
    c = (c << 30) | (c >>> 2);
  }
  for (let i = 20; i < 40; i += 5) {
    e = (e + w[i]! + 0x6ed9eba1 + (b ^ c ^ d) + ((a << 5) | (a >>> 27))) | 0;
    b = (b << 30) | (b >>> 2);
    d = (d + w[i + 1]! + 0x6ed9eba1 + (a ^ b ^ c) + ((e << 5) | (e >>> 27))) | 0;
    a = (a << 30) | (a >>> 2);
    c = (c + w[i + 2]! + 0x6ed9eba1 + (e ^ a ^ b) + ((d << 5) | (d >>> 27))) | 0;
    e = (e << 30) | (e >>> 2);
    b = (b + w[i + 3]! + 0x6ed9eba1 + (d ^ e ^ a) + ((c << 5) | (c >>> 27))) | 0;
    d = (d << 30) | (d >>> 2);
    a = (a + w[i + 4]! + 0x6ed9eba1 + (c ^ d ^ e) + ((b << 5) | (b >>> 27))) | 0;
    c = (c << 30) | (c >>> 2);
  }
  for (let i = 40; i < 60; i += 5) {
    e = (e + w[i]! + ~0x70e44323 + ((b & c) | (d & (b | c))) + ((a << 5) | (a >>> 27))) | 0;
    b = (b << 30) | (b >>> 2);
    d = (d + w[i + 1]! + ~0x70e44323 + ((a & b) | (c & (a | b))) + ((e << 5) | (e >>> 27))) | 0;
    a = (a << 30) | (a >>> 2);
    c = (c + w[i + 2]! + ~0x70e44323 + ((e & a) | (b & (e | a))) + ((d << 5) | (d >>> 27))) | 0;
    e = (e << 30) | (e >>> 2);
    b = (b + w[i + 3]! + ~0x70e44323 + ((d & e) | (a & (d | e))) + ((c << 5) | (c >>> 27))) | 0;
    d = (d << 30) | (d >>> 2);
    a = (a + w[i + 4]! + ~0x70e44323 + ((c & d) | (e & (c | d))) + ((b << 5) | (b >>> 27))) | 0;
    c = (c << 30) | (c >>> 2);
  }
  for (let i = 60; i < 80; i += 5) {
    e = (e + w[i]! + ~0x359d3e29 + (b ^ c ^ d) + ((a << 5) | (a >>> 27))) | 0;
    b = (b << 30) | (b >>> 2);
    d = (d + w[i + 1]! + ~0x359d3e29 + (a ^ b ^ c) + ((e << 5) | (e >>> 27))) | 0;
    a = (a << 30) | (a >>> 2);
    c = (c + w[i + 2]! + ~0x359d3e29 + (e ^ a ^ b) + ((d << 5) | (d >>> 27))) | 0;
    e = (e << 30) | (e >>> 2);
    b = (b + w[i + 3]! + ~0x359d3e29 + (d ^ e ^ a) + ((c << 5) | (c >>> 27))) | 0;
    d = (d << 30) | (d >>> 2);
    a = (a + w[i + 4]! + ~0x359d3e29 + (c ^ d ^ e) + ((b << 5) | (b >>> 27))) | 0;
    c = (c << 30) | (c >>> 2);
  }
  state[0] = (state[0]! + a) | 0;
  state[1] = (state[1]! + b) | 0;
  state[2] = (state[2]! + c) | 0;
  state[3] = (state[3]! + d) | 0;
  state[4] = (state[4]! + e) | 0;
}

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}
