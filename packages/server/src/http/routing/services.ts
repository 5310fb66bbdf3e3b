import type { Env, InvariantError } from '@themisdb/base';
import type { Cluster } from '@themisdb/cluster';
import type { Decide, KeyChanges, OpenDatabase } from '@themisdb/database';
import type { JsonLimits } from '@themisdb/protocol';
import type { Access } from '../../access/access.ts';
import type { Users } from '../../access/users.ts';
import type { AuditForwarder } from '../../audit/audit-forwarder.ts';
import type { AuditHeads } from '../../audit/audit-heads.ts';
import type { AuditLog } from '../../audit/audit-log.ts';
import type { ShardedNode } from '../../cluster/sharded-node.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { CertificateFolder } from '../../env/certificate-folder.ts';
import type { NodeData } from '../../node-data/open.ts';
import type { Orders } from '../../orders/orders.ts';
import type { ServerMetrics } from '../observing/metrics.ts';
import type { MetricsHistory } from '../observing/metrics-history.ts';

/** The components that handlers use. There is one set per server. */
export interface Services {
  readonly config: ServerConfig;
  readonly env: Env;
  readonly jsonLimits: JsonLimits;
  /** The database. Handlers access it through the session of their exchange. */
  readonly database: OpenDatabase;
  /** The data of this node, for health, metrics and topology. */
  readonly data: NodeData;
  readonly cluster: Cluster;
  /** Undefined for data that is not sharded. */
  readonly sharded: ShardedNode | undefined;
  /** Users and their credentials. */
  readonly access: Access;
  readonly users: Users;
  /** Undefined on a server without certificates. */
  readonly certificates: CertificateFolder | undefined;
  readonly isAllowed: Decide;
  /** Undefined without certificates: then nothing is signed. */
  readonly orders: Orders | undefined;
  readonly keyChanges: KeyChanges;
  readonly audit: AuditLog;
  /** Undefined without `audit.url`. */
  readonly auditForwarder: AuditForwarder | undefined;
  readonly auditHeads: AuditHeads;
  readonly metrics: ServerMetrics;
  readonly metricsHistory: MetricsHistory;
  /** Aborts when the server begins to stop. Requests that only wait end at once. */
  readonly stopping: AbortSignal;
  /** Aborts when the grace period for stopping is over. All remaining requests end. */
  readonly stopNow: AbortSignal;
  /** Called with a broken invariant after its request was answered. Ends the process. */
  readonly onBrokenInvariant: (error: InvariantError) => void;
  /** The OpenAPI document, serialised once. */
  readonly openApi: () => string;
}
