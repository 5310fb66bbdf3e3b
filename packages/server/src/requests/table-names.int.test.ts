import { afterAll, beforeAll, expect, test } from 'vitest';
import { sendAs } from '../testing/role-matrix.ts';
import { startTestServer, type TestResponse, type TestServer } from '../testing/test-server.ts';

let server: TestServer;

function send(
  route: string,
  json?: object,
  user = 'root',
  namespace = 'own',
): Promise<TestResponse> {
  return sendAs(server, { user, namespace }, route, json);
}

async function succeed(...request: Parameters<typeof send>): Promise<TestResponse> {
  const response = await send(...request);
  expect(response.status, response.text).toBeLessThan(300);
  return response;
}

const sql = (query: string, namespace = 'own'): Promise<TestResponse> =>
  succeed('POST /query/sql', { query }, 'root', namespace);

const aql = async (query: string): Promise<unknown> =>
  (await succeed('POST /query/aql', { query })).json.results;

const addUser = (
  name: string,
  role: string,
  namespaces: string[],
  collections?: string[],
): Promise<TestResponse> =>
  succeed('POST /api/admin/users', {
    name,
    password: 'correct horse',
    grants: [{ role, namespaces, collections }],
  });

const escaped = /app-|-w-|sql_[\da-f]{8}/;

beforeAll(async () => {
  server = await startTestServer({ 'limits-password-cost': 10 });
  await addUser('root', 'admin', ['*']);
  await sql(`CREATE SCHEMA app; CREATE TABLE app."Users" (id int PRIMARY KEY, name text UNIQUE);
    CREATE TABLE "Order Items" (id int PRIMARY KEY, buyer int REFERENCES app."Users", n int);
    CREATE INDEX "by n" ON "Order Items" (n);
    CREATE TABLE app.bought () USING edge; CREATE TABLE app.rated (_from text, _to text, stars int);
    CREATE TABLE app.readings () USING timeseries;
    INSERT INTO app."Users" VALUES (1, 'ada'); INSERT INTO "Order Items" VALUES (7, 1, 1)`);
});
afterAll(() => server.stop());

const edge = { _from: 'app.Users/1', _to: 'Order Items/7' };

test('graphs and the ends of edges take the names of SQL, and store those of the collections', async () => {
  const graph = {
    name: 'sales',
    edgeDefinitions: [
      { collection: 'app.bought', from: ['app.Users'], to: ['Order Items'], onDelete: 'cascade' },
    ],
    orphanCollections: ['app.readings'],
  };
  const { namespace: _, ...stored } = (await succeed('POST /graphs', graph)).json;
  expect(stored.edgeDefinitions).toMatchObject([
    { collection: 'app-bought', from: ['app-Users'], to: ['_Order-w-Items'] },
  ]);
  for (const same of [graph, stored]) expect((await send('POST /graphs', same)).status).toBe(200);
  await sql(`ALTER TABLE app.rated SET (graphs = 'ratings: app.Users -> Order Items')`);

  await succeed('POST /entity/app.bought', edge);
  await succeed('POST /batch/put', {
    items: [{ collection: 'app.bought', entity: { ...edge, _key: 'b' } }],
  });
  await aql(`INSERT ${JSON.stringify(edge)} INTO app.bought`);
  await aql(`FOR e IN app.bought UPDATE e WITH { _to: "Order Items/7" } IN app.bought`);
  await sql(`INSERT INTO app.rated SELECT 'app.Users/1', 'Order Items/7', n FROM generate_series(1, 3) n;
    UPDATE app.rated SET _from = 'app.Users/1'`);
  for (const name of ['sales', 'ratings'])
    expect(
      await aql(`FOR v, e IN OUTBOUND "app.Users/1" GRAPH "${name}" RETURN [e._from, v.id]`),
    ).toEqual(Array.from({ length: 3 }, () => ['app-Users/1', 7]));
  const reversed = await send('POST /entity/app.bought', { _from: edge._to, _to: edge._from });
  expect(reversed.text).toContain('sales: from app.Users to Order Items');
});

test.each([
  'FOR e IN app.bought FILTER e._from == "app.Users/1"',
  'FOR e IN app.bought FILTER @to == e._to',
  'FOR e IN app.bought FILTER e._from IN ["a/b", "app.Users/1"] AND e._to IN @list',
  'FOR e IN app.bought FILTER e._from == "a/b" OR e._from == CONCAT("app.Users/", 1)',
  'FOR e IN app.bought FILTER !(e._to != @to) AND !(e._to NOT IN @list)',
  'FOR e IN app.bought FILTER @to IN [e._from, e._to] AND @list ANY == e._to',
  'FOR e IN app.bought FILTER STARTS_WITH(e._from, "app.Users/") AND e._to LIKE "Order Items/%"',
  'FOR e IN app.bought FILTER IS_SAME_COLLECTION("app.Users", e._from) AND MATCHES(e, @edge)',
  'FOR e IN app.bought FILTER PARSE_COLLECTION(e._from) == "app.Users"',
  'FOR p IN [@edge] FILTER p._to == @to FOR e IN app.bought FILTER e._from == p._from',
  'FOR e IN (FOR x IN app.bought LIMIT 9 RETURN x) FILTER e._to == @to',
  'FOR u IN app.Users FILTER u._id == "app.Users/1" FOR e IN app.bought FILTER e._from == u._id',
  'FOR v, e IN OUTBOUND "app.Users/1" app.bought FILTER v._id == @to AND e._to == @to',
  'FOR v, e, p IN OUTBOUND "app.Users/1" app.bought FILTER p.vertices[*]._id ANY == @to',
])('ids are compared by the names of SQL: %s', async (query) => {
  const all = Object.entries({ to: edge._to, list: [edge._to], edge });
  const params = Object.fromEntries(all.filter(([name]) => query.includes(`@${name}`)));
  const { json } = await succeed('POST /query/aql', { query: `${query} RETURN 1`, params });
  expect(json.results).toHaveLength(3);
});

test.each([
  `app.rated WHERE _from = 'app.Users/1' AND _to = $1`,
  `app.bought WHERE _from IN ('app.Users/1', 'a/b') AND _to = ANY (ARRAY[$1])`,
  `app.bought WHERE (_from, _to) = ('app.Users/1', $1) AND _to IS NOT DISTINCT FROM $1`,
  `app.rated WHERE _from LIKE 'app.Users/%' AND NOT _to <> $1`,
  `app.rated WHERE _to IN (SELECT $1::text UNION SELECT 'a/b')`,
  `app.rated JOIN (VALUES ($1), ('a/b')) AS v (id) ON _to = v.id`,
  `(SELECT * FROM app.rated) AS r, "Order Items" i WHERE r._to = i._id AND i._id = $1`,
  `app.rated WHERE EXISTS (SELECT FROM unnest(ARRAY[$1]) AS id WHERE id = _to)`,
])('ids are compared by the names of SQL: %s', async (from) => {
  const query = `SELECT count(*)::int FROM ${from}`;
  expect((await succeed('POST /query/sql', { query, params: [edge._to] })).json.rows).toEqual([
    [3],
  ]);
});

test('an upsert finds the edge that it has inserted, in its index', async () => {
  await sql('CREATE TABLE app.liked (_from text, _to text, n int, UNIQUE (_from, _to))');
  const upsert = 'UPSERT @edge INSERT MERGE(@edge, { n: 1 }) UPDATE { n: OLD.n + 1 } IN app.liked';
  const values = `VALUES ('app.Users/1', 'Order Items/7')`;
  for (let i = 0; i < 2; i++) await succeed('POST /query/aql', { query: upsert, params: { edge } });
  await sql(`INSERT INTO app.liked ${values} ON CONFLICT (_from, _to) DO UPDATE SET n = liked.n + 1;
    MERGE INTO app.liked USING (${values}) AS v (a, b) ON _from = a AND _to = b
      WHEN MATCHED THEN UPDATE SET n = n + 1 WHEN NOT MATCHED THEN INSERT VALUES (a, b, 1)`);
  expect(await aql('FOR e IN app.liked RETURN e.n')).toEqual([4]);
  const query = 'EXPLAIN FOR e IN app.bought FILTER e._to == @to RETURN e';
  const { json } = await succeed('POST /query/aql', { query, params: { to: edge._to } });
  expect(json.results[0].planText).toMatch(/index edge_to.*@to/);
});

test('GraphQL compares ids by the names of SQL', async () => {
  const query = `{ app_rated(where: { _from: { _eq: "app.Users/1" }, _to: { _in: ["Order Items/7"] } }) { stars } }`;
  expect((await succeed('POST /graphql', { query })).json).toMatchObject({
    data: { app_rated: { length: 3 } },
  });
});

test('an id has no further spellings, and other attributes keep their text', async () => {
  await sql('CREATE TABLE plain (id int PRIMARY KEY); CREATE TABLE mail () USING document');
  const refused = await send('POST /entity/app.liked', { ...edge, _from: 'public.plain/1' });
  expect(refused.code).toBe('INVALID_EDGE');
  await succeed('POST /entity/mail', edge);
  expect(await aql('FOR m IN mail FILTER m._from == "app.Users/1" RETURN m._to')).toEqual([
    edge._to,
  ]);
  expect(await aql('FOR e IN app.bought FILTER e._from == "app.users/1" RETURN e')).toEqual([]);
});

test('an edge does not reveal whether a hidden table exists', async () => {
  await succeed('POST /collections', { name: 'links', type: 'edge' });
  await addUser('linker', 'editor', ['own'], ['links', 'Order Items']);
  const link = (from: string): Promise<TestResponse> =>
    send('POST /entity/links', { ...edge, _from: from }, 'linker');
  expect((await link('Order Items/7')).status).toBe(201);
  const [hidden, missing] = [await link('app.Users/1'), await link('app.Other/1')];
  expect([hidden.code, hidden.json.error.message]).toEqual([
    'INVALID_EDGE',
    missing.json.error.message,
  ]);
});

test('a policy judges the stored end of an edge', async () => {
  await sql(`CREATE TABLE guarded (_from text, _to text); CREATE ROLE guest; GRANT ALL ON guarded, "Order Items" TO guest;
    ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON guarded USING (_from <> '_Order-w-Items/7')`);
  const insert = (key: number): Promise<TestResponse> =>
    send('POST /query/sql', {
      query: `SET ROLE guest; INSERT INTO guarded VALUES ('Order Items/${key}', 'a/b')`,
    });
  expect((await insert(7)).text).toContain('row-level security');
  expect((await insert(8)).status).toBe(200);
});

test('foreign keys take the names of SQL', async () => {
  const key = (column: string): object => ({
    column,
    references: { collection: 'app.Users', column: 'name' },
  });
  const columns = ['a', 'b'].map((name) => ({ name, type: 'string' }));
  await succeed('POST /collections', {
    name: 'notes',
    model: 'relational',
    columns,
    foreignKeys: [key('a')],
  });
  await succeed('PATCH /collections/notes', { addForeignKeys: [key('b')] });
  await sql('CREATE TABLE app.tags (a text)');
  await succeed('PATCH /collections/app.tags', { addForeignKeys: [key('a')] });
  expect((await send('POST /entity/notes', { b: 'bob' })).json.error.message).toContain(
    'notes.b → app.Users.name',
  );
  expect((await send('POST /entity/app.tags', { a: 'bob' })).code).toBe('FOREIGN_KEY_VIOLATION');
});

test.each([
  ['FOR o IN `Order Items` FILTER o.n == 1 RETURN o', 'Order Items index by n'],
  ['FOR u IN app.Users UPDATE u WITH { name: "x" } IN app.Users', 'IN app.Users'],
  ['UPSERT { id: 1 } INSERT { id: 1 } UPDATE {} IN app.Users', 'IN app.Users'],
  ['FOR x IN links REMOVE 1 IN x.a ? 2 IN x.b : x IN app.Users', 'IN app.Users'],
  ['RETURN DOCUMENT(app.Users, "1")', 'DOCUMENT("app.Users", "1")'],
  ['RETURN LENGTH(app.Users)', 'COUNT(app.Users)'],
  ['FOR v IN OUTBOUND "app.Users/1" app.bought RETURN v', 'OUTBOUND app.bought'],
])('the plan of %s shows the names of SQL', async (query, expected) => {
  const [{ planText }] = (await aql(`EXPLAIN ${query}`)) as [{ planText: string }];
  expect(planText).toContain(expected);
  expect(planText).not.toMatch(escaped);
});

test('the parameter graphs shows the names of SQL, and a dump can name a later table', async () => {
  await sql(`SET check_function_bodies = off; CREATE TABLE early () USING edge WITH (graphs = 'later: app.Late -> Order Items');
    CREATE TABLE app."Late" (id int)`);
  expect((await sql(`SELECT reloptions FROM pg_class WHERE relname = 'early'`)).json.rows).toEqual([
    [['graphs=later: app.Late -> Order Items']],
  ]);
  await succeed('POST /entity/early', { ...edge, _from: 'app.Late/1' });
});

test('a table is renamed to a name as it is shown', async () => {
  await sql('CREATE TABLE app.before (id int)');
  await succeed('PATCH /collections/app.before', { name: 'app.After All' });
  await sql('TABLE app."After All"');
});

test('the statistics of statements know which indexes of a table are used', async () => {
  await sql(`CREATE TABLE app.visits AS SELECT n AS a, n AS b, n AS c FROM generate_series(1, 3000) n;
    CREATE INDEX "by a" ON app.visits (a); CREATE INDEX "by b" ON app.visits (b)`);
  await sql('SELECT * FROM app.visits WHERE a = 1');
  await aql('FOR v IN app.visits FILTER v.c == 1 RETURN v');
  const { statements, unused_indexes } = (await succeed('GET /api/admin/statements')).json;
  expect(
    unused_indexes.filter(({ collection }: { collection: string }) => collection === 'app.visits'),
  ).toMatchObject([{ index: 'by b' }]);
  expect(statements.flatMap(({ advice }: { advice: object[] }) => advice)).toMatchObject([
    { collection: 'app.visits', fields: ['c'] },
  ]);
});

test('errors show the names of SQL', async () => {
  await succeed('POST /api/admin/users', {
    name: 'reader',
    password: 'correct horse',
    grants: [
      { role: 'viewer', namespaces: ['own'], collections: ['app.Users'] },
      { role: 'editor', namespaces: ['own'], collections: ['links'] },
    ],
  });
  const attempts: [expected: string, ...Parameters<typeof send>][] = [
    ['"app.User" in namespace own; did you mean app.Users?', 'GET /collections/app.User'],
    ['"No Items"', 'GET /collections/No%20Items/indexes'],
    ['"Order Items"', 'GET /collections/Order%20Items', undefined, 'reader'],
    ['collection app.Users of', 'POST /entity/app.Users', { id: 2 }, 'reader'],
    ['truncating app.Users', 'PUT /collections/app.Users/truncate'],
    ['app.Users', 'DELETE /collections/app.Users'],
    [
      '"app.Users" cannot be renamed',
      'POST /query/sql',
      { query: 'ALTER TABLE app."Users" RENAME TO people' },
    ],
    ['"by n" was declared in SQL', 'DELETE /collections/Order%20Items/indexes/by%20n'],
    ['by n', 'DELETE /collections/Order%20Items/indexes/other'],
    ['app.Users was defined in SQL', 'PATCH /collections/app.Users', { columns: [] }],
    ['"app.readings"', 'PUT /entity/app.readings/1', {}],
    [
      'Order Items is not an edge',
      'POST /graphs',
      {
        name: 'g',
        edgeDefinitions: [{ collection: 'Order Items', from: ['links'], to: ['links'] }],
      },
    ],
  ];
  for (const [expected, ...request] of attempts) {
    const { message } = (await send(...request)).json.error;
    expect.soft(message).toContain(expected);
    expect.soft(message).not.toMatch(escaped);
  }
});

test('a grant does not cover a later table that takes the name of its collection', async () => {
  const [inSchema, inPublic] = ['shop.items', '"shop-items"'];
  const create = (table: string, namespace: string): Promise<TestResponse> =>
    sql(
      `CREATE SCHEMA IF NOT EXISTS shop; CREATE TABLE ${table} AS SELECT '${table}' AS name`,
      namespace,
    );
  await create(inSchema, 'a');
  await create(inPublic, 'b');
  await addUser('dotted', 'viewer', ['*'], ['shop.items']);
  const plain = await addUser('plain', 'viewer', ['b', 'c', 'd'], ['shop-items']);
  expect(plain.json.grants).toMatchObject([{ collections: ['shop-items'] }]);
  const { next } = (await send('GET /changefeed?after=now', undefined, 'root', 'a')).json;
  for (const table of [inPublic, inSchema]) await create(table, 'c');
  for (const table of [inSchema, inPublic]) await create(table, 'd');
  await sql(`DROP TABLE ${inSchema}`, 'a');
  const dropped = await succeed(`GET /changefeed?after=${next}`, undefined, 'dotted', 'a');
  expect(dropped.json.changes).toHaveLength(1);
  await create(inPublic, 'a');
  const readable = async (user: string): Promise<string[]> => {
    const found: string[] = [];
    for (const namespace of ['a', 'b', 'c', 'd'])
      for (const table of [inSchema, inPublic]) {
        const { json } = await send(
          'POST /query/sql',
          { query: `TABLE ${table}` },
          user,
          namespace,
        );
        if (json.rows !== undefined) found.push(`${namespace} ${json.rows[0][0]}`);
      }
    return found;
  };
  expect(await readable('dotted')).toEqual(['c shop.items', 'd shop.items']);
  expect(await readable('plain')).toEqual(['b "shop-items"', 'c "shop-items"', 'd "shop-items"']);
});
