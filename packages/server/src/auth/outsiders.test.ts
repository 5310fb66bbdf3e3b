import { Users } from '@themisdb/auth';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { makeConfig } from '../config/config.ts';
import { startTestIssuer } from '@themisdb/testing/oidc-issuer';
import { startTestServer, type TestResponse, type TestServer } from '../testing/test-server.ts';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';

const { issuer, tokenWith, wrongTokens, close } = await startTestIssuer();
const origin = 'https://app.example';
const root = { authorization: `Basic ${btoa('root:correct horse')}` };
let server: TestServer;

const asRoot = (method: string, path: string, json?: object): Promise<TestResponse> =>
  server.send(method, path, { json, headers: root });
const withToken = (
  token: string,
  method: string,
  path: string,
  json?: object,
): Promise<TestResponse> =>
  server.send(method, path, { json, headers: { authorization: `Bearer ${token}` } });
const everywhere = (role: string): object[] => [{ role, namespaces: ['*'] }];

async function cookieBy(headers: Record<string, string>): Promise<string> {
  const { code } = (await server.send('POST', '/auth/codes', { headers })).json as { code: string };
  const session = await server.send('POST', '/auth/session', { json: { code } });
  return session.headers['set-cookie']![0]!.split(';')[0]!;
}

beforeAll(async () => {
  server = await startTestServer({
    'limits-password-cost': 10,
    'oidc-issuer': issuer,
    'oidc-audience': 'themis',
    'encryption-keys-command': `echo ${Buffer.alloc(32, 1).toString('base64')}`,
    origins: origin,
  });
  await asRoot('POST', '/api/admin/users', {
    name: 'root',
    password: 'correct horse',
    grants: everywhere('admin'),
  });
  await asRoot('POST', '/collections', {
    name: 'cards',
    encryption: { fields: { pin: ['equality'] } },
  });
  await asRoot('POST', '/collections/cards/indexes', { fields: ['pin'] });
  await asRoot('POST', '/query/aql', {
    query: 'FOR n IN 1..50 INSERT { _key: TO_STRING(n), pin: CONCAT("secret-", n) } INTO cards',
  });
  await asRoot('POST', '/api/admin/users', {
    name: 'anna',
    oidc: true,
    grants: everywhere('viewer'),
  });
});
afterAll(async () => {
  await server.stop();
  close();
});

describe('OIDC tokens', () => {
  test('an issuer turns authentication on before the first administrator exists', async () => {
    const fresh = await startTestServer({
      'limits-password-cost': 10,
      'oidc-issuer': issuer,
      'oidc-audience': 'themis',
      origins: origin,
    });
    onTestFinished(() => fresh.stop());
    const select = (headers = {}): Promise<TestResponse> =>
      fresh.send('POST', '/query/sql', { json: { query: 'SELECT 1' }, headers });
    const addRoot = (headers = {}): Promise<TestResponse> =>
      fresh.send('POST', '/api/admin/users', {
        json: { name: 'root', password: 'correct horse', grants: everywhere('admin') },
        headers,
      });
    for (const headers of [
      { authorization: `Bearer ${await tokenWith({})}` },
      { authorization: 'Bearer a.b.c' },
      { origin },
    ])
      expect([(await select(headers)).status, (await addRoot(headers)).status]).toEqual([401, 401]);
    expect((await select()).text).toContain('themisdb user add');
    expect(await outcomeOf(connectSql(fresh.running.port, { password: 'any' }))).toBe('28P01');
    expect([(await addRoot()).status, (await addRoot()).status]).toEqual([201, 401]);
    expect((await select(root)).status).toBe(200);
  });

  test('identify the user without granting permissions, and tolerate a minute of clock skew', async () => {
    const token = await tokenWith({ roles: ['admin'], nbf: Math.floor(Date.now() / 1000) + 60 });
    expect((await withToken(token, 'GET', '/entity/cards/1')).text).toContain('secret-1');
    expect((await withToken(token, 'GET', '/api/admin/users')).code).toBe('PERMISSION_DENIED');
    expect(
      (await server.send('POST', '/auth/login', { json: { user: 'anna', password: 'x' } })).status,
    ).toBe(401);
  });

  test('cannot log in as a later user with the same name and a password', async () => {
    const name = 'olga';
    await asRoot('POST', '/api/admin/users', { name, oidc: true, grants: everywhere('viewer') });
    const late = vi.spyOn(Users.prototype, 'addCode');
    onTestFinished(() => late.mockRestore());
    late.mockImplementationOnce(async function (this: Users, principal) {
      await asRoot('DELETE', `/api/admin/users/${name}`);
      await asRoot('POST', '/api/admin/users', { name, grants: everywhere('admin') });
      return this.addCode(principal);
    });
    const response = await withToken(await tokenWith({ sub: name }), 'POST', '/auth/codes');
    expect(response.text).toContain('no longer valid');
  });

  test('are accepted in the forms of Auth0, Cognito and Entra ID', async () => {
    const name = 'auth0|65f0/c1';
    await asRoot('POST', '/api/admin/users', { name, oidc: true, grants: everywhere('viewer') });
    const statusWith = async (claims: object): Promise<number> =>
      (await withToken(await tokenWith(claims), 'GET', '/auth/whoami')).status;
    const cognito = { aud: undefined, token_use: 'access', client_id: 'themis' };
    const groups = Array<string>(200).fill('0e5b7a52-6f0c-4c8e-9d55-3c1f0a7b2d94');
    for (const claims of [{ sub: name, aud: ['themis', 'userinfo'] }, cognito, { groups }])
      expect(await statusWith(claims)).toBe(200);
    for (const change of [{ client_id: 'other' }, { token_use: 'id' }, { aud: 'other' }])
      expect(await statusWith({ ...cognito, ...change })).toBe(401);
    await asRoot('DELETE', `/api/admin/users/${encodeURIComponent(name)}`);
    expect(await statusWith({ sub: name })).toBe(401);
  });

  test.each(['-Xy3_a', 'a'.repeat(255)])('can have the subject %s', async (name) => {
    await asRoot('POST', '/api/admin/users', { name, oidc: true, grants: everywhere('viewer') });
    expect((await withToken(await tokenWith({ sub: name }), 'GET', '/auth/whoami')).status).toBe(
      200,
    );
    await asRoot('DELETE', `/api/admin/users/${name}`);
  });

  test('create logins that end with them', async () => {
    const exp = Math.floor(Date.now() / 1000) + 900;
    const { code } = (await withToken(await tokenWith({ exp }), 'POST', '/auth/codes')).json;
    const { expires } = (await server.send('POST', '/auth/session', { json: { code } })).json;
    expect(Date.parse(expires)).toBe((exp + 60) * 1000);
  });

  test('are refused if anything is wrong with them', async () => {
    for (const [name, token] of Object.entries(await wrongTokens())) {
      expect([name, (await withToken(token, 'GET', '/collections')).code]).toEqual([
        name,
        'UNAUTHENTICATED',
      ]);
    }
  });
});

describe('cross-origin pages', () => {
  test('can read responses and errors if their origin is listed, but cannot use the cookie', async () => {
    const asked = await server.send('OPTIONS', '/query/aql', { headers: { origin } });
    const read = await server.send('GET', '/collections', { headers: { ...root, origin } });
    const byCookie = await server.send('GET', '/collections', {
      headers: { origin, cookie: await cookieBy(root) },
    });
    expect([asked.status, read.status, byCookie.status]).toEqual([204, 200, 401]);
    expect(asked.headers['access-control-allow-headers']).toContain('authorization');
    for (const { headers } of [asked, read, byCookie]) {
      expect(headers).toMatchObject({ 'access-control-allow-origin': origin, vary: 'origin' });
      expect(headers).not.toHaveProperty('access-control-allow-credentials');
    }
  });

  test.each(['null', `${origin}.evil`, 'http://app.example', `${origin}:8443`])(
    '%s is refused',
    async (other) => {
      for (const method of ['OPTIONS', 'GET']) {
        const { code, headers } = await server.send(method, '/collections', {
          headers: { ...root, origin: other },
        });
        expect([code, headers['access-control-allow-origin']]).toEqual([
          'HOST_NOT_ALLOWED',
          undefined,
        ]);
      }
    },
  );

  test('overly permissive settings are rejected', () => {
    for (const origins of ['*', 'null', 'https://*.example', `${origin}/`]) {
      expect(() => makeConfig({ origins })).toThrow(/is not an origin/);
    }
    expect(() => makeConfig({ 'oidc-issuer': origin })).toThrow(/oidc.audience/);
    expect(() => makeConfig({ 'oidc-issuer': 'http://id.example', 'oidc-audience': 'a' })).toThrow(
      /https/,
    );
  });
});

test('a change to a custom role applies at once, and a role in use cannot be removed', async () => {
  const path = '/api/admin/roles/support';
  const permissions = ['entity:read', 'query:run', 'changes:read'];
  await asRoot('PUT', path, { permissions: [...permissions, 'encrypted:read'] });
  const { id, key } = (
    await asRoot('POST', '/api/admin/api-keys', { user: 'root', grants: everywhere('support') })
  ).json;
  const ask = (query: string): Promise<TestResponse> =>
    withToken(key, 'POST', '/query/aql', { query, options: { batchSize: 1 } });
  const first = await ask('FOR c IN cards SORT c.pin RETURN c');
  const next = (): Promise<TestResponse> => withToken(key, 'POST', `/cursor/${first.json.cursor}`);
  expect((await next()).text).toContain('secret-');

  await asRoot('PUT', path, { permissions });
  expect((await next()).code).toBe('CURSOR_NOT_FOUND');
  for (const { text } of [
    await ask('FOR c IN cards RETURN c'),
    await withToken(key, 'GET', '/entity/cards/1'),
  ]) {
    expect([text.includes('$encrypted'), text.includes('secret-')]).toEqual([true, false]);
  }
  expect((await ask('FOR c IN cards FILTER c.pin == "secret-1" RETURN 1')).code).toBe(
    'PERMISSION_DENIED',
  );

  // A browser login created with the key inherits its permissions and its expiry.
  const headers = { cookie: await cookieBy({ authorization: `Bearer ${key}` }) };
  expect((await server.send('GET', '/api/admin/users', { headers })).status).toBe(403);
  expect((await asRoot('DELETE', path)).code).toBe('ROLE_IN_USE');
  await asRoot('DELETE', `/api/admin/api-keys/${id}`);
  expect((await server.send('GET', '/entity/cards/1', { headers })).status).toBe(401);
  expect((await asRoot('DELETE', path)).status).toBe(204);
  expect((await asRoot('DELETE', path)).code).toBe('ROLE_NOT_FOUND');
  expect((await asRoot('PUT', '/api/admin/roles/admin', { permissions })).code).toBe(
    'INVALID_FIELD',
  );
});

test('query:run and collection:read for one collection hold for all that may be read, and no others', async () => {
  await asRoot('PUT', '/api/admin/roles/asker', { permissions: ['query:run', 'collection:read'] });
  await asRoot('PUT', '/api/admin/roles/reader', { permissions: ['entity:read'] });
  for (const name of ['asked', 'readable']) await asRoot('POST', '/collections', { name });
  const grants = [
    { role: 'asker', namespaces: ['default'], collections: ['asked'] },
    { role: 'reader', namespaces: ['default'], collections: ['readable'] },
  ];
  const { key } = (await asRoot('POST', '/api/admin/api-keys', { user: 'root', grants })).json;
  for (const name of ['readable', 'asked', 'cards']) {
    const asked = await withToken(key, 'POST', '/query/aql', {
      query: `FOR d IN ${name} RETURN d`,
    });
    const seen = await withToken(key, 'GET', `/collections/${name}`);
    const code = name === 'readable' ? undefined : 'COLLECTION_NOT_FOUND';
    expect([name, asked.code, seen.code]).toEqual([name, code, code]);
  }
});

describe('a writer who may not decrypt', () => {
  const keyFor = async (grants: object[]): Promise<Record<string, string>> => {
    const { key } = (await asRoot('POST', '/api/admin/api-keys', { user: 'root', grants })).json;
    return { authorization: `Bearer ${key}` };
  };
  let headers: Record<string, string>;
  beforeAll(async () => {
    await asRoot('PUT', '/api/admin/roles/clerk', {
      permissions: ['entity:read', 'entity:write', 'query:run'],
    });
    await asRoot('POST', '/collections', { name: 'notes' });
    headers = await keyFor(everywhere('clerk'));
  });

  test('cannot obtain search tokens for chosen values', async () => {
    const entity = { pin: 'secret-1' };
    for (const [path, json] of [
      ['/entity/cards', entity],
      ['/query/aql', { query: 'INSERT { pin: "secret-1" } INTO cards RETURN NEW' }],
      ['/query/aql', { query: 'FOR pin IN 1..500 INSERT { pin } INTO cards' }],
      ['/batch/put', { items: [{ collection: 'cards', entity }] }],
    ] as const)
      expect((await server.send('POST', path, { json, headers })).text).toContain('encrypted:read');
    const imported = await server.send('POST', '/collections/cards/import', {
      body: JSON.stringify(entity),
      headers: { ...headers, 'content-type': 'application/x-ndjson' },
    });
    expect(imported.text).toContain('encrypted:read');
  });

  test('gets a stored idempotent response only if it needed no more permissions', async () => {
    const json = {
      query: 'LET c = DOCUMENT("cards/1") INSERT {} INTO notes RETURN [c.pin, NEW._key]',
    };
    const send = (who: object, key: string): Promise<TestResponse> =>
      server.send('POST', '/query/aql', { json, headers: { ...who, 'idempotency-key': key } });
    const only = (...collections: string[]): Promise<object> =>
      keyFor([{ role: 'editor', namespaces: ['*'], collections }]);
    const narrow = [headers, await only('notes')];
    for (const [n, wide] of [root, await only('notes', 'cards')].entries()) {
      expect((await send(wide, `wide-${n}`)).text).toContain('secret-1');
      for (const who of narrow)
        expect((await send(who, `wide-${n}`)).code).toBe('PERMISSION_DENIED');
    }
    for (const [n, who] of narrow.entries()) {
      const [row] = (await send(who, `narrow-${n}`)).json.results;
      for (const again of [who, root])
        expect((await send(again, `narrow-${n}`)).json.results).toEqual([row]);
    }
  });
});
