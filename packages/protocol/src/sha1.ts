// SHA-1 (RFC 3174), for UUIDv5 and checksums. It is implemented here because browsers offer only an
// asynchronous API. Bulk imports compute one hash per key, so the code reuses scratch memory and avoids
// creating views of small arrays, which would cost more than the hash.
const words = new Int32Array(80);
const state = new Int32Array(5);

export function sha1(message: Uint8Array): Uint8Array {
  digest(message, message.length);
  const out = new Uint8Array(20);
  for (let i = 0; i < 5; i++) putInt32(out, 4 * i, state[i]!);
  return out;
}

/** Hashes the first `length` bytes of `message`, and writes the first 16 bytes of the result to `target`. */
export function sha1InPlace(
  message: Uint8Array,
  length: number,
  target: Uint8Array,
  at: number,
): void {
  digest(message, length);
  for (let i = 0; i < 4; i++) putInt32(target, at + 4 * i, state[i]!);
}

function digest(bytes: Uint8Array, length: number): void {
  const blocks = ((length + 8) >> 6) + 1;
  state[0] = 0x67452301;
  state[1] = 0xefcdab89;
  state[2] = 0x98badcfe;
  state[3] = 0x10325476;
  state[4] = 0xc3d2e1f0;
  for (let block = 1, at = 0; block <= blocks; block++) {
    for (let i = 0; i < 16; i++, at += 4)
      words[i] =
        at + 4 <= length
          ? (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
          : at > length
            ? 0
            : lastWord(bytes, at, length);
    if (block === blocks) {
      words[14] = length >>> 29;
      words[15] = length << 3;
    }
    compress();
  }
}

/** The last bytes of the message, followed by the bit that begins the padding. */
function lastWord(bytes: Uint8Array, at: number, length: number): number {
  let word = 0x80 << (24 - 8 * (length - at));
  for (let i = at; i < length; i++) word |= bytes[i]! << (24 - 8 * (i - at));
  return word;
}

function putInt32(target: Uint8Array, at: number, value: number): void {
  target[at] = value >>> 24;
  target[at + 1] = value >>> 16;
  target[at + 2] = value >>> 8;
  target[at + 3] = value;
}

/** Adds the block in the first 16 `words` to `state`. */
function compress(): void {
  const w = words;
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
