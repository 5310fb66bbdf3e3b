import { roles, shardsMax } from '@themisdb/cluster';
import { defaultTiming } from '@themisdb/replication';
import { processesMax } from '../processes/numbers.ts';
import type {
  ClusterConfig,
  OidcConfig,
  ServerConfig,
  ServerLimits,
  ServerQueryLimits,
  StoreConfig,
} from './server-config.ts';

/** One setting: its name in a configuration file; flags and variables follow from it. */
export interface ConfigKey {
  readonly type:
    'text' | 'texts' | 'integer' | 'bytes' | 'duration' | 'choice' | 'switch' | 'peers';
  readonly default: string | number | boolean | readonly string[];
  readonly min?: number;
  readonly max?: number;
  readonly choices?: readonly string[];
  /** A word that an integer takes beside numbers. */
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
    summary: 'Port to listen on; 0 takes a free one.',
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
    max: processesMax,
    word: 'auto',
    summary:
      'Number of processes that share the port, the memory and the data, to use more cores; fixed when the data is created, and the same on every node. `auto`: as many as the data has, and one for every two cores for new data.',
  },
  cacheBytes: {
    type: 'bytes',
    default: 0,
    min: 0,
    max: 64 * GiB,
    summary:
      'Memory for the read cache over RocksDB; 0 takes an eighth of the machine, at most 1GiB.',
  },
  indexMemoryBytes: {
    type: 'bytes',
    default: 0,
    min: 0,
    max: 1024 * GiB,
    summary:
      'Memory for text and vector indexes, and the adjacency lists of graphs; 0 takes a quarter of the machine.',
  },
  roles: {
    type: 'texts',
    default: roles,
    choices: roles,
    summary:
      'What this node does in a cluster with shards. `shard`: it holds data. `manager`: it may place replicas and run jobs. `router` alone: it keeps nothing, and passes each request on to the best node. Every node answers every request.',
  },
  hosts: {
    type: 'texts',
    default: [],
    summary: 'Host names this server answers to besides loopback ones.',
  },
  origins: {
    type: 'texts',
    default: [],
    summary:
      'Origins of web pages that may call this server (CORS), such as `https://app.example.com`.',
  },
  certs: {
    type: 'text',
    default: '',
    summary:
      'Folder with the certificates of this node, as `themisdb secure` makes it. With it every connection is encrypted, everybody has to prove who they are, and `host` and `cluster.listen` may be any address.',
  },
  encryptionKeys: {
    type: 'text',
    default: '',
    summary:
      'File with the keys for encrypted attributes, one a line, the same on all nodes: `openssl rand -base64 32` makes one.',
  },
  encryptionKeysCommand: {
    type: 'text',
    default: '',
    summary:
      'Command that prints these keys when the server starts, for example out of a vault, instead of a file.',
  },
  'oidc.issuer': {
    type: 'text',
    default: '',
    summary:
      'Address of the OpenID Connect issuer whose access tokens are accepted, exactly as in their claim `iss`.',
  },
  'oidc.audience': {
    type: 'text',
    default: '',
    summary: 'What the claim `aud` of these tokens must hold.',
  },
  'oidc.nameClaim': {
    type: 'text',
    default: 'sub',
    summary:
      'The claim that holds the name of the user. Take one that people cannot choose themselves.',
  },
  'oidc.require': {
    type: 'texts',
    default: [],
    summary:
      'What each token must also say, as `claim=value`: `scope=themisdb`, or `amr=mfa` for a second factor.',
  },
  'audit.url': {
    type: 'text',
    default: '',
    summary: 'An https address to which the node posts its audit log, as JSON lines.',
  },
  'audit.authorizationFile': {
    type: 'text',
    default: '',
    summary: 'File with the value of the header Authorization for `audit.url`.',
  },
  logLevel: {
    type: 'choice',
    default: 'info',
    choices: ['debug', 'info', 'warn', 'error'],
    summary: 'Lowest level that is logged.',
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
    summary: 'Nesting of arrays and objects in a body.',
  },
  'limits.attributesMax': {
    type: 'integer',
    default: 10_000,
    min: 1,
    max: 1_000_000,
    summary: 'Attributes of one object in a body.',
  },
  'limits.batchItemsMax': {
    type: 'integer',
    default: 10_000,
    min: 1,
    max: 1_000_000,
    summary: 'Items of one /batch request.',
  },
  'limits.requestTimeoutMs': {
    type: 'duration',
    default: 300_000,
    min: 100,
    max: 86_400_000,
    summary:
      'Time limit of a request, and the most that X-Request-Timeout may ask for. Imports are exempt.',
  },
  'limits.receiveTimeoutMs': {
    type: 'duration',
    default: 60_000,
    min: 100,
    max: 86_400_000,
    summary: 'Time a client may take to send a request, and to take a piece of an answer.',
  },
  'limits.connectionsMax': {
    type: 'integer',
    default: 10_000,
    min: 1,
    max: 1_000_000,
    summary: 'Open connections.',
  },
  'limits.cursorsMax': {
    type: 'integer',
    default: 1000,
    min: 1,
    max: 1_000_000,
    summary: 'Open cursors.',
  },
  'limits.cursorIdleMs': {
    type: 'duration',
    default: 60_000,
    min: 100,
    max: 86_400_000,
    summary: 'A cursor nobody reads is closed after this time.',
  },
  'limits.transactionsMax': {
    type: 'integer',
    default: 1000,
    min: 1,
    max: 1_000_000,
    summary: 'Open transactions.',
  },
  'limits.transactionIdleMs': {
    type: 'duration',
    default: 60_000,
    min: 100,
    max: 86_400_000,
    summary:
      'A transaction nobody uses is rolled back after this time; a request may ask for less.',
  },
  'limits.transactionLifeMs': {
    type: 'duration',
    default: 600_000,
    min: 100,
    max: 86_400_000,
    summary: 'No transaction lives longer.',
  },
  'limits.changefeedWaitMs': {
    type: 'duration',
    default: 60_000,
    min: 0,
    max: 3_600_000,
    summary: 'Longest time a changefeed request waits for a change.',
  },
  'limits.changefeedHeartbeatMs': {
    type: 'duration',
    default: 15_000,
    min: 100,
    max: 3_600_000,
    summary: 'Interval between heartbeats on a stream of changes that has no news.',
  },
  'limits.passwordCost': {
    type: 'integer',
    default: 15,
    min: 10,
    max: 20,
    summary:
      'Work for checking a password: one more doubles it. 15 takes 32 MiB and some tenths of a second. Passwords that are set later get the new cost.',
  },
  'limits.firstPasswordMs': {
    type: 'duration',
    default: 604_800_000,
    min: 0,
    summary:
      'With certificates: how long a generated password lasts unless its user chooses another. 0: for ever.',
  },
  'limits.loginIdleMs': {
    type: 'duration',
    default: 3_600_000,
    min: 120_000,
    summary: 'A login ends when it was not used for so long. API keys do not.',
  },
  'limits.userRequestsPerSecond': {
    type: 'integer',
    default: 0,
    min: 0,
    summary:
      'Requests that a node takes from one user in a second, with all their keys. 0: any number.',
  },
  'limits.stallMs': {
    type: 'duration',
    default: 60_000,
    min: 0,
    max: 86_400_000,
    summary:
      'A server whose event loop one computation holds for so long ends with exit code 75, to be started again. Only processor time counts. 0: never.',
  },
  'query.memoryBytesMax': {
    type: 'bytes',
    default: GiB,
    min: MiB,
    max: 1024 * GiB,
    summary: 'Memory one query may hold.',
  },
  'query.runtimeMsMax': {
    type: 'duration',
    default: 300_000,
    min: 1,
    max: 86_400_000,
    summary: 'Time one query may run.',
  },
  'query.rowsMax': {
    type: 'integer',
    default: 100_000_000,
    min: 1,
    max: Number.MAX_SAFE_INTEGER,
    summary: 'Rows one query may deliver.',
  },
  'query.resultCacheBytes': {
    type: 'bytes',
    default: 64 * MiB,
    min: 0,
    max: GiB,
    summary: 'Memory for the results of queries with the option `cache`; 0 keeps none.',
  },
  'store.thread': {
    type: 'choice',
    default: 'main',
    choices: ['main', 'worker'],
    summary:
      'Thread that runs storage and queries. With `worker`, only HTTP stays on the main thread: connections are served while a query computes, but each request takes slightly longer.',
  },
  'store.historyMs': {
    type: 'duration',
    default: 24 * hourMs,
    min: 0,
    max: 10 * 365 * 24 * hourMs,
    summary:
      'How long earlier versions of documents are kept, for reads of the past (`asOf`) and backups of changes. With 0 deleting frees disk at the next checkpoint.',
  },
  'store.changesMs': {
    type: 'duration',
    default: 24 * hourMs,
    min: 0,
    max: 10 * 365 * 24 * hourMs,
    summary: 'How long the change feed reaches back.',
  },
  'cluster.node': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 1_000_000_000,
    summary:
      'Number of this node in its cluster, from 1. Never change it, and never give it to another machine while this one may come back. 0: the node runs alone.',
  },
  'cluster.id': {
    type: 'text',
    default: 'themis',
    summary: 'Name of the cluster; nodes of other clusters are refused.',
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
      'The nodes of the cluster, with or without this one: a list of `id`, `address` (their `cluster.listen`) and `url` (their HTTP address), and optionally `datacenter`, `rack` and `machine`. Without it, nodes are added by `themisdb add-shard` or `themisdb node add`. In a flag or variable `2=127.0.0.1:7002=http://127.0.0.1:8002`, separated by commas.',
  },
  'cluster.join': {
    type: 'switch',
    default: false,
    summary:
      'Set for a new node that joins a running cluster; it waits to be added. Without it, a new node and all its peers are the first members.',
  },
  'cluster.shards': {
    type: 'integer',
    default: 0,
    min: 0,
    max: shardsMax,
    summary:
      'Number of shards into which the data is split, the same on every node. A higher one adds shards, as `themisdb add-shard` does; they get their part by `themisdb rebalance`. 0: as many as the data has, and one for new data.',
  },
  'cluster.replicas': {
    type: 'integer',
    default: 3,
    min: 1,
    max: 7,
    summary:
      'Number of nodes that hold each of several shards, the same on every node. With one shard, all nodes hold it.',
  },
  'cluster.metadata': {
    type: 'text',
    default: 'embedded',
    summary:
      'Where the manager keeps nodes, jobs and the shard map, the same on every node: `embedded`, `etcd://host:2379,host:2379` or `postgres://user:password@host/database`.',
  },
  'cluster.manageMs': {
    type: 'duration',
    default: 3000,
    min: 50,
    max: hourMs,
    summary:
      'Time between two looks of the manager at replicas, leaders and load. Load is judged over ten of them.',
  },
  'cluster.replaceAfterMs': {
    type: 'duration',
    default: hourMs / 2,
    min: 0,
    max: 365 * 24 * hourMs,
    summary:
      'The replicas of a node that has not answered for so long are made anew on the others, if those are enough. It gets its share again when it returns. 0: never.',
  },
  'cluster.diskReserveBytes': {
    type: 'bytes',
    default: 128 * MiB,
    min: 0,
    max: 1024 * 1024 * GiB,
    summary:
      'A node with less free disk space counts as full: neither ranges nor replicas move to it.',
  },
  'cluster.moveLatencyMs': {
    type: 'duration',
    default: 50,
    min: 0,
    max: hourMs,
    summary:
      'Ranges move more gently while the latency of requests at the 99th percentile is above this, and twice what it was before. 0: only the rate limit counts.',
  },
  'cluster.hotRequestsPerSecond': {
    type: 'integer',
    default: 1000,
    min: 1,
    max: 1_000_000_000,
    summary:
      'A split is suggested for a shard that gets more requests than this, and twice as many as the others.',
  },
  'cluster.autoReshard': {
    type: 'switch',
    default: false,
    summary:
      'Whether the manager carries out the splits and merges that `themisdb rebalance-status` suggests.',
  },
  'cluster.tickMs': {
    type: 'duration',
    default: defaultTiming.tickMs,
    min: 1,
    max: 10_000,
    summary: 'Resolution of the other cluster timings.',
  },
  'cluster.heartbeatMs': {
    type: 'duration',
    default: defaultTiming.heartbeatMs,
    min: 1,
    max: 60_000,
    summary: 'Interval between heartbeats of the leader.',
  },
  'cluster.electionMs': {
    type: 'duration',
    default: defaultTiming.electionMs,
    min: 10,
    max: 600_000,
    summary:
      'A node that has heard from no leader for this time, or up to twice as long, starts an election.',
  },
  'cluster.leaseMs': {
    type: 'duration',
    default: defaultTiming.leaseMs,
    min: 0,
    max: 600_000,
    summary:
      'How long the leader may serve reads after hearing from a majority, without asking again; 0: it always asks. Assumes that the clocks of all nodes run at about the same speed.',
  },
  'cluster.leaderWaitMs': {
    type: 'duration',
    default: 5000,
    min: 0,
    max: 600_000,
    summary: 'Longest time a request waits for a leader to be elected.',
  },
  'cluster.snapshotBytesPerSecond': {
    type: 'bytes',
    default: 100_000_000,
    min: 64 * 1024,
    max: 64 * GiB,
    summary:
      'Rate limit for sending a snapshot to a node that is too far behind for the log, so that clients are not slowed down.',
  },
};

export type ConfigName =
  | Exclude<keyof ServerConfig, 'oidc' | 'audit' | 'limits' | 'query' | 'cluster' | 'store'>
  | `audit.${keyof ServerConfig['audit']}`
  | `oidc.${keyof OidcConfig}`
  | `limits.${keyof ServerLimits}`
  | `query.${keyof ServerQueryLimits}`
  | `cluster.${keyof ClusterConfig}`
  | `store.${keyof StoreConfig}`;

export const configNames: readonly ConfigName[] = Object.keys(configKeys) as ConfigName[];

/** `limits.bodyBytesMax` → `limits-body-bytes-max`. */
export function flagOf(name: ConfigName): string {
  return name.replaceAll('.', '-').replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** `limits.bodyBytesMax` → `THEMIS_LIMITS_BODY_BYTES_MAX`. */
export function variableOf(name: ConfigName): string {
  return `THEMIS_${flagOf(name).replaceAll('-', '_').toUpperCase()}`;
}
