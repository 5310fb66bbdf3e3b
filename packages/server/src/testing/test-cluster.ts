import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLog, type Disk } from '@themisdb/base';
import type { ReplicaStatus } from '@themisdb/replication';
import { freePorts } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';
import { makeConfig, type ConfigInput } from '../config/config.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { makeNodeEnv } from '../env/index.ts';
import { startServer, type RunningServer } from '../server.ts';
import { CuttableNetwork } from './cuttable-network.ts';
import type { TestCertificates } from './test-certificates.ts';
import { testClient, type TestClient, type TestResponse } from './test-server.ts';

/** One node of a cluster in this process. `running` is undefined while it is down. */
export interface TestNode extends TestClient {
  readonly id: number;
  /** The network between this node and its peers. */
  readonly network: CuttableNetwork;
  running: RunningServer | undefined;
  /** The status of a replica that failed permanently. A real process would have exited. */
  failed: ReplicaStatus | undefined;
}

/**
 * An election timeout of one second. With a much shorter one, event loop pauses on a busy machine would
 * cause constant elections.
 */
const timing = {
  'cluster-heartbeat-ms': '60',
  'cluster-election-ms': '1000',
};

export interface TestClusterOptions {
  /** Replaces or wraps a node's disk. */
  readonly diskOf?: (id: number, real: Disk) => Disk;
  /** Returns how far a node's wall clock is ahead. It is called whenever the clock is read. */
  readonly clockErrorMs?: (id: number) => number;
  /** Secures the cluster. Test clients then act as operators, and the network cannot be partitioned. */
  readonly certificates?: TestCertificates;
}

/**
 * Real servers with in-memory engines, connected over loopback. Node n + 1 is at index n. Tests that need no
 * sockets, TLS, threads or RocksDB use `SimulatedCluster` instead.
 */
export class TestCluster {
  readonly nodes: TestNode[] = [];
  readonly #folder = mkdtempSync(join(tmpdir(), 'themis-cluster-'));
  readonly #flags: ConfigInput['flags'];
  readonly #options: TestClusterOptions;
  readonly #peerPorts = new Map<TestNode, number>();
  readonly #standalone = new Set<TestNode>();
  readonly #ownFlags = new Map<TestNode, ConfigInput['flags']>();

  private constructor(flags: ConfigInput['flags'], options: TestClusterOptions) {
    this.#flags = flags;
    this.#options = options;
  }

  static async start(
    count = 3,
    flags: ConfigInput['flags'] = {},
    options: TestClusterOptions = {},
  ): Promise<TestCluster> {
    const cluster = new TestCluster(flags, options);
    for (let n = 0; n < count; n++) await cluster.#addNode();
    await Promise.all(cluster.nodes.map((node) => cluster.startNode(node)));
    await Promise.all(cluster.nodes.map((node) => cluster.untilReady(node)));
    return cluster;
  }

  async #addNode(): Promise<TestNode> {
    const [port, peerPort] = (await freePorts(2)) as [number, number];
    const tls = this.#options.certificates?.client('operator', 'admin');
    const client = testClient(`${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}`, tls);
    const network = new CuttableNetwork();
    const id = this.nodes.length + 1;
    const node: TestNode = { ...client, id, network, running: undefined, failed: undefined };
    this.nodes.push(node);
    this.#peerPorts.set(node, peerPort);
    return node;
  }

  /**
   * Starts a node that waits to be added to the cluster. It lists the existing nodes as peers, but they
   * do not list it yet.
   */
  async startNewNode(): Promise<TestNode> {
    const node = await this.#addNode();
    await this.startNode(node, { 'cluster-join': true });
    return node;
  }

  /** Starts a node without a peer list. It keeps these flags across restarts. */
  async startUnlisted(flags: ConfigInput['flags'] = {}): Promise<TestNode> {
    const node = await this.#addNode();
    this.#ownFlags.set(node, { 'cluster-peers': undefined, 'cluster-join': node.id > 1, ...flags });
    await this.startNode(node);
    return node;
  }

  /** Starts a server without any cluster settings, also at each restart. */
  async startStandalone(): Promise<TestNode> {
    const node = await this.#addNode();
    this.#standalone.add(node);
    await this.startNode(node);
    return node;
  }

  /** Returns the node's cluster address. */
  addressOf(node: TestNode): string {
    return `127.0.0.1:${this.#peerPorts.get(node)}`;
  }

  /** Simulates editing and reloading the configuration files of these nodes. */
  async reloadPeers(nodes: readonly TestNode[]): Promise<void> {
    for (const node of nodes) node.running?.reload(this.#config(node, nodes));
    await Promise.all(nodes.map((node) => this.#untilConnected(node, nodes.length - 1)));
  }

  async startNode(node: TestNode, flags: ConfigInput['flags'] = {}): Promise<void> {
    const certs = this.#options.certificates?.node(node.id);
    const secured = certs === undefined ? {} : { certs, 'cluster-id': 'test' };
    const config = this.#config(node, this.nodes, { ...secured, ...flags });
    mkdirSync(config.data, { recursive: true });
    const real = makeNodeEnv({ dataRoot: config.data, log: silentLog });
    const nowMs = (): number => real.clock.nowMs() + (this.#options.clockErrorMs?.(node.id) ?? 0);
    const clock = { ...real.clock, nowMs };
    const env = { ...real, clock, disk: this.#options.diskOf?.(node.id, real.disk) ?? real.disk };
    node.failed = undefined;
    const onReplicaFailed = (status: ReplicaStatus): void => void (node.failed = status);
    node.running = await startServer(config, {
      log: silentLog,
      env,
      network: certs === undefined ? node.network : undefined,
      onReplicaFailed,
    });
  }

  /** Returns the node's data folder. */
  folderOf({ id }: TestNode): string {
    return join(this.#folder, `node${id}`);
  }

  #config(
    node: TestNode,
    peers: readonly TestNode[],
    flags: ConfigInput['flags'] = {},
  ): ServerConfig {
    const list = peers.map((peer) => `${peer.id}=${this.addressOf(peer)}=${peer.url}`);
    const all = {
      port: Number(new URL(node.url).port),
      engine: 'memory',
      data: this.folderOf(node),
      'cluster-node': node.id,
      'cluster-listen': this.addressOf(node),
      'cluster-peers': list.join(','),
      ...timing,
      ...this.#flags,
      ...this.#ownFlags.get(node),
      ...flags,
    };
    const applies = ([name]: [string, unknown]): boolean =>
      !this.#standalone.has(node) || !name.startsWith('cluster-');
    return makeConfig(Object.fromEntries(Object.entries(all).filter(applies)));
  }

  async #untilConnected(node: TestNode, count: number): Promise<void> {
    const line = `themis_cluster_peers_up ${count}\n`;
    await until(
      () => node.send('GET', '/metrics'),
      ({ text }) => text.includes(line),
    );
  }

  async untilReady(node: TestNode): Promise<void> {
    // A handshake every 10 ms would leave the nodes little time to get ready.
    const pauseMs = this.#options.certificates === undefined ? 10 : 1000;
    await until(
      () => node.send('GET', '/readyz'),
      ({ status }) => status === 200,
      { pauseMs },
    );
  }

  async stopNode(node: TestNode): Promise<void> {
    const { running } = node;
    node.running = undefined;
    await running?.stop({ graceMs: 1000 });
  }

  /** Returns the leader once the other nodes agree on it. Pass `credentials` if the cluster has users. */
  async leader(credentials: Record<string, string> = {}): Promise<TestNode> {
    return (await until(() => this.#findLeader(credentials)))!;
  }

  async #findLeader(credentials: Record<string, string>): Promise<TestNode | undefined> {
    for (const node of this.nodes) {
      if (node.running === undefined) continue;
      const { headers } = await node.send('GET', '/livez', { headers: credentials });
      const leader = this.nodes.find(({ url }) => url === headers['x-themis-leader']);
      if (leader?.running !== undefined) return leader;
    }
    return undefined;
  }

  /** Sends a request to the current leader, and repeats it while an election makes the response retryable. */
  atLeader(
    send: (leader: TestNode) => Promise<TestResponse>,
    credentials: Record<string, string> = {},
  ): Promise<TestResponse> {
    return until(
      async () => send(await this.leader(credentials)),
      ({ status, json }) => status !== 503 || json?.retryable !== true,
    );
  }

  async followers(credentials: Record<string, string> = {}): Promise<TestNode[]> {
    const leader = await this.leader(credentials);
    return this.nodes.filter((node) => node !== leader && node.running !== undefined);
  }

  isRunning({ running }: TestNode): boolean {
    return running !== undefined;
  }

  sleep(delayMs: number): Promise<void> {
    return sleep(delayMs);
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.stopNode(node)));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
