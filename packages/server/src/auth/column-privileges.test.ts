// The script column-privileges.sql compares the statements of SQL with PostgreSQL.
import { afterAll, expect, test } from 'vitest';
import { startTenants } from '../testing/tenants.ts';

const { server, root, ann } = await startTenants({ 'cluster-shards': 3 });
afterAll(() => server.stop());
await root.sql(`CREATE TABLE profiles (id serial PRIMARY KEY, name text, rank text DEFAULT 'low'); INSERT INTO profiles DEFAULT VALUES;
  GRANT SELECT, INSERT (name), UPDATE (name) ON profiles TO ann; GRANT USAGE ON profiles_id_seq TO ann`);

type Call = [route: string, body: object];
const aql = (query: string): Call => ['POST /query/aql', { query }];
const mutation = (field: string): Call => [
  'POST /graphql',
  { query: `mutation { ${field} { affected_rows } }` },
];
const writers: Record<string, (column: string) => Call> = {
  PATCH: (column) => ['PATCH /entity/profiles/1', { [column]: 'x' }],
  POST: (column) => ['POST /entity/profiles', { [column]: 'x' }],
  INSERT: (column) => aql(`INSERT { ${column}: "x" } INTO profiles`),
  UPDATE: (column) => aql(`UPDATE { _key: "1", ["${column}"]: "x" } IN profiles`),
  UPSERT: (column) => aql(`UPSERT { id: 1 } INSERT {} UPDATE { ${column}: "x" } IN profiles`),
  insert_profiles: (column) => mutation(`insert_profiles(objects: [{ ${column}: "x" }])`),
  update_profiles: (column) =>
    mutation(`update_profiles(where: { id: { _eq: 1 } }, _set: { ${column}: "x" })`),
};

test.each(Object.entries(writers))('%s writes only the granted columns', async (_, write) => {
  expect((await ann.http(...write('name'))).text).not.toContain('error');
  expect((await ann.http(...write('rank'))).text).toContain('PERMISSION_DENIED');
});

test.each<Call>([
  ['PUT /entity/profiles/1', { id: 1, name: 'x' }],
  ['POST /entity/profiles', { _key: '99' }],
  ['POST /batch/put', { items: [{ collection: 'profiles', entity: { rank: 'x' } }] }],
  aql('REPLACE "1" WITH { name: "x" } IN profiles'),
  aql('REMOVE "1" IN profiles'),
])('%s with %j needs the whole table', async (...call) => {
  expect((await ann.http(...call)).text).toContain('PERMISSION_DENIED');
});

test('every writer needs a privilege on the sequence of a serial column', async () => {
  await root.sql('REVOKE USAGE ON profiles_id_seq FROM ann');
  for (const name of ['POST', 'INSERT', 'insert_profiles'])
    expect((await ann.http(...writers[name]!('name'))).text).toContain('PERMISSION_DENIED');
  await root.sql('GRANT USAGE ON profiles_id_seq TO ann');
});

test('a user with privileges cannot be removed, because a namesake would inherit them', async () => {
  await root.sql('CREATE USER leaver; GRANT SELECT (name) ON profiles TO leaver');
  expect((await root.http('DELETE /api/admin/users/leaver')).text).toContain('ROLE_IN_USE');
  await root.sql('DROP OWNED BY leaver');
  expect((await root.http('DELETE /api/admin/users/leaver')).status).toBe(204);
});

test('a column privilege with GRANT OPTION is refused', () =>
  expect(
    root.sql('GRANT UPDATE (name) ON profiles TO ann WITH GRANT OPTION'),
  ).rejects.toMatchObject({ code: '0A000' }));

await root.sql(`CREATE TABLE staff (id int PRIMARY KEY, name text CHECK (name <> ''), pay text UNIQUE);
  CREATE INDEX ON staff USING gin (to_tsvector('english', pay));
  INSERT INTO staff SELECT i, 'name' || i, 'secret' || i FROM generate_series(1, 3) i;
  GRANT SELECT (id, name), UPDATE (name), DELETE ON staff TO ann`);
const sql = (query: string): Call => ['POST /query/sql', { query }];

test('SELECT on columns applies to SQL over HTTP', async () => {
  expect((await ann.http(...sql('SELECT name FROM staff WHERE id = 1'))).text).toContain('name1');
});

test.each<Call | [route: string]>([
  sql('SELECT pay FROM staff'),
  sql("UPDATE staff SET name = '' WHERE id = 1"),
  sql("SELECT * FROM aql('FOR s IN staff RETURN s')"),
  aql('FOR s IN staff RETURN s'),
  aql('RETURN DOCUMENT("staff/1")'),
  aql('UPDATE "1" WITH { name: "x" } IN staff RETURN OLD'),
  aql('REMOVE "1" IN staff RETURN OLD'),
  ['GET /entity/staff/1'],
  ['PATCH /entity/staff/1?return_old=true', { name: 'x' }],
  ['DELETE /entity/staff/1?return_old=true'],
  ['GET /collections/staff/entities'],
  ['POST /search/fulltext', { collection: 'staff', fields: ['pay'], query: 'x' }],
  ['POST /graphql', { query: '{ staff { pay } }' }],
])('a role with some columns gets no other through %s %j', async (route, body?) => {
  const { text } = await ann.http(route, body);
  expect(text).toMatch(/PERMISSION_DENIED|42501|_VIOLATION/);
  expect(text).not.toContain('secret');
});

test('nor through the change feed or the statistics', async () => {
  expect((await ann.http('GET /changefeed?collection=staff')).text).not.toContain('secret');
  expect((await ann.http('GET /collections/staff')).text).not.toContain('secret');
  expect((await ann.http(...sql('SELECT * FROM pg_stats'))).text).not.toContain('secret');
});
