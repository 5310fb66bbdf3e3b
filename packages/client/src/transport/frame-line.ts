import { request as requestHttp, type ClientRequest } from 'node:http';
import { request as requestHttps } from 'node:https';
import type { Socket } from 'node:net';
import { openChannel, SocketConnection, type ShardChannel } from '@themisdb/channel';
import { framesPath, framesProtocol } from '@themisdb/protocol';
import type { ClientTls } from './transport.ts';

export interface FrameLineOptions {
  readonly origin: string;
  readonly tls: ClientTls | undefined;
  /** Hold for each request on the connection that has no others. */
  readonly headers: Readonly<Record<string, string>>;
}

/** A client may be busy for a while without being dead. */
const deadAfterMs = 30_000;
/** After this time a server, or what stands before it, is asked again whether it takes frames. */
const refusedMs = 60_000;
const failedMs = 1_000;

/** The way to one server by frames: a connection that is open, being opened, or not to be had for now. */
export class FrameLine {
  readonly #options: FrameLineOptions;
  #channel: ShardChannel | undefined;
  #opening: Promise<void> | undefined;
  #asking: ClientRequest | undefined;
  #socket: Socket | undefined;
  #waitUntilMs = 0;
  #isClosed = false;

  constructor(options: FrameLineOptions) {
    this.#options = options;
  }

  get headers(): Readonly<Record<string, string>> {
    return this.#options.headers;
  }

  /** The open channel; undefined while there is none, and then requests go over HTTP. */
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

  /** Uses the present connection for nothing more: the server is about to end it. */
  leave(): void {
    const channel = this.#channel;
    this.#channel = undefined;
    if (channel !== undefined && channel.stats().callsOut === 0) void channel.close();
    this.#waitUntilMs = performance.now() + failedMs;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#asking?.destroy();
    // Without this, a program that awaits nothing else would end here, with the rest of it not run.
    this.#socket?.ref();
    await this.#channel?.close();
  }

  async #open(): Promise<void> {
    const socket = await this.#upgrade();
    if (socket === undefined) return;
    // Whoever waits for an answer has a timer that keeps the process alive.
    socket.unref().setNoDelay(true);
    try {
      const channel = await openChannel(new SocketConnection(socket), {
        env,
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

  /** Undefined if the server, or a proxy before it, does not change the protocol. */
  #upgrade(): Promise<Socket | undefined> {
    const { origin, tls = {}, headers } = this.#options;
    const request = origin.startsWith('https:') ? requestHttps : requestHttp;
    return new Promise((resolve) => {
      const give = (socket: Socket | undefined, waitMs = 0): void => {
        this.#asking = undefined;
        this.#waitUntilMs = performance.now() + waitMs;
        resolve(socket);
      };
      this.#asking = request(origin + framesPath, {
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
  },
  // What goes wrong is told to those whose requests it concerns.
  log: { write: () => undefined },
};
