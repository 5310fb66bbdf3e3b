import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { SqlSession } from '@themisdb/sql-session';
import {
  connectSql,
  execute,
  int32,
  message,
  outcomeOf,
  query,
  RawClient,
  sync,
} from '../testing/postgres-client.ts';
import { TestCertificates } from '../testing/test-certificates.ts';
import { TestCluster, type TestNode } from '../testing/test-cluster.ts';
import { startTestServer, testClient } from '../testing/test-server.ts';

const portOf = ({ url }: Pick<TestNode, 'url'>): number => Number(new URL(url).port);
const endless = query('select generate_series(1, 2000000000)');
let cluster: TestCluster;
/** A connection to each node with a temporary table, and the collections of sessions that no longer exist. */
let owners: Awaited<ReturnType<typeof connectSql>>[];
const orphans: string[] = [];
let ports: [first: number, second: number, router: number];

beforeAll(async () => {
  cluster = await TestCluster.start(2, { 'cluster-shards': 2 });
  const [first, second] = cluster.nodes as [TestNode, TestNode];
  // These sessions leave their temporary tables behind, as after a crash.
  const drop = vi.spyOn(SqlSession.prototype, 'dropTemporaryObjects').mockResolvedValue();
  for (const node of [first, second]) {
    const lost = await connectSql(portOf(node));
    await lost.query('create temp table lost (id serial)');
    const { rows } = await lost.query<{ name: string }>(
      "select pg_my_temp_schema()::regnamespace || '-lost' as name",
    );
    orphans.push(rows[0]!.name);
    expect((await testClient(node.url).send('GET', `/collections/${rows[0]!.name}`)).status).toBe(
      403,
    );
    await lost.end();
  }
  await vi.waitFor(() => expect(drop).toHaveBeenCalledTimes(2), { timeout: 60_000 });
  drop.mockRestore();
  const router = await cluster.startUnlisted({
    roles: 'router',
    'cluster-peers': `1=${cluster.addressOf(first)}=${first.url}`,
  });
  await cluster.untilReady(router);
  ports = [portOf(first), portOf(second), portOf(router)];
  // The periodic cleanup runs during the other tests.
  owners = await Promise.all(ports.slice(0, 2).map((port) => connectSql(port)));
  for (const owner of owners) await owner.query('create temp table kept as select 1 as a');
});
afterAll(() => cluster.stop());

async function untilReady(client: RawClient): Promise<string[]> {
  return (await client.exchange()).slice(-2);
}

test.each([
  [0, 0],
  [0, 1],
  [1, 2],
  [2, 0],
])('a statement at port %i is cancelled at port %i', async (own, other) => {
  const client = await RawClient.loggedIn(ports[own]!);
  client.socket.write(endless);
  await client.next();
  await client.cancelAt(ports[other]!);
  expect(await untilReady(client)).toEqual(['E 57014', 'Z I']);
  client.socket.destroy();
});

test('every node changes the schema, and all see the change at once', async () => {
  const clients = await Promise.all(ports.map((port) => connectSql(port)));
  for (const [i, client] of clients.entries()) {
    const next = clients[(i + 1) % clients.length]!;
    await client.query(`create table t${i} (id int primary key)`);
    await next.query(`begin; insert into t${i} select generate_series(1, 20); commit`);
    expect((await client.query(`select count(*) from t${i}`)).rows).toEqual([{ count: '20' }]);
    await expect(next.query(`select 1; create table u (a nothing)`)).rejects.toMatchObject({
      code: '42704',
      position: '29',
    });
  }
  await Promise.all(clients.map((client) => client.end()));
});

test('a wrong key cancels nothing, and statement_timeout does', async () => {
  const client = await RawClient.loggedIn(ports[0]);
  client.socket.write(query(`select repeat('x', 30000000)`));
  await client.next();
  await client.cancelAt(
    ports[0],
    client.key.map((byte, i) => (i === 7 ? ~byte : byte)),
  );
  expect(await untilReady(client)).toEqual(['C SELECT 1', 'Z I']);
  await client.exchange(query('set statement_timeout = 20'));
  expect((await client.exchange(endless)).slice(-2)).toEqual(['E 57014', 'Z I']);
  client.socket.destroy();
});

test('very large statements pass through a router', async () => {
  const client = await RawClient.loggedIn(ports[2]);
  const after = (...messages: Buffer[]): Promise<string[]> => client.exchange(...messages);
  expect(await after(query(`select ${'('.repeat(15_000)}1${')'.repeat(15_000)}`))).toEqual([
    'E 42601',
    'Z I',
  ]);
  expect(await after(query(`select length('${'x'.repeat(10_000_000)}')`))).toEqual([
    'T',
    'D 10000000',
    'C SELECT 1',
    'Z I',
  ]);
  const count = 65_535;
  const declared = message(
    'P',
    '',
    `select $${count}::text`,
    count,
    Buffer.alloc(4 * count, int32(25)),
  );
  const values = message(
    'B',
    '',
    '',
    0,
    count,
    Buffer.alloc(5 * count, Buffer.concat([int32(1), Buffer.from('v')])),
    0,
  );
  expect(await after(declared, values, execute(), sync)).toEqual([
    '1',
    '2',
    'D v',
    'C SELECT 1',
    'Z I',
  ]);
  expect(await after(message('?'))).toEqual(['E 08P01', 'closed']);
});

test('a stopping router closes idle connections, and lets a transaction finish', async () => {
  const [idle, busy] = [await RawClient.loggedIn(ports[2]), await RawClient.loggedIn(ports[2])];
  await busy.exchange(query('begin'));
  const stopped = cluster.nodes.at(-1)!.running!.stop({ graceMs: 3_600_000 });
  expect(await idle.exchange()).toEqual(['E 57P01', 'closed']);
  expect(await busy.exchange(query('commit'))).toEqual(['C COMMIT', 'Z I']);
  expect(await busy.exchange()).toEqual(['E 57P01', 'closed']);
  await stopped;
});

test('psql binds SCRAM to the channel, and a client can start with TLS at once', async ({
  skip,
  onTestFinished,
}) => {
  const root = mkdtempSync(join(tmpdir(), 'themis-sql-tls-'));
  const certificates = new TestCertificates(root);
  const [certs, operator] = [certificates.node(1), certificates.client('operator', 'admin')];
  const server = await startTestServer({ certs });
  onTestFinished(() => server.stop().then(() => rmSync(root, { recursive: true })));
  const [port, password] = [portOf(server), 'ﬁve härder words'];
  await testClient(server.url, operator).send('POST', '/api/admin/users', {
    json: { name: 'anna', password, grants: [{ role: 'viewer', namespaces: ['*'] }] },
  });

  const stream = () =>
    Object.assign(
      connect({ ...operator, port, host: '127.0.0.1', ALPNProtocols: ['postgresql'] }),
      { connect() {} },
    );
  expect(
    await outcomeOf(connectSql(port, { user: 'admin', stream }).then((client) => client.end())),
  ).toBe('ok');

  const target = `host=127.0.0.1 port=${port} user=anna sslmode=verify-full sslrootcert=${join(certs, 'root.crt')} channel_binding=require`;
  const { stdout } = await promisify(execFile)('psql', ['-XAtc', 'select 42', target], {
    env: { ...process.env, PGPASSWORD: password },
  }).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? skip('psql is not installed') : Promise.reject(error),
  );
  expect(stdout).toBe('42\n');
});

test('temporary tables without a session are dropped, and those of open sessions are kept', async () => {
  const client = testClient(cluster.nodes[0]!.url);
  for (const name of orphans)
    await vi.waitFor(
      async () => expect((await client.send('GET', `/collections/${name}`)).status).toBe(404),
      { timeout: 60_000, interval: 200 },
    );
  for (const owner of owners) {
    expect((await owner.query('table kept')).rows).toEqual([{ a: 1 }]);
    await owner.end();
  }
});
