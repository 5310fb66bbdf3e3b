import { MemoryBudget, type TimerHandle } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { RaftTransport, Replica } from './contract.ts';
import { makeReplica, noTransport, type ReplicaOptions, type SharedOptions } from './open.ts';
import { LogReader } from './log-reader.ts';
import type { Budgets, RaftReplica } from './replica.ts';
import { defaultTiming, type Timing } from './timing.ts';

export interface NodeReplicasOptions extends SharedOptions {
  /** From 1; never used by another machine. Default 1. */
  readonly nodeId?: number | undefined;
  /** Needed unless the node stays alone. */
  readonly transport?: RaftTransport | undefined;
  readonly timing?: Partial<Timing> | undefined;
}

const mebibyte: number = 1024 * 1024;

/**
 * All replicas of a node. They share its engine, log and transport, and one ticker: heartbeats of all
 * groups leave in the same turn, and the channel sends what belongs to a turn in one write.
 */
export class NodeReplicas {
  readonly #options: NodeReplicasOptions;
  readonly #nodeId: number;
  readonly #transport: RaftTransport;
  readonly #timing: Timing;
  readonly #logReader: LogReader;
  readonly #budgets: Budgets;
  readonly #replicas = new Map<number, RaftReplica>();
  /** Shards that were opened here, or named in the log because they never were. */
  readonly #known = new Set<number>();
  /** Replicas that are to offer their leadership to others, one with each tick. */
  #overloaded: RaftReplica[] = [];
  #tickTimer: TimerHandle | undefined;
  #lastTickMs = 0;

  constructor(options: NodeReplicasOptions) {
    this.#options = options;
    this.#nodeId = options.nodeId ?? 1;
    this.#timing = { ...defaultTiming, ...options.timing };
    this.#transport = options.transport ?? noTransport;
    this.#logReader = new LogReader(options.wal);
    this.#budgets = {
      logCache: new MemoryBudget(options.logCacheBytes ?? 64 * mebibyte),
      pending: new MemoryBudget(options.pendingBytesMax ?? 128 * mebibyte),
      pages: new MemoryBudget(options.pageCacheBytes ?? 512 * mebibyte),
    };
    if (options.transport !== undefined) this.#serve(options.transport);
  }

  /**
   * Opens this node's replica of a shard. One that is alone in its group has applied its whole log, and
   * leads, when this resolves; one with peers serves what it has and takes part in elections from then on.
   *
   * FORMAT_UNKNOWN, LOG_CORRUPT, DATA_CORRUPT, CONFIG_INVALID.
   */
  async open(options: ReplicaOptions = {}): Promise<Replica> {
    const { shard = 1 } = options;
    this.#known.add(shard);
    const host = {
      nodeId: this.#nodeId,
      transport: this.#transport,
      timing: this.#timing,
      logReader: this.#logReader,
      budgets: this.#budgets,
      onClosed: () => this.#closed(shard),
    };
    const replica = await makeReplica(host, { ...this.#options, ...options });
    this.#replicas.set(shard, replica);
    this.#startTicking();
    await replica.start();
    return replica;
  }

  /** The replicas that are open, by shard. */
  get replicas(): ReadonlyMap<number, Replica> {
    return this.#replicas;
  }

  /** Closes all of them; not engine and log. */
  async close(): Promise<void> {
    await Promise.all([...this.#replicas.values()].map((replica) => replica.close()));
  }

  #serve(transport: RaftTransport): void {
    transport.receive = (node, batch) => {
      const replica = this.#replicas.get(batch.shard);
      if (replica === undefined) this.#noteUnknown(node, batch.shard);
      else replica.receive(node, batch);
    };
    transport.peerDown = (node) => {
      for (const replica of this.#replicas.values()) replica.peerDown(node);
    };
    transport.serveSnapshot = (_node, request, signal) => {
      const replica = this.#replicas.get(request.shard);
      if (replica !== undefined) return replica.serveSnapshot(request, signal);
      throw themisError('SNAPSHOT_GONE', {
        message: `node ${this.#nodeId} holds no replica of shard ${request.shard}`,
      });
    };
  }

  /** Nodes that were given different numbers of shards would otherwise lack replicas without a word. */
  #noteUnknown(node: number, shard: number): void {
    if (this.#known.has(shard)) return;
    this.#known.add(shard);
    const message =
      'a peer has a shard that this node lacks: it is just being added, or they were given different numbers';
    this.#options.env.log.write('warn', message, { peer: node, shard });
  }

  #closed(shard: number): void {
    this.#replicas.delete(shard);
    if (this.#replicas.size > 0) return;
    this.#tickTimer?.cancel();
    this.#tickTimer = undefined;
  }

  #startTicking(): void {
    if (this.#tickTimer !== undefined) return;
    this.#lastTickMs = this.#options.env.clock.monotonicMs();
    this.#scheduleTick();
  }

  #scheduleTick(): void {
    const { timers } = this.#options.env;
    this.#tickTimer = timers.after(this.#timing.tickMs, () => this.#tick());
  }

  /**
   * One tick, however late it is: a node that stood still must not take its peers for dead. If it stood still
   * for so long that others may lead, it offers them what it leads: one shard with each tick, so that they
   * do not get all at the same moment.
   */
  #tick(): void {
    const nowMs = this.#options.env.clock.monotonicMs();
    const lastMs = this.#lastTickMs;
    this.#lastTickMs = nowMs;
    const hasStalled = nowMs - lastMs > this.#timing.electionMs;
    const replicas = [...this.#replicas.values()];
    if (hasStalled) this.#overloaded = replicas.filter(({ isElected }) => isElected);
    this.#overloaded.shift()?.handOverAfterStall(hasStalled ? lastMs : nowMs);
    for (const replica of replicas) replica.tick(nowMs, hasStalled);
    this.#scheduleTick();
  }
}
