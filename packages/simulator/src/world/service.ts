import { Cancellation, isThemisError } from '@themisdb/base';
import {
  OwnedIds,
  RequestRouter,
  type ClusterResponse,
  type ClusterRequest,
  type Forwarded,
  type ShardAccess,
} from '@themisdb/cluster';
import type { OpenDatabase } from '@themisdb/database';
import { errorSpec, isErrorCode, themisError } from '@themisdb/protocol';
import type { ReadMode, Replica } from '@themisdb/replication';
import type { Coordinator } from '@themisdb/coordinator';
import type { TransactionOptions } from '@themisdb/storage';
import type { NodeEnv } from './node-env.ts';

export const leaderWaitMs = 5000;
const nobodyLeaves = new AbortController().signal;

/** A request of a client to a node, which may run on another node. Its result may set `isLeadershipConfirmed`. */
export interface NodeRequest<T> {
  /**
   * Where the request runs. `leader` means the leader of shard 1, as for a schema change. `{shard}`
   * means the leader of that shard, as for a write. A read mode means the node that receives the
   * request.
   */
  readonly place: 'leader' | { readonly shard: number | undefined } | ReadMode;
  readonly work: Work<T>;
  readonly timeoutMs: number;
  /** The request takes effect once, however often it is sent. */
  readonly isKeyed?: boolean | undefined;
}

export type Work<T> = (data: Data, env: NodeEnv, service: NodeService) => Promise<T>;

export interface Data {
  readonly store: Coordinator;
  /** The consistency that the client has asked for. */
  readonly consistency: TransactionOptions;
}

interface ShardedNode {
  readonly store: Coordinator;
  readonly access: ShardAccess;
  readonly database: OpenDatabase;
}

/** Forwards a request to another node. @throws CONNECTION_FAILED if the connection breaks. */
export type Forward = <T>(node: number, ask: (service: NodeService) => Promise<T>) => Promise<T>;

interface Reply<T> extends ClusterResponse {
  readonly value?: T;
  readonly error?: unknown;
}

/**
 * Serves client requests until the node's process ends. It uses the real server's request router on a
 * simulated network.
 */
export class NodeService {
  readonly replica: Replica;
  readonly store: Coordinator;
  readonly access: ShardAccess;
  readonly database: OpenDatabase;
  readonly #env: NodeEnv;
  readonly #passOn: Forward;
  readonly #router: RequestRouter;

  constructor(
    replica: Replica,
    env: NodeEnv,
    { passOn, store, access, database }: ShardedNode & { readonly passOn: Forward },
  ) {
    this.replica = replica;
    this.store = store;
    this.access = access;
    this.#env = env;
    this.#passOn = passOn;
    this.#router = new RequestRouter({
      clock: env.clock,
      shards: access.leaderships,
      ids: new OwnedIds(replica.nodeId, 'AAAA'),
      leaderWaitMs,
    });
    this.database = database;
  }

  /** Runs a request; resolves with its result or rejects with its error. */
  async handle<T>(request: NodeRequest<T>, forwardedBy?: number): Promise<T> {
    const { place, work, timeoutMs } = request;

    const { clock, timers } = this.#env;
    const arrivedMs = clock.monotonicMs();
    const endMs = arrivedMs + timeoutMs;
    const data = { store: this.store, consistency: { arrivedMs, ...consistencyOf(place) } };
    const over = new Cancellation().after(timers, timeoutMs, requestTimeout);
    const routed: ClusterRequest<Reply<T>> = {
      forwardedBy,
      isKeyed: request.isKeyed === true,
      isRepeatable: true,
      isClientGone: false,
      signal: over.signal,
      presence: nobodyLeaves,
      remainingMs: () => endMs - clock.monotonicMs(),
      run: async () => replyOf(await work(data, this.#env, this)),
      forward: (node) =>
        this.#forward(node, { ...request, timeoutMs: Math.max(1, endMs - clock.monotonicMs()) }),
    };
    try {
      if (place !== 'leader' && 'type' in place) return await work(data, this.#env, this);
      const reply = await (place === 'leader'
        ? this.#router.atLeader(routed)
        : this.#router.nearShard(routed, place.shard));
      if ('error' in reply) throw reply.error;
      return reply.value as T;
    } finally {
      over.end();
    }
  }

  /**
   * Forwards a request to another node. As over HTTP, errors arrive as responses, and some of them mean
   * that the node could not serve the request.
   */
  async #forward<T>(node: number, request: NodeRequest<T>): Promise<Forwarded<Reply<T>>> {
    const { nodeId } = this.replica;
    return this.#passOn(node, async (service) => {
      try {
        return { response: replyOf(await service.handle(request, nodeId)), refusal: undefined };
      } catch (error) {
        if (!isThemisError(error) || !isErrorCode(error.code)) throw error;
        const isRefusal = [503, 408].includes(errorSpec(error.code).status);
        return { response: { error }, refusal: isRefusal ? error : undefined };
      }
    });
  }
}

function consistencyOf(place: NodeRequest<unknown>['place']): TransactionOptions {
  if (place === 'leader' || !('type' in place)) return {};
  if (place.type === 'atLeast') return { maxLagMs: Infinity, after: place.timestamp };
  if (place.type === 'bounded') return { maxLagMs: place.maxLagMs };
  return { maxLagMs: place.type === 'strong' ? 0 : Infinity };
}

function replyOf<T>(value: T): Reply<T> {
  return {
    value,
    isLeadershipConfirmed: (value as ClusterResponse | undefined)?.isLeadershipConfirmed,
  };
}

function requestTimeout(): Error {
  return themisError('REQUEST_TIMEOUT', { message: 'the request timed out' });
}
