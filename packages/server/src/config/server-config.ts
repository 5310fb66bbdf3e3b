import type { ManagerSettings, NodeAddress, Role } from '@themisdb/cluster';
import type { TokenLimits } from '@themisdb/database';

export interface ServerLimits extends TokenLimits {
  readonly bodyBytesMax: number;
  readonly depthMax: number;
  readonly attributesMax: number;
  readonly batchItemsMax: number;
  readonly requestTimeoutMs: number;
  readonly receiveTimeoutMs: number;
  readonly connectionIdleMs: number;
  readonly connectionsMax: number;
  readonly pendingLoginsMax: number;
  readonly streamsMax: number;
  readonly liveStreamsMax: number;
  readonly liveQueriesMax: number;
  readonly liveRowsMax: number;
  readonly liveTimeoutMs: number;
  readonly cursorsMax: number;
  readonly cursorIdleMs: number;
  readonly transactionsMax: number;
  readonly transactionIdleMs: number;
  readonly transactionLifeMs: number;
  readonly changefeedWaitMs: number;
  readonly changefeedHeartbeatMs: number;
  readonly passwordCost: number;
  readonly firstPasswordMs: number;
  readonly loginIdleMs: number;
  readonly stalePermissionsMs: number;
  readonly userRequestsPerSecond: number;
  readonly stallMs: number;
  readonly diskStallMs: number;
  readonly stopDelayMs: number;
}

export interface ServerConfig {
  readonly host: string;
  readonly port: number;
  /** `port` is 0 if PostgreSQL clients have no port of their own. */
  readonly sql: { readonly port: number };
  readonly data: string;
  readonly engine: 'rocksdb' | 'memory';
  readonly processes: number | 'auto';
  readonly memoryBytes: number;
  readonly roles: readonly Role[];
  readonly hosts: readonly string[];
  readonly origins: readonly string[];
  readonly trustedProxies: readonly string[];
  readonly oidc: OidcConfig;
  readonly audit: {
    readonly operations: readonly string[];
    readonly url: string;
    readonly authorizationFile: string;
  };
  readonly backup: BackupConfig;
  /** The certificate folder; empty if the server runs without TLS. */
  readonly certs: string;
  /** The passphrase of the node's key, or the command that prints it; empty if unset. */
  readonly keyPassphrase: string;
  readonly keyPassphraseCommand: string;
  /** The password of the first administrator, for a server that creates its own certificates; otherwise empty. */
  readonly password: string;
  /**
   * The file that holds the keys for encrypted attributes, or the command that prints them; empty if
   * unset.
   */
  readonly encryptionKeys: string;
  readonly encryptionKeysCommand: string;
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
  /** `url` is empty if tracing is off. */
  readonly tracing: { readonly url: string; readonly sampleOneIn: number };
  readonly limits: ServerLimits;
  readonly query: ServerQueryLimits;
  readonly cluster: ClusterConfig;
  readonly store: StoreConfig;
}

/** The single sign-on settings. `issuer` is empty if single sign-on is off. */
export interface OidcConfig {
  readonly issuer: string;
  readonly audience: string;
  readonly nameClaim: string;
  readonly require: readonly string[];
  readonly groupsClaim: string;
  readonly groups: readonly string[];
}

/** The location of backups, and the secrets for it. Each setting is empty if it is not given. */
export interface BackupConfig {
  readonly target: string;
  readonly passphraseFile: string;
  readonly credentialsFile: string;
  readonly bytesPerSecond: number;
  readonly compression: 'auto' | 'brotli' | 'none';
}

export interface StoreConfig {
  readonly historyMs: number;
  readonly historyBytesMax: number;
  readonly scrubEveryMs: number;
  readonly scrubBytesPerSecond: number;
  readonly changesMs: number;
}

/** The settings of a node in a cluster. */
export interface ClusterConfig extends ManagerSettings {
  readonly id: string;
  /**
   * The ID of this node, 1 or higher. With 0 the node runs standalone and ignores most other cluster
   * settings.
   */
  readonly node: number;
  readonly listen: string;
  readonly peers: readonly NodeAddress[];
  /** The host names of the nodes, with `{node}` in place of the ID; empty if `peers` is used instead. */
  readonly hostPattern: string;
  readonly initialNodes: number;
  readonly regions: readonly string[];
  readonly join: boolean;
  /** The number of shards. 0 keeps the existing number, or uses one shard in a new folder. */
  readonly shards: number;
  /** The replication factor, if there are several shards. */
  readonly replicas: number;
  /** `embedded`, or the URL of etcd or PostgreSQL. */
  readonly metadata: string;
  readonly manageMs: number;
  readonly diskReserveBytes: number;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly leaseMs: number;
  readonly maxClockOffsetMs: number;
  readonly leaderWaitMs: number;
  readonly snapshotBytesPerSecond: number;
}

export interface ServerQueryLimits {
  readonly memoryBytesMax: number;
  readonly spillBytesMax: number;
  readonly runtimeMsMax: number;
  readonly rowsMax: number;
  readonly resultCacheBytes: number;
  readonly statementsMax: number;
  readonly slowMs: number;
}
