import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { cpus, tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Latencies, sum } from './percentiles.ts';

/** Describes the machine. Publish this description with every result. */
export async function describeMachine(): Promise<string> {
  const [cpu] = cpus();
  const processors = `${cpus().length} × ${cpu?.model.trim() ?? 'unknown processor'}`;
  return `${processors}${(await isIdle()) ? '' : ', not idle'}; ${Math.round(totalmem() / 2 ** 30)} GiB; Node ${process.version}; ${describeSync()}`;
}

/** Whether all programs together use less than a third of one processor. */
async function isIdle(): Promise<boolean> {
  const busyMs = (): number => sum(cpus().map(({ times }) => times.user + times.nice + times.sys));
  const before = busyMs();
  await sleep(900);
  return busyMs() - before < 300;
}

/** Measures fdatasync latency over 200 appends of 4 KiB. */
function describeSync(): string {
  const path = join(tmpdir(), `themis-sync-${process.pid}`);
  const file = openSync(path, 'w');
  const latencies = new Latencies();
  for (let i = 0; i < 200; i++) {
    const started = performance.now();
    writeSync(file, Buffer.alloc(4096, i), 0, 4096, i * 4096);
    fdatasyncSync(file);
    latencies.add(performance.now() - started);
  }
  closeSync(file);
  rmSync(path);
  return `fdatasync p50 ${latencies.percentile(50).toFixed(2)} ms, p99 ${latencies.percentile(99).toFixed(2)} ms`;
}
