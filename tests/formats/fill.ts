// Lets the processes of a build write everything that users keep.
import { randomBytes } from 'node:crypto';
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ThemisClient } from '@themisdb/client';
import {
  checks,
  folderChecks,
  laterScripts,
  password,
  posts,
  scripts,
  sinceFormat11,
  tenantChecks,
  tenantScript,
} from './contents.ts';
import { erasePerson, resultsOf, type Contents, type Filled } from './fixture.ts';
import { versionsOf } from './layout.ts';
import { Site, type Database } from './site.ts';

export const retentionMs: number = 30 * 86_400_000;

const hasFormat11 = async (build: string): Promise<boolean> => (await versionsOf(build)).data >= 11;

/** Fills a folder, and copies it to `target`. The statements that give the results then change the original. */
export async function fill(build: string, folder: string, target: string): Promise<Filled> {
  const site = await Site.at(folder);
  try {
    const passphrase = await store(build, site, true);
    copyStored(folder, target);
    const single = await contentsOf(build, site.single(build));
    return { passphrase, single, cluster: await contentsOf(build, site.cluster(build)) };
  } finally {
    await site.close();
  }
}

/**
 * Writes the folders, and returns the passphrase of the certificates.
 * @param isWhole Whether the cluster gets all contents too. Its files are the same without them.
 */
export async function store(build: string, site: Site, isWhole: boolean): Promise<string> {
  writeFileSync(site.path('secret'), randomBytes(32).toString('base64'), { mode: 0o600 });
  const passphrase = await site.secure(build);
  const retention = { historyMs: retentionMs, changesMs: retentionMs };
  await site.embedded(build, { retention }, "await db.sql('CREATE TABLE kept AS SELECT 1 AS n')");

  const single = site.single(build);
  await fillDatabase(build, single, async () => {
    await single.themisdb('backup', 'run');
    await single.themisdb('backup', 'downloaded', '--passphrase-file', 'secret');
  });
  await single.kill();

  const cluster = site.cluster(build);
  if (isWhole) await fillDatabase(build, cluster, async () => {});
  else await cluster.start();
  await cluster.servers[0]!.kill();
  await cluster.stop();
  return passphrase;
}

/** The later scripts follow a restart, so that a kill leaves them in the log alone. */
async function fillDatabase(
  build: string,
  database: Database,
  backUp: () => Promise<void>,
): Promise<void> {
  await database.start();
  const json = { name: 'root', password, grants: [{ role: 'admin', namespaces: ['*'] }] };
  await database.client({ auth: null }).request('POST', '/api/admin/users', { json });
  const client = database.client();
  const isNew = await hasFormat11(build);
  for (const script of [...scripts, ...(isNew ? sinceFormat11.scripts : [])])
    await client.sql(script);
  for (const [path, body] of Object.entries(posts))
    await client.request('POST', path, { json: body });
  await client.namespace('acme').colocate();
  await client.namespace('acme').sql(tenantScript);
  await backUp();
  if (isNew) await erasePerson(client);
  await database.stop();
  await database.start();
  const again = database.client();
  for (const script of laterScripts) await again.sql(script);
  await backUp();
}

export function copyStored(from: string, to: string): void {
  const isStored = (path: string): boolean =>
    !/^(home|server\.log|node\.json|ballast|LOG(\.old\.\d+)?)$/.test(basename(path));
  rmSync(to, { recursive: true, force: true });
  for (const name of readdirSync(from))
    cpSync(join(from, name), join(to, name), { recursive: true, filter: isStored });
}

async function contentsOf(build: string, database: Database): Promise<Contents> {
  const added = (await hasFormat11(build)) ? sinceFormat11.checks : [];
  await database.start();
  const client = database.client();
  const contents = {
    onlyInFolder: await resultsOf(client, folderChecks),
    results: await resultsOf(client, [...added, ...checks]),
    ofTenant: await resultsOf(client.namespace('acme'), tenantChecks),
    source: await sourceOf(client),
  };
  await database.kill();
  return contents;
}

export async function sourceOf(client: ThemisClient): Promise<string> {
  return (await client.request<{ source: string }>('GET', '/api/admin/backups/source')).source;
}
