// The limits of a namespace through each entry point of one server. `cluster.test.ts` has what needs several nodes.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { databaseEntryName } from '@themisdb/catalog';
import { expect, onTestFinished, test } from 'vitest';
import type { ConfigInput } from '../config/config.ts';
import { open } from '../embedded/open.ts';
import { connectSql, copyIn, outcomeOf } from '../testing/postgres-client.ts';
import { addUsersOfRoles, sendAs } from '../testing/role-matrix.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { startTestServer } from '../testing/test-server.ts';

const patiently = { timeout: 60_000, interval: 50 };
const fill = `INSERT INTO t SELECT i, (SELECT string_agg(md5(i || '-' || j), '') FROM generate_series(1, 30) j) FROM generate_series(1, 2000) i`;

async function start(flags: ConfigInput['flags'] = {}) {
  const server = await startTestServer({ 'limits.passwordCost': 10, ...flags });
  onTestFinished(() => server.stop());
  await addUsersOfRoles(server);
  const connect = async (user: string, database = 'own') => {
    const client = await connectSql(server.running.port, {
      user,
      password: 'correct horse',
      database,
    });
    onTestFinished(() => client.end());
    return client;
  };
  const as =
    (user: string, namespace = 'own') =>
    (route: string, json?: object) =>
      sendAs(server, { user, namespace }, route, json);
  const root = await connect('root', 'postgres');
  await root.query('CREATE DATABASE own OWNER owner');
  const owner = await connect('owner');
  await owner.query('CREATE TABLE t (id int PRIMARY KEY, note text)');
  return { server, connect, as, root, owner };
}

test('a tenant cannot lift its limits', async () => {
  const { root, owner, as, connect } = await start();
  await root.query(
    `ALTER DATABASE own CONNECTION LIMIT 5 disk_limit '1GB' request_limit = 900 runtime_limit '1min'`,
  );
  for (const option of [
    'CONNECTION LIMIT -1',
    'disk_limit DEFAULT',
    'request_limit 901',
    'runtime_limit -1',
  ])
    expect(await outcomeOf(owner.query(`ALTER DATABASE own ${option}`))).toBe('42501');
  await owner.query('ALTER DATABASE own RESET ALL');
  await owner.query('ALTER DATABASE own IS_TEMPLATE false');
  await owner.query('DROP OWNED BY owner');
  expect((await as('owner')('DELETE /namespaces/own')).status).toBe(403);
  expect(
    (await as('owner')(`DELETE /collections/${databaseEntryName}`)).status,
  ).toBeGreaterThanOrEqual(400);
  await as('owner')(`PATCH /collections/${databaseEntryName}`, { name: 'renamed' });
  await owner.query(
    `CREATE FUNCTION lift() RETURNS void LANGUAGE plpgsql AS $$ BEGIN EXECUTE 'ALTER DATABASE own disk_limit -1'; END $$`,
  );
  expect(await outcomeOf((await connect('root')).query('SELECT lift()'))).toBe('42501');
  expect((await as('viewer')('GET /api/admin/usage')).json.namespaces).toMatchObject([
    {
      namespace: 'own',
      limits: { connections: 5, disk_bytes: 2 ** 30, requests_per_second: 900, runtime_ms: 60_000 },
    },
  ]);
  await root.query('DROP DATABASE own WITH (FORCE)');
});

test('an invalid limit is refused', async () => {
  const { root } = await start();
  for (const option of [
    'CONNECTION LIMIT -2',
    "disk_limit '3 apples'",
    'request_limit 0',
    'request_limit 1.5',
    "runtime_limit '1GB'",
  ])
    expect(await outcomeOf(root.query(`ALTER DATABASE own ${option}`))).toBe('22023');
});

test('CONNECTION LIMIT counts superusers, but does not refuse them', async () => {
  const { root, connect, as } = await start();
  await root.query('ALTER DATABASE own CONNECTION LIMIT 2');
  const superuser = await connect('root');
  await expect(connect('viewer')).rejects.toMatchObject({
    code: '53300',
    message: 'too many connections for database "own"',
  });
  const { rows } = await superuser.query(
    `SELECT datconnlimit FROM pg_database WHERE datname = 'own'`,
  );
  expect(rows).toEqual([{ datconnlimit: 2 }]);
  await (await connect('root')).end();
  await superuser.end();
  await expect.poll(() => outcomeOf(connect('viewer')), patiently).toBe('ok');
  expect((await as('viewer')('GET /api/admin/usage')).json.namespaces[0].refused).toBeGreaterThan(
    0,
  );
});

test('request_limit holds in each protocol, and lets a transaction end', async () => {
  const { root, owner, as } = await start();
  await owner.query('BEGIN');
  await root.query('ALTER DATABASE own request_limit 1');
  const often = { ...patiently, interval: 1 };
  await expect.poll(() => outcomeOf(owner.query('SELECT $1::int', [1])), often).toBe('53000');
  expect(await outcomeOf(owner.query('ROLLBACK /* retry */'))).toBe('ok');
  for (const [route, body] of [
    ['POST /query/aql', { query: 'RETURN 1' }],
    ['POST /query/sql', { query: 'SELECT 1' }],
    ['GET /collections/t/entities', undefined],
  ] as const)
    await expect
      .poll(async () => (await as('viewer')(route, body)).json.error?.details?.limit, often)
      .toBe('request_limit');
  for (let i = 0; i < 5; i++) {
    await root.query('SELECT 1');
    expect((await as('owner')('GET /queries')).status).toBe(200);
  }
});

test('runtime_limit holds in both languages, whatever the tenant sets', async () => {
  const { root, owner, as } = await start();
  await root.query(`ALTER DATABASE own runtime_limit '100ms'`);
  await owner.query('SET statement_timeout = 0');
  await expect(owner.query('SELECT pg_sleep(60)')).rejects.toMatchObject({
    code: '57014',
    hint: expect.stringContaining('runtime_limit'),
  });
  const sql = await as('owner')('POST /query/sql', { query: 'SELECT pg_sleep(60)' });
  expect(sql.json.error.details.sqlstate).toBe('57014');
  const aql = await as('owner')('POST /query/aql', {
    query: 'RETURN SLEEP(60)',
    options: { maxRuntime: 100 },
  });
  expect(aql.json.error).toMatchObject({ code: 'QUERY_TIMEOUT', details: { maxRuntimeMs: 100 } });
});

test('the statement_timeout of a database or a role is the default of AQL', async () => {
  const { root, as } = await start();
  const sleep = async (user: string, options?: object) =>
    (await as(user)('POST /query/aql', { query: 'RETURN SLEEP(0.3)', options })).json.error?.details
      .maxRuntimeMs;
  await root.query(`ALTER DATABASE own SET statement_timeout = '50ms'`);
  await root.query(`ALTER ROLE editor SET statement_timeout = '70ms'`);
  expect([
    await sleep('viewer'),
    await sleep('editor'),
    await sleep('viewer', { maxRuntime: 60 }),
  ]).toEqual([50, 70, undefined]);
});

test('a tenant over its disk_limit can only read and delete', async () => {
  const data = mkdtempSync(join(tmpdir(), 'themis-limits-'));
  onTestFinished(() => rmSync(data, { recursive: true }));
  const { server, root, owner, as } = await start({ engine: 'rocksdb', data });
  await owner.query(
    `CREATE TABLE child (id int PRIMARY KEY, t int REFERENCES t ON DELETE SET NULL)`,
  );
  const send = as('owner');
  await send('POST /collections', { name: 'docs' });
  await send('POST /collections', { name: 'points', model: 'timeseries' });
  await owner.query(`${fill}; INSERT INTO child VALUES (1, 1)`);
  await root.query(`ALTER DATABASE own disk_limit '500kB'`);
  const update = () => outcomeOf(owner.query(`UPDATE t SET note = '' WHERE id = 1`));
  await expect.poll(update, patiently).toBe('53100');
  for (const statement of [
    'INSERT INTO t VALUES (0)',
    'INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET note = null',
    'INSERT INTO t SELECT generate_series(10000, 40000)',
    'UPDATE t SET note = note || note',
    'CREATE TABLE copy AS SELECT * FROM t',
    'CREATE INDEX ON t (note)',
    'ALTER TABLE t ADD UNIQUE (note)',
    'ALTER TABLE t ADD filler text DEFAULT md5(random()::text)',
    'DO $$ BEGIN INSERT INTO t VALUES (0); END $$',
  ])
    expect([statement, await outcomeOf(owner.query(statement))]).toEqual([statement, '53100']);
  const imported = server.send('POST', '/collections/docs/import', {
    body: '{"a":1}\n',
    headers: {
      authorization: `Basic ${btoa('owner:correct horse')}`,
      'x-themis-namespace': 'own',
      'content-type': 'application/x-ndjson',
    },
  });
  for (const response of [
    await imported,
    await send('POST /query/aql', { query: 'INSERT {} INTO docs' }),
    await send('PUT /entity/docs/a', {}),
    await send('POST /query/aql', { query: 'INSERT { time: 1, value: 1 } INTO points' }),
  ])
    expect(response.json).toMatchObject({ error: { details: { limit: 'disk_limit' } } });
  await root.query('CREATE TABLE other AS SELECT 1');
  expect((await owner.query('SELECT id FROM t WHERE id = 2 FOR UPDATE')).rowCount).toBe(1);
  await owner.query('DELETE FROM t WHERE id <= 1900');
  await expect.poll(() => outcomeOf(owner.query('INSERT INTO t VALUES (0)')), patiently).toBe('ok');
}, 120_000);

test('no transaction can go far beyond the disk_limit', async () => {
  const { root, owner, as, connect } = await start();
  await owner.query(`CREATE TABLE guarded (id int, note text); CREATE POLICY anyone ON guarded USING (true);
    ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; INSERT INTO t SELECT generate_series(-1000, -1)`);
  await as('owner')('POST /collections', { name: 'points', model: 'timeseries' });
  await root.query(`ALTER DATABASE own disk_limit '200kB'`);
  const rows = `SELECT i, md5(i::text) FROM generate_series(1, 1000000000) i`;
  const wide = (first: number) =>
    `INSERT INTO t SELECT i, repeat('x', 1000) FROM generate_series(${first}, ${first + 499}) i`;
  for (const statement of [
    `INSERT INTO t ${rows}`,
    `CREATE TABLE copy AS ${rows}`,
    `INSERT INTO t ${rows} ON CONFLICT DO NOTHING`,
    `UPDATE t SET note = repeat('x', 10000)`,
    `DO $$ BEGIN FOR i IN 1..1000000 LOOP INSERT INTO t VALUES (i, repeat('x', 1000)); END LOOP; END $$`,
    `${wide(1)}; ${wide(1001)}; ${wide(2001)}`,
  ])
    expect([statement, await outcomeOf(owner.query(statement))]).toEqual([statement, '53100']);
  const editor = await connect('editor');
  expect(await outcomeOf(editor.query(`INSERT INTO guarded ${rows}`))).toBe('53100');
  const query = 'FOR i IN 1..100000000 INSERT { time: i, value: i } INTO points';
  expect((await as('owner')('POST /query/aql', { query })).json.error.details.limit).toBe(
    'disk_limit',
  );
  await owner.query('BEGIN');
  let outcome = 'ok';
  for (let id = 1; id <= 200 && outcome === 'ok'; id++)
    outcome = await copyIn(owner, 'COPY t FROM STDIN', `${id}\t${'x'.repeat(10_000)}\n`);
  expect(outcome).toBe('53100');
  await owner.query('ROLLBACK');
  // Open transactions share the allowance.
  await editor.query(`BEGIN; ${wide(1)}`);
  await owner.query('BEGIN');
  const nested = `DO $$ BEGIN FOR i IN 1..500 LOOP INSERT INTO guarded VALUES (i, repeat('x', 1000)); END LOOP; END $$`;
  expect(await outcomeOf(owner.query(nested))).toBe('53100');
  await Promise.all([owner, editor].map((each) => each.query('ROLLBACK')));
  // Writing a row again adds nothing.
  await owner.query(
    `DO $$ BEGIN FOR i IN 1..200 LOOP UPDATE t SET note = repeat('x', 10000) || i WHERE id = -1; END LOOP; END $$`,
  );
  await owner.query(`INSERT INTO t ${rows} LIMIT 1000`);
}, 120_000);

test('an embedded database obeys disk_limit', async () => {
  const db = await open('', { engine: 'memory' });
  onTestFinished(() => db.close());
  await db.sql(
    `CREATE TABLE t (id serial); INSERT INTO t DEFAULT VALUES; ALTER DATABASE postgres disk_limit 1`,
  );
  await expect
    .poll(() => outcomeOf(db.sql('INSERT INTO t DEFAULT VALUES')), patiently)
    .toBe('LIMIT_EXCEEDED');
  await db.sql('ALTER DATABASE postgres disk_limit DEFAULT');
  await db.sql('INSERT INTO t DEFAULT VALUES');
});

test('metrics show the use of namespaces that exist, to those who observe all', async () => {
  const { as, owner } = await start();
  await owner.query('INSERT INTO t VALUES (1)');
  await as('root', 'absent')('POST /query/aql', { query: 'RETURN 1' });
  const { text } = await as('root')('GET /metrics');
  expect(text).toContain('themis_namespace_requests_total{namespace="own"} 2\n');
  expect(text).toContain('themis_namespace_connections{namespace="own"} 1\n');
  expect(text).toMatch(/themis_namespace_request_seconds_total\{namespace="own"\} (0\.0*)?[1-9]/);
  expect(text).toMatch(/themis_namespace_bytes\{namespace="own"\} [1-9]/);
  expect(text).not.toContain('absent');
  expect((await as('monitor')('GET /metrics')).text).not.toContain('themis_namespace_');
});

test('CONNECTION LIMIT counts the connections of all nodes', async () => {
  const cluster = await TestCluster.start(2, { 'limits.passwordCost': 10 });
  onTestFinished(() => cluster.stop());
  const leader = await cluster.leader();
  await addUsersOfRoles(leader);
  await sendAs(leader, { user: 'root', namespace: 'default' }, 'POST /query/sql', {
    query: 'CREATE DATABASE own CONNECTION LIMIT 1',
  });
  const outcomes = [];
  for (const { running } of cluster.nodes) {
    const login = { user: 'viewer', password: 'correct horse', database: 'own' };
    outcomes.push(await outcomeOf(connectSql(running!.port, login)));
  }
  expect(outcomes).toEqual(['ok', '53300']);
}, 120_000);
