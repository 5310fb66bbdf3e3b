import { join } from 'node:path';
import type { ThemisClient, ThemisError } from '@themisdb/client';
import type { ErasureStatus } from '@themisdb/protocol';
import { until } from '@themisdb/testing/until';
import { sinceFormat11 } from './contents.ts';
import type { Layout } from './layout.ts';

export type Results = Readonly<Record<string, unknown>>;

/** The file beside an archive. It has its own queries, because later fixtures hold more. */
export interface Expected {
  /** The password of `root`, and one of its API keys, which has a custom role. Both work only in the fixture. */
  readonly password: string;
  readonly token: string;
  readonly onlyInFolder: Results;
  readonly results: Results;
}

export interface Contents {
  readonly onlyInFolder: Results;
  readonly results: Results;
  readonly ofTenant: Results;
  /** The identity under which its backups are stored. */
  readonly source: string;
}

export interface Filled {
  /** That of the certificate authorities. */
  readonly passphrase: string;
  readonly single: Contents;
  readonly cluster: Contents;
}

/** The file beside an archive in `serversFolder`. */
export interface ServersFixture extends Filled {
  /** The time of the commit whose build has written it. */
  readonly committed: string;
  readonly layout: Layout;
}

export const releasesFolder: string = join(import.meta.dirname, 'releases');
export const serversFolder: string = join(releasesFolder, 'servers');

/** The settings of a server on a data folder within an unpacked archive. */
export function settingsFor(folder: string, data: string): Record<string, string> {
  return { engine: 'rocksdb', data: join(folder, data), 'encryption-keys': join(folder, 'secret') };
}

/** Erases the person of `sinceFormat11`, and waits for the receipt. */
export async function erasePerson(client: ThemisClient): Promise<void> {
  const json = sinceFormat11.erasure;
  const { id } = await client.request<ErasureStatus>('POST', '/erasures', { json });
  await until(
    () => client.request<ErasureStatus>('GET', `/erasures/${id}`),
    ({ state }) => state === 'done',
  );
}

/** Returns the rows of each statement, or its error code. */
export async function resultsOf(
  client: Pick<ThemisClient, 'sql'>,
  texts: readonly string[],
): Promise<Results> {
  const results: Record<string, unknown> = {};
  for (const text of texts)
    results[text] = await client.sql(text).then(
      ({ rows }) => rows,
      (error: unknown) => {
        // The client of another build has its own class of errors.
        const { code, details } = error as Partial<ThemisError>;
        if (details === undefined) throw error;
        return details['sqlstate'] ?? code;
      },
    );
  return results;
}
