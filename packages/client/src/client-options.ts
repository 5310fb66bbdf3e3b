import { makeTransport } from '#transport';
import { Caller, type Consistency } from './caller.ts';
import { atLeast, members, must, ofType, oneOf, plainObject } from './check-options.ts';
import { Authorization, type Credentials } from './credentials.ts';
import { Endpoints, originOf } from './endpoints.ts';
import type { LargeIntegers } from './json.ts';
import type { OperatorKey, OrderSigner } from './order-signer.ts';
import { RetryPolicy, type RetryOptions } from './retry.ts';
import { Session } from './session.ts';
import type { Tracer } from './tracing.ts';
import type { ClientProtocol, ClientTls, Transport } from './transport/transport.ts';

export interface ClientOptions {
  /** One address or several. Default `http://127.0.0.1:8080`. */
  readonly url?: string | readonly string[] | undefined;
  /**
   * More nodes of the same cluster, in addition to `url`. The client uses one node until it fails, then
   * the next; writes go to the leader, and with several shards each key goes to the leader of its shard.
   */
  readonly urls?: readonly string[] | undefined;
  /** Spread reads over all nodes in turn. Default false. */
  readonly spreadReads?: boolean | undefined;
  /** How fresh reads have to be, unless a call overrides it. Default `strong`. */
  readonly consistency?: Consistency | undefined;
  /**
   * Reads on any node see at least what this client wrote or read before: they use `at-least` with the
   * newest token received. Until there is one, `consistency` applies.
   */
  readonly session?: boolean | undefined;
  /** The namespace to use. Default `default`. */
  readonly namespace?: string | undefined;
  /** Deadline of a call, retries included. Default 30 s. */
  readonly timeoutMs?: number | undefined;
  readonly retry?: RetryOptions | undefined;
  /** Connections per address. Default 16. Transactions that run again after a conflict have as many of their own. */
  readonly connectionsMax?: number | undefined;
  /**
   * The type of integers beyond Number.MAX_SAFE_INTEGER in results. Default `bigint`, which keeps all
   * digits. With `number` they are rounded as by JSON.parse, so writing a document back changes them.
   */
  readonly largeIntegers?: LargeIntegers | undefined;
  /** Combine point reads made in the same turn of the event loop into one request. Default true. */
  readonly coalesceReads?: boolean | undefined;
  /**
   * Send puts together while many are under way, unless the database has several shards. Each is still durable when it
   * resolves, and fails alone. Default true; false with a `tracer`, so that each has its span.
   */
  readonly coalesceWrites?: boolean | undefined;
  /** The client's credentials, for a server that has users. */
  readonly auth?: Credentials | undefined;
  /**
   * A folder that `themis secure` made, on Node.js and Deno: the authority of the nodes and, if it has one,
   * the certificate by which the client logs in.
   */
  readonly certs?: string | undefined;
  /** The same as texts. */
  readonly tls?: ClientTls | undefined;
  /** Signs the changes of a secured cluster that are sent by `request`. It works in browsers too. */
  readonly operator?: OperatorKey | OrderSigner | undefined;
  /** How requests travel. Default `auto`; browsers and Bun always use HTTP. */
  readonly protocol?: ClientProtocol | undefined;
  /** A tracer of OpenTelemetry: each call becomes a span. Default: none. */
  readonly tracer?: Tracer | undefined;
  /** Sent with every request. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly transport?: Transport | undefined;
}

const text = ofType('string');
const flag = ofType('boolean');
/** Node takes a Buffer as well. */
const pem = ofType('string', 'object');
const isTexts = (value: unknown): boolean =>
  Array.isArray(value) && value.every((each) => typeof each === 'string');

const checkOptions = members<ClientOptions>({
  url: must('a string or an array of strings', (value) => isTexts([value].flat())),
  urls: must('an array of strings', isTexts),
  spreadReads: flag,
  consistency: text,
  session: flag,
  namespace: text,
  timeoutMs: atLeast(1),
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

/** INVALID_FIELD for an option that is unknown or has a wrong value. */
export function sessionFrom(options: ClientOptions): Session {
  checkOptions(options, '');
  const { spreadReads = false, consistency, session: readsOwnWrites = false } = options;
  const { auth, certs, tls, protocol, connectionsMax = 16 } = options;
  const caller = new Caller({
    endpoints: new Endpoints(originsOf(options), { spreadReads }),
    consistency,
    readsOwnWrites,
    transport:
      options.transport === undefined
        ? makeTransport({ connectionsMax, certs, tls, protocol })
        : bySendAlone(options.transport),
    retry: new RetryPolicy(options.retry, Math.random),
    timeoutMs: options.timeoutMs ?? 30_000,
    largeIntegers: options.largeIntegers ?? 'bigint',
    authorization: auth === undefined ? undefined : new Authorization(auth),
    tracer: options.tracer,
    headers: options.headers ?? {},
  });
  return new Session({
    caller,
    namespace: options.namespace ?? 'default',
    coalesceReads: options.coalesceReads ?? true,
    coalesceWrites: options.coalesceWrites ?? options.tracer === undefined,
    operator: options.operator,
    newId: () => crypto.randomUUID(),
  });
}

function originsOf({ url, urls = [] }: ClientOptions): string[] {
  const all = [...(typeof url === 'string' ? [url] : (url ?? [])), ...urls];
  const given = all.length === 0 ? ['http://127.0.0.1:8080'] : all;
  return [...new Set(given.map(originOf))];
}

/** A program that brings its own transport sees every request in `send`. */
function bySendAlone(transport: Transport): Transport {
  return { send: (request) => transport.send(request), close: () => transport.close() };
}
