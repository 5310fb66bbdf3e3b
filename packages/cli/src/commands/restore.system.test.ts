import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestCli, type Run, type TestCli } from '../testing/cli.ts';

// These tests schedule backups, lose data by mistake, and restore it into the running server.

const folder = mkdtempSync(join(tmpdir(), 'themis-restore-'));
const target = join(folder, 'backups');
const patiently = { timeout: 60_000 };
let cli: TestCli;
let client: ThemisClient;

const run = (line: string): Promise<Run> => cli.run(line.split(' '));
const rows = (query: string, namespace = 'default'): Promise<unknown[]> =>
  client.namespace(namespace).query(query).all();

beforeAll(async () => {
  const keys = join(folder, 'keys');
  writeFileSync(keys, `${Buffer.alloc(32, 7).toString('base64')}\n`, { mode: 0o600 });
  cli = await startTestCli({
    'backup-target': target,
    'cluster-shards': 2,
    'encryption-keys': keys,
  });
  client = new ThemisClient({ url: cli.url });
  const create = (json: object): Promise<unknown> =>
    client.request('POST', '/collections', { json });
  await create({ name: 'people', encryption: { fields: { email: ['equality'] } } });
  await client.collection('people').createIndex({ fields: ['email'], unique: true });
  await client.collection('people').createIndex({ name: 'plain', fields: ['email', '_key'] });
  await create({
    name: 'orders',
    model: 'relational',
    columns: [
      { name: 'buyer', type: 'string' },
      { name: 'net', type: 'int' },
      { name: 'gross', type: 'int', generated: 'net * 2' },
    ],
    foreignKeys: [{ column: 'buyer', references: { collection: 'people' } }],
  });
  await client.collection('orders').createIndex({ type: 'text', fields: ['buyer'] });
  await create({ name: 'cpu', model: 'timeseries' });
  await rows('INSERT { _key: "ada", email: "ada@x" } INTO people');
  await rows('INSERT { _key: "1", buyer: "ada", net: 1 } INTO orders');
});
afterAll(async () => {
  await client.close();
  await cli.stop();
  rmSync(folder, { recursive: true });
});

test('a dropped collection is restored with the writes that preceded the drop', async () => {
  expect((await run('backup schedule --every 1h')).out).toContain(
    'every 1h, a full backup every 1d, kept for 7d',
  );
  await expect
    .poll(async () => (await run('backup status')).out, patiently)
    .toMatch(/backup .* done/);
  await rows('INSERT { _key: "2", buyer: "ada", net: 2 } INTO orders');
  await client.tsPut({ collection: 'cpu', series: [{ tags: {}, times: [1000], values: [7] }] });
  expect((await run('restore --collection orders')).err).toContain('COLLECTION_EXISTS');
  await client.collection('orders').drop();

  const [, before] = /restore it as of (\S+Z)/.exec(
    (await run('restore --collection orders')).err,
  )!;
  const { out, err } = await run(`restore --collection orders --to ${before}`);
  expect([out, err]).toEqual([
    `orders: 2 records, as of ${before}\n`,
    expect.not.stringContaining('warning'),
  ]);
  await expect(rows('INSERT { buyer: "nobody" } INTO orders')).rejects.toMatchObject({
    code: 'FOREIGN_KEY_VIOLATION',
  });
  expect(await rows('FOR o IN orders SORT o.net RETURN o.gross')).toEqual([2, 4]);

  expect((await run(`restore --namespace default --as shop --to ${before}`)).code).toBe(0);
  expect(await rows('FOR p IN people FILTER p.email == "ada@x" RETURN p.email', 'shop')).toEqual([
    'ada@x',
  ]);
  expect(await client.namespace('shop').request('GET', '/collections/orders')).toMatchObject({
    indexes: expect.arrayContaining([expect.objectContaining({ type: 'text' })]),
  });
  expect(await client.namespace('shop').collection('people').indexes()).toContainEqual(
    expect.objectContaining({ name: 'plain', state: 'ready' }),
  );
  expect(await rows('FOR p IN cpu RETURN p.value', 'shop')).toEqual([7]);
  await expect(rows('INSERT { email: "ada@x" } INTO people', 'shop')).rejects.toMatchObject({
    code: 'UNIQUE_VIOLATION',
  });
  await expect(rows('REMOVE "ada" IN people', 'shop')).rejects.toMatchObject({
    code: 'FOREIGN_KEY_VIOLATION',
  });
  expect((await run('restore --all')).err).toContain('only into an empty cluster');
});

test('a foreign key that restored rows violate stays, as NOT VALID', async () => {
  const sql = async (script: string): Promise<void> => {
    for (const text of script.split(';')) await client.sql(text);
  };
  await sql(`CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE c (a int REFERENCES p, b int REFERENCES p);
    INSERT INTO p VALUES (1), (2); INSERT INTO c VALUES (1, 2)`);
  const before = new Date(Date.now() + 1).toISOString();
  const { id } = await client.backup();
  await expect.poll(async () => (await client.backupJob(id)).state, patiently).toBe('done');
  await sql('DROP TABLE c; DELETE FROM p WHERE id = 2');
  const { err } = await run(`restore --collection c --to ${before}`);
  await expect(sql('INSERT INTO c VALUES (3, 1)')).rejects.toThrow('c_a_fkey');
  expect(err).toContain('column b as NOT VALID');
  await expect(sql('ALTER TABLE c VALIDATE CONSTRAINT c_b_fkey')).rejects.toThrow('c_b_fkey');
  await expect(sql('INSERT INTO c VALUES (1, 3)')).rejects.toThrow('c_b_fkey');
});

test('a restore with a wrong root key, or of an altered or missing file, creates nothing', async () => {
  await run('backup schedule --off');
  await expect
    .poll(async () => (await run('backup status')).out, patiently)
    .not.toContain('running');
  expect((await run('backup run --full')).code).toBe(0);
  const keys = join(folder, 'other-keys');
  writeFileSync(keys, `${Buffer.alloc(32, 8).toString('base64')}\n`, { mode: 0o600 });
  const other = await startTestCli({ 'backup-target': target, 'encryption-keys': keys });
  onTestFinished(() => other.stop());
  const restore = async (): Promise<string> =>
    (await other.run(['restore', '--collection', 'people'])).err;
  expect(await restore()).toContain('ENCRYPTION_KEY_MISSING');

  const chain = join(target, readdirSync(target).sort().at(-1)!);
  const file = join(
    chain,
    readdirSync(chain).find((name) => name.includes('-shard-'))!,
  );
  const whole = readFileSync(file);
  writeFileSync(file, whole.toReversed());
  expect(await restore()).toMatch(/BACKUP_CORRUPT.*checksum/);
  rmSync(file);
  expect(await restore()).toMatch(/BACKUP_CORRUPT.*missing/);
  writeFileSync(file, whole);
  expect(await (await fetch(`${other.url}/collections`)).text()).not.toContain('people');
});

test('doctor and the metrics report failing backups until the target works again', async () => {
  const metrics = async (): Promise<string> => (await fetch(`${cli.url}/metrics`)).text();
  renameSync(target, `${target}.away`);
  writeFileSync(target, '');
  expect((await run('backup schedule')).err).toContain('BACKUP_TARGET_FAILED');
  expect((await run('backup run')).err).toContain('BACKUP_TARGET_FAILED');
  expect((await run('doctor')).out).toContain('The latest backup failed (BackupFailing)');
  expect(await metrics()).toContain('themis_backup_failing 1');

  rmSync(target);
  renameSync(`${target}.away`, target);
  await run('backup schedule --every 1s');
  await expect
    .poll(async () => (await run('backup list')).out, patiently)
    .toMatch(/Z +[1-9]\d* +[\d.]+kB +no\n$/);
  expect(await metrics()).toMatch(/^themis_backup_due_timestamp_seconds \d/m);
  expect((await run('backup verify')).out).toContain('All files are present and intact');
});

test.each([
  ['backup lst', 'no such action'],
  ['backup list --keep 1d', '--keep does not apply to list'],
  ['backup schedule --keep 7', 'Give a number with a unit'],
  ['restore --namespace _system', 'is reserved'],
  ['restore ./backups --collection orders', 'leave out the target'],
])('%s is refused', async (line, why) => {
  expect((await run(line)).err).toContain(why);
});
