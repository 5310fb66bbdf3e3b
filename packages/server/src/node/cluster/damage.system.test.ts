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
  readFileSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { byEffort } from '@themisdb/testing/effort';
import { sleep, TestCluster, type TestNode } from '../../testing/test-cluster.ts';

// Uses RocksDB with real files, and corrupts its table files while the node is down.

const rows = 3000;
const sum = (rows * (rows + 1)) / 2;
let cluster: TestCluster;
let damaged: TestNode;

beforeAll(async () => {
  cluster = await TestCluster.start(3, { engine: 'rocksdb' });
  const leader = await cluster.leader();
  await leader.send('POST', '/collections', { json: { name: 'c' } });
  const text = 'x'.repeat(200);
  await leader.aql(`FOR i IN 1..${rows} INSERT { _key: TO_STRING(i), i, t: "${text}" } INTO c`);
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
  while (damaged.failed === undefined && (await damaged.send('GET', '/readyz')).status !== 200)
    await sleep(10);
  const first = damaged.failed === undefined ? await total(damaged) : undefined;
  if (first?.status !== 200) {
    if (first !== undefined) expect(first.code).toBe('DATA_CORRUPT');
    while (damaged.failed === undefined) await sleep(10);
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

/** Starts a node and scrubs it. If it stops for a rebuild, it is started again. */
async function startAndScrub(node: TestNode): Promise<void> {
  await cluster.startNode(node);
  for (let path = '/api/admin/scrub'; node.failed === undefined; await sleep(50)) {
    const { json } = await node.send(path.endsWith('scrub') ? 'POST' : 'GET', path);
    const own = json.nodes?.find(({ id }: TestNode) => id === node.id);
    if (own?.scrubbed_ms !== undefined && own.damage.length === 0) return;
    if (own !== undefined) path = '/api/admin/incidents';
    const read = await total(node);
    if (read.status === 200) expect(read.json.results).toEqual([sum]);
  }
  await cluster.stopNode(node);
  await startAndScrub(node);
}

test('random flips in the files of RocksDB, on one node at a time, give no wrong result and lose nothing', async () => {
  const prng = new Prng(1);
  for (let flip = 1; flip <= byEffort(1, 2, 100); flip++) {
    const node = prng.pick(cluster.nodes);
    const update = `FOR d IN c FILTER d.i <= 300 UPDATE d WITH { flip: ${flip} } IN c`;
    while ((await node.aql(update)).status !== 200) await sleep(50);
    await cluster.stopNode(node);
    const folder = join(cluster.folderOf(node), 'state');
    const files = readdirSync(folder)
      .filter((name) => /\.(sst|log)$|^(MANIFEST|CURRENT)/.test(name))
      .map((name) => join(folder, name));
    const path = prng.pick(files.filter((file) => statSync(file).size > 0));
    const bytes = readFileSync(path);
    bytes[prng.below(bytes.length)]! ^= 1 << prng.below(8);
    writeFileSync(path, bytes);
    await startAndScrub(node);
    await cluster.untilReady(node);
    expect((await node.aql('RETURN SUM(FOR d IN c RETURN d.flip)')).json.results, path).toEqual([
      300 * flip,
    ]);
    expect((await total(node)).json.results, path).toEqual([sum]);
  }
});
