import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addBridge, addNamespace } from './network.ts';
import { run } from './programs.ts';

interface ImageConfig {
  readonly User: string;
  readonly Env: readonly string[];
  readonly Entrypoint: readonly string[];
  readonly WorkingDir: string;
  readonly Healthcheck: { readonly Test: readonly string[] };
}

/** A network namespace with an IP address, like that of a pod. */
export interface Host {
  readonly name: string;
  readonly address: string;
  readonly namespace: string;
}

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly?: boolean | undefined;
}

export interface ContainerSpec {
  readonly entrypoint?: readonly string[] | null | undefined;
  readonly args?: readonly string[] | null | undefined;
  readonly variables?: Readonly<Record<string, string>> | undefined;
  readonly mounts?: readonly Mount[];
  readonly workingDir?: string | undefined;
}

export interface Container {
  /** Standard output and standard error so far. */
  log: string;
  /** The exit code; null if a signal ended the process. */
  readonly exited: Promise<number | null>;
  stop(signal?: NodeJS.Signals): Promise<number | null>;
}

/** Runs the image on hosts of one private network, whose names are resolved by a shared /etc/hosts. */
export class Containers {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'themis-deploy-'));
  readonly image: ImageConfig;
  readonly #root = join(process.env['THEMIS_TEST_IMAGE']!, 'root');
  readonly #hub = `themis-${process.pid}`;
  readonly #names = new Map<Host, readonly string[]>();
  readonly #running = new Set<Container>();
  #hostCount = 0;

  private constructor() {
    this.image = JSON.parse(
      readFileSync(join(this.#root, '../config.json'), 'utf8'),
    ) as ImageConfig;
  }

  static async open(): Promise<Containers> {
    const containers = new Containers();
    const hub = containers.#hub;
    await run('ip', 'netns', 'add', hub);
    await addBridge(hub);
    return containers;
  }

  /** Adds a host. No IP address is ever used twice. */
  async addHost(name: string, aliases: readonly string[] = []): Promise<Host> {
    const host = { name, ...(await addNamespace(this.#hub, ++this.#hostCount)) };
    this.#names.set(host, [name, ...aliases]);
    this.#writeNames();
    return host;
  }

  async removeHost(host: Host): Promise<void> {
    if (!this.#names.delete(host)) return;
    this.#writeNames();
    await run('ip', 'netns', 'delete', host.namespace);
  }

  /** Returns a folder that every user may write, and creates it if necessary. */
  volume(name: string): string {
    const path = join(this.folder, name);
    mkdirSync(path, { recursive: true });
    chmodSync(path, 0o777);
    return path;
  }

  start(host: Host, spec: ContainerSpec): Container {
    const { User, Env, Entrypoint, WorkingDir } = this.image;
    const root = this.#root;
    const mounts = [...(spec.mounts ?? []), { source: '/dev', target: '/dev' }];
    for (const { target } of mounts) mkdirSync(join(root, target), { recursive: true });
    writeFileSync(join(root, 'etc/hosts'), '', { flag: 'a' });
    const script = [
      `hostname ${host.name}`,
      `mount --bind -o ro ${root} ${root}`,
      `mount -t proc proc ${root}/proc`,
      `mount --bind ${this.folder}/hosts ${root}/etc/hosts`,
      ...mounts.map(
        ({ source, target, isReadOnly }: Mount) =>
          `mount --rbind -o ${isReadOnly === true ? 'ro' : 'rw'} ${source} ${root}${target}`,
      ),
      `exec chroot --userspec ${User} ${root} env -i -C ${spec.workingDir ?? WorkingDir} "$@"`,
    ].join(' && ');
    const variables = Object.entries(spec.variables ?? {}).map((pair) => pair.join('='));
    const command = [
      ...Env,
      ...variables,
      ...(spec.entrypoint ?? Entrypoint),
      ...(spec.args ?? []),
    ];
    const isolation = ['netns', 'exec', host.namespace, 'unshare', '--mount', '--uts'];
    const child = spawn('ip', [...isolation, 'sh', '-c', script, 'sh', ...command], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const container: Container = {
      log: '',
      exited: once(child, 'close').then(() => {
        this.#running.delete(container);
        return child.exitCode;
      }),
      stop(signal = 'SIGTERM') {
        child.kill(signal);
        return container.exited;
      },
    };
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (container.log += chunk.toString()));
    this.#running.add(container);
    return container;
  }

  /** Runs a container to its end, and returns its output. Rejects if it fails. */
  async complete(host: Host, spec: ContainerSpec): Promise<string> {
    const container = this.start(host, spec);
    if ((await container.exited) === 0) return container.log;
    throw new Error(`${JSON.stringify(spec.args)} failed: ${container.log}`);
  }

  /** Whether a request from outside the hosts succeeds, like a probe of the kubelet. */
  async responds(url: string, headers: readonly string[]): Promise<boolean> {
    const curl = ['curl', '--fail', '--insecure', '--noproxy', '*', '--max-time', '5', url];
    const flags = headers.flatMap((header) => ['--header', header]);
    return run('ip', 'netns', 'exec', this.#hub, ...curl, ...flags).then(
      () => true,
      () => false,
    );
  }

  async close(): Promise<void> {
    await Promise.all([...this.#running].map((container) => container.stop('SIGKILL')));
    for (const host of this.#names.keys()) await this.removeHost(host);
    await run('ip', 'netns', 'delete', this.#hub);
    rmSync(this.folder, { recursive: true, force: true });
  }

  #writeNames(): void {
    const lines = [...this.#names].map(([{ address }, names]) => `${address} ${names.join(' ')}\n`);
    // The file is mounted, so it is overwritten in place. The padding keeps it from ever being empty.
    const text = `127.0.0.1 localhost\n${lines.join('')}`.padEnd(8192, '\n');
    const path = join(this.folder, 'hosts');
    writeFileSync(path, '', { flag: 'a' });
    writeFileSync(path, text, { flag: 'r+' });
  }
}
