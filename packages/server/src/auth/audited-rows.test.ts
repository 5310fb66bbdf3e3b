// The audit log says who has read which rows.
import { AuditLog } from '@themisdb/auth';
import { themisError } from '@themisdb/protocol';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';
import { addUsersOfRoles, sendAs } from '../testing/role-matrix.ts';
import { SimulatedCluster } from '../testing/simulated-cluster.ts';
import { firstLiveEvent, startTestServer, type TestServer } from '../testing/test-server.ts';

const password = 'correct horse';
let server: TestServer;

const as = (user: string) => (route: string, json?: object) =>
  sendAs(server, { user, namespace: 'own' }, route, json);
const sql = async (user: string, query: string) => {
  const response = await as(user)('POST /query/sql', { query });
  expect(response.json.error).toBeUndefined();
  return response;
};
const aql = (user: string, query: string, options?: object) =>
  as(user)('POST /query/aql', { query, options });
const search = async (query: string): Promise<{ n: number; who: string; rows?: string[] }[]> =>
  (await as('root')(`GET /api/admin/audit/cluster?limit=1000&${query}`)).json.entries;

beforeAll(async () => {
  server = await startTestServer({ 'limits.passwordCost': 10 });
  await addUsersOfRoles(server);
  await sql(
    'root',
    `CREATE TABLE patients (id int PRIMARY KEY, name text UNIQUE, ward int, note text) WITH (audit = on)`,
  );
  await sql(
    'root',
    `CREATE INDEX ON patients (ward); CREATE INDEX ON patients USING gin (to_tsvector('english', note));
    INSERT INTO patients VALUES (1, 'Ada', 10, 'fever'), (2, 'Ben', 20, 'cough'), (3, 'Cleo', 30, 'rash');
    CREATE TABLE visits (id int PRIMARY KEY, patient int); INSERT INTO visits VALUES (7, 2);
    CREATE VIEW names AS SELECT id, name FROM patients;
    CREATE FUNCTION name_of(n int) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT name FROM patients WHERE id = n); END $$`,
  );
});
afterAll(() => server.stop());
afterEach(() => void vi.restoreAllMocks());

/** Returns those of the keys whose rows a user has read during `work`. */
async function readBy(
  user: string,
  work: () => Promise<unknown>,
  keys = ['1', '2', '3'],
  table = 'patients',
): Promise<string[]> {
  const last = (await search(''))[0]!.n;
  await work();
  const read = [];
  for (const key of keys) {
    const entries = await search(`user=${user}&namespace=own&table=${table}&row=${key}`);
    if (entries.some(({ n }) => n > last)) read.push(key);
  }
  return read;
}

test.each([
  ['SELECT name FROM patients WHERE id = 2', ['2']],
  [`SELECT id FROM patients WHERE name = 'Ben'`, ['2']],
  ['SELECT ward FROM patients WHERE ward = 20', ['2']],
  [`SELECT name FROM patients WHERE note LIKE '%ough'`, ['2']],
  [
    `SELECT name FROM patients WHERE to_tsvector('english', note) @@ to_tsquery('english', 'cough')`,
    ['2'],
  ],
  ['SELECT name FROM names WHERE id = 2', ['2']],
  ['SELECT name_of(2)', ['2']],
  ['SELECT (SELECT name FROM patients WHERE id = patient) FROM visits WHERE id = 7', ['2']],
  ['UPDATE patients SET note = note WHERE id = 2 RETURNING name', ['2']],
  ['SELECT max(note) FROM patients', ['1', '2', '3']],
  ['SELECT * FROM patients WHERE id = 4', []],
  ['SELECT * FROM visits', []],
])('%s', async (query, keys) => {
  // A repeated statement can take a faster path.
  for (let i = 0; i < 3; i++)
    expect(await readBy('editor', () => sql('editor', query))).toEqual(keys);
});

test('every entry point is recorded', async () => {
  const viewer = as('viewer');
  const client = await connectSql(server.running.port, {
    user: 'viewer',
    password,
    database: 'own',
  });
  const headers = {
    authorization: `Basic ${btoa(`viewer:${password}`)}`,
    'x-themis-namespace': 'own',
  };
  const query = `FOR p IN patients FILTER p.note == 'cough' RETURN p`;
  const ways = {
    postgres: () => client.query('SELECT * FROM patients WHERE id = $1', [2]),
    entity: () => viewer('GET /entity/patients/2'),
    aql: () => aql('viewer', query, { cache: true }),
    cached: () => aql('viewer', query, { cache: true }),
    document: () => aql('viewer', `RETURN DOCUMENT('patients/2')`),
    live: () => firstLiveEvent(server, query, headers),
  };
  for (const [way, read] of Object.entries(ways))
    expect([way, await readBy('viewer', read)]).toEqual([way, ['2']]);
  for (const route of ['GET /collections/patients/entities', 'GET /changefeed?collection=patients'])
    expect([route, await readBy('viewer', () => viewer(route))]).toEqual([route, ['1', '2', '3']]);
  expect(
    await readBy('editor', () => as('editor')('PATCH /entity/patients/3', { ward: 30 })),
  ).toEqual(['3']);
  await client.end();
  const { lines } = (await as('root')('GET /api/admin/audit')).json;
  for (const entry of lines.map(
    (line: string) => JSON.parse(line) as { event: string; who: string },
  ))
    // The administrator has built the indexes, which reads all rows.
    if (entry.event === 'ROWS_READ' && entry.who !== 'user root')
      expect(JSON.stringify(entry)).toMatch(
        /"table":"patients","rows":\[("[\w-]{16}",?)+\],"previous"/,
      );
});

test('a row that a policy hides is not listed', async () => {
  await sql(
    'root',
    `CREATE TABLE notes (id int PRIMARY KEY, owner text) WITH (audit); INSERT INTO notes VALUES (1, 'viewer'), (2, 'other');
    ALTER TABLE notes ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON notes USING (owner = current_user)`,
  );
  expect(
    await readBy('viewer', () => sql('viewer', 'SELECT * FROM notes'), ['1', '2'], 'notes'),
  ).toEqual(['1']);
});

test('a policy is no way around the audit', async () => {
  await sql(
    'owner',
    `CREATE TABLE guesses (name text); INSERT INTO guesses VALUES ('Ada'), ('Ben');
    ALTER TABLE guesses ENABLE ROW LEVEL SECURITY;
    CREATE POLICY peek ON guesses USING (name = (SELECT p.name FROM patients p WHERE id = 2))`,
  );
  expect(await readBy('viewer', () => sql('viewer', 'TABLE guesses'))).toEqual(['2']);
});

test.each([
  'CREATE INDEX ON patients ((name::int))',
  'CREATE INDEX CONCURRENTLY ON patients ((name::int))',
  'ALTER TABLE patients ADD CHECK (name::int > 0)',
  'ALTER TABLE patients ALTER ward TYPE int USING name::int',
])('the error of %s quotes a row, so it counts as a read', async (query) => {
  const attempt = async () =>
    expect((await as('owner')('POST /query/sql', { query })).text).toMatch(/Ada|Ben|Cleo/);
  expect(await readBy('owner', attempt)).toEqual(['1', '2', '3']);
});

test('a row is found by a long primary key, and a removed point counts as read', async () => {
  const key = 'Ärztin '.repeat(8);
  await sql(
    'root',
    `CREATE TABLE staff (name text PRIMARY KEY) WITH (audit); INSERT INTO staff VALUES ('${key}');
    CREATE TABLE pulse () USING timeseries WITH (audit); INSERT INTO pulse (time, value) VALUES ('2024-01-01', 60)`,
  );
  const keys = [encodeURIComponent(key)];
  expect(await readBy('viewer', () => sql('viewer', 'TABLE staff'), keys, 'staff')).toEqual(keys);
  const remove = () => aql('editor', `REMOVE { time: '2024-01-01' } IN pulse RETURN OLD`);
  expect(await readBy('editor', remove, ['{}'], 'pulse')).toEqual(['{}']);
});

test('a row that an error quotes, or that a cascade gives to a trigger, counts as read', async () => {
  await sql(
    'root',
    `CREATE TABLE wards (id int PRIMARY KEY); INSERT INTO wards VALUES (1), (2);
    CREATE TABLE stays (id int PRIMARY KEY, ward int REFERENCES wards ON UPDATE CASCADE CHECK (ward < 9), days int, note text,
      CHECK (CASE WHEN days > 0 THEN true ELSE note::int > 0 END)) WITH (audit);
    INSERT INTO stays VALUES (1, 1, 1, 'fever'), (2, 2, 1, 'cough');
    CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$`,
  );
  for (const write of [
    () => as('editor')('PATCH /entity/stays/2', { days: 0 }),
    () => aql('editor', `UPDATE '2' WITH { days: 0 } IN stays`),
  ]) {
    const attempt = async () => expect((await write()).text).toContain('cough');
    expect(await readBy('editor', attempt, ['1', '2'], 'stays')).toEqual(['2']);
  }
  const query = 'UPDATE wards SET id = 9 WHERE id = 2';
  const { error } = (await as('editor')('POST /query/sql', { query })).json;
  expect([error.details.sqlstate, error.details.detail]).toEqual(['23514', undefined]);
  const missing = () => as('editor')('PATCH /entity/stays/3', { days: 0 });
  expect(await readBy('editor', missing, ['3'], 'stays')).toEqual([]);
  for (const trigger of [
    'BEFORE UPDATE ON stays FOR EACH ROW',
    'AFTER UPDATE ON stays FOR EACH ROW',
    'AFTER UPDATE ON stays REFERENCING OLD TABLE AS gone FOR EACH STATEMENT',
  ]) {
    await sql('root', `CREATE OR REPLACE TRIGGER peek ${trigger} EXECUTE FUNCTION pass()`);
    const cascade = () => sql('editor', 'UPDATE wards SET id = id + 1 WHERE id > 1');
    expect([trigger, await readBy('editor', cascade, ['1', '2'], 'stays')]).toEqual([
      trigger,
      ['2'],
    ]);
  }
});

test('a row is found by its primary key, whichever column is the shard key', async () => {
  await sql(
    'root',
    `CREATE TABLE cases (clinic text, id int, PRIMARY KEY (id, clinic)) WITH (audit, shard_key = clinic);
    CREATE TABLE codes (code text PRIMARY KEY) WITH (audit, shard_key = code);
    INSERT INTO cases VALUES ('nord', 7); INSERT INTO codes VALUES ('icd:10')`,
  );
  for (const [table, ...keys] of [
    ['cases', 'nord:7', '[7, "nord"]'],
    ['codes', 'icd:10'],
  ]) {
    const encoded = keys.map((key) => encodeURIComponent(key));
    const read = () => sql('viewer', `TABLE ${table}`);
    expect(await readBy('viewer', read, [...encoded, '8'], table)).toEqual(encoded);
  }
});

test('documents, edges, partitions and large reads are recorded', async () => {
  await as('root')('POST /collections', { name: 'docs' });
  await as('root')('POST /collections', { name: 'knows', type: 'edge' });
  await aql('root', 'FOR i IN 1..10001 INSERT { _key: TO_STRING(i) } INTO docs');
  await aql(
    'root',
    `FOR i IN 1..2 INSERT { _key: TO_STRING(i), _from: CONCAT('docs/', i), _to: 'docs/3' } INTO knows`,
  );
  await sql(
    'root',
    `ALTER TABLE docs SET (audit = on); ALTER TABLE knows SET (audit = on);
    CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY RANGE (id); ALTER TABLE parts SET (audit = on);
    CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (9); INSERT INTO parts VALUES (1), (2)`,
  );
  const traverse = () => aql('viewer', `FOR v IN 1 OUTBOUND 'docs/1' knows RETURN v`);
  expect(await readBy('viewer', traverse, ['1', '2'], 'knows')).toEqual(['1']);
  expect(await readBy('viewer', traverse, ['2', '3'], 'docs')).toEqual(['3']);
  for (const named of ['low', 'parts']) {
    const read = () => sql('viewer', `SELECT * FROM ${named} WHERE id = 2`);
    for (const searched of ['low', 'parts'])
      expect(await readBy('viewer', read, ['1', '2'], searched)).toEqual(['2']);
  }
  expect(
    (await as('owner')('POST /query/sql', { query: 'ALTER TABLE parts DETACH PARTITION low' }))
      .status,
  ).toBe(403);
  await aql('editor', 'RETURN MAX(FOR d IN docs RETURN d._key)');
  expect(await search('user=editor&table=docs')).toContainEqual(
    expect.objectContaining({ all_rows: true }),
  );
  expect((await as('owner')('PATCH /collections/docs', { name: 'papers' })).status).toBe(200);
  expect(
    await readBy('viewer', () => as('viewer')('GET /entity/papers/5'), ['5'], 'papers'),
  ).toEqual(['5']);
});

test('an owner can neither end the audit nor escape it', async () => {
  await sql(
    'root',
    'CREATE TABLE kept (id int PRIMARY KEY); INSERT INTO kept VALUES (1); ALTER TABLE kept SET (audit = on)',
  );
  const owner = await connectSql(server.running.port, { user: 'owner', password, database: 'own' });
  for (const statement of [
    'ALTER TABLE kept RESET (audit)',
    'ALTER TABLE kept SET (fillfactor = 50, audit = off)',
    'CREATE TABLE loud (id int) WITH (audit)',
  ])
    expect(await outcomeOf(owner.query(statement))).toBe('42501');
  await owner.query('ALTER TABLE kept RENAME TO moved; ALTER TABLE moved ALTER id TYPE bigint');
  const read = () => readBy('owner', () => owner.query('SELECT * FROM moved'), ['1'], 'moved');
  expect(await read()).toEqual(['1']);
  await sql('root', 'ALTER TABLE moved RESET (audit)');
  expect(await read()).toEqual([]);
  expect(await search('event=ACCESS_CHANGED&text=reset')).toHaveLength(1);
  await owner.end();
});

test('reads are refused while the log cannot be written', async () => {
  const record = vi
    .spyOn(AuditLog.prototype, 'record')
    .mockRejectedValue(themisError('DISK_FULL', { message: 'full' }));
  const status = async (path: string) => (await as('viewer')(`GET /entity/${path}`)).status;
  await expect.poll(() => status('patients/1'), { timeout: 60_000 }).toBe(507);
  expect(await status('visits/7')).toBe(200);
  record.mockRestore();
  await expect.poll(() => status('patients/1'), { timeout: 60_000 }).toBe(200);
});

test('a search pages through the logs of all nodes', async () => {
  const cluster = await SimulatedCluster.start(3, { 'cluster.shards': 3 });
  const leader = await cluster.leader();
  for (const query of [
    'CREATE TABLE t (id int PRIMARY KEY) WITH (audit, shard_key = id)',
    'INSERT INTO t VALUES (1), (2)',
  ])
    expect((await leader.send('POST', '/query/sql', { json: { query } })).status).toBe(200);
  const [key] = (await leader.aql('FOR r IN t FILTER r.id == 1 RETURN r._key')).json.results;
  await cluster.sleep(2000);
  const pages = async (conditions: string): Promise<{ node: number; time: string }[]> => {
    const all = [];
    for (let cursor: string | undefined = ''; cursor !== undefined;) {
      const path: string = `/api/admin/audit/cluster?limit=2&cursor=${cursor}&${conditions}`;
      const { json } = await leader.send('GET', path);
      all.push(...json.entries);
      cursor = json.next;
    }
    return all;
  };
  const sinceMs = Date.parse((await pages('event=ROWS_READ'))[0]!.time) + 1;
  for (const node of [...cluster.nodes, ...cluster.nodes]) {
    await node.aql('FOR r IN t RETURN r');
    await cluster.sleep(2000);
  }
  const entries = await pages(
    `namespace=default&row=${encodeURIComponent(key)}&since_ms=${sinceMs}`,
  );
  expect(entries.map(({ node }) => node)).toEqual([3, 2, 1, 3, 2, 1]);
  expect(await pages('namespace=default&row=3')).toEqual([]);
});
