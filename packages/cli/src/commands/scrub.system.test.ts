import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { expect, onTestFinished, test } from 'vitest';
import { startTestCli } from '../testing/cli.ts';

test('the runbook DataDamaged brings back the damaged table of a single server', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-scrub-'));
  const settings = {
    engine: 'rocksdb',
    data: join(folder, 'data'),
    'backup-target': join(folder, 'backups'),
  };
  let cli = await startTestCli(settings);
  onTestFinished(() => cli.stop().then(() => rmSync(folder, { recursive: true })));
  const sql = (query: string): Promise<unknown> => {
    const client = new ThemisClient({ url: cli.url, timeoutMs: 120_000 });
    return client
      .request('POST', '/query/sql', { json: { query } })
      .finally(() => void client.close());
  };
  const succeed = async (command: string): Promise<string> => {
    const { code, out, err } = await cli.run(command.split(' '));
    expect(code, out + err).toBe(0);
    return out;
  };
  await sql('CREATE TABLE other AS SELECT 4711 AS n');
  await sql(
    "CREATE TABLE orders AS SELECT n, repeat('x', 1000) AS v FROM generate_series(1, 5000) n",
  );
  await succeed('backup run');
  expect(await succeed('scrub')).toBe('Node 1 is intact.\n');
  const runs = join(settings.data, 'state/runs');
  for (const path of readdirSync(runs).map((name) => join(runs, name)))
    writeFileSync(path, readFileSync(path, 'latin1').replace('xxxxxxxx', 'xxxxxxxy'), 'latin1');

  const named = { code: 1, out: expect.stringMatching(/table "orders".*DataDamaged/) };
  expect(await cli.run(['scrub'])).toMatchObject(named);
  await cli.stop();
  cli = await startTestCli(settings);
  expect(await cli.run(['doctor'])).toMatchObject(named);
  await expect(sql('SELECT max(v) FROM orders')).rejects.toThrow('table "orders" cannot be read');
  expect(await succeed('export other')).toContain('4711');

  await sql('DROP TABLE orders');
  await succeed('restore --collection orders');
  await succeed('backup run --full');
  await succeed('scrub');
  expect(await sql('SELECT sum(length(v))::int FROM orders')).toMatchObject({
    rows: [[5_000_000]],
  });
});
