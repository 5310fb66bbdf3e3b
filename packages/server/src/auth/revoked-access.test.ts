// History, streams and open transactions end with the grants on which they rest.
import { ClusterClock } from '@themisdb/cluster';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';
import { expectDenied, startTenants } from '../testing/tenants.ts';

const { server, root, ann, add, connect } = await startTenants({ 'cluster-shards': 3 });
afterAll(() => server.stop());

test('the change feed shows a table as its reader may see it today', async () => {
  const editor = await add('ed', 'editor');
  await root.sql(
    `CREATE TABLE log (id int, v text); CREATE TABLE draft (v text); INSERT INTO log VALUES (41, 'dropped'); INSERT INTO draft VALUES ('protected')`,
  );
  await root.sql('TRUNCATE log; ALTER TABLE draft RENAME TO final');
  await root.sql("INSERT INTO log VALUES (42, 'dropped')");
  await root.sql(
    'ALTER TABLE log DROP v; ALTER TABLE log ADD v text; GRANT SELECT, HISTORY ON log TO ann; ALTER TABLE final ENABLE ROW LEVEL SECURITY',
  );
  const { text, json } = await ann.http('GET /changefeed');
  expect(text).not.toContain('dropped');
  expect(json.changes).toMatchObject([
    { document: { id: 41 } },
    { operation: 'truncate' },
    { document: { id: 42 } },
    { operation: 'alter' },
  ]);
  expect((await editor.http('GET /changefeed')).text.match(/dropped|protected/g)).toEqual([
    'dropped',
    'dropped',
  ]);
});

test('changes from before a rewrite have the present names of their columns', async () => {
  await root.sql("CREATE TABLE moved (a int, b text); INSERT INTO moved VALUES (1, 'dropped')");
  await root.sql('ALTER TABLE moved ALTER a TYPE bigint USING a + 1, DROP b');
  await root.sql('ALTER TABLE moved RENAME a TO b; GRANT SELECT, HISTORY ON moved TO ann');
  const { text, json } = await ann.http('GET /changefeed?collection=moved');
  expect(text).not.toContain('dropped');
  expect(json.changes[0]).toMatchObject({ operation: 'insert', document: { b: 1 } });
  await root.sql('DROP TABLE moved');
});

test.each(['/changefeed/stream?after=now', '/notifications?channels=a'])(
  '%s ends with the last grant',
  async (path) => {
    await root.sql('GRANT SELECT, HISTORY ON log TO ann');
    const stream = await server.open('GET', path, { headers: ann.headers });
    await root.sql('REVOKE ALL ON log FROM ann');
    await root.sql("INSERT INTO log VALUES (1); NOTIFY a, 'late'");
    const text = (await stream.toArray()).join('');
    expect(text.match(/PERMISSION_DENIED|"insert"|"late"/)![0]).toBe('PERMISSION_DENIED');
  },
);

test.each([
  ['many', 'REVOKE SELECT ON many FROM readers'],
  ['many', 'REVOKE readers FROM ann'],
  ['many', 'ALTER TABLE many ENABLE ROW LEVEL SECURITY'],
  ['lent', 'REVOKE SELECT ON lent FROM readers'],
])('a cursor on %s ends after %s', async (name, change) => {
  await root.sql(`DROP TABLE IF EXISTS many CASCADE; DROP ROLE IF EXISTS readers; CREATE ROLE readers ROLE ann;
      CREATE TABLE many AS SELECT generate_series(1, 9) AS n; CREATE VIEW lent AS TABLE many; GRANT SELECT ON many, lent TO readers`);
  const { json } = await ann.http('POST /query/aql', {
    query: `FOR d IN ${name} RETURN d`,
    options: { batchSize: 1 },
  });
  await root.sql("COMMENT ON TABLE log IS 'unrelated'");
  expect((await ann.http(`POST /cursor/${json.cursor}`, {})).status).toBe(200);
  await root.sql(change);
  expect((await ann.http(`POST /cursor/${json.cursor}`, {})).code).toBe('PERMISSION_DENIED');
});

test('a view lends nothing that its owner has lost, even to a cached plan or a live query', async () => {
  await root.sql(`CREATE ROLE inner_owner; CREATE ROLE outer_owner IN ROLE inner_owner;
    CREATE TABLE deep AS SELECT 7 AS n; CREATE VIEW inner_view AS TABLE deep; CREATE VIEW outer_view AS TABLE inner_view;
    ALTER TABLE deep OWNER TO inner_owner; ALTER VIEW inner_view OWNER TO inner_owner;
    ALTER VIEW outer_view OWNER TO outer_owner; GRANT SELECT ON outer_view TO ann`);
  const query = 'SELECT n FROM outer_view';
  expect(await ann.sql(query)).toBe('7');
  const stream = await server.open('POST', '/live', {
    headers: ann.headers,
    json: { subscribe: [{ id: 'a', query }] },
  });
  onTestFinished(() => void stream.destroy());
  const chunks = stream[Symbol.asyncIterator]();
  const receive = async (expected: string): Promise<void> => {
    for (let text = ''; !text.includes(expected);) text += (await chunks.next()).value.toString();
  };
  await receive('"n":7');
  await root.sql('REVOKE inner_owner FROM outer_owner');
  await expectDenied(ann, query);
  await receive('PERMISSION_DENIED');
});

test('an open transaction cannot hold off REVOKE', async () => {
  await root.sql('CREATE TABLE held (n int); GRANT ALL ON held TO ann');
  await ann.sql('BEGIN; INSERT INTO held VALUES (1)');
  await root.sql('REVOKE ALL ON held FROM ann');
  expect(await outcomeOf(ann.sql('COMMIT'))).toBe('40001');
  await expectDenied(ann, 'TABLE held');
});

test('REVOKE spares the open writers that lose nothing', async () => {
  await root.sql('CREATE ROLE bob; CREATE TABLE busy (n int); GRANT ALL ON busy TO ann, bob');
  const second = await connect('ann');
  for (const each of [ann, second]) await each.sql('BEGIN; INSERT INTO busy VALUES (1)');
  await root.sql('REVOKE ALL ON busy FROM bob');
  await second.sql('UPDATE busy SET n = 2; COMMIT');
  await ann.sql('COMMIT');
  expect(await ann.sql('SELECT sum(n) FROM busy')).toBe('3');
});

test('an owner can revoke its own privileges, and grant them again', async () => {
  await root.sql('CREATE TABLE ledger (id int PRIMARY KEY); ALTER TABLE ledger OWNER TO ann');
  await ann.sql(
    'REVOKE UPDATE, DELETE, TRUNCATE ON ledger FROM ann; INSERT INTO ledger VALUES (1)',
  );
  await expectDenied(ann, 'UPDATE ledger SET id = 2', 'DELETE FROM ledger', 'TRUNCATE ledger');
  expect((await ann.http('DELETE /entity/ledger/1')).status).toBe(403);
  expect(await ann.sql("SELECT relacl FROM pg_class WHERE relname = 'ledger'")).toBe(
    '{ann=arxt/ann}',
  );
  await ann.sql('REVOKE ALL ON ledger FROM ann');
  await expectDenied(ann, 'TABLE ledger');
  await ann.sql('ALTER TABLE ledger ALTER id TYPE bigint, ADD CHECK (id > 0)');
  expect(await ann.sql('GRANT ALL ON ledger TO ann; DELETE FROM ledger RETURNING id')).toBe('1');
});

test('EXPLAIN needs the privileges of its statement', async () => {
  await root.sql('CREATE TABLE pay (n int); GRANT INSERT, UPDATE ON pay TO ann');
  await expectDenied(
    ann,
    'EXPLAIN TABLE pay',
    'EXPLAIN UPDATE pay SET n = 1 WHERE n > 5',
    'EXPLAIN DELETE FROM pay',
  );
  await ann.sql('EXPLAIN INSERT INTO pay VALUES (1); EXPLAIN UPDATE pay SET n = 1');
});

test('REVOKE CONNECT shuts a role out of every interface', async () => {
  await root.sql(
    'GRANT SELECT ON log TO ann; REVOKE CONNECT ON DATABASE postgres FROM PUBLIC, ann',
  );
  expect(await outcomeOf(connect('ann'))).toBe('42501');
  expect((await ann.http('GET /collections/log/entities')).status).toBe(403);
  await root.sql('GRANT CONNECT ON DATABASE postgres TO ann');
  await (await connect('ann')).sql('TABLE log');
});

test('REVOKE USAGE on a type prevents new uses of it', async () => {
  await root.sql("CREATE TYPE mood AS ENUM ('calm'); GRANT CREATE ON SCHEMA public TO ann");
  await ann.sql('CREATE TABLE diary (m mood)');
  await root.sql('REVOKE USAGE ON TYPE mood FROM PUBLIC');
  await expectDenied(ann, 'CREATE TABLE later (m mood)', 'CREATE DOMAIN feeling AS mood');
  await ann.sql('ALTER TABLE diary ADD n int');
});

test('a foreign page cannot embed the API', async () => {
  const statusFrom = async (site: string): Promise<number> =>
    (
      await server.send('GET', '/collections', {
        headers: { ...root.headers, 'sec-fetch-site': site },
      })
    ).status;
  expect(
    await Promise.all(['cross-site', 'same-site', 'same-origin', 'none'].map(statusFrom)),
  ).toEqual([403, 403, 200, 200]);
});

test('replication needs the whole database, and ends with its token', async () => {
  const create = "SELECT pg_create_logical_replication_slot('s', 'pgoutput')";
  await root.sql('GRANT SELECT ON log TO ann; ALTER ROLE ann BYPASSRLS; CREATE PUBLICATION p');
  await expectDenied(ann, create);
  await root.sql(create);
  const { json } = await root.http('POST /api/admin/api-keys', {
    user: 'root',
    expires_in_ms: 3_600_000,
  });
  const login = { user: 'token', password: json.key, replication: 'database' };
  const client = await connectSql(server.running.port, login);
  const clock = vi.spyOn(ClusterClock.prototype, 'nowMs');
  onTestFinished(() => clock.mockRestore());
  const outcome = new Promise((handleError) =>
    client.query({
      submit: () =>
        client.connection.query("START_REPLICATION SLOT s LOGICAL 0/0 (publication_names 'p')"),
      handleCopyData: () => void clock.mockReturnValue(Date.now() + 3_600_000),
      handleError,
    }),
  );
  expect(await outcome).toMatchObject({ code: '28000' });
});
