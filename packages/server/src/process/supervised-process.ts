import cluster, { type Worker } from 'node:cluster';
import { fileURLToPath } from 'node:url';
import type { Log } from '@themisdb/base';
import { errorFromBody, themisError } from '@themisdb/protocol';
import type { Command, Report, StartCommand } from './messages.ts';

const restartMsMin = 100;
/** The maximum restart delay. The backoff is reset after a process has run for this long. */
const restartMsMax = 30_000;

const program = new URL(
  import.meta.url.endsWith('.ts') ? './child.ts' : './child.js',
  import.meta.url,
);

/**
 * One child process of a node. After its first successful start, it is restarted on exit with
 * exponential backoff.
 */
export class SupervisedProcess {
  readonly #log: Log;
  #command: StartCommand;
  #worker!: Worker;
  /** Resolves when the current process exits, with an error unless it shut down cleanly. */
  #ended!: Promise<Error | undefined>;
  #isServing = false;
  #isStopping = false;
  #restart: NodeJS.Timeout | undefined;
  #restartMs = restartMsMin;

  constructor(command: StartCommand, log: Log) {
    this.#command = command;
    this.#log = log;
  }

  /** Resolves when the process is serving; rejects if it exits before that. */
  async start(): Promise<void> {
    this.#fork();
    const failure = await this.#until('serving');
    if (failure !== undefined) throw failure;
    void this.#restartAtEnd();
  }

  reload(config: StartCommand['config']): void {
    this.#command = { ...this.#command, config };
    if (this.#isServing) this.#send({ type: 'reload', config });
  }

  /**
   * Resolves when the process has finished its clients' requests. It keeps serving the other processes
   * until `close`.
   */
  async drain(graceMs: number): Promise<void> {
    this.#isStopping = true;
    clearTimeout(this.#restart);
    if (this.#isServing) this.#send({ type: 'drain', graceMs });
    else this.kill();
    await this.#until('drained');
  }

  /** Resolves when the process has exited, with an error if it could not close its data. */
  async close(): Promise<Error | undefined> {
    const wasServing = this.#isServing;
    this.#send({ type: 'close' });
    const failure = await this.#ended;
    return wasServing ? failure : undefined;
  }

  kill(): void {
    this.#worker.process.kill('SIGKILL');
  }

  #fork(): void {
    cluster.setupPrimary({ exec: fileURLToPath(program), args: [`node ${this.#node}`] });
    let failure: Error | undefined;
    this.#worker = cluster.fork().on('error', (error) => (failure ??= error));
    this.#worker.on('message', (report: Report) => {
      if (report.type === 'loaded') this.#send(this.#command);
      if (report.type === 'failed') failure = errorFromBody(report.error);
      if (report.type !== 'serving') return;
      this.#isServing = true;
      // The settings may have been reloaded while the process was starting.
      this.reload(this.#command.config);
    });
    this.#ended = new Promise((resolve) => {
      this.#worker.process.once('close', (code, signal) => {
        this.#isServing = false;
        const message = `the process of node ${this.#node} ended with ${signal ?? `code ${code}`}`;
        resolve(code === 0 ? undefined : (failure ?? themisError('STORE_FAILED', { message })));
      });
    });
  }

  async #restartAtEnd(): Promise<void> {
    const startedMs = performance.now();
    const reason = (await this.#ended)?.message;
    if (this.#isStopping) return;
    const afterMs = performance.now() - startedMs > restartMsMax ? restartMsMin : this.#restartMs;
    this.#restartMs = Math.min(restartMsMax, 2 * afterMs);
    this.#log.write('error', 'a process has ended and is restarted', {
      process: this.#node,
      reason,
      afterMs,
    });
    this.#restart = setTimeout(() => {
      this.#fork();
      void this.#restartAtEnd();
    }, afterMs);
  }

  /** Resolves when the process sends a report of this type, or exits. */
  #until(type: Report['type']): Promise<Error | undefined> {
    const reported = new Promise<undefined>((resolve) => {
      this.#worker.on('message', (report: Report) => report.type === type && resolve(undefined));
    });
    return Promise.race([reported, this.#ended]);
  }

  /** Ignores send errors: they occur only when the process has exited, which is handled elsewhere. */
  #send(command: Command): void {
    this.#worker.send(command, () => undefined);
  }

  get #node(): number {
    return this.#command.config.cluster.node;
  }
}
