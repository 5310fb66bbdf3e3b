import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { cpus, tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { Latencies } from './percentiles.ts';

/** Describes the machine. Publish this description with every result. */
export function describeMachine(): string {
  const [cpu] = cpus();
  const processors = `${cpus().length} × ${cpu?.model.trim() ?? 'unknown processor'}`;
  return `${processors}; ${Math.round(totalmem() / 2 ** 30)} GiB; Node ${process.version}; ${describeSync()}`;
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
