import { isThemisError } from '@themisdb/base';
import type { ErrorBody } from '@themisdb/protocol';

/** A record as one line of JSON, or the reason why it cannot be read. `line` is where it starts in the file, counted from 1. */
export type FileRecord =
  | {
      readonly line: number;
      readonly json: string;
      readonly error?: undefined;
      /** Its length in the file, if that is not JSON. */
      readonly inputLength?: number | undefined;
    }
  | { readonly line: number; readonly json?: undefined; readonly error: ErrorBody };

/** The records of a file, in batches of any size. */
export type Records = AsyncIterable<readonly FileRecord[]>;

/** A file that is ready to be read into a collection. */
export interface RecordFile {
  /** Decisions that could be surprising, such as generated column names. */
  readonly notes: readonly string[];
  read(): Records;
  /** Describes values read so far that the user may have wanted to import differently. */
  warnings(): readonly string[];
}

/** Makes a record. An operational error refuses only that record. */
export function recordOf(line: number, json: () => string, inputLength?: number): FileRecord {
  try {
    return { line, json: json(), inputLength };
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return { line, error: { code: error.code, message: error.message } };
  }
}

export async function* mapRecords(records: Records, convert: (json: string) => string): Records {
  for await (const batch of records)
    yield batch.map((record) =>
      record.json === undefined ? record : recordOf(record.line, () => convert(record.json)),
    );
}
