// A missing file means "new" only if the rest of the folder is new too. These checks refuse a folder that has lost one.
import type { Disk } from '@themisdb/base';
import type { KvEngine } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { readableShards } from '@themisdb/storage';
import { readShardList } from './shard-list.ts';

export function logMissing(): Error {
  return themisError('LOG_CORRUPT', {
    message:
      'the data folder has been used, but log/ is missing or empty, so the latest commits may be lost; put log/ back, restore a backup into an empty folder, or replace this node of the cluster',
  });
}

/** The log is created before the engine gets its first key. @throws LOG_CORRUPT */
export async function mustHaveLog(disk: Disk, engine: KvEngine): Promise<void> {
  if ((await disk.list('log')).some((name) => name.endsWith('.wal'))) return;
  for await (const _ of engine.scan({}, { limit: 1, keysOnly: true })) throw logMissing();
}

/** Without its list, a folder would open with the first shard alone. @throws DATA_CORRUPT, FORMAT_UNKNOWN */
export async function mustHaveShardList(disk: Disk, engine: KvEngine): Promise<void> {
  if ((await readShardList(disk)) !== undefined) return;
  if ((await readableShards(engine)).length <= 1) return;
  throw themisError('DATA_CORRUPT', {
    message:
      'the data folder has several shards, but the file shards is missing; put it back, restore a backup into an empty folder, or replace this node of the cluster',
  });
}

/** Nodes without an identity would form a new cluster over their old rows. */
export function identityMissing(): Error {
  return themisError('DATA_CORRUPT', {
    message:
      'the data folder has collections, but the files identity and cluster-state are missing, so its cluster is unknown; put them back, or copy cluster-state from another node. A folder that has never been in a cluster must start without cluster.peers, and grow with themisdb node add',
  });
}
