import type { IncomingHttpHeaders } from 'node:http';
import type { CallContext, DuplexResponse } from '@themisdb/channel';
import { anonymous, type Principal } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { admitChunk, type BodyLimits } from '../transport/body.ts';
import type { RequestTransport, WriteTimeout } from '../transport/request-transport.ts';
import { decodeHead, encodeHead, noBytes, splitBody, type RequestHead } from './forward-codec.ts';
import { Handover } from './handover.ts';

/** A request that arrived over a channel from another node or a router. */
export class ForwardedTransport implements RequestTransport {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly forwardedBy: number | undefined;
  readonly isRouted: boolean;
  readonly relayedBy: string;
  readonly principal: Principal | undefined;
  readonly via: readonly string[] | undefined;
  readonly address: string;
  /** The response to send back over the channel. */
  readonly response: Promise<DuplexResponse>;
  readonly #inline: Uint8Array;
  readonly #chunks: AsyncIterable<Uint8Array>;
  readonly #signal: AbortSignal;
  readonly #closers = new Set<() => void>();
  #resolve!: (response: DuplexResponse) => void;
  #reject!: (reason: Error) => void;
  #pieces: Handover | undefined;
  #hasLoggedIn: true | undefined;
  #hasBegun = false;
  #isSent = false;
  #failRead: ((error: Error) => void) | undefined;
  #cut: Error | undefined;

  constructor(head: Uint8Array, chunks: AsyncIterable<Uint8Array>, context: CallContext) {
    const { head: request, body } = decodeHead<RequestHead>(head);
    this.method = request.method;
    this.url = request.url;
    this.headers = request.headers;
    this.address = request.address;
    const { nodeId, role, capabilities } = context.peer;
    this.via = capabilities;
    this.relayedBy = `${role} ${nodeId}`;
    this.forwardedBy = role === 'node' ? nodeId : undefined;
    this.isRouted = role === 'router';
    // A forwarding node sends the authenticated principal instead of the credentials.
    this.principal = request.principal ?? (role === 'node' ? anonymous : undefined);
    this.#inline = body;
    this.#chunks = chunks;
    this.#signal = context.signal;
    this.response = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    context.signal.addEventListener('abort', () => this.#closed(), { once: true });
  }

  get isDisconnected(): boolean {
    return this.#signal.aborted || this.#pieces?.isReaderClosed === true;
  }

  get headersSent(): boolean {
    return this.#hasBegun;
  }

  get isSent(): boolean {
    return this.#isSent;
  }

  onClose(listener: () => void): void {
    this.#closers.add(listener);
  }

  offClose(listener: () => void): void {
    this.#closers.delete(listener);
  }

  async receive(options: BodyLimits): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    let bytes = 0;
    for await (const part of this.stream()) {
      bytes += part.length;
      parts.push(admitChunk(part, bytes, options));
    }
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts, bytes);
  }

  async *stream(): AsyncGenerator<Uint8Array> {
    if (this.#inline.length > 0) yield this.#inline;
    const chunks = this.#chunks[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await this.#unlessCut(() => chunks.next());
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      // `return` is not awaited: it may have to wait for a chunk that never arrives.
      chunks.return?.(undefined).catch(() => undefined);
    }
  }

  #unlessCut<Result>(read: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.#cut !== undefined) return reject(this.#cut);
      this.#failRead = reject;
      read().then(resolve, reject);
    });
  }

  /** Always false, because the channel drops the part of the body that is not read. */
  hasLargeUnreadBody(): boolean {
    return false;
  }

  onLogin(): void {
    if (this.isRouted) this.#hasLoggedIn = true;
  }

  send(status: number, head: string[], body: string | Uint8Array | undefined): void {
    const bytes = body === undefined ? noBytes : typeof body === 'string' ? utf8(body) : body;
    const { inline, chunks } = splitBody(bytes);
    this.#hasBegun = this.#isSent = true;
    this.#resolve({
      head: encodeHead({ status, head, hasLoggedIn: this.#hasLoggedIn }, inline),
      chunks,
    });
  }

  begin(status: number, head: string[]): void {
    this.#hasBegun = true;
    this.#pieces = new Handover(() => this.#closed());
    this.#resolve({
      head: encodeHead({ status, head, hasLoggedIn: this.#hasLoggedIn, isStream: true }, noBytes),
      chunks: this.#pieces,
    });
  }

  write(piece: string | Uint8Array, { stallMs, after }: WriteTimeout): Promise<void> {
    const timer = after(stallMs, () => this.abort());
    const given = this.#pieces!.give(typeof piece === 'string' ? utf8(piece) : piece);
    return given.finally(() => timer.cancel());
  }

  finish(): void {
    this.#isSent = true;
    this.#pieces!.end();
  }

  abort(): void {
    const error = themisError('CONNECTION_FAILED', {
      message: 'the response was aborted',
      details: { sent: true },
    });
    if (this.#pieces === undefined) return this.#reject(error);
    this.#pieces.end(error);
    this.#closed();
  }

  interrupt(error: Error): void {
    this.#cut = error;
    this.#failRead?.(error);
    if (this.#pieces !== undefined && !this.#isSent) this.abort();
  }

  /**
   * Called when the request has finished. Rejects `response` if the client disconnected before it was
   * sent.
   */
  release(): void {
    if (this.#hasBegun) return;
    this.#reject(
      themisError('REQUEST_CANCELLED', {
        message: 'the client disconnected before the response was sent',
      }),
    );
  }

  #closed(): void {
    this.#pieces?.leave();
    for (const listener of this.#closers) listener();
    this.#closers.clear();
  }
}

function utf8(text: string): Uint8Array {
  return Buffer.from(text);
}

/** Creates a channel handler that serves forwarded requests with `handle`. */
export function forwardedRequestHandler(
  handle: (transport: RequestTransport) => Promise<void>,
): (
  head: Uint8Array,
  chunks: AsyncIterable<Uint8Array>,
  context: CallContext,
) => Promise<DuplexResponse> {
  return (head, chunks, context) => {
    const transport = new ForwardedTransport(head, chunks, context);
    void handle(transport).then(() => transport.release());
    return transport.response;
  };
}
