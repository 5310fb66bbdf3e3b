import { AssertionError } from 'node:assert';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { ServerProcess } from '@themisdb/testing/server-process';

export interface Usage {
  readonly memoryMiB: number;
  readonly diskMiB: number;
  readonly openFiles: number;
}

/** The operations that ended in one interval, and the running nodes at its end. */
export interface Sample {
  readonly seconds: number;
  readonly operations: number;
  readonly failed: number;
  readonly p99Ms: number;
  readonly nodes: Readonly<Record<number, Usage>>;
}

export interface Failure {
  readonly seconds: number;
  readonly workload: string;
  readonly error: string;
  readonly isWrongResult: boolean;
}

/** Records the outcome of every operation, and the resources of the nodes. It reads /proc, so it needs Linux. */
export class Recorder {
  readonly samples: Sample[] = [];
  readonly failures: Failure[] = [];
  readonly events: { name: string; isPlanned: boolean; from: number; to: number }[] = [];
  readonly #startMs = performance.now();
  #latenciesMs: number[] = [];
  #failed = 0;

  get seconds(): number {
    return Math.round(performance.now() - this.#startMs) / 1000;
  }

  /** Runs an operation, and returns whether it succeeded. */
  async measure(workload: string, operation: () => Promise<unknown>): Promise<boolean> {
    const startMs = performance.now();
    try {
      await operation();
      return true;
    } catch (error) {
      const text = `${(error as { code?: string }).code}: ${(error as Error).message}`;
      const isWrongResult = error instanceof AssertionError;
      this.failures.push({ seconds: this.seconds, workload, error: text, isWrongResult });
      this.#failed++;
      this.log(`${workload} failed with ${text}`);
      return false;
    } finally {
      this.#latenciesMs.push(performance.now() - startMs);
    }
  }

  sample(nodes: ReadonlyMap<number, ServerProcess>): void {
    const latenciesMs = this.#latenciesMs.sort((a, b) => a - b);
    const running = [...nodes].filter(([, node]) => node.isRunning && !node.wasKilled);
    this.samples.push({
      seconds: this.seconds,
      operations: latenciesMs.length,
      failed: this.#failed,
      p99Ms: Math.round(latenciesMs[Math.floor(0.99 * latenciesMs.length)] ?? 0),
      nodes: Object.fromEntries(running.map(([id, node]) => [id, usageOf(node)])),
    });
    this.#latenciesMs = [];
    this.#failed = 0;
  }

  log(text: string): void {
    console.log(`${this.seconds.toFixed(0).padStart(5)} s  ${text}`);
  }
}

function usageOf({ pid, dataFolder }: ServerProcess): Usage {
  const residentKiB = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
  return {
    memoryMiB: Math.round(Number(residentKiB ?? 0) / 1024),
    diskMiB: Math.round(bytesIn(dataFolder) / 2 ** 20),
    openFiles: readdirSync(`/proc/${pid}/fd`).length,
  };
}

/** Files may be removed while they are counted. */
function bytesIn(path: string): number {
  try {
    const status = statSync(path);
    if (!status.isDirectory()) return status.blocks * 512;
    return readdirSync(path).reduce((sum, name) => sum + bytesIn(join(path, name)), 0);
  } catch {
    return 0;
  }
}
