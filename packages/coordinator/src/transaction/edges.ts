import { concatBytes } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import {
  type EdgeList,
  type EdgeLists,
  type EdgeRequest,
  type LinkValueOf,
  keyText,
  readsGlobalEntries,
  isEdgeIndex,
} from '@themisdb/storage';
import { rangeOf, space, type KeyText } from '@themisdb/storage/format';
import { globalRangeOf, keyRangeOf } from '@themisdb/storage/indexes';
import type { DistributedView } from '../read/distributed-view.ts';
import type { VisibleWrites } from './command-snapshot.ts';
import { mustBeUsable } from './reader.ts';
import type { TransactionState } from './state.ts';

/**
 * Reads adjacency lists, which hold only committed edges. The list of a vertex stands for its range in the edge index:
 * it is left out if the transaction has written to that range, and the range is added to the read set. If the index
 * lacks the other end or the weight, the same goes for the records of the edges.
 */
export async function readEdges(
  state: TransactionState,
  collection: CollectionInfo,
  request: EdgeRequest,
  valueOf: LinkValueOf | undefined,
  visible?: VisibleWrites,
): Promise<EdgeLists> {
  const { deps } = state;
  const reads = state.reads.validated;
  const read = (): Promise<EdgeLists> =>
    deps.indexReader.edges(state.reads.view, collection.id, request);
  if (state.readOnly && reads === undefined) return read();
  // The edges that a filter leaves out could not be checked against the writes, nor be added to the read set.
  if (request.filter !== undefined && (reads !== undefined || state.hasWrites)) return [];
  const { end, link, weight, vertices } = request;
  const index = collection.indexes.find((each) => isEdgeIndex(each, link?.[end].column ?? end));
  const isStaged = (visible ?? state).layers.some(
    ({ collectionId }) => collectionId === collection.id,
  );
  if (index === undefined || isStaged) return [];
  const encoder = deps.encoderOf(mustBeUsable(state, index));
  const lists = await read();
  state.mustBeOpen();
  const { entries, records } = visible ?? state.writes.buffer;
  const prefix = deps.keys.owned(space.record, collection.id);
  const whole = rangeOf(prefix);
  const isCovered =
    weight === undefined && index.storedValues.includes(end === '_from' ? '_to' : '_from');
  const checksRecords =
    !isCovered &&
    (reads !== undefined || records.slice(keyText(whole.gte), keyText(whole.lt)).length > 0);
  const recordKeysOf = (list: EdgeList): KeyText[] =>
    checksRecords ? list.targets.map((_, i) => keyText(concatBytes(prefix, list.ownerAt(i)))) : [];
  const entryRangeOf = readsGlobalEntries(index, 1) ? globalRangeOf : keyRangeOf;
  return lists.map((list, i) => {
    const value = link === undefined ? vertices[i] : valueOf?.(vertices[i]!);
    if (list === undefined || value === undefined) return undefined;
    if (value === null) return list;
    const keys = entryRangeOf(encoder, { equal: [value] });
    const range = { gte: keyText(keys.gte), lt: keyText(keys.lt) };
    if (entries.slice(range.gte, range.lt).length > 0) return undefined;
    const recordKeys = recordKeysOf(list);
    if (recordKeys.some((key) => records.get(key) !== undefined)) return undefined;
    reads?.addRange(range);
    for (const key of recordKeys) state.noteRead(key);
    return list;
  });
}

/** Returns the only shard, if its adjacency lists alone have what the transaction sees. See `TableReader.tryReach`. */
export function shardWithLists(
  state: TransactionState,
  { id }: CollectionInfo,
): ReturnType<DistributedView['onlyShardOf']> {
  state.mustBeOpen();
  const { view, validated, asOf } = state.reads;
  if (state.hasWrites || state.layers.length > 0 || (validated ?? asOf) !== undefined)
    return undefined;
  if (view.catalog.byId(id) !== view.committedCatalog.byId(id)) return undefined;
  view.use(id);
  return view.onlyShardOf(id);
}
