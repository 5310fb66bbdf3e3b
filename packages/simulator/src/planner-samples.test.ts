import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { ServerCluster } from './servers/server-cluster.ts';
import { urlOf } from './world/sim-server.ts';

test(
  'every node estimates the rows of a large tenant, also without a replica of its shard',
  longTest,
  async () => {
    const cluster = new ServerCluster({ seed: 1, nodes: 4, shards: 4 });
    await cluster.run(async () => {
      await cluster.start();
      const client = cluster.client();
      await client.sql(
        'CREATE TABLE t (tenant int, id int, kind int, PRIMARY KEY (tenant, id)) WITH (shard_key = tenant)',
      );
      // Three large tenants have a kind of their own.
      await client.sql(`INSERT INTO t SELECT n % 3, n, n % 3 FROM generate_series(1, 1200) n
      UNION ALL SELECT n, n, 3 FROM generate_series(101, 200) n`);
      await cluster.sleep(1000);
      for (const { id } of cluster.servers)
        for (const [kind, rows] of [400, 400, 400, 100].entries()) {
          const response = await cluster
            .client({ urls: [urlOf(id)] })
            .sql(`EXPLAIN SELECT id AS id${kind} FROM t WHERE kind = ${kind}`);
          const estimate = Number(/rows=(\d+)/.exec(JSON.stringify(response))![1]);
          expect(Math.abs(estimate / rows - 1), `kind ${kind} on node ${id}`).toBeLessThan(0.2);
        }
    });
  },
);
