import { constants, createServer, type Http2Server, type ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { Quota, type Env, type Holder } from '@themisdb/base';
import type { Principal } from '@themisdb/database';
import { themisError, type Problem } from '@themisdb/protocol';
import type { ServerConfig } from '../config/server-config.ts';
import type { Http2Service } from '../http/transport/http-front.ts';
import { problemOf } from '../requests/problem.ts';
import { Call, type Peer } from './call.ts';
import { callRoute } from './route-request.ts';
import { methodsByPath } from './services.ts';
import { statusOf, type Status } from './status.ts';
import { guardConnection } from '../env/guard-events.ts';
import type { OnLogin } from '../contract/on-login.ts';

export interface GrpcServerOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly limits: ServerConfig['limits'];
  readonly handle: Peer['handle'];
  readonly logins: Peer['logins'];
  readonly addressOf: Peer['addressOf'];
  readonly count: (method: string, status: Status) => void;
}

const streamsMax = 256;
/** A connection without calls is closed after this time. Clients reconnect when they need to. */
const idleMs = 65_000;

/** Serves gRPC on the HTTP/2 connections of a client port. */
export class GrpcServer implements Http2Service {
  readonly #options: GrpcServerOptions;
  readonly #server: Http2Server = createServer({
    settings: { maxConcurrentStreams: streamsMax, maxHeaderListSize: 16_384 },
    maxSessionMemory: 64,
  });
  readonly #sessions = new Map<ServerHttp2Session, Socket>();
  readonly #largeMessages: Quota;
  #isDraining = false;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    this.#largeMessages = new Quota(8 * options.limits.bodyBytesMax);
  }

  accept(socket: Socket, principal: Principal | undefined, onLogin?: OnLogin): void {
    if (socket.destroyed) return;
    const peer = {
      ...this.#options,
      principal,
      address: socket.remoteAddress ?? '',
      largeMessages: this.#largeMessages,
      identify,
      onLogin,
    };
    socket.allowHalfOpen = false;
    this.#server
      .once('session', (session) => this.#open(session, socket, peer))
      .emit('connection', socket);
  }

  drain(): void {
    this.#isDraining = true;
    for (const session of this.#sessions.keys()) session.close();
  }

  cut(): void {
    for (const socket of this.#sessions.values()) socket.destroy();
  }

  #open(session: ServerHttp2Session, socket: Socket, peer: Peer): void {
    let running = 0;
    /** The calls that the client has reset before any response, less one for each that has succeeded. */
    let resets = 0;
    const close = (code: number): void => {
      if (session.destroyed) return;
      session.goaway(code);
      session.destroy();
      // The client may never close its side.
      const timer = peer.env.timers.after(1000, () => socket.destroy());
      socket.once('close', () => timer.cancel());
    };
    this.#sessions.set(session, socket);
    socket.once('close', () => this.#sessions.delete(session));
    guardConnection(peer.env, session);
    session.on('error', () => socket.destroy());
    session
      .on('timeout', () => running === 0 && close(constants.NGHTTP2_NO_ERROR))
      .setTimeout(idleMs);
    session.on('stream', (stream, headers) => {
      const boundary = guardConnection(peer.env, stream);
      const call = new Call(peer, stream, headers);
      // A reset frees its stream at once, so HTTP/2's own limit does not bound the work (CVE-2023-44487).
      if (running + resets > 2 * streamsMax) return close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
      running++;
      boundary.adopt(
        this.#serve(call).then((status) => {
          running--;
          if (status === 'OK') resets = Math.max(0, resets - 1);
          else if (!stream.headersSent) resets++;
        }),
      );
    });
    if (this.#isDraining) session.close();
  }

  /** Never rejects. */
  async #serve(call: Call): Promise<Status> {
    const { ':path': path = '', ':method': verb, 'content-type': type = '' } = call.metadata;
    const method = methodsByPath.get(path);
    let problem: Problem | undefined;
    try {
      if (verb !== 'POST' || !/^application\/grpc(\+proto)?(;|$)/.test(type)) {
        call.responseHeaders[':status'] = 415;
        throw themisError('UNSUPPORTED_MEDIA_TYPE', {
          message: 'HTTP/2 serves only gRPC with protobuf; use HTTP/1.1 for the other APIs',
        });
      }
      if (method === undefined)
        throw themisError('NOT_IMPLEMENTED', {
          message: `there is no method ${path.slice(0, 200)}; reflection lists all methods`,
        });
      const request = await call.read(method.input);
      if (request === undefined)
        throw themisError('BAD_REQUEST', { message: 'the call has no request message' });
      const response = await method.run(request, call);
      if (response !== undefined) void call.write(method.output, response);
    } catch (error) {
      const found = problemOf(error, String(call.responseHeaders['x-request-id'] ?? 'none'));
      problem = found.problem;
      if (found.isBug)
        this.#options.env.log.write('error', 'a gRPC call failed', {
          path,
          error: (error as Error).stack,
        });
    }
    if (call.draining !== undefined) await call.draining;
    const status = call.isClosed ? 'CANCELLED' : problem === undefined ? 'OK' : statusOf(problem);
    call.end(problem);
    this.#options.count(method?.name ?? 'unknown', status);
    return status;
  }
}

async function identify(call: Call): Promise<Holder | undefined> {
  const { type, user } = JSON.parse(String(await callRoute(call, 'GET', '/auth/whoami'))) as {
    type: string;
    user?: string;
  };
  if (type === 'anonymous')
    throw themisError('UNAUTHENTICATED', {
      message: 'send the metadata "authorization", or a client certificate',
    });
  return user === undefined ? undefined : { user, credential: user };
}
