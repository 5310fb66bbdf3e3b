import { appended, hasCode, tryFromHex } from '@themisdb/base';
import { type KeyLock, type LockWait, keyBytes, keyText } from '@themisdb/storage';
import {
  lockModes,
  modeOfRecord,
  modeOfWrite,
  type LockModes,
  type PendingEntry,
  type PendingRecord,
} from '@themisdb/storage/commit';
import {
  space,
  spaceOf,
  textOnShard,
  tokenOfKey,
  virtualShard,
  type KeyText,
} from '@themisdb/storage/format';
import { type TransactionState } from '../transaction/state.ts';
import { type TransactionView } from '@themisdb/storage/mvcc';
import { areLocksLost, isLockError, LockHolder, type LockHolderDeps } from './lock-holder.ts';
import { excludeWriters, OptimisticTableLocks } from './table-locks.ts';

/** Whether a key needs no lock, only its own, or also an intent lock on the table with this id. */
export type LockScope = 'none' | 'key' | number;

interface ShardLocks {
  readonly shard: number;
  locks: KeyLock[];
  /** The tables that need an intent lock. */
  tables: number[];
}

/** Wanted locks, by keys with the prefix `virtualShard`. */
export class WantedLocks {
  readonly modes: Map<KeyText, LockModes> = new Map();
  hasRemoval = false;

  add(key: KeyText, modes: LockModes): void {
    this.modes.set(key, (this.modes.get(key) ?? 0) | modes);
    this.hasRemoval ||= (modes & lockModes.remove) !== 0;
  }

  addAll(rows: ReadonlyMap<KeyText, LockModes> | undefined): void {
    if (rows !== undefined) for (const [key, modes] of rows) this.add(key, modes);
  }

  addRecord(record: PendingRecord): void {
    this.add(record.text, modeOfRecord(record));
  }

  /** Of the index entries, only unique values need a lock. The lock on their row covers the others. */
  addEntry(entry: PendingEntry): void {
    if (entry.isClaim) this.add(entry.text, modeOfWrite(entry.value === undefined));
  }

  /** Returns the locks by shard. Everything is sorted, so that two statements alone cannot deadlock. */
  byShard(
    view: Pick<TransactionView, 'shardOf'> & { readonly isSole?: boolean },
    scopes?: { scopeOf(key: Uint8Array, modes: LockModes): LockScope },
  ): ShardLocks[] {
    let groups: ShardLocks[] = [];
    for (const text of [...this.modes.keys()].sort()) {
      const key = keyBytes(text);
      const modes = this.modes.get(text)!;
      const scope = scopes?.scopeOf(key, modes) ?? 'key';
      if (scope === 'none') continue;
      const shard = view.isSole === true ? virtualShard : view.shardOf!(tokenOfKey(key)!);
      // Keys begin with their token, so the last group is usually the right one.
      let group = groups.at(-1);
      if (group?.shard !== shard) group = groupOf(groups, shard);
      if (group === undefined)
        groups = appended(groups, (group = { shard, locks: [], tables: [] }));
      group.locks = appended(group.locks, { key: textOnShard(text, shard), modes });
      if (scope !== 'key' && !group.tables.includes(scope))
        group.tables = appended(group.tables, scope);
    }
    return groups.length > 1 ? groups.sort((a, b) => a.shard - b.shard) : groups;
  }
}

function groupOf(groups: readonly ShardLocks[], shard: number): ShardLocks | undefined {
  return groups.find((each) => each.shard === shard);
}

/** Returns the key, with the prefix of its shard, whose lock made a commit fail. */
export function lockedKeyOf(error: unknown): KeyText | undefined {
  const hex = hasCode(error, 'WRITE_CONFLICT') ? error.details['lockedKey'] : undefined;
  return typeof hex === 'string' ? keyText(tryFromHex(hex)!) : undefined;
}

/**
 * How long a transaction that holds some of its locks waits for the others, before it releases all and starts again.
 * The deadlock detector would keep SQL transactions waiting for a second.
 */
const firstTimeoutMs = 50;

/**
 * Makes an optimistic transaction wait for the lock that refused its commit. It queues for that lock and for the
 * rows that it writes, because it would otherwise starve beside pessimistic writers of the same rows. The caller
 * must close the returned holder.
 *
 * @param wanted The rows of earlier attempts, to which those of this one are added.
 */
export async function queueForLocks(
  deps: LockHolderDeps,
  { writes, reads, options, lockedKey, heldTables, statements }: TransactionState,
  wait: LockWait,
  wanted: WantedLocks = new WantedLocks(),
): Promise<LockHolder> {
  const tables = heldTables instanceof OptimisticTableLocks ? [...heldTables.tables] : [];
  if (tables.length === 0) {
    writes.buffer.records.forEach((record) => wanted.addRecord(record));
    writes.buffer.entries.forEach((entry) => wanted.addEntry(entry));
    wanted.addAll(statements.awaited);
  }
  const groups = wanted.byShard(reads.view);
  if (
    lockedKey !== undefined &&
    !groups.some(({ locks }) => locks.some(({ key }) => key === lockedKey))
  ) {
    const bytes = keyBytes(lockedKey);
    const modes = spaceOf(bytes) === space.meta ? lockModes.intent : lockModes['key share'];
    const shard = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
    groups.unshift({ shard, locks: [{ key: lockedKey, modes }], tables: [] });
  }
  const { clock } = deps.env;
  const endMs = clock.monotonicMs() + (options.lockTimeoutMs ?? Infinity);
  const within = (ms: number): LockWait => {
    const timeoutMs = Math.max(1, Math.min(ms, endMs - clock.monotonicMs()));
    return { ...wait, onWait: options.onLockWait, ...(timeoutMs < Infinity && { timeoutMs }) };
  };
  for (let timeoutMs = firstTimeoutMs; ; timeoutMs *= 2) {
    const holder = new LockHolder(deps, { isRestartable: true });
    try {
      for (const id of tables) await excludeWriters(holder, id, within(Infinity));
      for (const { shard, locks } of groups) {
        if (holder.mark === 0) await holder.acquire(shard, locks.slice(0, 1), within(Infinity));
        await holder.acquire(shard, locks, within(timeoutMs));
      }
      return holder;
    } catch (error) {
      holder.close();
      if (isLockError(error, '55P03') && clock.monotonicMs() >= endMs) throw error;
      // Other transactions may lock these rows in the opposite order.
      const mayBeDeadlock = isLockError(error, '55P03') || isLockError(error, '40P01');
      if (mayBeDeadlock) for (const { locks } of groups.reverse()) locks.reverse();
      if (mayBeDeadlock || areLocksLost(error)) continue;
      // The rows have moved, so the next attempt has to find them first.
      if (hasCode(error, 'WRITE_CONFLICT')) return holder;
      throw error;
    }
  }
}
