import {
  emptyBytes,
  type Awaitable,
  type Env,
  type Network,
  type TimerHandle,
} from '@themisdb/base';
import { openChannel, type ShardChannel } from '@themisdb/channel';
import type { OwnerCalls } from '@themisdb/kv';
import { shardCall, shardStream, toShard, type ShardCalls } from '../nodes/shard-calls.ts';
import * as c from '../shards/codecs.ts';
import {
  heartbeatMs,
  linkCalls,
  linkLimits,
  type ArgumentOf,
  type Joined,
  type LinkCall,
  type ResultOf,
} from './link-rpc.ts';

export interface OwnerLinkOptions {
  readonly env: Env;
  readonly network: Network;
  /** Where the owner's `SessionLinks` listens. */
  readonly address: string;
  readonly clusterId: string;
  /** The id of this process. */
  readonly nodeId: number;
  /** Called when the owner has ended, or has closed the link. The process must not serve any further request. */
  onClose(): void;
}

/** The connection of a session process to its owner. See `SessionLinks` for the other end. */
export class OwnerLink implements ShardCalls {
  /** Runs between the response of a shard and its delivery, so that the caller finds the state that the response reflects. */
  catchUp: () => Awaitable<void> = () => {};
  /** `reads` ask for keys that the mirror cannot read itself, and `calls` are all others. */
  readonly counts = { calls: 0, reads: 0 };
  readonly engine: OwnerCalls = {
    get: (base, keys) => this.#call('get', { base, keys }),
    scan: (base, request) => this.#call('scan', { base, request }),
    approximateSize: (range) => this.#call('approximateSize', range),
    inspect: (file) => this.#call('inspect', file),
    releaseBase: (base) => this.#tell('releaseBase', base),
    reachSegment: (segment) => this.#tell('reachSegment', segment),
    trim: (region, gte, lt) => this.#tell('trim', { region, gte, lt }),
  };
  readonly #channel: ShardChannel;
  #heartbeat: TimerHandle | undefined;
  #isClosed = false;

  private constructor(channel: ShardChannel, { env, onClose }: OwnerLinkOptions) {
    const beat = (): void => {
      this.#heartbeat = env.timers.after(heartbeatMs, beat);
      channel.call('heartbeat', emptyBytes).catch(() => undefined);
    };
    this.#channel = channel;
    beat();
    channel.onClose(() => {
      this.#heartbeat?.cancel();
      if (!this.#isClosed) onClose();
    });
  }

  /** @throws CONNECTION_FAILED */
  static async open(options: OwnerLinkOptions): Promise<OwnerLink> {
    const { env, network, address, clusterId, nodeId } = options;
    const identity = { nodeId, clusterId, role: 'session' };
    const connection = await network.connect(address);
    return new OwnerLink(
      await openChannel(connection, { env, identity, limits: linkLimits }),
      options,
    );
  }

  /** Makes the owner keep a feed and a base for this process. */
  join(): Promise<Joined> {
    return this.#call('join', undefined);
  }

  /** Calls `SessionLinksOptions.answer`. The request and its result travel as JSON. */
  ask(request: unknown): Promise<unknown> {
    return this.#call('ask', request);
  }

  /** A call has no deadline, as in a single process, because the link cannot lose it. */
  async callShard(_node: number, shard: number, body: Uint8Array): Promise<Uint8Array> {
    this.counts.calls++;
    try {
      return await this.#channel.call(shardCall, toShard(shard, body));
    } finally {
      const applying = this.catchUp();
      if (applying !== undefined) await applying;
    }
  }

  async *streamShard(_node: number, shard: number, body: Uint8Array): AsyncGenerator<Uint8Array> {
    this.counts.calls++;
    for await (const chunk of this.#channel.stream(shardStream, toShard(shard, body))) {
      await this.catchUp();
      yield chunk;
    }
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#channel.close();
  }

  async #call<Name extends LinkCall>(
    name: Name,
    argument: ArgumentOf<Name>,
  ): Promise<ResultOf<Name>> {
    const [request, response] = linkCalls[name];
    this.counts[name === 'get' || name === 'scan' ? 'reads' : 'calls']++;
    return c.decode(response, await this.#channel.call(name, c.encode(request, argument)));
  }

  /** These calls fail only with the link, and the owner then releases everything anyway. */
  #tell<Name extends LinkCall>(name: Name, argument: ArgumentOf<Name>): void {
    this.#call(name, argument).catch(() => undefined);
  }
}
