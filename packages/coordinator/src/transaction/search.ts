import { uuidFromBytes } from '@themisdb/protocol';
import type { Value } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { EntityChange } from '@themisdb/storage/indexes';
import {
  type LocalIndex,
  type MeasureScope,
  type SearchHit,
  type SearchRequest,
  keyText,
} from '@themisdb/storage';
import { rangeOf, space } from '@themisdb/storage/format';
import { mustBeUsable } from './reader.ts';
import type { TransactionState } from './state.ts';
import { getNewest, scanStaged } from './bulk/staged-reads.ts';
import type { VisibleWrites } from './command-snapshot.ts';

/**
 * Searches an index over the snapshot and the transaction's own writes. A serializable
 * transaction adds the whole collection to its read set.
 */
export async function* searchIndex(
  state: TransactionState,
  collection: CollectionInfo,
  given: IndexInfo,
  request: SearchRequest,
  visible?: VisibleWrites,
): AsyncIterableIterator<readonly SearchHit[]> {
  const own = await ownWrites(state, collection, visible);
  const index = mustBeUsable(state, given);
  const { indexReader } = state.deps;
  for await (const hits of indexReader.search(state.reads.view, index, request, own)) {
    yield hits;
    state.mustBeOpen();
  }
}

/** See `TableReader.measure`. */
export async function* measureIndex(
  state: TransactionState,
  collection: CollectionInfo,
  given: IndexInfo,
  query: Value,
  visible?: VisibleWrites,
  scope?: MeasureScope,
): AsyncGenerator<void, readonly number[], void> {
  const own = await ownWrites(state, collection, visible);
  const index = mustBeUsable(state, given);
  const measuring = state.deps.indexReader.measure(state.reads.view, index, query, own, scope);
  let next = await measuring.next();
  for (; next.done !== true; next = await measuring.next()) {
    yield;
    state.mustBeOpen();
  }
  return next.value;
}

/** See `TableReader.tryLocalIndex`. */
export function tryLocalIndex(
  state: TransactionState,
  collection: CollectionInfo,
  given: IndexInfo,
  visible?: VisibleWrites,
): LocalIndex | undefined {
  const { id } = collection;
  const { view } = state.reads;
  const isChanged =
    bufferedWrites(state, collection, visible).length > 0 ||
    (visible ?? state).layers.some(({ collectionId }) => collectionId === id) ||
    view.catalog.byId(id) !== view.committedCatalog.byId(id);
  if (isChanged) return undefined;
  view.use(id);
  return view.onlyShardOf(given.collectionId)?.tryLocalIndex?.(mustBeUsable(state, given).id);
}

/** Marks the whole collection as read, and returns the writes to it that are in the buffer. */
function bufferedWrites(
  state: TransactionState,
  collection: CollectionInfo,
  visible?: VisibleWrites,
): readonly EntityChange[] {
  state.mustBeOpen();
  if (!state.hasWrites && state.reads.validated === undefined) return [];
  const range = recordsOf(state, collection);
  const whole = { gte: keyText(range.gte), lt: keyText(range.lt) };
  state.reads.validated?.addRange(whole);
  return (visible ?? state.writes.buffer).records.slice(whole.gte, whole.lt).map((pending) => ({
    uuid: pending.parts.uuid,
    committed: pending.committed,
    after: pending.afterIn(collection),
  }));
}

function recordsOf(state: TransactionState, { id }: CollectionInfo): ReturnType<typeof rangeOf> {
  return rangeOf(state.deps.keys.owned(space.record, id));
}

/** Marks the whole collection as read, and returns the transaction's writes to it. */
async function ownWrites(
  state: TransactionState,
  collection: CollectionInfo,
  visible?: VisibleWrites,
): Promise<readonly EntityChange[]> {
  const buffered = bufferedWrites(state, collection, visible);
  const layers = (visible ?? state).layers.filter(
    ({ collectionId }) => collectionId === collection.id,
  );
  if (layers.length === 0) return buffered;
  // The indexes know staged rows only after the commit.
  const changes = new Map<string, EntityChange>();
  let bytes = 0;
  for (const layer of layers)
    for (const area of layer.areas)
      for await (const batch of scanStaged(area, recordsOf(state, collection), false)) {
        const stored = await getNewest(
          layer,
          batch.map(({ key }) => key),
          false,
        );
        for (const [i, { key, value }] of batch.entries()) {
          const [committed, after] = [stored[i], value].map(
            (each) => each && state.recordOf(collection, key, each),
          );
          const uuid = uuidFromBytes(key, key.length - 16);
          changes.set(uuid, { uuid, committed, after });
          state.mustFit((bytes += (value?.length ?? 0) + 300), 0);
        }
      }
  for (const change of buffered)
    changes.set(change.uuid, { ...(changes.get(change.uuid) ?? change), after: change.after });
  return [...changes.values()];
}
