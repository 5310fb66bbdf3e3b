import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { startTestCli, type Run } from '../testing/cli.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-sources-'));
afterAll(() => rmSync(folder, { recursive: true }));

interface Cluster {
  run(line: string, ...more: string[]): Promise<Run>;
  /** Runs statements, and returns the rows of the last one as JSON. */
  sql(script: string): Promise<string>;
  stop(): Promise<void>;
}

async function start(target: string, settings: Record<string, string> = {}): Promise<Cluster> {
  const cli = await startTestCli({ 'backup-target': join(folder, target), ...settings });
  const client = new ThemisClient({ url: cli.url });
  let stopping: Promise<void> | undefined;
  const stop = (): Promise<void> => (stopping ??= client.close().then(() => cli.stop()));
  onTestFinished(stop);
  return {
    run: (line, ...more) => cli.run([...line.split(' '), ...more]),
    async sql(script) {
      let rows: unknown;
      for (const text of script.split(';')) ({ rows } = await client.sql(text));
      return JSON.stringify(rows);
    },
    stop,
  };
}

const orders = `CREATE TABLE orders (v text); INSERT INTO orders VALUES ('real')`;

test('production restores its own backups, although a drill writes to the same target', async () => {
  const [production, drill, third] = [
    await start('shared'),
    await start('shared'),
    await start('shared'),
  ];
  await production.sql(orders);
  await production.run('backup run');
  expect((await drill.run('restore --all')).code).toBe(0);
  expect((await drill.run('restore -c orders --as copy')).err).toContain(
    'has no backup of this cluster',
  );
  await drill.sql(`UPDATE orders SET v = 'test'`);
  await drill.run('backup run');

  await production.run('restore -c orders --as copy');
  expect(await production.sql('TABLE copy')).toContain('real');
  const { out } = await production.run('backup list');
  const [own, other] = out.match(/^ *[\da-f]{8}( \(this cluster\))?/gm)!.map((each) => each.trim());
  expect(own).toContain('this cluster');
  expect((await production.run('backup verify')).out).toContain('Verified 1 backup ');

  expect((await third.run('restore --all')).err).toContain(`--source: ${other} (`);
  await third.run(`restore --all --source ${other}`);
  expect(await third.sql('TABLE orders')).toContain('test');

  const downloads = join(folder, 'downloads');
  for (const cluster of [production, drill]) await cluster.run('backup', downloads);
  expect((await production.run('backup', downloads)).out).toContain('incremental');
  expect(
    (await production.run('restore', downloads, '--data', join(folder, 'never'))).err,
  ).toContain('several clusters');
  expect((await production.run(`backup verify --source ${other}`, downloads)).out).toContain(
    'Verified 1 backup ',
  );
});

test('a copy of a disk takes a new identity, and leaves the chain of its original alone', async () => {
  const onDisk = (name: string): Promise<Cluster> =>
    start('copied', { engine: 'rocksdb', data: join(folder, name) });
  const original = await onDisk('original');
  await original.sql(orders);
  await original.run('backup run');
  await original.stop();
  cpSync(join(folder, 'original'), join(folder, 'copy'), { recursive: true });
  const [production, copy] = [await onDisk('original'), await onDisk('copy')];
  await copy.sql(`UPDATE orders SET v = 'test'`);
  expect((await copy.run('backup run')).out).toContain('full');
  expect((await production.run('backup run')).out).toContain('incremental');
  await copy.run('backup run --full');
  await production.run('restore -c orders --as restored');
  expect(await production.sql('TABLE restored')).toContain('real');
});
