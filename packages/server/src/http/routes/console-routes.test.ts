import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestServer, type TestServer } from '../../testing/test-server.ts';

const password = 'correct horse';
const root = { headers: { authorization: `Basic ${btoa(`root:${password}`)}` } };
let server: TestServer;

beforeAll(async () => {
  server = await startTestServer({ 'limits-password-cost': '10' });
  const grants = {
    root: { role: 'admin', namespaces: ['*'] },
    anna: { role: 'editor', namespaces: ['default'], collections: ['orders'] },
  };
  for (const [name, grant] of Object.entries(grants))
    await server.send('POST', '/api/admin/users', {
      ...root,
      json: { name, password, grants: [grant] },
    });
});
afterAll(() => server.stop());

test('a browser signs in with a password, also while it holds the cookie of an ended session', async () => {
  const json = { user: 'anna', password };
  expect(
    (await server.send('POST', '/auth/session', { json: { ...json, password: 'x' } })).status,
  ).toBe(401);
  const first = await server.send('POST', '/auth/session', { json });
  const headers = {
    cookie: first.headers['set-cookie']![0]!.split(';')[0]!,
    origin: server.url,
    'sec-fetch-site': 'same-origin',
  };
  expect((await server.send('GET', '/collections', { headers })).status).toBe(200);
  await server.send('POST', '/auth/logout', { headers });
  const refused = await server.send('GET', '/collections', { headers });
  expect([refused.status, refused.headers['www-authenticate']]).toEqual([
    401,
    'Bearer realm="ThemisDB"',
  ]);
  expect((await server.send('POST', '/auth/session', { json, headers })).status).toBe(200);
});

test('the server lists the permissions of a user per collection', async () => {
  const ask = (path: string) => server.send('GET', `/api/admin/users/${path}`, root);
  expect((await ask('anna/permissions?collection=orders')).json.permissions).toContain(
    'entity:write',
  );
  expect((await ask('anna/permissions?collection=salaries')).json.permissions).toEqual([]);
  expect((await ask('nobody/permissions')).code).toBe('USER_NOT_FOUND');
  expect((await server.send('GET', '/auth/permissions')).json.permissions).toEqual([]);
});

test('the audit log is searched newest first, and records completed backups', async () => {
  const search = async (query: string) =>
    (await server.send('GET', `/api/admin/audit/search?${query}`, root)).json;
  const newest = await search('event=ACCESS_CHANGED&limit=1');
  expect(newest).toMatchObject({ entries: [{ change: { name: 'anna' } }], has_more: true });
  expect(newest.fault).toBeUndefined();
  expect(await search(`event=ACCESS_CHANGED&before=${newest.entries[0].n}`)).toMatchObject({
    entries: [{ change: { name: 'root' } }],
    has_more: false,
  });
  expect((await search('text=EDITOR')).entries).toEqual(newest.entries);

  const { text } = await server.send('GET', '/api/admin/backup', root);
  expect((await search('event=BACKUP_COMPLETED')).entries).toMatchObject([
    { kind: 'full', bytes: Buffer.byteLength(text) },
  ]);
});
