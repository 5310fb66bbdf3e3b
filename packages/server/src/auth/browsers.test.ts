// What an untrusted client can do with each kind of a browser's credential. See `allowedForBrowsers`.
import { Coordinator } from '@themisdb/coordinator';
import { allowedForBrowsers } from '@themisdb/database';
import { SqlSession } from '@themisdb/sql-session';
import { withThresholds } from '@themisdb/testing';
import { startTestIssuer } from '@themisdb/testing/oidc-issuer';
import type pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { routes } from '../http/routes/index.ts';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';
import { startTestServer, type TestResponse, type TestServer } from '../testing/test-server.ts';

const { issuer, tokenWith, close } = await startTestIssuer();
const password = 'correct horse';
let server: TestServer;
let admin: pg.Client;

const schema = `
  CREATE USER web; CREATE USER eve PASSWORD '${password}' IN ROLE web; CREATE USER outsider PASSWORD '${password}';
  CREATE TABLE prices (id int PRIMARY KEY, v int); INSERT INTO prices VALUES (1, 1);
  CREATE TABLE notes (id serial PRIMARY KEY, author text DEFAULT 'eve', body text);
  INSERT INTO notes (author, body) VALUES ('eve', 'mine'), ('bob', 'HIDDEN');
  ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
  CREATE POLICY own ON notes USING (author = coalesce(current_setting('request.jwt.claims', true)::jsonb ->> 'sub', current_user));
  CREATE FUNCTION announce() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM pg_notify('notes', ''); RETURN NULL; END$$;
  CREATE TRIGGER announce AFTER INSERT ON notes EXECUTE FUNCTION announce();
  CREATE FUNCTION ring() RETURNS void LANGUAGE sql AS $$SELECT pg_notify('bell', '')$$;
  CREATE FUNCTION lend_token() RETURNS text SECURITY DEFINER LANGUAGE sql AS $$SELECT themis_token('web', '{"sub": "bob"}')$$;
  GRANT ALL ON notes, notes_id_seq TO web; GRANT SELECT ON prices TO web; GRANT CREATE ON SCHEMA public TO web`;

function post(token: string, path: string, json: object = {}, more = {}): Promise<TestResponse> {
  const headers = { authorization: `Bearer ${token}`, ...more };
  return server.send('POST', path, { json, headers });
}

async function logIn(user: string, client?: string): Promise<string> {
  const json = { user, password, client };
  return (await server.send('POST', '/auth/login', { json })).json.token;
}

async function connect(token: string): Promise<pg.Client> {
  const client = await connectSql(server.running.port, { user: 'token', password: token });
  onTestFinished(() => client.on('error', () => undefined).end());
  return client;
}

const kinds: Record<string, () => Promise<string>> = {
  'a token of an issuer': () => tokenWith({ role: 'web', sub: 'eve' }),
  'a login with a password': () => logIn('eve'),
  'a signed token': async () =>
    (await admin.query(`SELECT themis_token('web', '{"sub": "eve"}') AS token`)).rows[0].token,
};

beforeAll(async () => {
  server = await startTestServer({
    'limits-password-cost': 10,
    'limits-token-statement-ms': 60_000,
    'limits-token-transaction-ms': 60_000,
    'limits-token-idle-ms': 60_000,
    'limits-token-lock-wait-ms': 60_000,
    'oidc-issuer': issuer,
    'oidc-audience': 'themis',
    'oidc-name-claim': 'role',
  });
  const json = { name: 'root', password, grants: [{ role: 'admin', namespaces: ['*'] }] };
  await server.send('POST', '/api/admin/users', { json });
  admin = await connectSql(server.running.port, { user: 'root', password });
  await admin.query(schema);
});

afterAll(async () => {
  await admin.end();
  await server.stop();
  close();
});

const refused = [
  'CREATE TEMP TABLE members AS SELECT 1',
  'CREATE TABLE pg_temp.members ()',
  'SELECT 1 INTO TEMP members',
  'CREATE TEMP VIEW members AS SELECT 1',
  'CREATE FUNCTION pg_temp.f() RETURNS int RETURN 1',
  'CREATE TABLE mine ()',
  'SELECT 1 INTO mine',
  'DROP TABLE pg_temp.x, prices',
  'DO $$BEGIN END$$',
  'TRUNCATE notes',
  'BEGIN; LOCK TABLE notes; COMMIT',
  'COPY notes FROM STDIN',
  'ANALYZE notes',
  'LISTEN notes',
  'NOTIFY notes',
  `SELECT pg_notify('notes', 'forged')`,
  `SELECT ring(), pg_notify('notes', 'forged')`,
  `PREPARE p AS SELECT pg_notify('notes', 'forged'); EXECUTE p; SELECT`,
  `SELECT pg_logical_emit_message(false, 'outbox', 'forged')`,
  `SELECT setval('notes_id_seq', 1)`,
  'SELECT pg_advisory_xact_lock(1)',
  'SELECT pg_terminate_backend(1)',
  `SELECT themis_token('web', '{"sub": "bob"}')`,
  'SELECT lend_token()',
  'SELECT themis_rotate_token_key()',
  'TABLE pg_locks',
  `SET request.jwt.claims = '{"sub":"bob"}'; TABLE notes`,
  `SELECT set_config('request.jwt.claims', '{"sub":"bob"}', true)`,
];

describe.each(Object.entries(kinds))('with %s', (_, issue) => {
  let token: string;
  const sql = (query: string, headers = {}): Promise<TestResponse> =>
    post(token, '/query/sql', { query }, headers);
  beforeAll(async () => void (token = await issue()));

  test('a browser reads and writes its rows, and stored code may do more', async () => {
    const { json } = await sql(`INSERT INTO notes (body) VALUES ('new'); SELECT ring();
      SELECT FROM notes FOR UPDATE; DELETE FROM notes WHERE body = 'new'; SELECT body FROM notes`);
    expect(json.rows ?? json).toEqual([['mine']]);
  });

  test.each(refused)('it cannot run %s', async (text) => {
    expect((await sql(text)).json.error.details.sqlstate).toBe('42501');
    expect(await outcomeOf((await connect(token)).query(text))).toBe('42501');
  });

  test('it can call no route that is not listed', async () => {
    const headers = { authorization: `Bearer ${token}` };
    for (const { method, path, permission } of routes) {
      if (permission === 'public' || allowedForBrowsers.routes.has(`${method} ${path}`)) continue;
      const { status } = await server.send(method, path.replaceAll(/\{\w+\}/g, 'notes'), {
        headers,
      });
      expect(status, `${method} ${path}`).toBe(403);
    }
  });

  test('it has the time limits', async () => {
    const { limits } = server.config;
    Object.assign(limits, { tokenStatementMs: 50 });
    onTestFinished(() => void Object.assign(limits, { tokenStatementMs: 60_000 }));
    expect((await sql('SELECT pg_sleep(50)')).json.error.details.sqlstate).toBe('57014');
  });

  test('a write that is so large that it would lock its table is refused', async () => {
    const insert = `INSERT INTO notes (body) SELECT 'many' FROM generate_series(1, 3000)`;
    const { id } = (await post(token, '/transaction/begin')).json;
    const responses = await withThresholds({ stagedShare: 0.0001 }, async () => [
      await sql(insert),
      await sql(`BEGIN; ${insert}; COMMIT`),
      await sql(insert, { 'x-themis-transaction': id }),
    ]);
    for (const response of responses)
      expect(response.json.detail).toContain('would lock its whole table');
    await post(token, '/transaction/rollback', { id });
  });

  test('the stored code of its write may lock a row', async () => {
    await admin.query(`
      CREATE TABLE carts (id int PRIMARY KEY); INSERT INTO carts VALUES (1);
      CREATE FUNCTION has_cart(int) RETURNS bool LANGUAGE sql AS 'SELECT true FROM carts WHERE id = $1 FOR UPDATE';
      CREATE TABLE items (id int PRIMARY KEY, cart int CHECK (has_cart(cart)));
      GRANT ALL ON carts, items TO web`);
    onTestFinished(async () => {
      await admin.query('DROP TABLE items, carts; DROP FUNCTION has_cart');
    });
    expect((await sql('INSERT INTO items VALUES (1, 1)')).status).toBe(200);
    expect((await post(token, '/entity/items', { id: 2, cart: 1 })).status).toBe(201);
  });

  test('its retry does not hold off the writers of what it has read', async () => {
    const begin = async (json = {}): Promise<string> =>
      (await post(token, '/transaction/begin', json)).json.id;
    const id = await begin();
    const headers = { 'x-themis-transaction': id };
    await post(token, '/query/aql', { query: 'FOR p IN prices RETURN p' }, headers);
    await admin.query('UPDATE prices SET v = v + 1');
    await post(token, '/entity/notes', { id: 100, author: 'eve' }, headers);
    expect((await post(token, '/transaction/commit', { id })).code).toBe('WRITE_CONFLICT');
    const acquire = vi.spyOn(Coordinator.prototype, 'acquirePriority');
    onTestFinished(() => acquire.mockRestore());
    await post(token, '/transaction/rollback', { id: await begin({ retry_of: id }) });
    expect(acquire).not.toHaveBeenCalled();
  });

  test('a write that the server may repeat gets priority only over the rows that it writes', async () => {
    const begin = vi.spyOn(Coordinator.prototype, 'begin');
    onTestFinished(() => begin.mockRestore());
    await post(token, '/query/aql', {
      query: 'FOR p IN prices INSERT { id: 101, author: "eve" } INTO notes',
    });
    await post(token, '/entity/notes', { id: 102, author: 'eve' });
    await server.send('POST', '/collections/notes/import', {
      body: '{"id": 103, "author": "eve"}',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/x-ndjson' },
    });
    expect((await sql('DELETE FROM notes WHERE id > 100')).json.command_tag).toBe('DELETE 3');
    // The server's own work in the background begins transactions too.
    const writes = begin.mock.results
      .map(({ value }) => value.transactionState)
      .filter(
        ({ readOnly, origin }) =>
          !readOnly && (origin.writer?.principal.type ?? 'unrestricted') !== 'unrestricted',
      );
    expect(writes.length).toBeGreaterThanOrEqual(4);
    expect(writes.filter(({ options }) => options.locksOnlyWrittenRows !== true)).toHaveLength(0);
  });

  test('it can create a temporary table once its role was granted that by name', async () => {
    await admin.query('GRANT TEMPORARY ON DATABASE "default" TO web');
    onTestFinished(
      async () => void (await admin.query('REVOKE TEMPORARY ON DATABASE "default" FROM web')),
    );
    const client = await connect(token);
    await client.query('CREATE TEMP TABLE a (n int) ON COMMIT DROP; INSERT INTO a VALUES (1)');
    await client.query('CREATE TEMP TABLE b AS SELECT 1 AS n; DISCARD TEMP');
    await client.query('CREATE TEMP TABLE c (id serial, at timestamptz DEFAULT now())');
    // Stored code that writes a table of this name would evaluate these expressions.
    for (const column of [
      `n text DEFAULT pg_notify('notes', 'forged')::text`,
      `n int CHECK (pg_catalog.setval('notes_id_seq', n) > 0)`,
    ])
      expect(await outcomeOf(client.query(`CREATE TEMP TABLE log (${column})`))).toBe('42501');
  });
});

test('the list of routes names only routes that exist', () => {
  const names = routes.map(({ method, path }) => `${method} ${path}`);
  expect([...allowedForBrowsers.routes].filter((name) => !names.includes(name))).toEqual([]);
});

test('the login of a program, or of an administrator, can do all that its password can', async () => {
  for (const token of [await logIn('eve', 'program'), await logIn('root')]) {
    const query = `SET request.jwt.claims = '{}'; LOCK TABLE notes; NOTIFY notes`;
    expect((await post(token, '/query/sql', { query })).status).toBe(200);
  }
});

test('a grant on a temporary table admits nobody to the database', async () => {
  await admin.query('CREATE TABLE common (); GRANT SELECT ON common TO PUBLIC');
  const eve = await connect(await logIn('eve', 'program'));
  await eve.query('CREATE TEMP TABLE x (a int); GRANT SELECT ON x TO outsider');
  const outsider = await logIn('outsider', 'program');
  expect((await post(outsider, '/query/sql', { query: 'TABLE common' })).status).toBe(403);
});

// These tests come last, because they move the server's clock.
describe.each(Object.entries(kinds))('a script with %s', (_, issue) => {
  test.each(['HTTP', 'a connection'])('ends with its token, over %s', async (way) => {
    const token = await issue();
    const client = await connect(token);
    const query = `SELECT 1; UPDATE notes SET body = 'late'`;
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(SqlSession.prototype, 'endStatement').mockImplementationOnce(function (
      this: SqlSession,
    ) {
      vi.spyOn(this.engine.database.env.clock, 'nowMs').mockReturnValue(Date.now() + 86_400_000);
    });
    expect(
      way === 'HTTP'
        ? (await post(token, '/query/sql', { query })).json.error.details.sqlstate
        : await outcomeOf(client.query(query)),
    ).toBe('28000');
  });
});
