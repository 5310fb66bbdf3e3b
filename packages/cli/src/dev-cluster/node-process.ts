import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Transport, TransportResponse } from '@themisdb/client';
import type { DevNode } from './config-files.ts';

export interface NodeProcessOptions {
  readonly node: DevNode;
  /** The program and arguments that run `themisdb`. */
  readonly command: readonly string[];
  readonly onLine: (line: string) => void;
  /** Called when the process exits unexpectedly. */
  readonly onEnd: (how: string) => void;
  readonly transport: Transport;
}

/**
 * The child process of one node. It runs in its own process group, so Ctrl-C reaches only the parent. The
 * parent can then stop the nodes one at a time.
 */
export class NodeProcess {
  readonly node: DevNode;
  readonly #options: NodeProcessOptions;
  #child: ChildProcess | undefined;
  #isEnding = false;

  constructor(options: NodeProcessOptions) {
    this.node = options.node;
    this.#options = options;
  }

  get isRunning(): boolean {
    const child = this.#child;
    return child !== undefined && child.exitCode === null && child.signalCode === null;
  }

  start(): void {
    const [program, ...rest] = this.#options.command;
    const child = spawn(program!, [...rest, 'start', '--config', this.node.configFile], {
      stdio: ['ignore', 'ignore', 'pipe'],
      detached: true,
      // Do not pass on THEMIS_CERTS, which would override the node's own certificates in its configuration
      // file.
      env: { ...process.env, THEMIS_CERTS: undefined },
    });
    this.#child = child;
    this.#isEnding = false;
    createInterface({ input: child.stderr! }).on('line', this.#options.onLine);
    child.on('exit', (code, signal) => {
      if (!this.#isEnding) this.#options.onEnd(signal ?? `code ${code}`);
    });
  }

  /** Sends a signal and resolves when the process has exited. SIGTERM shuts down gracefully. */
  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    if (!this.isRunning) return;
    this.#isEnding = true;
    const ended = once(this.#child!, 'exit');
    this.#child!.kill(signal);
    await ended;
  }

  ask(path: string, timeoutMs: number): Promise<TransportResponse> {
    const signal = AbortSignal.timeout(timeoutMs);
    const { url: origin } = this.node;
    return this.#options.transport.send({ method: 'GET', origin, path, headers: {}, signal });
  }

  async isReady(): Promise<boolean> {
    try {
      const response = await this.ask('/readyz', 1000);
      await response.text();
      return response.status === 200;
    } catch {
      return false;
    }
  }
}
