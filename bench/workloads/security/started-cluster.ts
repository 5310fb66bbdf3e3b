import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ThemisClient, type ClientOptions } from '@themisdb/client';
import { cpuSecondsOf } from '@themisdb/testing/server-process';
import type { Context } from '../../harness/workload.ts';

let nextPort = 27_201;

/** A cluster of child processes, set up and started with the commands in docs/how-to/secure.md. */
export class StartedCluster {
  readonly folder: string;
  readonly addresses: readonly string[];
  readonly urls: readonly string[];
  passphrase = '';
  readonly #command: string;
  readonly #isSecured: boolean;
  readonly #processes: ChildProcess[] = [];
  readonly #clients: ThemisClient[] = [];
  #token: string | undefined;

  /** An unsecured cluster has the same settings, except for the certificates. */
  constructor({ folder, command }: Context, nodes: number, isSecured: boolean) {
    this.folder = mkdtempSync(join(folder, 'secured-'));
    this.#command = command;
    this.#isSecured = isSecured;
    this.addresses = Array.from({ length: nodes }, () => `127.0.0.1:${nextPort++}`);
    this.urls = this.addresses.map((address) => `${isSecured ? 'https' : 'http'}://${address}`);
  }

  /** Starts the cluster and resolves after the user anna's first write to the collection `c`. */
  async start(): Promise<void> {
    const made = await this.command(['secure', '--cluster', 'shop', ...this.addresses]);
    this.passphrase = /shown once: +(\S+)/.exec(made)![1]!;
    for (const n of this.urls.keys()) {
      const cwd = join(this.folder, `shop/node${n + 1}`);
      if (!this.#isSecured) {
        const settings = this.read(`shop/node${n + 1}/themis.yaml`);
        writeFileSync(
          join(cwd, 'themis.yaml'),
          settings.replace('certs: .', '').replaceAll('https', 'http'),
        );
      }
      const args = [this.#command, 'start', '--config', 'themis.yaml'];
      this.#processes.push(spawn(process.execPath, args, { cwd, stdio: 'ignore' }));
    }
    for (const url of this.urls) {
      const client = this.client({ url });
      await until(() => succeeds(client.request('GET', '/readyz')));
    }
    if (this.#isSecured) {
      await this.command(['topology']);
      await this.command(['user', 'add', 'anna', '--role', 'owner', '--namespace', 'default']);
      this.#token = (await this.command(['key', 'add', '--user', 'anna'])).trim();
    }
    await (await this.client().createCollection({ name: 'c' })).put('first', {});
  }

  async command(
    args: readonly string[],
    { input = '', cwd = this.folder }: { input?: string; cwd?: string } = {},
  ): Promise<string> {
    const env = { ...process.env, THEMIS_CERTS: 'shop/admin' };
    const running = promisify(execFile)(process.execPath, [this.#command, ...args], { cwd, env });
    running.child.stdin!.end(input);
    return (await running).stdout;
  }

  read(path: string): string {
    return readFileSync(join(this.folder, path), 'utf8');
  }

  /** Returns a client authenticated as anna. It is closed with the cluster. */
  client(options: ClientOptions = {}): ThemisClient {
    const auth = this.#token === undefined ? undefined : { token: this.#token };
    const tls = this.#isSecured ? { ca: this.read('shop/admin/root.crt') } : undefined;
    this.#clients.push(new ThemisClient({ url: this.urls, auth, tls, ...options }));
    return this.#clients.at(-1)!;
  }

  admin(url: readonly string[] = this.urls): ThemisClient {
    const operator = {
      cert: this.read('shop/admin/client.crt'),
      key: this.read('shop/admin/client.key'),
    };
    return this.client({ url, certs: join(this.folder, 'shop/admin'), operator });
  }

  cpuSeconds(): number {
    return this.#processes.reduce((sum, { pid }) => sum + cpuSecondsOf(pid!), 0);
  }

  async stop(): Promise<void> {
    for (const node of this.#processes) if (node.kill('SIGKILL')) await once(node, 'exit');
    await Promise.all(this.#clients.map((client) => client.close()));
    rmSync(this.folder, { recursive: true });
  }
}

export function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}

/** Polls every 10 ms and returns the time at which the condition first holds. Fails after two minutes. */
export async function until(isDone: () => Promise<boolean>): Promise<number> {
  for (const endMs = performance.now() + 120_000; !(await isDone()); await sleep(10)) {
    if (performance.now() > endMs) throw new Error(`timed out waiting for: ${String(isDone)}`);
  }
  return performance.now();
}
