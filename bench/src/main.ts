import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { tmpdir } from 'node:os';
import { describeMachine } from './machine.ts';
import { startPostgres } from './postgres.ts';
import { startThemis } from './themis.ts';
import type { ClusterWorkload, Result, Workload } from './workload.ts';
import { clientRouting } from './workloads/client-routing.ts';
import { w1 } from './workloads/w1-point-read.ts';
import { w2 } from './workloads/w2-durable-write.ts';
import { w3 } from './workloads/w3-import.ts';
import { w4 } from './workloads/w4-scan.ts';
import { w5 } from './workloads/w5-lookup.ts';
import { w6 } from './workloads/w6-join.ts';
import { geo } from './workloads/geo.ts';
import { w7 } from './workloads/w7-traversal.ts';
import { w8 } from './workloads/w8-vectors.ts';
import { w9 } from './workloads/w9-filtered-vectors.ts';
import { w10 } from './workloads/w10-text.ts';
import { w11 } from './workloads/w11-series.ts';
import { w12 } from './workloads/w12-replicated-write.ts';
import { w12Profile } from './workloads/w12-profile.ts';
import { w13 } from './workloads/w13-failover.ts';
import { w14, w14Node, w14Split } from './workloads/w14-move.ts';
import { w15 } from './workloads/w15-router.ts';
import { w16 } from './workloads/w16-big-data.ts';
import { processes } from './workloads/processes.ts';
import { shardScans } from './workloads/shard-scans.ts';

const workloads: readonly (Workload | ClusterWorkload)[] = [
  w1,
  w2,
  w3,
  w4,
  w5,
  w6,
  w7,
  w8,
  w9,
  w10,
  w11,
  clientRouting,
  geo,
  w12,
  w12Profile,
  w13,
  w14,
  w14Split,
  w14Node,
  w15,
  w16,
  shardScans,
  processes,
];

const peers: readonly string[] = ['PostgreSQL', 'etcd', 'VictoriaMetrics', 'tantivy'];

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      nodes: { type: 'string', default: '3' },
      shards: { type: 'string', default: '1,8' },
      processes: { type: 'string', default: '1,2' },
      megabytes: { type: 'string', default: '100' },
      'document-bytes': { type: 'string', default: '1000' },
      clients: { type: 'string', default: '16' },
      'kill-leaders': { type: 'boolean', default: false },
      load: { type: 'string' },
      rounds: { type: 'string', default: '10' },
      rows: { type: 'string', default: '1000000' },
      seconds: { type: 'string', default: '10' },
      folder: { type: 'string', default: tmpdir() },
      'no-postgres': { type: 'boolean', default: false },
    },
  });
  const unknown = positionals.filter((name) => !workloads.some((w) => w.name === name));
  if (unknown.length > 0) {
    console.error(
      `no workload ${unknown.join(', ')}; there are ${workloads.map((w) => w.name).join(', ')}`,
    );
    process.exit(2);
  }
  const chosen = workloads.filter((w) => positionals.length === 0 || positionals.includes(w.name));
  const folder = mkdtempSync(join(values.folder, 'themis-bench-'));
  const seconds = Number(values.seconds);
  try {
    for (const line of describeMachine(folder)) console.log(line);
    const sharing = chosen.filter((workload) => 'run' in workload);
    if (sharing.length > 0) {
      const hasPostgres = !values['no-postgres'];
      await runSharing(sharing, { folder, seconds, rows: Number(values.rows), hasPostgres });
    }
    const context = {
      folder,
      seconds,
      nodes: Number(values.nodes),
      rounds: Number(values.rounds),
      rows: Number(values.rows),
      shards: values.shards.split(',').map(Number),
      processes: values.processes.split(',').map(Number),
      megabytes: Number(values.megabytes),
      documentBytes: Number(values['document-bytes']),
      clients: Number(values.clients),
      loadShare: values.load === undefined ? undefined : Number(values.load),
      killsLeaders: values['kill-leaders'],
    };
    for (const workload of chosen.filter((one) => 'runClusters' in one)) {
      console.log(`\n${workload.name}: ${workload.title}`);
      print(await workload.runClusters(context));
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

interface SharedOptions {
  readonly folder: string;
  readonly seconds: number;
  readonly rows: number;
  readonly hasPostgres: boolean;
}

/** Runs workloads that share one ThemisDB server and one PostgreSQL server. */
async function runSharing(workloads: readonly Workload[], options: SharedOptions): Promise<void> {
  const { folder, rows } = options;
  const postgres = options.hasPostgres ? await startPostgres(join(folder, 'postgres')) : undefined;
  const themis = await startThemis(join(folder, 'themis'));
  try {
    console.log(
      `peer: ${postgres === undefined ? 'none' : `PostgreSQL ${postgres.version}, jsonb`}; large collection: ${rows} documents of about 250 bytes`,
    );
    for (const workload of workloads) {
      console.log(`\n${workload.name}: ${workload.title}`);
      print(await workload.run({ ...options, themis, postgres }));
    }
  } finally {
    await themis.stop();
    await postgres?.stop();
  }
}

function print(results: readonly Result[]): void {
  for (const result of results) {
    const rival = results.find(
      (r) =>
        peers.includes(r.system) &&
        (r.what === result.what || results.every((x) => x === r || x.system !== r.system)),
    );
    const ratio =
      rival === undefined || rival === result
        ? ''
        : `  ${(result.value / rival.value).toFixed(2)}× ${rival.system}`;
    const latency =
      result.p50Ms === undefined
        ? ''
        : `  p50 ${result.p50Ms.toFixed(2)} ms  p99 ${result.p99Ms!.toFixed(2)} ms`;
    const cpu = result.cpuMs ? `  cpu ${result.cpuMs.toFixed(2)} ms` : '';
    console.log(
      `  ${result.system.padEnd(15)} ${format(result.value).padStart(10)} ${result.unit.padEnd(9)}${latency}${cpu}${ratio}   ${result.what}${result.note === undefined ? '' : `   ${result.note}`}`,
    );
  }
}

function format(value: number): string {
  return value.toLocaleString('en', {
    maximumFractionDigits: value < 10 ? 2 : value < 100 ? 1 : 0,
  });
}

await main();
