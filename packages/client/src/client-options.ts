import { makeTransport } from '#transport';
import { Caller, type Consistency } from './caller.ts';
import { atLeast, members, must, ofType, oneOf, plainObject } from './check-options.ts';
import { Authorization, type Credentials } from './credentials.ts';
import { Endpoints, originOf } from './endpoints.ts';
import type { LargeIntegers } from './json.ts';
import type { OperatorKey, RequestSigner } from './request-signer.ts';
import { RetryPolicy, type RetryOptions } from './retry.ts';
import { Session } from './session.ts';
import type { Tracer } from './tracing.ts';
import type { ClientProtocol, ClientTls, Transport } from './transport/transport.ts';

export interface ClientOptions {
  /** One address or several. Default `http://127.0.0.1:8080`. */
  readonly url?: string | readonly string[] | undefined;
  /**
   * Further nodes of the same cluster, in addition to `url`. The client fails over to another node when
   * one fails. Writes go to the leader, and in a sharded database a request for a key goes to the leader
   * of that key's shard.
   */
  readonly urls?: readonly string[] | undefined;
  /** Another name for `urls`. */
  readonly endpoints?: readonly string[] | undefined;
  /**
   * Whether reads are distributed round-robin over all nodes if the database has one shard. If false,
   * they use one node until it fails. Defaults to true.
   */
  readonly spreadReads?: boolean | undefined;
  /** The default read consistency level. Defaults to `strong`. */
  readonly consistency?: Consistency | undefined;
  /**
   * Enables session consistency: a read on any node sees everything that this client has written or read
   * before. To achieve this, reads use the level `at-least` with the newest commit token that the client has
   * received. Until the client has a token, they use the level set by `consistency`.
   */
  readonly session?: boolean | undefined;
  /** The namespace to use. Defaults to `default`. */
  readonly namespace?: string | undefined;
  /** The timeout of a call, including retries. Defaults to 30 seconds. */
  readonly timeoutMs?: number | undefined;
  /** An alias for `timeoutMs`. If both are set, `timeoutMs` takes precedence. */
  readonly timeout?: number | undefined;
  readonly retry?: RetryOptions | undefined;
  /** The maximum number of retries after the first attempt. `retry.attemptsMax` takes precedence. */
  readonly maxRetries?: number | undefined;
  /**
   * The maximum number of connections to each node. Defaults to 16. Transactions that are retried
   * after a conflict use a separate pool of the same size.
   */
  readonly connectionsMax?: number | undefined;
  /**
   * The type of integers beyond Number.MAX_SAFE_INTEGER in results. Default `bigint`, which keeps all
   * digits. With `number` they are rounded as by JSON.parse, so writing a document back changes them.
   */
  readonly largeIntegers?: LargeIntegers | undefined;
  /** Combine point reads made in the same turn of the event loop into one request. Default true. */
  readonly coalesceReads?: boolean | undefined;
  /**
   * Whether concurrent puts are combined into batch requests. Each put is still durable when it resolves, and
   * fails independently of the others. Defaults to true. If a `tracer` is set, it defaults to false, so that
   * each put gets its own span.
   */
  readonly coalesceWrites?: boolean | undefined;
  /** The client's credentials, for a server that has users. */
  readonly auth?: Credentials | undefined;
  /**
   * A certificate folder created by `themisdb secure`. It contains the cluster's CA certificate and
   * optionally a client certificate for mutual TLS. Node.js and Deno only.
   */
  readonly certs?: string | undefined;
  /** Certificates as PEM strings, as an alternative to `certs`. */
  readonly tls?: ClientTls | undefined;
  /**
   * Signs the administrative requests that `request()` sends to a secured cluster. Also works in
   * browsers.
   */
  readonly operator?: OperatorKey | RequestSigner | undefined;
  /** The wire protocol. Defaults to `auto`. Browsers and Bun always use HTTP. */
  readonly protocol?: ClientProtocol | undefined;
  /** Records an OpenTelemetry span for each call. Off by default. */
  readonly tracer?: Tracer | undefined;
  /** Custom headers to send with every request. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** A custom transport, which replaces the built-in one. */
  readonly transport?: Transport | undefined;
}

const text = ofType('string');
const flag = ofType('boolean');
/** Validates a PEM option, which is a string or, on Node.js, a Buffer. */
const pem = ofType('string', 'object');
const isTexts = (value: unknown): boolean =>
  Array.isArray(value) && value.every((each) => typeof each === 'string');

const checkOptions = members<ClientOptions>({
  url: must('a string or an array of strings', (value) => isTexts([value].flat())),
  urls: must('an array of strings', isTexts),
  endpoints: must('an array of strings', isTexts),
  spreadReads: flag,
  consistency: text,
  session: flag,
  namespace: text,
  timeoutMs: atLeast(1),
  timeout: atLeast(1),
  maxRetries: atLeast(0),
  retry: members<RetryOptions>({
    attemptsMax: atLeast(1),
    delayMsMin: atLeast(0),
    delayMsMax: atLeast(0),
  }),
  connectionsMax: atLeast(1),
  largeIntegers: oneOf('bigint', 'number'),
  coalesceReads: flag,
  coalesceWrites: flag,
  auth: members({
    token: ofType('string', 'function'),
    renew: ofType('function'),
    user: text,
    password: text,
  }),
  certs: text,
  tls: members<ClientTls>({ ca: pem, cert: pem, key: pem }),
  operator: ofType('object', 'function'),
  protocol: oneOf('auto', 'http', 'frames'),
  tracer: ofType('object'),
  headers: plainObject,
  transport: ofType('object'),
});

/** Creates a session. Throws INVALID_FIELD for an unknown or invalid option. */
export function sessionFrom(options: ClientOptions): Session {
  checkOptions(options, '');
  const { spreadReads = true, consistency, session: readsOwnWrites = false } = options;
  const { auth, certs, tls, protocol, connectionsMax = 16, maxRetries } = options;
  const attempts = maxRetries === undefined ? {} : { attemptsMax: maxRetries + 1 };
  const newId = (): string => crypto.randomUUID();
  const caller = new Caller({
    endpoints: new Endpoints(originsOf(options), { spreadReads }),
    consistency,
    readsOwnWrites,
    transport:
      options.transport === undefined
        ? makeTransport({ connectionsMax, certs, tls, protocol })
        : withoutFastPath(options.transport),
    retry: new RetryPolicy({ ...attempts, ...options.retry }, Math.random),
    timeoutMs: options.timeoutMs ?? options.timeout ?? 30_000,
    largeIntegers: options.largeIntegers ?? 'bigint',
    authorization: auth === undefined ? undefined : new Authorization(auth),
    tracer: options.tracer,
    headers: options.headers ?? {},
    newId,
  });
  return new Session({
    caller,
    namespace: options.namespace ?? 'default',
    coalesceReads: options.coalesceReads ?? true,
    coalesceWrites: options.coalesceWrites ?? options.tracer === undefined,
    operator: options.operator,
    newId,
  });
}

function originsOf({ url, urls = [], endpoints = [] }: ClientOptions): string[] {
  const all = [...(typeof url === 'string' ? [url] : (url ?? [])), ...urls, ...endpoints];
  const given = all.length === 0 ? ['http://127.0.0.1:8080'] : all;
  return [...new Set(given.map(originOf))];
}

/** Hides `trySend`, so that a custom transport receives every request in `send`. */
function withoutFastPath(transport: Transport): Transport {
  return { send: (request) => transport.send(request), close: () => transport.close() };
}
