// A statement usually locks after it has run, so a wait for a table lock would come after it has drawn its sequence values.
// It waits in advance if this node sees the lock. No guarantee depends on that.

import { shownNameOf } from '@themisdb/catalog';
import type { Awaitable } from '@themisdb/base';
import { retryError } from '@themisdb/protocol';
import type { ShardStore, WriteEvent } from '@themisdb/storage';
import { optimisticTableConflicts } from '@themisdb/storage/commit';
import { tableKey } from '@themisdb/storage/participant';
import { type TransactionState } from '../state.ts';

/** Waits for the locks on tables that a statement is about to write. @throws WRITE_CONFLICT if it has to start again. */
export function awaitTables(
  state: TransactionState,
  writes: readonly WriteEvent[],
): Awaitable<void> {
  const leader = anyLeader(state.deps.replicas);
  if (leader === undefined || leader.locks.isEmpty) return;
  const { locks, heldTables, options } = state;
  for (const { collection } of writes) {
    const key = tableKey(leader.keys, collection.id);
    if (locks !== undefined) {
      if (locks.rows.isLockedOut(collection.id, leader.keys.shard, key))
        return locks.rows.awaitTable(collection, leader.keys.shard, key);
    } else if (
      options.isAutocommit === true &&
      options.attempt === 1 &&
      heldTables === undefined &&
      leader.locks.isHeldByOther(key, optimisticTableConflicts, undefined)
    ) {
      // The next attempt queues for this key.
      state.lockedKey = key;
      throw retryError(
        'table locked',
        `an SQL transaction has locked "${shownNameOf(collection)}"; run the statement again`,
      );
    }
  }
}

/** A schema change locks its table on all shards, so one lock table shows it. A mirror has a copy of its owner's. */
function anyLeader(replicas: ReadonlyMap<number, ShardStore>): ShardStore['context'] | undefined {
  for (const { context } of replicas.values())
    if (context.pipeline.isLeading || context.isMirror) return context;
  return undefined;
}
