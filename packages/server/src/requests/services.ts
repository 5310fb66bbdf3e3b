import type { BackupService } from '@themisdb/backup';
import type {
  AuditForwarder,
  AuditHeads,
  AuditTrail,
  Authenticator,
  AuthState,
  LoginThrottle,
  RequestLimit,
  RowAudit,
  Users,
  UserTraffic,
} from '@themisdb/auth';
import type { Env, LogLevel, Quota } from '@themisdb/base';
import type { Cluster } from '@themisdb/cluster';
import type {
  Authorizer,
  JobRegistry,
  KeyManager,
  LiveQueries,
  LiveStream,
  OpenDatabase,
} from '@themisdb/database';
import type { SessionLinks, SnapshotLoans } from '@themisdb/cluster';
import type { JsonLimits } from '@themisdb/protocol';
import type { SqlEngine } from '@themisdb/sql-session';
import type { ClusterGrowth } from '../contract/sharding-status.ts';
import type { ServerConfig } from '../config/server-config.ts';
import type { CertificateFolder } from '../env/certificate-folder.ts';
import type { DiskGauge } from '../env/disk-space.ts';
import type { ThreadedSqlParser } from '../env/sql-parser.ts';
import type { SqlConnections } from '../contract/sql-connections.ts';
import type { OtlpTracer } from '../telemetry/otlp-tracer.ts';
import type { RecentLog } from '../telemetry/recent-log.ts';
import type { StatementStatistics } from '../telemetry/statement-statistics.ts';
import type { NodeData, PurgeOrder } from '../contract/node-data.ts';
import type { MajorityRecovery } from '../recovery/majority-recovery.ts';
import type { SignedRequests } from '../signed-requests/signed-requests.ts';
import type { ServerMetrics } from '../telemetry/metrics.ts';
import type { MetricsHistory } from '../telemetry/metrics-history.ts';
import type { DiskMeter } from '../tenants/disk-meter.ts';
import type { RequestRates } from '../tenants/request-rates.ts';
import type { UsageCounters } from '../tenants/usage-counters.ts';
import type { LargeRequests } from './large-requests.ts';
import type { LazyGraphql } from './lazy-graphql.ts';
import type { Replication } from './replication.ts';
import type { Incidents } from '../telemetry/incidents.ts';
import type { BugHandlers } from './broken-invariant.ts';

/** The components that handlers use. There is one set per server. */
export interface Services extends BugHandlers {
  readonly config: ServerConfig;
  readonly env: Env;
  readonly jsonLimits: JsonLimits;
  /** The quotas of concurrent streams, by the names of their limits. */
  readonly slots: Readonly<Record<'streams' | 'liveStreams', Quota>>;
  readonly largeRequests: LargeRequests;
  /** Handlers normally use the database through the session of their request. */
  readonly database: OpenDatabase;
  readonly graphql: LazyGraphql;
  readonly live: LiveQueries;
  /** The open streams of `POST /live`, by id. */
  readonly liveStreams: Map<string, LiveStream>;
  /** The data of this node, for health, metrics and topology. */
  readonly data: NodeData;
  /** Set in the owner of session processes. */
  sessionLinks?: SessionLinks;
  readonly snapshotLoans: SnapshotLoans;
  readonly cluster: Cluster;
  readonly growth: ClusterGrowth;
  /** Users and their credentials. */
  readonly access: AuthState;
  readonly authenticator: Authenticator;
  readonly users: Users;
  readonly traffic: UserTraffic;
  readonly tenants: {
    readonly disk: DiskMeter;
    readonly rates: RequestRates;
    readonly usage: UsageCounters;
  };
  readonly loginThrottle: Pick<LoginThrottle, 'attempt'>;
  /** Undefined without `limits.userRequestsPerSecond`. */
  readonly requestLimit: RequestLimit | undefined;
  readonly sql: SqlEngine;
  readonly sqlParser: ThreadedSqlParser;
  readonly sqlConnections: SqlConnections;
  /** Undefined on a server without certificates. */
  readonly certificates: CertificateFolder | undefined;
  readonly isAllowed: Authorizer;
  /** Undefined on a server without certificates, which does not require signed requests. */
  readonly signedRequests: SignedRequests | undefined;
  readonly keyChanges: KeyManager;
  /** See `NodePurges`. */
  readonly purges: { advance(order: PurgeOrder): boolean };
  readonly replication: Replication;
  readonly jobs: JobRegistry;
  readonly recovery: MajorityRecovery;
  readonly backups: BackupService;
  readonly audit: AuditTrail;
  /** Undefined without `audit.url`. */
  readonly auditForwarder: AuditForwarder | undefined;
  readonly auditHeads: AuditHeads;
  readonly rowAudit: RowAudit;
  readonly metrics: ServerMetrics;
  readonly metricsHistory: MetricsHistory;
  readonly statements: StatementStatistics;
  readonly recentLog: RecentLog;
  readonly incidents: Incidents;
  /** The current log level, which can change at run time. */
  readonly logging: { level: LogLevel };
  /** Undefined unless `tracing.url` is set. */
  readonly tracer: OtlpTracer | undefined;
  /** Undefined with the memory engine. */
  readonly disk: DiskGauge | undefined;
  /** Aborts when shutdown begins. Requests that are only waiting, such as long polls, end immediately. */
  readonly stopping: AbortSignal;
  /** Aborts when the shutdown grace period ends. All remaining requests are cancelled. */
  readonly stopNow: AbortSignal;
  /** The OpenAPI document, serialised once. */
  readonly openApi: () => string;
}
