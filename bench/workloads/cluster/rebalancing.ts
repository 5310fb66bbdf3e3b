import { setTimeout as sleep } from 'node:timers/promises';
import { isThemisError } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import { Ledger } from '../../harness/ledger.ts';
import { Latencies, standardError } from '../../harness/percentiles.ts';
import { startThemisCluster, type ThemisCluster } from '../../harness/themis-cluster.ts';
import type { Context, Workload, Result } from '../../harness/workload.ts';

const source = 2;

/** The minimum interval between a client's writes under a light load. */
const lightRoundMs = 100;

interface Balance {
  readonly state: string;
  readonly problem?: string;
  readonly progress?: { readonly done: number; readonly remaining_ms?: number };
  readonly replica_progress?: {
    readonly bytes: number;
    readonly total_bytes: number;
    readonly remaining_ms?: number;
  };
}

/** A progress estimate that the server reported during a move. */
interface Forecast {
  readonly done: number;
  readonly atMs: number;
  readonly leftMs: number;
}

type Watch = (forecast: Forecast) => Promise<void>;

interface Load {
  readonly ledger: Ledger;
  readonly clients: number;
  /** The minimum interval between a client's writes. */
  readonly roundMs: number;
}

interface Traffic {
  readonly perSecond: number;
  /** The standard error of `perSecond`, judging by the single seconds. */
  readonly error: number;
  readonly writes: Latencies;
  /** The codes of calls that failed in spite of the SDK's retries. */
  readonly failures: readonly string[];
}

type Operation = 'merge' | 'split' | 'add';

function workload(
  name: string,
  title: string,
  operation: Operation,
  bytesPerSecond = 2 ** 30,
): Workload {
  return {
    name,
    title: `${title}, while clients read and overwrite it`,
    // The targets are for half the peak load, and a smaller move is over before its loss can be measured.
    defaults: { loadShare: 0.5, megabytes: 600, seconds: 5 },
    async *run(context) {
      if (context.killLeaders && context.nodes < 3)
        throw new Error('--kill-leaders needs three nodes');
      const cluster = await startThemisCluster(context, context.nodes, {
        shards: 3,
        settings: {
          'cluster.autoReshard': 'off',
          ...(context.nodes > 1 && { 'cluster.snapshotBytesPerSecond': bytesPerSecond }),
        },
      });
      try {
        yield* await measure(cluster, context, operation);
      } finally {
        await cluster.stop();
      }
    },
  };
}

export const merge: Workload = workload(
  'merge',
  'all data moves from one shard to another',
  'merge',
);
export const split: Workload = workload('split', 'a shard splits in place', 'split');

export const replicaMove: Workload = workload(
  'replica-move',
  'a new node receives a replica',
  'add',
);

export const fastReplicaMove: Workload = {
  ...workload('replica-move-fast', 'a replica moves under a very light load', 'add'),
  defaults: { clients: 1, megabytes: 600, documentBytes: 4000, seconds: 2 },
};

export const slowReplicaMove: Workload = {
  ...workload('replica-move-slow', 'a replica moves at 1 MB/s', 'add', 1e6),
  defaults: { loadShare: 0.5, megabytes: 30 },
};

async function measure(
  cluster: ThemisCluster,
  context: Context,
  operation: Operation,
): Promise<Result[]> {
  const { documentBytes, clients, seconds } = context;
  const { client } = cluster;
  // A split moves half of the data, to a new shard.
  const megabytes = operation === 'split' ? context.megabytes / 2 : context.megabytes;
  const target = operation === 'split' ? 4 : 3;
  for (const shard of [1, 3]) await reshard(client, 'merge', shard, source);
  if (operation === 'split')
    await client.request('POST', '/api/admin/shards', { json: { empty: true } });
  const ledger = new Ledger(
    client,
    Math.ceil((context.megabytes * 1e6) / documentBytes),
    documentBytes,
  );
  await ledger.create();
  console.error(
    `  ${ledger.rows} documents of ${documentBytes} bytes are on shard ${source}; ${clients} clients`,
  );
  const load = { ledger, clients, roundMs: lightRoundMs };
  await trafficDuring(load, sleep(seconds * 500));
  if (context.loadShare > 0) {
    const peak = await trafficDuring({ ...load, roundMs: 0 }, sleep(seconds * 1000));
    load.roundMs = (1000 * clients) / (context.loadShare * peak.perSecond);
    console.error(`  the peak load is ${Math.round(peak.perSecond)} writes and reads a second`);
  }
  const joining = operation === 'add' ? await cluster.startJoining() : undefined;
  const before = await trafficDuring(load, sleep(seconds * 1000));

  const victims = (context.killLeaders ? [source, target] : [])
    .slice(0, operation === 'add' ? 1 : 2)
    .map((shard, n) => ({ shard, at: 0.3 * (n + 1) }));
  const forecasts: Forecast[] = [];
  const sender = await cluster.leader(source);
  const cpuBefore = sender.cpuSeconds();
  const beganMs = performance.now();
  const watch = async (forecast: Forecast): Promise<void> => {
    if (Math.floor(10 * forecast.done) > Math.floor(10 * (forecasts.at(-1)?.done ?? 0)))
      console.error(
        `  ${percent(forecast)} after ${Math.round((forecast.atMs - beganMs) / 1000)} s`,
      );
    forecasts.push(forecast);
    if (forecast.done >= (victims[0]?.at ?? Infinity))
      await killLeader(cluster, victims.shift()!.shard, forecast);
  };
  const moving =
    joining === undefined
      ? reshard(client, operation, source, target, watch)
      : replaceFollower(cluster, joining, watch);
  const during = await trafficDuring(load, moving);
  const endMs = await moving;
  const cpuSeconds = sender.cpuSeconds() - cpuBefore;
  const tookSeconds = (endMs - beganMs) / 1000;
  console.error(`  the move took ${tookSeconds.toFixed(1)} s`);
  const after = await trafficDuring(load, sleep(seconds * 1000));
  if (victims.length > 0)
    throw new Error('the move was over before the leaders were killed: give more --megabytes');
  await ledger.verify();
  await cluster.verifyShards();
  console.error(
    '  every document is there once, as last written; the checksums of the replicas agree',
  );

  return [
    line(megabytes / tookSeconds, 'MB/s', 'rate'),
    ...(context.killLeaders
      ? []
      : [
          line(
            (1000 * cpuSeconds) / megabytes,
            'ms/MB',
            'CPU time of the leader, with that for clients',
          ),
        ]),
    ...Object.entries({ before, during, after }).map(([when, traffic]) =>
      trafficLine(when, traffic),
    ),
    // The time after a move is no yardstick, because old files are being removed then.
    {
      ...line(100 * (1 - during.perSecond / before.perSecond), '%', 'throughput lost'),
      uncertainty: (200 * Math.hypot(before.error, during.error)) / before.perSecond,
    },
    line(
      during.writes.percentile(99) / before.writes.percentile(99),
      '×',
      'p99 of writes, against the usual',
    ),
    ...[0.25, 0.5, 0.75].flatMap((share) => {
      const told = forecasts.find(({ done }) => done >= share);
      if (told === undefined) return [];
      return line(
        100 * (told.leftMs / (endMs - told.atMs) - 1),
        '%',
        `error of the time left, at ${100 * share} %`,
      );
    }),
  ];
}

/** Runs the move and returns the time at which its completion was observed. */
async function reshard(
  client: ThemisClient,
  operation: Operation,
  from: number,
  to: number,
  watch?: Watch,
): Promise<number> {
  await client.request('POST', `/api/v1/reshard/${operation}`, {
    json: { from: `shard-${from}`, to: `shard-${to}` },
  });
  return untilBalanced(client, watch);
}

/** Moves the source shard's replica from a follower to the new node, which thereby receives all data. */
async function replaceFollower(cluster: ThemisCluster, by: number, watch: Watch): Promise<number> {
  const { client, nodes } = cluster;
  const leaders = [await cluster.leader(1), await cluster.leader(source)];
  const id = nodes.findIndex((node) => !leaders.includes(node)) + 1;
  const json = { type: 'replace', id, by };
  // The job outlives the request, which may fail when a leader is killed.
  const request = cluster.client.request('POST', '/api/admin/members', { json });
  await Promise.race([request, sleep(1000)]);
  request.catch(() => undefined);
  const endMs = await untilBalanced(client, watch);
  await cluster.retire(nodes[id - 1]!);
  return endMs;
}

async function untilBalanced(client: ThemisClient, watch: Watch | undefined): Promise<number> {
  for (let lastProblem; ; await sleep(250)) {
    const balance = await client.request<Balance>('GET', '/api/admin/rebalance');
    const { state, problem, replica_progress: copy } = balance;
    const progress = copy ? { ...copy, done: copy.bytes / copy.total_bytes } : balance.progress;
    const atMs = performance.now();
    if (state === 'balanced') return atMs;
    if (problem !== undefined && problem !== lastProblem)
      console.error(`  the move is held up: ${problem}`);
    lastProblem = problem;
    if (progress?.remaining_ms !== undefined)
      await watch?.({ done: progress.done, atMs, leftMs: progress.remaining_ms });
  }
}

async function killLeader(
  cluster: ThemisCluster,
  shard: number,
  forecast: Forecast,
): Promise<void> {
  const node = await cluster.leader(shard);
  const responses = await Promise.all(
    cluster.nodes.slice(0, 3).map(({ url }) => fetch(`${url}/readyz`)),
  );
  if (!responses.every(({ ok }) => ok))
    console.error(
      '  a node is still catching up, so writes may have to wait for it after the kill',
    );
  await node.kill();
  console.error(`  the leader of shard ${shard} was killed at ${percent(forecast)}`);
  node.start();
  await node.untilReady({ path: '/livez' });
}

/**
 * Each client repeatedly writes one of its own documents and reads it back. A wrong result aborts the
 * benchmark.
 */
async function trafficDuring(
  { ledger, clients, roundMs }: Load,
  period: Promise<unknown>,
): Promise<Traffic> {
  const writes = new Latencies();
  const failures: string[] = [];
  const bySecond: (number | undefined)[] = [];
  const beganMs = performance.now();
  let isOver = false;
  const loops = Array.from({ length: clients }, async (_, client) => {
    while (!isOver) {
      const n = client + clients * Math.floor(Math.random() * Math.floor(ledger.rows / clients));
      try {
        const startedMs = performance.now();
        await ledger.write(n);
        writes.add(performance.now() - startedMs);
        const second = Math.floor((performance.now() - beganMs) / 1000);
        bySecond[second] = (bySecond[second] ?? 0) + 1;
        await ledger.read(n);
        if (roundMs > 0) await sleep(Math.max(0, startedMs + roundMs - performance.now()));
      } catch (error) {
        if (!isThemisError(error)) throw error;
        failures.push(error.code);
      }
    }
  });
  await Promise.race([period, ...loops]).finally(() => (isOver = true));
  await Promise.all(loops);
  const seconds = (performance.now() - beganMs) / 1000;
  const error = standardError(
    Array.from({ length: Math.floor(seconds) }, (_, n) => bySecond[n] ?? 0),
  );
  return { perSecond: writes.count / seconds, error, writes, failures };
}

function trafficLine(when: string, { perSecond, writes, failures }: Traffic): Result {
  return {
    ...line(perSecond, 'writes/s', `${when} the move`),
    p50Ms: writes.percentile(50),
    p99Ms: writes.percentile(99),
    note: `longest pause ${writes.percentile(100).toFixed(0)} ms, ${failures.length} failed ${[...new Set(failures)].join(' ')}`,
  };
}

function line(value: number, unit: string, what: string): Result {
  return { system: 'ThemisDB', what, value, unit };
}

function percent({ done }: Forecast): string {
  return `${Math.round(100 * done)} %`;
}
