import { afterAll, beforeAll, test } from 'vitest';
import { addUsersOfRoles, builtInRoles, expectRoutesOfRole } from '../testing/role-matrix.ts';
import { startTestServer, type TestServer } from '../testing/test-server.ts';

let server: TestServer;

beforeAll(async () => {
  server = await startTestServer({ 'limits-password-cost': '10' });
  await addUsersOfRoles(server);
});
afterAll(() => server.stop());

test.each(builtInRoles)('%s can use the routes of its role, in its namespace', (role) =>
  expectRoutesOfRole(server, role),
);
