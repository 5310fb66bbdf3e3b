// SELECT covers the present rows. Deleted ones need a right of their own.
import type pg from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connectSql } from '../testing/postgres-client.ts';
import { startTestServer, type TestServer } from '../testing/test-server.ts';

const password = 'correct horse';
const basic = (user: string): string => `Basic ${btoa(`${user}:${password}`)}`;
let server: TestServer;
let admin: pg.Client;
let asOf: string;

beforeAll(async () => {
  server = await startTestServer({ 'limits-password-cost': 10 });
  const headers = { authorization: basic('root') };
  for (const [name, role] of Object.entries({ root: 'admin', reader: 'viewer' })) {
    const json = { name, password, grants: [{ role, namespaces: ['*'] }] };
    await server.send('POST', '/api/admin/users', { json, ...(name !== 'root' && { headers }) });
  }
  admin = await connectSql(server.running.port, { user: 'root', password });
  await admin.query('CREATE TABLE comments (body text); CREATE TABLE other ()');
  const json = { query: `INSERT INTO comments VALUES ('deleted')` };
  asOf = (await server.send('POST', '/query/sql', { json, headers })).headers[
    'x-themis-commit-token'
  ] as string;
  await admin.query('DELETE FROM comments');
});

afterAll(async () => {
  await admin.end();
  await server.stop();
});

/** For each way into the past: whether it shows the deleted row, or else its status. */
async function outcomes(authorization: string): Promise<unknown[]> {
  const headers = { authorization };
  const json = { query: 'FOR c IN comments RETURN c', options: { asOf } };
  const responses = [
    await server.send('GET', '/changefeed?collection=comments', { headers }),
    await server.send('GET', '/changefeed', { headers }),
    await server.send('POST', '/query/aql', { json, headers }),
  ];
  return responses.map(({ status, text }) => text.includes('"deleted"') || status);
}

const bearer = async (role: string): Promise<string> =>
  `Bearer ${(await admin.query(`SELECT themis_token('${role}', '{"sub": "ann"}') AS t`)).rows[0].t}`;
const [refused, shown] = [
  [403, 403, 403],
  [true, true, true],
];

test.each([
  ['GRANT SELECT ON comments TO $', refused],
  ['GRANT ALL ON comments TO $', refused],
  ['GRANT pg_read_all_data TO $', refused],
  ['GRANT SELECT ON comments TO $; GRANT SELECT, HISTORY ON other TO $', [403, 200, 403]],
  ['GRANT HISTORY ON comments TO $', [200, 200, 404]],
  ['GRANT SELECT, HISTORY ON comments TO $', shown],
  [
    'GRANT HISTORY ON comments TO $; REVOKE ALL ON comments FROM $; GRANT ALL ON comments TO $',
    refused,
  ],
])('after %s', async (grant, expected) => {
  await admin.query(
    `CREATE USER member PASSWORD '${password}'; ${grant.replaceAll('$', 'member')}`,
  );
  for (const credential of [basic('member'), await bearer('member')])
    expect(await outcomes(credential)).toEqual(expected);
  await admin.query('DROP OWNED BY member; DROP USER member');
});

test('the role viewer gives the right to a program, but not to a browser', async () => {
  expect(await outcomes(basic('reader'))).toEqual(shown);
  expect(await outcomes(await bearer('reader'))).toEqual(refused);
  await admin.query('GRANT HISTORY ON comments TO reader');
  expect(await outcomes(await bearer('reader'))).toEqual(shown);
});

test('the owner of a table has it', async () => {
  await admin.query(
    `CREATE USER author PASSWORD '${password}'; ALTER TABLE comments OWNER TO author`,
  );
  expect(await outcomes(basic('author'))).toEqual(shown);
});
