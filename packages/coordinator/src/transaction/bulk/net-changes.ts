// Each round of staging lists its own changes, so an entity that a staged transaction removes can be listed several times. Before the
// commit, these lists are replaced by one with the net change of each entity. Nothing is visible until then, so a failure
// at any step only aborts the transaction.
import { blockOf, entriesOfBlock, removalMarker, type KvBlock } from '@themisdb/kv';
import { tokenOf } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import type { PendingRecord } from '@themisdb/storage/commit';
import {
  decodeChanges,
  encodeChanges,
  type ChangeRecord,
  encodeRemovedKey,
  isStaged,
  rangeOf,
  space,
  type KeySpace,
  decodePage,
  CommittedRecord,
} from '@themisdb/storage/format';
import { ownedPrefixBytes } from '@themisdb/storage';
import type { TransactionState } from '../state.ts';
import { SortedRows } from './sorted-rows.ts';
import { layerFor, stage } from './stage-writes.ts';
import { pagesPart, type AreaClient, type StagedLayer } from './staged-layer.ts';
import { getNewest, scanStaged } from './staged-reads.ts';

const lookupKeysMax = 1024;
const lookupRecordsMax = 16;

/** The first and the last change of the entity with a record key. */
interface Span {
  readonly key: Uint8Array;
  readonly first: ChangeRecord;
  last: ChangeRecord;
}

/** Leaves at most one change for each entity. Afterwards, the transaction must commit or roll back. */
export async function keepNetChanges(state: TransactionState): Promise<void> {
  for (const id of new Set(state.layers.map(({ collectionId }) => collectionId))) {
    const collection = state.catalog.byId(id);
    if (collection === undefined) continue;
    await stageRepeatedWrites(state, id);
    const areas = layersOf(state, id).flatMap((layer) => layer.areas);
    if (areas.some((area) => area.listsRemovals) && areas.some((area) => area.listsRows))
      await replacePages(state, collection, areas);
  }
}

function layersOf(state: TransactionState, id: number): StagedLayer[] {
  state.mustBeOpen();
  return state.layers.filter(({ collectionId }) => collectionId === id);
}

/**
 * Stages the buffered removals and inserts of entities that have a staged write. The locks and checks of that write cover
 * them. A buffered update can stay, because it adds no change.
 */
async function stageRepeatedWrites(state: TransactionState, id: number): Promise<void> {
  const repeated = new Set<PendingRecord>();
  const inserts: PendingRecord[] = [];
  state.writes.buffer.records.forEach((record) => {
    const { committed, parts } = record;
    if (parts.collection.id !== id) return;
    if (committed === undefined) {
      if (parts.body !== undefined) inserts.push(record);
    } else if (parts.body === undefined && isStaged(committed.envelope)) repeated.add(record);
  });
  for (const layer of layersOf(state, id)) {
    if (!layer.areas.some((area) => area.listsRemovals)) continue;
    for (let at = 0; at < inserts.length; at += lookupKeysMax) {
      const some = inserts.slice(at, at + lookupKeysMax);
      const keys = some.map(({ key }) => key);
      for (const [i, value] of (await getNewest(layer, keys, true)).entries())
        if (value !== undefined) repeated.add(some[i]!);
    }
  }
  if (repeated.size === 0) return;
  const records = [...repeated];
  const layer = await layerFor(state, id);
  await stage(state, layer, records, []);
  state.writes.evict(records, []);
}

/** Sorts the changes of some areas by entity, and lists the net changes in a new layer instead. */
async function replacePages(
  state: TransactionState,
  collection: CollectionInfo,
  areas: readonly AreaClient[],
): Promise<void> {
  const { keys } = state.deps;
  const { id } = collection;
  const layer = await state.openLayer(id);
  state.writes.addLayer(layer);
  const changes = new SortedRows(state, collection, []);
  const pages = rangeOf(keys.owned(pagesPart.space, pagesPart.owner));
  try {
    for (const area of areas.filter((each) => each.find(pagesPart) !== undefined)) {
      for await (const batch of scanStaged(area, pages, false))
        for (const { value } of batch) {
          for (const change of decodePage(value!, id))
            changes.records.add(
              keys.record(id, tokenOf(collection, change.uuid!), change.uuid!),
              encodeChanges(0n, [change]),
            );
          await changes.breathe();
        }
      area.leaveChangesTo(layer);
    }
    // Removals come first, because a replay needs the unique values that they free.
    await listRemovals(layer, collection, spansOf(changes.records.sorted()));
    await layer.write(
      { space: space.history, owner: id, prefixBytes: ownedPrefixBytes },
      listRows(layer, keys, spansOf(changes.records.sorted())),
    );
    await layer.flush();
  } finally {
    await changes.close();
  }
}

async function* spansOf(sorted: AsyncIterable<KvBlock>): AsyncGenerator<Span[], void> {
  const spans: Span[] = [];
  for await (const block of sorted) {
    for (const { key, value } of entriesOfBlock(block)) {
      const change = decodeChanges(value).changes[0]!;
      const open = spans.at(-1);
      if (open !== undefined && open.first.uuid === change.uuid) open.last = change;
      else spans.push({ key, first: change, last: change });
    }
    yield spans.splice(0, spans.length - 1);
  }
  yield spans;
}

/** Lists the entities that existed before the transaction, and no longer do. */
async function listRemovals(
  layer: StagedLayer,
  collection: CollectionInfo,
  batches: AsyncIterable<readonly Span[]>,
): Promise<void> {
  for await (const spans of batches) {
    const rewritten: Span[] = [];
    for (const span of spans) {
      const { key, first, last } = span;
      if (first.previousVersion === undefined || last.operation !== 'remove') continue;
      if (first.operation === 'remove') layer.areaOf(key).addChange(first);
      else rewritten.push(span);
    }
    // An update can have changed the spelling of the primary key, but a consumer knows only the committed one.
    while (rewritten.length > 0) {
      const some = rewritten.splice(0, lookupRecordsMax);
      const values = await getNewest(
        layer,
        some.map(({ key }) => key),
        false,
      );
      for (const [i, { key, first }] of some.entries()) {
        const detail = encodeRemovedKey(
          collection,
          new CommittedRecord(collection, key, values[i]!),
        );
        layer.areaOf(key).addChange({ ...first, operation: 'remove', detail });
      }
    }
    await layer.sendFullPages();
  }
}

/** Lists the entities that exist in the end. Yields markers that delete the tombstones of those which were removed in between. */
async function* listRows(
  layer: StagedLayer,
  keys: KeySpace,
  batches: AsyncIterable<readonly Span[]>,
): AsyncGenerator<KvBlock, void> {
  for await (const spans of batches) {
    const markers: { key: Uint8Array; value: Uint8Array }[] = [];
    for (const { key, first, last } of spans) {
      if (last.operation === 'remove') continue;
      const { previousVersion } = first;
      if (previousVersion !== undefined && last.operation === 'insert')
        markers.push({ key: keys.tombstone(key, previousVersion), value: removalMarker });
      const operation = previousVersion === undefined ? 'insert' : 'update';
      layer.areaOf(key).addChange({ ...last, operation, previousVersion });
    }
    yield blockOf(markers);
  }
}
