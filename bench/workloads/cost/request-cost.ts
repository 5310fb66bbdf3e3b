import { setTimeout as sleep } from 'node:timers/promises';
import { ours, type Context, type Result, type Workload } from '../../harness/workload.ts';
import { countEmbedded, countProtocols } from './entry-points.ts';
import { metrics, probe, probeFlags, systemCalls, type Counts, type Meter } from './meters.ts';
import { requestKinds, startLayout, warmUp, type RequestKind } from './requests.ts';

const layouts = {
  '1x1': ['select', 'tpcb'],
  '3x1': ['put'],
  '3x8': ['get', 'put', 'unique', 'transfer'],
};

/** The upper limits for one request or row. docs/internals/request-path.md explains them. */
const limits: Readonly<Record<string, Counts>> = {
  'select on 1x1': { promises: 0.1, 'heap kB': 10, 'hand-offs': 0.1, 'system calls': 2.1 },
  'tpcb on 1x1': { promises: 60, 'heap kB': 182, 'hand-offs': 1.5, 'keys written': 8 },
  'put on 3x1': {
    promises: 50,
    'heap kB': 180,
    'hand-offs': 4.5,
    'keys written': 11,
    'peer packets': 5.5,
    'file bytes': 3500,
  },
  'put on 3x8': {
    promises: 50,
    'heap kB': 160,
    'hand-offs': 4.2,
    'keys written': 11,
    'peer packets': 5.5,
    'file bytes': 3500,
  },
  'unique on 3x8': {
    promises: 160,
    'heap kB': 400,
    'hand-offs': 8,
    'keys written': 23,
    'peer packets': 13,
    requests: 1.1,
  },
  'transfer on 3x8': {
    promises: 400,
    'heap kB': 650,
    'hand-offs': 9,
    'keys written': 35,
    'peer packets': 25,
    requests: 4.2,
  },
  'read through pg': { 'heap kB': 18, 'old bytes': 600 },
  'read through pg with literals': { 'heap kB': 20, 'old bytes': 600 },
  'read through SDK': { 'heap kB': 42, 'old bytes': 600 },
  'read through HTTP': { 'heap kB': 44, 'old bytes': 600 },
  'read through GraphQL': { 'heap kB': 54, 'old bytes': 600 },
  // A bare HTTP/2 server of Node.js has 1,500 old bytes.
  'read through gRPC': { 'heap kB': 70, 'old bytes': 2900 },
  'read through db.sql': { 'heap kB': 20, 'old bytes': 600, calls: 1200 },
  'row of a long result': { 'heap kB': 1.2, calls: 180 },
  'update in a loop': { 'heap kB': 24.5, calls: 1650 },
  'row of a batch': { 'heap kB': 20, calls: 1950, 'keys written': 6.1 },
  'repeated batch': { parses: 0 },
  '50 simultaneous first runs': { plans: 1 },
};

/**
 * Requests are sent one at a time, so that batching hides nothing. Every count is the sum over all nodes, less what
 * the idle cluster does in the same time. Work that timers start inflates the counts on a busy machine.
 */
export const requestCost: Workload = {
  name: 'request-cost',
  title: 'promises, allocation, keys, packets and syncs for one request (needs strace and pgbench)',
  defaults: { warmUp: 2 },
  async *run(context) {
    let [checked, missed] = [0, 0];
    for await (const [request, counts] of countAll(context))
      yield* Object.entries(counts).map(([name, value]): Result => {
        const [what, limit] = [`${request}: ${name}`, limits[request]?.[name]];
        if (limit === undefined) return ours(what, value, '');
        checked++;
        if (value > limit) missed++;
        return ours(what, value, '', `limit ${limit}${value > limit ? ', MISSED' : ''}`);
      });
    yield ours('counts above their limit', missed, `of ${checked}`);
  },
};

const entryPoints = { protocols: countProtocols, embedded: countEmbedded };

async function* countAll(context: Context): AsyncIterable<[request: string, Counts]> {
  const isAll = context.only.length === 0;
  const only = context.only.filter((name) => !(name in entryPoints));
  for (const [layout, names] of isAll || only.length > 0 ? Object.entries(layouts) : []) {
    const kinds = requestKinds({ ...context, only }, names);
    if (kinds.length > 0) yield* countOn(context, layout, kinds);
  }
  for (const [name, count] of Object.entries(entryPoints))
    if (isAll || context.only.includes(name)) yield* count(context);
}

async function* countOn(
  context: Context,
  layout: string,
  kinds: readonly RequestKind[],
): AsyncIterable<[request: string, Counts]> {
  const cluster = await startLayout(context, layout, {
    nodeFlagsOf: () => probeFlags(context.folder),
  });
  const { nodes } = cluster;
  try {
    await warmUp(cluster, kinds, context.warmUp * (nodes.length === 1 ? 2 : 1));
    // The hooks make V8 allocate more from then on, so they come last.
    for (const meter of [probe('heap'), metrics, systemCalls, probe('hooks')])
      for (const kind of kinds) {
        const count = Math.ceil(kind.count / (meter === systemCalls ? 4 : 2));
        const during = (work: () => Promise<unknown>): Promise<Sample> =>
          sample(meter(nodes, context.folder), work);
        const idle = async (): Promise<Sample> =>
          meter === metrics ? { ms: 1, counts: {} } : await during(() => sleep(700));
        const [before, busy, after] = [
          await idle(),
          await during(() => kind.send(cluster, count, 1)),
          await idle(),
        ];
        const counts: Counts = {};
        for (const [name, amount] of Object.entries(busy.counts)) {
          const idleRate = Math.min(
            ...[before, after].map((each) => (each.counts[name] ?? 0) / each.ms),
          );
          counts[name] = Math.max(0, amount - idleRate * busy.ms) / count;
        }
        const request = `${kind.name} on ${layout}`;
        if (limits[request]?.['keys written'] !== undefined)
          mustShowWrite(request, counts, nodes.length);
        yield [request, counts];
      }
  } finally {
    await cluster.stop();
  }
}

interface Sample {
  readonly ms: number;
  readonly counts: Counts;
}

async function sample(starting: ReturnType<Meter>, work: () => Promise<unknown>): Promise<Sample> {
  const end = await starting;
  const startMs = performance.now();
  await work();
  // Deferred work belongs to the requests.
  await sleep(300);
  return { ms: performance.now() - startMs, counts: await end() };
}

/** Low counts mean nothing unless the meters saw the write, and saw a majority sync it. */
function mustShowWrite(request: string, counts: Counts, nodes: number): void {
  const { syncs = Infinity, 'keys written': keys = Infinity } = counts;
  if (syncs < 0.9 * Math.ceil(nodes / 2) || keys < 1)
    throw new Error(`${request}: too few syncs or keys in ${JSON.stringify(counts)}`);
}
