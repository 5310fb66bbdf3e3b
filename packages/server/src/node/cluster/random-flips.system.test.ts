import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { byEffort } from '@themisdb/testing/effort';
import { makeServerCluster } from '@themisdb/testing/server-cluster';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';
import { testClient, type TestResponse } from '../../testing/test-server.ts';

const rows = 3000;
/** Each round changes this many rows, so that the files of RocksDB hold data of every age. */
const rowsPerRound = 25;
const replicaFailedExitCode = 74;

const totals = `FOR d IN c FILTER d.text == REPEAT("x", 200)
  COLLECT AGGREGATE rows = SUM(d.i), rounds = SUM(d.round) RETURN [rows, rounds]`;

/** Returns undefined if the node has exited. */
function send(node: ServerProcess, method: string, path: string, json?: unknown) {
  const headers = { 'x-themis-consistency': 'eventual' };
  return testClient(node.url)
    .send(method, path, { json, headers })
    .catch(() => undefined);
}

/** Returns the path and the offset. */
function flipRandomBit(prng: Prng, folder: string): string {
  const files = readdirSync(folder)
    .filter((name) => /\.(sst|log)$|^(MANIFEST|CURRENT)/.test(name))
    .map((name) => join(folder, name));
  const path = prng.pick(files.filter((file) => statSync(file).size > 0));
  const bytes = readFileSync(path);
  const offset = prng.below(bytes.length);
  bytes[offset]! ^= 1 << prng.below(8);
  writeFileSync(path, bytes);
  return `${path} at ${offset}`;
}

/** Starts a node, and reads from it until a scrub finds no damage. Returns false if it exits for a rebuild. */
async function startAndScrub(node: ServerProcess, id: number, expected: unknown): Promise<boolean> {
  node.start();
  const ended = node.untilEnd();
  let isScrubbing = false;
  /** Returns the node's report on its scrub, or undefined if the node cannot be read. */
  const readAndReport = async (): Promise<TestResponse['json']> => {
    const response: TestResponse | undefined = await (isScrubbing
      ? send(node, 'GET', '/api/admin/incidents')
      : send(node, 'POST', '/api/admin/scrub'));
    const own: TestResponse['json'] = response?.json.nodes?.find(
      (each: { id: number }) => each.id === id,
    );
    isScrubbing ||= own !== undefined;
    const read = await send(node, 'POST', '/query/aql', { query: totals });
    if (read?.status !== 200) return undefined;
    expect(read.json.results).toEqual([expected]);
    return own;
  };
  const isClean = (report: TestResponse['json']): boolean =>
    report?.scrubbed_ms !== undefined && report.damage.length === 0;
  const report = await until(readAndReport, (seen) => isClean(seen) || !node.isRunning, {
    pauseMs: 100,
  });
  if (isClean(report)) return true;
  await ended;
  expect(node.exitCode, node.log).toBe(replicaFailedExitCode);
  return false;
}

test('random flips in the files of RocksDB, on one node at a time, give no wrong result and lose nothing', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-flips-'));
  const nodes = await makeServerCluster({ folder, nodes: 3 });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    rmSync(folder, { recursive: true, force: true });
  });
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.untilReady()));
  const first = testClient(nodes[0]!.url);
  await first.send('POST', '/collections', { json: { name: 'c' } });
  await first.aql(`FOR i IN 1..${rows} INSERT { i, round: 0, text: REPEAT("x", 200) } INTO c`);

  const prng = new Prng(1);
  for (let round = 1; round <= byEffort(1, 2, 100); round++) {
    const index = prng.below(nodes.length);
    const node = nodes[index]!;
    const update = `FOR d IN c FILTER CEIL(d.i / ${rowsPerRound}) == ${round} UPDATE d WITH { round: ${round} } IN c`;
    await until(
      () => testClient(node.url).aql(update),
      ({ status }) => status === 200,
      { pauseMs: 100 },
    );
    const expected = [(rows * (rows + 1)) / 2, (rowsPerRound * round * (round + 1)) / 2];
    const totalsAt = async (each: ServerProcess): Promise<unknown> =>
      (await send(each, 'POST', '/query/aql', { query: totals }))?.json.results;
    // Once the node has applied the update, any other result of its own replica is wrong.
    await expect.poll(() => totalsAt(node), { timeout: 120_000 }).toEqual([expected]);
    await node.stop();
    const place = flipRandomBit(prng, join(node.dataFolder, 'state'));
    if (!(await startAndScrub(node, index + 1, expected)))
      expect(await startAndScrub(node, index + 1, expected), place).toBe(true);
    await node.untilReady();
    for (const each of nodes) expect(await totalsAt(each), place).toEqual([expected]);
  }
});
