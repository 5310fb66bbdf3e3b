import { runTpcc, tpccSchema, tpccViolations, type TpccQuery } from '@themisdb/sql-session/testing';
import { byEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { SqlFailure, type SqlConnection } from './sql/connection.ts';
import { withSqlCluster } from './testing/sql-cluster.ts';

function queryOn(connection: SqlConnection): TpccQuery {
  return async (text, ...values) =>
    (await connection.execute(text, values.map(String))).rows.map((row) => row.map(Number));
}

const layouts = Array.from({ length: byEffort(2, 2, 20) }, (_, seed) => ({
  seed,
  shards: seed % 2 === 0 ? 1 : 4,
}));

test.each(layouts)(
  'TPC-C stays consistent on three nodes whose leader is killed: $shards shards, seed $seed',
  (layout) =>
    withSqlCluster(layout, async ({ cluster, leader, connect }) => {
      const { prng, servers } = cluster;
      await (await connect(leader)).query(tpccSchema);
      let orders = 0;
      let failures = 0;
      const terminal = async (): Promise<void> => {
        while (orders < 45) {
          let connection: SqlConnection | undefined;
          try {
            connection = await connect(prng.pick(servers.filter(({ isListening }) => isListening)));
            while (orders < 45) {
              if (!(await runTpcc(queryOn(connection), prng))) continue;
              orders++;
              if (orders === 15) leader.stop('kill');
              if (orders === 30) leader.start();
            }
          } catch (error) {
            // A lost connection, lost locks, an unknown outcome or a missing leader.
            if (!(error instanceof SqlFailure && /^(08|40|57P)/.test(error.sqlstate))) throw error;
            failures++;
            connection?.close();
            await cluster.sleep(100);
          }
        }
      };
      await Promise.all(Array.from({ length: 6 }, terminal));
      while (!(await cluster.isReady(leader))) await cluster.sleep(100);

      const query = queryOn(await connect(leader));
      expect(await tpccViolations(query)).toEqual([]);
      const stored = (await query('SELECT o FROM orders')).length;
      expect(failures).toBeGreaterThan(0);
      expect(stored).toBeGreaterThanOrEqual(orders);
      expect(stored).toBeLessThanOrEqual(orders + failures);
    }),
);
