import type { IncomingMessage, Server, ServerOptions, ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { Server as NetServer, type AddressInfo, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { Quota, type Env, type BoundaryEnv } from '@themisdb/base';
import { nameOf, personOf, takeSlot, type Principal } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { ServerConfig } from '../../config/server-config.ts';
import { clientAddresses } from './client-address.ts';
import type { PostgresSocket } from '../../contract/sql-connections.ts';
import type { CertificateFolder } from '../../env/certificate-folder.ts';
import { bodyAwaits } from './body.ts';
import { BrowserPolicy } from './browser-policy.ts';
import { StaticFiles } from './static-files.ts';
import { ClientFrames } from './client-frames.ts';
import { HttpConnections } from './http-connections.ts';
import { HttpTransport, type RequestTransport } from './request-transport.ts';
import { principalOf } from './client-certificate.ts';
import { refuseMalformed } from './malformed.ts';
import { Pipelines } from './pipelines.ts';
import { peerOf, postgresAlpn, SharedPort } from './shared-port.ts';
import type { LoginBudget } from './login-budget.ts';
import { connectionBoundary, guardConnection } from '../../env/guard-events.ts';
import type { OnLogin } from '../../contract/on-login.ts';

const headersTimeoutMs = 20_000;
export const probeAfterMs = 60_000;
/** How long a stopping server waits for the first request of a connection that it has just accepted. */
const firstRequestMs = 500;
/** How long a stopping server keeps accepting connections that arrive without a pause. */
const backlogMsMax = 2000;
/** After a longer turn of the event loop, a connection may have arrived since the listener was polled. */
const shortTurnMs = 1;

/** Serves the connections that speak HTTP/2. */
export interface Http2Service {
  accept(socket: Socket, principal: Principal | undefined, onLogin?: OnLogin): void;
  /** Closes each connection once it has no calls. */
  drain(): void;
  cut(): void;
}

/** Receives the clients of a port. */
export interface FrontHandlers {
  readonly logins: LoginBudget;
  /** Missing on a port that is only for PostgreSQL clients. */
  readonly handle?: ((transport: RequestTransport) => Promise<void>) | undefined;
  readonly accept: (client: PostgresSocket) => void;
  readonly http2?: Http2Service | undefined;
  /** The front opens no port, and gets its connections from `adopt`. */
  readonly adopts?: boolean | undefined;
  readonly hidesConsole?: boolean | undefined;
}

/** The front end of a server: it handles sockets and HTTP, and passes on requests and PostgreSQL clients. */
export class HttpFront {
  readonly #server: Server;
  readonly #frames: ClientFrames;
  readonly #http2: Http2Service | undefined;
  readonly #shared: SharedPort;
  readonly #connections: HttpConnections;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  /** The server counts only the connections that it has accepted itself. */
  readonly #adopted = new Set<Socket>();
  readonly url: string;
  readonly port: number;

  private constructor(
    server: Server,
    {
      frames,
      shared,
      connections,
      http2,
    }: {
      frames: ClientFrames;
      shared: SharedPort;
      connections: HttpConnections;
      http2: Http2Service | undefined;
    },
    config: Pick<ServerConfig, 'host' | 'certs'>,
    env: Pick<Env, 'clock' | 'timers'>,
  ) {
    this.#server = server;
    this.#frames = frames;
    this.#http2 = http2;
    this.#shared = shared;
    this.#connections = connections;
    this.#env = env;
    this.port = (server.address() as AddressInfo | null)?.port ?? 0;
    this.url = urlOf(config, this.port);
  }

  /** Starts listening. Rejects with CONFIG_INVALID if the port is in use. */
  static async open(
    config: ServerConfig,
    env: Pick<Env, 'clock' | 'timers' | 'log' | 'reportBug'>,
    handlers: FrontHandlers,
    certificates?: CertificateFolder,
  ): Promise<HttpFront> {
    const { accept, http2, logins, handle = () => Promise.resolve() } = handlers;
    const principals = new WeakMap<Socket, Principal>();
    const server = makeServer(certificates, principals, {
      // Join duplicate headers, so that a request with two Authorization headers is rejected. By
      // default Node would use the first one, although a proxy may have checked the second.
      joinDuplicateHeaders: true,
      headersTimeout: headersTimeoutMs,
      // Bodies have a time limit of their own (`body.ts`), because an import may take hours.
      requestTimeout: 0,
      keepAliveTimeout: config.limits.connectionIdleMs,
      connectionsCheckingInterval: 5000,
      // TCP probes find the clients that have vanished, whose SQL sessions would keep their locks.
      keepAlive: true,
      keepAliveInitialDelay: probeAfterMs,
    });
    guardConnections(server, env);
    const loginOf = chargeUntilLogin(server, logins, new Quota(config.limits.connectionsMax));
    const files = handlers.hidesConsole === true ? undefined : new StaticFiles();
    const policy = new BrowserPolicy(config);
    const addressOf = clientAddresses(config.trustedProxies);
    const pipelines = new Pipelines();
    const connections = new HttpConnections(server, env.timers);
    const take = (request: IncomingMessage, response: ServerResponse): void => {
      if (!connections.admit(request, response) || !pipelines.admit(request, response)) return;
      const onLogin = loginOf(request.socket, response.socket === null);
      const head = policy.headFor(request.headers);
      if (policy.takePreflight(request, response) || files?.take(request, response, head) === true)
        return;
      const principal = principals.get(request.socket);
      const transport: RequestTransport = new HttpTransport(
        request,
        response,
        principal,
        head,
        addressOf,
      );
      transport.onLogin = onLogin;
      pipelines.enter(request, response, () => void handle(transport));
    };
    const guardedTake: typeof take = (request, response) => {
      try {
        take(request, response);
      } catch (error) {
        connectionBoundary(env, request.socket).fail(error);
      }
    };
    // A client that waits for "100 Continue" gets it when a route begins to read the body.
    server.on('request', guardedTake).on('checkContinue', guardedTake);
    server.on('clientError', (error, socket: Socket) => {
      if (pipelines.isResponding(socket)) socket.destroy();
      else refuseMalformed(error, socket, env.timers);
    });
    // The total size of headers is limited anyway, and Node would silently drop those beyond the maximum
    // count.
    server.maxHeadersCount = 0;
    server.maxConnections = config.limits.connectionsMax;
    shareConnections(server, config.limits.connectionsMax);
    dropStalled(server, config.limits.receiveTimeoutMs);
    const shared = new SharedPort(server, {
      timers: env.timers,
      accept: (client) => accept({ ...client, onLogin: loginOf(client.socket) }),
      onHttp: (socket) => connections.add(socket),
      onHttp2: (socket) =>
        http2 ? http2.accept(socket, principals.get(socket), loginOf(socket)) : socket.destroy(),
      principalOf: (socket) => principals.get(socket),
      isPostgresOnly: handlers.handle === undefined,
    });
    // This event starts the checks of timeouts.
    if (handlers.adopts === true) server.emit('listening');
    else await bind(server, config);
    const frames = new ClientFrames({
      env,
      handle,
      addressOf,
      onLogin: (socket, principal) => loginOf(socket)?.(principal),
    });
    frames.attach(server, (socket) => principals.get(socket));
    return new HttpFront(server, { frames, shared, connections, http2 }, config, env);
  }

  adopt(socket: Socket): void {
    this.#adopted.add(socket.once('close', () => this.#adopted.delete(socket)));
    this.#server.emit('connection', socket);
    socket.resume();
  }

  /**
   * Stops accepting connections and resolves when all requests have finished. Connections still open
   * after `graceMs` are closed.
   */
  async close(graceMs: number): Promise<void> {
    const server = this.#server;
    const { timers } = this.#env;
    let isOver = false;
    const cut = (): void => {
      isOver = true;
      server.closeAllConnections();
      this.#frames.cut();
      this.#http2?.cut();
      this.#shared.closeAll();
      for (const socket of this.#adopted) socket.destroy();
    };
    const timer = timers.after(graceMs, cut);
    await this.#acceptBacklog(Math.min(graceMs / 2, backlogMsMax));
    // The HTTP server's own `close` would destroy the idle connections without notice.
    const closed = new Promise((resolve) => NetServer.prototype.close.call(server, resolve));
    this.#connections.drain();
    const silence = timers.after(firstRequestMs, () => this.#shared.closeIdle());
    this.#frames.drain();
    this.#http2?.drain();
    if (isOver) cut();
    await closed;
    await Promise.all(
      [...this.#adopted].map((socket) => new Promise((resolve) => socket.once('close', resolve))),
    );
    server.close();
    silence.cancel();
    timer.cancel();
  }

  /**
   * Closing a listener resets the connections that the kernel has established but the server has not accepted yet, which
   * leaves their requests in doubt. Node accepts as few as one in each turn of the event loop.
   */
  async #acceptBacklog(msMax: number): Promise<void> {
    const { clock, timers } = this.#env;
    const endMs = clock.monotonicMs() + msMax;
    let accepted = 0;
    this.#server.on('connection', () => accepted++);
    // The rest of the current turn may not poll the listener.
    // oxlint-disable-next-line no-restricted-properties
    await timers.yield();
    for (let isEmpty = false; !isEmpty && clock.monotonicMs() < endMs;) {
      const [before, startMs] = [accepted, clock.monotonicMs()];
      // oxlint-disable-next-line no-restricted-properties
      await timers.yield();
      isEmpty = accepted === before && clock.monotonicMs() - startMs < shortTurnMs;
    }
  }
}

/** The URL of a port for clients on this machine. */
export function urlOf({ host, certs }: Pick<ServerConfig, 'host' | 'certs'>, port: number): string {
  const scheme = certs === '' ? 'http' : 'https';
  const name = anyAddress.has(host) ? 'localhost' : host;
  return `${scheme}://${name.includes(':') ? `[${name}]` : name}:${port}`;
}

/** Wildcard addresses, which bind to all interfaces. */
const anyAddress: ReadonlySet<string> = new Set(['0.0.0.0', '::']);

/**
 * Creates an HTTP server or, given certificates, an HTTPS server that records the principal of each
 * client certificate.
 */
function makeServer(
  certificates: CertificateFolder | undefined,
  principals: WeakMap<Socket, Principal>,
  options: ServerOptions,
): Server {
  // From Node 22 on, an import of this module also loads the WebSocket client, which takes 70 ms.
  const { createServer } = process.getBuiltinModule('node:http');
  if (certificates === undefined) return createServer(options);
  const server = createTlsServer({
    ...options,
    ...certificates.current.context,
    SNICallback: (name, use) => use(null, certificates.current.publicContext(name)),
    // The server's order decides, so only a client that insists on HTTP/2, as gRPC does, gets it.
    ALPNProtocols: ['http/1.1', 'h2', postgresAlpn],
    requestCert: true,
    // Most clients present no certificate, so the handshake must succeed without one. Invalid
    // certificates are rejected below.
    rejectUnauthorized: false,
  });
  certificates.onChange(({ context }) => server.setSecureContext(context));
  server.on('secureConnection', (socket: TLSSocket) => {
    // This event fires again for the same socket whenever a protocol upgrade is declined and the socket
    // is handed back to the HTTP server.
    if (principals.has(socket)) return;
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) return;
    const principal = socket.authorized ? principalOf(certificate, certificates) : undefined;
    certificates.onHandshake(socket, principal && nameOf(principal));
    if (principal === undefined) return void socket.destroy();
    certificates.watch(socket, certificate);
    principals.set(socket, principal);
  });
  return server;
}

/** @throws CONFIG_INVALID */
export function bind(server: NetServer, config: ServerConfig): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      const why =
        error.code === 'EADDRINUSE'
          ? `the port is in use; give another with ${config.port === config.sql.port ? '--sql-port' : '--port'}`
          : (error.code ?? error.message);
      reject(
        themisError('CONFIG_INVALID', {
          message: `cannot listen on ${config.host} port ${config.port}: ${why}`,
          cause: error,
        }),
      );
    });
    server.listen(config.port, config.host, () => resolve());
  });
}

/** Makes a bug in a listener of a socket end only that connection. */
function guardConnections(server: Server, env: BoundaryEnv): void {
  // These events fire again for the same socket whenever a protocol upgrade is declined.
  const guarded = new WeakSet<Socket>();
  const guard = (socket: Socket): void => {
    if (!guarded.has(socket)) guardConnection(env, socket);
    guarded.add(socket);
  };
  server.on('connection', guard);
  if ('setSecureContext' in server) server.on('secureConnection', guard);
}

/**
 * Prevents one remote address from occupying every connection. The allowance per address is large,
 * because the address may belong to a load balancer.
 */
function shareConnections(server: Server, connectionsMax: number): void {
  const slots = new Quota(connectionsMax, 0.9);
  // The connection event fires again for the same socket whenever a protocol upgrade is declined, so
  // remember which sockets were counted.
  const counted = new WeakSet<Socket>();
  server.on('connection', (socket: Socket) => {
    const { remoteAddress: address = '' } = socket;
    if (counted.has(socket)) return;
    counted.add(socket);
    const slot = slots.lease({ user: address, credential: address });
    if (slot.tryCharge(1)) socket.once('close', () => slot.close());
    else socket.destroy();
  });
}

/**
 * Charges each connection to the budget. The result returns the function that ends the charge, or undefined after the login.
 * A pipelined request takes another slot until then. If a person logs in, the connection passes to that person's share.
 */
function chargeUntilLogin(
  server: Server,
  logins: LoginBudget,
  people: Quota,
): (socket: Socket, isPipelined?: boolean) => OnLogin | undefined {
  const pending = new Map<string, { take(): void; logIn: OnLogin }>();
  const counted = new WeakSet<Socket>();
  server.on('connection', (socket: Socket) => {
    if (counted.has(socket)) return;
    counted.add(socket);
    const peer = peerOf(socket);
    const slots: (() => void)[] = [];
    const charge = {
      take: () => void slots.push(logins.take(socket.remoteAddress ?? '', () => socket.destroy())),
      logIn(principal?: Principal) {
        const isFirst = pending.get(peer) === charge;
        if (isFirst && principal !== undefined && personOf(principal) !== undefined) {
          const slot = takeSlot(people, principal, 'connections', 'close some');
          socket.once('close', () => slot.close());
        }
        charge.free();
      },
      free() {
        if (pending.get(peer) === charge) pending.delete(peer);
        for (const free of slots.splice(0)) free();
      },
    };
    pending.set(peer, charge);
    socket.once('close', charge.free);
    charge.take();
  });
  return (socket, isPipelined) => {
    const charge = pending.size === 0 ? undefined : pending.get(peerOf(socket));
    if (isPipelined === true) charge?.take();
    return charge?.logIn;
  };
}

/**
 * Closes a socket that has been idle for `idleMs` while the server waits for the client, either to send
 * the rest of a request or to read a response. Clients that are waiting for the server are not affected.
 */
function dropStalled(server: Server, idleMs: number): void {
  server.setTimeout(idleMs, (socket: Socket) => {
    const side = bodyAwaits(socket);
    if (socket.writableLength > 0 || side === 'client') socket.destroy();
    else if (side === 'server') socket.setTimeout(idleMs);
  });
}
