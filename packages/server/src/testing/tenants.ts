import type pg from 'pg';
import { expect } from 'vitest';
import type { ConfigInput } from '../config/config.ts';
import { connectSql } from './postgres-client.ts';
import { startTestServer, type TestResponse, type TestServer } from './test-server.ts';

const password = 'correct horse';

/** A user with an SQL connection. */
export interface TestUser {
  readonly client: pg.Client;
  readonly headers: Record<string, string>;
  /** Returns the rows of the last statement, with `|` between the values, and spaces between the rows. */
  sql(text: string): Promise<string>;
  /** @param route Such as `GET /collections`. */
  http(route: string, json?: object): Promise<TestResponse>;
}

/** A server with the administrator `root`, with `own`, who owns the default namespace, and with the plain role `ann`. */
export interface Tenants extends Readonly<Record<'root' | 'own' | 'ann', TestUser>> {
  readonly server: TestServer;
  connect(name: string): Promise<TestUser>;
  add(name: string, role: string): Promise<TestUser>;
}

export async function startTenants(flags: ConfigInput['flags'] = {}): Promise<Tenants> {
  const server = await startTestServer({ 'limits-password-cost': 10, ...flags });
  const headersOf = (name: string): TestUser['headers'] => ({
    authorization: `Basic ${btoa(`${name}:${password}`)}`,
  });
  const connect = async (user: string): Promise<TestUser> => {
    const client = await connectSql(server.running.port, { user, password });
    const headers = headersOf(user);
    return {
      client,
      headers,
      async sql(text) {
        const { rows } = [await client.query({ text, rowMode: 'array' })].flat().at(-1)!;
        return rows.map((row) => row.join('|')).join(' ');
      },
      http: (route, json) =>
        server.send(...(route.split(' ') as [string, string]), { json, headers }),
    };
  };
  const add = async (name: string, role: string): Promise<TestUser> => {
    const grants = [{ role, namespaces: [role === 'admin' ? '*' : 'default'] }];
    const { status, text } = await server.send('POST', '/api/admin/users', {
      json: { name, password, grants },
      headers: headersOf('root'),
    });
    expect(status, text).toBe(201);
    return await connect(name);
  };
  const root = await add('root', 'admin');
  await root.sql(
    `CREATE USER ann PASSWORD '${password}'; GRANT CONNECT ON DATABASE postgres TO ann`,
  );
  return { server, root, own: await add('own', 'owner'), ann: await connect('ann'), connect, add };
}

/** Expects each statement to fail for lack of a privilege. */
export async function expectDenied(user: TestUser, ...texts: readonly string[]): Promise<void> {
  for (const text of texts)
    await expect(user.sql(text), text).rejects.toMatchObject({ code: '42501' });
}
