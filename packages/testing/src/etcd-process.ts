import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from './server-process.ts';
import { until } from './until.ts';

export class EtcdMember {
  /** The `host:port` for clients. */
  readonly endpoint: string;
  readonly #flags: readonly string[];
  #process: ChildProcess;

  constructor(endpoint: string, flags: readonly string[]) {
    this.endpoint = endpoint;
    this.#flags = flags;
    this.#process = spawn('etcd', flags, { stdio: 'ignore' });
  }

  get pid(): number {
    return this.#process.pid!;
  }

  get isRunning(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    if (!this.isRunning) return;
    this.#process.kill(signal);
    await once(this.#process, 'exit');
  }

  restart(): void {
    this.#process = spawn('etcd', this.#flags, { stdio: 'ignore' });
  }

  async untilHealthy(): Promise<void> {
    await until(
      () => this.#health(),
      (health) => health === 'true',
      { pauseMs: 100, timeoutMs: 120_000 },
    );
  }

  /** Returns what the member says about its health, or the error if it does not listen yet. */
  async #health(): Promise<unknown> {
    if (!this.isRunning) throw new Error('a member of etcd ended');
    try {
      const response = await fetch(`http://${this.endpoint}/health`);
      return ((await response.json()) as { health: string }).health;
    } catch (error) {
      return error;
    }
  }
}

/** A private etcd cluster with default settings apart from ports and folders, so fsync is enabled. */
export interface Etcd {
  readonly version: string;
  readonly members: readonly EtcdMember[];
  leader(): Promise<EtcdMember>;
  stop(): Promise<void>;
}

export interface EtcdOptions {
  /** More flags, without their dashes. */
  readonly flags?: Readonly<Record<string, string>>;
  /** An additional client URL for a single-member cluster, for example one that uses TLS. */
  readonly secondUrl?: string;
}

/** Starts an etcd cluster. If etcd is not installed, prints a notice and returns undefined. */
export async function startEtcd(
  folder: string,
  count: number,
  { flags: more, secondUrl }: EtcdOptions = {},
): Promise<Etcd | undefined> {
  const version = installedVersion();
  if (version === undefined) {
    console.error('etcd is not installed (Debian package etcd-server): continuing without it.');
    return undefined;
  }
  mkdirSync(folder, { recursive: true });
  const ports = await freePorts(2 * count);
  const peerUrl = (n: number): string => `http://127.0.0.1:${ports[2 * n + 1]}`;
  const cluster = Array.from({ length: count }, (_, n) => `m${n}=${peerUrl(n)}`).join(',');
  const members = Array.from({ length: count }, (_, n) => {
    const endpoint = `127.0.0.1:${ports[2 * n]}`;
    const settings = {
      name: `m${n}`,
      'data-dir': join(folder, `m${n}`),
      'listen-client-urls': [`http://${endpoint}`, secondUrl].filter(Boolean).join(','),
      'advertise-client-urls': `http://${endpoint}`,
      'listen-peer-urls': peerUrl(n),
      'initial-advertise-peer-urls': peerUrl(n),
      'initial-cluster': cluster,
      'initial-cluster-token': 'themis',
      logger: 'zap',
      'log-level': 'panic',
      ...more,
    };
    const flags = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
    return new EtcdMember(endpoint, flags);
  });
  await Promise.all(members.map((member) => member.untilHealthy()));
  return {
    version,
    members,
    leader: () => leaderOf(members),
    stop: async () => {
      await Promise.all(members.map((member) => member.end('SIGTERM')));
    },
  };
}

function installedVersion(): string | undefined {
  try {
    const text = execFileSync('etcd', ['--version'], { stdio: ['ignore', 'pipe', 'ignore'] });
    return /Version: (\S+)/.exec(text.toString())?.[1];
  } catch {
    return undefined;
  }
}

interface Status {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

async function leaderOf(members: readonly EtcdMember[]): Promise<EtcdMember> {
  for (const member of members) {
    if (!member.isRunning) continue;
    const response = await fetch(`http://${member.endpoint}/v3/maintenance/status`, {
      method: 'POST',
      body: '{}',
    });
    const status = (await response.json()) as Status;
    if (status.leader === status.header.member_id) return member;
  }
  throw new Error('no member of etcd leads');
}
