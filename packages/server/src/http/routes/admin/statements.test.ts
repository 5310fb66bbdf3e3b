import { tmpdir } from 'node:os';
import { silentLog } from '@themisdb/base';
import type { StatementBody } from '@themisdb/protocol';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { makeNodeEnv } from '../../../env/index.ts';
import { addUsersOfRoles } from '../../../testing/role-matrix.ts';
import {
  startTestServer,
  type TestResponse,
  type TestServer,
} from '../../../testing/test-server.ts';

let server: TestServer;
let aheadMs = 0;

function send(
  user: string,
  route: string,
  json?: object,
  namespace = 'own',
): Promise<TestResponse> {
  const [method, path] = route.split(' ') as [string, string];
  const headers = {
    authorization: `Basic ${btoa(`${user}:correct horse`)}`,
    'x-themis-namespace': namespace,
  };
  return server.send(method, path, { json, headers });
}
const aql = (query: string, params?: object, options?: object): Promise<TestResponse> =>
  send('owner', 'POST /query/aql', { query, params, options });
const statements = async (): Promise<StatementBody[]> =>
  (await send('owner', 'GET /api/admin/statements')).json.statements;

beforeAll(async () => {
  const real = makeNodeEnv({ dataRoot: tmpdir(), log: silentLog });
  const clock = {
    nowMs: () => real.clock.nowMs() + aheadMs,
    monotonicMs: () => real.clock.monotonicMs() + aheadMs,
  };
  server = await startTestServer(
    { 'limits-password-cost': 10, 'query-slow-ms': 0, 'cluster-shards': 2 },
    { ...real, clock },
  );
  await addUsersOfRoles(server);
  await send('root', 'POST /collections', { name: 'flights' });
  await send('root', 'POST /collections', { name: 'orders', shardKey: 'tenant' });
  await send('root', 'POST /collections', { name: 'hidden' }, 'foreign');
  await aql('FOR n IN 1..2000 INSERT { to: n % 100, delay: n, SECRET: n } INTO flights');
});
afterAll(() => server.stop());
beforeEach(() => send('root', 'DELETE /api/admin/statements?all'));

test('queries that differ in their literals are one statement, with its errors and rows', async () => {
  for (const query of [
    'for f in flights filter f.to in [1] return 1',
    'FOR f IN flights FILTER f.to IN [2, 3] RETURN 2',
    'EXPLAIN RETURN 1',
  ])
    await aql(query);
  await aql('FOR f IN flights FILTER f.to IN [4] RETURN 3', {}, { maxRows: 1 });
  const [statement, ...others] = await statements();
  expect(others).toEqual([]);
  expect(statement).toMatchObject({
    statement: 'FOR f IN flights FILTER f.to IN [?] RETURN ?',
    calls: 3,
    errors: 1,
    last_error: 'QUERY_ROWS',
    rows_returned: 60,
    plan: expect.stringContaining('strategy: scatter-gather'),
  });
  expect(statement!.rows_read).toBeGreaterThanOrEqual(4000);
});

test('no literal, comment, parameter value or error message is recorded', async () => {
  await aql(
    'FOR f IN flights FILTER f.to == "SECRET" /* SECRET */ RETURN { "SECRET": f["SECRET"] }',
  );
  await aql('FOR f IN flights FILTER f.@name == @value RETURN f', {
    name: 'SECRET',
    value: 'SECRET',
  });
  await aql('FOR f IN flights FILTER f["SECRET"] == 1 RETURN ZIP(["SECRET"], [1])');
  await aql('FOR f IN flights RETURN FAIL("SECRET")');
  await aql('INSERT { _key: "SECRET" } INTO flights');
  await aql('REMOVE "SECRET" IN flights');
  expect(await statements()).toHaveLength(6);
  for (const path of ['statements', 'slow-queries', 'diagnostics'])
    expect((await send('root', `GET /api/admin/${path}`)).text).not.toContain('SECRET');
});

test.each([
  [
    'FOR f IN flights FILTER f.delay > 100 AND f.to == 7 RETURN f',
    [{ type: 'create-index', fields: ['to', 'delay'] }],
  ],
  ['FOR f IN flights FILTER f.delay > 100 RETURN 1', []],
  ['FOR f IN flights FILTER f.delay % 100 == 0 RETURN 1', []],
  [
    'FOR o IN orders FILTER o.total > 1 RETURN o',
    [{ type: 'filter-by-shard-key', fields: ['tenant'] }],
  ],
  ['FOR o IN orders FILTER o.tenant == "a" RETURN o', []],
])('%s gets the advice %j, also from PROFILE', async (query, advice) => {
  const { profile } = (await aql(query, {}, { profile: true, batchSize: 5000 })).json;
  expect((await statements())[0]!.advice).toMatchObject(advice);
  expect(profile.advice ?? []).toMatchObject(advice);
  expect(profile.planText.includes('\nadvice: ')).toBe(advice.length > 0);
});

test('a user sees and resets only the statements and sizes of the own namespace', async () => {
  await send('root', 'POST /query/aql', { query: 'FOR h IN hidden RETURN h' }, 'foreign');
  await aql('RETURN 1');
  for (const route of [
    'GET /api/admin/statements',
    'GET /api/admin/slow-queries',
    'DELETE /api/admin/statements',
  ]) {
    expect((await send('owner', route)).text).not.toContain('hidden');
    expect((await send('owner', `${route}?all`)).code).toBe('PERMISSION_DENIED');
  }
  for (const path of ['/api/admin/sizes', '/metrics']) {
    expect((await send('owner', `GET ${path}`)).text).not.toContain('hidden');
    expect((await send('root', `GET ${path}`)).text).toContain('hidden');
  }
  expect((await send('owner', 'GET /api/admin/sizes')).text).toContain('flights');
  expect((await send('root', 'GET /api/admin/slow-queries?all')).json.queries).toMatchObject([
    { namespace: 'foreign', user: 'root' },
  ]);
});

test('the statements of a dropped namespace are forgotten', async () => {
  await send('root', 'POST /collections', { name: 'c' }, 'gone');
  await send('root', 'POST /query/aql', { query: 'FOR d IN c RETURN d' }, 'gone');
  await send('root', 'DELETE /namespaces/gone');
  expect((await send('root', 'GET /api/admin/statements?all')).json.statements).toEqual([]);
});

test('the time that a cursor waits for its client does not count', async () => {
  const { cursor } = (await aql('FOR n IN 1..4 RETURN n', {}, { batchSize: 1 })).json;
  aheadMs += 3_600_000;
  for (let page = 2; page <= 4; page++) await send('owner', `POST /cursor/${cursor}`);
  expect((await statements())[0]!.max_ms).toBeLessThan(3_600_000);
});
