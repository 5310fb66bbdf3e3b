// A copy of a data folder must harm neither its original nor the original's backups.
import { cpSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { startTestCli, type TestCli } from '../testing/cli.ts';

const root = mkdtempSync(join(tmpdir(), 'themis-copies-'));
afterAll(() => rmSync(root, { recursive: true }));

const start = (name: string, options = {}): Promise<TestCli> =>
  startTestCli(
    { engine: 'rocksdb', data: join(root, name), 'backup-target': join(root, 'backups') },
    options,
  );
const copy = (from: string, to: string): void =>
  cpSync(join(root, from), join(root, to), { recursive: true });
const sql = async (cli: TestCli, text: string): Promise<string> =>
  (await cli.run(['shell', '--json', '-e', text])).out;

test('a copy leaves the backups of its original alone', async () => {
  let cli = await start('original');
  await sql(cli, `CREATE TABLE t AS SELECT 'original' AS v`);
  await cli.run(['backup', 'run']);
  await cli.stop();
  copy('original', 'copy');
  cli = await start('copy');
  await sql(cli, `UPDATE t SET v = 'copy'`);
  expect((await cli.run(['backup', 'run'])).code).toBe(0);
  await cli.stop();
  cli = await start('original');
  await cli.run(['restore', '--collection', 't', '--as', 'u']);
  expect(await sql(cli, 'TABLE u')).toBe('{"v":"original"}\n');
  await cli.stop();
});

test('a server whose folder was replaced acknowledges no write, and spares the replacement', async () => {
  let cli = await start('served');
  await sql(cli, 'CREATE TABLE t AS SELECT 1 AS n');
  await cli.stop();
  copy('served', 'older');
  let failures = 0;
  cli = await start('served', { onReplicaFailed: () => failures++ });
  renameSync(join(root, 'served'), join(root, 'moved'));
  renameSync(join(root, 'older'), join(root, 'served'));
  expect((await cli.run(['shell', '-e', 'INSERT INTO t VALUES (2)'])).code).toBe(1);
  expect(failures).toBeGreaterThan(0);
  await cli.stop().catch(() => undefined);
  cli = await start('served');
  expect(await sql(cli, 'TABLE t')).toBe('{"n":1}\n');
  await cli.stop();
});
