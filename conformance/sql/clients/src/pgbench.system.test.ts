// Runs pgbench's TPC-B transaction on three server processes with three shards.
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findShardLeader, makeServerCluster } from '@themisdb/testing/server-cluster';
import type { ServerProcess } from '@themisdb/testing/server-process';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { needs } from '@themisdb/testing/needs';

const folder = mkdtempSync(join(tmpdir(), 'themis-pgbench-'));
let nodes: ServerProcess[] = [];

const urlOf = (node: number): string => `postgres://postgres@${new URL(nodes[node]!.url).host}`;
const eventually = <T>(work: () => Promise<T>): Promise<T> =>
  vi.waitFor(work, { timeout: 360_000, interval: 200 });

function pgbench(node: number, flags: string): Promise<string> {
  return new Promise((resolve) =>
    execFile('pgbench', [...flags.split(' '), urlOf(node)], (_, output, errors) =>
      resolve(output + errors),
    ),
  );
}

async function connect(node: number): Promise<pg.Client> {
  const client = new pg.Client(urlOf(node)).on('error', () => undefined);
  await client.connect();
  return client;
}

/** Checks that the balances of all four tables agree, and returns the number of committed transactions. */
async function committed(node: number): Promise<number> {
  const sums = [
    'abalance) FROM pgbench_accounts',
    'tbalance) FROM pgbench_tellers',
    'bbalance) FROM pgbench_branches',
    'delta) FROM pgbench_history',
  ];
  const text = `SELECT (SELECT count(*)::int FROM pgbench_history), ${sums.map((sum) => `coalesce((SELECT sum(${sum}), 0)`).join()}`;
  const { rows } = await eventually(async () => {
    const client = await connect(node);
    return client
      .query<[number, ...string[]]>({ text, rowMode: 'array' })
      .finally(() => void client.end());
  });
  const [count, ...balances] = rows[0]!;
  expect(new Set(balances).size, balances.join()).toBe(1);
  return count;
}

function processed(output: string): number {
  return Number(/actually processed: (\d+)/.exec(output)?.[1] ?? expect.fail(output));
}

const hasPgbench = spawnSync('pgbench', ['-V']).error === undefined;

describe('with pgbench installed', needs('pgbench', hasPgbench), () => {
  beforeAll(async () => {
    nodes = await makeServerCluster({
      folder,
      nodes: 3,
      config: { 'cluster.shards': 3, 'cluster.electionMs': 4000, logLevel: 'info' },
    });
    for (const node of nodes) node.start();
    await Promise.all(nodes.map((node) => node.untilReady()));
    // On a busy machine, an election can abort any transaction.
    await eventually(async () => expect(await pgbench(1, '-i')).toMatch(/^done in/m));
  }, 400_000);

  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    rmSync(folder, { recursive: true });
  });

  test('16 clients fail only if a leader is lost, and the balances agree', async () => {
    const losses = (): number =>
      nodes
        .map(({ logPath }) => readFileSync(logPath, 'utf8'))
        .join()
        .split('lost leadership').length;
    const before = losses();
    const output = await pgbench(0, '-n -c 16 -t 20');
    expect(await committed(2)).toBeGreaterThanOrEqual(processed(output));
    if (losses() === before) expect(processed(output), output).toBe(320);
  });

  test('the node of a leader and a lock holder is killed under load', async () => {
    const victim = await eventually(async () => (await findShardLeader(nodes, 2)) ?? expect.fail());
    const other = (victim + 1) % 3;
    const before = await committed(other);
    const holder = await connect(victim);
    await holder.query('CREATE TABLE held AS SELECT generate_series(1, 30) AS id, 0 AS n');
    await holder.query('BEGIN; UPDATE held SET n = 100; CREATE TABLE unfinished (id int)');

    const running = pgbench(other, '-n -c 16 -t 20 --max-tries 100');
    await eventually(async () => expect(await committed(other)).toBeGreaterThan(before + 20));
    await nodes[victim]!.kill();
    // A client whose commit has an unknown outcome gives up, and does not count that transaction.
    const acknowledged = processed(await running);
    expect((await committed(other)) - before).toBeGreaterThanOrEqual(acknowledged);

    const client = await connect(other);
    await eventually(() => client.query('UPDATE held SET n = n WHERE n <> 100'));
    const { rows } = await client.query("SELECT max(n), to_regclass('unfinished') AS t FROM held");
    expect(rows).toEqual([{ max: 0, t: null }]);
    await client.end();
  });
});
