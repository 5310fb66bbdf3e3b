import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { addUsersOfRoles, sendAs } from '../../../testing/role-matrix.ts';
import {
  startTestServer,
  type TestResponse,
  type TestServer,
} from '../../../testing/test-server.ts';
import { routes } from '../index.ts';

let server: TestServer;
let target: string;

function send(
  user: string,
  route: string,
  json?: object,
  namespace = 'own',
): Promise<TestResponse> {
  return sendAs(server, { user, namespace }, route, json);
}

async function succeed(route: string, json: object, namespace = 'own'): Promise<TestResponse> {
  const response = await send('root', route, json, namespace);
  expect(response.status, response.text).toBeLessThan(300);
  return response;
}

async function runJob(path: string, json: object): Promise<object> {
  const { id } = (await succeed(`POST /api/admin/backups${path}`, json)).json;
  const read = (): Promise<TestResponse> => send('root', `GET /api/admin/backups/jobs/${id}`);
  return (await until(read, (job) => job.json.state !== 'running')).json;
}

beforeAll(async () => {
  target = mkdtempSync(join(tmpdir(), 'themis-tenants-'));
  server = await startTestServer({ 'limits-password-cost': 10, 'backup-target': target });
  await addUsersOfRoles(server);
  await succeed('POST /query/sql', {
    query: `CREATE SCHEMA shop; CREATE TABLE shop.items (id serial PRIMARY KEY); CREATE TABLE "order items" (id int);
      INSERT INTO shop.items DEFAULT VALUES; INSERT INTO "order items" VALUES (2)`,
  });
  for (const query of [
    'CREATE TABLE secret_table (id int PRIMARY KEY)',
    "SELECT pg_create_logical_replication_slot('secret_slot', 'pgoutput')",
  ])
    await succeed('POST /query/sql', { query }, 'secret_space');
  await runJob('', {});
  await Promise.all(
    [
      { namespace: 'secret_space', collection: 'secret_table', as: 'secret_copy' },
      { namespace: 'own', collection: 'shop.items', as: 'shop.old items' },
      { namespace: 'own', collection: 'order items', as: 'old order items' },
    ].map(async (request) =>
      expect(await runJob('/restore', request)).toMatchObject({ state: 'done' }),
    ),
  );
});
afterAll(async () => {
  await server.stop();
  rmSync(target, { recursive: true });
});

test('no route tells the user of one namespace a name from another', async () => {
  const { jobs } = (await send('root', 'GET /api/admin/jobs')).json;
  const lists = routes
    .filter(({ method, path }) => method === 'GET' && !/\{|stream|notifications|openapi/.test(path))
    .map(({ path }) => path);
  const paths = [...lists, ...jobs.map(({ name }: { name: string }) => `/api/admin/jobs/${name}`)];
  const revealing = async (user: string): Promise<string[]> => {
    const responses = await Promise.all(paths.map((path) => send(user, `GET ${path}`)));
    return paths.filter((_, at) => responses[at]!.text.includes('secret_'));
  };
  expect(await revealing('admin')).toEqual([]);
  expect(await revealing('root')).toEqual(
    expect.arrayContaining(['/api/admin/jobs', '/api/admin/replication']),
  );
  expect((await send('viewer', 'GET /api/admin/jobs')).text).toContain('restore own/shop.items');
});

test('restores, grants and paths take the names of SQL', async () => {
  const query = 'SELECT a.id AS a, b.id AS b FROM shop."old items" a, "old order items" b';
  expect((await succeed('POST /query/sql', { query })).json.rows).toEqual([[1, 2]]);
  const grants = [
    { role: 'viewer', namespaces: ['own'], collections: ['shop.items', 'order items'] },
  ];
  const user = { name: 'clerk', password: 'correct horse', grants };
  expect((await succeed('POST /api/admin/users', user)).json.grants).toEqual(grants);
  const status = async (name: string): Promise<number> =>
    (await send('clerk', `GET /collections/${encodeURIComponent(name)}`)).status;
  expect(
    await Promise.all(['shop.items', 'shop-items', 'order items', 'shop.old items'].map(status)),
  ).toEqual([200, 200, 200, 404]);
  expect(
    (await send('clerk', 'GET /auth/permissions?collection=shop.items')).json.permissions,
  ).toContain('entity:read');
});

test('entities, the change feed, AQL and sizes take the names of SQL, within the grants', async () => {
  const { next } = (await send('root', 'GET /changefeed?after=now')).json;
  await succeed('POST /entity/shop.items', { id: 5 });
  await succeed('PUT /entity/shop.items/6', { id: 6 });
  await succeed('POST /batch/put', { items: [{ collection: 'shop.items', entity: { id: 7 } }] });
  const feed = await send('root', `GET /changefeed?collection=shop.items&after=${next}`);
  expect(feed.json.changes).toHaveLength(3);
  const query = 'FOR a IN `order items` FOR b IN @@b FILTER b.id == 5 RETURN [a.id, b.id]';
  const joined = await succeed('POST /query/aql', { query, params: { '@b': 'shop.items' } });
  expect(joined.json.results).toEqual([[2, 5]]);
  expect((await send('root', 'GET /entity/shop.item/5')).text).toContain('mean shop.items?');
  const { collections } = (await send('root', 'GET /api/admin/sizes')).json;
  expect(collections.find(({ name }: { name: string }) => name === '_order-w-items')).toMatchObject(
    { sql_name: 'order items' },
  );
  const routesOfClerk = [
    'GET /entity/shop.items/5',
    'DELETE /entity/shop.items/5',
    'GET /entity/shop.old%20items/1',
  ];
  const responses = await Promise.all(routesOfClerk.map((route) => send('clerk', route)));
  expect(responses.map(({ status }) => status)).toEqual([200, 403, 404]);
});

test('errors show the names of SQL, and the functions and traversals of AQL take them', async () => {
  await succeed('POST /query/sql', {
    query: `CREATE TABLE shop.pairs (id int PRIMARY KEY, a int REFERENCES shop.items, b int REFERENCES shop.items);
      INSERT INTO shop.pairs VALUES (1, 5, 6); CREATE VIEW shop.listed AS TABLE shop.items`,
  });
  for (const [route, json] of [
    ['GET /entity/shop.items/9'],
    ['GET /entity/shop.listed/1'],
    ['POST /entity/shop.items', { id: 5 }],
    ['POST /entity/shop.items', { id: 'x' }],
    ['POST /entity/shop.items', { id: 9, other: 1 }],
    ['DELETE /collections/shop.items'],
    ['POST /query/aql', { query: 'FOR i IN `shop.item` RETURN i' }],
  ] as const)
    expect((await send('root', route, json)).json.error.message).toMatch(/^(?!.*shop-).*shop\./);
  for (const query of [
    'RETURN DOCUMENT("shop.items/6").id',
    'RETURN DOCUMENT("shop.items", "6").id',
    'RETURN DOCUMENT(shop.items, "6").id',
    'RETURN 4 + LENGTH(shop.pairs) + COLLECTION_COUNT("shop.pairs")',
    'FOR v IN OUTBOUND "shop.items/5" shop.pairs RETURN v.id',
    'FOR v IN INBOUND "shop.items/6" shop.pairs OPTIONS { vertexCollections: "shop.items" } RETURN v.id + 1',
    'FOR v IN OUTBOUND SHORTEST_PATH "shop.items/5" TO "shop.items/6" shop.pairs LIMIT 1, 1 RETURN v.id',
  ])
    expect((await succeed('POST /query/aql', { query })).json.results, query).toEqual([6]);
  await succeed('POST /query/sql', { query: 'DROP VIEW shop.listed' });
});

test('a name never stands for another table whose collection has that name', async () => {
  const query = 'CREATE TABLE "shop-items" (id int PRIMARY KEY)';
  for (const namespace of ['own', 'other']) await succeed('POST /query/sql', { query }, namespace);
  const { collections } = (await send('root', 'GET /api/admin/sizes')).json;
  expect(collections).toContainEqual(
    expect.objectContaining({ name: 'shop-items-', sql_name: '"shop-items"' }),
  );
  const grant = (namespaces: string[], table: string): Promise<TestResponse> =>
    send('root', 'PATCH /api/admin/users/clerk', {
      grants: [{ role: 'viewer', namespaces, collections: [table] }],
    });
  for (const namespaces of [['own', 'other'], ['other', 'own'], ['*']]) {
    expect((await grant(namespaces, 'shop.items')).json.grants).toMatchObject([
      { collections: ['shop.items'] },
    ]);
    expect((await send('clerk', 'GET /entity/shop.items/5')).status).toBe(200);
    expect((await send('clerk', 'GET /collections', undefined, 'other')).json.collections).toEqual(
      [],
    );
  }
  expect((await grant(['own'], '"shop-items"')).json.grants).toMatchObject([
    { collections: ['"shop-items"'] },
  ]);
  expect((await send('clerk', 'GET /entity/shop.items/5')).status).toBe(404);
});

test('a failure does not mark an earlier change with the same request id', async () => {
  const headers = { authorization: `Basic ${btoa('root:correct horse')}`, 'x-request-id': 'again' };
  for (const status of [204, 404])
    expect((await server.send('DELETE', '/api/admin/users/clerk', { headers })).status).toBe(
      status,
    );
  const { entries } = (await send('root', 'GET /api/admin/audit/search?text=again')).json;
  expect(entries.map(({ failure }: { failure?: string }) => failure)).toEqual([
    'USER_NOT_FOUND',
    undefined,
  ]);
});

test('the audit log shows a refused change once, with its error', async () => {
  expect((await send('root', 'DELETE /api/admin/users/root')).code).toBe('LAST_ADMIN');
  expect((await send('root', 'GET /api/admin/audit/search?limit=1')).json.entries).toMatchObject([
    { event: 'ACCESS_CHANGED', failure: 'LAST_ADMIN' },
  ]);
});
