import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Quota, type Lease } from '@themisdb/base';

interface Entry {
  readonly response: ServerResponse;
  readonly isSafe: boolean;
  /** The response that must be sent before this request may begin. */
  readonly waitsFor: ServerResponse | undefined;
}

/** Node goes on reading pipelined requests while an earlier one runs, so their number needs a limit. */
const queuedMax = 10_000;

/**
 * Orders pipelined HTTP requests. Node starts them all at once and orders only their responses, so a
 * read could miss the write that was sent before it. This class lets requests run concurrently only if
 * their methods are read-only, such as GET (RFC 9112, section 9.3.2).
 */
export class Pipelines {
  readonly #last = new WeakMap<Socket, Entry>();
  /** Counts the pipelined requests whose responses are queued behind an earlier response. */
  readonly #queued = new Quota(queuedMax);
  readonly #leases = new WeakMap<Socket, Lease>();

  /** Counts a pipelined request. Closes the connection and returns false if it has too many of them. */
  admit({ socket }: IncomingMessage, response: ServerResponse): boolean {
    // Node assigns the socket once all earlier responses are sent.
    if (response.socket !== null) return true;
    const lease = this.#leaseOf(socket);
    if (socket.destroyed || !lease.tryCharge(1)) {
      socket.destroy();
      return false;
    }
    response.once('socket', () => lease.add(-1));
    return true;
  }

  #leaseOf(socket: Socket): Lease {
    const known = this.#leases.get(socket);
    if (known !== undefined) return known;
    const lease = this.#queued.lease();
    this.#leases.set(socket, lease);
    socket.once('close', () => lease.close());
    return lease;
  }

  /** Calls `run` as soon as the earlier requests that it depends on have finished. */
  enter(request: IncomingMessage, response: ServerResponse, run: () => void): void {
    const { socket, method } = request;
    const before = this.#last.get(socket);
    const isSafe = method === 'GET' || method === 'HEAD';
    const waitsFor = before?.isSafe === true && isSafe ? before.waitsFor : before?.response;
    this.#last.set(socket, { response, isSafe, waitsFor });
    const isFree = waitsFor === undefined || waitsFor.writableFinished || waitsFor.destroyed;
    if (isFree) return run();
    // `admit` limits the waiting requests. Node would report a leak at the eleventh listener.
    waitsFor.setMaxListeners(Infinity).once('close', run);
  }

  /** Whether a response has been partly sent on the socket. */
  isResponding(socket: Socket): boolean {
    const response = this.#last.get(socket)?.response;
    return response !== undefined && response.headersSent && !response.writableFinished;
  }
}
