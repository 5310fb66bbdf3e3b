import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { isThemisError, utf8Decode, type Env } from '@themisdb/base';
import {
  openChannel,
  SocketConnection,
  type CallContext,
  type CallHandler,
  type ShardChannel,
} from '@themisdb/channel';
import type { Principal } from '@themisdb/database';
import {
  decodeResponse,
  encodeRequest,
  framesPath,
  framesProtocol,
  framesVersion,
} from '@themisdb/protocol';
import type { RequestTransport } from './request-transport.ts';
import { refuseConnection } from './malformed.ts';
import { FrameTransport, type FrameClient, type BufferedBytes } from './frame-transport.ts';
import { FrameIntake } from './frame-intake.ts';
import type { AddressOf } from './client-address.ts';
import { WebSockets } from './web-sockets.ts';
import { connectionBoundary } from '../../env/guard-events.ts';

export interface ClientFramesOptions {
  readonly onLogin: (socket: Socket, principal: Principal | undefined) => void;
  readonly addressOf: AddressOf;
  readonly env: Pick<Env, 'clock' | 'timers' | 'log' | 'reportBug'>;
  readonly handle: (transport: RequestTransport) => Promise<void>;
}

/** The liveness timeout. It is generous because a busy client may not reply to pings for a while. */
const deadAfterMs = 30_000;
const flushPollMs = 10;

/** Headers that apply only to the upgrade request, and that later requests do not inherit. */
const handshakeHeaders = ['connection', 'upgrade', 'content-length', 'transfer-encoding', 'expect'];

/**
 * Manages client connections that use the binary frame protocol instead of HTTP. A client opts in with
 * `Upgrade: themis-frames`. Its requests are then dispatched, authenticated and authorized like HTTP
 * requests.
 */
export class ClientFrames {
  readonly #options: ClientFramesOptions;
  readonly #channels = new Set<ShardChannel>();
  readonly #buffered: BufferedBytes = { bytes: 0 };
  readonly #webSockets: WebSockets;
  #isClosing = false;

  constructor(options: ClientFramesOptions) {
    this.#options = options;
    this.#webSockets = new WebSockets(options.env.timers, options.handle);
  }

  /**
   * Handles the upgrade requests of `server`, including those to a WebSocket. Upgrades to other protocols are ignored
   * and served over HTTP.
   */
  attach(server: Server, principalOf: (socket: Socket) => Principal | undefined): void {
    const event = 'setSecureContext' in server ? 'secureConnection' : 'connection';
    // Node.js 26 would consume the body of an upgrade request, which could then not be parsed again. Node.js 20 lacks this callback.
    Object.assign(server, { shouldUpgradeCallback: hasNoBody });
    server.on('upgrade', (request: IncomingMessage, socket: Socket, rest: Buffer) => {
      const address = this.#options.addressOf(socket.remoteAddress, request.headers);
      const sender = { principal: principalOf(socket), address };
      if (this.#webSockets.take(request, rest, sender, (who) => this.#options.onLogin(socket, who)))
        return;
      const { upgrade } = request.headers;
      if (upgrade?.toLowerCase() !== framesProtocol || request.url !== framesPath) {
        socket.unshift(withoutUpgrade(request, rest));
        server.emit(event, socket);
        return;
      }
      const headers = Object.fromEntries(
        Object.entries(request.headers).filter(([name]) => !handshakeHeaders.includes(name)),
      );
      const client = { ...sender, headers };
      connectionBoundary(this.#options.env, socket).adopt(this.#open(socket, rest, client));
    });
  }

  /** Closes each connection once it has no requests in flight. */
  drain(): void {
    this.#isClosing = true;
    this.#webSockets.drain();
    for (const channel of this.#channels) this.#closeIfIdle(channel);
  }

  cut(): void {
    this.#webSockets.cut();
    for (const channel of this.#channels) void channel.close();
  }

  async #open(socket: Socket, rest: Buffer, client: FrameClient): Promise<void> {
    const { env, handle } = this.#options;
    // Disable the HTTP idle timeout, because the channel has its own keep-alive.
    socket.setTimeout(0).removeAllListeners('timeout');
    socket.setNoDelay(true);
    const connection = new SocketConnection(socket);
    const opening = new FrameTransport(whoAmIRequest, handshakeContext, client, this.#buffered);
    opening.onLogin = (principal) => this.#options.onLogin(socket, principal);
    const boundary = connectionBoundary(env, socket);
    boundary.adopt(handle(opening).then(() => opening.release()));
    const { status, body } = decodeResponse(await opening.response);
    const isAnonymous = status === 200 && callerTypeOf(body) === 'anonymous';
    if (isAnonymous || status !== 200) {
      return refuseConnection(socket, `${isAnonymous ? 401 : status} Refused`, env.timers);
    }
    socket.write(switching);
    if (rest.length > 0) socket.unshift(rest);
    const fail = (error: unknown): void => boundary.fail(error);
    let channel: ShardChannel;
    const intake = new FrameIntake(env.timers);
    const request: CallHandler = (frame, context) => {
      const transport = new FrameTransport(frame, context, client, this.#buffered);
      const over = (): void => {
        transport.release();
        if (this.#isClosing || transport.sendsAway)
          // oxlint-disable-next-line no-restricted-properties
          boundary.adopt(env.timers.yield().then(() => this.#closeIfIdle(channel)));
      };
      intake.admit((hasWaited) => {
        const isCancelled = hasWaited && context.signal.aborted;
        if (isCancelled) over();
        else handle(transport).then(over, fail);
      });
      return transport.response;
    };
    try {
      channel = await openChannel(connection, {
        env,
        version: framesVersion,
        identity: { nodeId: 0, clusterId: framesProtocol, role: 'server' },
        handlers: { call: { request } },
        limits: { deadAfterMs },
      });
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const { address } = client;
      return env.log.write('warn', 'a client was refused', { address, reason: error.message });
    }
    this.#channels.add(channel);
    channel.onClose(() => this.#channels.delete(channel));
    if (this.#isClosing) this.#closeIfIdle(channel);
  }

  #closeIfIdle(channel: ShardChannel): void {
    const { callsIn, bufferedBytes } = channel.stats();
    if (callsIn > 0 || !channel.isOpen) return;
    // With all responses sent, the goodbye tells the client that its other calls were never started.
    if (bufferedBytes === 0) void channel.close();
    else this.#options.env.timers.after(flushPollMs, () => this.#closeIfIdle(channel));
  }
}

/** An internal request that checks the host name and the credentials before the channel is opened. */
const whoAmIRequest = encodeRequest({
  method: 'GET',
  path: '/auth/whoami',
  headers: {},
  body: new Uint8Array(0),
})!;

/** Reads the caller's type from the response to `whoAmIRequest`. */
function callerTypeOf(body: Uint8Array): Principal['type'] {
  return (JSON.parse(utf8Decode(body)) as Pick<Principal, 'type'>).type;
}

const handshakeContext: CallContext = {
  peer: { nodeId: 0, clusterId: framesProtocol, role: 'client' },
  signal: new AbortController().signal,
  remainingMs: () => undefined,
};

const switching = `HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${framesProtocol}\r\n\r\n`;

function hasNoBody({ headers }: IncomingMessage): boolean {
  return Number(headers['content-length'] ?? 0) === 0 && headers['transfer-encoding'] === undefined;
}

/**
 * Re-serializes a request without its upgrade headers, which a server may ignore (RFC 9110, section
 * 7.8). Node detaches the socket of every upgrade request, so the request has to be fed to the HTTP
 * parser again.
 */
function withoutUpgrade({ method, url, rawHeaders }: IncomingMessage, rest: Buffer): Buffer {
  const lines = [`${method} ${url} HTTP/1.1`];
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const name = rawHeaders[i]!.toLowerCase();
    if (name !== 'upgrade' && name !== 'connection' && name !== 'http2-settings') {
      lines.push(`${rawHeaders[i]}: ${rawHeaders[i + 1]}`);
    }
  }
  return Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), rest]);
}
