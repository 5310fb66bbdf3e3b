import type { ErrorBody } from '@themisdb/protocol';

export interface LineError {
  readonly line: number;
  readonly error: ErrorBody;
}

/** The position in the text at which the next record starts. In Parquet and Arrow, both numbers count rows. */
export interface Place {
  readonly bytes: number;
  /** Counted from 1. */
  readonly line: number;
}

/** A batch of complete records, converted to NDJSON. */
export interface Chunk {
  readonly ndjson: Uint8Array;
  /**
   * Given a line number in `ndjson`, returns the line of the input file on which that record starts. Both
   * numbers count from 1.
   */
  lineOf(index: number): number;
  /** Records that could not be read, and so are not in `ndjson`. */
  readonly refused: readonly LineError[];
  readonly end: Place;
}

export interface ChunkOptions {
  readonly start: Place;
  /** The approximate size of a chunk, which has at least one record. */
  readonly chunkBytes: number;
}
