import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ThemisClient } from '@themisdb/client';
import { commandPath, freePorts, ServerProcess } from '@themisdb/testing/server-process';
import type { TestS3 } from '../../../packages/backup/src/testing/s3-server.ts';
import { Network } from '@themisdb/testing/proxies';
import { until } from '@themisdb/testing/until';

const firstNodes = [1, 2, 3, 4];
/** Node 5 is added later, and node 6 replaces another node. */
const nodeCount = 6;
const readyTimeoutMs = 300_000;
/** Far less than the default of a day, so that the disks' use levels off within a run. */
const retentionMs = 300_000;

/** A cluster with certificates, encrypted attributes and encrypted backups, whose network can be partitioned. */
export class SecuredCluster {
  /** The processes of the current members, by node ID. */
  readonly nodes: Map<number, ServerProcess> = new Map();
  readonly folder: string;
  readonly network: Network;
  readonly s3: TestS3;
  readonly keysFile: string;
  readonly passphraseFile: string;
  /** The client ports of all nodes, followed by their peer ports. */
  readonly #ports: readonly number[];
  readonly #joiners = new Set<number>();
  #authorityPassphrase = '';

  private constructor(folder: string, s3: TestS3, ports: readonly number[], network: Network) {
    this.folder = folder;
    this.s3 = s3;
    this.#ports = ports;
    this.network = network;
    this.keysFile = join(folder, 'field.keys');
    this.passphraseFile = join(folder, 'backup.passphrase');
    for (const file of [this.keysFile, this.passphraseFile])
      writeFileSync(file, `${randomBytes(32).toString('base64')}\n`, { mode: 0o600 });
  }

  static async make(folder: string, s3: TestS3): Promise<SecuredCluster> {
    const ports = await freePorts(2 * nodeCount);
    return new SecuredCluster(folder, s3, ports, await Network.open(ports.slice(nodeCount)));
  }

  async start(): Promise<void> {
    const endpoints = firstNodes.map((id) => this.endpointOf(id));
    const made = await this.command(['secure', '--cluster', 'shop', ...endpoints]);
    this.#authorityPassphrase = /shown once: +(\S+)/.exec(made)![1]!;
    for (const id of firstNodes) this.#addProcess(id);
    this.#configure();
    await Promise.all(firstNodes.map((id) => this.startNode(id)));
  }

  endpointOf(id: number): string {
    return `127.0.0.1:${this.#ports[id - 1]}`;
  }

  /** Starts a stopped member, and waits until it is ready. */
  async startNode(id: number, path = '/readyz'): Promise<void> {
    const node = this.nodes.get(id)!;
    node.start();
    const client = new ThemisClient({ url: this.#urlOf(id), tls: this.#tls, timeoutMs: 5000 });
    const read = async (): Promise<{ isReady: boolean; log: string }> => ({
      isReady: await client.request('GET', path).then(Boolean, () => false),
      log: node.log.slice(-2000),
    });
    const last = await until(read, ({ isReady }) => isReady || !node.isRunning, {
      pauseMs: 500,
      timeoutMs: readyTimeoutMs,
    });
    if (!last.isReady) throw new Error(`node ${id} did not become ready: ${last.log}`);
    await client.close();
  }

  /** Issues a certificate for a new node, tells the members its address, and starts it. */
  async startNewNode(id: number): Promise<void> {
    const args = ['secure', '--in', 'shop', '--add', this.endpointOf(id)];
    await this.command(args, `${this.#authorityPassphrase}\n`);
    this.#joiners.add(id);
    this.#addProcess(id);
    this.#configure();
    for (const node of this.nodes.values()) node.signal('SIGHUP');
    await this.startNode(id, '/livez');
  }

  /** Runs the command line as the administrator, and returns its output. */
  async command(args: readonly string[], input = ''): Promise<string> {
    const urls = [...this.nodes.keys()].map((id) => this.#urlOf(id)).join();
    const connection = urls === '' ? {} : { THEMIS_CERTS: 'shop/admin', THEMIS_URL: urls };
    const env = { ...process.env, ...this.s3.variables, ...connection };
    const options = { cwd: this.folder, env };
    const running = promisify(execFile)(process.execPath, [commandPath, ...args], options);
    running.child.stdin!.end(input);
    return (await running).stdout;
  }

  /** Returns a client that knows the addresses of all past and future nodes, and retries as it does by default. */
  client(token: string): ThemisClient {
    const url = Array.from({ length: nodeCount }, (_, n) => this.#urlOf(n + 1));
    const auth = { token };
    return new ThemisClient({ url, tls: this.#tls, auth, namespace: 'shop', timeoutMs: 60_000 });
  }

  async kill(): Promise<void> {
    await Promise.all([...this.nodes.values()].map((node) => node.kill()));
  }

  get #tls(): { readonly ca: string } {
    return { ca: readFileSync(join(this.folder, 'shop/admin/root.crt'), 'utf8') };
  }

  #urlOf(id: number): string {
    return `https://${this.endpointOf(id)}`;
  }

  #addProcess(id: number): void {
    const options = { folder: join(this.folder, `node${id}`), port: this.#ports[id - 1]! };
    this.nodes.set(id, new ServerProcess(options));
  }

  #configure(): void {
    for (const [id, node] of this.nodes) {
      const listen = `127.0.0.1:${this.#ports[nodeCount + id - 1]}`;
      const peers = [...this.nodes.keys()].map((peer) => ({
        id: peer,
        address: peer === id ? listen : `127.0.0.1:${this.network.portOf(id - 1, peer - 1)}`,
        url: this.#urlOf(peer),
      }));
      const start = this.#joiners.has(id) ? { join: true } : { shards: 3 };
      node.configure({
        logLevel: 'info',
        certs: join(this.folder, `shop/node${id}`),
        memoryBytes: 1 << 30,
        store: { historyMs: retentionMs, changesMs: retentionMs },
        encryptionKeys: this.keysFile,
        cluster: { id: 'shop', node: id, listen, peers, ...start },
        backup: {
          target: this.s3.address('shop'),
          credentialsFile: this.s3.credentialsFile,
          passphraseFile: this.passphraseFile,
        },
      });
    }
  }
}
