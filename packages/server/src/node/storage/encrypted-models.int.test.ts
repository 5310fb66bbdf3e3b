// Encrypted search indexes and series in the files of a server. The package `backup` compares them with plain ones.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { JobSummary } from '@themisdb/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { filesWith } from '../../testing/files-with.ts';
import { addUsersOfRoles, sendAs } from '../../testing/role-matrix.ts';
import { startTestServer, type TestServer } from '../../testing/test-server.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-encrypted-'));
const [keys, data] = [join(folder, 'keys'), join(folder, 'data')];
const patiently = { timeout: 60_000 };
const word = 'qzkxwlprvtn';
/** The bytes of this float are the marker. A block has its first value as it is, in either byte order. */
const marker = 'Qz7kXw9L';
const value = Buffer.from(marker).readDoubleBE();
const markers = [word, marker, Buffer.from(marker).reverse().toString(), String(value)];
const embedding = [value / 1e84, 1, 2, 3, 4, 5, 6, 7];
let server: TestServer;

const start = (more: object = { 'encryption-keys': keys }): Promise<TestServer> =>
  startTestServer({
    engine: 'rocksdb',
    data,
    'limits.passwordCost': 10,
    'backup-target': join(folder, 'backups'),
    ...more,
  });
const send = (route: string, json?: object, user = 'root') =>
  sendAs(server, { user, namespace: 'own' }, route, json);
async function must(route: string, json?: object): Promise<string> {
  const { status, text } = await send(route, json);
  expect(status, text).toBeLessThan(300);
  return text;
}
const sql = (query: string): Promise<string> => must('POST /query/sql', { query });

const reads = [
  ['POST /search/fulltext', { collection: 'notes', query: word, limit: 1 }],
  ['POST /vector/search', { collection: 'notes', embedding, k: 1 }],
  ['POST /search/hybrid', { collection: 'notes', query: word, embedding, k: 1 }],
  [
    'POST /query/aql',
    { query: 'FOR n IN notes SORT GEO_DISTANCE(n.home.place, [7, 50]) LIMIT 1 RETURN n' },
  ],
  [
    'POST /query/aql',
    {
      query: `FOR n IN notes FILTER FULLTEXT(n.body, '${word}') COLLECT WITH COUNT INTO c RETURN c`,
    },
  ],
  ['POST /ts/aggregate', { collection: 'vitals', functions: ['max'] }],
  ['POST /ts/query', { collection: 'vitals' }],
  ['POST /query/aql', { query: 'FOR p IN vitals LIMIT 1 RETURN p' }],
] as const;

const addNotes = (from: number, to: number): Promise<string> =>
  must('POST /query/aql', {
    query: `FOR i IN @from..@to INSERT { body: CONCAT(@word, ' n', i), embedding: APPEND(SLICE(@embedding, 0, 7), [i]), home: { place: [7 + i / 1000, 50] } } INTO notes`,
    params: { from, to, word, embedding },
  });

beforeAll(async () => {
  writeFileSync(keys, Buffer.alloc(32, 1).toString('base64'), { mode: 0o600 });
  server = await start();
  await addUsersOfRoles(server);
  await must('POST /collections', { name: 'notes', encryption: { fields: { '*': [] } } });
  await must('POST /collections', {
    name: 'vitals',
    model: 'timeseries',
    encryption: { fields: { value: [] } },
  });
  await addNotes(1, 50);
  for (const index of [
    { type: 'text', fields: ['body'] },
    { type: 'vector', fields: ['embedding'], params: { dimension: 8 } },
    { type: 'geo', fields: ['home.place'] },
  ])
    expect(JSON.parse(await must('POST /collections/notes/indexes', index))).toMatchObject(index);
  await must('POST /ts/put', {
    collection: 'vitals',
    points: [{ tags: {}, time: '2024-01-01', value }],
  });
}, 120_000);
afterAll(async () => {
  await server.stop();
  rmSync(folder, { recursive: true });
});

test('no file of a node and no backup has the plaintext', async () => {
  // So many notes fill a segment, which is then written to disk.
  await addNotes(51, 4200);
  for (const [route, body] of reads) await must(route, body);
  await expect
    .poll(() => must('GET /collections/notes/indexes'), patiently)
    .not.toMatch(/"waiting":[1-9]/);
  await must('POST /api/admin/backups', {});
  const isBackedUp = async (): Promise<boolean> =>
    ((await send('GET /api/admin/jobs')).json.jobs as JobSummary[]).some(
      ({ type, state }) => type === 'backup' && state === 'done',
    );
  await expect.poll(isBackedUp, patiently).toBe(true);
  const download = await must('GET /api/admin/backup');
  expect(download).toContain('"encrypted":{');
  for (const each of markers) {
    expect(download.includes(each), each).toBe(false);
    expect(filesWith(folder, each), each).toEqual([]);
  }
  await sql(
    `CREATE TABLE plain () USING timeseries; INSERT INTO plain (time, value) VALUES (now(), ${value})`,
  );
  expect(markers.flatMap((each) => filesWith(data, each))).not.toEqual([]);
}, 120_000);

test('searching, reading points and creating an index need encrypted:read', async () => {
  const permissions = [
    'entity:read',
    'entity:write',
    'query:run',
    'collection:read',
    'collection:manage',
  ];
  await must('PUT /api/admin/roles/support', { permissions });
  const grants = [{ role: 'support', namespaces: ['own'] }];
  await must('POST /api/admin/users', { name: 'sam', password: 'correct horse', grants });
  for (const [route, body] of [
    ...reads,
    ['POST /query/sql', { query: 'SELECT sum(value) FROM vitals' }],
    ['POST /query/aql', { query: `REMOVE { time: '2024-01-01' } IN vitals RETURN OLD` }],
    ['POST /ts/put', { collection: 'vitals', points: [{ tags: {}, time: '2024-01-02', value }] }],
    ['POST /collections/notes/indexes', { type: 'geo', fields: ['body'] }],
  ] as const)
    expect((await send(route, body, 'sam')).json.error?.code, JSON.stringify(body)).toBe(
      'PERMISSION_DENIED',
    );
});

test('values that an index cannot hold are refused, and a failed build quotes none', async () => {
  for (const bad of [{ embedding: [1] }, { home: { place: [7, 95] } }])
    expect((await send('PUT /entity/notes/bad', bad)).status).toBe(400);
  const { text } = await send('POST /collections/notes/indexes', { type: 'geo', fields: ['body'] });
  expect(text).toContain('its encrypted value does not suit a geo index');
  for (const encryption of [
    { fields: { '*': [] } },
    { fields: { value: ['range'] } },
    { keys: 'client', fields: { value: [] } },
  ])
    expect(
      (await send('POST /collections', { name: 'odd', model: 'timeseries', encryption })).status,
    ).toBe(400);
});

test('a server without the key refuses these reads, and has lost nothing once it gets it', async () => {
  const results = async (): Promise<unknown[]> => {
    const all = [];
    for (const [route, body] of reads) {
      const { json } = await send(route, body);
      all.push(json.error?.code ?? json.results ?? json.series);
    }
    return all;
  };
  await addNotes(4201, 4205);
  const before = await results();
  await server.stop();
  server = await start({});
  expect(await results()).toEqual(reads.map(() => 'ENCRYPTION_KEY_MISSING'));
  await must('PUT /collections/plain/truncate');
  await server.stop();
  server = await start();
  await expect.poll(results, patiently).toEqual(before);
}, 120_000);
