// The change log stays behind when a range moves. Some of its records quote data: a removal has the entity's key, a write to a
// time series has the points, and an event has the row. For data residency, the leader replaces these by `erasedDetail`, through log
// commands. Readers then take the key from the history, which has moved with the range. Erased points and events are gone, so they are
// first left to backups and standbys for some minutes. The work is idempotent, and is simply repeated after a crash.
import { emptyBytes, TimeSlice } from '@themisdb/base';
import type { KvEntry } from '@themisdb/kv';
import { ringTokenOf, tokenOf, type TokenRange } from '@themisdb/sharding';
import type { Eraser } from '../contract/eraser.ts';
import type { Timestamp } from '../contract/transaction.ts';
import {
  decodeChanges,
  encodeChanges,
  erasedDetail,
  isErased,
  type ChangeRecord,
} from '../format/change-codec.ts';
import { CommandWriter } from '../format/command.ts';
import { rangeOf, space, spaceOf } from '../format/keys.ts';
import { encodePage, versionOfPageKey } from '../format/loaded-changes.ts';
import { hasToken } from '../format/owned-ranges.ts';
import { msOfTimestamp } from '../format/timestamp.ts';
import type { ShardState } from '../mvcc/shard-state.ts';

const pointsKeptMs = 5 * 60_000;

/**
 * Erases what the change log quotes from the parts of `ranges` that the shard has given away. A follower only checks.
 * Returns undefined if nothing remains, and otherwise the time before which another attempt is of no use, in milliseconds.
 */
export async function eraseMovedChanges(
  context: ShardState,
  ranges: readonly TokenRange[],
  isLeading: boolean,
): Promise<number | undefined> {
  const { catalog } = context.views.current;
  const { owned } = catalog;
  if (owned === undefined) return undefined;
  const isRemnant = ({ collectionId, uuid }: ChangeRecord): boolean => {
    const collection = catalog.entry(collectionId)?.info;
    // No reader gets the changes of a collection without a definition.
    if (collection === undefined) return true;
    const token = ringTokenOf(collection.home, tokenOf(collection, uuid!));
    return (
      !hasToken(owned, token) && ranges.some(({ start, end }) => start <= token && token < end)
    );
  };
  return await eraseChanges(
    context,
    (each) => (isRemnant(each) ? erasedDetail : undefined),
    isLeading,
  );
}

/** Erases the rows and points that the change log quotes from dropped collections. The result is that of `eraseMovedChanges`. */
export function eraseEvents(
  context: ShardState,
  collectionIds: readonly number[],
  isLeading: boolean,
): Promise<number | undefined> {
  const ids = new Set(collectionIds);
  const replace: Replace = ({ operation, collectionId }) =>
    (operation === 'event' || operation === 'points') && ids.has(collectionId)
      ? erasedDetail
      : undefined;
  return eraseChanges(context, replace, isLeading);
}

/**
 * Erases the keys and the points that the change log quotes from a person, at once. Points become the removal of their series, so
 * that backups can continue. The result is that of `eraseMovedChanges`.
 */
export function eraseQuotedKeys(
  context: ShardState,
  eraser: Eraser,
  isLeading: boolean,
): Promise<number | undefined> {
  const replace: Replace = (record, version) =>
    record.operation !== 'event' && verdictOn(context, eraser, record, version) === 'erased'
      ? emptyBytes
      : undefined;
  return eraseChanges(context, replace, isLeading, 0);
}

/** Like `eraseQuotedKeys`, for events. A subscriber that still needs one cannot continue. */
export function eraseQuotedRows(
  context: ShardState,
  eraser: Eraser,
  isLeading: boolean,
): Promise<number | undefined> {
  const replace: Replace = (record, version) =>
    record.operation === 'event'
      ? verdictOn(context, eraser, record, version) && erasedDetail
      : undefined;
  return eraseChanges(context, replace, isLeading, 0);
}

function verdictOn(
  { views }: ShardState,
  eraser: Eraser,
  { collectionId, uuid }: ChangeRecord,
  version: Timestamp,
): ReturnType<Eraser['judgeChange']> {
  const collection = views.current.catalog.entry(collectionId)?.info;
  return collection && eraser.judgeChange(collection, uuid!, version);
}

/** Returns the new detail of a record that quotes an entity, or undefined to keep it. */
type Replace = (record: ChangeRecord, version: Timestamp) => Uint8Array | undefined;

/** @param graceMs The age up to which points and events are left to their readers. */
async function eraseChanges(
  context: ShardState,
  replace: Replace,
  isLeading: boolean,
  graceMs: number = pointsKeptMs,
): Promise<number | undefined> {
  const { engine, keys, env } = context;
  let waitMs: number | undefined;
  const erased = ({ key, value }: KvEntry): KvEntry[] => {
    const isPage = spaceOf(key) === space.loaded;
    if (isPage && value[0] === 0) return [];
    const { timestamp, version, changes } = decodeChanges(isPage ? value.subarray(1) : value);
    const writtenAt = isPage ? versionOfPageKey(key) : version;
    const details = changes.map((each) =>
      quotesEntity(each) ? replace(each, writtenAt) : undefined,
    );
    const remnants = changes.filter((_, i) => details[i] !== undefined);
    if (remnants.length === 0) return [];
    const keptMs =
      graceMs > 0 &&
      remnants.some(({ operation }) => operation === 'points' || operation === 'event')
        ? msOfTimestamp(version) + graceMs - env.clock.nowMs()
        : 0;
    if (keptMs > 0 || !isLeading) {
      waitMs = Math.min(graceMs, Math.max(waitMs ?? 0, keptMs));
      return [];
    }
    const rest = changes.map((each, i) => ({ ...each, detail: details[i] ?? each.detail }));
    return [
      { key, value: isPage ? encodePage(rest) : encodeChanges(timestamp, rest, { version }) },
    ];
  };
  const slice = TimeSlice.background(env);
  for (const of of [space.change, space.loaded])
    for await (const batch of engine.scan(rangeOf(keys.whole(of)), { batchEntries: 64 })) {
      const entries = batch.flatMap(erased);
      await (entries.length > 0 ? overwrite(context, entries) : slice.pause());
    }
  return waitMs;
}

function quotesEntity({ uuid, detail }: ChangeRecord): boolean {
  return uuid !== undefined && detail !== undefined && detail.length > 0 && !isErased(detail);
}

async function overwrite({ pipeline }: ShardState, entries: readonly KvEntry[]): Promise<void> {
  const sizeHint = entries.reduce((sum, { value }) => sum + 64 + value.length, 0);
  await pipeline.submit({
    sizeHint,
    build(timestamp) {
      const command = new CommandWriter(timestamp, sizeHint);
      for (const { key, value } of entries) command.put(key, value);
      return { command: command.finish(), written: [] };
    },
  });
}
