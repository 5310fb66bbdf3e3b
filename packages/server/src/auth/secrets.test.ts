import { tmpdir } from 'node:os';
import { silentLog } from '@themisdb/base';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { makeNodeEnv } from '../env/index.ts';
import { startTestServer, type TestResponse, type TestServer } from '../testing/test-server.ts';

const password = 'correct horse';
const root = { authorization: `Basic ${btoa(`root:${password}`)}` };
let server: TestServer;
let aheadMs = 0;

const asRoot = (method: string, path: string, json?: object): Promise<TestResponse> =>
  server.send(method, path, { json, headers: root });
const addUser = (name: string): Promise<TestResponse> =>
  asRoot('POST', '/api/admin/users', {
    name,
    password,
    grants: [{ role: 'admin', namespaces: ['*'] }],
  });
const logIn = async (user = 'root'): Promise<string> =>
  (await server.send('POST', '/auth/login', { json: { user, password } })).json.token;
const newCode = async (): Promise<string> => (await asRoot('POST', '/auth/codes')).json.code;

async function whoHas(token: string): Promise<string> {
  const { code, json } = await server.send('POST', '/query/aql', {
    json: { query: 'RETURN CURRENT_USER()', options: { cache: true } },
    headers: { authorization: `Bearer ${token}` },
  });
  return code ?? json.results[0];
}

beforeAll(async () => {
  const real = makeNodeEnv({ dataRoot: tmpdir(), log: silentLog });
  const clock = { ...real.clock, nowMs: () => real.clock.nowMs() + aheadMs };
  server = await startTestServer({ 'limits-password-cost': 10 }, { ...real, clock });
  await addUser('root');
});
afterAll(() => server.stop());

test('logins, codes and keys are new each time, long, and neither stored nor logged', async () => {
  const { key } = (await asRoot('POST', '/api/admin/api-keys', { user: 'root' })).json;
  const tokens: string[] = [await logIn(), await logIn(), await newCode(), await newCode(), key];
  const secrets = new Set(tokens.map((token) => /^\w{3}_[^_]+_(.{43,})$/.exec(token)![1]!));
  expect(secrets.size).toBe(5);
  const kept =
    (await asRoot('GET', '/api/admin/backup')).text +
    (await asRoot('GET', '/api/admin/audit')).text;
  expect(kept).toMatch(/scrypt.*ACCESS_CHANGED/s);
  for (const secret of [...secrets, password]) expect(kept).not.toContain(secret);
});

test('a login identifies its user in queries, and ends permanently when the user is removed', async () => {
  await addUser('anna');
  const token = await logIn('anna');
  expect([await whoHas(await logIn()), await whoHas(token)]).toEqual(['root', 'anna']);
  await asRoot('DELETE', '/api/admin/users/anna');
  await addUser('anna');
  expect(await whoHas(token)).toBe('UNAUTHENTICATED');
});

test('audit log lines and addresses cannot be forged, and times are in UTC', async () => {
  const user = 'eve\n{"event":"LOGIN"}';
  const headers = { 'x-forwarded-for': '203.0.113.7', forwarded: 'for=203.0.113.7' };
  expect(
    (await server.send('POST', '/auth/login', { json: { user, password }, headers })).status,
  ).toBe(401);
  const isFailure = (line: string): boolean => line.includes('LOGIN_FAILED');
  const lines = await until<string[]>(
    async () => (await asRoot('GET', '/api/admin/audit')).json.lines,
    (seen) => seen.some(isFailure),
    { pauseMs: 100 },
  );
  const line = lines.find(isFailure)!;
  expect(JSON.parse(line)).toMatchObject({
    user,
    address: '127.0.0.1',
    time: expect.stringMatching(/Z$/),
  });
});

test('a code ends after a minute, and a login after twelve hours, however much it is used', async () => {
  const [token, code] = [await logIn(), await newCode()];
  aheadMs = 60_000;
  expect((await server.send('POST', '/auth/session', { json: { code } })).status).toBe(401);
  for (; aheadMs < 11.9 * 3_600_000; aheadMs += 1_800_000) expect(await whoHas(token)).toBe('root');
  aheadMs = 12 * 3_600_000;
  expect(await whoHas(token)).toBe('UNAUTHENTICATED');
});

test('a login ends after an hour without use, and an API key does not', async () => {
  const { key } = (await asRoot('POST', '/api/admin/api-keys', { user: 'root' })).json;
  const tokens = [await logIn(), key];
  expect(await Promise.all(tokens.map(whoHas))).toEqual(['root', 'root']);
  aheadMs += 3_600_000;
  expect(await Promise.all(tokens.map(whoHas))).toEqual(['UNAUTHENTICATED', 'root']);
});

test('the browser storage key is stable across logins and private to its user', async () => {
  const keyOf = async (token: string): Promise<unknown> =>
    (await server.send('GET', '/auth/session', { headers: { authorization: `Bearer ${token}` } }))
      .json.storage_key;
  const own = await keyOf(await logIn());
  expect(await keyOf(await logIn())).toBe(own);
  await addUser('ben');
  expect(await keyOf(await logIn('ben'))).not.toBe(own);
  expect(
    await keyOf((await asRoot('POST', '/api/admin/api-keys', { user: 'root' })).json.key),
  ).toBeUndefined();
  expect((await server.send('GET', '/auth/session')).json).toEqual({});
});
