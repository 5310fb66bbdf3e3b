import { execFileSync, spawn } from 'node:child_process';
import { closeSync, existsSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TrialRunner } from './trial-runner.ts';
import { ROOT, type Workspace } from './workspace.ts';

/** The inputs of every trial: the folder of etcd's library and the recorded scenarios. */
export interface Material {
  readonly library: string;
  readonly traces: string;
  remove(): void;
}

/** Records the generator's scenarios, so that all trials use the same ones and do not need Go. */
export function recordMaterial(library: string, generator: string, count: number): Material {
  const dir = mkdtempSync(join(tmpdir(), 'raft-traces-'));
  const traces = join(dir, 'traces');
  const file = openSync(traces, 'w');
  execFileSync(generator, ['-from', '1', '-count', String(count)], {
    stdio: ['ignore', file, 'inherit'],
  });
  closeSync(file);
  return { library, traces, remove: () => rmSync(dir, { recursive: true, force: true }) };
}

/** `equal` means that the mutant survived. Any other verdict means that it was caught. */
export type Verdict = 'equal' | 'differs' | 'time-out' | 'not run';

export interface TrialVerdict {
  readonly g1: Verdict;
  readonly g3: Verdict;
  readonly scenarios: number;
}

/** The CPU limit for one test run. An unchanged core needs a fraction of it. */
const TESTS_CPU_SECONDS = 15;
/** The wall clock limit, for tests that hang without using CPU. */
const TESTS_TIMEOUT_MS = 180_000;

/** Runs the conformance gates against the Raft core in one workspace. */
export class Gates {
  readonly #dir: string;
  readonly #trials: TrialRunner;

  constructor(workspace: Workspace, material: Material) {
    this.#dir = workspace.dir;
    this.#trials = new TrialRunner(workspace, material);
  }

  /**
   * Runs gates G1 and G3 on the mutated core. In mode `first`, stops at the first gate that detects the
   * mutation.
   */
  async tryGates(mode: 'all' | 'first'): Promise<TrialVerdict> {
    const outcome = await this.#trials.run(mode);
    if (outcome === 'time-out') return { g1: 'time-out', g3: 'time-out', scenarios: 0 };
    // The mutated core crashed the process.
    if (outcome === 'crashed') return { g1: 'differs', g3: 'differs', scenarios: 0 };
    const verdict = (isEqual: boolean | undefined): Verdict => {
      if (isEqual === undefined) return 'not run';
      return isEqual ? 'equal' : 'differs';
    };
    const { g1, g3, scenarios } = outcome;
    return { g1: verdict(g1), g3: verdict(g3), scenarios };
  }

  /** Runs the tests of `packages/raft` on the mutated core, starting with the tests of `changedFile`. */
  async tryTests(changedFile?: string): Promise<Verdict> {
    const own = `packages/raft/src/${changedFile?.replace(/\.ts$/, '.')}`;
    if (changedFile !== undefined && existsSync(join(this.#dir, `${own}test.ts`))) {
      const verdict = await this.#vitest(own);
      if (verdict !== 'equal') return verdict;
    }
    return this.#vitest('packages/raft/src');
  }

  #vitest(filter: string): Promise<Verdict> {
    const vitest = join(ROOT, 'node_modules', 'vitest', 'vitest.mjs');
    // Run all files in one process, to avoid loading the same modules repeatedly.
    const options = ['--bail', '1', '--no-isolate', '--maxWorkers', '1'];
    const limited = `ulimit -t ${TESTS_CPU_SECONDS}; exec "$0" "$@"`;
    const args = ['-c', limited, process.execPath, vitest, 'run', ...options, filter];
    return new Promise((resolve, reject) => {
      // Use a separate process group, so that a timeout also kills the grandchildren.
      const child = spawn('sh', args, { cwd: this.#dir, stdio: 'ignore', detached: true });
      const timer = setTimeout(() => {
        if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
      }, TESTS_TIMEOUT_MS);
      child.on('error', reject);
      child.on('close', (code, signal) => {
        clearTimeout(timer);
        if (signal !== null) resolve('time-out');
        else resolve(code === 0 ? 'equal' : 'differs');
      });
    });
  }

  /** Checks that the unchanged core passes. Otherwise a broken gate would appear to catch every mutant. */
  async checkUnchanged(): Promise<void> {
    const { g1, g3 } = await this.tryGates('all');
    const tests = await this.tryTests();
    if (g1 === 'equal' && g3 === 'equal' && tests === 'equal') return;
    throw new Error(`the core as it is does not pass: G1 ${g1}, G3 ${g3}, tests ${tests}`);
  }

  close(): void {
    this.#trials.close();
  }
}
