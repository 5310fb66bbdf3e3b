// What an unchanged SQL application gets from more machines, if a load balancer spreads its connections evenly.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { familyCpuSeconds, threadCpuMs } from '../../../harness/cpu-time.ts';
import { median, sum } from '../../../harness/percentiles.ts';
import { psql, sqlUrlOf } from '../../../harness/programs.ts';
import { startThemisCluster, type ThemisCluster } from '../../../harness/themis-cluster.ts';
import { ours, type Context, type Result, type Workload } from '../../../harness/workload.ts';
import { mustStartPostgres } from '../../../peers/postgres.ts';
import { metrics } from '../../cost/meters.ts';
import { recordApplication, type RecordedApplication } from '../applications/recording.ts';
import { applications, install } from '../applications/schemas.ts';
import { geometricMean } from '../compare-queries.ts';
import {
  addShardKeys,
  createTables,
  joinPage,
  lookup,
  ormRequest,
  pagesOf,
  type Request,
  transactions,
  warehouseTransactions,
} from './requests.ts';
import { countRoundTrips } from './round-trips.ts';

interface Layout {
  readonly nodes: number;
  readonly shards: number;
  /** By default, the tables are whole. */
  readonly tables?: 'divided' | 'keyed';
}

const layouts: readonly Layout[] = [
  { nodes: 1, shards: 1 },
  { nodes: 3, shards: 1 },
  { nodes: 3, shards: 8 },
  { nodes: 3, shards: 8, tables: 'divided' },
  { nodes: 5, shards: 1 },
  { nodes: 9, shards: 10 },
  { nodes: 9, shards: 10, tables: 'keyed' },
];
const nameOf = ({ nodes, shards, tables }: Layout): string =>
  `${nodes}x${shards}${tables === undefined ? '' : `-${tables}`}`;
/** Counting takes long on many nodes, which must all be idle for each step. */
const countedNodesMax = 5;
/** Counting holds messages for a long time, and a node that suspects its peers sends further ones. */
const countingElectionMs = 5000;
/** The clients of a lookup are shared by all nodes. For other requests, each node has `--clients`, as a busy machine would. */
const lookupClients = 64;
const warmUpPasses = 2;

interface Server {
  readonly url: string;
  readonly pid: number;
}

/** The CPU time of each server for one request, in µs: that of all its threads, and that of its event loop. */
type Cost = Readonly<Record<'all' | 'loop', readonly number[]>>;
/** By the name of the request. */
type Costs = ReadonlyMap<string, Cost>;

export const clusterSql: Workload = {
  name: 'cluster-sql',
  title: 'round trips, CPU time and computed capacity of SQL on one to nine nodes',
  defaults: { clients: 30, rounds: 3, scale: 0.1, seconds: 3, warmUp: 6 },
  async *run(context) {
    const { only } = context;
    const chosen = layouts.filter((each) => only.includes(nameOf(each)));
    const wanted = chosen.length > 0 ? chosen : layouts;
    if (!only.includes('costs'))
      for (const layout of wanted)
        if (layout.nodes > 1 && layout.nodes <= countedNodesMax) yield* counts(layout, context);
    if (!only.includes('counts')) yield* costs(wanted, context);
  },
};

function start(
  { nodes, shards, tables }: Layout,
  context: Context,
  hasProxies = false,
): Promise<ThemisCluster> {
  const settings = {
    ...(tables === 'divided' && { 'cluster.wholeBytesMax': 0 }),
    ...(hasProxies && { 'cluster.electionMs': countingElectionMs }),
  };
  return startThemisCluster(context, nodes, { shards, settings, hasProxies });
}

async function* counts(layout: Layout, context: Context): AsyncGenerator<Result> {
  const { nodes } = layout;
  const cluster = await start(layout, context, true);
  const urls = cluster.nodes.map(sqlUrlOf);
  const connections = await connectTo(urls, nodes);
  const [writer] = await connectTo(urls, 1);
  try {
    await createTables(urls[0]!, nodes);
    let n = 0;
    const count = async (request: Request, what: string): Promise<Result[]> => {
      const medians: number[] = [];
      for (const [client, connection] of connections.entries()) {
        const send = (): Promise<unknown> => request.send(connection, client, n++);
        await send();
        const rounds: number[] = [];
        while (rounds.length < context.rounds) rounds.push(await countRoundTrips(cluster, send));
        medians.push(median(rounds));
      }
      const prefix = `${what} on ${nameOf(layout)}: round trips`;
      return [
        ours(`${prefix}, best node`, Math.min(...medians), ''),
        ours(`${prefix}, worst node`, Math.max(...medians), ''),
      ];
    };
    for (const request of [lookup, joinPage, ...transactions]) {
      yield* await count(request, request.name);
      if (!request.isWrite) continue;
      const syncs = await syncsOf(cluster, context, () => request.send(connections[0]!, 0, n++));
      yield ours(`${request.name} on ${nameOf(layout)}: syncs of all nodes`, syncs, '');
    }
    const writing = { isWanted: true };
    const write = async (): Promise<void> => {
      while (writing.isWanted) await ormRequest.send(writer!, nodes, n++);
    };
    const beside = count(joinPage, 'page beside a writer').finally(
      () => (writing.isWanted = false),
    );
    yield* (await Promise.all([beside, write()]))[0];
  } finally {
    await Promise.all([...connections, writer!].map((each) => each.end()));
    await cluster.stop();
  }
}

async function syncsOf(
  { nodes }: ThemisCluster,
  { folder, rounds }: Context,
  send: () => Promise<unknown>,
): Promise<number> {
  const all: number[] = [];
  while (all.length < rounds) {
    await sleep(200);
    const end = await metrics(nodes, folder);
    await send();
    await sleep(200);
    all.push((await end())['log syncs']!);
  }
  return median(all);
}

async function* costs(wanted: readonly Layout[], context: Context): AsyncGenerator<Result> {
  await install(join(context.inputs, 'applications'));
  const { application, peerCosts } = await measurePostgres(context);
  let lone: Costs | undefined;
  for (const layout of wanted) {
    const cluster = await start(layout, context);
    try {
      const servers = cluster.nodes.map((node) => ({ url: sqlUrlOf(node), pid: node.pid! }));
      const [{ url }, isKeyed] = [servers[0]!, layout.tables === 'keyed'];
      if (!isKeyed) await application.loadInto(url);
      await createTables(url, layout.nodes * context.clients);
      if (isKeyed) await addShardKeys(url);
      const requests = isKeyed ? warehouseTransactions : requestsOf(application);
      const measured = await measure(requests, context, servers, () => servers);
      if (layout.nodes === 1) lone = measured;
      yield* resultsOf(layout, measured, lone, peerCosts.get(layout.nodes));
    } finally {
      await cluster.stop();
    }
  }
}

function* resultsOf(
  layout: Layout,
  measured: Costs,
  lone: Costs | undefined,
  peer: Costs | undefined,
): Generator<Result> {
  const on = `on ${nameOf(layout)}`;
  for (const [name, { all }] of measured) {
    const what = `${name} ${on}: CPU time of all nodes`;
    yield ours(what, sum(all), 'µs');
    if (peer) yield { system: 'PostgreSQL', what, value: sum(peer.get(name)!.all), unit: 'µs' };
  }
  if (lone === undefined || layout.nodes === 1) return;
  // The busiest node limits a cluster in which each node has a machine of its own.
  const capacityOf = (name: string, threads: keyof Cost): number =>
    lone.get(name)![threads][0]! / Math.max(...measured.get(name)![threads]);
  const written = transactions.filter(({ name }) => measured.has(name));
  for (const [threads, what] of [
    ['all', 'computed capacity'],
    ['loop', 'capacity of the event loops'],
  ] as const) {
    for (const name of measured.keys())
      yield ours(`${name} ${on}: ${what} over one node`, capacityOf(name, threads), 'score');
    const mean = geometricMean(written.map(({ name }) => capacityOf(name, threads)));
    yield ours(`transactions ${on}: ${what} over one node`, mean, 'score');
  }
  if (!measured.has(lookup.name)) return;
  const lookupRatio = sum(measured.get(lookup.name)!.all) / lone.get(lookup.name)!.all[0]!;
  yield ours(`lookup ${on}: CPU time of all nodes over one node`, lookupRatio, '×');
}

function requestsOf({ statements }: RecordedApplication): Request[] {
  return [lookup, pagesOf(statements.flatMap(({ runs }) => runs)), ...transactions];
}

/** Measures a lone server, and then one with two standbys that apply each commit before it is acknowledged, and serve reads. */
async function measurePostgres(
  context: Context,
): Promise<{ application: RecordedApplication; peerCosts: Map<number, Costs> }> {
  const primary = await mustStartPostgres(context, ['jit=off']);
  try {
    const application = await recordApplication(applications[0]!, primary, context);
    const peerCosts = new Map<number, Costs>();
    if (context.noPostgres) return { application, peerCosts };
    await createTables(primary.url, context.clients);
    const requests = requestsOf(application);
    const options = { ...context, warmUp: 1 };
    peerCosts.set(1, await measure(requests, options, [primary], () => [primary]));
    const servers = [primary, await primary.addStandby(), await primary.addStandby()];
    await psql(
      primary.url,
      "ALTER SYSTEM SET synchronous_standby_names = 'FIRST 2 (*)'",
      'ALTER ROLE CURRENT_USER SET synchronous_commit = remote_apply',
      'SELECT pg_reload_conf()',
    );
    const targetsOf = ({ isWrite }: Request): Server[] => (isWrite ? [primary] : servers);
    peerCosts.set(3, await measure(requests, options, servers, targetsOf));
    return { application, peerCosts };
  } finally {
    await primary.stop();
  }
}

async function measure(
  requests: readonly Request[],
  { clients, warmUp, seconds }: Context,
  servers: readonly Server[],
  targetsOf: (request: Request) => readonly Server[],
): Promise<Costs> {
  const measured = new Map<string, Cost>();
  const cpuSeconds = (): Cost => ({
    all: servers.map(({ pid }) => familyCpuSeconds(pid)),
    loop: servers.map(({ pid }) => threadCpuMs(pid, pid) / 1000),
  });
  const sent = new Map<Request, number>();
  /** Runs until the busiest server has used so much CPU time, so that each is as warm as a lone one. */
  const run = async (request: Request, budgetSeconds: number): Promise<Cost> => {
    const urls = targetsOf(request).map(({ url }) => url);
    const connections = await connectTo(
      urls,
      request === lookup ? lookupClients : clients * urls.length,
    );
    try {
      const earlier = sent.get(request) ?? 0;
      // The first request of a connection prepares its statements.
      await Promise.all(connections.map((each, client) => request.send(each, client, earlier)));
      const first = earlier + 1;
      const before = cpuSeconds();
      const isSpent = (): boolean =>
        cpuSeconds().all.some((each, i) => each - before.all[i]! >= budgetSeconds);
      const count = await sendEvenly(request, connections, first, isSpent);
      sent.set(request, first + count);
      await sleep(300);
      const after = cpuSeconds();
      const micros = (threads: keyof Cost): number[] =>
        after[threads].map(
          (each, i) => (1e6 * (each - before[threads][i]!)) / (count * connections.length),
        );
      return { all: micros('all'), loop: micros('loop') };
    } finally {
      await Promise.all(connections.map((each) => each.end()));
    }
  };
  // Each kind of request warms code that the others use, and invalidates some that was compiled for them.
  for (let pass = 0; pass < warmUpPasses; pass++)
    for (const request of requests) await run(request, warmUp / warmUpPasses);
  for (const request of requests) measured.set(request.name, await run(request, seconds));
  return measured;
}

/** Sends equally many requests on each connection, although some nodes answer sooner. Returns that number. */
async function sendEvenly(
  request: Request,
  connections: readonly pg.Client[],
  first: number,
  isDone: () => boolean,
): Promise<number> {
  const perRound = request === lookup ? 50 : 5;
  let count = 0;
  for (; !isDone(); count += perRound) {
    const from = first + count;
    await Promise.all(
      connections.map(async (connection, client) => {
        for (let n = from; n < from + perRound; n++) await request.send(connection, client, n);
      }),
    );
  }
  return count;
}

function connectTo(urls: readonly string[], count: number): Promise<pg.Client[]> {
  return Promise.all(
    Array.from({ length: count }, async (_, n) => {
      const connection = new pg.Client(urls[n % urls.length]);
      await connection.connect();
      return connection;
    }),
  );
}
