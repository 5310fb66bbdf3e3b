import { Cancellation, isThemisError, Serial, type Disk, type Log } from '@themisdb/base';
import { firstLearners, firstMembers } from '@themisdb/cluster';
import type { NodeReplicas, Replica, ReplicaOptions } from '@themisdb/replication';
import { catalogShardId, equalArcs } from '@themisdb/sharding';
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
}

/**
 * Tracks the shards of the cluster and opens this node's replicas. The node has a replica of shard 1, of
 * each shard of which it is an initial member, and of each shard that has added it since. Other shards
 * use no memory or disk space on this node.
 */
export class NodeShards {
  readonly replicas: Map<number, Replica> = new Map<number, Replica>();
  /** False for a standalone database with one shard, which has no manager. */
  isSharded: boolean;
  readonly #options: NodeShardsOptions;
  /** The minimum number of shards after `open`. */
  readonly #count: number;
  #list: ShardList;
  #open!: (options: ReplicaOptions) => Promise<Replica>;
  #log!: Log;
  readonly #changes = new Serial();
  /** The shards that have contacted this node and whose local replica is still being opened. */
  readonly #opening = new Set<number>();
  #onJoined: ((shard: number, replica: Replica) => void) | undefined;

  private constructor(options: NodeShardsOptions, kept: ShardList | undefined, isNew: boolean) {
    const { wanted = 1, member } = options;
    this.#options = options;
    this.isSharded = kept !== undefined || wanted > 1 || member !== undefined;
    // A joining node learns the number of shards from the cluster.
    const joins = member?.members.length === 0;
    this.#list = kept ?? this.#firstList(isNew && !joins ? wanted : 1);
    if (!isNew && kept === undefined) this.#list = { ...this.#list, first: 1 };
    // In a sharded cluster only the manager adds shards, so that all nodes agree on their initial voters.
    this.#count = (kept !== undefined && member !== undefined) || (joins && isNew) ? 0 : wanted;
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
    if (kept !== undefined && options.member === undefined) mustNotShrink(kept, wanted);
    const shards = new NodeShards(options, kept, isNew);
    if (isNew) await shards.#saveList();
    return shards;
  }

  /** The number of shards with which the cluster was created; undefined on a node that joined later. */
  get first(): number | undefined {
    return this.#list.first || undefined;
  }

  /** The number of shards that this node knows. */
  get count(): number {
    return this.#list.initialVoters.length;
  }

  /** Opens all replicas. If that fails, the caller must close those in `replicas`. */
  async open(host: NodeReplicas, shared: ReplicaOptions, log: Log): Promise<void> {
    this.#log = log;
    const map = this.first === undefined ? undefined : equalArcs(this.first);
    this.#open = (options) =>
      host.open({ ...shared, initialRanges: map?.rangesOf(options.shard!) ?? [], ...options });
    await this.#openListed(shared.rebuild === true);
    // The membership may have changed since the configuration was written.
    const { members } = this.replicas.get(catalogShardId)!.status();
    const voters = members.filter(({ isVoter }) => isVoter).map(({ nodeId }) => nodeId);
    while (this.#list.initialVoters.length < this.#count) this.#list = this.#withShard(voters);
    if (this.isSharded) await this.#saveList();
    await this.#openListed(false);
  }

  /** Prepares a standalone database with one shard for further shards and nodes. This is permanent. */
  makeSharded(): Promise<void> {
    return this.#changes.run(async () => {
      const { disk } = this.#options;
      if (disk !== undefined) await writeShardList(disk, this.#list);
      this.isSharded = true;
    });
  }

  /** Adds the next shard. Returns its replica if this node is one of the initial voters. */
  add(initialVoters: readonly number[]): Promise<Replica | undefined> {
    return this.#changes.run(async () => {
      const list = this.#withShard(initialVoters);
      const shard = list.initialVoters.length;
      await this.#saveList(list);
      if (this.#holds(shard, list)) await this.#openLater(shard, list);
      this.#list = list;
      return this.replicas.get(shard);
    });
  }

  /**
   * Allows existing shards to add this node as a member from now on. `listener` is called with each
   * replica that is opened as a result.
   */
  acceptJoins(listener: (shard: number, replica: Replica) => void): void {
    this.#onJoined = listener;
  }

  /** Opens the replica of a shard that has added this node. Returns false if the shard is unknown. */
  join(shard: number): boolean {
    if (!(shard >= 1 && shard <= this.count)) return false;
    if (this.#onJoined === undefined || this.#opening.has(shard)) return true;
    this.#opening.add(shard);
    void this.#changes.run(() => this.#join(shard)).finally(() => this.#opening.delete(shard));
    return true;
  }

  /** Waits for replicas that are being opened, and opens no further ones. */
  close(): Promise<void> {
    this.#onJoined = undefined;
    return this.#changes.run(() => Promise.resolve());
  }

  async #join(shard: number): Promise<void> {
    if (this.#onJoined === undefined || this.replicas.has(shard)) return;
    try {
      // Save the list before opening the replica. Otherwise, after a crash, the replica would not be
      // reopened and its log records would never be released.
      const list = { ...this.#list, joined: [...new Set([...this.#list.joined, shard])] };
      await this.#saveList(list);
      this.#list = list;
      const replica = await this.#openLater(shard, list);
      this.#onJoined?.(shard, replica);
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.#log.write('warn', 'could not open a new replica', { shard, reason: error.message });
    }
  }

  async #openLater(shard: number, list: ShardList): Promise<Replica> {
    const members = list.initialVoters[shard - 1];
    const replica = await this.#open({ shard, members, rebuild: false });
    this.replicas.set(shard, replica);
    return replica;
  }

  #holds(shard: number, { initialVoters, joined }: ShardList): boolean {
    return (
      shard === catalogShardId || initialVoters[shard - 1]!.length > 0 || joined.includes(shard)
    );
  }

  #firstList(count: number): ShardList {
    const { members = [1], replicas = Infinity } = this.#options.member ?? {};
    const initialVoters = Array.from({ length: count }, (_, n) =>
      this.#ifIncluded(firstMembers(members, n + 1, replicas)),
    );
    return { first: members.length === 0 && this.isSharded ? 0 : count, initialVoters, joined: [] };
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

  async #saveList(list: ShardList = this.#list): Promise<void> {
    const { disk } = this.#options;
    if (disk !== undefined) await writeShardList(disk, this.isSharded ? list : undefined);
  }

  /** Opens the remaining replicas concurrently, so that they share one pass over the log. */
  async #openListed(rebuild: boolean): Promise<void> {
    const { peers } = this.#options.member ?? {};
    const failing = new Cancellation();
    const listed = this.#list.initialVoters
      .map((initialVoters, n) => ({ shard: n + 1, initialVoters }))
      .filter(({ shard }) => this.#holds(shard, this.#list) && !this.replicas.has(shard));
    const opened = await Promise.all(
      listed.map(({ shard, initialVoters }) =>
        this.#open({
          shard,
          members: initialVoters,
          learners: shard === catalogShardId ? firstLearners(initialVoters) : [],
          peers,
          rebuild,
          signal: failing.signal,
        })
          // Abort the others, which might otherwise wait for a peer indefinitely.
          .catch((error: unknown) => failing.abort(error)),
      ),
    );
    for (const [n, replica] of opened.entries())
      if (replica) this.replicas.set(listed[n]!.shard, replica);
    if (failing.signal.aborted) throw failing.signal.reason;
  }
}
