import { shownNameOf, type CollectionInfo, type IndexInfo } from '@themisdb/catalog';
import { themisError, type Uuid } from '@themisdb/protocol';
import { scanEntries } from './reader.ts';
import type { TransactionState } from './state.ts';

/**
 * Returns the uuid of the row that had `former` before its table got a shard key, or `former` if there is none.
 * @param index See `indexOfFormerUrn`.
 */
export async function presentUuid(
  state: TransactionState,
  table: CollectionInfo,
  index: IndexInfo,
  former: Uuid,
): Promise<Uuid> {
  if (state.reads.asOf !== undefined)
    throw themisError('INVALID_URN', {
      message: `the URN is from before "${shownNameOf(table)}" had a shard key; to read an earlier time, use the row's present _urn`,
    });
  const found: Uuid[] = [];
  for await (const entries of scanEntries(state, index, { equal: [former] }, { limit: 2 }))
    found.push(...entries.map(({ uuid }) => uuid));
  if (found.length < 2) return found[0] ?? former;
  throw themisError('INVALID_URN', {
    message: `the URN is from before "${shownNameOf(table)}" had a shard key, and several rows now have the key that it stood for; use the _urn of one of them`,
  });
}
