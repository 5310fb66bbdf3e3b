import { assert, ByteReader, ByteWriter, crc32c, hasCode, ShortBytes } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { getU32, setU32 } from '../format/codec/integers.ts';
import type { Points, PointTotals } from '../contract/series.ts';
import { readIntegers, writeIntegers } from './integer-column.ts';
import { decodeSummary, encodeSummary } from './summary.ts';
import { readValues, writeValues } from './value-column.ts';

/**
 * The stored format of a block of points: `[crc32c u32][kind u8][count varint][times][values]`, with the
 * columns of `integer-column.ts` and `value-column.ts`. In memory, NaN marks a removed point. A block of
 * removed points has no value column. An optional, length-prefixed summary precedes the columns.
 */
const kind = { points: 1, removed: 2, summarized: 3 } as const;
const headerBytes = 5;

/** Encodes a block without a summary. The points must be either all live or all removed. */
export function encodeBlock(points: Points): Uint8Array {
  return encode(points, undefined);
}

/** Encodes a block, with a summary if it has enough points. */
export function encodeChunk(points: Points): Uint8Array {
  return encode(points, encodeSummary(points));
}

function encode({ times, values }: Points, summary: Uint8Array | undefined): Uint8Array {
  assert(
    times.length > 0 && times.length === values.length,
    'a block has points, in equal columns',
  );
  const out = new ByteWriter(32 + times.length * 2);
  const isRemoved = Number.isNaN(values[0]!);
  out.u32(0);
  out.u8(isRemoved ? kind.removed : summary === undefined ? kind.points : kind.summarized);
  out.varint(times.length);
  if (summary !== undefined) out.sized(summary);
  writeIntegers(out, times);
  if (!isRemoved) writeValues(out, values);
  const bytes = out.slice();
  setU32(bytes, 0, crc32c(bytes, 4));
  return bytes;
}

/** @throws DATA_CORRUPT */
export function decodeBlock(bytes: Uint8Array): Points {
  try {
    if (bytes.length < headerBytes || getU32(bytes, 0) !== crc32c(bytes, 4)) throw new ShortBytes();
    const reader = new ByteReader(bytes.subarray(4));
    const found = reader.u8();
    if (found < kind.points || found > kind.summarized) throw unknownKind(found);
    const count = reader.varint();
    if (found === kind.summarized) reader.sized();
    const times = readIntegers(reader, new Float64Array(count));
    if (found === kind.removed) return { times, values: new Float64Array(count).fill(NaN) };
    return { times, values: readValues(reader, new Float64Array(count)) };
  } catch (error) {
    throw hasCode(error, 'FORMAT_UNKNOWN') ? error : damaged();
  }
}

/** Decodes only the summary of a chunk, if it has one. @throws DATA_CORRUPT */
export function summaryOf(chunk: Uint8Array): readonly PointTotals[] | undefined {
  if (chunk[4] !== kind.summarized) return undefined;
  const reader = new ByteReader(chunk.subarray(headerBytes));
  try {
    reader.varint();
    return decodeSummary(reader.sized());
  } catch {
    throw damaged();
  }
}

function damaged(): Error {
  return themisError('DATA_CORRUPT', { message: 'a block of a time series failed its checksum' });
}

function unknownKind(found: number): Error {
  return themisError('FORMAT_UNKNOWN', {
    message: `a block of a time series has kind ${found}; 1 to 3 are known`,
  });
}

/** How many points a block has, without decoding them. */
export function pointsIn(block: Uint8Array): number {
  return new ByteReader(block.subarray(headerBytes)).varint();
}
