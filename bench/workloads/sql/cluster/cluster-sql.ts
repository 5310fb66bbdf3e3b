// What an unchanged SQL application gets from more machines, if a load balancer spreads its connections evenly.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { median, sum } from '../../../harness/percentiles.ts';
import { psql, sqlUrlOf } from '../../../harness/programs.ts';
import { startThemisCluster, type ThemisCluster } from '../../../harness/themis-cluster.ts';
import { ours, type Context, type Result, type Workload } from '../../../harness/workload.ts';
import { mustStartPostgres } from '../../../peers/postgres.ts';
import { metrics, probeFlags } from '../../cost/meters.ts';
import { recordApplication, type RecordedApplication } from '../applications/recording.ts';
import { applications, install } from '../applications/schemas.ts';
import { geometricMean } from '../compare-queries.ts';
import { connectTo, Load, type Costs, type Server } from './load.ts';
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

const loneLayout: Layout = { nodes: 1, shards: 1 };
const layouts: readonly Layout[] = [
  { nodes: 3, shards: 1 },
  { nodes: 3, shards: 8 },
  { nodes: 3, shards: 8, tables: 'divided' },
  { nodes: 5, shards: 1 },
  { nodes: 9, shards: 10 },
  { nodes: 9, shards: 10, tables: 'keyed' },
];
const nameOf = ({ nodes, shards, tables }: Layout): string =>
  `${nodes}x${shards}${tables === undefined ? '' : `-${tables}`}`;
/** On more nodes, counting round trips takes too long, and so do transactions that all have one leader. */
const fewNodes = 5;
/** A node that has been idle for minutes has shrunk its heap, and has lost some of its optimized code. */
const wakingSeconds = 1;
/** Counting holds messages for a long time, and a node that suspects its peers sends further ones. */
const countingElectionMs = 5000;
const [peerWarmUp, peerSeconds] = [1, 2];

interface Measured {
  readonly time: Costs;
  readonly calls: Costs;
}

interface Compared extends Measured {
  readonly loneTime: Costs;
}

export const clusterSql: Workload = {
  name: 'cluster-sql',
  title: 'round trips, CPU time and computed capacity of SQL on one to nine nodes',
  defaults: { clients: 30, rounds: 5, scale: 0.1, seconds: 3, warmUp: 6 },
  async *run(context) {
    const { only } = context;
    const chosen = layouts.filter((each) => only.includes(nameOf(each)));
    const wanted = chosen.length > 0 ? chosen : layouts;
    if (!only.includes('costs'))
      for (const layout of wanted) if (layout.nodes <= fewNodes) yield* counts(layout, context);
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
  const nodeFlagsOf = (): string[] => probeFlags(context.folder);
  return startThemisCluster(context, nodes, { shards, settings, hasProxies, nodeFlagsOf });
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
  const requests = requestsOf(application);
  const node = await start(loneLayout, context);
  try {
    const lone = await fill(node, loneLayout, application, context);
    await lone.warmUp(requests, context.warmUp);
    yield* timesOf(loneLayout, await lone.time(requests, context.seconds), peerCosts.get(1));
    const clusters = new Map<Layout, Compared>();
    for (const layout of wanted) {
      const compared = await compare(layout, lone, application, context);
      clusters.set(layout, compared);
      yield* timesOf(layout, compared.time, peerCosts.get(layout.nodes));
    }
    const calls = await lone.calls(requests);
    for (const [layout, compared] of clusters)
      yield* capacitiesOf(layout, compared, { time: compared.loneTime, calls });
  } finally {
    await node.stop();
  }
}

async function fill(
  cluster: ThemisCluster,
  { nodes, tables }: Layout,
  application: RecordedApplication,
  context: Context,
): Promise<Load> {
  const servers = cluster.nodes.map((node) => ({ url: sqlUrlOf(node), pid: node.pid! }));
  const { url } = servers[0]!;
  if (tables !== 'keyed') await application.loadInto(url);
  await createTables(url, nodes * context.clients);
  if (tables === 'keyed') await addShardKeys(url);
  return new Load(servers, context);
}

/** The speed of a shared machine drifts, so the lone node is timed just before and after the cluster, for each request. */
async function compare(
  layout: Layout,
  lone: Load,
  application: RecordedApplication,
  context: Context,
): Promise<Compared> {
  const requests =
    layout.tables === 'keyed'
      ? warehouseTransactions
      : requestsOf(application).filter(({ isWrite }) => !isWrite || layout.nodes <= fewNodes);
  const cluster = await start(layout, context);
  try {
    const load = await fill(cluster, layout, application, context);
    await load.warmUp(requests, context.warmUp);
    await lone.time(requests, wakingSeconds);
    const time = new Map<string, readonly number[]>();
    const loneTime = new Map<string, readonly number[]>();
    for (const request of requests) {
      const timeOn = async (servers: Load): Promise<readonly number[]> =>
        (await servers.time([request], context.seconds)).get(request.name)!;
      const before = await timeOn(lone);
      time.set(request.name, await timeOn(load));
      loneTime.set(request.name, [geometricMean([...before, ...(await timeOn(lone))])]);
    }
    return { time, loneTime, calls: await load.calls(requests) };
  } finally {
    await cluster.stop();
  }
}

function* timesOf(layout: Layout, time: Costs, peer: Costs | undefined): Generator<Result> {
  for (const [name, cost] of time) {
    const what = `${name} on ${nameOf(layout)}: CPU time of all nodes`;
    yield ours(what, sum(cost), 'µs');
    if (peer) yield { system: 'PostgreSQL', what, value: sum(peer.get(name)!), unit: 'µs' };
  }
}

function* capacitiesOf(layout: Layout, measured: Measured, lone: Measured): Generator<Result> {
  const on = `on ${nameOf(layout)}`;
  const written = transactions.filter(({ name }) => measured.time.has(name));
  for (const [measure, capacity, total] of [
    ['time', 'computed capacity', 'CPU time'],
    ['calls', 'capacity by calls', 'calls'],
  ] as const) {
    const [costs, loneCosts] = [measured[measure], lone[measure]];
    // The busiest node limits a cluster in which each node has a machine of its own.
    const capacityOf = (name: string): number =>
      loneCosts.get(name)![0]! / Math.max(...costs.get(name)!);
    for (const name of costs.keys())
      yield ours(`${name} ${on}: ${capacity} over one node`, capacityOf(name), 'score');
    if (written.length > 0) {
      const mean = geometricMean(written.map(({ name }) => capacityOf(name)));
      yield ours(`transactions ${on}: ${capacity} over one node`, mean, 'score');
    }
    if (!costs.has(lookup.name)) continue;
    const ratio = sum(costs.get(lookup.name)!) / loneCosts.get(lookup.name)![0]!;
    yield ours(`lookup ${on}: ${total} of all nodes over one node`, ratio, '×');
  }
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
    const timeOf = async (load: Load): Promise<Costs> => {
      await load.warmUp(requests, peerWarmUp);
      return await load.time(requests, peerSeconds);
    };
    peerCosts.set(1, await timeOf(new Load([primary], context)));
    const servers = [primary, await primary.addStandby(), await primary.addStandby()];
    await psql(
      primary.url,
      "ALTER SYSTEM SET synchronous_standby_names = 'FIRST 2 (*)'",
      'ALTER ROLE CURRENT_USER SET synchronous_commit = remote_apply',
      'SELECT pg_reload_conf()',
    );
    const targetsOf = ({ isWrite }: Request): Server[] => (isWrite ? [primary] : servers);
    peerCosts.set(3, await timeOf(new Load(servers, context, targetsOf)));
    return { application, peerCosts };
  } finally {
    await primary.stop();
  }
}
