import { hash } from 'node:crypto';
import {
  andThen,
  BugBoundary,
  Cancellation,
  hasCode,
  isThemisError,
  TimeSlice,
  unlessAborted,
  type Awaitable,
  type InvariantError,
  type Lease,
  type Value,
  Account,
} from '@themisdb/base';
import {
  anonymous,
  denial,
  Session,
  systemNamespace,
  holderOf,
  restrictedError,
  takeSlot,
  type Authorizer,
  type Caller,
  type IdempotencyKey,
  type Permission,
  type Principal,
} from '@themisdb/database';
import {
  staysUnknown,
  defaultNamespace,
  longJsonText,
  mustName,
  parseJson,
  parseJsonInSteps,
  themisError,
  type Problem,
  type JsonLimits,
  accountKinds,
} from '@themisdb/protocol';
import { isRaised } from '@themisdb/sql';
import type { Consistency, Transaction } from '@themisdb/storage';
import { tokenText } from '@themisdb/sharding';
import { recordFailure, type ClientRequest } from '../../requests/pipeline.ts';
import type { AcceptedRequest } from '../../signed-requests/signed-requests.ts';
import { checkContentEncoding, checkContentType } from '../transport/media-type.ts';
import { originOf } from '../transport/origin.ts';
import { problemOf } from '../../requests/problem.ts';
import type { RequestTransport } from '../transport/request-transport.ts';
import { brokenInvariant } from '../../requests/broken-invariant.ts';
import { commitTimedOut } from './late-commit.ts';
import { clientGone, queryOverLimit, requestTimeout, timerSlackMs } from './request-timeouts.ts';
import { parseTraceparent } from '../../telemetry/trace-context.ts';
import type { Services } from '../../requests/services.ts';
import { namespaceInUrn } from './urn-namespace.ts';
import { smallBodyBytesMax } from '../transport/body.ts';
import { RequestDeadline } from './request-deadline.ts';

const keyLengthMax = 255;
/**
 * The delay before a request starts listening for disconnects and timeouts. Most requests finish sooner,
 * and so avoid the cost of those listeners.
 */
const unwatchedMs = 20;

/**
 * The state of one HTTP request, as passed to route handlers. It is also the `Caller` of the request's
 * database session. The signals, deadline, body and session are created lazily, because many requests do
 * not need them.
 */
export class RequestContext implements Caller, ClientRequest {
  readonly services: Services;
  readonly transport: RequestTransport;
  readonly requestId: string;
  readonly method: string;
  readonly path: string;
  /** The query string without the question mark, still encoded. */
  readonly search: string;
  #namespace: string | undefined;
  #session: Session | undefined;
  #untilOver: Cancellation | undefined;
  #untilLeft: Cancellation | undefined;
  #broken: InvariantError | undefined;
  #body: Awaitable<Uint8Array> | undefined;
  #received: Uint8Array | undefined;
  #isStreaming = false;
  #hasEnded = false;
  #deadline: RequestDeadline | undefined;
  #boundary: BugBoundary | undefined;
  #idempotency: IdempotencyKey | undefined;
  #memory: Account | undefined;
  /** See `tryReserveResponse`. */
  #reservedBytes = 0;
  #streamSlot: Lease | undefined;
  /** The limit for a body that is not streamed. Set by the listener. */
  bodyBytesMax: number = smallBodyBytesMax;
  /** Whether the route supports Idempotency-Key. Set by the listener. */
  takesKey = false;
  /**
   * Whether the body is streamed. Such a request has no time limit unless the client sets one. Set by the
   * listener.
   */
  takesStream = false;
  /** See `isLongRunning` of a route. */
  isLongRunning = false;
  /** The sender of the request. Set by the listener. */
  principal: Principal = anonymous;
  /** The permission that the route requires. Set once it has been granted. */
  permission: Permission | undefined;
  usage: ClientRequest['usage'];
  /** See `takeTurn`. */
  endTurn: (() => void) | undefined;
  /** The operator's signed request, once its signature has been verified. */
  signedRequest: AcceptedRequest | undefined;
  /** Set if the principal lost its permission while the request was running. */
  denied: Error | undefined;
  /**
   * Whether another node is running this request, which may commit. That node then decides whether a revoked
   * permission cancels it, because only that node knows whether the commit came first.
   */
  isWriteForwarded = false;
  /**
   * The commit token to send with an error such as "not found". It tells the client which state of the
   * data the error is based on.
   */
  readToken: string | undefined;
  /** The transaction that the request has begun with `X-Themis-Transaction: begin`. */
  begunId: string | undefined;
  /**
   * The ring token of the request's shard key, or of the only entity that a query writes. The request's
   * idempotency record is stored on the shard that owns this token.
   */
  recordToken: bigint | undefined;
  /** The consistency of the request's transactions, once its placement is known. */
  consistency: Consistency | undefined;

  readonly arrivedMs: number;

  constructor(services: Services, transport: RequestTransport, id: string) {
    this.services = services;
    this.arrivedMs = services.env.clock.monotonicMs();
    this.transport = transport;
    this.requestId = id;
    this.method = transport.method;
    const { url } = transport;
    const mark = url.indexOf('?');
    this.path = mark === -1 ? url : url.slice(0, mark);
    this.search = mark === -1 ? '' : url.slice(mark + 1);
  }

  /** Returns a request header; `name` is in lower case. */
  header(name: string): string | undefined {
    const value = this.transport.headers[name];
    return typeof value === 'string' ? value : undefined;
  }

  /** The database session of the caller. */
  get session(): Session {
    return (this.#session ??= new Session(this.services.database, this));
  }

  /**
   * The account of the request's body, and the parent of its other ones. Anonymous callers are accounted by network
   * address.
   */
  get memory(): Account {
    const { principal, services, transport } = this;
    return (this.#memory ??= new Account(
      services.database.queries.memory,
      accountKinds.body,
      principal.type === 'anonymous'
        ? { user: '', credential: transport.address }
        : holderOf(principal),
    ));
  }

  /**
   * Reserves a stream slot. Call this before the request starts to stream, or to wait for a time that
   * the client controls.
   *
   * @throws TOO_MANY_REQUESTS if the caller has used up its share of that kind.
   */
  takeStreamSlot(kind: keyof Services['slots'] = 'streams'): void {
    this.#streamSlot ??= takeSlot(this.services.slots[kind], this.principal, kind, 'close some');
  }

  get namespace(): string {
    return (this.#namespace ??= this.#readNamespace());
  }

  /**
   * Sets the request's namespace from the URN in `reference`, unless the header X-Themis-Namespace is
   * present. Call this before any permission check.
   */
  takeNamespaceOf(reference: string): void {
    if (this.header('x-themis-namespace') === undefined)
      this.#namespace = this.#readNamespace(namespaceInUrn(reference));
  }

  #readNamespace(name = this.header('x-themis-namespace')): string {
    if (name === undefined) return defaultNamespace;
    if (name !== systemNamespace) return mustName(name, 'namespace');
    throw themisError('INVALID_NAME', {
      message: `the namespace ${systemNamespace} is reserved for the database`,
      details: { what: 'namespace', name },
    });
  }

  get transactionId(): string | undefined {
    return this.begunId ?? this.header('x-themis-transaction');
  }

  get callId(): string | undefined {
    return this.header('x-themis-call');
  }

  /** Whether the client declares that no server has started a request with this idempotency key. */
  get isFirstAttempt(): boolean {
    return this.header('x-themis-first-attempt') === 'true';
  }

  /**
   * The idempotency key of the request. Throws BAD_REQUEST if it is malformed. Only valid once the body
   * was read.
   */
  get idempotency(): IdempotencyKey | undefined {
    if (!this.isKeyed || this.#idempotency !== undefined) return this.#idempotency;
    const key = this.header('idempotency-key')!;
    if (!/^[\x20-\x7e]+$/.test(key) || key.length > keyLengthMax) {
      throw themisError('BAD_REQUEST', {
        message: `Idempotency-Key must be 1 to ${keyLengthMax} printable ASCII characters`,
        details: { header: 'Idempotency-Key' },
      });
    }
    return (this.#idempotency = { key: this.placedKey, fingerprint: fingerprintOf(this) });
  }

  /** The Idempotency-Key, with the suffix that selects the shard of its record. Requires `isKeyed`. */
  get placedKey(): string {
    const key = this.header('idempotency-key')!;
    return this.recordToken === undefined || key.includes('@')
      ? key
      : `${key}@${tokenText(this.recordToken)}`;
  }

  /** Whether the request has an idempotency key and so takes effect only once. */
  get isKeyed(): boolean {
    return this.takesKey && this.header('idempotency-key') !== undefined;
  }

  get deadline(): RequestDeadline {
    return (this.#deadline ??= new RequestDeadline(this));
  }

  /**
   * Checks that the request may continue. Call this before any irreversible step.
   *
   * @throws REQUEST_TIMEOUT if the deadline has passed, or the error in `denied` if the permission was
   * revoked.
   */
  checkDeadline(): void {
    if (this.denied !== undefined) throw this.denied;
    this.deadline.check();
  }

  /**
   * Waits for `turn`, such as a lock held by another request. Use it only before this request has
   * changed anything.
   *
   * @throws REQUEST_TIMEOUT if the deadline passes first.
   */
  wait<Result>(turn: Promise<Result>): Promise<Result> {
    return unlessAborted(turn, this.signal);
  }

  /** After a bug in a callback, it ends the request as if the client had left, because a commit may be in progress. */
  get boundary(): BugBoundary {
    return (this.#boundary ??= new BugBoundary(this.services.env, (error) => {
      this.transport.abort();
      this.#untilOver?.abort(error);
      this.#untilLeft?.abort(error);
      this.#deadline?.giveUpCommit(commitTimedOut());
    }));
  }

  /** Aborts when the client disconnects, the deadline passes, or the shutdown grace period ends. */
  get signal(): AbortSignal {
    return this.cancellation.signal;
  }

  get cancellation(): Cancellation {
    if (this.#untilOver !== undefined) return this.#untilOver;
    const { stopNow } = this.services;
    const untilOver = (this.#untilOver = new Cancellation());
    const watch = (): void => {
      if (!this.#hasEnded)
        this.#untilGone(untilOver).after(
          this.boundary,
          this.deadline.remainingMs(),
          requestTimeout,
        );
    };
    const isOver = stopNow.aborted || this.denied !== undefined || this.isClientGone;
    if (isOver || this.deadline.remainingMs() <= unwatchedMs) watch();
    else {
      const timer = this.boundary.after(unwatchedMs, watch);
      untilOver.onEnd(() => timer.cancel());
    }
    return untilOver;
  }

  /** Like `signal`, but ignores the deadline. */
  get presence(): AbortSignal {
    return (this.#untilLeft ??= this.#untilGone(new Cancellation())).signal;
  }

  #untilGone(cancellation: Cancellation): Cancellation {
    const gone = this.boundary.guard(() => {
      if (!this.transport.isSent) cancellation.abort(clientGone());
    });
    this.transport.onClose(gone);
    cancellation.onEnd(() => this.transport.offClose(gone)).follow(this.services.stopNow);
    if (this.denied !== undefined) cancellation.abort(this.denied);
    if (this.isClientGone) gone();
    return cancellation;
  }

  /** Cancels the request if its principal has lost the permission. A partly sent response is aborted. */
  endIfDenied(decide: Authorizer): void {
    const { principal, permission } = this;
    if (permission === undefined || this.denied !== undefined) return;
    const need = { permission, namespace: this.namespace };
    if (decide(principal, need)) return;
    this.denied = denial(principal, need);
    if (this.isWriteForwarded) return;
    if (this.transport.headersSent) return this.transport.abort();
    this.#untilOver?.abort(this.denied);
    this.#untilLeft?.abort(this.denied);
  }

  /**
   * The problem document for a failure of this request. Counts the error, and logs it if the server is at
   * fault.
   */
  problemOf(thrown: unknown): Problem {
    const error = this.#causeOf(thrown);
    const { problem: bare } = problemOf(this.#shown(error), this.requestId, originOf(this));
    const problem = this.#isRepeatable(bare) ? { ...bare, retryable: true } : bare;
    recordFailure(this, error, problem);
    this.#broken ??= brokenInvariant(thrown);
    return problem;
  }

  #shown(error: unknown): unknown {
    if (!this.hidesErrors || !isThemisError(error)) return error;
    const { code, message, details } = error;
    if (!error.retryable && !isRaised(details))
      this.services.env.log.write('warn', 'a query of a restricted token failed', {
        requestId: this.requestId,
        code,
        error: [message, details['detail']].filter((each) => typeof each === 'string').join(': '),
      });
    return restrictedError(error);
  }

  /**
   * Whether the client may safely retry. After an unknown outcome it may, if the request has an
   * idempotency key.
   */
  #isRepeatable({ error }: Problem): boolean {
    return error.code === 'UNKNOWN_OUTCOME' && this.isKeyed && !staysUnknown(error.details ?? {});
  }

  /** Set once the queries of a restricted token are accepted. Before that, no row has been read. */
  hidesErrors = false;

  /** The invariant violation that this request hit, if any. The process must exit after one. */
  get broken(): InvariantError | undefined {
    return this.#broken;
  }

  /**
   * If a query was killed because the request was aborted, reports the abort reason instead of
   * QUERY_KILLED. A query that has reached the server's limit is not retryable, because it would reach it again.
   */
  #causeOf(error: unknown): unknown {
    const signal = this.#untilOver?.signal;
    const isAborted = signal?.aborted === true && hasCode(error, 'QUERY_KILLED');
    const cause: unknown = isAborted ? signal.reason : error;
    const isQueryTimeout = this.permission === 'query:run' && hasCode(cause, 'REQUEST_TIMEOUT');
    return isQueryTimeout &&
      this.deadline.isServerLimit &&
      this.deadline.remainingMs() < timerSlackMs
      ? queryOverLimit(cause.details)
      : cause;
  }

  /** Connects log lines to the caller's trace, even if tracing is off. */
  get traceId(): string | undefined {
    return parseTraceparent(this.transport.headers['traceparent'])?.traceId;
  }

  get isClientGone(): boolean {
    return this.transport.isDisconnected;
  }

  readBody(allowedTypes: readonly string[]): Awaitable<Uint8Array> {
    checkContentType(this.header('content-type'), allowedTypes);
    checkContentEncoding(this.header('content-encoding'));
    return this.wholeBody();
  }

  /** The whole body, of any type. It is received once and kept for later calls. */
  wholeBody(): Awaitable<Uint8Array> {
    return (this.#body ??= this.#receive());
  }

  #receive(): Awaitable<Uint8Array> {
    const { env, config } = this.services;
    const receiving = this.transport.receive({
      bytesMax: this.bodyBytesMax,
      memory: this.memory,
      receiveMs: config.limits.receiveTimeoutMs,
      now: () => env.clock.monotonicMs(),
    });
    return andThen(receiving, (body) => (this.#received = body));
  }

  /** See `Scheduler.admit`. */
  awaitTurn(): Promise<void> | undefined {
    return this.services.database.queries.scheduler.admit(holderOf(this.principal));
  }

  /** Begins time slices that take turns. Unlike those of the session, they outlast the deadline, as a response may. */
  timeSlice(): TimeSlice {
    const { env, database } = this.services;
    const { scheduler } = database.queries;
    return TimeSlice.forCaller(env, { scheduler, holder: holderOf(this.principal) });
  }

  /** See `QueryEngine.preparse`. */
  preparse(text: string): Promise<void> | undefined {
    const { namespace, principal, services } = this;
    return services.database.queries.preparse({ text, namespace, holder: holderOf(principal) });
  }

  get openTransaction(): Transaction | undefined {
    const { transactionId: id, services } = this;
    return id === undefined ? undefined : services.database.transactions.peek(id, this);
  }

  /** Frees the request's slot. See `StatementSlots`. */
  leaveSlot(): void {
    this.services.database.statementSlots.leave(this);
  }

  /** A streamed result needs no slot while it waits for the client, which may send other statements before it reads on. */
  async withoutSlot(waiting: Promise<unknown>): Promise<void> {
    this.leaveSlot();
    await waiting;
    await this.services.database.statementSlots.enter(this, { signal: this.presence }, true);
  }

  /** Parses a JSON body. Yields to the event loop while parsing a long one. */
  parse(body: Uint8Array, limits: JsonLimits = this.services.jsonLimits): Awaitable<Value> {
    const charge = (bytes: number): void => this.memory.charge(bytes);
    return body.length <= longJsonText
      ? andThen(this.awaitTurn(), () => parseJson(body, limits, charge))
      : inTurns(parseJsonInSteps(body, limits, charge), this);
  }

  /** The body that was received, if there is one. */
  get received(): Uint8Array | undefined {
    return this.#received;
  }

  stream(allowedTypes: readonly string[]): AsyncIterableIterator<Uint8Array> {
    checkContentType(this.header('content-type'), allowedTypes);
    checkContentEncoding(this.header('content-encoding'));
    return this.rawStream();
  }

  /** The body as a stream, of any type. */
  async *rawStream(): AsyncIterableIterator<Uint8Array> {
    this.takeStreamSlot();
    this.#isStreaming = true;
    yield* this.transport.stream();
  }

  /** False once reading of a streamed body has started, because the body cannot be replayed. */
  get isRepeatable(): boolean {
    return !this.#isStreaming;
  }

  /** Releases timers and event listeners. Called after the response has been sent. */
  end(): void {
    this.#hasEnded = true;
    this.#untilOver?.end();
    this.#untilLeft?.end();
    this.#streamSlot?.close();
    this.#memory?.close();
    this.endTurn?.();
    this.leaveSlot();
  }

  /** Raises the memory for a response that is being built to `bytes`, if that fits. `chargeResponse` replaces this charge. */
  tryReserveResponse(bytes: number): boolean {
    if (bytes <= this.#reservedBytes) return true;
    if (!this.memory.tryCharge(bytes - this.#reservedBytes)) return false;
    this.#reservedBytes = bytes;
    return true;
  }

  /**
   * Charges a large response to the caller's memory quota until the HTTP client has read it.
   *
   * @throws TOO_MANY_REQUESTS if the response exceeds the quota and the request is a GET, which is safe
   * to retry.
   */
  chargeResponse(bytes: number): void {
    const { transport } = this;
    this.memory.release(this.#reservedBytes);
    this.#reservedBytes = 0;
    const memory = this.session.openAccount(accountKinds.result);
    if (this.method !== 'GET') memory.add(bytes);
    else memory.charge(Math.min(bytes, memory.quota.leaseMax / 2));
    transport.onClose(() => memory.close());
  }
}

const noBytes = new Uint8Array(0);

/** A hash of method, URL, conditions and body, by which a repeated request is recognised. */
function fingerprintOf(request: RequestContext): string {
  let head = `${request.method} ${request.path}?${request.search}\n`;
  for (const name of ['if-match', 'if-none-match', 'x-themis-transaction'])
    head += `${request.header(name) ?? ''}\n`;
  const body = request.received ?? noBytes;
  const bytes = Buffer.allocUnsafe(Buffer.byteLength(head) + body.length);
  bytes.set(body, bytes.write(head));
  // 132 bits are enough to tell apart the requests of one user with one key.
  return hash('sha256', bytes, 'base64url').slice(0, 22);
}

/** Yields to the event loop after each step. */
async function inTurns(steps: Iterator<unknown, Value>, request: RequestContext): Promise<Value> {
  const slice = request.timeSlice();
  const turn = request.awaitTurn();
  if (turn !== undefined) await turn;
  for (let next = steps.next(); ; next = steps.next()) {
    if (next.done === true) return next.value;
    await slice.pause();
  }
}
