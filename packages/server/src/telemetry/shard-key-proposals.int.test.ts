import type { ShardKeyProposal } from '@themisdb/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { addUsersOfRoles, sendAs } from '../testing/role-matrix.ts';
import { startTestServer, type TestResponse, type TestServer } from '../testing/test-server.ts';

let server: TestServer;

beforeAll(async () => {
  server = await startTestServer({
    'limits-password-cost': 10,
    'cluster-shards': 2,
    'cluster-whole-bytes-max': '1GiB',
  });
  await addUsersOfRoles(server);
});
afterAll(() => server.stop());

async function succeed(namespace: string, route: string, json?: object): Promise<TestResponse> {
  const response = await sendAs(server, { user: 'root', namespace }, route, json);
  expect(response.status, response.text).toBeLessThan(300);
  return response;
}

async function run(namespace: string, statements: readonly string[]): Promise<void> {
  for (const query of statements) await succeed(namespace, 'POST /query/sql', { query });
}

async function proposed(namespace: string, user = 'root'): Promise<ShardKeyProposal[]> {
  const { json } = await sendAs(server, { user, namespace: 'own' }, 'GET /api/admin/shard-keys');
  return (json.proposals as ShardKeyProposal[]).filter((each) => each.namespace === namespace);
}

test.each([
  {
    name: 'composite',
    schema: `CREATE TABLE customers (tenant text, id int, PRIMARY KEY (tenant, id));
      CREATE TABLE orders (id int, shop text, customer int, PRIMARY KEY (id, shop), FOREIGN KEY (shop, customer) REFERENCES customers);
      CREATE TABLE countries (code text PRIMARY KEY)`,
    work: [
      "INSERT INTO customers VALUES ('a', 1) ON CONFLICT DO NOTHING",
      "INSERT INTO orders VALUES (1, 'a', 1) ON CONFLICT DO NOTHING",
      "SELECT * FROM orders, countries WHERE shop = 'a'",
      "SELECT * FROM customers c WHERE 'a' = c.tenant",
    ],
    wanted: [
      "ALTER TABLE customers SET (shard_key = 'tenant')",
      "ALTER TABLE orders SET (shard_key = 'shop')",
    ],
  },
  {
    name: 'outside',
    schema: `CREATE SCHEMA app; CREATE TABLE app."Order" (id serial PRIMARY KEY, state text NOT NULL, "tenantId" int NOT NULL);
      CREATE TABLE notes (about int REFERENCES app."Order")`,
    work: [
      `INSERT INTO app."Order" (state, "tenantId") VALUES ('new', 1)`,
      `UPDATE app."Order" SET state = 'paid' WHERE state = 'new' AND "tenantId" = 1`,
      `SELECT * FROM app."Order" WHERE state = 'paid' AND "tenantId" IN (1, 2)`,
      `SELECT * FROM app."Order" WHERE state = 'new'`,
    ],
    wanted: [
      `ALTER TABLE app."Order" DROP CONSTRAINT "Order_pkey", ADD PRIMARY KEY ("tenantId", id), ADD UNIQUE (id), SET (shard_key = 'tenantId')`,
    ],
  },
  {
    name: 'children',
    schema: `CREATE TABLE users (id serial PRIMARY KEY); CREATE TABLE posts (id serial PRIMARY KEY, author int NOT NULL REFERENCES users)`,
    work: [
      'INSERT INTO users DEFAULT VALUES',
      'INSERT INTO posts (author) VALUES (1)',
      'SELECT * FROM posts WHERE author = 1',
    ],
    wanted: [
      "ALTER TABLE posts DROP CONSTRAINT posts_pkey, ADD PRIMARY KEY (author, id), ADD UNIQUE (id), SET (shard_key = 'author')",
      "ALTER TABLE users SET (shard_key = 'id')",
    ],
  },
  {
    name: 'partitions',
    schema: `CREATE TABLE log (device uuid NOT NULL, day int) PARTITION BY RANGE (day); CREATE TABLE rest PARTITION OF log DEFAULT`,
    work: [
      'INSERT INTO log VALUES (gen_random_uuid(), 1)',
      "SELECT * FROM rest WHERE device = '00000000-0000-0000-0000-000000000000'",
    ],
    wanted: ["ALTER TABLE log SET (shard_key = 'device')"],
  },
  {
    name: 'keyless',
    schema: 'CREATE TABLE users (id serial PRIMARY KEY, email text NOT NULL UNIQUE, team int)',
    work: [
      'INSERT INTO users (email) VALUES (gen_random_uuid()::text)',
      "SELECT * FROM users WHERE email = 'a' AND team = 1",
    ],
    wanted: ['ALTER TABLE users SET (placement = divided)'],
  },
])('the proposed statements run, and so does the application: $name', async (each) => {
  const { name, schema, work, wanted } = each;
  await run(name, [schema, ...work]);
  const statements = (await proposed(name)).flatMap((proposal) => proposal.statements);
  expect(statements.toSorted()).toEqual(wanted);
  expect(await proposed(name, 'admin')).toEqual([]);
  await run(name, [...statements, ...work]);
  expect(await proposed(name)).toEqual([]);
});

test('neither a rare write nor the lookup of an upsert counts', async () => {
  await run('rare', [
    'CREATE TABLE codes (id int PRIMARY KEY); CREATE TABLE t (id int PRIMARY KEY, team int NOT NULL)',
    'INSERT INTO codes VALUES (1)',
    'SELECT * FROM t WHERE team = 1',
    ...Array<string>(20).fill('INSERT INTO t VALUES (1, 1) ON CONFLICT DO NOTHING'),
  ]);
  expect(await proposed('rare')).toMatchObject([
    { tables: ['t'], shard_key: 'team', writes: 20, searches: 1, searches_by_key: 1 },
  ]);
});

test('a description and the routing header say where a table lies', async () => {
  await run('places', ['CREATE TABLE t (id int PRIMARY KEY)', 'INSERT INTO t VALUES (1)']);
  const seen = async (): Promise<unknown[]> => [
    (await succeed('places', 'GET /collections/t')).json.placement,
    (await succeed('places', 'GET /entity/t/1')).headers['x-themis-placement'],
  ];
  expect(await seen()).toEqual([
    { type: 'whole', shard: 'shard-001' },
    'places/t=whole@0000000100000000',
  ]);
  await run('places', ['ALTER TABLE t SET (placement = divided)']);
  expect(await seen()).toEqual([{ type: 'divided' }, 'places/t=uuid']);
});
