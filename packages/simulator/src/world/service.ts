import { Cancellation, isThemisError } from '@themisdb/base';
import {
  Leadership,
  OwnedIds,
  RequestRouter,
  type ClusterResponse,
  type ClusterRequest,
  type Forwarded,
  type ShardService,
} from '@themisdb/cluster';
import { OpenDatabase, type DatabaseDeps } from '@themisdb/database';
import { errorSpec, isErrorCode, themisError } from '@themisdb/protocol';
import type { ReadMode, Replica } from '@themisdb/replication';
import type { Coordinator } from '@themisdb/coordinator';
import type { Store } from '@themisdb/storage';
import type { NodeEnv } from './node-env.ts';

export const leaderWaitMs = 5000;
const none = { cursorsMax: 0, cursorIdleMs: 0, transactionsMax: 0, transactionIdleMs: 0 };
const nobodyLeaves = new AbortController().signal;

/** A request of a client to a node, which may run on another node. Its result may set `isLeadershipConfirmed`. */
export interface NodeRequest<T> {
  /**
   * Where to run it: on the leader, on this node at once, or on this node once it satisfies the read
   * modes.
   */
  readonly place: 'leader' | 'here' | readonly ReadMode[];
  readonly work: Work<T>;
  readonly timeoutMs: number;
  /** The request takes effect once, however often it is sent. */
  readonly isKeyed?: boolean | undefined;
}

export type Work<T> = (data: Data, env: NodeEnv, service: NodeService) => Promise<T>;

/** The data as seen by the node that serves the request: one shard, or all of them. */
export interface Data {
  readonly store: Store;
}

/** The additional components of a node in a database with several shards. */
export interface Distributed {
  readonly store: Coordinator;
  /** Serves shard calls from other nodes. */
  readonly server: ShardService;
}

/** Forwards a request to another node. @throws CONNECTION_FAILED if the connection breaks. */
export type Forward = <T>(node: number, ask: (service: NodeService) => Promise<T>) => Promise<T>;

interface Reply<T> extends ClusterResponse {
  readonly value?: T;
  readonly error?: unknown;
}

/**
 * Serves the requests of clients from one start of a node to the next, with the request router of the
 * real server on a simulated network.
 */
export class NodeService {
  readonly replica: Replica;
  readonly store: Store;
  /** Undefined with one shard. */
  readonly distributed: Distributed | undefined;
  readonly database: OpenDatabase;
  readonly #env: NodeEnv;
  readonly #passOn: Forward;
  readonly #router: RequestRouter;

  constructor(
    replica: Replica,
    env: NodeEnv,
    {
      passOn,
      distributed,
    }: { readonly passOn: Forward; readonly distributed: Distributed | undefined },
  ) {
    this.replica = replica;
    this.distributed = distributed;
    this.store = distributed?.store ?? replica.store;
    this.#env = env;
    this.#passOn = passOn;
    this.#router = new RequestRouter({
      clock: env.clock,
      leadership: new Leadership(replica, env),
      ids: new OwnedIds(replica.nodeId, 'AAAA'),
      leaderWaitMs,
    });
    const parts = { env, store: this.store } as unknown as DatabaseDeps;
    this.database = new OpenDatabase(parts, {
      limits: { ...none, transactionLifeMs: 0 },
      makeId: () => '',
      onFailure: () => undefined,
    });
  }

  /** Runs a request; resolves with its result or rejects with its error. */
  async handle<T>(request: NodeRequest<T>, forwardedBy?: number): Promise<T> {
    const { place, work, timeoutMs } = request;
    if (this.distributed !== undefined) return this.#coordinate(request);
    const { clock, timers } = this.#env;
    const endMs = clock.monotonicMs() + timeoutMs;
    const over = new Cancellation().after(timers, timeoutMs, requestTimeout);
    const routed: ClusterRequest<Reply<T>> = {
      forwardedBy,
      isKeyed: request.isKeyed === true,
      isRepeatable: true,
      isClientGone: false,
      signal: over.signal,
      presence: nobodyLeaves,
      remainingMs: () => endMs - clock.monotonicMs(),
      run: async () => replyOf(await work(this.replica, this.#env, this)),
      forward: (node) =>
        this.#forward(node, { ...request, timeoutMs: Math.max(1, endMs - clock.monotonicMs()) }),
    };
    try {
      if (place === 'leader') {
        const reply = await this.#router.atLeader(routed);
        if ('error' in reply) throw reply.error;
        return reply.value as T;
      }
      if (place !== 'here') await this.#router.awaitFresh(routed, place);
      return await work(this.replica, this.#env, this);
    } finally {
      over.end();
    }
  }

  /**
   * With several shards, each node coordinates its own requests, at a read timestamp taken after their
   * arrival.
   */
  async #coordinate<T>({ work, timeoutMs }: NodeRequest<T>): Promise<T> {
    const run = async (): Promise<T> => {
      if (!('isAboutEntity' in work)) await this.store.refresh();
      return work(this, this.#env, this);
    };
    const late = this.#env.timers.sleep(timeoutMs).then(() => {
      throw themisError('UNKNOWN_OUTCOME', { message: 'the request timed out' });
    });
    return Promise.race([run(), late]);
  }

  /**
   * As over HTTP, errors arrive as responses, and some of them mean that the node could not serve the
   * request.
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

function replyOf<T>(value: T): Reply<T> {
  return {
    value,
    isLeadershipConfirmed: (value as ClusterResponse | undefined)?.isLeadershipConfirmed,
  };
}

function requestTimeout(): Error {
  return themisError('REQUEST_TIMEOUT', { message: 'the request timed out' });
}
