import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ValueObject } from '@themisdb/base';
import { hasCode, ThemisClient } from '@themisdb/client';
import { clientFiles, makeAuthorities, nodeFiles, type Files } from '@themisdb/pki';
import { freePorts, ServerProcess } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';

const cluster = 'sdks';

/**
 * A server with TLS and users. `client.as` selects a case's identity: `operator` (certificate),
 * `editor` (password), `viewer` (API key), or `anonymous` (no credentials).
 */
export class SecuredServer {
  readonly url: string;
  readonly #process: ServerProcess;
  readonly #who: Readonly<Record<string, ValueObject>>;

  private constructor(server: ServerProcess, url: string, who: Record<string, ValueObject>) {
    this.#process = server;
    this.url = url;
    this.#who = who;
  }

  static async start(folder: string): Promise<SecuredServer> {
    const nowMs = Date.now();
    const authorities = makeAuthorities(cluster, nowMs);
    const node = nodeFiles(authorities, { cluster, node: 1, hosts: ['127.0.0.1'], nowMs });
    const admin = clientFiles(authorities, { kind: 'operator', cluster, name: 'admin' }, nowMs);
    const operator = write(join(folder, 'admin'), admin);
    const anonymous = write(join(folder, 'anybody'), { 'root.crt': admin['root.crt']! });
    const [port] = await freePorts(1);
    const config = {
      engine: 'memory',
      certs: write(join(folder, 'node1'), node),
      limits: { passwordCost: 10 },
    };
    const server = new ServerProcess({ folder, port: port!, config });
    const url = `https://127.0.0.1:${port}`;
    server.start();
    const client = new ThemisClient({ url, certs: operator });
    try {
      await untilReady(client, server);
      const editor = await addUser(client, { name: 'anna', role: 'editor' });
      const viewer = await addUser(client, { name: 'tim', role: 'viewer' });
      const expired = await addKey(client, { user: 'tim', expires_in_ms: 1000 });
      await untilRefused(new ThemisClient({ url, certs: anonymous, auth: { token: expired } }));
      return new SecuredServer(server, url, {
        operator: { certs: operator },
        'signing operator': { certs: operator, ...signer(operator, admin) },
        'foreign signer': {
          certs: operator,
          ...foreignSigner(folder),
        },
        editor: { certs: anonymous, user: 'anna', password: editor },
        viewer: { certs: anonymous, token: await addKey(client, { user: 'tim' }) },
        'expired key': { certs: anonymous, token: expired },
        'expired key and its successor': {
          certs: anonymous,
          token: expired,
          renewed_token: await addKey(client, { user: 'anna' }),
        },
        'wrong password': { certs: anonymous, user: 'tim', password: `${viewer}x` },
        anonymous: { certs: anonymous },
      });
    } catch (error) {
      await server.kill();
      throw error;
    } finally {
      await client.close();
    }
  }

  /** Replaces `as` in the client options with that identity's credentials. */
  optionsOf({ as, ...options }: ValueObject): ValueObject {
    return { ...options, ...this.#who[String(as)] };
  }

  stop(): Promise<void> {
    return this.#process.stop();
  }
}

/**
 * Returns the options of a client that signs with an operator certificate from an untrusted certificate
 * authority.
 */
export function foreignSigner(folder: string): ValueObject {
  const nowMs = Date.now();
  const authorities = makeAuthorities(cluster, nowMs);
  const files = clientFiles(authorities, { kind: 'operator', cluster, name: 'eve' }, nowMs);
  return signer(write(join(folder, 'foreign'), files), files);
}

/** TypeScript takes PEM strings, as it must in browsers. The other clients take the folder. */
function signer(folder: string, files: Files): ValueObject {
  return { operator: { folder, cert: files['client.crt']!, key: files['client.key']! } };
}

/** Writes the files into a new folder; returns its path. */
function write(folder: string, files: Files): string {
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(folder, name), text, { mode: name.endsWith('.key') ? 0o600 : 0o644 });
  }
  return folder;
}

async function untilReady(client: ThemisClient, server: ServerProcess): Promise<void> {
  const failure = (): Promise<unknown> =>
    client.request('GET', '/readyz').then(
      () => undefined,
      (error: unknown) => error,
    );
  const cause = await until(failure, (error) => error === undefined || !server.isRunning, {
    pauseMs: 50,
  });
  if (cause !== undefined) throw new Error(`it ended: ${server.log}`, { cause });
}

/** Creates a user and returns the user's password. */
async function addUser(
  client: ThemisClient,
  { name, role }: { readonly name: string; readonly role: string },
): Promise<string> {
  const json = { name, grants: [{ role, namespaces: ['*'] }] };
  return (await client.request<{ password: string }>('POST', '/api/admin/users', { json }))
    .password;
}

async function addKey(client: ThemisClient, json: object): Promise<string> {
  return (await client.request<{ key: string }>('POST', '/api/admin/api-keys', { json })).key;
}

async function untilRefused(client: ThemisClient): Promise<void> {
  const failure = (): Promise<unknown> =>
    client.collections().then(
      () => undefined,
      (error: unknown) => error,
    );
  const error = await until(failure, Boolean, { pauseMs: 50 });
  await client.close();
  if (!hasCode(error, 'UNAUTHENTICATED')) throw error;
}
