import type pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  bind,
  connectSql,
  execute,
  message,
  outcomeOf,
  parse,
  query,
  RawClient,
  sync,
} from '../testing/postgres-client.ts';
import { TestCluster, type TestNode } from '../testing/test-cluster.ts';
import { testClient } from '../testing/test-server.ts';

const patiently = { timeout: 120_000 };
let cluster: TestCluster;

async function connect({ running }: TestNode, name = ''): Promise<pg.Client> {
  const client = await connectSql(running!.port, { application_name: name });
  onTestFinished(() => client.end());
  return client;
}

const rowsOf = async (client: pg.Client, text: string): Promise<unknown[][]> =>
  (await client.query({ text, rowMode: 'array' })).rows;

beforeAll(async () => {
  cluster = await TestCluster.start(3, {
    'limits-transaction-idle-ms': 300_000,
  });
  const client = await connectSql(cluster.nodes[0]!.running!.port);
  await client.query(
    'CREATE TABLE orders (id int PRIMARY KEY, total int); INSERT INTO orders VALUES (1, 0)',
  );
  await client.end();
});
afterAll(() => cluster.stop());

test('pg_stat_database has the counters of all nodes', async () => {
  const clients = await Promise.all(cluster.nodes.map((node) => connect(node)));
  for (const client of clients) await client.query('BEGIN; ROLLBACK');
  expect(await rowsOf(clients[0]!, 'SELECT sum(xact_rollback)::int FROM pg_stat_database')).toEqual(
    [[3]],
  );
});

const update = 'UPDATE orders SET total = total + 1 WHERE id = 1';

test.each([
  [update, update, 'transactionid'],
  [update, `BEGIN; ${update}; COMMIT`, 'transactionid'],
  [update, 'BEGIN; LOCK orders; COMMIT', 'relation'],
  ['SELECT pg_advisory_lock(1)', 'SELECT pg_advisory_xact_lock(1)', 'advisory'],
])('a third node finds that "%s" blocks "%s", and ends it', async (held, wanted, event) => {
  const [holder, waiter, admin] = await Promise.all(
    ['holder', 'waiter', 'admin'].map((name, i) => connect(cluster.nodes[i]!, name)),
  );
  const { send } = testClient(cluster.nodes[1]!.url);
  await send('DELETE', '/api/admin/statements');
  await holder!.query('BEGIN');
  await holder!.query(held);
  const waiting = outcomeOf(waiter!.query(wanted));
  const blocked =
    'FROM pg_stat_activity w JOIN pg_stat_activity h ON h.pid = ANY (pg_blocking_pids(w.pid))';
  await expect
    .poll(
      () =>
        rowsOf(
          admin!,
          `SELECT w.application_name, w.wait_event, w.query, h.state, h.query, h.xact_start IS NOT NULL ${blocked}`,
        ),
      patiently,
    )
    .toEqual([['waiter', event, wanted, 'idle in transaction', held, true]]);
  const holders =
    'SELECT DISTINCT application_name FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE granted';
  expect(await rowsOf(admin!, holders)).toContainEqual(['holder']);
  expect((await send('GET', '/metrics')).text).toMatch(/^themis_lock_waiters\S* 1$/m);
  if (wanted === update)
    expect((await send('GET', '/queries')).json.queries).toMatchObject([{ state: 'waiting' }]);
  expect(
    await rowsOf(admin!, `SELECT pg_terminate_backend(h.pid), pg_terminate_backend(1) ${blocked}`),
  ).toEqual([[true, false]]);
  expect(await waiting).toBe('ok');
  expect(await outcomeOf(holder!.query('COMMIT'))).not.toBe('ok');
  if (event !== 'relation')
    expect(
      await rowsOf(admin!, 'SELECT count(*) FROM pg_stat_statements WHERE lock_wait_time >= 400'),
    ).toEqual([['1']]);
});

test('another node sees the progress of a COPY until it ends', async () => {
  const other = await connect(cluster.nodes[2]!);
  await other.query('CREATE TABLE notes (body text)');
  const client = await RawClient.loggedIn(cluster.nodes[1]!.running!.port);
  onTestFinished(() => void client.socket.destroy());
  const rows = Buffer.from(`${'x'.repeat(1000)}\n`.repeat(100));
  client.socket.write(Buffer.concat([query('COPY notes FROM STDIN'), message('d', rows)]));
  const progress = "SELECT progress FROM pg_stat_activity WHERE query LIKE 'COPY notes%'";
  await expect
    .poll(() => rowsOf(other, progress), patiently)
    .toEqual([[expect.stringMatching(/^\d+ rows read$/)]]);
  await client.exchange(message('c'));
  expect(await rowsOf(other, progress)).toEqual([[null]]);
});

test('a waiter that disconnects in the middle of a batch releases its locks', async () => {
  const holder = await connect(cluster.nodes[0]!);
  await holder.query(`BEGIN; ${update}`);
  const waiter = await RawClient.loggedIn(cluster.nodes[1]!.running!.port);
  await waiter.exchange(query('SELECT pg_advisory_lock(2)'));
  waiter.socket.end(Buffer.concat([parse(update), bind(), execute(), sync]));
  const other = await connect(cluster.nodes[2]!);
  await expect
    .poll(() => rowsOf(other, 'SELECT pg_try_advisory_xact_lock(2)'), patiently)
    .toEqual([[true]]);
});

test('a client that disconnects behind a long pipeline loses its locks', async () => {
  const client = await RawClient.loggedIn(cluster.nodes[0]!.running!.port);
  await client.exchange(query('SELECT pg_advisory_lock(4)'));
  const other = await connect(cluster.nodes[2]!);
  client.socket.write(Buffer.concat(Array(50_000).fill(query('SELECT pg_sleep(3600)'))));
  const sleepers =
    "SELECT count(*)::int FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(3600)'";
  await expect.poll(() => rowsOf(other, sleepers), patiently).toEqual([[1]]);
  client.socket.destroy();
  await expect
    .poll(() => rowsOf(other, 'SELECT pg_try_advisory_xact_lock(4)'), patiently)
    .toEqual([[true]]);
});

test('a follower sees each schema change at once, in both query protocols', async () => {
  const [leader, follower] = [
    await connect(await cluster.leader()),
    await connect((await cluster.followers())[0]!),
  ];
  await leader.query('CREATE TABLE wide (id int PRIMARY KEY); INSERT INTO wide VALUES (1)');
  for (let i = 0; i < 9; i++) {
    await leader.query(`ALTER TABLE wide ADD c${i} int DEFAULT ${i}`);
    const unnamed = { text: 'SELECT * FROM wide WHERE id = $1', values: [1] };
    const { rows } = await follower.query(
      [{ text: 'TABLE wide' }, unnamed, { ...unnamed, name: `s${i}` }][i % 3]!,
    );
    expect(rows).toMatchObject([{ [`c${i}`]: i }]);
  }
  // These run on the leader.
  await follower.query('CREATE INDEX CONCURRENTLY by_c0 ON wide (c0)');
  expect(await outcomeOf(follower.query('CREATE INDEX CONCURRENTLY ON wide (missing)'))).toBe(
    '42703',
  );
  expect(
    await rowsOf(
      follower,
      "SELECT pg_table_size('wide') > 0, pg_relation_size('by_c0') > 0, pg_database_size(current_database()) >= pg_total_relation_size('wide')",
    ),
  ).toEqual([[true, true, true]]);
});

test('an advisory lock survives a transfer of leadership', async () => {
  const [first, second] = [await connect(cluster.nodes[0]!), await connect(cluster.nodes[1]!)];
  await first.query('SELECT pg_advisory_lock(3)');
  expect(
    (await testClient((await cluster.leader()).url).send('POST', '/api/admin/transfer')).status,
  ).toBe(200);
  expect(await rowsOf(second, 'SELECT pg_try_advisory_lock(3)')).toEqual([[false]]);
  expect(await rowsOf(first, 'SELECT pg_advisory_unlock(3)')).toEqual([[true]]);
  await second.query('SELECT pg_advisory_lock(3)');
});
