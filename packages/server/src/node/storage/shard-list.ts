import { readTextFile, replaceTextFile, type Disk } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { z } from 'zod';

/** Holds a `ShardList` as JSON. A standalone database with one shard does not have this file. */
const file = 'shards';

/** The shards that a node knows. */
export interface ShardList {
  /** The number of shards with which the cluster was created; 0 if this node joined later. */
  readonly first: number;
  /**
   * The initial voters of each shard, starting at shard 1; empty if this node was not one of them. They
   * are never recomputed: a node that later mistook itself for an initial voter would start a second
   * Raft group for the shard.
   */
  readonly initialVoters: readonly (readonly number[])[];
  /**
   * The shards that added this node as a member after they were created. Their replicas are also opened
   * at every start.
   */
  readonly joined: readonly number[];
}

const ids = z.array(z.int().positive());
const shardList = z.object({
  first: z.int().nonnegative(),
  initialVoters: z.array(ids).min(1),
  joined: ids,
});

/** @throws FORMAT_UNKNOWN if the file is malformed. */
export async function readShardList(disk: Disk): Promise<ShardList | undefined> {
  const text = await readTextFile(disk, file);
  if (text === undefined) return undefined;
  try {
    return shardList.parse(JSON.parse(text));
  } catch (cause) {
    throw themisError('FORMAT_UNKNOWN', {
      message: `the file ${file} in the data folder should list the shards, but has ${JSON.stringify(text.slice(0, 60))}`,
      cause,
    });
  }
}

export function writeShardList(disk: Disk, list: ShardList | undefined): Promise<void> {
  if (list === undefined) return disk.remove(file);
  return replaceTextFile(disk, file, `${JSON.stringify(list)}\n`);
}

/**
 * @throws CONFIG_INVALID if `wanted` is below the original number of shards. Shards added since then do
 * not count.
 */
export function mustNotShrink(
  { first, initialVoters }: ShardList,
  wanted: number | undefined,
): void {
  if (wanted === undefined || wanted >= first) return;
  throw themisError('CONFIG_INVALID', {
    message: `the data has ${initialVoters.length} shards, and ${wanted} ${wanted === 1 ? 'was' : 'were'} asked for: the number cannot be reduced. Start without cluster.shards to use the data as it is, or restore a backup into a new folder`,
    details: { shards: initialVoters.length, wanted },
  });
}
