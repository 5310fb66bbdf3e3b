/**
 * Serves browsers on a path of the application's own HTTP server. Each request is passed on over a connection within the
 * process, as a reverse proxy would do it, so it also reaches a database that another process owns. The database itself decides
 * what such a connection may do; see `LocalPort.isMounted`.
 */
import { EventEmitter } from 'node:events';
import type {
  ClientRequest,
  IncomingHttpHeaders,
  IncomingMessage,
  ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import { PassThrough, pipeline, Readable, type Duplex } from 'node:stream';
import type { ReadableStream as NodeStream } from 'node:stream/web';
import { isThemisError } from '@themisdb/base';
import { socketPath, themisError } from '@themisdb/protocol';
import { eventStreamType, problemType } from '../http/transport/media-type.ts';
import { problemOf, problemText } from '../requests/problem.ts';
import type { Mount } from './types.ts';
import { endWithServer, watchServersOf } from './stopping-servers.ts';

/** These concern one connection. */
const hopByHop = /^(connection|keep-alive|transfer-encoding|te|trailer|upgrade|expect)$/;
/** A browser adds these automatically. Only a token counts here, so it does not matter from which page a request comes. */
const ambient = /^(cookie|origin|sec-fetch-.*)$/;

/** @throws INVALID_FIELD */
export function makeMount(path: string, connect: () => Duplex): Mount {
  if (typeof path !== 'string' || !/^(\/[\w.~-]+)+$/.test(path))
    throw themisError('INVALID_FIELD', {
      message: `the path of mount() is ${JSON.stringify(path)}; give one such as "/db", without a slash at its end`,
    });
  watchServersOf(path);
  const restOf = (url: string): string | undefined =>
    url.startsWith(`${path}/`) ? url.slice(path.length) : undefined;
  const notFound = (): Error =>
    themisError('ROUTE_NOT_FOUND', { message: `the database is mounted under ${path}/` });

  const send = (method: string, rest: string, headers: IncomingHttpHeaders): ClientRequest =>
    // An import of this module would slow down every `open()`.
    process.getBuiltinModule('node:http').request({
      method,
      path: rest,
      headers: { ...without(ambient, headers), host: 'localhost' },
      createConnection: () => connect() as Socket,
    });

  async function forward(
    method: string,
    url: string,
    headers: IncomingHttpHeaders,
    body: Readable | undefined,
    signal: AbortSignal,
  ): Promise<IncomingMessage> {
    const rest = restOf(url);
    if (rest === undefined) throw notFound();
    signal.throwIfAborted();
    const isChunked = body !== undefined && headers['content-length'] === undefined;
    const outgoing = send(method, rest, {
      ...without(hopByHop, headers),
      ...(isChunked && { 'transfer-encoding': 'chunked' }),
      ...(body === undefined && { 'content-length': '0' }),
    });
    const end = (): void => void outgoing.destroy();
    signal.addEventListener('abort', end);
    outgoing.once('close', () => {
      signal.removeEventListener('abort', end);
      // A refusal can precede the end of the body, and a browser reads no response until it has sent all.
      body?.unpipe(outgoing).resume();
    });
    return await new Promise((resolve, reject) => {
      outgoing.on('response', resolve).on('error', reject);
      try {
        // Node.js can refuse the headers as it writes them. Within `pipe`, that error would end the process.
        outgoing.flushHeaders();
      } catch (error) {
        return void outgoing.destroy(error as Error);
      }
      if (body === undefined) outgoing.end();
      else body.on('error', end).pipe(outgoing);
    });
  }

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, headers } = request;
    const hasBody = 'transfer-encoding' in headers || Number(headers['content-length']) > 0;
    if (hasBody && request.readableDidRead)
      throw themisError('BAD_REQUEST', {
        message:
          'the application has read the body already; mount the database before any parser of bodies',
      });
    // The client may have left during an earlier middleware.
    if (request.socket.destroyed) return;
    const gone = new AbortController();
    const leave = (): void => {
      running.delete(leave);
      gone.abort();
    };
    const running = requestsOn(request.socket).add(leave);
    response.once('close', leave);
    const reply = await forward(
      method!,
      urlOf(request),
      headers,
      hasBody ? request : undefined,
      gone.signal,
    );
    response.writeHead(reply.statusCode!, headersOf(reply));
    if (isLive(reply))
      reply.once(
        'close',
        endWithServer(request.socket, () => response.destroy()),
      );
    pipeline(reply, response, ignore);
  }

  return {
    handle(request, response, next) {
      if (next !== undefined && restOf(urlOf(request)) === undefined) return next();
      serve(request, response).catch((error: unknown) => {
        if (response.headersSent) return void response.destroy();
        const { status, headers, text } = failureOf(error);
        response.writeHead(status, headers).end(text);
      });
    },

    async fetch(request) {
      const { pathname, search } = new URL(request.url);
      const { method, headers, body, signal } = request;
      try {
        // The body can fail even if the request is never passed on.
        const given = body ? Readable.fromWeb(body as NodeStream).on('error', ignore) : undefined;
        const reply = await forward(
          method,
          pathname + search,
          Object.fromEntries(headers),
          given,
          signal,
        );
        const status = reply.statusCode!;
        const isEmpty = status === 204 || status === 304 || method === 'HEAD';
        if (isEmpty) reply.resume();
        const source = isLive(reply) && !isEmpty ? untilServerStops(reply) : reply;
        return new Response(isEmpty ? null : (Readable.toWeb(source) as ReadableStream), {
          status,
          headers: headersOf(reply) as Record<string, string>,
        });
      } catch (error) {
        const { text, ...init } = failureOf(error);
        return new Response(text, init);
      }
    },

    upgrade(this: unknown, request, socket, head) {
      // Node.js has removed its own listener, so a reset by the client would end the process.
      socket.on('error', ignore);
      const rest = restOf(urlOf(request));
      const isOnlyListener = this instanceof EventEmitter && this.listenerCount('upgrade') === 1;
      if (rest === undefined && !isOnlyListener) return false;
      const refuse = (): void =>
        void socket.end(
          'HTTP/1.1 400 Bad Request\r\nconnection: close\r\ncontent-length: 0\r\n\r\n',
          () => socket.destroy(),
        );
      try {
        if (rest === socketPath) tunnel(send('GET', rest, request.headers), socket, head, refuse);
        else refuse();
      } catch {
        // The database is closed.
        refuse();
      }
      return true;
    },
  };
}

/** The stream ends without an error, which the framework would log. */
function untilServerStops(reply: IncomingMessage): Readable {
  const events = new PassThrough();
  reply.on('error', (error) => events.writableEnded || events.destroy(error)).pipe(events);
  events.once('close', () => reply.destroy());
  const forget = endWithServer(undefined, () => {
    reply.unpipe(events).destroy();
    events.end();
  });
  reply.once('close', forget);
  return events;
}

const requestsBySocket = new WeakMap<Socket, Set<() => void>>();

/**
 * Returns the functions that end the running requests of a connection, and calls them when it closes. In Node.js 20, a
 * response that waits behind another one does not learn of that.
 */
function requestsOn(socket: Socket): Set<() => void> {
  const known = requestsBySocket.get(socket);
  if (known !== undefined) return known;
  const requests = new Set<() => void>();
  requestsBySocket.set(socket, requests);
  socket.once('close', () => {
    for (const end of requests) end();
  });
  return requests;
}

/** Completes the handshake of a WebSocket, and then passes the bytes of both sides on. */
function tunnel(outgoing: ClientRequest, socket: Duplex, head: Buffer, refuse: () => void): void {
  const giveUp = (): void => void outgoing.destroy();
  socket.once('close', giveUp);
  outgoing.on('error', refuse).on('response', refuse);
  outgoing.on('upgrade', ({ headers }, inner, innerHead) => {
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
    socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`);
    socket.off('close', giveUp);
    const forget = endWithServer(socket, () => socket.destroy());
    inner.unshift(innerHead);
    socket.unshift(head);
    pipeline(socket, inner, socket, () => {
      forget();
      inner.destroy();
      socket.destroy();
    });
  });
  outgoing.end();
}

const ignore = (): void => undefined;

/** Express removes the path of a middleware from `url`. */
function urlOf(request: IncomingMessage & { originalUrl?: string }): string {
  return request.originalUrl ?? request.url!;
}

function isLive({ headers }: IncomingMessage): boolean {
  return headers['content-type'] === eventStreamType;
}

function headersOf(reply: IncomingMessage): IncomingHttpHeaders {
  return {
    ...without(hopByHop, reply.headers),
    // A middleware that compresses would hold events back.
    ...(isLive(reply) && { 'cache-control': 'no-store, no-transform' }),
  };
}

function without(names: RegExp, headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(
    Object.entries(headers).filter(([name]) => !names.test(name) && !name.startsWith(':')),
  );
}

function failureOf(error: unknown): {
  status: number;
  headers: Record<string, string>;
  text: string;
} {
  // The owner of the folder may have gone while it was serving the request.
  const known = isThemisError(error)
    ? error
    : themisError('CONNECTION_FAILED', {
        message: 'the database has not responded',
        details: { sent: true },
      });
  const { problem } = problemOf(known, 'mount');
  return {
    status: problem.status,
    headers: { 'content-type': problemType },
    text: problemText(problem),
  };
}
