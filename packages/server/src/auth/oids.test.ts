import { afterAll, expect, test } from 'vitest';
import { startTenants } from '../testing/tenants.ts';

const { server, root } = await startTenants();
afterAll(() => server.stop());

async function oidAfter(statements: readonly string[], from: string): Promise<string> {
  for (const each of statements) await root.sql(each);
  const { text } = await root.http('POST /query/sql', {
    query: `SELECT 'oid ' || oid FROM ${from}`,
  });
  return /oid \d+/.exec(text)![0];
}

test.each([
  ['ROLE x', 'ALTER ROLE x LOGIN', "pg_roles WHERE rolname = 'x'"],
  ['DATABASE x', 'ALTER DATABASE x SET search_path = a', "pg_database WHERE datname = 'x'"],
  [
    'EXTENSION hstore',
    "COMMENT ON EXTENSION hstore IS 'x'",
    "pg_extension WHERE extname = 'hstore'",
  ],
])('%s keeps its oid, which does not return after a drop', async (object, change, from) => {
  const first = await oidAfter([`CREATE ${object}`], from);
  expect(await oidAfter([change], from)).toBe(first);
  expect(await oidAfter([`DROP ${object}`, `CREATE ${object}`], from)).not.toBe(first);
});

test('a role that one transaction drops and creates again is a new role', async () => {
  const from = "pg_roles WHERE rolname = 'y'";
  const first = await oidAfter(['CREATE ROLE y'], from);
  expect(await oidAfter(['DROP ROLE y; CREATE ROLE y'], from)).not.toBe(first);
});
