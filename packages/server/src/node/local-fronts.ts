import type { Socket } from 'node:net';
import type { Principal } from '@themisdb/database';
import type { ServerConfig } from '../config/server-config.ts';
import { localAddress, type LocalClient } from '../contract/local-clients.ts';
import { HttpFront } from '../http/transport/http-front.ts';
import { LocalPort, PortSessions } from '../http/transport/local-port.ts';
import { LoginBudget } from '../http/transport/login-budget.ts';
import type { RequestTransport } from '../http/transport/request-transport.ts';
import { lazyGrpc, type ClientServer } from './open-fronts.ts';

interface Front {
  readonly opening: Promise<HttpFront>;
  sockets: number;
}

/**
 * Serves HTTP on the ports of `listen()`. Those belong to the program that has opened them, which may be a guest, and passes on
 * their connections. Each port has a front for as long as it has connections.
 */
export class LocalFronts {
  readonly #config: ServerConfig;
  readonly #server: ClientServer;
  readonly #superuser: Principal;
  readonly #fronts = new Map<string, Front>();
  readonly #sessions: PortSessions;
  #lastPeer = 0;

  constructor(config: ServerConfig, server: ClientServer, superuser: Principal) {
    this.#config = config;
    this.#server = server;
    this.#superuser = superuser;
    this.#sessions = new PortSessions(server.env.clock);
  }

  async accept(socket: Socket, client: LocalClient): Promise<void> {
    if (socket.destroyed) return;
    const key = JSON.stringify([client.password, client.origins]);
    const front = this.#fronts.get(key) ?? { opening: this.#open(client), sockets: 0 };
    this.#fronts.set(key, front);
    front.sockets++;
    socket.once('close', () => {
      if (--front.sockets > 0) return;
      this.#fronts.delete(key);
      void front.opening.then((each) => each.close(0));
    });
    // A front tells connections apart by their addresses, and a guest's socket has none.
    if (socket.remotePort === undefined)
      Object.defineProperties(socket, {
        remoteAddress: { value: localAddress },
        remotePort: { value: -++this.#lastPeer },
      });
    (await front.opening).adopt(socket);
  }

  #open({ password, origins = [], isMounted = false }: LocalClient): Promise<HttpFront> {
    const config = { ...this.#config, origins };
    const { env } = this.#server;
    const localPort = new LocalPort(password!, origins, this.#superuser, this.#sessions, isMounted);
    const logins = new LoginBudget(config.limits.pendingLoginsMax);
    const handle = (transport: RequestTransport): Promise<void> => {
      transport.localPort = localPort;
      return this.#server.handle(transport);
    };
    const accept: ClientServer['accept'] = ({ socket }) => void socket.destroy();
    const http2 = lazyGrpc(config, { env, handle, accept, certificates: undefined }, logins);
    return HttpFront.open(config, env, {
      handle,
      accept,
      logins,
      http2,
      adopts: true,
      hidesConsole: isMounted,
    });
  }
}
