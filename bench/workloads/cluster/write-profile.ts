import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { cpuSecondsOf, mainThreadCpuSecondsOf } from '@themisdb/testing/server-process';
import {
  monotonicMicros,
  timeByPart,
  waiting,
  type TimeByPart,
} from '../../harness/cpu-profile.ts';
import { buildLoadProgram, runLoad } from '../../peers/load-program.ts';
import { startThemisCluster } from '../../harness/themis-cluster.ts';
import type { Workload, Result } from '../../harness/workload.ts';

const size = 256;
const clients = 64;

/**
 * Profiles the CPU cost of a replicated write on the leader and the followers, with 64 clients writing to the
 * leader.
 */
export const writeProfile: Workload = {
  name: 'write-profile',
  title: `processor time of a quorum-durable write of ${size} bytes, ${clients} clients at the leader`,
  async *run(context) {
    const reason = buildLoadProgram();
    if (reason !== undefined) {
      console.error(`  skipped: ${reason}`);
      return;
    }
    const folder = join(context.folder, 'profile');
    const profiles = (node: number): string => join(folder, `profile${node + 1}`);
    for (let node = 0; node < context.nodes; node++) mkdirSync(profiles(node), { recursive: true });
    const flags = (node: number): string[] => [
      '--conditions=themis-unbundled',
      '--cpu-prof',
      `--cpu-prof-dir=${profiles(node)}`,
    ];
    const cluster = await startThemisCluster(context, context.nodes, { nodeFlagsOf: flags });
    let load;
    let leader: number;
    try {
      const leading = await cluster.leader();
      leader = cluster.nodes.indexOf(leading);
      await cluster.createCollection('entries');
      const cpu = (): Cpu[] =>
        cluster.nodes.map(({ pid }) => ({
          all: cpuSecondsOf(pid!),
          main: mainThreadCpuSecondsOf(pid!),
        }));
      const endpoints = [leading.url.replace('http://', '')];
      // Warm up the JIT compiler first.
      await runLoad({ target: 'themis', endpoints, clients, seconds: 3, size });
      const [from, before] = [monotonicMicros(), cpu()];
      const report = await runLoad({
        target: 'themis',
        endpoints,
        clients,
        seconds: context.seconds,
        size,
      });
      load = {
        window: { from, to: monotonicMicros() },
        before,
        after: cpu(),
        writes: report.allWrites,
      };
    } finally {
      await cluster.stop();
    }
    const { window, before, after, writes } = load;
    const nodes = cluster.nodes.map((_, node) => {
      const [file] = readdirSync(profiles(node));
      return {
        parts: timeByPart(join(profiles(node), file!), window),
        allMicros: (after[node]!.all - before[node]!.all) * 1e6,
        mainMicros: (after[node]!.main - before[node]!.main) * 1e6,
      };
    });
    yield* resultsOf('leader', [nodes[leader]!], writes);
    yield* resultsOf(
      'followers, each',
      nodes.filter((_, node) => node !== leader),
      writes,
    );
  },
};

/** CPU times in seconds. */
interface Cpu {
  readonly all: number;
  readonly main: number;
}

interface NodeTimes {
  readonly parts: TimeByPart;
  /** Processor time of all threads, and of the main one. */
  readonly allMicros: number;
  readonly mainMicros: number;
}

function resultsOf(who: string, nodes: readonly NodeTimes[], writes: number): Result[] {
  if (nodes.length === 0) return [];
  const line = (part: string, micros: number): Result => ({
    system: 'ThemisDB',
    what: `${who}: ${part}`,
    value: micros / nodes.length / writes,
    unit: 'µs/write',
  });
  const all = nodes.reduce((sum, { allMicros }) => sum + allMicros, 0);
  const main = nodes.reduce((sum, { mainMicros }) => sum + mainMicros, 0);
  return [
    line('all threads', all),
    line('the main thread', main),
    ...[...sumOf(nodes)]
      .sort(([, a], [, b]) => b - a)
      .map(([part, micros]) => line(`of the main thread, ${part}`, micros)),
  ];
}

/** Divides the main threads' CPU time among components in proportion to the profile samples. */
function sumOf(nodes: readonly NodeTimes[]): TimeByPart {
  const sums = new Map<string, number>();
  for (const { parts, mainMicros } of nodes) {
    const working = [...parts].filter(([part]) => part !== waiting);
    const sampled = working.reduce((sum, [, micros]) => sum + micros, 0);
    for (const [part, micros] of working)
      sums.set(part, (sums.get(part) ?? 0) + (micros / sampled) * mainMicros);
  }
  return sums;
}
