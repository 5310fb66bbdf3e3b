import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { byEffort } from '@themisdb/testing/effort';
import { needsLinux } from '@themisdb/testing/needs';
import {
  freePortRange,
  ServerProcess,
  type AdditionalConfig,
} from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

const folders: string[] = [];
const servers: ServerProcess[] = [];
const clients: pg.Client[] = [];
afterAll(async () => {
  await Promise.all(clients.map((client) => client.end()));
  for (const server of servers) await server.kill();
  for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

/** On SIGUSR2, a process fills its heap. */
const leak =
  "data:text/javascript,process.on('SIGUSR2',()=>{for(const all=[];;)all.push(new Array(1e6).fill(1))})";

async function makeServer(config: AdditionalConfig): Promise<ServerProcess> {
  const folder = mkdtempSync(join(tmpdir(), 'themis-processes-'));
  const nodeFlags = ['--max-old-space-size=400', '--import', leak];
  const server = new ServerProcess({ folder, port: await freePortRange(1), config, nodeFlags });
  folders.push(folder);
  servers.push(server);
  server.start();
  return server;
}

async function connect(server: ServerProcess, options: pg.ClientConfig = {}): Promise<pg.Client> {
  const port = Number(new URL(server.url).port);
  const client = new pg.Client({ host: '127.0.0.1', port, user: 'postgres', ...options });
  await client.on('error', () => undefined).connect();
  clients.push(client);
  return client;
}

async function valueOf(client: pg.Client, text: string): Promise<unknown> {
  return (await client.query<unknown[]>({ text, rowMode: 'array' })).rows[0]?.[0];
}

function childrenOf({ pid }: ServerProcess): number[] {
  return (readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').match(/\d+/g) ?? []).map(
    Number,
  );
}

function isAlive(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
  } catch {
    return false;
  }
}

/** The process that has the server's end of a connection. */
function processOf(server: ServerProcess, client: pg.Client): number {
  const { localPort } = (client as unknown as { connection: { stream: { localPort: number } } })
    .connection.stream;
  const hexOf = (port: number): string => port.toString(16).toUpperCase().padStart(4, '0');
  const ends = `0100007F:${hexOf(client.port)} 0100007F:${hexOf(localPort)}`;
  const line = readFileSync('/proc/net/tcp', 'latin1')
    .split('\n')
    .find((each) => each.includes(ends))!;
  const socket = `socket:[${line.trim().split(/ +/)[9]}]`;
  // `ls` fails if another descriptor is closed meanwhile, but still lists the rest.
  return childrenOf(server).find((pid) =>
    spawnSync('ls', ['-l', `/proc/${pid}/fd`], { encoding: 'latin1' }).stdout.includes(socket),
  )!;
}

/** Returns two connections in different processes. */
async function connectApart(server: ServerProcess): Promise<[pg.Client, pg.Client]> {
  const first = await connect(server);
  const second = await until(
    () => connect(server),
    (client) => processOf(server, client) !== processOf(server, first),
  );
  return [first, second];
}

async function metricOf({ url }: ServerProcess, name: string): Promise<number> {
  const page = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)`, 'm').exec(page)?.[1]);
}

async function jsonOf<Body>({ url }: ServerProcess, path: string): Promise<Body> {
  return (await (await fetch(url + path)).json()) as Body;
}

const untilAllServe = (server: ServerProcess): Promise<unknown> =>
  until(
    () =>
      jsonOf<{ nodes: { processes?: { up: number } }[] }>(server, '/api/admin/cluster').catch(
        () => undefined,
      ),
    (topology) => topology?.nodes[0]!.processes?.up === 2,
  );

const delivered =
  'SELECT array_agg(n ORDER BY n) FROM outbox WHERE tx < pg_snapshot_xmin(pg_current_snapshot())';

describe('a node with two session processes', needsLinux, () => {
  let server: ServerProcess;
  let a: pg.Client;
  let b: pg.Client;
  beforeAll(async () => {
    server = await makeServer({ processes: 2, memoryBytes: '3GiB' });
    await server.untilReady();
    [a, b] = await connectApart(server);
    await a.query(
      'CREATE TABLE t (id serial PRIMARY KEY, n int); INSERT INTO t (n) VALUES (0), (0)',
    );
  });

  test('a read sees every commit that another process has acknowledged', async () => {
    for (let n = 1; n <= 100; n++) {
      const [writer, reader] = n % 2 === 0 ? [a, b] : [b, a];
      await writer.query(`UPDATE t SET n = ${n} WHERE id = 1`);
      expect(await valueOf(reader, 'SELECT n FROM t WHERE id = 1')).toBe(n);
    }
  });

  test.each([
    ['a read', 'SELECT n FROM t WHERE id = 1', 0],
    ['an update', 'UPDATE t SET n = n + 1 WHERE id = 1', 1],
    ['an insert with a sequence', 'INSERT INTO t (n) VALUES (1)', 2],
  ])('%s makes few calls to the owner', async (_, statement, calls) => {
    const runs = 100;
    await a.query(statement);
    const before = await metricOf(server, 'themis_owner_calls_total');
    for (let n = 0; n < runs; n++) await a.query(statement);
    expect(Math.round(((await metricOf(server, 'themis_owner_calls_total')) - before) / runs)).toBe(
      calls,
    );
  });

  test('the values of a sequence rise across processes', async () => {
    await a.query('CREATE SEQUENCE s');
    const values = [];
    for (const client of [a, b, a, a, b])
      values.push(await valueOf(client, "SELECT nextval('s')::int"));
    await b.query("SELECT nextval('s') FROM generate_series(1, 100)");
    expect([...values, await valueOf(b, "SELECT nextval('s')::int")]).toEqual([1, 2, 3, 4, 5, 106]);
  });

  test('a released lock is free for the next client', async () => {
    for (let n = 0; n < 20; n++) {
      await a.query('BEGIN; SELECT pg_advisory_lock(7); SELECT FROM t WHERE id = 2 FOR UPDATE');
      expect(await valueOf(b, 'SELECT pg_try_advisory_xact_lock(7)')).toBe(false);
      await a.query('SELECT pg_advisory_unlock(7)');
      expect(await valueOf(b, 'SELECT pg_try_advisory_xact_lock(7)')).toBe(true);
      await a.query('ROLLBACK');
      await b.query('SELECT FROM t WHERE id = 2 FOR UPDATE NOWAIT');
    }
  });

  test('an imported snapshot has policies and series, and outlives its exporter in another process', async () => {
    await a.query(`CREATE TABLE cpu () USING timeseries; CREATE ROLE reader; GRANT SELECT ON t TO reader;
      ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY second ON t USING (id = 2)`);
    const addPoint = 'INSERT INTO cpu (time, value) VALUES (clock_timestamp(), 1)';
    await a.query(addPoint);
    await a.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
    const name = String(await valueOf(a, 'SELECT pg_export_snapshot()'));
    await b.query(`UPDATE t SET n = 9 WHERE id = 2; ${addPoint}`);
    await b.query(`BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '${name}'`);
    await a.query('COMMIT');
    expect(await valueOf(b, 'SELECT count(*)::int FROM cpu')).toBe(1);
    await b.query('SET LOCAL ROLE reader');
    expect(await valueOf(b, 'SELECT array_agg(n) FROM t')).toEqual([0]);
    await b.query('COMMIT');
  });

  test('a snapshot is refused by a process that no longer has its schema', async () => {
    await a.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
    const name = String(await valueOf(a, 'SELECT pg_export_snapshot()'));
    for (let n = 0; n < 210; n++) await b.query(`COMMENT ON TABLE t IS '${n}'`);
    await expect(
      b.query(`BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '${name}'`),
    ).rejects.toMatchObject({ code: '55000' });
    await Promise.all([a.query('ROLLBACK'), b.query('ROLLBACK')]);
  });

  test('a paused process holds an outbox back, and a view of the locks waits for it', async () => {
    await a.query('CREATE TABLE outbox (n int, tx xid8 DEFAULT pg_current_xact_id())');
    await a.query('INSERT INTO outbox VALUES (1)');
    expect(await valueOf(b, delivered)).toEqual([1]);
    await a.query('BEGIN; SELECT pg_advisory_xact_lock(9); INSERT INTO outbox VALUES (2)');
    const id = await valueOf(a, 'SELECT pg_current_xact_id()');
    const paused = processOf(server, a);
    process.kill(paused, 'SIGSTOP');
    await b.query('INSERT INTO outbox VALUES (3)');
    expect(await valueOf(b, delivered)).toEqual([1]);
    expect(await valueOf(b, 'SELECT pg_snapshot_xip(pg_current_snapshot())')).toBe(id);
    const locks = "SELECT objid::int FROM pg_locks WHERE locktype = 'advisory'";
    await expect(b.query(`SET LOCAL statement_timeout = 50; ${locks}`)).rejects.toMatchObject({
      code: '57014',
    });
    const listing = valueOf(b, locks);
    process.kill(paused, 'SIGCONT');
    expect(await listing).toBe(9);
    await a.query('COMMIT');
    expect(await valueOf(b, delivered)).toEqual([1, 2, 3]);
  });

  test('the files of a load do not pass through the feed', async () => {
    await a.query('CREATE TABLE loaded (id int PRIMARY KEY, text text)');
    const before = await metricOf(server, 'themis_feed_bytes_total');
    await a.query(
      `INSERT INTO loaded SELECT n, md5(n::text) || md5((-n)::text) FROM generate_series(1, 30000) n`,
    );
    expect((await metricOf(server, 'themis_feed_bytes_total')) - before).toBeLessThan(100_000);
    expect(await valueOf(b, 'SELECT sum(length(text))::int FROM loaded')).toBe(64 * 30_000);
  });

  test('the queries of all processes are listed, and can be stopped', async () => {
    const endless = 'SELECT count(*) FROM generate_series(1, 1e12)';
    const failures = [a, b].map((client) =>
      client.query(endless).catch((error: pg.DatabaseError) => error.code),
    );
    const { queries } = await until(
      () => jsonOf<{ queries: { id: string }[] }>(server, '/queries'),
      (body) => body.queries.length === 2,
    );
    for (const { id } of queries) await fetch(`${server.url}/queries/${id}`, { method: 'DELETE' });
    expect(await Promise.all(failures)).toEqual(['57014', '57014']);
  });

  test('operators see one node with its processes', async () => {
    expect(await jsonOf(server, '/api/admin/cluster')).toMatchObject({
      nodes: [{ id: 1, processes: { wanted: 2, up: 2 } }],
    });
    expect(await jsonOf(server, '/api/admin/sizes')).toMatchObject({
      nodes: [{ id: 1, processes: 2 }],
    });
    expect(await metricOf(server, 'themis_session_processes')).toBe(2);
  });

  // A stopped process is ended after a minute.
  test.each<[string, NodeJS.Signals]>([
    ['is killed', 'SIGKILL'],
    ['runs out of memory', 'SIGUSR2'],
    ...byEffort<[string, NodeJS.Signals][]>([], [], [['is stopped', 'SIGSTOP']]),
  ])(
    'a process that %s ends only its own connections, frees its locks and ids, and is replaced',
    async (_, signal) => {
      await a.query('BEGIN; UPDATE t SET n = -1 WHERE id = 2; SELECT pg_advisory_lock(8)');
      await a.query('INSERT INTO outbox VALUES (-1)');
      await b.query('DELETE FROM outbox; INSERT INTO outbox VALUES (4)');
      const ended = once(a, 'end').catch(() => undefined);
      process.kill(processOf(server, a), signal);
      await b.query('UPDATE t SET n = 5 WHERE id = 1');
      expect(await valueOf(b, 'UPDATE t SET n = n WHERE id = 2 RETURNING n')).toBe(9);
      await b.query('SELECT pg_advisory_xact_lock(8)');
      await ended;
      await untilAllServe(server);
      [a, b] = await connectApart(server);
      expect(await valueOf(a, 'SELECT n FROM t WHERE id = 1')).toBe(5);
      for (const client of [a, b]) expect(await valueOf(client, delivered)).toEqual([4]);
      for (const client of [a, b]) await client.query('SELECT pg_advisory_lock_shared(10)');
      for (const client of [a, b])
        expect(await valueOf(client, 'SELECT count(*)::int FROM pg_locks WHERE objid = 10')).toBe(
          2,
        );
      for (const client of [a, b]) await client.query('SELECT pg_advisory_unlock_all()');
    },
  );

  test('a killed owner leaves no process behind, and the folder opens with any number of processes', async () => {
    const children = childrenOf(server);
    await a.query('UPDATE t SET n = 77 WHERE id = 1');
    await server.kill();
    await until(
      () => children.filter(isAlive),
      (alive) => alive.length === 0,
    );
    server.configure({ processes: 1 });
    server.start();
    await server.untilReady();
    expect(await valueOf(await connect(server), 'SELECT n FROM t WHERE id = 1')).toBe(77);
    expect(childrenOf(server)).toEqual([]);
    expect(existsSync(join(server.dataFolder, 'processes'))).toBe(false);
  });
});

test(
  'each process has the certificate, failed logins are throttled together, and a stop ends all',
  needsLinux,
  async () => {
    const password = 'a long secret';
    const server = await makeServer({
      processes: 2,
      memoryBytes: '3GiB',
      password,
      limits: { passwordCost: 10 },
    });
    const logIn = (given: string): Promise<pg.Client> =>
      connect(server, { password: given, ssl: { rejectUnauthorized: false } });
    const first = await until(() => logIn(password).catch(() => undefined));
    const second = await until(
      () => logIn(password),
      (client) => processOf(server, client) !== processOf(server, first!),
    );
    await first!.query("CREATE ROLE ann LOGIN SUPERUSER PASSWORD 'another secret'");
    const ann = await connect(server, {
      user: 'ann',
      database: 'postgres',
      password: 'another secret',
      ssl: { rejectUnauthorized: false },
    });
    await second.query('DROP ROLE ann');
    await expect(ann.query('SELECT 1')).rejects.toBeInstanceOf(Error);
    const messages = [];
    for (let n = 0; n < 8; n++)
      messages.push(await logIn('wrong').catch((error: Error) => error.message));
    expect(messages.at(-1)).toMatch(/too many/);
    const children = childrenOf(server);
    await server.stop();
    expect([server.exitCode, children.filter(isAlive)]).toEqual([0, []]);
  },
);
