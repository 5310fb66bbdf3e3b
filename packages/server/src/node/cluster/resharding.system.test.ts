import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { startTestServer, type TestServer } from '../../testing/test-server.ts';

// Restarts a single-shard RocksDB server with four shards, and rebalances it under concurrent writes.

const folder = mkdtempSync(join(tmpdir(), 'themis-reshard-'));
let server: TestServer;
const start = (shards?: number): Promise<TestServer> =>
  startTestServer({
    engine: 'rocksdb',
    data: folder,
    ...(shards === undefined ? {} : { 'cluster.shards': shards }),
  });
beforeAll(async () => {
  server = await start();
  await server.send('POST', '/collections', { json: { name: 'items' } });
  await server.aql(
    'FOR n IN 1..2000 INSERT {_key: TO_STRING(n), n, pad: REPEAT("x", 200)} INTO items',
  );
});
afterAll(async () => {
  await server.stop();
  rmSync(folder, { recursive: true });
});

interface Owner {
  readonly shard_id: string;
  readonly ranges: readonly unknown[];
}

async function owners(): Promise<number[]> {
  const { json } = await server.send('GET', '/api/admin/cluster');
  return (json.shards as Owner[]).map(({ ranges }) => ranges.length);
}

const total = 'RETURN [LENGTH(items), SUM(FOR i IN items RETURN i.n)]';

async function untilBalanced(): Promise<void> {
  const { json } = await until(
    () => server.send('GET', '/api/admin/rebalance'),
    ({ json }) => json.problem !== undefined || json.state === 'balanced',
    { pauseMs: 20 },
  );
  expect(json.problem).toBeUndefined();
}

test('with one shard there is nothing to move, and the error suggests a remedy', async () => {
  const response = await server.send('POST', '/api/admin/rebalance');
  expect(response).toMatchObject({ status: 409, code: 'MOVE_REFUSED' });
  expect(response.json.error.message).toMatch(/themisdb add-shard/);
});

test('started again with more shards, it spreads its data while others write', async () => {
  await server.stop();
  server = await start(4);
  expect((await server.aql(total)).json.results).toEqual([[2000, 2_001_000]]);
  expect(await owners()).toEqual([1, 0, 0, 0]);

  const dry = await server.send('POST', '/api/admin/rebalance', { json: { dry_run: true } });
  expect(dry.json.ranges).toMatchObject([
    { to: 'shard-002' },
    { to: 'shard-003' },
    { to: 'shard-004' },
  ]);
  expect(await owners()).toEqual([1, 0, 0, 0]);

  await server.send('POST', '/api/admin/rebalance');
  const isRefused = await server.send('POST', '/api/admin/rebalance');
  expect([200, 409]).toContain(isRefused.status);
  let written = 0;
  const writing = (async () => {
    for (; written < 200; written++) {
      const json = { n: 0 };
      const { status } = await server.send('PUT', `/entity/items/w${written}`, { json });
      expect(status).toBe(201);
    }
  })();
  await untilBalanced();
  await writing;
  expect(await owners()).toEqual([1, 1, 1, 1]);
  expect((await server.aql(total)).json.results).toEqual([[2200, 2_001_000]]);
});

test('all data survives a restart, and a shard can move all its ranges to another', async () => {
  await server.stop();
  server = await start();
  expect(await owners()).toEqual([1, 1, 1, 1]);
  expect((await server.aql(total)).json.results).toEqual([[2200, 2_001_000]]);
  const json = { from: 'shard-002', to: 'shard-004' };
  await server.send('POST', '/api/v1/reshard/merge', { json });
  await untilBalanced();
  expect(await owners()).toEqual([1, 0, 1, 2]);
  expect((await server.aql(total)).json.results).toEqual([[2200, 2_001_000]]);
});

test.each([
  [{ from: 'shard-001', to: 'shard-009' }, /no shard 9/],
  [{ from: 'shard-001', to: 'shard-001' }, /to itself/],
  [{ from: 'shard-001' }, /both from and to/],
  [{ from: 'shard-001', to: 'shard-002', first: '8', last: '1' }, /is reversed/],
])('%j is refused', async (json, why) => {
  const response = await server.send('POST', '/api/admin/rebalance', { json });
  expect(response).toMatchObject({ status: 409, code: 'MOVE_REFUSED' });
  expect(response.json.error.message).toMatch(why);
});
