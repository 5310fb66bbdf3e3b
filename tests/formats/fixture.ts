import { join } from 'node:path';
import { isThemisError } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';

type Results = Readonly<Record<string, unknown>>;

/** The file beside an archive. It has its own queries, because later fixtures hold more. */
export interface Expected {
  /** The password of `root`, and one of its API keys, which has a custom role. Both work only in the fixture. */
  readonly password: string;
  readonly token: string;
  readonly onlyInFolder: Results;
  readonly results: Results;
}

export const releasesFolder: string = join(import.meta.dirname, 'releases');

/** The settings of a server on a data folder within an unpacked archive. */
export function settingsFor(folder: string, data: string): Record<string, string> {
  return { engine: 'rocksdb', data: join(folder, data), 'encryption-keys': join(folder, 'secret') };
}

/** Returns the rows of each statement, or its error code. */
export async function resultsOf(client: ThemisClient, texts: readonly string[]): Promise<Results> {
  const results: Record<string, unknown> = {};
  for (const text of texts)
    results[text] = await client.sql(text).then(
      ({ rows }) => rows,
      (error: unknown) => {
        if (!isThemisError(error)) throw error;
        return error.details['sqlstate'] ?? error.code;
      },
    );
  return results;
}
