import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLog } from '@themisdb/base';
import { ThemisClient } from '@themisdb/client';
import {
  makeConfig,
  open,
  startServer,
  type EmbeddedDatabase,
  type RunningServer,
} from '@themisdb/server';
import { main } from '../bin/main.ts';

// These tests back up a shop's database while purchases are being made. They then change the data, take
// another backup, and restore the backups.

const folder = mkdtempSync(join(tmpdir(), 'themis-backup-'));
const target = join(folder, 'backup');
let server: RunningServer;
let client: ThemisClient;

beforeAll(async () => {
  const config = makeConfig({ port: 0, data: join(folder, 'data'), 'cluster.shards': 3 });
  server = await startServer(config, { log: silentLog });
  client = new ThemisClient({ url: server.url });
  await client.createCollection({ name: 'users' });
  await client.request('POST', '/collections/users/indexes', {
    json: { fields: ['email'], unique: true },
  });
  await client.createCollection({ name: 'knows', type: 'edge' });
  await client.createCollection({
    name: 'products',
    model: 'relational',
    columns: [
      { name: 'sku', type: 'string', unique: true },
      { name: 'stock', type: 'int', notNull: true },
    ],
  });
  await client
    .query(
      'FOR i IN 1..5000 INSERT { _key: CONCAT("u", i), email: CONCAT(i, "@x"), n: i } INTO users',
    )
    .all();
  await client
    .query('FOR i IN 1..10 INSERT { _from: "users/u1", _to: CONCAT("users/u", i + 1) } INTO knows')
    .all();
  await client.query('INSERT { _key: "chair", sku: "c1", stock: 5 } INTO products').all();
  await client.createCollection({ name: 'cpu', model: 'timeseries' });
  await client.tsPut({
    collection: 'cpu',
    series: [{ tags: { host: 'a1' }, times: [1000, 2000, 3000], values: [1, 2, 3] }],
  });
  const orders = await client.createCollection({ name: 'orders', shardKey: 'tenant' });
  for (const key of ['a:1', 'a:2']) await orders.put(key, { tenant: 'a' });
  await client.namespace('other').createCollection({ name: 'notes' });
  await client.namespace('other').collection('notes').put('a', { text: 'ä\n"€"' });
});
afterAll(async () => {
  await client.close();
  await server.stop();
  rmSync(folder, { recursive: true });
});

async function run(
  ...args: readonly string[]
): Promise<{ code: number; out: string; err: string }> {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const code = await main(args, {
    stdin: Readable.from([]),
    stdout,
    stderr,
    isInTerminal: false,
    isOutTerminal: false,
    isErrTerminal: false,
    width: 100,
    hasColor: false,
    variables: { THEMIS_URL: server.url },
  });
  stdout.end();
  stderr.end();
  return { code, out: await text(stdout), err: await text(stderr) };
}

function filesIn(path: string): string[] {
  return readdirSync(path, { recursive: true, encoding: 'utf8' }).sort();
}

async function restored(name: string, ...flags: readonly string[]): Promise<EmbeddedDatabase> {
  const data = join(folder, name);
  const { code, err } = await run('restore', target, '--data', data, ...flags);
  expect([code, err.replaceAll(/^(building index .*|.*documents.*)\n/gm, '')]).toEqual([0, '']);
  return open(data, { log: silentLog });
}

const shop = `RETURN {
  users: COUNT(FOR u IN users RETURN 1),
  changed: DOCUMENT("users/u2").n,
  found: (FOR u IN users FILTER u.email == "7@x" RETURN u._key),
  friends: COUNT(FOR k IN knows FILTER k._from == "users/u1" RETURN 1),
  stock: DOCUMENT("products/chair").stock,
  load: (FOR p IN cpu RETURN [p.host, p.time, p.value])
}`;

test('full backups are consistent, incremental ones hold the changes, and both restore', async () => {
  let isOver = false;
  let bought = 0;
  const buying = (async () => {
    while (!isOver) {
      await client.transaction(async (tx) => {
        await tx.collection('users').put(`b${bought}`, { email: `b${bought}` });
        await tx.collection('knows').insert({ _from: `users/b${bought}`, _to: 'users/u1' });
      });
      bought++;
    }
  })();
  const first = await run('backup', target);
  isOver = true;
  await buying;
  expect(first.out).toMatch(/^full backup: [\d,]+ documents, .*, as of 20/);

  await client.query('FOR i IN 3001..5000 REMOVE CONCAT("u", i) IN users').all();
  await client.collection('users').patch('u2', { n: -2 });
  await client.delete('orders/a:1');
  await client.query('FOR p IN cpu FILTER p.value == 2 REMOVE p IN cpu').all();
  const pointInTime = new Date().toISOString();
  await new Promise((resolve) => setTimeout(resolve, 5));
  await client.collection('products').patch('chair', { stock: 4 });
  await client.createCollection({ name: 'later' });
  await client.collection('later').put('x', {});
  const second = await run('backup', target);
  expect(second.out).toMatch(/^incremental backup: 2,\d+ changes/);

  const now = await restored('now');
  const load = [
    ['a1', 1000, 1],
    ['a1', 3000, 3],
  ];
  const all = { users: 3000 + bought, changed: -2, found: ['u7'], friends: 10, stock: 4, load };
  expect(await now.query(shop).first()).toEqual(all);
  // Each buyer and the buyer's edge were inserted in one transaction, so no edge may lack its buyer.
  const alone = 'FOR k IN knows FILTER DOCUMENT(k._from) == null RETURN k';
  expect(await now.query(alone).all()).toEqual([]);
  const urn = (await client.collection('users').get('u7'))!['_urn'];
  expect((await now.collection('users').get('u7'))!['_urn']).toBe(urn);
  await expect(now.collection('users').put('z', { email: '7@x' })).rejects.toMatchObject({
    code: 'UNIQUE_VIOLATION',
  });
  await expect(now.collection('products').put('z', { sku: 'c2' })).rejects.toMatchObject({
    code: 'SCHEMA_VIOLATION',
  });
  const tenantUrns = 'FOR o IN orders FILTER o.tenant == "a" RETURN o._urn';
  expect(await now.query(tenantUrns).all()).toEqual([(await client.get('orders/a:2'))!._urn]);
  const notes = now.inNamespace('other').collection('notes');
  expect(await notes.get('a')).toMatchObject({ text: 'ä\n"€"' });
  expect((await now.collections()).map(({ name }) => name)).toContain('later');
  await now.close();

  // Restore into two shards, although the original database had three.
  const then = await restored('then', '--to', pointInTime, '--shards', '2');
  expect(await then.query(shop).first()).toEqual({
    ...all,
    stock: 5,
  });
  expect((await then.collections()).map(({ name }) => name)).not.toContain('later');
  await then.close();
});

test('a damaged header, a missing file and an occupied target are rejected before anything is written', async () => {
  const file = join(
    target,
    filesIn(target).find((name) => name.includes('full'))!,
  );
  const whole = readFileSync(file);
  const broken = Buffer.from(whole);
  broken[100]! ^= 1;
  writeFileSync(file, broken);
  const data = join(folder, 'never');
  expect((await run('restore', target, '--data', data)).err).toContain('its checksum differs');
  expect((await run('backup', 'verify', target)).err).toContain('BACKUP_CORRUPT');
  rmSync(file);
  expect((await run('restore', target, '--data', data)).err).toContain(`${file} is missing`);
  expect((await run('backup', target)).err).toContain('is missing or truncated');
  writeFileSync(file, whole);
  expect((await run('backup', 'verify', target)).out).toContain('Verified 2 backups');
  expect((await run('backup', 'list', target)).out).toMatch(/Z +1 +[\d.]+kB +no\n$/);
  const early = await run('restore', target, '--data', data, '--to', '2001-01-01');
  expect(early.err).toContain('the oldest full backup is from 20');
  const taken = await run('restore', target, '--data', join(folder, 'now'));
  expect([taken.code, taken.err]).toEqual([1, expect.stringContaining('is not empty')]);
  expect((await run('restore', folder, '--data', data)).err).toContain(
    `there is no backup in ${folder};`,
  );
  expect((await run('backup', file)).err).toContain('BACKUP_TARGET_FAILED');
  expect(readdirSync(folder)).not.toContain('never');
});

test('restores time series created after the full backup', async () => {
  await client.collection('users').truncate();
  await client.collection('users').put('last', { email: 'last' });
  await run('backup', target, '--full');
  await client.createCollection({ name: 'disk', model: 'timeseries' });
  await client.tsPut({ collection: 'disk', series: [{ tags: {}, times: [1000], values: [7] }] });
  expect((await run('backup', target)).out).toContain('incremental backup: 1 change');
  const database = await restored('series');
  expect(await database.query('FOR p IN disk RETURN p.value').all()).toEqual([7]);
  await database.close();
});

test('point-in-time recovery restores a dropped collection with its indexes', async () => {
  await client.collection('later').put('y', {});
  const pointInTime = new Date().toISOString();
  await new Promise((resolve) => setTimeout(resolve, 5));
  await client.collection('users').drop();
  // Create a unique index that the documents would have violated at the time to which we restore.
  await client.collection('later').put('y', { n: 1 });
  await client.collection('later').createIndex({ fields: ['n'], unique: true });
  await run('backup', target);
  const database = await restored('undropped', '--to', pointInTime);
  await expect(database.collection('users').put('z', { email: 'last' })).rejects.toMatchObject({
    code: 'UNIQUE_VIOLATION',
  });
  await database.close();
});

test('refuses a target time that the backup does not reach', async () => {
  const { out, err } = await run(
    'restore',
    target,
    '--data',
    join(folder, 'far'),
    '--to',
    '2999-01-01',
  );
  expect(out).toBe('');
  expect(err).toContain('does not have the changes from 20');
});

test('a backup is private to its owner, and can be encrypted', async () => {
  const [secret, good, bad] = ['secret', 'good', 'bad'].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  writeFileSync(good, 'correct horse battery\n', { mode: 0o600 });
  writeFileSync(bad, 'another horse battery\n', { mode: 0o600 });
  expect((await run('backup', secret, '--passphrase-file', good)).code).toBe(0);
  const modes = ['', ...filesIn(secret)].map((name) => statSync(join(secret, name)).mode & 0o777);
  if (process.platform !== 'win32') expect(modes).toEqual([0o700, 0o700, 0o600, 0o600, 0o600]);
  expect((await run('backup', secret)).err).toContain('is encrypted');
  const restore = ['restore', secret, '--data', join(folder, 'decrypted'), '--passphrase-file'];
  expect((await run(...restore, bad)).err).toContain('the passphrase is wrong');
  expect((await run(...restore, good)).code).toBe(0);
}, 60_000);

test('no server starts on a folder whose restore failed', async () => {
  const [file, data] = [join(folder, 'cut.jsonl'), join(folder, 'half')];
  const whole = await text(client.streamBackup({}));
  writeFileSync(file, whole.slice(0, whole.indexOf('{"$end"')));
  expect((await run('restore', file, '--data', data)).err).toContain('BACKUP_CORRUPT');
  await expect(open(data)).rejects.toMatchObject({ code: 'RESTORE_INCOMPLETE' });
});

test('a partial backup is refused before its folder is created, unless that is accepted', async () => {
  const file = join(folder, 'partial.jsonl');
  const omitted = { shards: [2], collections: Array.from({ length: 100 }, (_, id) => id) };
  const whole = await text(client.streamBackup({}));
  writeFileSync(file, whole.replace('"kind"', `"omitted":${JSON.stringify(omitted)},"kind"`));
  const restore = ['restore', file, '--data', join(folder, 'partial')];
  expect((await run(...restore)).err).toContain('accept that with themisdb restore --partial');
  expect(await run(...restore, '--partial')).toMatchObject({
    code: 0,
    err: expect.stringContaining('may be missing'),
  });
});
