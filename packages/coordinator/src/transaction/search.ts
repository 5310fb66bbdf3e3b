import type { Uuid } from '@themisdb/protocol';
import type { Value } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import {
  type LocalIndex,
  type MeasureScope,
  type SearchHit,
  type SearchRequest,
  keyText,
} from '@themisdb/storage';
import { rangeOf, space, type KeyText } from '@themisdb/storage/format';
import type { OwnWrites } from '../read/own-records.ts';
import type { StagedLayer } from './bulk/staged-layer.ts';
import { WrittenVersions, type StagedRow } from './written-versions.ts';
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
  const own = await ownWrites(state, collection, visible, request.among);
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
  const own = await ownWrites(state, collection, visible, scope?.among);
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
    readsOwnWrites(state, collection, visible) ||
    view.catalog.byId(id) !== view.committedCatalog.byId(id);
  if (isChanged) return undefined;
  view.use(id);
  return view.onlyShardOf(given.collectionId)?.tryLocalIndex?.(mustBeUsable(state, given).id);
}

/** Marks the whole collection as read, and returns whether the transaction may have written to it. */
function readsOwnWrites(
  state: TransactionState,
  collection: CollectionInfo,
  visible?: VisibleWrites,
): boolean {
  state.mustBeOpen();
  if (!state.hasWrites && state.reads.validated === undefined) return false;
  const whole = textsOf(state, collection);
  state.reads.validated?.addRange(whole);
  return (
    state.writes.versionsOf(collection.id) !== undefined ||
    layersOf(state, collection, visible).length > 0 ||
    (visible ?? state.writes.buffer).records.slice(whole.gte, whole.lt).length > 0
  );
}

function recordsOf(state: TransactionState, { id }: CollectionInfo): ReturnType<typeof rangeOf> {
  return rangeOf(state.deps.keys.owned(space.record, id));
}

function textsOf(
  state: TransactionState,
  collection: CollectionInfo,
): { gte: KeyText; lt: KeyText } {
  const { gte, lt } = recordsOf(state, collection);
  return { gte: keyText(gte), lt: keyText(lt) };
}

function layersOf(
  state: TransactionState,
  { id }: CollectionInfo,
  visible?: VisibleWrites,
): readonly StagedLayer[] {
  return (visible ?? state).layers.filter(({ collectionId }) => collectionId === id);
}

/** Marks the whole collection as read, and returns the transaction's writes to it. */
async function ownWrites(
  state: TransactionState,
  collection: CollectionInfo,
  visible: VisibleWrites | undefined,
  among: ReadonlySet<Uuid> | undefined,
): Promise<OwnWrites | undefined> {
  if (!readsOwnWrites(state, collection, visible)) return undefined;
  const layers = layersOf(state, collection, visible);
  let versions = state.writes.versionsOf(collection.id);
  if (versions?.layers !== layers.length || versions.collection.layout !== collection.layout) {
    versions = new WrittenVersions(
      collection,
      layers.length,
      stagedRows(state, collection, layers),
    );
    const { gte, lt } = textsOf(state, collection);
    for (const each of state.writes.buffer.records.slice(gte, lt)) versions.change(each.text, each);
    for (const { records } of state.statements.snapshots)
      for (const each of records.slice(gte, lt)) versions.addOlder(each);
    state.writes.keepVersions(versions);
  }
  try {
    return await versions.seenBy(visible, among, (uuid) => state.placeOf(collection, uuid).text);
  } catch (error) {
    state.writes.forgetVersions();
    throw error;
  }
}

/** The indexes know staged rows only after the commit. */
async function stagedRows(
  state: TransactionState,
  collection: CollectionInfo,
  layers: readonly StagedLayer[],
): Promise<ReadonlyMap<KeyText, StagedRow>> {
  const rows = new Map<KeyText, StagedRow>();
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
          rows.set(keyText(key), { committed, after });
          state.mustFit((bytes += (value?.length ?? 0) + 300), 0);
        }
      }
  return rows;
}
