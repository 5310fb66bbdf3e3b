import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Timers } from '@themisdb/base';
import type { Principal } from '@themisdb/database';
import type { PostgresSocket } from '../../contract/sql-connections.ts';

/** The name of PostgreSQL's protocol in the TLS handshake (ALPN). */
export const postgresAlpn = 'postgresql';

export interface SharedPortOptions {
  readonly timers: Pick<Timers, 'after'>;
  readonly accept: (client: PostgresSocket) => void;
  /** Called after a connection has been given to the HTTP server. */
  readonly onHttp: (socket: Socket) => void;
  /** Takes over a connection that speaks HTTP/2. */
  readonly onHttp2: (socket: Socket) => void;
  readonly principalOf: (socket: Socket) => Principal | undefined;
  /** Whether to close all connections that are not PostgreSQL's. */
  readonly isPostgresOnly: boolean;
}

/** A connection that stays silent this long is left to the timeouts of HTTP. */
const firstByteMs = 5_000;

type Listener = (socket: Socket) => void;

/**
 * Lets PostgreSQL's protocol share the port of an HTTP server. Its first byte is 0, which starts neither an
 * HTTP request nor a TLS handshake. HTTP/2 is recognized by its preface, or by ALPN.
 * All protocols use the server's TLS settings and connection limits.
 */
export class SharedPort {
  /** The connections that have sent nothing yet, each with a function that ends the wait. */
  readonly #undecided = new Map<Socket, () => void>();
  readonly #isSecured: boolean;
  readonly #postgres = new Map<string, Socket>();

  /** Takes the place of the server's first listeners, with which it starts TLS and HTTP. */
  constructor(server: Server, options: SharedPortOptions) {
    const [connection] = server.listeners('connection') as [Listener];
    const [secureConnection] = server.listeners('secureConnection') as Listener[];
    const { timers, accept, onHttp, onHttp2, principalOf, isPostgresOnly } = options;
    const isSecured = (this.#isSecured = secureConnection !== undefined);
    // The server emits a socket again after it has declined a protocol upgrade.
    const decided = new WeakSet<Socket>();
    const pass = (socket: Socket): void => {
      connection.call(server, socket);
      if (!isSecured) onHttp(socket);
    };
    server.off('connection', connection).on('connection', (socket: Socket) => {
      if (decided.has(socket)) return pass(socket);
      if (socket.destroyed) return;
      decided.add(socket);
      this.#awaitFirstByte(socket, timers, (first) => {
        if (first?.[0] === 0) {
          this.#track(socket);
          accept({ socket, startTls: isSecured ? () => pass(socket) : undefined });
        } else if (isSecured) pass(socket);
        else if (isPostgresOnly) socket.destroy();
        else if (first?.toString('latin1', 0, 4) === 'PRI ') onHttp2(socket);
        else {
          pass(socket);
          socket.resume();
        }
      });
    });
    if (secureConnection === undefined) return;
    server.off('secureConnection', secureConnection).on('secureConnection', (socket: TLSSocket) => {
      if (socket.destroyed) return;
      if (socket.alpnProtocol === postgresAlpn || this.#postgres.has(peerOf(socket))) {
        this.#track(socket);
        accept({ socket, principal: principalOf(socket) });
      } else if (isPostgresOnly) socket.destroy();
      else if (socket.alpnProtocol === 'h2') onHttp2(socket);
      else {
        secureConnection.call(server, socket);
        onHttp(socket);
      }
    });
  }

  #awaitFirstByte(
    socket: Socket,
    timers: Pick<Timers, 'after'>,
    decide: (first: Buffer | undefined) => void,
  ): void {
    const destroy = (): void => void socket.destroy();
    const stop = (): void => {
      timer.cancel();
      this.#undecided.delete(socket);
      socket.off('data', take).off('end', destroy).off('close', stop);
    };
    const take = (chunk?: Buffer): void => {
      socket.pause();
      stop();
      if (chunk !== undefined) socket.unshift(chunk);
      decide(chunk);
    };
    const timer = timers.after(firstByteMs, () => take());
    this.#undecided.set(socket, take);
    socket
      .on('data', take)
      .on('end', destroy)
      .on('close', stop)
      .on('error', () => undefined);
  }

  #track(socket: Socket): void {
    const peer = peerOf(socket);
    this.#postgres.set(peer, socket);
    socket.once('close', () => this.#postgres.get(peer) === socket && this.#postgres.delete(peer));
  }

  /**
   * Closes the connections that have sent nothing yet. Without TLS a request may be in transit, so they are passed to the
   * stopping HTTP server, which refuses it as not started.
   */
  closeIdle(): void {
    for (const [socket, passOn] of this.#undecided) {
      if (this.#isSecured) socket.destroy();
      else passOn();
    }
  }

  closeAll(): void {
    for (const socket of this.#postgres.values()) socket.destroy();
  }
}

/** Identifies a connection, and is the same for a TCP socket and the TLS socket above it. */
export function peerOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
