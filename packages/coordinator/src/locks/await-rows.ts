// The waits for rows on which a statement keeps no lock; see `StatementState.awaited`. A statement that does not wait is
// ordered before the open transaction.

import type { KeyLock, LockWait, WaitPolicy } from '@themisdb/storage';
import { textOnShard, virtualShard, type KeyText } from '@themisdb/storage/format';
import type { LockModes } from '@themisdb/storage/commit';
import type { DistributedView } from '../read/distributed-view.ts';
import type { LockHolder } from './lock-holder.ts';
import { restart } from '../read/restart.ts';
import { WantedLocks } from './row-locks.ts';

type Rows = ReadonlyMap<KeyText, LockModes>;

/**
 * For a statement at READ COMMITTED. Returns whether one of the rows has changed since the snapshot.
 * @throws WRITE_CONFLICT after it has waited for one of the rows.
 */
export async function awaitRows(
  holder: LockHolder,
  view: DistributedView,
  rows: Rows,
  wait: LockWait,
): Promise<boolean> {
  const { mark } = holder;
  try {
    const { refused, isChanged } = await probeRows(holder, view, rows, wait);
    if (refused === undefined) return isChanged;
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

interface Probe {
  /** The key whose lock was not free, and all locks of its shard. */
  readonly refused?: {
    readonly key: KeyText;
    readonly shard: number;
    readonly locks: readonly KeyLock[];
  };
  /** Whether one of the rows that were locked has changed since the snapshot. */
  readonly isChanged: boolean;
}

/** Takes the locks that are free, until a shard refuses one. */
export async function probeRows(
  holder: LockHolder,
  view: DistributedView,
  rows: Rows,
  wait: LockWait,
): Promise<Probe> {
  let isChanged = false;
  for (const { shard, locks } of locksOnReadShards(view, rows)) {
    const how = { ...wait, since: view.since(shard), policy: 'skip locked' } as const;
    const { status, skipped } = await holder.acquire(shard, locks, how);
    isChanged ||= status === 'changed';
    const key = skipped.at(-1);
    if (key !== undefined) return { refused: { key, shard, locks }, isChanged };
  }
  return { isChanged };
}

export function rowsNotHeld(holder: LockHolder, view: DistributedView, rows: Rows): Rows {
  const rest = new Map(rows);
  for (const { shard, locks } of locksOnReadShards(view, rows))
    for (const { key, modes } of locks)
      if (holder.holds(shard, key, modes)) rest.delete(textOnShard(key, virtualShard));
  return rest;
}

function locksOnReadShards(view: DistributedView, rows: Rows): ReturnType<WantedLocks['byShard']> {
  const wanted = new WantedLocks();
  wanted.addAll(rows);
  return wanted.byShard(view).filter(({ shard }) => view.hasRead(shard));
}
