/**
 * The steps that every request takes, whatever its protocol. A protocol decodes a request, authenticates its sender,
 * calls these steps in order, and encodes the result. A step returns a promise only if it has to wait.
 *
 * 1. `admit` applies the sender's rate limit.
 * 2. `authorize` checks the operation's permission. `database` checks those of each collection later.
 *    `admitToNamespace` applies the namespace's rate limit, which only those with access to it can use up.
 *    `takeTurn` then delays a large request until there is memory to receive it.
 * 3. `cluster.requests` chooses the node, runs the operation there, and confirms the leadership. The statements of an
 *    SQL connection stay with their session, except for those of `forwardStatement` and `shipStatement`.
 * 4. `audited` surrounds a change that the audit log must show. `auditOperation` precedes reads, writes and schema changes.
 * 5. `recordFailure` and `recordEnd` count, log and trace the outcome.
 *
 * `pipeline.test.ts` checks each step through each protocol.
 */
import { type AuditDetails, type AuditEvent } from '@themisdb/auth';
import {
  shortRequestMs,
  hasCode,
  isThemisError,
  type Awaitable,
  type ValueObject,
} from '@themisdb/base';
import {
  hasExpired,
  holderOf,
  mustBeAllowed,
  nameOf,
  signedScopeOf,
  type Caller,
  type Permission,
} from '@themisdb/database';
import { limitsOf } from '@themisdb/catalog';
import { themisError, type Problem, type RequestKind } from '@themisdb/protocol';
import type { RouteMetrics } from '../telemetry/metrics.ts';
import type { ServedRequest } from '../telemetry/otlp-tracer.ts';
import type { Usage } from '../tenants/usage-counters.ts';
import { largeBytesMin } from './large-requests.ts';
import type { Services } from './services.ts';
import { brokenInvariant, isBug } from './broken-invariant.ts';

/** The way by which a request has reached this node. */
export interface RequestOrigin {
  /** The address of the client. */
  readonly address: string;
  /** The node that has admitted the request, if it is another one. */
  readonly forwardedBy?: number | undefined;
  /** Names the node or router that vouches for the principal and the address. */
  readonly relayedBy?: string | undefined;
}

export interface ClientRequest extends Pick<Caller, 'principal' | 'namespace' | 'wait'> {
  readonly services: Services;
  readonly transport: RequestOrigin;
  /** Together they name the operation in logs, as in `DELETE /users/ada` or `SQL postgres`. */
  readonly method: string;
  readonly path: string;
  readonly requestId: string;
  /** The role that an SQL session has assumed. */
  readonly role?: string | undefined;
  /** The trace that the client has named. */
  readonly traceId?: string | undefined;
  /** A monotonic time. */
  readonly arrivedMs: number;
  /** Set if the principal has lost its permission while the request was running. */
  readonly denied?: Error | undefined;
  /** Set if its statements, and not its route, determine how it is counted. */
  kind?: RequestKind | undefined;
  /** The account to which its duration is added. */
  usage?: Usage | undefined;
}

/** A kind of request, such as an HTTP route. */
export interface Operation {
  /** Contains no keys or values. */
  readonly name: string;
  readonly metrics: RouteMetrics;
  /** Whether its latency is used to throttle range moves. */
  readonly isInteractive: boolean;
}

/** @throws TOO_MANY_REQUESTS */
export function admit({ services, principal, transport }: ClientRequest): void {
  if (transport.forwardedBy === undefined && 'name' in principal)
    services.traffic.admit(principal, transport.address, services.env.clock.monotonicMs());
}

/** Counts a request for the data of its namespace. @throws TOO_MANY_REQUESTS */
export function admitToNamespace(request: ClientRequest): void {
  if (request.transport.forwardedBy !== undefined) return;
  const { namespace, services } = request;
  const perSecond = limitsOf(services.database.store.catalog(), namespace)?.requestsPerSecond;
  if (perSecond !== undefined) services.tenants.rates.admit(namespace, perSecond);
  (request.usage = services.tenants.usage.of(namespace)).requests++;
}

/**
 * @param isAlwaysServed Whether to accept permissions that this node has been unable to refresh for too long.
 * @throws PERMISSION_DENIED, UNAUTHENTICATED
 */
export function authorize(
  request: ClientRequest,
  permission: Permission,
  isAlwaysServed: boolean = false,
): Awaitable<void> {
  const { access, isAllowed } = request.services;
  if (permission !== 'public') mustBeInOwnNamespace(request);
  try {
    mustBeAllowed(request, permission, isAllowed);
  } catch (error) {
    if (hasCode(error, 'UNAUTHENTICATED') && request.services.authenticator.awaitsAdministrator)
      throw themisError('UNAUTHENTICATED', {
        message:
          'the setting oidc.issuer turns authentication on; create the first administrator with: themisdb user add NAME --role admin',
      });
    if (request.transport.forwardedBy === undefined) throw error;
    // The node that forwarded the request has allowed it, and may have seen newer users or grants.
    return authorizeWhenCurrent(request, permission);
  }
  if (request.principal.type === 'user' && !isAlwaysServed) access.mustBeCurrent();
  return undefined;
}

function mustBeInOwnNamespace(request: ClientRequest): void {
  const scope = signedScopeOf(request.principal);
  if (scope === undefined || scope.namespace === request.namespace) return;
  throw themisError('UNAUTHENTICATED', {
    message: `the token is not valid: it is for the namespace ${scope.namespace}, and the request is for ${request.namespace}`,
  });
}

async function authorizeWhenCurrent(request: ClientRequest, permission: Permission): Promise<void> {
  await request.services.access.catchUp();
  mustBeAllowed(request, permission, request.services.isAllowed);
}

/** A stream repeats this check while it is open. A signed token can also end early. @throws UNAUTHENTICATED */
export function mustNotHaveExpired({ principal, services }: ClientRequest): void {
  services.access.signedTokens.mustStillBeValid(principal);
  if (!hasExpired(principal, services.env.clock)) return;
  throw themisError('UNAUTHENTICATED', {
    message: 'the credential of this stream has expired: resume it with a new one',
  });
}

/** Resolves with the function that ends the turn. Returns undefined if the request needs none. */
export function takeTurn(
  { services, principal, transport }: ClientRequest,
  bytes: number,
  caller: Pick<Caller, 'signal'>,
): Promise<() => void> | undefined {
  if (bytes < largeBytesMin || transport.forwardedBy !== undefined) return undefined;
  return services.largeRequests.enter(holderOf(principal), bytes, caller.signal);
}

/** Runs `run` once an audit entry for each change is durable. If it fails, another entry records the failure. */
export async function audited<Result>(
  request: ClientRequest,
  event: AuditEvent,
  changes: readonly (ValueObject | undefined)[],
  run: () => Awaitable<Result>,
): Promise<Result> {
  const {
    services: { audit },
    principal,
    requestId,
  } = request;
  // Anonymous callers cannot change anything, and their attempts must not fill the disk.
  if (principal.type === 'anonymous') return run();
  const facts = factsOf(request);
  const entries = await request.wait(
    Promise.all(
      changes.map((change) => audit.record(event, { ...facts, ...(change && { change }) })),
    ),
  );
  try {
    // The permission may have been withdrawn while the entries were being written.
    if (request.denied !== undefined) throw request.denied;
    return await run();
  } catch (error) {
    const code = isThemisError(error) ? error.code : 'INTERNAL';
    await audit.record('REQUEST_FAILED', { request_id: requestId, code, entries });
    throw error;
  }
}

function factsOf({
  principal,
  transport,
  method,
  path,
  requestId,
  role,
}: ClientRequest): AuditDetails {
  return {
    who: nameOf(principal),
    ...(role === undefined ? {} : { role }),
    ...('certificate' in principal ? { certificate: principal.certificate } : {}),
    address: transport.address,
    ...relayOf(transport),
    request: `${method} ${withoutKey(path)}`,
    request_id: requestId,
  };
}

/** A key can be personal data, which no erasure could take out of the audit log. A URN has only its hash. */
function withoutKey(path: string): string {
  return path.replace(/^(\/entit(?:y|ies)\/(?!urn(?::|%3a))[^/:%]*)[/:%].*/i, '$1/{key}');
}

const operationEvents = {
  read: 'DATA_READ',
  write: 'DATA_WRITTEN',
  schema: 'SCHEMA_CHANGED',
} as const;
export type OperationKind = keyof typeof operationEvents;

/**
 * Resolves when the entry of an operation is durable. Returns undefined unless `audit.operations` has its kind.
 * @param details They must contain no values of entities.
 */
export function auditOperation(
  request: ClientRequest,
  kind: OperationKind,
  details: () => AuditDetails,
): Promise<void> | undefined {
  const {
    services: { audit, config },
    namespace,
  } = request;
  if (!config.audit.operations.includes(kind)) return undefined;
  return request
    .wait(audit.record(operationEvents[kind], { ...factsOf(request), namespace, ...details() }))
    .then(() => {
      if (request.denied !== undefined) throw request.denied;
    });
}

/** The status of NOT_IMPLEMENTED, which is not a failure of the server. */
const notImplementedStatus = 501;

/** Counts an error, and logs it if the server is at fault. */
export function recordFailure(request: ClientRequest, error: unknown, problem: Problem): void {
  const {
    services: { env, metrics },
    requestId,
    traceId,
    method,
  } = request;
  metrics.failed(problem.error.code);
  countRefused(request, problem);
  const limit = problem.error.details?.['limit'];
  if (limit === 'disk_limit' || limit === 'request_limit')
    request.services.tenants.usage.of(request.namespace).refused++;
  if (problem.status < 500 || problem.status === notImplementedStatus) return;
  request.services.incidents.note('server error');
  const level = isThemisError(error) && error.kind === 'unavailable' ? 'warn' : 'error';
  env.log.write(level, 'a request failed', {
    requestId,
    traceId,
    method,
    error: error instanceof Error ? (error.stack ?? error.message) : String(error),
  });
  // After a bug in shared state, the protocol first sends its response.
  if (isBug(error) && brokenInvariant(error) === undefined) request.services.onBug(error);
}

/**
 * @param status An HTTP status, which classifies the outcome in all protocols.
 * @param report Completes the span of a request that runs in `OtlpTracer.request`.
 */
export function recordEnd(
  request: ClientRequest,
  { name, metrics, isInteractive }: Operation,
  status: number,
  report: ((served: ServedRequest) => void) | undefined,
): void {
  const {
    services: { env, growth, logging },
    arrivedMs,
  } = request;
  const endedMs = env.clock.monotonicMs();
  metrics.recordResponse(status, endedMs - arrivedMs, request.kind);
  if (request.kind !== undefined) request.kind = undefined;
  if (request.usage !== undefined) {
    request.usage.request_ms += endedMs - arrivedMs;
    request.usage = undefined;
  }
  if (isInteractive) growth.sharded?.latencies.note(arrivedMs, endedMs);
  if (isInteractive && env.foreground !== undefined) {
    env.foreground.events++;
    if (endedMs - arrivedMs < shortRequestMs) env.foreground.shortRequests++;
  }
  report?.({
    name,
    status,
    attributes: { 'db.system.name': 'themisdb', 'themisdb.request_id': request.requestId },
  });
  if (logging.level !== 'debug') return;
  const { requestId, traceId } = request;
  const ms = Math.round(100 * (endedMs - arrivedMs)) / 100;
  env.log.write('debug', 'request', { requestId, traceId, route: name, status, ms });
}

/** Error codes that count as rejected input although their HTTP status does not say so. */
const ruleCodes = new Set([
  'FOREIGN_KEY_VIOLATION',
  'HOST_NOT_ALLOWED',
  'IDEMPOTENCY_MISMATCH',
  'NAMESPACE_MISMATCH',
  'UNIQUE_VIOLATION',
]);

/**
 * Counts a denied, invalid or rate-limited request in the audit log. The message is omitted, because it
 * may quote data.
 */
function countRefused(
  { principal, transport, method, services }: ClientRequest,
  { status, error: { code } }: Problem,
): void {
  const { audit, access } = services;
  const facts = {
    who: nameOf(principal),
    address: transport.address,
    method,
    ...relayOf(transport),
  };
  if (code === 'PERMISSION_DENIED' || code === 'UNAUTHENTICATED')
    return audit.count('ACCESS_DENIED', facts);
  if (access.snapshot.isOpen) return;
  if (status === 429) audit.count('RATE_LIMITED', facts);
  else if ([400, 405, 413, 415].includes(status) || ruleCodes.has(code))
    audit.count('INPUT_REFUSED', { ...facts, code });
}

/**
 * Returns the audit details that name the node which forwarded the request and vouched for its principal
 * and client address.
 */
export function relayOf({ relayedBy }: RequestOrigin): AuditDetails {
  return relayedBy === undefined ? {} : { forwarded_by: relayedBy };
}
