import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { TestCluster, type TestNode } from '../../testing/test-cluster.ts';

// Uses RocksDB with real files, and corrupts its table files while the node is down.

const rows = 3000;
const sum = (rows * (rows + 1)) / 2;
let cluster: TestCluster;
let damaged: TestNode;

beforeAll(async () => {
  cluster = await TestCluster.start(3, { engine: 'rocksdb' });
  await cluster.atLeader((leader) => leader.send('POST', '/collections', { json: { name: 'c' } }));
  const text = 'x'.repeat(200);
  const fill = `FOR i IN 1..${rows} INSERT { _key: TO_STRING(i), i, t: "${text}" } INTO c`;
  await cluster.atLeader((leader) => leader.aql(fill));
  [damaged] = (await cluster.followers()) as [TestNode];
});
afterAll(() => cluster.stop());

function total(node: TestNode): ReturnType<TestNode['send']> {
  return node.send('POST', '/query/aql', {
    json: {
      query: 'FOR d IN c FILTER d.t == REPEAT("x", 200) COLLECT AGGREGATE n = SUM(d.i) RETURN n',
    },
    headers: { 'x-themis-consistency': 'eventual' },
  });
}

/** Flips a bit in the middle of every file with an ending. */
function flipBits(folder: string, ending: string): number {
  const tables = readdirSync(folder).filter((name) => name.endsWith(ending));
  for (const name of tables) {
    const file = openSync(join(folder, name), 'r+');
    const at = Math.floor(fstatSync(file).size / 2);
    const byte = Buffer.alloc(1);
    readSync(file, byte, 0, 1, at);
    byte[0]! ^= 0x10;
    writeSync(file, byte, 0, 1, at);
    closeSync(file);
  }
  return tables.length;
}

// The first repair leaves the rows in a sorted run.
test.each([
  ['a flipped bit in a table', (folder: string) => flipBits(folder, '.sst')],
  ['a missing CURRENT', (folder: string) => [rmSync(join(folder, 'CURRENT'))].length],
  ['a flipped bit in a sorted run', (folder: string) => flipBits(join(folder, 'runs'), '.run')],
  [
    'a missing run file',
    (folder: string) =>
      readdirSync(join(folder, 'runs')).map((name) => rmSync(join(folder, 'runs', name))).length,
  ],
])('%s is found, and the node gets its state from a peer', async (_, damage) => {
  await cluster.stopNode(damaged);
  const folder = cluster.folderOf(damaged);
  expect(damage(join(folder, 'state'))).toBeGreaterThan(0);
  // The damage is detected either at startup, where it is repaired immediately, or by the first read,
  // which may be an internal one.
  await cluster.startNode(damaged);
  await until(
    async () => damaged.failed ?? (await damaged.send('GET', '/readyz')).status,
    (seen) => seen === 200 || damaged.failed !== undefined,
  );
  const first = damaged.failed === undefined ? await total(damaged) : undefined;
  if (first?.status !== 200) {
    // If an internal read has found the damage just before this one, the node has already stopped.
    if (first !== undefined) expect(['DATA_CORRUPT', 'STORE_FAILED']).toContain(first.code);
    await until(() => damaged.failed);
    expect(damaged.failed).toMatchObject({ role: 'failed', failureCode: 'DATA_CORRUPT' });
    expect(existsSync(join(folder, 'state.damaged'))).toBe(true);
    await cluster.stopNode(damaged);
    await cluster.startNode(damaged);
    await cluster.untilReady(damaged);
  }
  expect((await total(damaged)).json.results).toEqual([sum]);
  expect(readdirSync(folder).filter((name) => /^state\b/.test(name))).toEqual(['state']);
  expect(cluster.nodes.map(({ failed }) => failed)).toEqual([undefined, undefined, undefined]);
  const put = await damaged.send('PUT', '/entity/c/after', { json: {} });
  expect(put.status, put.text).toBe(201);
  await damaged.send('DELETE', '/entity/c/after');
});

test('a node marked as damaged fetches its state even if it is configured to join', async () => {
  await cluster.stopNode(damaged);
  const mark = join(cluster.folderOf(damaged), 'state.damaged');
  writeFileSync(mark, '');
  await cluster.startNode(damaged, { 'cluster-join': true });
  await cluster.untilReady(damaged);
  expect(existsSync(mark)).toBe(false);
  expect((await total(damaged)).json.results).toEqual([sum]);
});
