import { lineBlocks } from './line-blocks.ts';
import type { Chunk, ChunkOptions } from './chunk.ts';
import { carriageReturn, newline } from './line-ends.ts';
import type { TextSource } from './text-source.ts';

/** Splits JSONL into chunks at line breaks. Lines are not parsed here; the server validates them. */
export async function* jsonlChunks(
  source: TextSource,
  options: ChunkOptions,
): AsyncIterableIterator<Chunk> {
  let { line } = options.start;
  for await (const { bytes, endBytes } of lineBlocks(source, options)) {
    replaceLoneReturns(bytes);
    const first = line;
    line += countLines(bytes);
    yield {
      ndjson: bytes,
      lineOf: (index) => first + index - 1,
      refused: [],
      end: { bytes: endBytes, line },
    };
  }
}

/** The server ends a line only at "\n". */
function replaceLoneReturns(bytes: Uint8Array): void {
  for (let i = bytes.indexOf(carriageReturn); i !== -1; i = bytes.indexOf(carriageReturn, i + 1))
    if (bytes[i + 1] !== newline) bytes[i] = newline;
}

function countLines(bytes: Uint8Array): number {
  let lines = 0;
  for (let i = bytes.indexOf(newline); i !== -1; i = bytes.indexOf(newline, i + 1)) lines++;
  return bytes.length > 0 && bytes[bytes.length - 1] !== newline ? lines + 1 : lines;
}
