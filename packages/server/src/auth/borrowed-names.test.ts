// A role gains nothing by naming objects: in a string, in a trigger, or in a lock.
import { afterAll, expect, test } from 'vitest';
import { expectDenied, startTenants } from '../testing/tenants.ts';

const { server, root, ann } = await startTenants();
afterAll(() => server.stop());

test('a policy keeps the table of edges that traverse() has named', async () => {
  await root.sql(`CREATE TABLE users (id text PRIMARY KEY); INSERT INTO users VALUES ('ann'), ('bob'), ('eve');
    CREATE TABLE follows (_from text, _to text); INSERT INTO follows VALUES ('users/ann', 'users/eve');
    CREATE TABLE notes AS SELECT id AS author FROM users; ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
    GRANT SELECT ON users, follows, notes TO ann;
    CREATE POLICY friends ON notes USING (author IN (SELECT vertex->>'id' FROM traverse('follows', 'users/' || current_user)))`);
  await ann.sql(`CREATE TEMP TABLE follows (_from text, _to text);
    INSERT INTO follows VALUES ('users/ann', 'users/bob')`);
  expect(await ann.sql('TABLE notes')).toBe('eve');

  await root.sql(
    `ALTER TABLE follows RENAME TO knows; CREATE TABLE follows (_from text, _to text)`,
  );
  expect(await ann.sql('TABLE notes')).toBe('eve');
  expect(await root.sql('SELECT qual FROM pg_policies')).toContain(`'public.knows'`);
  await expect(root.sql('DROP TABLE knows')).rejects.toMatchObject({ code: '2BP01' });
});

test('a definition is refused if a name in it cannot be tied to its object', async () => {
  await root.sql(`CREATE TABLE links (_from text, _to text, km int);
    CREATE FUNCTION count_links() RETURNS bigint STABLE LANGUAGE sql AS $$ SELECT count(*) FROM aql('FOR l IN links RETURN l') $$`);
  for (const from of [
    `aql('FOR l IN links RETURN l')`,
    `pagerank('li' || 'nks')`,
    `pagerank('links'::varchar(5))`,
    `shortest_path('links', 'a/1', 'a/2', 'any', 'km')`,
  ])
    await expect(root.sql(`CREATE VIEW v AS SELECT 1 FROM ${from}`)).rejects.toMatchObject({
      code: '0A000',
    });
  expect(await root.sql('CREATE VIEW v AS SELECT count_links(); TABLE v')).toBe('0');
});

test('a trigger needs USAGE on the schema of its function', async () => {
  await root.sql(`CREATE SCHEMA private;
    CREATE FUNCTION private.audit() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'`);
  await ann.sql('CREATE TEMP TABLE mine (n int)');
  const create = 'CREATE TRIGGER t AFTER INSERT ON mine EXECUTE FUNCTION private.audit()';
  await expectDenied(ann, create);
  await root.sql('GRANT USAGE ON SCHEMA private TO ann');
  await ann.sql(create);
});

test('INSERT alone does not allow a lock that holds off other writers', async () => {
  await root.sql('CREATE TABLE forms (n int); GRANT INSERT ON forms TO ann');
  await ann.sql('LOCK forms IN ROW EXCLUSIVE MODE; SELECT');
  await expectDenied(ann, 'LOCK forms IN SHARE MODE; SELECT', 'LOCK forms; SELECT');
  await root.sql('GRANT DELETE ON forms TO ann');
  await ann.sql('LOCK forms; SELECT');
});
