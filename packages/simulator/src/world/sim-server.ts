import type { Socket } from 'node:net';
import type { Prng } from '@themisdb/base';
import type { TransportRequest } from '@themisdb/client';
import type { DiskSpace } from '@themisdb/protocol';
import {
  DatabaseNode,
  makeConfig,
  type ConfigInput,
  type NodeOptions,
  type TestingHooks,
} from '@themisdb/server/node';
import type { SimNetwork } from '@themisdb/testing';
import { openWal, type Wal } from '@themisdb/wal';
import type { KvOperation } from '@themisdb/kv';
import type { NodeEnv } from './node-env.ts';
import { overriding } from './shard-calls.ts';
import { stackOf, type Violations } from './violation.ts';
import { connectionFailed, SimRequest, type SimResponse } from './sim-request.ts';
import type { SimSocket } from './sim-socket.ts';
import { SlowEngine } from './slow-engine.ts';

export interface SimServerDeps {
  readonly id: number;
  readonly env: NodeEnv;
  readonly prng: Prng;
  readonly network: SimNetwork;
  readonly violations: Violations;
  readonly settings: ConfigInput['flags'];
  /** The longest duration of an engine write. */
  readonly engineMs: number;
  /** Whether a full disk also affects the engine. */
  readonly isEngineOnDisk?: boolean;
  readonly segmentBytes?: number;
  /** The size of the apply buffer. By default, it is drawn at each start. */
  readonly drainOperations?: number | undefined;
  /** The time that is added to every write to the log. Concurrent writes do not wait for each other. */
  readonly syncMs: number;
  readonly replicaOptions: NodeOptions['replicaOptions'];
  readonly memoryPlan?: NodeOptions['memoryPlan'];
  readonly openBackups?: NodeOptions['openBackups'];
  /** Makes this one of the processes of a standalone node. It is called at each start. */
  readonly role?: (() => NodeOptions['processes']) | undefined;
}

/**
 * The host of a simulated server. It is a loopback address, because servers without certificates accept
 * no other.
 */
const hostOf = (id: number): string => `127.0.0.${id}`;
export const addressOf = (id: number): string => `${hostOf(id)}:7000`;
export const urlOf = (id: number): string => `http://${hostOf(id)}:8080`;

/** A machine that runs the server on simulated devices. Its disk and its engine outlive the server's processes. */
export class SimServer {
  readonly id: number;
  readonly env: NodeEnv;
  readonly host: string;
  /** The free disk space that the server sees. By default it cannot measure any. */
  freeBytes: number | undefined;
  /** If set, the failure of a replica is expected, and is no violation. */
  onReplicaFailed: (() => void) | undefined;
  /** Returns whether the failure of a start is expected. Otherwise, it is a violation. */
  onOpenFailed: ((error: unknown) => boolean) | undefined;
  /** Applies from the next start on. */
  connectToPublisher: NodeOptions['connectToPublisher'];
  /** The share of queries' time slices that run out. Otherwise, computation takes no virtual time. */
  slowSliceShare = 0;
  readonly #deps: SimServerDeps;
  readonly #inFlight = new Set<SimRequest>();
  readonly #sockets = new Set<SimSocket>();
  #node: DatabaseNode | undefined;
  #engine: SlowEngine;
  #life = 0;
  #isRunning = false;

  constructor(deps: SimServerDeps) {
    this.#deps = deps;
    this.host = hostOf(deps.id);
    this.id = deps.id;
    this.env = deps.env;
    this.#engine = this.#makeEngine();
  }

  get engine(): SlowEngine {
    return this.#engine;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Changes whenever a process starts or ends. */
  get life(): number {
    return this.#life;
  }

  get isListening(): boolean {
    return this.#node !== undefined;
  }

  get clusterUuid(): string | undefined {
    return this.#node?.nodes.clusterUuid;
  }

  /** The `overrides` apply to this start only. */
  start(overrides: ConfigInput['flags'] = {}): void {
    if (this.isRunning) return;
    this.#isRunning = true;
    const life = ++this.#life;
    this.#deps.network.restart(this.host);
    this.open(overrides).then(
      (node) => {
        if (life !== this.life) return;
        node.serveAt(urlOf(this.id));
        this.#node = node;
      },
      (error: unknown) => {
        if (life === this.life && this.onOpenFailed?.(error) !== true) this.openFailed(error);
      },
    );
  }

  protected open(overrides: ConfigInput['flags'], testing?: TestingHooks): Promise<DatabaseNode> {
    const { id, env, prng, network, violations, settings, segmentBytes = 256 * 1024 } = this.#deps;
    const { life } = this;
    const processes = this.#deps.role?.();
    const member = { 'cluster.node': id, 'cluster.listen': addressOf(id) };
    const own = { ...(processes === undefined && member), data: `/node${id}` };
    const watchdog = {
      onTimeSlice: (query: unknown) => void (query !== undefined && this.#beginSlice()),
      start() {},
      stop: () => Promise.resolve(),
    };
    return DatabaseNode.open(
      makeConfig({ ...settings, ...overrides, ...own }),
      {
        env,
        log: env.log,
        drainOperations: this.#deps.drainOperations ?? prng.pick([1, 8, 60, 1000]),
        memoryPlan: this.#deps.memoryPlan,
        layers: {
          foldKeys: 96,
          fileBytes: 4096,
          blockBytes: 256,
          trimKeys: 4,
          deltaCacheBytes: 2 ** 17,
          cacheBytes: 2 ** 20,
        },
        openEngine: () => Promise.resolve(this.#engine),
        openLog: async () =>
          this.wrapLog(
            await openWal(env, { directory: 'log', segmentBytes, firstSegmentBytes: 16 * 1024 }),
          ),
        network: network.host(this.host),
        diskGauge: { read: () => this.#diskSpace(), refresh: () => Promise.resolve() },
        replicaOptions: {
          segmentRows: 12,
          ...this.#deps.replicaOptions,
          limits: {
            bulkBytesMin: 1024,
            sortBytes: 16 * 1024,
            ...this.#deps.replicaOptions?.limits,
          },
        },
        connectToPublisher: this.connectToPublisher,
        openBackups: this.#deps.openBackups,
        testing,
        processes,
        onBug: (error) => violations.report('invariants hold', stackOf(error)),
        onBrokenInvariant: (error) => violations.report('invariants hold', stackOf(error)),
        onReplicaFailed: ({ failure }) => {
          // A process that was killed in mid-turn finds its files closed.
          if (life === this.life) this.replicaFailed(String(failure));
        },
      },
      () => watchdog,
    );
  }

  #beginSlice(): void {
    const { env, prng } = this.#deps;
    if (this.slowSliceShare === 0 || !prng.chance(this.slowSliceShare)) return;
    const ms = prng.between(10, 100);
    env.clock.spend(ms);
    env.timers.delayNextYield(ms);
  }

  protected openFailed(error: unknown): void {
    this.#deps.violations.report(
      'a node can reopen its data',
      `node ${this.id}: ${stackOf(error)}`,
    );
  }

  protected replicaFailed(failure: string): void {
    if (this.onReplicaFailed !== undefined) this.onReplicaFailed();
    else this.#deps.violations.report('no replica fails', failure);
  }

  /** Ends the process. Unsynced files survive a kill, but the engine may lose what it kept in memory. */
  stop(how: 'kill' | 'power failure'): void {
    const { env, prng } = this.#deps;
    if (this.#isRunning) this.disconnect(how);
    this.#life++;
    this.#isRunning = false;
    env.timers.crash();
    env.scheduler.resume();
    if (how === 'kill') env.disk.kill();
    else env.disk.crash(prng);
    const isFlushed = how === 'kill' && prng.chance(0.5);
    this.#engine = isFlushed ? this.#engine.crashFlushed(prng) : this.#engine.crash(prng);
  }

  /** Replaces the disk by an empty one. */
  wipe(how: 'kill' | 'power failure' = 'power failure'): void {
    this.stop(how);
    this.env.disk = this.env.makeDisk();
    this.#engine = this.#makeEngine();
  }

  /** Kills the process and copies its disk. The result stops it again, and returns the disk to that copy. */
  async snapshotDisk(): Promise<() => Promise<void>> {
    this.stop('kill');
    const { disk } = this.env;
    const files = disk.files().map(({ path }) => ({ path, bytes: disk.peek(path).slice() }));
    const puts: KvOperation[] = [];
    for await (const batch of this.#engine.scan({}))
      for (const { key, value } of batch) puts.push({ type: 'put', key, value });
    return async () => {
      this.wipe();
      for (const { path, bytes } of files) this.env.disk.plant(path, bytes);
      await this.#engine.write(puts);
      await this.#engine.flush();
    };
  }

  /** Stops as on SIGTERM: transfers leadership, gives requests `graceMs` to finish, and closes the data. */
  async shutDown(graceMs: number): Promise<void> {
    const node = this.#node;
    if (node !== undefined) {
      await node.drain();
      this.#node = undefined;
      this.env.timers.after(graceMs, () => node.abortRequests());
      await node.close();
    }
    this.stop('kill');
  }

  /** Peers notice a power failure only by timeout. */
  protected disconnect(how: 'kill' | 'power failure'): void {
    this.#node = undefined;
    this.#deps.network.crash(this.host, how === 'kill' ? 'reset' : 'silent');
    for (const request of this.#inFlight) request.abort();
    this.#inFlight.clear();
    for (const socket of this.#sockets) socket.reset();
    this.#sockets.clear();
  }

  /** Serves a request at once. @throws CONNECTION_FAILED if the server is down, or ends meanwhile. */
  serve(given: Omit<TransportRequest, 'origin'>): Promise<SimResponse> {
    const node = this.#node;
    if (node === undefined) return Promise.reject(connectionFailed({ sent: false }));
    const request = new SimRequest(given);
    const disconnect = (): void => void (this.#inFlight.has(request) && request.disconnect());
    given.signal?.addEventListener('abort', disconnect, { once: true });
    this.#inFlight.add(request);
    void node.handle(request).then(() => {
      this.#inFlight.delete(request);
      given.signal?.removeEventListener('abort', disconnect);
      if (!request.isSent) request.abort();
    });
    return request.response;
  }

  /** Serves a PostgreSQL client. */
  accept(socket: SimSocket): void {
    if (this.#node === undefined) return socket.reset();
    this.#sockets.add(socket);
    socket.serverEnd.on('close', () => this.#sockets.delete(socket));
    // Without TLS, the server uses a socket only as a stream.
    this.#node.accept({ socket: socket.serverEnd as Socket });
  }

  #makeEngine(): SlowEngine {
    const { env, prng, engineMs, isEngineOnDisk = false } = this.#deps;
    return new SlowEngine({
      scheduler: env.scheduler,
      prng,
      writeMs: engineMs,
      isFull: () => isEngineOnDisk && env.disk.freeBytes() <= 0,
      onChange: (what) => env.note(`engine ${what}`),
    });
  }

  #diskSpace(): DiskSpace | undefined {
    const { freeBytes } = this;
    return freeBytes === undefined ? undefined : { free_bytes: freeBytes, total_bytes: 1e12 };
  }

  protected wrapLog(wal: Wal): Wal | Promise<Wal> {
    const { env, syncMs } = this.#deps;
    if (syncMs === 0) return wal;
    const append: Wal['append'] = (records) =>
      wal.append(records).then(() => env.timers.sleep(syncMs));
    return overriding(wal, { append });
  }
}
