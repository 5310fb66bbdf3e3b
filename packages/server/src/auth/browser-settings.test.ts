// Policies, granted views and SECURITY DEFINER functions never see what a browser has set.
import type pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { connectSql } from '../testing/postgres-client.ts';
import { startTestServer, type TestServer } from '../testing/test-server.ts';

let server: TestServer;
let admin: pg.Client;
let token: string;

const policies = {
  bypassed: `current_setting('app.bypass', true) IS NOT NULL`,
  zoned: `to_char(at, 'HH24') <> '12' OR at::date <> '2030-01-01'`,
  searched: 'is_member(id)',
  named: `current_setting('application_name') = 'trusted'`,
  defaulted: `current_setting('app.tenant') <> 'ann'`,
};
const visible = `SELECT ${Object.keys(policies)
  .map((name) => `(SELECT count(*) FROM public.${name})`)
  .join(' + ')} AS n, public.seen() AS seen`;

beforeAll(async () => {
  server = await startTestServer({
    origins: 'https://app.example.com',
    'limits-password-cost': 10,
  });
  admin = await connectSql(server.running.port);
  await admin.query(`
    CREATE ROLE member; ALTER ROLE member SET app.tenant = 'ann';
    CREATE SCHEMA trial; CREATE TABLE members (id int); CREATE TABLE trial.members AS SELECT 1 AS id;
    CREATE FUNCTION is_member(n int) RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN n IN (TABLE members); END';
    CREATE FUNCTION seen() RETURNS text SECURITY DEFINER LANGUAGE sql AS $$SELECT concat_ws(' ',
      current_setting('app.bypass', true), current_setting('app.tenant'), current_setting('timezone'), (SELECT count(*) FROM members))$$;
    CREATE FUNCTION elevate() RETURNS text LANGUAGE sql AS $$SELECT set_config('app.bypass', 'on', false)$$;
    CREATE FUNCTION forget() RETURNS void LANGUAGE plpgsql AS 'BEGIN RESET app.tenant; END';
    ${Object.entries(policies)
      .map(
        ([name, condition]) => `
          CREATE TABLE ${name} AS SELECT 1 AS id, timestamptz '2030-01-01 12:00Z' AS at;
          ALTER TABLE ${name} ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON ${name} USING (${condition});`,
      )
      .join('')}
    GRANT USAGE ON SCHEMA trial TO member; GRANT ALL ON ALL TABLES IN SCHEMA public, trial TO member`);
  token = (await admin.query(`SELECT themis_token('member', '{"sub": "ann"}') AS t`)).rows[0].t;
});

afterAll(async () => {
  await admin.end();
  await server.stop();
});

async function rowsOf(query: string, more = {}): Promise<unknown> {
  const headers = { authorization: `Bearer ${token}` };
  const { json } = await server.send('POST', '/query/sql', { json: { query, ...more }, headers });
  return json.rows ?? json.error.details.sqlstate;
}

const settings = Object.entries({
  'app.bypass': 'on',
  'app.tenant': 'bob',
  timezone: 'Pacific/Kiritimati',
  search_path: 'trial',
  application_name: 'trusted',
});
const setAll = settings.map(([name, value]) => `SET ${name} = '${value}';`).join('');
const configured = settings.map(([name, value]) => `set_config('${name}', '${value}', true)`);

test.each([
  ['nothing', ''],
  ['SET', setAll],
  ['SET LOCAL', setAll.replaceAll('SET', 'SET LOCAL')],
  ['set_config', `SELECT ${configured.join()};`],
  ['an earlier transaction', `BEGIN; ${setAll} COMMIT;`],
  ['a name that is reset', 'SET app.bypass = 1; RESET ALL;'],
])('%s changes nothing for them', async (_, script) => {
  expect(await rowsOf(script + visible)).toEqual([[0, 'ann UTC 0']]);
});

test('nor do the fields of a request, or the options of a connection', async () => {
  const fields = { time_zone: 'Pacific/Kiritimati', search_path: 'trial' };
  expect(await rowsOf(visible, fields)).toEqual([[0, 'ann UTC 0']]);
  const options = settings.map(([name, value]) => `-c ${name}=${value}`).join(' ');
  const client = await connectSql(server.running.port, { user: 'token', password: token, options });
  onTestFinished(() => client.end());
  await client.query('SELECT public.forget()');
  expect((await client.query(visible)).rows).toEqual([{ n: '0', seen: 'ann UTC 0' }]);
});

test("they apply to the browser's own query, but not to the check of its write", async () => {
  const own = `SELECT current_setting('app.tenant'), count(*) FROM members, public.seen()`;
  expect(await rowsOf(setAll + own)).toEqual([['bob', 1]]);
  expect(await rowsOf(`${setAll} INSERT INTO public.bypassed VALUES (2)`)).toBe('42501');
});

test.each(['', 'SET app.bypass = off;', 'RESET app.bypass;', 'RESET ALL;'])(
  'what stored code has set counts, also after %j',
  async (script) => {
    expect(await rowsOf(`${setAll} SELECT public.elevate(); ${script} ${visible}`)).toEqual([
      [1, 'on ann UTC 0'],
    ]);
  },
);

test.each([
  { origin: 'https://app.example.com' },
  { 'x-forwarded-for': '203.0.113.7' },
  { forwarded: 'for=203.0.113.7' },
  { via: '1.1 proxy', authorization: `Basic ${btoa('nobody:nothing')}` },
])('a request with %j cannot escape them by leaving out its token', async (headers) => {
  const json = { query: 'TABLE bypassed' };
  expect((await server.send('POST', '/query/sql', { json, headers })).status).toBe(401);
  expect((await server.send('POST', '/query/sql', { json })).json.rows).toHaveLength(1);
  const withToken = { ...headers, authorization: `Bearer ${token}` };
  expect((await server.send('POST', '/query/sql', { json, headers: withToken })).json.rows).toEqual(
    [],
  );
});

test("a view with its owner's privileges does not see them, unlike one with those of its reader", async () => {
  const tenant = `current_setting('app.tenant')`;
  await admin.query(`
    CREATE TABLE notes AS SELECT unnest('{ann,bob}'::text[]) AS tenant;
    CREATE FUNCTION inlined() RETURNS text STABLE LANGUAGE sql AS $$SELECT ${tenant}$$;
    CREATE FUNCTION called(text) RETURNS text STABLE LANGUAGE plpgsql AS $$BEGIN RETURN ${tenant}; END$$;
    CREATE VIEW direct AS SELECT * FROM notes WHERE tenant = ${tenant};
    CREATE VIEW by_inlined AS SELECT * FROM notes WHERE tenant = inlined();
    CREATE VIEW by_called AS SELECT * FROM notes WHERE tenant = called(tenant);
    CREATE VIEW by_search AS SELECT * FROM notes WHERE tenant = 'ann' OR is_member(length(tenant) - 2);
    CREATE VIEW nested AS TABLE direct;
    CREATE VIEW own WITH (security_invoker) AS SELECT ${tenant};
    GRANT SELECT ON direct, by_inlined, by_called, by_search, nested, own TO member`);
  for (const view of ['direct', 'by_inlined', 'by_called', 'by_search', 'nested'])
    expect(
      await rowsOf(`${setAll} SELECT tenant, public.called(tenant), ${tenant} FROM public.${view}`),
      view,
    ).toEqual([['ann', 'bob', 'bob']]);
  expect(await rowsOf(`${setAll} TABLE public.own`)).toEqual([['bob']]);
});

test.each([
  `at::date <> '2030-01-01'`,
  `to_char(at, 'HH24') <> '12'`,
  `at > '2030-01-01 13:00'::timestamp`,
  `at >= '2030-01-02'::date`,
  `hour_of(at) <> 12`,
  `localtimestamp <> now() AT TIME ZONE 'UTC'`,
  `(SELECT json_agg(at)::text FROM zoned) NOT LIKE '%12:00%'`,
])("such a view ignores the browser's time zone in %s", async (condition) => {
  await admin.query(`
    CREATE OR REPLACE FUNCTION hour_of(t timestamptz) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN extract(hour FROM t); END';
    CREATE OR REPLACE VIEW dated AS SELECT * FROM zoned WHERE ${condition}; GRANT SELECT ON dated TO member`);
  const zone = `SET TIME ZONE 'Pacific/Kiritimati';`;
  const query = `SELECT count(*), extract(hour FROM to_timestamp(0))::int FROM dated`;
  const { json } = await server.send('POST', '/query/sql', { json: { query: zone + query } });
  expect(json.rows[0][0]).toBe(1);
  expect(await rowsOf(zone + query)).toEqual([[0, json.rows[0][1]]]);
});
