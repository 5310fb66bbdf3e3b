// CRC-32C (Castagnoli), RFC 3720 appendix B.4: reflected polynomial 0x82f63b78, slicing by 8 or 16.
const tables: Int32Array = makeTables();
/** From this length on, reading whole words saves more time than the creation of a DataView takes. */
const wideBytesMin = 512;

function makeTables(): Int32Array {
  const out = new Int32Array(16 * 256);
  for (let n = 0; n < 256; n++) {
    let c = n;
    for (let k = 0; k < 8; k++) c = c & 1 ? (c >>> 1) ^ 0x82f63b78 : c >>> 1;
    out[n] = c;
  }
  for (let n = 0; n < 256; n++) {
    for (let t = 1; t < 16; t++) {
      const previous = out[(t - 1) * 256 + n]!;
      out[t * 256 + n] = (previous >>> 8) ^ out[previous & 0xff]!;
    }
  }
  return out;
}

/** Looks up the bytes of a word in four consecutive tables. */
function ofWord(word: number, at: number): number {
  const t = tables;
  return (
    t[at + 768 + (word & 0xff)]! ^
    t[at + 512 + ((word >>> 8) & 0xff)]! ^
    t[at + 256 + ((word >>> 16) & 0xff)]! ^
    t[at + (word >>> 24)]!
  );
}

/** Checksum of `bytes[start, end)`; pass the previous result as `seed` to continue over parts. */
export function crc32c(bytes: Uint8Array, start = 0, end: number = bytes.length, seed = 0): number {
  const t = tables;
  let crc = ~seed;
  let i = start;
  if (end - start >= wideBytesMin) {
    const view = new DataView(bytes.buffer, bytes.byteOffset, end);
    for (const last = end - 15; i < last; i += 16)
      crc =
        ofWord(view.getInt32(i + 4, true), 2048) ^
        ofWord(view.getInt32(i + 8, true), 1024) ^
        ofWord(view.getInt32(i + 12, true), 0) ^
        ofWord(view.getInt32(i, true) ^ crc, 3072);
  }
  for (const last = end - 7; i < last; i += 8) {
    crc ^= bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
    crc =
      t[1792 + (crc & 0xff)]! ^
      t[1536 + ((crc >>> 8) & 0xff)]! ^
      t[1280 + ((crc >>> 16) & 0xff)]! ^
      t[1024 + (crc >>> 24)]! ^
      t[768 + bytes[i + 4]!]! ^
      t[512 + bytes[i + 5]!]! ^
      t[256 + bytes[i + 6]!]! ^
      t[bytes[i + 7]!]!;
  }
  for (; i < end; i++) crc = (crc >>> 8) ^ t[(crc ^ bytes[i]!) & 0xff]!;
  return ~crc >>> 0;
}
