import type { IncomingHttpHeaders } from 'node:http';
import { defaultLimits, type CallContext } from '@themisdb/channel';
import type { Principal } from '@themisdb/database';
import { decodeRequest, encodeAnswer, themisError } from '@themisdb/protocol';
import { tooLarge } from '../wire/body.ts';
import type { Carrier } from '../wire/carrier.ts';
import { jsonType } from '../wire/media-type.ts';

/** A client that speaks frames. */
export interface FrameClient {
  readonly principal: Principal | undefined;
  readonly address: string;
  /** The headers of the request that opened the connection. They hold for each request that has no others. */
  readonly headers: IncomingHttpHeaders;
}

/** The pieces of streamed answers that all frames of a server hold at the moment. */
export interface Gathered {
  bytes: number;
}

const gatheredBytesMax = 4 * defaultLimits.messageBytesMax;

/** Not sent with an answer: the frame has its length, and a body is JSON unless another type is named. */
const known = new Set(['content-length']);

/** A request that arrived in one frame of a client. */
export class FrameCarrier implements Carrier {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly forwardedBy = undefined;
  readonly principal: Principal | undefined;
  readonly address: string;
  /** For the other end of the channel. */
  readonly answer: Promise<Uint8Array>;
  readonly #body: Uint8Array;
  readonly #context: CallContext;
  /** Undefined until somebody wants to know when the client gives up: most do not, and signals cost. */
  #signal: AbortSignal | undefined;
  #closers: Set<() => void> | undefined;
  #resolve!: (answer: Uint8Array) => void;
  #reject!: (reason: Error) => void;
  #begun: { readonly status: number; readonly head: string[] } | undefined;
  readonly #pieces: Uint8Array[] = [];
  readonly #gathered: Gathered;
  #piecesBytes = 0;
  #isTooLarge = false;
  #isSent = false;

  /** PROTOCOL_ERROR if the frame holds no request. */
  constructor(frame: Uint8Array, context: CallContext, client: FrameClient, gathered: Gathered) {
    const { method, path, headers, body } = decodeRequest(frame);
    this.method = method;
    this.url = path;
    this.principal = client.principal;
    this.address = client.address;
    const all: IncomingHttpHeaders = Object.assign({}, client.headers, headers);
    if (body.length > 0) {
      all['content-length'] = String(body.length);
      all['content-type'] ??= jsonType;
    }
    const remainingMs = context.remainingMs();
    if (remainingMs !== undefined) {
      all['x-request-timeout'] = String(Math.max(1, Math.floor(remainingMs)));
    }
    this.headers = all;
    this.#body = body;
    this.#context = context;
    this.#gathered = gathered;
    this.answer = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  get isGone(): boolean {
    return this.#isTooLarge || this.#signal?.aborted === true;
  }

  get hasBegun(): boolean {
    return this.#isSent || this.#begun !== undefined;
  }

  get isSent(): boolean {
    return this.#isSent;
  }

  onClose(listener: () => void): void {
    (this.#closers ??= new Set()).add(listener);
    if (this.#signal !== undefined) return;
    this.#signal = this.#context.signal;
    this.#signal.addEventListener('abort', () => this.#closed(), { once: true });
  }

  offClose(listener: () => void): void {
    this.#closers?.delete(listener);
  }

  receive({ bytesMax }: { readonly bytesMax: number }): Uint8Array {
    if (this.#body.length > bytesMax) throw tooLarge(bytesMax);
    return this.#body;
  }

  // eslint-disable-next-line typescript/require-await
  async *stream(): AsyncGenerator<Uint8Array> {
    if (this.#body.length > 0) yield this.#body;
  }

  isMuchLeft(): boolean {
    return false;
  }

  send(status: number, head: string[], body: string | Uint8Array | undefined): void {
    this.#isSent = true;
    this.#resolve(encodeAnswer(status, withoutKnown(head), bytesOf(body)));
  }

  begin(status: number, head: string[]): void {
    this.#begun = { status, head };
  }

  /** Pieces are gathered: who wants an answer piece by piece asks over HTTP. */
  write(piece: string | Uint8Array): undefined {
    const bytes = bytesOf(piece);
    this.#pieces.push(bytes);
    this.#piecesBytes += bytes.length;
    this.#gathered.bytes += bytes.length;
    if (
      this.#piecesBytes <= defaultLimits.messageBytesMax &&
      this.#gathered.bytes <= gatheredBytesMax
    )
      return;
    this.#isTooLarge = true;
    this.#reject(
      themisError('BODY_TOO_LARGE', {
        message: `frames have no room for this answer beyond ${this.#piecesBytes} bytes; ask over HTTP, which streams it`,
      }),
    );
    this.#closed();
  }

  finish(): void {
    const { status, head } = this.#begun!;
    this.send(status, head, Buffer.concat(this.#pieces));
  }

  abort(): void {
    this.#reject(
      themisError('CONNECTION_FAILED', {
        message: 'the answer was broken off',
        details: { sent: true },
      }),
    );
    this.#closed();
  }

  /** Called when the request is over. Settles `answer` if there is none. */
  release(): void {
    this.#gathered.bytes -= this.#piecesBytes;
    if (this.#isSent) return;
    this.#reject(
      themisError('REQUEST_CANCELLED', { message: 'the client gave up before the answer' }),
    );
  }

  #closed(): void {
    for (const listener of this.#closers ?? []) listener();
    this.#closers?.clear();
  }
}

function withoutKnown(head: readonly string[]): string[] {
  const out: string[] = [];
  for (let i = 0; i < head.length; i += 2) {
    const isJson = head[i] === 'content-type' && head[i + 1] === jsonType;
    if (!isJson && !known.has(head[i]!)) out.push(head[i]!, head[i + 1]!);
  }
  return out;
}

function bytesOf(body: string | Uint8Array | undefined): Uint8Array {
  return typeof body === 'string' ? Buffer.from(body) : (body ?? noBytes);
}

const noBytes = new Uint8Array(0);
