import { expect, onTestFinished, test } from 'vitest';
import { root } from '../testing/hidden-collection.ts';
import { startTestServer } from '../testing/test-server.ts';

test("on a server with users, expiry fires triggers with the privileges of the table's owner", async () => {
  const server = await startTestServer({ 'limits-password-cost': 10 });
  onTestFinished(() => server.stop());
  const sql = async (query: string): Promise<string> => {
    const { status, text } = await server.send('POST', '/query/sql', {
      headers: root,
      json: { query },
    });
    expect(status, text).toBe(200);
    return text;
  };
  await server.send('POST', '/api/admin/users', {
    json: {
      name: 'root',
      password: 'correct horse',
      grants: [{ role: 'admin', namespaces: ['*'] }],
    },
  });
  for (const statement of [
    'CREATE ROLE eve',
    'CREATE TABLE secret ()',
    'CREATE TABLE log (who text)',
    'GRANT INSERT ON log TO eve',
    'CREATE TABLE t (at timestamptz)',
    "CREATE INDEX ON t USING ttl (at) WITH (expire_after = '1 day')",
    `CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM FROM secret; RETURN OLD;
      EXCEPTION WHEN insufficient_privilege THEN INSERT INTO log VALUES (current_user); RETURN OLD; END'`,
    'CREATE TRIGGER f BEFORE DELETE ON t FOR EACH ROW EXECUTE FUNCTION f()',
    'ALTER TABLE t OWNER TO eve',
    "INSERT INTO t VALUES ('2000-01-01')",
  ])
    await sql(statement);
  await expect
    .poll(() => sql('TABLE log'), { timeout: 40_000, interval: 500 })
    .toContain('[["eve"]]');
});
