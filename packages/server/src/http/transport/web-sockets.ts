import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { WebSocket, WebSocketServer } from 'ws';
import { isThemisError, type Timers } from '@themisdb/base';
import type { Principal } from '@themisdb/database';
import { decodeRequest, encodeResponse, socketPath } from '@themisdb/protocol';
import { admitChunk, type BodyLimits } from './body.ts';
import type { RequestTransport, WriteTimeout } from './request-transport.ts';
import { proxyHeaders } from './host-guard.ts';
import type { OnLogin } from '../../contract/on-login.ts';

/** A request arrives before its sender is authenticated. */
const requestBytesMax = 64 * 1024;
const requestMsMax = 20_000;
const bufferedBytesMax = 64 * 1024;

/**
 * Serves the long-lived requests of browsers, each on a WebSocket; see `socketPath`. All tabs of a browser share six HTTP
 * connections to a server, so a few live queries would block every other request.
 */
export class WebSockets {
  readonly #timers: Timers;
  readonly #handle: (transport: RequestTransport) => Promise<void>;
  /** The open connections, and whether each has sent its request. */
  readonly #sockets = new Map<Socket, boolean>();
  #server: Promise<WebSocketServer> | undefined;

  constructor(timers: Timers, handle: (transport: RequestTransport) => Promise<void>) {
    this.#timers = timers;
    this.#handle = handle;
  }

  /** Returns false for an upgrade to anything else. */
  take(handshake: IncomingMessage, rest: Buffer, sender: Sender, onLogin: OnLogin): boolean {
    const { socket, url, headers } = handshake;
    if (url !== socketPath || headers.upgrade?.toLowerCase() !== 'websocket') return false;
    const timer = this.#timers.after(requestMsMax, () => socket.destroy());
    this.#sockets.set(socket, false);
    socket
      .on('error', () => undefined)
      .once('close', () => {
        timer.cancel();
        this.#sockets.delete(socket);
      });
    const serve = (client: WebSocket): void => {
      answerPings(client);
      client
        .on('error', () => socket.destroy())
        .once('message', (message: Buffer) => {
          timer.cancel();
          if (socket.destroyed) return;
          this.#sockets.set(socket, true);
          try {
            const transport: RequestTransport = new SocketTransport(
              client,
              message,
              handshake,
              sender,
            );
            transport.onLogin = onLogin;
            void this.#handle(transport);
          } catch (error) {
            if (!isThemisError(error)) throw error;
            socket.destroy();
          }
        });
    };
    const options = {
      noServer: true,
      clientTracking: false,
      maxPayload: requestBytesMax,
      autoPong: false,
    };
    this.#server ??= import('ws').then((ws) => new ws.WebSocketServer(options));
    void this.#server.then((server) => server.handleUpgrade(handshake, socket, rest, serve));
    return true;
  }

  drain(): void {
    for (const [socket, isServing] of this.#sockets) if (!isServing) socket.destroy();
  }

  cut(): void {
    for (const socket of this.#sockets.keys()) socket.destroy();
  }
}

/** Sends one pong at a time, for the latest ping (RFC 6455, 5.5.3), so that they cannot pile up for a client that does not read. */
function answerPings(client: WebSocket): void {
  let latest: Buffer | undefined;
  const answer = (data: Buffer): void =>
    client.pong(data, false, () => {
      if (latest === data) latest = undefined;
      else answer(latest!);
    });
  client.on('ping', (data) => {
    const isIdle = latest === undefined;
    latest = Buffer.from(data);
    if (isIdle) answer(latest);
  });
}

type Sender = Pick<RequestTransport, 'principal' | 'address'>;

class SocketTransport implements RequestTransport {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly principal: Principal | undefined;
  readonly address: string;
  readonly forwardedBy = undefined;
  readonly holdsResponse = true;
  headersSent = false;
  isSent = false;
  readonly #client: WebSocket;
  readonly #body: Uint8Array;

  /** @throws PROTOCOL_ERROR */
  constructor(
    client: WebSocket,
    message: Buffer,
    handshake: IncomingMessage,
    { principal, address }: Sender,
  ) {
    const { method, path, headers, body } = decodeRequest(message);
    this.method = method;
    this.url = path;
    this.headers = { ...headers, 'content-length': String(body.length) };
    // Any page can open a WebSocket, so these must be those of the browser and of its proxy.
    for (const name of ['host', 'origin', 'cookie', ...proxyHeaders]) {
      if (name in handshake.headers) this.headers[name] = handshake.headers[name];
      else delete this.headers[name];
    }
    this.principal = principal;
    this.address = address;
    this.#client = client;
    this.#body = body;
  }

  get isDisconnected(): boolean {
    return this.#client.readyState === this.#client.CLOSED;
  }

  onClose(listener: () => void): void {
    this.#client.once('close', listener);
  }

  offClose(listener: () => void): void {
    this.#client.off('close', listener);
  }

  receive(limits: BodyLimits): Uint8Array {
    return admitChunk(this.#body, this.#body.length, limits);
  }

  async *stream(): AsyncGenerator<Uint8Array> {
    yield this.#body;
  }

  hasLargeUnreadBody(): boolean {
    return false;
  }

  send(status: number, head: string[], body: string | Uint8Array | undefined): void {
    this.begin(status, head);
    this.#client.send(body ?? '', { binary: true });
    this.finish();
  }

  begin(status: number, head: string[]): void {
    this.headersSent = true;
    this.#client.send(encodeResponse(status, head, ''));
  }

  write(piece: string | Uint8Array, { stallMs, after }: WriteTimeout): Promise<void> | undefined {
    const sent = new Promise((resolve) => this.#client.send(piece, { binary: true }, resolve));
    if (this.#client.bufferedAmount < bufferedBytesMax) return undefined;
    const timer = after(stallMs, () => this.abort());
    return sent.then(() => timer.cancel());
  }

  finish(): void {
    this.isSent = true;
    this.#client.close(1000);
  }

  abort(): void {
    this.#client.terminate();
  }
}
