import { fork, type ChildProcess } from 'node:child_process';
import type { SeedReport } from './tally.ts';
import type { Settings } from '../config/settings.ts';

/** Runs seeds in several child processes and reports each result as it arrives. */
export class SeedWorkers {
  readonly #processes: readonly ChildProcess[];
  readonly #waiting = new Map<ChildProcess, (report: SeedReport) => void>();

  constructor(count: number, file: URL) {
    this.#processes = Array.from({ length: count }, () => {
      // A larger young generation saves about a fifth of a simulation's time.
      const execArgv = [
        '--min-semi-space-size=32',
        '--max-semi-space-size=64',
        ...process.execArgv,
      ];
      const child = fork(file, { execArgv, serialization: 'advanced' });
      child.on('message', (report) => {
        const take = this.#waiting.get(child);
        this.#waiting.delete(child);
        take?.(report as SeedReport);
      });
      child.on('exit', (code) => {
        if (code !== 0) throw new Error(`a process that ran seeds ended with ${code}`);
      });
      return child;
    });
  }

  /** Runs all settings. The results arrive in no particular order. */
  async run(
    all: Iterable<Settings>,
    onReport: (report: SeedReport) => void,
    isRunning: () => boolean = () => true,
  ): Promise<void> {
    const iterator = all[Symbol.iterator]();
    const work = async (child: ChildProcess): Promise<void> => {
      while (isRunning()) {
        const next = iterator.next();
        if (next.done === true) return;
        onReport(await this.#runOn(child, next.value));
      }
    };
    await Promise.all(this.#processes.map(work));
  }

  /** Runs the same settings in two different processes. */
  async twice(settings: Settings): Promise<[SeedReport, SeedReport]> {
    const [first, second] = this.#processes;
    if (first === undefined || second === undefined)
      throw new TypeError('a double check needs two worker processes');
    return Promise.all([this.#runOn(first, settings), this.#runOn(second, settings)]);
  }

  close(): void {
    for (const child of this.#processes) child.disconnect();
  }

  #runOn(child: ChildProcess, settings: Settings): Promise<SeedReport> {
    return new Promise((resolve) => {
      this.#waiting.set(child, resolve);
      child.send(settings);
    });
  }
}
