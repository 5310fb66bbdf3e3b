import type { Abortable } from '@themisdb/base';

/**
 * One HTTP exchange. `send` rejects with CONNECTION_FAILED when no answer came (`details.sent` says
 * whether the request may have reached the server) and with the signal's reason when it aborts; every
 * answer resolves, even an error status. The body must be read to its end or `discard`ed; reading it
 * rejects in the same two ways, with `details.sent` true.
 */
export interface Transport {
  send(request: TransportRequest): Promise<TransportResponse>;
  /**
   * Sends without an AbortSignal, which is costly to make, if the transport has such a way for this request. Otherwise
   * it returns undefined, and `send` is called. The client calls this only on a transport that it has made itself.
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
   * Other requests wait at the server until the transaction of this one has ended, and may occupy every
   * connection. This one needs a connection that they cannot take.
   */
  readonly othersWait?: boolean | undefined;
  /** The answer is read piece by piece. */
  readonly isStream?: boolean | undefined;
}

export interface TransportResponse {
  readonly status: number;
  header(name: string): string | undefined;
  text(): Promise<string>;
  chunks(): AsyncIterable<Uint8Array>;
  discard(): void;
}

/** Certificates for TLS, as texts in PEM form. Browsers have their own and refuse these. */
export interface ClientTls {
  /** The authority that the servers' certificates come from; no other is trusted then. */
  readonly ca?: string | undefined;
  /** The client's own certificate and its key, by which it logs in. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/**
 * `auto`: frames, which take less time, where the server and what is before it let them through, else HTTP.
 * `frames`: the same, and the first request already waits for them.
 */
export type ClientProtocol = 'auto' | 'http' | 'frames';

export interface MakeTransportOptions {
  readonly protocol?: ClientProtocol | undefined;
  readonly connectionsMax: number;
  /** A folder with the texts for `tls`. */
  readonly certs?: string | undefined;
  readonly tls?: ClientTls | undefined;
}

export type MakeTransport = (options: MakeTransportOptions) => Transport;
