import { execFile } from 'node:child_process';
import { getEventListeners } from 'node:events';
import { request } from 'node:http';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLog } from '@themisdb/base';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { until } from '@themisdb/testing/until';
import { ThemisClient } from './index.ts';

let server: RunningServer;

const start = (port = 0): Promise<RunningServer> =>
  startServer(makeConfig({ port, engine: 'memory', 'limits-password-cost': 10 }), {
    log: silentLog,
  });
const framesOf = (url: string, namespace: string): ThemisClient =>
  new ThemisClient({ url, namespace, protocol: 'frames', coalesceReads: false });

beforeAll(async () => void (server = await start()));
afterAll(() => server.stop());

/**
 * A proxy that counts connections to `server`, and forwards only those whose first bytes pass the
 * filter.
 */
async function proxy(
  isLet: (first: string) => boolean,
): Promise<{ url: string; heads: string[]; sockets: Socket[]; server: Server }> {
  const heads: string[] = [];
  const sockets: Socket[] = [];
  const door = createServer((near) => {
    sockets.push(near.on('error', () => undefined));
    near.once('data', (first) => {
      const head = first.toString('latin1').split('\r\n')[0]!;
      heads.push(head);
      if (!isLet(head))
        return void near.end('HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n');
      const far = connect(server.port, '127.0.0.1').on('error', () => near.destroy());
      far.write(first);
      near.pipe(far).pipe(near);
    });
  });
  await new Promise<void>((resolve) => door.listen(0, '127.0.0.1', resolve));
  const { port } = door.address() as { port: number };
  return { url: `http://127.0.0.1:${port}`, heads, sockets, server: door };
}

test('everything but the opening travels in frames', async () => {
  const relay = await proxy(() => true);
  const client = framesOf(relay.url, 'frames');
  const things = await client.createCollection({ name: 'things' });
  await Promise.all(Array.from({ length: 200 }, (_, n) => things.put(`${n}`, { n, text: 'ä€😀' })));
  expect(await things.get('7')).toMatchObject({ n: 7, text: 'ä€😀' });
  expect(await client.query('FOR t IN things COLLECT WITH COUNT INTO n RETURN n').all()).toEqual([
    200,
  ]);
  await expect(things.get('a/b')).resolves.toBeUndefined();
  await expect(client.query('RETURN').all()).rejects.toMatchObject({ code: 'AQL_PARSE' });
  expect(relay.heads).toEqual(['GET /frames HTTP/1.1']);
  await client.close();
  relay.server.close();
});

test('the path of the address stands before the upgrade and before each route', async () => {
  const relay = await proxy(() => false);
  const client = framesOf(`${relay.url}/db/`, 'path');
  await expect(client.collections()).rejects.toMatchObject({ code: 'CONNECTION_FAILED' });
  expect(new Set(relay.heads)).toEqual(
    new Set(['GET /db/frames HTTP/1.1', 'GET /db/collections HTTP/1.1']),
  );
  await client.close();
  relay.server.close();
  for (const url of ['http://host/?db=1', 'http://ada:secret@host'])
    expect(() => new ThemisClient({ url })).toThrow('must not have a query');
});

test.each(['http', 'frames'] as const)(
  'a call over %s that is aborted at any turn leaves no connection or listener behind',
  async (protocol) => {
    const relay = await proxy(() => true);
    const client = new ThemisClient({ url: relay.url, protocol, connectionsMax: 2 });
    for (let round = 0; round < 40; round++) {
      const controller = new AbortController();
      const { signal } = controller;
      const call = client.query('RETURN 1', {}, { signal }).first();
      for (let turn = 0; turn < round % 20; turn++)
        await (turn < 10 ? Promise.resolve() : new Promise(setImmediate));
      controller.abort();
      expect([1, signal.reason]).toContain(await call.catch((error: unknown) => error));
      expect(getEventListeners(signal, 'abort')).toEqual([]);
    }
    expect(await client.query('RETURN 1').first()).toBe(1);
    const open = (): number => relay.sockets.filter((socket) => !socket.destroyed).length;
    await expect.poll(open, { timeout: 10_000 }).toBeLessThanOrEqual(2);
    await client.close();
    await expect.poll(open, { timeout: 10_000 }).toBe(0);
    relay.server.close();
  },
  30_000,
);

test('a program continues after it has closed its client', async () => {
  const program = `
    import { ThemisClient } from '@themisdb/client';
    const client = new ThemisClient({ url: '${server.url}', protocol: 'frames' });
    await client.collections();
    await client.close();
    console.log('closed');`;
  const { stdout } = await promisify(execFile)(process.execPath, [
    '--input-type=module',
    '-e',
    program,
  ]);
  expect(stdout).toBe('closed\n');
});

test('a proxy that lets no frames through costs one attempt', async () => {
  const relay = await proxy((head) => !head.includes('/frames'));
  const client = framesOf(relay.url, 'proxied');
  const things = await client.createCollection({ name: 'things' });
  for (let n = 0; n < 5; n++) await things.put(`${n}`, { n });
  expect(await things.get('4')).toMatchObject({ n: 4 });
  expect(relay.heads.filter((head) => head.includes('/frames'))).toHaveLength(1);
  await client.close();
  relay.server.close();
});

test('a write whose connection breaks is sent again and takes effect once', async () => {
  const relay = await proxy(() => true);
  const client = framesOf(relay.url, 'broken');
  const things = await client.createCollection({ name: 'things' });
  const writes = Array.from({ length: 50 }, (_, n) => things.insert({ n }));
  for (const socket of relay.sockets) socket.destroy();
  await Promise.all(writes);
  expect((await things.info({ exactCount: true })).count).toBe(50);
  await client.close();
  relay.server.close();
});

test('a client reconnects after a server restart', async () => {
  const first = await start();
  const client = framesOf(first.url, 'default');
  expect(await client.query('RETURN 1').all()).toEqual([1]);
  await first.stop();
  const second = await start(first.port);
  expect(await client.query('RETURN 2').all()).toEqual([2]);
  await client.close();
  await second.stop();
});

test('shutdown waits for in-flight requests, but not for idle connections', async () => {
  const mine = await start();
  const [idle, busy] = [framesOf(mine.url, 'default'), framesOf(mine.url, 'default')];
  await idle.query('RETURN 1').all();
  await busy.query('RETURN 1').all();
  const waiting = busy.query('RETURN SLEEP(0.3)').all();
  await until(
    () => idle.request<{ queries: unknown[] }>('GET', '/queries'),
    ({ queries }) => queries.length > 0,
  );
  await mine.stop({ graceMs: 600_000 });
  await waiting;
  await Promise.all([idle.close(), busy.close()]);
});

test('a cancelled call ends its query on the server', async () => {
  const client = framesOf(server.url, 'default');
  const others = new ThemisClient({ url: server.url });
  const running = async (): Promise<number> =>
    (await others.request<{ queries: unknown[] }>('GET', '/queries')).queries.length;
  const controller = new AbortController();
  const long = 'FOR a IN 1..30000 FOR b IN 1..30000 FILTER a * b < 0 RETURN 1';
  const rows = client.query(long, {}, { signal: controller.signal }).all();
  rows.catch(() => undefined);
  await until(running, (count) => count > 0);
  controller.abort(new Error('enough'));
  await expect(rows).rejects.toThrow('enough');
  await until(running, (count) => count === 0);
  await Promise.all([client.close(), others.close()]);
});

test('credentials are checked on upgrade, and permissions on every request', async () => {
  const closed = await start();
  const open = new ThemisClient({ url: closed.url });
  const addUser = async (name: string, role: string): Promise<string> => {
    const json = { name, grants: [{ role, namespaces: ['*'] }] };
    return (await open.request<{ password: string }>('POST', '/api/admin/users', { json }))
      .password;
  };
  const password = await addUser('root', 'admin');
  const login = { url: closed.url, protocol: 'frames', coalesceReads: false } as const;
  const root = new ThemisClient({ ...login, auth: { user: 'root', password } });
  await root.createCollection({ name: 'things' });
  const json = { name: 'anna', grants: [{ role: 'viewer', namespaces: ['*'] }] };
  const made = await root.request<{ password: string }>('POST', '/api/admin/users', { json });
  const anna = new ThemisClient({ ...login, auth: { user: 'anna', password: made.password } });
  expect(await anna.get('things/a')).toBeUndefined();
  await expect(anna.put('things/a', {})).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  await root.request('DELETE', '/api/admin/users/anna');
  await expect(anna.get('things/a')).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  const opening = { path: '/frames', headers: { connection: 'Upgrade', upgrade: 'themis-frames' } };
  expect(await statusOf(closed, opening)).toBe(401);
  await Promise.all([open.close(), root.close(), anna.close()]);
  await closed.stop();
});

test('an upgrade to another protocol is ignored, and the request is served over HTTP', async () => {
  const headers = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': 'AA' };
  expect(await statusOf(server, { path: '/livez', headers })).toBe(200);
  const body = '{"query":"RETURN 1"}';
  const json = { ...headers, 'content-type': 'application/json', 'content-length': body.length };
  const options = { method: 'POST', path: '/query/aql', headers: json, body };
  expect(await statusOf(server, options)).toBe(200);
});

interface RawRequest {
  readonly method?: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string | number>>;
  readonly body?: string;
}

/** The status of a response that does not upgrade the connection. */
function statusOf({ port }: RunningServer, { body, ...options }: RawRequest): Promise<number> {
  return new Promise((resolve, reject) => {
    request({ host: '127.0.0.1', port, agent: false, ...options }, (response) => {
      response.resume();
      resolve(response.statusCode!);
    })
      .on('error', reject)
      .end(body);
  });
}

test('requests of a burst that are cancelled while they wait at the server never begin', async () => {
  const client = framesOf(server.url, 'burst');
  const things = await client.createCollection({ name: 'things' });
  const controllers = Array.from({ length: 200 }, () => new AbortController());
  const puts = controllers.map(({ signal }, n) => things.put(`${n}`, {}, { signal }));
  controllers.at(-1)!.abort();
  await Promise.allSettled(puts);
  await things.put('later', {});
  expect([await things.get('198'), await things.get('199')]).toMatchObject([
    { _key: '198' },
    undefined,
  ]);
  await client.close();
});
