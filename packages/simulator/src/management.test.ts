import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { withSqlCluster } from './testing/sql-cluster.ts';
import { urlOf } from './world/sim-server.ts';

test(
  "a change of the cluster's state takes five round trips, and waits for no poll",
  longTest,
  () =>
    withSqlCluster({ latencyMs: [2, 2] }, async ({ cluster, leader }) => {
      const client = cluster.client({ urls: [urlOf(leader.id)] });
      await cluster.sleep(5000);
      const startMs = cluster.nowMs;
      for (let n = 0; n < 10; n++)
        await client.request('POST', `/api/admin/rebalance/${n % 2 === 0 ? 'pause' : 'resume'}`);
      // The writes to disk take less than a sixth round trip.
      expect((cluster.nowMs - startMs) / 10).toBeLessThan(6 * 4);
    }),
);
