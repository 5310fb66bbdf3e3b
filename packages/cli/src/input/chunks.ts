import type { FileRecord, Records } from '@themisdb/files';
import type { ErrorBody } from '@themisdb/protocol';

export interface LineError {
  readonly line: number;
  readonly error: ErrorBody;
}

/** The records of one request. */
export interface Chunk {
  readonly ndjson: Uint8Array;
  /** For each line of `ndjson`, the line of the file on which its record starts. */
  readonly lines: readonly number[];
  /** Records that could not be read, and so are not in `ndjson`. */
  readonly refused: readonly LineError[];
}

export interface ChunkOptions {
  /** The number of records to leave out. */
  readonly start: number;
  /** The approximate size of a chunk, which has at least one record. */
  readonly chunkBytes: number;
  readonly chunkRecordsMax?: number | undefined;
}

/** The chunks depend only on the records, so a resumed import repeats the request that was in flight. */
export async function* chunksOf(
  records: Records,
  { start, chunkBytes, chunkRecordsMax = Infinity }: ChunkOptions,
): AsyncIterable<Chunk> {
  const pending: FileRecord[] = [];
  let [skipped, length] = [0, 0];
  for await (const batch of records)
    for (const record of batch) {
      if (skipped++ < start) continue;
      pending.push(record);
      length += lengthOf(record) + 1;
      if (length < chunkBytes && pending.length < chunkRecordsMax) continue;
      length = 0;
      yield chunkOf(pending.splice(0));
    }
  if (pending.length > 0) yield chunkOf(pending);
}

/** A sheet's record repeats the names of the columns. They count only if they would make a request several times as large. */
function lengthOf(record: FileRecord): number {
  if (record.json === undefined) return record.error.message.length;
  return Math.max(record.inputLength ?? record.json.length, record.json.length / 4);
}

function chunkOf(records: readonly FileRecord[]): Chunk {
  const read = records.filter((record) => record.json !== undefined);
  return {
    ndjson: Buffer.from(read.length === 0 ? '' : `${read.map(({ json }) => json).join('\n')}\n`),
    lines: read.map(({ line }) => line),
    refused: records.filter((record) => record.error !== undefined),
  };
}
