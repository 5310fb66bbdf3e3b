import { hasCode, ShortLivedMap, type InvariantError } from '@themisdb/base';
import { refusedOnArrival } from '@themisdb/cluster';
import type { Decide } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { through } from '../../access/router-limits.ts';
import { UserTraffic } from '../../access/user-traffic.ts';
import { sendStream, sendWhole, type Answer } from '../wire/answer.ts';
import type { Carrier } from '../wire/carrier.ts';
import { countRefused } from './audited.ts';
import { clientMap } from './client-map.ts';
import { Exchange } from './exchange.ts';
import type { HostGuard } from '../wire/host-guard.ts';
import { problemType } from '../wire/media-type.ts';
import type { RouteMetrics } from '../observing/metrics.ts';
import { problemText } from '../wire/problem.ts';
import type { Route } from './route.ts';
import { Router, type Found } from './router.ts';
import type { Services } from './services.ts';
import { runRoute } from './run-route.ts';

export interface ListenerOptions {
  readonly services: Services;
  readonly routes: readonly Route[];
  readonly guard: HostGuard;
  /** Prefix of generated request ids, different in every process. */
  readonly idPrefix: string;
}

interface Target {
  readonly route: Route;
  readonly metrics: RouteMetrics;
  /** Whether its latency tells how much users suffer from a move. */
  readonly isInteractive: boolean;
}

const noWatch = (): void => undefined;

/** Time for the client to receive the answer before the process exits because of a broken invariant. */
const lastWordMs = 1000;

/**
 * Dispatches requests to their routes and sends the answers. It uses Node's own request and response
 * objects rather than a framework: for point reads on one core this gave 38,000 to 53,000 answers a
 * second, against 17,000 with Hono's adapter.
 */
export class Listener {
  readonly #services: Services;
  readonly #guard: HostGuard;
  readonly #traffic: UserTraffic;
  readonly #router = new Router<Target>();
  readonly #unrouted: RouteMetrics;
  readonly #idPrefix: string;
  #ids = 0;
  #idlers: (() => void)[] = [];
  readonly #underWay = new ShortLivedMap<number, Exchange>();

  constructor({ services, routes, guard, idPrefix }: ListenerOptions) {
    this.#services = services;
    this.#guard = guard;
    this.#traffic = new UserTraffic(services.audit, services.config.limits.userRequestsPerSecond);
    this.#idPrefix = idPrefix;
    for (const route of routes) {
      const metrics = services.metrics.forRoute(route.method, route.path);
      const template = route.takesRest === true ? route.path.replace(/\}$/, '*}') : route.path;
      const isInteractive = route.concerns === 'entity' || route.path === '/query/aql';
      this.#router.add(route.method, template, { route, metrics, isInteractive });
    }
    this.#unrouted = services.metrics.forRoute('*', 'none');
  }

  /** Never rejects. */
  async handle(carrier: Carrier): Promise<void> {
    const { metrics, env } = this.#services;
    const number = this.#ids++;
    const exchange = new Exchange(this.#services, carrier, this.#requestId(carrier, number));
    const startedMs = exchange.arrivedMs;
    metrics.inFlight++;
    this.#underWay.set(number, exchange);
    const endWatch = this.#cutWithServer(carrier);
    let target: Target | undefined;
    let status: number;
    try {
      const { headers, forwardedBy } = carrier;
      if (forwardedBy === undefined)
        this.#guard.check(headers.host, headers.origin, carrier.isRouted);
      const found = this.#router.find(exchange.method, exchange.path);
      if (found.type !== 'route') throw notRouted(found, exchange);
      target = found.target;
      exchange.takesStream = target.route.body?.kind === 'stream';
      exchange.takesKey = target.route.headers?.includes('Idempotency-Key') === true;
      this.#checkServing(target.route);
      const principal = carrier.principal ?? this.#services.access.identify(carrier);
      exchange.principal = principal instanceof Promise ? await principal : principal;
      if (carrier.via !== undefined) exchange.principal = through(carrier.via, exchange.principal);
      if (forwardedBy === undefined && 'name' in exchange.principal)
        this.#traffic.admit(exchange.principal, carrier.address, startedMs);
      // Validates the header even for routes that never look at the deadline.
      if (headers['x-request-timeout'] !== undefined) exchange.remainingMs();
      const answer = await runRoute(target.route, exchange, found);
      // A write that was done before the right was taken away is answered as done.
      if (exchange.denied !== undefined && answer.isProven !== true) {
        await answer.stream?.[Symbol.asyncIterator]().return?.();
        throw exchange.denied;
      }
      status = await this.#send(exchange, answer);
    } catch (error) {
      status = await this.#fail(exchange, error);
    }
    exchange.end();
    this.#underWay.delete(number);
    endWatch();
    if (exchange.broken !== undefined) await this.#giveUp(exchange, exchange.broken);
    if (--metrics.inFlight === 0) for (const wake of this.#idlers.splice(0)) wake();
    const endedMs = env.clock.monotonicMs();
    (target?.metrics ?? this.#unrouted).answered(status, endedMs - startedMs);
    if (target?.isInteractive === true) this.#services.sharded?.latencies.note(startedMs, endedMs);
  }

  /** Ends the requests that their principals may no longer make. */
  endDenied(decide: Decide): void {
    for (const exchange of this.#underWay.values()) exchange.endIfDenied(decide);
  }

  /** Ends the requests that wait for a commit, because the server stops. */
  giveUpCommits(): void {
    for (const exchange of this.#underWay.values()) exchange.giveUpCommit();
  }

  #cutWithServer(carrier: Carrier): () => void {
    if (carrier.cutShort === undefined) return noWatch;
    const { stopNow } = this.#services;
    const cut = (): void => carrier.cutShort!(stopNow.reason as Error);
    stopNow.addEventListener('abort', cut, { once: true });
    if (stopNow.aborted) cut();
    return () => stopNow.removeEventListener('abort', cut);
  }

  /**
   * Gives the client a moment to receive the answer, then reports the broken invariant, which ends the
   * process.
   */
  async #giveUp({ carrier, requestId }: Exchange, error: InvariantError): Promise<void> {
    const { env, onBrokenInvariant } = this.#services;
    await new Promise<void>((resolve) => {
      if (carrier.isSent || carrier.isGone) return resolve();
      const timer = env.timers.after(lastWordMs, resolve);
      carrier.onClose(() => {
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

  #requestId({ headers }: Carrier, number: number): string {
    const given = headers['x-request-id'];
    if (typeof given === 'string' && /^[\w.:-]{1,128}$/.test(given)) return given;
    return this.#idPrefix + number.toString(36);
  }

  #checkServing(route: Route): void {
    if (!this.#services.stopping.aborted || route.isAlwaysServed === true) return;
    throw refusedOnArrival();
  }

  async #send(exchange: Exchange, answer: Answer): Promise<number> {
    const { carrier } = exchange;
    if (carrier.isGone) {
      await answer.stream?.[Symbol.asyncIterator]().return?.();
      return answer.status;
    }
    const { env, config, stopping, cluster, access } = this.#services;
    const isDirect = carrier.forwardedBy === undefined && carrier.isRouted !== true;
    const isLetIn = exchange.principal.type !== 'stranger' || access.book.isOpen;
    const options = {
      requestId: exchange.requestId,
      closeConnection: stopping.aborted || carrier.isMuchLeft(config.limits.bodyBytesMax),
      leaderUrl: isDirect && isLetIn ? cluster.leaderUrl : undefined,
      shardMap: isDirect && cluster.shards.size > 1 ? clientMap(this.#services).version : undefined,
    };
    if (answer.stream === undefined) sendWhole(carrier, answer, options);
    else {
      const stallMs = config.limits.receiveTimeoutMs;
      const after = env.timers.after.bind(env.timers);
      await sendStream(carrier, answer, { ...options, stallMs, after });
    }
    return answer.status;
  }

  async #fail(exchange: Exchange, error: unknown): Promise<number> {
    const problem = exchange.problemOf(error);
    const { status } = problem;
    this.#watchForDamage(error);
    countRefused(exchange, problem);
    if (exchange.carrier.hasBegun) {
      exchange.carrier.abort();
      return status;
    }
    const headers: Record<string, string> = {};
    if (exchange.readToken !== undefined) headers['x-themis-token'] = exchange.readToken;
    if (problem.retry_after_ms !== undefined) {
      headers['retry-after'] = String(Math.ceil(problem.retry_after_ms / 1000));
    }
    if (hasCode(error, 'UNAUTHENTICATED')) {
      // Browsers ask for a user name and a password at Basic. The console has a form of its own.
      const isConsole = exchange.header('sec-fetch-site') === 'same-origin';
      headers['www-authenticate'] = isConsole
        ? 'Bearer realm="ThemisDB"'
        : 'Basic realm="ThemisDB", charset="UTF-8"';
    }
    if (hasCode(error, 'METHOD_NOT_ALLOWED')) {
      headers['allow'] = (error.details['allowed'] as string[]).join(', ');
    }
    const body = problemText(problem) + '\n';
    return this.#send(exchange, { status, contentType: problemType, body, headers });
  }

  /**
   * Data damaged on this node is intact on its peers: the replica stops, and the state is fetched from
   * one of them.
   */
  #watchForDamage(error: unknown): void {
    const { replica } = this.#services.data;
    if (!replica.isAlone && hasCode(error, 'DATA_CORRUPT')) replica.quarantine(error);
  }
}

function notRouted(found: Exclude<Found<Target>, { type: 'route' }>, exchange: Exchange): Error {
  const path = JSON.stringify(exchange.path.slice(0, 200));
  if (found.type === 'no-route') {
    return themisError('ROUTE_NOT_FOUND', {
      message: `there is no route ${path}; GET /openapi.json lists all routes`,
    });
  }
  return themisError('METHOD_NOT_ALLOWED', {
    message: `${path} does not support ${exchange.method}; allowed: ${found.allowed.join(', ')}`,
    details: { allowed: found.allowed },
  });
}
