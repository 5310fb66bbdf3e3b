import { once } from 'node:events';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { connectSql } from '../testing/postgres-client.ts';
import { expectDenied, startTenants } from '../testing/tenants.ts';
import { startTestServer } from '../testing/test-server.ts';

const { server, root, own, ann, add } = await startTenants({ 'cluster-shards': 3 });
const other = await add('other', 'admin');
afterAll(() => server.stop());

test('a commit that fails changes no role or membership', async () => {
  await root.sql(
    'CREATE TABLE t AS SELECT 1 AS n; CREATE TABLE u (n int); CREATE ROLE readers; GRANT SELECT ON t TO readers',
  );
  await root.sql(
    'BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO u TABLE t; CREATE ROLE lost; GRANT readers TO ann',
  );
  await other.sql('UPDATE t SET n = 2');
  await expect(root.sql('COMMIT')).rejects.toMatchObject({ code: '40001' });
  expect(await root.sql("SELECT count(*) FROM pg_roles WHERE rolname = 'lost'")).toBe('0');
  await expectDenied(ann, 'TABLE t');
});

test('concurrent changes of one role are both kept', async () => {
  await root.sql('BEGIN; CREATE ROLE a ROLE ann');
  await other.sql('BEGIN; CREATE ROLE b ROLE ann');
  await Promise.all([root.sql('COMMIT'), other.sql('COMMIT')]);
  expect(await ann.sql("SELECT pg_has_role('a', 'member'), pg_has_role('b', 'member')")).toBe(
    'true|true',
  );
});

test.each([
  ['GRANT SELECT ON t TO x', 'DROP ROLE x', '2BP01'],
  ['DROP ROLE x', 'GRANT SELECT ON u TO x', '42704'],
])('after an open %s, %s waits and fails', async (first, second, code) => {
  await root.sql('CREATE ROLE x');
  await root.sql(`BEGIN; ${first}`);
  await expect(other.sql(`SET LOCAL lock_timeout = 20; ${second}`)).rejects.toMatchObject({
    code: '55P03',
  });
  const outcome = other.sql(second).catch((error: unknown) => error);
  await root.sql('COMMIT');
  expect(await outcome).toMatchObject({ code });
  if (code === '2BP01') await root.sql('DROP OWNED BY x; DROP ROLE x');
});

test('the removal of a user waits for an open GRANT, and fails', async () => {
  await add('leaver', 'viewer');
  await root.sql('BEGIN; GRANT SELECT ON t TO leaver');
  const route = '/api/admin/users/leaver';
  const headers = { ...other.headers, 'x-request-timeout': '200' };
  expect((await server.send('DELETE', route, { headers })).text).toContain('REQUEST_TIMEOUT');
  const removal = other.http(`DELETE ${route}`);
  await root.sql('COMMIT');
  expect((await removal).text).toContain('ROLE_IN_USE');
  await root.sql('DROP OWNED BY leaver');
  expect(await other.http(`DELETE ${route}`)).toMatchObject({ status: 204 });
});

test('a change of a role does not pass to a new one of the same name', async () => {
  await root.sql('CREATE ROLE r');
  await root.sql('BEGIN; ALTER ROLE r SUPERUSER');
  await other.sql('DROP ROLE r; CREATE ROLE r');
  await expect(root.sql('COMMIT')).rejects.toMatchObject({ code: '42704' });
});

test('DISABLE TRIGGER ALL does not extend to later foreign keys', async () => {
  const addKey = 'ALTER TABLE tree ADD FOREIGN KEY (up) REFERENCES tree';
  const disable = 'ALTER TABLE tree DISABLE TRIGGER ALL';
  await root.sql(`CREATE TABLE tree (id int PRIMARY KEY, up int); ${disable}; ${addKey}`);
  await expect(root.sql('INSERT INTO tree VALUES (1, 7)')).rejects.toMatchObject({ code: '23503' });
  await expect(root.sql(`${disable}; ${addKey}`)).rejects.toMatchObject({ code: '55000' });
});

test.each(['a connection', 'HTTP'])(
  'a migration over %s can create the first role',
  async (way) => {
    const fresh = await startTestServer({ 'cluster-shards': 2 });
    onTestFinished(() => fresh.stop());
    const client = await connectSql(fresh.running.port);
    const query = 'CREATE TABLE t AS SELECT 1; CREATE ROLE first; GRANT SELECT ON t TO first';
    await (way === 'HTTP'
      ? fresh.send('POST', '/query/sql', { json: { query } })
      : client.query(query));
    await client.query('SET ROLE first');
    expect((await client.query('TABLE t')).rowCount).toBe(1);
  },
);

test('a change of its own password succeeds before it ends the connection', async () => {
  const user = await add('changer', 'admin');
  const ended = once(user.client, 'error');
  await user.sql("ALTER ROLE changer PASSWORD 'battery staple'");
  expect(await ended).toMatchObject([{ code: '28000' }]);
});

test('the owner of a database migrates and drops it, but changes no named graph', async () => {
  await root.sql('CREATE DATABASE d OWNER ann');
  await root.sql('REVOKE CONNECT ON DATABASE d FROM PUBLIC');
  const login = { user: 'ann', password: 'correct horse', database: 'd' };
  const client = await connectSql(server.running.port, login);
  await client.query('CREATE TABLE people (name text); CREATE TEMP TABLE names AS TABLE people');
  await expect(
    client.query("CREATE TABLE knows () USING edge WITH (graphs = 'g: people -> people')"),
  ).rejects.toMatchObject({ code: '42501' });
  await client.end();
  await expectDenied(own, 'DROP DATABASE d');
  await ann.sql('DROP DATABASE d WITH (FORCE)');
});

test('the owner of a database cannot drop it while another role is connected', async () => {
  await root.sql('CREATE DATABASE busy OWNER ann');
  const login = { user: 'root', password: 'correct horse', database: 'busy' };
  const client = await connectSql(server.running.port, login);
  await expectDenied(ann, 'DROP DATABASE busy WITH (FORCE)');
  await client.end();
  await ann.sql('DROP DATABASE busy');
});

test('the owner of a database sees the tables of others, but no interface gives it their rows', async () => {
  await root.sql(
    "CREATE TABLE vault AS SELECT 'gold' AS item; ALTER DATABASE postgres OWNER TO ann",
  );
  expect(
    await ann.sql(
      "SELECT attname FROM pg_attribute WHERE attrelid = 'vault'::regclass AND attnum > 0",
    ),
  ).toBe('item');
  await expectDenied(ann, 'BEGIN; LOCK vault IN ACCESS SHARE MODE');
  await ann.sql('ROLLBACK');
  for (const { status, text } of [
    await ann.http('POST /query/aql', { query: 'FOR v IN vault RETURN v' }),
    await ann.http('POST /query/aql', { query: 'RETURN LENGTH(vault)' }),
    await ann.http('GET /collections/vault?count=exact'),
    await ann.http('DELETE /collections/vault'),
  ])
    expect(status, text).toBe(403);
  await root.sql('ALTER DATABASE postgres OWNER TO root');
});

test('a dump by a superuser leaves the schema public to the owner of the database', async () => {
  await root.sql('CREATE DATABASE dumped OWNER ann');
  const login = { user: 'root', password: 'correct horse', database: 'dumped' };
  const client = await connectSql(server.running.port, login);
  const { rows } = await client.query(
    "SELECT nspowner::regrole::text, nspacl::text FROM pg_namespace WHERE nspname = 'public'",
  );
  await client.end();
  expect(rows).toEqual([{ nspowner: 'ann', nspacl: '{ann=UC/ann,=U/ann}' }]);
  await root.sql('DROP DATABASE dumped');
});

test('a role does not gain a closed schema public by creating it', async () => {
  await root.sql('DROP SCHEMA public CASCADE; GRANT CREATE ON DATABASE postgres TO ann');
  await expectDenied(
    ann,
    'CREATE SCHEMA public',
    'CREATE SCHEMA IF NOT EXISTS public',
    'CREATE SCHEMA mine; ALTER SCHEMA mine RENAME TO public',
  );
  await root.sql('CREATE SCHEMA IF NOT EXISTS public AUTHORIZATION ann');
  expect(await root.sql("SELECT has_schema_privilege('ann', 'public', 'USAGE')")).toBe('false');
});
