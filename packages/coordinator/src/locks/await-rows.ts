// The waits for rows on which a statement keeps no lock; see `StatementState.awaited`. No guarantee depends on them: a
// statement that does not wait is ordered before the open transaction.

import type { KeyLock, LockWait, WaitPolicy } from '@themisdb/storage';
import type { KeyText } from '@themisdb/storage/format';
import type { LockModes } from '@themisdb/storage/commit';
import type { DistributedView } from '../read/distributed-view.ts';
import type { LockHolder } from './lock-holder.ts';
import { restart } from './restart.ts';
import { WantedLocks } from './row-locks.ts';

type Rows = ReadonlyMap<KeyText, LockModes>;

/** For a statement at READ COMMITTED. @throws WRITE_CONFLICT after it has waited for one of the rows. */
export async function awaitRows(
  holder: LockHolder,
  view: DistributedView,
  rows: Rows,
  wait: LockWait,
): Promise<void> {
  const { mark } = holder;
  try {
    const refused = await findLocked(holder, view, rows, wait);
    if (refused === undefined) return;
    await holder.acquire(refused.shard, refused.locks, wait);
    throw restart('row changed');
  } catch (error) {
    await view.recover(error);
    throw error;
  } finally {
    holder.releaseTo(mark);
  }
}

/**
 * For a statement above READ COMMITTED. Its snapshot can be old, so a row that is in its way may be gone by now.
 * @throws WRITE_CONFLICT if one of the rows has changed since the snapshot.
 */
export async function awaitUnchangedRows(
  holder: LockHolder,
  view: DistributedView,
  rows: Rows,
  wait: LockWait & { readonly policy?: WaitPolicy },
): Promise<void> {
  const { mark } = holder;
  try {
    for (const { shard, locks } of locksOnReadShards(view, rows)) {
      const { status } = await holder.acquire(shard, locks, { ...wait, since: view.since(shard) });
      if (status === 'changed') throw restart('row changed');
    }
  } catch (error) {
    await view.recover(error);
    throw error;
  } finally {
    holder.releaseTo(mark);
  }
}

/** Takes the locks that are free, until a shard refuses one. Returns that key, and all locks of its shard. */
export async function findLocked(
  holder: LockHolder,
  view: DistributedView,
  rows: Rows,
  wait: LockWait,
): Promise<{ key: KeyText; shard: number; locks: readonly KeyLock[] } | undefined> {
  for (const { shard, locks } of locksOnReadShards(view, rows)) {
    const how = { ...wait, since: view.since(shard), policy: 'skip locked' } as const;
    const key = (await holder.acquire(shard, locks, how)).skipped.at(-1);
    if (key !== undefined) return { key, shard, locks };
  }
  return undefined;
}

function locksOnReadShards(view: DistributedView, rows: Rows): ReturnType<WantedLocks['byShard']> {
  const wanted = new WantedLocks();
  wanted.addAll(rows);
  return wanted.byShard(view).filter(({ shard }) => view.hasRead(shard));
}
