import type { Awaitable, Env, TimerHandle } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Home, ShardMap, TokenRange } from '@themisdb/sharding';
import {
  type TableScope,
  formatTimestamp,
  type ReadResult,
  type Shard,
  type ShardSnapshot,
  type Timestamp,
  keyBytes,
  keyText,
  type CatalogView,
} from '@themisdb/storage';
import { inheritedWritesMs, keptWritesMs, moved } from '@themisdb/storage/participant';
import {
  keyTokensOf,
  KeySpace,
  metaName,
  onShard,
  ownerOf,
  partsOfRange,
  space,
  spaceOf,
  textOnShard,
  virtualShard,
  type KeyText,
  type TextRange,
} from '@themisdb/storage/format';
import { type KeyRange } from '@themisdb/storage/indexes';
import { type ReadSet } from '@themisdb/storage/commit';
import { homeOfKey } from '@themisdb/storage/catalog';
import type { SnapshotProvider } from './snapshot-provider.ts';
import { isOnFirstShard } from './whole-tables.ts';

/** A shard on which the transaction has opened a snapshot, or is opening one. */
export interface JoinedShard {
  /** Undefined only while the call is being made. */
  result?: Awaitable<ReadResult>;
  state: ShardSnapshot | undefined;
  /** Whether the shard's snapshot is known to be as fresh as the caller requires. */
  isConfirmed: boolean;
  /** Whether it is a follower's, and may lack acknowledged commits. */
  readonly isBehind: boolean;
}

export function listsOf(reads: ReadSet): { keys: KeyText[]; ranges: TextRange[] } {
  const lists = { keys: [] as KeyText[], ranges: [] as TextRange[] };
  reads.forEach(
    (key) => lists.keys.push(key),
    (range) => lists.ranges.push(range),
  );
  return lists;
}

export function rangesOf(reads: ReadSet): TextRange[] {
  const { keys, ranges } = listsOf(reads);
  return ranges.concat(keys.map(rangeOfKey));
}

export function rangeOfKey(key: KeyText): TextRange {
  return { gte: key, lt: `${key}\0` as KeyText };
}

/** Records the part of a key range that lies in `ringRanges` and on the shard. */
export function recordRange(
  reads: ReadSet,
  { gte, lt }: KeyRange,
  {
    shard,
    ringRanges,
    fixedMap,
    home,
  }: {
    readonly shard: number;
    readonly ringRanges: readonly TokenRange[];
    readonly fixedMap: ShardMap | undefined;
    readonly home: Home;
  },
): void {
  const map = fixedMap ?? {
    ranges: ringRanges.map(({ start, end }) => ({ start, end, shard })),
  };
  const ranges =
    keyTokensOf(gte, lt) === undefined
      ? [{ gte: onShard(gte, shard), lt: onShard(lt, shard) }]
      : partsOfRange(map, home, gte, lt).filter((part) => part.shard === shard);
  for (const range of ranges) reads.addRange({ gte: keyText(range.gte), lt: keyText(range.lt) });
  // Index entries are ordered by value rather than by ring token, so moving any data to or from the shard
  // may affect this key range.
  if (spaceOf(gte) === space.index)
    reads.addKey(keyText(new KeySpace(shard).meta(metaName.ownedRanges)));
}

/** @throws SNAPSHOT_TOO_OLD unless the shard has its history from `asOf` on. */
export function mustReachBack(
  state: ShardSnapshot,
  shard: number,
  asOf: Timestamp | undefined,
): ShardSnapshot {
  if (asOf === undefined || asOf >= state.historyStart) return state;
  const oldest = formatTimestamp(state.historyStart);
  throw themisError('SNAPSHOT_TOO_OLD', {
    message: `shard ${shard} keeps history from ${oldest} on, but ${formatTimestamp(asOf)} was requested`,
    details: { oldest },
  });
}

/**
 * Whether the first read of a shard is likely to be followed by more reads of the same shard. If it is
 * not, a single RPC, which concurrent reads can share, is cheaper than forwarding the whole request.
 */
export function leadsToSameShard(catalog: CatalogView, [key]: readonly Uint8Array[]): boolean {
  if (key === undefined || spaceOf(key) !== space.record) return true;
  const info = catalog.entry(ownerOf(key))?.info;
  return (info?.shardKey ?? info?.colocatedIn ?? info?.home) !== undefined;
}

/** Returns the parts of a key range by shard. An index range has a part on every shard. */
export function partsOf(
  catalog: CatalogView,
  map: ShardMap,
  { gte, lt }: TextRange,
): readonly (TextRange & { readonly shard: number })[] {
  const from = keyBytes(gte);
  if (spaceOf(from) === space.index || map.shards.length === 1)
    return map.shards.map((shard) => ({
      shard,
      gte: textOnShard(gte, shard),
      lt: textOnShard(lt, shard),
    }));
  return partsOfRange(map, homeOfKey(catalog, from), from, keyBytes(lt)).map((part) => ({
    shard: part.shard,
    gte: keyText(part.gte),
    lt: keyText(part.lt),
  }));
}

/**
 * Handles a mismatch: the shard map says that a shard owns the data, but the transaction's snapshot of that
 * shard says otherwise. Either the map or the snapshot is out of date.
 */
export async function pinIsOutdated(snapshots: SnapshotProvider): Promise<Error> {
  const before = snapshots.map;
  await snapshots.refreshMap();
  return snapshots.map === before
    ? themisError('WRITE_CONFLICT', { message: moved().message })
    : moved();
}

/** See `Store.catchUp`. */
export function catchUp(
  deps: Parameters<typeof isOnFirstShard>[0] & { readonly shards: ReadonlyMap<number, Shard> },
  scope: TableScope | undefined,
): Awaitable<boolean> {
  const shard = deps.shards.get(virtualShard)!;
  if (shard.isAlone === true || !isOnFirstShard(deps, scope)) return false;
  return shard.catchUp?.() ?? false;
}

/**
 * The delay of the first reminder, and of each further one. A leader keeps its recent writes for a second without being asked.
 * It also keeps them for a state that it has pinned itself, so that only a successor needs a reminder.
 */
const reminderMs: Record<'at once' | 'soon' | 'rarely', { first: number; next: number }> = {
  'at once': { first: 0, next: keptWritesMs / 4 },
  soon: { first: 400, next: keptWritesMs / 4 },
  rarely: { first: inheritedWritesMs / 3, next: inheritedWritesMs / 3 },
};

/** Keeps the writes against which a transaction will be validated, also on leaders that take over while it is open. */
export function remindLeaders(
  {
    env,
    shards,
  }: { readonly env: Pick<Env, 'timers'>; readonly shards: ReadonlyMap<number, Shard> },
  view: { hasRead(shard: number): boolean; since(shard: number): number },
  when: keyof typeof reminderMs,
): Pick<TimerHandle, 'cancel'> | undefined {
  if (shards.get(virtualShard)!.isAlone === true) return undefined;
  const remind = (): void => {
    timer = env.timers.after(reminderMs[when].next, remind);
    // After a failure, the commit reports a conflict.
    for (const [id, shard] of shards)
      if (view.hasRead(id)) shard.keepWrites(view.since(id)).catch(() => undefined);
  };
  let timer = env.timers.after(reminderMs[when].first, remind);
  return { cancel: () => timer.cancel() };
}

/** Called before a shard is read or locked. That can reveal a commit which the deposed leader of another shard lacks. */
export function turnToShard(shard: number, confirmedShards: Set<number> | undefined): void {
  if (confirmedShards?.has(shard) === false) confirmedShards.clear();
}
