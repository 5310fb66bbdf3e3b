import { andThen, type Awaitable, type Env, type Network, type TimerHandle } from '@themisdb/base';
import {
  serveChannels,
  type CallContext,
  type CallHandler,
  type ChannelServer,
  type ShardChannel,
} from '@themisdb/channel';
import type { MirrorLease, Mirrors } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { shardHandlers } from '../nodes/shard-calls.ts';
import * as c from '../shards/codecs.ts';
import type { ShardServer } from '../shards/shard-server.ts';
import {
  heartbeatMs,
  linkCalls,
  linkLimits,
  type ArgumentOf,
  type Joined,
  type LinkCall,
  type ResultOf,
} from './link-rpc.ts';

export interface SessionLinksOptions {
  readonly env: Env;
  readonly network: Network;
  /** Only the processes of this node may be able to connect to it. */
  readonly address: string;
  readonly clusterId: string;
  readonly nodeId: number;
  readonly mirrors: Mirrors;
  readonly shards: ShardServer;
  shardCounts(): Pick<Joined, 'shardCount' | 'firstShardCount'>;
  /** Serves `OwnerLink.ask`. The signal aborts when the asking process has ended. */
  answer(request: unknown, asker: { process: number; signal: AbortSignal }): Awaitable<unknown>;
  /** Must end the process at once, because its mirror misses all further commits. */
  onEvicted(process: number, reason: string): void;
  /** Called every second for a process that has stopped sending heartbeats. */
  onSilent(process: number): void;
  /** Called when the link of a process has closed. The promise resolves when none of its transactions can commit any more. */
  onEnded(process: number, committing: Promise<void>): void;
  onBug(error: unknown): void;
}

/** The heartbeats that a process can miss before it counts as silent, and before it is evicted. */
const missedMax = { responding: 2, silent: 60 };

type Handlers = {
  readonly [Name in LinkCall]: (
    argument: ArgumentOf<Name>,
    context: CallContext,
  ) => Awaitable<ResultOf<Name>>;
};

/** The owner's end of the links of its session processes. What the owner keeps for a process ends with its link. */
export class SessionLinks {
  readonly #options: SessionLinksOptions;
  /** By the id of the process. */
  readonly #leases = new Map<number, MirrorLease>();
  /** Intervals are counted instead of times, so that a pause of the owner makes nobody look silent. */
  readonly #missed = new Map<number, number>();
  /** The commits in flight, each with its process. */
  readonly #commits = new Map<Promise<unknown>, number>();
  #server: ChannelServer | undefined;
  #timer: TimerHandle | undefined;

  private constructor(options: SessionLinksOptions) {
    this.#options = options;
    options.shards.onCommit = (process, committing) => {
      const forget = (): void => void this.#commits.delete(committing);
      this.#commits.set(committing, process);
      committing.then(forget, forget);
    };
  }

  static async open(options: SessionLinksOptions): Promise<SessionLinks> {
    const { env, network, address, clusterId, nodeId, shards, onBug } = options;
    const links = new SessionLinks(options);
    const { call, stream } = shardHandlers(() => shards);
    const names = Object.keys(linkCalls) as LinkCall[];
    const own = Object.fromEntries(names.map((name) => [name, links.#handlerOf(name)]));
    links.#server = await serveChannels(address, {
      env,
      network,
      identity: { nodeId, clusterId, role: 'node' },
      handlers: { call: { ...call, ...own }, stream },
      limits: linkLimits,
      onBug,
      onChannel: (channel) => channel.onClose(() => links.#end(channel)),
    });
    links.#countHeartbeats();
    return links;
  }

  isResponding(process: number): boolean {
    return (this.#missed.get(process) ?? Infinity) <= missedMax.responding;
  }

  get respondingCount(): number {
    return [...this.#missed.keys()].filter((process) => this.isResponding(process)).length;
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    await this.#server?.close();
  }

  #countHeartbeats(): void {
    const options = this.#options;
    this.#timer = options.env.timers.after(heartbeatMs, () => this.#countHeartbeats());
    for (const [process, missed] of this.#missed) {
      this.#missed.set(process, missed + 1);
      if (!this.isResponding(process)) options.onSilent(process);
      if (missed === missedMax.silent)
        options.onEvicted(process, 'it has not responded for a minute');
    }
  }

  #handlerOf<Name extends LinkCall>(name: Name): CallHandler {
    const [request, response] = linkCalls[name];
    return (body, context) =>
      andThen(this.#handlers[name](c.decode(request, body), context), (result) =>
        c.encode(response, result),
      );
  }

  readonly #handlers: Handlers = {
    join: (_, context) => this.#join(context),
    get: ({ base, keys }, context) => this.#leaseOf(context).get(base, keys),
    scan: ({ base, request }, context) => this.#leaseOf(context).scan(base, request),
    approximateSize: (range, context) => this.#leaseOf(context).approximateSize(range),
    releaseBase: (base, context) => this.#leaseOf(context).releaseBase(base),
    reachSegment: (segment, context) => this.#leaseOf(context).reachSegment(segment),
    trim: ({ region, gte, lt }, context) => this.#leaseOf(context).trim(region, gte, lt),
    inspect: (file, context) => this.#leaseOf(context).inspect(file),
    heartbeat: (_, { peer }) => void this.#missed.set(peer.nodeId, 0),
    ask: (request, { peer, signal }) =>
      this.#options.answer(request, { process: peer.nodeId, signal }),
  };

  async #join({ peer: { nodeId }, signal }: CallContext): Promise<Joined> {
    const options = this.#options;
    // The base must have every shard that is counted.
    const counts = options.shardCounts();
    const lease = await options.mirrors.join((reason) => options.onEvicted(nodeId, reason));
    if (signal.aborted) lease.end();
    else this.#leases.set(nodeId, lease);
    return { ...lease.start, ...counts };
  }

  #leaseOf({ peer: { nodeId } }: CallContext): MirrorLease {
    const lease = this.#leases.get(nodeId);
    if (lease !== undefined) return lease;
    throw themisError('PROTOCOL_ERROR', { message: `process ${nodeId} has no mirror` });
  }

  #end({ peer: { nodeId } }: ShardChannel): void {
    this.#leases.get(nodeId)?.end();
    this.#leases.delete(nodeId);
    this.#missed.delete(nodeId);
    this.#options.shards.releaseAllOf(nodeId);
    this.#options.onEnded(nodeId, this.#awaitCommitsOf(nodeId));
  }

  async #awaitCommitsOf(ended: number): Promise<void> {
    // The last calls may have arrived together with the end of the link.
    // oxlint-disable-next-line no-restricted-properties
    await this.#options.env.timers.yield();
    const own = [...this.#commits].filter(([, process]) => process === ended);
    await Promise.allSettled(own.map(([committing]) => committing));
  }
}
