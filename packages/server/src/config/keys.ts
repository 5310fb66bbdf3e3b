import { maxClockOffsetMsDefault } from '@themisdb/base';
import { roles, shardsMax } from '@themisdb/cluster';
import { defaultTiming } from '@themisdb/replication';
import type {
  ClusterConfig,
  OidcConfig,
  ServerConfig,
  ServerLimits,
  ServerQueryLimits,
  StoreConfig,
} from './server-config.ts';

/** The definition of one setting. The names of its flag and environment variable derive from its key. */
export interface ConfigKey {
  readonly type:
    'text' | 'texts' | 'integer' | 'bytes' | 'duration' | 'choice' | 'switch' | 'peers';
  readonly default: string | number | boolean | readonly string[];
  readonly min?: number;
  readonly max?: number;
  readonly choices?: readonly string[];
  /** A keyword that an integer setting also accepts, such as `auto`. */
  readonly word?: string;
  readonly summary: string;
}

const MiB = 1024 * 1024;
const GiB = 1024 * MiB;
const hourMs = 3_600_000;

/**
 * All settings. `limits.bodyBytesMax` is the flag `--limits-body-bytes-max` and the variable
 * `THEMIS_LIMITS_BODY_BYTES_MAX`. Bytes take KiB, MiB, GiB; durations take ms, s, m, h.
 */
export const configKeys: Readonly<Record<ConfigName, ConfigKey>> = {
  host: { type: 'text', default: '127.0.0.1', summary: 'Address to listen on.' },
  port: {
    type: 'integer',
    default: 8080,
    min: 0,
    max: 65_535,
    summary: 'Port to listen on; 0 picks a free port.',
  },
  'sql.port': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 65_535,
    summary:
      'An additional port for PostgreSQL clients only, such as 5432; 0 for none. They can always connect to `port`.',
  },
  data: { type: 'text', default: './data', summary: 'Folder that holds all data.' },
  engine: {
    type: 'choice',
    default: 'rocksdb',
    choices: ['rocksdb', 'memory'],
    summary: 'Storage engine; `memory` keeps no data after the process ends.',
  },
  processes: {
    type: 'integer',
    default: 1,
    min: 1,
    max: 64,
    word: 'auto',
    summary:
      'Experimental: the number of processes that serve clients. With more than one, a further process keeps the data, and all share `memoryBytes`. It can change at any start. `auto` uses the number of cores less one, on a machine with at least four. A member of a cluster has one process.',
  },
  memoryBytes: {
    type: 'bytes',
    default: 0,
    min: 0,
    max: 16_384 * GiB,
    summary:
      'Memory of this node, which is divided among caches, queries, transactions and indexes; at least 640MiB. 0 uses three quarters of the memory of the container or machine.',
  },
  roles: {
    type: 'texts',
    default: roles,
    choices: roles,
    summary:
      'Roles of this node in a sharded cluster. A node with the role `shard` stores data. A node with the role `manager` may place replicas and run jobs. A node whose only role is `router` stores nothing and forwards each request to the best node. Every node can serve every request.',
  },
  hosts: {
    type: 'texts',
    default: [],
    summary:
      'Host names that this server accepts in the Host header, in addition to loopback names.',
  },
  origins: {
    type: 'texts',
    default: [],
    summary:
      'Origins of web pages that may call this server (CORS), such as `https://app.example.com`.',
  },
  trustedProxies: {
    type: 'texts',
    default: [],
    summary:
      'Addresses or networks, such as `10.0.0.0/8`, of the reverse proxies whose header `X-Forwarded-For` names the client. Wrong passwords are throttled and audited by that address.',
  },
  certs: {
    type: 'text',
    default: '',
    summary:
      'Folder with the TLS certificates of this node, as created by `themisdb secure`. If set, all connections are encrypted, all clients must authenticate, and `host` and `cluster.listen` may be non-loopback addresses.',
  },
  keyPassphrase: {
    type: 'text',
    default: '',
    summary:
      'Passphrase of `node.key` in `certs`, if that is encrypted. Give it as a variable, not in a file beside the key.',
  },
  keyPassphraseCommand: {
    type: 'text',
    default: '',
    summary:
      'Command that prints that passphrase, for example from a vault. The variable `KEY_HOLDER` names the node, as in `node1`.',
  },
  password: {
    type: 'text',
    default: '',
    summary:
      'Secures a single server without `certs`. The first start creates self-signed certificates in the data folder, and the administrator `postgres` with this password. Prefer the variable, because other users of the machine can see flags.',
  },
  encryptionKeys: {
    type: 'text',
    default: '',
    summary:
      'File with the keys for encrypted attributes, one per line and identical on all nodes. Generate a key with `openssl rand -base64 32`.',
  },
  encryptionKeysCommand: {
    type: 'text',
    default: '',
    summary:
      'Command that prints the encryption keys at startup, for example from a vault. An alternative to `encryptionKeys`.',
  },
  'oidc.issuer': {
    type: 'text',
    default: '',
    summary:
      'URL of the OpenID Connect issuer for single sign-on. It must match the `iss` claim of the access tokens exactly.',
  },
  'oidc.audience': {
    type: 'text',
    default: '',
    summary:
      'Required value of the `aud` claim in access tokens, or of `client_id` in those of Amazon Cognito, which have no `aud`.',
  },
  'oidc.nameClaim': {
    type: 'text',
    default: 'sub',
    summary: 'Claim that holds the user name. Use a claim that users cannot set themselves.',
  },
  'oidc.require': {
    type: 'texts',
    default: [],
    summary:
      'Additional claims that every access token must have, as `claim=value`: for example `scope=themisdb`, or `amr=mfa` to require a second factor.',
  },
  'oidc.groups': {
    type: 'texts',
    default: [],
    summary:
      'The groups that grant a role, as `group=role@namespace`, or as `group=role` for a role of SQL. Their members become users at their first request.',
  },
  'oidc.groupsClaim': {
    type: 'text',
    default: 'groups',
    summary: 'Claim that lists the groups, such as `cognito:groups` or `realm_access.roles`.',
  },
  'audit.operations': {
    type: 'texts',
    default: [],
    choices: ['read', 'write', 'schema'],
    summary:
      'Kinds of operations of which the audit log records every one. Each such operation waits for a disk sync.',
  },
  'audit.url': {
    type: 'text',
    default: '',
    summary: 'HTTPS URL to which the node posts its audit log as JSON lines.',
  },
  'audit.authorizationFile': {
    type: 'text',
    default: '',
    summary: 'File with the value of the Authorization header for `audit.url`.',
  },
  'backup.target': {
    type: 'text',
    default: '',
    summary:
      'Where the cluster stores its backups: a folder that all nodes share, or `s3://bucket/prefix`, optionally with `?region=…&endpoint=…`.',
  },
  'backup.passphraseFile': {
    type: 'text',
    default: '',
    summary: 'Private file with the passphrase that encrypts the backups in `backup.target`.',
  },
  'backup.credentialsFile': {
    type: 'text',
    default: '',
    summary:
      'Private file with the lines `AWS_ACCESS_KEY_ID=…` and `AWS_SECRET_ACCESS_KEY=…`, which is read for every backup. Without it, the environment variables of these names are used.',
  },
  'backup.compression': {
    type: 'choice',
    default: 'auto',
    choices: ['auto', 'brotli', 'none'],
    summary:
      'Compression of full backups, which takes most of their processor time. `auto` is `brotli` for S3, and `none` for a folder.',
  },
  'backup.bytesPerSecond': {
    type: 'bytes',
    default: 100_000_000,
    min: 64 * 1024,
    max: 64 * GiB,
    summary:
      'Rate limit for the data that a node writes to `backup.target`, before compression. Lower it if backups slow down clients.',
  },
  logLevel: {
    type: 'choice',
    default: 'info',
    choices: ['debug', 'info', 'warn', 'error'],
    summary: 'Minimum level of log messages. `themisdb log-level` changes it at run time.',
  },
  'tracing.url': {
    type: 'text',
    default: '',
    summary:
      'URL at which an OpenTelemetry collector accepts traces by OTLP over HTTP, such as `http://localhost:4318/v1/traces`. Without it, tracing is off.',
  },
  'tracing.sampleOneIn': {
    type: 'integer',
    default: 1000,
    min: 0,
    max: 1_000_000_000,
    summary:
      'Of the requests without a `traceparent` header, one in this many is traced; 0 traces none. For all other requests, the header decides.',
  },
  'limits.bodyBytesMax': {
    type: 'bytes',
    default: 16 * MiB,
    min: 1024,
    max: GiB,
    summary: 'Maximum size of a request body, or of one line in an import.',
  },
  'limits.depthMax': {
    type: 'integer',
    default: 128,
    min: 1,
    max: 1000,
    summary: 'Maximum nesting depth of arrays and objects in a request body.',
  },
  'limits.attributesMax': {
    type: 'integer',
    default: 10_000,
    min: 1,
    max: 1_000_000,
    summary: 'Maximum number of attributes per object in a request body.',
  },
  'limits.batchItemsMax': {
    type: 'integer',
    default: 10_000,
    min: 1,
    max: 1_000_000,
    summary: 'Maximum number of items in a /batch request.',
  },
  'limits.requestTimeoutMs': {
    type: 'duration',
    default: 300_000,
    min: 100,
    max: 86_400_000,
    summary: 'Request timeout, and the maximum value of X-Request-Timeout. Imports are exempt.',
  },
  'limits.receiveTimeoutMs': {
    type: 'duration',
    default: 60_000,
    min: 100,
    max: 86_400_000,
    summary: 'Time allowed for a client to send a request, or to read one chunk of a response.',
  },
  'limits.connectionIdleMs': {
    type: 'duration',
    default: 65_000,
    min: 1000,
    max: 86_400_000,
    summary:
      'Time after which an HTTP connection without requests is closed. Behind a load balancer, it must exceed the time for which that keeps its connections.',
  },
  'limits.connectionsMax': {
    type: 'integer',
    default: 15_000,
    min: 1,
    max: 1_000_000,
    summary: 'Maximum number of open connections. One remote address may use nine tenths of them.',
  },
  'limits.pendingLoginsMax': {
    type: 'integer',
    default: 2000,
    min: 1,
    max: 1_000_000,
    summary:
      'Maximum number of connections and gRPC calls that have not logged in yet. Beyond it, the oldest of the busiest address is closed.',
  },
  'limits.streamsMax': {
    type: 'integer',
    default: 2000,
    min: 1,
    max: 1_000_000,
    summary:
      'Maximum number of open change streams, long polls, streamed results, imports and backups. One credential may use half of them.',
  },
  'limits.liveStreamsMax': {
    type: 'integer',
    default: 20_000,
    min: 1,
    max: 1_000_000,
    summary:
      'Maximum number of clients with live queries or GraphQL subscriptions. One credential may use half of them.',
  },
  'limits.liveQueriesMax': {
    type: 'integer',
    default: 100_000,
    min: 1,
    max: 10_000_000,
    summary:
      'Maximum number of subscriptions to live queries. One credential may use half of them.',
  },
  'limits.liveRowsMax': {
    type: 'integer',
    default: 10_000,
    min: 1,
    max: 1_000_000,
    summary: 'Maximum number of rows in the result of a live query.',
  },
  'limits.liveTimeoutMs': {
    type: 'integer',
    default: 10_000,
    min: 1,
    max: 600_000,
    summary: 'Time limit for each run of a live query.',
  },
  'limits.cursorsMax': {
    type: 'integer',
    default: 1000,
    min: 1,
    max: 1_000_000,
    summary: 'Maximum number of open cursors. One credential may use half of them.',
  },
  'limits.cursorIdleMs': {
    type: 'duration',
    default: 60_000,
    min: 100,
    max: 86_400_000,
    summary: 'Idle time after which a cursor is closed.',
  },
  'limits.transactionsMax': {
    type: 'integer',
    default: 1000,
    min: 1,
    max: 1_000_000,
    summary: 'Maximum number of open transactions. One credential may use half of them.',
  },
  'limits.transactionIdleMs': {
    type: 'duration',
    default: 60_000,
    min: 100,
    max: 86_400_000,
    summary:
      'Idle time after which a transaction is rolled back, unless it only holds locks at READ COMMITTED on an SQL connection. A request may specify a shorter time.',
  },
  'limits.transactionLifeMs': {
    type: 'duration',
    default: 600_000,
    min: 100,
    max: 86_400_000,
    summary:
      'Maximum lifetime of a transaction. A read-only SQL transaction may last longer, unless the disk is filling up.',
  },
  'limits.tokenStatementMs': {
    type: 'duration',
    default: 8000,
    min: 10,
    max: 86_400_000,
    summary:
      "Maximum run time of a statement for a browser's credential, unless it has the permission `query:manage`.",
  },
  'limits.tokenLockWaitMs': {
    type: 'duration',
    default: 2000,
    min: 10,
    max: 86_400_000,
    summary: 'Maximum time that such a caller waits for a lock.',
  },
  'limits.tokenTransactionMs': {
    type: 'duration',
    default: 15_000,
    min: 10,
    max: 86_400_000,
    summary: 'Maximum lifetime of a transaction of such a caller, and therefore of its locks.',
  },
  'limits.tokenIdleMs': {
    type: 'duration',
    default: 5000,
    min: 10,
    max: 86_400_000,
    summary: 'Idle time after which a transaction of such a caller is rolled back.',
  },
  'limits.tokenConcurrencyMax': {
    type: 'integer',
    default: 8,
    min: 1,
    max: 10_000,
    summary:
      'Maximum number of statements that such a caller runs on a node at once. The others wait for up to half of `limits.tokenStatementMs`.',
  },
  'limits.tokenRowBytesMax': {
    type: 'bytes',
    default: 64 * 1024,
    min: 1024,
    max: 16 * MiB,
    summary:
      'Maximum size of a row that such a caller writes. The memory that one person can take beyond their share grows with it.',
  },
  'limits.changefeedWaitMs': {
    type: 'duration',
    default: 60_000,
    min: 0,
    max: 3_600_000,
    summary: 'Maximum time that a change feed request waits for a change.',
  },
  'limits.changefeedHeartbeatMs': {
    type: 'duration',
    default: 15_000,
    min: 100,
    max: 3_600_000,
    summary: 'Interval between heartbeats on an idle change stream.',
  },
  'limits.passwordCost': {
    type: 'integer',
    default: 15,
    min: 10,
    max: 20,
    summary:
      'Cost of password checking (scrypt); each increment doubles the cost. With 15, one check takes 32 MiB and a few tenths of a second. A new cost applies only to passwords set afterwards.',
  },
  'limits.firstPasswordMs': {
    type: 'duration',
    default: 604_800_000,
    min: 0,
    summary:
      'Lifetime of a generated password that its user has not changed; 0 means unlimited. Applies only with `certs`.',
  },
  'limits.loginIdleMs': {
    type: 'duration',
    default: 3_600_000,
    min: 120_000,
    summary: 'Idle time after which a login expires. API keys are not affected.',
  },
  'limits.stalePermissionsMs': {
    type: 'duration',
    default: 900_000,
    min: 10_000,
    summary:
      'How long a node keeps serving users from its own copy of the permissions while the first shard has no leader.',
  },
  'limits.userRequestsPerSecond': {
    type: 'integer',
    default: 0,
    min: 0,
    summary:
      'Rate limit per user and node, in requests per second across all API keys of the user. Each holder of an OIDC token has a limit of its own; 0 means unlimited.',
  },
  'limits.stallMs': {
    type: 'duration',
    default: 60_000,
    min: 0,
    max: 86_400_000,
    summary:
      'If one computation blocks the event loop for this much CPU time, the server exits with code 75 so that it can be restarted; 0 disables this.',
  },
  'limits.diskStallMs': {
    type: 'duration',
    default: 60_000,
    min: 0,
    max: 86_400_000,
    summary:
      'If the disk does not respond for this long, the server ends so that it can be restarted; 0 disables this. It reports that it is not ready after about ten seconds.',
  },
  'limits.stopDelayMs': {
    type: 'duration',
    default: 0,
    min: 0,
    max: hourMs,
    summary:
      'After `SIGTERM`, the server keeps serving for this long while `/readyz` reports `stopping`. Set it to the time that your load balancer needs to notice.',
  },
  'query.memoryBytesMax': {
    type: 'bytes',
    default: GiB,
    min: MiB,
    max: 1024 * GiB,
    summary: 'Maximum memory per query. Sorts, groups and joins that need more spill to disk.',
  },
  'query.spillBytesMax': {
    type: 'bytes',
    default: 64 * GiB,
    min: 0,
    max: 1024 * 1024 * GiB,
    summary:
      'Maximum size of the temporary files of all queries, of which one query may use three quarters; 0 disables spilling.',
  },
  'query.runtimeMsMax': {
    type: 'duration',
    default: 300_000,
    min: 1,
    max: 86_400_000,
    summary:
      'Maximum run time per query. It starts again with each batch of rows that a reading query delivers.',
  },
  'query.rowsMax': {
    type: 'integer',
    default: 100_000_000,
    min: 1,
    max: Number.MAX_SAFE_INTEGER,
    summary: 'Maximum number of rows that a query returns.',
  },
  'query.resultCacheBytes': {
    type: 'bytes',
    default: 64 * MiB,
    min: 0,
    max: GiB,
    summary: 'Size of the result cache for queries with the option `cache`; 0 disables it.',
  },
  'query.statementsMax': {
    type: 'integer',
    default: 2000,
    min: 0,
    max: 10_000,
    summary:
      'Number of statements for which each node keeps statistics. Those with the least total time are dropped first. 0 disables the statistics and the slow-query log.',
  },
  'query.slowMs': {
    type: 'duration',
    default: 500,
    min: 0,
    max: 86_400_000,
    summary: 'Run time from which a query enters the slow-query log; 0 logs every query.',
  },
  'store.historyMs': {
    type: 'duration',
    default: 24 * hourMs,
    min: 0,
    max: 10 * 365 * 24 * hourMs,
    summary:
      'Retention period of old document versions, for time-travel reads (`asOf`) and incremental backups. With 0, the disk space of deleted documents is freed at the next checkpoint.',
  },
  'store.historyBytesMax': {
    type: 'bytes',
    default: 0,
    min: 0,
    max: 1024 * 1024 * GiB,
    summary:
      'Maximum size of the old document versions on this node. Above it, the oldest are deleted before `store.historyMs` has passed. 0 uses a quarter of the disk.',
  },
  'store.changesMs': {
    type: 'duration',
    default: 24 * hourMs,
    min: 0,
    max: 10 * 365 * 24 * hourMs,
    summary: 'Retention period of the change feed.',
  },
  'store.scrubEveryMs': {
    type: 'duration',
    default: 7 * 24 * hourMs,
    min: 0,
    max: 24 * 24 * hourMs,
    summary:
      'Time between two scrubs, which verify the checksums of all data files; 0 disables them. The first begins an hour after the start at the latest.',
  },
  'store.scrubBytesPerSecond': {
    type: 'bytes',
    default: 16 * MiB,
    min: 1024,
    max: 1024 * GiB,
    summary: 'Maximum rate at which a scrub reads.',
  },
  'cluster.node': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 1_000_000_000,
    summary:
      'ID of this node in its cluster, 1 or higher; 0 runs the node standalone. Never change the ID, and never give it to another machine while the original machine might return.',
  },
  'cluster.id': {
    type: 'text',
    default: 'themis',
    summary: 'Name of the cluster. Connections from nodes of other clusters are rejected.',
  },
  'cluster.listen': {
    type: 'text',
    default: '',
    summary: 'Address `host:port` at which the other nodes reach this one.',
  },
  'cluster.peers': {
    type: 'peers',
    default: [],
    summary:
      'Nodes of the cluster, optionally including this one. Each has an `id`, an `address` (its `cluster.listen`), a `url` (its HTTP address), and optionally `region`, `datacenter`, `rack` and `machine`. Without this list, add nodes with `themisdb add-shard` or `themisdb node add`. In a flag or variable, write comma-separated entries like `2=127.0.0.1:7002=http://127.0.0.1:8002`.',
  },
  'cluster.hostPattern': {
    type: 'text',
    default: '',
    summary:
      'Host name of every node, with `{node}` in place of its ID, such as `db-{node}.example.org`. It replaces `cluster.peers`, and lets all nodes share one configuration: `cluster.node` defaults to the ID in the host name of the machine, and `cluster.listen` to `host` with the client port minus 1000.',
  },
  'cluster.initialNodes': {
    type: 'integer',
    default: 3,
    min: 1,
    max: 1000,
    summary:
      'With `cluster.hostPattern`: the nodes up to this ID form a new cluster, and nodes with higher IDs wait to be added. Never change it after the first start.',
  },
  'cluster.regions': {
    type: 'texts',
    default: [],
    summary:
      'With `cluster.hostPattern`: the regions of nodes 1, 2, 3 and so on, each as `region` or `region/datacenter`. The list repeats for further nodes.',
  },
  'cluster.join': {
    type: 'switch',
    default: false,
    summary:
      'Makes a new node wait to be added to a running cluster. Otherwise a new node forms a new cluster with its peers, once all of them are running and empty.',
  },
  'cluster.shards': {
    type: 'integer',
    default: 0,
    min: 0,
    max: shardsMax,
    summary:
      'Number of shards of a new database; 0 means one. It must be the same on all initial nodes. An existing cluster ignores this setting: add shards with `themisdb add-shard`. A joining node learns the number from the cluster. On a server without `cluster.node`, raising the value adds empty shards.',
  },
  'cluster.replicas': {
    type: 'integer',
    default: 3,
    min: 1,
    max: 7,
    summary:
      'Replication factor: the number of nodes that hold each shard. Use the same value on every node. If the database has only one shard, all nodes hold it.',
  },
  'cluster.metadata': {
    type: 'text',
    default: 'embedded',
    summary:
      'Metadata store for nodes, jobs and the shard map. Use the same value on every node: `embedded`, `etcd://host:2379,host:2379` or `postgres://user:password@host/database`.',
  },
  'cluster.manageMs': {
    type: 'duration',
    default: 3000,
    min: 50,
    max: hourMs,
    summary:
      'Interval at which the manager checks replicas, leaders and load. Load is measured over ten intervals.',
  },
  'cluster.replaceAfterMs': {
    type: 'duration',
    default: hourMs / 2,
    min: 0,
    max: 365 * 24 * hourMs,
    summary:
      'Time after which the replicas of an unreachable node are rebuilt on other nodes, if enough remain; 0 disables this. The node gets replicas again when it returns.',
  },
  'cluster.diskReserveBytes': {
    type: 'bytes',
    default: 128 * MiB,
    min: 0,
    max: 1024 * 1024 * GiB,
    summary:
      'Minimum free disk space, beyond what the node reserves for itself. No ranges or replicas are moved to a node that has less.',
  },
  'cluster.moveLatencyMs': {
    type: 'duration',
    default: 50,
    min: 0,
    max: hourMs,
    summary:
      'Range moves are throttled while the 99th percentile request latency is both above this value and more than twice as high as before the move. With 0, only the rate limit applies.',
  },
  'cluster.hotRequestsPerSecond': {
    type: 'integer',
    default: 1000,
    min: 1,
    max: 1_000_000_000,
    summary:
      'A split is suggested for a shard that exceeds this request rate and also has twice the load of the other shards. At this rate of writes, `themisdb doctor` proposes shard keys.',
  },
  'cluster.autoReshard': {
    type: 'choice',
    default: 'growth',
    choices: ['off', 'growth', 'all'],
    summary:
      'Which suggestions of `themisdb rebalance-status` the manager follows without an operator. `growth` divides tables and splits shards that are too large, and splits large or hot shards to make use of added nodes. `all` includes the other splits and merges. In a cluster with certificates, `growth` only makes suggestions.',
  },
  'cluster.shardBytesMax': {
    type: 'bytes',
    default: 4 * 1024 ** 3,
    min: 65_536,
    max: 1024 ** 5,
    summary: 'Size on disk, without local indexes, above which a shard is split.',
  },
  'cluster.wholeBytesMax': {
    type: 'bytes',
    default: 4 * 1024 ** 3,
    min: 0,
    max: 1024 ** 5,
    summary:
      'Size on disk, without local indexes, that the whole tables may have together. Above it, the largest is divided, or a database moves to another shard. With 0, new tables are divided.',
  },
  'cluster.heartbeatMs': {
    type: 'duration',
    default: 0,
    min: 0,
    max: 60_000,
    summary: 'Interval between heartbeats of the leader. 0 means a fifth of `cluster.electionMs`.',
  },
  'cluster.electionMs': {
    type: 'duration',
    default: defaultTiming.electionMs,
    min: 10,
    max: 600_000,
    summary:
      'Election timeout. A node starts an election after hearing from no leader for one to two times this period.',
  },
  'cluster.leaseMs': {
    type: 'duration',
    default: defaultTiming.leaseMs,
    min: 0,
    max: 600_000,
    summary:
      'Leader lease: how long the leader may serve reads after contact with a majority, without another leadership check. With 0, leadership is checked on every read. Leases assume that all node clocks run at about the same rate.',
  },
  'cluster.maxClockOffsetMs': {
    type: 'duration',
    default: maxClockOffsetMsDefault,
    min: 10,
    max: 60_000,
    summary:
      'Maximum difference between the clock of a machine and cluster time. A node whose clock differs by more reports the offset, but keeps serving requests using cluster time, which is the median of the clocks. Timestamps from clients may be ahead of cluster time by this value plus 3 s.',
  },
  'cluster.leaderWaitMs': {
    type: 'duration',
    default: 5000,
    min: 0,
    max: 600_000,
    summary: 'Maximum time that a request waits for a leader to be elected.',
  },
  'cluster.snapshotBytesPerSecond': {
    type: 'bytes',
    default: 100_000_000,
    min: 64 * 1024,
    max: 64 * GiB,
    summary:
      'Rate limit for sending a snapshot to a node that is too far behind to catch up from the log. The limit keeps the transfer from slowing down clients.',
  },
};

export type ConfigName =
  | Exclude<
      keyof ServerConfig,
      'oidc' | 'audit' | 'backup' | 'tracing' | 'sql' | 'limits' | 'query' | 'cluster' | 'store'
    >
  | `audit.${keyof ServerConfig['audit']}`
  | `backup.${keyof ServerConfig['backup']}`
  | `tracing.${keyof ServerConfig['tracing']}`
  | `sql.${keyof ServerConfig['sql']}`
  | `oidc.${keyof OidcConfig}`
  | `limits.${keyof ServerLimits}`
  | `query.${keyof ServerQueryLimits}`
  | `cluster.${keyof ClusterConfig}`
  | `store.${keyof StoreConfig}`;

export const configNames: readonly ConfigName[] = Object.keys(configKeys) as ConfigName[];

/** Returns the flag name of a setting: `limits.bodyBytesMax` becomes `limits-body-bytes-max`. */
export function flagOf(name: ConfigName): string {
  return name.replaceAll('.', '-').replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/**
 * Returns the environment variable of a setting: `limits.bodyBytesMax` becomes
 * `THEMIS_LIMITS_BODY_BYTES_MAX`.
 */
export function variableOf(name: ConfigName): string {
  return `THEMIS_${flagOf(name).replaceAll('-', '_').toUpperCase()}`;
}
