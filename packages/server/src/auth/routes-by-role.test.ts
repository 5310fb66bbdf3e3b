import { afterAll, beforeAll, expect, test } from 'vitest';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { addUsersOfRoles, builtInRoles, expectRoutesOfRole } from '../testing/role-matrix.ts';
import { startTestServer, type TestServer } from '../testing/test-server.ts';

let server: TestServer;

beforeAll(async () => {
  server = await startTestServer({ 'limits-password-cost': '10' });
  await addUsersOfRoles(server);
});
afterAll(() => server.stop());

test.each(sampleByEffort(builtInRoles, 1))(
  '%s can use the routes of its role, in its namespace',
  longTest,
  (role) => expectRoutesOfRole(server, role),
);

test('an owner cannot drop or co-locate a namespace other than the one in which it has its role', async () => {
  const authorization = `Basic ${btoa('owner:correct horse')}`;
  const headers = { authorization, 'x-themis-namespace': 'own' };
  expect((await server.send('DELETE', '/namespaces/foreign', { headers })).status).toBe(403);
  const json = { colocated: true };
  expect((await server.send('PUT', '/namespaces/foreign', { headers, json })).status).toBe(403);
});
