// `npm run fixtures`: writes the fixture of the current version. See README.md.
import assert from 'node:assert';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { withThresholds } from '@themisdb/testing';
import { startTestCli } from '../../packages/cli/src/testing/cli.ts';
import {
  checks,
  folderChecks,
  laterScripts,
  password,
  posts,
  scripts,
  sinceFormat11,
} from './contents.ts';
import { erasePerson, releasesFolder, resultsOf, settingsFor, type Expected } from './fixture.ts';

const { version } = JSON.parse(readFileSync('packages/themisdb/package.json', 'utf8')) as {
  version: string;
};
const stem = join(releasesFolder, version);
assert(!existsSync(`${stem}.json`), `the fixture of ${version} exists, and must not change`);

// The fixture is years old from the start, so that its test cannot begin to fail as it ages.
Date.now = () => Date.UTC(2021, 0) + Math.floor(performance.now());

const folder = mkdtempSync(join(tmpdir(), 'themis-fixture-'));
const secret = join(folder, 'secret');
writeFileSync(secret, randomBytes(32).toString('base64'), { mode: 0o600 });
let adminToken = '';

type Command = (...args: readonly string[]) => Promise<string>;

/** Low limits let a few rows reach sorted runs and the files of search indexes. */
function withServer<Result>(
  work: (client: ThemisClient, themisdb: Command) => Promise<Result>,
): Promise<Result> {
  return withThresholds({ bulkBytesMin: 1, loadedRowsMin: 10 }, async () => {
    const cli = await startTestCli(
      {
        ...settingsFor(folder, 'running'),
        'cluster-shards': 2,
        'backup-target': join(folder, 'scheduled'),
      },
      { replicaOptions: { segmentLimits: { memoryEntities: 12, builtEntities: 24 } } },
    );
    const client = new ThemisClient({ url: cli.url, auth: { user: 'root', password } });
    try {
      return await work(client, async (...args) => {
        const { code, out, err } = await cli.run(args, '', { THEMIS_TOKEN: adminToken });
        assert.equal(code, 0, err);
        return out.trim();
      });
    } finally {
      await client.close();
      await cli.stop();
    }
  });
}

async function backUp(themisdb: Command): Promise<void> {
  await themisdb('backup', 'run');
  await themisdb('backup', join(folder, 'downloaded'), '--passphrase-file', secret);
}

await withServer(async (client, themisdb) => {
  const post = <Result>(path: string, json: object): Promise<Result> =>
    client.request<Result>('POST', path, { json });
  await post('/api/admin/users', {
    name: 'root',
    password,
    grants: [{ role: 'admin', namespaces: ['*'] }],
  });
  adminToken = (await post<{ key: string }>('/api/admin/api-keys', { user: 'root' })).key;
  for (const script of [...scripts, ...sinceFormat11.scripts]) await client.sql(script);
  for (const [path, body] of Object.entries(posts)) await post(path, body);
  await backUp(themisdb);
  await erasePerson(client);
});

const expected = await withServer<Expected>(async (client, themisdb) => {
  await themisdb('role', 'set', 'support', '--permissions', 'entity:read');
  const token = await themisdb(
    'key',
    'add',
    '--user',
    'root',
    '--role',
    'support',
    '--namespace',
    'default',
  );
  for (const script of laterScripts) await client.sql(script);
  await backUp(themisdb);
  // The copy is the folder after a crash, so opening it replays the log.
  cpSync(join(folder, 'running'), join(folder, 'data'), {
    recursive: true,
    filter: (path) => !/[/\\]LOG(\.old\.\d+)?$/.test(path),
  });
  return {
    password,
    token,
    onlyInFolder: await resultsOf(client, folderChecks),
    results: await resultsOf(client, [...sinceFormat11.checks, ...checks]),
  };
});

execFileSync('tar', ['-czf', `${stem}.tar.gz`, 'data', 'scheduled', 'downloaded', 'secret'], {
  cwd: folder,
});
writeFileSync(`${stem}.json`, JSON.stringify(expected));
execFileSync('prettier', ['--write', `${stem}.json`]);
rmSync(folder, { recursive: true });
