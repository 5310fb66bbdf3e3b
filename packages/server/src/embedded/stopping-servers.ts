/**
 * Ends the streams of a mounted database when the application's server stops. `server.close()` waits for all responses,
 * and emits no event before that, so the servers are polled while a stream is open.
 *
 * A request of the Fetch API does not name its server. The servers are therefore learned from Node.js, by the paths of
 * their requests, and such a stream ends when any of them stops. If that was another one, its client reconnects.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { clearInterval, setInterval } from 'node:timers';

const pollMs = 250;

const paths = new Set<string>();
/** The servers that were listening when they served one of those paths, until they have closed. */
const servers = new Set<Server>();
const streams = new Set<{ readonly server: Server | undefined; readonly end: () => void }>();
let timer: NodeJS.Timeout | undefined;

export function watchServersOf(path: string): void {
  if (paths.size === 0)
    process
      .getBuiltinModule('node:diagnostics_channel')
      .subscribe('http.server.request.start', onRequest);
  paths.add(`${path}/`);
}

function onRequest(message: unknown): void {
  const { request, response, server } = message as {
    request: IncomingMessage;
    response: ServerResponse;
    server: Server;
  };
  if (![...paths].some((path) => request.url!.startsWith(path))) return;
  remember(server);
  // A client would otherwise open its next stream on the same connection.
  if (isStopping(server)) response.shouldKeepAlive = false;
}

function remember(server: Server): void {
  if (!server.listening || servers.has(server)) return;
  servers.add(server);
  server.once('close', () => servers.delete(server));
}

function isStopping(server: Server): boolean {
  return servers.has(server) && !server.listening;
}

/**
 * Calls `end` when the server stops. Returns the function to call if the stream ends first.
 *
 * @param socket The client's connection, if it is known.
 */
export function endWithServer(
  socket: (Duplex & { readonly server?: Server }) | undefined,
  end: () => void,
): () => void {
  const stream = { server: socket?.server, end };
  if (stream.server !== undefined) remember(stream.server);
  streams.add(stream);
  timer ??= setInterval(poll, pollMs).unref();
  return () => void streams.delete(stream);
}

function poll(): void {
  for (const stream of streams)
    if ((stream.server === undefined ? [...servers] : [stream.server]).some(isStopping)) {
      streams.delete(stream);
      stream.end();
    }
  if (streams.size > 0) return;
  clearInterval(timer);
  timer = undefined;
}
