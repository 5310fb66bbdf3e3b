import { utf8Decode, utf8Encode } from '@themisdb/base';
import type { TransportRequest, TransportResponse } from '@themisdb/client';
import { themisError } from '@themisdb/protocol';
import type { RequestTransport } from '@themisdb/server/node';

export interface SimResponse extends TransportResponse {
  readonly headers: ReadonlyMap<string, string>;
}

/** One HTTP request of an SDK to a simulated server. The response is delivered when it is complete, unless it is an event stream. */
export class SimRequest implements RequestTransport {
  readonly method: string;
  readonly url: string;
  readonly headers: RequestTransport['headers'];
  readonly forwardedBy = undefined;
  readonly principal = undefined;
  readonly address = '127.0.0.1';
  readonly response: Promise<SimResponse>;
  isDisconnected = false;
  headersSent = false;
  isSent = false;
  readonly #body: Uint8Array;
  readonly #closers = new Set<() => void>();
  readonly #pieces: Uint8Array[] = [];
  readonly #head = new Map<string, string>();
  #status = 0;
  #isAborted = false;
  #wake: (() => void) | undefined;
  #resolve!: (response: SimResponse) => void;
  #reject!: (error: Error) => void;

  constructor({ method, path, headers, body = '' }: Omit<TransportRequest, 'origin'>) {
    this.method = method;
    this.url = path;
    this.#body = bytesOf(body as string | Uint8Array);
    this.headers = { ...headers, host: 'localhost', 'content-length': String(this.#body.length) };
    this.response = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** Tells the server that the client has given up. */
  disconnect(): void {
    this.isDisconnected = true;
    for (const listener of this.#closers) listener();
    this.#closers.clear();
    this.#wake?.();
  }

  onClose(listener: () => void): void {
    this.#closers.add(listener);
  }

  offClose(listener: () => void): void {
    this.#closers.delete(listener);
  }

  receive(): Uint8Array {
    return this.#body;
  }

  async *stream(): AsyncGenerator<Uint8Array> {
    yield this.#body;
  }

  hasLargeUnreadBody(): boolean {
    return false;
  }

  send(status: number, head: string[], body: string | Uint8Array | undefined): void {
    this.begin(status, head);
    this.write(body ?? '');
    this.finish();
  }

  begin(status: number, head: string[]): void {
    this.headersSent = true;
    this.#status = status;
    for (let i = 0; i < head.length; i += 2) this.#head.set(head[i]!.toLowerCase(), head[i + 1]!);
    if (this.#head.get('content-type')?.startsWith('text/event-stream') === true) this.#respond();
  }

  write(piece: string | Uint8Array): undefined {
    this.#pieces.push(bytesOf(piece).slice());
    this.#wake?.();
  }

  finish(): void {
    this.isSent = true;
    this.#wake?.();
    this.#respond();
  }

  abort(): void {
    this.#isAborted = true;
    this.#wake?.();
    this.#reject(connectionFailed({ sent: true }));
  }

  #respond(): void {
    this.#resolve({
      status: this.#status,
      headers: this.#head,
      header: (name) => this.#head.get(name),
      text: async () => {
        while (!this.isSent) await this.#progress();
        return utf8Decode(Buffer.concat(this.#pieces));
      },
      chunks: () => this.#chunks(),
      discard: () => this.disconnect(),
    });
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    while (this.#pieces.length > 0 || !this.isSent) {
      if (this.#pieces.length > 0) yield Buffer.concat(this.#pieces.splice(0));
      else await this.#progress();
    }
  }

  async #progress(): Promise<void> {
    if (this.#isAborted || this.isDisconnected) throw connectionFailed({ sent: true });
    await new Promise<void>((resolve) => (this.#wake = resolve));
  }
}

export function connectionFailed(details: { readonly sent: boolean }): Error {
  return themisError('CONNECTION_FAILED', { message: 'the server is not reachable', details });
}

function bytesOf(piece: string | Uint8Array): Uint8Array {
  return typeof piece === 'string' ? utf8Encode(piece) : piece;
}
