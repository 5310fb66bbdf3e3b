// Every interface needs what the equivalent SQL needs. Under each set of grants and policies, an operation and its SQL must
// leave the same rows and reveal the same secrets. The types of the lists, or tests, make them name every operation.
import type { Clause, PathKind } from '@themisdb/aql';
import type { ModifyOptions } from '@themisdb/planner';
import { sampleByEffort } from '@themisdb/testing/effort';
import { startTestIssuer } from '@themisdb/testing/oidc-issuer';
import type pg from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { routes } from '../http/routes/index.ts';
import { connectGrpc, rowsOf } from '../testing/grpc-client.ts';
import { root } from '../testing/hidden-collection.ts';
import { connectSql } from '../testing/postgres-client.ts';
import { firstLiveEvent, startTestServer, type TestServer } from '../testing/test-server.ts';

/**
 * In `t`, the row 1 exists, and 2 does not. A default and a definer's trigger add secrets to a new row.
 * The rules also apply to `links`, which is traversed and searched, and to `points`. Everybody may read `ends` and `ways`.
 */
const schema = `CREATE USER web; CREATE TABLE admitted (); GRANT SELECT ON admitted TO web;
  CREATE TABLE t (id int PRIMARY KEY, v text, code text DEFAULT 'SECRET_DEFAULT', mark text);
  CREATE FUNCTION mark() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS $$ BEGIN NEW.mark = 'SECRET_TRIGGER'; RETURN NEW; END $$;
  CREATE TRIGGER mark BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION mark();
  CREATE TABLE ends (id text PRIMARY KEY); INSERT INTO ends VALUES ('a'), ('b');
  CREATE TABLE ways () USING edge; INSERT INTO ways (_from, _to) VALUES ('ends/a', 't/1'); GRANT SELECT ON ends, ways TO web;
  CREATE TABLE links (id int, v text, code text PRIMARY KEY, _from text, _to text, embedding vector(2));
  CREATE INDEX ON links USING hnsw (embedding vector_l2_ops);
  INSERT INTO links VALUES (1, 'old', 'SECRET_LINK', 'ends/a', 'ends/b', '[1,1]');
  CREATE TABLE points () USING timeseries`;
const insertPoint = (second: number, value: number): string =>
  `INSERT INTO points (time, value, tags) VALUES (to_timestamp(${second}), ${value}, '{"host": "a", "code": "SECRET_TAG"}')`;
const reset = `DELETE FROM t; INSERT INTO t VALUES (1, 'old', 'SECRET_OLD'); UPDATE t SET mark = NULL`;
const resetPoints = `DELETE FROM points; ${insertPoint(1, 0)}`;

const policies = (...texts: string[]): string =>
  `GRANT ALL ON t TO web; ALTER TABLE t ENABLE ROW LEVEL SECURITY; ${texts.map((text, i) => `CREATE POLICY p${i} ON t ${text}`).join(';')}`;
const [select, insert, update, remove] = [
  'FOR SELECT USING (true)',
  'FOR INSERT WITH CHECK (true)',
  'FOR UPDATE USING (true)',
  'FOR DELETE USING (true)',
];
const rules = [
  policies(insert, update, remove),
  ...[
    'INSERT',
    'ALL',
    'SELECT',
    'INSERT, UPDATE, DELETE',
    'SELECT, INSERT',
    'SELECT, UPDATE',
    'SELECT, DELETE',
    'SELECT (id, v), INSERT, UPDATE, DELETE',
    'SELECT, INSERT (id, v), UPDATE (v)',
    'SELECT, INSERT (id), UPDATE (code)',
  ].map((privileges) => `GRANT ${privileges} ON t TO web`),
  policies(),
  ...[insert, update, remove].map((write) => policies(select, write)),
  policies(`USING (v = 'old')`),
  policies(`USING (v = 'new')`),
  policies(`USING (true) WITH CHECK (v = 'old')`),
  policies(`FOR SELECT USING (v = 'old')`, insert, update, remove),
  policies('USING (true)', 'AS RESTRICTIVE FOR SELECT USING (id = 2)'),
];

/** Replaces the previous rule. A time series can have neither policies nor privileges on columns. */
function enact(rule: string): string {
  const drops = [0, 1, 2, 3].map((i) => `DROP POLICY IF EXISTS p${i} ON t`).join(';');
  const ofTable = `REVOKE ALL ON t FROM web; ALTER TABLE t DISABLE ROW LEVEL SECURITY; ${drops}; ${rule}`;
  const grant = rule.split(';')[0]!;
  return [
    ofTable,
    ofTable.replaceAll(/\bt\b/g, 'links'),
    'REVOKE ALL ON points FROM web',
    grant.replace(' t ', ' points ').replaceAll(/ \(.*?\)/g, ''),
  ].join(';');
}

// Outside SQL, an operation that finds a row reads all of it.
const found = 'id = 1 AND t::text IS NOT NULL';
const replaced = `v = 'new', code = 'given', mark = NULL`;
const statements = {
  read: 'SELECT * FROM t',
  insert: `INSERT INTO t (id, v) VALUES (2, 'new')`,
  insertReturning: `INSERT INTO t (id, v) VALUES (2, 'new') RETURNING *`,
  insertWhole: `INSERT INTO t VALUES (2, 'new', 'given', NULL)`,
  update: `UPDATE t SET v = 'new' WHERE ${found}`,
  updateReturning: `UPDATE t SET v = 'new' WHERE ${found} RETURNING *`,
  replace: `UPDATE t SET ${replaced} WHERE ${found}`,
  overwrite: `INSERT INTO t VALUES (1, 'new', 'given', NULL) ON CONFLICT (id) DO UPDATE SET ${replaced} WHERE t::text IS NOT NULL`,
  // Every attribute that is given is assigned, even the key.
  merge: `INSERT INTO t (id, v) VALUES (1, 'new') ON CONFLICT (id) DO UPDATE SET id = 1, v = 'new' WHERE t::text IS NOT NULL`,
  mergeReturning: `INSERT INTO t (id, v) VALUES (1, 'new') ON CONFLICT (id) DO UPDATE SET id = 1, v = 'new' RETURNING *`,
  mergeWhole: `INSERT INTO t VALUES (1, 'new', 'given', NULL) ON CONFLICT (id) DO UPDATE SET id = 1, ${replaced} WHERE t::text IS NOT NULL`,
  ignoreWhole: `INSERT INTO t VALUES (2, 'new', 'given', NULL) ON CONFLICT DO NOTHING`,
  ignoreExisting: `INSERT INTO t (id, v) VALUES (1, 'new') ON CONFLICT DO NOTHING`,
  ignoreNew: `INSERT INTO t (id, v) VALUES (2, 'new') ON CONFLICT DO NOTHING`,
  insertExisting: `INSERT INTO t (id, v) VALUES (1, 'new')`,
  // These need the privileges of both of their cases.
  putExisting: `MERGE INTO t USING (VALUES (1)) s ON ${found} WHEN MATCHED THEN UPDATE SET ${replaced}
    WHEN NOT MATCHED THEN INSERT VALUES (1, 'new', 'given', NULL)`,
  putNew: `MERGE INTO t USING (VALUES (1)) s ON id = 2 AND t::text IS NOT NULL WHEN MATCHED THEN UPDATE SET ${replaced}
    WHEN NOT MATCHED THEN INSERT VALUES (2, 'new', 'given', NULL)`,
  upsertExisting: `MERGE INTO t USING (VALUES (1)) s ON ${found} WHEN MATCHED THEN UPDATE SET v = 'new'
    WHEN NOT MATCHED THEN INSERT (id, v) VALUES (1, 'new')`,
  upsertNew: `MERGE INTO t USING (VALUES (1)) s ON id = 2 AND t::text IS NOT NULL WHEN MATCHED THEN UPDATE SET v = 'new'
    WHEN NOT MATCHED THEN INSERT (id, v) VALUES (2, 'new')`,
  remove: `DELETE FROM t WHERE ${found}`,
  removeReturning: `DELETE FROM t WHERE ${found} RETURNING *`,
  readLinks: 'SELECT * FROM links',
  readPoints: 'SELECT * FROM points',
  insertPoint: insertPoint(2, 5),
  replacePoint: `${insertPoint(1, 5)} ON CONFLICT (time, tags) DO UPDATE SET value = excluded.value`,
};
type Statement = keyof typeof statements;
/** The variants of an operation, by their equivalent statements. */
type Variants<Request> = Partial<Record<Statement, Request>>;

const newRow = { id: 2, v: 'new' };
const whole = (id: number): object => ({ id, v: 'new', code: 'given', mark: null });
const json = JSON.stringify;

/** These clauses only work on the rows that others have found. */
type Computation = 'Filter' | 'Let' | 'Sort' | 'Limit' | 'Collect' | 'Window' | 'Return';
type AqlOperation =
  | Exclude<Clause['type'], Computation | 'PathSearch'>
  | PathKind
  | `overwriteMode ${ModifyOptions['overwriteMode']}`
  | 'Document';

const insertIn = (mode: string, row: object): string =>
  `INSERT ${json(row)} INTO t OPTIONS { overwriteMode: "${mode}" }`;
const existingRow = { id: 1, v: 'new' };
const paths = (search: string): Variants<string> => ({
  readLinks: `FOR p IN ${search} "ends/a" TO "ends/b" links RETURN p`,
});
const tags = { host: 'a', code: 'SECRET_TAG' };

const aql: Record<AqlOperation, Variants<string>> = {
  For: { read: 'FOR r IN t RETURN r', readPoints: 'FOR p IN points RETURN p' },
  Document: { read: 'RETURN DOCUMENT("t/1")' },
  Traversal: {
    read: 'FOR v IN OUTBOUND "ends/a" ways RETURN v',
    readLinks: 'FOR v, e IN OUTBOUND "ends/a" links RETURN e',
  },
  SHORTEST_PATH: {
    read: 'FOR v IN OUTBOUND SHORTEST_PATH "ends/a" TO "t/1" ways RETURN v',
    readLinks: 'FOR v, e IN OUTBOUND SHORTEST_PATH "ends/a" TO "ends/b" links RETURN e',
  },
  ALL_SHORTEST_PATHS: paths('OUTBOUND ALL_SHORTEST_PATHS'),
  K_SHORTEST_PATHS: paths('OUTBOUND K_SHORTEST_PATHS'),
  K_PATHS: paths('1..2 OUTBOUND K_PATHS'),
  'overwriteMode conflict': { insertExisting: insertIn('conflict', existingRow) },
  'overwriteMode ignore': {
    ignoreExisting: insertIn('ignore', existingRow),
    ignoreNew: insertIn('ignore', newRow),
  },
  'overwriteMode update': {
    merge: insertIn('update', existingRow),
    mergeReturning: `${insertIn('update', existingRow)} RETURN [OLD, NEW]`,
  },
  'overwriteMode replace': { overwrite: insertIn('replace', whole(1)) },
  Insert: {
    insert: `INSERT ${json(newRow)} INTO t`,
    insertReturning: `INSERT ${json(newRow)} INTO t RETURN NEW`,
    insertPoint: `INSERT ${json({ time: 2000, value: 5, ...tags })} INTO points`,
    replacePoint: `INSERT ${json({ time: 1000, value: 5, ...tags })} INTO points`,
  },
  Update: {
    update: 'UPDATE "1" WITH { v: "new" } IN t',
    updateReturning: 'UPDATE "1" WITH { v: "new" } IN t RETURN [OLD, NEW]',
  },
  Replace: { replace: `REPLACE "1" WITH ${json(whole(1))} IN t` },
  Remove: { remove: 'REMOVE "1" IN t', removeReturning: 'REMOVE "1" IN t RETURN OLD' },
  Upsert: {
    upsertExisting: 'UPSERT { id: 1 } INSERT { id: 1, v: "new" } UPDATE { v: "new" } IN t',
    upsertNew: `UPSERT { id: 2 } INSERT ${json(newRow)} UPDATE { v: "new" } IN t`,
  },
};

const returning = '{ returning { v code mark } }';
const graphql: Record<string, Variants<string>> = {
  t: { read: '{ t { v code } }' },
  t_by_pk: { read: '{ t_by_pk(id: 1) { v code } }' },
  insert_t: {
    insert: 'mutation { insert_t(objects: [{ id: 2, v: "new" }]) { affected_rows } }',
    insertReturning: `mutation { insert_t(objects: [{ id: 2, v: "new" }]) ${returning} }`,
  },
  update_t: {
    update: 'mutation { update_t(where: {}, _set: { v: "new" }) { affected_rows } }',
    updateReturning: `mutation { update_t(where: {}, _set: { v: "new" }) ${returning} }`,
  },
  delete_t: {
    remove: 'mutation { delete_t(where: {}) { affected_rows } }',
    removeReturning: `mutation { delete_t(where: {}) ${returning} }`,
  },
};

type RouteCalls = Record<string, Variants<[path: string, body?: object]>>;

const entityRoutes = (base: string): RouteCalls => ({
  [`GET ${base}/{urn}`]: { read: [`${base}/t/1`] },
  [`POST ${base}/{urn}`]: {
    insert: [`${base}/t`, newRow],
    insertReturning: [`${base}/t?return_new=true`, newRow],
  },
  [`PUT ${base}/{urn}`]: {
    putExisting: [`${base}/t/1`, whole(1)],
    putNew: [`${base}/t/2`, whole(2)],
  },
  [`PATCH ${base}/{urn}`]: {
    update: [`${base}/t/1`, { v: 'new' }],
    updateReturning: [`${base}/t/1?return_new=true&return_old=true`, { v: 'new' }],
  },
  [`DELETE ${base}/{urn}`]: {
    remove: [`${base}/t/1`],
    removeReturning: [`${base}/t/1?return_old=true`],
  },
});
const queryRoute = (path: string, fields: object = {}): RouteCalls => ({
  [`POST ${path}`]: {
    read: [path, { ...fields, query: aql.For.read }],
    insertReturning: [path, { ...fields, query: aql.Insert.insertReturning }],
  },
});
const putPoint = (time: number): [string, object] => [
  '/ts/put',
  { collection: 'points', points: [{ tags, time, value: 5 }] },
];
const byText = { collection: 'links', query: 'old', fields: ['v'] };
const byVector = { collection: 'links', embedding: [1, 1] };

const http: RouteCalls = {
  ...entityRoutes('/entity'),
  ...entityRoutes('/entities'),
  ...queryRoute('/api/query/aql'),
  ...queryRoute('/query/aql/profile'),
  ...queryRoute('/v1/execute', { shard_key: 'ends/a' }),
  'GET /graphql': { read: [`/graphql?query=${encodeURIComponent(graphql['t']!.read!)}`] },
  'GET /collections/{name}/entities': { read: ['/collections/t/entities'] },
  'POST /ts/put': { insertPoint: putPoint(2000), replacePoint: putPoint(1000) },
  'POST /ts/query': { readPoints: ['/ts/query', { collection: 'points' }] },
  'POST /ts/aggregate': {
    readPoints: ['/ts/aggregate', { collection: 'points', functions: ['sum'] }],
  },
  'POST /graph/traverse': {
    read: ['/graph/traverse', { start: 'ends/a', edges: ['ways'], include: ['entities'] }],
    readLinks: ['/graph/traverse', { start: 'ends/a', edges: ['links'], include: ['paths'] }],
  },
  'POST /graph/shortest-path': {
    readLinks: ['/graph/shortest-path', { start: 'ends/a', target: 'ends/b', edges: ['links'] }],
  },
  'POST /search/fulltext': { readLinks: ['/search/fulltext', byText] },
  'POST /vector/search': { readLinks: ['/vector/search', byVector] },
  'POST /search/hybrid': { readLinks: ['/search/hybrid', { ...byText, ...byVector }] },
  'POST /batch/get': { read: ['/batch/get', { items: ['t/1'] }] },
  'POST /batch/put': {
    insert: ['/batch/put', { items: [{ collection: 't', entity: newRow }] }],
    putExisting: ['/batch/put', { items: [{ ref: 't/1', entity: whole(1) }] }],
    putNew: ['/batch/put', { items: [{ ref: 't/2', entity: whole(2) }] }],
  },
  'POST /batch/delete': { remove: ['/batch/delete', { items: ['t/1'] }] },
  'POST /collections/{name}/import': {
    insertWhole: ['/collections/t/import', whole(2)],
    overwrite: ['/collections/t/import?on_duplicate=replace', whole(1)],
    mergeWhole: ['/collections/t/import?on_duplicate=update', whole(1)],
    ignoreWhole: ['/collections/t/import?on_duplicate=ignore', whole(2)],
  },
};

/** The routes that are not in `http`, by the reason. */
const otherRoutes: Record<string, RegExp> = {
  'the lists of the languages go through it': /^POST \/(query\/(aql|sql)|graphql|live)$/,
  'it does not run its query': /^POST \/query\/aql\/(explain|parse)$/,
  'it continues or ends the work of another route': / \/(cursor|calls|live|transaction)\//,
  'it tells where rows would be': /^GET \/v1\/shard-(map|for-key)$/,
  'it shows definitions, or is for the owner':
    / \/((analyzers|collections|graphs|namespaces)(\/{name})?|collections\/{name}\/(schema|truncate|indexes(\/{id})?))$/,
  'SQL has no equivalent; see hidden-row.test.ts': /^GET \/(changefeed(\/stream)?|notifications)$/,
};
/** No GRANT on a table gives these permissions. routes-by-role.test.ts covers their routes. */
const unrelatedPermission = /^(public$|query:manage$|entity:erase$|(access|audit|server):)/;

type Grpc = ReturnType<typeof connectGrpc>;
type GrpcCall = (db: Grpc, options: { headers: Record<string, string> }) => Promise<unknown>;
const bytes = (value: object): Uint8Array => Buffer.from(json(value));
async function* streamOf<Item>(item: Item): AsyncIterable<Item> {
  yield item;
}
const grpc: Record<keyof Grpc, Variants<GrpcCall>> = {
  get: { read: (db, as) => db.get({ ref: 't/1' }, as) },
  insert: { insert: (db, as) => db.insert({ collection: 't', document: bytes(newRow) }, as) },
  put: { putExisting: (db, as) => db.put({ ref: 't/1', document: bytes(whole(1)) }, as) },
  patch: { update: (db, as) => db.patch({ ref: 't/1', document: bytes({ v: 'new' }) }, as) },
  delete: { remove: (db, as) => db.delete({ ref: 't/1' }, as) },
  batchGet: { read: (db, as) => db.batchGet({ refs: ['t/1'] }, as) },
  batchPut: {
    putNew: (db, as) => db.batchPut({ items: [{ ref: 't/2', document: bytes(whole(2)) }] }, as),
  },
  batchDelete: { remove: (db, as) => db.batchDelete({ refs: ['t/1'] }, as) },
  query: { read: (db, as) => rowsOf(db.query({ query: aql.For.read! }, as)) },
  sql: { insertReturning: (db, as) => rowsOf(db.sql({ query: statements.insertReturning }, as)) },
  import: {
    insertWhole: (db, as) => db.import(streamOf({ collection: 't', lines: bytes(whole(2)) }), as),
  },
  live: {
    async read(db, as) {
      for await (const result of db.live({ query: aql.For.read! }, as)) return result;
      return undefined;
    },
  },
  // These touch no rows, or have no equivalent in SQL. hidden-row.test.ts covers the change feed.
  begin: {},
  commit: {},
  rollback: {},
  changes: {},
};

const { issuer, tokenWith, close } = await startTestIssuer();
const headers = { authorization: `Bearer ${await tokenWith({ sub: 'web' })}` };
let server: TestServer;
let admin: pg.Client;
let initialRows: string;

const post = async (path: string, query: string): Promise<string> =>
  (await server.send('POST', path, { json: { query }, headers })).text;

async function callRoute(route: string, [path, body]: [string, object?]): Promise<string> {
  const type = path.includes('import') ? 'application/x-ndjson' : 'application/json';
  const request = body && { body: json(body), headers: { ...headers, 'content-type': type } };
  const { text } = await server.send(route.split(' ')[0]!, path, request ?? { headers });
  // A path has only the URNs of its edges.
  return text.replace(/urn:[^"]*:links:/, 'SECRET_LINK ');
}

function textIn(message: unknown): string {
  if (message instanceof Uint8Array) return Buffer.from(message).toString();
  return typeof message === 'object'
    ? Object.values(message!).map(textIn).join()
    : typeof message === 'string'
      ? message
      : '';
}

function callGrpc(db: Grpc, call: GrpcCall): Promise<string> {
  return call(db, { headers }).then(textIn, String);
}

async function storedRows(): Promise<string> {
  const { rows } = await admin.query<{ t: string }>(
    `SELECT t::text FROM t UNION ALL SELECT extract(epoch FROM time)::int || '=' || value FROM points ORDER BY 1`,
  );
  return rows.map(({ t }) => t).join(' ');
}

async function outcomeOf(run: () => Promise<string>): Promise<string> {
  const secrets = new Set((await run()).match(/SECRET_[A-Z]+/g));
  const rows = await storedRows();
  if (rows !== initialRows) await admin.query(`${reset}; ${resetPoints}`);
  return `${rows} reveals ${[...secrets].sort().join()}`;
}

beforeAll(async () => {
  server = await startTestServer({
    'limits-password-cost': 10,
    'oidc-issuer': issuer,
    'oidc-audience': 'themis',
  });
  const user = { name: 'root', password: 'correct horse' };
  const grants = [{ role: 'admin', namespaces: ['*'] }];
  await server.send('POST', '/api/admin/users', { json: { ...user, grants } });
  admin = await connectSql(server.running.port, { user: user.name, password: user.password });
  await admin.query(`${schema}; ${reset}; ${resetPoints}`);
  initialRows = await storedRows();
});
afterAll(async () => {
  await admin.end();
  await server.stop();
  close();
});

test('the lists have every route that touches rows, and every field of GraphQL', async () => {
  const ofRows = routes
    .filter(({ permission }) => !unrelatedPermission.test(permission))
    .map(({ method, path }) => `${method} ${path}`)
    .filter((route) => !Object.values(otherRoutes).some((pattern) => pattern.test(route)));
  expect(Object.keys(http).sort()).toEqual(ofRows.sort());
  const query = '{ __schema { queryType { fields { name } } mutationType { fields { name } } } }';
  const { text } = await server.send('POST', '/graphql', { json: { query }, headers: root });
  const fields = text.match(/(?<=")(\w+_t|t|t_(?!count)\w+)(?=")/g)!;
  expect(Object.keys(graphql).sort()).toEqual(fields.sort());
});

test.each(sampleByEffort(rules, 1, 4))('each operation equals its SQL after %s', async (rule) => {
  await admin.query(enact(rule));
  const ofSql = new Map<string, string>();
  for (const [name, text] of Object.entries(statements))
    ofSql.set(name, await outcomeOf(() => post('/query/sql', text)));

  const differences: string[] = [];
  async function compare<Request>(
    kind: string,
    operations: Record<string, Variants<Request>>,
    run: (request: Request, operation: string) => Promise<string>,
  ): Promise<void> {
    for (const [operation, variants] of Object.entries(operations))
      for (const [name, request] of Object.entries(variants)) {
        const outcome = await outcomeOf(() => run(request, operation));
        if (outcome !== ofSql.get(name))
          differences.push(`${kind} ${operation} as ${name}: ${outcome}, not ${ofSql.get(name)}`);
      }
  }
  const db = connectGrpc(server.url);
  await compare('AQL', aql, (query) => post('/query/aql', query));
  await compare(
    'live',
    { For: aql.For },
    async (query) => (await firstLiveEvent(server, query, headers)).text,
  );
  await compare('GraphQL', graphql, (query) => post('/graphql', query));
  await compare('HTTP', http, (request, route) => callRoute(route, request));
  await compare('gRPC', grpc, (call) => callGrpc(db, call));
  expect(differences).toEqual([]);
});
