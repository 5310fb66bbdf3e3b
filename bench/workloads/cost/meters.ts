import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, existsSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServerProcess } from '@themisdb/testing/server-process';

export type Counts = Record<string, number>;

/** Starts counting on all nodes, and returns the function that ends it. */
export type Meter = (
  nodes: readonly ServerProcess[],
  folder: string,
) => Promise<() => Promise<Counts>>;

function add(counts: Counts, name: string, amount = 1): void {
  counts[name] = (counts[name] ?? 0) + amount;
}

/** The options of Node.js with which a server loads `probe.ts`. */
export function probeFlags(folder: string): string[] {
  return [
    '--import',
    new URL(`probe.js?folder=${encodeURIComponent(folder)}`, import.meta.url).href,
  ];
}

/** A meter of `probe.ts`. */
export function probe(
  name: 'heap' | 'retained' | 'hooks' | 'calls',
): (nodes: readonly Pick<ServerProcess, 'pid'>[], folder: string) => ReturnType<Meter> {
  return async (nodes, folder) => {
    const ask = async (word: string): Promise<Counts> => {
      const counts: Counts = {};
      for (const { pid } of nodes) {
        const socket = connect(join(folder, `${pid}.probe`));
        socket.write(word);
        for (const entry of Object.entries(JSON.parse(await text(socket)) as Counts))
          add(counts, ...entry);
      }
      return counts;
    };
    await ask(name);
    return () => ask('end');
  };
}

const metricNames = new Map([
  ['themis_http_requests_total', 'requests'],
  ['themis_shard_calls_total', 'shard calls'],
  ['themis_shard_leadership_checks_total', 'leadership checks'],
  ['themis_owner_calls_total', 'owner calls'],
  ['themis_log_records_total', 'log records'],
  ['themis_log_syncs_total', 'log syncs'],
  ['themis_engine_gets_total', 'keys read'],
  ['themis_engine_operations_total', 'keys written'],
  ['themis_sql_parses_total', 'parses'],
  ['themis_query_plans_total', 'plans'],
  ['themis_query_programs_total', 'programs'],
  ['themis_query_operator_runs_total', 'operator runs'],
  ['themis_statement_repeats_total', 'repeats'],
  ['themis_lock_requests_total', 'lock requests'],
  ['themis_rocksdb_iterators_total', 'iterators'],
]);

export const metrics: Meter = async (nodes) => {
  const counts: Counts = {};
  const read = async (sign: number): Promise<Counts> => {
    for (const { url } of nodes) {
      const page = await (await fetch(`${url}/metrics`)).text();
      for (const [, metric, value] of page.matchAll(/^(\w+)(?:\{.*\})? (\S+)$/gm)) {
        const name = metricNames.get(metric!);
        if (name !== undefined) add(counts, name, sign * Number(value));
      }
    }
    return counts;
  };
  await read(-1);
  return () => read(1);
};

export const systemCalls: Meter = async (nodes, folder) => {
  const file = join(folder, 'strace');
  const strace = spawn('strace', [
    '-f',
    '-yy',
    '-s0',
    '-o',
    file,
    ...nodes.map(({ pid }) => `-p${pid}`),
  ]);
  await once(strace, 'spawn');
  let messages = '';
  strace.stderr.on('data', (chunk) => (messages += String(chunk)));
  while (messages.split('attached').length <= nodes.length) {
    if (strace.exitCode !== null) throw new Error(messages);
    await sleep(20);
  }
  return async () => {
    strace.kill('SIGINT');
    await once(strace, 'exit');
    return countCalls(readFileSync(file, 'latin1'), nodes);
  };
};

function countCalls(trace: string, nodes: readonly ServerProcess[]): Counts {
  const counts = {
    'system calls': 0,
    'hand-offs': 0,
    syncs: 0,
    'peer packets': 0,
    'file bytes': 0,
  };
  const clientPorts = nodes.map(({ url }) => new URL(url).port);
  for (const [, thread, call = '', fd, rest = ''] of trace.matchAll(/^(\d+) +(\w+)\((\d*)(.*)/gm)) {
    // The number of waits depends on the machine.
    if (!/^(futex|epoll|sched)/.test(call)) counts['system calls']++;
    if (/^f(data)?sync$/.test(call)) counts.syncs++;
    if (!/^(p?write|send)/.test(call)) continue;
    const port = /^<TCP:.*?:(\d+)->/.exec(rest)?.[1];
    if (port !== undefined && !clientPorts.includes(port)) counts['peer packets']++;
    // Another thread has finished a job, and wakes the event loop.
    if (rest.includes('eventfd') && nodes.every(({ pid }) => pid !== Number(thread)))
      counts['hand-offs']++;
    if (!nodes.some(({ dataFolder }) => rest.startsWith(`<${dataFolder}`))) continue;
    if (syncsEveryWrite(`/proc/${thread}/fdinfo/${fd}`)) counts.syncs++;
    // Larger writes are preallocation, flushes and compactions.
    const bytes = Number(/"\.*, (\d+)/.exec(rest)?.[1] ?? 0);
    if (bytes < 65_536) counts['file bytes'] += bytes;
  }
  return counts;
}

function syncsEveryWrite(infoPath: string): boolean {
  if (!existsSync(infoPath)) return false;
  const flags = /flags:\s*(\d+)/.exec(readFileSync(infoPath, 'latin1'))![1]!;
  return (Number.parseInt(flags, 8) & constants.O_DSYNC) !== 0;
}
