import { Cancellation, type Disk } from '@themisdb/base';
import { firstMembers } from '@themisdb/cluster';
import type { NodeReplicas, Replica, ReplicaOptions } from '@themisdb/replication';
import { mustNotShrink, readShardList, writeShardList, type ShardList } from './shard-count.ts';

export interface NodeShardsOptions {
  /** Undefined for data in memory. */
  readonly disk: Disk | undefined;
  /** The number of shards that the configuration asks for. */
  readonly wanted: number | undefined;
  /** Undefined for a node that runs alone. */
  readonly member: ShardMember | undefined;
}

export interface ShardMember {
  readonly nodeId: number;
  /** The first members of a new cluster; none on a node that waits to be added. */
  readonly members: readonly number[];
  /** How many of the first members hold each of several shards. Default: all. */
  readonly replicas?: number | undefined;
  /** All other nodes, whether members or not. A damaged state is fetched from one of them. */
  readonly peers: readonly number[];
  /** Whether even a single shard is opened so that others can be added while it runs. */
  readonly grows?: boolean | undefined;
}

/** Which shards a node has, and its replica of each. */
export class NodeShards {
  readonly replicas: Map<number, Replica> = new Map<number, Replica>();
  /** False for the single shard of a database that cannot get more without a restart. */
  readonly isSharded: boolean;
  readonly #options: NodeShardsOptions;
  /** The number of shards at the end of `open`. */
  readonly #count: number;
  #list: ShardList;
  #open!: (options: ReplicaOptions) => Promise<Replica>;

  private constructor(options: NodeShardsOptions, kept: ShardList | undefined, isNew: boolean) {
    const { wanted = 1, member } = options;
    this.#options = options;
    this.isSharded = kept !== undefined || wanted > 1 || member?.grows === true;
    this.#list = kept ?? this.#firstList(isNew ? wanted : 1);
    if (!isNew && kept === undefined) this.#list = { ...this.#list, first: 1 };
    // In a sharded cluster the manager adds shards, so that all nodes agree on their first members.
    this.#count = kept !== undefined && member !== undefined ? 0 : wanted;
  }

  /** The caller holds the lock of the folder, and has not opened the log yet. CONFIG_INVALID, FORMAT_UNKNOWN. */
  static async find(options: NodeShardsOptions): Promise<NodeShards> {
    const { disk, wanted } = options;
    // The log is created after this, so a start that got no further has decided nothing.
    const isNew = disk === undefined || !(await disk.exists('log'));
    const kept = isNew ? undefined : await readShardList(disk);
    if (kept !== undefined) mustNotShrink(kept, wanted);
    const shards = new NodeShards(options, kept, isNew);
    if (isNew) await shards.#remember();
    return shards;
  }

  /** The number of shards that had all tokens at first; undefined on a node that came later. */
  get first(): number | undefined {
    return this.#list.first || undefined;
  }

  /** Opens all replicas, or none. */
  async open(host: NodeReplicas, shared: ReplicaOptions): Promise<void> {
    this.#open = (options) => host.open({ ...shared, spans: this.isSharded, ...options });
    await this.#openListed(shared.rebuild === true);
    // A cluster may have other members by now than its configuration says.
    const { members } = this.replicas.get(1)!.status();
    const voters = members.filter(({ isVoter }) => isVoter).map(({ nodeId }) => nodeId);
    while (this.#list.founders.length < this.#count) this.#list = this.#longer(voters);
    if (this.isSharded) await this.#remember();
    await this.#openListed(false);
  }

  /** Opens the next shard. */
  async add(founders: readonly number[]): Promise<Replica> {
    const shard = this.replicas.size + 1;
    if (this.#list.founders.length < shard) this.#list = this.#longer(founders);
    await this.#remember();
    const members = this.#list.founders[shard - 1];
    const replica = await this.#open({ shard, members, rebuild: false });
    this.replicas.set(shard, replica);
    return replica;
  }

  #firstList(count: number): ShardList {
    const { members = [1], replicas = Infinity } = this.#options.member ?? {};
    const founders = Array.from({ length: count }, (_, n) =>
      this.#ifAmong(firstMembers(members, n + 1, replicas)),
    );
    return { first: members.length === 0 && this.isSharded ? 0 : count, founders };
  }

  #longer(founders: readonly number[]): ShardList {
    return { ...this.#list, founders: [...this.#list.founders, this.#ifAmong(founders)] };
  }

  #ifAmong(founders: readonly number[]): readonly number[] {
    return founders.includes(this.#options.member?.nodeId ?? 1) ? founders : [];
  }

  async #remember(): Promise<void> {
    const { disk } = this.#options;
    if (disk !== undefined) await writeShardList(disk, this.isSharded ? this.#list : undefined);
  }

  /** Opens at the same time what is not open yet, so that the shards share one pass over the log. */
  async #openListed(rebuild: boolean): Promise<void> {
    const { peers } = this.#options.member ?? {};
    const failing = new Cancellation();
    const from = this.replicas.size + 1;
    const opened = await Promise.all(
      this.#list.founders.slice(from - 1).map((founders, n) =>
        this.#open({
          shard: from + n,
          members: founders,
          peers,
          rebuild,
          signal: failing.signal,
        })
          // Another one may wait for a peer.
          .catch((error: unknown) => failing.abort(error)),
      ),
    );
    for (const [n, replica] of opened.entries()) if (replica) this.replicas.set(from + n, replica);
    if (!failing.signal.aborted) return;
    for (const replica of this.replicas.values()) await replica.close();
    throw failing.signal.reason;
  }
}
