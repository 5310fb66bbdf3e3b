import { makeMemoryEngine, type KvEngine, type MemoryEngine } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { loadTokenHash } from '@themisdb/sharding';
import { makeSimEnv, SimScheduler, type SimEnv } from '@themisdb/testing';
import { openWal, type Wal } from '@themisdb/wal';
import type {
  RaftBatch,
  RaftReceiver,
  RaftTransport,
  Replica,
  SnapshotRequest,
} from '../contract/contract.ts';
import { decodeFrame, encodeFrame, type RaftFrame } from '../transport/message-codec.ts';
import { NodeReplicas, type NodeReplicasOptions } from '../node-replicas.ts';
import { type ReplicaOptions, noReceiver } from '../open.ts';

// Compiling WebAssembly takes real time, which simulated time does not wait for.
await loadTokenHash();

export type SimOptions = Partial<NodeReplicasOptions & Omit<ReplicaOptions, 'shard'>> & {
  /** The shards to open, which must include shard 1. Default `[1]`. */
  readonly shards?: readonly number[];
};

/** One simulated node. `replica` is undefined while the node is down. */
export interface SimMember {
  readonly id: number;
  readonly env: SimEnv;
  engine: KvEngine;
  wal: Wal | undefined;
  /** All replicas of the node. */
  node: NodeReplicas | undefined;
  /** The replica of shard 1. */
  replica: Replica | undefined;
}

/**
 * A Raft group in virtual time. The network delivers encoded messages after about a millisecond, in any
 * order, unless it is partitioned.
 */
export class SimGroup {
  readonly scheduler = new SimScheduler();
  readonly members = new Map<number, SimMember>();
  /** The number of upcoming snapshot fetches to interrupt. */
  breakSnapshots = 0;
  /** The number of chunks, including the header, that arrive before an interruption. */
  chunksBeforeBreak = 1;
  onSend: (from: number, batch: RaftBatch, to: number) => void = () => {};
  /** Decides whether a batch is lost. */
  loses: (from: number, batch: RaftBatch, to: number) => boolean = () => false;
  /** The number of node heartbeats sent so far. */
  nodeHeartbeats = 0;
  onFetch: (to: number, request: SnapshotRequest) => void = () => {};
  /** Called for each delivered snapshot chunk. */
  onChunk: (to: number, bytes: Uint8Array) => void = () => {};
  readonly #cut = new Set<string>();
  /** When each node's event loop stall ends. */
  readonly #stalledToMs = new Map<number, number>();
  #wiped = 0;
  readonly #sent = new Map<number, number>();
  readonly #options: SimOptions;
  readonly #seed: number;

  constructor(seed: number, options: SimOptions = {}) {
    this.#seed = seed;
    this.#options = options;
  }

  run<T>(task: () => Promise<T>): Promise<T> {
    return this.scheduler.run(task, { virtualMsMax: 3_600_000 });
  }

  async start(ids: readonly number[]): Promise<void> {
    for (const id of ids) await this.open(id, ids);
  }

  /** Starts a node, or restarts it on its surviving data. */
  async open(
    id: number,
    first: readonly number[] = [],
    options: SimOptions = {},
  ): Promise<Replica> {
    let member = this.members.get(id);
    if (member === undefined) {
      const seed = this.#seed * 1000 + 10 * this.#wiped + id;
      const env = makeSimEnv(seed, { scheduler: this.scheduler });
      this.#letStall(id, env);
      const engine = makeMemoryEngine({ crashable: true });
      member = { id, env, engine, wal: undefined, node: undefined, replica: undefined };
      this.members.set(id, member);
    }
    const { env, engine } = member;
    const transport = this.#transport(member);

    member.wal = await openWal(env, { directory: 'wal', segmentBytes: 64 * 1024 });
    const all = {
      env,
      engine,
      wal: member.wal,
      nodeId: id,
      members: first,
      transport,
      snapshotBytesPerSecond: Number.POSITIVE_INFINITY,
      ...this.#options,
      ...options,
    };
    const node = new NodeReplicas(all);
    member.node = node;
    const shards = options.shards ?? this.#options.shards ?? [1];
    await Promise.all(shards.map((shard) => node.open({ ...all, shard })));
    member.replica = node.replicas.get(1);
    return member.replica!;
  }

  member(id: number): SimMember {
    return this.members.get(id)!;
  }

  receiver(id: number): RaftReceiver {
    return this.#receivers.get(id) ?? noReceiver;
  }

  replica(id: number, shard = 1): Replica {
    return this.member(id).node!.replicas.get(shard)!;
  }

  messagesFrom(id: number): number {
    return this.#sent.get(id) ?? 0;
  }

  /** Shuts a node down gracefully. */
  async stop(id: number): Promise<void> {
    const member = this.member(id);
    const { node, wal } = member;
    await node!.close();
    await wal!.close();
    member.replica = member.wal = member.node = undefined;
  }

  /**
   * Simulates a power failure: some unsynced bytes are lost, and the engine rolls back to an earlier
   * batch.
   */
  crash(id: number): void {
    const member = this.member(id);
    member.env.crash();
    member.engine = (member.engine as MemoryEngine).crash(member.env.prng);
    member.replica = member.wal = member.node = undefined;
  }

  /** Delays each of the node's engine writes by `ms` from now on. */
  slowDown(id: number, ms: number): void {
    const { engine } = this.member(id);
    const write = engine.write.bind(engine);
    engine.write = async (batch) => {
      await this.sleep(ms);
      return write(batch);
    };
  }

  /**
   * Blocks the node's event loop for `ms`. Afterwards its due timers run first, then the messages that
   * arrived.
   */
  stall(id: number, ms: number): void {
    this.#stalledToMs.set(id, this.scheduler.nowMs + ms);
  }

  /** Makes the node's engine writes fail with DISK_FULL for `ms`. */
  fillEngine(id: number, ms: number): void {
    const { engine } = this.member(id);
    const endMs = this.scheduler.nowMs + ms;
    const write = engine.write.bind(engine);
    engine.write = async (batch) => {
      if (this.scheduler.nowMs < endMs) throw themisError('DISK_FULL', { message: 'simulated' });
      return write(batch);
    };
  }

  /** Kills the process but not the machine, so unsynced file writes survive. */
  kill(id: number): void {
    const member = this.member(id);
    member.env.kill();
    member.engine = (member.engine as MemoryEngine).crash(member.env.prng);
    member.replica = member.wal = member.node = undefined;
  }

  /** Empties the engine of a stopped node and leaves its WAL intact. */
  loseEngine(id: number): void {
    this.member(id).engine = makeMemoryEngine({ crashable: true });
  }

  /** Crashes a node and erases its disk. */
  wipe(id: number): void {
    this.crash(id);
    this.#wiped++;
    this.members.delete(id);
  }

  cut(...ids: readonly number[]): void {
    for (const id of ids)
      for (const other of this.members.keys())
        if (!ids.includes(other)) {
          this.#cut.add(`${id}>${other}`);
          this.#cut.add(`${other}>${id}`);
        }
  }

  /** Drops what `from` sends to `to`, but not the reverse. */
  cutOneWay(from: number, to: number): void {
    this.#cut.add(`${from}>${to}`);
  }

  heal(): void {
    this.#cut.clear();
  }

  /** Tells all other nodes that their connection to this one broke. */
  hangUp(id: number): void {
    for (const [other, receiver] of this.#receivers) if (other !== id) receiver.peerDown(id);
  }

  /** Waits for a leader that a quorum confirms. */
  async leader(among?: readonly number[], shard = 1): Promise<Replica> {
    for (;;) {
      for (const { id, node } of this.members.values()) {
        const replica = node?.replicas.get(shard);
        if (replica === undefined || among?.includes(id) === false) continue;
        if (replica.status().role === 'leader') {
          const mode = { type: 'strong' } as const;
          const isLeading = await Promise.resolve(
            replica.awaitReadable(mode, { timeoutMs: 500 }),
          ).then(
            () => replica.status().role === 'leader',
            () => false,
          );
          if (isLeading) return replica;
        }
      }
      await this.sleep(20);
    }
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.scheduler.at(ms, resolve));
  }

  async until(isDone: () => boolean): Promise<void> {
    while (!isDone()) await this.sleep(10);
  }

  #transport(member: SimMember): RaftTransport {
    const { id, env } = member;
    const carry = (to: number, frame: RaftFrame): void => {
      const bytes = encodeFrame(frame);
      this.#deliver(to, 0.2 + env.prng.float() * 1.5, () => {
        if (this.#cut.has(`${id}>${to}`) || this.members.get(to)?.replica === undefined) return;
        const { batches, heartbeat } = decodeFrame(bytes);
        for (const batch of batches) this.receiver(to).receive(id, batch);
        if (heartbeat !== undefined) this.receiver(to).receiveHeartbeat(id, heartbeat);
      });
    };
    return {
      listen: (receiver) => void this.#receivers.set(id, receiver),
      send: (to: number, batch: RaftBatch) => {
        this.onSend(id, batch, to);
        this.#sent.set(id, this.messagesFrom(id) + batch.messages.length);
        if (!this.loses(id, batch, to)) carry(to, { batches: [batch] });
      },
      sendHeartbeat: (to, heartbeat) => {
        if (this.withoutNodeHeartbeats.has(id)) return;
        this.nodeHeartbeats++;
        carry(to, { batches: [], heartbeat });
      },
      fetchSnapshot: (from, request, signal) => this.#streamSnapshot(id, from, request, signal),
    };
  }

  /** The nodes whose node heartbeats are lost. */
  readonly withoutNodeHeartbeats: Set<number> = new Set<number>();
  readonly #receivers = new Map<number, RaftReceiver>();

  #stalledMs(id: number): number {
    return Math.max(0, (this.#stalledToMs.get(id) ?? 0) - this.scheduler.nowMs);
  }

  /** Defers timers during a stall. They run before messages, as in a real event loop. */
  #letStall(id: number, { timers }: SimEnv): void {
    const after = timers.after.bind(timers);
    timers.after = (delayMs, run) => {
      let handle = after(delayMs, () => {
        const leftMs = this.#stalledMs(id);
        if (leftMs > 0) handle = after(leftMs, run);
        else run();
      });
      return { cancel: () => handle.cancel() };
    };
  }

  #deliver(to: number, delayMs: number, run: () => void): void {
    this.scheduler.at(delayMs, () => {
      const leftMs = this.#stalledMs(to);
      if (leftMs > 0) this.scheduler.at(leftMs + 0.01, run);
      else run();
    });
  }

  async *#streamSnapshot(
    to: number,
    from: number,
    request: Parameters<RaftTransport['fetchSnapshot']>[1],
    signal: AbortSignal,
  ): AsyncIterable<Uint8Array> {
    const source = this.receiver(from);
    this.onFetch(to, request);
    let chunks = 0;
    for await (const chunk of source.serveSnapshot(to, request, signal)) {
      await this.sleep(1);
      if (this.breakSnapshots > 0 && ++chunks > this.chunksBeforeBreak) {
        this.breakSnapshots--;
        throw new Error('the connection broke');
      }
      if (this.#cut.has(`${from}>${to}`) || this.members.get(from)?.replica === undefined)
        throw new Error('the connection broke');
      this.onChunk(to, chunk);
      yield chunk;
    }
  }
}
