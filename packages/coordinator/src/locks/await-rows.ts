// The waits for rows on which a statement keeps no lock; see `StatementState.awaited`. No guarantee depends on them: a
// statement that does not wait is ordered before the open transaction.

import { retryError } from '@themisdb/protocol';
import type { KeyLock, LockWait, WaitPolicy } from '@themisdb/storage';
import type { KeyText } from '@themisdb/storage/format';
import type { LockModes } from '@themisdb/storage/commit';
import type { TransactionState } from '../transaction/state.ts';
import { viewOf, type DistributedView } from '../read/distributed-view.ts';
import { LockHolder, type LockHolderDeps } from './lock-holder.ts';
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

/**
 * For an optimistic transaction, which waits between two attempts (`queueForLocks`). One that is not retried automatically
 * does not wait, but under snapshot isolation it fails if one of the rows has changed.
 *
 * @param queued The locks for which this attempt has waited.
 * @throws WRITE_CONFLICT if one of the rows is locked.
 */
export async function mustNotBeLocked(
  deps: LockHolderDeps,
  state: TransactionState,
  rows: Rows,
  queued: LockHolder | undefined,
): Promise<void> {
  const { attempt, isolation, signal } = state.options;
  if (attempt === undefined && isolation !== 'snapshot') return;
  const holder = new LockHolder(deps, { isRestartable: true, session: queued?.session });
  const view = viewOf(state.reads.snapshot);
  try {
    if (attempt === undefined)
      return await awaitUnchangedRows(holder, view, rows, { policy: 'skip locked' });
    const refused = await findLocked(holder, view, rows, { signal: signal?.() });
    if (refused === undefined) return;
    state.lockedKey = refused.key;
    state.statements.awaitAll(rows);
    throw retryError('row locked', 'an SQL transaction has locked a row that the statement uses');
  } catch (error) {
    await view.recover(error);
    throw error;
  } finally {
    holder.close();
  }
}

/** Takes the locks that are free, until a shard refuses one. Returns that key, and all locks of its shard. */
async function findLocked(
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
