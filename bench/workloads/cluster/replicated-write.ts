import { join } from 'node:path';
import { cpuSecondsOf } from '@themisdb/testing/server-process';
import { startEtcd } from '@themisdb/testing/etcd-process';
import { buildLoadProgram, runLoad, type LoadOptions } from '../../peers/load-program.ts';
import { startThemisCluster } from '../../harness/themis-cluster.ts';
import type { Context, Workload, Result } from '../../harness/workload.ts';

const size = 256;
const clientCounts = [1, 16, 64];
/** Node.js compiles the hot code during the first seconds of load. */
const warmUp = { clients: 64, seconds: 8 };

/**
 * The same program (bench/peers/etcd-load) loads each system in turn, first through the leader and then
 * through all nodes. etcd is measured with both its gRPC client and its JSON gateway; gRPC is the
 * baseline.
 */
export const replicatedWrite: Workload = {
  name: 'replicated-write',
  title: `quorum-durable writes of ${size} bytes, new keys, each acknowledged after the fsync of a majority`,
  async *run(context) {
    const reason = buildLoadProgram();
    if (reason !== undefined) {
      console.error(`  skipped: ${reason}`);
      return;
    }
    for (const shards of context.shards) yield* measureThemis(context, shards);
    yield* measureEtcd(context);
  },
};

async function* measureThemis(context: Context, shards: number): AsyncIterable<Result> {
  const cluster = await startThemisCluster(context, context.nodes, { shards });
  try {
    const leader = await cluster.leader();
    await cluster.createCollection('entries');
    const hosts = cluster.nodes.map(({ url }) => url.replace('http://', ''));
    yield* measure(context, {
      system: shards === 1 ? 'ThemisDB' : `ThemisDB, ${shards} shards`,
      target: 'themis',
      leader: shards === 1 || context.nodes === 1 ? leader.url.replace('http://', '') : undefined,
      all: hosts,
      pids: cluster.nodes.map(({ pid }) => pid!),
    });
  } finally {
    await cluster.stop();
  }
}

async function* measureEtcd(context: Context): AsyncIterable<Result> {
  const etcd = await startEtcd(join(context.folder, 'etcd'), context.nodes);
  if (etcd === undefined) return;
  console.error(`  peer: etcd ${etcd.version}, ${context.nodes} members, fsync as it ships (on)`);
  try {
    const side = {
      leader: (await etcd.leader()).endpoint,
      all: etcd.members.map(({ endpoint }) => endpoint),
      pids: etcd.members.map(({ pid }) => pid),
    };
    yield* measure(context, { ...side, system: 'etcd', target: 'etcd' });
    yield* measure(context, { ...side, system: 'etcd JSON', target: 'gateway' });
  } finally {
    await etcd.stop();
  }
}

interface Side {
  readonly system: string;
  readonly target: LoadOptions['target'];
  /** Undefined if different nodes lead different shards. */
  readonly leader: string | undefined;
  readonly all: readonly string[];
  readonly pids: readonly number[];
}

async function* measure(context: Context, side: Side): AsyncIterable<Result> {
  const places: [string, readonly string[]][] = [];
  if (side.leader !== undefined) places.push(['at the leader', [side.leader]]);
  if (context.nodes > 1) places.push(['at all nodes', side.all]);
  await runLoad({ target: side.target, endpoints: side.all, ...warmUp, size });
  for (const [place, endpoints] of places) {
    for (const clients of clientCounts) {
      const before = cpuOf(side.pids);
      const { target } = side;
      const report = await runLoad({ target, endpoints, clients, seconds: context.seconds, size });
      const cpu = cpuOf(side.pids) - before;
      const per1000 = (seconds: number, writes: number): string =>
        ((seconds / writes) * 1000).toFixed(3);
      yield {
        system: side.system,
        what: `${clients} in flight ${place}`,
        value: report.writes / report.seconds,
        unit: 'writes/s',
        p50Ms: report.p50Ms,
        p99Ms: report.p99Ms,
        note: `CPU s per 1,000 writes: servers ${per1000(cpu, report.allWrites)}, client ${per1000(report.clientCpuSeconds, report.writes)}`,
      };
    }
  }
}

function cpuOf(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + cpuSecondsOf(pid), 0);
}
