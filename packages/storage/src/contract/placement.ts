import type { PolicyDefinition } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';

/** The placement policies of a cluster, as one node sees them. A store has none unless a policy exists. */
export interface Placement {
  readonly policies: readonly PolicyDefinition[];
  /** The shard key values whose data must stay in some regions. */
  readonly confinedTenants: ReadonlySet<string>;
  /** Returns an available range whose home is this node's region. The range of the namespace is preferred. */
  homeRange(namespace: string): TokenRange | undefined;
  /** Returns the leader of a placed shard or of a co-located namespace, if that node is in another region. */
  distantLeader(of: number | string): number | undefined;
  /** Returns the region that has all voters of a shard, if a policy keeps them in one. */
  soleRegionOf(shard: number): string | undefined;
  /** Whether the data of one shard may also be stored in the regions of another. */
  mayCopy(from: number, to: number): boolean;
  /** @throws INVALID_FIELD if an index of the collection would store confined values elsewhere. */
  mustAdmitIndexes(collection: CollectionInfo): void;
}

export interface TableMoveOptions {
  /** If it aborts, the tables return to where they were. */
  readonly signal?: AbortSignal | undefined;
  /** For an operator's request, which only starts the manager's job: the options of that job. */
  readonly job?: object | undefined;
  /** Set if a standby co-locates a namespace, which it may do although it is read-only. */
  readonly isReplay?: boolean | undefined;
}
