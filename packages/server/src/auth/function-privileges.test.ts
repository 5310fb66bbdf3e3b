// The privileges on built-in and temporary functions.
import { afterAll, expect, test } from 'vitest';
import { expectDenied, startTenants } from '../testing/tenants.ts';

const { server, root, own, ann, connect, add } = await startTenants();
afterAll(() => server.stop());

test('EXECUTE can be revoked on the built-in functions that write', async () => {
  const notify = `SELECT pg_notify('jobs', 'forged')`;
  const emit = `SELECT pg_logical_emit_message(false, 'outbox', 'forged')`;
  const mayNotify = `SELECT has_function_privilege('pg_notify(text, text)', 'EXECUTE')`;
  const revoke = `REVOKE EXECUTE ON FUNCTION pg_notify, pg_catalog.pg_logical_emit_message(bool, text, text) FROM PUBLIC`;
  await own.sql(`CREATE FUNCTION ring() RETURNS void LANGUAGE sql AS $$${notify}$$;
    CREATE FUNCTION ring_as_owner() RETURNS void SECURITY DEFINER LANGUAGE sql AS $$${notify}$$`);
  await ann.sql(`${notify}; ${emit}`);
  await expectDenied(ann, revoke);

  await own.sql(revoke);
  await expectDenied(ann, notify, emit, 'NOTIFY jobs', 'SELECT ring()');
  await expectDenied(ann, `SELECT pg_logical_emit_message(true, 'outbox', 'forged'::bytea)`);
  expect(await ann.sql(mayNotify)).toBe('false');
  await ann.sql('SELECT ring_as_owner()');
  await own.sql(`${notify}; ${emit}`);

  await root.sql('CREATE ROLE sender ROLE ann; GRANT EXECUTE ON FUNCTION pg_notify TO sender');
  await ann.sql(`${notify}; NOTIFY jobs`);
  await expectDenied(ann, emit);
  expect(await ann.sql(`SELECT proacl FROM pg_proc WHERE proname = 'pg_notify'`)).toBe(
    '{pg_built_in=X/pg_built_in,sender=X/pg_built_in}',
  );
  await expect(root.sql('DROP ROLE sender')).rejects.toMatchObject({ code: '2BP01' });
  await root.sql('DROP OWNED BY sender; DROP ROLE sender; CREATE ROLE sender ROLE ann');
  await expectDenied(ann, notify);
});

test('a temporary function belongs to its session', async () => {
  await ann.sql(`CREATE FUNCTION pg_temp.inlined() RETURNS int RETURN 7;
    CREATE FUNCTION pg_temp.called() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 7; END'`);
  const schema = await ann.sql('SELECT pg_my_temp_schema()::regnamespace');
  const calls = ['inlined', 'called'].map((name) => `SELECT ${schema}.${name}()`);
  for (const call of calls) expect(await ann.sql(call)).toBe('7');
  for (const other of [await connect('ann'), await add('ed', 'editor')])
    await expectDenied(other, ...calls);
});

test('only a superuser can declare a function LEAKPROOF', async () => {
  await own.sql('CREATE FUNCTION plain() RETURNS int NOT LEAKPROOF RETURN 1');
  await expectDenied(
    own,
    'CREATE FUNCTION tight() RETURNS int LEAKPROOF RETURN 1',
    'ALTER FUNCTION plain LEAKPROOF',
  );
  await root.sql('ALTER FUNCTION plain LEAKPROOF');
  await own.sql('ALTER FUNCTION plain COST 5');
});
