import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { testRootKeys } from '@themisdb/database/testing';
import type { JobSummary } from '@themisdb/protocol';
import { until } from '@themisdb/testing/until';
import { afterAll, expect, test } from 'vitest';
import { open } from '../embedded/open.ts';
import { filesWith } from '../testing/files-with.ts';
import { startTestServer } from '../testing/test-server.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-purge-'));
const key = Buffer.alloc(32, 1).toString('base64');
const marker = 'q7Zk2Xw9Lp4Rv8Tn';
const fill = `CREATE TABLE t (id int PRIMARY KEY, ssn text UNIQUE); INSERT INTO t VALUES (1, 'first ${marker}')`;
const change = `UPDATE t SET ssn = '${marker}'; ANALYZE t`;
const encryption = { fields: { ssn: ['equality'] } };

afterAll(() => rmSync(folder, { recursive: true }));

test('a server purges the plaintext of a column that it has encrypted, and names the backups', async () => {
  const [data, keys] = [join(folder, 'server'), join(folder, 'keys')];
  writeFileSync(keys, key, { mode: 0o600 });
  const server = await startTestServer({
    engine: 'rocksdb',
    data,
    'encryption-keys': keys,
    'backup-target': join(folder, 'backups'),
  });
  const run = async (method: string, path: string, json?: object): Promise<string> => {
    const { status, text } = await server.send(method, path, json && { json });
    expect(status, text).toBeLessThan(300);
    return text;
  };
  const untilDone = async (type: string): Promise<JobSummary> => {
    const find = async (): Promise<JobSummary | undefined> =>
      (JSON.parse(await run('GET', '/api/admin/jobs')) as { jobs: JobSummary[] }).jobs.find(
        (job) => job.type === type && job.state === 'done',
      );
    await until(async () => (await find()) !== undefined);
    return (await find())!;
  };
  try {
    for (const query of [fill, change]) await run('POST', '/query/sql', { query });
    await run('POST', '/api/admin/backups', {});
    await untilDone('backup');
    expect(filesWith(data, marker)).not.toEqual([]);

    await run('PATCH', '/collections/t', { encryption });
    expect((await untilDone('purge')).description).toMatch(/these backups still hold it: \S+$/);
    expect(filesWith(data, marker)).toEqual([]);
    expect(await run('POST', '/query/sql', { query: 'TABLE t' })).toContain(marker);
  } finally {
    await server.stop();
  }
});

test('a drop of the column does not cancel the purge', async () => {
  const data = join(folder, 'dropped');
  const options = { rootKeys: () => testRootKeys(1) };
  let db = await open(data, options);
  await db.sql(fill);
  await db.sql(`ALTER TABLE t SET (encryption = '${JSON.stringify(encryption)}')`);
  await db.sql('ALTER TABLE t DROP ssn');
  await db.close();
  expect(filesWith(data, marker)).not.toEqual([]);
  db = await open(data, options);
  await until(() => filesWith(data, marker).length === 0);
  await db.close();
});

test('an embedded database purges it too, also after a restart', async () => {
  const data = join(folder, 'embedded');
  const options = { rootKeys: () => testRootKeys(1) };
  let db = await open(data, options);
  for (const text of [
    fill,
    change,
    `ALTER TABLE t SET (encryption = '${JSON.stringify(encryption)}')`,
  ])
    await db.sql(text);
  await db.close();
  expect(filesWith(data, marker)).not.toEqual([]);
  db = await open(data, options);
  await until(() => filesWith(data, marker).length === 0);
  expect((await db.sql('TABLE t')).rows).toEqual([{ id: 1, ssn: marker }]);
  await db.close();
});
