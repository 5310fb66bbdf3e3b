// The script column-privileges.sql compares the statements of SQL with PostgreSQL.
import { afterAll, expect, test } from 'vitest';
import { startTenants } from '../testing/tenants.ts';

const { server, root, ann } = await startTenants({ 'cluster-shards': 3 });
afterAll(() => server.stop());
await root.sql(`CREATE TABLE profiles (id serial PRIMARY KEY, name text, rank text DEFAULT 'low'); INSERT INTO profiles DEFAULT VALUES;
  GRANT SELECT, INSERT (name), UPDATE (name) ON profiles TO ann`);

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

test.each([
  'SELECT (name) ON profiles TO ann',
  'ALL (name) ON profiles TO ann',
  'UPDATE (name) ON profiles TO ann WITH GRANT OPTION',
])('GRANT %s is refused', (rest) =>
  expect(root.sql(`GRANT ${rest}`)).rejects.toMatchObject({ code: '0A000' }),
);
