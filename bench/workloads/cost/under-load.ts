import { setTimeout as sleep } from 'node:timers/promises';
import { familyCpuSeconds } from '../../harness/cpu-time.ts';
import { median, sum } from '../../harness/percentiles.ts';
import { ours, type Context, type Result, type Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import { requestKinds, startLayout, warmUp, type Target } from './requests.ts';

const sdkRequests = ['get', 'put', 'unique', 'transfer'];

/**
 * Nine processes on a few cores cannot be compared with three. The control is therefore three independent clusters of
 * three nodes that run at the same time. They scale perfectly, and have the same processes, share of the CPU and
 * warm-up, and the same shards and clients for each node.
 */
export const scaleOut: Workload = {
  name: 'scale-out',
  title:
    'CPU time for a request on nine nodes, and on three clusters of three (a quarter of an hour)',
  defaults: { rounds: 3 },
  async *run(context) {
    const clusters = ['9x27', '3x9', '3x9', '3x9'].map((layout) => startLayout(context, layout));
    for await (const [name, rounds] of underLoad(context, clusters, sdkRequests)) {
      const skews = rounds.map(([nine]) => Math.max(...nine!) / (sum(nine!) / 9));
      const pairs = rounds.map(
        ([nine, ...threes]) => [sum(nine!), sum(threes.flat()) / 3] as const,
      );
      // Both figures come from the round with the median ratio.
      const [nine, value] = pairs.sort(([a, b], [c, d]) => a / b - c / d)[pairs.length >> 1]!;
      yield ours(name, nine, 'µs');
      yield { system: 'three clusters', what: name, value, unit: 'µs' };
      yield ours(`${name}, busiest node`, median(skews), '× mean');
    }
  },
};

export const shardCost: Workload = {
  name: 'shard-cost',
  title: 'CPU time of three nodes for a request, with eight shards and with one',
  defaults: { rounds: 3 },
  run(context) {
    const clusters = ['3x8', '3x1'].map((layout) =>
      startLayout(context, layout, { coalesces: true }),
    );
    return beside('one shard', underLoad(context, clusters, sdkRequests));
  },
};

export const sqlCost: Workload = {
  name: 'sql-cost',
  title: "CPU time for pgbench's lookup and for TPC-B, beside PostgreSQL",
  defaults: { rounds: 3 },
  run(context) {
    const postgres = mustStartPostgres(context).then(({ url, pid, stop }) => ({
      sqlUrl: url,
      pids: [pid],
      stop,
    }));
    return beside(
      'PostgreSQL',
      underLoad(context, [startLayout(context, '1x1'), postgres], ['select', 'tpcb']),
    );
  },
};

/** For each kind of request, its CPU time in microseconds by round, target and node. */
type Costs = AsyncIterable<[name: string, micros: number[][][]]>;

async function* beside(peer: string, costs: Costs): AsyncIterable<Result> {
  for await (const [what, rounds] of costs)
    for (const [n, system] of ['ThemisDB', peer].entries())
      yield { system, what, value: median(rounds.map((round) => sum(round[n]!))), unit: 'µs' };
}

/** Loads all targets at the same time, so that they share the machine's noise, and then stops them. */
async function* underLoad(
  context: Context,
  starting: readonly Promise<Target & { stop(): Promise<void> }>[],
  names: readonly string[],
): Costs {
  try {
    const targets = await Promise.all(starting);
    const kinds = requestKinds(context, names);
    await Promise.all(targets.map((target) => warmUp(target, kinds, context.warmUp)));
    for (const kind of kinds) {
      const measure = async (target: Target): Promise<number[]> => {
        const { pids } = target;
        const count = kind.count * Math.max(6, 2 * pids.length);
        const before = pids.map(familyCpuSeconds);
        await kind.send(target, count, kind.clients * pids.length);
        await sleep(200);
        return pids.map((pid, n) => (1e6 * (familyCpuSeconds(pid) - before[n]!)) / count);
      };
      const rounds = [];
      while (rounds.length < context.rounds) rounds.push(await Promise.all(targets.map(measure)));
      yield [kind.name, rounds];
    }
  } finally {
    await Promise.allSettled(starting.map(async (target) => (await target).stop()));
  }
}
