import { expect, test } from 'vitest';
import { withSqlCluster } from './testing/sql-cluster.ts';

const settings = {
  'query.runtimeMsMax': 2000,
  'query.rowsMax': 2000,
  'limits.transactionLifeMs': 2000,
  'limits.transactionIdleMs': 3000,
};

test('a dump and an export outlast the limits while they make progress, and end when they are idle', () =>
  withSqlCluster({ shards: 2, settings }, async ({ cluster, leader, connect }) => {
    const sql = await connect(leader);
    await sql.query('INSERT INTO t SELECT i, 0 FROM generate_series(4, 3100) i');
    const exported = async (options: object): Promise<number> => {
      let rows = 0;
      for await (const page of cluster
        .client()
        .query('FOR d IN t RETURN d.id', {}, { batchSize: 500, ...options })
        .pages()) {
        rows += page.length;
        await cluster.sleep(1500);
      }
      return rows;
    };
    expect(await exported({})).toBe(3100);
    await expect(exported({ maxRuntimeMs: 1000 })).rejects.toMatchObject({ code: 'QUERY_TIMEOUT' });
    await expect(sql.query('SELECT generate_series(1, 3100)')).rejects.toThrow('rows allowed');

    await sql.query('BEGIN; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY');
    for (let table = 0; table < 3; table++) {
      expect((await sql.query('COPY t TO STDOUT')).tag).toBe('COPY 3100');
      await cluster.sleep(1500);
    }
    await cluster.sleep(2000);
    await expect(sql.query('COPY t TO STDOUT')).rejects.toThrow('25P03');
  }));
