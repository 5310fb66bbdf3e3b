import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { isThemisError, type Env } from '@themisdb/base';
import {
  openChannel,
  SocketConnection,
  type CallContext,
  type CallHandler,
  type ShardChannel,
} from '@themisdb/channel';
import type { Principal } from '@themisdb/database';
import { decodeAnswer, encodeRequest, framesPath, framesProtocol } from '@themisdb/protocol';
import type { Carrier } from '../wire/carrier.ts';
import { refuseConnection } from '../wire/malformed.ts';
import { FrameCarrier, type FrameClient, type Gathered } from './frame-carrier.ts';
import { Intake } from './intake.ts';

export interface ClientFramesOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly handle: (carrier: Carrier) => Promise<void>;
}

/** A client may be busy for a while without being dead. */
const deadAfterMs = 30_000;

/** Concerns the opening of the connection alone. */
const ofOpening = ['connection', 'upgrade', 'content-length', 'transfer-encoding', 'expect'];

/**
 * The connections of clients that speak frames in place of HTTP. A client asks for it with `Upgrade:
 * themis-frames`; its requests then take the same way as all others, credentials and rights included.
 */
export class ClientFrames {
  readonly #options: ClientFramesOptions;
  readonly #channels = new Set<ShardChannel>();
  readonly #gathered: Gathered = { bytes: 0 };
  #isClosing = false;

  constructor(options: ClientFramesOptions) {
    this.#options = options;
  }

  /** Takes the upgrades of `server`. Requests for other protocols are answered over HTTP. */
  attach(server: Server, principalOf: (socket: Socket) => Principal | undefined): void {
    const event = 'setSecureContext' in server ? 'secureConnection' : 'connection';
    server.on('upgrade', (request: IncomingMessage, socket: Socket, rest: Buffer) => {
      const { upgrade } = request.headers;
      if (upgrade?.toLowerCase() !== framesProtocol || request.url !== framesPath) {
        socket.unshift(withoutUpgrade(request, rest));
        server.emit(event, socket);
        return;
      }
      const headers = Object.fromEntries(
        Object.entries(request.headers).filter(([name]) => !ofOpening.includes(name)),
      );
      const address = socket.remoteAddress ?? '';
      void this.#open(socket, rest, { principal: principalOf(socket), address, headers });
    });
  }

  /** Closes each connection once its requests are answered. */
  drain(): void {
    this.#isClosing = true;
    for (const channel of this.#channels) this.#closeIfIdle(channel);
  }

  cut(): void {
    for (const channel of this.#channels) void channel.close();
  }

  async #open(socket: Socket, rest: Buffer, client: FrameClient): Promise<void> {
    const { env, handle } = this.#options;
    // The timeout of HTTP connections does not fit: an idle channel has a sign of life of its own.
    socket.setTimeout(0).removeAllListeners('timeout');
    socket.setNoDelay(true);
    const connection = new SocketConnection(socket);
    const opening = new FrameCarrier(whoIsAsking, atOpening, client, this.#gathered);
    void handle(opening).then(() => opening.release());
    const { status, body } = decodeAnswer(await opening.answer);
    const isStranger = status === 200 && Buffer.from(body).includes('"type":"stranger"');
    if (isStranger || status !== 200) {
      return refuseConnection(socket, `${isStranger ? 401 : status} Refused`, env.timers);
    }
    socket.write(switching);
    if (rest.length > 0) socket.unshift(rest);
    let channel: ShardChannel;
    const intake = new Intake(env.timers);
    const request: CallHandler = (frame, context) => {
      const carrier = new FrameCarrier(frame, context, client, this.#gathered);
      const over = (): void => {
        carrier.release();
        if (this.#isClosing) void env.timers.yield().then(() => this.#closeIfIdle(channel));
      };
      intake.admit((hasWaited) => {
        const isCancelled = hasWaited && context.signal.aborted;
        if (isCancelled) over();
        else void handle(carrier).then(over);
      });
      return carrier.answer;
    };
    try {
      channel = await openChannel(connection, {
        env,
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
    if (channel.stats().callsIn === 0) void channel.close();
  }
}

/** Host and credentials are checked before there is a channel, by a request that needs nothing else. */
const whoIsAsking = encodeRequest({
  method: 'GET',
  path: '/auth/whoami',
  headers: {},
  body: new Uint8Array(0),
})!;
const atOpening: CallContext = {
  peer: { nodeId: 0, clusterId: framesProtocol, role: 'client' },
  signal: new AbortController().signal,
  remainingMs: () => undefined,
};

const switching = `HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${framesProtocol}\r\n\r\n`;

/**
 * The request as it came, but for its wish to change the protocol, which a server may ignore (RFC 9110,
 * section 7.8). Node hands such requests over instead of answering them.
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
