import type { NodeReport } from '@themisdb/cluster';

/** The part of a sharded node that request handlers use. */
export interface ShardingStatus {
  /** Records request latencies for the node's report. */
  readonly latencies: { note(startMs: number, endMs: number): void };
  /** Returns the status fields that only the nodes of a sharded cluster have. */
  report(): NodeReport & { readonly shard_count: number };
}
