import type { Manager, NodeAddress, NodeReport } from '@themisdb/cluster';

/** The part of a sharded node that request handlers use. */
export interface ShardingStatus {
  /** Records request latencies for the node's report. */
  readonly latencies: { note(startMs: number, endMs: number): void };
  /** Returns the status fields that only the nodes of a sharded cluster have. */
  report(): NodeReport & { readonly shard_count: number };
}

/** The steps by which a standalone server becomes a cluster. They have no effect on a node that already is in one. */
export interface ClusterGrowth {
  /** Undefined until the node has a manager. */
  readonly sharded: ShardingStatus | undefined;
  /** Returns the manager, and starts it first if necessary. */
  startManager(): Promise<Manager>;
  /**
   * Called before a node is added to the cluster's list of addresses. Opens this node's port for peer
   * connections, provided that its own address is already known or is the one being registered.
   * @throws MEMBER_CHANGE_REFUSED if the port is in use.
   */
  listenForPeers(registered: NodeAddress): Promise<void>;
}
