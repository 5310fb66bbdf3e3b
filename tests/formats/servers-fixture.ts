// The fixtures that real servers have written, and the checks that the present build serves them whole.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ThemisClient } from '@themisdb/client';
import type { JobSummary } from '@themisdb/protocol';
import { until, untilSuccess } from '@themisdb/testing/until';
import { expect, onTestFinished, test } from 'vitest';
import { filesWith } from '../../packages/server/src/testing/files-with.ts';
import { root } from './builds.ts';
import { retentionMs, sourceOf } from './fill.ts';
import {
  resultsOf,
  serversFolder,
  type Contents,
  type Filled,
  type ServersFixture,
} from './fixture.ts';
import { Site, type Database } from './site.ts';

/** The stored fixtures, oldest first. */
export const serversFixtures: readonly (ServersFixture & { readonly name: string })[] = readdirSync(
  serversFolder,
)
  .flatMap((file) => /^(.*)\.json$/.exec(file)?.[1] ?? [])
  .map((name) => ({
    name,
    ...(JSON.parse(readFileSync(join(serversFolder, `${name}.json`), 'utf8')) as ServersFixture),
  }))
  .sort((a, b) => Date.parse(a.committed) - Date.parse(b.committed));

/** Returns an empty site that ends with the test. */
export async function newSite(): Promise<Site> {
  const site = await Site.at(mkdtempSync(join(tmpdir(), 'themis-formats-')));
  onTestFinished(async () => {
    await site.close();
    rmSync(site.folder, { recursive: true });
  });
  return site;
}

export async function unpacked(name: string): Promise<Site> {
  const site = await newSite();
  const archive = join(serversFolder, `${name}.tar.gz`);
  execFileSync('tar', ['-xzf', archive, '--no-same-owner'], { cwd: site.folder });
  return site;
}

export interface Stored {
  readonly site: Site;
  readonly filled: Filled;
  /** Default: the present client. */
  readonly clientType?: typeof ThemisClient;
}

export async function expectContents(
  database: Database,
  {
    results,
    ofTenant,
    onlyInFolder = {},
    source,
  }: Partial<Contents> & Pick<Contents, 'results' | 'ofTenant'>,
  type?: typeof ThemisClient,
): Promise<void> {
  await database.start();
  const client = database.client(type && { type });
  const expected = { ...onlyInFolder, ...results };
  expect(await resultsOf(client, Object.keys(expected))).toEqual(expected);
  expect(await resultsOf(client.namespace('acme'), Object.keys(ofTenant))).toEqual(ofTenant);
  if (source !== undefined) expect(await sourceOf(client)).toBe(source);
  // The shards migrate in the background.
  await untilSuccess(() => database.themisdb('verify-shards'));
}

/**
 * Defines the tests. Each gets its own copy of the folders.
 * @param dataFormat That of the build which has written them.
 */
export function testStoredData(copy: () => Promise<Stored>, dataFormat: number): void {
  test('its embedded folder keeps its retention, also under a server', async () => {
    const { site } = await copy();
    const program = "console.log((await db.sql('TABLE kept')).rows)";
    expect(await site.embedded(root, {}, program)).toBe('[ { n: 1 } ]');
    const { servers, start, stop } = site.single(root, 'server');
    servers[0]!.configure({ data: site.path('embedded') });
    await start();
    await stop();
    const kept: unknown = JSON.parse(readFileSync(site.path('embedded/retention'), 'utf8'));
    expect(kept).toMatchObject({ historyMs: String(retentionMs), changesMs: String(retentionMs) });
  });

  test('the table of its embedded folder is whole', async () => {
    const { site } = await copy();
    const options = "SELECT reloptions FROM pg_class WHERE relname = 'kept'";
    const program = `console.log((await db.sql("${options}")).rows)`;
    expect(await site.embedded(root, {}, program)).toBe('[ { reloptions: null } ]');
  });

  test('its killed server opens, and keeps its backups', async () => {
    const { site, filled, clientType } = await copy();
    const [chain] = readdirSync(site.path('scheduled'));
    const files = readdirSync(site.path(`scheduled/${chain}`));
    const single = site.single(root);
    // From format 11 on, a folder notices that it is a copy, and leaves the backups to its original.
    const isCopy = dataFormat > 10;
    const { source, ...contents } = filled.single;
    await expectContents(single, isCopy ? contents : filled.single, clientType);
    expect((await sourceOf(single.client())) === source).toBe(!isCopy);
    await single.themisdb('backup', 'run');
    expect(await single.themisdb('backup', 'verify', '--source', source)).toMatch(
      isCopy ? /\b2 backups/ : /\b3 backups/,
    );
    expect(readdirSync(site.path(`scheduled/${chain}`))).toEqual(files);
  });

  test('its cluster opens, with renewed certificates', async () => {
    const { site, filled, clientType } = await copy();
    const input = `${filled.passphrase}\n`;
    await site.command(root, ['secure', '--in', 'certificates', '--renew'], { input });
    await expectContents(site.cluster(root), filled.cluster, clientType);
  });

  test('a table of its cluster lies as it did, and can be made whole', async () => {
    const { site, filled, clientType } = await copy();
    const cluster = site.cluster(root);
    await cluster.start();
    const plan = async (): Promise<string> =>
      JSON.stringify((await cluster.client().sql('EXPLAIN TABLE shop.customers')).rows);
    // Format 10 has no whole tables.
    const isDivided = dataFormat === 10;
    expect((await untilSuccess(plan)).includes('single shard')).toBe(!isDivided);
    if (isDivided)
      await cluster.themisdb('rebalance', 'gather', '--table', 'shop.customers', '--wait');
    expect(await plan()).toContain('single shard');
    await expectContents(cluster, filled.cluster, clientType);
  });

  test.each(['single', 'cluster'] as const)(
    'a column of its %s is encrypted, and the plaintext is purged',
    async (kind) => {
      const { site } = await copy();
      const database = site[kind](root);
      const plaintext = 'walking route';
      const copies = (): string[] =>
        database.servers.flatMap(({ dataFolder }) => filesWith(dataFolder, plaintext));
      await database.start();
      const client = database.client();
      await untilSuccess(() => client.sql('DROP INDEX places_to_tsvector_idx'));
      expect(copies()).not.toEqual([]);
      const untilPurges = (count: number): Promise<unknown> =>
        until(
          () => client.request<{ jobs: JobSummary[] }>('GET', '/api/admin/jobs'),
          ({ jobs }) =>
            jobs.filter(({ type, state }) => type === 'purge' && state === 'done').length === count,
          { pauseMs: 500 },
        );
      // The later fixtures have encrypted a column themselves.
      const earlier = dataFormat > 10 ? 1 : 0;
      await untilPurges(earlier);
      await client.sql(`ALTER TABLE places SET (encryption = '{"fields": {"body": []}}')`);
      await untilPurges(earlier + 1);
      expect(copies()).toEqual([]);
      const { rows } = await client.sql('SELECT body FROM places WHERE id = 7');
      expect(rows).toEqual([{ body: `${plaintext}7` }]);
    },
  );

  test.each(['scheduled', 'downloaded'])('its %s backup is restored', async (kind) => {
    const { site, filled, clientType } = await copy();
    const flags = kind === 'downloaded' ? ['--passphrase-file', 'secret'] : [];
    await site.command(root, ['restore', kind, '--data', 'restored/data', '--shards=2', ...flags]);
    const { results, ofTenant } = filled.single;
    await expectContents(site.single(root, 'restored'), { results, ofTenant }, clientType);
  });
}
