import { expect } from 'vitest';
import { routes } from '../http/routes/index.ts';
import type { TestClient, TestResponse } from './test-server.ts';

/** The permissions of each role, duplicated on purpose so that an accidental change fails a test. */
const viewer = ['entity:read', 'query:run', 'collection:read', 'transaction:use', 'changes:read'];
const allowed: Readonly<Record<string, readonly string[]>> = {
  viewer: [...viewer, 'server:observe'],
  editor: [...viewer, 'server:observe', 'entity:write'],
  owner: [...viewer, 'server:observe', 'entity:write', 'collection:manage', 'query:manage'],
  monitor: ['server:observe'],
  operator: ['server:observe'],
  replicator: [],
  admin: [
    ...viewer,
    'server:observe',
    'entity:write',
    'collection:manage',
    'query:manage',
    'entity:erase',
  ],
};

export const builtInRoles: readonly string[] = Object.keys(allowed);

/**
 * Adds the administrator `root`, and one user per role, named after the role and granted it in the
 * namespace `own`.
 */
export async function addUsersOfRoles(server: TestClient): Promise<void> {
  const root = { authorization: `Basic ${btoa('root:correct horse')}` };
  const add = (name: string, role: string, namespace: string): Promise<{ status: number }> => {
    const json = { name, password: 'correct horse', grants: [{ role, namespaces: [namespace] }] };
    return server.send('POST', '/api/admin/users', { json, headers: root });
  };
  expect((await add('root', 'admin', '*')).status).toBe(201);
  for (const role of builtInRoles) expect((await add(role, role, 'own')).status).toBe(201);
}

/** Sends a request, such as `GET /collections`, as a user who has the password of `addUsersOfRoles`. */
export function sendAs(
  server: TestClient,
  { user, namespace }: { readonly user: string; readonly namespace: string },
  route: string,
  json?: object,
): Promise<TestResponse> {
  const [method, path] = route.split(' ') as [string, string];
  const authorization = `Basic ${btoa(`${user}:correct horse`)}`;
  return server.send(method, path, {
    json,
    headers: { authorization, 'x-themis-namespace': namespace },
  });
}

/** Calls every route as the user with this role, both in its own namespace and in another. */
export async function expectRoutesOfRole(server: TestClient, role: string): Promise<void> {
  const authorization = `Basic ${btoa(`${role}:correct horse`)}`;
  for (const { method, path, permission } of routes) {
    for (const namespace of ['own', 'foreign']) {
      const headers = {
        authorization,
        'x-themis-namespace': namespace,
        'x-request-timeout': '50',
      };
      const sent = {
        headers,
        ...(method === 'GET' || method === 'DELETE' ? {} : { json: null }),
      };
      const name = path.startsWith('/namespaces/') ? namespace : 'x';
      const response = await server.open(method, path.replaceAll(/\{\w+\}/g, name), sent);
      response.on('error', () => undefined).destroy();
      const isOpen = permission === 'public';
      const isAboutAll = /^\/api\/admin\/(verify|scrub|incidents)/.test(path);
      const isAllowed = namespace === 'own' && !isAboutAll && allowed[role]!.includes(permission);
      const where = `${role} ${method} ${path} in ${namespace}`;
      expect([where, response.statusCode !== 403]).toEqual([where, isOpen || isAllowed]);
    }
  }
}
