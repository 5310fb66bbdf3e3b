import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

interface Entry {
  readonly response: ServerResponse;
  readonly isSafe: boolean;
  /** The response that must be sent before this request may begin. */
  readonly waitsFor: ServerResponse | undefined;
}

/**
 * Orders pipelined HTTP requests. Node emits them all at once and orders only the responses, so a read
 * could miss the write before it. This class lets only safe requests run concurrently (RFC 9112, section
 * 9.3.2).
 */
export class Pipelines {
  readonly #last = new WeakMap<Socket, Entry>();

  /** Calls `run` as soon as the earlier requests that it depends on have finished. */
  enter(request: IncomingMessage, response: ServerResponse, run: () => void): void {
    const { socket, method } = request;
    const before = this.#last.get(socket);
    const isSafe = method === 'GET' || method === 'HEAD';
    const waitsFor = before?.isSafe === true && isSafe ? before.waitsFor : before?.response;
    this.#last.set(socket, { response, isSafe, waitsFor });
    const isFree = waitsFor === undefined || waitsFor.writableFinished || waitsFor.destroyed;
    if (isFree) run();
    else waitsFor.once('close', run);
  }

  /** Whether a response has been partly sent on the socket. */
  isResponding(socket: Socket): boolean {
    const response = this.#last.get(socket)?.response;
    return response !== undefined && response.headersSent && !response.writableFinished;
  }
}
