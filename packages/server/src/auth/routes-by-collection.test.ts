import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { routes } from '../http/routes/index.ts';
import { root } from '../testing/hidden-collection.ts';
import {
  readResponse,
  startTestServer,
  type TestResponse,
  type TestServer,
} from '../testing/test-server.ts';

type HeaderMap = Record<string, string>;
/** A route, its body and its query string. `§` is a placeholder for one of `groups`. */
type Probe = readonly [route: string, body?: object | string | undefined, search?: string];

const groups = ['edited', 'viewed', 'hidden'];
const password = 'correct horse';
const admin = [{ role: 'admin', namespaces: ['*'] }];
const grant = (role: string, group: string): object => ({
  role,
  namespaces: ['default'],
  collections: ['', '_edges', '_points', '_vectors'].map((kind) => group + kind),
});
const grants = [grant('editor', 'edited'), grant('viewer', 'viewed')];
const points = {
  collection: '§_points',
  series: [{ tags: { of: 'content' }, times: [1000], values: [1] }],
};
const aqlRoutes = ['POST /query/aql', 'POST /api/query/aql', 'POST /query/aql/profile'];

const reads: readonly Probe[] = [
  ['GET /entity/{urn}'],
  ['GET /entities/{urn}'],
  ['GET /collections/{name}'],
  ['GET /collections/{name}/entities'],
  ['GET /collections/{name}/schema'],
  ['GET /collections/{name}/indexes'],
  ['GET /graphs/{name}'],
  ['GET /v1/shard-for-key', undefined, '?key=§/k'],
  ['POST /batch/get', { items: ['§/k'] }],
  ...[...aqlRoutes, 'POST /query/aql/explain'].map((route): Probe => [
    route,
    { query: 'FOR d IN § RETURN d' },
  ]),
  ['POST /v1/execute', { shard_key: 'edited/k', query: 'FOR d IN § RETURN d' }],
  ['POST /query/sql', { query: 'SELECT * FROM §' }],
  ['POST /graph/traverse', { graph: '§', start: '§/k' }],
  ['POST /graph/shortest-path', { graph: '§', start: '§/k', target: '§/k' }],
  ['POST /search/fulltext', { collection: '§', query: 'content' }],
  ['POST /vector/search', { collection: '§_vectors', embedding: [1, 0], k: 1 }],
  [
    'POST /search/hybrid',
    { collection: '§_vectors', fields: ['_key'], query: 'k', embedding: [1, 0] },
  ],
  ['POST /ts/query', { collection: '§_points' }],
  ['POST /ts/aggregate', { collection: '§_points', every: 'PT5M', functions: ['avg'] }],
];

const writes: readonly Probe[] = [
  ...['/entity/{urn}', '/entities/{urn}'].flatMap((path): Probe[] => [
    [`PUT ${path}`, {}],
    [`PATCH ${path}`, { n: 1 }],
    [`DELETE ${path}`],
    [`POST ${path}`, {}],
  ]),
  ['POST /batch/delete', { items: ['§/k'] }],
  ['POST /batch/put', { items: [{ collection: '§', entity: { _key: 'k' } }] }],
  ['POST /collections/{name}/import', '{"_key":"k"}', '?on_duplicate=replace'],
  ['POST /collections/{name}/import', '\n'],
  ['POST /ts/put', points],
  ['POST /query/sql', { query: `INSERT INTO § (doc) VALUES ('{}')` }],
  ['POST /v1/execute', { shard_key: 'edited/k', query: 'INSERT {} INTO §' }],
  ...aqlRoutes.map((route): Probe => [route, { query: 'INSERT {} INTO §' }]),
  ...[
    'FOR d IN § UPDATE d WITH { n: 2 } IN §',
    'REPLACE "k" WITH {} IN §',
    'UPSERT { _key: "k" } INSERT {} UPDATE { n: 3 } IN §',
    'FOR n IN 1..9 INSERT {} INTO § OPTIONS { ignoreErrors: true }',
    'FOR e IN §_edges REMOVE e IN §_edges',
    'FOR p IN §_points REMOVE p IN §_points',
  ].map((query): Probe => ['POST /query/aql', { query }]),
];

const lists = ['GET /collections', 'GET /graphs', 'GET /changefeed'];
/** The routes to skip, because they name no collection or have their own tests below. */
const others =
  /^\/(live|graphql|calls\/|cursor\/|transaction\/|(namespaces|notifications|analyzers|changefeed\/stream|query\/aql\/parse|v1\/shard-map)$)/;

let server: TestServer;
/** Two callers with the same `grants`: a user, and an administrator's API key. */
const callers = { user: {} as HeaderMap, key: {} as HeaderMap };

function send(
  headers: HeaderMap,
  [route, given, search = '']: Probe,
  group = 'edited',
): Promise<TestResponse> {
  const [method, template] = route.split(' ') as [string, string];
  const path =
    template.replace('{urn}', method === 'POST' ? '§' : '§/k').replaceAll(/\{\w+\}/g, '§') + search;
  const body = typeof given === 'object' ? JSON.stringify(given).replaceAll('§', group) : given;
  return server.send(method, path.replaceAll('§', group), {
    headers: {
      ...headers,
      ...(typeof given === 'string' && { 'content-type': 'application/x-ndjson' }),
    },
    ...(body !== undefined && { body }),
  });
}

async function must(...call: Parameters<typeof send>): Promise<TestResponse['json']> {
  const { status, text, json } = await send(...call);
  expect(status, text).toBeLessThan(300);
  return json;
}

async function addKey(user: string, limits?: readonly object[]): Promise<HeaderMap> {
  const { key } = await must(root, ['POST /api/admin/api-keys', { user, grants: limits }]);
  return { authorization: `Bearer ${key}` };
}

async function addUser(name: string, given: readonly object[]): Promise<HeaderMap> {
  await must(root, ['POST /api/admin/users', { name, password, grants: given }]);
  return addKey(name);
}

async function beginWriting(who: HeaderMap, group: string): Promise<HeaderMap> {
  const inside = { 'x-themis-transaction': (await must(who, ['POST /transaction/begin', {}])).id };
  await must({ ...who, ...inside }, ['POST /entity/§', {}], group);
  return inside;
}

beforeAll(async () => {
  server = await startTestServer({ 'limits-password-cost': '10' });
  const setup: readonly Probe[] = [
    [
      'POST /graphs',
      { name: '§', edgeDefinitions: [{ collection: '§_edges', from: ['§'], to: ['§'] }] },
    ],
    ['POST /collections', { name: '§_points', model: 'timeseries' }],
    ['POST /collections', { name: '§_vectors', model: 'vector', vector: { dimension: 2 } }],
    ['POST /collections/§/indexes', { type: 'text', fields: ['text'] }],
    ['PUT /entity/§/k', { text: 'content' }],
    ['PUT /entity/§_edges/k', { _from: '§/k', _to: '§/k' }],
    ['POST /ts/put', points],
  ];
  for (const group of groups) for (const step of setup) await must({}, step, group);
  await addUser('root', admin);
  callers.user = await addUser('carla', grants);
  callers.key = await addKey('root', grants);
});
afterAll(() => server.stop());

test('every route is in a table, names no collection, or is refused', longTest, async () => {
  const tried = new Set([...lists, ...[...reads, ...writes].map(([route]) => route)]);
  for (const { method, path, permission } of routes) {
    const route = `${method} ${path}`;
    if (permission === 'public' || tried.has(route)) continue;
    if (others.test(path) && permission !== 'collection:manage') continue;
    for (const who of Object.values(callers))
      expect((await send(who, [route])).code, route).toBe('PERMISSION_DENIED');
  }
});

test.each(reads.map((probe) => [probe]))('%j reads only what may be read', async (probe) => {
  // If a key names a hidden collection, it is treated as a shard key value, just as if the collection
  // did not exist.
  const absent =
    probe[0] === 'GET /v1/shard-for-key'
      ? /"token":"\w{8}0{8}"/
      : /(COLLECTION|GRAPH)_NOT_FOUND|42P01/;
  for (const who of Object.values(callers)) {
    expect((await send(who, probe, 'viewed')).text).not.toContain('"error"');
    expect((await send(who, probe, 'hidden')).text).toMatch(absent);
  }
});

test.each(lists)('%s leaves out what is hidden', async (route) => {
  for (const who of Object.values(callers)) {
    const { text } = await send(who, [route]);
    expect(groups.filter((group) => text.includes(group))).toEqual(['edited', 'viewed']);
  }
});

test.each(
  sampleByEffort(
    writes.map((probe) => [probe]),
    6,
  ),
)('%j writes only what may be written', async (probe) => {
  await must(root, ['PUT /entity/{urn}', {}]);
  const before = (await must(root, ['GET /changefeed?after=now'])).next;
  for (const who of Object.values(callers)) {
    expect((await send(who, probe, 'viewed')).text).toContain('PERMISSION_DENIED');
    expect((await send(who, probe, 'hidden')).text).toMatch(/COLLECTION_NOT_FOUND|42P01/);
  }
  expect((await must(root, [`GET /changefeed?after=${before}`])).changes).toEqual([]);
  expect((await send(callers.user, probe)).text).not.toContain('"error"');
});

test('the feed has only the collections whose changes may be read', async () => {
  await must(root, ['PUT /api/admin/roles/present', { permissions: ['entity:read'] }]);
  const who = await addKey('root', [...grants, grant('present', 'hidden')]);
  expect((await send(who, ['GET /changefeed'])).text).not.toContain('hidden');
});

test('a cursor serves other credentials of its user only if they may do as much', async () => {
  const paged = { query: 'FOR n IN 1..3 FOR d IN hidden RETURN d', options: { batchSize: 1 } };
  const { cursor } = await must(root, ['POST /query/aql', paged]);
  for (const method of ['GET', 'POST', 'DELETE'])
    expect((await send(callers.key, [`${method} /cursor/${cursor}`])).code).toBe(
      'CURSOR_NOT_FOUND',
    );
  await must(await addKey('root'), [`GET /cursor/${cursor}`]);
});

test('a transaction serves other credentials of its user only if they may do as much', async () => {
  const inside = await beginWriting(root, 'viewed');
  const viewer = await addKey('root', [{ role: 'viewer', namespaces: ['*'] }]);
  for (const who of [callers.key, viewer])
    for (const route of [
      'POST /transaction/commit',
      'POST /transaction/rollback',
      'GET /entity/{urn}',
    ])
      expect((await send({ ...who, ...inside }, [route])).code).toBe('TRANSACTION_NOT_FOUND');
  await must({ ...(await addKey('root')), ...inside }, ['POST /transaction/commit']);
});

test('a user who lost write permission cannot commit earlier writes', async () => {
  const who = await addUser('dora', grants);
  const inside = await beginWriting(who, 'edited');
  await must(root, ['PATCH /api/admin/users/dora', { grants: [grant('viewer', 'edited')] }]);
  expect((await send({ ...who, ...inside }, ['POST /transaction/commit'])).code).toBe(
    'TRANSACTION_ENDED',
  );
});

test('a request whose body arrives after its user was removed does nothing', async () => {
  const who = await addUser('eve', admin);
  const headers = { ...who, 'content-type': 'application/json', expect: '100-continue' };
  const held = request(`${server.url}/collections`, { method: 'POST', headers, agent: false });
  const responded = once(held, 'response');
  await once(held, 'continue');
  await must(root, ['DELETE /api/admin/users/eve']);
  held.end(JSON.stringify({ name: 'backdoor' }));
  expect((await readResponse((await responded)[0] as IncomingMessage)).status).toBe(403);
  expect((await send(root, ['GET /collections'])).text).not.toContain('backdoor');
});

test('a request with two Authorization headers is refused', async () => {
  const sent = request(`${server.url}/collections`, { agent: false });
  sent.setHeader('authorization', [root['authorization']!, callers.user['authorization']!]).end();
  const { code, text } = await readResponse((await once(sent, 'response'))[0] as IncomingMessage);
  expect([code, text]).toEqual(['UNAUTHENTICATED', expect.stringContaining('once')]);
});
