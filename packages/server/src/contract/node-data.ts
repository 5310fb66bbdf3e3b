import type { ClusterVersion } from '@themisdb/base';
import type { ClusterClock } from '@themisdb/cluster';
import type { DatabaseDeps } from '@themisdb/database';
import type { KvStats, Mirrors } from '@themisdb/kv';
import type { Replica } from '@themisdb/replication';
import type { ShardMap } from '@themisdb/sharding';
import type { Coordinator } from '@themisdb/coordinator';
import type { WalStats } from '@themisdb/wal';
import type { IntegrityBody } from '@themisdb/protocol';

/** The open data of this node: the components of the database, its replicas and statistics. */
export interface NodeData extends DatabaseDeps {
  /** Cluster time; the same object as `env.clock`. */
  readonly clock: ClusterClock;
  /**
   * This node's replicas, by shard number. On a standalone node, each is a single-member
   * Raft group.
   */
  readonly shards: ReadonlyMap<number, Replica>;
  /** The cluster version; the same object as `env.clusterVersion`. See `FolderVersion`. */
  readonly version: ClusterVersion & {
    require(version: number): Promise<void>;
    activate(version: number | undefined): Promise<void>;
  };
  /** Present in a node that has session processes. */
  readonly mirrors?: Mirrors | undefined;
  /** Present in a session process. It must be called after any input, and before that input is acted on. */
  readonly catchUp?: (() => Promise<void> | undefined) | undefined;
  /** The number of shards with which the database was created. */
  readonly firstShardCount: number;
  /** See `DiskReserve`. Undefined unless the data is on a real disk. */
  readonly reserve: { readonly isReached: boolean; readonly bytes: number } | undefined;
  /** See `DiskHealth`. */
  readonly diskHealth: {
    readonly stall: string | undefined;
    readonly syncMs: number | undefined;
    probeWhile(isWanted: () => boolean): void;
    onStall(listener: () => void): void;
  };
  /** See `Integrity`. */
  readonly integrity: { status(): IntegrityBody; scrub(): void };
  /** The replica of shard 1. */
  readonly replica: Replica;
  /** This node's latest copy of the shard map, which assigns each range of the hash ring to a shard. */
  readonly shardMap: ShardMap;
  /** The number of shards known to this node, including those of which it has no replica. */
  readonly shardCount: number;
  /**
   * Adds a shard whose Raft group starts with the given voters. Returns the local replica if this node
   * is a voter.
   */
  addShard(initialVoters: readonly number[]): Promise<Replica | undefined>;
  /**
   * Allows existing shards to add this node as a member from now on, and calls `listener` with each new
   * replica.
   */
  acceptJoins(listener: (shard: number, replica: Replica) => void): void;
  /** The same object as `store`. */
  readonly coordinator: Coordinator;
  /** Whether a manager places the replicas and can add shards. */
  readonly isManaged: boolean;
  /** Sets `isManaged` durably. */
  makeManaged(): Promise<void>;
  /** Rewrites the files of the log and of the engine without the data that has been deleted. It waits for earlier reads to end. */
  purgeFiles(signal: AbortSignal): Promise<void>;
  readonly stats: { engine(): KvStats; wal(): WalStats; isCompactionPending(): Promise<boolean> };
}

/** Asks a node to purge what a namespace has dropped or rewritten until a time, or what some erasures have removed. */
export type PurgeOrder = { readonly id: string } & (
  | { readonly kind: 'dropped'; readonly namespace: string; readonly untilMs: number }
  | { readonly kind: 'history' | 'files'; readonly erasures: readonly string[] }
);
