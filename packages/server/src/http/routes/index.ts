import type { Route } from '../routing/route.ts';
import { replicationRoutes } from './admin/replication.ts';
import { sessionRoutes } from './admin/sessions.ts';
import { userRoutes } from './auth/users.ts';
import { clockRoutes } from './admin/clock.ts';
import { clusterRoutes } from './admin/cluster.ts';
import { initRoute } from './admin/init.ts';
import { recoverRoutes } from './admin/recover.ts';
import { policyRoutes } from './admin/policies.ts';
import { rebalanceRoutes } from './admin/rebalance.ts';
import { auditRoutes } from './admin/audit.ts';
import { verifyRoutes } from './admin/verify.ts';
import { auditSearchRoutes } from './admin/audit-search.ts';
import { backupJobRoutes } from './admin/backup-jobs.ts';
import { backupRoutes } from './admin/backup.ts';
import { batchRoutes } from './data/batch.ts';
import { certificateListRoutes } from './auth/certificate-list.ts';
import { changefeedRoutes } from './data/changefeed.ts';
import { collectionRoutes } from './data/collections.ts';
import { encryptionRoutes } from './admin/encryption.ts';
import { entityListRoutes } from './data/entity-list.ts';
import { entityRoutes } from './data/entity.ts';
import { notificationRoutes } from './data/notifications.ts';
import { traversalRoutes } from './query/traversal.ts';
import { graphRoutes } from './data/graphs.ts';
import { scalingRoutes } from './admin/scaling.ts';
import { shardRoutes } from './admin/shards.ts';
import { erasureRoutes } from './data/erasures.ts';
import { jobRoutes } from './admin/jobs.ts';
import { healthRoutes } from './admin/health.ts';
import { hybridRoutes } from './query/hybrid.ts';
import { importRoutes } from './data/import.ts';
import { loginRoutes } from './auth/login.ts';
import { signedRequestRoutes } from './admin/signed-requests.ts';
import { metricsHistoryRoutes } from './admin/metrics-history.ts';
import { permissionRoutes } from './auth/permissions.ts';
import { callRoutes } from './query/calls.ts';
import { queryRoutes } from './query/query.ts';
import { revocationRoutes } from './auth/revocations.ts';
import { roleRoutes } from './auth/roles.ts';
import { seriesRoutes } from './data/series.ts';
import { sqlRoutes } from './query/sql.ts';
import { shardKeyRoutes } from './query/shard-key.ts';
import { transactionRoutes } from './data/transaction.ts';
import { analyzerRoutes } from './data/analyzers.ts';
import { fulltextRoutes } from './query/fulltext.ts';
import { vectorRoutes } from './query/vector.ts';
import { diagnosticsRoutes } from './admin/diagnostics.ts';
import { sizeRoutes } from './admin/sizes.ts';
import { usageRoute } from './admin/usage.ts';
import { statementRoutes } from './admin/statements.ts';
import { logLevelRoutes } from './admin/log-level.ts';
import { upgradeRoutes } from './admin/upgrade.ts';
import { welcomeRoutes } from './admin/welcome.ts';
import { liveRoutes } from './query/live.ts';
import { graphqlRoutes } from './query/graphql.ts';

/** The route table, from which documentation, validation, permissions and handlers are taken. */
export const routes: readonly Route[] = [
  ...entityRoutes,
  ...entityListRoutes,
  ...batchRoutes,
  ...queryRoutes,
  ...sqlRoutes,
  ...liveRoutes,
  ...graphqlRoutes,
  ...statementRoutes,
  ...sessionRoutes,
  ...shardKeyRoutes,
  ...collectionRoutes,
  ...graphRoutes,
  ...traversalRoutes,
  ...fulltextRoutes,
  ...analyzerRoutes,
  ...vectorRoutes,
  ...seriesRoutes,
  ...hybridRoutes,
  ...importRoutes,
  ...transactionRoutes,
  ...callRoutes,

  ...changefeedRoutes,
  ...notificationRoutes,
  ...loginRoutes,
  ...permissionRoutes,
  ...userRoutes,
  ...certificateListRoutes,
  ...roleRoutes,
  ...revocationRoutes,
  ...clusterRoutes,
  initRoute,
  ...recoverRoutes,
  ...shardRoutes,
  ...sizeRoutes,
  ...erasureRoutes,
  usageRoute,
  ...diagnosticsRoutes,
  ...logLevelRoutes,
  ...upgradeRoutes,
  ...clockRoutes,
  ...scalingRoutes,
  ...rebalanceRoutes,
  ...policyRoutes,
  ...jobRoutes,
  ...auditRoutes,
  ...signedRequestRoutes,
  ...auditSearchRoutes,
  ...encryptionRoutes,
  ...verifyRoutes,
  ...backupRoutes,
  ...replicationRoutes,
  ...backupJobRoutes,
  ...healthRoutes,
  ...metricsHistoryRoutes,
  ...welcomeRoutes,
];
