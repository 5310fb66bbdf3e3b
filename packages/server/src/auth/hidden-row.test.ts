// A row that a policy hides must make no difference: each probe runs before and after such rows are planted, and both
// responses must be equal. The same probes of an administrator must differ, which proves that they could reveal the rows.
import { ThemisClient } from '@themisdb/client';
import { longTest } from '@themisdb/testing/effort';
import { startTestIssuer } from '@themisdb/testing/oidc-issuer';
import type pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { routes } from '../http/routes/index.ts';
import { root } from '../testing/hidden-collection.ts';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';
import {
  firstLiveEvent,
  startTestServer,
  type TestResponse,
  type TestServer,
} from '../testing/test-server.ts';
import { connectGrpc, problemOfCall, rowsOf } from '../testing/grpc-client.ts';

type HeaderMap = Record<string, string>;
type Probe = readonly [route: string, body?: object | string | undefined, search?: string];

const queries = [
  'FOR d IN notes SORT d.n RETURN d',
  'RETURN LENGTH(notes)',
  'RETURN COLLECTION_COUNT("notes")',
  'RETURN DOCUMENT(CONCAT("no", "tes/secret"))',
  'FOR d IN notes COLLECT a = d.author AGGREGATE n = SUM(d.n) RETURN [a, n]',
  'FOR d IN notes FILTER d.n > 0 SORT d.n DESC LIMIT 1 RETURN d.n',
  'FOR d IN notes FILTER d.code == "secret" RETURN d.code',
  'FOR d IN notes FILTER "secret" IN d.tags[*] RETURN d._key',
  'FOR d IN notes FILTER ASSERT(d.n < 50, d.text) SORT d.n RETURN d.n',
  'FOR d IN notes SORT GEO_DISTANCE(d.place, [9, 9]) LIMIT 1 RETURN d._key',
  'FOR d IN notes FILTER GEO_DISTANCE(d.place, [9, 9]) < 1e7 SORT d._key RETURN [d._key, d.author]',
  'FOR e IN links FOR d IN notes FILTER d._id == e._to SORT d.n RETURN d.n',
  'FOR v, e IN 1..2 OUTBOUND "notes/a" links SORT e._key RETURN [e._key, v.n]',
  'FOR v IN 1..1 INBOUND "notes/a" links RETURN 1',
  'FOR r IN own_items SORT r.id RETURN r',
];
const statements = [
  'SELECT count(*), max(n) FROM items',
  'SELECT * FROM items WHERE id = 99',
  'SELECT n FROM items ORDER BY n DESC LIMIT 1',
  'SELECT id FROM items WHERE 1 / (n - 99) = 0 ORDER BY id',
  `SELECT id FROM items WHERE facts @> '{"secret": true}'`,
  "SELECT count(*) FROM items WHERE to_tsvector('english', body) @@ to_tsquery('common')",
  "SELECT id FROM items ORDER BY embedding <-> '[9,9]' LIMIT 1",
  'SELECT count(*) FROM items a FULL JOIN items b USING (n)',
  'SELECT count(*) FROM items TABLESAMPLE SYSTEM (100)',
  'SELECT count(*) FROM own_items',
  'SELECT count(*) FROM notes',
  'EXPLAIN SELECT * FROM items WHERE n > 1',
  "SELECT reltuples FROM pg_class WHERE relname = 'items'",
  "SELECT n_live_tup FROM pg_stat_user_tables WHERE relname = 'items'",
  "SELECT pg_total_relation_size('items')",
];
const search = { collection: 'notes', query: 'common', total: true, facets: ['author'] };
const nearest = { collection: 'notes', embedding: [9, 9], k: 1 };

const reads: readonly Probe[] = [
  ...[
    '/entity/{urn}',
    '/entities/{urn}',
    '/collections',
    '/collections/{name}',
    '/collections/{name}/entities',
    '/collections/{name}/indexes',
    '/changefeed',
  ].map((path): Probe => [`GET ${path}`]),
  ['GET /changefeed', undefined, '?collection=notes'],
  ['GET /collections/{name}', undefined, '?count=exact'],
  ['POST /batch/get', { items: ['notes/secret', 'notes/a'] }],
  ...queries.flatMap((query): Probe[] => [
    ['POST /query/aql', { query, options: { fullCount: true } }],
    ['POST /api/query/aql', { query, options: { cache: true } }],
    ['POST /query/aql/profile', { query }],
    ['POST /live', query],
  ]),
  ['POST /query/aql/explain', { query: 'FOR d IN notes FILTER d.n > 1 RETURN d' }],
  ['POST /v1/execute', { shard_key: 'notes/secret', query: 'RETURN DOCUMENT("notes/secret")' }],
  ...statements.map((query): Probe => ['POST /query/sql', { query }]),
  ...statements
    .filter((query) => !/^EXPLAIN|pg_|TABLESAMPLE/.test(query))
    .map((query): Probe => ['POST /live', query]),
  ...[
    'items_count',
    'items_by_pk(id: 99) { n }',
    'own_items(order_by: { id: desc }, limit: 1) { id }',
    'notes(search: "common", order_by: { _key: asc }) { _score }',
    'notes(near_embedding: [9, 9], limit: 1) { _key }',
    'notes_by_pk(_key: "b") { links_to_notes_count }',
    'notes_count(where: { links_to_notes: { _key: { _eq: "secret" } } })',
  ].map((field): Probe => ['POST /graphql', { query: `{ ${field} }` }]),
  ['GET /graphql', undefined, '?query={notes_count}'],
  ['gRPC Get', 'notes/secret'],
  ['gRPC Query', queries[0]],
  ['gRPC Sql', statements[0]],
  ['POST /graph/traverse', { graph: 'web', start: 'notes/a' }],
  ['POST /graph/shortest-path', { graph: 'web', start: 'notes/b', target: 'notes/a' }],
  ['POST /search/fulltext', search],
  ['POST /search/fulltext', { ...search, query: 'secrat', fuzzy: 1 }],
  ['POST /vector/search', nearest],
  ['POST /search/hybrid', { ...nearest, query: 'common secret' }],
];
/** These would change the hidden rows. */
const writes: readonly Probe[] = [
  ...['/entity/{urn}', '/entities/{urn}'].flatMap((path): Probe[] => [
    [`PATCH ${path}`, { author: 'ann' }],
    [`DELETE ${path}`],
    [`PUT ${path}`, { author: 'bob' }],
    [`POST ${path}`, { author: 'bob' }],
  ]),
  [
    'POST /graphql',
    { query: 'mutation { delete_items(where: { n: { _gt: 50 } }) { returning { n } } }' },
  ],
  ['POST /erasures', { collection: 'notes', key: 'secret' }],
  ['GET /erasures'],
  ['GET /erasures/{id}'],
  ['POST /batch/delete', { items: ['notes/secret'] }],
  ['POST /batch/put', { items: [{ collection: 'notes', entity: { _key: 'secret' } }] }],
  ['POST /collections/{name}/import', '{"_key":"secret"}', '?on_duplicate=replace'],
  ['POST /collections/{name}/import', '{"_key":"planted"}'],
  ...[
    'UPDATE "secret" WITH { author: "ann" } IN notes RETURN OLD',
    'REMOVE "secret" IN notes RETURN OLD',
    'FOR d IN notes FILTER d.n > 50 REMOVE d IN notes OPTIONS { commitEvery: 1 }',
    'UPSERT { code: "secret" } INSERT {} UPDATE { author: "ann" } IN notes RETURN OLD',
  ].map((query): Probe => ['POST /query/aql', { query }]),
  ...[
    "UPDATE items SET author = 'ann' WHERE id = 99 RETURNING *",
    'DELETE FROM items WHERE n > 50',
    'TRUNCATE items',
  ].map((query): Probe => ['POST /query/sql', { query }]),
];
/** These read no rows of a table with policies, or continue the work of a route above. */
const others =
  /^\/(live\/|calls\/|cursor\/|transaction\/|ts\/|graphs|v1\/shard-|(namespaces|notifications|analyzers|changefeed\/stream|query\/aql\/parse|collections\/\{name\}\/schema)$)/;

const { issuer, tokenWith, close } = await startTestIssuer();
const bearer = async (sub: string, role: string): Promise<HeaderMap> => ({
  authorization: `Bearer ${await tokenWith({ sub, role })}`,
});
/** `visitor` has privileges by GRANT, and `editor` has that role in the namespace. */
const [ann, bob, editor] = [
  await bearer('ann', 'visitor'),
  await bearer('bob', 'visitor'),
  await bearer('ann', 'editor'),
];
let server: TestServer;
let admin: pg.Client;

function send(headers: HeaderMap, [route, given, query = '']: Probe): Promise<TestResponse> {
  if (route === 'POST /live') return firstLiveEvent(server, given as string, headers);
  const [method, template] = route.split(' ') as [string, string];
  const path =
    template
      .replace('{urn}', method === 'POST' ? 'notes' : 'notes/secret')
      .replace('{name}', 'notes') + query;
  return server.send(
    method,
    path,
    typeof given === 'string'
      ? { body: given, headers: { ...headers, 'content-type': 'application/x-ndjson' } }
      : { json: given, headers },
  );
}

function callGrpc(headers: HeaderMap, [method, given]: Probe): Promise<string> {
  const [db, text] = [connectGrpc(server.url), given as string];
  const call =
    method === 'gRPC Get'
      ? db.get({ ref: text }, { headers })
      : rowsOf(db[method === 'gRPC Sql' ? 'sql' : 'query']({ query: text }, { headers }));
  return call.then(JSON.stringify, (error) => JSON.stringify(problemOfCall(error)));
}

async function must(probe: Probe, headers: HeaderMap = root): Promise<TestResponse['json']> {
  const { status, text, json } = await send(headers, probe);
  expect(status, text).toBeLessThan(300);
  return json;
}

/** The responses without their times and identifiers. */
async function observe(headers: HeaderMap, probes: readonly Probe[]): Promise<Map<string, string>> {
  const seen = new Map<string, string>();
  for (const probe of probes) {
    const text = probe[0].startsWith('gRPC')
      ? await callGrpc(headers, probe)
      : (await send(headers, probe)).text;
    seen.set(
      JSON.stringify(probe),
      text.replace(
        /"(\w*(Ms|_ms)|ms|request_id|query_id|instance|next|planCached|resultCache|planText)": ?("(\\.|[^"])*"|[^,}]*)/g,
        '',
      ),
    );
  }
  return seen;
}

const connect = (user: string, password: string): Promise<pg.Client> =>
  connectSql(Number(new URL(server.url).port), { user, password });

function plant(
  author: string,
  rows: readonly (readonly [string, number])[],
  edges: readonly string[],
): Promise<unknown> {
  const notes = rows.map(([key, n]) => ({
    _key: key,
    author,
    n,
    code: key,
    tags: [key],
    text: `common ${key}`,
    place: [n % 10, 9],
    embedding: [n % 10, 9],
  }));
  const links = edges.map((key) => ({
    _key: key,
    author,
    _from: `notes/${key.split('-')[0]}`,
    _to: `notes/${key.split('-')[1]}`,
  }));
  const items = rows.map(
    ([key, n]) => `(${n}, '${author}', ${n}, 'common', '{"${key}": true}', '[${n % 10},9]')`,
  );
  return Promise.all([
    ...Object.entries({ notes, links }).map(([name, all]) =>
      must(['POST /query/aql', { query: `FOR d IN @all INSERT d INTO ${name}`, params: { all } }]),
    ),
    admin.query(`INSERT INTO items VALUES ${items.join()}`),
  ]);
}

beforeAll(async () => {
  server = await startTestServer({
    'limits-password-cost': 10,
    'cluster-shards': 3,
    'oidc-issuer': issuer,
    'oidc-audience': 'themis',
    'oidc-name-claim': 'role',
  });
  await must([
    'POST /api/admin/users',
    { name: 'root', password: 'correct horse', grants: [{ role: 'admin', namespaces: ['*'] }] },
  ]);
  await must([
    'POST /api/admin/users',
    { name: 'editor', oidc: true, grants: [{ role: 'editor', namespaces: ['default'] }] },
  ]);
  await must([
    'POST /graphs',
    { name: 'web', edgeDefinitions: [{ collection: 'links', from: ['notes'], to: ['notes'] }] },
  ]);
  for (const index of [
    { fields: ['n'] },
    { fields: ['code'], global: true },
    { fields: ['tags[*]'] },
    { type: 'text', fields: ['text'] },
    { type: 'geo', fields: ['place'] },
    { type: 'vector', fields: ['embedding'], params: { dimension: 2 } },
  ])
    await must(['POST /collections/notes/indexes', index]);
  admin = await connect('root', 'correct horse');
  await admin.query(`CREATE USER visitor;
    CREATE TABLE items (id int PRIMARY KEY, author text, n int UNIQUE, body text, facts jsonb, embedding vector(2));
    CREATE INDEX ON items USING gin (facts); CREATE INDEX ON items USING gin (to_tsvector('english', body));
    CREATE INDEX ON items USING hnsw (embedding vector_l2_ops);
    CREATE VIEW own_items WITH (security_invoker) AS SELECT id FROM items;
    GRANT SELECT, INSERT, UPDATE, DELETE, HISTORY ON ALL TABLES IN SCHEMA public TO visitor;
    GRANT HISTORY ON ALL TABLES IN SCHEMA public TO editor`);
  for (const table of ['notes', 'links', 'items'])
    await admin.query(`ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY;
      CREATE POLICY own ON ${table} USING (author = current_setting('request.jwt.claims', true)::jsonb ->> 'sub')`);
  await plant(
    'ann',
    [
      ['a', 1],
      ['b', 2],
    ],
    ['a-b', 'b-secret'],
  );
});
afterAll(async () => {
  await admin.end();
  await server.stop();
  close();
});

test('every route that reaches data has a probe', () => {
  const probed = [...reads, ...writes].map(([route]) => route);
  const missing = routes.filter(
    ({ method, path, permission }) =>
      /^(entity:|query:run|changes:|collection:read)/.test(permission) &&
      !others.test(path) &&
      !probed.includes(`${method} ${path}`),
  );
  expect(missing.map(({ path }) => path)).toEqual([]);
});

test('hidden rows change no response, and cannot be changed', longTest, async () => {
  // The administrator goes first, and so fills the caches of plans, results, columns and edges.
  const observeAll = async (): Promise<Map<string, string>[]> => [
    await observe(root, reads),
    await observe(ann, [...reads, ...writes]),
    await observe(editor, [...reads, ...writes]),
  ];
  const [whole, ...before] = await observeAll();
  await plant(
    'bob',
    [
      ['secret', 99],
      ['other', 77],
    ],
    ['a-secret', 'b-a'],
  );
  await admin.query('ANALYZE');
  const [changed, ...after] = await observeAll();
  expect([...whole!].filter(([probe, text]) => changed!.get(probe) === text)).toEqual([]);
  expect(after).toEqual(before);
  const refused = [...after[0]!]
    .slice(0, reads.length)
    .filter(([, text]) => /"status": ?(?!404)\d/.test(text));
  expect(refused.map(([probe]) => probe)).toEqual(['["GET /changefeed",null,"?collection=notes"]']);
  // A key is a constraint, so its use shows, but its row is not replaced.
  expect((await send(ann, ['PUT /entity/{urn}', { author: 'ann' }])).code).toBe('KEY_EXISTS');
  expect(
    (await must(['POST /query/aql', { query: 'FOR d IN notes SORT d.n RETURN d.n' }], bob)).results,
  ).toEqual([77, 99]);
  expect((await must(['GET /collections/notes?count=exact'])).count).toBe(4);
  await must(['PATCH /entity/notes/a', { n: 1 }]);
  const { _rev: asOf } = await must(['GET /entity/notes/a']);
  expect(
    (await send(ann, ['POST /query/aql', { query: 'RETURN LENGTH(notes)', options: { asOf } }]))
      .code,
  ).toBe('PERMISSION_DENIED');
  await admin.query('ALTER TABLE items RENAME TO renamed');
  expect((await must(['GET /changefeed'], editor)).changes).toEqual([]);
  await admin.query('ALTER TABLE renamed RENAME TO items');
});

test('a write locks its row only if that is visible', async () => {
  await admin.query(`CREATE TABLE tallies (id int PRIMARY KEY, n int); INSERT INTO tallies VALUES (1, 0), (2, 0);
    ALTER TABLE tallies ENABLE ROW LEVEL SECURITY; CREATE POLICY first ON tallies USING (id = 1); GRANT ALL ON tallies TO visitor`);
  const client = await connect('token', ann['authorization']!.slice(7));
  onTestFinished(() => client.end());
  await client.query(`BEGIN; UPDATE tallies SET n = 1 WHERE id = 1;
    UPDATE tallies SET n = 1 WHERE id = 2; DELETE FROM tallies WHERE id = 2`);
  const lock = (id: number): Promise<unknown> =>
    outcomeOf(admin.query(`SELECT FROM tallies WHERE id = ${id} FOR UPDATE NOWAIT`));
  expect([await lock(1), await lock(2)]).toEqual(['55P03', 'ok']);
});

test.each([
  ['n < 3', 1],
  ["to_jsonb(alike) ->> 'n' < '3'", 4],
  ['EXISTS (SELECT FROM generate_series(0, 2) g WHERE g = n)', 1],
  ['n < 3 AND random() < 2', 4],
])('an update tests its new rows against %s, equal ones %i times', async (condition, tests) => {
  await admin.query(`DROP TABLE IF EXISTS alike; CREATE TABLE alike AS SELECT generate_series(1, 4) AS id, 0 AS n;
    CREATE OR REPLACE FUNCTION noted(int) RETURNS bool STABLE LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE 'tested'; RETURN true; END$$;
    ALTER TABLE alike ENABLE ROW LEVEL SECURITY; GRANT ALL ON alike TO visitor;
    CREATE POLICY p ON alike USING (true) WITH CHECK (${condition} AND noted(n))`);
  const update = (value: string): Probe => [
    'POST /query/sql',
    { query: `BEGIN; UPDATE alike SET n = ${value}; COMMIT` },
  ];
  expect((await must(update('1'), ann)).notices).toHaveLength(tests);
  for (const id of [1, 2])
    expect((await send(ann, update(`CASE id WHEN ${id} THEN 3 ELSE 1 END`))).status).toBe(403);
});

test('a call needs USAGE on the schema of the function', async () => {
  await admin.query(
    "CREATE SCHEMA vault; CREATE FUNCTION vault.pin() RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT 7'",
  );
  const client = await connect('token', ann['authorization']!.slice(7));
  onTestFinished(() => client.end());
  expect(await outcomeOf(client.query('SELECT vault.pin()'))).toBe('42501');
  await admin.query('GRANT USAGE ON SCHEMA vault TO visitor');
  expect(await outcomeOf(client.query('SELECT vault.pin()'))).toBe('ok');
  await admin.query('REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA vault FROM PUBLIC');
  expect(await outcomeOf(client.query('SELECT vault.pin()'))).toBe('42501');
  expect(
    (await send(ann, ['POST /query/aql', { query: 'RETURN vault::pin()' }])).code,
  ).toBeDefined();
});

test(
  'every writer reaches partitions through their parent, under its privileges and policies',
  longTest,
  async () => {
    await admin.query(`CREATE TABLE parted (id serial PRIMARY KEY, n int DEFAULT 0 CHECK (n < 9)) PARTITION BY LIST (id);
    CREATE TABLE parted_a PARTITION OF parted FOR VALUES IN (1, 99); CREATE TABLE parted_b PARTITION OF parted FOR VALUES IN (2, 3, 4, 98);
    INSERT INTO parted VALUES (99); GRANT SELECT, INSERT, HISTORY ON parted TO visitor; GRANT USAGE ON parted_id_seq TO visitor`);
    const aql = (query: string): Probe => ['POST /query/aql', { query }];
    const merge: Probe = [
      'POST /query/sql',
      { query: 'MERGE INTO parted USING (SELECT) s ON true WHEN MATCHED THEN DELETE' },
    ];
    expect(JSON.stringify(await must(['GET /changefeed?collection=parted'], ann))).toContain(
      '"id":99',
    );
    for (const probe of [aql('REMOVE "99" IN parted'), aql('UPDATE "99" WITH {} IN parted'), merge])
      expect((await send(ann, probe)).status).toBe(403);

    await admin.query(
      'GRANT ALL ON parted TO visitor; ALTER TABLE parted ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON parted USING (id < 50)',
    );
    expect(await must(['POST /entity/parted', {}], ann)).toMatchObject({
      _id: 'parted_a/1',
    });
    await must(aql('INSERT {} INTO parted'), ann);
    await must(['POST /batch/put', { items: [{ collection: 'parted', entity: {} }] }], ann);
    const lines = [2, 4, 5, 98, 99].map((id) => JSON.stringify({ id, n: 5 })).join('\n');
    expect(
      await must(['POST /collections/parted/import', lines, '?on_duplicate=update'], ann),
    ).toMatchObject({ created: 1, updated: 1, failed: 3 });
    await must(aql('FOR r IN parted UPDATE r WITH { n: r.n + 1 } IN parted'), ann);
    await must(aql('REMOVE "3" IN parted'), ann);
    for (const [query, code] of Object.entries({
      'REMOVE "99" IN parted': 'ENTITY_NOT_FOUND',
      'REMOVE { _id: "parted_a/99", _key: "99" } IN parted': 'ENTITY_NOT_FOUND',
      'UPDATE "1" WITH { id: 3 } IN parted': 'SCHEMA_VIOLATION',
      'UPSERT { id: 1 } INSERT {} UPDATE {} IN parted': 'MODEL_MISMATCH',
    }))
      expect((await send(ann, aql(query))).code, query).toBe(code);
    expect(await outcomeOf(admin.query('SET LOCAL ROLE visitor; UPDATE parted SET n = 9'))).toBe(
      '23514',
    );
    expect(await must(['GET /collections/parted', undefined, '?count=exact'], ann)).toMatchObject({
      count: 3,
    });
    expect((await admin.query('SELECT array_agg(n ORDER BY id) AS n FROM parted')).rows).toEqual([
      { n: [1, 6, 6, 0] },
    ]);
    await must(merge, ann);
    expect((await admin.query('SELECT id FROM parted')).rows).toEqual([{ id: 99 }]);

    expect((await send(ann, ['GET /changefeed?collection=parted'])).status).toBe(403);
    for (const table of ['parted_a', 'parted']) {
      await admin.query(`DROP TABLE ${table}`);
      expect(
        JSON.stringify(await must(['GET /changefeed?collection=parted_a'], editor)),
      ).not.toContain('"id":99');
    }
  },
);

test('a view has the user and the claims of the AQL query that reads it', async () => {
  await admin.query(`CREATE FUNCTION my_sub() RETURNS text STABLE RETURN current_setting('request.jwt.claims', true)::jsonb ->> 'sub';
    CREATE VIEW me AS SELECT current_user AS name, my_sub() AS sub WHERE current_user <> ''; GRANT SELECT ON me TO visitor`);
  for (const [sub, headers] of Object.entries({ ann, bob }))
    expect(
      JSON.stringify(
        await must(
          ['POST /query/aql', { query: 'FOR r IN me RETURN r', options: { cache: true } }],
          headers,
        ),
      ),
    ).toContain(JSON.stringify([{ name: 'visitor', sub }]));
});

test('a search under a policy uses its index', async () => {
  for (const [route, body] of [
    ['POST /search/fulltext', search],
    ['POST /vector/search', nearest],
  ] as const) {
    expect(JSON.stringify(await must([route, { ...body, explain: true }], ann))).toMatch(
      /use-(text|vector)-index/,
    );
    expect((await must([route, body], ann)).results).not.toEqual([]);
  }
});

test('a number in a claim keeps all its digits', async () => {
  const token = await tokenWith({ sub: 'ann', role: 'visitor', org: 1234567890123456789n });
  const client = await connect('token', token);
  const { rows } = await client.query(
    `SELECT current_setting('request.jwt.claims')::jsonb ->> 'org' AS org`,
  );
  expect(rows).toEqual([{ org: '1234567890123456789' }]);
  await client.end();
});

test('people who share a user share neither claims nor cursors', async () => {
  const client = await connect('token', ann['authorization']!.slice(7));
  for (const text of [
    `SET request.jwt.claims = '{"sub": "bob"}'`,
    "SELECT set_config('Request.JWT.claim.sub', 'bob', true)",
    'SET ROLE root',
    'CREATE ROLE mine',
  ])
    expect(await outcomeOf(client.query(text)), text).toBe('42501');
  expect((await client.query('COPY items TO STDOUT')).rowCount).toBe(2);
  await client.end();
  const { cursor } = await must(
    ['POST /query/aql', { query: queries[0], options: { batchSize: 1 } }],
    ann,
  );
  expect((await send(bob, [`POST /cursor/${cursor}`, {}])).code).toBe('CURSOR_NOT_FOUND');
  const { code } = await must(['POST /auth/codes'], ann);
  const cookie = (await send({}, ['POST /auth/session', { code }])).headers[
    'set-cookie'
  ]![0]!.split(';')[0]!;
  expect((await must(['GET /collections/notes?count=exact'], { cookie })).count).toBe(2);
});

test.each(['SELECT id FROM posts ORDER BY id', 'FOR p IN posts SORT p.id RETURN { id: p.id }'])(
  'a live query follows what its policies read: %s',
  longTest,
  async (query) => {
    await admin.query(`DROP TABLE IF EXISTS posts, members; DROP ROLE IF EXISTS moderator`);
    await admin.query(`CREATE TABLE posts (id int PRIMARY KEY); CREATE TABLE members (name text, post int); CREATE ROLE moderator;
    INSERT INTO posts VALUES (1), (2), (3); INSERT INTO members VALUES ('ann', 1), ('bob', 2);
    GRANT SELECT ON posts, members TO visitor; ALTER TABLE posts ENABLE ROW LEVEL SECURITY;
    CREATE POLICY everything ON posts TO moderator USING (true);
    CREATE POLICY member ON posts USING (id IN (SELECT post FROM members WHERE name = current_setting('request.jwt.claims')::jsonb ->> 'sub'))`);
    const follow = ({ authorization }: HeaderMap): (() => Promise<number[]>) => {
      const client = new ThemisClient({
        url: server.url,
        auth: { token: authorization!.slice(7) },
      });
      onTestFinished(() => client.close());
      const results = client.live(query);
      return async () => ((await results.next()).value as { id: number }[]).map(({ id }) => id);
    };
    const [ofAnn, ofBob] = [follow(ann), follow(bob)];
    expect([await ofAnn(), await ofBob()]).toEqual([[1], [2]]);
    for (const [statement, ids] of Object.entries({
      "UPDATE members SET post = 3 WHERE name = 'ann'": [3],
      'GRANT moderator TO visitor': [1, 2, 3],
      'REVOKE moderator FROM visitor': [3],
      'DROP POLICY member ON posts': [],
      "CREATE POLICY timed ON posts USING (id = 1 AND now() > '2000-01-01')": [1],
    })) {
      await admin.query(statement);
      expect(await ofAnn(), statement).toEqual(ids);
    }
    await admin.query('REVOKE SELECT ON posts FROM visitor');
    await expect(ofAnn()).rejects.toThrow('posts');
  },
);

test('a role of SQL is a user, within the limits of its credential and its namespaces', async () => {
  await admin.query(
    "CREATE USER carl PASSWORD 'let me see'; CREATE TABLE board (n int); GRANT ALL ON board TO PUBLIC",
  );
  expect(await outcomeOf(connect('carl', 'let me see'))).toBe('42501');
  await admin.query('GRANT visitor TO carl');
  const carl = await connect('carl', 'let me see');
  await carl.query('SET ROLE visitor; INSERT INTO board VALUES (1)');
  const { key } = await must([
    'POST /api/admin/api-keys',
    { user: 'carl', grants: [{ role: 'viewer', namespaces: ['*'] }] },
  ]);
  const reader = await connect('token', key);
  expect(await outcomeOf(reader.query('SET ROLE visitor; SELECT * FROM board'))).toBe('ok');
  for (const text of ['DELETE FROM board', 'TRUNCATE board'])
    expect(await outcomeOf(reader.query(text))).toBe('42501');
  await admin.query('GRANT CONNECT ON DATABASE postgres TO carl');
  await admin.query('REVOKE visitor FROM carl');
  expect(await outcomeOf(carl.query('SELECT * FROM board'))).toBe('42501');
  await admin.query('ALTER ROLE carl NOLOGIN');
  expect(await outcomeOf(connect('carl', 'let me see'))).not.toBe('ok');
  expect(await outcomeOf(admin.query('ALTER ROLE root NOSUPERUSER'))).not.toBe('ok');
  await Promise.all([carl.end(), reader.end()]);
});

test('a notification reaches a connection and an event stream', async () => {
  const stream = (await server.open('GET', '/notifications?channels=a,b', { headers: root }))[
    Symbol.asyncIterator
  ]();
  expect(String((await stream.next()).value)).toBe(': listening\n\n');
  await admin.query('LISTEN b');
  const arrival = new Promise((resolve) => admin.once('notification', resolve));
  await must(['POST /query/sql', { query: "NOTIFY b, 'hello'" }]);
  expect(await arrival).toMatchObject({ channel: 'b', payload: 'hello' });
  expect(String((await stream.next()).value)).toBe(
    'data: {"channel":"b","payload":"hello","pid":0}\n\n',
  );
  await stream.return?.();
});
