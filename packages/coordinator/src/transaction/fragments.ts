import type { Value } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { type FragmentReads, type NodeRows, keyText } from '@themisdb/storage';
import type { ReadSet } from '@themisdb/storage/commit';
import { rangeOf, space, type TextRange } from '@themisdb/storage/format';

import type { TransactionState } from './state.ts';
import type { VisibleWrites } from './command-snapshot.ts';
import { runFragment } from '../read/fragments.ts';

/** See `TableReader.runOnShards`. A serializable transaction adds the scanned collection to its read set. */
export async function runOnShards(
  state: TransactionState,
  collection: CollectionInfo,
  fragment: Value,
  {
    joined,
    isFullScan = false,
    hasFixedOrder = false,
  }: Omit<FragmentReads, 'joined'> & { readonly joined: readonly CollectionInfo[] },
  visible?: VisibleWrites,
  readSet?: ReadSet,
): Promise<readonly NodeRows[] | undefined> {
  state.mustBeOpen();
  const { deps } = state;
  const reads = readSet ?? state.reads.validated;
  const writeBuffer = state.writes.buffer;
  if (state.reads.asOf !== undefined) return undefined;
  // The shards do not know the definitions of a private catalog.
  if (state.catalog.version < 0) return undefined;
  const ids = [collection, ...joined].map(({ id }) => id);
  const ranges = ids.map((id): TextRange => {
    const { gte, lt } = rangeOf(deps.keys.owned(space.record, id));
    return { gte: keyText(gte), lt: keyText(lt) };
  });
  const { layers, points } = visible ?? state.writes;
  const hasWritten =
    layers.some(({ collectionId }) => ids.includes(collectionId)) ||
    ranges.some(({ gte, lt }) => (visible ?? writeBuffer).records.slice(gte, lt).length > 0);
  if (hasWritten || points !== undefined) return undefined;
  if (reads !== undefined) {
    // The nodes do not report which keys and index ranges they read. Marking whole collections instead would
    // cause conflicts with writes that the query never saw.
    if (!isFullScan || joined.length > 0) return undefined;
    reads.addRange(ranges[0]!);
  }
  return await runFragment(deps.fragments, state.reads.view, ids, fragment, hasFixedOrder);
}
