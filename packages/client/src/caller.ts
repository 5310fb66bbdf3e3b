import { hasCode, merge } from '@themisdb/base';
import { themisError, type ShardMapResponse } from '@themisdb/protocol';
import type { Authorization } from './credentials.ts';
import { Deadline, unlessAborted } from './transport/deadline.ts';
import type { Endpoints } from './endpoints.ts';
import { bodyText } from './body-text.ts';
import { errorFromResponse, unexpectedResponse } from './errors.ts';
import { parseJson, type LargeIntegers } from './json.ts';
import { isInDoubt, wasNeverStarted, wasRefused, type RetryPolicy } from './retry.ts';
import { ShardRoutes } from './shard-routes.ts';
import { traced, type Tracer } from './tracing.ts';
import type { Transport, TransportResponse } from './transport/transport.ts';
import type { TransactionHandle } from './transaction-handle.ts';

/** Options every call takes. */
export interface CallOptions {
  /** The timeout of the call, including retries. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Overrides the client's read consistency level. */
  readonly consistency?: Consistency | undefined;
}

/** A read consistency level. `at-least=` takes the commit token of an earlier response. */
export type Consistency =
  'strict' | 'strong' | 'bounded' | `bounded=${number}` | 'eventual' | `at-least=${string}`;

export interface Call extends CallOptions {
  readonly method: string;
  readonly path: string;
  readonly namespace?: string | undefined;
  readonly transaction?: TransactionHandle | undefined;
  /**
   * Whether the transaction has retry priority after a conflict, so that conflicting transactions wait
   * for it.
   */
  readonly hasPriority?: boolean | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /**
   * Creates the signature headers. Called for each attempt, because a signature is valid only
   * once.
   */
  readonly sign?: (() => Promise<Record<string, string>>) | undefined;
  /** Delays the call until this promise resolves. The wait counts toward the timeout. */
  readonly after?: Promise<void> | undefined;
  /** Sent as JSON. */
  readonly json?: unknown;
  /** Sent unchanged, with the content type given in `headers`. A stream is never retried. */
  readonly body?: string | Uint8Array | AsyncIterable<Uint8Array> | undefined;
  /** Whether the call is idempotent: a read, or a write with an idempotency key. */
  readonly isRepeatable: boolean;
  /** Whether the call must run on the leader. Any other node forwards it. */
  readonly isWrite?: boolean | undefined;
  /** Whether a write may turn out to be a read. It then goes to any node, with the consistency level of a read. */
  readonly mayOnlyRead?: boolean | undefined;
  /**
   * Identifies the data that the call accesses, so that the call can be sent to the leader of the right
   * shard. The value is either an entity's UUID or a ring token (the hash that selects a shard) in
   * hexadecimal.
   */
  readonly placement?: string | undefined;
  /** The resource that the call may open. The server is told to close it if the call is cancelled or times out. */
  readonly opens?: 'cursor' | 'transaction' | undefined;
  /** Whether the idempotency key is new and names no shard, so that the server may propose one. */
  readonly hasMovableKey?: boolean | undefined;
  /** Whether the server is not told the timeout, because the response may outlast it. */
  readonly hidesTimeout?: boolean | undefined;
  /** See `TransportRequest.isEndless`. */
  readonly isEndless?: boolean | undefined;
  /** See `TransportRequest.shorten`. */
  readonly shorten?: (() => string) | undefined;
  /** Whether the call creates an entity that any shard can hold. */
  readonly isAnywhere?: boolean | undefined;
}

export interface CallResponse {
  readonly status: number;
  header(name: string): string | undefined;
  /** Parsed JSON; undefined when there is no body. */
  readonly body: unknown;
}

export interface CallerOptions {
  readonly endpoints: Endpoints;
  readonly consistency: Consistency | undefined;
  /** Whether session consistency (read-your-writes) is enabled. */
  readonly readsOwnWrites: boolean;
  readonly transport: Transport;
  readonly retry: RetryPolicy;
  readonly timeoutMs: number;
  readonly largeIntegers: LargeIntegers;
  readonly authorization: Authorization | undefined;
  readonly tracer: Tracer | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly newId: () => string;
}

/**
 * Sends calls: picks an endpoint, enforces the deadline, retries where that is safe, and converts
 * errors to ThemisErrors.
 */
export class Caller {
  readonly routes: ShardRoutes = new ShardRoutes();
  readonly #options: CallerOptions;
  /**
   * The newest commit token seen in any response. Comparing two commit tokens as strings shows which is
   * newer.
   */
  #token = '';
  #closed = false;
  /** The requests in flight that abandon a call, each with the means to abort it. */
  readonly #abandoning = new Map<Promise<unknown>, AbortController>();

  constructor(options: CallerOptions) {
    this.#options = options;
  }

  call(call: Call): Promise<CallResponse> {
    const { transaction } = call;
    if (transaction === undefined) return this.#start(call);
    return transaction.run(() =>
      this.#start(
        transaction.id === undefined ? merge(call, { opens: 'transaction' as const }) : call,
      ),
    );
  }

  #start(call: Call): Promise<CallResponse> {
    const mayOpen = call.opens !== undefined && call.signal?.aborted !== true;
    return mayOpen ? this.#open(call) : this.#call(call);
  }

  async #open(call: Call): Promise<CallResponse> {
    const id = this.#options.newId();
    try {
      return await this.#call(
        merge(call, { headers: merge(call.headers, { 'x-themis-call': id }) }),
      );
    } catch (error) {
      if (call.signal?.aborted === true || hasCode(error, 'REQUEST_TIMEOUT'))
        this.#abandon(call, id);
      throw error;
    }
  }

  /** Runs in the background. Failures are ignored, because the server expires idle cursors and transactions anyway. */
  #abandon({ opens, namespace }: Call, id: string): void {
    const stop = new AbortController();
    const done: Promise<unknown> = this.#call({
      method: 'DELETE',
      path: `/calls/${id}/${opens}`,
      namespace,
      isRepeatable: true,
      timeoutMs: abandonTimeoutMs,
      signal: stop.signal,
    })
      .catch(() => undefined)
      .then(() => this.#abandoning.delete(done));
    this.#abandoning.set(done, stop);
  }

  async #call(call: Call): Promise<CallResponse> {
    const deadline = new Deadline(call.timeoutMs ?? this.#options.timeoutMs, call.signal);
    if (call.isEndless === true && this.authorization) deadline.follow(this.authorization.ended);
    try {
      if (call.after !== undefined) await unlessAborted(call.after, deadline.signal);
      const { response, body } = await this.#traced(call, deadline, readText);
      return { status: response.status, header: (name) => response.header(name), body };
    } finally {
      deadline.end();
    }
  }

  /**
   * Yields the response's bytes as they arrive. The default timeout only covers the time to the first byte. The server
   * applies a timeout of the call itself to the whole response.
   */
  async *stream(given: Call): AsyncIterableIterator<Uint8Array> {
    const call = { ...given, hidesTimeout: given.timeoutMs === undefined };
    const deadline = new Deadline(call.timeoutMs ?? this.#options.timeoutMs, call.signal);
    let response: TransportResponse;
    try {
      const send = (): Promise<Received> => this.#traced(call, deadline, readNothing);
      ({ response } = await (call.transaction?.run(send) ?? send()));
    } finally {
      deadline.end();
    }
    if (call.signal !== undefined) deadline.follow(call.signal);
    let isDone = false;
    try {
      yield* response.chunks();
      isDone = true;
    } finally {
      deadline.end();
      if (!isDone) response.discard();
    }
  }

  /**
   * Returns the start of a generated idempotency key. A key that names a recent commit token is cheaper for the server,
   * but is valid for only an hour from that token's time.
   */
  keyPrefix(timeoutMs: number = this.timeoutMs): string {
    const ageMs = Date.now() - Number.parseInt(this.#token.slice(0, 12), 16);
    const isTimed = Math.abs(ageMs) < timedKeyMs && timeoutMs < timedKeyMs;
    return isTimed ? `timed-${this.#token.slice(0, 16)}-` : '';
  }

  get authorization(): Authorization | undefined {
    return this.#options.authorization;
  }

  get largeIntegers(): LargeIntegers {
    return this.#options.largeIntegers;
  }

  /** The default timeout of a call. */
  get timeoutMs(): number {
    return this.#options.timeoutMs;
  }

  async close(): Promise<void> {
    if (this.#abandoning.size > 0) {
      const timer = setTimeout(() => this.#abandoning.forEach((stop) => stop.abort()), closeWaitMs);
      await Promise.all(this.#abandoning.keys());
      clearTimeout(timer);
    }
    this.#closed = true;
    this.authorization?.close();
    return this.#options.transport.close();
  }

  #traced(call: Call, deadline: Deadline, read: Read): Promise<Received> {
    const { tracer } = this.#options;
    if (tracer === undefined) return this.#attempts(call, deadline, read);
    return traced(tracer, call, (headers) =>
      this.#attempts({ ...call, headers: { ...headers, ...call.headers } }, deadline, read),
    );
  }

  async #attempts(call: Call, deadline: Deadline, read: Read): Promise<Received> {
    const { retry, endpoints, authorization } = this.#options;
    const placement = this.routes.placementOfNamespace(call.namespace) ?? call.placement;
    if (placement !== undefined && endpoints.count > 1 && this.routes.isRefreshDue) {
      // Wait for the refresh only if there is no shard map yet. An outdated map is good enough, because a
      // node that receives a call for another node's shard forwards it.
      const isFirst = !this.routes.hasMap;
      const refreshing = this.routes.refresh((origin) =>
        this.#fetchMap(origin, call, isFirst ? deadline : undefined),
      );
      if (isFirst) await refreshing;
    }
    let renewals = authorization?.renewals;
    let doubt: Error | undefined;
    for (let attempt = 1; ; attempt++) {
      try {
        const shardLeader = this.routes.leaderOf(placement, prefersLeader(call));
        const origin = endpoints.pick({
          isWrite: prefersLeader(call),
          shardLeader,
          heldId: call.transaction?.id ?? call.path.split('/cursor/')[1],
          isSharded: this.routes.isSharded,
        });
        const received = await this.#once(call, deadline, { origin, read });
        retry.succeeded();
        return received;
      } catch (thrown) {
        let error = thrown;
        if (renewals !== undefined && hasCode(error, 'UNAUTHENTICATED')) {
          try {
            await unlessAborted(authorization!.renew(renewals), deadline.signal);
            renewals = undefined;
            if (!isFinal(call, error)) continue;
          } catch (failure) {
            // The caller of an endless request retries it, and reports that.
            if (deadline.signal.aborted || call.isEndless === true) throw failure;
            error = failure;
          }
        }
        if (call.hasMovableKey === true && !wasNeverStarted(error)) {
          call = { ...call, hasMovableKey: false };
          if (hasCode(error, 'IDEMPOTENCY_SHARD_DOWN')) {
            const key = `${call.headers!['idempotency-key']}@${error.details['ring_token'] as string}`;
            call = { ...call, headers: { ...call.headers, 'idempotency-key': key } };
            continue;
          }
        }

        const delayMs = isFinal(call, error)
          ? undefined
          : retry.delayMs(attempt, error, call.isRepeatable);
        // A refused retry must not hide that an earlier attempt may have taken effect.
        if (delayMs === undefined || delayMs >= deadline.remainingMs)
          throw doubt !== undefined && (wasRefused(error) || hasCode(error, 'UNAUTHENTICATED'))
            ? doubt
            : error;
        if (call.isWrite === true && !call.transaction && isInDoubt(error)) doubt = error;
        await deadline.sleep(delayMs);
      }
    }
  }

  /** Fetches the shard map, using at most a quarter of the waiting call's remaining time. */
  async #fetchMap(
    origin: string,
    { namespace }: Call,
    outer?: Deadline,
  ): Promise<ShardMapResponse> {
    const deadline = new Deadline(
      Math.min(mapTimeoutMs, (outer?.remainingMs ?? Infinity) / 4),
      outer?.signal,
    );
    const call = { method: 'GET', path: '/v1/shard-map', namespace, isRepeatable: true };
    try {
      return (await this.#once(call, deadline, { origin, read: readText }))
        .body as ShardMapResponse;
    } finally {
      deadline.end();
    }
  }

  /** Makes one attempt, including reading the body, so that a truncated response can be retried. */
  async #once(call: Call, deadline: Deadline, { origin, read }: Attempt): Promise<Received> {
    if (this.#closed) {
      throw themisError('BAD_REQUEST', { message: 'the client was closed; create a new one' });
    }
    const { endpoints, transport, authorization, largeIntegers } = this.#options;
    const headers = this.#headers(call, deadline);
    if (call.sign !== undefined) Object.assign(headers, await call.sign());
    if (authorization !== undefined) {
      const header = headers['authorization'] ?? authorization.header();
      headers['authorization'] =
        typeof header === 'string' ? header : await unlessAborted(header, deadline.signal);
    }
    const request = {
      method: call.method,
      origin,
      path: call.path,
      headers,
      body: call.json === undefined ? call.body : bodyText(call.json),
      hasPriority: call.hasPriority,
      isStream: read === readNothing,
      isEndless: call.isEndless,
      shorten: call.shorten,
    };
    let response: TransportResponse;
    let text: string;
    const sentMs = endpoints.count > 1 ? performance.now() : undefined;
    try {
      response = await (transport.trySend?.(request, deadline) ??
        transport.send({ ...request, signal: deadline.signal }));
      if (sentMs !== undefined)
        endpoints.recordRegion(
          response.header('x-themis-region'),
          origin,
          performance.now() - sentMs,
        );
      text = await (isSuccess(response) ? read : readText)(response);
    } catch (error) {
      if (call.signal?.aborted !== true) endpoints.failed(origin);
      throw error;
    }
    this.#observe(response, origin);
    if (call.transaction !== undefined)
      call.transaction.id ??= response.header('x-themis-transaction');
    const learning = this.routes.recordRule(
      response.header('x-themis-placement'),
      response.header('x-themis-shard-key'),
    );
    if (learning !== undefined) await learning;
    // A write that the commit would miss must not look successful.
    if (
      isSuccess(response) &&
      call.isWrite === true &&
      call.transaction &&
      call.transaction.id === undefined
    )
      throw themisError('PROTOCOL_ERROR', {
        message:
          'the response has no header X-Themis-Transaction; a proxy must pass it on in both directions',
      });
    if (isSuccess(response))
      return { response, body: parseResponse(text, response, largeIntegers) };
    if (response.status === 503) endpoints.failed(origin);
    throw errorFromResponse(response.status, text);
  }

  #observe(response: TransportResponse, origin: string): void {
    const { endpoints } = this.#options;
    endpoints.succeeded(origin);
    this.routes.recordVersion(origin, response.header('x-themis-shard-map'));
    endpoints.recordOwner(response.header('x-themis-owner'), origin);
    endpoints.recordLeader(response.header('x-themis-leader'));
    const token = response.header('x-themis-commit-token');
    if (token !== undefined && token > this.#token) this.#token = token;
  }

  #consistency(call: Call): Consistency | undefined {
    const { consistency, readsOwnWrites } = this.#options;
    if (call.consistency !== undefined) return call.consistency;
    return readsOwnWrites && this.#token !== '' ? `at-least=${this.#token}` : consistency;
  }

  #headers(call: Call, deadline: Deadline): Record<string, string> {
    const headers: Record<string, string> = merge(this.#options.headers, call.headers);
    if (call.json !== undefined) headers['content-type'] ??= 'application/json';
    if (call.namespace !== undefined) headers['x-themis-namespace'] = call.namespace;
    if (call.transaction !== undefined)
      headers['x-themis-transaction'] = call.transaction.id ?? 'begin';
    if (call.hasMovableKey === true) headers['x-themis-first-attempt'] = 'true';
    // Each shard takes commit timestamps from its own clock. Sending the newest commit token ensures that
    // this write gets a later timestamp than the client's earlier writes to other shards.
    if (leadsToCommit(call) && this.routes.isSharded && this.#token !== '')
      headers['x-themis-commit-token'] ??= this.#token;
    const mayRead = call.isWrite !== true || call.mayOnlyRead === true;
    const consistency = mayRead ? this.#consistency(call) : undefined;
    if (consistency !== undefined) headers['x-themis-consistency'] ??= consistency;
    if (call.hidesTimeout !== true)
      headers['x-request-timeout'] ??= String(Math.max(1, Math.floor(deadline.remainingMs)));
    return headers;
  }
}

const mapTimeoutMs = 2000;
const abandonTimeoutMs = 10_000;
/** The highest age of the commit token, and the longest timeout, for a timed idempotency key. */
const timedKeyMs = 15 * 60_000;
/** How long `close` waits for the server to learn of abandoned calls. */
const closeWaitMs = 1000;

interface Attempt {
  readonly origin: string;
  readonly read: Read;
}

/**
 * Reads the response body, or the part of it that must arrive before the deadline. If this read fails, the
 * call can be retried.
 */
type Read = (response: TransportResponse) => Promise<string>;

const readText: Read = (response) => response.text();
/** Leaves the body unread, so that it can be streamed to the caller. */
const readNothing: Read = () => Promise.resolve('');

interface Received {
  readonly response: TransportResponse;
  /** Parsed JSON; undefined when there is none. */
  readonly body: unknown;
}

function isSuccess({ status }: TransportResponse): boolean {
  return status >= 200 && status < 300;
}

function parseResponse(
  text: string,
  { status }: TransportResponse,
  largeIntegers: LargeIntegers,
): unknown {
  if (text === '') return undefined;
  try {
    return parseJson(text, largeIntegers);
  } catch (cause) {
    throw unexpectedResponse(status, cause);
  }
}

/**
 * Whether a failed call must not be retried. This is the case if its body is a stream, which cannot be sent
 * twice. It is also the case if its cursor or transaction is gone, because the application must then restart
 * the whole query or transaction.
 */
function isFinal(call: Call, error: unknown): boolean {
  if (hasStreamedBody(call) || hasCode(error, 'TRANSACTION_LOST', 'CURSOR_LOST')) return true;
  return call.transaction !== undefined && hasCode(error, 'WRITE_CONFLICT');
}

export function hasStreamedBody({ body }: Pick<Call, 'body'>): boolean {
  return typeof body === 'object' && !(body instanceof Uint8Array);
}

/** Whether a call writes, or begins a transaction that may write. */
function leadsToCommit({ isWrite, opens }: Call): boolean {
  return isWrite === true || opens === 'transaction';
}

function prefersLeader(call: Call): boolean {
  return call.mayOnlyRead === true ? call.opens === 'transaction' : leadsToCommit(call);
}
