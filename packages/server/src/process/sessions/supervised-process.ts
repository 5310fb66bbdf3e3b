import { fork, type ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import type { Log } from '@themisdb/base';
import { errorFromBody, themisError } from '@themisdb/protocol';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Command, Report, StartCommand } from './messages.ts';

const restartMsMin = 100;
/** The delay of a restart doubles up to this, and starts over once a process has run for this long. */
const restartMsMax = 30_000;

const program = new URL(
  import.meta.url.endsWith('.ts') ? './session-process.ts' : './session-process.js',
  import.meta.url,
);

/** Only one process can listen for a debugger, and these flags would run the owner's program again. */
const ownersFlags = /^(--inspect|--eval|--print|--input-type|-e$|-p$)/;

/** The owner's handle on one session process, which it replaces whenever it ends. */
export class SupervisedProcess {
  isServing = false;
  readonly #log: Log;
  readonly #onServing: () => void;
  /** For each open connection, the function that frees its place. */
  readonly #connections = new Map<number, () => void>();
  #command: StartCommand;
  #child: ChildProcess | undefined;
  #ended: Promise<unknown> = Promise.resolve();
  #lastConnection = 0;
  #isStopping = false;
  #restart: NodeJS.Timeout | undefined;
  #restartMs = restartMsMin;

  constructor(command: StartCommand, log: Log, onServing: () => void) {
    this.#command = command;
    this.#log = log;
    this.#onServing = onServing;
  }

  get id(): number {
    return this.#command.id;
  }

  get connections(): number {
    return this.#connections.size;
  }

  /** Resolves when the process serves clients. Rejects, without a restart, if it ends before that. */
  start(): Promise<void> {
    return new Promise((resolve, reject) => this.#fork(resolve, reject));
  }

  /** Hands a connection over. `onClosed` is called when it has ended, also with its process. */
  take(socket: Socket, isSqlPort: boolean, onClosed: () => void): void {
    const id = ++this.#lastConnection;
    this.#connections.set(id, onClosed);
    this.#child!.send({ type: 'connection', id, isSqlPort } satisfies Command, socket, (error) => {
      if (error !== null) socket.destroy();
    });
  }

  reload(config: ServerConfig): void {
    this.#command = {
      ...this.#command,
      config: { ...this.#command.config, logLevel: config.logLevel },
    };
    if (this.isServing) this.#send({ type: 'reload', config: this.#command.config });
  }

  /** When this returns, the process can neither read a request nor send a response any more. */
  kill(reason: string): void {
    if (!this.#isStopping)
      this.#log.write('warn', 'a session process is ended', { process: this.id, reason });
    this.isServing = false;
    this.#child?.kill('SIGKILL');
  }

  /** Lets the process finish its requests. It is killed if it has not ended by `deadlineMs`. */
  async stop(graceMs: number, deadlineMs: number): Promise<void> {
    this.#isStopping = true;
    clearTimeout(this.#restart);
    const timer = setTimeout(() => this.kill('it did not stop'), this.isServing ? deadlineMs : 0);
    if (this.isServing) this.#send({ type: 'stop', graceMs });
    this.isServing = false;
    await this.#ended;
    clearTimeout(timer);
  }

  /** @param onFailed Called if the process ends before it serves clients. */
  #fork(onServing: () => void, onFailed: (error: Error) => void): void {
    const startedMs = performance.now();
    const execArgv = process.execArgv.some((flag) => ownersFlags.test(flag))
      ? []
      : process.execArgv;
    const child = (this.#child = fork(fileURLToPath(program), {
      execArgv,
      stdio: ['ignore', 1, 2, 'ipc'],
    }));
    let hasServed = false;
    let failure: Error | undefined;
    child.on('message', (report: Report) => {
      if (report.type === 'loaded') this.#send(this.#command);
      else if (report.type === 'closed') this.#free(report.id);
      else if (report.type === 'failed') failure = errorFromBody(report.error);
      else if (!child.killed) {
        hasServed = this.isServing = true;
        onServing();
        this.#onServing();
      }
    });
    this.#ended = new Promise<string>((resolve) => {
      child.on('error', (error) => child.pid === undefined && resolve(error.message));
      child.on('exit', (code, signal) => resolve(signal ?? `exit code ${code}`));
    }).then((how) => {
      this.isServing = false;
      for (const id of this.#connections.keys()) this.#free(id);
      if (performance.now() - startedMs > restartMsMax) this.#restartMs = restartMsMin;
      const message = `session process ${this.id} ended with ${how}`;
      const error = failure ?? themisError('STORE_FAILED', { message });
      if (hasServed) this.#restartLater(error);
      else onFailed(error);
    });
  }

  readonly #restartLater = ({ message: reason }: Error): void => {
    if (this.#isStopping) return;
    const delayMs = this.#restartMs;
    this.#log.write('error', 'a session process is replaced', {
      process: this.id,
      reason,
      delayMs,
    });
    this.#restartMs = Math.min(2 * delayMs, restartMsMax);
    this.#restart = setTimeout(() => this.#fork(() => {}, this.#restartLater), delayMs);
  };

  #free(connection: number): void {
    this.#connections.get(connection)?.();
    this.#connections.delete(connection);
  }

  /** If the process has ended, its `exit` event follows. */
  #send(command: Command): void {
    this.#child!.send(command, () => undefined);
  }
}
