/**
 * The shard map: for each range of the hash ring, the shard that owns the range and that shard's leader.
 */
export interface ShardMapResponse {
  /** Equals the header X-Themis-Shard-Map as long as the map is current. */
  readonly version: string;
  /** In ascending order; a range ends where the next begins. */
  readonly ranges: readonly {
    /** The first token, as 16 hexadecimal digits. */
    readonly first: string;
    readonly shard_id: string;
    readonly leader_url?: string | undefined;
  }[];
}
