// The change log stays behind when a range moves. Some of its records quote data: a removal has the entity's key, a write to a
// time series has the points, and an event has the row. For data residency, the leader replaces these by `erasedDetail`, through log
// commands. Readers then take the key from the history, which has moved with the range. Erased points and events are gone, so they are
// first left to backups and standbys for some minutes. The work is idempotent, and is simply repeated after a crash.
import { TimeSlice } from '@themisdb/base';
import type { KvEntry } from '@themisdb/kv';
import { ringTokenOf, tokenOf, type TokenRange } from '@themisdb/sharding';
import {
  decodeChanges,
  encodeChanges,
  erasedDetail,
  isErased,
  type ChangeRecord,
} from '../format/change-codec.ts';
import { CommandWriter } from '../format/command.ts';
import { rangeOf, space, spaceOf } from '../format/keys.ts';
import { encodePage } from '../format/loaded-changes.ts';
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
  return await eraseChanges(context, isRemnant, isLeading);
}

/** Erases the rows that the change log quotes from dropped collections. The result is that of `eraseMovedChanges`. */
export function eraseEvents(
  context: ShardState,
  collectionIds: readonly number[],
  isLeading: boolean,
): Promise<number | undefined> {
  const ids = new Set(collectionIds);
  const isRemnant = ({ operation, collectionId }: ChangeRecord): boolean =>
    operation === 'event' && ids.has(collectionId);
  return eraseChanges(context, isRemnant, isLeading);
}

/** @param isRemnant Is asked only about records that quote an entity. */
async function eraseChanges(
  context: ShardState,
  isRemnant: (record: ChangeRecord) => boolean,
  isLeading: boolean,
): Promise<number | undefined> {
  const { engine, keys, env } = context;
  let waitMs: number | undefined;
  const erased = ({ key, value }: KvEntry): KvEntry[] => {
    const isPage = spaceOf(key) === space.loaded;
    if (isPage && value[0] === 0) return [];
    const { timestamp, version, changes } = decodeChanges(isPage ? value.subarray(1) : value);
    const remnants = new Set(changes.filter((each) => quotesEntity(each) && isRemnant(each)));
    if (remnants.size === 0) return [];
    const keptMs = [...remnants].some(
      ({ operation }) => operation === 'points' || operation === 'event',
    )
      ? msOfTimestamp(version) + pointsKeptMs - env.clock.nowMs()
      : 0;
    if (keptMs > 0 || !isLeading) {
      waitMs = Math.min(pointsKeptMs, Math.max(waitMs ?? 0, keptMs));
      return [];
    }
    const rest = changes.map((each) =>
      remnants.has(each) ? { ...each, detail: erasedDetail } : each,
    );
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
