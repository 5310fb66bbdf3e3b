import { hasCode, utf8Decode, type Abortable } from '@themisdb/base';
import type { ShardChannel } from '@themisdb/channel';
import { decodeAnswer, encodeRequest, themisError, type FramedAnswer } from '@themisdb/protocol';
import { unlessAborted } from '../deadline.ts';
import { FrameLine } from './frame-line.ts';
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
 * Frames where the server takes them, and HTTP for all else: the first requests to a server, streams, large
 * bodies, and every request where something between does not let frames through. Frames need less than half the
 * processor time of HTTP.
 */
export const makeTransport: MakeTransport = ({ connectionsMax, certs, tls, protocol = 'auto' }) => {
  const options = { connectionsMax, tls: certs === undefined ? tls : tlsInFolder(certs) };
  const http = new UndiciTransport(options);
  return protocol === 'http' ? http : new NodeTransport(http, options.tls, protocol);
};

/** Programs that ask less than this are not worth a second connection. */
const requestsBeforeFrames = 8;
const bodyBytesMax = 1024 * 1024;
/** A server takes so many requests at once on a connection; others wait for an HTTP connection. */
const callsMax = 1000;

/** These differ from request to request, so they do not belong to the connection. */
const ofOneRequest: ReadonlySet<string> = new Set([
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
  'x-themis-consistency',
  'x-themis-transaction',
]);

class NodeTransport implements Transport {
  readonly #http: UndiciTransport;
  readonly #tls: ClientTls | undefined;
  readonly #waits: boolean;
  readonly #lines = new Map<string, FrameLine>();
  readonly #counts = new Map<string, number>();

  constructor(http: UndiciTransport, tls: ClientTls | undefined, protocol: 'auto' | 'frames') {
    this.#http = http;
    this.#tls = tls;
    this.#waits = protocol === 'frames';
  }

  async send(request: TransportRequest): Promise<TransportResponse> {
    const line = this.#line(request);
    if (line === undefined) return this.#http.send(request);
    if (line.channel === undefined) {
      const opening = line.open();
      if (this.#waits) await unlessAborted(opening, request.signal);
    }
    return this.trySend(request, request.signal) ?? this.#http.send(request);
  }

  trySend(
    request: TransportRequest,
    signal: Abortable | undefined,
  ): Promise<TransportResponse> | undefined {
    const line = this.#lines.get(request.origin);
    const channel = line?.channel;
    if (channel === undefined || channel.stats().callsOut >= callsMax) return undefined;
    const frame = frameOf(request, line!.headers);
    return frame && this.#exchange(line!, channel, frame, { origin: request.origin, signal });
  }

  async close(): Promise<void> {
    const lines = [...this.#lines.values()];
    this.#lines.clear();
    await Promise.all([this.#http.close(), ...lines.map((line) => line.close())]);
  }

  #line({ origin, headers }: TransportRequest): FrameLine | undefined {
    const known = this.#lines.get(origin);
    if (known !== undefined) return known;
    const count = (this.#counts.get(origin) ?? 0) + 1;
    this.#counts.set(origin, count);
    if (!this.#waits && count <= requestsBeforeFrames) return undefined;
    const lasting = Object.entries(headers).filter(([name]) => !ofOneRequest.has(name));
    const options = { origin, tls: this.#tls, headers: Object.fromEntries(lasting) };
    const line = new FrameLine(options);
    this.#lines.set(origin, line);
    return line;
  }

  async #exchange(
    line: FrameLine,
    channel: ShardChannel,
    frame: Uint8Array,
    { origin, signal }: { readonly origin: string; readonly signal: Abortable | undefined },
  ): Promise<TransportResponse> {
    try {
      const answer = decodeAnswer(await channel.call('request', frame, { signal }));
      if (answer.headers['connection'] === 'close') line.leave();
      return new FrameResponse(answer);
    } catch (error) {
      if (signal?.aborted || !hasCode(error, 'CONNECTION_FAILED')) throw error;
      throw themisError('CONNECTION_FAILED', {
        message: `the connection to ${origin} broke before the answer was complete`,
        details: { origin, sent: error.details['sent'] !== false },
        cause: error,
      });
    }
  }
}

/** Undefined if the request has to go over HTTP. `lasting` are the headers of the connection. */
function frameOf(
  { method, path, headers, body, isStream, othersWait }: TransportRequest,
  lasting: Readonly<Record<string, string>>,
): Uint8Array | undefined {
  if (isStream === true || othersWait === true) return undefined;
  if (typeof body === 'string' && body.length > bodyBytesMax) return undefined;
  const bytes = body === undefined ? noBytes : typeof body === 'string' ? Buffer.from(body) : body;
  if (!(bytes instanceof Uint8Array) || bytes.length > bodyBytesMax) return undefined;
  const own: Record<string, string> = {};
  for (const name of Object.keys(headers)) {
    const value = headers[name]!;
    const isKnown = lasting[name] === value || (name === 'content-type' && value === jsonType);
    if (!isKnown) own[name] = value;
  }
  for (const name of Object.keys(lasting)) if (headers[name] === undefined) return undefined;
  return encodeRequest({ method, path, headers: own, body: bytes });
}

const noBytes = new Uint8Array(0);
const jsonType = 'application/json';

class FrameResponse implements TransportResponse {
  readonly #answer: FramedAnswer;

  constructor(answer: FramedAnswer) {
    this.#answer = answer;
  }

  get status(): number {
    return this.#answer.status;
  }

  header(name: string): string | undefined {
    return this.#answer.headers[name.toLowerCase()];
  }

  text(): Promise<string> {
    return Promise.resolve(utf8Decode(this.#answer.body));
  }

  // eslint-disable-next-line typescript/require-await
  async *chunks(): AsyncIterable<Uint8Array> {
    yield this.#answer.body;
  }

  discard(): void {
    // It is here already.
  }
}
