import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { crc32, inflateRawSync } from 'node:zlib';
import { ThemisClient } from '@themisdb/client';
import { longTest } from '@themisdb/testing/effort';
import pg from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestCli, type TestCli } from '../testing/cli.ts';

const query = 'FOR f IN flights FILTER f.destination == "SECRET7" AND @tag IN f.tags RETURN f';
let cli: TestCli;
let client: ThemisClient;

beforeAll(async () => {
  cli = await startTestCli({
    'query-slow-ms': 0,
    'encryption-keys-command': `node -p "'${btoa('SECRET'.repeat(6).slice(0, 32))}'"`,
  });
  client = new ThemisClient({ url: cli.url });
  await client.createCollection({ name: 'flights' });
  await client
    .query(
      'FOR n IN 1..2000 INSERT { destination: CONCAT("SECRET", n % 100), tags: ["SECRET"] } INTO flights',
    )
    .all();
});
afterAll(async () => {
  await client.close();
  await cli.stop();
});

/** Reads the files of an archive through its central directory. */
function unzip(zip: Buffer): Map<string, string> {
  const files = new Map<string, string>();
  let at = zip.readUInt32LE(zip.length - 6);
  for (let left = zip.readUInt16LE(zip.length - 12); left > 0; left--) {
    const nameLength = zip.readUInt16LE(at + 28);
    const start = zip.readUInt32LE(at + 42) + 30 + nameLength;
    const data = inflateRawSync(zip.subarray(start, start + zip.readUInt32LE(at + 20)));
    expect(crc32(data)).toBe(zip.readUInt32LE(at + 16));
    files.set(zip.toString('utf8', at + 46, at + 46 + nameLength), data.toString());
    at += 46 + nameLength;
  }
  return files;
}

test('a slow query is found afterwards, and the advised command repairs it', longTest, async () => {
  await cli.run(['statements', '--reset']);
  expect(await cli.run(['statements'])).toMatchObject({
    out: 'No statements are recorded in the namespace default.\n',
    err: 'To include other namespaces, add --all-namespaces.\n',
  });
  await client.query(query, { tag: 'SECRET' }).all();
  expect((await cli.run(['slow-queries'])).out).toContain('rows: 2,000 read, 20 returned');
  const { out } = await cli.run(['statements']);
  expect(out).toContain('FOR f IN flights FILTER f.destination == ? AND @tag IN f.tags RETURN f\n');
  expect(out).toContain('scan flights: full scan, filtered');
  const advised = /themisdb (create-index .*)/.exec(out)![1]!;
  expect(advised).toBe("create-index flights destination 'tags[*]'");
  expect((await cli.run(advised.replaceAll("'", '').split(' '))).out).toMatch(
    / of flights is ready/,
  );
  expect((await cli.run(['statements'])).out).not.toContain('advice');
  await client.query(query, { tag: 'SECRET' }).all();
  expect((await cli.run(['slow-queries', '--limit', '1'])).out).toContain(
    'rows: 20 read, 20 returned',
  );
});

test(
  'a slow SQL statement gets advice, which reveals no rare key of a JSON value',
  longTest,
  async () => {
    await client.sql('CREATE TABLE trips (id int PRIMARY KEY, driver int, extra jsonb)');
    await client.sql('INSERT INTO trips SELECT n, n % 100 FROM generate_series(1, 1200) n');
    await cli.run(['statements', '--reset']);
    const select = 'SELECT id FROM trips WHERE Driver = 7';
    await client.sql(select);
    await client.sql("SELECT id FROM trips WHERE extra ->> 'SECRET' = 'a'");
    const { out } = await cli.run(['statements']);
    expect(out.match(/CREATE INDEX .*|SECRET/g)).toEqual(['CREATE INDEX ON trips (driver);']);
    await client.sql('CREATE INDEX ON trips (driver);');
    await client.sql(select);
    expect((await cli.run(['slow-queries', '--limit', '1'])).out).toContain('12 read, 12 returned');
    expect((await cli.run(['statements', '--unused-indexes'])).out).not.toContain('trips');
    await client.sql('DROP TABLE trips');
  },
);

test('an index is reported as unused until a statement uses it, unless it enforces a constraint', async () => {
  await client.createCollection({ name: 'crew' });
  for (const json of [
    { fields: ['base'], name: 'by_base' },
    { fields: ['badge'], unique: true },
  ])
    await client.request('POST', '/collections/crew/indexes', { json });
  await client.query('FOR n IN 1..200 INSERT { base: n, badge: n } INTO crew').all();
  const unused = async (): Promise<unknown> =>
    (await cli.run(['statements', '--unused-indexes', '-A'])).out.match(/default\/crew +\S+/g);
  expect(await unused()).toEqual([expect.stringContaining('by_base')]);
  await client.query('FOR c IN crew FILTER c.base == 7 RETURN c').all();
  expect(await unused()).toBeNull();
  await client.collection('crew').drop();
});

test('sizes lists collections, shards and nodes', async () => {
  const { code, out } = await cli.run(['sizes']);
  expect(code).toBe(0);
  expect(out).toMatch(/default\/flights +2,000 +[\d.]+kB[^]*shard-001 +2,000[^]*node +replicas/);
  expect((await cli.run(['topology', '--sizes'])).out).toMatch(
    /^ +shard .*\n +shard-001 +2,000[^]*disk free/,
  );
  expect((await cli.run(['sizes', '-n', 'other'])).out).not.toContain('flights');
});

test('doctor exits with 0 for a healthy server, and with 1 if there is none', async () => {
  expect(await cli.run(['doctor'])).toMatchObject({
    code: 0,
    out: '1 of 1 node up, 1 of 1 shard with a leader.\nNo problems found.\n',
  });
  expect((await cli.run(['doctor', '--url', 'http://127.0.0.1:1'])).code).toBe(1);
});

test('debug zip has the diagnostics, but no secret and no user data', async () => {
  await client.query(query, { tag: 'SECRET' }).all();
  const path = join(cli.folder, 'debug.zip');
  expect(await cli.run(['debug', 'zip', path])).toMatchObject({ code: 0, err: '' });
  const files = unzip(readFileSync(path));
  expect(files.get('statements.json')).toContain('f.destination == ?');
  expect(files.get('nodes/1/metrics.txt')).toContain('collection="flights"} 2000');
  expect(files.get('nodes/1/log.jsonl')).toContain('"slow query"');
  expect(JSON.parse(files.get('nodes/1/settings.json')!)).toMatchObject({
    'query.slowMs': 0,
    encryptionKeysCommand: '(redacted)',
  });
  expect([...files.values()].join()).not.toMatch(new RegExp(`SECRET|${btoa('SECRET')}`));
  if (process.platform !== 'win32') expect(statSync(path).mode & 0o077).toBe(0);
  expect((await cli.run(['debug', 'zip', path])).err).toContain('it exists already');
});

test('sessions shows the blocker of a statement, and terminates it', async () => {
  const [holder, waiter] = ['holder', 'waiter'].map((name) =>
    new pg.Client({
      host: '127.0.0.1',
      port: Number(new URL(cli.url).port),
      user: name,
      database: 'postgres',
    }).on('error', () => undefined),
  );
  for (const each of [holder!, waiter!]) await each.connect();
  const { rows } = await holder!.query<{ pid: number }>(
    'SELECT pg_backend_pid() AS pid, pg_advisory_lock(1)',
  );
  const pid = String(rows[0]!.pid);
  const waiting = waiter!.query('SELECT pg_advisory_lock(1)');
  await expect
    .poll(async () => (await cli.run(['sessions'])).out, { timeout: 60_000 })
    .toMatch(
      new RegExp(
        `${pid} .* holder .* idle .*\n.* waiter .* waiting for advisory lock .* ${pid} +SELECT`,
      ),
    );
  expect((await cli.run(['sessions', '--cancel', '7'])).err).toContain('there is no SQL session');
  expect((await cli.run(['sessions', '--terminate', pid])).out).toBe(
    `Session ${pid} was terminated.\n`,
  );
  await waiting;
  await waiter!.end();
});
