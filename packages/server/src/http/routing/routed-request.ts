import type { Peer } from '@themisdb/channel';
import type { ClusterRequest, Forwarded } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { forwardRequest } from './forward-request.ts';
import { withHeaders, type HttpResponse } from '../transport/response.ts';
import type { RequestContext } from './request-context.ts';

/**
 * Adapts a `RequestContext` to the cluster's request routing. This is a class rather than an object
 * literal for the sake of memory use. V8 keeps the getters of an object literal alive until the next
 * full garbage collection, and they would keep the whole request alive too.
 */
export class RoutedRequest implements ClusterRequest<HttpResponse> {
  readonly forwardedBy: number | undefined;
  readonly isKeyed: boolean;
  readonly run: () => Promise<HttpResponse>;
  readonly #ctx: RequestContext;
  readonly #mayCommit: boolean;

  constructor(ctx: RequestContext, run: () => Promise<HttpResponse>, mayCommit = false) {
    this.forwardedBy = ctx.transport.forwardedBy;
    this.isKeyed = ctx.isKeyed;
    this.run = run;
    this.#ctx = ctx;
    this.#mayCommit = mayCommit;
  }

  get isSafe(): boolean {
    return this.#ctx.method === 'GET';
  }

  get isRepeatable(): boolean {
    return this.#ctx.isRepeatable;
  }

  get isClientGone(): boolean {
    return this.#ctx.isClientGone;
  }

  get signal(): AbortSignal {
    return this.#ctx.signal;
  }

  get presence(): AbortSignal {
    return this.#ctx.presence;
  }

  remainingMs(): number {
    return this.#ctx.deadline.remainingMs();
  }

  async forward(node: number): Promise<Forwarded<HttpResponse>> {
    const { nodes } = this.#ctx.services.cluster;
    const peer = nodes.peerOf(node);
    if (peer !== undefined)
      return this.#mayCommit ? this.#forwardWrite(peer) : forwardRequest(peer, this.#ctx);
    throw themisError('NO_LEADER', {
      message: `node ${node} is not among cluster.peers of node ${nodes.nodeId}`,
    });
  }

  async #forwardWrite(peer: Peer): Promise<Forwarded<HttpResponse>> {
    const ctx = this.#ctx;
    if (ctx.denied !== undefined) throw ctx.denied;
    ctx.isWriteForwarded = true;
    try {
      const { response, refusal } = await forwardRequest(peer, ctx);
      if (ctx.denied === undefined || response.stream !== undefined) return { response, refusal };
      return { response: withHeaders(response, undefined, true), refusal };
    } finally {
      ctx.isWriteForwarded = false;
    }
  }
}
