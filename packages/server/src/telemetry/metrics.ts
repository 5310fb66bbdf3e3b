import type { KvStats } from '@themisdb/kv';
import { auditEvents, type AuditLog, type AuthState } from '@themisdb/auth';
import type { BackupStatus, RequestKind } from '@themisdb/protocol';
import type { Clock } from '@themisdb/base';
import type { Cluster, ShardAccess } from '@themisdb/cluster';
import type { LiveQueries, OpenDatabase } from '@themisdb/database';
import type { ReplicaStatus } from '@themisdb/replication';
import type { SqlEngine } from '@themisdb/sql-session';
import type { CertificateFolder } from '../env/certificate-folder.ts';
import { shardName } from '@themisdb/sharding';
import { msOfTimestamp } from '@themisdb/storage';
import type { NodeData } from '../contract/node-data.ts';
import { byKind, kindOfRoute, MetricsHistory, type Totals } from './metrics-history.ts';
import { watchCaches } from './cache-metrics.ts';
import type { DiskGauge } from '../env/disk-space.ts';
import { watchAvailability, watchSizes } from './cluster-metrics.ts';
import type { StatementStatistics } from './statement-statistics.ts';
import { Histogram, MetricsRegistry, type Reader } from './metrics-registry.ts';
import type { Incidents } from './incidents.ts';

// The bucket bounds in seconds. They range from a point read served from memory to a long query.
const durationBuckets = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60,
];

const dayMs = 86_400_000;

/** The metrics of the HTTP layer, and those read from other components at each scrape. */
export class ServerMetrics {
  /** The last metrics of each session process. They stand in while it is silent, so that no counter falls. */
  readonly ofSessions: Map<number, string> = new Map();
  readonly registry: MetricsRegistry = new MetricsRegistry();
  /** The metrics whose labels name the collections of all namespaces. */
  readonly #named = new MetricsRegistry();
  /** Like those, but each process of a node has its own. */
  readonly ofNamespaces: MetricsRegistry = new MetricsRegistry();
  readonly #requests = this.registry.counter(
    'themis_http_requests_total',
    'Completed requests, by route and status.',
    ['method', 'route', 'status'],
  );
  readonly #durations = this.registry.histogram(
    'themis_http_request_duration_seconds',
    'Time from the request line to the end of the response, including long polls and streams.',
    durationBuckets,
    ['method', 'route'],
  );
  readonly #queryDurations = this.registry.histogram(
    'themis_query_duration_seconds',
    'Time to answer a query, or a request for its next page.',
    durationBuckets,
  );
  readonly #errors = this.registry.counter('themis_errors_total', 'Error responses, by code.', [
    'code',
  ]);
  readonly bugs: { value: number } = this.registry
    .counter(
      'themis_bugs_total',
      'Bugs that have ended a request, a connection or a job. The log has their stacks.',
      [],
    )
    .series();
  readonly #grpcCalls = this.registry.counter(
    'themis_grpc_calls_total',
    'Completed gRPC calls, by method and status.',
    ['method', 'status'],
  );
  /** Only for the history. */
  readonly #kinds = new Histogram(['kind'], durationBuckets);
  readonly #durationsByKind = byKind((kind) => this.#kinds.series(kind));
  #errorCount = 0;
  #askEngine: (() => Promise<boolean>) | undefined;
  #updateSizes: (() => Promise<void>) | undefined;
  #probeMetadata: (() => void) | undefined;
  #isCompactionPending = false;
  inFlight = 0;
  /** The wall clock when this node last sent a backup to its end. */
  lastBackupMs: number | undefined;
  #backups: BackupStatus | undefined;
  #askBackups: (() => Promise<BackupStatus>) | undefined;

  constructor() {
    this.registry.gauge(
      'themis_http_requests_in_flight',
      'Requests in flight.',
      () => this.inFlight,
    );
  }

  countGrpcCall(method: string, status: string): void {
    this.#grpcCalls.series(method, status).value++;
  }

  forRoute(method: string, route: string): RouteMetrics {
    const durations = this.#durations.series(method, route);
    const kind = kindOfRoute(method, route);
    const ofQueries = kind === 'queries' ? this.#queryDurations.series() : undefined;
    const byStatus = new Map<number, { value: number }>();
    return {
      recordResponse: (status, durationMs, counted = kind) => {
        if (counted !== undefined)
          this.#kinds.observe(this.#durationsByKind[counted], durationMs / 1000);
        let series = byStatus.get(status);
        if (series === undefined) {
          series = this.#requests.series(method, route, String(status));
          byStatus.set(status, series);
        }
        series.value++;
        this.#durations.observe(durations, durationMs / 1000);
        if (ofQueries !== undefined) this.#queryDurations.observe(ofQueries, durationMs / 1000);
      },
    };
  }

  /** Returns the metrics in the Prometheus text format. Those that name collections are included on request. */
  async scrape({ withNames }: { readonly withNames: boolean }): Promise<string> {
    if (!this.#isDiskStalled()) await this.#readStoredValues();
    const registries = [this.registry, ...(withNames ? [this.#named, this.ofNamespaces] : [])];
    return (await Promise.all(registries.map((each) => each.text()))).join('');
  }

  #isDiskStalled = (): boolean => false;

  async #readStoredValues(): Promise<void> {
    this.#probeMetadata?.();
    this.#isCompactionPending = (await this.#askEngine?.()) ?? false;
    await this.#updateSizes?.();
    // A failed replica cannot be read, and the other metrics are then needed most.
    this.#backups = await this.#askBackups?.().catch(() => this.#backups);
  }

  /** Registers the metrics of capacity, availability, slow queries and backups. */
  watchOperations(parts: {
    readonly data: NodeData;
    readonly cluster: Cluster;
    readonly disk: DiskGauge | undefined;
    readonly statements: StatementStatistics;
    readonly backupStatus: () => Promise<BackupStatus>;
  }): void {
    const { registry } = this;
    this.#askBackups = parts.backupStatus;
    const { data, cluster, disk, statements } = parts;
    this.#updateSizes = watchSizes({ registry, named: this.#named }, data, disk);
    watchAvailability(registry, data.shards, cluster);
    // A scrape does not wait for a store that may be down, so the next one shows the result.
    this.#probeMetadata = () => {
      if (cluster.leadership.isLeading)
        void cluster.manager?.probeMetadata().catch(data.env.reportBug);
    };
    const { diskHealth } = data;
    this.#isDiskStalled = () => diskHealth.stall !== undefined;
    registry.gauge('themis_disk_stalled', '1 while the disk does not respond, otherwise 0.', () =>
      Number(this.#isDiskStalled()),
    );
    registry.gauge(
      'themis_disk_sync_seconds',
      'The time for a small durable write. Only the nodes of a cluster measure it.',
      () => diskHealth.syncMs && diskHealth.syncMs / 1000,
    );
    registry.gauge(
      'themis_damaged_objects',
      'Tables, indexes and logs of which this node has damaged files.',
      () => data.integrity.status().damage.length,
    );
    registry.counted(
      'themis_damage_repairs_total',
      'Damaged ranges that were fetched from another replica.',
      () => data.integrity.status().repairs,
    );
    registry.gauge(
      'themis_scrub_last_success_timestamp_seconds',
      'The end of the last complete scrub, in seconds since 1970. Absent if there was none since the start.',
      () => (data.integrity.status().scrubbed_ms ?? 0) / 1000 || undefined,
    );
    registry.counted(
      'themis_slow_queries_total',
      'Queries that took query.slowMs or longer.',
      () => statements.slowCount,
    );
    registry.counted(
      'themis_statements_evicted_total',
      'Statements whose statistics were dropped because of query.statementsMax.',
      () => statements.evictions,
    );
    registry.gauge(
      'themis_backup_last_success_timestamp_seconds',
      'The time of the newest backup that the cluster has stored or this node has sent, in seconds since 1970. Absent if there is none.',
      () => Math.max(this.lastBackupMs ?? 0, this.#backups?.last_ms ?? 0) / 1000 || undefined,
    );
    registry.gauge(
      'themis_backup_due_timestamp_seconds',
      'When the newest backup becomes too old for the schedule, in seconds since 1970. Absent without a schedule.',
      () => this.#backups?.due_ms && this.#backups.due_ms / 1000,
    );
    registry.gauge(
      'themis_backup_failing',
      'Whether the latest backup of the cluster failed (1) or not (0).',
      () => Number(this.#backups?.failure !== undefined),
    );
  }

  failed(code: string): void {
    this.#errors.series(code).value++;
    this.#errorCount++;
  }

  /** Samples the main metrics into a history until `stopping` aborts. */
  keepHistory(
    { env, store, stats, shards, replica: first }: NodeData,
    live: LiveQueries,
    stopping: AbortSignal,
  ): MetricsHistory {
    const read = (): Totals => ({
      durations: byKind((kind) => [...this.#durationsByKind[kind].counts]),
      compactionBytes: stats.engine().files?.pendingCompactionBytes ?? 0,
      lagEntries: Math.max(0, ...[...shards.values()].map((replica) => lagOf(replica.status()))),
      // The owner counts the commits of a session process.
      commits: first.isMirror === true ? 0 : store.stats().commits,
      syncs: stats.wal().syncs,
      errors: this.#errorCount,
      liveSubscriptions: live.subscriptions,
      liveRuns: live.stats.runs,
      cpuSeconds: cpuSeconds(),
      memoryBytes: process.memoryUsage.rss(),
    });
    const history = new MetricsHistory(env, durationBuckets);
    history.record(read, stopping);
    return history;
  }

  watchAudit(audit: AuditLog, incidents: Incidents, forwarder?: { readonly unsent: number }): void {
    this.registry.gauge(
      'themis_audit_unsent_entries',
      'Audit log entries not yet delivered to audit.url.',
      () => forwarder?.unsent ?? 0,
    );
    const events = this.registry.counter(
      'themis_pki_events_total',
      'Events recorded in the audit log.',
      ['event'],
    );
    // Create every series in advance, because a Prometheus alert on `increase` misses the first event
    // of a new series.
    for (const event of auditEvents) events.series(event);
    audit.onEvent = (event) => {
      events.series(event).value++;
      incidents.note(event);
    };
  }

  /** Registers the certificate metrics of a secured node. */
  watchCertificates({
    certificates,
    access,
    clock,
    shards,
  }: {
    readonly certificates: CertificateFolder;
    readonly access: AuthState;
    readonly clock: Clock;
    readonly shards: ReadonlyMap<number, unknown>;
  }): void {
    this.registry.gauge(
      'themis_certificate_expiry_days',
      'Days until the certificate of this node expires, once for each of its shards.',
      () => {
        const { identity, expiresMs } = certificates.current;
        const days = (expiresMs - clock.nowMs()) / dayMs;
        if (shards.size === 0) return [['node', identity.name, days]];
        return [...shards.keys()].map((shard) => [
          ['node', 'shard_id'],
          [identity.name, shardName(shard)],
          days,
        ]);
      },
    );
    this.registry.gauge(
      'themis_crl_size_bytes',
      'Size of crl.pem and of the revocations in the database.',
      () =>
        access.snapshot
          .revocations()
          .reduce((sum, one) => sum + JSON.stringify(one).length, certificates.current.crlBytes),
    );
    this.registry.gauge(
      'themis_certificates_revoked',
      'Certificates that were revoked.',
      () => access.snapshot.revocations().length,
    );
  }

  watchSessions(
    { sessions, database, cache }: SqlEngine,
    statements: { readonly lockWaitMs: number },
  ): void {
    const { registry } = this;
    registry.gauge(
      'themis_sql_connections',
      'Connections of PostgreSQL clients.',
      () => sessions.size,
    );
    registry.gauge(
      'themis_sql_oldest_transaction_seconds',
      'Age of the oldest open transaction of these connections.',
      () =>
        [...sessions].reduce((max, { activity }) => Math.max(max, activity.transactionMs ?? 0), 0) /
        1000,
    );
    registry.gauge(
      'themis_lock_waiters',
      'SQL sessions and AQL queries that have waited for a lock for half a second or longer.',
      () =>
        [...sessions].filter(({ activity }) => activity.blockers.length > 0).length +
        database.queries.running().filter(({ state, isSql }) => state === 'waiting' && !isSql)
          .length,
    );
    registry.counted(
      'themis_lock_wait_seconds_total',
      'Time that finished statements have spent waiting for locks.',
      () => statements.lockWaitMs / 1000,
    );
    registry.counted('themis_sql_parses_total', 'SQL texts parsed.', () => cache.parses);
    registry.counted(
      'themis_query_plans_total',
      'Queries planned.',
      () => database.queries.plansMade,
    );
    registry.counted(
      'themis_query_programs_total',
      'Queries that ran as programs.',
      () => database.queries.programRuns,
    );
    registry.counted(
      'themis_query_operator_runs_total',
      'Queries that the operators ran, by what kept them from being programs.',
      () =>
        Array.from(
          database.queries.operatorRuns,
          ([reason, count]) => ['reason', reason, count] as const,
        ),
    );
    registry.counted(
      'themis_lock_requests_total',
      'Requests for locks that were sent to shards.',
      () => database.store.lockCounts.requests,
    );
    registry.counted(
      'themis_statement_repeats_total',
      'Statements that were undone and repeated within their transaction.',
      () => database.store.lockCounts.repeats,
    );
  }

  /** Registers the gauges and counters that other components maintain. */
  watch(parts: {
    readonly database: OpenDatabase;
    readonly data: NodeData;
    readonly cluster: Cluster;
    readonly startedMs: number;
  }): void {
    const { registry } = this;
    const { store, queries, cursors, transactions } = parts.database;
    const { stats } = parts.data;
    registry.gauge('themis_cursors_open', 'Cursors waiting to be read.', () => cursors.count);
    registry.gauge(
      'themis_transactions_open',
      'Transactions held open between requests.',
      () => transactions.count,
    );
    registry.gauge('themis_queries_running', 'Queries running.', () => queries.running().length);
    registry.counted('themis_commits_total', 'Commits.', () => store.stats().commits);
    registry.counted(
      'themis_write_conflicts_total',
      'Transactions refused because of a conflicting write.',
      () => store.stats().conflicts,
    );
    registry.gauge(
      'themis_log_applied_index',
      'Last log record applied to the state.',
      () => store.stats().appliedIndex,
    );
    registry.gauge(
      'themis_log_flushed_index',
      'Last log record whose effect the engine has flushed to disk.',
      () => store.stats().flushedIndex,
    );
    registry.gauge('themis_log_bytes', 'Size of the log.', () => stats.wal().bytes);
    registry.counted('themis_log_syncs_total', 'Syncs of the log.', () => stats.wal().syncs);
    registry.counted('themis_log_records_total', 'Records logged.', () => stats.wal().records);
    registry.counted('themis_engine_gets_total', 'Keys looked up.', () => stats.engine().gets);
    registry.counted('themis_engine_scans_total', 'Scans started.', () => stats.engine().scans);
    registry.counted(
      'themis_rocksdb_iterators_total',
      'Scans that no cache has served.',
      () => stats.engine().iterators ?? 0,
    );
    registry.counted(
      'themis_engine_operations_total',
      'Keys written or removed.',
      () => stats.engine().operations,
    );
    registry.gauge(
      'themis_rocksdb_compaction_pending',
      '1 if RocksDB is waiting to compact files, otherwise 0.',
      () => Number(this.#isCompactionPending),
    );
    registry.gauge(
      'themis_rocksdb_compaction_pending_bytes',
      'Bytes that RocksDB still had to compact at the last checkpoint.',
      () => stats.engine().files?.pendingCompactionBytes ?? 0,
    );
    registry.gauge(
      'themis_rocksdb_table_readers_bytes',
      'Memory for the filters and block indexes of RocksDB at the last checkpoint.',
      () => stats.engine().files?.indexBytes ?? 0,
    );
    const runs = (of: keyof NonNullable<KvStats['runs']>) => (): number =>
      stats.engine().runs?.[of] ?? 0;
    registry.gauge('themis_run_files', 'Files of sorted runs.', runs('files'));
    registry.gauge('themis_run_bytes', 'Size of the sorted runs.', runs('bytes'));
    registry.gauge(
      'themis_run_cache_bytes',
      'Memory for blocks of sorted runs.',
      runs('cacheBytes'),
    );
    registry.counted(
      'themis_run_written_bytes_total',
      'Bytes written to sorted runs.',
      runs('bytesWritten'),
    );
    registry.counted('themis_run_folds_total', 'Deltas turned into sorted runs.', runs('folds'));
    registry.counted('themis_run_merges_total', 'Merges of sorted runs.', runs('merges'));
    this.#askEngine = () => stats.isCompactionPending();
    registry.gauge(
      'themis_column_cache_bytes',
      'Memory of the columns that scans have decoded.',
      () =>
        [...parts.data.shards.values()].reduce(
          (sum, { store }) => sum + store.context.columns.bytes,
          0,
        ),
    );
    watchCaches(registry, {
      entities: () => stats.engine().cache,
      results: () => queries.resultCache,
    });
    registry.counted(
      'themis_query_spilled_bytes_total',
      'Bytes that queries have written to temporary files.',
      () => queries.spill?.writtenBytes ?? 0,
    );
    registry.gauge(
      'themis_query_spill_bytes',
      'Current size of the temporary files of queries.',
      () => queries.spill?.usedBytes ?? 0,
    );
    this.#watchClock(parts.data);
    this.#watchShards(parts.data.shards, parts.cluster);
    registry.gauge(
      'themis_process_start_time_seconds',
      'Start time of the server, in seconds since 1970.',
      () => parts.startedMs / 1000,
    );
    registry.gauge('themis_process_resident_memory_bytes', 'Resident memory.', () =>
      process.memoryUsage.rss(),
    );
    registry.counted('themis_process_cpu_seconds_total', 'CPU time, user and system.', cpuSeconds);
  }

  #watchClock({ clock, shards }: NodeData): void {
    const { registry } = this;
    registry.gauge(
      'themis_clock_offset_seconds',
      'How far the clock of this machine is ahead of cluster time; negative if it is behind.',
      () => clock.offsetMs / 1000,
    );
    registry.gauge(
      'themis_retention_held_seconds',
      'How far retention is held behind cluster time, after downtime or a jump of the clock.',
      () => clock.heldMs / 1000,
    );
    registry.gauge(
      'themis_version_lead_seconds',
      'How far the newest version is ahead of cluster time. More than a few seconds shows that the time was wrong.',
      () => {
        const newestMs = [...shards.values()].map(({ store }) => msOfTimestamp(store.lastCommit));
        return Math.max(0, Math.max(...newestMs) - clock.nowMs()) / 1000;
      },
    );
  }

  /** Exports the counters that show how many shards and nodes the requests involve. */
  watchShardCalls({ calls, counters }: ShardAccess): void {
    const { registry } = this;
    registry.counted(
      'themis_shard_rpcs_total',
      'RPCs that transactions on this node have sent to shards on other nodes.',
      () => calls.rpcCount,
    );
    registry.counted(
      'themis_shard_calls_total',
      'Read and commit calls that this replica has served, for any node.',
      () => bySeries(counters, (shard) => shard.calls),
    );
    registry.counted(
      'themis_shard_leadership_checks_total',
      'Reads of this replica that needed a ReadIndex round.',
      () => bySeries(counters, (shard) => shard.leadershipChecks),
    );
    registry.counted(
      'themis_shard_read_limit_raises_total',
      'Log entries that raised the read timestamp limit, for reads of several shards.',
      () => bySeries(counters, (shard) => shard.readLimitRaises),
    );
  }

  /** Registers the Raft metrics. With several shards, each has its own series with the label `shard`. */
  #watchShards(replicas: NodeData['shards'], { nodes, shards }: Cluster): void {
    const { registry } = this;
    const each =
      (valueOf: (status: ReplicaStatus) => number): Reader =>
      () =>
        bySeries(replicas, (replica) => valueOf(replica.status()));
    registry.gauge(
      'themis_raft_is_leader',
      'Whether this node leads the shard.',
      each(({ role }) => (role === 'leader' ? 1 : 0)),
    );
    registry.gauge(
      'themis_raft_has_leader',
      'Whether this node knows the leader.',
      each(({ leader }) => (leader === undefined ? 0 : 1)),
    );
    registry.gauge(
      'themis_raft_term',
      'Current Raft term of the shard.',
      each(({ term }) => term),
    );
    registry.gauge(
      'themis_raft_commit_index',
      'Last entry this node knows to be committed.',
      each(({ commitIndex }) => commitIndex),
    );
    registry.gauge(
      'themis_raft_applied_index',
      'Last entry this node has applied.',
      each(({ appliedIndex }) => appliedIndex),
    );
    registry.gauge(
      'themis_raft_last_index',
      'Last entry in the log of this node.',
      each(({ lastIndex }) => lastIndex),
    );
    registry.gauge(
      'themis_raft_lag_entries',
      'Entries committed but not yet applied on this node.',
      each(({ commitIndex, appliedIndex }) => Math.max(0, commitIndex - appliedIndex)),
    );
    registry.gauge(
      'themis_raft_is_quiesced',
      'Whether the replica is idle and has stopped its Raft heartbeats.',
      each(({ isQuiesced }) => (isQuiesced ? 1 : 0)),
    );
    registry.gauge(
      'themis_raft_members',
      'Members of the shard.',
      each(({ members }) => members.length),
    );
    if (!nodes.hasOthers) return;
    registry.counted('themis_raft_leader_changes_total', 'Leader changes seen by this node.', () =>
      bySeries(shards, ({ changes }) => changes),
    );
    registry.counted(
      'themis_raft_snapshots_fetched_total',
      'Snapshots completely fetched from other nodes.',
      () => nodes.transport.snapshotsFetched,
    );
    registry.counted(
      'themis_raft_snapshots_served_total',
      'Snapshots completely served to other nodes.',
      () => nodes.transport.snapshotsServed,
    );
    registry.gauge(
      'themis_cluster_peers_up',
      'Other nodes that this node is connected to.',
      () => nodes.peersUp,
    );
  }
}

/** Only a leader knows what its followers have not received. */
function lagOf({ commitIndex, appliedIndex, members }: ReplicaStatus): number {
  return (
    commitIndex -
    Math.min(appliedIndex, ...members.map(({ matchIndex }) => matchIndex || commitIndex))
  );
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

function bySeries<Shard>(
  shards: ReadonlyMap<number, Shard>,
  valueOf: (shard: Shard) => number,
): ReturnType<Reader> {
  const values = [...shards].map(([id, shard]) => ['shard', String(id), valueOf(shard)] as const);
  return values.length === 1 ? values[0]![2] : values;
}

export interface RouteMetrics {
  recordResponse(status: number, durationMs: number, kind?: RequestKind): void;
}
