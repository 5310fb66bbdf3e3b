import { LoginThrottle } from '@themisdb/auth';
import { themisError } from '@themisdb/protocol';
import { longTest } from '@themisdb/testing/effort';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { routes } from '../http/routes/index.ts';
import { startTestServer, type TestResponse, type TestServer } from '../testing/test-server.ts';

const everywhere = ['*'];
const admin = { authorization: `Basic ${btoa('root:correct horse')}` };
let server: TestServer;

beforeAll(async () => {
  server = await startTestServer({ 'limits-password-cost': '10' });
  for (const namespace of ['default', 'shop']) {
    const headers = { 'x-themis-namespace': namespace };
    await server.send('POST', '/collections', { json: { name: 'c' }, headers });
    await server.send('PUT', '/entity/c/a', { json: { n: 1 }, headers });
  }
});
afterAll(() => server.stop());

async function userWith(
  name: string,
  grants: object[],
  client?: 'program',
): Promise<Record<string, string>> {
  const made = await server.send('POST', '/api/admin/users', {
    json: { name, grants },
    headers: admin,
  });
  expect(made.status, made.text).toBe(201);
  const json = { user: name, password: made.json.password as string, client };
  const { token } = (await server.send('POST', '/auth/login', { json })).json;
  return { authorization: `Bearer ${token}` };
}

const codeOf = ({ status, code }: TestResponse): unknown => code ?? status;

test('access is unrestricted until the first user is created', async () => {
  expect((await server.send('GET', '/auth/whoami')).json).toEqual({
    type: 'unrestricted',
    grants: [],
  });
  const first = (grants: object[]): Promise<TestResponse> =>
    server.send('POST', '/api/admin/users', {
      json: { name: 'root', password: 'correct horse', grants },
    });
  expect((await first([{ role: 'admin', namespaces: ['default'] }])).code).toBe('LAST_ADMIN');
  expect((await server.send('GET', '/entity/c/a')).status).toBe(200);
  const made = await first([{ role: 'admin', namespaces: everywhere }]);
  expect([made.status, made.json.password]).toEqual([201, undefined]);

  const refused = await server.send('GET', '/entity/c/a');
  expect([refused.status, refused.code]).toEqual([401, 'UNAUTHENTICATED']);
  expect(refused.headers['www-authenticate']).toMatch(/^Basic/);
  expect((await server.send('GET', '/livez')).status).toBe(200);
  expect((await server.send('GET', '/entity/c/a', { headers: admin })).json.n).toBe(1);
});

test('the namespace that a URN selects is checked, and only an owner creates its collection', async () => {
  const editor = await userWith('edda', [{ role: 'editor', namespaces: ['default', 'shop'] }]);
  const owner = await userWith('otto', [{ role: 'owner', namespaces: ['shop'] }]);
  const urn = (namespace: string): string =>
    `urn:themis:document:${namespace}:fresh:00000000-0000-4000-8000-000000000000`;
  const put = async (namespace: string, headers: Record<string, string>): Promise<unknown> =>
    codeOf(await server.send('PUT', `/entity/${urn(namespace)}`, { json: {}, headers }));
  expect(await put('shop', editor)).toBe('COLLECTION_NOT_FOUND');
  expect(await put('bank', owner)).toBe('PERMISSION_DENIED');
  expect(await put('shop', owner)).toBe(201);
  expect(await put('shop', editor)).toBe(200);
  const traverse = { json: { start: urn('bank') }, headers: editor };
  expect(codeOf(await server.send('POST', '/graph/traverse', traverse))).toBe('PERMISSION_DENIED');
  const read = await server.send('GET', `/entity/${urn('bank')}`, { headers: editor });
  expect(codeOf(read)).toBe('PERMISSION_DENIED');
});

test('a permission applies only in its namespaces, both in routes and in AQL', async () => {
  const viewer = await userWith('vera', [{ role: 'viewer', namespaces: ['shop'] }]);
  const shop = { ...viewer, 'x-themis-namespace': 'shop' };
  const aql = (query: string, headers: Record<string, string>): Promise<TestResponse> =>
    server.send('POST', '/query/aql', { json: { query }, headers });

  expect((await server.send('GET', '/entity/c/a', { headers: shop })).status).toBe(200);
  expect((await server.send('GET', '/entity/c/a', { headers: viewer })).code).toBe(
    'PERMISSION_DENIED',
  );
  expect((await aql('FOR d IN c RETURN d.n', shop)).json.results).toEqual([1]);
  for (const query of [
    'INSERT { n: 2 } INTO c',
    'FOR d IN c UPDATE d WITH { n: 2 } IN c',
    'REMOVE "a" IN c',
    'UPSERT { n: 1 } INSERT { n: 1 } UPDATE { n: 2 } IN c',
  ]) {
    expect(codeOf(await aql(query, shop)), query).toBe('PERMISSION_DENIED');
  }
  const foreign =
    'RETURN DOCUMENT("urn:themis:document:default:c:00000000-0000-4000-8000-000000000000")';
  expect((await aql(foreign, shop)).json.results).toEqual([null]);
  expect((await server.send('GET', '/namespaces', { headers: shop })).json).toEqual({
    namespaces: ['shop'],
  });
  const seen = (await server.send('GET', '/namespaces', { headers: admin })).json;
  expect(seen).toEqual({ namespaces: ['default', 'shop'] });
});

test('a tenant cannot learn about another through any name in a request', longTest, async () => {
  const theirs = { ...admin, 'x-themis-namespace': 'rival' };
  await server.send('POST', '/collections', { json: { name: 'plans' }, headers: theirs });
  await server.send('PUT', '/entity/plans/a', { json: { text: 'takeover' }, headers: theirs });
  const before = (await server.send('GET', '/entity/plans/a', { headers: theirs })).json;
  const urn = before._urn as string;
  const headers = {
    ...(await userWith('tina', [{ role: 'admin', namespaces: ['own'] }])),
    'x-themis-namespace': 'own',
  };
  const send = (method: string, path: string, json?: unknown): Promise<TestResponse> =>
    server.send(method, path, { json, headers });
  for (const { method, path } of routes) {
    if (method !== 'GET' || /\{|stream|openapi|errors/.test(path)) continue;
    expect((await send(method, path)).text, path).not.toMatch(/\brival|takeover/);
  }
  await send('POST', '/collections', { name: 'plans' });
  await send('POST', '/collections', { name: 'links', type: 'edge' });
  await send('PUT', '/entity/links/l', { _from: 'plans/a', _to: urn });
  const queries = [
    'RETURN DOCUMENT(@urn)',
    'RETURN DOCUMENT("plans", [@urn])',
    'FOR d IN plans FILTER d._urn == @urn RETURN d',
    'FOR v IN 0..2 ANY @urn links RETURN v',
    'REMOVE { _urn: @urn } IN plans RETURN OLD',
  ];
  const responses = await Promise.all([
    ...['GET', 'DELETE'].map((method) => send(method, `/entity/${urn}`)),
    ...['PUT', 'PATCH'].map((method) => send(method, `/entity/${urn}`, { text: 'mine' })),
    ...['get', 'delete'].map((verb) => send('POST', `/batch/${verb}`, { items: [urn] })),
    send('POST', '/graph/traverse', { start: urn }),
    send('GET', '/collections/rival%2Fplans/entities'),
    send('POST', '/api/admin/encryption/destroy', { namespace: 'rival' }),
    ...queries.map((query) => send('POST', '/query/aql', { query, params: { urn } })),
  ]);
  for (const { status, text } of responses) {
    expect(status, text).toBeLessThan(500);
    expect(text).not.toMatch(/takeover|ROUTE_NOT_FOUND|UNKNOWN_FIELD/);
  }
  expect((await server.send('GET', '/entity/plans/a', { headers: theirs })).json).toEqual(before);
});

test('a new password needs the old one, and is long enough and not common', async () => {
  const old = 'ö'.repeat(100);
  const user = {
    name: 'paula',
    password: old,
    grants: [{ role: 'viewer', namespaces: everywhere }],
  };
  await server.send('POST', '/api/admin/users', { json: user, headers: admin });
  const headers = { authorization: `Basic ${Buffer.from(`paula:${old}`).toString('base64')}` };
  const change = async (json: object): Promise<unknown> =>
    codeOf(await server.send('PUT', '/auth/password', { json, headers }));
  for (const weak of ['x7!k', 'Password1', 'iloveyou', 'Paula2026!', 'themisdb']) {
    expect([weak, await change({ old, new: weak })]).toEqual([weak, 'INVALID_FIELD']);
  }
  expect(await change({ old: old.slice(1), new: 'kettle moss' })).toBe('UNAUTHENTICATED');
  expect(await change({ old, new: 'kettle moss' })).toBe(204);
  expect((await server.send('GET', '/collections', { headers })).status).toBe(401);
});

test('users are not accessible as data', async () => {
  const headers = { ...admin, 'x-themis-namespace': '_system' };
  expect((await server.send('GET', '/collections', { headers })).code).toBe('INVALID_NAME');
});

test('withdrawing a permission ends cursors, transactions and streams at once', async () => {
  const headers = await userWith('edith', [{ role: 'editor', namespaces: everywhere }], 'program');
  await server.aql('RETURN 1');
  const page = await server.send('POST', '/query/aql', {
    json: { query: 'FOR i IN 1..10 RETURN i', options: { batchSize: 1 } },
    headers,
  });
  const begun = await server.send('POST', '/transaction/begin', { headers });
  const stream = await server.open('GET', '/changefeed/stream', { headers });
  const waiting = server.send('GET', '/changefeed?after=now&wait_ms=30000', { headers });
  const cut = new Promise((resolve) => stream.on('error', resolve).resume());

  const json = { grants: [{ role: 'operator', namespaces: everywhere }] };
  await server.send('PATCH', '/api/admin/users/edith', { json, headers: admin });
  await cut;
  expect((await waiting).code).toBe('PERMISSION_DENIED');
  const back = { grants: [{ role: 'editor', namespaces: everywhere }] };
  await server.send('PATCH', '/api/admin/users/edith', { json: back, headers: admin });
  const next = await server.send('GET', `/cursor/${page.json.cursor}`, { headers });
  expect(next.code, next.text).toBe('CURSOR_NOT_FOUND');
  const commit = { headers: { ...headers, 'x-themis-transaction': begun.json.id as string } };
  expect((await server.send('POST', '/transaction/commit', commit)).code).toBe('TRANSACTION_ENDED');
});

test('cursors, transactions and idempotency records of other users are invisible', async () => {
  const grants = [{ role: 'owner', namespaces: everywhere }];
  const [one, other] = [await userWith('one', grants), await userWith('other', grants)];
  const { cursor } = (
    await server.send('POST', '/query/aql', {
      json: { query: 'FOR i IN 1..10 RETURN i', options: { batchSize: 1 } },
      headers: one,
    })
  ).json;
  expect((await server.send('GET', `/cursor/${cursor}`, { headers: other })).code).toBe(
    'CURSOR_NOT_FOUND',
  );
  const { id } = (await server.send('POST', '/transaction/begin', { headers: one })).json;
  const joined = { headers: { ...other, 'x-themis-transaction': id as string } };
  expect((await server.send('GET', '/entity/c/a', joined)).code).toBe('TRANSACTION_NOT_FOUND');
  const put = (headers: Record<string, string>): Promise<TestResponse> =>
    server.send('PUT', '/entity/c/k', {
      json: { n: 1 },
      headers: { ...headers, 'idempotency-key': 'same' },
    });
  expect([(await put(one)).status, (await put(other)).status]).toEqual([201, 200]);
});

test('an API key may do less than its user, and ends when it is removed', async () => {
  const made = await server.send('POST', '/api/admin/api-keys', {
    json: { user: 'root', label: 'reports', grants: [{ role: 'viewer', namespaces: everywhere }] },
    headers: admin,
  });
  const headers = { authorization: `Bearer ${made.json.key}` };
  expect((await server.send('GET', '/entity/c/a', { headers })).status).toBe(200);
  expect((await server.send('DELETE', '/entity/c/a', { headers })).code).toBe('PERMISSION_DENIED');
  expect((await server.send('GET', '/api/admin/users', { headers })).code).toBe(
    'PERMISSION_DENIED',
  );
  const list = await server.send('GET', '/api/admin/api-keys', { headers: admin });
  expect(list.json.keys).toMatchObject([{ user: 'root', label: 'reports' }]);
  expect(list.text).not.toContain(made.json.key);
  await server.send('DELETE', `/api/admin/api-keys/${made.json.id}`, { headers: admin });
  expect((await server.send('GET', '/entity/c/a', { headers })).code).toBe('UNAUTHENTICATED');
});

test('a new password ends logins, and logging out ends one', async () => {
  const headers = await userWith('paul', [{ role: 'viewer', namespaces: everywhere }]);
  await server.send('POST', '/auth/logout', { headers });
  expect((await server.send('GET', '/entity/c/a', { headers })).code).toBe('UNAUTHENTICATED');
  const json = { password: 'battery staple' };
  await server.send('PATCH', '/api/admin/users/paul', { json, headers: admin });
  const basic = { authorization: `Basic ${btoa('paul:battery staple')}` };
  const change = { old: 'battery staple', new: 'another one' };
  expect(
    (await server.send('PUT', '/auth/password', { json: change, headers: basic })).status,
  ).toBe(204);
  expect((await server.send('GET', '/entity/c/a', { headers: basic })).code).toBe(
    'UNAUTHENTICATED',
  );
});

test('a new password ends a change feed that was opened with the old one', async () => {
  const json = {
    name: 'tom',
    password: 'a stolen one',
    grants: [{ role: 'viewer', namespaces: everywhere }],
  };
  await server.send('POST', '/api/admin/users', { json, headers: admin });
  const headers = { authorization: `Basic ${btoa('tom:a stolen one')}` };
  const stream = await server.open('GET', '/changefeed/stream', { headers });
  onTestFinished(() => void stream.destroy());
  const outcome = new Promise((resolve) => {
    stream.on('error', () => resolve('ended'));
    stream.on('data', (piece) => String(piece).includes('afterwards') && resolve('read on'));
  });
  await server.send('PATCH', '/api/admin/users/tom', {
    json: { password: 'kettle moss' },
    headers: admin,
  });
  await server.send('PUT', '/entity/c/afterwards', { json: {}, headers: admin });
  expect(await outcome).toBe('ended');
});

test('the last administrator cannot be removed', async () => {
  const gone = await server.send('DELETE', '/api/admin/users/root', { headers: admin });
  expect([gone.status, gone.code]).toEqual([409, 'LAST_ADMIN']);
});

test('malformed and wrong credentials are rejected alike', async () => {
  const known = await server.send('POST', '/auth/login', {
    json: { user: 'root', password: 'wrong' },
  });
  const unknown = await server.send('POST', '/auth/login', {
    json: { user: 'nobody', password: 'wrong' },
  });
  expect(known.json.detail).toBe(unknown.json.detail);
  for (const authorization of [
    'Bearer',
    'Bearer x',
    `Bearer ${'x'.repeat(10_000)}`,
    `Bearer thk_${'0'.repeat(18)}_${'A'.repeat(43)}`,
    'Bearer eyJhbGciOiJub25lIn0.eyJzdWIiOiJyb290In0.',
    'Basic !!!',
    `Basic ${btoa('root')}`,
    'Digest username="root"',
    'root',
  ]) {
    const response = await server.send('GET', '/entity/c/a', { headers: { authorization } });
    expect([response.status, response.code], authorization.slice(0, 50)).toEqual([
      401,
      'UNAUTHENTICATED',
    ]);
  }
});

test('password guessing is throttled, only for the guessing client', async () => {
  const guesses = Array.from({ length: 12 }, (_, n) =>
    server.send('POST', '/auth/login', { json: { user: 'vera', password: `guess ${n}` } }),
  );
  const codes = (await Promise.all(guesses)).map(({ code }) => code);
  expect(codes.filter((code) => code === 'UNAUTHENTICATED')).toHaveLength(6);
  expect(codes.filter((code) => code === 'TOO_MANY_REQUESTS')).toHaveLength(6);
  expect((await server.send('GET', '/entity/c/a', { headers: admin })).status).toBe(200);
});

test('a throttled client cannot detect the right password, even if its owner has just used it', async () => {
  const json = {
    name: 'greta',
    password: 'the right one',
    grants: [{ role: 'viewer', namespaces: ['*'] }],
  };
  await server.send('POST', '/api/admin/users', { json, headers: admin });
  const guess = async (password: string): Promise<number> => {
    const headers = { authorization: `Basic ${btoa(`greta:${password}`)}` };
    return (await server.send('GET', '/auth/whoami', { headers })).status;
  };
  expect(await guess(json.password)).toBe(200);
  // Mock the throttle, because a real block lasts only a second and could expire too soon on a busy
  // machine.
  const block = vi
    .spyOn(LoginThrottle.prototype, 'attempt')
    .mockRejectedValue(themisError('TOO_MANY_REQUESTS', { message: 'blocked' }));
  onTestFinished(() => block.mockRestore());
  expect([await guess('one more'), await guess(json.password)]).toEqual([429, 429]);
});
