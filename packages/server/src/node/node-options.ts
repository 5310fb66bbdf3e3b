import type { BackupRepository } from '@themisdb/backup/repository';
import type { Disk, InvariantError, Network } from '@themisdb/base';
import type { NodeAddress, ShardAccess, ShardCalls } from '@themisdb/cluster';
import type { Authorizer, OpenDatabase } from '@themisdb/database';
import type { MirrorsOptions } from '@themisdb/kv';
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
  /** Given if this is one of several processes of a node: its owner, or a session process. */
  readonly processes?: OwnerRole | SessionRole | undefined;
  readonly testing?: TestingHooks | undefined;
}

/** How the processes of a node reach each other. */
export interface ProcessAddresses {
  /** All processes, the owner first. */
  readonly peers: readonly NodeAddress[];
  /** Where the owner accepts the links of its session processes. */
  readonly link: string;
}

/** The part of the data folder that has the feed, the transaction ids, and the temporary files of each session process. */
export const processesFolder = 'processes';

export interface OwnerRole extends ProcessAddresses {
  readonly role: 'owner';
  readonly mirrors: MirrorsOptions;
  /** Must end a session process at once, because its mirror misses all further commits. */
  onEvicted(process: number, reason: string): void;
}

/** The `env` of a session process has a disk for its temporary files. */
export interface SessionRole extends ProcessAddresses {
  readonly role: 'session';
  readonly id: number;
  readonly clusterUuid: string;
  /** When the owner has started. */
  readonly startedMs?: number;
  /** The data folder. The process writes only its transaction ids to it. */
  readonly ownerDisk: Disk;
  /** Called if the owner has ended, or cannot be followed. It must end the process at once. */
  onLost(error: unknown): void;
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
