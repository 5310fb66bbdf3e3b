import type { Socket } from 'node:net';
import type { Prng } from '@themisdb/base';
import type { TransportRequest } from '@themisdb/client';
import type { DiskSpace } from '@themisdb/protocol';
import {
  DatabaseNode,
  makeConfig,
  type ConfigInput,
  type NodeOptions,
} from '@themisdb/server/node';
import type { SimNetwork } from '@themisdb/testing';
import type { Wal } from '@themisdb/wal';
import type { NodeEnv } from '../world/node-env.ts';
import { overriding } from '../world/shard-calls.ts';
import { stackOf, type Violations } from '../world/violation.ts';
import { connectionFailed, SimRequest, type SimResponse } from './sim-request.ts';
import type { SimSocket } from './sim-socket.ts';
import { Machine, type MachineOptions } from '../world/machine.ts';

export interface SimServerDeps extends Partial<
  Pick<MachineOptions, 'isEngineOnDisk' | 'drainOperations'>
> {
  readonly id: number;
  readonly env: NodeEnv;
  readonly prng: Prng;
  readonly network: SimNetwork;
  readonly violations: Violations;
  readonly settings: ConfigInput['flags'];
  /** The longest duration of an engine write. */
  readonly engineMs: number;
  /** The time that is added to every write to the log. Concurrent writes do not wait for each other. */
  readonly syncMs: number;
  readonly replicaOptions: NodeOptions['replicaOptions'];
}

/**
 * The host of a simulated server. It is a loopback address, because servers without certificates accept
 * no other.
 */
const hostOf = (id: number): string => `127.0.0.${id}`;
export const addressOf = (id: number): string => `${hostOf(id)}:7000`;
export const urlOf = (id: number): string => `http://${hostOf(id)}:8080`;

/** A machine that runs the complete server, with its manager and its HTTP routes, on simulated devices. */
export class SimServer extends Machine {
  readonly host: string;
  /** The free disk space that the server sees. By default it cannot measure any. */
  freeBytes: number | undefined;
  /** If set, the failure of a replica is expected, and is no violation. */
  onReplicaFailed: (() => void) | undefined;
  readonly #deps: SimServerDeps;
  readonly #inFlight = new Set<SimRequest>();
  readonly #sockets = new Set<SimSocket>();
  #node: DatabaseNode | undefined;

  constructor(deps: SimServerDeps) {
    super({ isEngineOnDisk: false, ...deps, segmentBytes: 256 * 1024 });
    this.#deps = deps;
    this.host = hostOf(deps.id);
  }

  get isListening(): boolean {
    return this.#node !== undefined;
  }

  /** The `overrides` apply to this start only. */
  start(overrides: ConfigInput['flags'] = {}): void {
    if (this.isRunning) return;
    const { id, network, violations, settings } = this.#deps;
    const devices = this.boot();
    const { life } = this;
    const own = { 'cluster.node': id, 'cluster.listen': addressOf(id), data: `/node${id}` };
    network.restart(this.host);
    DatabaseNode.open(makeConfig({ ...settings, ...overrides, ...own }), {
      ...devices,
      network: network.host(this.host),
      diskGauge: { read: () => this.#diskSpace(), refresh: () => Promise.resolve() },
      replicaOptions: this.#deps.replicaOptions,
      onBrokenInvariant: (error) => violations.report('invariants hold', stackOf(error)),
      onReplicaFailed: ({ failure }) => {
        // A process that was killed in mid-turn finds its files closed.
        if (life !== this.life) return;
        if (this.onReplicaFailed !== undefined) this.onReplicaFailed();
        else violations.report('no replica fails', String(failure));
      },
    }).then(
      (node) => {
        if (life !== this.life) return;
        node.serveAt(urlOf(id));
        this.#node = node;
      },
      (error: unknown) => {
        if (life === this.life) violations.report('a node can reopen its data', stackOf(error));
      },
    );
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

  #diskSpace(): DiskSpace | undefined {
    const { freeBytes } = this;
    return freeBytes === undefined ? undefined : { free_bytes: freeBytes, total_bytes: 1e12 };
  }

  protected wrapLog(wal: Wal): Wal {
    const { env, syncMs } = this.#deps;
    if (syncMs === 0) return wal;
    const append: Wal['append'] = (records) =>
      wal.append(records).then(() => env.timers.sleep(syncMs));
    return overriding(wal, { append });
  }
}
