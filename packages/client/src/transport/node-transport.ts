import { hasCode, utf8Decode, type Abortable } from '@themisdb/base';
import type { ShardChannel } from '@themisdb/channel';
import {
  decodeResponse,
  encodeRequest,
  themisError,
  type FramedResponse,
} from '@themisdb/protocol';
import { unlessAborted } from './deadline.ts';
import { FrameConnection } from './frame-connection.ts';
import { tlsInFolder } from './tls-folder.ts';
import type {
  ClientTls,
  MakeTransport,
  Transport,
  TransportRequest,
  TransportResponse,
} from './transport.ts';
import { UndiciTransport } from './undici-transport.ts';

/**
 * Creates a transport that prefers the frame protocol, which needs less than half the CPU time of
 * HTTP. It uses HTTP for the first requests to a server, for streams and large bodies, and when a
 * proxy blocks the upgrade.
 */
export const makeTransport: MakeTransport = ({ connectionsMax, certs, tls, protocol = 'auto' }) => {
  const options = { connectionsMax, tls: certs === undefined ? tls : tlsInFolder(certs) };
  const http = new UndiciTransport(options);
  return protocol === 'http' ? http : new NodeTransport(http, options.tls, protocol);
};

/**
 * The number of HTTP requests after which the client switches to the frame protocol. Short-lived programs
 * would not benefit from a second connection.
 */
const requestsBeforeFrames = 8;
const bodyBytesMax = 1024 * 1024;
/** The server's limit on concurrent calls for each connection. Further calls use HTTP. */
const callsMax = 1000;

/** Headers that differ between requests and therefore cannot be defaults of the connection. */
const perRequestHeaders: ReadonlySet<string> = new Set([
  'content-digest',
  'content-type',
  'idempotency-key',
  'if-match',
  'if-none-match',
  'signature',
  'signature-input',
  'themis-cluster',
  'themis-operator-certificate',
  'traceparent',
  'x-request-timeout',
  'x-themis-call',
  'x-themis-commit-token',
  'x-themis-consistency',
  'x-themis-first-attempt',

  'x-themis-transaction',
]);

class NodeTransport implements Transport {
  readonly #http: UndiciTransport;
  readonly #tls: ClientTls | undefined;
  readonly #waits: boolean;
  readonly #connections = new Map<string, FrameConnection>();
  readonly #counts = new Map<string, number>();

  constructor(http: UndiciTransport, tls: ClientTls | undefined, protocol: 'auto' | 'frames') {
    this.#http = http;
    this.#tls = tls;
    this.#waits = protocol === 'frames';
  }

  async send(request: TransportRequest): Promise<TransportResponse> {
    const connection = this.#connectionFor(request);
    if (connection === undefined) return this.#http.send(request);
    if (connection.channel === undefined) {
      const opening = connection.open();
      if (this.#waits) await unlessAborted(opening, request.signal);
    }
    return this.trySend(request, request.signal) ?? this.#http.send(request);
  }

  trySend(
    request: TransportRequest,
    signal: Abortable | undefined,
  ): Promise<TransportResponse> | undefined {
    const connection = this.#connections.get(request.origin);
    const channel = connection?.channel;
    if (channel === undefined || channel.stats().callsOut >= callsMax) return undefined;
    const frame = frameOf(request, connection!.headers);
    return frame && this.#exchange(connection!, channel, frame, { origin: request.origin, signal });
  }

  async close(): Promise<void> {
    const connections = [...this.#connections.values()];
    this.#connections.clear();
    await Promise.all([this.#http.close(), ...connections.map((connection) => connection.close())]);
  }

  #connectionFor({ origin, headers }: TransportRequest): FrameConnection | undefined {
    const known = this.#connections.get(origin);
    if (known !== undefined) return known;
    const count = (this.#counts.get(origin) ?? 0) + 1;
    this.#counts.set(origin, count);
    if (!this.#waits && count <= requestsBeforeFrames) return undefined;
    const connectionHeaders = Object.entries(headers).filter(
      ([name]) => !perRequestHeaders.has(name),
    );
    const options = { origin, tls: this.#tls, headers: Object.fromEntries(connectionHeaders) };
    const connection = new FrameConnection(options);
    this.#connections.set(origin, connection);
    return connection;
  }

  async #exchange(
    connection: FrameConnection,
    channel: ShardChannel,
    frame: Uint8Array,
    { origin, signal }: { readonly origin: string; readonly signal: Abortable | undefined },
  ): Promise<TransportResponse> {
    try {
      const response = decodeResponse(await channel.call('request', frame, { signal }));
      if (response.headers['connection'] === 'close') connection.leave();
      return new FrameResponse(response);
    } catch (error) {
      if (signal?.aborted || !hasCode(error, 'CONNECTION_FAILED')) throw error;
      throw themisError('CONNECTION_FAILED', {
        message: `the connection to ${origin} broke before the response was complete`,
        details: { origin, sent: error.details['sent'] !== false },
        cause: error,
      });
    }
  }
}

/**
 * Encodes a request, omitting the connection's default headers. Returns undefined if the request
 * cannot be sent as a frame.
 */
function frameOf(
  { method, path, headers, body, isStream, hasPriority }: TransportRequest,
  connectionHeaders: Readonly<Record<string, string>>,
): Uint8Array | undefined {
  if (isStream === true || hasPriority === true) return undefined;
  if (typeof body === 'string' && body.length > bodyBytesMax) return undefined;
  const bytes = body === undefined ? noBytes : typeof body === 'string' ? Buffer.from(body) : body;
  if (!(bytes instanceof Uint8Array) || bytes.length > bodyBytesMax) return undefined;
  const own: Record<string, string> = {};
  for (const name of Object.keys(headers)) {
    const value = headers[name]!;
    const isKnown =
      connectionHeaders[name] === value || (name === 'content-type' && value === jsonType);
    if (!isKnown) own[name] = value;
  }
  for (const name of Object.keys(connectionHeaders))
    if (headers[name] === undefined) return undefined;
  return encodeRequest({ method, path, headers: own, body: bytes });
}

const noBytes = new Uint8Array(0);
const jsonType = 'application/json';

class FrameResponse implements TransportResponse {
  readonly #response: FramedResponse;

  constructor(response: FramedResponse) {
    this.#response = response;
  }

  get status(): number {
    return this.#response.status;
  }

  header(name: string): string | undefined {
    return this.#response.headers[name.toLowerCase()];
  }

  text(): Promise<string> {
    return Promise.resolve(utf8Decode(this.#response.body));
  }

  // eslint-disable-next-line typescript/require-await
  async *chunks(): AsyncIterable<Uint8Array> {
    yield this.#response.body;
  }

  discard(): void {
    // There is nothing to discard, because the whole body has already been received.
  }
}
