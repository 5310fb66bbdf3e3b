import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { describe, expect, onTestFinished, test } from 'vitest';
import { startTestCli, type TestCli } from '../../packages/cli/src/testing/cli.ts';
import { releasesFolder, resultsOf, settingsFor, type Expected } from './fixture.ts';

const versions = readdirSync(releasesFolder).flatMap(
  (name) => /^(.*)\.json$/.exec(name)?.[1] ?? [],
);

async function start(settings?: Record<string, string>): Promise<TestCli> {
  const cli = await startTestCli(settings);
  onTestFinished(() => cli.stop());
  return cli;
}

describe.each(versions)('the data of %s', (version) => {
  const stem = join(releasesFolder, version);
  const { password, token, onlyInFolder, results } = JSON.parse(
    readFileSync(`${stem}.json`, 'utf8'),
  ) as Expected;

  async function unpack(): Promise<TestCli> {
    const cli = await start();
    execFileSync('tar', ['-xzf', `${stem}.tar.gz`, '--no-same-owner'], { cwd: cli.folder });
    return cli;
  }

  async function expectContents(cli: TestCli, expected: Expected['results']): Promise<void> {
    const root = new ThemisClient({ url: cli.url, auth: { user: 'root', password } });
    const support = new ThemisClient({ url: cli.url, auth: { token } });
    onTestFinished(async () => void (await Promise.all([root.close(), support.close()])));
    expect(await resultsOf(root, Object.keys(expected))).toEqual(expected);
    expect(await support.collection('people').get('ada')).toMatchObject({ name: 'Ada' });
    await cli.run(['login', 'root'], password);
    expect(await cli.run(['verify-shards'])).toMatchObject({ code: 0, err: '' });
  }

  test('its folder opens', async () => {
    const { folder } = await unpack();
    await expectContents(await start(settingsFor(folder, 'data')), { ...onlyInFolder, ...results });
  });

  test('a divided table on its two shards stays so, and is made whole', async () => {
    const cli = await start(settingsFor((await unpack()).folder, 'data'));
    await cli.run(['login', 'root'], password);
    const run = async (statement: string): Promise<string> => {
      const { code, out, err } = await cli.run(['shell', '-e', statement]);
      expect(code, err).toBe(0);
      return out;
    };
    // 0.1.0 divided every table.
    const divided = version === '0.1.0' ? 'shop.customers' : 'events';
    expect(await run(`EXPLAIN TABLE ${divided}`)).toContain('scatter-gather');
    await run(`ALTER TABLE ${divided} SET (placement = whole)`);
    expect(await run(`EXPLAIN TABLE ${divided}`)).toContain('single shard');
    expect(await run('EXPLAIN TABLE shop.customers')).toContain('single shard');
    if (divided === 'events') await run('ALTER TABLE events SET (placement = divided)');
    await expectContents(cli, results);
  });

  test.each(['scheduled', 'downloaded'])('its %s backup is restored', async (kind) => {
    const cli = await unpack();
    const path = (name: string): string => join(cli.folder, name);
    const flags = kind === 'downloaded' ? ['--passphrase-file', path('secret')] : [];
    const { code, err } = await cli.run([
      'restore',
      path(kind),
      '--data',
      path('restored'),
      ...flags,
    ]);
    expect(code, err).toBe(0);
    await expectContents(await start(settingsFor(cli.folder, 'restored')), results);
  });
});
