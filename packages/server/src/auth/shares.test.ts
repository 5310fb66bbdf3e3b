import { Users } from '@themisdb/auth';
import { sampleByEffort } from '@themisdb/testing/effort';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { startTestServer, type TestResponse, type TestServer } from '../testing/test-server.ts';

type Headers = Record<string, string>;

const password = 'correct horse staple';
const admin = [{ role: 'admin', namespaces: ['*'] }];
const basic = (user: string): Headers => ({
  authorization: `Basic ${btoa(`${user}:${password}`)}`,
});
const bearer = (token: string): Headers => ({ authorization: `Bearer ${token}` });
const root = basic('root');
let server: TestServer;
let key: Headers;

function post(path: string, headers: Headers, json?: unknown): Promise<TestResponse> {
  return server.send('POST', path, { headers, json });
}

async function isValid(headers: Headers): Promise<boolean> {
  return (await server.send('GET', '/auth/whoami', { headers })).status === 200;
}

async function logIn(): Promise<Headers> {
  return bearer((await post('/auth/login', {}, { user: 'root', password })).json.token);
}

async function derive(from: Headers, replaced: Headers = {}): Promise<Headers> {
  const { code } = (await post('/auth/codes', from)).json;
  const { headers } = await post('/auth/session', replaced, { code });
  return bearer(/=([^;]*)/.exec(headers['set-cookie']![0]!)![1]!);
}

beforeEach(async () => {
  server = await startTestServer({
    'limits.passwordCost': 10,
    'limits.transactionsMax': 8,
    'limits.cursorsMax': 8,
    'limits.streamsMax': 8,
    'limits.liveStreamsMax': 8,
  });
  await post('/api/admin/users', {}, { name: 'root', password, grants: admin });
  const grants = [{ role: 'viewer', namespaces: ['default'] }];
  key = bearer((await post('/api/admin/api-keys', root, { user: 'root', grants })).json.key);
});

afterEach(() => server.stop());

const takers: Record<string, (headers: Headers) => Promise<number | undefined>> = {
  transactions: async (headers) => (await post('/transaction/begin', headers, {})).status,
  cursors: async (headers) => {
    const query = { query: 'FOR i IN 1..9 RETURN i', options: { batchSize: 1 } };
    return (await post('/query/aql', headers, query)).status;
  },
  streams: async (headers) => {
    const response = await server.open('GET', '/changefeed/stream', { headers });
    response.on('error', () => undefined);
    return response.statusCode;
  },
  'live streams': async (headers) => {
    const response = await server.open('POST', '/live', { headers, json: {} });
    response.on('error', () => undefined);
    return response.statusCode;
  },
  'login codes': async (headers) => (await post('/auth/codes', headers)).status,
};

test.each(sampleByEffort(Object.keys(takers), 1))(
  'one API key cannot take all %s',
  async (name) => {
    const take = takers[name]!;
    const statuses: (number | undefined)[] = [];
    while (statuses.length < 30 && statuses.at(-1) !== 429) statuses.push(await take(key));
    expect(statuses.at(-1)).toBe(429);
    expect(statuses).toHaveLength(name === 'login codes' ? 21 : 5);
    expect(await take(root)).toBeLessThan(300);
  },
);

test('a slot is free again when its transaction or cursor ends', async () => {
  for (let i = 0; i < 10; i++) {
    const { id } = (await post('/transaction/begin', key, {})).json;
    expect((await post('/transaction/rollback', key, { id })).status).toBe(200);
    const query = { query: 'FOR i IN 1..2 RETURN i', options: { batchSize: 1 } };
    const { cursor } = (await post('/query/aql', key, query)).json;
    expect((await post(`/cursor/${cursor}`, key)).json.has_more).toBe(false);
  }
});

test('logging out ends the logins and codes derived from the login, at any depth', async () => {
  const [first, other] = [await logIn(), await logIn()];
  const second = await derive(first);
  const third = await derive(second, second);
  const { code } = (await post('/auth/codes', third)).json;
  expect(await isValid(third)).toBe(true);
  await post('/auth/logout', first);
  const valid = await Promise.all([first, second, third, other].map(isValid));
  expect(valid).toEqual([false, false, false, true]);
  expect((await post('/auth/session', {}, { code })).status).toBe(401);
});

test('a change of users fails if its caller is removed while its handler runs', async () => {
  await post('/api/admin/users', root, { name: 'eve', password, grants: admin });
  const eve = basic('eve');
  const add = vi.spyOn(Users.prototype, 'add').mockImplementationOnce(async function (
    this: Users,
    ...args
  ) {
    add.mockRestore();
    await server.send('DELETE', '/api/admin/users/eve', { headers: root });
    return this.add(...args);
  });
  const made = await post('/api/admin/users', eve, { name: 'back', password, grants: admin });
  expect(made.status).toBe(401);
  expect(await isValid(basic('back'))).toBe(false);
});

test('a route without login takes only a small body', async () => {
  for (const path of ['/auth/login', '/auth/session']) {
    const refused = await post(path, {}, { user: 'root', password: 'x'.repeat(20_000) });
    expect(refused.code).toBe('BODY_TOO_LARGE');
  }
  const longest = `{"user":"root","password":"${'\\u00e4'.repeat(1024)}"}`;
  expect((await server.send('POST', '/auth/login', { body: longest })).status).toBe(401);
});
