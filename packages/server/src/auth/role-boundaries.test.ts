// A role gains nothing from the attributes or the default privileges of another.
import { afterAll, expect, test } from 'vitest';
import { expectDenied, startTenants } from '../testing/tenants.ts';

const { server, root, own, ann, connect } = await startTenants();
afterAll(() => server.stop());

test("a member of a superuser inherits only the superuser's objects", async () => {
  await root.sql("CREATE USER aide PASSWORD 'correct horse' IN ROLE root");
  await root.sql('CREATE TABLE inherited AS SELECT 1 AS n');
  await own.sql('CREATE TABLE unrelated AS SELECT 2 AS n');
  const aide = await connect('aide');
  expect(await aide.sql('TABLE inherited')).toBe('1');
  await expectDenied(aide, 'TABLE unrelated', 'DELETE FROM unrelated');
  await aide.sql('SET ROLE root');
  expect(await aide.sql('TABLE unrelated')).toBe('2');
});

test('each owner of a namespace has its own default privileges', async () => {
  await root.sql(`ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO ann;
    ALTER DEFAULT PRIVILEGES FOR ROLE own REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
    CREATE TABLE offered AS SELECT 1 AS n`);
  await own.sql('CREATE TABLE withheld (n int); CREATE FUNCTION closed() RETURNS int RETURN 1');
  expect(await ann.sql('TABLE offered')).toBe('1');
  await expectDenied(ann, 'TABLE withheld', 'SELECT closed()');
});

test('pg_database_owner can have neither code nor default privileges', async () => {
  await own.sql('CREATE VIEW v AS SELECT 1 AS n; CREATE FUNCTION f() RETURNS int RETURN 1');
  for (const text of [
    'ALTER VIEW v OWNER TO pg_database_owner',
    'ALTER FUNCTION f OWNER TO pg_database_owner',
    'REASSIGN OWNED BY own TO pg_database_owner',
    'CREATE SCHEMA s AUTHORIZATION pg_database_owner CREATE VIEW w AS SELECT 1',
    'ALTER DEFAULT PRIVILEGES FOR ROLE pg_database_owner GRANT SELECT ON TABLES TO ann',
  ])
    await expect(root.sql(text), text).rejects.toMatchObject({ code: '0A000' });
});

test("pg_database_owner cannot receive another role's objects", async () => {
  await root.sql(`CREATE ROLE giver; CREATE TABLE given (); CREATE TYPE hue AS ENUM ();
    CREATE SCHEMA plot; CREATE SEQUENCE tally`);
  for (const object of ['TABLE given', 'TYPE hue', 'SCHEMA plot', 'SEQUENCE tally']) {
    const text = `ALTER ${object} OWNER TO pg_database_owner`;
    await root.sql(text);
    await root.sql(`ALTER ${object} OWNER TO giver`);
    await expect(root.sql(text), text).rejects.toMatchObject({ code: '0A000' });
  }
  await expect(root.sql('REASSIGN OWNED BY giver TO pg_database_owner')).rejects.toMatchObject({
    code: '0A000',
  });
});

test("giving one's own table to pg_database_owner warns of that role's rights", async () => {
  const notices: unknown[] = [];
  // A connection gets each warning only once.
  const fresh = await connect('root');
  fresh.client.once('notice', (notice: unknown) => void notices.push(notice));
  await fresh.sql('CREATE TABLE ceded (); ALTER TABLE ceded OWNER TO pg_database_owner');
  expect(notices).toMatchObject([{ severity: 'WARNING' }]);
  expect(notices[0]).toHaveProperty('message', expect.stringContaining('has all rights'));
});

test('a password that is set over HTTP keeps VALID UNTIL', async () => {
  await root.sql("CREATE USER intern PASSWORD 'an earlier secret' VALID UNTIL '2001-01-01'");
  const { text } = await root.http('PATCH /api/admin/users/intern', { password: 'correct horse' });
  expect(text).toContain('"password_expires":"2001');
  await expect(connect('intern')).rejects.toMatchObject({ code: '28P01' });
});
