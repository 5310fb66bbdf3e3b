import { isThemisError, Prng } from '@themisdb/base';
import {
  ThemisClient,
  type ClientOptions,
  type TransportRequest,
  type TransportResponse,
} from '@themisdb/client';
import type { ConfigInput, NodeOptions } from '@themisdb/server/node';
import { SimNetwork, SimScheduler, Trace, type LatencyMs } from '@themisdb/testing';
import { CoverageCounters } from '../coverage/marks.ts';
import { makeNodeEnv, tailLines, type OnLogLine } from '../world/node-env.ts';
import { Violations } from '../world/violation.ts';
import { addressOf, SimServer, urlOf, type SimServerDeps } from '../world/sim-server.ts';
import { epochMs, withVirtualGlobals } from './virtual-globals.ts';
import { SimSocket, type SocketListener } from '../world/sim-socket.ts';

export interface ServerClusterOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly shards: number;
  /** The latency between two machines. Default 0.1 ms. */
  readonly latencyMs?: LatencyMs;
  /** The time that is added to every write to the log. Default 0. */
  readonly syncMs?: number;
  /** The longest duration of an engine write. Default 0. */
  readonly engineMs?: number;
  /** Whether SQL tables are whole, as by default. Otherwise they are divided, so that their rows meet several shards. */
  readonly hasWholeTables?: boolean;
  /** Further server settings. */
  readonly settings?: ConfigInput['flags'];
  readonly replicaOptions?: NodeOptions['replicaOptions'];
  readonly machine?: Pick<
    SimServerDeps,
    'isEngineOnDisk' | 'drainOperations' | 'openBackups' | 'memoryPlan'
  >;
}

/**
 * A cluster of complete servers and SDK clients on virtual time. Unlike `World`, which watches the inside of
 * every Raft group, it is observed only through the public API, and includes the manager.
 *
 * @example
 * const cluster = new ServerCluster({ seed: 1, nodes: 3, shards: 4 });
 * await cluster.run(async () => {
 *   await cluster.start();
 *   await cluster.client().createCollection({ name: 'notes' });
 * });
 */
export class ServerCluster {
  readonly scheduler: SimScheduler = new SimScheduler();
  readonly trace: Trace = new Trace(tailLines);
  readonly violations: Violations = new Violations();
  readonly marks: CoverageCounters = new CoverageCounters();
  readonly network: SimNetwork;
  readonly prng: Prng;
  /** Node n + 1 is at index n. */
  readonly servers: SimServer[] = [];
  /** Is called with every line that a server logs, including debug lines. */
  onLog: ((server: SimServer, ...line: Parameters<OnLogLine>) => void) | undefined;
  readonly #options: ServerClusterOptions;
  readonly #latencyMs: LatencyMs;
  readonly #globals: Prng;

  constructor(options: ServerClusterOptions) {
    const { seed, latencyMs = [0.1, 0.1] } = options;
    this.#options = options;
    this.#latencyMs = latencyMs;
    this.prng = new Prng(seed);
    this.#globals = this.prng.fork();
    this.network = new SimNetwork(this.scheduler, this.prng.fork(), this.trace, { latencyMs });
  }

  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  /** Lets virtual time pass until the task ends. @throws Violation */
  run<Result>(task: () => Promise<Result>): Promise<Result> {
    const limits = { virtualMsMax: 3_600_000, eventsMax: 20_000_000 };
    return withVirtualGlobals(this.scheduler, this.#globals, () =>
      this.scheduler.run(() => Promise.race([task(), this.violations.found]), limits),
    );
  }

  /** Starts the initial nodes, and waits until all are ready. */
  async start(): Promise<void> {
    const { nodes, shards } = this.#options;
    const ids = Array.from({ length: nodes }, (_, n) => n + 1);
    const peers = ids.map((id) => `${id}=${addressOf(id)}=${urlOf(id)}`).join(',');
    for (const _ of ids) this.addServer({ 'cluster.peers': peers, 'cluster.shards': shards });
    for (const server of this.servers) while (!(await this.isReady(server))) await this.sleep(100);
  }

  /** Starts a server that knows no other node and waits to be added. */
  startJoining(): SimServer {
    return this.addServer({ 'cluster.join': true });
  }

  /** Returns an SDK client with default settings and the addresses of all servers. */
  client(options: ClientOptions = {}): ThemisClient {
    const transport = {
      send: (request: TransportRequest) => this.#send(request),
      close: () => Promise.resolve(),
    };
    return new ThemisClient({
      urls: this.servers.map(({ id }) => urlOf(id)),
      ...options,
      transport,
    });
  }

  /** Opens a connection for PostgreSQL's protocol. */
  connect(server: SimServer, listener: SocketListener): SimSocket {
    const [minMs, maxMs] = this.#latencyMs;
    const socket = new SimSocket({
      listener,
      clientScheduler: this.scheduler,
      serverScheduler: server.env.scheduler,
      latencyMs: minMs + (maxMs - minMs) * this.#globals.float(),
    });
    server.env.scheduler.at(0, () => server.accept(socket));
    return socket;
  }

  async isReady(server: SimServer): Promise<boolean> {
    try {
      return (await server.serve({ method: 'GET', path: '/readyz', headers: {} })).status === 200;
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return false;
    }
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.scheduler.at(delayMs, resolve));
  }

  note(what: string): void {
    this.trace.add(`${this.nowMs} ${what}`);
  }

  /** Starts a server with these settings in addition to those of the cluster. */
  addServer(own: ConfigInput['flags'], role?: SimServerDeps['role']): SimServer {
    const { settings, syncMs = 0, engineMs = 0, hasWholeTables = false } = this.#options;
    const { scheduler: world, trace, network, violations } = this;
    const id = this.servers.length + 1;
    const prng = this.prng.fork();
    const env = makeNodeEnv({
      id,
      world,
      trace,
      prng,
      epochMs,
      onTrace() {},
      onLog: (level, message, fields) => {
        this.onLog?.(this.servers[id - 1]!, level, message, fields);
        if (level !== 'debug')
          this.note(`n${id} ${message} ${JSON.stringify(fields, textOfBigInt)}`);
      },
    });
    const all = { ...(!hasWholeTables && { 'cluster.wholeBytesMax': 0 }), ...settings, ...own };
    const server = new SimServer({
      ...this.#options.machine,
      id,
      env,
      prng,
      network,
      violations,
      engineMs,
      syncMs,
      role,
      settings: all,
      replicaOptions: this.#options.replicaOptions,
    });
    this.servers.push(server);
    server.start();
    return server;
  }

  /** Clients reach every server, even one that is cut off from its peers. */
  #send(request: TransportRequest): Promise<TransportResponse> {
    const server = this.servers.find(({ id }) => urlOf(id) === request.origin)!;
    const [minMs, maxMs] = this.#latencyMs;
    const delayMs = (): number => minMs + (maxMs - minMs) * this.#globals.float();
    const { signal } = request;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      signal?.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
      server.env.scheduler.at(delayMs(), () => {
        server.serve(request).then(
          async (response) => {
            if (response.status === 500)
              this.violations.report('no request ends in an internal error', await response.text());
            this.scheduler.at(delayMs(), () => resolve(response));
          },
          (error: Error) => this.scheduler.at(delayMs(), () => reject(error)),
        );
      });
    });
  }
}

function textOfBigInt(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}
