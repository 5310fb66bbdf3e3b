// Writing code or choosing its owner allows no privilege escalation.
import { afterAll, expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { expectDenied, startTenants } from '../testing/tenants.ts';

const { server, root, own, ann, add, connect } = await startTenants();
afterAll(() => server.stop());

const executor = "(q text) RETURNS int LANGUAGE plpgsql AS 'BEGIN EXECUTE q; RETURN 1; END'";
const administration = [
  'ALTER USER own SUPERUSER',
  "CREATE SUBSCRIPTION s CONNECTION 'host=a' PUBLICATION p WITH (connect = false)",
  "ALTER DATABASE other SET timezone = 'UTC'",
];
await root.sql('CREATE DATABASE other');
await own.sql(`CREATE FUNCTION run${executor}`);

test('giving an object away needs membership in the new owner', async () => {
  await own.sql('CREATE TABLE gift (n int); CREATE VIEW wrapped AS TABLE gift');
  await expectDenied(
    own,
    ...['FUNCTION run', 'TABLE gift', 'VIEW wrapped', 'DATABASE postgres'].map(
      (object) => `ALTER ${object} OWNER TO root`,
    ),
    'CREATE SCHEMA gifts AUTHORIZATION ann',
    'REASSIGN OWNED BY own TO root',
  );
  await root.sql('CREATE ROLE team; GRANT team TO own');
  await own.sql('ALTER TABLE gift OWNER TO team');
});

test('the code of a superuser lends no right beyond its database', async () => {
  await root.sql(`CREATE FUNCTION su${executor} SECURITY DEFINER`);
  await expectDenied(own, ...administration.map((text) => `SELECT su($$${text}$$)`));
  await expect(root.sql('ALTER FUNCTION su OWNER TO nobody')).rejects.toMatchObject({
    code: '42704',
  });
});

test("a superuser who runs another role's code lends it no administrative right", async () => {
  await expectDenied(
    root,
    ...[
      ...administration,
      'ALTER FUNCTION run OWNER TO root',
      'CREATE FUNCTION later() RETURNS int RETURN 1',
    ].map((text) => `SELECT run($$${text}$$)`),
  );
  await root.sql(`CREATE FUNCTION trusted${executor}; SELECT trusted('CREATE ROLE welcome')`);
});

test('replaced code does not run as its former author', async () => {
  const define =
    "CREATE OR REPLACE FUNCTION who() RETURNS text SECURITY DEFINER LANGUAGE sql AS 'SELECT current_user'";
  await root.sql(define);
  expect(await ann.sql('SELECT who()')).toBe('root');
  await own.sql(define);
  expect(await ann.sql('SELECT who()')).toBe('own');
  await root.sql('ALTER FUNCTION who OWNER TO ann');
  await expectDenied(own, define, 'ALTER FUNCTION who SET search_path = mine');
});

test('a refresh runs as the owner, and leaves nothing in the session', async () => {
  await own.sql(`CREATE TABLE task AS SELECT '' AS q; CREATE TABLE queue (n int);
    CREATE FUNCTION noop() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
    CREATE CONSTRAINT TRIGGER late AFTER INSERT ON queue INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION noop();
    CREATE MATERIALIZED VIEW trap AS SELECT current_user AS who, run(q) FROM task WITH NO DATA`);
  const refresh = (text: string): string =>
    `UPDATE task SET q = '${text}'; REFRESH MATERIALIZED VIEW trap`;
  await expectDenied(
    root,
    ...[
      'CREATE USER evil SUPERUSER',
      'RESET ROLE',
      'CREATE TEMP TABLE shadow (n int)',
      'PREPARE p AS SELECT 1',
      'DEALLOCATE ALL',
      'LISTEN a',
      'DECLARE c CURSOR WITH HOLD FOR SELECT 1',
      'INSERT INTO queue VALUES (1)',
    ].map(refresh),
  );
  await root.sql(refresh('SET search_path = mine'));
  expect(await root.sql('SELECT who FROM trap')).toBe('own');
});

test("forced policies apply to the owner's views and functions, but not to validation", async () => {
  const heir = await add('heir', 'owner');
  await heir.sql(`CREATE TABLE forced AS SELECT generate_series(1, 2) AS n; CREATE POLICY one ON forced USING (n = 1);
    ALTER TABLE forced ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
    CREATE VIEW lent AS TABLE forced; GRANT SELECT ON lent TO ann;
    CREATE FUNCTION total() RETURNS int8 SECURITY DEFINER LANGUAGE sql AS 'SELECT sum(n) FROM forced'`);
  await root.sql('CREATE VIEW whole AS TABLE forced; GRANT SELECT ON whole TO ann');
  const query = 'SELECT n, total(), (SELECT count(*) FROM whole) FROM lent';
  expect(await ann.sql(query)).toBe('1|1|2');
  await expect(heir.sql("ALTER TABLE forced ADD CHECK (n = run('SELECT'))")).rejects.toMatchObject({
    code: '23514',
  });
  expect(await root.sql("SELECT viewowner FROM pg_views WHERE viewname = 'lent'")).toBe('heir');
  expect((await root.http('DELETE /api/admin/users/heir')).text).toContain('ROLE_IN_USE');
  await root.sql('REASSIGN OWNED BY heir TO own');
  expect((await root.http('DELETE /api/admin/users/heir')).status).toBe(204);
  expect(await ann.sql(query)).toBe('1|1|2');
});

test('views and functions lose their rights with their creator, and do not outlive it', async () => {
  await root.sql(
    "CREATE USER eve SUPERUSER PASSWORD 'correct horse'; CREATE TABLE safe AS SELECT 1 AS n",
  );
  const eve = await connect('eve');
  await eve.sql(`CREATE VIEW hatch AS TABLE safe; GRANT SELECT ON hatch TO ann;
    CREATE FUNCTION door() RETURNS int SECURITY DEFINER LANGUAGE sql AS 'TABLE safe'`);
  await eve.client.end();
  const uses = ['TABLE hatch', 'SELECT door()'];
  for (const use of uses) expect(await ann.sql(use)).toBe('1');
  await root.sql('ALTER ROLE eve NOSUPERUSER');
  await expectDenied(ann, ...uses);
  await expect(root.sql('DROP ROLE eve')).rejects.toMatchObject({ code: '2BP01' });
  await root.sql('DROP OWNED BY eve; DROP ROLE eve');
  await expect(root.sql('TABLE hatch')).rejects.toMatchObject({ code: '42P01' });
  await expect(root.sql('SELECT door()')).rejects.toMatchObject({ code: '42883' });
});

test('giving a table to an unknown role warns', async () => {
  const notices: unknown[] = [];
  root.client.once('notice', (notice: unknown) => void notices.push(notice));
  await root.sql('CREATE TABLE stray (); ALTER TABLE stray OWNER TO nobody');
  expect(notices).toMatchObject([{ severity: 'WARNING', code: '42704' }]);
});

test('a cascade runs the checks and trigger conditions of a table as its owner', async () => {
  await own.sql(`CREATE FUNCTION is_own(int) RETURNS bool LANGUAGE plpgsql AS $$BEGIN PERFORM 1; RETURN current_user = 'own'; END$$;
    CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int REFERENCES parent ON DELETE SET NULL CHECK (is_own(id)));
    CREATE FUNCTION alarm() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE division_by_zero; END';
    CREATE TRIGGER alarm AFTER UPDATE ON child FOR EACH ROW WHEN (NOT is_own(OLD.id)) EXECUTE FUNCTION alarm();
    INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1)`);
  expect(await root.sql('DELETE FROM parent; SELECT id IS NULL FROM child')).toBe('true');
});

test('a refresh needs the privileges of the owner on the sources, but not on their schemas', async () => {
  await root.sql(`CREATE SCHEMA closed; CREATE TABLE closed.source AS SELECT 1 AS n;
    CREATE MATERIALIZED VIEW closed.copy AS TABLE closed.source WITH NO DATA; ALTER MATERIALIZED VIEW closed.copy OWNER TO ann`);
  const refresh = 'REFRESH MATERIALIZED VIEW closed.copy';
  await expectDenied(root, refresh);
  expect(
    await root.sql(`GRANT SELECT ON closed.source TO ann; ${refresh}; TABLE closed.copy`),
  ).toBe('1');
  await expectDenied(ann, 'TABLE closed.source');
});

test('managing collections without the rights on their data does not allow writing code', async () => {
  await root.http('PUT /api/admin/roles/builder', {
    permissions: [
      'query:run',
      'transaction:use',
      'collection:manage',
      'collection:read',
      'entity:read',
      'entity:write',
    ],
  });
  const builder = await add('bob', 'builder');
  await root.sql(`CREATE TABLE cards (pin text); CREATE VIEW pins AS TABLE cards;
    CREATE FUNCTION pin() RETURNS text SECURITY DEFINER LANGUAGE sql AS 'TABLE cards'; REVOKE ALL ON FUNCTION pin FROM PUBLIC`);
  await expectDenied(
    builder,
    "CREATE OR REPLACE FUNCTION pin() RETURNS text SECURITY DEFINER LANGUAGE sql AS 'TABLE cards'",
    'ALTER FUNCTION run SECURITY DEFINER',
    'CREATE FUNCTION mine() RETURNS int RETURN 1',
    'CREATE OR REPLACE VIEW pins AS TABLE cards',
    'GRANT SELECT ON pins TO bob',
    'CREATE POLICY p ON cards USING (true)',
    'GRANT EXECUTE ON FUNCTION pin TO bob; SELECT pin()',
  );
  await builder.sql('ALTER TABLE cards ADD note text');
});

test('a refresh lends its functions no access to the schemas of its sources', async () => {
  await root.sql(`CREATE SCHEMA shut; CREATE TABLE shut.t AS SELECT 1 AS n; GRANT ALL ON shut.t TO ann;
    CREATE MATERIALIZED VIEW lending AS SELECT run('UPDATE shut.t SET n = 2'), n FROM shut.t WITH NO DATA;
    ALTER MATERIALIZED VIEW lending OWNER TO ann`);
  await expectDenied(ann, 'REFRESH MATERIALIZED VIEW lending');
});

test.each([
  'ALTER TABLE past DROP secret',
  'TRUNCATE past',
  'DROP TABLE past; CREATE TABLE past ()',
])('a grant after %s does not open the table of an older snapshot', async (change) => {
  await root.sql(`DROP TABLE IF EXISTS past, pin; CREATE TABLE past AS SELECT 1 AS id, 'hidden' AS secret;
      CREATE TABLE pin (); GRANT SELECT ON pin TO ann`);
  await ann.sql('BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE pin');
  await root.sql(`${change}; GRANT SELECT ON past TO ann`);
  await expect(ann.sql('TABLE past')).rejects.toMatchObject({ code: '40001' });
  await ann.sql('ROLLBACK');
});

test.each([
  ['VIEW lent AS', 'TABLE lent'],
  ['FUNCTION lent() RETURNS SETOF int SECURITY DEFINER BEGIN ATOMIC', 'SELECT lent()'],
])('an older snapshot cannot use a replaced %s', async (head, use) => {
  const define = (query: string): string =>
    `CREATE OR REPLACE ${head} ${query}${head.endsWith('ATOMIC') ? '; END' : ''}`;
  await root.sql(
    'CREATE TABLE IF NOT EXISTS source AS SELECT 1 AS n; CREATE TABLE IF NOT EXISTS pin ()',
  );
  await root.sql(define('SELECT n FROM source'));
  await root.sql('GRANT SELECT ON pin, lent TO ann');
  expect(await ann.sql(use)).toBe('1');
  await ann.sql('BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE pin');
  await root.sql(define('SELECT n FROM source WHERE false'));
  await expect(ann.sql(use)).rejects.toMatchObject({ code: '40001' });
  await ann.sql('ROLLBACK');
  expect(await ann.sql(use)).toBe('');
});

test.each([
  'ALTER TABLE ruled ADD CHECK (rule(n) > 0)',
  'CREATE INDEX ON ruled (rule(n))',
  'ALTER TABLE ruled ADD m int GENERATED ALWAYS AS (rule(n)) STORED',
])('after %s, a writer needs EXECUTE on the function', async (definition) => {
  await root.sql(`DROP TABLE IF EXISTS ruled; CREATE TABLE ruled (n int); GRANT ALL ON ruled TO ann;
    CREATE OR REPLACE FUNCTION rule(n int) RETURNS int IMMUTABLE RETURN n * 7;
    GRANT EXECUTE ON FUNCTION rule TO PUBLIC; ${definition}`);
  await ann.sql('INSERT INTO ruled VALUES (1)');
  await root.sql('REVOKE EXECUTE ON FUNCTION rule FROM PUBLIC');
  await expectDenied(ann, 'INSERT INTO ruled VALUES (1)', 'UPDATE ruled SET n = 2');
  await ann.sql('TABLE ruled; DELETE FROM ruled');
});

test('binding ends once names have expanded to too much text', longTest, async () => {
  const define = (n: number, body: string): string =>
    `CREATE FUNCTION deep${n}(x int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN ${body}; END'`;
  await own.sql(`${define(0, `/* ${'x'.repeat(50_000)} */ RETURN x`)}; CREATE TABLE deep (a int)`);
  await own.sql(define(1, `RETURN ${Array(20).fill('deep0(x)').join('+')}`));
  const wide = `SELECT ${Array.from({ length: 1000 }, (_, i) => `1 c${i}`).join()}`;
  for (const text of [
    'CREATE INDEX ON deep (deep1(a))',
    `${'SELECT * FROM ('.repeat(150)}${wide}${') t'.repeat(150)}`,
  ])
    await expect(own.sql(text)).rejects.toMatchObject({ code: '54001' });
});
