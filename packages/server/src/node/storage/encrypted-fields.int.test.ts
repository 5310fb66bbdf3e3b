import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { until } from '@themisdb/testing/until';
import { filesWith } from '../../testing/files-with.ts';
import { restoreInto } from './restore.ts';
import { startTestServer, type TestResponse, type TestServer } from '../../testing/test-server.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-encrypted-'));
const keys = join(folder, 'keys');
const key = (n: number): string => `${Buffer.alloc(32, n).toString('base64')}\n`;
const secrets = Array.from({ length: 500 }, (_, n) => `secret-${n}@example.org`);
let server: TestServer;

const start = (more: object = { 'encryption-keys': keys }): Promise<TestServer> =>
  startTestServer({ engine: 'rocksdb', data: join(folder, 'data'), ...more });
const post = (path: string, json: object, headers = {}): Promise<TestResponse> =>
  server.send('POST', path, { json, headers });

beforeAll(async () => {
  writeFileSync(keys, key(1), { mode: 0o600 });
  server = await start();
  const fields = { email: ['equality'], '*': [] };
  const made = await post('/collections', { name: 'users', encryption: { fields } });
  expect(made.json, made.text).toMatchObject({ encryption: { fields } });
  const index = { fields: ['email'], unique: true };
  expect((await post('/collections/users/indexes', index)).json).toMatchObject(index);
});
afterAll(async () => {
  await server.stop();
  rmSync(folder, { recursive: true });
});

test('encrypted values are found by index and appear in no file', async () => {
  const query = 'FOR e IN @emails INSERT { email: e, note: CONCAT("note of ", e) } INTO users';
  const written = await post(
    '/query/aql',
    { query: `${query} RETURN NEW`, params: { emails: secrets } },
    { 'idempotency-key': 'once' },
  );
  expect(written.status, written.text).toBe(200);
  const find = 'FOR u IN users FILTER u.email == @email RETURN u.note';
  const found = await server.aql(find, { email: secrets[7] });
  expect(found.json.results).toEqual([`note of ${secrets[7]}`]);
  expect(found.json.stats.scannedFull).toBe(0);
  expect((await post('/entity/users', { email: secrets[7] })).code).toBe('UNIQUE_VIOLATION');
  const backup = await server.send('GET', '/api/admin/backup');
  expect(backup.text).toContain('$encrypted');
  expect(backup.text).not.toMatch(/secret-\d/);
  expect((await server.send('GET', '/changefeed')).text).not.toMatch(/secret-\d/);
  const token = 'FOR u IN users FILTER u.email == @email RETURN u.email["$eq"]';
  expect((await server.aql(token, { email: secrets[7] })).json.results).toEqual([null]);
  const tooLong = '41526374859607182930415';
  const imported = await server.send('POST', '/collections/users/import', {
    body: `{"card":${tooLong}}\n{"email":"${secrets[7]}"}`,
    headers: { 'content-type': 'application/x-ndjson', 'idempotency-key': 'import' },
  });
  expect(imported.text).toContain(tooLong);

  await server.stop();
  expect(filesWith(join(folder, 'data'), tooLong)).toEqual([]);
  expect(filesWith(join(folder, 'data'), 'secret-')).toEqual([]);
  expect(filesWith(join(folder, 'data'), '$encrypted')).not.toEqual([]);
  server = await start();
  expect((await server.aql(find, { email: secrets[7] })).json.results).toHaveLength(1);
});

test('prefix and range searches need no full scan', async () => {
  const encryption = { fields: { name: ['prefix'], age: ['range'] } };
  await post('/collections', { name: 'people', encryption });
  await server.aql('FOR n IN 100..299 INSERT { name: CONCAT("n", n), age: n } INTO people');
  for (const field of ['name', 'age'])
    await post('/collections/people/indexes', { fields: [field] });
  for (const filter of ['p.name LIKE "n12%"', 'p.age >= 120 AND p.age <= 129']) {
    const { results, stats } = (await server.aql(`FOR p IN people FILTER ${filter} RETURN 1`)).json;
    expect([results.length, stats.scannedFull]).toEqual([10, 0]);
    expect(stats.scannedIndex).toBeLessThan(200);
  }
  const unique = await post('/collections/people/indexes', { fields: ['age'], unique: true });
  expect(unique.code).toBe('INVALID_INDEX');
});

test('the list of keyrings shows a table by its name in SQL', async () => {
  const query = `CREATE TABLE "bank cards" (pin text) WITH (encryption = '{"fields": {"pin": []}}')`;
  const made = await post('/query/sql', { query });
  expect(made.status, made.text).toBe(200);
  expect((await server.send('GET', '/api/admin/encryption')).text).toContain('"bank cards"');
  await post('/query/sql', { query: 'DROP TABLE "bank cards"' });
});

test('the hits of a search are decrypted', async () => {
  await post('/collections', { name: 'notes', encryption: { fields: { author: [] } } });
  await post('/collections/notes/indexes', { type: 'text', fields: ['text'] });
  await post('/entity/notes', { author: 'ada', text: 'engines' });
  const { json } = await server.aql(
    'FOR n IN notes FILTER FULLTEXT(n.text, "engine") RETURN n.author',
  );
  expect([json.results, json.stats.scannedFull]).toEqual([['ada'], 0]);
});

test(
  'a key rotation resumes after a restart, after which the old root key is not needed',
  longTest,
  async () => {
    const versions = async (): Promise<Set<number | undefined>> => {
      const { text } = await server.send('GET', '/api/admin/backup');
      const all = [...text.matchAll(/"\$encrypted":"(.{4})/g)];
      return new Set(all.map(([, start]) => Buffer.from(start!, 'base64url')[0]));
    };
    expect(await versions()).toEqual(new Set([1]));
    const full = (await server.send('GET', '/api/admin/backup')).text;
    // Key rotation must also re-encrypt entities that violate a schema added after they were written.
    const schema = { rule: { required: ['missing'] }, level: 'moderate' };
    expect((await server.send('PATCH', '/collections/people', { json: { schema } })).status).toBe(
      200,
    );
    writeFileSync(keys, key(1) + key(2));
    expect((await post('/api/admin/encryption/rotate', { namespace: 'default' })).status).toBe(200);
    await server.stop();
    writeFileSync(keys, key(2));
    server = await start();
    let writes = 0;
    const count =
      'FOR u IN users FILTER u.email == @email UPDATE u WITH { n: u.n + 1 } IN users RETURN NEW.n';
    const writeWhileRewriting = async (): Promise<string> => {
      const status = (await server.send('GET', '/api/admin/encryption')).text;
      if (!status.includes('rewriting')) return status;
      const { json, text } = await server.aql(count, { email: secrets[9] });
      expect(json.results, text).toEqual([++writes]);
      return status;
    };
    await until(writeWhileRewriting, (status) => !status.includes('rewriting'), { pauseMs: 50 });
    expect(await versions()).toEqual(new Set([2]));

    const since = /"to":"([^"]+)"/.exec(full)![1];
    const later = (await server.send('GET', `/api/admin/backup?after=${since}`)).text;
    const data = join(folder, 'rotated');
    const parts = [full, later].map((part) => () => Readable.from([Buffer.from(part)]));
    await restoreInto(data, parts);
    const copy = await start({ data, 'encryption-keys': keys });
    const emails = await copy.aql('FOR u IN users RETURN u.email');
    await copy.stop();
    expect(emails.json.results.sort()).toEqual(secrets.toSorted());

    // Restore to a point before the key rotation. The entities were then indexed with the first key,
    // although the later backup lists only the new key as being in use.
    const upTo: string = JSON.parse(full.split('\n', 1)[0]!).$backup.version;
    await restoreInto(`${data}-early`, parts, { upTo });
    const early = await start({ data: `${data}-early`, 'encryption-keys': keys });
    const found = await early.aql(count, { email: secrets[8] });
    await early.stop();
    expect(found.json.results).toEqual([1]);
  },
);

test(
  'destroying the keys of a tenant erases its data, and destroying its root key erases its backups',
  longTest,
  async () => {
    const headers = { 'x-themis-namespace': 'tenant' };
    const read = (from: TestServer): Promise<TestResponse> =>
      from.send('GET', '/entity/notes/a', { headers });
    writeFileSync(keys, `${key(2)}tenant ${key(3)}`);
    await post('/collections', { name: 'notes', encryption: { fields: { '*': [] } } }, headers);
    const written = await post('/entity/notes', { _key: 'a', text: 'secret-note' }, headers);
    expect((await read(server)).text).toContain('secret-note');
    const backup = Buffer.from((await server.send('GET', '/api/admin/backup')).text);

    expect((await post('/api/admin/encryption/destroy', { namespace: 'tenant' })).status).toBe(200);
    const earlier = {
      query: 'FOR n IN notes RETURN n',
      options: { asOf: written.headers['x-themis-commit-token'] },
    };
    const refused = [
      await read(server),
      await post('/query/aql', earlier, headers),
      await post('/entity/notes', { text: 'new' }, headers),
    ];
    expect(refused.map(({ code }) => code)).toEqual(Array(3).fill('ENCRYPTION_KEY_DESTROYED'));

    writeFileSync(keys, key(2));
    const data = join(folder, 'erased');
    await restoreInto(data, [() => Readable.from([backup])]);
    const copy = await start({ data, 'encryption-keys': keys });
    const [his, others] = [
      await read(copy),
      await copy.aql('FOR u IN users LIMIT 1 RETURN u.email'),
    ];
    await copy.stop();
    expect(his.code).toBe('ENCRYPTION_KEY_MISSING');
    expect(others.text).toContain('secret-');
  },
);

test(
  'a restored backup is read with the same keys, and an import is encrypted, too',
  longTest,
  async () => {
    const backup = Buffer.from((await server.send('GET', '/api/admin/backup')).text);
    const restored = join(folder, 'restored');
    await restoreInto(restored, [() => Readable.from([backup])]);
    const copy = await start({ data: restored, 'encryption-keys': keys });
    const find = 'FOR u IN users FILTER u.email == @email RETURN u.note';
    const found = await copy.aql(find, { email: secrets[3] });
    const rows = '{"_key": "new", "email": "secret-new@example.org"}\n';
    const headers = { 'content-type': 'application/x-ndjson' };
    const imported = await copy.send('POST', '/collections/users/import', { body: rows, headers });
    const again = await copy.send('GET', '/api/admin/backup');
    await copy.stop();
    expect(found.json.results).toEqual([`note of ${secrets[3]}`]);
    expect(imported.status, imported.text).toBe(200);
    expect(again.text).toContain('"new"');
    expect(again.text).not.toMatch(/secret-/);
  },
);

test('without the key, encrypted data can be neither read nor written, and other data is unaffected', async () => {
  await server.stop();
  server = await start({});
  const refused = [
    await server.aql('FOR u IN users RETURN u'),
    await server.aql('FOR u IN users FILTER u.email == "a" RETURN u'),
    await post('/entity/users', { email: 'a' }),
  ];
  expect(refused.map(({ code }) => code)).toEqual(Array(3).fill('ENCRYPTION_KEY_MISSING'));
  expect((await post('/collections', { name: 'plain' })).status).toBe(201);
  expect((await post('/entity/plain', { n: 1 })).status).toBe(201);
});

test('keys that cannot be used are refused at the start', async () => {
  const other = join(folder, 'other');
  writeFileSync(other, key(1));
  chmodSync(other, 0o644);
  await expect(start({ 'encryption-keys': other })).rejects.toThrow(/chmod 600/);
  const command = { 'encryption-keys-command': 'echo secret' };
  await expect(start(command)).rejects.toThrow(/line 1 is not a key of 32 bytes/);
  const failing = { 'encryption-keys-command': 'exit 3' };
  await expect(start(failing)).rejects.toThrow(/the command failed \(status 3\)/);
});
