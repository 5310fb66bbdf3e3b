// Runs a secured cluster under a mixed load, faults and maintenance. See ../README.md.
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { ThemisClient } from '@themisdb/client';
import { freePorts, ServerProcess } from '@themisdb/testing/server-process';
import { startTestS3 } from '../../../packages/backup/src/testing/s3-server.ts';
import { diskGrowthOf } from './disk-growth.ts';
import { events } from './events.ts';
import { plot } from './plot.ts';
import { Recorder } from './recorder.ts';
import { SecuredCluster } from './secured-cluster.ts';
import { workloads, type Workload } from './workloads.ts';

const { values } = parseArgs({ options: { minutes: { type: 'string', default: '60' } } });
const seconds = 60 * Number(values.minutes);
const folder = mkdtempSync(join(tmpdir(), 'themis-endurance-'));
const s3 = (await startTestS3()) ?? process.exit(2);
const cluster = await SecuredCluster.make(folder, s3);
const violations: string[] = [];
/** The exit code of `verify-shards` for replicas at different positions. */
const notCompared = 3;

/** Repeats a workload, and returns the rounds whose write was acknowledged. */
async function repeat(
  workload: Workload,
  client: ThemisClient,
  recorder: Recorder,
  signal: AbortSignal,
): Promise<number[]> {
  const acknowledged: number[] = [];
  for (let n = 0; !signal.aborted; n++, await sleep(workload.pauseMs)) {
    if (!(await recorder.measure(workload.name, () => workload.write(client, n)))) continue;
    acknowledged.push(n);
    await recorder.measure(workload.name, () => workload.read(client, n));
  }
  return acknowledged;
}

async function causeEvents(recorder: Recorder): Promise<void> {
  const until = (fraction: number): Promise<void> =>
    sleep(Math.max(0, 1000 * (fraction * seconds - recorder.seconds)));
  for (const event of events) {
    const { name, isPlanned } = event;
    await until(event.at);
    const from = recorder.seconds;
    recorder.log(name);
    await event
      .run(cluster, Math.max(5000, (1000 * seconds) / 120))
      .catch((error: unknown) => violations.push(`${name}: ${String(error)}`));
    recorder.events.push({ name, isPlanned, from, to: recorder.seconds });
    recorder.log(`${name}: done`);
  }
  // The run ends in the middle of a sampling interval, so that the last sample is not empty.
  await until(1 + 5 / seconds);
}

async function runLoad(client: ThemisClient): Promise<number[][]> {
  const recorder = new Recorder();
  const stop = new AbortController();
  const timer = setInterval(() => recorder.sample(cluster.nodes), 10_000);
  const load = Promise.all(workloads.map((one) => repeat(one, client, recorder, stop.signal)));
  await causeEvents(recorder);
  clearInterval(timer);
  recorder.sample(cluster.nodes);
  stop.abort();
  const acknowledged = await load;
  writeFileSync(join(folder, 'run.json'), JSON.stringify(recorder));
  writeFileSync(join(folder, 'run.svg'), plot(recorder));
  for (const { seconds: at, workload, error, isWrongResult } of recorder.failures) {
    // The margin is the time for which an SDK avoids a node that has failed.
    const isExcused = recorder.events.some((e) => !e.isPlanned && at >= e.from && at <= e.to + 5);
    if (isWrongResult || !isExcused) violations.push(`${workload} at ${at} s: ${error}`);
  }
  const operations = recorder.samples.reduce((sum, sample) => sum + sample.operations, 0);
  console.log(`${operations} operations, of which ${recorder.failures.length} failed`);
  const rounds = acknowledged[workloads.findIndex(({ name }) => name === 'queue')]!.length;
  const { grownMiB, unfreedMiB } = diskGrowthOf(recorder.samples, rounds);
  console.log(`the disks' use grew by ${grownMiB} MiB, while the queue removed ${unfreedMiB} MiB`);
  // A shorter run ends before the logs and the history have reached their sizes.
  if (seconds >= 3600 && grownMiB > unfreedMiB / 2) violations.push('the disks keep filling up');
  return acknowledged;
}

/** Returns what each workload has stored. */
async function contentsOf(client: ThemisClient): Promise<(readonly { n: number }[] | undefined)[]> {
  const contents = [];
  for (const workload of workloads) contents.push(await workload.stored?.(client));
  return contents;
}

/** Restores the latest backup into a new server, and returns its contents. */
async function restoredContents(token: string): ReturnType<typeof contentsOf> {
  const [port] = await freePorts(1);
  const config = { encryptionKeys: cluster.keysFile };
  const server = new ServerProcess({ folder: join(folder, 'restored'), port: port!, config });
  const flags = ['--data', server.dataFolder, '--passphrase-file', cluster.passphraseFile];
  console.log(await cluster.command(['restore', s3.address('shop'), ...flags]));
  const client = new ThemisClient({ url: server.url, auth: { token }, namespace: 'shop' });
  server.start();
  try {
    await server.untilReady();
    return await contentsOf(client);
  } finally {
    await Promise.all([client.close(), server.kill()]);
  }
}

/** Repeats a command while it has not compared all replicas, which a background write such as an expiry prevents. */
function conclusive(args: readonly string[], attempts = 10): Promise<string> {
  return cluster.command(args).catch((error: Error & { code?: number }) => {
    if (error.code !== notCompared || attempts === 1) throw error;
    return conclusive(args, attempts - 1);
  });
}

async function verify(client: ThemisClient, token: string, acknowledged: number[][]) {
  const contents = await contentsOf(client);
  for (const check of ['verify-shards --checksums', 'doctor', 'backup run', 'backup list'])
    await conclusive(check.split(' ')).then(console.log, (error: Error & { stdout: string }) =>
      violations.push(`${error.message} ${error.stdout}`),
    );
  await cluster.kill();
  const restored = await restoredContents(token);
  for (const [i, { name }] of workloads.entries()) {
    if (contents[i] === undefined) continue;
    const found = new Set(contents[i].map(({ n }) => n));
    const lost = acknowledged[i]!.filter((n) => !found.has(n));
    console.log(`${name}: ${acknowledged[i]!.length} acknowledged writes, ${lost.length} lost`);
    if (lost.length > 0) violations.push(`${name}: the writes ${lost.join()} are lost`);
    if (!isDeepStrictEqual(contents[i], restored[i]))
      violations.push(`${name}: the restored data differs`);
  }
}

try {
  console.log(`logs, data and the plot are in ${folder}`);
  await cluster.start();
  await cluster.command(['user', 'add', 'app', '--role', 'owner', '--namespace', 'shop']);
  const token = (await cluster.command(['key', 'add', '--user', 'app'])).trim();
  const client = cluster.client(token);
  for (const workload of workloads) await workload.prepare?.(client);
  const periods = ['--full-every', `${Math.ceil(seconds / 6)}s`, '--keep', `${seconds / 3}s`];
  await cluster.command(['backup', 'schedule', '--every', '30s', ...periods]);
  await verify(client, token, await runLoad(client));
  await client.close();
} finally {
  await cluster.kill();
  await Promise.all([cluster.network.close(), s3.close()]);
}
console.log([...violations, `${violations.length} violations`].join('\n'));
process.exitCode = violations.length === 0 ? 0 : 1;
