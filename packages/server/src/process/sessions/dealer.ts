import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { Quota } from '@themisdb/base';
import type { ServerConfig } from '../../config/server-config.ts';
import { bind, probeAfterMs } from '../../http/transport/http-front.ts';
import type { SupervisedProcess } from './supervised-process.ts';

/** A connection is closed if no process has taken it within this time. */
const waitMsMax = 30_000;

interface Waiting {
  readonly socket: Socket;
  readonly isSqlPort: boolean;
  readonly free: () => void;
  readonly timer: NodeJS.Timeout;
}

/** Listens on the client ports, counts the connections, and deals them out to the session processes before their first byte. */
export class Dealer {
  readonly #servers: Server[] = [];
  readonly #slots: Quota;
  readonly #candidates: () => readonly SupervisedProcess[];
  /** The connections that arrive while no process serves. */
  readonly #waiting: Waiting[] = [];
  #turn = 0;

  private constructor(config: ServerConfig, candidates: () => readonly SupervisedProcess[]) {
    // As in one process, a single address cannot take all connections.
    this.#slots = new Quota(config.limits.connectionsMax, 0.9);
    this.#candidates = candidates;
  }

  /**
   * @param candidates Returns the processes that can take a connection now.
   * @throws CONFIG_INVALID if a port is in use.
   */
  static async open(
    config: ServerConfig,
    candidates: () => readonly SupervisedProcess[],
  ): Promise<Dealer> {
    const dealer = new Dealer(config, candidates);
    try {
      await dealer.#listen(config, false);
      if (config.sql.port !== 0) await dealer.#listen({ ...config, port: config.sql.port }, true);
    } catch (error) {
      dealer.close();
      throw error;
    }
    return dealer;
  }

  get port(): number {
    return (this.#servers[0]!.address() as AddressInfo).port;
  }

  /** Gives each waiting connection to the process that has the fewest. Equal ones take turns. */
  deal(): void {
    const candidates = this.#candidates();
    if (candidates.length === 0) return;
    for (const { socket, isSqlPort, free, timer } of this.#waiting.splice(0)) {
      clearTimeout(timer);
      const first = this.#turn++ % candidates.length;
      const inTurn = [...candidates.slice(first), ...candidates.slice(0, first)];
      const chosen = inTurn.reduce((best, each) =>
        each.connections < best.connections ? each : best,
      );
      chosen.take(socket, isSqlPort, free);
    }
  }

  close(): void {
    for (const server of this.#servers) server.close();
    while (this.#waiting.length > 0) this.#refuseOldest();
  }

  #refuseOldest(): void {
    const { socket, free, timer } = this.#waiting.shift()!;
    clearTimeout(timer);
    socket.destroy();
    free();
  }

  async #listen(config: ServerConfig, isSqlPort: boolean): Promise<void> {
    const options = { pauseOnConnect: true, keepAlive: true, keepAliveInitialDelay: probeAfterMs };
    const server = createServer(options, (socket) => this.#accept(socket, isSqlPort));
    await bind(server, config);
    // An accept fails if the process has no descriptor left, and the client then tries again.
    this.#servers.push(server.on('error', () => undefined));
  }

  #accept(socket: Socket, isSqlPort: boolean): void {
    const { remoteAddress: address = '' } = socket.on('error', () => undefined);
    const slot = this.#slots.lease({ user: address, credential: address });
    if (!slot.tryCharge(1)) return void socket.destroy();
    const timer = setTimeout(() => this.#refuseOldest(), waitMsMax);
    this.#waiting.push({ socket, isSqlPort, free: () => slot.close(), timer });
    this.deal();
  }
}
