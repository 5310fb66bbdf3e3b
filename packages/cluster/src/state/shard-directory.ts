/**
 * The members and the leader of each shard, by shard number, as the shard's leader last reported them to the
 * manager. The directory is only a routing hint; the authority on a shard's membership is its own log.
 */
export type ShardDirectory = Readonly<Record<number, DirectoryEntry | undefined>>;

export interface DirectoryEntry {
  /** Node ids. */
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** Greater than the id of every replica that the shard had added when the entry was made. */
  readonly nextReplica: number;
  readonly leader: number;
  readonly term: number;
}

/** The names under which the manager commits the cluster state and the directory to shard 1. */
export const recordName = { state: 'state', directory: 'directory' } as const;

export function membersOf({
  voters,
  learners,
}: Pick<DirectoryEntry, 'voters' | 'learners'>): readonly number[] {
  return [...voters, ...learners];
}

/**
 * Whether a directory entry proves that a replica was removed from its shard. A replica is also missing from
 * entries written before it was added. Replica ids only increase, so `nextReplica` tells the two cases apart.
 */
export function provesRemoval(
  entry: DirectoryEntry,
  { nodeId, replicaId }: { readonly nodeId: number; readonly replicaId: number },
): boolean {
  return entry.nextReplica > replicaId && !membersOf(entry).includes(nodeId);
}
