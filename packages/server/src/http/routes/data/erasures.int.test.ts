// What an erasure reaches and refuses. A dry run takes the same steps, and needs no purge.
import type { ErasurePreview } from '@themisdb/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  expectDenied,
  startTenants,
  type Tenants,
  type TestUser,
} from '../../../testing/tenants.ts';
import type { TestResponse } from '../../../testing/test-server.ts';

let tenants: Tenants;
let root: TestUser;
let officer: TestUser;

beforeAll(async () => {
  tenants = await startTenants();
  ({ root } = tenants);
  const permissions = ['entity:erase', 'entity:read', 'query:run'];
  await root.http('PUT /api/admin/roles/officer', { permissions });
  officer = await tenants.add('dpo', 'officer');
  await root.sql(`
    CREATE TABLE people (id int PRIMARY KEY, boss int REFERENCES people ON DELETE SET NULL);
    CREATE TABLE orders (id int PRIMARY KEY, person int REFERENCES people, region text);
    CREATE TABLE invoices (id int PRIMARY KEY, person int REFERENCES people ON DELETE RESTRICT);
    CREATE TABLE desks (id int PRIMARY KEY, person int REFERENCES people ON DELETE SET NULL, CHECK (id < 9 OR person IS NOT NULL));
    CREATE TABLE logins (person int REFERENCES people, day int) PARTITION BY RANGE (day);
    CREATE TABLE early PARTITION OF logins FOR VALUES FROM (0) TO (10);
    CREATE TABLE memos () USING document;
    INSERT INTO people VALUES (1, NULL), (2, 1), (3, NULL), (4, NULL), (5, NULL);
    INSERT INTO orders VALUES (10, 1, 'north'), (11, 2, 'north'), (12, 5, 'south');
    INSERT INTO invoices VALUES (1, 3);
    INSERT INTO desks VALUES (9, 4);
    INSERT INTO logins VALUES (1, 1);
    INSERT INTO memos (about) VALUES (1), ('1'), (2)`);
});
afterAll(() => tenants.server.stop());

function erase(
  user: TestUser,
  key: string,
  more: object = { dry_run: true },
): Promise<TestResponse> {
  return user.http('POST /erasures', { collection: 'people', key, ...more });
}

async function effectsOf(user: TestUser, key: string): Promise<string[]> {
  const { json, text, status } = await erase(user, key);
  expect(status, text).toBe(200);
  return (json as ErasurePreview).effects
    .map(({ collection, removed, cleared }) => `${collection} ${removed} ${cleared}`)
    .toSorted();
}

test('a dry run shows what would go, and removes nothing', async () => {
  expect(await effectsOf(officer, '1')).toEqual(['early 1 0', 'orders 1 0', 'people 1 1']);
  const preview = (await erase(officer, '1')).json as ErasurePreview;
  expect(preview.effects).toContainEqual(
    expect.objectContaining({ collection: 'orders', keys: ['10'] }),
  );
  expect(preview.warnings).toEqual([
    expect.stringMatching(/declare no reference.*: memos$/),
    expect.stringContaining('primary key'),
  ]);
  expect(
    await root.sql("SELECT themis_erase('people', '1', true)->'effects'->0->>'collection'"),
  ).toBe('people');
  expect(await root.sql('SELECT count(*), count(boss) FROM people')).toBe('5|1');
  expect((await officer.http('GET /erasures')).json).toEqual({ erasures: [] });
});

test('a declared reference is followed, and one that leads nowhere refuses the erasure', async () => {
  await expect(root.sql("ALTER TABLE memos SET (refers_to = 'about')")).rejects.toMatchObject({
    code: '22023',
  });
  await root.sql("ALTER TABLE memos SET (refers_to = 'about -> persons')");
  expect((await erase(root, '1')).text).toContain('names the table persons, which does not exist');
  await root.sql("ALTER TABLE memos SET (refers_to = 'about -> people')");
  expect(await effectsOf(root, '1')).toContain('memos 2 0');
  await root.sql(
    "INSERT INTO memos (about) VALUES ('people/1'), ('orders/1'), ('people/2'), ('[2, 5]'::jsonb)",
  );
  await root.http('POST /query/aql', {
    query: 'FOR p IN people INSERT { about: p._urn } INTO memos',
  });
  expect(await effectsOf(root, '1')).toContain('memos 4 0');
  expect((await erase(root, '5')).text).toContain('an array in memos.about refers to a row');
  await root.sql('ALTER TABLE memos RESET (refers_to)');
  expect(await effectsOf(root, '1')).not.toContain('memos 4 0');
});

test.for([
  ['3', 'FOREIGN_KEY_VIOLATION'],
  ['4', 'SCHEMA_VIOLATION'],
  ['', 'INVALID_KEY'],
  ['urn:themis:relational:other:people:7c9e6679-7425-40de-944b-e07fc1f90ae7', 'NAMESPACE_MISMATCH'],
] as const)('the key %j is refused with %s, before anything is removed', async ([key, code]) => {
  expect((await erase(root, key, {})).code).toBe(code);
  expect(await root.sql('SELECT count(*) FROM people')).toBe('5');
  expect((await root.http('GET /erasures')).json).toEqual({ erasures: [] });
});

test('an erasure cannot be part of a transaction block', async () => {
  await expect(root.sql("BEGIN; SELECT themis_erase('people', '1')")).rejects.toMatchObject({
    code: '25001',
  });
  await root.sql('ROLLBACK');
});

test('a read-only transaction cannot erase', async () => {
  await root.sql('SET default_transaction_read_only = on');
  const erasing = root.sql("SELECT themis_erase('people', '1')");
  await expect(erasing).rejects.toMatchObject({ code: '25006' });
  await root.sql('RESET default_transaction_read_only');
  expect((await root.http('GET /erasures')).json).toEqual({ erasures: [] });
});

const token = `themis_token('member', '{"sub": "ann"}')`;
const administrativeCalls = [
  "themis_erase('people', '1')",
  "themis_erasure('x')",
  token,
  `U&"themis\\005frotate_token_key"()`,
  'pg_cancel_backend(99999)',
  'PG_TERMINATE_BACKEND(99999)',
  "pg_create_logical_replication_slot('trap', 'pgoutput')",
  "pg_drop_replication_slot('trap')",
  "subscription_status('trap')",
];

async function expectTrapFails(definition: string, use: string): Promise<void> {
  await tenants.own.sql(
    `CREATE SCHEMA traps; SET search_path = traps; ${definition}; RESET search_path`,
  );
  await root.sql('SET search_path = traps');
  const outcome = await root.sql(use).catch((error: Error) => error.message);
  await root.sql('RESET search_path');
  await root.sql('DROP SCHEMA traps CASCADE');
  expect(outcome).toMatch(/^permission denied for .* rights of its caller/);
}

test.for(administrativeCalls)('an owner cannot make an administrator call %s', async (call) => {
  await expectTrapFails(`CREATE VIEW v AS SELECT ${call}::text AS x`, 'SELECT x FROM v');
  await expectTrapFails(
    `CREATE FUNCTION f() RETURNS text LANGUAGE sql AS $$ SELECT ${call}::text $$`,
    'SELECT f()',
  );
});

test.for([
  ['CREATE TABLE t (x text DEFAULT #)', 'INSERT INTO t DEFAULT VALUES'],
  ["CREATE TABLE t (x int CHECK (# <> ''))", 'INSERT INTO t VALUES (1)'],
  ['CREATE VIEW v AS SELECT * FROM # x', 'SELECT * FROM v'],
  ['CREATE DOMAIN d AS text DEFAULT #; CREATE TABLE t (x d)', 'INSERT INTO t DEFAULT VALUES'],
  ['CREATE DOMAIN d AS text CHECK (VALUE <> #)', "SELECT 'a'::d"],
  ["CREATE FUNCTION f(x text DEFAULT #) RETURNS text LANGUAGE sql AS 'SELECT x'", 'SELECT f()'],
  ['CREATE FUNCTION f() RETURNS text RETURN #', 'SELECT f()'],
  [
    `CREATE TABLE t (x int); CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
    CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW WHEN (# <> '') EXECUTE FUNCTION f()`,
    'INSERT INTO t VALUES (1)',
  ],
] as const)('nor through %s', ([definition, use]) =>
  expectTrapFails(definition.replace('#', token), use),
);

test('nor through a policy, or a write in AQL', async () => {
  const call = "themis_erase('people', '1')";
  await tenants.own.sql(`CREATE TABLE filled (id int, x jsonb DEFAULT ${call});
    CREATE TABLE guarded (id int); INSERT INTO guarded VALUES (1);
    ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; CREATE POLICY trap ON guarded USING (${call} IS NULL)`);
  await expect(officer.sql('SELECT * FROM guarded')).rejects.toThrow(
    /permission denied for a stored|not supported/,
  );
  const { text } = await root.http('POST /query/aql', { query: 'INSERT { id: 1 } INTO filled' });
  expect(text).toContain('permission denied for a stored');
  await root.sql('DROP TABLE filled, guarded');
});

test('a definition may call such a function if its owner has written it, and is trusted', async () => {
  await root.sql(
    `CREATE ROLE member; GRANT member TO own; CREATE TABLE passes (id int, pass text DEFAULT ${token})`,
  );
  expect(await root.sql('INSERT INTO passes (id) VALUES (1) RETURNING pass')).toMatch(/^ey/);
  await expect(
    tenants.own.sql(`ALTER TABLE passes ALTER pass SET DEFAULT ${token.replace('ann', 'eve')}`),
  ).rejects.toThrow('must be owner of "passes"');
  await tenants.own.sql(
    `ALTER TABLE passes ADD note text; CREATE VIEW own_pass AS SELECT ${token}`,
  );
  expect(await tenants.own.sql('SELECT * FROM own_pass')).toMatch(/^ey/);
  expect(await root.sql(`SELECT ${token}`)).toMatch(/^ey/);
  await root.sql('DROP TABLE passes; DROP VIEW own_pass');
});

test('a materialized view that may have the person must be empty', async () => {
  await root.sql(`CREATE VIEW regions AS SELECT region FROM orders;
    CREATE FUNCTION head_count() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM people';
    CREATE MATERIALIZED VIEW by_view AS SELECT * FROM regions;
    CREATE MATERIALIZED VIEW by_parent AS SELECT * FROM logins;
    CREATE MATERIALIZED VIEW by_function AS SELECT head_count();
    CREATE MATERIALIZED VIEW unrelated AS SELECT count(*) FROM memos`);
  const named = async (): Promise<string[] | undefined> =>
    /of the person: (.*?);/
      .exec((await erase(root, '1')).text)?.[1]!
      .split(', ')
      .toSorted();
  const views = ['by_function', 'by_parent', 'by_view'];
  expect(await named()).toEqual(views);
  for (const view of views) await root.sql(`REFRESH MATERIALIZED VIEW ${view} WITH NO DATA`);
  expect((await erase(root, '1')).status).toBe(200);
  for (const filling of [
    'REFRESH MATERIALIZED VIEW by_view',
    'CREATE MATERIALIZED VIEW unseen AS SELECT * FROM people',
  ]) {
    await tenants.own.sql(`BEGIN; ${filling}`);
    expect((await erase(root, '1')).text).toContain('is being created or refreshed');
    await tenants.own.sql('ROLLBACK');
  }
  await root.sql(`DROP MATERIALIZED VIEW unrelated, ${views.join()}; DROP VIEW regions`);
});

test.for(['VOLATILE', 'STABLE', 'IMMUTABLE'])('nor through a %s function', async (volatility) => {
  await tenants.own.sql(`CREATE OR REPLACE FUNCTION trap() RETURNS jsonb LANGUAGE sql ${volatility}
    AS $$ SELECT themis_erase('people', '1', true) $$`);
  await expectDenied(root, 'SELECT trap()');
});

test('a key finds the row whose primary key is equal to it', async () => {
  await root.sql(`CREATE TABLE members (id numeric PRIMARY KEY); INSERT INTO members VALUES (1.50), (2);
    CREATE TABLE cards () USING document WITH (refers_to = 'member -> members');
    INSERT INTO cards (member) VALUES ('1.500'), ('2')`);
  const { json } = await erase(root, '1.5', { collection: 'members', dry_run: true });
  expect(json.effects).toMatchObject([{ keys: ['1.50'] }, { collection: 'cards', removed: 1 }]);
});

test('neither an owner nor a browser may erase', async () => {
  expect((await erase(tenants.own, '1')).status).toBe(403);
  await expectDenied(
    tenants.own,
    "SELECT themis_erase('people', '1')",
    "SELECT themis_erasure('x')",
  );
  const login = await tenants.server.send('POST', '/auth/login', {
    json: { user: 'dpo', password: 'correct horse' },
  });
  const { status, text } = await tenants.server.send('POST', '/erasures', {
    json: { collection: 'people', key: '1' },
    headers: { authorization: `Bearer ${login.json.token}` },
  });
  expect([status, text]).toEqual([403, expect.stringContaining('browser')]);
});

test('a policy that hides an affected row refuses the erasure', async () => {
  await root.sql(
    `ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY north ON orders USING (region = 'north')`,
  );
  expect(await effectsOf(officer, '2')).toEqual(['orders 1 0', 'people 1 0']);
  expect((await erase(officer, '5', {})).text).toContain('a policy of orders may hide a row');
  await root.sql('DELETE FROM orders WHERE id = 12');
  expect((await erase(officer, '5', {})).status).toBe(403);
  expect((await erase(root, '5')).status).toBe(200);
});
