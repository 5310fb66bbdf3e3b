import {
  assert,
  ByteReader,
  ByteWriter,
  crc32c,
  emptyBytes,
  hasCode,
  ShortBytes,
} from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import { hasServerKeys, type CollectionInfo } from '@themisdb/catalog';
import { keyErrors, type BlockCipher, type StoreCipher } from '../contract/cipher.ts';
import { getU32, setU32 } from '../format/codec/integers.ts';
import type { EncryptedPoints, Points, PointTotals } from '../contract/series.ts';
import { readIntegers, writeIntegers } from './integer-column.ts';
import { decodeSummary, encodeSummary } from './summary.ts';
import { readValues, writeValues } from './value-column.ts';

/**
 * The stored format of a block of points: `[crc32c u32][kind u8][count varint][times][values]`, with the
 * columns of `integer-column.ts` and `value-column.ts`. In memory, NaN marks a removed point. A block of
 * removed points has no value column. An optional, length-prefixed summary precedes the columns.
 *
 * In an encrypted block, the summary and the values are ciphertexts, and the summary is empty if there is none. The times
 * stay readable, because locks and copies need them on nodes without the key.
 */
const kind = { points: 1, removed: 2, summarized: 3, encrypted: 4 } as const;
const headerBytes = 5;

/** Returns the cipher for the blocks of a series, if its values are encrypted. */
export function seriesCipher(
  cipher: StoreCipher,
  collection: CollectionInfo,
  series: Uuid,
): BlockCipher | undefined {
  if (!hasServerKeys(collection)) return undefined;
  return {
    encrypt: (place, bytes) => cipher.encryptBlock(collection, `${series} ${place}`, bytes),
    decrypt: (place, bytes) => cipher.decryptBlock(collection, `${series} ${place}`, bytes),
  };
}

/** Encodes a block without a summary. The points must be either all live or all removed. */
export function encodeBlock(points: Points, cipher?: BlockCipher): Uint8Array {
  return encode(points, undefined, cipher);
}

/** Encodes a block, with a summary if it has enough points. */
export function encodeChunk(points: Points, cipher?: BlockCipher): Uint8Array {
  return encode(points, encodeSummary(points), cipher);
}

function encode(
  { times, values }: Points,
  summary: Uint8Array | undefined,
  cipher: BlockCipher | undefined,
): Uint8Array {
  assert(
    times.length > 0 && times.length === values.length,
    'a block has points, in equal columns',
  );
  const out = new ByteWriter(32 + times.length * 2);
  const isRemoved = Number.isNaN(values[0]!);
  out.u32(0);
  if (cipher !== undefined && !isRemoved) {
    const column = new ByteWriter(times.length * 2);
    writeValues(column, values);
    out.u8(kind.encrypted);
    out.varint(times.length);
    out.sized(summary === undefined ? emptyBytes : cipher.encrypt(summaryPlace, summary));
    writeIntegers(out, times);
    out.sized(cipher.encrypt(placeOfValues(times), column.subarray()));
  } else {
    out.u8(isRemoved ? kind.removed : summary === undefined ? kind.points : kind.summarized);
    out.varint(times.length);
    if (summary !== undefined) out.sized(summary);
    writeIntegers(out, times);
    if (!isRemoved) writeValues(out, values);
  }
  const bytes = out.slice();
  setU32(bytes, 0, crc32c(bytes, 4));
  return bytes;
}

const summaryPlace = 'summary';

function placeOfValues(times: Float64Array): string {
  return `${times.length} from ${times[0]} to ${times.at(-1)}`;
}

/** Reads a block up to its values, and lets `finish` read those. @throws DATA_CORRUPT */
function decode<Result>(
  bytes: Uint8Array,
  finish: (times: Float64Array, reader: ByteReader) => Result,
): Result {
  try {
    if (bytes.length < headerBytes || getU32(bytes, 0) !== crc32c(bytes, 4)) throw new ShortBytes();
    const reader = new ByteReader(bytes.subarray(4));
    const found = reader.u8();
    if (found < kind.points || found > kind.encrypted) throw unknownKind(found);
    const count = reader.varint();
    if (found >= kind.summarized) reader.sized();
    return finish(readIntegers(reader, new Float64Array(count)), reader);
  } catch (error) {
    throw hasCode(error, 'FORMAT_UNKNOWN', ...keyErrors) ? error : damaged();
  }
}

/** @throws DATA_CORRUPT, ENCRYPTION_KEY_MISSING */
export function decodeBlock(bytes: Uint8Array, cipher?: BlockCipher): Points {
  return decode(bytes, (times, reader) => {
    const values = new Float64Array(times.length);
    if (bytes[4] === kind.removed) return { times, values: values.fill(NaN) };
    const column =
      bytes[4] === kind.encrypted
        ? new ByteReader(mustHave(cipher).decrypt(placeOfValues(times), reader.sized()))
        : reader;
    return { times, values: readValues(column, values) };
  });
}

/** Needs no key, because it gives each live point the value 0. @throws DATA_CORRUPT */
export function decodeTimes(bytes: Uint8Array): Points {
  const value = bytes[4] === kind.removed ? NaN : 0;
  return decode(bytes, (times) => ({ times, values: new Float64Array(times.length).fill(value) }));
}

/** Decodes as much of a block as is possible without a key. @throws DATA_CORRUPT */
export function storedPointsOf(block: Uint8Array): Points | EncryptedPoints {
  return block[4] === kind.encrypted
    ? { times: decodeTimes(block).times, block }
    : decodeBlock(block);
}

/** Decrypts a block that was copied from a series. @throws ENCRYPTION_KEY_MISSING */
export function decryptPoints(
  cipher: StoreCipher,
  collection: CollectionInfo,
  series: Uuid,
  block: Uint8Array,
): Points {
  return decodeBlock(block, seriesCipher(cipher, collection, series));
}

/** Returns the encrypted values of a block. */
export function ciphertextOf({ block }: EncryptedPoints): Uint8Array {
  return decode(block, (_, reader) => reader.sized());
}

/** Decodes only the summary of a chunk, if it has one. @throws DATA_CORRUPT, ENCRYPTION_KEY_MISSING */
export function summaryOf(
  chunk: Uint8Array,
  cipher?: BlockCipher,
): readonly PointTotals[] | undefined {
  if (chunk[4] !== kind.summarized && chunk[4] !== kind.encrypted) return undefined;
  const reader = new ByteReader(chunk.subarray(headerBytes));
  try {
    reader.varint();
    const stored = reader.sized();
    if (chunk[4] === kind.summarized) return decodeSummary(stored);
    // A damaged ciphertext would look like one of another key.
    if (getU32(chunk, 0) !== crc32c(chunk, 4)) throw new ShortBytes();
    if (stored.length === 0) return undefined;
    return decodeSummary(mustHave(cipher).decrypt(summaryPlace, stored));
  } catch (error) {
    throw hasCode(error, ...keyErrors) ? error : damaged();
  }
}

/** A restore copies encrypted blocks before it gives their collection its keys. */
function mustHave(cipher: BlockCipher | undefined): BlockCipher {
  if (cipher !== undefined) return cipher;
  throw themisError('ENCRYPTION_KEY_MISSING', {
    message: 'a time series has encrypted points, but no keys',
  });
}

function damaged(): Error {
  return themisError('DATA_CORRUPT', { message: 'a block of a time series failed its checksum' });
}

function unknownKind(found: number): Error {
  return themisError('FORMAT_UNKNOWN', {
    message: `a block of a time series has kind ${found}; 1 to 4 are known`,
  });
}

/** How many points a block has, without decoding them. */
export function pointsIn(block: Uint8Array): number {
  return new ByteReader(block.subarray(headerBytes)).varint();
}
