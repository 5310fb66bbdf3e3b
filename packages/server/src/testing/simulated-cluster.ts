import { assert } from '@themisdb/base';
import { loadTokenHash } from '@themisdb/sharding';
import { addressOf, ServerCluster, urlOf, type SimServer } from '@themisdb/simulator/servers';
import type { ConfigInput } from '../config/config.ts';
import {
  makeResponse,
  type TestClient,
  type TestRequest,
  type TestResponse,
} from './test-server.ts';

type Settings = ConfigInput['flags'];

export interface SimulatedNode extends Omit<TestClient, 'open'> {
  readonly id: number;
  readonly server: SimServer;
}

/** Clients are closer than peers, so that a request can overtake the replication of the previous one. */
const clientLatencyMs = 0.05;
const peerLatencyMs = [0.5, 1] as const;
/** Ends a test that waits for something that never happens. */
const durationMsMax = 900_000;

/**
 * The simulator's servers with the interface of `TestCluster`. Simulated time passes while a call of the cluster
 * or of a node is pending, so a test that awaits nothing else is deterministic. There is nothing to clean up.
 */
export class SimulatedCluster {
  /** Node n + 1 is at index n. */
  readonly nodes: SimulatedNode[] = [];
  readonly #simulation: ServerCluster;
  /** Each function fails a pending call. */
  readonly #pending = new Set<(error: unknown) => void>();
  #isAdvancing = false;
  #onIdle = (): void => {};

  private constructor(simulation: ServerCluster) {
    this.#simulation = simulation;
  }

  static async start(nodes = 3, settings: Settings = {}): Promise<SimulatedCluster> {
    await loadTokenHash();
    const shards = Number(settings?.['cluster.shards'] ?? 1);
    const simulation = new ServerCluster({
      seed: 1,
      nodes,
      shards,
      settings,
      latencyMs: peerLatencyMs,
    });
    const cluster = new SimulatedCluster(simulation);
    await cluster.#simulate(() => simulation.start());
    for (const server of simulation.servers) cluster.#addNode(server);
    return cluster;
  }

  /** Starts a node without a peer list. Unless it is the first, it waits to be added. */
  async startUnlisted(settings: Settings = {}): Promise<SimulatedNode> {
    const node = this.#addNode(
      this.#simulation.addServer({ 'cluster.join': this.nodes.length > 0, ...settings }),
    );
    await this.startNode(node);
    return node;
  }

  /** The settings apply to this start only. */
  async startNode({ server }: SimulatedNode, settings: Settings = {}): Promise<void> {
    server.start(settings);
    while (!server.isListening) await this.sleep(10);
  }

  stopNode({ server }: SimulatedNode): Promise<void> {
    return this.#simulate(() => server.shutDown(1000));
  }

  isRunning({ server }: SimulatedNode): boolean {
    return server.isRunning;
  }

  /** Breaks the node's connections to its peers for good. Clients still reach it. */
  cutOff({ server }: SimulatedNode): void {
    const { network, servers } = this.#simulation;
    const others = servers.filter((other) => other !== server).map(({ host }) => host);
    for (const other of others) network.reset(server.host, other);
    network.partition([server.host], others);
  }

  addressOf({ id }: SimulatedNode): string {
    return addressOf(id);
  }

  async untilReady(node: SimulatedNode): Promise<void> {
    while ((await node.send('GET', '/readyz')).status !== 200) await this.sleep(50);
  }

  /** Waits until a running node knows a running leader. */
  async leader(): Promise<SimulatedNode> {
    for (; ; await this.sleep(50)) {
      const running = this.nodes.filter((node) => this.isRunning(node));
      for (const node of running) {
        const { headers } = await node.send('GET', '/livez');
        const leader = running.find(({ url }) => url === headers['x-themis-leader']);
        if (leader !== undefined) return leader;
      }
    }
  }

  async followers(): Promise<SimulatedNode[]> {
    const leader = await this.leader();
    return this.nodes.filter((node) => node !== leader && this.isRunning(node));
  }

  sleep(delayMs: number): Promise<void> {
    return this.#simulate(() => this.#simulation.sleep(delayMs));
  }

  #addNode(server: SimServer): SimulatedNode {
    const node: SimulatedNode = {
      id: server.id,
      url: urlOf(server.id),
      server,
      send: (method, path, request = {}) =>
        this.#simulate(() => this.#send(server, method, path, request)),
      aql: (query, params, options) =>
        node.send('POST', '/query/aql', { json: { query, params, options } }),
    };
    this.nodes.push(node);
    return node;
  }

  async #send(
    server: SimServer,
    method: string,
    path: string,
    request: TestRequest,
  ): Promise<TestResponse> {
    const body = request.json === undefined ? (request.body ?? '') : JSON.stringify(request.json);
    const headers = {
      ...(body === '' ? {} : { 'content-type': 'application/json' }),
      ...request.headers,
    };
    await this.#simulation.sleep(clientLatencyMs);
    const response = await server.serve({ method, path, headers, body });
    return makeResponse(
      response.status,
      Object.fromEntries(response.headers),
      await response.text(),
    );
  }

  #simulate<Result>(task: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      assert(this.#simulation.nowMs < durationMsMax, 'the test ends within its simulated time');
      this.#pending.add(reject);
      void task()
        .then(resolve, reject)
        .finally(() => {
          this.#pending.delete(reject);
          if (this.#pending.size === 0) this.#onIdle();
        });
      if (!this.#isAdvancing) void this.#advance();
    });
  }

  async #advance(): Promise<void> {
    const { scheduler, violations } = this.#simulation;
    this.#isAdvancing = true;
    try {
      while (this.#pending.size > 0) {
        const idle = new Promise<void>((resolve) => (this.#onIdle = resolve));
        await scheduler.run(() => Promise.race([violations.found, idle]), {
          virtualMsMax: durationMsMax,
        });
      }
    } catch (error) {
      for (const fail of this.#pending) fail(error);
      this.#pending.clear();
    }
    this.#isAdvancing = false;
  }
}
