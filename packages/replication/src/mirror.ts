import type { Awaitable, ByteReader } from '@themisdb/base';
import type { EngineMirror } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import {
  openMachine,
  readLockChange,
  readMirroredEntries,
  type IndexOwner,
  type OpenMachineOptions,
  type ShardStore,
  type StateMachine,
} from '@themisdb/storage';
import type { LogPositions, Replica, ReplicaStatus } from './contract/contract.ts';

/** The log of the notices that concern no shard. See `KvMirrors.announce`. */
export const nodeNotices = 0;

export interface MirrorReplicasOptions {
  readonly mirror: EngineMirror;
  /** The id under which this process is known to the other processes of its node. */
  readonly nodeId: number;
  /** The id of the process that has the replicas, and leads them all. */
  readonly ownerId: number;
  machineOptions(
    shard: number,
  ): Omit<OpenMachineOptions, 'engine' | 'shard'> & { owner: IndexOwner };
  onNodeNotice(notice: ByteReader): void;
  /** Called if the feed cannot be applied. The process must not serve any further request. */
  onFailure(error: unknown): void;
}

/**
 * The replicas of a session process. Each is an ordinary follower without Raft or a log: it applies the entries that the
 * feed of its owner delivers.
 */
export class MirrorReplicas {
  /** By shard number. */
  readonly replicas: Map<number, MirrorReplica> = new Map();
  /** Called with the replica of each shard that the owner adds later, before its first entry is applied. */
  onAdded: ((shard: number, replica: Replica) => void) | undefined;
  readonly #options: MirrorReplicasOptions;

  private constructor(options: MirrorReplicasOptions) {
    this.#options = options;
    options.mirror.onOrigin = (shard, entries) => this.#apply(shard, entries);
    options.mirror.onNotice = (log, notice) => {
      if (log === nodeNotices) options.onNodeNotice(notice);
      else this.replicas.get(log)?.store.context.locks.follow(readLockChange(notice));
    };
    options.mirror.onOtherBatch = (writes) => {
      for (const { store } of this.replicas.values()) store.context.searchIndexes.noteOwner(writes);
    };
  }

  /** @param shardCount A number of shards that the owner had opened before the mirror joined. */
  static async open(options: MirrorReplicasOptions, shardCount: number): Promise<MirrorReplicas> {
    const replicas = new MirrorReplicas(options);
    await replicas.#openUpTo(shardCount);
    return replicas;
  }

  /** Applies every commit that the owner had acknowledged before the call. Returns a promise only if it has to wait. */
  readonly catchUp = (): Promise<void> | undefined => {
    const applying = this.#options.mirror.catchUp();
    return applying instanceof Promise ? applying.catch(this.#fail) : undefined;
  };

  async close(): Promise<void> {
    await Promise.all([...this.replicas.values()].map((replica) => replica.close()));
  }

  readonly #fail = (error: unknown): never => {
    this.#options.onFailure(error);
    throw error;
  };

  #apply(shard: number, entries: ByteReader): Awaitable<void> {
    const replica = this.replicas.get(shard);
    return replica === undefined
      ? this.#openUpTo(shard).then(() => this.#apply(shard, entries))
      : replica.machine.apply(readMirroredEntries(entries));
  }

  async #openUpTo(last: number): Promise<void> {
    const options = this.#options;
    const { engine } = options.mirror;
    for (let shard = this.replicas.size + 1; shard <= last; shard++) {
      const opened = await openMachine({ ...options.machineOptions(shard), engine, shard });
      const replica = new MirrorReplica(opened, options, this.catchUp);
      this.replicas.set(shard, replica);
      this.onAdded?.(shard, replica);
    }
  }
}

/** To the rest of its process, a learner whose leader is the owner. Only the owner can change or repair the group. */
export class MirrorReplica implements Replica {
  readonly nodeId: number;
  readonly store: ShardStore;
  readonly machine: StateMachine;
  readonly isAlone = false;
  readonly isMirror = true;
  readonly leadingTerm: undefined = undefined;
  readonly term = 0;
  readonly hasAppliedCommitted = true;
  readonly receivedShare: undefined = undefined;
  readonly awaitReadable: () => Awaitable<void>;
  readonly #ownerId: number;

  constructor(
    { store, machine }: Pick<MirrorReplica, 'store' | 'machine'>,
    { nodeId, ownerId }: MirrorReplicasOptions,
    catchUp: () => Awaitable<void>,
  ) {
    this.nodeId = nodeId;
    this.store = store;
    this.machine = machine;
    this.awaitReadable = catchUp;
    this.#ownerId = ownerId;
  }

  status(): ReplicaStatus {
    const { index, term } = this.machine.applied;
    return {
      shard: this.store.participant.id,
      nodeId: this.nodeId,
      replicaId: 0,
      role: 'learner',
      term,
      leader: this.#ownerId,
      commitIndex: index,
      appliedIndex: index,
      lastIndex: index,
      firstIndex: index + 1,
      members: [{ nodeId: this.#ownerId, replicaId: 1, isVoter: true }],
      isQuiesced: true,
      isMember: true,
      nextReplica: 2,
      failure: undefined,
      failureCode: undefined,
    };
  }

  logPositions(): LogPositions {
    const { applied } = this.machine;
    return { last: applied, committed: applied };
  }

  isQuorumWith(): boolean {
    return false;
  }

  announceCommit(): void {}

  onRoleChange(): () => void {
    return () => {};
  }

  quarantine(cause: unknown): void {
    this.machine.fail(cause);
  }

  close(): Promise<void> {
    return this.store.close();
  }

  readonly changeMembers: () => Promise<never> = () => this.#refuse();
  readonly forceQuorum: () => Promise<never> = () => this.#refuse();
  readonly transferLeadership: () => Promise<never> = () => this.#refuse();
  readonly offerLeadership: () => Promise<never> = () => this.#refuse();
  readonly discard: () => Promise<never> = () => this.#refuse();
  readonly releaseLog: () => Promise<never> = () => this.#refuse();

  #refuse(): Promise<never> {
    const message = 'a session process has only a mirror of the shard';
    return Promise.reject(
      themisError('NOT_LEADER', { message, details: { leader: this.#ownerId } }),
    );
  }
}
