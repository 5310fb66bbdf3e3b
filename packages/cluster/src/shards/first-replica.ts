import type { Replica } from '@themisdb/replication';
import type { Timestamp } from '@themisdb/storage';

/** Adapts this node's replica of shard 1 for the coordinator, which reads the catalog from it. */
export function firstReplicaOf(
  replica: Replica,
  timeoutMs: number,
): { readonly isAlone: boolean; catchUp(timestamp?: Timestamp): Promise<void> } {
  return {
    get isAlone() {
      return replica.isAlone;
    },
    catchUp: (timestamp) =>
      replica.awaitReadable(
        timestamp === undefined ? { type: 'strong' } : { type: 'atLeast', timestamp },
        { timeoutMs },
      ),
  };
}
