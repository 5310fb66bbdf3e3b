import type { ClusterRequest, Forwarded } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { forward } from '../forwarding/forward.ts';
import type { Answer } from '../wire/answer.ts';
import type { Exchange } from './exchange.ts';

/**
 * An exchange as the cluster sees it. This is a class because V8 keeps the getters of an object literal, and with them the
 * whole request, until its next full collection.
 */
export class RoutedRequest implements ClusterRequest<Answer> {
  readonly forwardedBy: number | undefined;
  readonly isKeyed: boolean;
  readonly run: () => Promise<Answer>;
  readonly #exchange: Exchange;

  constructor(exchange: Exchange, run: () => Promise<Answer>) {
    this.forwardedBy = exchange.carrier.forwardedBy;
    this.isKeyed = exchange.isKeyed;
    this.run = run;
    this.#exchange = exchange;
  }

  get isRepeatable(): boolean {
    return this.#exchange.isRepeatable;
  }

  get isClientGone(): boolean {
    return this.#exchange.isClientGone;
  }

  get signal(): AbortSignal {
    return this.#exchange.signal;
  }

  get presence(): AbortSignal {
    return this.#exchange.presence;
  }

  remainingMs(): number {
    return this.#exchange.remainingMs();
  }

  async forward(node: number): Promise<Forwarded<Answer>> {
    const { nodes } = this.#exchange.services.cluster;
    const peer = nodes.peerOf(node);
    if (peer !== undefined) return forward(peer, this.#exchange);
    throw themisError('NO_LEADER', {
      message: `node ${node} is not among cluster.peers of node ${nodes.nodeId}`,
    });
  }
}
