/** A shard that has lost its majority, in the response of POST /api/admin/recover. */
export interface RecoveredShard {
  readonly shard_id: string;
  /** The nodes of its voters before the recovery, and those among them that are not lost. */
  readonly voters: readonly number[];
  readonly survivors: readonly number[];
  /** The node from whose log the shard continues. */
  readonly source: number;
  /** The time of the newest write that this node is known to have. Later writes may be lost. */
  readonly last_write_ms: number;
}
