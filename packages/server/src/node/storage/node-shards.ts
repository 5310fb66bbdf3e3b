import { Cancellation, type Disk } from '@themisdb/base';
import { firstMembers } from '@themisdb/cluster';
import type { NodeReplicas, Replica, ReplicaOptions } from '@themisdb/replication';
import { equalArcs } from '@themisdb/sharding';
import { mustNotShrink, readShardList, writeShardList, type ShardList } from './shard-list.ts';

export interface NodeShardsOptions {
  /** Undefined with the memory engine. */
  readonly disk: Disk | undefined;
  /** The configured number of shards. */
  readonly wanted: number | undefined;
  /** Undefined on a standalone node. */
  readonly member: ShardMember | undefined;
}

export interface ShardMember {
  readonly nodeId: number;
  /** The initial members of a new cluster; empty on a node that is waiting to join. */
  readonly members: readonly number[];
  /** The number of replicas of each shard, if there are several shards. Default: one on every member. */
  readonly replicas?: number | undefined;
  /** All other nodes, including non-members. Damaged state is fetched from one of them. */
  readonly peers: readonly number[];
  /** Whether to open even a single shard in sharded mode, so that shards can be added without a restart. */
  readonly grows?: boolean | undefined;
}

/** Tracks the shards of a node and opens its replica of each. */
export class NodeShards {
  readonly replicas: Map<number, Replica> = new Map<number, Replica>();
  /** False for a single-shard database that needs a restart to add shards. */
  readonly isSharded: boolean;
  readonly #options: NodeShardsOptions;
  /** The minimum number of shards after `open`. */
  readonly #count: number;
  #list: ShardList;
  #open!: (options: ReplicaOptions) => Promise<Replica>;

  private constructor(options: NodeShardsOptions, kept: ShardList | undefined, isNew: boolean) {
    const { wanted = 1, member } = options;
    this.#options = options;
    this.isSharded = kept !== undefined || wanted > 1 || member?.grows === true;
    this.#list = kept ?? this.#firstList(isNew ? wanted : 1);
    if (!isNew && kept === undefined) this.#list = { ...this.#list, first: 1 };
    // In a sharded cluster only the manager adds shards, so that all nodes agree on their initial voters.
    this.#count = kept !== undefined && member !== undefined ? 0 : wanted;
  }

  /**
   * Reads the shard list, or creates it in a new folder. The caller must hold the folder's lock and must
   * not have opened the log yet.
   *
   * @throws CONFIG_INVALID, FORMAT_UNKNOWN
   */
  static async find(options: NodeShardsOptions): Promise<NodeShards> {
    const { disk, wanted } = options;
    // The log is created after the shard list, so a folder without a log counts as new even if it has a
    // list.
    const isNew = disk === undefined || !(await disk.exists('log'));
    const kept = isNew ? undefined : await readShardList(disk);
    if (kept !== undefined) mustNotShrink(kept, wanted);
    const shards = new NodeShards(options, kept, isNew);
    if (isNew) await shards.#saveList();
    return shards;
  }

  /** The number of shards with which the cluster was created; undefined on a node that joined later. */
  get first(): number | undefined {
    return this.#list.first || undefined;
  }

  /** Opens all replicas. If one fails to open, the others are closed again. */
  async open(host: NodeReplicas, shared: ReplicaOptions): Promise<void> {
    const map = this.first === undefined ? undefined : equalArcs(this.first);
    this.#open = (options) =>
      host.open({ ...shared, initialRanges: map?.rangesOf(options.shard!) ?? [], ...options });
    await this.#openListed(shared.rebuild === true);
    // The membership may have changed since the configuration was written.
    const { members } = this.replicas.get(1)!.status();
    const voters = members.filter(({ isVoter }) => isVoter).map(({ nodeId }) => nodeId);
    while (this.#list.initialVoters.length < this.#count) this.#list = this.#withShard(voters);
    if (this.isSharded) await this.#saveList();
    await this.#openListed(false);
  }

  /** Opens the next shard. */
  async add(initialVoters: readonly number[]): Promise<Replica> {
    const shard = this.replicas.size + 1;
    if (this.#list.initialVoters.length < shard) this.#list = this.#withShard(initialVoters);
    await this.#saveList();
    const members = this.#list.initialVoters[shard - 1];
    const replica = await this.#open({ shard, members, rebuild: false });
    this.replicas.set(shard, replica);
    return replica;
  }

  #firstList(count: number): ShardList {
    const { members = [1], replicas = Infinity } = this.#options.member ?? {};
    const initialVoters = Array.from({ length: count }, (_, n) =>
      this.#ifIncluded(firstMembers(members, n + 1, replicas)),
    );
    return { first: members.length === 0 && this.isSharded ? 0 : count, initialVoters };
  }

  #withShard(initialVoters: readonly number[]): ShardList {
    return {
      ...this.#list,
      initialVoters: [...this.#list.initialVoters, this.#ifIncluded(initialVoters)],
    };
  }

  #ifIncluded(initialVoters: readonly number[]): readonly number[] {
    return initialVoters.includes(this.#options.member?.nodeId ?? 1) ? initialVoters : [];
  }

  async #saveList(): Promise<void> {
    const { disk } = this.#options;
    if (disk !== undefined) await writeShardList(disk, this.isSharded ? this.#list : undefined);
  }

  /** Opens the remaining replicas concurrently, so that they share one pass over the log. */
  async #openListed(rebuild: boolean): Promise<void> {
    const { peers } = this.#options.member ?? {};
    const failing = new Cancellation();
    const from = this.replicas.size + 1;
    const opened = await Promise.all(
      this.#list.initialVoters.slice(from - 1).map((initialVoters, n) =>
        this.#open({
          shard: from + n,
          members: initialVoters,
          peers,
          rebuild,
          signal: failing.signal,
        })
          // Abort the others, which might otherwise wait for a peer indefinitely.
          .catch((error: unknown) => failing.abort(error)),
      ),
    );
    for (const [n, replica] of opened.entries()) if (replica) this.replicas.set(from + n, replica);
    if (!failing.signal.aborted) return;
    for (const replica of this.replicas.values()) await replica.close();
    throw failing.signal.reason;
  }
}
