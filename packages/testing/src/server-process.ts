import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { channel } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from './until.ts';

/** The path of the built `themisdb` command. */
export const commandPath: string = fileURLToPath(
  new URL('../../cli/dist/bin/themis.js', import.meta.url),
);

/** The diagnostics channel that receives an error if a server fails while nobody is waiting for its exit. */
export const serverCrashChannel = 'themisdb:server-crash';

export type AdditionalConfig = Readonly<Record<string, unknown>>;

export interface ServerProcessOptions {
  /** Holds the data, the configuration file and the log of the process. */
  readonly folder: string;
  readonly port: number;
  /** The rest of the configuration file. */
  readonly config?: AdditionalConfig;
  readonly variables?: Readonly<Record<string, string>>;
  /** The `themisdb` command of another build. Default: `commandPath`. */
  readonly command?: string | undefined;
  /** A command that replaces itself with Node.js, such as `ip netns exec NAME`. */
  readonly launcher?: readonly string[];
  /** Node.js flags. */
  readonly nodeFlags?: readonly string[];
}

/**
 * A server in its own process, started as users start it: from the built command with a configuration
 * file. It can be killed and restarted with the same folder and port.
 */
export class ServerProcess {
  readonly url: string;
  readonly dataFolder: string;
  readonly logPath: string;
  readonly #options: ServerProcessOptions;
  readonly #configPath: string;
  #child: ChildProcess | undefined;
  #wasKilled = false;
  #isExitAwaited = false;
  #log = '';

  constructor(options: ServerProcessOptions) {
    this.#options = options;
    this.url = `http://127.0.0.1:${options.port}`;
    this.dataFolder = join(options.folder, 'data');
    this.logPath = join(options.folder, 'server.log');
    this.#configPath = join(options.folder, 'node.json');
    mkdirSync(options.folder, { recursive: true });
    this.configure(options.config ?? {});
  }

  /** Rewrites the configuration file, for the next start or for a reload on SIGHUP. */
  configure(rest: AdditionalConfig): void {
    const { port } = this.#options;
    const config = { port, data: this.dataFolder, logLevel: 'warn', ...rest };
    writeFileSync(this.#configPath, JSON.stringify(config, null, 2));
  }

  get pid(): number | undefined {
    return this.isRunning ? this.#child?.pid : undefined;
  }

  get isRunning(): boolean {
    const child = this.#child;
    return child !== undefined && child.exitCode === null && child.signalCode === null;
  }

  /** True once SIGKILL was sent, even if the process has not ended yet. */
  get wasKilled(): boolean {
    return this.#wasKilled;
  }

  /** The last exit code: undefined while the process runs, null if a signal ended it. */
  get exitCode(): number | null | undefined {
    return this.isRunning ? undefined : this.#child?.exitCode;
  }

  /**
   * The last 64 KiB of the process's standard output and standard error since it started. The file at
   * `logPath` has the complete log.
   */
  get log(): string {
    return this.#log;
  }

  /** Starts the process. The environment `variables` apply to this start only. */
  start(variables: Readonly<Record<string, string>> = {}): void {
    if (this.isRunning) throw new Error(`the server at ${this.url} runs already`);
    const { launcher = [], nodeFlags = [] } = this.#options;
    const flags = ['--disallow-code-generation-from-strings', ...nodeFlags];
    const command = [this.#options.command ?? commandPath, 'start', '--config', this.#configPath];
    const [program, ...args] = [...launcher, process.execPath, ...flags, ...command];
    const child = spawn(program!, args, {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: {
        UV_THREADPOOL_SIZE: '8',
        MALLOC_ARENA_MAX: '2',
        ...process.env,
        ...this.#options.variables,
        ...variables,
      },
    });
    this.#child = child;
    this.#wasKilled = false;
    this.#isExitAwaited = false;
    this.#log = '';
    child.once('exit', (code, signal) => {
      if (this.#isExitAwaited || code === 0 || signal === 'SIGKILL' || signal === 'SIGTERM') return;
      const message = `the server at ${this.url} ended with ${code ?? signal}: ${this.#log.slice(-2000)}`;
      channel(serverCrashChannel).publish(new Error(message));
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk: Buffer) => this.#keep(chunk.toString()));
    }
  }

  /** Waits until a request to `path` succeeds. Fails if the process exits first. */
  async untilReady({
    path = '/readyz',
    timeoutMs = 120_000,
  }: { readonly path?: string; readonly timeoutMs?: number } = {}): Promise<void> {
    const probe = async (): Promise<{
      url: string;
      ok?: boolean;
      status?: number;
      error?: unknown;
    }> => {
      if (!this.isRunning) {
        throw new Error(`the server ended with code ${this.exitCode}: ${this.#log.slice(-2000)}`);
      }
      const url = this.url + path;
      try {
        const { ok, status } = await fetch(url, { signal: AbortSignal.timeout(1000) });
        return { url, ok, status };
      } catch (error) {
        return { url, error };
      }
    };
    await until(probe, ({ ok }) => ok === true, { pauseMs: 20, timeoutMs });
  }

  /**
   * Sends a signal to the process: SIGSTOP pauses it, SIGCONT resumes it, and SIGKILL ends it
   * immediately.
   */
  signal(signal: NodeJS.Signals): void {
    if (this.pid === undefined) return;
    if (signal === 'SIGKILL') this.#wasKilled = true;
    process.kill(this.pid, signal);
  }

  async kill(): Promise<void> {
    this.signal('SIGKILL');
    await this.untilEnd();
  }

  async stop(): Promise<void> {
    this.signal('SIGTERM');
    await this.untilEnd();
  }

  async untilEnd(): Promise<void> {
    this.#isExitAwaited = true;
    if (this.isRunning) await once(this.#child!, 'exit');
  }

  /** Returns the CPU time of the running process, including all its threads and child processes. */
  cpuSeconds(): number {
    const { pid } = this;
    if (pid === undefined) return 0;
    const children =
      spawnSync('pgrep', ['-P', String(pid)], { encoding: 'utf8' }).stdout?.match(/\d+/g) ?? [];
    return [pid, ...children.map(Number)].reduce((sum, each) => sum + cpuSecondsOf(each), 0);
  }

  #keep(text: string): void {
    this.#log = (this.#log + text).slice(-65_536);
    // Output can arrive after the exit, when the test has already removed the folder.
    if (existsSync(this.#options.folder)) writeFileSync(this.logPath, text, { flag: 'a' });
  }
}

/**
 * Reads the user and system CPU time from /proc/PID/stat, which counts in ticks of 10 ms. Works only on
 * Linux.
 */
export function cpuSecondsOf(pid: number): number {
  return secondsIn(`/proc/${pid}/stat`);
}

export function mainThreadCpuSecondsOf(pid: number): number {
  return secondsIn(`/proc/${pid}/task/${pid}/stat`);
}

function secondsIn(path: string): number {
  const stat = readFileSync(path, 'latin1');
  // Skip the process name, which is in parentheses and may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

export async function freePorts(count: number): Promise<number[]> {
  const first = await freePortRange(count);
  return Array.from({ length: count }, (_, n) => first + n);
}

// The lowest port to allocate. It is above 10080, because browsers and `fetch` refuse to connect to that
// port.
const lowestPort = 10_100;
// Each of vitest's workers has its own range, so that none takes the port of another's restarting server.
const portRanges = 4;
const portCount = 5000;
const portMin = lowestPort + portCount * (Number(process.env['VITEST_POOL_ID'] ?? 0) % portRanges);
/**
 * The counter from which ports are allocated. It starts at a random offset and only increases. A port is
 * therefore not handed out again while it is briefly free because its server is restarting.
 */
let portCounter = Math.floor(Math.random() * portCount);

/** Returns the first of `count` consecutive free ports below the ephemeral range. */
export async function freePortRange(count: number): Promise<number> {
  for (;;) {
    const first = portMin + (portCounter % portCount);
    portCounter += count;
    if (first + count > portMin + portCount) continue;
    const servers = Array.from({ length: count }, (_, n) =>
      createServer().listen(first + n, '127.0.0.1'),
    );
    const tries = await Promise.allSettled(servers.map((server) => once(server, 'listening')));
    await Promise.all(servers.map((server) => once(server.close(), 'close')));
    if (tries.every(({ status }) => status === 'fulfilled')) return first;
  }
}
