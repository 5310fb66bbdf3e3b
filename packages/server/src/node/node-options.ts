import type { BackupRepository } from '@themisdb/backup/repository';
import type { InvariantError, Network } from '@themisdb/base';
import type { ShardAccess, ShardCalls } from '@themisdb/cluster';
import type { Authorizer, OpenDatabase } from '@themisdb/database';
import type { ReplicaStatus } from '@themisdb/replication';
import type { ConnectToPublisher } from '@themisdb/sql-session';
import type { NodeData } from '../contract/node-data.ts';
import type { DiskGauge } from '../env/disk-space.ts';
import type { OpenDataOptions } from './storage/open.ts';

export interface NodeOptions extends Pick<
  OpenDataOptions,
  | 'env'
  | 'log'
  | 'rules'
  | 'openEngine'
  | 'openLog'
  | 'replicaOptions'
  | 'drainOperations'
  | 'layers'
  | 'memoryPlan'
> {
  /**
   * Called after a broken invariant was logged and its request has received an error. The node must not
   * keep serving. Default: exits the process with code 70.
   */
  readonly onBrokenInvariant?: ((error: InvariantError) => void) | undefined;
  /** Replaces the setting `backup.target`, for example by a simulated target. */
  readonly openBackups?: (() => BackupRepository) | undefined;
  /** Called after a bug that has ended only a request, a connection or a job. */
  readonly onBug?: ((error: unknown) => void) | undefined;
  /**
   * Called when a replica on a node with peers has failed permanently. Default: exits the process with
   * code 74. After a restart, the node recovers or fetches the damaged state from a peer.
   */
  readonly onReplicaFailed?: ((status: ReplicaStatus) => void) | undefined;
  /** The network between cluster nodes. Default: TCP, with TLS if the node has certificates. */
  readonly network?: Network | undefined;
  /** Opens the connections of subscriptions. Default: over TCP. */
  readonly connectToPublisher?: ConnectToPublisher | undefined;
  /** Measures the free disk space. Default: that of the data folder, unless the engine is `memory`. */
  readonly diskGauge?: DiskGauge | undefined;
  /** Overrides authorization. Default: by users and roles, or unrestricted while there are no users. */
  readonly isAllowed?: Authorizer | undefined;
  readonly testing?: TestingHooks | undefined;
}

/** Lets a simulation observe a node from the inside. It also takes the place of the manager, which is not started. */
export interface TestingHooks {
  /** Replaces the channels for calls to the shards of other nodes. */
  readonly shardCalls: ShardCalls;
  /** Adjusts the options with which the node opens its data. */
  dataOptions(options: OpenDataOptions): OpenDataOptions;
  onOpened(parts: {
    readonly data: NodeData;
    readonly shards: ShardAccess;
    readonly database: OpenDatabase;
  }): void;
}
