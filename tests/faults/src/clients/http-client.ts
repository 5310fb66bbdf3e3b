import { Agent, request } from 'node:http';

export type Response =
  | {
      readonly type: 'response';
      readonly status: number;
      readonly code: string | undefined;
      readonly body: unknown;
    }
  /** The connection was refused, so the request was never sent. */
  | { readonly type: 'refused' }
  /** No complete response arrived, so the request may or may not have taken effect. */
  | { readonly type: 'lost' };

export interface RequestOptions {
  readonly headers?: Readonly<Record<string, string>>;
  readonly json?: unknown;
}

export interface HttpClientOptions {
  /** The node addresses. The list is reread for every request, because nodes may be replaced. */
  readonly endpoints: readonly string[];
  /** The index of the initial endpoint. */
  readonly first: number;
  /** The timeout of one attempt. */
  readonly timeoutMs: number;
}

/**
 * An HTTP client without retries or automatic failover. Histories must distinguish refused from lost
 * requests, which the SDK hides.
 */
export class HttpClient {
  readonly #options: HttpClientOptions;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 4 });
  #at: number;

  constructor(options: HttpClientOptions) {
    this.#options = options;
    this.#at = options.first % options.endpoints.length;
  }

  get endpoint(): string {
    return this.#options.endpoints[this.#at]!;
  }

  goTo(index: number): void {
    this.#at = index % this.#options.endpoints.length;
  }

  next(): void {
    this.goTo(this.#at + 1);
  }

  send(method: string, path: string, { headers, json }: RequestOptions = {}): Promise<Response> {
    const type = json === undefined ? {} : { 'content-type': 'application/json' };
    return new Promise((resolve) => {
      const outgoing = request(this.endpoint + path, {
        method,
        agent: this.#agent,
        headers: { ...type, ...headers },
      });
      const timer = setTimeout(() => outgoing.destroy(), this.#options.timeoutMs);
      const end = (response: Response): void => {
        clearTimeout(timer);
        resolve(response);
      };
      outgoing.on('error', (error: NodeJS.ErrnoException) =>
        end({ type: error.code === 'ECONNREFUSED' ? 'refused' : 'lost' }),
      );
      // If the timer destroys a request after its response has begun, the request emits only `close`,
      // not `error`.
      outgoing.on('close', () => end({ type: 'lost' }));
      outgoing.on('response', (message) => {
        const chunks: Buffer[] = [];
        message.on('data', (chunk: Buffer) => chunks.push(chunk));
        message.on('error', () => end({ type: 'lost' }));
        message.on('end', () => end(readResponse(message.statusCode!, Buffer.concat(chunks))));
      });
      outgoing.end(json === undefined ? undefined : JSON.stringify(json));
    });
  }

  close(): void {
    this.#agent.destroy();
  }
}

function readResponse(status: number, bytes: Buffer): Response {
  const text = bytes.toString();
  const body: unknown = text === '' ? undefined : JSON.parse(text);
  const code = (body as { error?: { code?: string } } | undefined)?.error?.code;
  return { type: 'response', status, code, body };
}

/** Whether a write took effect. `refused` means that it certainly did not. */
export type Verdict = 'done' | 'refused' | 'unknown';

/** Error codes with a 5xx status that guarantee the write had no effect. */
const notDone: ReadonlySet<string> = new Set(['NOT_LEADER', 'NO_LEADER', 'SHUTTING_DOWN']);
/** Error codes that leave the outcome unknown even with a status below 500. */
const open: ReadonlySet<string> = new Set(['REQUEST_TIMEOUT', 'UNKNOWN_OUTCOME']);

export function verdictOf(response: Response): Verdict {
  if (response.type === 'refused') return 'refused';
  if (response.type === 'lost') return 'unknown';
  const { status, code } = response;
  if (status < 300) return 'done';
  if (code !== undefined && notDone.has(code)) return 'refused';
  return status < 500 && !open.has(code ?? '') ? 'refused' : 'unknown';
}

/**
 * Whether a retry would get the same response, because the server has run or permanently rejected the
 * request.
 */
export function isFinal(response: Response): boolean {
  if (response.type !== 'response') return false;
  const { status, code } = response;
  if (status < 300) return true;
  return status < 500 && status !== 429 && status !== 409 && !open.has(code ?? '');
}
