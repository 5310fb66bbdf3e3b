// `npm run suite -- upgrade`: carries data and programs from the real build of the last release to the present one.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { ThemisClient } from '@themisdb/client';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { until } from '@themisdb/testing/until';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { buildOf, releasedCommit, root } from './builds.ts';
import { fill } from './fill.ts';
import type { Filled } from './fixture.ts';
import { expectContents, newSite, testStoredData, type Stored } from './servers-fixture.ts';

const hourMs = 3_600_000;

async function runIn(cwd: string, [program, ...args]: readonly string[]): Promise<string> {
  const names = Object.keys(process.env).filter((name) => !/^(VITEST|TEST|NODE_ENV)/.test(name));
  const env = Object.fromEntries(names.map((name) => [name, process.env[name]]));
  const running = promisify(execFile)(program!, args, { cwd, env: { ...env, NO_COLOR: '1' } });
  const { stdout } = await running.catch((error: Error & { stdout: string }) => {
    throw new Error(`${error.message}\n${error.stdout}`);
  });
  return stdout;
}

function checksumsOf(folder: string): Record<string, string> {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  const checksumOf = (path: string): string =>
    createHash('sha256').update(readFileSync(path)).digest('hex');
  return Object.fromEntries(files.map((path) => [path, checksumOf(path)]));
}

describe('an upgrade from the last release', needs('full effort', effort === 'full'), () => {
  let scratch: string;
  let released: string;
  let filled: Filled;
  let filledAt: string;
  let clientType: typeof ThemisClient;

  beforeAll(async () => {
    scratch = mkdtempSync(join(tmpdir(), 'themis-upgrade-'));
    released = buildOf(releasedCommit);
    const entry = pathToFileURL(join(released, 'packages/client/dist/index.js'));
    clientType = ((await import(entry.href)) as { ThemisClient: typeof ThemisClient }).ThemisClient;
    filled = await fill(released, mkdtempSync(join(scratch, 'site-')), join(scratch, 'stored'));
    filledAt = new Date().toISOString();
  }, hourMs);

  afterAll(() => rmSync(scratch, { recursive: true }));

  async function copy(): Promise<Stored> {
    const site = await newSite();
    cpSync(join(scratch, 'stored'), site.folder, { recursive: true });
    return { site, filled, clientType };
  }

  testStoredData(copy, 10);

  test('the release refuses a migrated folder, and restores the backup from before', async () => {
    const { site } = await copy();
    const upgraded = site.single(root);
    await upgraded.start();
    await upgraded.client().sql('DROP TABLE places');
    await upgraded.themisdb('backup', 'run');
    await upgraded.stop();
    const [server] = site.single(released).servers;
    server!.start();
    await server!.untilEnd();
    await until(() => server!.log.includes('FORMAT_UNKNOWN'));
    await site.embedded(root, {}, '');
    await expect(site.embedded(released, {}, '')).rejects.toThrow('FORMAT_UNKNOWN');

    const flags = ['--data', 'back/data', '--shards=2', '--to', filledAt];
    await site.command(released, ['restore', 'scheduled', ...flags]);
    const { results, ofTenant } = filled.single;
    await expectContents(site.single(released, 'back'), { results, ofTenant });
  });

  test('a member is migrated only together with a majority', async () => {
    const { site } = await copy();
    const [old, upgraded] = [site.cluster(released), site.cluster(root)];
    await old.start();
    const first = upgraded.servers[0]!;
    await old.servers[0]!.stop();
    const before = checksumsOf(first.dataFolder);
    first.start();
    await until(() => first.log.includes('stop all nodes, and start them with this release'));
    await until(() => first.log.includes('these releases cannot run side by side'));
    await until(() => old.servers[1]!.log.includes('cluster versions 2 to 2 there, 1 to 1 here'));
    await first.stop();
    expect(checksumsOf(first.dataFolder)).toEqual(before);
    await old.start();

    // The third node comes late.
    await old.stop();
    for (const server of upgraded.servers.slice(0, 2)) server.start();
    await until(() => upgraded.servers.some(({ log }) => log.includes('a shard was migrated')));
    await expectContents(upgraded, filled.cluster);
  });

  describe('the documented programs of the release', { timeout: hourMs }, () => {
    // The tests of the release follow its pages with the package that `scripts/pack.mjs` makes. They get the present one
    // instead, with the release's client for browsers.
    let programs: string;

    beforeAll(async () => {
      const unpack = async (build: string): Promise<string> => {
        const out = mkdtempSync(join(scratch, 'package-'));
        await runIn(build, [process.execPath, 'scripts/pack.mjs', '--built', '--out', out]);
        const name = readdirSync(out).find((file) => /^themisdb-\d/.test(file))!;
        await runIn(out, ['tar', '-xzf', name]);
        return join(out, name);
      };
      const [tarball, present] = [await unpack(released), await unpack(root)];
      const browser = '../package/dist/browser';
      rmSync(join(present, browser), { recursive: true });
      cpSync(join(tarball, browser), join(present, browser), { recursive: true });
      await runIn(join(present, '..'), ['tar', '-czf', tarball, 'package']);
      programs = join(scratch, 'programs');
      await runIn(scratch, ['cp', '-a', released, programs]);
      writeFileSync(
        join(programs, 'scripts/pack.mjs'),
        `import { copyFileSync } from 'node:fs';
        import { basename, join } from 'node:path';
        const tarball = ${JSON.stringify(tarball)};
        copyFileSync(tarball, join(process.argv.at(-1), basename(tarball)));`,
      );
    }, hourMs);

    test.each([
      ['README', 'system', 'packages/themisdb/src/install', 'README'],
      ['first tutorial', 'browser', 'apps/admin/e2e/example-tutorial', ''],
      ['login guide', 'browser', 'apps/admin/e2e/example.int', 'under next dev'],
    ])('its %s works', async (_, tier, file, pattern) => {
      const options = ['--effort', 'full', file, '-t', pattern || '.'];
      const output = await runIn(programs, [
        process.execPath,
        'scripts/test.mjs',
        tier,
        ...options,
      ]);
      expect(output).toMatch(/Tests +\d+ passed/);
    });
  });
});
