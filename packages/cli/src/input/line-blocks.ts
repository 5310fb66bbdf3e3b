import type { ChunkOptions } from './chunk.ts';
import { endOfLastLine } from './line-ends.ts';
import type { TextSource } from './text-source.ts';

export interface LineBlock {
  /** Complete lines. Only the file's last line may lack a line break. */
  readonly bytes: Buffer;
  readonly endBytes: number;
}

/** Splits the text into blocks of complete lines, each at least as large as the configured size. */
export async function* lineBlocks(
  source: TextSource,
  { start, chunkBytes }: ChunkOptions,
): AsyncIterableIterator<LineBlock> {
  let pending: Buffer[] = [];
  let pendingBytes = 0;
  let endBytes = start.bytes;
  const take = (last: Buffer): LineBlock => {
    const bytes = Buffer.concat([...pending, last]);
    pending = [];
    pendingBytes = 0;
    endBytes += bytes.length;
    return { bytes, endBytes };
  };
  for await (const piece of source.read(start.bytes, chunkBytes)) {
    const end = endOfLastLine(piece);
    if (end === 0 || pendingBytes + end < chunkBytes) {
      pending.push(piece);
      pendingBytes += piece.length;
      continue;
    }
    const block = take(piece.subarray(0, end));
    const rest = piece.subarray(end);
    if (rest.length > 0) pending.push(rest);
    pendingBytes = rest.length;
    yield block;
  }
  if (pendingBytes > 0) yield take(Buffer.alloc(0));
}
