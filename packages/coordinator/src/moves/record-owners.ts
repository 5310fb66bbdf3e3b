import { allOrFirstError } from '@themisdb/base';
import type { Shard } from '@themisdb/storage';
import { claimOf } from '@themisdb/storage/participant';
import { KeySpace, metaName } from '@themisdb/storage/format';
import type { SnapshotProvider } from '../read/snapshot-provider.ts';

/** See `RangeMoves.recordOwners`. `recorded` holds the shards that are done, and is updated. */
export async function recordOwners(
  shards: ReadonlyMap<number, Shard>,
  snapshots: SnapshotProvider,
  recorded: Set<number>,
): Promise<void> {
  if (recorded.size === shards.size) return;
  const snapshot = await snapshots.take();
  try {
    const record = async ([id, shard]: [number, Shard]): Promise<void> => {
      if (recorded.has(id)) return;
      const state = snapshot.at(id);
      const [stored] = await state.get([new KeySpace(id).meta(metaName.ownedRanges)]);
      if (stored === undefined && state.owned.length > 0) await shard.commit(claimOf(state.owned));
      recorded.add(id);
    };
    await allOrFirstError([...shards].map(record));
  } finally {
    snapshot.release();
  }
}
