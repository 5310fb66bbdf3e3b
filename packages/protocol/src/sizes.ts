/** The response of GET /api/admin/sizes. Rows are exact counts, and bytes are the storage engine's estimates. */
export interface SizesBody {
  /** Largest first. The statistics are those of one replica. */
  readonly collections: readonly CollectionSize[];
  readonly shards: readonly ShardSize[];
  readonly nodes: readonly NodeSize[];
  /** The nodes that did not respond. */
  readonly unreachable: readonly number[];
  /** The shards that no node has measured, and whose share is missing from `collections`. */
  readonly unmeasured: readonly string[];
}

export interface CollectionSize {
  readonly namespace: string;
  readonly name: string;
  /** Such as `shop.items`, if it differs from `name`. */
  readonly sql_name?: string;
  /** For a time series collection, the number of series. */
  readonly rows: number;
  /** The current documents and points. */
  readonly data_bytes: number;
  /** The old versions that `store.historyMs` retains. */
  readonly history_bytes: number;
  readonly indexes: readonly IndexSize[];
}

export interface IndexSize {
  readonly name: string;
  /** Present if it differs from `name`. */
  readonly sql_name?: string;
  readonly bytes: number;
  /** The memory for the latest writes to a full-text or vector index. */
  readonly memory_bytes: number;
}

export interface ShardSize {
  readonly shard_id: string;
  readonly rows: number;
  /** All data of one replica, including the change feed. */
  readonly bytes: number;
}

/** The file system that holds the data folder of a node. */
export interface DiskSpace {
  readonly total_bytes: number;
  readonly free_bytes: number;
  /** The part of the free space that writes of new data may not use. */
  readonly reserved_bytes?: number | undefined;
}

export interface NodeSize {
  readonly id: number;
  readonly replicas: number;
  /** The sum of its replicas. */
  readonly data_bytes: number;
  readonly log_bytes: number;
  /** Absent with the memory engine. */
  readonly disk?: DiskSpace | undefined;
  /** The number of session processes, if the node has any. */
  readonly processes?: number | undefined;
  /** The resident memory of all processes of the node. */
  readonly memory_bytes: number;
  /** Percent of one core during the last seconds. Absent just after the start. */
  readonly cpu?: number | undefined;
}

/** Returns the bytes of a collection on disk, including its history and indexes. */
export function totalBytes({ data_bytes, history_bytes, indexes }: CollectionSize): number {
  return indexes.reduce((sum, { bytes }) => sum + bytes, data_bytes + history_bytes);
}
