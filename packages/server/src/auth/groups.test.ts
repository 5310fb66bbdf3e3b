// Roles that follow the groups of single sign-on.
import { startTestIssuer } from '@themisdb/testing/oidc-issuer';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { makeConfig } from '../config/config.ts';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { startTestServer } from '../testing/test-server.ts';

const { issuer, tokenWith, close } = await startTestIssuer();
afterAll(close);

const password = 'correct horse';
const root = { authorization: `Basic ${btoa(`root:${password}`)}` };
const oidc = { 'oidc.issuer': issuer, 'oidc.audience': 'themis' };

async function start(flags: Readonly<Record<string, string>> = {}) {
  const server = await startTestServer({
    ...oidc,
    'limits.passwordCost': 10,
    'oidc.groups': 'staff=viewer@default,cn=Chief Doctors=editor@default,dba=admin@*,nurses=nurse',
    ...flags,
  });
  onTestFinished(() => server.stop());
  const grants = [{ role: 'admin', namespaces: ['*'] }];
  await server.send('POST', '/api/admin/users', { json: { name: 'root', password, grants } });
  const admin = await connectSql(server.running.port, { user: 'root', password });
  onTestFinished(() => admin.end());
  await admin.query('CREATE TABLE t (id int); CREATE ROLE nurse; GRANT INSERT ON t TO nurse');
  const status = async (claims: object, query = 'SELECT * FROM t'): Promise<number> => {
    const headers = { authorization: `Bearer ${await tokenWith(claims)}` };
    return (await server.send('POST', '/query/sql', { json: { query }, headers })).status;
  };
  const users = async (): Promise<{ name: string }[]> =>
    (await server.send('GET', '/api/admin/users', { headers: root })).json.users;
  return { server, status, users, admin };
}

const insert = 'INSERT INTO t VALUES (1)';

test('only a mapped group creates a user and grants a role', async () => {
  const { server, status, users } = await start();
  for (const groups of [
    undefined,
    [],
    ['admin', 'editor', 'nurse', 'Staff'],
    { staff: true },
    'staff dba',
  ])
    expect(await status({ groups })).toBe(401);
  expect((await users()).map(({ name }) => name).toSorted()).toEqual(['nurse', 'root']);
  const first = [1, 2, 3].map(() => status({ groups: ['staff', 'admin'] }));
  expect(await Promise.all(first)).toEqual([200, 200, 200]);
  expect(await status({ groups: 'staff' }, insert)).toBe(403);
  expect(await status({ sub: 'ben', groups: ['cn=Chief Doctors'] }, insert)).toBe(200);
  expect(await status({ sub: 'cleo', groups: ['nurses'] }, insert)).toBe(200);
  expect(await status({ sub: 'cleo', groups: ['nurses'] })).toBe(403);
  expect(await users()).toContainEqual(
    expect.objectContaining({
      name: 'anna',
      groups: ['staff'],
      grants: [{ role: 'viewer', namespaces: ['default'] }],
    }),
  );
  const { lines } = (await server.send('GET', '/api/admin/audit', { headers: root })).json;
  expect(
    lines.filter((line: string) => /ACCESS_CHANGED.*single sign-on.*anna/.test(line)),
  ).toHaveLength(1);
});

test('the newest token decides, also for open connections', async () => {
  const { server, status } = await start();
  const iat = Math.floor(Date.now() / 1000) - 100;
  const before = { iat, groups: ['staff', 'cn=Chief Doctors', 'nurses'] };
  const client = await connectSql(server.running.port, {
    user: 'token',
    password: await tokenWith(before),
  });
  onTestFinished(() => client.end());
  expect(await outcomeOf(client.query(insert))).toBe('ok');
  expect(await status({ iat: iat + 1, groups: ['staff'] })).toBe(200);
  expect(await status(before, insert)).toBe(403);
  expect(await outcomeOf(client.query(insert))).toBe('42501');
  expect(await status({ iat: iat + 2, groups: [] })).toBe(401);
  expect(await status(before)).toBe(401);
  expect(await status({ ...before, iat: iat + 3 }, insert)).toBe(200);
});

test('a token that changes nothing still outdates the earlier ones', async () => {
  const { status } = await start();
  const iat = Math.floor(Date.now() / 1000) - 100;
  expect(await status({ iat, groups: ['staff'] })).toBe(200);
  expect(await status({ iat: iat + 2, groups: ['staff'] })).toBe(200);
  expect(await status({ iat: iat + 1, groups: ['staff', 'dba'] }, insert)).toBe(403);
  expect(await status({ sub: 'ben', iat: iat + 1, groups: [] })).toBe(401);
  expect(await status({ sub: 'ben', iat, groups: ['dba'] })).toBe(401);
});

test('a token is outdated by a newer one that only another node has seen', async () => {
  const flags = { ...oidc, 'oidc.groups': 'staff=viewer@default,dba=admin@*' };
  const cluster = await TestCluster.start(2, { ...flags, 'limits.passwordCost': 10 });
  onTestFinished(() => cluster.stop());
  const grants = [{ role: 'admin', namespaces: ['*'] }];
  const leader = await cluster.leader();
  await leader.send('POST', '/api/admin/users', { json: { name: 'root', password, grants } });
  const iat = Math.floor(Date.now() / 1000) - 100;
  const status = async (node: number, claims: object): Promise<number> => {
    const headers = { authorization: `Bearer ${await tokenWith(claims)}` };
    return (await cluster.nodes[node]!.send('GET', '/api/admin/audit', { headers })).status;
  };
  expect(await status(0, { iat, groups: ['staff'] })).toBe(403);
  expect(await status(0, { iat: iat + 2, groups: ['staff'] })).toBe(403);
  expect(await status(1, { iat: iat + 1, groups: ['staff', 'dba'] })).toBe(403);
  expect(await status(1, { iat: iat + 3, groups: ['dba'] })).toBe(200);
}, 120_000);

test('a user who has left all groups, or was removed, has no way back in', async () => {
  const { server, status, admin } = await start();
  const iat = Math.floor(Date.now() / 1000) - 100;
  const member = { iat, groups: ['staff'] };
  const client = await connectSql(server.running.port, {
    user: 'token',
    password: await tokenWith(member),
  });
  onTestFinished(() => client.end());
  await admin.query('GRANT SELECT ON t TO anna');
  const { key } = (
    await server.send('POST', '/api/admin/api-keys', { json: { user: 'anna' }, headers: root })
  ).json;
  const read = { json: { query: 'TABLE t' }, headers: { authorization: `Bearer ${key}` } };
  expect((await server.send('POST', '/query/sql', read)).status).toBe(200);
  expect(await status({ iat: iat + 1, groups: [] })).toBe(401);
  expect((await server.send('POST', '/query/sql', read)).status).toBe(403);
  await expect(client.query('TABLE t')).rejects.toThrow(
    /denied|credential|terminat|not queryable/i,
  );

  const ben = { ...member, sub: 'ben' };
  expect(await status(ben)).toBe(200);
  await server.send('DELETE', '/api/admin/users/ben', { headers: root });
  await admin.query('REVOKE ALL ON t FROM anna; DROP ROLE anna');
  expect([await status(ben), await status({ ...member, iat: iat + 2 })]).toEqual([401, 401]);
  expect(await status({ ...ben, iat: Math.floor(Date.now() / 1000) + 2 })).toBe(200);
});

test('groups neither change nor impersonate another user', async () => {
  const { server, status } = await start({ 'oidc.nameClaim': 'login' });
  const json = { name: 'ben', oidc: true, grants: [{ role: 'viewer', namespaces: ['default'] }] };
  await server.send('POST', '/api/admin/users', { json, headers: root });
  expect(await status({ login: 'ben', groups: ['dba'] }, insert)).toBe(403);
  for (const login of ['root', 'nurse', 'postgres', 'pg_database_owner', 'public', 'a b'])
    expect(await status({ login, groups: ['staff'] })).toBe(401);
  expect(await status({ login: 'anna', groups: ['dba'] })).toBe(200);
  expect(await status({ login: 'anna', sub: 'successor', groups: ['staff'] })).toBe(401);
  const change = await server.send('PATCH', '/api/admin/users/anna', {
    json: { grants: json.grants },
    headers: root,
  });
  expect(change.json.error.message).toContain('follow the groups');
});

test('SQL cannot change the roles that follow groups either', async () => {
  const { status, admin } = await start();
  expect(await status({ groups: ['staff', 'nurses'] }, insert)).toBe(200);
  await admin.query('CREATE ROLE other');
  for (const statement of [
    'REVOKE nurse FROM anna',
    'GRANT other TO anna',
    'ALTER ROLE anna SUPERUSER',
  ])
    await expect(admin.query(statement)).rejects.toThrow('follow the groups');
  expect(
    await status({ groups: ['staff', 'nurses'] }, `ALTER ROLE anna PASSWORD 'zu9 Tq4 xw1'`),
  ).toBe(403);
  await admin.query('ALTER ROLE anna NOLOGIN; REVOKE ALL ON t FROM nurse; DROP ROLE nurse');
});

test('the claim can be nested', async () => {
  const { status } = await start({ 'oidc.groupsClaim': 'realm_access.roles' });
  expect(await status({ groups: ['staff'] })).toBe(401);
  expect(await status({ realm_access: { roles: ['staff'] } })).toBe(200);
});

test.each(['staff', 'dba=admin', '=viewer@nord', 'staff=viewer@', 'staff=viewer@no good'])(
  'the rule %s is refused',
  (rule) => expect(() => makeConfig({ ...oidc, 'oidc.groups': rule })).toThrow('oidc.groups'),
);
