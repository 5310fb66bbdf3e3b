import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findShardLeader, makeServerCluster } from '@themisdb/testing/server-cluster';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { HttpClient, type RequestOptions } from './clients/http-client.ts';

// Three real nodes with eight unreplicated shards, so that losing a node makes whole shards unavailable.
const folder = mkdtempSync(join(tmpdir(), 'themis-bad-input-'));
const keys = Array.from({ length: 40 }, (_, n) => `k${n}`);
let nodes: ServerProcess[];
let collections = 0;
/** Each test has a collection of counters that begin at 0. */
let name: string;

interface Body {
  readonly id: string;
  readonly shard_id: string;
  readonly results: unknown[];
}

/** Sends a request. If it fails, rejects with an error of the form `CODE: message`. */
async function send(
  node: number,
  method: string,
  path: string,
  options?: RequestOptions,
): Promise<Body> {
  const http = new HttpClient({ endpoints: [nodes[node]!.url], first: 0, timeoutMs: 120_000 });
  const response = await http.send(method, path, options).finally(() => http.close());
  if (response.type !== 'response') throw new Error(`the request was ${response.type}`);
  if (response.status < 300) return response.body as Body;
  throw new Error(`${response.code}: ${(response.body as { error: Error }).error.message}`);
}

/** Retries the work, because on a busy machine any request may fail during an election. */
function eventually<T>(work: () => Promise<T>): Promise<T> {
  return vi.waitFor(work, { timeout: 120_000, interval: 200 });
}

function query(node: number, text: string, options: object = {}): Promise<Body> {
  return send(node, 'POST', '/query/aql', { json: { query: text, options } });
}

function setTo(n: number, which: readonly string[] = keys): string {
  return `FOR k IN ${JSON.stringify(which)} UPDATE k WITH { n: ${n} } IN ${name}`;
}

async function sumAt(node: number): Promise<unknown> {
  return (await eventually(() => query(node, `RETURN SUM(FOR d IN ${name} RETURN d.n)`)))
    .results[0];
}

/** Runs a query in an open transaction, and returns a function that commits it through a given node. */
function openWith(text: string): Promise<(node: number) => Promise<Body>> {
  return eventually(async () => {
    const { id } = await send(0, 'POST', '/transaction/begin', { json: {} });
    await send(0, 'POST', '/query/aql', {
      headers: { 'x-themis-transaction': id },
      json: { query: text },
    });
    return (node) => send(node, 'POST', '/transaction/commit', { json: { id } });
  });
}

async function restartLast(variables: Record<string, string> = {}): Promise<void> {
  await nodes[2]!.kill();
  nodes[2]!.start(variables);
  await nodes[2]!.untilReady({ path: '/livez' });
}

function expectRefusal(ask: () => Promise<unknown>, text: RegExp): Promise<void> {
  return eventually(() => expect(ask()).rejects.toThrow(text));
}

beforeAll(async () => {
  const config = { 'cluster.shards': 8, 'cluster.replicas': 1 };
  nodes = await makeServerCluster({ folder, nodes: 3, config });
  for (const node of nodes) node.start();
});

beforeEach(async () => {
  await Promise.all(nodes.map((node) => node.untilReady()));
  await eventually(async () => {
    name = `counters${++collections}`;
    await send(0, 'POST', '/collections', { json: { name } });
    await query(
      0,
      `FOR k IN ${JSON.stringify(keys)} INSERT { _key: k, n: 0, label: k } IN ${name}`,
    );
  });
  // A read waits until the commit above has finished on every shard, so no test starts with a
  // transaction in doubt.
  await sumAt(0);
});

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.kill()));
  rmSync(folder, { recursive: true });
});

test('a read timestamp in the future is refused and does not advance the clock', async () => {
  const read = (): Promise<Body> =>
    query(1, `RETURN LENGTH(${name})`, { asOf: '2101-01-01T00:00:00Z' });
  await expectRefusal(read, /^SNAPSHOT_IN_FUTURE/);
  await eventually(() => query(1, setTo(1)));
  await expectRefusal(read, /^SNAPSHOT_IN_FUTURE/);
});

test('of three concurrent commits of one transaction, only one succeeds', async () => {
  const outcomes = await eventually(async () => {
    const commit = await openWith(setTo(1));
    const commits = [0, 0, 1].map(commit);
    await Promise.any(commits);
    return Promise.allSettled(commits);
  });
  const refusals = outcomes.flatMap((each) =>
    each.status === 'rejected' ? String(each.reason) : [],
  );
  expect(refusals).toEqual(
    Array(2).fill(expect.stringMatching(/TRANSACTION_ENDED.* was committed/)),
  );
  expect(await sumAt(2)).toBe(keys.length);
});

test('a transaction cannot get past a unique index that was made after it wrote', async () => {
  const commit = await openWith(`FOR i IN 1..9 INSERT { n: 1, label: 'k1' } IN ${name}`);
  await eventually(() =>
    send(1, 'POST', `/collections/${name}/indexes`, { json: { fields: ['label'], unique: true } }),
  );
  await expect(commit(0)).rejects.toThrow(/^(WRITE_CONFLICT|NO_LEADER)/);
  expect(await sumAt(2)).toBe(0);
});

test('a shard without a majority is named, and transactions on the others continue', async () => {
  const alive: string[] = [];
  for (const key of keys) {
    const { shard_id } = await eventually(() =>
      send(0, 'GET', `/v1/shard-for-key?key=${name}/${key}`),
    );
    if (((await findShardLeader(nodes, Number(shard_id.slice(-3)))) ?? 2) !== 2) alive.push(key);
  }
  await nodes[2]!.kill();
  for (const text of [
    setTo(1000),
    `RETURN LENGTH(${name})`,
    `FOR d IN ${name} FILTER d.n > 0 RETURN d`,
  ]) {
    await expectRefusal(() => query(0, text), /^NO_LEADER: no leader of shard [2-8].*topology/);
  }
  await eventually(async () => (await openWith(setTo(1, alive)))(0));
  await restartLast();
  expect(alive.length).toBeGreaterThan(1);
  expect([await sumAt(0), await sumAt(2)]).toEqual([alive.length, alive.length]);
});

test('a node of another cluster is refused, and says why', async () => {
  await restartLast({ THEMIS_CLUSTER_ID: 'other' });
  await expectRefusal(() => query(2, setTo(1)), /^NO_LEADER/);
  await eventually(async () =>
    expect(nodes[2]!.log).toContain('expected cluster other, got themis'),
  );
  await restartLast();
  expect(await sumAt(2)).toBe(0);
});

test('a node whose clock is three days behind reads and writes in the right order', async () => {
  await restartLast({
    NODE_OPTIONS: '--import=data:text/javascript,Date.now=(now=>()=>now()-3*864e5)(Date.now)',
  });
  onTestFinished(() => restartLast());
  for (const [n, writer] of [2, 0, 2].entries()) {
    await eventually(() => query(writer, setTo(n + 1)));
    expect(await sumAt(2 - writer)).toBe((n + 1) * keys.length);
  }
});
