import type { Env } from '@themisdb/base';
import type { ServerConfig } from '../config/server-config.ts';
import type { PostgresSocket } from '../contract/sql-connections.ts';
import type { CertificateFolder } from '../env/certificate-folder.ts';
import { HttpFront, type FrontHandlers, type Http2Service } from '../http/transport/http-front.ts';
import type { RequestTransport } from '../http/transport/request-transport.ts';
import type { ServerMetrics } from '../telemetry/metrics.ts';
import { LoginBudget } from '../http/transport/login-budget.ts';
import { clientAddresses } from '../http/transport/client-address.ts';

/** A database node or a router. */
export interface ClientServer {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly certificates: CertificateFolder | undefined;
  readonly metrics?: Pick<ServerMetrics, 'countGrpcCall'>;
  handle(transport: RequestTransport): Promise<void>;
  accept(client: PostgresSocket): void;
}

/** Where clients connect. */
export type ClientPort = Pick<HttpFront, 'url' | 'port' | 'close'>;

/** Listens on all client ports, or on none. The first result is that of the setting `port`. */
export async function openFronts(
  config: ServerConfig,
  server: ClientServer,
  { adopts }: Pick<FrontHandlers, 'adopts'> = {},
): Promise<readonly [HttpFront, ...HttpFront[]]> {
  const handle = (transport: RequestTransport): Promise<void> => server.handle(transport);
  const accept = (client: PostgresSocket): void => server.accept(client);
  const logins = new LoginBudget(config.limits.pendingLoginsMax);
  const listen = (port: number, servesHttp: boolean): Promise<HttpFront> =>
    HttpFront.open(
      { ...config, port },
      server.env,
      servesHttp
        ? { handle, accept, logins, adopts, http2: lazyGrpc(config, server, logins) }
        : { accept, logins, adopts },
      server.certificates,
    );
  const others: HttpFront[] = [];
  try {
    if (config.sql.port !== 0) others.push(await listen(config.sql.port, false));
    return [await listen(config.port, true), ...others];
  } catch (error) {
    await Promise.all(others.map((front) => front.close(0)));
    throw error;
  }
}

/** Loads gRPC with its first connection. */
export function lazyGrpc(
  { limits, trustedProxies }: ServerConfig,
  server: ClientServer,
  logins: LoginBudget,
): Http2Service {
  let loading: Promise<Http2Service> | undefined;
  const load = async (): Promise<Http2Service> => {
    const { GrpcServer } = await import('../grpc/grpc-server.ts');
    return new GrpcServer({
      env: server.env,
      limits,
      logins,
      addressOf: clientAddresses(trustedProxies),
      handle: (transport) => server.handle(transport),
      count: (method, status) => server.metrics?.countGrpcCall(method, status),
    });
  };
  return {
    accept(socket, principal, onLogin) {
      socket.on('error', () => undefined);
      void (loading ??= load()).then((grpc) => grpc.accept(socket, principal, onLogin));
    },
    drain: () => void loading?.then((grpc) => grpc.drain()),
    cut: () => void loading?.then((grpc) => grpc.cut()),
  };
}
