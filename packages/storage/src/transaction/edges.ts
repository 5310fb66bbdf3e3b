import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { EdgeLists, EdgeRequest } from '../contract/adjacency.ts';
import { keyText } from '../format/keys.ts';
import { keyRangeOf } from '../index/range.ts';
import type { VisibleWrites } from './command-snapshot.ts';
import { mustBeUsable } from './reader.ts';
import type { TransactionState } from './state.ts';

/**
 * Reads adjacency lists, which hold only committed edges. The list of a vertex stands for its range in the edge index:
 * it is left out if the transaction has written to that range, and the range is added to the read set.
 */
export async function readEdges(
  state: TransactionState,
  collection: CollectionInfo,
  request: EdgeRequest,
  visible?: VisibleWrites,
): Promise<EdgeLists> {
  const { context, reads } = state;
  const read = (): Promise<EdgeLists> =>
    context.indexReader.edges(state.view, collection.id, request, []);
  if (state.readOnly && reads === undefined) return read();
  const index = collection.indexes.find((each) => isEdgeIndex(each, request.end));
  const isStaged = (visible ?? state).layers?.some(
    ({ collectionId }) => collectionId === collection.id,
  );
  if (index === undefined || isStaged === true) return [];
  const encoder = context.encoderOf(mustBeUsable(state, index));
  const lists = await read();
  state.mustBeOpen();
  return lists.map((list, i) => {
    if (list === undefined) return undefined;
    const keys = keyRangeOf(encoder, { equal: [request.vertices[i]!] });
    const range = { gte: keyText(keys.gte), lt: keyText(keys.lt) };
    if ((visible ?? state.writeBuffer).entries.slice(range.gte, range.lt).length > 0)
      return undefined;
    reads?.addRange(range);
    return list;
  });
}

/** Whether every change of a vertex's list changes the vertex's entries in the index. */
function isEdgeIndex(index: IndexInfo, end: EdgeRequest['end']): boolean {
  const { type, state, fields, storedValues } = index;
  return (
    type === 'persistent' &&
    state === 'ready' &&
    index.global !== true &&
    fields.length === 1 &&
    fields[0] === end &&
    storedValues.includes(end === '_from' ? '_to' : '_from')
  );
}
