import { appended, hasCode, tryFromHex } from '@themisdb/base';
import { type KeyLock, keyBytes, keyText } from '@themisdb/storage';
import {
  lockModes,
  modeOfRecord,
  modeOfWrite,
  type LockModes,
  type PendingEntry,
  type PendingRecord,
} from '@themisdb/storage/commit';
import { textOnShard, virtualShard, type KeyText } from '@themisdb/storage/format';
import type { DistributedView } from '../read/distributed-view.ts';

/** Whether a key needs no lock, only its own, or also an intent lock on the table with this id. */
export type LockScope = 'none' | 'key' | number;

export interface ShardLocks {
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
    view: DistributedView,
    scopes?: { scopeOf(key: Uint8Array, modes: LockModes): LockScope },
  ): ShardLocks[] {
    let groups: ShardLocks[] = [];
    for (const text of [...this.modes.keys()].sort()) {
      const key = keyBytes(text);
      const modes = this.modes.get(text)!;
      const scope = scopes?.scopeOf(key, modes) ?? 'key';
      if (scope === 'none') continue;
      const shard = view.shardOfKey(key);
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

/** Rearranges the result of `WantedLocks.byShard` in the order in which the rows were added. A shard can then occur several times. */
export function inOrderOf(wanted: WantedLocks, groups: readonly ShardLocks[]): ShardLocks[] {
  const places = new Map<KeyText, { readonly shard: number; readonly lock: KeyLock }>();
  for (const { shard, locks } of groups)
    for (const lock of locks) places.set(textOnShard(lock.key, virtualShard), { shard, lock });
  const runs: ShardLocks[] = [];
  for (const text of wanted.modes.keys()) {
    const place = places.get(text);
    if (place === undefined) continue;
    if (runs.at(-1)?.shard !== place.shard)
      runs.push({ shard: place.shard, locks: [], tables: [] });
    runs.at(-1)!.locks.push(place.lock);
  }
  return runs;
}

function groupOf(groups: readonly ShardLocks[], shard: number): ShardLocks | undefined {
  return groups.find((each) => each.shard === shard);
}

/** Returns the key, with the prefix of its shard, whose lock made a commit fail. */
export function lockedKeyOf(error: unknown): KeyText | undefined {
  const hex = hasCode(error, 'WRITE_CONFLICT') ? error.details['lockedKey'] : undefined;
  return typeof hex === 'string' ? keyText(tryFromHex(hex)!) : undefined;
}
