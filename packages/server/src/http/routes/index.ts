import type { Route } from '../routing/route.ts';
import { accessRoutes } from './access.ts';
import { adminRoutes } from './admin.ts';
import { rebalanceRoutes } from './rebalance.ts';
import { auditRoutes } from './audit.ts';
import { verifyRoutes } from './verify.ts';
import { auditSearchRoutes } from './audit-search.ts';
import { backupRoutes } from './backup.ts';
import { batchRoutes } from './batch.ts';
import { certificateListRoutes } from './certificate-list.ts';
import { changefeedRoutes } from './changefeed.ts';
import { collectionRoutes } from './collections.ts';
import { encryptionRoutes } from './encryption.ts';
import { entityListRoutes } from './entity-list.ts';
import { entityRoutes } from './entity.ts';
import { graphWalkRoutes } from './graph-walks.ts';
import { graphRoutes } from './graphs.ts';
import { growthRoutes } from './growth.ts';
import { jobRoutes } from './jobs.ts';
import { healthRoutes } from './health.ts';
import { hybridRoutes } from './hybrid.ts';
import { importRoutes } from './import.ts';
import { loginRoutes } from './login.ts';
import { orderRoutes } from './orders.ts';
import { metricsHistoryRoutes } from './metrics-history.ts';
import { permissionRoutes } from './permissions.ts';
import { queryRoutes } from './query.ts';
import { revocationRoutes } from './revocations.ts';
import { roleRoutes } from './roles.ts';
import { seriesRoutes } from './series.ts';
import { shardKeyRoutes } from './shard-key.ts';
import { transactionRoutes } from './transaction.ts';
import { analyzerRoutes } from './analyzers.ts';
import { fulltextRoutes } from './fulltext.ts';
import { vectorRoutes } from './vector.ts';
import { welcomeRoutes } from './welcome.ts';

/** The route table, from which documentation, validation, permissions and handlers are taken. */
export const routes: readonly Route[] = [
  ...entityRoutes,
  ...entityListRoutes,
  ...batchRoutes,
  ...queryRoutes,
  ...shardKeyRoutes,
  ...collectionRoutes,
  ...graphRoutes,
  ...graphWalkRoutes,
  ...fulltextRoutes,
  ...analyzerRoutes,
  ...vectorRoutes,
  ...seriesRoutes,
  ...hybridRoutes,
  ...importRoutes,
  ...transactionRoutes,
  ...changefeedRoutes,
  ...loginRoutes,
  ...permissionRoutes,
  ...accessRoutes,
  ...certificateListRoutes,
  ...roleRoutes,
  ...revocationRoutes,
  ...adminRoutes,
  ...growthRoutes,
  ...rebalanceRoutes,
  ...jobRoutes,
  ...auditRoutes,
  ...orderRoutes,
  ...auditSearchRoutes,
  ...encryptionRoutes,
  ...verifyRoutes,
  ...backupRoutes,
  ...healthRoutes,
  ...metricsHistoryRoutes,
  ...welcomeRoutes,
];
