import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Awaitable } from '@themisdb/base';
import type { Principal } from '@themisdb/database';
import { isAsking, readBody, streamBody, type BodyOptions } from './body.ts';

/**
 * A request and the channel for its answer, whether it came from a client's connection or was forwarded
 * by another node.
 */
export interface Carrier {
  readonly method: string;
  /** Path and query as received. */
  readonly url: string;
  /** Request headers, with names in lower case. */
  readonly headers: IncomingHttpHeaders;
  /** The node that forwarded the request, if any. */
  readonly forwardedBy: number | undefined;
  /** Whether it came through a router, which has checked its host name, and which the client is to keep using. */
  readonly isRouted?: boolean;
  /** The sender of the request, if the node that received it from the client has found out. */
  readonly principal: Principal | undefined;
  /** The capabilities of the router that passed the request on, if its certificate is that of a router. */
  readonly via?: readonly string[] | undefined;
  /** Network address of the client. */
  readonly address: string;
  /** Whether the receiver of the answer has disconnected. */
  readonly isGone: boolean;
  /** Whether the head of the answer was sent. */
  readonly hasBegun: boolean;
  /** Whether the whole answer was sent. */
  readonly isSent: boolean;
  /** Calls `listener` once when the receiver disconnects or, over HTTP, when the answer was sent. */
  onClose(listener: () => void): void;
  offClose(listener: () => void): void;
  /** Reads the whole body; may be called once. See `readBody`. */
  receive(options: Omit<BodyOptions, 'begin'>): Awaitable<Uint8Array>;
  /** Streams the body; may be called once. */
  stream(): AsyncIterableIterator<Uint8Array>;
  /**
   * Whether so much of the body is unread that closing the connection is better than reading the rest.
   */
  isMuchLeft(bytesMax: number): boolean;
  /** Sends the whole answer. `head` alternates header names and values. */
  send(status: number, head: string[], body: string | Uint8Array | undefined): void;
  /** Sends the head of an answer whose body follows in pieces. */
  begin(status: number, head: string[]): void;
  /** Sends a piece. The next one may follow when the promise resolves, or at once if there is none. */
  write(piece: string | Uint8Array, patience: Patience): Promise<void> | undefined;
  finish(): void;
  /** Breaks off the answer in such a way that the client notices it is incomplete. */
  abort(): void;
  /**
   * Called when the server stops waiting for requests: reading the body rejects with `error`, and an
   * unfinished answer is broken off. Over HTTP, closing the socket does that.
   */
  cutShort?(error: Error): void;
}

/** A client that does not read for `stallMs` is disconnected. */
export interface Patience {
  readonly stallMs: number;
  readonly after: (delayMs: number, run: () => void) => { cancel(): void };
}

/** Carries a request that arrived on a client's connection. */
export class HttpCarrier implements Carrier {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #socket: Socket | undefined;
  readonly #policy: readonly string[];
  readonly #closers = new Set<() => void>();
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly principal: Principal | undefined;

  /** `principal` is who the certificate of the client belongs to, if it has shown one. `policy` are more headers. */
  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    principal?: Principal,
    policy: readonly string[] = [],
  ) {
    this.#policy = policy;
    this.principal = principal;
    this.#request = request;
    this.#response = response;
    this.#socket = request.socket;
    this.method = request.method!;
    this.url = request.url!;
    this.headers = request.headers;
  }

  get forwardedBy(): undefined {
    return undefined;
  }

  get address(): string {
    return this.#socket?.remoteAddress ?? '';
  }

  get isGone(): boolean {
    // `socket` is null if the body was not read to its end; the answer can still be sent.
    const socket = this.#request.socket as { readonly destroyed: boolean } | null;
    return this.#response.destroyed || socket?.destroyed === true;
  }

  get hasBegun(): boolean {
    return this.#response.headersSent;
  }

  get isSent(): boolean {
    return this.#response.writableFinished;
  }

  onClose(listener: () => void): void {
    if (this.#closers.size === 0) this.#watch();
    this.#closers.add(listener);
  }

  offClose(listener: () => void): void {
    this.#closers.delete(listener);
    if (this.#closers.size === 0) this.#unwatch();
  }

  /**
   * Also listens to the socket: a pipelined response that waits for earlier ones gets no event when it
   * closes.
   */
  #watch(): void {
    this.#response.once('close', this.#closed);
    if (this.#socket !== undefined) socketEnds.add(this.#socket, this.#closed);
  }

  #unwatch(): void {
    this.#response.off('close', this.#closed);
    if (this.#socket !== undefined) socketEnds.delete(this.#socket, this.#closed);
  }

  readonly #closed = (): void => {
    this.#unwatch();
    const closers = [...this.#closers];
    this.#closers.clear();
    for (const closer of closers) closer();
  };

  receive(options: Omit<BodyOptions, 'begin'>): Promise<Uint8Array> {
    return readBody(this.#request, { ...options, begin: () => this.#letSend() });
  }

  stream(): AsyncIterableIterator<Uint8Array> {
    this.#letSend();
    return streamBody(this.#request);
  }

  /**
   * Node reads and discards the rest of a body before the next request, which only makes sense if it is
   * short.
   */
  isMuchLeft(bytesMax: number): boolean {
    if (this.#request.complete) return false;
    const { 'content-length': length, 'transfer-encoding': encoding } = this.headers;
    return encoding !== undefined || Number(length ?? 0) > bytesMax;
  }

  send(status: number, head: string[], body: string | Uint8Array | undefined): void {
    this.begin(status, head);
    this.#response.end(body);
  }

  begin(status: number, head: string[]): void {
    this.#response.writeHead(status, this.#policy.length === 0 ? head : head.concat(this.#policy));
  }

  write(piece: string | Uint8Array, patience: Patience): Promise<void> | undefined {
    return this.#response.write(piece) ? undefined : this.#drained(patience);
  }

  finish(): void {
    this.#response.end();
  }

  abort(): void {
    this.#response.destroy();
  }

  #letSend(): void {
    if (isAsking(this.#request)) this.#response.writeContinue();
  }

  #drained({ stallMs, after }: Patience): Promise<void> {
    const response = this.#response;
    return new Promise((resolve) => {
      const done = (): void => {
        timer.cancel();
        response.off('drain', done);
        this.offClose(done);
        resolve();
      };
      const timer = after(stallMs, () => {
        response.destroy();
        done();
      });
      response.on('drain', done);
      this.onClose(done);
    });
  }
}

/** Keeps one listener per socket, however many requests are in progress on it. */
class SocketEnds {
  readonly #listeners = new WeakMap<Socket, Set<() => void>>();

  add(socket: Socket, listener: () => void): void {
    let set = this.#listeners.get(socket);
    if (set === undefined) {
      const added = new Set<() => void>();
      socket.once('close', () => {
        for (const run of added) run();
      });
      this.#listeners.set(socket, added);
      set = added;
    }
    set.add(listener);
  }

  delete(socket: Socket, listener: () => void): void {
    this.#listeners.get(socket)?.delete(listener);
  }
}

const socketEnds = new SocketEnds();
