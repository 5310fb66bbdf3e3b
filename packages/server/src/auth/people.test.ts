// The people who share a user, and are told apart by their OIDC tokens.
import { setTimeout as sleep } from 'node:timers/promises';
import type pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestIssuer } from '@themisdb/testing/oidc-issuer';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';
import { startTestServer, type TestResponse, type TestServer } from '../testing/test-server.ts';

type HeaderMap = Record<string, string>;

const { issuer, tokenWith, close } = await startTestIssuer();
const password = 'correct horse';
const started: { server: TestServer; admin: pg.Client }[] = [];
let server: TestServer;
let admin: pg.Client;

const tokenOf = (claims: object): Promise<string> => tokenWith({ role: 'web', ...claims });
const bearer = async (claims: object): Promise<HeaderMap> => ({
  authorization: `Bearer ${await tokenOf(claims)}`,
});
const post = (headers: HeaderMap, path: string, json: object = {}): Promise<TestResponse> =>
  server.send('POST', path, { json, headers });
const sql = (headers: HeaderMap, query: string): Promise<TestResponse> =>
  post(headers, '/query/sql', { query });

const importRow = (headers: HeaderMap): Promise<TestResponse> =>
  server.send('POST', '/collections/t/import', {
    body: '{"id": 9}',
    headers: { ...headers, 'content-type': 'application/x-ndjson' },
  });

async function start(flags: Record<string, number>): Promise<void> {
  server = await startTestServer({
    'limits-password-cost': 10,
    'oidc-issuer': issuer,
    'oidc-audience': 'themis',
    'oidc-name-claim': 'role',
    ...flags,
  });
  const grants = [{ role: 'admin', namespaces: ['*'] }];
  await post({}, '/api/admin/users', { name: 'root', password, grants });
  admin = await connectSql(server.running.port, { user: 'root', password });
  await admin.query(`CREATE USER web; CREATE USER staff SUPERUSER; CREATE TABLE t (id int PRIMARY KEY, n int);
    INSERT INTO t VALUES (1, 0), (2, 0); GRANT ALL ON t TO web`);
  started.push({ server, admin });
}

async function connect(claims: object): Promise<pg.Client> {
  const client = await connectSql(server.running.port, {
    user: 'token',
    password: await tokenOf(claims),
  });
  onTestFinished(() => client.end());
  return client;
}

async function derivedLogin(headers: HeaderMap): Promise<HeaderMap> {
  const { code } = (await server.send('POST', '/auth/codes', { headers })).json as { code: string };
  const session = await post({}, '/auth/session', { code });
  return { cookie: session.headers['set-cookie']![0]!.split(';')[0]!, origin: server.url };
}

afterAll(async () => {
  for (const each of started) await Promise.all([each.admin.end(), each.server.stop()]);
  close();
});

describe('a person', () => {
  beforeAll(() => start({ 'limits-transactions-max': 24, 'limits-token-idle-ms': 60_000 }));

  test('has one share of a quota, with all tokens and derived logins', async () => {
    const first = await bearer({ sub: 'ann' });
    const counts: number[] = [];
    const opened: [HeaderMap, string][] = [];
    for (const headers of [
      first,
      await derivedLogin(first),
      await bearer({ sub: 'ann', aal: 2 }),
      await bearer({ sub: 'bob' }),
    ]) {
      const before = opened.length;
      for (let begun; (begun = await post(headers, '/transaction/begin')).status !== 429;)
        opened.push([headers, begun.json.id]);
      counts.push(opened.length - before);
    }
    expect(counts).toEqual([12, 0, 0, 6]);
    for (const [headers, id] of opened) await post(headers, '/transaction/rollback', { id });
  });

  test.each([
    ['a refreshed token', { iat: 1, jti: 'b', exp: 2 ** 32 }, true],
    ['another level of assurance', { aal: 1 }, false],
    ['a number that differs in its last digit', { org: 1234567890123456788n }, false],
    ['a string in place of a number', { aal: '2' }, false],
  ])(
    'shares transactions, cursors, responses and sessions with %s: %o',
    async (name, change, isShared) => {
      const claims = { sub: name, aal: 2, org: 1234567890123456789n, jti: 'a' };
      const [own, other] = [await bearer(claims), await bearer({ ...claims, ...change })];

      const { id } = (await post(own, '/transaction/begin')).json;
      const joined = await sql({ ...other, 'x-themis-transaction': id }, 'SELECT 1');
      expect(joined.code).toBe(isShared ? undefined : 'TRANSACTION_NOT_FOUND');
      await post(own, '/transaction/rollback', { id });

      const query = { query: 'FOR i IN 1..3 RETURN i', options: { batchSize: 1 } };
      const { cursor } = (await post(own, '/query/aql', query)).json;
      expect((await post(other, `/cursor/${cursor}`)).code).toBe(
        isShared ? undefined : 'CURSOR_NOT_FOUND',
      );

      const bump = (headers: HeaderMap): Promise<TestResponse> =>
        sql(
          { ...headers, 'idempotency-key': 'k' },
          'UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n',
        );
      const { rows } = (await bump(own)).json;
      const repeated = await bump(other);
      expect(repeated.code ?? repeated.json.rows).toEqual(isShared ? rows : 'PERMISSION_DENIED');
      expect((await sql(own, 'SELECT n FROM t WHERE id = 1')).json.rows).toEqual(rows);

      await (await connect(claims)).query(`SET application_name = 'own'`);
      const seen = await sql(other, `SELECT FROM pg_stat_activity WHERE application_name = 'own'`);
      expect(seen.json.rows).toHaveLength(isShared ? 1 : 0);
    },
  );

  test('is any single token without a subject', async () => {
    await (await connect({ sub: undefined, iat: 1 })).query(`SET application_name = 'nameless'`);
    const other = await bearer({ sub: undefined, iat: 2 });
    const seen = await sql(
      other,
      `SELECT FROM pg_stat_activity WHERE application_name = 'nameless'`,
    );
    expect(seen.json.rows).toEqual([]);
  });

  test('does not get the stored outcome of an import under other claims', async () => {
    const send = async (aal: number): Promise<TestResponse> =>
      importRow({ ...(await bearer({ sub: 'ann', aal })), 'idempotency-key': 'import' });
    expect((await send(2)).json.created).toBe(1);
    expect((await send(1)).code).toBe('IDEMPOTENCY_MISMATCH');
  });

  test('has logins, codes and a storage key that others neither see nor displace', async () => {
    const [eve, mia] = [await bearer({ sub: 'eve' }), await bearer({ sub: 'mia' })];
    const get = async (headers: HeaderMap, path: string): Promise<TestResponse['json']> =>
      (await server.send('GET', path, { headers })).json;
    for (let i = 0; i < 11; i++) await derivedLogin(eve);
    while ((await server.send('POST', '/auth/codes', { headers: eve })).status !== 429);
    const login = await derivedLogin(mia);
    expect((await get(login, '/auth/logins')).logins).toHaveLength(1);
    expect((await get(eve, '/auth/logins')).logins).toHaveLength(10);
    expect((await get(eve, '/auth/session')).storage_key).not.toBe(
      (await get(mia, '/auth/session')).storage_key,
    );
  });

  test('has one share of the catalog for the temporary objects of all its sessions', async () => {
    await admin.query('GRANT TEMPORARY ON DATABASE "default" TO web');
    const create = `CREATE TEMP TABLE large (a text DEFAULT '${'x'.repeat(70_000)}')`;
    const outcomes: string[] = [];
    for (const sub of ['ann', 'ann', 'bob'])
      outcomes.push(await outcomeOf((await connect({ sub })).query(create)));
    expect(outcomes).toEqual(['ok', '53400', 'ok']);
  });

  test('cannot truncate the rows of others, except through code that runs as another role', async () => {
    await admin.query(`CREATE TABLE notes (at timestamptz);
      ALTER TABLE notes ENABLE ROW LEVEL SECURITY; CREATE ROLE janitor; GRANT ALL ON notes TO web, janitor;
      CREATE FUNCTION wipe() RETURNS void LANGUAGE plpgsql AS 'BEGIN TRUNCATE notes; END';
      CREATE FUNCTION sweep() RETURNS void SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN TRUNCATE notes; END';
      ALTER FUNCTION sweep OWNER TO janitor`);
    const eve = await connect({ sub: 'eve' });
    await eve.query('SELECT sweep()');
    expect(await outcomeOf(eve.query('SELECT wipe()'))).toBe('42501');
  });

  test('a role has the same oid in its own session as in all others', async () => {
    const text = `SELECT 'web'::regrole::oid AS web, 'root'::regrole::oid AS root`;
    await admin.query('CREATE TABLE owned (owner regrole); GRANT SELECT ON owned TO web, root');
    const client = await connect({ sub: 'ann' });
    expect((await client.query(text)).rows).toEqual((await admin.query(text)).rows);
    const orphans = 'SELECT FROM pg_type WHERE typowner NOT IN (SELECT oid FROM pg_roles)';
    expect((await client.query(orphans)).rows).toEqual([]);
  });
});

test('a person has one share of the connections of all protocols', async () => {
  await start({ 'limits-connections-max': 20 });
  for (let i = 0; i < 10; i++) await connect({ sub: 'ann' });
  await expect(connect({ sub: 'ann' })).rejects.toThrow('limits.connectionsMax');
  expect((await sql(await bearer({ sub: 'ann' }), 'SELECT')).status).toBe(429);
  expect((await sql(await bearer({ sub: 'bob' }), 'SELECT')).status).toBe(200);
});

describe('the holder of a token', () => {
  // Each test lowers only the limit that it is about, so that a busy machine cannot reach another one.
  const limits = {
    tokenStatementMs: 60_000,
    tokenLockWaitMs: 60_000,
    tokenTransactionMs: 60_000,
    tokenIdleMs: 60_000,
  };
  const lower = (name: keyof typeof limits, ms = 50): void => {
    Object.assign(server.config.limits, limits, { [name]: ms });
    onTestFinished(() => void Object.assign(server.config.limits, limits));
  };
  const ann = { sub: 'ann' };
  beforeAll(() => start({}));

  test('cannot raise the limit of a statement, unlike an administrator', async () => {
    lower('tokenStatementMs');
    const client = await connect(ann);
    await client.query('SET statement_timeout = 0');
    await admin.query(`CREATE PROCEDURE stubborn() LANGUAGE plpgsql AS
      'BEGIN LOOP BEGIN PERFORM pg_sleep(60); EXCEPTION WHEN query_canceled THEN END; END LOOP; END'`);
    for (const text of ['SELECT pg_sleep(60)', 'CALL stubborn()'])
      expect(await outcomeOf(client.query(text))).toBe('57014');
    const query = 'FOR i IN 1..2000000000 FILTER i % 7 == 10 RETURN 1';
    const response = await post(await bearer(ann), '/query/aql', {
      query,
      options: { maxRuntime: 60 },
    });
    expect(response.code).toBe('QUERY_TIMEOUT');
    await (await connect({ role: 'staff' })).query('SELECT pg_sleep(0.1)');
  });

  test('waits only briefly for a lock, in every language', async () => {
    lower('tokenLockWaitMs');
    await admin.query('BEGIN; LOCK TABLE t');
    onTestFinished(async () => void (await admin.query('ROLLBACK')));
    const headers = await bearer(ann);
    for (const response of await Promise.all([
      sql(headers, 'UPDATE t SET n = 1'),
      sql(headers, 'SET lock_timeout = 60000; SELECT FROM t FOR UPDATE'),
      post(headers, '/query/aql', { query: 'FOR r IN t UPDATE r WITH { n: 1 } IN t' }),
      post(headers, '/entity/t', { id: 3 }),
      importRow(headers),
    ]))
      expect(response.json.error.details.sqlstate).toBe('55P03');
  });

  test.each(['tokenIdleMs', 'tokenTransactionMs'] as const)(
    'loses the locks of an idle transaction at %s',
    async (name) => {
      const client = await connect(ann);
      await client.query('SELECT FROM t FOR UPDATE');
      lower(name);
      await outcomeOf(client.query('BEGIN; SELECT FROM t FOR UPDATE'));
      await admin.query('UPDATE t SET n = 0');
      expect(await outcomeOf(client.query('SELECT 1'))).toMatch(/^25P0[23]$/);

      const headers = await bearer(ann);
      const { id } = (await post(headers, '/transaction/begin')).json;
      await sleep(100);
      Object.assign(server.config.limits, limits);
      const late = await sql({ ...headers, 'x-themis-transaction': id }, 'SELECT 1');
      expect(late.code).toBe('TRANSACTION_ENDED');
    },
  );

  test('cannot keep a transaction open by keeping it busy', async () => {
    lower('tokenTransactionMs');
    const client = await connect(ann);
    for (const busy of ['SELECT pg_sleep(60);', 'SELECT pg_sleep(0.02);'.repeat(3000)]) {
      expect(await outcomeOf(client.query(`BEGIN; UPDATE t SET n = 1; ${busy}`))).toMatch(
        /^(57014|25P03)$/,
      );
      await admin.query('UPDATE t SET n = 0');
      await outcomeOf(client.query('ROLLBACK'));
    }
  });

  const endless = `SELECT repeat('x', 10000) FROM generate_series(1, 1e9::int)`;
  test.each([endless, `COPY (${endless}) TO STDOUT`])(
    'cannot keep a lock by not reading the result of %s',
    async (text) => {
      const client = await connect(ann);
      await client.query('BEGIN; UPDATE t SET n = 1');
      lower('tokenStatementMs', 300);
      client.connection.stream.pause();
      void outcomeOf(client.query(text));
      await admin.query(`SET LOCAL lock_timeout = '50s'; UPDATE t SET n = 0`);
      client.connection.stream.destroy();
    },
  );

  test('cannot outlast the limits in a policy, or with many statements in one request', async () => {
    await admin.query(`CREATE TABLE slow (id int PRIMARY KEY, s float); GRANT ALL ON slow TO web;
      INSERT INTO slow VALUES (1, 50), (2, 0.02); ALTER TABLE slow ENABLE ROW LEVEL SECURITY;
      CREATE POLICY p ON slow USING (pg_sleep(s)::text = '')`);
    const headers = await bearer(ann);
    lower('tokenStatementMs');
    expect((await server.send('GET', '/entity/slow/1', { headers })).text).toContain(
      'statement timeout',
    );
    lower('tokenTransactionMs');
    const fields = Array.from({ length: 20 }, (_, i) => `a${i}: slow_by_pk(id: 2) { id }`);
    expect((await post(headers, '/graphql', { query: `{ ${fields.join()} }` })).text).toContain(
      'limits.tokenTransactionMs',
    );
  });

  test('has a smaller budget for one call of a function', async () => {
    const text = `SELECT strpos(repeat('a', 5000000 + n * 0), 'b') FROM t WHERE id = 1`;
    await admin.query(text);
    expect(await outcomeOf((await connect(ann)).query(text))).toBe('54000');
  });

  test('has a smaller budget for binding a statement', async () => {
    const text = `SELECT FROM t WHERE ${'EXISTS (SELECT) AND '.repeat(1001)} true`;
    expect(await outcomeOf((await connect(ann)).query(text))).toBe('54001');
    await admin.query(`PREPARE large AS ${text}`);
  });

  test.each([
    'RETURN LENGTH(NOOPT(1..1250001))',
    'RETURN LENGTH(ZIP(1..12501, 1..12501))',
    'LET t = REPEAT("a", 1000000) FOR i IN 1..2 SORT (1..9)[* RETURN [t, i]] RETURN i',
  ])('has lower limits for what AQL cannot interrupt: %s', async (query) => {
    expect((await post(await bearer({ role: 'staff' }), '/query/aql', { query })).status).toBe(200);
    expect((await post(await bearer(ann), '/query/aql', { query })).code).toBe('LIMIT_EXCEEDED');
  });

  test('cannot take a lock for the whole session, even through stored code', async () => {
    await admin.query(
      `CREATE PROCEDURE hold() LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_lock(1); END'`,
    );
    expect(await outcomeOf((await connect(ann)).query('CALL hold()'))).toBe('42501');
  });
});
