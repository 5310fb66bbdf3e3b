import { readTextFile, replaceTextFile, type Disk } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** Holds a `ShardList` as JSON. Data that is not sharded has no such file. */
const file = 'shards';

/** The shards that a node has opened. */
export interface ShardList {
  /** So many had all tokens when the data was created. 0 where this node came later, and does not know. */
  readonly first: number;
  /**
   * The first members of each shard, from shard 1; none where this node was not among them. They are never computed
   * anew: a node that took itself for a first member later would begin a second group of that shard.
   */
  readonly founders: readonly (readonly number[])[];
}

/** FORMAT_UNKNOWN. */
export async function readShardList(disk: Disk): Promise<ShardList | undefined> {
  const text = await readTextFile(disk, file);
  if (text === undefined) return undefined;
  if (/^\{"first":\d+,"founders":\[[\d,[\]]+\]\}\n$/.test(text))
    return JSON.parse(text) as ShardList;
  throw themisError('FORMAT_UNKNOWN', {
    message: `the file ${file} in the data folder should list the shards, but has ${JSON.stringify(text.slice(0, 60))}`,
  });
}

export function writeShardList(disk: Disk, list: ShardList | undefined): Promise<void> {
  if (list === undefined) return disk.remove(file);
  return replaceTextFile(
    disk,
    file,
    `${JSON.stringify({ first: list.first, founders: list.founders })}\n`,
  );
}

/** CONFIG_INVALID for fewer shards than the data was created with. Those added while it ran need no new setting. */
export function mustNotShrink({ first, founders }: ShardList, wanted: number | undefined): void {
  if (wanted === undefined || wanted >= first) return;
  throw themisError('CONFIG_INVALID', {
    message: `the data has ${founders.length} shards, and ${wanted} ${wanted === 1 ? 'was' : 'were'} asked for: there can only be more. Start without cluster.shards to use the data as it is, or restore a backup into a new folder`,
    details: { shards: founders.length, wanted },
  });
}
