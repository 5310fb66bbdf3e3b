import { hasCode, orElse } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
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
    catchUp: async (timestamp) =>
      orElse(
        () =>
          replica.awaitReadable(
            timestamp === undefined ? { type: 'strong' } : { type: 'atLeast', timestamp },
            { timeoutMs },
          ),
        (error: unknown) => {
          if (!hasCode(error, 'NO_LEADER')) throw error;
          throw themisError('NO_LEADER', {
            message: `the catalog is on shard 1, where ${error.message}; see themisdb topology. Over HTTP, the consistency eventual reads this node's copy`,
            details: { shard: 1 },
            cause: error,
          });
        },
      ),
  };
}
