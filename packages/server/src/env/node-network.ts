import {
  connect,
  createServer,
  type AddressInfo,
  type Server,
  type ServerOpts,
  type Socket,
  type TcpSocketConnectOpts,
} from 'node:net';
import type {
  ConnectOptions,
  Network,
  NetworkConnection,
  NetworkListener,
  ProvenNode,
  ThemisError,
} from '@themisdb/base';
import { SocketConnection, socketFailure } from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';

const connectTimeoutMs = 5_000;
const keepAliveDelayMs = 10_000;
// A socket's `write` returns false while more than this number of bytes is buffered.
const highWaterMark = 262_144;

export const socketOptions: Pick<
  TcpSocketConnectOpts & ServerOpts,
  'noDelay' | 'keepAlive' | 'keepAliveInitialDelay' | 'highWaterMark'
> = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: keepAliveDelayMs,
  highWaterMark,
};

/** A TCP address, or the path of a Unix socket. */
type Endpoint = { readonly host: string; readonly port: number } | { readonly path: string };

/** A socket factory, with or without TLS. */
export interface Sockets {
  makeServer(onSocket: (socket: Socket) => void): Server;
  connect(endpoint: Endpoint): Socket;
  /** Emitted once an outgoing socket can be used. */
  readonly connectEvent: 'connect' | 'secureConnect';
  /**
   * Authenticates the peer node. If it returns undefined, the socket is refused. Default: all peers
   * are accepted.
   */
  readonly prove?: (socket: Socket) => ProvenNode | undefined;
  /** Closes the socket of a peer that `prove` has not accepted. */
  readonly refuse?: (socket: Socket) => void;
}

/** A network over sockets. Small writes are sent at once (TCP_NODELAY), so callers should batch them. */
export function networkOver(sockets: Sockets): Network {
  return {
    async listen(address, onConnection) {
      const server = sockets.makeServer((socket) => {
        const provenNode = sockets.prove?.(socket);
        if (sockets.prove !== undefined && provenNode === undefined) return sockets.refuse!(socket);
        onConnection(new SocketConnection(socket, provenNode));
      });
      await listening(server, address);
      return makeListener(server);
    },

    connect(address, options = {}) {
      return connectTo(sockets, address, options);
    },
  };
}

/** The network over TCP. */
export const nodeNetwork: Network = networkOver({
  makeServer: (onSocket) => createServer({ pauseOnConnect: true, ...socketOptions }, onSocket),
  connect: (endpoint) => connect({ ...endpoint, ...socketOptions }),
  connectEvent: 'connect',
});

function listening(server: Server, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error) => reject(socketFailure(address, error)));
    // Without `exclusive`, `node:cluster` would make its primary listen on behalf of a worker.
    server.listen({ ...parseAddress(address), exclusive: true }, () => {
      server.removeAllListeners('error');
      resolve();
    });
  });
}

function makeListener(server: Server): NetworkListener {
  const bound = server.address() as AddressInfo | string;
  let closing: Promise<void> | undefined;
  return {
    address: typeof bound === 'string' ? bound : formatAddress(bound.address, bound.port),
    // server.close() stops listening at once, but its callback waits for all connections to end.
    close: () => (closing ??= Promise.resolve(void server.close())),
  };
}

function connectTo(
  sockets: Sockets,
  address: string,
  options: ConnectOptions,
): Promise<NetworkConnection> {
  const { timeoutMs = connectTimeoutMs, signal } = options;
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const socket = sockets.connect(parseAddress(address));
    const onError = (error: Error): void => giveUp(socketFailure(address, error));
    const settle = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', onAbort);
      socket.off('error', onError).off(sockets.connectEvent, onConnect);
    };
    const giveUp = (reason: unknown): void => {
      settle();
      socket.on('error', () => {});
      socket.destroy();
      reject(reason);
    };
    const onAbort = (): void => giveUp(signal!.reason);
    const timer = setTimeout(() => {
      giveUp(connectionFailed(address, `no connection within ${timeoutMs} ms`));
    }, timeoutMs);
    signal?.addEventListener('abort', onAbort, { once: true });
    const onConnect = (): void => {
      const provenNode = sockets.prove?.(socket);
      if (sockets.prove !== undefined && provenNode === undefined) {
        settle();
        sockets.refuse!(socket);
        return reject(connectionFailed(address, 'it has no certificate of a node of this cluster'));
      }
      settle();
      resolve(new SocketConnection(socket, provenNode));
    };
    socket.on('error', onError).on(sockets.connectEvent, onConnect);
  });
}

function connectionFailed(address: string, why: string): ThemisError {
  return themisError('CONNECTION_FAILED', {
    message: `${address}: ${why}`,
    details: { address },
  });
}

function parseAddress(address: string): Endpoint {
  if (address.startsWith('/')) return { path: address };
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d+)$/.exec(address);
  const port = Number(match?.[3]);
  if (match !== null && port <= 65_535) return { host: (match[1] ?? match[2])!, port };
  throw themisError('CONFIG_INVALID', { message: `${address} is not an address host:port` });
}

function formatAddress(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
