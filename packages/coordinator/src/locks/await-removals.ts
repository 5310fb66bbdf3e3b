// Implements the wait of `Transaction.noteConflictingRow`. No guarantee depends on it: a statement that does not wait is
// ordered before the open transaction.

import type { LockWait } from '@themisdb/storage';
import { lockModes, type KeyText, type TransactionState } from '@themisdb/storage/internal';
import { viewOf, type DistributedView } from '../read/distributed-view.ts';
import { LockHolder, type LockHolderDeps } from './lock-holder.ts';
import { restart } from './restart.ts';
import { WantedLocks } from './row-locks.ts';

/** @throws WRITE_CONFLICT after it has waited for a transaction that had removed one of the keys. */
export async function awaitRemovals(
  holder: LockHolder,
  view: DistributedView,
  keys: readonly KeyText[],
  wait: LockWait,
): Promise<void> {
  const wanted = new WantedLocks();
  for (const key of keys) wanted.add(key, lockModes.probe);
  const { mark } = holder;
  try {
    for (const { shard, locks } of wanted.byShard(view)) {
      if (!view.hasRead(shard)) continue;
      const how = { ...wait, since: view.since(shard) };
      const { skipped } = await holder.acquire(shard, locks, { ...how, policy: 'skip locked' });
      if (skipped.length === 0) continue;
      await holder.acquire(shard, locks, how);
      throw restart('row changed');
    }
  } catch (error) {
    await view.recover(error);
    throw error;
  } finally {
    holder.releaseTo(mark);
  }
}

/** Only the first attempt of an autocommit statement waits. A later one has priority, and would make others wait too. */
export async function awaitRemovalsOptimistically(
  deps: LockHolderDeps,
  state: TransactionState,
  keys: readonly KeyText[],
): Promise<void> {
  const { attempt, signal, onLockWait: onWait } = state.options;
  if (attempt !== 1) return;
  const holder = new LockHolder(deps, { isRestartable: true });
  try {
    await awaitRemovals(holder, viewOf(state.snapshot()), keys, { signal: signal?.(), onWait });
  } finally {
    holder.close();
  }
}
