import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Awaitable } from '@themisdb/base';
import type { Principal } from '@themisdb/database';
import type { LocalPort } from './local-port.ts';
import { expectsContinue, readBody, streamBody, type BodyOptions } from './body.ts';
import { clientAddresses, type AddressOf } from './client-address.ts';
import type { OnLogin } from '../../contract/on-login.ts';

/**
 * An incoming request and the means to respond to it. Implemented for HTTP, client frames and forwarded
 * requests.
 */
export interface RequestTransport {
  readonly method: string;
  /** Path and query as received. */
  readonly url: string;
  /** Request headers, with names in lower case. */
  readonly headers: IncomingHttpHeaders;
  /** The node that forwarded the request, if any. */
  readonly forwardedBy: number | undefined;
  /**
   * Whether the request came through a router. If so, the Host header is not checked again, and the
   * response does not direct the client to the address of an individual node.
   */
  readonly isRouted?: boolean;
  /** The node or router that passed the request on and vouches for its principal, such as `node 4`. */
  readonly relayedBy?: string;
  /**
   * The sender of the request, if a client certificate or a forwarding node has already authenticated
   * it.
   */
  readonly principal: Principal | undefined;
  /** The capabilities in the certificate of the router that proxied the request, if any. */
  readonly via?: readonly string[] | undefined;
  /** Called once the sender is known to have logged in. See `LoginBudget`. */
  onLogin?: OnLogin | undefined;
  /** Set if the request has arrived on a port of `listen()`. */
  localPort?: LocalPort | undefined;
  /** Network address of the client. */
  readonly address: string;
  /** Whether the client or forwarding node has disconnected. */
  readonly isDisconnected: boolean;
  /** Whether the status and headers of the response have been sent. */
  readonly headersSent: boolean;
  /** Whether the whole response has been sent. */
  readonly isSent: boolean;
  /** Calls `listener` once, when the client disconnects or, over HTTP, when the response has been sent. */
  onClose(listener: () => void): void;
  offClose(listener: () => void): void;
  /** Reads the whole body; may be called once. See `readBody`. */
  receive(options: Omit<BodyOptions, 'begin'>): Awaitable<Uint8Array>;
  /** Streams the body; may be called once. */
  stream(): AsyncIterableIterator<Uint8Array>;
  /**
   * Whether so much of the body is unread that closing the connection is better than reading the rest.
   */
  hasLargeUnreadBody(bytesMax: number): boolean;
  /** Sends a complete response. `head` alternates header names and values. */
  send(status: number, head: string[], body: string | Uint8Array | undefined): void;
  /** Whether a response needs no header Content-Length. */
  readonly hasOwnLength?: boolean;
  /** Whether a response stays in memory until the client has read it, which `onClose` reports. */
  readonly holdsResponse?: boolean;
  /** Sends the status and headers of a streamed response. */
  begin(status: number, head: string[]): void;
  /** Sends a piece of the body. If a promise is returned, await it before the next write (backpressure). */
  write(piece: string | Uint8Array, writeTimeout: WriteTimeout): Promise<void> | undefined;
  finish(): void;
  /** Aborts the response so that the client can tell it is incomplete. */
  abort(): void;
  /**
   * Called when the shutdown grace period ends: a pending body read rejects with `error`, and an
   * unfinished response is aborted. HTTP does not need it, because closing the socket has the same
   * effect.
   */
  interrupt?(error: Error): void;
}

/** A client that does not read for `stallMs` is disconnected. */
export interface WriteTimeout {
  readonly stallMs: number;
  readonly after: (delayMs: number, run: () => void) => { cancel(): void };
}

/** A request that arrived on a client's HTTP connection. */
export class HttpTransport implements RequestTransport {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #socket: Socket | undefined;
  readonly #policy: readonly string[];
  readonly #addressOf: AddressOf;
  readonly #closers = new Set<() => void>();
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly principal: Principal | undefined;

  /**
   * @param principal The owner of the client certificate, if the client presented one.
   * @param policy Extra response headers, as alternating names and values.
   */
  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    principal?: Principal,
    policy: readonly string[] = [],
    addressOf: AddressOf = clientAddresses([]),
  ) {
    this.#addressOf = addressOf;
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

  get holdsResponse(): boolean {
    return true;
  }

  get address(): string {
    return this.#addressOf(this.#socket?.remoteAddress, this.headers);
  }

  get isDisconnected(): boolean {
    // `socket` is null if the body was not read to its end; the response can still be sent.
    const socket = this.#request.socket as { readonly destroyed: boolean } | null;
    return this.#response.destroyed || socket?.destroyed === true;
  }

  get headersSent(): boolean {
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
   * Watches for the end of the response. It also listens to the socket, because a pipelined response
   * that is queued behind earlier ones gets no event when the socket closes.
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
    return readBody(this.#request, { ...options, begin: () => this.#sendContinue() });
  }

  stream(): AsyncIterableIterator<Uint8Array> {
    this.#sendContinue();
    return streamBody(this.#request);
  }

  /**
   * Node reads and discards the rest of a body before it handles the next request. That is only
   * worthwhile if little of the body remains.
   */
  hasLargeUnreadBody(bytesMax: number): boolean {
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

  write(piece: string | Uint8Array, writeTimeout: WriteTimeout): Promise<void> | undefined {
    return this.#response.write(piece) ? undefined : this.#drained(writeTimeout);
  }

  finish(): void {
    this.#response.end();
  }

  abort(): void {
    this.#response.destroy();
  }

  #sendContinue(): void {
    if (expectsContinue(this.#request)) this.#response.writeContinue();
  }

  #drained({ stallMs, after }: WriteTimeout): Promise<void> {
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
