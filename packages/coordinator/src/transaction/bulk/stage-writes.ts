import { hasCode, isThemisError, thresholds } from '@themisdb/base';
import type { CollectionInfo, Catalog } from '@themisdb/catalog';
import { systemNamespace } from '@themisdb/protocol';
import { catalogShardId } from '@themisdb/sharding';
import { referencesTo, keyBytes } from '@themisdb/storage';
import { collectionOfKey, ringTokenOfKey } from '@themisdb/storage/catalog';
import {
  type ChangeRecord,
  hasToken,
  type KeySpace,
  ownerOf,
  sentFileBytes,
  space,
  type TextRange,
  textRangeOf,
} from '@themisdb/storage/format';
import { type PendingEntry, type PendingRecord, bufferedEvents } from '@themisdb/storage/commit';
import { countEntities } from '../../read/scans.ts';
import type { TransactionState } from '../state.ts';
import { LayerWriter } from './layer-writer.ts';
import type { StagedLayer } from './staged-layer.ts';
import { eventsCollectionId } from '@themisdb/storage/changes';

/**
 * A row with a savepoint of its own cannot extend a layer, and each further layer slows down all scans of its table. Its cascades
 * may therefore exceed the thresholds by this factor, so that staging usually comes between two rows.
 */
const slackWithinRow = 1.5;

export function isStagingDue(state: TransactionState): boolean {
  const slack = state.statements.writing?.isWithinRow === true ? slackWithinRow : 1;
  const isFull =
    state.usedShare >= slack * thresholds.stagedShare ||
    (state.hasLayers && state.writes.buffer.items >= slack * thresholds.stagedItems);
  return isFull && state.writes.points === undefined;
}

/** Implements `TableWriter.makeRoom`. */
export function makeRoom(state: TransactionState): Promise<void> | undefined {
  return hasManyChosenRows(state) || isStagingDue(state) ? freeMemory(state) : state.spillQueues();
}

async function freeMemory(state: TransactionState): Promise<void> {
  if (hasManyChosenRows(state)) await lockChosenTables(state);
  await state.spillQueues();
  if (isStagingDue(state)) await stageLargest(state);
}

function hasManyChosenRows({ statements: { chosen }, deps }: TransactionState): boolean {
  return (
    chosen !== undefined && chosen.size >= thresholds.stagedShare * deps.limits.transactionWritesMax
  );
}

/** A statement that skips more rows than it could write locks their tables instead, as if it had staged them. */
async function lockChosenTables(state: TransactionState): Promise<void> {
  const tables = new Set([...state.statements.chosen!.keys()].map((key) => ownerOf(keyBytes(key))));
  for (const id of tables) {
    await state.tableLocks.lock(id);
    await state.tableLocks.mustBeUnchanged(id);
  }
  state.statements.forgetChosen();
}

/**
 * Whether a statement should stage rows that would fit into the write buffer, because that is cheaper. Its table lock must end with
 * the statement.
 */
export function prefersStaging(
  state: TransactionState,
  collection: CollectionInfo,
  rows: number,
): boolean {
  return (
    state.options.isAutocommit === true &&
    collection.colocatedIn === undefined &&
    isWorthStaging(state, collection, rows)
  );
}

/**
 * Whether a load should avoid staging, because a link would make the table's search indexes start over. Many rows that at least
 * double the table are staged all the same: that at most doubles the indexes' work, and a commit of buffered rows is one long step.
 */
export async function sparesSearchIndexes(
  state: TransactionState,
  collection: CollectionInfo,
  rows: number,
): Promise<boolean> {
  const { indexKinds } = state.deps.catalogShard;
  if (!collection.indexes.some((index) => indexKinds.isSearched(index))) return false;
  if (!isWorthStaging(state, collection, rows)) return true;
  return (await countEntities(state.reads.view, collection.id)) > rows;
}

/** Staging needs all shards of the table, which costs nothing unless a shard key lets the rows be those of one tenant. */
function isWorthStaging(
  state: TransactionState,
  collection: CollectionInfo,
  rows: number,
): boolean {
  return (
    rows >= thresholds.stagedRowsMin && (state.writes.points ?? collection.shardKey) === undefined
  );
}

/** Work that fits into the write buffer waits this long for the table's other writers, and then joins them. */
const optionalLockMs = 200;

export async function tryLockTable(
  state: TransactionState,
  { id }: CollectionInfo,
): Promise<boolean> {
  if (state.options.locksOnlyWrittenRows === true) return false;
  try {
    await state.tableLocks.lock(id, optionalLockMs);
    return true;
  } catch (error) {
    if (isThemisError(error) && ['55P03', '40P01'].includes(error.details['sqlstate'] as string))
      return false;
    throw error;
  }
}

/** Stages the collection that has the most buffered records. */
export async function stageLargest(state: TransactionState, areRowsLocked = false): Promise<void> {
  const [largest] = bufferedTables(state);
  if (largest !== undefined) await stageCollection(state, largest.table, areRowsLocked, true);
}

/** Returns the collections with buffered records, the largest first. */
function bufferedTables(state: TransactionState): { table: CollectionInfo; rows: number }[] {
  const counts = new Map<number, number>();
  state.writes.buffer.records.forEach(({ parts: { collection } }) =>
    counts.set(collection.id, (counts.get(collection.id) ?? 0) + 1),
  );
  return [...counts]
    .sort((a, b) => b[1] - a[1])
    .flatMap(([id, rows]) => {
      const table = state.catalog.byId(id);
      return table === undefined ? [] : { table, rows };
    });
}

/** Buffered writes are validated, encoded and applied in one step, whereas staged ones are only linked. */
export function hasLongCommit({ origin, writesIfAny: writes }: TransactionState): boolean {
  return (
    writes !== undefined &&
    writes.buffer.items >= thresholds.stagedItems / 2 &&
    writes.points === undefined &&
    origin.sight !== undefined
  );
}

/** Stages the largest tables of a commit that would hold up the node. A table stays buffered if staging could fail the commit. */
export async function shortenCommit(
  state: TransactionState,
  areRowsLocked: boolean,
): Promise<void> {
  for (const { table, rows } of bufferedTables(state)) {
    if (!hasLongCommit(state)) return;
    const isWanted =
      state.layers.some(({ collectionId }) => collectionId === table.id) ||
      (table.namespace !== systemNamespace &&
        isWorthStaging(state, table, rows) &&
        !(await sparesSearchIndexes(state, table, rows)));
    if (isWanted && (await tryLockForCommit(state, table, areRowsLocked)))
      await stageCollection(state, table, areRowsLocked);
  }
}

/** Takes the locks that `stageCollection` needs, and returns whether it would succeed. */
async function tryLockForCommit(
  state: TransactionState,
  table: CollectionInfo,
  areRowsLocked: boolean,
): Promise<boolean> {
  const ids = [table.id, ...(areRowsLocked ? [] : referringIds(state.catalog, table))];
  for (const id of ids) {
    const each = state.catalog.byId(id)!;
    if (state.origin.sight?.mayLock(each) !== true || !(await tryLockTable(state, each)))
      return false;
    if (areRowsLocked) continue;
    try {
      await state.tableLocks.mustBeUnchanged(id);
    } catch (error) {
      if (hasCode(error, 'WRITE_CONFLICT')) return false;
      throw error;
    }
  }
  return true;
}

/**
 * Moves a transaction's buffered writes to a collection into a staged layer. Their rows are then neither locked nor
 * validated one by one. Instead, the table is locked, and so are those whose foreign keys refer to it.
 *
 * @param areRowsLocked Whether the writes are known to be based on the newest versions.
 * @param isExclusive Whether to lock the referring tables even then. See `StagedLayer.isExclusive`.
 * @throws WRITE_CONFLICT unless the rows are locked, if one of these tables has changed since the snapshot.
 */
export async function stageCollection(
  state: TransactionState,
  collection: CollectionInfo,
  areRowsLocked: boolean,
  isExclusive: boolean = !areRowsLocked,
): Promise<void> {
  const { id } = collection;
  const records: PendingRecord[] = [];
  const entries: PendingEntry[] = [];
  state.writes.buffer.records.forEach(
    (each) => each.parts.collection.id === id && records.push(each),
  );
  state.writes.buffer.entries.forEach(
    (each) => each.index.collectionId === id && entries.push(each),
  );
  if (records.length + entries.length === 0) return;
  const layer = await lockedLayer(state, collection, areRowsLocked, isExclusive);
  try {
    await stage(state, layer, records, entries);
    await stageEvents(state);
    await keepForSnapshots(state, layer, records, entries);
  } catch (error) {
    // A layer with a part of the writes must never commit.
    layer.close();
    throw error;
  }
  state.writes.evict(records, entries);
  if (!areRowsLocked) state.reads.validated?.widen(rangesOfTable(state.deps.keys, collection));
}

const keptTogether = 1000;

/** Lets the open snapshots keep what they see of writes that are about to leave the buffer. */
async function keepForSnapshots(
  state: TransactionState,
  layer: StagedLayer,
  records: readonly PendingRecord[],
  entries: readonly PendingEntry[],
): Promise<void> {
  for (let at = 0; at < Math.max(records.length, entries.length); at += keptTogether) {
    if (state.slice.isOver) await state.slice.pause();
    const end = at + keptTogether;
    for (const snapshot of state.statements.snapshots)
      snapshot.keep(records.slice(at, end), entries.slice(at, end), layer);
  }
}

/** Returns the layer for the next writes to a collection, after taking the locks of `stageCollection`. */
export async function lockedLayer(
  state: TransactionState,
  collection: CollectionInfo,
  areRowsLocked: boolean,
  isExclusive: boolean,
): Promise<StagedLayer> {
  const { id } = collection;
  const known = state.writes.extensibleLayer(id);
  const layer = known ?? (await layerFor(state, id));
  // A statement can inherit the layer of a nested one, whose snapshot was newer.
  const mustCheck = !areRowsLocked && layer.checkedFor !== state.reads.view;
  if (known === undefined || mustCheck || (isExclusive && !layer.isExclusive))
    for (const table of [id, ...(isExclusive ? referringIds(state.catalog, collection) : [])]) {
      await state.tableLocks.lock(table);
      await awaitPreparedWrites(state, layer, table);
      if (mustCheck) await state.tableLocks.mustBeUnchanged(table);
    }
  if (mustCheck) layer.checkedFor = state.reads.view;
  layer.isExclusive ||= isExclusive;
  return layer;
}

/** Foreign keys name their targets. The hidden copy of a rewrite has the name of its table, but nothing refers to it yet. */
function referringIds(catalog: Catalog, collection: CollectionInfo): number[] {
  const { id, namespace, name } = collection;
  if (catalog.find(namespace, name)?.id !== id) return [];
  return referencesTo(catalog, collection).map(({ from }) => from.id);
}

/** A table that refers to the layer's own can lie on other shards. */
async function awaitPreparedWrites(
  state: TransactionState,
  layer: StagedLayer,
  collectionId: number,
): Promise<void> {
  const isReached = layer.reaches(state.soleOwnersOf([collectionId]));
  const used = isReached ? layer : await state.openLayer(collectionId);
  try {
    await used.callAll('settleWrites', { collectionId });
  } finally {
    if (!isReached) used.close();
  }
}

/** Returns the ranges of a collection's records and unique values. */
export function rangesOfTable(keys: KeySpace, { id, indexes }: CollectionInfo): TextRange[] {
  return [
    keys.owned(space.record, id),
    ...indexes.map((index) => keys.owned(space.placed, index.id)),
  ].map(textRangeOf);
}

/** Returns the layer for the next writes to a collection, which may be a new one. */
export async function layerFor(state: TransactionState, id: number): Promise<StagedLayer> {
  let layer = state.writes.extensibleLayer(id);
  if (layer === undefined) state.writes.addLayer((layer = await state.openLayer(id)));
  return layer;
}

/** Adds buffered writes to a layer, with their history and their changes. The caller then evicts them. */
export async function stage(
  state: TransactionState,
  layer: StagedLayer,
  records: readonly PendingRecord[],
  entries: readonly PendingEntry[],
): Promise<void> {
  const writer = new LayerWriter(state, layer);
  const { slice } = writer;
  try {
    for (const record of records) {
      writer.addRecord(record);
      if (slice.isOver) await writer.breathe();
    }
    for (const { key, value, existed } of entries) {
      if (value !== undefined || existed) writer.addEntry(key, value);
      if (slice.isOver) await writer.breathe();
    }
    await writer.finish();
  } finally {
    await writer.close();
  }
}

/** Returns a layer with an area for each of the events. A transaction that has turned to other tables gets one on all shards. */
async function layerForEvents(
  state: TransactionState,
  events: ReturnType<typeof bufferedEvents>,
): Promise<StagedLayer> {
  const tables = new Set(events.map(({ key }) => key && collectionOfKey(state.catalog, key)));
  // An event without a row is stored on shard 1.
  const others = tables.delete(undefined) ? [{ shard: catalogShardId }] : [];
  const owners = state.soleOwnersOf(tables as Set<number>);
  const only = owners && [...owners, ...others];
  const known = state.writes.extensibleLayer(eventsCollectionId);
  if (known?.reaches(only) === true && known.reaches(others)) return known;
  const layer = await state.openLayer(eventsCollectionId, known === undefined ? only : undefined);
  state.writes.addLayer(layer);
  return layer;
}

/** Stages the events of all tables. They have a layer of their own, because they outlast a table that is dropped or rewritten. */
async function stageEvents(state: TransactionState): Promise<void> {
  const { deps } = state;
  const writeBuffer = state.writes.buffer;
  const events = bufferedEvents(writeBuffer);
  if (events.length === 0) return;
  const layer = await layerForEvents(state, events);
  const pages = new Map(
    layer.areas.map((area) => [area, { records: [] as ChangeRecord[], bytes: 0 }]),
  );
  for (const { record, key } of events) {
    // An event quotes its row, so it must lie where that row may.
    const token = key && ringTokenOfKey(state.catalog, key);
    const area = layer.areas.find(({ keys, owned }) =>
      token === undefined ? keys.shard === catalogShardId : hasToken(owned, token),
    )!;
    const page = pages.get(area)!;
    page.records.push(record);
    page.bytes += record.detail!.length;
    if (page.bytes < deps.limits.bulkBytesMin / 16) continue;
    area.addPage(page.records.splice(0));
    page.bytes = 0;
    if (area.pages.bytes >= sentFileBytes(deps.limits)) await area.flush();
  }
  for (const [area, { records }] of pages) area.addPage(records);
  await layer.flush();
  writeBuffer.events = { ...writeBuffer.events!, last: undefined };
}
