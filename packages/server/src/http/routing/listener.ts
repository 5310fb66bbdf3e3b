import { isSignedToken, limitToRouter } from '@themisdb/auth';
import { hasCode, InFlightList, type Awaitable, type InvariantError } from '@themisdb/base';
import { refusedOnArrival } from '@themisdb/cluster';
import {
  allowedForBrowsers,
  hasRestrictedToken,
  unrestricted,
  type Authorizer,
  type Principal,
} from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { admit, recordEnd, type Operation } from '../../requests/pipeline.ts';
import { sendStream, sendWhole, type HttpResponse } from '../transport/response.ts';
import type { RequestTransport } from '../transport/request-transport.ts';
import { clientMap } from './client-map.ts';
import { RequestContext } from './request-context.ts';
import { isFromOutside, mustNotBeEmbedded, type HostGuard } from '../transport/host-guard.ts';
import { eventStreamType, problemType } from '../transport/media-type.ts';
import type { OtlpTracer, ServedRequest } from '../../telemetry/otlp-tracer.ts';
import { problemText } from '../../requests/problem.ts';
import type { Route } from './route.ts';
import { Router, type Found } from './router.ts';
import type { Services } from '../../requests/services.ts';
import { runRoute } from './run-route.ts';
import { credentialOf } from '../transport/credential.ts';
import { smallBodyBytesMax } from '../transport/body.ts';
import { headersOfBegun } from './placement.ts';
import { stoppedDuringCommit } from './late-commit.ts';

export interface ListenerOptions {
  readonly services: Services;
  readonly routes: readonly Route[];
  readonly guard: HostGuard;
  /** Prefix of generated request ids, different in every process. */
  readonly idPrefix: string;
}

interface Target extends Operation {
  readonly route: Route;
  readonly bodyBytesMax: number;
}

/** Responses up to this length fit the socket's buffer, so they do not count against the caller's memory limit. */
const unchargedResponseMax = 256 * 1024;

const restrictedBodyBytesMax = 256 * 1024;

const noWatch = (): void => undefined;

/**
 * Time for the client to receive the response before the process exits because of an invariant
 * violation.
 */
const exitDelayMs = 1000;

/**
 * Dispatches requests to their routes and sends the responses. It uses Node's own request and response
 * objects rather than a framework: for point reads on one core this gave 38,000 to 53,000 responses per
 * second, against 17,000 with Hono's adapter.
 */
export class Listener {
  readonly #services: Services;
  readonly #guard: HostGuard;
  readonly #router = new Router<Target>();
  readonly #unrouted: Operation;
  readonly #idPrefix: string;
  #ids = 0;
  #idlers: (() => void)[] = [];
  readonly #inFlight = new InFlightList<RequestContext>();

  constructor({ services, routes, guard, idPrefix }: ListenerOptions) {
    this.#services = services;
    this.#guard = guard;
    this.#idPrefix = idPrefix;
    for (const route of routes) {
      const metrics = services.metrics.forRoute(route.method, route.path);
      const template = route.takesRest === true ? route.path.replace(/\}$/, '*}') : route.path;
      const isInteractive = route.isInteractive === true;
      const isSmall = route.permission === 'public' || route.body === undefined;
      const bodyBytesMax = Math.min(
        services.config.limits.bodyBytesMax,
        isSmall ? smallBodyBytesMax : Infinity,
      );
      this.#router.add(route.method, template, {
        name: `${route.method} ${route.path}`,
        route,
        metrics,
        isInteractive,
        bodyBytesMax,
      });
    }
    this.#unrouted = {
      name: 'unknown route',
      metrics: services.metrics.forRoute('*', 'none'),
      isInteractive: false,
    };
  }

  /** Serves one request, from routing to the end of the response. Never rejects. */
  handle(transport: RequestTransport): Promise<void> {
    const { tracer } = this.#services;
    return tracer === undefined ? this.#serve(transport) : this.#trace(tracer, transport);
  }

  #trace(tracer: OtlpTracer, transport: RequestTransport): Promise<void> {
    const { headers, forwardedBy } = transport;
    return tracer.request(headers['traceparent'], forwardedBy !== undefined, (report) =>
      this.#serve(transport, report),
    );
  }

  async #serve(
    transport: RequestTransport,
    report?: (served: ServedRequest) => void,
  ): Promise<void> {
    const { metrics } = this.#services;
    const number = this.#ids++;
    const ctx = new RequestContext(this.#services, transport, this.#requestId(transport, number));
    metrics.inFlight++;
    const link = this.#inFlight.add(ctx);
    const endWatch = this.#interruptOnStop(transport);
    let target: Target | undefined;
    let status: number;
    try {
      const { headers, forwardedBy } = transport;
      if (forwardedBy === undefined)
        (transport.localPort?.guard ?? this.#guard).check(
          headers.host,
          headers.origin,
          transport.isRouted,
        );
      const found = this.#router.find(ctx.method, ctx.path);
      if (found.type !== 'route') throw notRouted(found, ctx);
      if (transport.localPort?.isMounted === true) mustBeMounted(found.target);
      target = found.target;
      if (forwardedBy === undefined && target.route.permission !== 'public')
        mustNotBeEmbedded(headers);
      ctx.takesStream = target.route.body?.kind === 'stream';
      ctx.isLongRunning = target.route.isLongRunning === true;
      ctx.bodyBytesMax = target.bodyBytesMax;
      ctx.takesKey = target.route.headers?.includes('Idempotency-Key') === true;
      this.#checkServing(target.route);
      const principal = transport.principal ?? this.#authenticate(transport, target.route);
      ctx.principal = principal instanceof Promise ? await principal : principal;
      if (transport.via !== undefined) ctx.principal = limitToRouter(transport.via, ctx.principal);
      if (ctx.principal.type !== 'anonymous') transport.onLogin?.(ctx.principal);
      // Its queries are hashed in one step, once for each of the token's grants.
      if (hasRestrictedToken(ctx.principal))
        ctx.bodyBytesMax = Math.min(ctx.bodyBytesMax, restrictedBodyBytesMax);
      admit(ctx);
      // Validates the header even for routes that never look at the deadline.
      if (headers['x-request-timeout'] !== undefined) ctx.deadline.remainingMs();
      const response = await runRoute(target.route, ctx, found);
      // A write that committed before the permission was revoked is still reported as successful.
      if (ctx.denied !== undefined && response.isLeadershipConfirmed !== true) {
        await response.stream?.[Symbol.asyncIterator]().return?.();
        throw ctx.denied;
      }
      // A subscription mostly waits.
      if (response.contentType === eventStreamType || ctx.permission === 'changes:read')
        ctx.usage = undefined;
      const sending = this.#send(ctx, response);
      if (sending !== undefined) await sending;
      status = response.status;
    } catch (error) {
      status = await this.#fail(ctx, error);
    }
    ctx.end();
    this.#inFlight.remove(link);
    endWatch();
    if (ctx.broken !== undefined) await this.#reportBrokenInvariant(ctx, ctx.broken);
    if (--metrics.inFlight === 0 && this.#idlers.length > 0)
      for (const wake of this.#idlers.splice(0)) wake();
    recordEnd(ctx, target ?? this.#unrouted, status, report);
  }

  #authenticate(transport: RequestTransport, route: Route): Awaitable<Principal> {
    const { authenticator } = this.#services;
    const credential = credentialOf(transport);
    const { localPort } = transport;
    if (
      localPort?.isMounted === true &&
      !(credential?.type === 'bearer' && isSignedToken(credential.token))
    )
      throw themisError('UNAUTHENTICATED', {
        message: 'this path accepts only a token of tokenFor(), as Authorization: Bearer',
      });
    if (localPort?.isPassword(credential) === true) return localPort.superuser;
    if (localPort !== undefined) return authenticator.authenticate(credential, true);
    const isSetup =
      route.createsAdministrator === true &&
      authenticator.awaitsAdministrator &&
      credential?.type !== 'bearer' &&
      transport.headers.origin === undefined &&
      !isFromOutside(transport.headers);
    if (isSetup) return unrestricted;
    return this.#services.access.snapshot.isOpen && isFromOutside(transport.headers)
      ? authenticator.authenticateOutsider(credential)
      : authenticator.authenticate(credential);
  }

  /** Cancels the running requests whose principals have lost the required permission. */
  endDenied(decide: Authorizer): void {
    for (const ctx of this.#inFlight.values()) ctx.endIfDenied(decide);
  }

  /** Fails the requests that are waiting for a commit. Called during shutdown. */
  giveUpCommits(): void {
    for (const ctx of this.#inFlight.values()) ctx.deadline.giveUpCommit(stoppedDuringCommit());
  }

  #interruptOnStop(transport: RequestTransport): () => void {
    if (transport.interrupt === undefined) return noWatch;
    const { stopNow } = this.#services;
    const cut = (): void => transport.interrupt!(stopNow.reason as Error);
    stopNow.addEventListener('abort', cut, { once: true });
    if (stopNow.aborted) cut();
    return () => stopNow.removeEventListener('abort', cut);
  }

  /**
   * Waits briefly for the client to receive the response, then reports the invariant violation, which
   * ends the process.
   */
  async #reportBrokenInvariant(
    { transport, requestId }: RequestContext,
    error: InvariantError,
  ): Promise<void> {
    const { env, onBrokenInvariant } = this.#services;
    await new Promise<void>((resolve) => {
      if (transport.isSent || transport.isDisconnected) return resolve();
      const timer = env.timers.after(exitDelayMs, resolve);
      transport.onClose(() => {
        timer.cancel();
        resolve();
      });
    });
    env.log.write('error', 'an invariant is broken; the process exits', {
      requestId,
      error: error.stack ?? error.message,
    });
    onBrokenInvariant(error);
  }

  /** Resolves when no request is in progress. */
  async idle(): Promise<void> {
    if (this.#services.metrics.inFlight === 0) return;
    await new Promise<void>((resolve) => this.#idlers.push(resolve));
  }

  #requestId({ headers }: RequestTransport, number: number): string {
    const given = headers['x-request-id'];
    if (typeof given === 'string' && /^[\w.:-]{1,128}$/.test(given)) return given;
    return this.#idPrefix + number.toString(36);
  }

  #checkServing(route: Route): void {
    if (!this.#services.stopping.aborted || route.isAlwaysServed === true) return;
    throw refusedOnArrival();
  }

  /** Returns a promise only for a streamed response. */
  #send(ctx: RequestContext, response: HttpResponse): Promise<unknown> | undefined {
    const { transport } = ctx;
    if (transport.isDisconnected) return response.stream?.[Symbol.asyncIterator]().return?.();
    const { env, config, stopping, cluster, access } = this.#services;
    const isDirect = transport.forwardedBy === undefined && transport.isRouted !== true;
    const isAdmitted = ctx.principal.type !== 'anonymous' || access.snapshot.isOpen;
    const region =
      isDirect && isAdmitted ? cluster.nodes.regionOf(cluster.nodes.nodeId) : undefined;
    // Behind a load balancer, only a new connection takes the client's next attempt to another node.
    const sendsAway = isDirect && response.status === 503 && !cluster.isAbleToServe;
    const options = {
      requestId: ctx.requestId,
      clusterUuid: cluster.nodes.clusterUuid,
      region:
        region &&
        `${encodeURIComponent(region)};dur=${Math.floor(env.clock.monotonicMs() - ctx.arrivedMs)}`,
      closeConnection:
        stopping.aborted || sendsAway || transport.hasLargeUnreadBody(ctx.bodyBytesMax),
      leaderUrl: isDirect && isAdmitted ? cluster.leaderUrl : undefined,
      shardMap: isDirect && cluster.shards.size > 1 ? clientMap(this.#services).version : undefined,
    };
    const length = (response.body ?? response.bytes)?.length ?? 0;
    if (length > unchargedResponseMax && transport.holdsResponse === true && response.status < 400)
      ctx.chargeResponse(length);
    if (response.stream === undefined) {
      sendWhole(transport, response, options);
      return undefined;
    }
    const stallMs = config.limits.receiveTimeoutMs;
    const after = ctx.boundary.after.bind(ctx.boundary);
    const { principal } = ctx;
    const isEvents = response.contentType === eventStreamType;
    // A stream of events reports the expiry itself.
    const expiry =
      'endsMs' in principal && !isEvents
        ? after(Math.max(0, principal.endsMs - env.clock.nowMs()), () => transport.abort())
        : undefined;
    const awaitClient =
      isEvents || !this.#services.database.isBrowser(ctx) ? undefined : ctx.withoutSlot.bind(ctx);
    return sendStream(transport, response, { ...options, stallMs, after }, awaitClient).finally(
      () => expiry?.cancel(),
    );
  }

  async #fail(ctx: RequestContext, error: unknown): Promise<number> {
    const problem = ctx.problemOf(error);
    const { status } = problem;
    if (ctx.transport.headersSent) {
      ctx.transport.abort();
      return status;
    }
    const headers: Record<string, string> =
      ctx.begunId === undefined ? {} : headersOfBegun(ctx.begunId);
    if (ctx.readToken !== undefined) headers['x-themis-commit-token'] = ctx.readToken;
    if (problem.retry_after_ms !== undefined) {
      headers['retry-after'] = String(Math.ceil(problem.retry_after_ms / 1000));
    }
    if (hasCode(error, 'UNAUTHENTICATED')) {
      // A Basic challenge makes browsers show a login dialog, but the console has its own form.
      const isPage =
        ctx.header('sec-fetch-site') === 'same-origin' ||
        ctx.transport.localPort?.isMounted === true;
      headers['www-authenticate'] = isPage
        ? 'Bearer realm="ThemisDB"'
        : 'Basic realm="ThemisDB", charset="UTF-8"';
    }
    if (hasCode(error, 'METHOD_NOT_ALLOWED')) {
      headers['allow'] = (error.details['allowed'] as string[]).join(', ');
    }
    const body = problemText(problem) + '\n';
    await this.#send(ctx, { status, contentType: problemType, body, headers });
    return status;
  }
}

function mustBeMounted({ name, route }: Target): void {
  if (allowedForBrowsers.routes.has(name) && route.permission !== 'server:observe') return;
  throw themisError('ROUTE_NOT_FOUND', {
    message: `a mounted database does not serve ${name}; use db.listen() or a server for that`,
  });
}

function notRouted(found: Exclude<Found<Target>, { type: 'route' }>, ctx: RequestContext): Error {
  const path = JSON.stringify(ctx.path.slice(0, 200));
  if (found.type === 'no-route') {
    return themisError('ROUTE_NOT_FOUND', {
      message: `there is no route ${path}; GET /openapi.json lists all routes`,
    });
  }
  return themisError('METHOD_NOT_ALLOWED', {
    message: `${path} does not support ${ctx.method}; allowed: ${found.allowed.join(', ')}`,
    details: { allowed: found.allowed },
  });
}
