import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Timers } from '@themisdb/base';
import { refusedOnArrival } from '@themisdb/cluster';
import { refuseConnection } from './malformed.ts';
import { problemOf, problemText } from '../../requests/problem.ts';

/**
 * Closes the HTTP connections of a stopping server, without leaving a request in doubt.
 *
 * A client may send a request at the very moment at which the server closes an idle connection. It then
 * cannot tell whether the request was executed, and must not retry it unless it is idempotent. The server
 * therefore responds in advance, with SHUTTING_DOWN, and executes nothing that arrives afterwards. A client
 * with a request in transit reads this as its response and retries on another node. Any other client
 * discards the connection. RFC 9110 describes the same technique for status 408.
 */
export class HttpConnections {
  readonly #timers: Pick<Timers, 'after'>;
  /** The open connections, each with its latest response. */
  readonly #open = new Map<Socket, ServerResponse | undefined>();
  readonly #known = new WeakSet<Socket>();
  #isDraining = false;

  constructor(server: Server, timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
    server.prependListener('upgrade', ({ socket }: IncomingMessage) => this.#open.delete(socket));
  }

  /** Records a connection. It is added again whenever a protocol upgrade is declined. */
  add(socket: Socket): void {
    if (!this.#known.has(socket)) socket.once('close', () => this.#open.delete(socket));
    this.#known.add(socket);
    this.#open.set(socket, undefined);
    if (this.#isDraining) this.#closeWhenIdle(socket);
  }

  /** Records a request. Returns false if it has been refused in advance and must not be executed. */
  admit({ socket }: IncomingMessage, response: ServerResponse): boolean {
    if (!this.#open.has(socket)) return false;
    this.#open.set(socket, response);
    return true;
  }

  /** Closes each connection once it has no request in flight. */
  drain(): void {
    this.#isDraining = true;
    for (const socket of this.#open.keys()) this.#closeWhenIdle(socket);
  }

  #closeWhenIdle(socket: Socket): void {
    if (!this.#open.has(socket)) return;
    const response = this.#open.get(socket);
    if (response !== undefined && !response.writableFinished && !response.destroyed)
      return void response.once('close', () => this.#closeWhenIdle(socket));
    this.#open.delete(socket);
    if (!socket.writable) return;
    const { problem } = problemOf(refusedOnArrival(), 'none');
    refuseConnection(socket, '503 Service Unavailable', this.#timers, problemText(problem));
  }
}
