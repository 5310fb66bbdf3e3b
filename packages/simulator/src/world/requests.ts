import type { WatchedServer } from './watched-server.ts';

interface Request {
  readonly node: WatchedServer;
  readonly life: number;
  readonly what: string;
}

/** Tracks the requests that nodes have not responded to yet, even if their clients have given up. */
export class Requests {
  readonly #inFlight = new Set<Request>();

  /** Returns a function to call when the request ends. */
  begin(node: WatchedServer, what: string): () => void {
    const request = { node, life: node.life, what };
    this.#inFlight.add(request);
    return () => void this.#inFlight.delete(request);
  }

  /** The open requests at nodes that have not restarted since. */
  inFlight(): string[] {
    for (const request of this.#inFlight)
      if (request.life !== request.node.life) this.#inFlight.delete(request);
    return [...this.#inFlight].map(({ node, what }) => `${what} at node ${node.id}`);
  }
}
