import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bulkRows, bulkTables } from '@themisdb/testing/bulk-rows';
import pg from 'pg';
import { familyCpuSeconds } from '../../harness/cpu-time.ts';
import { psql, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import type { Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import { until } from './followers.ts';

const schema = `CREATE TABLE t (${bulkTables.narrow.columns}); CREATE TABLE beat (id int PRIMARY KEY, n int)`;

/** Each of these updates every row once. */
const updatesOf = (rows: number): Record<string, string> => ({
  'update in a large transaction': 'UPDATE t SET n = n + 1',
  'update in its own transaction': `DO $$ BEGIN FOR k IN 1..${rows} LOOP
    UPDATE t SET n = n + 1 WHERE id = k; COMMIT;
  END LOOP; END $$`,
});

export const subscriptionCost: Workload = {
  name: 'subscription-cost',
  title: 'the CPU time that a subscriber spends on each row while it catches up with PostgreSQL',
  defaults: { rows: 100_000 },
  async *run(context) {
    const { folder, rows } = context;
    const publisher = await mustStartPostgres({ folder: join(folder, 'publisher') }, [
      'wal_level=logical',
      'synchronous_commit=off',
    ]);
    const postgres = await mustStartPostgres(context, ['wal_retrieve_retry_interval=50']);
    const themis = await startThemis(context);
    const subscribers = [
      { system: 'ThemisDB', url: sqlUrlOf(themis), pid: themis.pid },
      { system: 'PostgreSQL', url: postgres.url, pid: postgres.pid },
    ].map((each) => ({ ...each, pool: new pg.Pool({ connectionString: each.url }) }));
    try {
      const input = join(folder, 'input');
      writeFileSync(input, bulkRows('narrow', rows).join(''));
      await psql(
        publisher.url,
        schema,
        `\\copy t FROM ${input}`,
        'INSERT INTO beat VALUES (1, 0)',
        'CREATE PUBLICATION p FOR ALL TABLES',
      );
      for (const [n, { url, pool }] of subscribers.entries()) {
        await psql(
          url,
          schema,
          `CREATE SUBSCRIPTION s${n} CONNECTION '${publisher.url}' PUBLICATION p`,
        );
        for (const table of ['t', 'beat']) await until(pool, `FROM ${table} LIMIT 1`);
      }
      let beat = 0;
      for (const [what, update] of Object.entries(updatesOf(rows))) {
        for (const [n, { url }] of subscribers.entries())
          await psql(url, `ALTER SUBSCRIPTION s${n} DISABLE`);
        await sleep(2000);
        await psql(publisher.url, update, `UPDATE beat SET n = ${++beat}`);
        for (const [n, { system, url, pid, pool }] of subscribers.entries()) {
          const before = familyCpuSeconds(pid);
          await psql(url, `ALTER SUBSCRIPTION s${n} ENABLE`);
          await until(pool, `FROM beat WHERE n = ${beat}`);
          const value = (1e6 * (familyCpuSeconds(pid) - before)) / rows;
          yield { system, what, value, unit: 'µs' };
        }
      }
    } finally {
      await Promise.all(subscribers.map(({ pool }) => pool.end()));
      await Promise.all([themis.stop(), postgres.stop(), publisher.stop()]);
    }
  },
};
