import { request as requestHttp, type ClientRequest } from 'node:http';
import { request as requestHttps } from 'node:https';
import type { Socket } from 'node:net';
import { openChannel, SocketConnection, type ShardChannel } from '@themisdb/channel';
import { framesPath, framesProtocol, framesVersion } from '@themisdb/protocol';
import type { ClientTls } from './transport.ts';

export interface FrameConnectionOptions {
  readonly origin: string;
  readonly tls: ClientTls | undefined;
  /** Default headers, which apply unless a request overrides them. */
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * How long the server may be silent before the connection is considered dead. The timeout is generous,
 * because the client's own event loop may be blocked for a while.
 */
const deadAfterMs = 30_000;
/** The delay before retrying an upgrade that the server or a proxy declined. */
const refusedMs = 60_000;
const failedMs = 1_000;

/**
 * Manages the frame protocol connection to one server, including the upgrade and the reconnect
 * backoff.
 */
export class FrameConnection {
  readonly #options: FrameConnectionOptions;
  #channel: ShardChannel | undefined;
  #opening: Promise<void> | undefined;
  #upgradeRequest: ClientRequest | undefined;
  #socket: Socket | undefined;
  #waitUntilMs = 0;
  #isClosed = false;

  constructor(options: FrameConnectionOptions) {
    this.#options = options;
  }

  get headers(): Readonly<Record<string, string>> {
    return this.#options.headers;
  }

  /** The open channel, or undefined if there is none, in which case requests are sent over HTTP. */
  get channel(): ShardChannel | undefined {
    return this.#channel?.isOpen === true ? this.#channel : undefined;
  }

  /** Opens the connection if there is none. Never rejects. */
  open(): Promise<void> {
    if (this.channel !== undefined || this.#isClosed) return done;
    if (this.#opening !== undefined) return this.#opening;
    if (performance.now() < this.#waitUntilMs) return done;
    this.#opening = this.#open().finally(() => (this.#opening = undefined));
    return this.#opening;
  }

  /**
   * Stops using this connection for new calls. The server is shutting down, and will only finish the calls
   * that are in flight.
   */
  leave(): void {
    const channel = this.#channel;
    this.#channel = undefined;
    if (channel !== undefined && channel.stats().callsOut === 0) void channel.close();
    this.#waitUntilMs = performance.now() + failedMs;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#upgradeRequest?.destroy();
    // Make the socket keep the process alive again. Otherwise Node.js could exit while the caller is still
    // awaiting the close.
    this.#socket?.ref();
    await this.#channel?.close();
  }

  async #open(): Promise<void> {
    const socket = await this.#upgrade();
    if (socket === undefined) return;
    // The socket need not keep the process alive, because each pending call's deadline timer does.
    socket.unref().setNoDelay(true);
    try {
      const channel = await openChannel(new SocketConnection(socket), {
        env,
        version: framesVersion,
        identity: { nodeId: 0, clusterId: framesProtocol, role: 'client' },
        limits: { deadAfterMs },
      });
      if (this.#isClosed) void channel.close();
      else {
        this.#channel = channel;
        this.#socket = socket;
      }
    } catch {
      this.#waitUntilMs = performance.now() + refusedMs;
    }
  }

  /** Performs the HTTP upgrade. Reports failure if the server or a proxy declines it. */
  #upgrade(): Promise<Socket | undefined> {
    const { origin, tls = {}, headers } = this.#options;
    const request = origin.startsWith('https:') ? requestHttps : requestHttp;
    return new Promise((resolve) => {
      const give = (socket: Socket | undefined, waitMs = 0): void => {
        this.#upgradeRequest = undefined;
        this.#waitUntilMs = performance.now() + waitMs;
        resolve(socket);
      };
      this.#upgradeRequest = request(origin + framesPath, {
        agent: false,
        headers: { ...headers, connection: 'Upgrade', upgrade: framesProtocol },
        ...tls,
      })
        .on('socket', (socket) => socket.unref())
        .on('upgrade', (_, socket: Socket, rest: Buffer) => {
          if (rest.length > 0) socket.unshift(rest);
          give(socket);
        })
        .on('response', (response) => {
          response.destroy();
          give(undefined, refusedMs);
        })
        .on('error', () => give(undefined, failedMs))
        .end();
    });
  }
}

const done = Promise.resolve();

const env: Parameters<typeof openChannel>[1]['env'] = {
  clock: { nowMs: () => Date.now(), monotonicMs: () => performance.now() },
  timers: {
    after(delayMs, run) {
      const timer = setTimeout(run, delayMs).unref();
      return { cancel: () => clearTimeout(timer) };
    },
    sleep: (delayMs) => new Promise((resolve) => setTimeout(resolve, delayMs).unref()),
    yield: () => new Promise((resolve) => setImmediate(resolve)),
    defer: (run) => void setImmediate(run),
  },
  // Errors surface through the affected requests, so nothing is logged.
  log: { write: () => undefined },
};
