// Run files stand between the lines of a part, each in a frame. JSON never contains its first byte.
//
//     [0][isPlaced u8][index id u32, or 0 for records][length u32][run file]

import { ByteReader, ByteWriter } from '@themisdb/base';
import { describeRun } from '@themisdb/kv';
import { damaged } from './format.ts';

/** A sorted part of a collection's records, of the entries of an index, or of its claims or global entries. */
export interface BackedUpRun {
  readonly indexId: number;
  readonly isPlaced: boolean;
  readonly file: Uint8Array;
}

const headerBytes = 10;
const fileBytesMax: number = 2 ** 30;

export function frameHeaderOf({ indexId, isPlaced, file }: BackedUpRun): Uint8Array {
  const out = new ByteWriter(headerBytes);
  out.u8(0);
  out.u8(Number(isPlaced));
  out.u32(indexId);
  out.u32(file.length);
  return out.subarray();
}

export function recordsIn({ indexId, file }: BackedUpRun): number {
  return indexId === 0 ? describeRun(file).entries : 0;
}

/** Separates the frames of a part from its text. @throws BACKUP_CORRUPT */
export async function* textAndRuns(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array | BackedUpRun> {
  /** The header or the file that is being filled. */
  let buffer: Uint8Array | undefined;
  let filled = 0;
  let run: BackedUpRun | undefined;
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length;) {
      if (buffer === undefined) {
        const end = chunk.indexOf(0, at);
        if (end !== at) yield chunk.subarray(at, end === -1 ? undefined : end);
        if (end === -1) break;
        [at, buffer] = [end, new Uint8Array(headerBytes)];
      }
      const piece = chunk.subarray(at, at + buffer.length - filled);
      buffer.set(piece, filled);
      at += piece.length;
      if ((filled += piece.length) < buffer.length) break;
      if (run !== undefined) yield run;
      run = run === undefined ? emptyRunOf(buffer) : undefined;
      [buffer, filled] = [run?.file, 0];
    }
  if (buffer !== undefined) throw damaged('it was cut off within a run file');
}

function emptyRunOf(header: Uint8Array): BackedUpRun {
  const from = new ByteReader(header.subarray(1));
  const [isPlaced, indexId, length] = [from.u8() === 1, from.u32(), from.u32()];
  if (length === 0 || length > fileBytesMax) throw damaged(`a run file has the length ${length}`);
  return { indexId, isPlaced, file: new Uint8Array(length) };
}
