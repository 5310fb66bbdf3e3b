import type { Abortable } from '@themisdb/base';

/**
 * Sends HTTP requests. `send` resolves for every response, including error statuses. It rejects
 * with CONNECTION_FAILED if no response arrives (`details.sent` says whether the request may have
 * reached the server), or with the signal's reason on abort. The body must be fully read or
 * discarded. Reading it can reject in the same two ways, with `details.sent` set to true.
 */
export interface Transport {
  send(request: TransportRequest): Promise<TransportResponse>;
  /**
   * An optional fast path that avoids the cost of creating an AbortSignal. Returns undefined if
   * the request needs `send`. Never called on a custom transport.
   */
  trySend?(request: TransportRequest, signal: Abortable): Promise<TransportResponse> | undefined;
  close(): Promise<void>;
}

export interface TransportRequest {
  readonly method: string;
  /** Scheme, host and port, without a trailing slash. */
  readonly origin: string;
  /** Path and query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | AsyncIterable<Uint8Array> | undefined;
  readonly signal?: AbortSignal | undefined;
  /**
   * Whether the request belongs to a transaction that is being retried after a conflict. Conflicting requests
   * wait for such a transaction, and could occupy every regular connection while they do. The request
   * therefore needs a separate connection pool.
   */
  readonly hasPriority?: boolean | undefined;
  /** Whether the response body is streamed. */
  readonly isStream?: boolean | undefined;
  /** Whether the response can stay open for long, so that it must not occupy a regular connection. */
  readonly isEndless?: boolean | undefined;
  /**
   * Called for an endless request if the browser has no connection to spare. Returns the path to use instead. The caller
   * must then end the request soon, and poll.
   */
  readonly shorten?: (() => string) | undefined;
}

export interface TransportResponse {
  readonly status: number;
  header(name: string): string | undefined;
  text(): Promise<string>;
  chunks(): AsyncIterable<Uint8Array>;
  discard(): void;
}

/**
 * TLS certificates as PEM strings. Not supported in browsers, which manage certificates
 * themselves.
 */
export interface ClientTls {
  /** The certificate authority that issued the server certificates. If set, no other is trusted. */
  readonly ca?: string | undefined;
  /** The client certificate for mutual TLS, with its private key in `key`. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/**
 * The wire protocol. `auto` switches to the faster frame protocol after a few calls, and `frames`
 * uses it from the first call. Both fall back to HTTP if the server or a proxy declines the
 * upgrade.
 */
export type ClientProtocol = 'auto' | 'http' | 'frames';

export interface MakeTransportOptions {
  readonly protocol?: ClientProtocol | undefined;
  readonly connectionsMax: number;
  /** A certificate folder to load `tls` from. */
  readonly certs?: string | undefined;
  readonly tls?: ClientTls | undefined;
}

export type MakeTransport = (options: MakeTransportOptions) => Transport;
