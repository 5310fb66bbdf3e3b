// Signed tokens and `mount()`, on each kind of database that `open` can return.
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { decodeResponse, encodeRequest } from '@themisdb/protocol';
import { eq } from 'drizzle-orm';
import { integer, pgTable, timestamp } from 'drizzle-orm/pg-core';
import { drizzle } from 'drizzle-orm/pg-proxy';
import { Kysely, PostgresDialect } from 'kysely';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import {
  drizzleProxy,
  kyselyPool,
  open,
  openInMemory,
  ThemisClient,
  type Database,
  type Mount,
} from './index.ts';

const root = mkdtempSync(join(tmpdir(), 'themis-mount-'));
afterAll(() => rmSync(root, { recursive: true }));

const schema = `CREATE ROLE member; CREATE ROLE ann LOGIN PASSWORD 'secret' IN ROLE member;
  CREATE TABLE tasks (owner text, title text); GRANT SELECT, INSERT ON tasks TO member;
  ALTER TABLE tasks ENABLE ROW LEVEL SECURITY;
  CREATE POLICY own ON tasks USING (owner = current_setting('request.jwt.claims')::jsonb ->> 'sub')`;
const ann = { role: 'member', claims: { sub: 'ann' } };

function closing<Open extends { close(): Promise<void> }>(opened: Open): Open {
  onTestFinished(() => opened.close());
  return opened;
}

/** Starts the application's own server, and returns the address of the database in it. */
async function serve(listener: RequestListener, upgrade?: Mount['upgrade']): Promise<string> {
  const server = createServer(listener);
  if (upgrade !== undefined) server.on('upgrade', upgrade);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/db`;
}

/** The adapter that a framework of the Fetch API has. */
function adapted(mount: Mount): RequestListener {
  return (incoming, outgoing) => {
    const body = incoming.method === 'POST' ? (Readable.toWeb(incoming) as ReadableStream) : null;
    const init = {
      method: incoming.method!,
      headers: incoming.headers as Record<string, string>,
      body,
      duplex: 'half',
    };
    void (async () => {
      const response = await mount.fetch(new Request(`http://app.example${incoming.url}`, init));
      outgoing.writeHead(response.status, Object.fromEntries(response.headers));
      for await (const chunk of response.body ?? [])
        if (!outgoing.write(chunk) && outgoing.destroyed) break;
      outgoing.end();
    })().catch(() => outgoing.destroy());
  };
}

function statusOf(db: Database, token: string): Promise<number> {
  const headers = { authorization: `Bearer ${token}` };
  const request = new Request('http://app.example/db/collections', { headers });
  return db
    .mount('/db')
    .fetch(request)
    .then(({ status }) => status);
}

let folders = 0;
const subjects: Record<string, () => Promise<Database>> = {
  'a database in memory': openInMemory,
  async 'a guest of a program'() {
    const name = `owned${++folders}`;
    closing(await open(join(root, name)));
    symlinkSync(name, join(root, `link${folders}`));
    return await open(join(root, `link${folders}`));
  },
};

describe.each(Object.entries(subjects))('%s', (_, openSubject) => {
  async function mounted(): Promise<{ db: Database; mount: Mount; token: string }> {
    const db = closing(await openSubject());
    await db.sql(schema);
    return { db, mount: db.mount('/db'), token: await db.tokenFor(ann) };
  }

  test.each(['node:http', 'the Fetch API'])(
    'serves queries, transactions and live queries through %s',
    async (way) => {
      const { db, mount, token } = await mounted();
      const url = await (way === 'node:http'
        ? serve(mount.handle, mount.upgrade)
        : serve(adapted(mount)));
      const client = closing(new ThemisClient({ url, auth: { token } }));
      // The request and the result are large, although the row cannot be.
      const query = 'SELECT repeat(title, 10) AS title FROM tasks';
      const lists = client.live(query)[Symbol.asyncIterator]();
      expect((await lists.next()).value).toEqual([]);
      await db.sql(`INSERT INTO tasks VALUES ('bob', 'hidden')`);
      const title = 'x'.repeat(300_000);
      const insert = `INSERT INTO tasks VALUES ('ann', left($1, 30000))`;
      await client.transaction((tx) => tx.sql(insert, [title]));
      expect((await lists.next()).value).toEqual([{ title }]);
      // After some requests, the client asks for another protocol.
      for (let i = 0; i < 12; i++) await client.sql('SELECT');
      await expect(client.sql('DROP TABLE tasks')).rejects.toMatchObject({
        code: 'PERMISSION_DENIED',
      });
    },
  );

  test('serves a live query on a WebSocket, only with a token', async () => {
    const { mount, token } = await mounted();
    const url = await serve(mount.handle, mount.upgrade);
    const statuses: number[] = [];
    for (const authorization of [`Bearer ${token}`, `Basic ${btoa('ann:secret')}`]) {
      const socket = new WebSocket(`${url.replace('http', 'ws')}/socket`, {
        origin: 'https://app.example',
      });
      await once(socket, 'open');
      const headers = { authorization, 'content-type': 'application/json' };
      socket.send(
        encodeRequest({ method: 'POST', path: '/live', headers, body: Buffer.from('{}') })!,
      );
      statuses.push(decodeResponse((await once(socket, 'message'))[0] as Buffer).status);
      socket.close();
    }
    expect(statuses).toEqual([200, 401]);
  });

  test('accepts no other credential, and serves no login, console or administration', async () => {
    const { db, mount, token } = await mounted();
    const url = await serve(mount.handle);
    const { httpUrl, password } = await db.listen();
    const login = await closing(new ThemisClient(httpUrl)).request<{ token: string }>(
      'POST',
      '/auth/login',
      { json: { user: 'ann', password: 'secret' } },
    );
    for (const headers of [
      {},
      { authorization: `Basic ${btoa('ann:secret')}` },
      { authorization: `Bearer ${password}` },
      { authorization: `Bearer ${login.token}` },
      { cookie: `themis_session=${token}` },
    ]) {
      const response = await fetch(`${url}/collections`, { headers });
      expect([response.status, response.headers.get('www-authenticate')]).toEqual([
        401,
        'Bearer realm="ThemisDB"',
      ]);
    }
    const headers = { authorization: `Bearer ${token}` };
    for (const path of [
      '/',
      '/ui',
      '/ui/',
      '/auth/whoami',
      '/health',
      '/metrics',
      '/api/admin/users',
      '/openapi.json',
      'x/collections',
    ])
      expect((await fetch(url + path, { headers })).status, path).toBe(404);
    expect((await fetch(`${url}/auth/login`, { method: 'POST', headers })).status).toBe(404);
    await db.close();
    expect((await fetch(`${url}/collections`, { headers })).status).toBe(503);
  });
});

test('a header that Node.js would refuse to pass on does not end the process', async () => {
  const mount = closing(await openInMemory()).mount('/db');
  for (const listener of [mount.handle, adapted(mount)]) {
    const { port } = new URL(await serve(listener));
    for (const [method, rest] of [
      ['GET', '\r\n'],
      ['POST', 'content-length: 2\r\n\r\n{}'],
    ]) {
      const socket = connect(Number(port), '127.0.0.1');
      socket.write(`${method} /db/query/sql HTTP/1.1\r\nhost: x\r\ntrailer: x\r\n${rest}`);
      expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 4/);
      socket.destroy();
    }
  }
});

describe('a client that misbehaves', () => {
  let db: Database;
  let mount: Mount;
  beforeAll(async () => {
    db = await openInMemory();
    await db.sql(schema);
    mount = db.mount('/db');
  });
  afterAll(() => db.close());

  const connectTo = (url: string): Socket => connect(Number(new URL(url).port), '127.0.0.1');
  const upgradeElsewhere =
    'GET / HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: h2c\r\n\r\n';
  const post = (path: string, token: string, body: string): string =>
    `POST /db${path} HTTP/1.1\r\nhost: x\r\nauthorization: Bearer ${token}\r\n` +
    `content-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`;

  test('is refused an upgrade that no listener takes', async () => {
    const socket = connectTo(await serve(mount.handle, mount.upgrade));
    socket.write(upgradeElsewhere);
    expect(await text(socket)).toMatch(/^HTTP\/1.1 400/);
  });

  test('can reset an upgrade that is left to the application', async () => {
    const wasTaken = await new Promise((resolve) => {
      let client: Socket;
      const upgrade: Mount['upgrade'] = (request, socket, head) => {
        const isTaken = mount.upgrade(request, socket, head);
        socket.once('close', () => resolve(isTaken));
        client.resetAndDestroy();
        return isTaken;
      };
      void serve(mount.handle, upgrade).then((url) =>
        (client = connectTo(url)).write(upgradeElsewhere),
      );
    });
    expect(wasTaken).toBe(false);
  });

  test('can abort the body of a request that is not passed on', async () => {
    const { readable, writable } = new TransformStream();
    const init = { method: 'POST', body: readable, duplex: 'half' } as const;
    expect((await mount.fetch(new Request('http://app.example/db', init))).status).toBe(404);
    await writable.abort(new Error('aborted'));
    await setImmediate();
  });

  test('can finish a long body after its refusal', async () => {
    for (const listener of [mount.handle, adapted(mount)]) {
      const socket = connectTo(await serve(listener));
      const request = post('/query/sql', 'expired', ' '.repeat(12_000_000));
      expect(await new Promise((resolve) => socket.write(request, resolve))).toBeFalsy();
      expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 401/);
      socket.destroy();
    }
  });

  test('leaves none of its pipelined streams behind', async () => {
    const { httpUrl, password } = await db.listen();
    const headers = { authorization: `Bearer ${password}` };
    const metrics = async (): Promise<string> =>
      (await fetch(`${httpUrl}/metrics`, { headers })).text();
    const socket = connectTo(await serve(mount.handle));
    const body = JSON.stringify({ subscribe: [{ id: 'a', query: 'TABLE tasks' }] });
    socket.write(post('/live', await db.tokenFor(ann), body).repeat(3));
    await expect.poll(metrics).toContain('themis_live_subscriptions 3');
    socket.destroy();
    await expect.poll(metrics).toContain('themis_live_subscriptions 0');
  });
});

test('a token can be restricted to queries of Drizzle and Kysely, whose rows keep their types', async () => {
  const db = closing(await openInMemory());
  await db.sql(`CREATE ROLE member; CREATE TABLE posts (team int, at timestamptz); GRANT ALL ON posts TO member;
    INSERT INTO posts VALUES (1, '2020-01-01Z'), (2, now())`);
  const posts = pgTable('posts', { team: integer(), at: timestamp({ withTimezone: true }) });
  const queriesOn = (client: Pick<ThemisClient, 'sql'>, team: number, limit: number) => {
    const orm = drizzle(drizzleProxy(client));
    const kysely = new Kysely<{ posts: { team: number } }>({
      dialect: new PostgresDialect({ pool: kyselyPool(client) }),
    });
    return {
      list: orm.select().from(posts).where(eq(posts.team, team)).limit(limit),
      add: kysely.insertInto('posts').values({ team }),
    };
  };
  const { list, add } = queriesOn({ sql: () => expect.unreachable() }, 1, 10);
  const counting = drizzle(drizzleProxy(db)).$count(posts) as never;
  await expect(db.tokenFor({ ...ann, queries: [counting] })).rejects.toThrow('as a text');
  const token = await db.tokenFor({ ...ann, queries: [{ query: list, free: [2] }, add] });
  const client = closing(
    new ThemisClient({ url: await serve(db.mount('/db').handle), auth: { token } }),
  );

  const own = queriesOn(client, 1, 5);
  expect((await client.live(own.list).next()).value).toEqual([
    { team: 1, at: new Date('2020-01-01Z') },
  ]);
  await own.add.execute();
  expect(await own.list).toHaveLength(2);
  const foreign = queriesOn(client, 2, 5);
  await expect(client.live(foreign.list).next()).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
  });
  await expect(foreign.add.execute()).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
});

test('a token outlasts a restart, but is not valid for a database from an image', async () => {
  const first = await open(join(root, 'restarted'));
  await first.sql(schema);
  const token = await first.tokenFor(ann);
  await first.close();
  expect(await statusOf(closing(await open(join(root, 'restarted'))), token)).toBe(200);

  const original = closing(await openInMemory());
  await original.sql(schema);
  const ofOriginal = await original.tokenFor(ann);
  const copy = closing(await openInMemory({ image: await original.saveImage() }));
  expect(await statusOf(copy, ofOriginal)).toBe(401);
  expect(await statusOf(copy, await copy.tokenFor(ann))).toBe(200);
});

test.each(['node:http', 'the Fetch API'])(
  'an open stream does not keep a stopping server alive, through %s',
  async (way) => {
    const db = closing(await openInMemory());
    await db.sql(schema);
    const mount = db.mount('/db');
    const server = createServer(way === 'node:http' ? mount.handle : adapted(mount));
    await once(server.on('upgrade', mount.upgrade).listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/db`;
    const client = closing(new ThemisClient({ url, auth: { token: await db.tokenFor(ann) } }));
    const onReconnect = vi.fn<() => void>();
    await client.live('SELECT * FROM tasks', [], { onReconnect }).next();
    await once(new WebSocket(`${url.replace('http', 'ws')}/socket`), 'open');
    server.keepAliveTimeout = 1;
    await once(server.close(), 'close');
    await expect.poll(() => onReconnect).toHaveBeenCalled();
  },
);
