import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ThemisClient } from '@themisdb/client';
import { commandPath, ServerProcess } from '@themisdb/testing/server-process';
import { untilSuccess } from '@themisdb/testing/until';
import { addBridge, addNamespace, addressOf, setConnected } from '../deploy/network.ts';
import { run } from '../deploy/programs.ts';

export const port = 8080;
export const firstNodes: readonly number[] = [1, 2, 3];
export const urlOf = (id: number): string => `https://${addressOf(id)}:${port}`;

/** Every node has the first shard, and the other twelve divide evenly. */
export const shardCount = 13;
const waitMsMax = 600_000;

/** Repeats a check until it passes. */
export function eventually<Result>(check: () => Promise<Result> | Result): Promise<Result> {
  return untilSuccess(check, { pauseMs: 1000, timeoutMs: waitMsMax });
}

/** A cluster with certificates, and a network namespace for each node. The bridge is in that of this process. */
export class NamespaceCluster {
  readonly members: Set<number> = new Set();
  readonly #folder: string;
  readonly #hub = `themis-${process.pid}`;
  readonly #nodes = new Map<number, { server: ServerProcess; namespace: string }>();
  #passphrase = '';

  constructor(folder: string) {
    this.#folder = folder;
  }

  get ca(): string {
    return this.#adminFile('root.crt');
  }

  async start(): Promise<void> {
    await run('ip', 'netns', 'attach', this.#hub, String(process.pid));
    await addBridge(this.#hub);
    const made = await this.command(`secure --cluster shop ${firstNodes.map(addressOf).join(' ')}`);
    this.#passphrase = /shown once: +(\S+)/.exec(made)![1]!;
    for (const id of firstNodes) this.members.add(id);
    for (const id of firstNodes) await this.#startNode(id, { shards: shardCount });
    for (const id of firstNodes) await eventually(() => this.get('/readyz', id));
  }

  /** Starts a node that waits to be added. */
  async prepare(id: number): Promise<void> {
    await this.command(`secure --in shop --add ${addressOf(id)}`, `${this.#passphrase}\n`);
    await this.#startNode(id, { join: true });
    await eventually(() => this.get('/livez', id));
  }

  async add(id: number): Promise<void> {
    await this.command(`node add ${id} --endpoint ${addressOf(id)}:${port}`);
    this.members.add(id);
  }

  async remove(id: number): Promise<void> {
    this.members.delete(id);
    await this.command(`node remove ${id}`);
    await this.#nodes.get(id)!.server.stop();
  }

  async isolate(id: number, outageMs: number): Promise<void> {
    await setConnected(this.#hub, id, false);
    await sleep(outageMs);
    await setConnected(this.#hub, id, true);
  }

  async kill(id: number, outageMs: number): Promise<void> {
    const { server } = this.#nodes.get(id)!;
    await server.kill();
    await sleep(outageMs);
    server.start();
    await eventually(() => this.get('/readyz', id));
  }

  /** Runs the command line as the administrator, and returns its output. */
  async command(line: string, input = ''): Promise<string> {
    const urls = [...this.members].map(urlOf).join();
    const env = { ...process.env, ...(urls && { THEMIS_CERTS: 'shop/admin', THEMIS_URL: urls }) };
    const options = { cwd: this.#folder, env };
    const running = promisify(execFile)(
      process.execPath,
      [commandPath, ...line.split(' ')],
      options,
    );
    running.child.stdin!.end(input);
    return (await running).stdout;
  }

  /** Sends a request as the administrator. */
  async get<Body>(path: string, id: number = Math.min(...this.members)): Promise<Body> {
    const tls = {
      ca: this.ca,
      cert: this.#adminFile('client.crt'),
      key: this.#adminFile('client.key'),
    };
    const client = new ThemisClient({ url: urlOf(id), tls });
    try {
      return await client.request<Body>('GET', path);
    } finally {
      await client.close();
    }
  }

  async close(): Promise<void> {
    for (const { server, namespace } of this.#nodes.values()) {
      await server.kill();
      await run('ip', 'netns', 'delete', namespace);
    }
    await run('ip', 'netns', 'delete', this.#hub);
  }

  #adminFile(name: string): string {
    return readFileSync(join(this.#folder, 'shop/admin', name), 'utf8');
  }

  async #startNode(node: number, start: object): Promise<void> {
    const { address, namespace } = await addNamespace(this.#hub, node);
    const peerAddressOf = (id: number): string => `${addressOf(id)}:${port - 1000}`;
    const peers = [...new Set([...this.members, node])].map((id) => ({
      id,
      address: peerAddressOf(id),
      url: urlOf(id),
    }));
    const server = new ServerProcess({
      folder: join(this.#folder, `node${node}`),
      port,
      launcher: ['ip', 'netns', 'exec', namespace],
      config: {
        host: address,
        logLevel: 'info',
        memoryBytes: '640MiB',
        certs: join(this.#folder, `shop/node${node}`),
        cluster: { id: 'shop', node, listen: peerAddressOf(node), peers, ...start },
      },
    });
    this.#nodes.set(node, { server, namespace });
    server.start();
  }
}
