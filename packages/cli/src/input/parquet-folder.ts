import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { unescape } from 'node:querystring';
import { themisError } from '@themisdb/protocol';

/** A file of the input, with the columns that its folders name, as in `year=2026/`. */
export interface Part {
  readonly path: string;
  readonly partition: readonly (readonly [name: string, text: string])[];
}

export function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

/** Lists the files of a folder as Spark writes it, in a fixed order. A file is its own only part. */
export function partsOf(path: string, partition: Part['partition'] = []): Part[] {
  if (!isFolder(path)) return [{ path, partition }];
  return readdirSync(path)
    .sort()
    .flatMap((name) => {
      const inner = join(path, name);
      const [, column, text] = /^([^=]+)=(.*)$/.exec(name) ?? [];
      if (column !== undefined && isFolder(inner))
        return partsOf(inner, [...partition, [unescape(column), unescape(text!)]]);
      // The folder of a Delta or Hudi table also has files whose rows were deleted.
      if (/^(?!_delta_log|\.hoodie)[._]/.test(name)) return [];
      if (/\.parquet$/i.test(name) && !isFolder(inner)) return [{ path: inner, partition }];
      throw themisError('INVALID_FIELD', {
        message: `${inner} is neither a Parquet file nor a partition such as year=2026; import the files of ${path} one by one`,
      });
    });
}

/** The total size and the latest modification time, which detect a change of the input. */
export function stampOf(path: string): { readonly size: number; readonly mtimeMs: number } {
  return partsOf(path)
    .map((part) => statSync(part.path))
    .reduce(
      (all, { size, mtimeMs }) => ({
        size: all.size + size,
        mtimeMs: Math.max(all.mtimeMs, mtimeMs),
      }),
      { size: 0, mtimeMs: 0 },
    );
}
