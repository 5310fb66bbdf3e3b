import { findLeader, findShardLeader, ServerCluster } from '@themisdb/testing/server-cluster';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { sleep } from '../clients/worker.ts';
import { Network } from '@themisdb/testing/proxies';
import { until } from '@themisdb/testing/until';
import { replaceMember, type Replacement } from './membership.ts';

export interface ClusterOptions {
  readonly folder: string;
  readonly nodes: number;
  readonly shards: number;
  /** Returns the environment variables for a node's process. */
  readonly variablesOf?: (node: number) => Readonly<Record<string, string>>;
  /** Whether to restart nodes whose replica has failed, as a process supervisor would. */
  readonly isSupervised?: boolean;
}

/** The exit code of a node whose replica has failed. It may repair itself after a restart. */
const failedReplicaExitCode = 74;
const superviseMs = 200;

/**
 * Server processes on loopback, connected by a network that can be partitioned. Nodes are indexed from
 * 0, and a replacement takes over the index of the node it replaces.
 */
export class ClusterUnderTest {
  /** Updated in place, because clients keep a reference to it. */
  readonly urls: string[];
  readonly network: Network;
  readonly #servers: ServerCluster;
  readonly #isSupervised: boolean;
  #supervisor: NodeJS.Timeout | undefined;

  private constructor(servers: ServerCluster, network: Network, isSupervised: boolean) {
    this.#servers = servers;
    this.network = network;
    this.#isSupervised = isSupervised;
    this.urls = this.nodes.map(({ url }) => url);
  }

  static async make(options: ClusterOptions): Promise<ClusterUnderTest> {
    const { folder, nodes, shards, variablesOf, isSupervised = false } = options;
    let network: Network | undefined;
    const servers = await ServerCluster.make({
      folder,
      nodes,
      config: shards === 1 ? {} : { 'cluster.shards': shards },
      ...(variablesOf === undefined ? {} : { variablesOf }),
      openLinks: async (peerPorts) => (network = await Network.open(peerPorts)),
    });
    return new ClusterUnderTest(servers, network!, isSupervised);
  }

  get nodes(): readonly ServerProcess[] {
    return this.#servers.nodes;
  }

  async start(): Promise<void> {
    for (const node of this.nodes) node.start();
    if (this.#isSupervised) {
      this.#supervisor = setInterval(() => this.#startFailed(), superviseMs);
    }
    // On a very busy machine, starting alone can take a minute.
    await this.untilHealthy(180_000);
  }

  /** Waits until every node is ready and there is a leader. */
  async untilHealthy(timeoutMs = 60_000): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.#untilReady(node, timeoutMs)));
    await until(
      () => this.leader(),
      (leader) => leader !== undefined,
      { pauseMs: 20, timeoutMs },
    );
  }

  /** Whether the process has exited and will not be restarted automatically. */
  isDown(node: ServerProcess): boolean {
    return !node.isRunning && !this.#isToBeStarted(node);
  }

  /**
   * Returns the leader's index: self-reported for shard 1, and as known to a running node for other
   * shards.
   */
  leader(shard = 1): Promise<number | undefined> {
    return shard === 1 ? findLeader(this.nodes) : findShardLeader(this.nodes, shard);
  }

  /**
   * Replaces a permanently failed node with a new, empty one while the others keep serving, following
   * docs/how-to/replace-a-node.md.
   */
  async replace(node: number): Promise<Replacement> {
    const id = this.#servers.idOf(node);
    await this.#servers.replace(node);
    const by = this.#servers.idOf(node);
    const comes = this.nodes[node]!;
    const others = this.nodes.filter((other) => other !== comes);
    for (const other of others) other.signal('SIGHUP');
    comes.start();
    await comes.untilReady({ path: '/livez' });
    this.urls[node] = comes.url;
    await replaceMember(
      others.map(({ url }) => url),
      { id, by },
    );
    await comes.untilReady();
    this.#servers.settle(node);
    return { id, by };
  }

  async stop(): Promise<void> {
    clearInterval(this.#supervisor);
    await Promise.all(
      this.nodes.map(async (node) => {
        node.signal('SIGCONT');
        node.signal('SIGTERM');
        await Promise.race([node.untilEnd(), sleep(20_000)]);
        if (node.isRunning) await node.kill();
      }),
    );
    await this.network.close();
  }

  /** Shuts everything down immediately after an error. */
  async abandon(): Promise<void> {
    clearInterval(this.#supervisor);
    await Promise.all(this.nodes.map((node) => node.kill()));
    await this.network.close();
  }

  async #untilReady(node: ServerProcess, timeoutMs: number): Promise<void> {
    const end = performance.now() + timeoutMs;
    const failure = (): Promise<unknown> =>
      node
        .untilReady({ timeoutMs: Math.max(0, end - performance.now()) })
        .catch((error: unknown) => error);
    const error = await until(failure, (seen) => seen === undefined || this.isDown(node), {
      pauseMs: 20,
      timeoutMs,
    });
    if (error !== undefined) throw error;
  }

  #isToBeStarted(node: ServerProcess): boolean {
    return this.#isSupervised && node.exitCode === failedReplicaExitCode;
  }

  #startFailed(): void {
    for (const node of this.nodes) if (this.#isToBeStarted(node)) node.start();
  }
}
