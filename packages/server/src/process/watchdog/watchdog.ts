import { Worker } from 'node:worker_threads';
import type { Log } from '@themisdb/base';
import type { QueryEngineOptions } from '@themisdb/query';
import type { ServerConfig } from '../../config/server-config.ts';
import { blockingReadFlag } from '../../env/blocking-reads.ts';
import { Pulse } from './pulse.ts';
import type { WatchdogData } from './worker.ts';

const beatMs = 250;

/** Monitors the creating thread's event loop from a worker thread. */
export class Watchdog {
  readonly #config: ServerConfig;
  readonly #log: Log;
  readonly #pulse = new Pulse();
  #timer: NodeJS.Timeout | undefined;
  #worker: Worker | undefined;

  constructor(config: ServerConfig, log: Log) {
    this.#config = config;
    this.#log = log;
  }

  readonly onTimeSlice: QueryEngineOptions['onTimeSlice'] = (query) => this.#pulse.setQuery(query);

  start(): void {
    const { limits, logLevel } = this.#config;
    const workerData: WatchdogData = {
      memory: this.#pulse.memory,
      stallMs: limits.stallMs,
      diskStallMs: limits.diskStallMs,
      blockingReadFlag,
      logLevel,
    };
    const isSource = import.meta.url.endsWith('.ts');
    const file = new URL(isSource ? './worker.ts' : './worker.js', import.meta.url);
    this.#worker = new Worker(file, { workerData });
    this.#worker.unref();
    this.#worker.on('error', (error) => {
      this.#log.write('error', 'the watchdog failed; the server continues without it', { error });
    });
    this.#timer = setInterval(() => this.#pulse.beat(), beatMs).unref();
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#worker?.terminate();
  }
}
